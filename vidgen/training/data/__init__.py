"""Reads data sets, and makes the clips from which a model learns."""
