"""Divides paired video into the pairs for training and those for judging it. Does not import torch."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from vidgen.media.imaging.motion import reduced
from vidgen.media.imaging.pixels import as_levels
from vidgen.media.sampling import spread_over
from vidgen.training.data.sequences import Sequence as Clip

_MOST_CLIPS = 4
_PAIRS_PER_HELD_OUT = 10
_LEAST_TRAINING_FRAMES = 6
"""On either side of frames that are held out from the middle of a clip."""
_NUM_MIDDLES = 3
_NUM_SAMPLES, _SAMPLED_ROWS = 9, 64
_TYPICAL_FACTOR = 1.25
"""Typical pairs are within this factor of the usual ones in brightness, in contrast, and in how much the target differs."""
_LEAST_LEVELS = 2.0
"""Added to each of these, so that differences near black do not count."""


def hold_out(clips: Sequence[Clip], most: int, *, is_typical: bool = True) -> tuple[list[Clip], list[Clip]]:
    """Return the clips for training, and those that are held out: one pair in ten, but no more than `most`.

    Held-out frames are consecutive, since a frame between two training frames would be too easy.

    Args:
        is_typical: if the first frames of a clip are not typical of it, take its last ones, or else some from its middle.
    """
    count = min(most, sum(clip.num_frames for clip in clips) // _PAIRS_PER_HELD_OUT)
    chosen = spread_over(range(len(clips)), min(count, _MOST_CLIPS) if clips[0].num_frames > 1 else count)
    training, held_out = [], []
    for number, clip in enumerate(clips):
        if number not in chosen:
            training.append(clip)
            continue
        length = min(count // len(chosen), max(1, clip.num_frames // 2))
        start = _typical_start(clip, length) if is_typical and length < clip.num_frames else 0
        held_out.append(_part(clip, start, start + length))
        training += [part for part in (_part(clip, 0, start), _part(clip, start + length, clip.num_frames)) if part.num_frames]
    return training, held_out


def _part(clip: Clip, start: int, stop: int) -> Clip:
    return replace(clip, first=clip.first + start, num_frames=stop - start)


def _typical_start(clip: Clip, length: int) -> int:
    """Return where the first typical stretch of this length begins, or else the most typical one."""
    usual = np.median([_levels(clip, index) for index in spread_over(range(clip.num_frames), _NUM_SAMPLES)], axis=0)
    last = clip.num_frames - length
    middles = spread_over(range(_LEAST_TRAINING_FRAMES, last - _LEAST_TRAINING_FRAMES + 1), _NUM_MIDDLES)
    factors = {}
    for start in (0, last, *middles):
        ends = np.array([_levels(clip, index) for index in (start, start + length - 1)])
        factors[start] = float(np.maximum(ends / usual, usual / ends).max())
        if factors[start] <= _TYPICAL_FACTOR:
            break
    return min(factors, key=factors.__getitem__)


def _levels(clip: Clip, index: int) -> np.ndarray:
    """Return the brightness and the contrast of a target, and its difference from the input, in levels of 255."""
    pair = clip.at_input_size().read(index)
    target, given = (as_levels(reduced(frame.pixels, _SAMPLED_ROWS)).astype(np.float32) for frame in pair.values())
    return np.array([target.mean(), target.std(), np.abs(target - given).mean()]) + _LEAST_LEVELS
