"""Vehicles are fitted only in key frames, and move evenly between them. Without a look-ahead, each frame is a key frame."""

from dataclasses import dataclass, replace

import numpy as np

from vidgen.models.geometry.pinhole import Pose
from vidgen.streets.planning.plan import Vehicle

MAX_INTERVAL_S = 0.2
MIN_IOU = 0.7
"""Of the vehicles' mask with that of the last key frame. With less, a frame is a key frame before the interval is over."""


@dataclass(frozen=True)
class KeyFrame:
    """The vehicles in the frame with some number.

    Attributes:
        vehicles: those to draw, from far to near.
        poses: by identity, also of those that are about to enter or have just left.
    """

    number: int
    vehicles: tuple[Vehicle, ...]
    poses: dict[int, Pose]


def vehicles_between(before: KeyFrame, after: KeyFrame, number: int) -> tuple[Vehicle, ...]:
    """Interpolate the vehicles of two key frames, from far to near."""
    if number == after.number:
        return after.vehicles
    share = (number - before.number) / (after.number - before.number)
    vehicles, place = list(after.vehicles), 0
    for vehicle in before.vehicles:  # one that leaves stays in front of those that it hid
        identities = [one.identity for one in vehicles]
        if vehicle.identity in identities:
            place = max(place, identities.index(vehicle.identity) + 1)
        else:
            vehicles.insert(place, vehicle)
            place += 1
    in_both = before.poses.keys() & after.poses.keys()
    return tuple(
        replace(one, pose=_interpolate(before.poses[one.identity], after.poses[one.identity], share))
        for one in vehicles
        if one.identity in in_both
    )


def turn_between(heading: float, axis: float) -> float:
    """Return the smallest angle that turns a heading onto an axis, toward either of its ends."""
    return (axis - heading + np.pi / 2) % np.pi - np.pi / 2


def _interpolate(first: Pose, second: Pose, share: float) -> Pose:
    position_m = first.position_m + share * (second.position_m - first.position_m)
    return Pose(position_m, second.heading + (1 - share) * turn_between(second.heading, first.heading))
