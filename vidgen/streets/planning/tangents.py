"""Describes the silhouette of a vehicle by lines that touch its convex hull.

Where a silhouette borders on what lies behind it, such a line touches the vehicle. Where it borders on something nearer, or on the
edge of the frame, the vehicle may go on: it has to reach the line, and to end where its cover ends.
"""

from dataclasses import dataclass, replace

import cv2
import numpy as np

from vidgen.media.imaging.masks import Component
from vidgen.media.label_roles import Role, where_role
from vidgen.models.geometry.depth import next_row_of

NUM_TANGENTS = 24
REACHES = -1
TOUCHES = 0
ENDS = 1
IN_FRONT = 32_000
UNDIVIDED = 32_001
"""Foot rows of what hides any vehicle, and of vehicles between which the labels show no border."""
BORDER = 0.01
"""Frame widths at each side that may be unlabeled, as in Cityscapes. A vehicle that ends there goes on beyond the frame."""
_ABREAST = 0.08
"""Share of a vehicle's height by which the foot of an occluder must lie below its own."""
_UNDIVIDED_SLACK = 0.5
"""Share of its height by which a guessed border may be wrong."""
_BOX_NORMALS = np.array([[-1, 0], [0, -1], [1, 0], [0, 1]])
_TO_PIXEL_EDGE = 0.3
"""Pixels from the middles of the outermost pixels to the true outline, on average over all directions."""
_DEEPEST_DENT = 0.12
"""Share of its height, as between the wheels. A deeper dent lies between two vehicles, and a line follows it."""
_TOUCH_PX = 1.0
_CLEAR_SHARE = 0.6
_NEIGHBORS = np.ones((5, 5), np.uint8)


@dataclass(frozen=True)
class Tangents:
    """The lines around one silhouette.

    Attributes:
        lines: (a, b, c) with ax + by + c <= 0 at its positions, [NUM_TANGENTS + 4,3].
        sides: whether the vehicle `TOUCHES` each line, `REACHES` at least to it, or `ENDS` before it.
        free_share: of the tangents that it touches.
        box: (left, top, right, bottom) as positions.
        pixel: the side of a pixel, in frame widths.
        area: the silhouette.
        is_guessed: whether it was cut out of a larger area of vehicles.
    """

    lines: np.ndarray
    sides: np.ndarray
    free_share: float
    box: np.ndarray
    pixel: float
    area: Component
    is_guessed: bool

    @property
    def height(self) -> float:
        """Frame widths."""
        return float(self.box[3] - self.box[1])

    @property
    def is_clear(self) -> bool:
        """Whether most of the vehicle's outline is in view."""
        return self.free_share > _CLEAR_SHARE

    @property
    def is_cut(self) -> bool:
        """Whether the left or the right edge of the frame cuts the vehicle off."""
        return bool(min(self.box[0], 1 - self.box[2]) <= BORDER + self.pixel)

    @property
    def quality(self) -> float:
        """A rank for how much it tells about a shape: large and unhidden ones tell most."""
        return self.height * self.free_share**2

    def ending_above(self, y: float) -> Tangents:
        """Return the same with a limit on how far down the hidden part reaches."""
        y = max(y, self.box[3] + self.pixel)
        if self.sides[-1] == ENDS and y > -self.lines[-1, 2]:
            return self
        return replace(self, lines=np.vstack([self.lines[:-1], (0, 1, -y)]), sides=np.append(self.sides[:-1], ENDS))


def foot_rows(roles: np.ndarray) -> np.ndarray:
    """Find the row down to which the wall or plant at each pixel reaches, int16 [H,W]; 0 elsewhere."""
    is_upright = where_role(roles, Role.WALL, Role.FOLIAGE)
    return next_row_of(~is_upright) * is_upright


def tangents_of(area: Component, feet_px: np.ndarray) -> Tangents:
    """Lay lines around an area, given the `foot_rows` of all that is in the frame."""
    contours, _ = cv2.findContours(area.mask.astype(np.uint8), cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_NONE)
    contour: np.ndarray = np.concatenate(contours)[:, 0]
    neighbors = _lowest_neighboring_feet(area, feet_px)[contour[:, 1], contour[:, 0]]
    is_hidden = neighbors > area.box[3] + _ABREAST * len(area.mask)

    points_px = contour + 0.5
    samples_px, normals = _along_hull(contour)
    reach_px = normals @ points_px.T
    offsets_px = reach_px.max(axis=1)
    touches = reach_px > offsets_px[:, None] - _TOUCH_PX

    # A line is free if it follows a free part of the contour, or bridges a dent between two such parts.
    nearest = (np.square(points_px).sum(axis=1) - 2 * samples_px @ points_px.T).argmin(axis=1)
    gaps_px = np.hypot(*(samples_px - points_px[nearest]).T)
    hidden_share = (touches & is_hidden).sum(axis=1) / touches.sum(axis=1)
    follows_contour = (gaps_px < 2 * _TOUCH_PX) & (hidden_share < 0.5)
    is_free = ~is_hidden[nearest] & (follows_contour | (hidden_share == 0))

    is_guessed = ~is_free & (neighbors[nearest] == UNDIVIDED)
    offsets_px += normals @ area.box[:2] + _TO_PIXEL_EDGE - is_guessed * _UNDIVIDED_SLACK * len(area.mask)
    offsets_px -= is_free * (gaps_px - _DEEPEST_DENT * len(area.mask) - _TOUCH_PX).clip(min=0)
    pixel = 1 / feet_px.shape[1]
    limits_px, is_limited = _ends_of_cover(area, feet_px)
    lines = np.column_stack([np.vstack([normals, _BOX_NORMALS]), -pixel * np.append(offsets_px, limits_px)])
    sides = np.append(np.where(is_free, TOUCHES, REACHES), np.where(is_limited, ENDS, REACHES))
    return Tangents(lines, sides, float(is_free.mean()), area.box * pixel, pixel, area, bool(is_guessed.any()))


def _ends_of_cover(area: Component, feet_px: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Push out each side of an area's box for as long as something may hide the vehicle there.

    Returns:
        the offsets along `_BOX_NORMALS`, and which of them are limits; a side whose cover leaves the frame is none.
    """
    left, top, right, bottom = area.box
    in_columns, in_rows = feet_px[top:bottom].max(axis=0) > bottom, feet_px[:, left:right].max(axis=1) > bottom
    covers = (in_columns[:left][::-1], in_rows[:top][::-1], in_columns[right:], in_rows[bottom:])
    is_limited = np.array([not cover.all() for cover in covers])
    room_px = [cover.argmin() + 1 if ends else -len(area.mask) for cover, ends in zip(covers, is_limited, strict=True)]
    return area.box * _BOX_NORMALS.sum(axis=1) + room_px, is_limited


def _lowest_neighboring_feet(area: Component, feet_px: np.ndarray) -> np.ndarray:
    """Return, within the box of an area, the greatest foot row among each pixel's neighbors outside the area."""
    margin = len(_NEIGHBORS) // 2
    wanted = area.box + margin * np.array([-1, -1, 1, 1])
    left, top, right, bottom = shown = wanted.clip(0, feet_px.shape[::-1] * 2)
    beyond = np.abs(wanted - shown)[[1, 3, 0, 2]].tolist()
    around = cv2.copyMakeBorder(feet_px[top:bottom, left:right], *beyond, cv2.BORDER_CONSTANT, value=IN_FRONT)  # type: ignore[call-overload]
    inner = np.s_[margin:-margin, margin:-margin]
    around[inner][area.mask] = 0
    return cv2.dilate(around, _NEIGHBORS)[inner]


def _along_hull(pixels: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return evenly spaced points on the convex hull of pixels [N,2], and its outward normals there."""
    corners = cv2.convexHull(pixels) + np.array([[0, 0], [0, 1], [1, 0], [1, 1]], np.int32)
    hull = cv2.convexHull(corners.reshape(-1, 2))[:, 0] @ [1, 1j]
    ring = np.append(hull, hull[0])
    lengths = np.append(0, np.abs(np.diff(ring)).cumsum())
    points = np.interp(np.arange(2 * NUM_TANGENTS + 1) * lengths[-1] / (2 * NUM_TANGENTS), lengths, ring)
    outward = -1j * np.diff(points[::2])
    return points[1::2, None].copy().view(float), (outward / np.abs(outward))[:, None].view(float)
