"""Gives the network `street-hd` the weather, the light and the ground truth of the renderer.

    label maps -> the network's steps -> Shown -> `canvas` -> Drawing -> lighting -> PaintedCanvas -> frame, annotations

`canvas` describes what the network has drawn as the renderer's G-buffer, with the help of `objects`, `bodies`, `surfaces` and
`flow`. `model` and `session` add the options, and find the vehicles that are to be painted.
"""
