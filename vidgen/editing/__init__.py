"""Edit the objects of label maps, in a picture or over the time of a clip, and render the result."""
