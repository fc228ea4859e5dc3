"""What the functions for one image or clip return: an animation, or the plan of one."""

from __future__ import annotations

import bisect
import itertools
import logging
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np

from vidgen.animation import losses
from vidgen.animation.cinemagraph.motion import PhotoMotion
from vidgen.animation.images import size_text
from vidgen.media import film
from vidgen.media.arrays import UNIT_RANGE, ValueRange, to_tensor
from vidgen.media.color import SRGB, Color, NativeImage
from vidgen.media.encoding import Quality
from vidgen.media.planning import nearest_color
from vidgen.media.sinks import WITHOUT_ALPHA, is_folder, open_sink, suffix_of
from vidgen.system import progress

if TYPE_CHECKING:
    from torch import Tensor

    from vidgen.animation.budget import ScalePlan, TrainingPlan

log = logging.getLogger(__name__)


@dataclass(frozen=True)
class Timing:
    """How long each frame is shown, in units of `time_base` seconds."""

    time_base: Fraction
    durations: Sequence[int]

    @property
    def seconds(self) -> Fraction:
        return sum(self.durations) * self.time_base

    @property
    def mean_rate(self) -> Fraction:
        return (len(self.durations) / self.seconds).limit_denominator(1001)

    def sample(self, count: int) -> list[int]:
        """List the frames that are shown at so many evenly spaced moments."""
        ends = list(itertools.accumulate(self.durations))
        first = min(Fraction(ends[-1], count), Fraction(ends[0])) / 2  # away from where rounded frame times begin
        return [bisect.bisect_right(ends, first + Fraction(index * ends[-1], count)) for index in range(count)]


class NativeFrames:
    """Frames in a color that 8-bit sRGB cannot hold. Each is shown as that, and gets the rest back when it is written."""

    def __init__(self, color: Color, frames: Iterator[np.ndarray]) -> None:
        self.color, self._frames = color, frames
        self._latest: tuple[NativeImage, np.ndarray] | None = None

    def shown(self) -> Iterator[np.ndarray]:
        """Yield the frames as uint8 [H,W,3]."""
        for pixels in self._frames:
            image = NativeImage(pixels, self.color)
            self._latest = image, image.shown()
            yield self._latest[1].copy()

    def restored(self, frame: np.ndarray, color: Color) -> np.ndarray:
        """Return the latest frame, which may have been drawn on since, as native pixels of a color."""
        if self._latest is None or self._latest[1].shape != frame.shape:
            return NativeImage(frame, SRGB).converted(color)
        image, shown = self._latest
        return NativeImage(image.edited(shown, frame), self.color).converted(color)


@dataclass(frozen=True)
class Animation:
    """An animation that is generated frame by frame.

    Attributes:
        frames: uint8 [H,W,3] or [H,W,4] each; can be iterated once.
        frame_rate: frames per second.
        original: the source: the image, or the frames of the clip; uint8 [H,W,3] each, at one size.
        num_frames: how many there will be.
        motion: for the loop of a photo: its `regions`, `velocity`, `camera` and `description`; None for other methods.
        method: "loop", "fast", "singan" or "flow", if a clip is looped, learned or imitated; otherwise None.
        description: how a clip was looped or varied, or how much of a photo moves like a clip; None for other methods.
        regions: uint8 [H,W], not 0 where a photo moves like a clip, or where a masked clip moves; None for other methods.
        pixel_aspect: width of a pixel by its height.
        timing: of a loop whose frames differ in length; `frame_rate` is then their mean.
        native: the colors and bits of a loop that has more than 8-bit sRGB.
        estimate_depth: for the loop of a photo, returns its disparity, float32 [H,W] from 0 for far to 1 for near.
        unkept: what the source has and the frames lack, such as "transparency".
    """

    frames: Iterator[np.ndarray]
    frame_rate: Fraction
    original: Sequence[np.ndarray]
    num_frames: int | None = None
    motion: PhotoMotion | None = None
    method: str | None = None
    description: str | None = None
    regions: np.ndarray | None = None
    pixel_aspect: Fraction = Fraction(1)
    timing: Timing | None = None
    native: NativeFrames | None = None
    estimate_depth: Callable[[], np.ndarray] | None = None
    unkept: Sequence[str] = ()

    def __iter__(self) -> Iterator[np.ndarray]:
        return iter(self.frames)

    def to_tensor(self, layout: str = "TCHW", value_range: ValueRange = UNIT_RANGE) -> Tensor:
        """Generate all frames, and return them as one float32 tensor: [T,3,H,W] in 0..1 by default."""
        return to_tensor(self, layout, value_range)

    def save(self, path: str | Path, *, quality: Quality = "good", overwrite: bool = False, allow_loss: bool = False) -> Path:
        """Generate the frames and write them: .mp4 .webm .mkv .gif .apng .webp, or a folder of PNG files.

        Raises:
            InputError: the format could hold what is `unkept`, and the loss is not allowed.
            OutputError: the output exists or cannot be written.
        """
        if not allow_loss and suffix_of(path) not in WITHOUT_ALPHA:
            losses.refuse(self.unkept, "the source")
        with open_writer(self, path, quality=quality, overwrite=overwrite) as write:
            for frame in self.frames:
                write(frame)
        return Path(path)


@contextmanager
def open_writer(animation: Animation, path: str | Path, **options: Any) -> Iterator[Callable[[np.ndarray], None]]:
    """Provide a function that writes each frame of an animation with its time and color; `options` go to `open_sink`."""
    timing, native = animation.timing, animation.native
    own = SRGB if native is None else native.color
    suffix = film.EXR if own.is_float and is_folder(path) else suffix_of(path)
    color = nearest_color(own, suffix)
    if (color.is_srgb, color.bits) != (own.is_srgb, own.bits):
        log.warning("%s: colors are converted to %ssRGB, which is all that it holds", path, "8-bit " * (color.bits != own.bits))
    starts = itertools.accumulate(timing.durations, initial=0) if timing else itertools.count()
    durations = iter(timing.durations if timing else ())
    with open_sink(
        path,
        time_base=timing.time_base if timing else 1 / animation.frame_rate,
        frame_rate=animation.frame_rate,
        pixel_aspect=animation.pixel_aspect,
        color=color,
        frame_suffix=suffix,
        num_frames=animation.num_frames,
        **options,
    ) as sink:

        def write(frame: np.ndarray) -> None:
            pixels = np.ascontiguousarray(NativeImage(frame, SRGB).shown() if suffix in WITHOUT_ALPHA else frame)
            sink.write(pixels if native is None else native.restored(pixels, color), next(starts), next(durations, None))

        yield write


@dataclass(frozen=True)
class Plan:
    """A preview of the work.

    Attributes:
        method: as in the options.
        sizes: of the scales, coarsest first: (height, width), or (frames, height, width) of a clip.
        training: the training on an image that the method requires, or None.
        clip_scales: the scales that it trains on a clip.
    """

    method: str
    sizes: tuple[tuple[int, ...], ...]
    training: TrainingPlan | None = None
    clip_scales: tuple[ScalePlan, ...] = ()

    def report(self) -> dict[str, Any]:
        """The plan as plain data."""
        if trained := self.clip_scales if self.training is None else self.training.scales:
            duration = progress.duration(sum(scale.seconds for scale in trained))
            return {"method": self.method, "training": f"about {duration}", "scales": [scale.row() for scale in trained]}
        scales = [f"{size[0]} x {size_text(size[1:])}" if len(size) == 3 else size_text(size) for size in self.sizes]
        return {"method": self.method, "training": "none", "scales": ", ".join(scales)}
