"""The materials that all streets share."""

from functools import partial

import numpy as np

from street_library import artwork
from street_library.artwork import Atlas
from street_library.assets import Assets
from street_library.classes import Label
from street_library.mesh import Material
from street_library.textures import grain_of, masonry, mottle

PHOTOS = {
    "asphalt": ("BlendSwap-CC-0/rock1", "rock01.jpg"),
    "bark": ("Scopia/cypress", "cypressTrunk.jpg"),
    "hedge": ("Scopia/cypress", "cypressLeaves.jpg"),
}
"""Photo textures, by the model that they come with."""


class Supplies:
    """Textures with the size of their tiles in meters, atlases, and the materials that need no stains of their own."""

    def __init__(self, assets: Assets) -> None:
        rng = np.random.default_rng(0)
        photos = {name: assets.photo(*source) for name, source in PHOTOS.items()}
        self.textures = {
            "plaster": (mottle(rng, (256, 256), 0.06, slope=0.8), (4.0, 4.0)),
            "brick": (masonry(rng, (12, 32), (22, 7), 0.24, joint=1.7), (2.9, 2.5)),
            "ashlar": (masonry(rng, (6, 10), (56, 28), 0.11, joint=0.45), (5.4, 4.5)),
            "cladding": (masonry(rng, (6, 6), (48, 40), 0.06, joint=0.4), (6.0, 4.5)),
            "rubble": (masonry(rng, (10, 16), (24, 13), 0.3, joint=0.35), (4.5, 3.8)),
            "roof tiles": (masonry(rng, (24, 24), (8, 6), 0.18, joint=0.4), (6.0, 5.5)),
            "slabs": (masonry(rng, (10, 10), (36, 36), 0.07, joint=0.45), (4.0, 4.0)),
            "pavers": (masonry(rng, (16, 24), (20, 12), 0.09, joint=0.6), (3.4, 3.0)),
            "setts": (masonry(rng, (24, 24), (9, 9), 0.13, joint=0.55), (3.0, 3.0)),
            "asphalt": (grain_of(photos["asphalt"], 0.13), (1.1, 1.5)),
            "grass": (grain_of(photos["hedge"], 0.4), (1.6, 2.6)),
        }
        self.rooms = Atlas.of(partial(artwork.room, rng), 64)
        self.displays = Atlas.of(partial(artwork.display, assets, rng), 20)
        self.signboards = Atlas.of(partial(artwork.signboard, assets, rng), 48)
        self.posters = Atlas.of(partial(artwork.poster, assets, rng), 24)
        self.graffiti = Atlas.of(partial(artwork.graffiti, rng), 12)

        self.window = Material(Label.BUILDING, self.rooms.colors, glow=0.6, gloss=0.14, roughness=0.02, lit_share=0.4)
        self.mirror_glass = Material(Label.BUILDING, self.rooms.colors, glow=0.3, gloss=0.26, roughness=0.02, lit_share=0.3)
        self.shop_window = Material(Label.BUILDING, self.displays.colors, glow=0.6, gloss=0.08, roughness=0.02, lit_share=0.9)
        self.signboard = Material(Label.BUILDING, self.signboards.colors, lit_share=0.8)
        self.poster = Material(Label.BUILDING, self.posters.colors)
        self.paint = Material(Label.BUILDING, mottle(rng, (128, 128), 0.1), (3.0, 3.0))
        self.roof = Material(Label.BUILDING, *self.textures["roof tiles"], mottle(rng, (64, 64), 0.2), (15, 15))
        self.bark = Material(Label.TREE, grain_of(photos["bark"], 0.5), (0.9, 1.6))
        self.thicket = Material(Label.TREE, grain_of(photos["hedge"], 0.8), (1.2, 1.2))
        self.leaf = Material(Label.TREE, translucency=0.25)
