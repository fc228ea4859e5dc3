"""Loops in which a photo comes to life.

head -> contents          what each patch shows, and where: detection, lights, fireworks, hair, flakes, loose_things
                          (plants, naming), solids, depth_maps
     -> steering          what moves, and how: pointing, arrows (routes), motion (strokes), camera_choice (depth, shots, corridor)
     -> rendering         fluids, foliage, bodies (wind, swaying, rocking), hair, breathing, journeys, flames, twinkles, plumes,
                          flakes, parallax
     -> framing
"""
