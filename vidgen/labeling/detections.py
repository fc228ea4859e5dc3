"""A detection in one frame of a clip, and the geometry of its box."""

from dataclasses import dataclass

import numpy as np

from vidgen.media.imaging.association import box_overlaps

_SAME_BOX_IOU = 0.5
_NESTED_SHARE = 0.85


@dataclass(frozen=True)
class FrameDetection:
    """An object that the detector saw: the name of its class, the index of the frame, and score and box as in a `Detection`.

    Attributes:
        partners: what counts as a part of it, such as its rider.
        belongings: what it carries, such as a racket.
    """

    name: str
    index: int
    score: float
    box: tuple[float, float, float, float]
    partners: tuple[FrameDetection, ...] = ()
    belongings: tuple[FrameDetection, ...] = ()

    @property
    def corners(self) -> np.ndarray:
        """[[top, left], [bottom, right]]."""
        return np.reshape(self.box, (2, 2))[:, ::-1]

    @property
    def area(self) -> float:
        """Of its box, in pixels."""
        left, top, right, bottom = self.box
        return (right - left) * (bottom - top)

    @property
    def length(self) -> float:
        """The longer side of its box, in pixels."""
        return float(np.ptp(self.corners, axis=0).max())

    def holds(self, other: FrameDetection) -> bool:
        """Whether the middle of another box lies within its own."""
        low, high = self.corners
        middle = other.corners.mean(axis=0)
        return bool((low <= middle).all() and (middle <= high).all())

    def lies_within(self, other: FrameDetection) -> bool:
        """Whether nearly all of its box lies within another."""
        shared = np.minimum(self.corners[1], other.corners[1]) - np.maximum(self.corners[0], other.corners[0])
        return bool(shared.clip(min=0).prod() > _NESTED_SHARE * self.area)

    def is_nested(self, other: FrameDetection) -> bool:
        """Whether one of two boxes lies within the other, as those of a part or of a group do."""
        return self.lies_within(other) or other.lies_within(self)

    def is_same(self, other: FrameDetection) -> bool:
        """Whether both are one object, perhaps under two names."""
        return bool(box_overlaps(np.array(self.box), np.array(other.box)).item() > _SAME_BOX_IOU)
