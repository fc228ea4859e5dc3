"""A street model in use. `vidgen.streets.canvas` paints its canvases; this package reads their inputs, and films and saves them."""
