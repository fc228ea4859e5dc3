"""Label maps made into a street.

    label maps -> egomotion -> canvas (surfaces, markings, sprites, shading, light) -> a vid2vid generator -> frame
    photos -> library -> retrieval ---^

`canvas.Canvas.step` is the place to start reading, and `coordinates` explains the units.
"""
