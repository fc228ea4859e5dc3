"""Chooses the picture of a sign or a traffic light, by its shape and its size in meters.

All costs are relative to 1 for a silhouette that misses the plate.
"""

from collections.abc import Sequence
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.streets.drawing.lamps import LENS_PURITY
from vidgen.streets.library import town
from vidgen.streets.library.index import NO_PHOTO
from vidgen.streets.library.retrieval import Retrieval
from vidgen.streets.planning.world.plates import Plate, moment_box, silhouette_of
from vidgen.streets.textures import OPAQUE

_MAX_SIGN_M = 1.1
_MAX_BOARD_M = 3.0
"""A plate with a longer mean side is a board, or else a poster."""
_MIN_MOUNTING_M = 1.2
"""A plate whose middle is lower stands on the ground."""
_MAX_CUTOUTS = 48
_STRETCH_COST = 0.4
"""Of other proportions, by a factor of e."""
_AVERTED_COST = 0.03
_REPEAT_COST = 0.15
_VARIETY = 0.03


@dataclass(frozen=True, eq=False)
class Face:
    """A picture in the video's light.

    Attributes:
        kind: sign, board, poster or beacon.
        pixels: uint8 [h,w,4], multiplied by alpha.
        box_px, silhouette: see `moment_box` and `silhouette_of`.
        is_green: of a rendered traffic light with a lit lamp.
    """

    kind: str
    pixels: np.ndarray
    box_px: np.ndarray
    silhouette: np.ndarray
    cost: float
    is_green: bool | None

    @classmethod
    def of(cls, kind: str, colors: np.ndarray, alpha: np.ndarray, cost: float = 0.0, *, is_green: bool | None = None) -> Face:
        """Measure a picture."""
        pixels = cv2.cvtColor(cv2.merge([colors, alpha]), cv2.COLOR_RGBA2mRGBA)
        return cls(kind, pixels, moment_box(alpha > OPAQUE), silhouette_of(alpha > OPAQUE), cost, is_green)


class Casting:
    """The choices for one class in one shot."""

    def __init__(self, label: int, retrieval: Retrieval) -> None:
        library, index = retrieval.library, retrieval.library.objects
        self.is_signal = bool(library.is_kind_of("traffic light")[label])
        self._seed = int(retrieval.random.integers(2**32))
        numbers = library.candidates[label][::2]  # lettering must not be mirrored
        costs = np.where(index.photos[numbers] == NO_PHOTO, 0, retrieval.photo_costs[index.photos[numbers]])
        costs += index.cut_sides[numbers].any(axis=1) + _AVERTED_COST * (np.abs(index.headings[numbers]) <= 90)
        costs += 4 / index.sides_px[numbers]  # the share of it that is a blurred rim
        self._faces = [self._cutout(int(numbers[best]), costs[best], retrieval) for best in costs.argsort()[:_MAX_CUTOUTS]]
        for name in () if self.is_signal else town.names("board", "poster", "beacon"):
            colors = retrieval.light.relit_rendering(town.pixels(name))
            self._faces.append(Face.of(name.partition("-")[0], colors, np.full(colors.shape[:2], 255, np.uint8)))

    def choose(self, plate: Plate, height_m: float, key: Sequence[int], in_view: Sequence[Face], *, is_green: bool) -> Face:
        """Choose for a plate at some height. With the same key, the choice stays unless another is clearly better."""
        kinds = ("sign",) if self.is_signal else kinds_for(plate.size_m, height_m)
        costs = np.random.default_rng([self._seed, *key]).normal(0, _VARIETY, len(self._faces))
        for number, face in enumerate(self._faces):
            across, down = (face.box_px[2:] - face.box_px[:2]) / plate.size_m
            mismatch = np.abs(face.silhouette - plate.silhouette).sum() / (1 + plate.silhouette.sum())
            is_unfit = face.kind not in kinds or face.is_green is (not is_green)
            costs[number] += face.cost + mismatch + _STRETCH_COST * abs(np.log(across / down)) + 2 * is_unfit
            costs[number] += _REPEAT_COST * (face in in_view and not self.is_signal)
        return self._faces[costs.argmin()]

    def _cutout(self, number: int, cost: float, retrieval: Retrieval) -> Face:
        red, green, blue, alpha = cv2.split(retrieval.library.cutout(number))
        is_rendered = retrieval.library.objects.photos[number] == NO_PHOTO
        is_lit = self.is_signal and is_rendered and cv2.absdiff(red, green).max() > LENS_PURITY
        is_green = bool(cv2.subtract(green, red).max() > LENS_PURITY) if is_lit else None
        return Face.of("sign", retrieval.light.relit_object(cv2.merge([red, green, blue]), number), alpha, cost, is_green=is_green)


def kinds_for(size_m: np.ndarray, height_m: float) -> tuple[str, ...]:
    """Tell what a plate can be, by its size and the height of its middle.

    Example:
        >>> kinds_for(np.array([0.6, 0.6]), 2.5), kinds_for(np.array([4.0, 3.0]), 2.5)
        (('sign',), ('poster',))
    """
    side_m = np.sqrt(size_m.prod())
    if side_m > _MAX_BOARD_M:
        return ("poster",)
    if height_m < _MIN_MOUNTING_M:
        return ("poster", "beacon")
    return ("board", "poster") if side_m > _MAX_SIGN_M else ("sign",)
