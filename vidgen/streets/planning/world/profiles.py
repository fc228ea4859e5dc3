"""What label maps say about how far away houses, fences and trees are.

A column shows where a class ends below, and where the ground begins: its foot lies between the two. Its top gives a height, which
must be a likely one, and the same in later frames. Summed over the look-ahead, that makes a cost for each column and depth, as in
a plane sweep (Collins, "A Space-Sweep Approach to True Multi-Image Matching", CVPR 1996).
"""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from vidgen.media.label_roles import Role, where_role
from vidgen.models.geometry.depth import MIN_DISPARITY
from vidgen.streets.planning.world.view import FAR_M, View, above

NUM_COLUMNS = 128
DEPTHS_M = np.geomspace(2, FAR_M, 56)
_OUTLINE_NOISE = 0.005
"""Frame widths, of an outline against the horizon."""
_UNEVENNESS = 0.12
"""The relative error of a depth that a foot gives, since the ground is not quite flat."""
_SETBACK_SPREAD = 1.2
"""Of the logarithm of the disparity of a hidden foot, around the middle of what hides it."""
_MAX_LOWNESS = 0.8
"""What is lower than usual by more than this logarithm is a hedge or a shed, whose height says nothing."""
_HEIGHT_SPREAD = 0.5
"""Of the logarithm of a class's heights."""


@dataclass(frozen=True)
class Profile:
    """One class in the `NUM_COLUMNS` columns of a frame. Rows count in frame widths from the top.

    Attributes:
        ground, cover: the first row of ground below it, and the first of ground or traffic.
        is_skyline: whether its top is its own, and not the edge of the frame or of something in front.
    """

    is_shown: np.ndarray
    top: np.ndarray
    bottom: np.ndarray
    ground: np.ndarray
    cover: np.ndarray
    is_skyline: np.ndarray

    @classmethod
    def of(cls, labels: np.ndarray, roles_by_label: np.ndarray, label: int, *, is_in_front: bool) -> Profile:
        """Measure a class. Only the sky lies behind a house, but a fence or a plant `is_in_front` of anything above it."""
        height, width = labels.shape
        columns = labels.T[((np.arange(NUM_COLUMNS) + 0.5) * width / NUM_COLUMNS).astype(int)]
        mask, roles = columns == label, roles_by_label.take(columns)
        top = mask.argmax(axis=1)
        counts = mask.cumsum(axis=1, dtype=np.int16)
        is_below = 2 * counts >= counts[:, -1:]  # its middle, so that a stray speck on the ground is no foot
        found = (is_below & where_role(roles, *wanted) for wanted in ([Role.GROUND], [Role.GROUND, Role.TRAFFIC]))
        ground, cover = (np.where(rows.any(axis=1), rows.argmax(axis=1), height) for rows in found)
        bottom = height - (mask & (np.arange(height) < ground[:, None]))[:, ::-1].argmax(axis=1)
        is_skyline = (top > 0) & (is_in_front | (roles[np.arange(NUM_COLUMNS), top - 1] == Role.SKY))
        return cls(mask.any(axis=1), top / width, bottom / width, ground / width, cover.clip(bottom) / width, is_skyline)

    def at(self, x: np.ndarray) -> Profile:
        """Return its values in other columns, of any shape. Beyond the frame it is not shown."""
        columns = (x.clip(0, 1) * NUM_COLUMNS).astype(int)
        is_shown, *others = (values.take(columns, mode="clip") for values in vars(self).values())
        return Profile(is_shown & (x > 0) & (x < 1), *others)


Sights = Sequence[tuple[View, Profile]]
"""A class in the present frame, and then in some later ones."""


def depth_costs(x: np.ndarray, sights: Sights, usual_height_m: float) -> np.ndarray:
    """Return the cost [N,D] of each of `DEPTHS_M` in some columns of the present frame, or in the nearest that show the class."""
    view, profile = sights[0]
    shown_x = (np.flatnonzero(profile.is_shown) + 0.5) / NUM_COLUMNS
    if not len(shown_x):
        return np.tile(np.log(FAR_M / DEPTHS_M), (len(x), 1))
    x, by_column = np.unique(shown_x[np.abs(x[:, None] - shown_x).argmin(axis=1)], return_inverse=True)
    now = profile.at(x[:, None])
    places_m = view.place_m + view.rays_by_column(x)[:, None] * DEPTHS_M[:, None]
    heights_m = heights_at(x[:, None], DEPTHS_M, view, profile)
    too_high = np.log(heights_m / usual_height_m).clip(min=-_MAX_LOWNESS) / _HEIGHT_SPREAD
    of_height = np.square(np.where(now.is_skyline, too_high, too_high.clip(min=0))) / 2

    feet_m, tops_m = above(places_m), above(places_m, heights_m)
    total, count = np.zeros_like(of_height), np.zeros_like(of_height)
    for later_view, later_profile in sights:
        feet, depths_m = later_view.project(feet_m)
        tops, _ = later_view.project(tops_m)
        later = later_profile.at(feet[..., 0])
        of_foot = _foot_costs(feet[..., 1], view.pinhole.focal_length * view.pinhole.height_m / depths_m, later)
        top_errors = (tops[..., 1] - later.top) / (_OUTLINE_NOISE + _UNEVENNESS * np.abs(later.top - view.horizon))
        total += later.is_shown * (of_foot + now.is_skyline * later.is_skyline * robust(top_errors))
        count += later.is_shown
    return (total / count.clip(min=1) + of_height)[by_column]


def heights_at(x: np.ndarray, depths_m: np.ndarray, view: View, profile: Profile) -> np.ndarray:
    """Return how high a class reaches in some columns if it stands at some depths, but at least a foot."""
    down = view.rays(np.stack([x, profile.at(x).top], axis=-1))[..., 1]
    return np.maximum(view.pinhole.height_m - down * depths_m, 0.3)


def robust(deviations: np.ndarray) -> np.ndarray:
    """Return Cauchy's cost of errors, which are given in units of the usual one."""
    return np.log1p(np.square(deviations) / 2)


def _foot_costs(rows: np.ndarray, disparities: np.ndarray, seen: Profile) -> np.ndarray:
    is_beyond_ground = seen.bottom - rows + disparities < MIN_DISPARITY + _OUTLINE_NOISE  # label maps show no ground that far
    outside = rows - rows.clip(np.where(is_beyond_ground, -np.inf, seen.bottom), seen.ground)
    nearest, farthest = ((row - rows + disparities).clip(min=_OUTLINE_NOISE) for row in (seen.ground, seen.cover))
    setback = np.log(np.sqrt(nearest * np.maximum(farthest, nearest.clip(max=2 * MIN_DISPARITY))) / disparities)
    return robust(outside / (_OUTLINE_NOISE + _UNEVENNESS * disparities)) + robust(setback / _SETBACK_SPREAD)
