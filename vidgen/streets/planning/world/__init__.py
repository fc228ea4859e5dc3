"""The map of what stands still. It grows ahead of the camera, and is forgotten behind it.

*World* coordinates are the level ones of a shot's first frame, but with the ground at y = 0. A *place* is (x, z) on the ground.
`survey` is where to start reading.
"""
