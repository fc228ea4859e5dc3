"""Tells from their pictures whether two clips show the same scene, in whatever colors and sizes."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from vidgen.media.frames import FrameSource
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.edge_directions import SIDE, edge_directions
from vidgen.media.imaging.registration import search
from vidgen.media.sampling import spread_over

LEAST_FIT = 0.1
"""The correlation of edge directions that unrelated pictures stay below."""
LEAST_SEARCHED_FIT = 0.3
"""The same for the best of many frames, shifts or zooms."""
_NUM_SAMPLES = 6
_LEAST_MATCHING_SHARE = 1 / 3
"""Of the samples. The others may be misaligned, which the check of the pairs then reports."""
_REACH_FRAMES = 32
_STEADY_FIT = 0.6
"""Distant frames of a clip whose view does not change fit each other better than this."""
_BLANK_LEVELS, _LEAST_BLANK_SHARE = 4, 0.8


class _Sample(NamedTuple):
    """One moment of two clips, with their frames reduced to the same size."""

    first: np.ndarray
    second: np.ndarray
    source_of_second: FrameSource
    time: int


def signature(pixels: np.ndarray) -> np.ndarray:
    """Return a vector whose product with that of another frame of this size tells how well their edges fit, from about 0 to 1."""
    return edge_directions(pixels, _reduced_size(pixels)).ravel()


def is_mostly_blank(pixels: np.ndarray) -> bool:
    """Whether one level covers most of a picture, as in a fade, a matte or a drawing. It may share no edge with its partner."""
    step = max(1, len(pixels) // SIDE)
    counts = np.bincount(pixels[::step, ::step, 1].ravel(), minlength=256)
    return bool(np.convolve(counts, np.ones(_BLANK_LEVELS)).max() > _LEAST_BLANK_SHARE * counts.sum())


def show_same_scene(clips: Sequence[tuple[FrameSource, FrameSource]]) -> bool | None:
    """Compare a few frames of some pairs of clips or stills. Return None if one side is too blank to tell, as a drawing is.

    Raises:
        InputError: a frame cannot be read.
    """
    chosen = spread_over(clips, _NUM_SAMPLES)
    samples = [
        _sample(first, second, index)
        for first, second in chosen
        for index in spread_over(range(min(first.count(), second.count())), _NUM_SAMPLES // len(chosen))
    ]
    overlay = _fit_of_overlay(samples) if len(chosen) == 1 else 0.0
    telling = [sample for sample in samples if is_mostly_blank(sample.first) == is_mostly_blank(sample.second)]
    num_matching = sum(_matches(sample, overlay) for sample in telling or samples)
    if num_matching >= _LEAST_MATCHING_SHARE * len(telling or samples):
        return True
    return _matches_at_another_time(telling[len(telling) // 2], overlay) if telling else None


def _reduced_size(pixels: np.ndarray) -> tuple[int, int]:
    return min(SIDE, pixels.shape[0]), min(SIDE, pixels.shape[1])


def _sample(first: FrameSource, second: FrameSource, index: int) -> _Sample:
    one, other = (source.read(index, index + 1)[0].pixels for source in (first, second))
    size = _reduced_size(one)
    return _Sample(resize_image(one, size), resize_image(other, size), second, index)


def _fit_of_overlay(samples: Sequence[_Sample]) -> float:
    """Return the fit that bars, a logo or a car's hood give to any frames of two clips whose views change."""
    if len(samples) < 2:
        return 0.0
    firsts = np.stack([signature(sample.first) for sample in samples])
    seconds = np.stack([signature(sample.second) for sample in samples])
    other_times = ~np.eye(len(samples), dtype=bool)
    is_steady = any((side @ side.T)[other_times].mean() > _STEADY_FIT for side in (firsts, seconds))
    return 0.0 if is_steady else max(0.0, float(np.median((firsts @ seconds.T)[other_times])))


def _matches(sample: _Sample, overlay: float) -> bool:
    """Whether the two frames fit as they are, or after a shift or zoom."""
    if signature(sample.first) @ signature(sample.second) - overlay >= LEAST_FIT:
        return True
    return search(sample.first, sample.second)[1] - overlay >= LEAST_SEARCHED_FIT


def _matches_at_another_time(sample: _Sample, overlay: float) -> bool:
    own, source, size = signature(sample.first), sample.source_of_second, _reduced_size(sample.first)
    around = source.between(max(0, sample.time - _REACH_FRAMES), min(source.count(), sample.time + _REACH_FRAMES + 1))
    return any(own @ signature(resize_image(frame.pixels, size)) - overlay >= LEAST_SEARCHED_FIT for frame in around)
