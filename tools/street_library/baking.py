"""Prepares triangles for a rasterizer: makes them small, keeps the sides that can be seen, and bakes the daylight at their corners.

Triangles are arrays [N,3,C] whose corners have a position and a normal, and then any other values. z points up.
"""

import numpy as np
from embreex.mesh_construction import TriangleMesh
from embreex.rtcore_scene import EmbreeScene

POSITION, NORMAL = np.s_[..., :3], np.s_[..., 3:6]
_NUM_RAYS = 192
_LIFT_M = 0.004
"""Rays begin this far above their surface."""
_LOWEST_VIEW = -0.2
"""The sine of the lowest elevation from which a surface is seen."""
_SKYLINE = ((-0.1, 0.1, 0.7), (0.13, 0.5, 1.8))
"""The radiance in a street by the sine of the elevation: road, houses and sky."""


def directions(count: int) -> np.ndarray:
    """Spread unit vectors [count,3] evenly, on a Fibonacci spiral."""
    z = 1 - (2 * np.arange(count) + 1) / count
    angles = np.pi * (3 - np.sqrt(5)) * np.arange(count)
    return np.column_stack([np.sqrt(1 - z**2) * np.cos(angles), np.sqrt(1 - z**2) * np.sin(angles), z])


def subdivide(triangles: np.ndarray, max_edge_m: float) -> np.ndarray:
    """Halve the longest edges until none is too long. Neighbors split a shared edge alike, so no cracks open."""
    finished = []
    while len(triangles):
        lengths = np.linalg.norm((np.roll(triangles, -1, axis=1) - triangles)[POSITION], axis=2)
        is_small = lengths.max(axis=1) <= max_edge_m
        finished.append(triangles[is_small])
        longest_first = (lengths.argmax(axis=1)[:, None] + np.arange(3)) % 3
        start, end, apex = np.take_along_axis(triangles, longest_first[..., None], axis=1)[~is_small].swapaxes(0, 1)
        middle = (start + end) / 2
        triangles = np.concatenate([np.stack([start, middle, apex], axis=1), np.stack([middle, end, apex], axis=1)])
    return np.concatenate(finished)


def face_normals(triangles: np.ndarray) -> np.ndarray:
    """Return the unit normals [N,3] of the sides from which the corners run counterclockwise."""
    first, second, third = triangles[POSITION].swapaxes(0, 1)
    normals = np.cross(second - first, third - first)
    return normals / np.linalg.norm(normals, axis=1, keepdims=True).clip(min=1e-12)


class Occluder:
    """Triangles that stop rays."""

    def __init__(self, triangles: np.ndarray) -> None:
        self._scene = EmbreeScene()
        TriangleMesh(self._scene, np.ascontiguousarray(triangles[POSITION], np.float32))
        self._rays = directions(_NUM_RAYS)

    def distances(self, origins: np.ndarray, rays: np.ndarray) -> np.ndarray:
        """Measure how far rays [N,3] go; very far if they hit nothing."""
        return self._scene.run(origins.astype(np.float32), rays.astype(np.float32), query="DISTANCE")

    def visible_sides(self, triangles: np.ndarray) -> np.ndarray:
        """Return a triangle for each side that can be seen from outside, with normals that point away from it."""
        sides = np.concatenate([triangles, triangles[:, ::-1]])
        outward = face_normals(sides)
        sides[NORMAL] *= np.sign(np.einsum("nck,nk->n", sides[NORMAL], outward))[:, None, None]
        openness = self._open_cosines(sides, outward[:, None].repeat(3, axis=1), inset=0.3)
        return sides[(openness[..., self._rays[:, 2] > _LOWEST_VIEW] > 0.1).sum(axis=(1, 2)) > 2]

    def irradiance(self, triangles: np.ndarray) -> np.ndarray:
        """Bake the radiance [N,3] of white paint at each corner. Corners of a smooth surface agree."""
        cosines = self._open_cosines(triangles, triangles[NORMAL], inset=0.15)
        light = (cosines @ np.interp(self._rays[:, 2], *_SKYLINE) * 4 / _NUM_RAYS).ravel()
        keys = np.concatenate([triangles[POSITION] * 500, triangles[NORMAL] * 4], axis=-1).round().reshape(-1, 6)
        vertices = np.unique(keys, axis=0, return_inverse=True)[1].ravel()
        weights = light + 1e-3  # a corner that lies under trim must not darken its neighbors
        return (np.bincount(vertices, weights * light) / np.bincount(vertices, weights))[vertices].reshape(-1, 3)

    def _open_cosines(self, triangles: np.ndarray, normals: np.ndarray, inset: float) -> np.ndarray:
        """Return the cosine of each ray that escapes from near each corner, and 0 for the others: [N,3,rays]."""
        corners = triangles[POSITION]
        origins = corners + inset * (corners.mean(axis=1, keepdims=True) - corners) + _LIFT_M * face_normals(triangles)[:, None]
        cosines = (normals @ self._rays.T).clip(min=0).astype(np.float32)
        face, corner, ray = np.nonzero(cosines)
        cosines[face, corner, ray] *= self.distances(origins[face, corner], self._rays[ray]) > 100
        return cosines
