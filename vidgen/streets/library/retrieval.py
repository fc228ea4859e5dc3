"""Chooses the photo for each piece of a surface, by the classes in and around it, and by light.

All costs are relative to 1 for a photo that has the piece's class nowhere on it.
"""

from __future__ import annotations

import itertools
from collections.abc import Sequence

import numpy as np

from vidgen.streets.coordinates import grid
from vidgen.streets.library.collection import Library
from vidgen.streets.library.facades import show_the_same
from vidgen.streets.library.light import Light, casts_of, unusualness
from vidgen.streets.planning.depth import MIN_DISPARITY
from vidgen.streets.planning.egomotion import Geometry
from vidgen.streets.roles import Role

_CONTEXT_WEIGHT = 0.5
"""Gain for matching the classes around a piece."""
_LIGHT_COST = 0.3
"""Of a photo whose colors differ from the video's by a factor of e."""
_RESIZE_COST = 0.2
"""Of enlarging a photo's area by a factor of e, or of shifting it by half its width."""
_SCALE_COST = 0.4
"""Of a house whose floors are too high or too low for its distance by a factor of e."""
_REPEAT_COST = 0.15
"""Of a photo that is in view already. On the ground it is a gain, since the paving should go on."""
_FACING_COST, _FACING_SPAN = 0.35, 0.08
"""Of a wall whose foot recedes by a factor of e more or less than the piece's, within this many frame widths to each side."""
_OWN_FACADE_GAIN, _MAX_ENLARGEMENT = 0.4, 1.5
"""For a facade from a user's footage, unless it would have to be enlarged more than this beyond its sharp size."""
_CLUTTER_COST = 4.0
"""Of edges across the ground: a crosswalk or a shadow would be repeated all along the road."""
_SCRAP_COST, _AMPLE_SHARE = 1.0, 0.05
"""Of a photo that has much less than this share of the class. Its texture would be one flat color."""
_FALLBACK_COST = 2.0
"""Of the fallback's photos, for a class that the library's own show."""
_TOWN_SHARES = (0.03, 0.4)
"""Of the photo with the most wall, between which that cost sets in. Leaves can be repeated, but a scrap of a house cannot."""
_EXCLUDED_COST = 10.0
_VARIETY = 0.02
"""Deviation of the seeded noise on all costs."""
_NUM_POINTS = 64
"""At which the classes of a piece, and of its surroundings, are compared."""
_NEIGHBORS = 2
"""Photos this close in a data set show the same things."""

# Affine maps around the vanishing point that are tried. Those of the ground keep the horizon; a shear is a step to the side.
_UPRIGHT_MAPS = np.array(
    [
        [[scale, 0, right], [0, scale, down]]
        for scale, right, down in itertools.product((0.6, 0.8, 1, 1.4, 2), np.linspace(-0.42, 0.42, 15), (-0.03, 0, 0.03))
    ]
)
_GROUND_MAPS = np.array(
    [
        [[scale * width, scale * shear, 0], [0, scale, 0]]
        for scale, width, shear in itertools.product((0.7, 0.85, 1), (0.7, 1, 1.3), np.linspace(-0.9, 0.9, 7))
    ]
)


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
        self._frame_width_px = first.labels.shape[1]
        self._has_footage = library.is_fallback_photo.any() and not library.is_trusted
        casts = casts_of(library)
        self.light = Light(library, casts, self._photo_like(first, casts) if own is None else own)
        self.photo_costs = _LIGHT_COST * self.light.distances
        if own is not None:
            self.photo_costs += _EXCLUDED_COST * are_neighbors(np.arange(len(library)), own)

    def surface(
        self, label: int, offsets: np.ndarray, labels: np.ndarray, plane: np.ndarray, in_view: Sequence[int]
    ) -> tuple[int, np.ndarray]:
        """The photo for a piece of a surface, and the affine map [3,3] from offsets to positions in it.

        Args:
            offsets, labels: points on and around the piece, from the vanishing point [P,2], and their classes [P].
            plane: its disparity by those offsets.
            in_view: the photos of the other pieces.
        """
        maps = _GROUND_MAPS if self.library.roles[label] == Role.GROUND else _UPRIGHT_MAPS
        is_own_class = labels == label
        is_context = ~is_own_class & (self.library.roles[labels] <= Role.SKY)
        costs = self._costs_for(label, in_view) + _RESIZE_COST * distortion_of(maps)[:, None]
        costs -= self._agreement(maps, offsets[is_own_class], labels[is_own_class])
        costs -= _CONTEXT_WEIGHT * self._agreement(maps, offsets[is_context], labels[is_context])
        if self.library.roles[label] == Role.WALL and is_own_class.any():
            costs += self._foot_line_costs(maps, float(offsets[is_own_class, 0].mean()), plane)
        if self.library.roles[label] == Role.WALL and self._has_footage:
            costs += _EXCLUDED_COST * self._is_unfit_footage(label, maps, in_view)
        best_map, photo = divmod(int(costs.argmin()), len(self.library))
        affine = np.vstack([maps[best_map], [0, 0, 1]])
        affine[:2, 2] += self.library.photos.vanishing_points[photo]
        return photo, affine

    def _photo_like(self, first: Geometry, casts: np.ndarray) -> int:
        """One of the library's own photos with the layout of a frame, in a usual light."""
        some = np.s_[::8, ::8]
        offsets = grid(*first.labels.shape)[some] - first.camera.vanishing_point
        agreement = self.library.agreement(offsets.reshape(-1, 2), first.labels[some].ravel())[: len(casts)]
        return int(np.argmin(_LIGHT_COST * unusualness(casts) - agreement + self._noise(len(casts))))

    def _costs_for(self, label: int, in_view: Sequence[int]) -> np.ndarray:
        """The cost of each photo for a class, wherever the piece lies."""
        library, role = self.library, self.library.roles[label]
        lacks_class = np.isnan(library.photos.colors[:, label, 0])
        costs = self.photo_costs + self._noise(len(library)) + lacks_class
        costs += _SCRAP_COST * (1 - library.shares[:, label] / _AMPLE_SHARE).clip(min=0)
        costs += self._fallback_cost(label) * library.is_fallback_photo
        if library.is_house[label]:
            costs[1::2] += _EXCLUDED_COST  # lettering must not be mirrored
        if role == Role.GROUND:
            costs += _CLUTTER_COST * library.photos.clutter[:, label]
            costs[list(in_view)] -= _REPEAT_COST
        else:
            uses = np.bincount(np.array(in_view, int) // 2, minlength=len(library) // 2)
            costs += _REPEAT_COST * uses.repeat(2)
        return costs

    def _fallback_cost(self, label: int) -> float:
        library = self.library
        if library.is_kind_of("road")[label] and not library.is_trusted:
            return -_FALLBACK_COST  # a dash camera blurs the road, and its stains would be repeated
        if library.roles[label] == Role.WALL:
            return float(
                np.interp(library.own_shares[label], _TOWN_SHARES, (0, _OWN_FACADE_GAIN if self._has_footage else _FALLBACK_COST))
            )
        return _FALLBACK_COST if library.shows_well[label] else 0.0

    def _foot_line_costs(self, maps: np.ndarray, offset_x: float, plane: np.ndarray) -> np.ndarray:
        """Compare the size and the direction of each photo's house under each map with those of a plane: [maps,N]."""
        scales, shifts = maps[:, 0, 0], maps[:, 0, 2]
        left, middle, right = (
            np.log(self.library.foot_disparities(scales * x + shifts) / scales[:, None] / max(plane @ [x, 0, 1], MIN_DISPARITY))
            for x in offset_x + _FACING_SPAN * np.array([-1, 0, 1])
        )
        return _SCALE_COST * np.abs(middle) + _FACING_COST * np.abs(right - left)

    def _is_unfit_footage(self, label: int, maps: np.ndarray, in_view: Sequence[int]) -> np.ndarray:
        """Find the facades of the footage that would be blurred, or may be in view already: bool [maps,N]."""
        library = self.library
        is_unfit = _MAX_ENLARGEMENT * np.outer(maps[:, 0, 0], library.facade_resolutions_px) < self._frame_width_px
        for photo in in_view:
            if not library.is_fallback_photo[photo]:
                is_unfit |= are_neighbors(np.arange(len(library)), photo) | show_the_same(library.photos.layouts == label, photo)
        has_substitute = library.shares[library.is_fallback_photo, label].any()
        return is_unfit & ~library.is_fallback_photo & has_substitute

    def _agreement(self, maps: np.ndarray, offsets: np.ndarray, labels: np.ndarray) -> np.ndarray:
        """`Library.agreement` under each map, [maps,N], at some of the points."""
        some = self.random.permutation(len(labels))[:_NUM_POINTS]
        mapped = offsets[some] @ maps[..., :2].swapaxes(1, 2) + maps[:, None, :, 2]
        return self.library.agreement(mapped, labels[some])

    def _noise(self, count: int) -> np.ndarray:
        return self.random.normal(0, _VARIETY, count)


def are_neighbors(photos: np.ndarray, others: np.ndarray | int) -> np.ndarray:
    """Whether photos, or their mirror images, were taken right after one another."""
    return np.abs(photos // 2 - others // 2) <= _NEIGHBORS


def distortion_of(maps: np.ndarray) -> np.ndarray:
    """How much affine maps [N,2,3] change a photo: |log of the area's factor| + 2 |shift| + |shear| / 4."""
    log_area = np.log(np.linalg.det(maps[..., :2]))
    shift = np.abs(maps[..., 2]).sum(axis=1)
    return np.abs(log_area) + 2 * shift + np.abs(maps[:, 0, 1]) / 4
