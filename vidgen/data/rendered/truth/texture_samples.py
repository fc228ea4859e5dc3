"""Flat views of the renderer's houses, trees and ground, in the light of its drives and at the sizes of the catalog."""

import cv2
import numpy as np

from vidgen.data.drives import Drive
from vidgen.data.drives.planner import DrivePlanner
from vidgen.models.geometry.pinhole import Pinhole
from vidgen.models.vid2vid.generators.street_hd import catalog
from vidgen.streets.drawing.backdrops import Backdrop
from vidgen.streets.library import Library, standard_houses, town
from vidgen.streets.library.light import Light, casts_of
from vidgen.streets.library.retrieval import Retrieval
from vidgen.streets.library.shading import shaded_leaves
from vidgen.streets.planning.world.view import View
from vidgen.streets.textures import seamless

_LIGHT = 0
"""The photo of the library that lights all rendered drives."""
_OWN_COLOR = 0.5
"""How far a wall keeps its own mean color; the rest is that of its class."""
_PAINT_GAIN = 1.8
_HOOD_LEVEL = 34
_GRAIN_M, _STAIN_CONTRAST = 0.03, 0.6
"""All that is larger than the asphalt's grain keeps this share of its contrast, since a short piece of it repeats."""
_DISTANCE = ((0.042, 0.25, (0.35, 0.42, 0.48)), (0.024, 0.5, (0.22, 0.28, 0.24)))
"""Hills and, before them, woods: the radians that they rise on average, how much of them shows through the haze, and their color
relative to the sky's."""


def texture_samples(library: Library) -> dict[str, np.ndarray]:
    """Return an image uint8 [H,W,3] for each of `catalog.TEXTURE_SAMPLES`, by name."""
    light = Light(library, casts_of(library), _LIGHT)

    def color_of(name: str) -> np.ndarray:
        return light.color(library.class_names.index(name))

    def wall(pixels: np.ndarray, name: str) -> np.ndarray:
        return pixels * (color_of(name) / pixels.mean(axis=(0, 1))) ** (1 - _OWN_COLOR)

    def ground(levels: np.ndarray, name: str) -> np.ndarray:
        return levels.T[..., None] * color_of(name) / town.NEUTRAL

    houses = [wall(standard_houses.picture(number), "building") for number in range(catalog.NUM_HOUSES)]
    road = ground(_asphalt(), "road")
    pictures = {
        **{f"house-{number}": standard_houses.with_standard_roof(house) for number, house in enumerate(houses)},
        "sky": _with_distance(_resized(_sky(library), _texture_sample("sky").width)),
        "foliage": wall(seamless(shaded_leaves(town.pixels("foliage-0"))), "tree"),
        "fence": wall(_first_half(town.pixels("fence-0")), "fence"),
        "wall": wall(_first_half(town.pixels("wall-0")), "wall"),
        "road": road,
        "pavement": ground(town.pixels("paving-0"), "pavement"),
        "terrain": ground(town.pixels("grass-0"), "terrain"),
        "hood": np.full((1, 1, 3), _HOOD_LEVEL),
        "pole": color_of("pole")[None, None],
        "paint": _PAINT_GAIN * road,
    }
    return {
        texture_sample.name: _resized(pictures[texture_sample.name], texture_sample.width)
        for texture_sample in catalog.TEXTURE_SAMPLES
    }


def _asphalt() -> np.ndarray:
    """Cut a piece from the asphalt that repeats both ways; uint8 [along,across]."""
    # An eighth of each side overlaps.
    along_px, across_px = (round(side_m * town.GROUND_TEXELS_PER_M * 8 / 7) for side_m in _texture_sample("road").size_m)
    piece: np.ndarray = town.with_stains(town.pixels("asphalt-0"))[:along_px, :across_px].astype(np.float32)
    stains = cv2.GaussianBlur(piece, (0, 0), _GRAIN_M * town.GROUND_TEXELS_PER_M) - piece.mean()
    piece = cv2.convertScaleAbs(piece - (1 - _STAIN_CONTRAST) * stains)
    return seamless(np.ascontiguousarray(seamless(piece).T)).T


def _sky(library: Library) -> np.ndarray:
    """Draw the sky from the horizon up, so that it repeats around the camera."""
    level = Pinhole(frame_height=0.5, horizon=0.5)
    first = DrivePlanner(Drive(size=(32, 64)), library.class_names).plan(0, is_cut=True).geometry
    backdrop = Backdrop(library.class_names.index("sky"), Retrieval(library, first, seed=0, own=_LIGHT))
    image = np.zeros((128, 256, 3), np.uint8)
    backdrop.draw(image, np.ones(image.shape[:2], bool), View.at_origin(level))
    return seamless(image)


def _with_distance(sky: np.ndarray) -> np.ndarray:
    """Add hazy hills and woods above the horizon, which show in the gaps between houses."""
    height, width, _ = sky.shape
    random, picture = np.random.default_rng(0), sky.astype(np.float32)
    elevations = _texture_sample("sky").size_m[1] * np.arange(height)[::-1, None] / height
    for number, (rise, clarity, color) in enumerate(_DISTANCE):
        waves = np.arange(1, width // 2 + 1) ** (0.5 * number - 1.4)  # woods are more jagged than hills
        skyline = np.fft.irfft(np.append(0, waves * np.exp(2j * np.pi * random.random(len(waves)))))
        cover = (height * (rise * (1 + 0.2 * skyline / skyline.std()) - elevations)).clip(0, 1)
        picture += (clarity * cover)[..., None] * (sky * np.array(color) - picture)
    return picture


def _texture_sample(name: str) -> catalog.TextureSample:
    return next(texture_sample for texture_sample in catalog.TEXTURE_SAMPLES if texture_sample.name == name)


def _first_half(pixels: np.ndarray) -> np.ndarray:
    return seamless(pixels[:, : pixels.shape[1] * 4 // 7])


def _resized(picture: np.ndarray, width: int) -> np.ndarray:
    levels: np.ndarray = picture.clip(0, 255).astype(np.float32)
    for size in ((width, len(levels)), (width, catalog.TEXTURE_SAMPLE_HEIGHT)):  # one side may shrink while the other grows
        is_shrinking = size[0] * size[1] < levels.shape[0] * levels.shape[1]
        levels = cv2.resize(levels, size, interpolation=cv2.INTER_AREA if is_shrinking else cv2.INTER_CUBIC)
    return cv2.convertScaleAbs(levels.clip(min=0))
