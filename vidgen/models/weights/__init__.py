"""Reading and writing weights: model files and their versions, checkpoints, external state dicts, pretrained networks."""
