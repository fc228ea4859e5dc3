"""Finds where label maps stop matching their frames, by comparing their outlines with the frames' edges.

Outlines explain few of a frame's edges, and how many depends on the labels: a street has more than one small mask. So no fit is
good or bad by itself. It is summed over several frames, and measured against chance: the spread of the fits at other shifts.

1. The best path through the fits of each map with the frames around it suggests a stretch with an offset.
2. That stretch, and then the whole clip, is tried as it is, at its best offset and at its best shift.
3. Detailed maps that fit nowhere, not even coarsely, belong to other frames.

Boxes, blobs and widened masks follow no edge, and are sound all the same. So only detailed maps are shifted or refused.
"""

import itertools
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from vidgen.media.frames import Frame, FrameSource, MappedSource
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.edge_directions import edge_directions
from vidgen.media.imaging.registration import Displacement, within
from vidgen.media.label_recognition import LabelReader
from vidgen.media.label_reports import LabelReport, clip_fingerprint
from vidgen.media.labels import LabelTable
from vidgen.media.sampling import spread_over
from vidgen.training.data.sequences import Sequence as Clip
from vidgen.training.survey.alignment import (
    Fits,
    Misalignment,
    best_offsets,
    first_fault_in_time,
    first_without_partner,
    fit_by_offset,
    input_of,
    wide_reach,
)
from vidgen.training.survey.scenes import is_mostly_blank

_SIDE, _COARSE_SIDES = 256, (128, 64)
"""The longer side at which outlines are compared, and those at which roughly drawn ones still fit."""
_NUM_PROBES, _LEAST_PROBES = 8, 3
_CERTAIN, _RELATED = 8.0, 2.5
"""In standard deviations of chance: the fit that the best of many offsets or shifts needs, and the one that maps need in place."""
_PEAK_PIXELS, _PEAK_GAIN = 2, 1.5
"""A distinct best fit is so many times as good as any that is farther from it than so many compared pixels."""
_OFFSET_GAIN, _SHIFT_GAIN = 1.1, 2.0
"""How many times as well maps must fit after a correction. Outlines that are drawn a little to one side are no shift."""
_DETAIL_PIXELS, _LEAST_DETAIL_SHARE, _LEAST_DETAIL_LENGTH = 9, 0.07, 30
"""Detail is the part of an outline that a median filter of this width removes. Its share and length tell a detailed map."""
_MOST_BOX_CORNERS = 0.04
"""As a share of the pixels of an outline. One that follows an object has about a tenth."""
_TYPICAL_FIT, _LOST_FIT = 0.5, 0.15
"""For the path, fits are scaled so that the better maps of a clip have the first. Below the second, a map has lost its frame."""
_COLORS = np.random.default_rng(0).integers(0, 256, (256, 1, 3), dtype=np.uint8)

_Pairs = Sequence[tuple[np.ndarray, np.ndarray]]
"""Colored label maps with their frames, both uint8 [h,w,3] at the compared size."""


class OutlineSource(MappedSource):
    """Label maps as pictures, in which neighboring classes have very different colors."""

    def __init__(self, whole: FrameSource, table: LabelTable | LabelReader) -> None:
        super().__init__(whole)
        self._table = table

    def change(self, pixels: np.ndarray) -> np.ndarray:
        return cv2.applyColorMap(pixels.astype(np.uint8), _COLORS)

    def _changed(self, frame: Frame) -> Frame:
        return replace(frame, pixels=self.change(self._table.read(frame)), palette=None)


@dataclass(frozen=True)
class _Shifts:
    """How well some maps fit their frames at every shift up to a quarter of their size; the center is no shift."""

    pairs: _Pairs
    fits: np.ndarray

    @classmethod
    def of(cls, pairs: _Pairs, side: int = _SIDE) -> _Shifts:
        height, width = size = within(pairs[0][0].shape[:2], side)
        outlines, edges = (np.stack([edge_directions(pixels, size) for pixels in half]) for half in zip(*pairs, strict=True))
        spectrum = np.fft.rfft2(edges, axes=(1, 2)) * np.fft.rfft2(outlines, axes=(1, 2)).conj()
        fits = np.fft.irfft2(spectrum.sum(axis=(0, 3)), size) / len(pairs)
        rows, columns = height // 4, width // 4
        return cls(pairs, np.roll(fits, (rows, columns), (0, 1))[: 2 * rows + 1, : 2 * columns + 1])

    @property
    def in_place(self) -> float:
        return float(self.fits[len(self.fits) // 2, self.fits.shape[1] // 2])

    @property
    def chance(self) -> float:
        return float(self.fits.std())

    @property
    def is_distinct(self) -> bool:
        """Whether one place certainly fits best. A mask that is drawn too wide touches its object in many places."""
        is_far = np.abs(self._places - self._best_place).max(axis=-1) > _PEAK_PIXELS
        return bool(self.fits.max() > max(_CERTAIN * self.chance, _PEAK_GAIN * self.fits.max(where=is_far, initial=0)))

    @property
    def is_detailed(self) -> bool:
        """Whether most maps trace fine shapes, in frames that can show them."""
        return 2 * sum(_has_detail(colors) and not is_mostly_blank(frame) for colors, frame in self.pairs) > len(self.pairs)

    @property
    def is_related(self) -> bool:
        """Whether the maps fit their frames better than by chance at any size."""
        at_sizes = itertools.chain([self], (_Shifts.of(self.pairs, side) for side in _COARSE_SIDES))
        return any(each.in_place >= _RELATED * each.chance for each in at_sizes)

    def clear_shift(self) -> np.ndarray | None:
        """Return the (x, y) at which detailed maps fit far better than in place or to the other side, in compared pixels."""
        places, best = self._places, self._best_place
        if not (self.is_distinct and self.fits.max() > _SHIFT_GAIN * self.fits[places @ best <= 0].max() and self.is_detailed):
            return None
        near = np.abs(places - best).max(axis=-1) <= 1
        return np.average(places[near], axis=0, weights=self.fits[near] - self.fits[near].min())

    @property
    def _places(self) -> np.ndarray:
        return np.moveaxis(np.indices(self.fits.shape)[::-1], 0, -1) - np.array(self.fits.shape[::-1]) // 2

    @property
    def _best_place(self) -> np.ndarray:
        return self._places.reshape(-1, 2)[self.fits.argmax()]


def needs_check(clip: Clip) -> bool:
    """Whether a clip is large enough to tell anything, and no report says that its maps were made of exactly these frames."""
    if max(clip.target.size) < _COARSE_SIDES[0]:
        return False
    files = clip.inputs["labels"].paths
    stated = LabelReport.beside(files[0] if len(files) == 1 else files[0].parent).clip_fingerprint if files else None
    return stated is None or stated != clip_fingerprint(clip.target)


def find_label_misalignment(clip: Clip, *, num_windows: int | None, step: Callable[[], None], **_: int) -> Misalignment | None:
    """Compare a clip with its one input, an `OutlineSource`. It is called like `find_misalignment`.

    Raises:
        InputError: a frame cannot be read.
    """
    whole = range(clip.first, clip.first + clip.num_frames)
    if _are_boxes(clip, whole):
        return None
    if len(whole) == 1:
        step()
    elif suspect := first_fault_in_time(clip, num_windows, _first_suspect, step):
        stretch = range(suspect.first, whole.stop if suspect.last is None else suspect.last + 1)
        found = _explained(clip, stretch) if len(stretch) >= _LEAST_PROBES else None
        if found and found.offset and not found.displacement:
            return replace(found, first=first_without_partner(clip, suspect.first, found.offset), last=suspect.last)
        if found := found if stretch == whole else _explained(clip, whole):
            return found
    shifts = _Shifts.of(_pairs(clip, whole, 0))
    if shifts.clear_shift() is not None:
        return _explained(clip, whole)
    if shifts.is_related or not shifts.is_detailed:
        return None
    return _explained(clip, whole) or Misalignment(clip.first, None)


def _first_suspect(fits: dict[int, Fits]) -> Misalignment | None:
    """Return the first stretch of the compared frames whose maps fit other frames better, or none of those nearby."""
    frames, table = list(fits), np.stack([found.by_offset for found in fits.values()])
    typical = np.quantile(np.nanmax(table, axis=1), 0.75)
    if typical <= 0:
        return None
    table = np.minimum(_TYPICAL_FIT * table / typical, (1 + _TYPICAL_FIT) / 2)
    offsets = best_offsets(table)
    is_lost = (table[:, table.shape[1] // 2] < _LOST_FIT) & np.nan_to_num(table).any(axis=1)
    is_suspect = (offsets != 0) | np.logical_and.accumulate(is_lost[::-1])[::-1]
    if not is_suspect.any():
        return None
    start = int(is_suspect.argmax())
    is_other = (offsets[start:] != offsets[start]) & ~is_lost[start:] | ~is_suspect[start:]
    return Misalignment(frames[start], frames[start + int(is_other.argmax()) - 1] if is_other.any() else None, int(offsets[start]))


def _explained(clip: Clip, frames: range) -> Misalignment | None:
    """Return the offset or the shift with which the maps of some frames certainly fit better."""
    reach = min(wide_reach(clip), clip.num_frames // 2)
    offset = 0
    if clip.num_frames >= 2 * _LEAST_PROBES:
        fit_at = fit_by_offset(clip, spread_over(frames[: wide_reach(clip)], _NUM_PROBES), reach)
        offset = max(sorted(range(-reach, reach + 1), key=abs), key=fit_at)
        with_partner = range(max(frames.start, clip.first - offset), min(frames.stop, clip.first + clip.num_frames - offset))
        offset, frames = (offset, with_partner) if len(with_partner) >= _LEAST_PROBES else (0, frames)
    here = _Shifts.of(_pairs(clip, frames, 0))
    shift = here.clear_shift()
    if offset:
        there = _Shifts.of(_pairs(clip, frames, offset))
        # In a pan, an offset and a shift explain the same, and the offset is likelier.
        to_beat = _OFFSET_GAIN * here.in_place if shift is None else here.fits.max() / _OFFSET_GAIN
        if there.is_distinct and there.in_place > max(to_beat, there.fits.max() / _OFFSET_GAIN):
            return Misalignment(clip.first, None, offset)
    if shift is None:
        return None
    size = clip.target.size
    in_pixels = (shift * np.divide(size, within(size, _SIDE))[::-1]).round()
    return Misalignment(clip.first, None, displacement=Displacement(np.column_stack([np.eye(2), in_pixels]), size))


def _are_boxes(clip: Clip, frames: range) -> bool:
    """Whether outlines run along rows and columns, with few corners. At the compared size, small boxes would pass for detail."""
    num_corners = length = 0
    for index in spread_over(frames, _LEAST_PROBES):
        gray = cv2.cvtColor(input_of(clip).read(index, index + 1)[0].pixels, cv2.COLOR_RGB2GRAY)
        across, down = gray[1:, 1:] != gray[1:, :-1], gray[1:, 1:] != gray[:-1, 1:]
        num_corners += int(np.count_nonzero(across & down))
        length += int(np.count_nonzero(across | down))
    return num_corners < _MOST_BOX_CORNERS * length


def _has_detail(colors: np.ndarray) -> bool:
    outlines, smoothed = (cv2.Canny(each, 50, 50) for each in (colors, cv2.medianBlur(colors, _DETAIL_PIXELS)))
    length = np.count_nonzero(outlines > cv2.dilate(smoothed, np.ones((3, 3), np.uint8)))
    return bool(length >= max(_LEAST_DETAIL_LENGTH, _LEAST_DETAIL_SHARE * np.count_nonzero(outlines)))


def _pairs(clip: Clip, frames: range, offset: int) -> _Pairs:
    size = within(clip.target.size, _SIDE)

    def reduced(source: FrameSource, index: int) -> np.ndarray:
        return resize_image(source.read(index, index + 1)[0].pixels, size)

    return [(reduced(input_of(clip), index), reduced(clip.target, index + offset)) for index in spread_over(frames, _NUM_PROBES)]
