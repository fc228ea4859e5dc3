"""Draws the surfaces and objects of a planned frame with the pieces of a library."""
