"""Loops in which a photo comes to life.

head -> contents          what each patch shows, and its outlines: detection, lights, loose_things (plants, naming)
     -> steering          what moves, and how: pointing, motion, depth
     -> rendering         fluids, foliage, bodies and their swaying in one wind, flames, parallax
     -> framing
"""
