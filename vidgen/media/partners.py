"""Sources that are read side by side, such as frames and their label maps: their checks, and their common time, shape and color."""

import math
from collections.abc import Mapping, Sequence
from fractions import Fraction
from pathlib import Path
from typing import cast

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.media import images, label_arrays, paths
from vidgen.media.clock import SAME_RATE, RetimedSource, constant_rates, need_pairing_by_time
from vidgen.media.color import BT601, BT709
from vidgen.media.frames import FrameSource, ImageSource, MappedSource, VideoSource
from vidgen.media.numbering import check_same_numbers

ONE_SIZE = "matching frames must have equal sizes"
_SAME_SHAPE = 0.03
"""BT.601 counts 704 of 720 columns, and other programs all of them."""
_THUMBNAIL, _LATER_FRAME = (64, 64), 12
_SAME_DECIBELS = 54
"""From this PSNR on, a frame has too little color to tell two matrices apart."""
_CLEARLY_LESS = 0.5
_MIN_PANEL_RATIO = 1.95
"""Maps that are so much wider or higher than the shape of their footage show more than themselves."""


def check_partners(sources: Sequence[FrameSource]) -> None:
    """Check that sources match, as far as possible without counting or decoding frames.

    Raises:
        InputError: sizes or numbers of frames differ.
    """
    first = sources[0]
    check_numbers(sources)
    for other in sources[1:]:
        if other.size != first.size:
            turned = rotation_hint([*other.paths[:1], *first.paths[:1]], other.size, first.size)
            raise InputError(
                f"{other.name}: is {describe_size(other.size)}, but {first.name} is {describe_size(first.size)}; {ONE_SIZE}",
                hint=turned,
            )


def with_one_matrix[Clip](clips: Mapping[str, Clip]) -> dict[str, Clip]:
    """Read all videos that state no color matrix with the same one.

    That is the matrix of the largest, since scaling a video does not change it. But FFmpeg takes frames from such a video with
    BT.601 at any size, and makes one from frames so. If a partner of known color is clearly the other reading, that one is right.
    """
    untagged = {name: clip for name, clip in clips.items() if isinstance(clip, VideoSource) and clip.color.is_matrix_guessed}
    if not untagged:
        return dict(clips)
    largest = max(untagged.values(), key=lambda clip: clip.size[0] * clip.size[1])
    known = [clip for name, clip in clips.items() if name not in untagged and isinstance(clip, ImageSource | VideoSource)]
    matrix = _fitting_matrix(largest, [clip for clip in known if clip.kind == "pictures"])
    return {name: cast("Clip", untagged[name].with_matrix(matrix)) if name in untagged else clip for name, clip in clips.items()}


def _fitting_matrix(video: VideoSource, partners: Sequence[FrameSource]) -> int:
    usual, other = video.color.matrix, BT601 if video.color.matrix == BT709 else BT709
    for index in (0, _LATER_FRAME) if partners else ():  # a clip may begin with black
        try:
            as_usual, as_other, *known = (_thumbnail(clip, index) for clip in (video, video.with_matrix(other), *partners))
        except InputError:  # reading will tell of it
            break
        if cv2.PSNR(as_usual, as_other) < _SAME_DECIBELS:
            errors = [min(cv2.norm(reading, each, cv2.NORM_L2SQR) for each in known) for reading in (as_usual, as_other)]
            return other if errors[1] < _CLEARLY_LESS * errors[0] else usual
    return usual


def _thumbnail(clip: FrameSource, index: int) -> np.ndarray:
    frame = next(clip.between(0, 1)) if index == 0 else clip.read(index, index + 1)[0]
    return cv2.resize(frame.pixels, _THUMBNAIL, interpolation=cv2.INTER_AREA)


def in_step(clips: Sequence[FrameSource]) -> list[FrameSource]:
    """Pair equally long videos by time if their rates differ or vary, at the lowest rate. Any others stay as they are."""
    if not all(clip.has_clock for clip in clips) or not need_pairing_by_time(clips):
        return list(clips)
    fps = min(constant_rates(clips))
    counts = [RetimedSource(clip, fps).count() for clip in clips]
    return list(clips) if max(counts) - min(counts) > 1 else [RetimedSource(clip, fps, min(counts)) for clip in clips]


def paired(maps: FrameSource, other: FrameSource, role: str) -> FrameSource:
    """Return the frames of their footage or truth that some maps belong to: one for each, by time, or by the numbers of files.

    They may have another size.

    Raises:
        InputError: the two differ in length, in the numbers of their files, or in orientation.
    """
    _check_shapes(maps, other, role)
    counts, rates = (maps.count(), other.count()), (maps.frame_rate, other.frame_rate)
    is_by_time = need_pairing_by_time([maps, other]) and rates[0] <= rates[1] and not maps.has_variable_rate()
    most_spare = math.inf if maps.damage else 1
    if (is_by_time or maps.damage) and 0 <= RetimedSource(other, rates[0]).count() - counts[0] <= most_spare:
        return RetimedSource(other, rates[0], counts[0])
    if counts[0] < counts[1] and isinstance(other, ImageSource) and (chosen := _by_numbers(maps, other)):
        return chosen
    wholes = {clip.num_before + clip.count() + clip.num_after for clip in (maps, other)}
    if maps.has_clock and other.has_clock and abs(rates[0] / rates[1] - 1) > SAME_RATE and len({*counts}) + len(wholes) > 2:
        lengths = [f"{count} frames at {float(rate):.4g} fps" for count, rate in zip(counts, rates, strict=True)]
        hint = "cut both by time, as in NAME[0s:2s]" if rates[0] < rates[1] else f"give the {role} at the rate of the maps"
        raise InputError(f"{maps.name}: has {lengths[0]}, but the {role} {other.name} has {lengths[1]}", hint=hint)
    if counts[0] != counts[1]:
        lacking = f"{abs(counts[0] - counts[1])} {'maps' if counts[0] < counts[1] else f'frames of the {role}'} are missing"
        hint = f"if they belong to the first frames, cut both to those, as in NAME[:{min(counts)}]"
        if not maps.has_clock and other.has_clock and (stride := round(counts[1] / counts[0])) > 1:
            hint += f"; if they are spread over the clip, give their rate, as in `fps` {float(rates[1] / stride):.5g}"
        raise InputError(
            f"{maps.name}: has {counts[0]} maps, but the {role} {other.name} has {counts[1]} frames; {lacking}", hint=hint
        )
    if len(maps.paths) == len(other.paths) > 1:
        check_numbers([maps, other])
    return other


def _by_numbers(maps: FrameSource, other: ImageSource) -> FrameSource | None:
    """Choose the files with the numbers of maps that skip some, as when every fifth frame is labeled."""
    numbers, files = paths.frame_numbers(maps.paths), dict(zip(paths.frame_numbers(other.paths) or (), other.paths, strict=False))
    if not numbers or numbers[-1] - numbers[0] < len(numbers) or not files.keys() >= {*numbers}:
        return None
    return ImageSource(other.name, [files[number] for number in numbers], other.kind, paths.Cut(), maps.frame_rate, other.layer)


def _check_shapes(maps: FrameSource, other: FrameSource, role: str) -> None:
    if maps.count() != other.count() == maps.size[1] and any(map(label_arrays.is_array, maps.paths)):
        raise InputError(f"{maps.name}: seems to be [H,W,T]; expected [T,H,W]", hint="save it with the frames as its first axis")
    height, width = maps.size
    sizes = f"{maps.name}: is {describe_size(maps.size)}, but the {role} {other.name} is {describe_size(other.size)}"
    ratios = [width * size[0] / (height * size[1]) for size in (other.size, other.displayed_size)]
    is_turned = (height - width) * (other.size[0] - other.size[1]) < 0
    is_panel = height != width and all(max(ratio, 1 / ratio) >= _MIN_PANEL_RATIO for ratio in ratios)
    if is_panel and (not is_turned or height == other.size[0] or width == other.size[1]):
        hint = "save the maps alone, without the footage beside them"
        raise InputError(f"{sizes}; it seems to show several pictures side by side", hint=hint)
    if is_turned:
        raise InputError(f"{sizes}; one of them is turned", hint="save the maps upright")


class ResampledSource(MappedSource):
    """Pictures on another grid of pixels, in the same displayed shape."""

    def __init__(self, whole: FrameSource, size: tuple[int, int], pixel_aspect: Fraction = Fraction(1)) -> None:
        super().__init__(whole, size)
        self.pixel_aspect = pixel_aspect

    def change(self, pixels: np.ndarray) -> np.ndarray:
        return cv2.resize(pixels, self.size[::-1], interpolation=cv2.INTER_LANCZOS4)


def on_grid_of(clip: FrameSource, partner: FrameSource, factor: int = 1) -> FrameSource:
    """Resample pictures to `factor` times the size of a partner, if they differ from that only by the shape of their pixels."""
    size = factor * partner.size[0], factor * partner.size[1]
    (height, width), (other_height, other_width) = clip.displayed_size, partner.displayed_size
    looks_alike = abs(width * other_height / (height * other_width) - 1) <= _SAME_SHAPE
    is_one_side_equal = (clip.size[0] == size[0]) != (clip.size[1] == size[1])
    is_resampled = clip.pixel_aspect != partner.pixel_aspect and looks_alike and is_one_side_equal
    return ResampledSource(clip, size, partner.pixel_aspect) if is_resampled else clip


def with_square_pixels(clips: Mapping[str, FrameSource]) -> dict[str, FrameSource]:
    """Bring clips to their displayed shapes. Images that cannot state one have that of a video with the same size."""
    stated = {clip.size: clip.displayed_size for clip in clips.values() if clip.pixel_aspect != 1}
    sizes = {name: clip.displayed_size if clip.has_clock else stated.get(clip.size, clip.size) for name, clip in clips.items()}
    return {name: clip if sizes[name] == clip.size else ResampledSource(clip, sizes[name]) for name, clip in clips.items()}


def rotation_hint(files: Sequence[Path], size: Sequence[int], other: Sequence[int]) -> str | None:
    """A hint if sizes differ because only one image has an EXIF rotation."""
    file = next((file for file in files if images.is_image(file) and images.is_turned(file)), None)
    if file is None or (size[0], size[1]) != (other[1], other[0]):
        return None
    return f"{paths.display(file)} has an EXIF rotation; rotate its partners as well, or save it without EXIF data"


def check_numbers(sources: Sequence[FrameSource]) -> None:
    """Check that the numbers of frame files match, including gaps. Those of a renumbered sequence get a warning.

    Raises:
        InputError: a numbered file has no partner.
    """
    for other in sources[1:]:
        check_same_numbers(sources[0].name, sources[0].paths, other.name, other.paths)


def describe_size(shape: Sequence[int]) -> str:
    """Write a (height, width) as people do: 640x480."""
    return f"{shape[1]}x{shape[0]}"
