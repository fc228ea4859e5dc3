"""Traffic signs, traffic lights and poles."""

from collections.abc import Iterator
from typing import NamedTuple

import numpy as np
from PIL import Image, ImageDraw

from street_library.assets import Assets
from street_library.classes import Label
from street_library.mesh import Material, Mesh, gray, linear
from street_library.textures import mottle

_RED, _BLUE, _YELLOW, _WHITE, _BLACK = "#a81e20", "#1a4a96", "#d6a81e", "#dcdcd8", "#161616"
_BAR = "-"
_SIDE_PX = 256
_MOUNTED_M = 2.2
_LAMPS = {"red": (1.0, 0.03, 0.02), "amber": (1.0, 0.35, 0.01), "green": (0.02, 0.8, 0.45)}


def _polygon(num_corners: int, turn: float = 0) -> np.ndarray:
    """The corners [N,2] of a regular polygon, stretched to fill the unit square. y points down."""
    angles = np.radians(turn) + np.linspace(0, 2 * np.pi, num_corners, endpoint=False)
    corners = np.stack([np.sin(angles), -np.cos(angles)], axis=1)
    return (corners - corners.min(axis=0)) / np.ptp(corners, axis=0)


_DISC, _TRIANGLE, _WEDGE = _polygon(40), _polygon(3), _polygon(3, 180)
_DIAMOND, _RECTANGLE, _OCTAGON = _polygon(4), _polygon(4, 45), _polygon(8, 22.5)


class _Sign(NamedTuple):
    """A plate. Its border and its lettering are measured in shares of its radius and of its height."""

    outline: np.ndarray
    size_m: tuple[float, float]
    border: str
    border_share: float
    field: str
    text: str
    ink: str
    text_share: float


_SIGNS = (
    _Sign(_DISC, (0.6, 0.6), _RED, 0.24, _WHITE, "30", _BLACK, 0.46),
    _Sign(_DISC, (0.6, 0.6), _RED, 0.24, _WHITE, "50", _BLACK, 0.46),
    _Sign(_DISC, (0.6, 0.6), _RED, 0.2, _BLUE, "✕", _RED, 1.05),
    _Sign(_DISC, (0.6, 0.6), _WHITE, 0.05, _RED, _BAR, _WHITE, 0.44),
    _Sign(_DISC, (0.6, 0.6), _WHITE, 0.05, _BLUE, "⬆", _WHITE, 0.9),
    _Sign(_DISC, (0.6, 0.6), _WHITE, 0.05, _BLUE, "⬊", _WHITE, 0.9),
    _Sign(_TRIANGLE, (0.9, 0.78), _RED, 0.32, _WHITE, "!", _BLACK, 0.42),
    _Sign(_WEDGE, (0.9, 0.78), _RED, 0.32, _WHITE, "", _BLACK, 0.4),
    _Sign(_DIAMOND, (0.8, 0.8), _WHITE, 0.38, _YELLOW, "", _BLACK, 0.4),
    _Sign(_OCTAGON, (0.75, 0.75), _WHITE, 0.07, _RED, "STOP", _WHITE, 0.32),
    _Sign(_RECTANGLE, (0.6, 0.6), _WHITE, 0.06, _BLUE, "P", _WHITE, 0.85),
    _Sign(_RECTANGLE, (0.5, 0.75), _WHITE, 0.06, _BLUE, "P\n2 h\n←", _WHITE, 0.24),
    _Sign(_RECTANGLE, (0.6, 0.35), _BLACK, 0.05, _WHITE, "Mo - Fr\n7 - 19 h", _BLACK, 0.34),
    _Sign(_RECTANGLE, (0.9, 0.3), _WHITE, 0.07, _BLUE, "← Station", _WHITE, 0.5),
    _Sign(_RECTANGLE, (1.5, 1.1), _BLACK, 0.03, _YELLOW, "↑ Nordring\n← Altdorf\nHafen →", _BLACK, 0.2),
    _Sign(_RECTANGLE, (1.2, 1.5), _BLACK, 0.03, _WHITE, "↑ Centrum\nMuseum\n← Station\nCampus →", _BLACK, 0.125),
    _Sign(_RECTANGLE, (2.6, 1.7), _WHITE, 0.03, _BLUE, "↑ Airport 12\n↑ Neustadt 7\nRing Ost →", _WHITE, 0.18),
    _Sign(_RECTANGLE, (2.2, 2.2), _BLACK, 0.02, _YELLOW, "↑ Bergheim\nLindau\n← Westend\nMesse →", _BLACK, 0.14),
    _Sign(_RECTANGLE, (2.8, 1.4), _WHITE, 0.03, "#1c5a3c", "Main Street\nDowntown ↗", _WHITE, 0.26),
)


def _face(sign: _Sign, assets: Assets) -> Image.Image:
    outline, (width, height), border, border_share, field, text, ink, text_share = sign
    size = np.array([_SIDE_PX * width / height, _SIDE_PX]).astype(int)
    center = outline.mean(axis=0)
    face = Image.new("RGB", tuple(size), border)
    draw = ImageDraw.Draw(face)
    draw.polygon(((center + (outline - center) * (1 - border_share)) * size).ravel().tolist(), field)
    font = assets.font("SansCondensed-Bold", round(text_share * _SIDE_PX))
    left, top, right, bottom = draw.textbbox((0, 0), text, font, spacing=14)
    draw.text(tuple(center * size - [(left + right) / 2, (top + bottom) / 2]), text, ink, font, spacing=14, align="center")
    if text == _BAR:
        draw.rectangle((0.14 * _SIDE_PX, 0.41 * _SIDE_PX, 0.86 * _SIDE_PX, 0.59 * _SIDE_PX), ink)
    return face


def boards(assets: Assets) -> list[Image.Image]:
    """The faces of the signs that give directions."""
    return [_face(sign, assets) for sign in _SIGNS if sign.outline is _RECTANGLE and sign.size_m[0] >= 0.9]


def beacon() -> Image.Image:
    """A narrow panel with slanted stripes, which stands on the ground."""
    y, x = np.indices((_SIDE_PX, _SIDE_PX // 4))
    stripes = Image.fromarray((x + y) // (_SIDE_PX // 5) % 2 == 0)
    return Image.composite(*(Image.new("RGB", stripes.size, color) for color in (_RED, _WHITE)), stripes)


def signs(assets: Assets, rng: np.random.Generator) -> Iterator[Mesh]:
    """Plates at the height at which they hang, with gray backs."""
    for sign in _SIGNS:
        outline, (width, height) = sign.outline, sign.size_m
        center = outline.mean(axis=0)
        face = _face(sign, assets)
        front = Material(Label.SIGN, linear(face) * mottle(rng, face.size[::-1], 0.06), gloss=0.03)
        back = Material(Label.SIGN, mottle(rng, (64, 64), 0.15))

        following = np.roll(outline, -1, axis=0)
        fan = np.stack(np.broadcast_arrays(center, following, (outline + following) / 2, outline), axis=1)
        corners = np.stack([(fan[..., 0] - 0.5) * width, 0 * fan[..., 0], _MOUNTED_M + (1 - fan[..., 1]) * height], axis=-1)
        mesh = Mesh()
        mesh.quads(front, corners, coordinates=fan * [1, -1] + [0, 1])
        mesh.quads(back, corners + np.array([0, 0.01, 0]), gray(0.22))
        mesh.box(back, (-0.03, 0.03), (0.01, 0.07), (_MOUNTED_M + 0.08 * height, _MOUNTED_M + 0.92 * height), gray(0.3))
        for z in _MOUNTED_M + height * np.array([0.35, 0.65]):
            mesh.box(back, (-0.13 * width, 0.13 * width), (0.01, 0.08), (z - 0.015, z + 0.015), gray(0.14))
        yield mesh


def traffic_light(lit: str, housing: tuple[float, float, float], has_board: bool) -> Mesh:
    """A head of three lamps under visors, of which the one named `lit` shines, perhaps before a board with a white rim."""
    plastic = Material(Label.TRAFFIC_LIGHT, gloss=0.03, roughness=0.4)
    mesh = Mesh()
    pitch = 0.29
    radius = 0.1
    top = 3.3
    for number, (name, color) in enumerate(_LAMPS.items()):
        z = top - pitch * (number + 0.5)
        mesh.box(plastic, (-0.135, 0.135), (0, 0.12), (z - pitch / 2 + 0.004, z + pitch / 2 - 0.004), housing)
        mesh.tube(plastic, [(0, y, z) for y in (0.1, 0.17, 0.21, 0.211)], (0.14, 0.125, 0.08, 0), housing, num_sides=16)
        lens = [(0, y, z) for y in (-0.001, -0.02, -0.03)]
        if name == lit:
            mesh.tube(Material(Label.TRAFFIC_LIGHT, glow=2), lens[:2], (radius, 0.65 * radius), color, num_sides=20)
            mesh.tube(Material(Label.TRAFFIC_LIGHT, glow=4), lens[1:], (0.65 * radius, 0), np.add(color, 0.05) / 1.05, num_sides=20)
        else:
            unlit = Material(Label.TRAFFIC_LIGHT, gloss=0.05, roughness=0.25)
            mesh.tube(unlit, lens, (radius, 0.65 * radius, 0), np.multiply(color, 0.04) + 0.015, num_sides=20)
        angles = np.radians(np.linspace(-115, 115, 15))
        rim = np.stack([1.1 * radius * np.sin(angles), 0 * angles, z + 1.1 * radius * np.cos(angles)], axis=1)
        reach = np.outer(0.12 + 0.1 * np.cos(angles), [0, -1, 0])
        mesh.sheet(plastic, np.array([rim, rim + reach]), gray(0.015))
    for z in (top, top - 3 * pitch - 0.04):
        mesh.box(plastic, (-0.03, 0.03), (0.03, 0.24), (z, z + 0.04), gray(0.15))
    if has_board:
        mesh.box(plastic, (-0.27, 0.27), (0.03, 0.04), (top - 3 * pitch - 0.13, top + 0.13), gray(0.12))
        mesh.panel(plastic, (-0.27, 0.27), 0.028, (top - 3 * pitch - 0.13, top + 0.13), gray(0.65))
        mesh.panel(plastic, (-0.225, 0.225), 0.026, (top - 3 * pitch - 0.085, top + 0.085), gray(0.012))
    return mesh


def pole(height: float, radius: float, color: tuple[float, float, float], rng: np.random.Generator) -> Mesh:
    """A weathered, tapering pole with a sleeve at its foot, clamps and a few stickers."""
    steel = Material(Label.POLE, mottle(rng, (256, 32), 0.22), (0.3, 4), gloss=0.04, roughness=0.4)
    mesh = Mesh()

    def section(bottom: float, top: float, widening: float, paint: np.ndarray) -> None:
        radii = [radius * widening * (1 - 0.25 * z / height) for z in (bottom, top)]
        mesh.tube(steel, [(0, 0, bottom), (0, 0, top)], radii, paint, num_sides=20)

    section(0, height, 1, np.array(color))
    section(0, 0.15 * height, 1.12, 0.75 * np.array(color))
    for z in rng.uniform(0.6, 0.95, 2) * height:
        section(z, z + 0.03, 1.08, gray(0.35))
    for z in rng.uniform(1.2, 1.8, 2):
        section(z, z + 0.08, 1.02, rng.uniform(0.3, 0.45, 3))
    return mesh
