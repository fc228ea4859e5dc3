"""Finds what was put around or over a video: bars, a decorative border, captions and logos.

All of them stand still from the first frame to the last. So does the scenery before a tripod, which must stay:

- A bar has one color, apart from subtitles. It is black, or ends in a straight edge.
- A border has any pattern. It is equally deep on opposite sides, and ends in straight edges.
- An overlay has sharp edges, and changes far less than most of the picture.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

import cv2
import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from vidgen.media.imaging.areas import scaled_box

STILL_LEVELS = 8
"""Gray levels by which compression and dither change a pixel that stands still."""
BLACK_LEVELS = 4
OVERLAY_EDGE_LEVELS = 60
"""The contrast of writing that is meant to be read."""
STANDS_OUT = 3
"""Times its surroundings, from which an edge or a change stands out."""
WHOLE_LINE = 0.95
"""Share of a row or column that stands for all of it."""
BESIDE_SUBTITLE = 0.3
"""Share of a line of a bar that a subtitle leaves free."""
RINGING_PIXELS = 8
"""How far compression carries the picture's changes into a bar."""
MIN_PICTURE_SHARE = 0.2
"""Of each side. A wide film on an upright screen has 0.24; less is a small thing on a plain background."""
MIN_PICTURE_PIXELS = 16
MIN_OVERLAY_SHARE = 0.001
"""Of the picture; fewer pixels are chance."""
NUM_PROBE_FRAMES = 32
"""If so many frames have neither a letterbox nor overlays, the video has none."""


class Letterbox(NamedTuple):
    """Where the picture lies in the frames of a video, and what covers it.

    Attributes:
        size: height and width of the frames.
        box: rows and columns of the picture.
        overlay: bool, of the picture's size: the outlines of captions and logos; None if there are none.
    """

    size: tuple[int, int]
    box: tuple[slice, slice]
    overlay: np.ndarray | None = None

    @staticmethod
    def none(shape: Sequence[int]) -> Letterbox:
        """Describe frames that hold nothing but their picture."""
        return Letterbox((shape[0], shape[1]), np.s_[0 : shape[0], 0 : shape[1]])

    @property
    def picture_size(self) -> tuple[int, int]:
        """Height and width within the bars."""
        rows, columns = self.box
        return rows.stop - rows.start, columns.stop - columns.start

    @property
    def corners(self) -> list[int]:
        """Left, top, right and bottom of the picture."""
        rows, columns = self.box
        return [columns.start, rows.start, columns.stop, rows.stop]

    def crop(self, pixels: np.ndarray) -> np.ndarray:
        """Cut the picture out of a frame, which may have another resolution."""
        return pixels[scaled_box(self.box, self.size, pixels.shape)]

    def margins(self, shape: Sequence[int]) -> np.ndarray:
        """Measure the bars, [[top, bottom], [left, right]], in cells of a map of the picture that has this shape."""
        pixels = [(part.start, side - part.stop) for part, side in zip(self.box, self.size, strict=True)]
        return np.rint(pixels * np.divide(shape[:2], self.picture_size)[:, None]).astype(int)


def find_letterbox(frames: Iterable[np.ndarray]) -> Letterbox | None:
    """Find the letterbox and the overlays of all frames, uint8 [H,W,3]. Reads only as many as it takes to see there are none."""
    grays = (cv2.cvtColor(np.ascontiguousarray(pixels), cv2.COLOR_RGB2GRAY) for pixels in frames)
    first = next(grays, None)
    if first is None or min(first.shape) <= MIN_PICTURE_PIXELS:
        return None
    darkest, brightest, total = first.copy(), first.copy(), first.astype(np.float64)
    count = 1

    def so_far() -> Letterbox | None:
        return _letterbox_of((total / count).astype(np.float32), brightest - darkest)

    for count, gray in enumerate(grays, 2):
        if gray.shape != first.shape:
            return None
        np.minimum(darkest, gray, out=darkest)
        np.maximum(brightest, gray, out=brightest)
        cv2.accumulate(gray, total)
        if count % NUM_PROBE_FRAMES == 0:
            is_blank_leader = np.ptp(brightest) <= STILL_LEVELS
            if not is_blank_leader and so_far() is None:
                return None
    return so_far()


def _letterbox_of(mean: np.ndarray, spread: np.ndarray) -> Letterbox | None:
    """Find the letterbox and the overlays, given the mean and the range of each pixel over time, [H,W] in gray levels."""
    whole = Letterbox.none(mean.shape)
    rows, columns = whole.box
    for _ in range(2):  # bars may lie within a border, or within other bars
        rows = _picture_rows(mean[:, columns], spread[:, columns], rows)
        columns = _picture_rows(mean[rows].T, spread[rows].T, columns)
    overlay = _overlay(mean[rows, columns], spread[rows, columns])
    return None if overlay is None and (rows, columns) == whole.box else Letterbox(whole.size, (rows, columns), overlay)


def _picture_rows(mean: np.ndarray, spread: np.ndarray, rows: slice) -> slice:
    """Narrow some rows to those between the bars or borders at their top and bottom."""
    upper = _Side(mean[rows], spread[rows])
    lower = _Side(mean[rows][::-1], spread[rows][::-1])
    tops, bottoms = upper.border_depths(), lower.border_depths()
    borders = [(depth, depth) for depth in tops if depth in bottoms or lower.changes_from(depth)]
    borders += [(depth, depth) for depth in bottoms if upper.changes_from(depth)]
    room = rows.stop - rows.start - max(MIN_PICTURE_SHARE * len(mean), MIN_PICTURE_PIXELS)
    candidates = [*borders, (upper.bar_depth(), lower.bar_depth())]
    top, bottom = max((depths for depths in candidates if sum(depths) <= room), key=sum, default=(0, 0))
    return slice(rows.start + top, rows.stop - bottom)


class _Side(NamedTuple):
    """The mean and the range of each pixel, [H,W], turned so that one side of the frame is at the top."""

    mean: np.ndarray
    spread: np.ndarray

    def border_depths(self) -> list[int]:
        """List the rows at which a border could end."""
        return self._edges(_num_leading(np.median(self.spread, axis=1) <= STILL_LEVELS))

    def changes_from(self, row: int) -> bool:
        """Tell whether a row changes far more than those above it, which shows an edge without contrast."""
        *above, own = np.median(self.spread[: row + 1], axis=1)
        return bool(own > STANDS_OUT * (max(above) + 1))

    def bar_depth(self) -> int:
        """Count the rows of a bar."""
        is_plain = (self.spread <= STILL_LEVELS) & (np.abs(self.mean - np.median(self.mean[0])) <= STILL_LEVELS)
        shares = is_plain.mean(axis=1)
        for row in reversed(self._edges(_num_leading(shares > BESIDE_SUBTITLE))):
            if shares[:row][-RINGING_PIXELS:].max() > WHOLE_LINE:  # or else it is the edge of a subtitle
                return row
        return _num_leading(self.mean.max(axis=1) <= BLACK_LEVELS)

    def _edges(self, num_still: int) -> list[int]:
        """List the rows that begin behind a straight edge, within some still rows and their ringing."""
        if not num_still:
            return []
        steps = np.median(np.abs(np.diff(self.mean[: num_still + 2 * RINGING_PIXELS], axis=0)), axis=1)
        nearby = sliding_window_view(np.pad(steps, RINGING_PIXELS, mode="reflect"), 2 * RINGING_PIXELS + 1)
        is_edge = (steps > STILL_LEVELS) & (steps > STANDS_OUT * np.median(nearby, axis=1)) & (steps == nearby.max(axis=1))
        return [int(row) + 1 for row in np.flatnonzero(is_edge[: num_still + RINGING_PIXELS])]


def _num_leading(holds: np.ndarray) -> int:
    return int(np.logical_and.accumulate(holds).sum())


def _overlay(mean: np.ndarray, spread: np.ndarray) -> np.ndarray | None:
    """Find the pixels on sharp edges that are too still to be scenery."""
    is_sharp = cv2.morphologyEx(mean, cv2.MORPH_GRADIENT, np.ones((3, 3))) > OVERLAY_EDGE_LEVELS
    overlay = is_sharp & (spread <= min(STILL_LEVELS, np.median(spread) / STANDS_OUT - 1))
    return overlay if overlay.mean() > MIN_OVERLAY_SHARE else None
