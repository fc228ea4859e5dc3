"""The pictures that a library has for houses, fences and trees: those of the rendered town, and those in its own photos."""

import functools
import itertools
from collections.abc import Callable, Sequence
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.media.label_roles import is_kind_of
from vidgen.media.sampling import spread_over
from vidgen.streets.library import town
from vidgen.streets.library.library_file import LibraryFile
from vidgen.streets.library.rectification import Piece, pieces_in, rectify
from vidgen.streets.library.shading import shaded_house, shaded_leaves
from vidgen.streets.planning.world.fronts import HOUSES, PLANTS
from vidgen.streets.planning.world.legend import Legend
from vidgen.streets.planning.world.walls import Wall
from vidgen.streets.textures import Texture, seamless

_MAX_PHOTOS = 64
_MAX_TEXTURES = 40
"""How many are kept in memory."""
_MAX_IDLE_LOOKUPS = 500
"""One that so many lookups have passed over has been out of view for about a second."""
_NUM_SHARED_LEVELS = 24
"""Reductions that are kept of a texture that many walls show at once."""
_OFFICE_M = 24.0
"""A house that is higher is an office block."""


class Picture(NamedTuple):
    """An entry of a catalog. A filmed one has the library's number of its photo; see `Piece` for the rest."""

    name: str
    photo: int | None = None
    pixels_per_m: float = town.WALL_TEXELS_PER_M
    size_m: tuple[float, float] = (np.inf, np.inf)
    tones: tuple[float, ...] = ()


class _Recent[Made]:
    """A cache of the textures in view. A new one displaces those that the camera has passed. Threads may share it."""

    def __init__(self, make: Callable[[Picture, int | None], Made]) -> None:
        self._make = make
        self._lookups = itertools.count()
        self._entries: dict[tuple[Picture, int | None], tuple[Made, int]] = {}

    def __call__(self, picture: Picture, num_floors: int | None) -> Made:
        key, now = (picture, num_floors), next(self._lookups)
        if entry := self._entries.get(key):
            made, _ = entry
        else:
            newest = sorted(self._entries.copy().items(), key=lambda item: -item[1][1])[: _MAX_TEXTURES - 1]
            self._entries = {other: (kept, used) for other, (kept, used) in newest if now - used < _MAX_IDLE_LOOKUPS}
            made = self._make(picture, num_floors)
        self._entries[key] = made, now
        return made


class Catalog:
    """That of one library. Photos are searched when the first picture is needed, and rectified when they are drawn."""

    def __init__(self, file: LibraryFile, class_names: Sequence[str]) -> None:
        self._file = file
        self._legend = Legend(class_names)
        self._is_masonry = is_kind_of(class_names, "wall")
        self.texture = _Recent(self._make_texture)
        self.material = _Recent(_make_material)

    def pictures_for(self, wall: Wall) -> list[Picture]:
        """List those of its class that are seen from its side."""
        build, side = self._legend.build_of(wall.label), _side_of(wall.slant)
        if build == HOUSES:
            kind = f"office-{side}" if wall.height_m + 2 * town.FLOOR_M * wall.is_cut_off > _OFFICE_M else f"house-{side}"
        else:
            kind = "foliage" if build == PLANTS else "wall" if self._is_masonry[wall.label] else "fence"
        filmed = [
            picture
            for picture, piece in self._pieces.items()
            if piece.label == wall.label and (build == PLANTS or _side_of(piece.slant) in (side, "ahead"))
        ]
        return [*map(Picture, town.names(kind)), *filmed]

    @functools.cached_property
    def _pieces(self) -> dict[Picture, Piece]:
        numbers = () if self._file.is_rendered else spread_over(range(len(self._file.photos)), _MAX_PHOTOS)
        return {
            Picture(f"piece-{index}", 2 * number, piece.pixels_per_m, piece.size_m, piece.tones): piece
            for number in numbers
            for index, piece in enumerate(
                pieces_in(self._file.photo(number), self._file.photos.vanishing_points[number], self._legend)
            )
        }

    def _make_texture(self, picture: Picture, num_floors: int | None) -> Texture:
        """Only a house has upper floors. Only a fence may be mirrored: lettering would show it, and leaves would form faces."""
        if picture.photo is None:
            return _rendered_texture(picture.name, num_floors)
        piece = self._pieces[picture]
        pixels = rectify(self._file.photo(picture.photo // 2), piece, is_house=num_floors is not None)
        if num_floors is not None:
            return _house(pixels if num_floors <= town.NUM_UPPER_FLOORS else town.with_floors(pixels, num_floors))
        return _leaves(pixels) if self._legend.build_of(piece.label) == PLANTS else _fence(pixels)


def _rendered_texture(name: str, num_floors: int | None) -> Texture:
    pixels = town.pixels(name)
    if num_floors is not None:
        return _house(shaded_house(town.with_floors(pixels, num_floors)))
    return _leaves(shaded_leaves(pixels)) if name in town.names("foliage") else _fence(pixels)


def _house(pixels: np.ndarray) -> Texture:
    return Texture(pixels, mirrors=(False, True), num_levels=_NUM_SHARED_LEVELS // 2)


def _leaves(pixels: np.ndarray) -> Texture:
    return Texture(seamless(pixels), mirrors=(False, True), num_levels=_NUM_SHARED_LEVELS)


def _fence(pixels: np.ndarray) -> Texture:
    return Texture(pixels, mirrors=(True, True), num_levels=_NUM_SHARED_LEVELS)


def _make_material(picture: Picture, num_floors: int | None) -> Texture | None:
    """Return how a rendered house glows and faces up, as the first two channels."""
    if picture.photo is not None or num_floors is None:
        return None
    glow, up = np.hsplit(town.with_floors(town.pixels(f"material-{picture.name}"), num_floors), 2)
    return _house(cv2.merge([glow, up, up]))


def _side_of(slant: float) -> str:
    return "ahead" if abs(slant) < 1 else "right" if slant > 0 else "left"
