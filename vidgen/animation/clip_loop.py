"""Plays a clip as a loop, with the frame times and the colors that it has. `looping` finds the seam."""

import functools
import itertools
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from fractions import Fraction
from typing import Any

import numpy as np

from vidgen.animation import looping
from vidgen.animation.cinemagraph.framing import Framing
from vidgen.animation.looping import Seam
from vidgen.animation.results import Animation, NativeFrames, Timing
from vidgen.animation.still_part import MovingPart, exposed_like, over_still
from vidgen.animation.video_texture.footage import first_frames, warp_over
from vidgen.errors import InputError
from vidgen.media.color import NativeImage
from vidgen.media.delays import GIF_TICK
from vidgen.media.frames import FrameSource
from vidgen.media.imaging.areas import box_of
from vidgen.media.imaging.conditions import resize_image, resize_labels
from vidgen.media.imaging.masks import grown

MAX_LOOP_FRAMES = 600
_BLOCK_FRAMES = 16
_NATIVE_BLOCK_FRAMES = 6
"""Frames of more than 8 bits are floats, and four times as large."""
_MARGIN_PIXELS = 16
"""Around the moving part, in the small frames in which a seam is searched."""
_MAX_ROUNDING_RATIO = 1.5
"""Of the longest and the shortest frame at a constant rate: a GIF may alternate 20 and 30 ms."""


@dataclass(frozen=True)
class _Order:
    """The frames of a seam's loop that are played, and a sentence about them."""

    seam: Seam
    indices: list[int]
    description: str


def loop_clip(clip: FrameSource, part: MovingPart, framing: Framing, num_frames: int | None, rate: Fraction | None) -> Animation:
    """Make a loop of a clip's own frames. Another `rate` drops or repeats frames, and keeps the speed.

    Raises:
        InputError: the clip has one frame.
    """
    moving = resize_labels(part.mask[framing.window], framing.size)
    small, durations = _read_small(clip, _Preparation(clip, part, framing), moving, part.still_index)
    num_own_frames = max(1, round(num_frames * clip.frame_rate / rate)) if num_frames and rate else num_frames
    order = _choose_order(small, float(clip.frame_rate), num_own_frames, part.still_index)

    timing = Timing(clip.time_base, [durations[order.seam.source(index)] for index in order.indices])
    indices = order.indices
    if rate:
        indices = [indices[place] for place in timing.sample(num_frames or max(1, round(timing.seconds * rate)))]
    is_uneven = not rate and _are_uneven(durations, clip.time_base)

    numbers = range(part.still_index, part.still_index + len(durations))

    def play(source: FrameSource, block_frames: int) -> Iterator[np.ndarray]:
        frames = _SeekableFrames(source, numbers, _Preparation(source, part, framing), block_frames)
        yield from over_still((order.seam.frame(frames, index) for index in indices), frames[0], moving)

    native = None if clip.color.is_plain else NativeFrames(clip.color, play(clip.native(), _NATIVE_BLOCK_FRAMES))
    return Animation(
        play(clip, _BLOCK_FRAMES) if native is None else native.shown(),
        timing.mean_rate if is_uneven else rate or clip.frame_rate,
        _SeekableFrames(clip, numbers, _Preparation(clip, part, framing), _BLOCK_FRAMES),
        len(indices),
        method="loop",
        description=order.description,
        timing=timing if is_uneven else None,
        native=native,
    )


def _read_small(clip: FrameSource, prepare: _Preparation, moving: np.ndarray, start: int) -> tuple[list[np.ndarray], list[int]]:
    """Return the moving part of each frame from `start` on at the size for analysis, and its duration in the clip's time base."""
    small, starts = [], []
    for index, frame in itertools.islice(enumerate(first_frames(clip, MAX_LOOP_FRAMES)), start, None):
        small.append(looping.for_analysis(prepare(index, frame.pixels)))
        starts.append(frame.pts)
    if len(small) < 2:
        raise InputError(f"{clip.name}: has one frame; a loop needs at least 2")
    durations = [after - before for before, after in itertools.pairwise(starts)]
    moving = resize_labels(moving, small[0].shape[:2])
    box = box_of(grown(moving, _MARGIN_PIXELS)) or np.s_[:, :]
    cropped = [np.ascontiguousarray(pixels[box]) for pixels in over_still(small, small[0], moving)]
    return cropped, [*durations, frame.duration or durations[-1]]


def _choose_order(small: Sequence[np.ndarray], frame_rate: float, num_frames: int | None, start: int) -> _Order:
    if seam := looping.own_seam(small, num_frames):
        return _Order(seam, seam.indices(num_frames or seam.period), "the clip is a loop already")
    if seam := looping.find_seam(small, frame_rate, num_frames):
        joint = f"along the flow over {seam.overlap} frames" if seam.overlap else "by a cut"
        description = f"frames {start + seam.start} to {start + seam.stop - 1} loop, joined {joint}"
        return _Order(seam, seam.indices(num_frames or seam.period), description)
    reason = "no two moments match well enough for a seam"
    if seam := looping.own_seam(small):
        reason = f"its loop of {seam.period} frames does not fit into `num_frames`"
    indices = list(looping.forward_and_back(len(small), num_frames or 2 * len(small) - 2))
    return _Order(Seam(0, len(small), 0), indices, f"{reason}, so the clip plays forward and back")


def _are_uneven(durations: Sequence[int], time_base: Fraction) -> bool:
    """Whether frames differ in length by more than any container rounds."""
    shortest, longest = min(durations), max(durations)
    return (longest - shortest) * time_base > GIF_TICK or longest > _MAX_ROUNDING_RATIO * shortest


class _Preparation:
    """Resizes, steadies and crops the frames of a clip, and evens out their exposure."""

    def __init__(self, clip: FrameSource, part: MovingPart, framing: Framing) -> None:
        self._clip, self._part, self._framing = clip, part, framing

    def __call__(self, index: int, pixels: np.ndarray) -> np.ndarray:
        pixels = self._resized(pixels)
        if index != self._part.still_index and self._part.sways:
            pixels = warp_over(self._still, pixels, self._part.sways[index])
        if index != self._part.still_index and not self._part.mask.all():
            pixels = exposed_like(pixels, self._still, self._part.mask)
        return self._framing.of(pixels)

    @functools.cached_property
    def _still(self) -> np.ndarray:
        return self._resized(self._clip.read(self._part.still_index, self._part.still_index + 1)[0].pixels)

    def _resized(self, pixels: np.ndarray) -> np.ndarray:
        if pixels.shape[2] == 4:
            pixels = NativeImage(pixels, self._clip.color).on_white()
        return resize_image(pixels, self._part.mask.shape[:2])


class _SeekableFrames(Sequence[np.ndarray]):
    """A range of the frames of a clip in any order, with only a few in memory."""

    def __init__(self, clip: FrameSource, numbers: range, prepare: _Preparation, block_frames: int) -> None:
        def read_block(start: int) -> list[np.ndarray]:
            frames = clip.read(start, min(start + block_frames, numbers.stop))
            return [prepare(index, frame.pixels) for index, frame in enumerate(frames, start)]

        self._indices, self._block_frames = numbers, block_frames
        self._block = functools.lru_cache(maxsize=2)(read_block)

    def __len__(self) -> int:
        return len(self._indices)

    def __getitem__(self, index: int | slice) -> Any:
        if isinstance(index, slice):
            return [self[one] for one in self._indices[index]]
        block, offset = divmod(self._indices[index], self._block_frames)
        return self._block(block * self._block_frames)[offset]
