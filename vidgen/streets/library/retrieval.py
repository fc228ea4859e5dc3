"""Chooses the light of a video, the photo of its sky, and the picture of each wall.

All costs are relative to 1 for a house that is in view already.
"""

from collections.abc import Sequence

import numpy as np

from vidgen.media.label_roles import Role
from vidgen.models.geometry.coordinates import grid
from vidgen.models.geometry.egomotion import Geometry
from vidgen.streets.library.catalog import Picture
from vidgen.streets.library.collection import Library
from vidgen.streets.library.light import Light, casts_of, unusualness
from vidgen.streets.planning.world.fronts import HOUSES
from vidgen.streets.planning.world.walls import LOT_M, Wall

EXCLUDED_COST = 100.0
_LIGHT_COST = 0.3
"""Of a photo whose colors differ from the video's by a factor of e."""
_FOOTAGE_GAIN = 1.2
_DATA_SET_GAIN = 4.0
"""For a filmed picture. One that is too blurred or too small by a factor of e costs 1."""
_VIEWING_DISTANCES_M = (10.0, 30.0)
"""A wall leaves the frame at about twice the distance at which the camera passes it, but within these."""
_VARIETY = 0.05
"""Deviation of the seeded noise on all costs."""
_NEIGHBORS = 2
"""Photos this close in a data set show the same things."""
_SAME_TONES = 0.18
"""Two filmed houses whose `tones` differ by less on average are taken for one, which a slow drive shows in many photos."""
_MIN_SKY_SHARE = 0.1
"""A photo with less sky shows no clouds."""


class Retrieval:
    """The choices for one video.

    Args:
        first: the video's first frame.
        own: in training, the photo that shows it. That one gives the light, but neither it nor its neighbors are chosen.

    Attributes:
        photo_costs: of the light of each photo, [N].
    """

    def __init__(self, library: Library, first: Geometry, seed: int, own: int | None = None) -> None:
        self.library = library
        self.random = np.random.default_rng(seed % 2**64)
        self._width_px = first.labels.shape[1]
        self._gain = _FOOTAGE_GAIN if library.is_fallback_photo.any() and not library.is_trusted else _DATA_SET_GAIN
        casts = casts_of(library)
        self.light = Light(library, casts, self._photo_like(first, casts) if own is None else own)
        self.photo_costs = _LIGHT_COST * self.light.distances
        if own is not None:
            self.photo_costs += EXCLUDED_COST * are_neighbors(np.arange(len(library)), own)

    def picture(self, wall: Wall, in_view: Sequence[Picture]) -> Picture:
        """Choose the picture of a wall. Leaves and fences may be repeated, but houses should not."""
        pictures = self.library.catalog.pictures_for(wall)
        costs = self._noise(len(pictures))
        wanted_pixels_per_m = self._width_px / np.clip(2 * wall.clearance_m, *_VIEWING_DISTANCES_M)
        for index, picture in enumerate(pictures):
            if picture.photo is not None:
                blur = max(0, np.log(wanted_pixels_per_m / picture.pixels_per_m))
                repetition = np.log(np.divide((LOT_M, wall.height_m), picture.size_m)).clip(min=0).mean()
                costs[index] += self.photo_costs[picture.photo] + blur + repetition - self._gain
            if self.library.legend.build_of(wall.label) == HOUSES:
                num_copies = sum(_may_be_same(picture, other) for other in in_view if other in pictures)
                costs[index] += min(num_copies, _DATA_SET_GAIN / 2)  # a data set's own houses still win
        return pictures[costs.argmin()]

    def photo_of(self, label: int) -> int:
        """Choose a photo that shows much of a class, from the library's own if they do."""
        library = self.library
        costs = self.photo_costs + self._noise(len(library)) - np.log(library.shares[:, label] + 1e-4) / 4
        is_sky = library.roles[label] == Role.SKY
        has_enough = library.own_shares[label] >= _MIN_SKY_SHARE if is_sky else library.shows_well[label]
        return int(np.argmin(costs + _DATA_SET_GAIN * (library.is_fallback_photo == has_enough)))

    def _photo_like(self, first: Geometry, casts: np.ndarray) -> int:
        """One of the library's own photos with the layout of a frame, in a usual light."""
        some = np.s_[::8, ::8]
        offsets = grid(*first.labels.shape)[some] - first.camera.vanishing_point
        agreement = self.library.agreement(offsets.reshape(-1, 2), first.labels[some].ravel())[: len(casts)]
        return int(np.argmin(_LIGHT_COST * unusualness(casts) - agreement + self._noise(len(casts)) / 2))

    def _noise(self, count: int) -> np.ndarray:
        return self.random.normal(0, _VARIETY, count)


def are_neighbors(photos: np.ndarray | int, other: int) -> np.ndarray:
    """Whether photos, or their mirror images, were taken right after one another."""
    return np.abs(photos // 2 - other // 2) <= _NEIGHBORS


def _may_be_same(first: Picture, second: Picture) -> bool:
    if first.photo is None or second.photo is None:
        return first == second
    looks_alike = np.abs(np.subtract(first.tones, second.tones)).mean() < _SAME_TONES
    return bool(looks_alike or (first.photo != second.photo and are_neighbors(first.photo, second.photo)))
