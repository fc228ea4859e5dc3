"""Gives a clip the look of painted key frames."""
