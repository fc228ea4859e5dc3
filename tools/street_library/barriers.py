"""Garden walls and fences, which run along x from 0 with their front in the plane y = 0."""

import numpy as np

from street_library.classes import Label
from street_library.mesh import Material, Mesh, gray, palette
from street_library.supplies import Supplies
from street_library.textures import mottle, wall_stains

_WALLS = (("brick", "74503f"), ("rubble", "847c6c"), ("plaster", "a8a49a"), ("ashlar", "948c7c"), ("cladding", "8a8a86"))
_TIMBER = palette("6c5a48 54463a 847c70 b8b6ae")
_METAL = palette("26282a 2a3a30 7c8082 8c9092")


def wall(length: float, height: float, supplies: Supplies, rng: np.random.Generator) -> Mesh:
    """A weathered wall with piers and coping stones."""
    texture, code = _WALLS[rng.integers(len(_WALLS))]
    color = palette(code)[0]
    stains = wall_stains(rng, (length, height + 0.3), [], age=0.9)
    stone = Material(Label.WALL, *supplies.textures[texture], stains, (length, height + 0.3))
    coping = Material(Label.WALL, *supplies.textures["plaster"], stains, (length, height + 0.3))
    mesh = Mesh()
    mesh.box(stone, (0, length), (0, 0.3), (0, height), color)
    for x in np.arange(0, length, 1.0):
        mesh.box(coping, (x, x + 0.985), (-0.05, 0.35), (height, height + 0.08), gray(rng.uniform(0.25, 0.36)))
    for x in np.arange(0, length, rng.uniform(3, 6)):
        mesh.box(stone, (x, x + 0.42), (-0.07, 0.37), (0, height + 0.14), color)
    return mesh


def fence(length: float, height: float, rng: np.random.Generator) -> Mesh:
    """Boards, pickets or iron bars between posts, on a low footing."""
    is_timber = rng.random() < 0.45
    color = rng.choice(_TIMBER if is_timber else _METAL)
    pitch = 0.13 if is_timber else 0.11
    width = rng.choice([0.08, 0.122]) if is_timber else 0.022
    material = Material(Label.FENCE, mottle(rng, (64, 64), 0.2), (0.7, 3))
    mesh = Mesh()
    mesh.box(material, (0, length), (-0.06, 0.14), (0, 0.2), gray(0.2))
    for x in np.arange(0, length, pitch):
        mesh.box(material, (x, x + width), (0, 0.02), (0.24, height + rng.normal(0, 0.006)), color * rng.lognormal(0, 0.16))
    for z in (0.38, height - 0.18):
        mesh.box(material, (0, length), (0.015, 0.05), (z, z + 0.05), color)
    for x in np.arange(0, length, 2.4):
        mesh.box(material, (x, x + 0.08), (-0.03, 0.08), (0, height + 0.07), color)
    return mesh
