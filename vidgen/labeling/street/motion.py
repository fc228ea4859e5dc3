"""The motion of cells between frames, along which labels travel from one key frame to the frames around it."""

from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.labeling.street.network import CELL_PIXELS, work_size
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.masks import blurred
from vidgen.media.imaging.motion import fine_flow, resized_flow, stays_inside, warp

_TOLERATED_LEVELS = 14.0
"""Difference of colors along the flow at which trust falls to 1/e."""


@dataclass(frozen=True, eq=False)
class View:
    """A frame at the sizes that labeling needs.

    Attributes:
        image: uint8 [H,W,3], as it was given.
        work: uint8, at the work size.
        cells: float32 [h,w,3], the mean color of each cell.
    """

    image: np.ndarray
    work: np.ndarray
    cells: np.ndarray

    @classmethod
    def of(cls, image: np.ndarray) -> View:
        """The view of an image."""
        height, width = work_size(image.shape)
        work = resize_image(image, (height, width))
        return cls(image, work, resize_image(work, (height // CELL_PIXELS, width // CELL_PIXELS)).astype(np.float32))

    def flow_into(self, other: View) -> np.ndarray:
        """Where each cell is in another frame: float32 [h,w,2], (dx, dy) in cells."""
        return resized_flow(fine_flow(self.work, other.work), (self.cells.shape[0], self.cells.shape[1]))

    def trust(self, other: View, flow: np.ndarray) -> np.ndarray:
        """How far each cell looks like the place in another frame to which a flow leads; float32 [h,w] in 0..1."""
        difference = blurred(np.abs(warp(other.cells, flow) - self.cells).mean(axis=2), 1.0)
        trust: np.ndarray = np.exp(-np.square(difference / _TOLERATED_LEVELS)) * stays_inside(flow, slack=0.5)
        return trust


def chained(flows: list[np.ndarray]) -> list[np.ndarray]:
    """The flow from each frame of a row into the frame before the row, from their flows into their predecessors."""
    chain = flows[:1]
    for flow in flows[1:]:
        chain.append(flow + warp(chain[-1], flow))
    return chain


def moved_numbers(numbers: np.ndarray, flow: np.ndarray) -> np.ndarray:
    """The numbers of objects, int32 [h,w], in the frame whose flow leads to them; 0 for what enters it."""
    return warp(numbers.astype(np.uint16), flow, cv2.INTER_NEAREST, cv2.BORDER_CONSTANT).astype(np.int32)
