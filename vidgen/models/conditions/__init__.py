"""The inputs of a model: their settings, and how frames become its tensors."""
