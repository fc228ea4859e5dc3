"""The videos, folders and frames in memory to measure, read side by side, at one size and one frame rate."""

import hashlib
import logging
import os
from array import array
from collections.abc import Iterable, Iterator, Mapping, Sequence
from fractions import Fraction
from itertools import chain, islice
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import torch
from torch import Tensor

from vidgen.errors import InputError
from vidgen.evaluation.copies import without_copies
from vidgen.evaluation.metrics import quality, temporal
from vidgen.evaluation.metrics.letterbox import NUM_PROBE_FRAMES, Letterbox, find_letterbox
from vidgen.evaluation.protocols import Protocol
from vidgen.evaluation.scanning import scan
from vidgen.media.arrays import RECOGNIZED, ArrayFormat, holds_ids, is_in_memory
from vidgen.media.clock import at_rate, has_clock, timed
from vidgen.media.frames import FOLDER_FRAME_RATE, FrameSource, ImageSource, VideoSource, list_sources, open_source
from vidgen.media.labels import LabelTable
from vidgen.media.partners import check_numbers, with_one_matrix
from vidgen.media.working import WHITE, WorkingSource

log = logging.getLogger(__name__)

MAX_ROUNDING_PIXELS = 3
"""By which a fourfold enlargement exceeds a target whose side is no multiple of four."""
MAX_ASPECT_DIFFERENCE = 0.02
MAX_FRAME_RATE_DIFFERENCE = 0.01

FramesLike = str | Path | Iterable[Any]
"""A file, folder or pattern; or frames: a tensor, an array, or a list or an iterator of those or of PIL images."""


def name_of(where: FramesLike) -> str:
    """For messages."""
    if isinstance(where, str | Path):
        return str(where)
    return getattr(where, "name", None) or f"{type(where).__name__} of frames"


def place_of(where: FramesLike) -> str:
    """The absolute place of the input; for frames in memory, only their name."""
    text = name_of(where)
    if not isinstance(where, str | Path) or text == "-":
        return text
    return "@" + os.path.abspath(text[1:]) if text.startswith("@") and not os.path.lexists(text) else os.path.abspath(text)


def is_set(where: FramesLike) -> bool:
    """Whether there are several videos, or a folder that contains one."""
    return isinstance(where, str | Path) and list_sources(where) != [Path(where)]


class Inputs:
    """The video under test and what it is compared with, read side by side.

    Args:
        places: by role: "output", "source", "target", "labels".
        fps: frames per second for all of them, by taking the frame shown at each time; None leaves them as they are.
        height: maximum height; None for no limit.
        table: meaning of the values of the role "labels".
        allow_trim: end with the shortest input instead of raising an error for different lengths.
        allow_truncated: use the readable frames of a video that ends in the middle of its data.
        arrays: how frames in memory are read.
        assumed_rate: frames per second of inputs that state none; by default that of another input.
        paper: a protocol, under which inputs of different sizes are cropped or refused, and never scaled.

    Attributes:
        size: (height, width) of the frames compared; (0, 0) before the first.
        own_size: that of the output before it was scaled.
        cropped_from: that of the output before the protocol cropped it; None if it was not cropped.
        num_frames: number of frames read so far.
        times: seconds at which each of those frames of the output begins, and at which the last of them ends.

    Raises:
        InputError: an input cannot be read, or frame rates differ.
    """

    def __init__(
        self,
        places: Mapping[str, FramesLike],
        *,
        fps: Fraction | None,
        height: int | None,
        table: LabelTable | None = None,
        allow_trim: bool = False,
        allow_truncated: bool = False,
        arrays: ArrayFormat = RECOGNIZED,
        assumed_rate: Fraction | None = None,
        paper: Protocol | None = None,
    ) -> None:
        self.places = dict(places)
        self.size, self.num_frames = (0, 0), 0
        self.own_size: tuple[int, ...] = (0, 0)
        self.cropped_from: tuple[int, ...] | None = None
        self._paper = paper
        self._streams = with_one_matrix({name: _opened(name, where, allow_truncated, arrays) for name, where in places.items()})
        self._output = self._streams["output"]
        self._names = {name: getattr(stream, "name", name_of(places[name])) for name, stream in self._streams.items()}
        self.times = array("d", [0.0])
        self._fps, self._height, self._table, self._allow_trim = fps, height, table, allow_trim
        self._contents = {name: hashlib.sha256() for name in places}
        stated_rates = filter(None, map(_stated_rate, self._streams.values()))
        self._assumed_rate = assumed_rate or next(stated_rates, FOLDER_FRAME_RATE)
        if fps is None:
            _check_frame_rates(self._streams)
            folders = [stream for stream in self._streams.values() if isinstance(stream, ImageSource)]
            if len({folder.count() for folder in folders}) == 1:
                check_numbers(folders)
            if len(places) > 1 and not (allow_trim or allow_truncated):
                self._check_counts()

    @property
    def frame_rate(self) -> float | None:
        """Frames per second of the video under test according to its file; None for folders of images."""
        rate = _stated_rate(self._streams["output"])
        return None if rate is None else float(rate)

    @property
    def measured_rate(self) -> Fraction | None:
        """Frames per second at which the video under test is measured; None if unknown."""
        return self._fps if self._fps is not None else _stated_rate(self._streams["output"])

    @property
    def playing_rate(self) -> Fraction:
        """The same, or else that of another input, or that of folders."""
        return self.measured_rate or self._assumed_rate

    @property
    def expected_frames(self) -> int | None:
        """Number of frames, if all inputs state it and none is resampled."""
        counts = [getattr(stream, "num_frames", None) for stream in self._streams.values()]
        return None if self._fps is not None else min((count for count in counts if count), default=None)

    @property
    def expected_seconds(self) -> float | None:
        """The length of the video under test, unless only reading tells."""
        stream = self._streams["output"]
        count = len(stream) if isinstance(stream, Sequence) else getattr(stream, "num_frames", None)
        return count and count / (self.frame_rate or float(self._assumed_rate))

    @property
    def digests(self) -> dict[str, str]:
        """SHA-256 of the pixels of each input, as far as they have been read."""
        return {name: content.hexdigest() for name, content in self._contents.items()}

    def __iter__(self) -> Iterator[temporal.Frames]:
        """Yield frame by frame, at the common size and at their own.

        Raises:
            InputError: inputs differ in length or shape, or are not images.
        """
        frames_of = {name: self.in_step(stream) for name, stream in self._streams.items()} | {"output": self._timed_output()}
        streams = {name: self._decoded(name, stream) for name, stream in frames_of.items()}
        deep = self._deep_pairs()
        while True:
            pixels = {name: frame for name, stream in streams.items() if (frame := next(stream, None)) is not None}
            ended = [name for name in streams if name not in pixels]
            if ended:
                self._check_ends(ended)
                return
            if self._paper is not None and self._paper.crops_larger_output:
                pixels["output"] = self._cropped(pixels["output"], pixels["target"].shape[:2])
            if not self.num_frames:
                self._choose_size({name: frame.shape[:2] for name, frame in pixels.items()})
            for name, content in self._contents.items():
                content.update(np.ascontiguousarray(pixels[name]).data)
            self.num_frames += 1
            frames = {name: as_tensor(frame, self.size) for name, frame in pixels.items() if name != "labels"}
            yield temporal.Frames(**frames, pixels=pixels, deep=next(deep, ()))

    def _deep_pairs(self) -> Iterator[tuple[np.ndarray, ...]]:
        """Read the output and the target again, if 8 bits would round their difference away or clip their highlights."""
        pair = [stream for name in ("output", "target") if isinstance(stream := self._streams.get(name), VideoSource | ImageSource)]
        if len(pair) < 2 or all(clip.color.bits <= 8 for clip in pair) or (self._paper and self._paper.crops_larger_output):
            return
        highest = None if any(clip.color.is_float for clip in pair) else WHITE
        for frames in zip(*(self.in_step(WorkingSource(clip)) for clip in pair), strict=False):
            yield tuple(frame.pixels.clip(0, highest) for frame in frames)

    def _cropped(self, output: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
        """Cut an output that covers (height, width) to that size. Any other is left as it is, to be refused."""
        excess = np.subtract(output.shape[:2], size)
        if excess.min() < 0 or not excess.any():
            return output
        if self.cropped_from is None and excess.max() > MAX_ROUNDING_PIXELS:
            message = "only the top left %dx%d pixels of %s are measured, as in the authors' script; it has %dx%d"
            log.warning(message, *size[::-1], self._names["output"], *output.shape[1::-1])
        self.cropped_from = output.shape[:2]
        return np.ascontiguousarray(output[: size[0], : size[1]])

    def _choose_size(self, sizes: Mapping[str, tuple[int, ...]]) -> None:
        if self._paper is not None and len(set(sizes.values())) > 1:
            listed = " and ".join(f"the {name} is {width}x{height}" for name, (height, width) in sizes.items())
            raise InputError(f"`protocol`: compares frames without resizing them, but {listed}")
        self.own_size = sizes["output"]
        aspects = {name: getattr(stream, "pixel_aspect", 1) for name, stream in self._streams.items()}
        if len(set(sizes.values())) == 1:  # equal grids of pixels match, whatever shape the files state
            self.size = common_size(sizes, self._height)
            return
        displayed = {name: (height, round(width * aspects[name])) for name, (height, width) in sizes.items()}
        height, width = common_size(displayed, self._height)
        self.size = height, min(width, *(size[1] for size in sizes.values())) if set(aspects.values()) != {1} else width

    def find_letterbox(self) -> Letterbox | None:
        """Find the output's bars and overlays, before the frames are read. Of a stream, only the beginning can be looked at."""
        stream = self._output
        if isinstance(stream, FrameSource):
            letterbox, self._output = scan(stream)
            return letterbox
        frames = pixels_of(stream)
        if isinstance(stream, Sequence):
            return find_letterbox(frames)
        beginning = [pixels.copy() for pixels in islice(frames, NUM_PROBE_FRAMES)]  # a generator may reuse its array
        self._output = chain(beginning, frames)
        return find_letterbox(beginning)

    @property
    def total_frames(self) -> int | None:
        """How many frames the video under test has; None if it is resampled, or only reading tells."""
        stream = self._streams["output"]
        return stream.count() if self._fps is None and isinstance(stream, VideoSource | ImageSource) else None

    def in_step(self, stream: Iterable[Any]) -> Iterator[Any]:
        """The frames of a stream at the rate of these inputs."""
        return resampled(stream, self._fps, self._assumed_rate)

    def _timed_output(self) -> Iterator[Any]:
        stream = self._output if self._fps is None else self.in_step(self._output)
        for start, end, frame in timed(stream, self.playing_rate):
            self.times[-1] = float(start)
            self.times.append(float(end))
            yield frame

    def _decoded(self, name: str, stream: Iterable[Any]) -> Iterator[np.ndarray]:
        if name == "labels" and self._table is not None:
            return _classes(stream, self._table)
        return pixels_of(stream)

    def _check_counts(self) -> None:
        """Compare the lengths of files before any is measured. Those of streams are known only when one ends."""
        counts = {name: stream.count() for name, stream in self._streams.items() if isinstance(stream, VideoSource | ImageSource)}
        if len(set(counts.values())) > 1:
            longest, fewest = max(counts, key=counts.__getitem__), min(counts.values())
            raise self._unequal_lengths([name for name, count in counts.items() if count == fewest], longest, fewest)

    def _check_ends(self, ended: Sequence[str]) -> None:
        if self.num_frames == 0:
            raise InputError(f"{self._names[ended[0]]}: has no frames")
        if len(ended) < len(self._streams) and not self._allow_trim:
            raise self._unequal_lengths(ended, next(name for name in self._streams if name not in ended), self.num_frames)

    def _unequal_lengths(self, ended: Sequence[str], longer: str, num_frames: int) -> InputError:
        found = f"{self._names[ended[0]]} (the {ended[0]}) ends after {num_frames} frames, but {self._names[longer]} does not"
        return InputError(found, hint=self._hint_on_lengths(ended, num_frames))

    def _hint_on_lengths(self, ended: Sequence[str], num_frames: int) -> str:
        if num_frames == 1 and "output" not in ended:
            return "leave the image out: the video alone is enough to check that it is steady"
        for stream in self._streams.values():
            if self._fps is None and isinstance(stream, FrameSource) and stream.has_variable_rate():
                return f"{stream.name} has a variable frame rate; `fps` {float(stream.frame_rate):.5g} aligns frames by time"
        return "`allow_trim` measures the common part"


def open_set(where: str | Path, *, allow_truncated: bool, as_stills: bool) -> tuple[list[FrameSource], bool]:
    """All images, videos and folders of frames at `where`, and whether they are stills, which do not follow each other in time.

    Args:
        as_stills: treat a folder of images as a set of stills rather than a clip.

    Raises:
        InputError: there is nothing readable.
    """
    places = without_copies(list_sources(where))
    clips = [open_source(place, allow_truncated=allow_truncated) for place in places]
    first = clips[0]
    if as_stills and places == [Path(where)] and isinstance(first, ImageSource) and Path(where).is_dir():
        return [open_source(file) for file in first.files], True
    return clips, False


def common_size(sizes: Mapping[str, tuple[int, ...]], height: int | None) -> tuple[int, int]:
    """(height, width) at which everything is measured: at most the height of any input and `height`, in the shape of the output.

    Args:
        sizes: (height, width) of the inputs, by role.

    Raises:
        InputError: the inputs differ in shape by more than two percent.
    """
    own_height, width = sizes["output"]
    for name, (other_height, other_width) in sizes.items():
        if abs(other_width * own_height / (other_height * width) - 1) > MAX_ASPECT_DIFFERENCE:
            raise InputError(
                f"the output is {width}x{own_height}, but the {name} is {other_width}x{other_height}; aspect ratios must match"
            )
    smallest = min(own_height, height or own_height, *(other[0] for other in sizes.values()))
    return quality.shrunk_size((own_height, width), smallest)


def as_tensor(pixels: np.ndarray, size: tuple[int, int] | None = None) -> Tensor:
    """uint8 [H,W,3] as float [1,3,H,W] in 0..1, reduced to `size` = (height, width) if given."""
    values = np.divide(pixels, 255, dtype=np.float32)
    if size is not None and size != pixels.shape[:2]:
        values = cv2.resize(values, size[::-1], interpolation=cv2.INTER_AREA)
    return torch.from_numpy(np.stack(cv2.split(values)))[None]


def pixels_of(stream: Iterable[Any]) -> Iterator[np.ndarray]:
    """Yield the uint8 [H,W,3] of each frame of an open input."""
    return (getattr(frame, "pixels", frame) for frame in stream)


def resampled(stream: Iterable[Any], fps: Fraction | None, assumed: Fraction = FOLDER_FRAME_RATE) -> Iterator[Any]:
    """The frames that a player shows at the times k / fps; all frames if `fps` is None.

    Args:
        assumed: frames per second of a stream without a frame rate.
    """
    return iter(stream) if fps is None else at_rate(stream, fps, assumed)


def _stated_rate(stream: Iterable[Any]) -> Fraction | None:
    return stream.frame_rate if has_clock(stream) else None


def _opened(name: str, where: FramesLike, allow_truncated: bool, arrays: ArrayFormat) -> Iterable[Any]:
    """Return the frames of the input that has the role `name`, as a source or as arrays of uint8 [H,W,3]."""
    if isinstance(where, str | Path):
        return open_source(where, kind="labels" if name == "labels" else "pictures", allow_truncated=allow_truncated)
    if isinstance(where, FrameSource):
        return where
    role = f"the {name}"
    if name == "labels":
        return arrays.open(where, role, are_labels=True)
    if isinstance(where, Sequence):
        where = list(where)
    if isinstance(where, Iterable) and not is_in_memory(where):
        return (arrays.frame(frame, role) for frame in where)
    if name == "source" and holds_ids(where):  # as a picture, each id is a shade of gray
        return arrays.pictures([ids.astype(np.uint8) for ids in arrays.label_maps(where, role)], role)
    return arrays.pictures(where, role)


def _check_frame_rates(streams: Mapping[str, Iterable[Any]]) -> None:
    """Animations are left out: their rates are rounded to milliseconds, and those of joined frames mean little."""
    rates = {name: float(stream.frame_rate) for name, stream in streams.items() if isinstance(stream, VideoSource)}
    for name, rate in rates.items():
        if abs(rate / next(iter(rates.values())) - 1) > MAX_FRAME_RATE_DIFFERENCE:
            listed = ", ".join(f"the {other} has {value:.5g}" for other, value in rates.items())
            raise InputError(
                f"frame rates differ: {listed} frames per second",
                hint=f"use `fps` {min(rates.values()):.5g} to bring all to one rate, or convert the {name} first",
            )


def _classes(stream: Iterable[Any], table: LabelTable) -> Iterator[np.ndarray]:
    """int64 [H,W] classes of label maps; -1 for pixels without a class."""
    for frame in stream:
        try:
            yield table.read(frame)
        except InputError as error:
            raise InputError(str(error), hint=f"use `labels` TABLE to say what the values of {frame.name} mean") from error
