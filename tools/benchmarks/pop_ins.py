"""Plants objects that appear or vanish in real clips, for the table `pops` of sensitivity.py."""

import math
from collections.abc import Iterator, Sequence
from pathlib import Path

import cv2
import numpy as np

from vidgen.media.frames import open_source
from vidgen.media.imaging.motion import fine_flow

AREA = 0.01
"""The share of the frame that an object covers."""
NUM_FRAMES, POP_FRAME = 14, 7
NUM_PLANTINGS = 4
_MARGIN = 0.15
"""The share of each side in which no object is placed, since things enter and leave there."""


def cutouts(davis: Path) -> list[np.ndarray]:
    """Return the subject of each clip of DAVIS as float32 [h,w,4], with its opacity in 0..1."""
    found = []
    for clip in sorted(davis.glob("*/clip.mp4")):
        pixels = next(iter(open_source(clip))).pixels
        mask = next(iter(open_source(clip.parent / "masks", kind="labels"))).pixels > 0
        left, top, width, height = cv2.boundingRect(mask.astype(np.uint8))
        found.append(np.dstack([pixels, mask])[top : top + height, left : left + width].astype(np.float32))
    return found


def plantings(frames: np.ndarray, objects: Sequence[np.ndarray], seed: int) -> Iterator[np.ndarray]:
    """Yield copies of a clip in which a random object at a random place appears at `POP_FRAME`, then as many in which one vanishes.

    The object moves with the scene under it. Nothing ensures that it differs from that in color.
    """
    random = np.random.default_rng(seed)
    size = frames.shape[2:0:-1]
    for shown in (range(POP_FRAME, len(frames)), range(POP_FRAME - 1, -1, -1)):
        flows = [fine_flow(frames[index], frames[index + shown.step]) for index in shown[:-1]]
        for _ in range(NUM_PLANTINGS // 2):
            cutout = objects[random.integers(len(objects))]
            scale = math.sqrt(AREA * math.prod(size) / cutout[..., 3].sum())
            cutout = cv2.resize(cutout, None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA)
            corner = random.uniform(_MARGIN, 1 - _MARGIN, 2) * size - np.array(cutout.shape[1::-1]) / 2
            planted = frames.copy()
            for index, flow in zip(shown, [*flows, None], strict=True):
                layer = cv2.warpAffine(cutout, np.column_stack([np.eye(2), corner]), size)
                opacity = layer[..., 3:].clip(0, 1)
                planted[index] = np.rint(opacity * layer[..., :3] + (1 - opacity) * frames[index]).clip(0, 255)
                if flow is not None and opacity.any():
                    corner += np.median(flow[opacity[..., 0] > 0], axis=0)
            yield planted
