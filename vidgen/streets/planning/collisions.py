"""Keeps vehicles out of each other. A silhouette tells a direction well and a distance badly, so the distance gives way."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from vidgen.models.geometry.pinhole import Pose, rotation_by
from vidgen.streets.planning.plan import Vehicle

_MIRRORS_M = 0.1
"""Mirrors and round corners leave about this much free at each side of a vehicle's box."""


def clear_of(vehicle: Vehicle, others: Sequence[Vehicle]) -> Vehicle:
    """Move a vehicle away from the camera, to the first place at which it stands in none of some others."""
    if not others:
        return vehicle
    position_m = vehicle.pose.position_m
    away = rotation_by(float(np.arctan2(*position_m[::2])))[:, 2]
    way_m = _first_free(_blocked_ways(vehicle, others, away[::2]))
    return replace(vehicle, pose=Pose(position_m + way_m * away, vehicle.pose.heading))


def _first_free(blocked_m: np.ndarray) -> float:
    """Return the shortest way forward that ends in none of some spans [N,2]."""
    way_m = 0.0
    for entry_m, exit_m in sorted(blocked_m.tolist()):
        if entry_m < way_m < exit_m:
            way_m = exit_m
    return way_m


def _blocked_ways(vehicle: Vehicle, others: Sequence[Vehicle], direction: np.ndarray) -> np.ndarray:
    """Return after how many meters in a direction a vehicle enters and leaves each other one, [N,2].

    Two rectangles overlap as long as none of their four axes separates them.
    """
    everyone, pairs = [vehicle, *others], [(0, 1 + index) for index in range(len(others))]
    axes = rotation_by(np.array([one.pose.heading for one in everyone]))[:, ::2, ::2].swapaxes(1, 2)[pairs].reshape(-1, 4, 2)
    halves_m = np.array([(one.shape.size_m * one.scale)[::2] / 2 - _MIRRORS_M for one in everyone])[pairs].reshape(-1, 4)
    reaches_m = np.einsum("nab,nb->na", np.abs(axes @ axes.swapaxes(1, 2)), halves_m)
    offsets_m = np.einsum("nac,nc->na", axes, [(one.pose.position_m - vehicle.pose.position_m)[::2] for one in others])
    rates = axes @ direction + 1e-9
    middles_m, spans_m = offsets_m / rates, reaches_m / np.abs(rates)
    return np.column_stack([(middles_m - spans_m).max(axis=1), (middles_m + spans_m).min(axis=1)])
