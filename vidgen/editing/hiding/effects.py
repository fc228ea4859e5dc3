"""Effects that need no clean plate: an object made unrecognizable, and another background behind the subjects."""

import math

import cv2
import numpy as np

from vidgen.media.imaging.interpolation import interpolated
from vidgen.media.imaging.masks import blurred, feathered, grown, without_holes
from vidgen.models.scene.compositing import over, resized
from vidgen.models.scene.edits import ObscuringStyle
from vidgen.models.scene.matting import cut_out

_BLOCKS_PER_OBJECT = 6
"""Along the side of a square with the object's area. A face of six blocks is far below what people can recognize."""
_MIN_BLOCK_PIXELS = 4
_SIGMA_BLOCKS = 0.8
"""The Gaussian blur that hides as much as blocks do."""
_MARGIN_BLOCKS = 0.5
"""An object is covered in full this far beyond its mask. A blur fades out over the same distance again."""
_MAX_HOLE_BLOCKS = 9
"""Holes with a smaller area are covered too: the mask of a face may leave out its glasses."""
REACH_BLOCKS = 1.25
"""Either style changes pixels about this far beyond a mask."""
_SMALL_SIGMA_PIXELS = 3
"""A wide blur is computed at the size at which it has this sigma."""
_BACKGROUND_SIGMA_SIDES = 0.025
_HALO_SIDES = 0.012
"""The colors of a subject reach this far beyond its mask."""
_BACKGROUND_SIDE_PIXELS = 240
"""The shorter side at which the background is continued behind the subjects."""


def block_pixels(object_pixels: int) -> int:
    """The side of the blocks that hide an object with this area."""
    return max(_MIN_BLOCK_PIXELS, round(math.sqrt(object_pixels) / _BLOCKS_PER_OBJECT))


def obscured(frame: np.ndarray, mask: np.ndarray, style: ObscuringStyle, block: int) -> np.ndarray:
    """A frame, uint8 or float32 [H,W,C], in which a mask with its small holes and a margin has no detail below `block` pixels."""
    if not mask.any():
        return frame
    if style == "blur":
        return over(frame, widely_blurred(frame, _SIGMA_BLOCKS * block), _blur_alpha(mask, block))
    margin_pixels = _MARGIN_BLOCKS * block
    whole_blocks = _block_means(without_holes(grown(mask, margin_pixels / 2), _MAX_HOLE_BLOCKS * block**2), block) > 0
    return over(frame, _like(frame, _block_means(frame, block)), whole_blocks)


def with_background(frame: np.ndarray, subjects: np.ndarray, new: np.ndarray | None, feather: float = 0) -> np.ndarray:
    """The subjects of a frame, bool [H,W], before a new image of its size; without one, before their own background out of focus.

    The background is continued behind the subjects first. So their colors do not bleed into the blur, and their edge is unmixed.
    """
    behind = _continued(frame, subjects)
    colors, alpha = cut_out(frame, behind, subjects, feather)
    return over(_defocused(behind) if new is None else new, colors, alpha)


def out_of_focus(frame: np.ndarray, subjects: np.ndarray) -> np.ndarray:
    """The background of a frame, uint8 or float32 [H,W,C], as `with_background` blurs it."""
    return _defocused(_continued(frame, subjects))


def _continued(frame: np.ndarray, subjects: np.ndarray) -> np.ndarray:
    side = min(subjects.shape)
    scale = min(1.0, _BACKGROUND_SIDE_PIXELS / side)
    small = tuple(round(scale * length) for length in subjects.shape)
    near = grown(subjects, _HALO_SIDES * side)
    continued = interpolated(resized(frame, small), resized(near, small) == 0)
    return over(frame, _like(frame, resized(continued, frame.shape)), near)


def _defocused(background: np.ndarray) -> np.ndarray:
    return widely_blurred(background, _BACKGROUND_SIGMA_SIDES * min(background.shape[:2]))


def widely_blurred(image: np.ndarray, sigma_pixels: float) -> np.ndarray:
    """A Gaussian blur of an image, uint8 or float32 [H,W,C], which takes no longer if it is wide."""
    scale = min(1.0, _SMALL_SIGMA_PIXELS / sigma_pixels)
    small = resized(image, tuple(max(1, round(scale * length)) for length in image.shape[:2]))
    return _like(image, resized(blurred(small, scale * sigma_pixels), image.shape))


def _like(image: np.ndarray, values: np.ndarray) -> np.ndarray:
    return np.rint(values).clip(0, 255).astype(np.uint8) if image.dtype == np.uint8 else values


def _blur_alpha(mask: np.ndarray, block: int) -> np.ndarray:
    """Dilate and feather a mask. Small areas get narrower margins, or one near face would fog the whole of each far person."""
    _, numbers, statistics, _ = cv2.connectedComponentsWithStats(mask.astype(np.uint8))
    own_blocks = np.maximum(np.sqrt(statistics[:, cv2.CC_STAT_AREA]) / _BLOCKS_PER_OBJECT, _MIN_BLOCK_PIXELS)
    halvings = np.floor(np.log2(block / own_blocks)).clip(min=0)  # areas of about the same size are done together
    alpha = np.zeros(mask.shape, np.float32)
    for count in np.unique(halvings[1:]).tolist():
        margin_pixels = _MARGIN_BLOCKS * block / 2**count
        covered = without_holes(grown(mask & (halvings == count)[numbers], margin_pixels), _MAX_HOLE_BLOCKS * block**2)
        np.maximum(alpha, feathered(covered, margin_pixels), out=alpha)
    return alpha


def _block_means(values: np.ndarray, block: int) -> np.ndarray:
    """Values [H,W] or [H,W,C], each replaced by the mean of its square block; float32."""
    height, width = values.shape[:2]
    padded = cv2.copyMakeBorder(values.astype(np.float32), 0, -height % block, 0, -width % block, cv2.BORDER_REFLECT)
    means = cv2.resize(padded, (padded.shape[1] // block, padded.shape[0] // block), interpolation=cv2.INTER_AREA)
    return means.repeat(block, axis=0).repeat(block, axis=1)[:height, :width]
