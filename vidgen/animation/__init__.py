"""Applications that need only one image or short clip, with its patches or a model trained on it."""
