"""Labeled triangles, and the maps that a camera sees of them. Points are meters: x points right, y down, and z ahead."""

import functools
from collections.abc import Iterable
from typing import NamedTuple

import numpy as np
from numpy.typing import ArrayLike

from vidgen.media import labels
from vidgen.models.geometry.pinhole import NEAR_M, Pose
from vidgen.streets.drawing.rasterizer import FAR_M, rasterize

TABLE = labels.named("cityscapes_lanes")
_CLIP_M = 1.5 * NEAR_M

Span = tuple[float, float]


class Solid(NamedTuple):
    """The corners [N,3,3] of triangles, whose cross products point outward, and the class [N] of each."""

    corners_m: np.ndarray
    labels: np.ndarray

    def at(self, pose: Pose) -> Solid:
        """Turn and move it."""
        return Solid(pose.place(self.corners_m.reshape(-1, 3)).reshape(-1, 3, 3), self.labels)


def join(solids: Iterable[Solid]) -> Solid:
    """Make one solid of several."""
    return Solid(*map(np.concatenate, zip(*solids, strict=True)))


def loft(name: str, rings_m: ArrayLike) -> Solid:
    """Stretch a skin of some class over convex rings [R,K,3], and close its ends. One ring is a flat polygon."""
    rings_m = np.asarray(rings_m, float)
    corners_m = rings_m.reshape(-1, 3)[_faces_of_loft(*rings_m.shape[:2])]
    if np.linalg.det(corners_m - rings_m[0, 0]).sum() < 0:  # a negative volume is inside out
        corners_m = corners_m[:, ::-1]
    return Solid(corners_m, np.full(len(corners_m), TABLE.names.index(name), np.uint8))


@functools.cache
def _faces_of_loft(num_rings: int, num_corners: int) -> np.ndarray:
    here = np.arange(num_rings * num_corners).reshape(num_rings, num_corners)
    beside = np.roll(here, 1, axis=1)
    skin = np.stack([here[:-1], beside[:-1], here[1:], beside[:-1], beside[1:], here[1:]], axis=-1).reshape(-1, 3)
    fan = np.array([(0, corner - 1, corner) for corner in range(2, num_corners)])
    return np.vstack([skin, here[0, fan], here[-1, fan[:, ::-1]]])


def rectangle(x_m: Span, up_m: float, z_m: Span) -> np.ndarray:
    """Return a level ring at some height."""
    return np.array([(x_m[side], -up_m, z_m[end]) for side, end in ((0, 0), (1, 0), (1, 1), (0, 1))])


def circle(radius_m: float, num_corners: int = 8) -> np.ndarray:
    """Return a level ring around the origin."""
    angles = np.arange(num_corners) * 2 * np.pi / num_corners
    return radius_m * np.column_stack([np.sin(angles), np.zeros(num_corners), np.cos(angles)])


def box(name: str, x_m: Span, up_m: Span, z_m: Span) -> Solid:
    """Make a box along the axes."""
    return loft(name, [rectangle(x_m, up, z_m) for up in up_m])


def column(name: str, *sections: tuple[float, float, float, float]) -> Solid:
    """Make a round body through some sections (x, height, z, radius)."""
    unit = circle(1, 6)
    return loft(name, [radius * unit + (x, -up, z) for x, up, z, radius in sections])


def render(corners_m: np.ndarray, projection: np.ndarray, size: tuple[int, int]) -> tuple[np.ndarray, np.ndarray]:
    """Return the number of the triangle at each pixel, or -1, and its depth, or infinity.

    Args:
        projection: [3,4], from a point to its pixel coordinates times its depth, and that depth.
    """
    seen, numbers = facing_pieces(corners_m, projection)
    faces = np.arange(3 * len(seen), dtype=np.int32).reshape(-1, 3)
    values = numbers.astype(np.float32).repeat(9).reshape(-1, 3)
    found, depth_m = rasterize(seen.reshape(-1, 3), faces, values, np.eye(3, 4), size, is_flat=True)
    return found[..., 0].astype(int), np.where(depth_m < FAR_M, depth_m, np.inf)


def facing_pieces(corners_m: np.ndarray, projection: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Project the triangles that face a camera; returns their pieces [N,3,3] in front of it, and the triangle of each piece."""
    seen = (corners_m.reshape(-1, 3) @ projection[:, :3].T + projection[:, 3]).astype(np.float32)
    seen = seen.reshape(-1, 3, 3)
    facing = np.flatnonzero(np.einsum("nc,nc->n", seen[:, 0], np.cross(seen[:, 1] - seen[:, 0], seen[:, 2] - seen[:, 0])) < 0)
    seen, numbers = _clipped(seen[facing])
    return seen, facing[numbers]


def _clipped(seen: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Cut triangles [N,3,3] at the near plane; returns the pieces in front of it, and the number of the triangle of each."""
    num_ahead = (seen[..., 2] > _CLIP_M).sum(axis=1)
    whole, tips, stumps = (np.flatnonzero(num_ahead == count) for count in (3, 1, 2))

    def near_to_far(numbers: np.ndarray) -> np.ndarray:
        return seen[numbers, seen[numbers, :, 2].argsort(axis=1).T]

    def cut(behind: np.ndarray, ahead: np.ndarray) -> np.ndarray:
        return behind + (ahead - behind) * (_CLIP_M - behind[:, 2:]) / (ahead - behind)[:, 2:]

    near, middle, far = near_to_far(tips)
    pieces = [(cut(near, far), cut(middle, far), far)]
    near, middle, far = near_to_far(stumps)
    pieces += [(cut(near, middle), middle, far), (cut(near, middle), far, cut(near, far))]
    return np.vstack([seen[whole], *(np.stack(piece, axis=1) for piece in pieces)]), np.r_[whole, tips, stumps, stumps]
