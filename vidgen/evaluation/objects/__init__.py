"""Whether each object of a video keeps its look.

maps -> `regions` of a frame -> `following` them -> `views` of each object -> its `changes` -> rows and findings of the `meter`
"""
