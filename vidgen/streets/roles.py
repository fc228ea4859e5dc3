"""What the classes of a label table are in a street, told from their names."""

from __future__ import annotations

from collections.abc import Sequence
from enum import IntEnum

import cv2
import numpy as np

from vidgen.media.label_names import UNLABELED, lineage
from vidgen.streets.settings import STREET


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


OBJECTS = (Role.POLE, Role.SIGN, Role.TRAFFIC)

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
    """The role of each id, uint8 [256]; the last one stands for pixels without a class."""
    return np.array([*map(role_of, names), *[Role.VOID] * (256 - len(names))], np.uint8)


def is_kind_of(names: Sequence[str], *kinds: str) -> np.ndarray:
    """Whether each id is one of some classes, or a special case of one, bool [256]."""
    return np.pad([not set(kinds).isdisjoint(lineage(name)) for name in names], (0, 256 - len(names)))


def has_geometry(names: Sequence[str]) -> bool:
    """Whether a table has ground, sky and upright classes, whatever else it has."""
    roles = set(map(role_of, names))
    return len(names) < 256 and {Role.GROUND, Role.SKY} <= roles and bool({Role.WALL, Role.FOLIAGE} & roles)


def classes_in(labels: np.ndarray) -> list[int]:
    """The ids in a label map, uint8."""
    return np.flatnonzero(cv2.calcHist([labels], [0], None, [256], [0, 256])).tolist()


def cleaned(labels: np.ndarray, roles: np.ndarray) -> np.ndarray:
    """A label map as uint8 without stray pixels. Unlabeled ones join the nearest surface, so that objects keep their outlines."""
    labels = labels.astype(np.uint8)
    neighbors = np.lib.stride_tricks.sliding_window_view(np.pad(labels, 1, constant_values=255), labels.shape)
    labels = np.where(
        sum((one == labels).view(np.uint8) for row in neighbors for one in row) < 3, cv2.medianBlur(labels, 3), labels
    )
    role = cv2.LUT(labels, roles)
    strip = role[int((1 - STREET.hood) * len(role)) :]
    _, areas = cv2.connectedComponents(((strip != Role.GROUND) & (strip != Role.HOOD)).view(np.uint8))
    strip[(areas > 0) & ~np.isin(areas, areas[0])] = Role.VOID
    is_void, is_upright = role == Role.VOID, (role == Role.WALL) | (role == Role.FOLIAGE)
    if is_void.any():
        is_ground = role == Role.GROUND
        foot = (is_ground | (role == Role.TRAFFIC)).argmax(axis=0)
        is_large = cv2.morphologyEx(is_void.view(np.uint8), cv2.MORPH_OPEN, np.ones((5, 5), np.uint8)) > 0
        is_large &= np.arange(len(labels))[:, None] < foot * is_upright.any()  # something stands on the ground
        _fill(labels, is_large, is_upright)
        _fill(labels, is_void & ~is_large, is_upright | is_large | is_ground | (role == Role.SKY))
    return labels


def _fill(labels: np.ndarray, holes: np.ndarray, known: np.ndarray) -> None:
    if holes.any() and known.any():
        _, nearest = cv2.distanceTransformWithLabels((~known).view(np.uint8), cv2.DIST_L2, 3, labelType=cv2.DIST_LABEL_PIXEL)
        labels[holes] = labels[known][nearest[holes] - 1]
