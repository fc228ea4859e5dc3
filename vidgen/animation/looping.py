"""Loops any clip with its own frames.

Two moments match if several frames after them do, so that picture and motion both agree. The clip plays from one to the other, and
its end morphs into its start along the optical flow. If that would show a ghost or a jump, it plays forward and back.

Source: Schödl et al., "Video Textures", SIGGRAPH 2000.
"""

import itertools
import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import cv2
import numpy as np
import torch

from vidgen.media.color import to_uint8
from vidgen.media.imaging.masks import blurred, feathered, grown
from vidgen.media.imaging.motion import fine_flow, reduced, resized_flow, warp
from vidgen.models.scene.camera import inverted

_ANALYSIS_ROWS, _THUMBNAIL_ROWS, _FLOW_ROWS = 180, 48, 540
_MORPH_SECONDS = (0.25, 0.6)
"""The longer one is for what changes slowly, such as a far waterfall, which must not play backward."""
_MIN_SHARE, _LONG_ENOUGH_SECONDS = 0.4, 3.0
"""A loop shows this share of the clip, or lasts so long."""
_MIN_ACTIVITY = 0.6
"""Change per frame in a loop, relative to the clip's: a pause loops well, but is not what the clip is about."""
_MAX_SPEED_CHANGE = 0.04
"""Share of the frames that may be dropped or repeated to reach a given length."""
_NUM_CANDIDATES = 6
_MAX_CUT_STEPS, _MAX_SEAM_STEPS = 1.1, 1.5
"""Change from one frame to the next at a seam, relative to the usual one."""
_GHOST_PIXELS, _INVISIBLE_LEVELS = 2.5, 24.0
"""A difference that is weaker after this blur is not noticed while it fades."""
_MIN_STEP_LEVELS = 0.25
"""Less is only noise."""
_REPEAT_STEPS = 0.25
"""A frame that differs from another by less than this share of the usual step repeats it."""
_MIN_OWN_PERIOD = 6
"""Fewer frames do not tell what change is usual."""
_MAX_JOLTS = (1.1, 1.25)
"""The peak and the mean of a change at the clip's own seam, relative to a large one elsewhere."""
_JOLT_BLURS_PIXELS = (1, 8)
"""In a thumbnail: for detail, and for what moves far."""


@dataclass(frozen=True)
class Seam:
    """A loop over the frames from `start` to before `stop`; the `overlap` frames from `stop` on morph into its first ones."""

    start: int
    stop: int
    overlap: int

    @property
    def period(self) -> int:
        return self.stop - self.start

    def source(self, index: int) -> int:
        """Return the clip's frame that a frame of the loop shows, or morphs into."""
        return self.start + (index + self.overlap) % self.period

    def frame(self, frames: Sequence[np.ndarray], index: int) -> np.ndarray:
        """Return a frame of the loop, which ends with the morph."""
        offset = self.source(index) - self.start
        if offset >= self.overlap:
            return frames[self.start + offset]
        return morph(frames[self.stop + offset], frames[self.start + offset], (offset + 1) / (self.overlap + 1))

    def indices(self, num_frames: int) -> list[int]:
        """List the frames of the loop that play it a whole number of times, in so many frames."""
        length = _whole_periods(num_frames, self.period)
        return [(2 * index + 1) * length // (2 * num_frames) for index in range(num_frames)]

    def play(self, frames: Sequence[np.ndarray], num_frames: int) -> Iterator[np.ndarray]:
        """Yield those frames."""
        return (self.frame(frames, index) for index in self.indices(num_frames))


def for_analysis(frame: np.ndarray) -> np.ndarray:
    """Reduce a frame, uint8 [H,W,3], to the size that `find_seam` expects."""
    return reduced(frame, _ANALYSIS_ROWS)


def own_seam(small: Sequence[np.ndarray], num_frames: int | None = None) -> Seam | None:
    """Return the seam of a clip whose end already leads into its start, if that loop fills `num_frames`.

    A jump shows in the first difference over time, and a bounce in the second. After a wide blur, they do so even for fast things.
    """
    usual_step = np.median([_difference(*pair) for pair in itertools.pairwise(small)])
    repeats_first = _difference(small[-1], small[0]) < _REPEAT_STEPS * usual_step
    period = len(small) - int(repeats_first)
    if period < _MIN_OWN_PERIOD or not _fills(period, num_frames, _MAX_SPEED_CHANGE):
        return None
    thumbnails = np.stack([reduced(frame, _THUMBNAIL_ROWS) for frame in small[:period]]).astype(np.float32)
    steps = np.roll(thumbnails, -1, axis=0) - thumbnails
    for differences, pixels in itertools.product((steps, steps - np.roll(steps, 1, axis=0)), _JOLT_BLURS_PIXELS):
        changes = (np.abs(blurred(difference, pixels)) for difference in differences)
        jolts = np.array([(change.max(), change.mean()) for change in changes])  # the peak finds small things, the mean far leaps
        if (jolts[[0, -1]] > np.quantile(jolts[1:-1], 0.9, axis=0) * _MAX_JOLTS + _MIN_STEP_LEVELS).any():
            return None
    return Seam(0, period, 0)


def find_seam(
    small: Sequence[np.ndarray], frame_rate: float, num_frames: int | None = None, max_speed_change: float = _MAX_SPEED_CHANGE
) -> Seam | None:
    """Find the best invisible seam in frames from `for_analysis`, and whose loop fills `num_frames`; None if there is none."""
    steps = np.array([_difference(*pair) for pair in itertools.pairwise(small)])
    steps = np.maximum(np.minimum(steps, np.quantile(steps, 0.9)), _MIN_STEP_LEVELS)  # a cut is no usual step
    overlaps = sorted({max(2, min(round(seconds * frame_rate), len(small) // 4)) for seconds in _MORPH_SECONDS})
    shortest = math.ceil(min(_MIN_SHARE * len(small), _LONG_ENOUGH_SECONDS * frame_rate, num_frames or math.inf))
    for overlap in overlaps:
        possible = range(max(shortest, overlap + 1), len(small) - overlap + 1)
        periods = [period for period in possible if _fills(period, num_frames, max_speed_change)]
        if seam := _invisible_seam(small, steps, periods, overlap):
            return seam
    return None


def _invisible_seam(small: Sequence[np.ndarray], steps: np.ndarray, periods: Sequence[int], overlap: int) -> Seam | None:
    """Return the best match that a cut, or else a morph over `overlap` frames, joins without a ghost or a jump."""
    for seam in _best_matches(small, steps, periods, overlap):
        if _shows_ghost(small, seam):
            continue
        usual_step = np.median(steps[seam.start : seam.stop])  # some clips repeat frames
        cuts = (Seam(seam.start + offset, seam.stop + offset, 0) for offset in range(overlap))
        cut = min(cuts, key=lambda cut: _largest_step(small, cut))
        # At a cut between equal pictures that go on differently, things would bounce.
        mismatch = np.mean([_difference(small[seam.start + offset], small[seam.stop + offset]) for offset in range(overlap)])
        if _largest_step(small, cut) <= _MAX_CUT_STEPS * usual_step and mismatch <= _MAX_SEAM_STEPS * usual_step:
            return cut
        if _largest_step(small, seam) <= _MAX_SEAM_STEPS * usual_step:
            return seam
    return None


def forward_and_back(length: int, num_frames: int) -> Iterator[int]:
    """Yield `num_frames` indices that go forward and back through a clip at its own speed, as far and as often as fits."""
    num_trips = math.ceil(num_frames / (2 * length - 2))
    for index in range(num_frames):
        phase = index * num_trips % num_frames
        yield min(phase, num_frames - phase) // num_trips


def morph(first: np.ndarray, second: np.ndarray, share: float) -> np.ndarray:
    """Return the picture a share of the way from one frame to another: both move along the flow, and are blended."""
    small = [to_uint8(reduced(frame, _FLOW_ROWS)) for frame in (first, second)]
    moved = []
    for frame, pair, way in ((first, small, share), (second, small[::-1], 1 - share)):
        flow = inverted(way * fine_flow(*pair))
        moved.append(warp(frame, resized_flow(flow, frame.shape[:2]), cv2.INTER_CUBIC))
    # Where they still disagree, a blend would show both, so the nearer frame is shown alone.
    difference = cv2.absdiff(*(for_analysis(frame) for frame in moved)).max(axis=2)
    is_double = grown(blurred(difference, _GHOST_PIXELS) > _INVISIBLE_LEVELS, 2 * _GHOST_PIXELS)
    alone = cv2.resize(feathered(is_double, _GHOST_PIXELS), first.shape[1::-1])
    weight = share + alone * (round(share) - share)
    return cv2.blendLinear(moved[0], moved[1], 1 - weight, weight)


def _best_matches(frames: Sequence[np.ndarray], steps: np.ndarray, periods: Sequence[int], overlap: int) -> list[Seam]:
    """Return a few seams whose ends differ least, for how much happens between them."""
    thumbnails = torch.from_numpy(np.stack([reduced(frame, _THUMBNAIL_ROWS).ravel() for frame in frames])).double()
    distances = torch.cdist(thumbnails, thumbnails).numpy()
    costs = {}
    for period in reversed(periods):
        mismatch = np.convolve(distances.diagonal(period), np.ones(overlap), "valid")
        activity = np.convolve(steps, np.ones(period) / period, "valid")[: len(mismatch)]
        cost = np.where(activity >= _MIN_ACTIVITY * steps.mean(), mismatch / activity / math.sqrt(period), np.inf)
        start = int(cost.argmin())
        if np.isfinite(cost[start]):
            costs[Seam(start, start + period, overlap)] = cost[start]
    return sorted(costs, key=lambda seam: costs[seam])[:_NUM_CANDIDATES]


def _shows_ghost(frames: Sequence[np.ndarray], seam: Seam) -> bool:
    """Tell whether flow leaves more of a difference across the seam than between neighbors, as for a hand in two places."""
    offsets = range(seam.overlap)
    across = np.median([_worst_residual(frames[seam.stop + offset], frames[seam.start + offset]) for offset in offsets])
    usual = np.median([_worst_residual(frames[seam.start + offset], frames[seam.start + offset + 1]) for offset in offsets])
    return bool(across > max(_INVISIBLE_LEVELS, _MAX_SEAM_STEPS * usual))


def _worst_residual(first: np.ndarray, second: np.ndarray) -> float:
    """Return the largest local difference, in levels, that is left of two frames when either is warped onto the other."""
    residuals = (cv2.absdiff(here, warp(there, fine_flow(here, there))) for here, there in ((first, second), (second, first)))
    return max(float(blurred(residual, _GHOST_PIXELS).max()) for residual in residuals)


def _largest_step(frames: Sequence[np.ndarray], seam: Seam) -> float:
    joined = [seam.frame(frames, index) for index in range(-seam.overlap - 1, 1)]
    return max(_difference(*pair) for pair in itertools.pairwise(joined))


def _difference(first: np.ndarray, second: np.ndarray) -> float:
    return float(cv2.absdiff(first, second).mean())


def _fills(period: int, num_frames: int | None, max_speed_change: float) -> bool:
    return num_frames is None or abs(_whole_periods(num_frames, period) / num_frames - 1) <= max_speed_change


def _whole_periods(num_frames: int, period: int) -> int:
    return period * max(1, round(num_frames / period))
