"""What can take the place of a clip's background: a blur of it, a color, an image or another clip."""

import functools
import os
from collections.abc import Callable
from fractions import Fraction

import numpy as np

from vidgen.errors import ConfigError
from vidgen.media import images, paths
from vidgen.media.frames import FrameSource, files_read, open_source
from vidgen.media.imaging.conditions import resize_image
from vidgen.models.scene.store import Cursor

BLUR = "blur"
_ROUNDING_SECONDS = Fraction(1, 1000)
"""Matroska rounds times to this, which must not repeat a frame."""


def open_backdrop(text: str, clip: FrameSource) -> Callable[[int], np.ndarray] | None:
    """The new background of each frame of a clip, uint8 [H,W,3]; None for `blur`.

    An image or a clip is cropped in its middle to fill the frame. A clip plays at its own speed, and repeats if it is shorter.

    Raises:
        ConfigError: the text is neither `blur`, nor a color, nor a file.
        InputError: the file cannot be read.
    """
    if text.lower() == BLUR:
        return None
    if (color := images.parse_color(text)) is not None:
        plain = np.full((*clip.size, 3), color, np.uint8)
        return lambda _: plain
    if not any(map(os.path.lexists, files_read(text))):
        raise ConfigError(f"`background` {paths.display(text)}: no such file; expected blur, a color such as #00b140, or a file")
    source = open_source(text, frame_rate=clip.frame_rate)
    count = source.count()
    cursor = Cursor(source)
    fitted = functools.lru_cache(1)(lambda index: _filling(cursor(index).pixels, clip.size))
    if count == 1:
        return lambda _: fitted(0)
    loop_seconds = _duration_seconds(source)
    clip_cursor = Cursor(clip)
    first_pts = clip_cursor(0).pts

    def backdrop(index: int) -> np.ndarray:
        seconds = (clip_cursor(index).pts - first_pts) * clip.time_base + _ROUNDING_SECONDS
        return fitted(min(source.index_at(seconds % loop_seconds), count - 1))

    return backdrop


def _duration_seconds(source: FrameSource) -> Fraction:
    """Measure a clip to the end of its last frame, which a GIF may hold for long."""
    first, last = (source.read(index, index + 1)[0] for index in (0, source.count() - 1))
    held = last.duration * source.time_base if last.duration else 1 / source.frame_rate
    return (last.pts - first.pts) * source.time_base + held


def _filling(image: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    scale = min(own / wanted for own, wanted in zip(image.shape[:2], size, strict=True))
    height, width = (max(1, round(scale * side)) for side in size)
    top = (image.shape[0] - height) // 2
    left = (image.shape[1] - width) // 2
    return resize_image(image[top : top + height, left : left + width], size)
