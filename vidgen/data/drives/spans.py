"""Finds what each pixel shows of a scene of large triangles, several times as fast as a z-buffer.

Each triangle covers one span of each of its rows. The ends of all spans divide the frame into runs of pixels, and depths are
compared once for a run instead of once for a pixel.
Source: Watkins, "A Real Time Visible Surface Algorithm", 1970.
"""

from dataclasses import dataclass

import numpy as np

from vidgen.data.drives.solids import facing_pieces
from vidgen.media.imaging.masks import Component

NOTHING = -1
_MAX_RUN_PX = 16
"""Where two triangles cut through each other, their border is off by at most half of this."""


class Runs:
    """The runs of pixels of a frame, and all the triangles that cover each.

    Args:
        corners_m, projection, size: see `render`.
    """

    def __init__(self, corners_m: np.ndarray, projection: np.ndarray, size: tuple[int, int]) -> None:
        height, width = self.size = size
        seen, numbers = facing_pieces(corners_m, projection)
        nearness = 1 / seen[..., 2].astype(float)
        x, y = seen[..., 0] * nearness - 0.5, seen[..., 1] * nearness - 0.5
        pieces, rows, lefts, rights = _spans(x, y, size)

        is_start = np.zeros(height * width + 1, bool)
        is_start[::width] = is_start[::_MAX_RUN_PX] = True
        is_start[rows * width + lefts] = is_start[rows * width + rights] = True
        bounds = np.flatnonzero(is_start)
        self.rows, self.columns = np.divmod(bounds[:-1], width)
        self.lengths = np.diff(bounds)

        run_at = np.empty(len(is_start), np.int32)
        run_at[bounds] = np.arange(len(bounds))
        spans, self._runs = _ranges(run_at[rows * width + lefts], run_at[rows * width + rights])
        by_x, by_y, offsets = _planes_through(x, y, nearness)
        self._middles = self.columns + (self.lengths - 1) / 2
        self._slopes = by_x[pieces][spans]
        self._nearness = (by_y[pieces] * rows + offsets[pieces])[spans] + self._slopes * self._middles[self._runs]
        self._triangles = numbers[pieces][spans]

    def nearest(self, num_triangles: int) -> Hits:
        """Find the nearest triangle in each run, among the first so many."""
        nearness, slopes = np.zeros((2, len(self.lengths)))
        candidates = np.where(self._triangles < num_triangles, self._nearness, -1)
        np.maximum.at(nearness, self._runs, candidates)
        winners = np.flatnonzero(candidates == nearness[self._runs])
        triangles = np.full(len(self.lengths), NOTHING)
        triangles[self._runs[winners]] = self._triangles[winners]
        slopes[self._runs[winners]] = self._slopes[winners]
        return Hits(triangles, slopes, nearness - slopes * self._middles)

    def to_map(self, values: np.ndarray) -> np.ndarray:
        """Spread one value for each run over its pixels."""
        return values.repeat(self.lengths).reshape(self.size)

    def depth_m(self, hits: Hits) -> np.ndarray:
        """Return the depth of each pixel, float32 [H,W]. It is infinite where nothing was hit."""
        nearness = self.to_map(hits.slopes.astype(np.float32))
        nearness *= np.arange(self.size[1], dtype=np.float32)
        nearness += self.to_map(hits.offsets.astype(np.float32))
        with np.errstate(divide="ignore"):
            return np.reciprocal(nearness, out=nearness)

    def areas(self, owners: np.ndarray) -> dict[int, Component]:
        """Return the pixels of each owner, given the owner of each run or `NOTHING`."""
        runs = np.flatnonzero(owners != NOTHING)
        owners = owners.astype(np.int16)
        runs = runs[owners[runs].argsort(kind="stable")]
        present, firsts = np.unique(owners[runs], return_index=True)
        starts = np.column_stack([self.columns[runs], self.rows[runs]])
        stops = np.column_stack([starts[:, 0] + self.lengths[runs], starts[:, 1] + 1])
        corners, far_corners = np.minimum.reduceat(starts, firsts), np.maximum.reduceat(stops, firsts)
        by_pixel = self.to_map(owners)
        boxes = zip(present.tolist(), np.hstack([corners, far_corners]), strict=True)
        return {owner: Component(box, by_pixel[box[1] : box[3], box[0] : box[2]] == owner) for owner, box in boxes}


@dataclass(frozen=True)
class Hits:
    """The triangle that each run shows, or `NOTHING`. The inverse depth of its pixels is slope * column + offset."""

    triangles: np.ndarray
    slopes: np.ndarray
    offsets: np.ndarray


def _spans(x: np.ndarray, y: np.ndarray, size: tuple[int, int]) -> tuple[np.ndarray, ...]:
    """Return the triangle, the row, the first column and the end of each span, given the corners [N,3] of triangles."""
    height, width = size
    downward = y.argsort(axis=1)
    x, y = (np.take_along_axis(values, downward, axis=1).T.copy() for values in (x, y))
    corner_rows: np.ndarray = np.ceil(y).clip(0, height).astype(int)
    tops, bottoms = corner_rows[0], corner_rows[2]
    is_beside = (x.max(axis=0) < 0) | (x.min(axis=0) > width)
    triangles, rows = _ranges(tops, np.where(is_beside, tops, bottoms))

    def crossing(upper: int, lower: int) -> np.ndarray:
        slopes = (x[lower] - x[upper]) / np.maximum(y[lower] - y[upper], 1e-9)
        return x[upper][triangles] + slopes[triangles] * (rows - y[upper][triangles])

    sides = crossing(0, 2), np.where(rows < y[1][triangles], crossing(0, 1), crossing(1, 2))
    lefts, rights = (np.ceil(ends).clip(0, width).astype(int) for ends in (np.minimum(*sides), np.maximum(*sides)))
    filled = np.flatnonzero(lefts < rights)
    return triangles[filled], rows[filled], lefts[filled], rights[filled]


def _planes_through(x: np.ndarray, y: np.ndarray, values: np.ndarray) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    """Return a, b and c for which a x + b y + c has some values at the corners [N,3] of each triangle."""
    first, second, third = np.stack([x.T, y.T, values.T], axis=-1)
    normals = np.cross(second - first, third - first).T
    by_x, by_y = -normals[:2] / np.where(normals[2] == 0, np.inf, normals[2])
    return by_x, by_y, values[:, 0] - by_x * x[:, 0] - by_y * y[:, 0]


def _ranges(starts: np.ndarray, stops: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Join many ranges of integers; returns the number of the range of each member, and the member."""
    lengths = stops - starts
    numbers = np.arange(len(lengths)).repeat(lengths)
    return numbers, np.arange(len(numbers)) + (stops - lengths.cumsum())[numbers]
