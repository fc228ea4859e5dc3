"""The procedural parts of public transport: a tram, and the rear of the city bus."""

import numpy as np

from street_library import artwork
from street_library.assets import Assets
from street_library.classes import Label
from street_library.mesh import WHOLE_TEXTURE, Material, Mesh, gray, linear, palette


def bus_rear(assets: Assets, rng: np.random.Generator) -> Mesh:
    """Build what the city bus lacks on its bare rear: a window, louvers and an advertisement."""
    matte = Material(Label.BUS)
    mesh = Mesh()
    mesh.panel(Material(Label.BUS, gloss=0.08, roughness=0.02), (-1, 1), 0, (1.8, 2.45), gray(0.015))
    for z in np.arange(1.45, 1.7, 0.05):
        mesh.panel(matte, (-0.9, 0.9), 0, (z, z + 0.025), gray(0.015))
    advertisement = Material(Label.BUS, linear(artwork.signboard(assets, rng)))
    mesh.panel(advertisement, (-0.95, 0.95), 0, (0.98, 1.32), coordinates=WHOLE_TEXTURE)
    return mesh


def tram() -> Mesh:
    """Build a low-floor tram on the origin. Its body is a stack of rounded outlines that lean back at both ends."""
    half_width = 1.2
    half_length = 9.0
    nose_m = 0.9
    paint = Material(Label.TRAIN, gloss=0.045, roughness=0.1)
    glass = Material(Label.TRAIN, gloss=0.08, roughness=0.02)
    matte = Material(Label.TRAIN)
    lamp = Material(Label.TRAIN, glow=2)
    red, cream = palette("9c1c1c d4d0c4")

    angles = np.linspace(0, 2 * np.pi, 65)
    round_x = np.sign(np.cos(angles)) * np.abs(np.cos(angles)) ** 0.5
    round_y = np.sign(np.sin(angles + 1e-6)) * np.abs(np.sin(angles)) ** 0.7

    def outline(z: float) -> np.ndarray:
        setback = 0.07 * max(z - 1, 0) ** 2
        y = np.sign(np.sin(angles + 1e-6)) * (half_length - nose_m - setback) + nose_m * round_y
        return np.stack([(half_width - 0.8 * max(z - 3, 0)) * round_x, y, np.full_like(y, z)], axis=1)

    mesh = Mesh()
    bands = (
        (matte, gray(0.02), 0.15, 0.35),
        (paint, red, 0.35, 0.95),
        (paint, cream, 0.95, 1.2),
        (glass, gray(0.012), 1.2, 2.75),
        (paint, red, 2.75, 3.0),
        (paint, cream, 3.0, 3.25),
    )
    for material, color, bottom, top in bands:
        mesh.sheet(material, np.array([outline(z) for z in np.linspace(bottom, top, 5)]), color)
    sides = (-half_width - 0.01, half_width + 0.01)
    for y in np.linspace(-7.5, 7.5, 11):  # pillars
        mesh.box(paint, sides, (y - 0.07, y + 0.07), (1.2, 2.75), cream)
    for y in (-3, 3):  # bellows
        mesh.box(matte, sides, (y - 0.35, y + 0.35), (0.2, 3.2), gray(0.06))
    for y in (-6.75, 0.75, 5.25):  # doors, and equipment on the roof
        mesh.box(glass, sides, (y - 0.65, y + 0.65), (0.4, 1.2), gray(0.015))
        mesh.box(matte, (-0.8, 0.8), (y - 1.2, y + 1.2), (3.2, 3.5), gray(0.25))
    for x in (-0.65, 0.65):  # headlights
        mesh.tube(matte, [(x, -half_length - 0.02, 0.8), (x, half_length + 0.02, 0.8)], 0.1, gray(0.02))
        mesh.box(lamp, (x - 0.07, x + 0.07), (-half_length - 0.02, half_length + 0.02), (0.75, 0.85), (1, 0.9, 0.7))
    for x in np.linspace(-0.5, 0.4, 8):  # the destination
        mesh.box(lamp, (x, x + 0.07), (-half_length + 0.14, half_length - 0.14), (2.48, 2.62), (0.4, 0.2, 0.02))
    mesh.floor(matte, (-1, 1), (-8.4, 8.4), 3.25, gray(0.3))
    return mesh
