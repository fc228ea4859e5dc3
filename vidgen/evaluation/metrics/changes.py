"""How each cell of a video changes from frame to frame, along the video's own optical flow.

A flow estimator minimizes the very error that is measured, and so flatters the video. Here it sees half the resolution, where it
cannot follow texture that boils; and repeated frames and sticking texture, which it follows perfectly, are measured without it.
"""

import math
from collections import deque
from collections.abc import Sequence
from typing import NamedTuple

import cv2
import numpy as np

from flow.dis import DisSearch
from vidgen.evaluation.metrics.far_flow import far_flow
from vidgen.media.imaging.masks import blurred, grown

CELL = 16
"""Pixels; the side of a cell."""
NUM_CELLS = 220
"""Frames are scaled to about this many cells (320x176 pixels at 16:9), so that thresholds hold at any resolution."""
LAG = 6
"""Frames; enough for slow motion to carry fine texture away from its place."""
NOISE = 0.5
"""Gray levels; what rounding and compression leave in a flat area."""
REPEAT_LEVELS = 5.0
"""By which compression changes a repeated frame."""
ABRUPT_SHARE = 0.15
"""Of the change before it, which a repeated frame has at most; real things slow down first."""
GLOWING_LEVELS = 230
"""Of any channel, from which a pixel may be a source of light."""
_MAX_ASPECT = 8
"""Longer frames are squeezed, since the flow needs a few patches each way."""
_FINE_SIGMA, _COARSE_BOXES = 1, ((7, 7), (15, 15))
"""Pixels. Fine texture is what this blur removes; coarse structure is what lies between these two."""
_TEXTURE_BOX = (9, 9)
"""Pixels. A change of texture is what this blur removes from a change."""
_MAX_COVERED_AREA = 0.5
"""Share of the cells; more is no caption."""
_SEARCH = DisSearch(cv2.DISOPTICAL_FLOW_PRESET_FAST, finest_scale=1)


class Changes(NamedTuple):
    """A frame against the one before it: float32 [h,w], a value per cell, in gray levels of 255. `stack` adds an axis of time.

    Attributes:
        color: [h,w,3], mean Y, Cr and Cb.
        fine, coarse: contrast (RMS) at wavelengths of about 2 to 6 and 10 to 30 pixels.
        flat: share of pixels that equal their surroundings, as in drawings.
        difference: RMS change at the same place on the screen.
        flow: [h,w,2], pixels, into the previous frame.
        strain: RMS pixels by which the flow varies within the cell. It tears where things are uncovered, or where it is lost.
        shift: [h,w,3], mean change of Y, Cr and Cb along the flow.
        residual: RMS of the change along the flow that the shift leaves.
        match: correlation of coarse structure along the flow.
        transient: variance of the texture that only the previous frame has, and neither of its neighbors.
        fine_stays, coarse_stays: correlation with the same place on the screen, `LAG` frames ago.
        fine_before: `fine` of the same things in the previous frame.
        sparkle: the part of `transient` that is brighter than its neighbors, minus the part that is darker.
        blip: RMS of all that only the previous frame has, its light included.
        glow: mean change along the flow, counting only pixels that are about white in some channel.
        soft_residual, soft_transient, soft_sparkle: the same of luma without its finest grain, which depends on the video's
            size, its compression and its dither.
        lasting: variance of the texture that both frames share along the flow, also without that grain.
    """

    color: np.ndarray
    fine: np.ndarray
    coarse: np.ndarray
    flat: np.ndarray
    difference: np.ndarray
    flow: np.ndarray
    strain: np.ndarray
    shift: np.ndarray
    residual: np.ndarray
    match: np.ndarray
    transient: np.ndarray
    fine_stays: np.ndarray
    coarse_stays: np.ndarray
    fine_before: np.ndarray
    sparkle: np.ndarray
    blip: np.ndarray
    glow: np.ndarray
    soft_residual: np.ndarray
    lasting: np.ndarray
    soft_transient: np.ndarray
    soft_sparkle: np.ndarray

    @staticmethod
    def stack(frames: Sequence[Changes]) -> Changes:
        """The changes of consecutive frames, [T,h,w] each."""
        return Changes(*map(np.stack, zip(*frames, strict=True)))


class _Bands(NamedTuple):
    """Images [H,W] of one frame; and the variances of its fine and its coarse band in each cell, [h,w]."""

    gray: np.ndarray
    planes: np.ndarray
    fine: np.ndarray
    coarse: np.ndarray
    glows: np.ndarray
    texture: np.ndarray
    fine_variance: np.ndarray
    coarse_variance: np.ndarray


class ChangeTracker:
    """Measures `Changes` frame by frame; the first frame is compared with itself.

    Args:
        shape: height and width of the video.
        overlay: bool [H,W], the outlines of captions and logos.
        reaches_far: whether the flow also searches for large motion.

    Attributes:
        size: width and height at which it is measured.
        small: the last frame at that size, uint8 [H,W,3].
        flow: of the last step, for each pixel of that size.
        covered: bool [h,w], the cells under the overlay. Their texture neither lasts nor stays, so it is not judged.
    """

    def __init__(self, shape: Sequence[int], overlay: np.ndarray | None = None, *, reaches_far: bool = True) -> None:
        self._reaches_far = reaches_far
        aspect = min(max(shape[1] / shape[0], 1 / _MAX_ASPECT), _MAX_ASPECT)
        self.size = CELL * round(math.sqrt(NUM_CELLS * aspect)), CELL * round(math.sqrt(NUM_CELLS / aspect))
        self._grid = np.dstack(np.meshgrid(*(np.arange(side, dtype=np.float32) for side in self.size)))
        self._past: deque[_Bands] = deque(maxlen=LAG)
        self.small: np.ndarray = np.zeros((*self.size[::-1], 3), np.uint8)
        self.flow = np.zeros_like(self._grid)
        self._luma_change = np.zeros(self.size[::-1], np.float32)
        self._difference = np.zeros(1)
        self.covered = _covered_cells(overlay, self.size)

    def step(self, pixels: np.ndarray) -> Changes:
        """The changes up to the next frame, uint8 [H,W,3]."""
        now = self._bands(pixels)
        before, earlier = (self._past[-1], self._past[0]) if self._past else (now, now)
        self._past.append(now)
        self.flow = far_flow(now.gray, before.gray, _SEARCH) if self._reaches_far else _SEARCH(now.gray, before.gray)
        cell_flow = cell_means(self.flow)
        places = self._grid + self.flow

        def warped(values: np.ndarray, outside: np.ndarray) -> np.ndarray:
            return cv2.remap(values, places, None, cv2.INTER_LINEAR, outside, cv2.BORDER_TRANSPARENT)

        # One image of four channels is warped as fast as one of a single channel.
        bands = cv2.merge([before.coarse, before.texture, before.fine**2, self._luma_change])
        beyond_frame = cv2.merge([before.coarse, now.texture, now.fine**2, np.zeros_like(now.fine)])
        coarse_before, texture_before, fine_variance_before, last_luma = cv2.split(warped(bands, beyond_frame))
        change = now.planes - warped(before.planes, now.planes.copy())
        shift = cell_means(change)
        luma = np.ascontiguousarray(change[..., 0])
        soft = blurred(luma, _FINE_SIGMA)

        # Texture that lasts one frame comes with one change and goes with the next. Water and dust change gradually instead.
        transient, sparkle = _transient(last_luma, luma)
        soft_transient, soft_sparkle = _transient(blurred(last_luma, _FINE_SIGMA), soft)
        difference = np.sqrt(cell_means((now.planes - before.planes) ** 2).sum(axis=-1))
        if not stops(difference, self._difference):  # repeating a frame does not make its texture last
            self._luma_change, self._difference = luma, difference
        return Changes(
            color=cell_means(now.planes),
            fine=np.sqrt(now.fine_variance),
            coarse=np.sqrt(now.coarse_variance),
            flat=cell_means((np.abs(now.fine) < NOISE / 2).astype(np.float32)),
            difference=difference,
            flow=cell_flow,
            strain=np.sqrt((cell_means(self.flow**2) - cell_flow**2).sum(axis=-1).clip(0)),
            shift=shift,
            residual=np.sqrt((cell_means(change**2) - shift**2).sum(axis=-1).clip(0)),
            match=_correlation(now.coarse * coarse_before, now.coarse_variance, cell_means(coarse_before**2)),
            transient=transient,
            fine_stays=_correlation(now.fine * earlier.fine, now.fine_variance, earlier.fine_variance) * ~self.covered,
            coarse_stays=_correlation(now.coarse * earlier.coarse, now.coarse_variance, earlier.coarse_variance),
            fine_before=np.sqrt(cell_means(fine_variance_before)),
            sparkle=sparkle,
            blip=np.sqrt(cell_means(np.maximum(-luma * last_luma, 0))),
            glow=cell_means(np.abs(luma) * now.glows),
            soft_residual=np.sqrt((cell_means(soft**2) - cell_means(soft) ** 2).clip(0)),
            lasting=cell_means(texture_before * now.texture) * ~self.covered,
            soft_transient=soft_transient,
            soft_sparkle=soft_sparkle,
        )

    def _bands(self, pixels: np.ndarray) -> _Bands:
        method = cv2.INTER_AREA if pixels.shape[0] >= self.size[1] else cv2.INTER_CUBIC
        small = self.small = cv2.resize(pixels, self.size, interpolation=method)
        planes = cv2.cvtColor(small.astype(np.float32), cv2.COLOR_RGB2YCrCb)
        luma = np.ascontiguousarray(planes[..., 0])
        soft = blurred(luma, _FINE_SIGMA)
        softer = cv2.blur(soft, _COARSE_BOXES[0])
        coarse = softer - cv2.blur(softer, _COARSE_BOXES[1])
        glows = cv2.inRange(small, np.zeros(3), np.full(3, GLOWING_LEVELS - 1.0)) == 0
        fine = luma - soft
        variances = cell_means(fine**2), cell_means(coarse**2)
        return _Bands(cv2.convertScaleAbs(luma), planes, fine, coarse, glows, _texture(soft), *variances)


def _covered_cells(overlay: np.ndarray | None, size: tuple[int, int]) -> np.ndarray:
    """Find the cells of a frame of (width, height) that an overlay touches, or reaches through the blur of their bands."""
    rows, columns = size[1] // CELL, size[0] // CELL
    if overlay is not None:
        outlines = cv2.resize(overlay.astype(np.float32), size, interpolation=cv2.INTER_AREA) > 0
        covered = cell_means(grown(outlines, CELL / 2).astype(np.float32)) > 0
        if covered.mean() <= _MAX_COVERED_AREA:
            return covered
    return np.zeros((rows, columns), bool)


def _texture(luma: np.ndarray) -> np.ndarray:
    return luma - cv2.blur(luma, _TEXTURE_BOX)


def _transient(last_change: np.ndarray, change: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Measure `Changes.transient` and `Changes.sparkle` from two successive changes of luma."""
    came = _texture(last_change)
    transient = -came * _texture(change)
    return cell_means(transient), cell_means(np.maximum(transient, 0) * np.sign(came))


def stops(difference: np.ndarray, last_difference: np.ndarray) -> bool:
    """Whether all change ends at once, given `Changes.difference` of two steps."""
    return bool(difference.max() < min(REPEAT_LEVELS, ABRUPT_SHARE * last_difference.max()))


def cell_means(values: np.ndarray) -> np.ndarray:
    """float32 [H,W,...] -> [H/CELL,W/CELL,...]."""
    return cv2.resize(values, None, fx=1 / CELL, fy=1 / CELL, interpolation=cv2.INTER_AREA)


def _correlation(product: np.ndarray, first_variance: np.ndarray, second_variance: np.ndarray) -> np.ndarray:
    """Correlate two band-passed images in each cell, given their product [H,W]; near 0 where they are flat."""
    return cell_means(product) / (np.sqrt(first_variance * second_variance) + NOISE**2 / 4)
