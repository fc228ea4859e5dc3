"""Training clips whose inputs are canvases of the street renderer."""
