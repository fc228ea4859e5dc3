"""Shapes that lie on the ground, drawn with smooth edges: paint, and the gutter, face and top of a curb."""

from collections.abc import Sequence

import cv2
import numpy as np

from vidgen.media.label_roles import NO_CLASS
from vidgen.models.geometry.coordinates import scaling
from vidgen.models.geometry.pinhole import NEAR_M
from vidgen.streets.library.town import NEUTRAL
from vidgen.streets.planning.world.curbs import Curb
from vidgen.streets.planning.world.view import View, above, normals_of

_SAMPLES = np.array([2, 4])
"""Across a pixel, and down it: the ground is seen at a flat angle."""
_SUBPIXEL_BITS = 4
_CURB = ((-0.3, 0.0, 0.93), (-0.05, 0.0, 0.66), (0.0, 0.0, 0.84), (0.02, 0.09, 1.3), (0.17, 0.1, 0.8), (0.19, 0.1, 1.0))
"""Its cross section: meters from the road's edge, meters up, and the brightness from there on. Gutter, dirt, face, top, joint."""
_STRAY_M = 0.6
"""How far the labels may stray to either side of a smooth curb."""


class Decals:
    """A supersampled plane uint8 for some rows of a frame."""

    def __init__(self, view: View, rows: slice, width: int, background: int) -> None:
        self._size = width, rows.stop - rows.start
        self._samples = np.full((_SAMPLES * self._size)[::-1], background, np.uint8)
        self._camera_px = scaling(_SAMPLES) @ scaling(width, np.array([0, -rows.start])) @ view.matrix

    def fill(self, outline_m: np.ndarray, level: float) -> None:
        """Draw a polygon of places [N,2] or points [N,3]."""
        _fill(self._samples, above(outline_m) if outline_m.shape[1] == 2 else outline_m, self._camera_px, level)

    def develop(self) -> np.ndarray:
        """Return its pixels."""
        halved = cv2.resize(self._samples, None, fx=0.5, fy=0.5, interpolation=cv2.INTER_AREA)
        return cv2.resize(cv2.GaussianBlur(halved, (3, 3), 0), self._size)


def draw_curbs(curbs: Sequence[Curb], view: View, classes: np.ndarray, rows: slice, road: int) -> np.ndarray:
    """Return their brightness in some rows, relative to `NEUTRAL`. Straightens `classes` along them; stones get `NO_CLASS`."""
    shades = Decals(view, rows, classes.shape[1], NEUTRAL)
    camera_px = scaling(classes.shape[1]) @ view.matrix
    for curb in curbs:
        normals = normals_of(curb.line_m)
        lines_m = [above(curb.line_m + aside_m * normals, height_m) for aside_m, height_m, _ in _CURB]
        for aside_m, label in ((-_STRAY_M, road), (_STRAY_M, curb.label)):
            _fill(classes, above(_between(curb.line_m, curb.line_m + aside_m * normals)), camera_px, label)
        _fill(classes, _between(lines_m[1], lines_m[-1]), camera_px, NO_CLASS)
        for near_m, far_m, (_, _, brightness) in zip(lines_m, lines_m[1:], _CURB, strict=False):
            shades.fill(_between(near_m, far_m), NEUTRAL * brightness)
    return shades.develop()


def _between(first: np.ndarray, second: np.ndarray) -> np.ndarray:
    return np.vstack([first, second[::-1]])


def _fill(plane: np.ndarray, points_m: np.ndarray, camera_px: np.ndarray, level: float) -> None:
    """Draw a polygon, without its corners behind the camera."""
    seen = points_m @ camera_px[:, :3].T + camera_px[:, 3]
    seen = seen[seen[:, 2] > NEAR_M]
    if len(seen) > 2:
        corners_px = (seen[:, :2] / seen[:, 2:] - 0.5).clip(-(2**16), 2**16)
        cv2.fillPoly(plane, [np.rint(corners_px * 2**_SUBPIXEL_BITS).astype(np.int32)], (level,), cv2.LINE_8, _SUBPIXEL_BITS)
