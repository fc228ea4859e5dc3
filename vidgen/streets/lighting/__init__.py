"""Lights a drawn frame: contact shadows, motion blur and the time of day."""
