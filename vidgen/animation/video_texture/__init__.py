"""Endless video from a model of one clip.

`footage` steadies the clip and finds what moves, and `training` fits a pyramid to that part, at a small size. `model` draws new
frames with it, to which `detail` adds patches of the clip at full size. `layout` and `transfer` put the motion into other scenes.
`solids` takes over where things must keep their shape.
"""
