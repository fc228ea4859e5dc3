"""A rendered frame with its ground truth."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.media.imaging.motion import stays_inside, warp
from vidgen.streets.canvas import PaintedCanvas

_NEARER = 0.7
"""A surface of the same class hides a pixel if it lay at less than this share of the pixel's depth."""
_HOOD_HEIGHTS = (0.05, 0.2)
"""Of the frame's height."""
_HOOD_PAINT, _HOOD_GLOSS = 18, 0.25
"""The hood's own level of 255, and the share of the street that it reflects."""
_REFLECTION_BLUR = 0.01
"""Of the frame's width."""


@dataclass(frozen=True)
class Pair:
    """A frame and its maps.

    Attributes:
        image: uint8 [H,W,3].
        labels: the classes as they were drawn, uint8 [H,W].
        instances: the lasting ids of vehicles and people, uint16 [H,W]; 0 elsewhere.
        flow: float32 [H,W,2], pixels into the previous frame.
        is_occluded: bool [H,W], where the previous frame does not show the same surface at the end of the flow.
    """

    image: np.ndarray
    labels: np.ndarray
    instances: np.ndarray
    flow: np.ndarray
    is_occluded: np.ndarray


def pairs_of(canvases: Iterable[PaintedCanvas]) -> Iterator[Pair]:
    """Derive the ground truth of consecutive canvases."""
    before = None
    for now in canvases:
        is_visible = np.zeros(now.labels.shape, bool) if before is None or now.is_cut else _was_visible(now, before)
        yield Pair(now.image, now.labels, now.ids.astype(np.uint16), now.flow, ~is_visible)
        before = now


def _was_visible(now: PaintedCanvas, before: PaintedCanvas) -> np.ndarray:
    maps = np.dstack([before.labels, before.ids, before.depth_m]).astype(np.float32)
    labels, ids, depth_m = cv2.split(warp(maps, now.flow, cv2.INTER_NEAREST))
    return stays_inside(now.flow, slack=0.5) & (labels == now.labels) & (ids == now.ids) & (depth_m >= _NEARER * now.depth_m)


class Hood:
    """The dark, glossy hood of the camera's own car, in a random shape."""

    def __init__(self, label: int, size: tuple[int, int], random: np.random.Generator) -> None:
        height, width = size
        across = np.linspace(-1, 1, width) - random.uniform(-0.2, 0.2)
        rise_px = height * random.uniform(*_HOOD_HEIGHTS) * (1 - random.uniform(0.2, 1.3) * across**2)
        rows, self._columns = np.indices(size, np.float32)
        below_edge_px = rows - (height - rise_px)
        self._label = label
        self.mask = below_edge_px >= 0
        # A curved hood mirrors the whole street, from the road at its edge to the sky at the bottom of the frame.
        self._mirrored_rows = (rows - height * below_edge_px / rise_px.max()).astype(np.float32)

    def lay_over(self, pair: Pair) -> Pair:
        """Return the frame with the hood, which stands still in it."""
        mask = self.mask
        mirrored = cv2.remap(pair.image, self._columns, self._mirrored_rows, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
        reflection = cv2.GaussianBlur(mirrored, (0, 0), _REFLECTION_BLUR * mask.shape[1])
        paint = cv2.convertScaleAbs(reflection, alpha=_HOOD_GLOSS, beta=_HOOD_PAINT)
        was_covered = warp(mask.view(np.uint8), pair.flow, cv2.INTER_NEAREST) > 0
        return Pair(
            np.where(mask[..., None], paint, pair.image),
            np.where(mask, np.uint8(self._label), pair.labels),
            pair.instances * ~mask,
            pair.flow * ~mask[..., None],
            (pair.is_occluded | was_covered) & ~mask,
        )
