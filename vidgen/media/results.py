"""Writes a clip that was made from another, with all that its plan keeps of the source; see `vidgen.media.planning`."""

import itertools
import logging
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np

from vidgen.media import film, images, paths, sinks
from vidgen.media.color import SRGB, Color, NativeImage
from vidgen.media.encoding import Quality
from vidgen.media.planning import Request, plan_result
from vidgen.media.sinks import FrameSink
from vidgen.media.sources import Frame, FrameSource
from vidgen.media.working import WHITE, WorkingSpace, loses_excess, resized, with_excess, with_highlights
from vidgen.system.threads import BackgroundWriter

log = logging.getLogger(__name__)


class Result:
    """A clip that is made from another. Its methods `of_...` give the pixels for its sink, for one frame after the other.

    Raises:
        InputError: see `plan_result`.
    """

    def __init__(self, source: FrameSource, out: str | Path, request: Request, *, is_before_work: bool = True) -> None:
        self._source, self._out, self._quality = source, out, request.quality
        self.plan = plan_result(source, out, request, is_before_work=is_before_work)
        has_alpha = self.plan.has_alpha or (request.is_footage and request.layer is None and source.is_transparent())
        self._own = replace(request.color or source.color, has_alpha=has_alpha)
        self._originals: Iterator[Frame] | None = None
        self._said: set[str] = set()

    @contextmanager
    def open(self, **options: Any) -> Iterator[FrameSink]:
        """Give the sink, and say what is left out; `options` go to `open_sink`."""
        source, plan = self._source, self.plan
        if plan.losses:
            self._say(logging.WARNING, f"leaves out the source's {', '.join(plan.losses)}")
        keeps_grid = plan.suffix in (".png", *film.TIFF) and not source.has_clock and all(map(images.is_image, source.paths[:1]))
        if plan.inheritance.layer is not None:
            options["kind"] = "numbers"
        elif source.pixel_aspect != 1 and plan.suffix not in sinks.WITH_PIXEL_ASPECT and not keeps_grid:
            self._say(logging.INFO, f"is resampled to square pixels, since viewers of {plan.suffix} expect them")
        taken_over = {"audio": source.audio, "origin": source.origin, "files": source.paths, "resamples_stills": not keeps_grid}
        pixels = {"color": plan.color, "has_alpha": plan.has_alpha, "quality": self._quality, "frame_suffix": plan.suffix}
        metadata = {"presentation": plan.presentation, "inheritance": plan.inheritance, "tags": plan.tags}
        try:
            with sinks.sink_like(source, self._out, **taken_over, **pixels, **metadata, **options) as sink:
                yield sink
                source.check_version()  # its tracks and headers were read last
        finally:
            self._originals = None  # closes the source

    def write(self, frames: Iterable[Frame], **options: Any) -> None:
        """Write frames whose pixels are ready for the sink, in a thread of its own."""
        with self.open(**options) as sink, BackgroundWriter(lambda one: sink.write(one.pixels, one.pts, one.duration)) as writer:
            for frame in frames:
                writer.put(frame)

    def of_native(self, pixels: np.ndarray) -> np.ndarray:
        """Convert a frame in the source's color and depth, with or without alpha."""
        return self._stored(NativeImage(pixels, self._own))

    def of_drawn(self, picture: np.ndarray, pts: int, highest: float = WHITE) -> np.ndarray:
        """Convert a frame that was drawn anew, [H,W,3] in sRGB. It may get the alpha of the source's frame at this time.

        Args:
            highest: see `WorkingSpace.highest_input`.
        """
        image = NativeImage(picture, SRGB if picture.dtype == np.uint8 else Color(bits=32))
        has_highlights = self.plan.color.bits > 8 and self._source.color.is_float
        if not (self.plan.has_alpha or has_highlights):
            return self._stored(image)
        original = self._original(pts)
        if has_highlights:
            image = NativeImage(with_highlights(picture, original.pixels), Color(bits=32))
            self._check_excess(original, image.pixels, highest)
        return self._stored(self._with_alpha(image, original))

    def of_changed(self, picture: np.ndarray, pts: int, space: WorkingSpace) -> np.ndarray:
        """Convert a frame that a network has changed, [H,W,3] in sRGB. It gets what the network could not see of the source."""
        if self._own.is_plain or space.result_color is not None:
            return self.of_drawn(picture, pts, space.highest_input)
        original = self._original(pts)
        opaque = replace(original, pixels=original.pixels[..., :3] if self.plan.has_alpha else original.on_white())
        pixels = with_excess(picture, opaque, space.highest_input)
        self._check_excess(opaque, pixels, space.highest_input)
        return self._stored(self._with_alpha(NativeImage(pixels, self._own), original))

    def of_edited(self, picture: np.ndarray, shown: Frame, *, is_repainted: bool = False) -> np.ndarray:
        """Convert an edited copy of a frame that was read in 8-bit sRGB. Unchanged pixels keep their original values.

        Args:
            picture: uint8 [H,W,3], or [H,W,4] with an alpha of its own.
            is_repainted: whether changed pixels show the same things in another style, which keep their highlights.
        """
        if self._own.is_plain and not self._own.has_alpha:
            return self.of_native(picture)
        original, has_own_alpha = self._original(shown.pts), picture.shape[2] == 4
        opaque = replace(original, pixels=original.pixels[..., :3]) if self.plan.has_alpha and not has_own_alpha else original
        edited = NativeImage(opaque.edited(shown.pixels, picture), self._own)
        if has_own_alpha:
            return self._stored(edited)
        if is_repainted and self._own.is_float:
            edited = replace(edited, pixels=with_highlights(edited.pixels, opaque.pixels))
        self._check_excess(opaque, edited.pixels)
        return self._stored(self._with_alpha(edited, original))

    def _original(self, pts: int) -> NativeImage:
        """Read the source up to the frame at this time."""
        self._originals = self._originals or iter(self._source.native())
        return NativeImage(next(frame for frame in self._originals if frame.pts >= pts).pixels, self._source.color)

    def _with_alpha(self, image: NativeImage, original: NativeImage) -> NativeImage:
        """Add the source's alpha if it is kept. Hidden pixels keep their colors, so that a premultiplied background stays black."""
        if original.alpha is None or not self.plan.has_alpha:
            return image
        before = resized(original.converted(image.color), (image.pixels.shape[0], image.pixels.shape[1]))
        alpha = before[..., 3:]
        return replace(image, pixels=np.dstack([np.where(alpha > 0, image.pixels, before[..., :3]), alpha]))

    def _stored(self, image: NativeImage) -> np.ndarray:
        """Bring a frame to the color and the channels of the plan."""
        stored = NativeImage(image.converted(self.plan.color), self.plan.color)
        if self.plan.has_alpha:
            return stored.pixels if stored.alpha is not None else np.insert(stored.pixels, 3, 255, axis=2)
        return stored.on_white()

    def _check_excess(self, original: NativeImage, result: np.ndarray, highest: float = WHITE) -> None:
        """Whether a lamp was painted out on purpose, only the user can tell."""
        text = "where the picture changes, highlights above white and colors outside sRGB are gone"
        if not self._own.is_plain and text not in self._said and loses_excess(original, result, highest):
            self._say(logging.WARNING, text)

    def _say(self, level: int, text: str) -> None:
        if text not in self._said:
            self._said.add(text)
            log.log(level, "%s: %s", paths.display(self._out), text)


def write_like(source: FrameSource, frames: Iterable[Frame], out: str | Path, *, quality: Quality = "good", **options: Any) -> None:
    """Write frames in 8-bit sRGB with the timing, tracks, tags and names of a clip; `options` go to `open_sink`."""
    Result(source, out, Request(quality=quality, color=SRGB, is_footage=False)).write(frames, **options)


def write_native(
    source: FrameSource, frames: Iterable[Frame], out: str | Path, request: Request | None = None, **options: Any
) -> None:
    """Write frames in the color and depth of a clip, as those of `source.native()`."""
    result = Result(source, out, request or Request(), is_before_work=False)
    result.write((replace(frame, pixels=result.of_native(frame.pixels)) for frame in frames), **options)


def write_edited(
    source: FrameSource,
    pictures: Iterable[np.ndarray],
    out: str | Path,
    request: Request | None = None,
    *,
    is_repainted: bool = False,
    **options: Any,
) -> None:
    """Write edited copies of the frames of a clip in its color and depth; see `Result.of_edited`.

    Raises:
        InputError: see `plan_result`.
    """
    rest = iter(pictures)
    first = list(itertools.islice(rest, 1))
    result = Result(source, out, replace(request or Request(), adds_alpha=any(picture.shape[2] == 4 for picture in first)))
    pairs = zip(itertools.chain(first, rest), source, strict=False)
    frames = (replace(shown, pixels=result.of_edited(picture, shown, is_repainted=is_repainted)) for picture, shown in pairs)
    result.write(frames, **options)
