"""Loops in which a photo comes to life.

head -> contents (with detection, rigid) -> steering (with pointing, depth, motion) -> rendering -> framing
what each patch shows, outlines             what moves, and how                        fluids, wind, swaying, flames, parallax
"""
