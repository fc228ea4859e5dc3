"""Loops in which a photo comes to life.

head -> contents          what each patch shows, and its outlines: detection, lights, loose_things (plants, naming), solids
     -> steering          what moves, and how: pointing, arrows, motion, camera_choice (depth, corridor)
     -> rendering         fluids, foliage, bodies and their swaying in one wind, rocking, breathing, journeys, flames, plumes, parallax
     -> framing
"""
