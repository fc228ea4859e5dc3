"""Takes black bars and time stamps off a filmed frame before it is lit, and puts them back afterward."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.media.imaging.areas import scaled_box
from vidgen.media.imaging.bars import within_bars
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.masks import components, grown, nearest_filled
from vidgen.media.imaging.writing import edges_of, find_writing, lasting_gradient
from vidgen.media.label_roles import OBJECTS, where_role

_SEARCH_PIXELS = 768 * 432
_MIN_INK_LEVEL, _MAX_OUTLINE_LEVEL = 200, 40
"""Cameras write in white or in a pure color, perhaps with a black outline or on a black plate."""
_MIN_SHARE = 0.03
"""The share of a line's box that must have the ink, or the outline, in all stills."""
_INK_TOLERANCE = 40
_CHANGING_HEIGHTS = 3
"""The seconds change, and so are not found. A line is lengthened by this many times its height for them."""


@dataclass(frozen=True)
class _Line:
    """A line of writing. Its letters change, so they are found in each frame by the color of their `ink`."""

    window: tuple[slice, slice]
    ink: np.ndarray
    has_outline: bool

    def separate(self, frame: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """Return the opacity of the writing in its window, [h,w,1], and the picture behind it, [h,w,3]."""
        pixels = frame[self.window]
        distances = np.abs(pixels - self.ink).max(axis=2)
        wider_than_strokes = np.ones((3 | len(pixels) // 3,) * 2, np.uint8)
        around = cv2.morphologyEx(distances, cv2.MORPH_CLOSE, wider_than_strokes)
        alpha = (around - distances) / np.maximum(around, _INK_TOLERANCE)
        solid = (distances < _INK_TOLERANCE) & (alpha > 0.5)
        if self.has_outline:
            solid |= pixels.max(axis=2) < _MAX_OUTLINE_LEVEL
        touched = grown(solid, 2)
        return np.maximum(solid, touched * alpha)[..., None], nearest_filled(pixels, ~touched)


@dataclass(frozen=True)
class Overlays:
    """What a camera or an editor has put on all frames of a drive.

    Attributes:
        size: (height, width) of the frames.
        picture: their rows and columns between the bars.
    """

    size: tuple[int, ...]
    picture: tuple[slice, slice]
    lines: tuple[_Line, ...] = ()

    @classmethod
    def find(cls, stills: Iterable[np.ndarray], *, may_have_writing: bool = False) -> Overlays | None:
        """Look at stills from all over a drive, uint8 [H,W,3]; None if they have no overlays."""
        brightest, reduced = np.zeros((), np.uint8), []
        for still in stills:
            brightest = np.maximum(brightest, np.maximum.reduce(cv2.split(still)))
            if may_have_writing:
                height, width = np.ceil(np.multiply(brightest.shape, (_SEARCH_PIXELS / brightest.size) ** 0.5))
                reduced.append(resize_image(still, (int(height), int(width))))
        picture = within_bars(brightest)
        lines = tuple(_find_lines(np.stack(reduced), brightest.shape)) if reduced else ()
        return cls(brightest.shape, picture, lines) if lines or brightest[picture].size < brightest.size else None

    def continue_labels(self, labels: np.ndarray, roles: np.ndarray) -> np.ndarray:
        """Return a label map of any size in which the street goes on behind the writing, and its scenery behind the bars."""
        inside, written = np.zeros(labels.shape, bool), np.zeros(labels.shape, bool)
        inside[scaled_box(self.picture, self.size, labels.shape)] = True
        for line in self.lines:
            written[scaled_box(line.window, self.size, labels.shape)] = True
        written = grown(written, 2)
        known = inside & ~written
        labels = nearest_filled(labels, known, holes=written)
        return nearest_filled(labels, known & ~where_role(roles, *OBJECTS), holes=~inside)

    def remove(self, frame: np.ndarray) -> np.ndarray:
        """Return a frame whose picture goes on in the same way."""
        bare = frame.copy()
        for line in self.lines:
            bare[line.window] = line.separate(frame)[1]
        margins = [(part.start, side - part.stop) for part, side in zip(self.picture, self.size, strict=True)]
        return np.pad(bare[self.picture], [*margins, (0, 0)], mode="edge")

    def restore(self, lit: np.ndarray, frame: np.ndarray) -> np.ndarray:
        """Put the overlays of a frame on its lit picture. If the picture is unchanged, so is the frame."""
        written, bare = lit.copy(), self.remove(frame)
        if np.array_equal(lit, bare):
            return frame
        for line in self.lines:
            alpha, _ = line.separate(frame)
            ink = np.where(alpha == 1, frame[line.window], line.ink)
            written[line.window] = np.rint(alpha * ink + (1 - alpha) * lit[line.window])
        result = frame.copy()
        result[self.picture] = written[self.picture]
        return result


def _find_lines(stills: np.ndarray, size: tuple[int, ...]) -> Iterator[_Line]:
    """Find the writing in stills [N,h,w,3], for frames of another size. Trim on the hood stays too, but has no ink."""
    lasting = lasting_gradient(np.stack([cv2.cvtColor(still, cv2.COLOR_RGB2GRAY) for still in stills]))
    if lasting is None:
        return
    darkest, brightest = stills.min(axis=0), stills.max(axis=0)
    near_edges = grown(edges_of(lasting), 1)
    for area in components(find_writing(lasting)):
        colors = darkest[area.window][near_edges[area.window]]
        inks = colors[colors.max(axis=1) > _MIN_INK_LEVEL]
        if len(inks) > _MIN_SHARE * area.mask.size:
            # A bright sky lies beside the letters too, but it also fills the rim of their box.
            rim = np.median(darkest[area.window][[0, -1]], axis=(0, 1))
            contrasts = np.abs(inks - rim).sum(axis=1)
            ink = np.median(inks[contrasts >= np.quantile(contrasts, 0.75)], axis=0).astype(np.float32)
            has_outline = (brightest[area.window].max(axis=2) < _MAX_OUTLINE_LEVEL).mean() > _MIN_SHARE
            (rows, columns), reach = area.window, _CHANGING_HEIGHTS * len(area.mask)
            window = rows, slice(max(0, columns.start - reach), columns.stop + reach)
            yield _Line(scaled_box(window, darkest.shape, size), ink, bool(has_outline))
