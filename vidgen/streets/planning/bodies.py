"""Chooses the shape of a vehicle and its size, by the silhouettes that show it best."""

from collections.abc import Sequence

import numpy as np

from vidgen.media.label_names import lineage
from vidgen.models.geometry.least_squares import Belief
from vidgen.models.geometry.pinhole import rotation_by
from vidgen.streets.planning import fitting
from vidgen.streets.planning.plan import Shape
from vidgen.streets.planning.track import SIMILAR_SIZE, Observation

Candidates = dict[Shape, float]
"""The shapes that a class may have with the cost of each, the most common first."""

_MISLABELED_COST = 5.0
"""Of a truck or a bus that is labeled as a car; many tables have only that class."""
_NUM_VIEWS = 3
_CAR_SPREAD = np.array([0.05, 0.05, 0.07])
_OTHER_SPREAD = np.array([0.08, 0.12, 0.2])
"""By which the width, height and length of real vehicles differ from those of their shape."""
_MAX_DEVIATIONS = 2.5
_VARIETY = 0.7


def candidates_by_label(class_names: Sequence[str], shapes: Sequence[Shape]) -> dict[int, Candidates]:
    """Find the classes that are vehicles, and the shapes of each."""
    kinds = {shape.kind for shape in shapes}
    found = {}
    for label, name in enumerate(class_names):
        kind = next((general for general in lineage(name) if general in kinds), None)
        if kind is not None:
            allowed = [shape for shape in shapes if shape.kind == kind or (kind == "car" and shape.kind != "train")]
            costs = {shape: _MISLABELED_COST * (shape.kind != kind) - np.log(shape.share) for shape in allowed}
            found[label] = dict(sorted(costs.items(), key=lambda item: item[1]))
    return found


def choose_body(
    observations: Sequence[Observation], candidates: Candidates, random: np.random.Generator | None = None
) -> tuple[Shape, np.ndarray]:
    """Return the shape and the scale that fit best; `random` picks among those that fit about equally."""
    ranked = sorted(observations, key=lambda one: -one.tangents.quality)
    views = ranked[:: max(1, len(ranked) // (2 * _NUM_VIEWS))][:_NUM_VIEWS]
    priors = {shape: cost - (_VARIETY * random.gumbel() if random else 0) for shape, cost in candidates.items()}
    if views[0].tangents.is_cut or not views[0].tangents.is_clear:  # a part of a vehicle never shows that it is short
        min_length_m = next(iter(candidates)).size_m[2] * (1 - _MAX_DEVIATIONS * _CAR_SPREAD[2])
        priors = {shape: cost for shape, cost in priors.items() if shape.size_m[2] > min_length_m}
    shape = _best_shape(priors, views[0], len(views))
    if views[0].tangents.is_cut:  # it tells a van from a car, but not one car from another
        alike = [other for other in priors if np.abs(other.size_m / shape.size_m - 1).max() < SIMILAR_SIZE]
        shape = min(alike, key=priors.__getitem__)
    spread = _CAR_SPREAD if shape.kind == "car" else _OTHER_SPREAD
    return shape, _fit_scale(shape.hull_m, spread, views, *_place(shape.hull_m, views)[1:])


def body_of_size(size_m: np.ndarray, shapes: Sequence[Shape], random: np.random.Generator) -> tuple[Shape, np.ndarray]:
    """Pick a shape for a vehicle of a known width, height and length; returns it with the scale that gives it that size."""
    scales = size_m / [shape.size_m for shape in shapes]
    costs = np.square(np.log(scales) / _OTHER_SPREAD).sum(axis=1) / 2 - np.log([shape.share for shape in shapes])
    best = int(np.argmin(costs - _VARIETY * random.gumbel(size=len(shapes))))
    return shapes[best], scales[best]


def _best_shape(priors: Candidates, view: Observation, weight: float) -> Shape:
    """Fit shapes to a view, the most probable first, until no further one is likely to win."""
    costs: Candidates = {}
    for shape in sorted(priors, key=priors.__getitem__):
        if any(cost < priors[shape] + weight for cost in costs.values()):
            break
        costs[shape] = priors[shape] + weight * _place(shape.hull_m, [view])[0]
    return min(costs, key=costs.__getitem__)


def _place(hull_m: np.ndarray, views: Sequence[Observation]) -> tuple[float, np.ndarray, np.ndarray]:
    """Fit a hull to each view; returns the whole cost, the headings [V] and the positions [V,3]."""
    total, headings, positions_m = 0.0, [], []
    for view in views:
        axes = np.r_[view.pose.heading + np.radians([-15, -7, 0, 7, 15]), view.viewpoint.road_heading + np.radians([-4, 0, 4])]
        tried = np.r_[axes, axes + np.pi]
        fit = fitting.fit_positions(hull_m, view.tangents, view.viewpoint.pinhole, tried)
        costs = fit.costs + fitting.road_costs(tried - view.viewpoint.road_heading)
        total += costs.min()
        headings.append(tried[costs.argmin()])
        positions_m.append(fit.positions_m[costs.argmin()])
    return total, np.array(headings), np.array(positions_m)


def _fit_scale(
    hull_m: np.ndarray, spread: np.ndarray, views: Sequence[Observation], headings: np.ndarray, positions_m: np.ndarray
) -> np.ndarray:
    """Solve for the scale together with all positions. Residuals are linear in both while the same points touch."""
    means, deviations = np.r_[np.ones(3), positions_m.ravel()], np.r_[spread, np.full(positions_m.size, 10.0)]
    unknowns = means.copy()
    for number, view in enumerate(views):
        pinhole, foot = view.viewpoint.pinhole, 3 + 3 * number + 1
        means[foot] = pinhole.height_m
        deviations[foot] = fitting.ground_noise_of(pinhole.height_m, abs(positions_m[number, 2])) * len(views) ** 0.5
    for _ in range(fitting.NUM_REWEIGHTINGS):
        belief = Belief.around(means, deviations**-2)
        for number, view in enumerate(views):
            own_normals = view.planes @ rotation_by(headings[number])
            jacobian = np.zeros((len(own_normals), len(unknowns)))
            jacobian[:, :3] = own_normals * hull_m[(own_normals @ (hull_m * unknowns[:3]).T).argmax(axis=1)]
            jacobian[:, 3 + 3 * number : 6 + 3 * number] = view.planes
            noise_m = fitting.noise_of(hull_m, view.tangents, view.viewpoint.pinhole, positions_m[number])
            weights = fitting.weights_of(jacobian @ unknowns, view.tangents.sides, noise_m)
            belief += Belief.from_residuals(unknowns, jacobian @ unknowns, jacobian, weights)
        unknowns = belief.solve()
    return unknowns[:3].clip(1 - _MAX_DEVIATIONS * spread, 1 + _MAX_DEVIATIONS * spread)
