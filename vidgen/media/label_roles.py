"""What the classes of a label table are in a street, told from their names."""

import functools
from collections.abc import Sequence
from enum import IntEnum

import cv2
import numpy as np

from vidgen.media.label_names import UNLABELED, lineage


class Role(IntEnum):
    """How a class stands in the scene. The roles up to `SIGN` move only with the camera."""

    GROUND = 0
    WALL = 1
    FOLIAGE = 2
    POLE = 3
    SIGN = 4
    SKY = 5
    TRAFFIC = 6
    HOOD = 7
    VOID = 8


NO_CLASS = 255
"""The id of pixels without a class."""
PASSED = (Role.GROUND, Role.WALL, Role.FOLIAGE)
"""Surfaces that the camera passes."""
STANDING = (*PASSED, Role.POLE, Role.SIGN)
"""What has a depth, and moves only with the camera."""
OBJECTS = (Role.POLE, Role.SIGN, Role.TRAFFIC)
UPRIGHT = (Role.WALL, Role.FOLIAGE, *OBJECTS)

_MAX_COMPARISONS = 4
"""Comparing a map with up to so many classes is faster than looking its pixels up."""
_ROLES = {
    **dict.fromkeys(("road", "sidewalk", "terrain"), Role.GROUND),
    **dict.fromkeys(("car", "person", "dynamic"), Role.TRAFFIC),
    **dict.fromkeys(("sign", "static"), Role.SIGN),
    "building": Role.WALL,
    "tree": Role.FOLIAGE,
    "pole": Role.POLE,
    "sky": Role.SKY,
    "ego vehicle": Role.HOOD,
    UNLABELED: Role.VOID,
}


def role_of(name: str) -> Role:
    """The role of a class. One with an unknown name is a small thing that stands still, like a sign.

    Example:
        >>> role_of("SUVPickupTruck").name, role_of("rail track").name
        ('TRAFFIC', 'GROUND')
    """
    return next((_ROLES[general] for general in lineage(name) if general in _ROLES), Role.SIGN)


def roles_of(names: Sequence[str]) -> np.ndarray:
    """The role of each id, uint8 [256]; those beyond the table, and `NO_CLASS`, are void."""
    return np.array([*map(role_of, names), *[Role.VOID] * (256 - len(names))], np.uint8)


def is_kind_of(names: Sequence[str], *kinds: str) -> np.ndarray:
    """Whether each id is one of some classes, or a special case of one, bool [256]."""
    return np.pad([not set(kinds).isdisjoint(lineage(name)) for name in names], (0, 256 - len(names)))


def has_geometry(names: Sequence[str]) -> bool:
    """Whether a table has ground, sky and upright classes, whatever else it has."""
    roles = set(map(role_of, names))
    return len(names) < 256 and {Role.GROUND, Role.SKY} <= roles and bool({Role.WALL, Role.FOLIAGE} & roles)


def where_class(labels: np.ndarray, is_wanted: np.ndarray) -> np.ndarray:
    """Return the mask of some classes, given as bool [256], in a map uint8."""
    wanted = np.flatnonzero(is_wanted).tolist()
    if 0 < len(wanted) <= _MAX_COMPARISONS:
        return functools.reduce(np.logical_or, (labels == label for label in wanted))
    return cv2.LUT(labels, is_wanted.view(np.uint8)).view(bool)


def where_role(roles: np.ndarray, *wanted: Role) -> np.ndarray:
    """Return the mask of some roles in a map uint8."""
    return functools.reduce(np.logical_or, (roles == role.value for role in wanted))  # an enum itself would make them int64


def classes_in(labels: np.ndarray) -> list[int]:
    """The ids in a label map, uint8."""
    flat = labels.ravel()
    starts_of_runs = np.append(flat[:1], flat[1:][flat[1:] != flat[:-1]])
    return np.flatnonzero(np.bincount(starts_of_runs)).tolist()
