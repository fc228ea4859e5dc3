"""Finds the frame at which the input and the target of a clip stop matching, and how.

1. Each input is compared with the targets around its time. The best path through these fits gives an offset for every frame, so
   that weak evidence adds up over a slow scene, and a single odd frame counts little.
2. A few frames are registered, which finds a shift or a zoom. Bisection finds where it begins.
3. The first fault is examined with a wider search.

Of a long clip, step 1 takes short windows, and adds more of them by bisection.
"""

import bisect
import functools
import itertools
from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from typing import NamedTuple

import numpy as np

from vidgen.media.frames import FrameSource
from vidgen.media.imaging.edge_directions import edge_directions
from vidgen.media.imaging.registration import Displacement, find_displacement, within
from vidgen.media.sampling import spread_over
from vidgen.training.data.sequences import Sequence as Clip
from vidgen.training.survey.scenes import LEAST_FIT, LEAST_SEARCHED_FIT, is_mostly_blank, show_same_scene, signature

WINDOW_FRAMES = 3
_REACH_FRAMES, _REACH_IN_WINDOWS = 32, 2
"""Offsets up to this are tried for every input."""
_WIDE_SEARCH_PIXELS, _WIDE_REACHES = 100_000_000, (48, 250)
"""The search for the true offset decodes about so many pixels, but its reach stays within these numbers of frames."""
_PERFECT_MISFIT = 0.01
"""The cost of an offset is the logarithm of 1 - fit, plus this. So a small gain counts more if the frames are nearly equal."""
_OFFSET_COST, _CHANGE_COST = 0.05, 1.0
"""The further costs of each frame that has an offset, and of each change of the offset."""
STRONG_FIT = 0.4
"""If no pair of a clip fits better, as between a matte and its footage, single frames say too little."""
_CLEAR_GAIN = 0.05
"""By how much the fit must rise for a displacement to count."""
_CHANCE_GAIN = 8.0
"""Registration also fits noise, and so gains up to this, divided by the root of the number of pixels. It matters below 160x160."""
_FINE_SIDE = 640
LEAST_MOVE_PIXELS = 1.5
"""A filter that draws outlines may move edges by one pixel."""


@dataclass(frozen=True)
class Misalignment:
    """The first stretch of a clip whose pairs do not match. Without an offset or a displacement, they show different things.

    Attributes:
        first, last: its frames, counted in the files; `last` is None if it lasts to the end.
        offset: how many frames later the target shows what the input shows.
        may_be_larger: whether that offset is the largest that was tried.
        displacement: where the target shows it.
    """

    first: int
    last: int | None
    offset: int = 0
    may_be_larger: bool = False
    displacement: Displacement | None = None

    @property
    def is_unrelated(self) -> bool:
        """Whether nothing was found that would make the pairs match."""
        return not self.offset and self.displacement is None


class Fits(NamedTuple):
    """How well an input fits the targets from `reach` frames before it to `reach` after it; NaN beyond the clip's ends."""

    by_offset: np.ndarray
    is_blank: bool


def input_of(clip: Clip) -> FrameSource:
    """Return the one input of a clip of paired video."""
    (source,) = clip.inputs.values()
    return source


def find_misalignment(
    clip: Clip,
    *,
    num_windows: int | None,
    num_registered: int,
    needs_common_edges: bool,
    least_fit: float,
    step: Callable[[], None],
) -> Misalignment | None:
    """Compare the two sides of a clip.

    Args:
        num_windows: how many places to compare at first; None compares every pair.
        num_registered: how many pairs to test for a shift or zoom.
        needs_common_edges: whether a mostly blank clip must fit its partner too. Otherwise it may be a drawing or a matte.
        least_fit: what a clip must reach if none of its pairs fits strongly.
        step: called for each pair that is compared.

    Raises:
        InputError: a frame cannot be read.
    """
    in_time = first_fault_in_time(clip, num_windows, lambda fits: _first_fault(clip, fits, needs_common_edges, least_fit), step)
    in_space = _first_displacement(clip, num_registered)
    if in_time is None:
        return in_space and _examined(clip, in_space)
    if in_space is None:
        return _examined(clip, in_time)
    if in_space.last is not None and in_space.last + 1 < in_time.first:
        return _examined(clip, in_space)
    last = None if in_time.last is None or in_space.last is None else max(in_time.last, in_space.last)
    return _examined(clip, replace(in_space, first=min(in_time.first, in_space.first), last=last, offset=in_time.offset))


def _stop(clip: Clip) -> int:
    return clip.first + clip.num_frames


def _frame(source: FrameSource, index: int) -> np.ndarray:
    return source.read(index, index + 1)[0].pixels


# --- in time ----------------------------------------------------------------------------------------------------------------


def first_fault_in_time(
    clip: Clip, num_windows: int | None, judge: Callable[[dict[int, Fits]], Misalignment | None], step: Callable[[], None]
) -> Misalignment | None:
    """Compare inputs with the targets around them, until it is known at which frame the first fault begins.

    Args:
        judge: gives the first fault among the frames that were compared so far.
    """
    fits: dict[int, Fits] = {}

    def compare(frames: range, reach: int) -> None:
        for index, found in zip(frames, _fits_of(clip, frames, reach), strict=True):
            fits[index] = found
            step()

    def compare_window(middle: int) -> None:
        start = max(clip.first, middle - WINDOW_FRAMES // 2)
        compare(range(start, min(start + WINDOW_FRAMES, _stop(clip))), _REACH_IN_WINDOWS)

    if num_windows is None:
        compare(range(clip.first, _stop(clip)), _REACH_FRAMES)
    else:
        for number in range(1, num_windows + 1):  # a fault usually lasts to the end, which may fade out
            compare_window(clip.first + int(clip.num_frames * (number - 0.1) / num_windows))
    while fault := judge(dict(sorted(fits.items()))):
        compared_before = max((index for index in fits if index < fault.first), default=clip.first - 1)
        if compared_before == fault.first - 1:
            break
        compare_window((compared_before + fault.first) // 2)
    return fault


def _fits_of(clip: Clip, frames: range, reach: int) -> Iterator[Fits]:
    """Compare some inputs with the targets around them, reading each frame once."""
    start, stop = max(clip.first, frames.start - reach), min(_stop(clip), frames.stop + reach)
    described = ((signature(frame.pixels), is_mostly_blank(frame.pixels)) for frame in clip.target.between(start, stop))
    targets = itertools.chain([None] * (start - frames.start + reach), described, itertools.repeat(None))
    around = deque(itertools.islice(targets, 2 * reach), maxlen=2 * reach + 1)
    for frame in input_of(clip).between(frames.start, frames.stop):
        around.append(next(targets))
        own, partner = signature(frame.pixels), around[reach]
        by_offset = np.array([np.nan if target is None else own @ target[0] for target in around], np.float32)
        yield Fits(by_offset, is_mostly_blank(frame.pixels) or partner is None or partner[1])


def _first_fault(clip: Clip, fits: dict[int, Fits], needs_common_edges: bool, least_fit: float) -> Misalignment | None:
    """Return the first stretch of the compared frames that have an offset, or no partner."""
    frames, table = list(fits), np.stack([found.by_offset for found in fits.values()])
    offsets = best_offsets(table)
    on_path = table[np.arange(len(table)), offsets + table.shape[1] // 2]
    is_telling = ~np.array([found.is_blank for found in fits.values()]) & ~np.isnan(on_path)
    is_unmatched = is_telling & (on_path < LEAST_FIT)
    if needs_common_edges and not is_telling.any() and np.nanmedian(on_path) < LEAST_FIT:
        return Misalignment(frames[0], None)
    if is_telling.any() and on_path[is_telling].max() < STRONG_FIT:
        if not _is_related(clip, on_path[is_telling], least_fit):
            return Misalignment(frames[0], None)
        is_unmatched[:] = False
    is_faulty = (offsets != 0) | is_unmatched
    if not is_faulty.any():
        return None
    start = int(is_faulty.argmax())
    is_sound_again = ~is_faulty[start:] & is_telling[start:]
    last = frames[start + int(is_sound_again.argmax()) - 1] if is_sound_again.any() else None
    return Misalignment(frames[start], last, int(offsets[start]))


def _is_related(clip: Clip, fits: np.ndarray, least_fit: float) -> bool:
    """Whether a clip whose frames all fit weakly has more in common with its target than chance or an overlay gives."""
    if np.median(fits) < least_fit:
        return False
    return clip.num_frames == 1 or show_same_scene([(input_of(clip), clip.target)]) is not False


def best_offsets(fits: np.ndarray) -> np.ndarray:
    """Return the cheapest path of offsets [T] through fits [T,2*reach+1], by Viterbi's algorithm."""
    offsets = np.arange(fits.shape[1]) - fits.shape[1] // 2
    costs = np.log(np.maximum(1 - fits, 0) + _PERFECT_MISFIT)
    in_place = costs[:, offsets == 0]
    is_best_in_place = in_place <= np.nanmin(costs, axis=1, keepdims=True)
    beyond_the_ends = in_place + _CHANGE_COST / 4 * is_best_in_place  # a partner that was cut off may have fit as well
    costs = np.where(np.isnan(costs), beyond_the_ends, costs + _OFFSET_COST * (offsets != 0))
    totals = [costs[0] + _CHANGE_COST / 2 * (offsets != 0)]
    for row in costs[1:]:
        totals.append(row + np.minimum(totals[-1], totals[-1].min() + _CHANGE_COST))
    path = [int(totals[-1].argmin())]
    for total in reversed(totals[:-1]):
        path.append(path[-1] if total[path[-1]] <= total.min() + _CHANGE_COST else int(total.argmin()))
    return offsets[path[::-1]]


# --- in space ---------------------------------------------------------------------------------------------------------------


def _first_displacement(clip: Clip, count: int) -> Misalignment | None:
    """Register so many pairs, and return the first stretch with a shift or zoom."""

    @functools.cache
    def displacement_at(index: int) -> Displacement | None:
        return _displacement(_frame(input_of(clip), index), _frame(clip.target, index))[0]

    probes = spread_over(range(clip.first, _stop(clip)), count)
    displaced = next((index for index in probes if displacement_at(index)), None)
    if displaced is None:
        return None
    before = max((index for index in probes if index < displaced), default=clip.first - 1)
    first = bisect.bisect_left(range(displaced), True, lo=before + 1, key=lambda index: displacement_at(index) is not None)
    after = next((index for index in probes if index > displaced and not displacement_at(index)), None)
    if after is not None:
        after = bisect.bisect_left(range(after), True, lo=displaced, key=lambda index: displacement_at(index) is None)
    return Misalignment(first, None if after is None else after - 1, displacement=displacement_at(displaced))


def _displacement(given: np.ndarray, target: np.ndarray) -> tuple[Displacement | None, float]:
    """Return the shift or zoom between two frames if there clearly is one, and their fit once it is undone."""
    found, size = find_displacement(given, target), within(given.shape[:2], _FINE_SIDE)
    own = edge_directions(given, size)
    plain_fit = float(np.vdot(own, edge_directions(target, size)))
    if found.largest_move < LEAST_MOVE_PIXELS:
        return None, plain_fit
    moved_back = found.undone(target)
    fit = float(np.vdot(own, edge_directions(moved_back, size)))
    least_gain = max(_CLEAR_GAIN, _CHANCE_GAIN / np.sqrt(np.prod(size)))
    is_clear = fit >= plain_fit + least_gain and signature(given) @ signature(moved_back) >= LEAST_SEARCHED_FIT
    return (found, fit) if is_clear else (None, plain_fit)


# --- the cause --------------------------------------------------------------------------------------------------------------


def _examined(clip: Clip, fault: Misalignment) -> Misalignment:
    """Find the true offset of a faulty stretch, or the displacement that only looked like one."""
    reach = wide_reach(clip)
    stop = _stop(clip) if fault.last is None else fault.last + 1
    probes = spread_over(range(fault.first, min(stop, fault.first + reach)), WINDOW_FRAMES)
    is_glitch = fault.last is not None and not fault.offset  # its inputs would only be found in the targets next to it
    offset = 0 if is_glitch else _true_offset(clip, probes, reach, fault.offset)

    index = next((index for index in reversed(probes) if clip.first <= index + offset < _stop(clip)), None)
    if index is None:  # only frames at the clip's end are left, whose partners were cut off
        return fault
    given = _frame(input_of(clip), index)
    in_place, fit_in_place = _displacement(given, _frame(clip.target, index))
    if offset:
        besides, fit = _displacement(given, _frame(clip.target, index + offset))
        # In a pan, an offset and a shift explain the same, and the offset is likelier. Both together need more evidence.
        if in_place is None or fit_in_place < fit + (_CLEAR_GAIN if besides is None else -_CLEAR_GAIN):
            first, last = first_without_partner(clip, fault.first, offset), fault.last if offset == fault.offset else None
            return Misalignment(first, last, offset, abs(offset) == reach, besides)
    return replace(fault, offset=0, displacement=in_place or fault.displacement)


def first_without_partner(clip: Clip, first: int, offset: int) -> int:
    """Return where a fault begins if the target lacks some frames. Their inputs fit nowhere, so `first` may be any of them."""

    def is_past_gap(index: int) -> bool:
        if index - offset >= _stop(clip):
            return True
        target = signature(_frame(clip.target, index))
        in_place, ahead = (signature(_frame(input_of(clip), place)) @ target for place in (index, index - offset))
        return bool(ahead > in_place)

    return first if offset > 0 else bisect.bisect_left(range(first), True, lo=max(clip.first, first + offset), key=is_past_gap)


def wide_reach(clip: Clip) -> int:
    """Return the largest offset that is tried once a clip is known to be misaligned."""
    return int(np.clip(_WIDE_SEARCH_PIXELS / (2 * np.prod(clip.target.size)), *_WIDE_REACHES))


def fit_by_offset(clip: Clip, probes: list[int], reach: int) -> Callable[[int], float]:
    """Return a function that gives the mean fit of some inputs at any offset within `reach`."""
    inputs = np.stack([signature(_frame(input_of(clip), index)) for index in probes])
    start, stop = max(clip.first, probes[0] - reach), min(_stop(clip), probes[-1] + reach + 1)
    fits = np.stack([inputs @ signature(frame.pixels) for frame in clip.target.between(start, stop)])

    def fit_at(offset: int) -> float:
        found = [fits[index + offset - start, number] for number, index in enumerate(probes) if start <= index + offset < stop]
        return float(np.mean(found)) if found else 0.0

    return fit_at


def _true_offset(clip: Clip, probes: list[int], reach: int, suspected: int) -> int:
    """Return the offset within `reach` at which some inputs fit clearly best, or else the suspected one if they fit there."""
    fit_at = fit_by_offset(clip, probes, reach)
    best = max(range(-reach, reach + 1), key=fit_at)
    if best and fit_at(best) >= max(LEAST_SEARCHED_FIT, fit_at(suspected) + _PERFECT_MISFIT):
        return best
    return suspected if fit_at(suspected) >= LEAST_FIT else 0
