"""Finds the triangle that each pixel shows, with OpenCV's rasterizer, and interpolates values across it.

The values of a triangle with the corners a, b and c are kept as a block of four texels, a, b, c and b + c - a, in which bilinear
interpolation is barycentric. So one pass gives each pixel its place in such a table, and `cv2.remap` looks up any number of values.
"""

from collections.abc import Sequence
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.models.geometry.pinhole import NEAR_M

FAR_M = 2000.0
_BLOCKS_PER_ROW = 256
_TABLE_PX = 2 * _BLOCKS_PER_ROW


@dataclass(frozen=True)
class Fragments:
    """What the pixels of a view show.

    Attributes:
        places_px: in a `corner_table`, float32 [h,w,2]; outside of it where there is no triangle.
        depth_m: float32 [h,w]; `FAR_M` there.
    """

    places_px: np.ndarray
    depth_m: np.ndarray

    def interpolate(self, table: np.ndarray) -> np.ndarray:
        """Look up the values [h,w,C] of a `corner_table`; 0 where there is no triangle."""
        return cv2.remap(table, self.places_px, None, cv2.INTER_LINEAR)


def corner_table(values: np.ndarray) -> np.ndarray:
    """Lay out the values [N,3,C] at the corners of triangles, for up to four channels."""
    first, second, third = np.pad(values, ((0, -len(values) % _BLOCKS_PER_ROW), (0, 0), (0, 0))).swapaxes(0, 1)
    blocks = np.stack([first, second, third, second + third - first], axis=1).astype(np.float32)
    channels = values.shape[2]
    return blocks.reshape(-1, _BLOCKS_PER_ROW, 2, 2, channels).swapaxes(1, 2).reshape(-1, _TABLE_PX, channels)


def simplify(points: np.ndarray, faces: np.ndarray, cell: float) -> tuple[np.ndarray, np.ndarray]:
    """Merge the vertices [V,C] whose first three values share a cell of a grid; returns them moved, and which faces are left.

    Source: Rossignac and Borrel, "Multi-resolution 3D Approximations for Rendering Complex Scenes", 1993.
    """
    cells = [((values - values.min()) / cell).astype(int) for values in points.T[:3]]
    keys = np.ravel_multi_index(cells, [along.max() + 1 for along in cells])
    _, clusters, counts = np.unique(keys, return_inverse=True, return_counts=True)
    means = np.column_stack([np.bincount(clusters, values) / counts for values in points.T]).astype(np.float32)
    first, second, third = clusters[faces.T]
    return means.take(clusters, axis=0), (first != second) & (second != third) & (third != first)


class Triangles:
    """Some of up to 65,536 triangles float32 [N,3,3], each seen from the side on which its corners run counterclockwise."""

    def __init__(self, corners_m: np.ndarray, numbers: np.ndarray) -> None:
        self._corners_m = corners_m = corners_m[numbers]
        normals = np.cross(corners_m[:, 1] - corners_m[:, 0], corners_m[:, 2] - corners_m[:, 0])
        self._planes = np.vstack([normals.T, -(normals * corners_m[:, 0]).sum(axis=1)])
        rows, columns = np.divmod(numbers, _BLOCKS_PER_ROW)
        blocks_px = 2 * np.column_stack([columns, rows, 0 * rows])
        self._places = ((blocks_px[:, None] + np.eye(3, k=-1)) / _TABLE_PX).astype(np.float32)

    def rasterize(self, projection: np.ndarray, size: tuple[int, int]) -> Fragments:
        """Draw them into a view of (height, width).

        Args:
            projection: [3,4], from a point to its pixel coordinates times its depth, and that depth.
        """
        eye = np.append(np.linalg.solve(projection[:, :3], -projection[:, 3]), 1)
        chosen = np.flatnonzero(eye.astype(np.float32) @ self._planes > 0)
        faces = np.arange(3 * len(chosen), dtype=np.int32).reshape(-1, 3)
        corners_m, places = (values.take(chosen, axis=0).reshape(-1, 3) for values in (self._corners_m, self._places))
        found, depth_m = rasterize(corners_m, faces, places, projection, size)
        return Fragments(cv2.merge(cv2.split(found)[:2]) * np.float32(_TABLE_PX), depth_m)


def rasterize(
    points: np.ndarray,
    faces: np.ndarray,
    values: np.ndarray,
    projection: np.ndarray,
    size: tuple[int, ...],
    background: Sequence[float] = (-1, -1, -1),
    *,
    is_flat: bool = False,
) -> tuple[np.ndarray, np.ndarray]:
    """Draw both sides of triangles into a view of (height, width); returns their values [h,w,3] and their depth, or `FAR_M`.

    Args:
        points, values: of the vertices, float32 [V,3].
        faces: int32 [N,3].
        projection: [3,4], from a point to its pixel coordinates times its depth, and that depth.
        is_flat: whether each triangle has exactly the value of its first vertex.
    """
    height, width = size
    image = cv2.merge([np.full(size, value, np.float32) for value in background])
    depth_m: np.ndarray = np.full(size, FAR_M, np.float32)
    depths_m = points @ projection[2, :3].astype(np.float32) + float(projection[2, 3])
    nearest_m = float(depths_m.min(initial=FAR_M))
    if nearest_m < NEAR_M:  # OpenCV does not clip
        faces = faces[(depths_m[faces] > NEAR_M).all(axis=1)]
    if not len(faces):
        return image, depth_m
    to_opengl = np.array([[2, 0, -width], [0, -2, height], [0, 0, -height]]) / height  # for a field of view of 90 degrees
    shading = cv2.RASTERIZE_SHADING_FLAT if is_flat else cv2.RASTERIZE_SHADING_SHADED
    settings = cv2.TriangleRasterizeSettings().setCullingMode(cv2.RASTERIZE_CULLING_NONE).setShadingType(shading)
    mesh = points[:, None], faces[:, None], values.astype(np.float32, copy=False)[:, None]
    image, depth_m = cv2.triangleRasterize(
        *mesh, image, depth_m, to_opengl @ projection, np.pi / 2, max(NEAR_M, nearest_m / 2), FAR_M, settings
    )
    depth_m[depth_m > FAR_M / 2] = FAR_M  # OpenCV rounds it
    return image, depth_m
