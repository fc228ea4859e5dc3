"""The masks of a clip as other programs write them: label maps, a matte in any codec, a cut-out, or one mask for all frames."""

import logging
from dataclasses import replace
from pathlib import Path

import numpy as np

from vidgen.errors import InputError, LossyLabelsError
from vidgen.media import masks
from vidgen.media.frames import FrameSource, MappedSource, open_source
from vidgen.media.imaging.masks import grown
from vidgen.media.sources import ArraySource

log = logging.getLogger(__name__)

MARKED = 255
"""The id of the white or opaque part of a matte. The rest is 0."""
_NOISE_LEVELS = 12
"""By how much compression changes a flat black."""
_WHITE_LEVELS = 224
_EDGE_SIDES = 0.01
"""Half the width of a soft edge, as a share of the frame's shorter side."""
_MAX_GRAY_SHARE = 0.2
"""Of the white pixels. A matte has no more than this in areas of gray or color, as in a veil or in motion blur."""


def open_masks(where: str | Path, clip: FrameSource) -> FrameSource:
    """The masks of a clip as label maps. One image is applied to all of its frames.

    Raises:
        InputError: they cannot be read, or are in a lossy format and not black and white.
    """
    try:
        maps = open_source(where, kind="labels", frame_rate=clip.frame_rate)
        first = maps.read(0, 1)[0].pixels
    except InputError as refusal:
        maps = _as_matte(where, clip, refusal)
    else:
        if first.ndim == 3:
            maps = _in_color(where, clip, maps, first)
    if maps.single and clip.count() > 1:
        log.info(
            "%s: this mask is applied to all %d frames; to track the masked object, use 'vidgen label'", maps.name, clip.count()
        )
        (frame,) = maps
        return ArraySource([replace(frame, pts=index) for index in range(clip.count())], name=maps.name, frame_rate=maps.frame_rate)
    return maps


def _as_matte(where: str | Path, clip: FrameSource, refusal: InputError) -> FrameSource:
    """What cannot be label maps, if it is a matte or a cut-out."""
    try:
        pictures = open_source(where, frame_rate=clip.frame_rate)
        has_alpha = _has_alpha(pictures)
    except InputError:
        raise refusal from None
    if has_alpha and pictures.single and pictures.size == clip.size:
        return _single(masks.read_mask(pictures.paths[0], clip.read(0, 1)[0].pixels), pictures)
    if has_alpha:
        return _Matte(pictures.native())
    if not isinstance(refusal, LossyLabelsError):
        raise refusal
    if not _is_black_and_white(pictures):
        raise LossyLabelsError(f"{refusal}, unless it is a matte in black and white", hint=refusal.hint)
    return _Matte(pictures)


def _in_color(where: str | Path, clip: FrameSource, maps: FrameSource, first: np.ndarray) -> FrameSource:
    """Lossless frames in color are label maps, unless they are a cut-out, or the clip's frame with paint on it."""
    if maps.frame_names is None:  # images with alpha have been refused
        pictures = open_source(where)
        return _Matte(pictures.native()) if _has_alpha(pictures) else maps
    if maps.single and maps.size == clip.size:
        paint = masks.painted_over(first, clip.read(0, 1)[0].pixels)
        return maps if paint is None or not paint.any() else _single(paint, maps)
    return maps


def _has_alpha(pictures: FrameSource) -> bool:
    pixels = pictures.native().read(0, 1)[0].pixels
    return pixels.shape[2] == 4 and bool(pixels[..., 3].min() < MARKED / 2)


def _is_black_and_white(pictures: FrameSource) -> bool:
    """Whether something is white, and all that is neither that nor the darkest level lies along edges."""
    num_white = num_gray = 0
    for frame in pictures:
        darkest, brightest = frame.pixels.min(axis=2), frame.pixels.max(axis=2)
        is_white = darkest >= _WHITE_LEVELS
        is_black = brightest <= min(int(brightest.min()), MARKED - _WHITE_LEVELS) + _NOISE_LEVELS
        num_white += int(is_white.sum())
        num_gray += int(grown(~is_white & ~is_black, -max(1, _EDGE_SIDES * min(pictures.size))).sum())
    return num_gray < _MAX_GRAY_SHARE * num_white


def _single(mask: np.ndarray, like: FrameSource) -> FrameSource:
    source = ArraySource([mask * np.uint8(MARKED)], name=like.name, frame_rate=like.frame_rate)
    source.single = True
    return source


class _Matte(MappedSource):
    """Marks what is more than half opaque, or without alpha, more than half white."""

    def change(self, pixels: np.ndarray) -> np.ndarray:
        levels = pixels[..., 3] if pixels.shape[2] == 4 else pixels[..., 1]
        return (levels > MARKED / 2) * np.uint8(MARKED)
