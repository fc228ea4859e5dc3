"""The empty scene of a footage over a generated frame, so that an edit uncovers what was really there."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from vidgen.inference.continuation import agreement
from vidgen.inference.moved_objects import ramp
from vidgen.media.compositing import blended, softened
from vidgen.media.conditions import resize_picture
from vidgen.media.footage import Footage
from vidgen.media.plates import Plate

_SAME_VIEW = (0.4, 0.6)
"""Share of the plate's borders that a map must have, for it to count at all, and fully."""


@dataclass(frozen=True)
class Backdrop:
    """What lies below the real pixels of a moment.

    Attributes:
        picture: uint8 [H,W,3].
        share: float32 [h,w], how far each pixel is from the plate, and not from the network.
    """

    picture: np.ndarray
    share: np.ndarray
    plate: Plate | None = None

    @property
    def size(self) -> tuple[int, int]:
        """(height, width) of the picture."""
        return self.picture.shape[0], self.picture.shape[1]


def backdrop(footage: Footage, moment: int | None, drawn: np.ndarray, labels: np.ndarray) -> Backdrop:
    """A generated frame with the plate wherever its label map, uint8 [h,w], shows that."""
    bare = Backdrop(drawn, np.zeros(labels.shape, np.float32))
    if footage.revision < 6 or (plate := _plate_at(footage, moment, labels)) is None:
        return bare
    is_empty = plate.is_uncovered(labels)
    wanted = np.where(is_empty, labels, plate.labels)
    share = softened(is_empty & agreement(plate.labels, wanted)) * ramp(plate.fit(labels), _SAME_VIEW)
    return Backdrop(blended(drawn, resize_picture(plate.picture, bare.size), share), share, plate)


def _plate_at(footage: Footage, moment: int | None, labels: np.ndarray) -> Plate | None:
    """The plate in the view of a moment, if that needs one. Only a real frame can tell where a handheld camera points."""
    frame = footage.views(moment)[0][0].frame if moment is not None and footage.was_filmed(moment) else None
    if frame is not None and np.array_equal(labels, footage.labels(frame)):
        return None
    if footage.fixed_plate or frame is None:
        return footage.fixed_plate
    return footage.handheld_plate and footage.handheld_plate.aligned_to(footage.picture(frame), footage.labels(frame))
