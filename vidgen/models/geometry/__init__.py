"""The camera, its motion and the depth, as the label maps of a street tell them."""
