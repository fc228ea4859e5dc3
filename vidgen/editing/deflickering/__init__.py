"""Removes flicker from a clip."""
