"""Whether the texture of a video moves with the outlines of its label maps. No model of the camera is involved.

An outline belongs to the nearer of the two things that it separates, so the texture on at least one side must move with it. Only
motion across an outline shows: a road can run too fast between its edges. With n the normal of an outline, d the distance that it
moves along n, and v the flow on the side that agrees better,

    followed = median over cells of (v . n) / d

Both are averaged over some frames in each cell first, so that most of the jitter of label maps cancels.
"""

from collections.abc import Iterator

import cv2
import numpy as np

from vidgen.evaluation.metrics.cells import WINDOW, dot, length
from vidgen.evaluation.metrics.changes import CELL
from vidgen.media.imaging.masks import signed_distance

INSET_PIXELS = 8
"""At which the flow is read on either side. Nearer, it follows the outline itself, which any translation draws in its place."""
MIN_SPEED, MAX_SPEED = 0.5, 8.0
"""Pixels per frame: below which a cell's outline stands, and above which it is not the same as in the previous map."""
MIN_POINTS = 2 * CELL
"""Of outline, that a cell needs over a window."""
MIN_CELLS = 6
"""With a moving outline, from which a window is judged."""
MIN_FOLLOWED = 0.25
"""Single windows of real footage have 0.4 to 0.9, since outlines are inexact; texture that stands has under 0.1."""


class OutlineMeter:
    """Takes the label maps and the flow of a video, and judges them in windows of frames."""

    def __init__(self) -> None:
        self._previous: dict[int, np.ndarray] | None = None
        self._num_frames = 0
        self._points: list[np.ndarray] = []
        self._windows: list[tuple[range, float, np.ndarray]] = []
        self._cells = (0, 0)

    def add(self, classes: np.ndarray, flow: np.ndarray, has_texture: np.ndarray) -> None:
        """Take the next map [H,W], the flow [H,W,2] from its frame into the previous one, and the cells with texture."""
        distances = {index: signed_distance(classes == index) for index in np.unique(classes)[:-1]}
        if self._previous is not None:
            shared = [index for index in distances if index in self._previous]
            points = [
                _outline_points(classes, index, distances[index], self._previous[index], flow, has_texture) for index in shared
            ]
            self._points.append(np.concatenate([np.empty((0, 4)), *points]))
        self._previous = distances
        self._cells = has_texture.shape
        self._num_frames += 1
        if len(self._points) == WINDOW:
            self._end_window()

    def followed(self) -> float | None:
        """After the last frame: the mean share; None if too few outlines move."""
        self._end_window()
        shares = [share for frames, share, _ in self._windows for _ in frames]
        return round(float(np.mean(shares)), 3) if shares else None

    def sliding(self) -> Iterator[tuple[int, float, np.ndarray]]:
        """After the last frame: each one whose texture stays behind, the share that it follows, and the heat [h,w]."""
        self._end_window()
        for frames, share, heat in self._windows:
            if share < MIN_FOLLOWED:
                yield from ((frame, share, heat) for frame in frames)

    def _end_window(self) -> None:
        points, self._points = self._points, []
        if len(points) < WINDOW // 2:
            return
        cells, *motions = np.concatenate(points).T
        counts = np.bincount(cells.astype(int), minlength=np.prod(self._cells))
        outline, inner, outer = (np.bincount(cells.astype(int), each, len(counts)) / counts.clip(1) for each in motions)
        moves = (counts >= MIN_POINTS) & (np.abs(outline) > MIN_SPEED)
        if moves.sum() < MIN_CELLS:
            return
        texture = np.where(np.abs(inner - outline) < np.abs(outer - outline), inner, outer)
        share = float(np.median(texture[moves] / outline[moves]))
        heat = (np.abs(texture - outline) * moves).reshape(self._cells)
        self._windows.append((range(self._num_frames - len(points), self._num_frames), share, heat))


def _outline_points(
    classes: np.ndarray, index: int, distance: np.ndarray, previous: np.ndarray, flow: np.ndarray, has_texture: np.ndarray
) -> np.ndarray:
    """[N,4] for the outline of a class: the cell, and the motion along the normal of the outline and of both of its sides.

    An outline is counted with the lower of its two classes. Points are left out next to thin things and in flat areas.

    Args:
        distance, previous: the `signed_distance` of the class in this map and in the one before.
    """
    height, width = classes.shape
    mask = classes == index
    y, x = np.nonzero(mask & ~cv2.erode(mask.view(np.uint8), np.ones((3, 3), np.uint8)).view(bool))
    normal = distance[y, x, 1:] / length(distance[y, x, 1:])[:, None].clip(1e-6)
    moved = distance[y, x, 0] - previous[y, x, 0]
    inner, outer = (_pixels_at(np.column_stack([x, y]) + side * INSET_PIXELS * normal, width, height) for side in (-1, 1))
    cell = y // CELL, x // CELL
    is_used = mask[inner] & (classes[outer] > index) & (np.abs(moved) < MAX_SPEED) & has_texture[cell]
    columns = [np.ravel_multi_index(cell, has_texture.shape), moved, dot(flow[inner], normal), dot(flow[outer], normal)]
    return np.column_stack(columns)[is_used]


def _pixels_at(places: np.ndarray, width: int, height: int) -> tuple[np.ndarray, np.ndarray]:
    """Rows and columns of the pixels nearest to places [N,2] of (x, y)."""
    x, y = places.round().astype(int).clip(0, [width - 1, height - 1]).T
    return y, x
