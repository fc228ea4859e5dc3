"""Divides some columns of a frame among a few upright planes, along the road and across it.

Each column pays for the depth and the slope of the skyline that its plane gives it, and each change of plane has a price. The
cheapest choice is found by Viterbi's algorithm.
"""

import itertools
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import numpy as np

from vidgen.streets.planning.world.profiles import DEPTHS_M, NUM_COLUMNS, Profile, Sights, depth_costs, robust
from vidgen.streets.planning.world.view import FAR_M, View, direction_of, right_of

_SLOPE_NOISE = 0.2
"""Of a skyline, from one column to the next."""
_MIN_CLEARANCE_M = 2.5
"""A plane that passes the camera this closely costs 1 for each column, since it would stand on the road."""
_UNSEEN_COST = 1e3


@dataclass(frozen=True)
class Build:
    """How a class stands.

    Attributes:
        facings: the headings of its normals from the road's, each with its cost for a column.
        corner_cost: of a change of plane.
    """

    usual_height_m: float
    facings: tuple[tuple[float, float], ...]
    corner_cost: float


_ALONG = ((-np.pi / 2, 0.0), (np.pi / 2, 0.0))
_IN_A_BEND = tuple((side + bend, 0.2) for side, _ in _ALONG for bend in (-0.3, 0.3))
_ACROSS = ((0.0, 0.2),)
HOUSES = Build(14.0, _ALONG + _IN_A_BEND + _ACROSS, corner_cost=2.5)
BARRIERS = Build(1.6, _ALONG + _IN_A_BEND + _ACROSS, corner_cost=2.5)
PLANTS = Build(9.0, _ACROSS, corner_cost=0.6)
"""Leaves look alike from all sides, so their planes face the camera, one behind the other."""


@dataclass(frozen=True, eq=False)
class Front:
    """An upright plane through a place, or many of them. Its normal points away from the camera."""

    origin_m: np.ndarray
    normal: np.ndarray

    @classmethod
    def stack(cls, fronts: Sequence[Front]) -> Front:
        """Join several, so that each array is [K,2]."""
        return cls(np.vstack([one.origin_m for one in fronts]), np.vstack([one.normal for one in fronts]))

    @property
    def direction(self) -> np.ndarray:
        """Along it, from left to right."""
        return right_of(self.normal)

    def intersect(self, view: View, x: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """Return the depths [...,N] at which some columns meet it, and how far along it. A miss lies far beyond `FAR_M`."""
        rays, offset_m = view.rays_by_column(x).T, self.origin_m - view.place_m
        distance_m = (offset_m * self.normal).sum(axis=-1)[..., None]
        nearness = (distance_m > 0) * (self.normal @ rays) / distance_m.clip(min=1e-3)
        depths_m = 1 / nearness.clip(min=0.1 / FAR_M)
        return depths_m, depths_m * (self.direction @ rays) - (offset_m * self.direction).sum(axis=-1)[..., None]


def fit_fronts(
    span: tuple[float, float], sights: Sights, build: Build, road_heading: float, neighbors: Sequence[Front]
) -> Iterator[tuple[Front, np.ndarray]]:
    """Cover a span of columns; yields each front with the columns [2] at which it begins and ends.

    Args:
        neighbors: fronts that may go on into the span without a corner, the likelier first.
    """
    view, profile = sights[0]
    num_columns = (span[1] - span[0]) * NUM_COLUMNS
    for neighbor in neighbors if num_columns < 1 else ():  # a sliver never pays for a corner
        is_clear = (neighbor.origin_m - view.place_m) @ neighbor.normal > _MIN_CLEARANCE_M
        if is_clear and (neighbor.intersect(view, np.array(span))[0] <= FAR_M).all():
            yield neighbor, np.array(span)
            return
    edges = np.linspace(*span, 1 + int(np.ceil(num_columns)))
    x = (edges[:-1] + edges[1:]) / 2
    facings, facing_costs = np.repeat(build.facings, len(DEPTHS_M), axis=0).T
    normals = direction_of(road_heading + facings)
    fronts = Front.stack([*neighbors, Front(view.place_m + normals * np.resize(DEPTHS_M, len(normals))[:, None], normals)])

    depths_m, _ = fronts.intersect(view, edges)
    costs = costs_at(depth_costs(x, sights, build.usual_height_m), (depths_m[:, :-1] + depths_m[:, 1:]) / 2)
    costs += _skyline_costs(x, -np.diff(np.log(depths_m)) / np.diff(edges), view, profile)
    clearances_m = ((fronts.origin_m - view.place_m) * fronts.normal).sum(axis=1, keepdims=True)
    costs += (_MIN_CLEARANCE_M / clearances_m.clip(min=0.5)) ** 4
    costs[len(neighbors) :] += facing_costs[:, None]
    costs[len(neighbors) :, 0] += build.corner_cost
    is_in_range = (depths_m > DEPTHS_M[0] / 2) & (depths_m <= FAR_M)
    costs += _UNSEEN_COST * ~(is_in_range[:, :-1] & is_in_range[:, 1:])

    for chosen, start, stop in runs_of(cheapest_path(costs.T, build.corner_cost)):
        if chosen < len(neighbors):
            yield neighbors[chosen], edges[[start, stop]]
        else:
            nearer = start if depths_m[chosen, start] < depths_m[chosen, stop] else stop
            corner_m = view.place_m + depths_m[chosen, nearer] * view.rays_by_column(edges[[nearer]])[0]
            yield Front(corner_m, fronts.normal[chosen]), edges[[start, stop]]


def costs_at(by_depth: np.ndarray, depths_m: np.ndarray) -> np.ndarray:
    """Look up depths [...,N] in the result of `depth_costs`."""
    steps = np.log(depths_m / DEPTHS_M[0]) / np.log(DEPTHS_M[1] / DEPTHS_M[0])
    return by_depth[np.arange(len(by_depth)), np.rint(steps).astype(int).clip(0, len(DEPTHS_M) - 1)]


def cheapest_path(costs: np.ndarray, change_cost: float) -> np.ndarray:
    """Choose one of K states in each of N steps, given their costs [N,K]."""
    totals = costs.copy()
    for before, now in itertools.pairwise(totals):
        now += np.minimum(before, before.min() + change_cost)
    path = [totals[-1].argmin()]
    for before in totals[-2::-1]:
        path.append(path[-1] if before[path[-1]] <= before.min() + change_cost else before.argmin())
    return np.array(path[::-1])


def runs_of(values: np.ndarray) -> list[tuple[int, int, int]]:
    """Return the value, start and stop of each run of equal values."""
    bounds = [0, *(1 + np.flatnonzero(values[1:] != values[:-1])).tolist(), len(values)]
    return [(int(values[start]), start, stop) for start, stop in itertools.pairwise(bounds)]


def _skyline_costs(x: np.ndarray, growth: np.ndarray, view: View, profile: Profile) -> np.ndarray:
    """Compare the slope of the skyline with that of level eaves, given how fast planes come nearer along the row."""
    reach = 2 / NUM_COLUMNS
    left, right = profile.at(x - reach), profile.at(x + reach)
    expected = growth * ((left.top + right.top) / 2 - view.horizon)
    errors = (np.arctan2(right.top - left.top, 2 * reach) - np.arctan(expected)) / _SLOPE_NOISE
    return (left.is_skyline & right.is_skyline) * robust(errors) / 2
