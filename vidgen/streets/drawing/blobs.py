"""The pixels of one class of objects in a frame, divided by instance, and the outlines that tracks are fitted to."""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.imaging.areas import box_of
from vidgen.imaging.masks import Component, components
from vidgen.streets.coordinates import MAX_SAMPLES
from vidgen.streets.drawing.crowds import people_in
from vidgen.streets.drawing.tracking import SLACK_PX
from vidgen.streets.planning.instances import instances_in, shift

_CROSS = cv2.getStructuringElement(cv2.MORPH_CROSS, (3, 3))


@dataclass(frozen=True)
class Blob:
    """An instance, a person, or all other pixels of a class.

    Attributes:
        outline_px: points float32 [N,2] on both sides of its border with what lies behind it. Other borders may be occlusions.
    """

    area: Component
    outline_px: np.ndarray

    def parts_in(self, mask: np.ndarray, min_pixels: int) -> list[Component]:
        """Its connected parts within a mask of the frame."""
        return shift(components(self.area.mask & mask[self.area.window], min_pixels), self.area.box)


def blobs_of(mask: np.ndarray, instances: np.ndarray | None, scenery: np.ndarray, *, are_people: bool = False) -> list[Blob]:
    """The blobs of a class, from far to near. An id need not stay the same from frame to frame.

    Args:
        are_people: whether what has no instance is divided by its heads.
    """
    window = box_of(mask)
    if window is None:
        return []
    corner = np.array([max(0, span.start - 1) for span in window[::-1]])
    window = np.s_[corner[1] : window[0].stop + 1, corner[0] : window[1].stop + 1]
    masks = [] if instances is None else [one.in_frame(mask.shape)[window] for one in instances_in(mask, instances, scenery)]
    rest = mask[window] & ~np.any(masks, axis=0)
    if rest.any():
        masks += people_in(rest) if are_people else [rest]
    behind = scenery[window]
    areas = sorted(map(Component.of, masks), key=lambda area: area.box[3])
    feet_px = np.where(behind, -np.inf, np.inf).astype(np.float32)
    for area in areas:
        feet_px[area.window][area.mask] = area.box[3]
    return [Blob(shift([area], corner)[0], _outline(area, feet_px) + corner.astype(np.float32)) for area in areas]


def _outline(area: Component, feet_px: np.ndarray) -> np.ndarray:
    """The border of an area with the pixels that are not in front of it: whose foot lies no lower."""
    left, top = (area.box[:2] - 1).clip(min=0)
    window = np.s_[top : area.box[3] + 1, left : area.box[2] + 1]
    mask = area.in_frame(feet_px.shape)[window]
    behind = ~mask & (feet_px[window] <= area.box[3] + SLACK_PX)
    near_mask, near_behind = (cv2.dilate(one.view(np.uint8), _CROSS).view(bool) for one in (mask, behind))
    rows, columns = np.nonzero(mask & near_behind | behind & near_mask)
    points_px = np.stack([columns + left, rows + top], axis=1).astype(np.float32) + 0.5
    return points_px[:: 1 + len(points_px) // MAX_SAMPLES]
