"""Writes a clip that was made from another. It keeps what it can of its source, and warns of the rest.

Timing, sound, subtitles, timecode, tags, names and frame numbers are always kept. For depth, color and alpha, each command has its
own default, and the user's `keep` adds to that.
"""

from __future__ import annotations

import itertools
import logging
from collections.abc import Collection, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import numpy as np

from vidgen.media import exr, images, paths, sinks, tracks
from vidgen.media.color import RGB, SRGB, Color, NativeImage
from vidgen.media.sinks import ALPHA_HINT, ANIMATION_SUFFIXES, WITHOUT_ALPHA, FrameSink
from vidgen.media.sources import Frame, FrameSource
from vidgen.media.working import WHITE, WorkingSpace, loses_excess, resized, with_excess
from vidgen.system.keeping import ALPHA, COLOR, DEPTH, EVERYTHING
from vidgen.system.threads import BackgroundWriter

log = logging.getLogger(__name__)

_WITH_TRACKS = (".mp4", ".mov", ".mkv", ".webm")
_MARGIN_LEVELS = 10
"""Noise and ringing around black and white stay within so many levels of 255."""
_CLIPPED_SHARE = 0.01
"""Of the pixels of a video. In OpenEXR, even a small highlight counts."""
_EXR_HINT = "to keep them, write OpenEXR frames such as clean.%04d.exr"


@dataclass(frozen=True)
class Plan:
    """How a result is stored, and what to tell the user about it."""

    color: Color
    has_alpha: bool = False
    warnings: tuple[str, ...] = ()


def plan_result(own: Color, suffix: str, keep: Collection[str] | None) -> Plan:
    """Decide how to store a result. The encoder of a video may still have fewer bits, and says so itself.

    Args:
        own: the color that it would have if nothing were lost.
        suffix: of its files.
        keep: some of depth, color and alpha. None is for a result that can only be 8-bit sRGB.
    """
    if keep is None:
        return Plan(SRGB, warnings=() if own.is_plain else ("has only 8-bit sRGB, unlike its source",))
    if suffix == exr.SUFFIX:
        keep = EVERYTHING
    wanted = own if COLOR in keep else own.as_srgb()
    if DEPTH not in keep:
        wanted = replace(wanted, bits=SRGB.bits, is_float=False) if COLOR in keep else SRGB
    color = _nearest_color(wanted, suffix)

    warnings = []
    if color.is_srgb != wanted.is_srgb or color.bits != wanted.bits:
        depth = "8-bit " if color.bits != wanted.bits else ""
        warnings.append(f"colors are converted to {depth}sRGB; write a folder of frames to avoid this")
    losses = {
        DEPTH: wanted.bits < own.bits and f"has 8 bits per channel, the source {own.bits}",
        COLOR: wanted.is_srgb != own.is_srgb and "colors are converted to sRGB, and clipped outside it",
    }
    if lost := {name: text for name, text in losses.items() if text}:
        can_hold = suffix not in ANIMATION_SUFFIXES
        advice = f"add `keep` {','.join(lost)}" if can_hold else f"write a video or a folder, with `keep` {','.join(lost)}"
        warnings.append(f"{'; '.join(lost.values())}; to avoid this, {advice}")
    return Plan(color, own.has_alpha and ALPHA in keep and suffix not in WITHOUT_ALPHA, tuple(warnings))


def _nearest_color(color: Color, suffix: str) -> Color:
    """Return the nearest color that files with this suffix can state."""
    if suffix in ANIMATION_SUFFIXES:
        return SRGB
    is_stated = suffix == ".png" or (color.profile is None and suffix != exr.SUFFIX)
    return color if is_stated else color.as_srgb()


def check_keep(keep: Collection[str], out: str | Path) -> None:
    """Refuse to keep alpha in a format that has none, before any work is done.

    Raises:
        InputError: see `check_alpha`.
    """
    if ALPHA in keep:
        sinks.check_alpha(out)


def storable_color(own: Color, out: str | Path) -> Color:
    """Return the nearest color that an output can state, with a warning if it holds less."""
    plan = plan_result(own, sinks.suffix_of(out), (DEPTH, COLOR))
    for warning in plan.warnings:
        log.warning("%s: %s", paths.display(out), warning)
    return plan.color


class Result:
    """A clip that is made from another. Its methods `of_...` give the pixels for its sink, for one frame after the other.

    Args:
        keep: see `plan_result`.
        color: takes the place of the source's, as if that had been converted.
    """

    def __init__(self, source: FrameSource, out: str | Path, *, keep: Collection[str] | None, color: Color | None = None) -> None:
        self._source, self._out, self._suffix, self._keep = source, out, sinks.suffix_of(out), keep or ()
        self._own = source.color if color is None else color
        self.plan = plan_result(self._own, self._suffix, keep)
        self._originals: Iterator[Frame] | None = None
        self._warned: set[str] = set()

    @contextmanager
    def open(self, **options: Any) -> Iterator[FrameSink]:
        """Give the sink, and warn of what will be lost; `options` go to `open_sink`."""
        source = self._source
        for warning in self.plan.warnings:
            self._warn(warning)
        if lost := self._left_out():
            log.warning("%s: left out of %s: %s", source.name, paths.display(self._out), ", ".join(lost))
        taken_over = {"audio": source.audio, "origin": source.origin, "files": source.paths}
        pixels = {"color": self.plan.color, "has_alpha": self.plan.has_alpha}
        try:
            with sinks.sink_like(source, self._out, **taken_over, **pixels, **options) as sink:
                yield sink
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
        is_rounded = picture.dtype == np.uint8
        if is_rounded:
            self._warn_of_rounding()
        image = NativeImage(picture, SRGB if is_rounded else Color(bits=32))
        may_lose_highlights = self.plan.color.bits > 8 and self._source.color.is_float
        if not (self._own.has_alpha or may_lose_highlights):
            return self._stored(image)
        original = self._original(pts)
        if may_lose_highlights:
            self._check_excess(original, picture, highest)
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

    def of_edited(self, picture: np.ndarray, shown: Frame) -> np.ndarray:
        """Convert an edited copy of a frame that was read in 8-bit sRGB. Unchanged pixels keep their original values.

        Args:
            picture: uint8 [H,W,3], or [H,W,4] with an alpha of its own.
        """
        if self._own.is_plain and not self._own.has_alpha:
            return self.of_native(picture)
        if not np.array_equal(picture[..., :3], shown.pixels):
            self._warn_of_rounding()
        original, has_own_alpha = self._original(shown.pts), picture.shape[2] == 4
        opaque = replace(original, pixels=original.pixels[..., :3]) if self.plan.has_alpha and not has_own_alpha else original
        edited = NativeImage(opaque.edited(shown.pixels, picture), self._own)
        if has_own_alpha:
            return self._stored(edited)
        self._check_excess(opaque, edited.pixels)
        return self._stored(self._with_alpha(edited, original))

    def _original(self, pts: int) -> NativeImage:
        """Read the source up to the frame at this time."""
        self._originals = self._originals or iter(self._source.native())
        return NativeImage(next(frame for frame in self._originals if frame.pts >= pts).pixels, self._source.color)

    def _with_alpha(self, image: NativeImage, original: NativeImage) -> NativeImage:
        """Add the source's alpha if it is kept. Hidden pixels keep their colors, so that a premultiplied background stays black."""
        if original.alpha is None:
            return image
        if not self.plan.has_alpha:
            self._warn_of_alpha()
            return image
        before = resized(original.converted(image.color), (image.pixels.shape[0], image.pixels.shape[1]))
        alpha = before[..., 3:]
        return replace(image, pixels=np.dstack([np.where(alpha > 0, image.pixels, before[..., :3]), alpha]))

    def _stored(self, image: NativeImage) -> np.ndarray:
        """Bring a frame to the color and the channels of the plan."""
        stored = NativeImage(image.converted(self.plan.color), self.plan.color)
        self._check_range(image if image.color.is_srgb else stored)
        if self.plan.has_alpha:
            return stored.pixels if stored.alpha is not None else np.insert(stored.pixels, 3, 255, axis=2)
        if stored.alpha is None:
            return stored.pixels
        self._warn_of_alpha()
        return stored.on_white()

    def _check_range(self, image: NativeImage) -> None:
        """Warn if the file cannot hold the values of a frame. YCbCr video has some room above white."""
        color = self._own
        if color.bits == 8 or self._suffix == exr.SUFFIX or (color.matrix != RGB and self._suffix != ".png"):
            return
        least_share, samples = (0, image.pixels[..., :3]) if color.is_float else (_CLIPPED_SHARE, image.pixels[::4, ::4, 1])
        if np.mean(samples > 255 + _MARGIN_LEVELS) > least_share:
            self._warn("highlights above white are clipped" + f"; {_EXR_HINT}" * color.is_srgb)
        if color.is_float and samples.min() < -_MARGIN_LEVELS:
            self._warn(f"negative values are clipped; {_EXR_HINT}")

    def _check_excess(self, original: NativeImage, result: np.ndarray, highest: float = WHITE) -> None:
        warning = "where the picture changes, highlights above white and colors outside sRGB are clipped"
        if not self._own.is_plain and warning not in self._warned and loses_excess(original, result, highest):
            self._warn(warning)

    def _warn_of_rounding(self) -> None:
        """Say that a deep file gets pixels that were made with 8 bits, since smooth gradients may then show bands."""
        if self.plan.color.bits > 8:
            self._warn(f"new and changed pixels have only the precision of 8 bits, the source {self._own.bits}")

    def _warn_of_alpha(self) -> None:
        steps = [] if ALPHA in self._keep else ["add `keep` alpha"]
        steps += [ALPHA_HINT] if self._suffix in WITHOUT_ALPHA else []
        self._warn(f"transparent parts are shown on white; to keep them, {', and '.join(steps)}")

    def _warn(self, warning: str) -> None:
        if warning not in self._warned:
            self._warned.add(warning)
            log.warning("%s: %s", paths.display(self._out), warning)

    def _left_out(self) -> list[str]:
        """List what the source holds besides its pixels, and the result does not."""
        source = self._source
        if source.origin is not None:
            return tracks.left_out(source.origin, has_tracks=self._suffix in _WITH_TRACKS)
        for first in source.paths[:1]:
            if first.suffix.lower() == exr.SUFFIX:
                return exr.left_out(first, keeps_header=self._suffix == exr.SUFFIX)
            if images.is_image(first) or images.is_dpx_or_exr(first):
                return images.left_out(first)
        return []


def write_like(source: FrameSource, frames: Iterable[Frame], out: str | Path, **options: Any) -> None:
    """Write frames in 8-bit sRGB with the timing, tracks, tags and names of a clip; `options` go to `open_sink`."""
    Result(source, out, keep=None, color=SRGB).write(frames, **options)


def write_native(source: FrameSource, frames: Iterable[Frame], out: str | Path, *, has_alpha: bool = False, **options: Any) -> None:
    """Write frames in the color and depth of a clip, as those of `source.native()`.

    Args:
        has_alpha: whether any of the frames is transparent.
    """
    result = Result(source, out, keep=EVERYTHING, color=replace(source.color, has_alpha=has_alpha))
    result.write((replace(frame, pixels=result.of_native(frame.pixels)) for frame in frames), **options)


def write_edited(
    source: FrameSource, pictures: Iterable[np.ndarray], out: str | Path, *, keep: Collection[str] = (), **options: Any
) -> None:
    """Write edited copies of the frames of a clip in its color and depth; see `Result.of_edited`.

    Raises:
        InputError: the pictures have alpha, but the format does not.
    """
    rest, color = iter(pictures), source.color
    first = list(itertools.islice(rest, 1))
    if any(picture.shape[2] == 4 for picture in first):
        sinks.check_alpha(out)
        keep, color = (ALPHA,), replace(color, has_alpha=True)
    result = Result(source, out, keep=(DEPTH, COLOR, *keep), color=color)
    pairs = zip(itertools.chain(first, rest), source, strict=False)
    result.write((replace(shown, pixels=result.of_edited(picture, shown)) for picture, shown in pairs), **options)
