"""Compare a loop with a clip in which things sway, for `bench_animate.py`."""

import itertools
import sys
from collections.abc import Sequence
from pathlib import Path

import cv2
import numpy as np

sys.path.append(str(Path(__file__).resolve().parents[1] / "building"))

from fluid_head import points

from vidgen.animation.cinemagraph.grids import coordinates, grid_size
from vidgen.animation.images import contact_sheet, resize_mask
from vidgen.media.imaging.motion import fine_flow

NAMES = (
    "candle carnations cat catkins cherry_blossom dandelion glove hat ivy lanterns laundry lotus paper sunflower telephone tree "
    "trunk tulips yellow_tulip"
)
BODIES = {
    "carnations": "29,23 45,36",
    "dandelion": "55,33 73,63",
    "lanterns": "58.5,3 62,9",
    "lotus": "58,60 69,76",
    "sunflower": "64,74 69,84",
    "tulips": "35,65 45,83",
    "yellow_tulip": "30,24 40,37",
}
"""Two corners of a box inside each, in percent."""
CELLS = 32
STILL_PIXELS = 0.05


def flow(first: np.ndarray, second: np.ndarray) -> np.ndarray:
    """From one frame to another, [H,W,2] in pixels."""
    return fine_flow(first[..., 1].copy(), second[..., 1].copy())


def displacements(frames: Sequence[np.ndarray]) -> np.ndarray:
    """Of each pixel from its mean place, as x + iy, [T,H,W]."""
    fields = np.stack([flow(frames[0], frame) for frame in frames]) @ np.array([1, 1j], np.complex64)
    return fields - fields.mean(0)


def correlation(first: np.ndarray, second: np.ndarray, ignored: np.ndarray) -> float:
    """Pearson's, of two maps over the cells outside a mask; 0 if the first is flat."""
    grid = grid_size(first.shape, CELLS)
    first, second, ignored = (resize_mask(part.astype(np.float32), grid) for part in (first, second, ignored))
    counts = ignored < 0.5
    return float(np.corrcoef(first[counts], second[counts])[0, 1]) if np.ptp(first[counts]) else 0.0


def bending(moves: np.ndarray, corners: str) -> float:
    """What the best rigid motion leaves of `displacements` in a box, over that motion; NaN if nothing moves there."""
    (left, top), (right, bottom) = (points(corners) * moves.shape[:0:-1]).astype(int)
    inside = moves[:, top:bottom, left:right].reshape(len(moves), -1)
    places = coordinates((bottom - top, right - left)).reshape(-1, 2) @ (1, 1j)
    turn = 1j * (places - places.mean())
    angles = (inside @ turn.conj()).real / np.vdot(turn, turn).real
    rigid = inside.mean(1, keepdims=True) + np.outer(angles, turn)
    return float((inside - rigid).std() / rigid.std()) if rigid.std() > STILL_PIXELS else np.nan


def most_different(frames: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return the two frames that differ most."""
    return max(itertools.combinations(frames, 2), key=lambda pair: cv2.norm(*pair, cv2.NORM_L1))


def sheet(frames: np.ndarray, swings: Sequence[np.ndarray]) -> np.ndarray:
    """The two frames that differ most, at full size, above some maps."""
    pair = most_different(frames)
    levels = [255 * (swing / max(STILL_PIXELS, np.percentile(swing, 99.5))).clip(max=1) for swing in swings]
    return contact_sheet([*pair, *(np.dstack([level.astype(np.uint8)] * 3) for level in levels)], num_columns=2)
