"""Footage as the networks that change it see it, and the way back to its own color.

    native pixels ─► sRGB, unrounded ─► WorkingSpace.encode ─► network ─► WorkingSpace.decode ─► with_excess ─► native pixels

A network takes levels from 0 to 255. The excess is what these cannot hold: colors outside sRGB, and values below black or above
white. It bypasses the network.
"""

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from typing import Any

import cv2
import numpy as np
import pydantic

from vidgen.media.color import Color, NativeImage, to_uint8
from vidgen.media.sources import FrameSource, MappedSource

WHITE = 255.0
_KNEE, _SOFTNESS = 127.5, 34.0
"""In levels. Highlights are compressed from middle gray on, about as in ACEScct."""
_PEAK = _KNEE + _SOFTNESS * float(np.expm1((WHITE - _KNEE) / _SOFTNESS))
"""The highest level that is compressed to 255: about 68 times the light of white."""
_CHANGE_PIXELS = 1.5
"""The blur over which a network's change is measured."""
_NOISE_CHANGES = 3.0
"""An excess below so many times the network's change is taken for noise."""
_NOTABLE_EXCESS, _NOTABLE_SHARE = 8.0, 1e-3
"""A loss counts from so many levels, in this share of the pixels."""
_LIT_LEVELS = (128.0, 208.0)
"""Between these, a highlight of the source returns to a pixel that was drawn anew."""
_BLOCK_PIXELS, _SHADOW = 4, 64.0
"""It is looked for in the means of such blocks, if they are brighter than this level. Noise below black is no loss."""


@dataclass(frozen=True)
class WorkingSpace:
    """What a model has learned about the colors of its inputs and results. The default is that of 8-bit footage.

    Attributes:
        is_log_input, is_log_result: whether the network has highlights above white, on a logarithmic scale, on this side.
        result_color: that of its targets, if it has learned a conversion such as HLG to BT.709. Otherwise None.
    """

    is_log_input: bool = False
    is_log_result: bool = False
    result_color: Color | None = None

    @staticmethod
    def of_pairs(colors: Sequence[tuple[Color, Color]]) -> WorkingSpace:
        """Choose it for the colors of the inputs and targets of some clips."""
        inputs, targets = zip(*colors, strict=True)
        target = targets[0]
        converts = all(not given.looks_like(wanted) and wanted.looks_like(target) for given, wanted in colors)
        return WorkingSpace(
            is_log_input=any(color.is_float for color in inputs),
            is_log_result=any(color.is_float for color in targets),
            result_color=replace(target, has_alpha=False, is_matrix_guessed=False) if converts and target.profile is None else None,
        )

    @property
    def highest_input(self) -> float:
        """The level in sRGB above which the network sees no difference."""
        return _PEAK if self.is_log_input else WHITE

    def encode(self, pixels: np.ndarray) -> np.ndarray:
        """Bring an input in sRGB to the network's levels."""
        return to_levels(pixels, is_log=self.is_log_input)

    def decode(self, levels: np.ndarray) -> np.ndarray:
        """Bring the network's result, float32, to sRGB."""
        if not self.is_log_result:
            return levels
        return np.minimum(levels, _KNEE) + _SOFTNESS * np.expm1((levels.clip(_KNEE, WHITE) - _KNEE) / _SOFTNESS)

    def to_dict(self) -> dict[str, Any]:
        """Return it as JSON values."""
        return asdict(self, dict_factory=lambda items: {name: value for name, value in items if name != "is_matrix_guessed"})

    @staticmethod
    def from_dict(values: Mapping[str, Any]) -> WorkingSpace:
        """The inverse of `to_dict`.

        Raises:
            ValueError: a value is unknown or has another type.
        """
        space = pydantic.TypeAdapter(WorkingSpace).validate_python(values)
        if space.result_color is not None and not space.result_color.is_writable:
            raise ValueError(f"no video has the color {space.result_color}")
        return space


def to_levels(pixels: np.ndarray, *, is_log: bool) -> np.ndarray:
    """Bring pixels in sRGB into 0..255, by compressing their highlights or else by clipping them."""
    if not is_log:
        return pixels if pixels.dtype == np.uint8 else pixels.clip(0, WHITE)
    held = pixels.astype(np.float32).clip(0, _PEAK)
    return np.minimum(held, _KNEE) + _SOFTNESS * np.log1p((held - _KNEE).clip(0) / _SOFTNESS)


class WorkingSource(MappedSource):
    """A clip in sRGB with all of its levels, float32 [H,W,3]. They may lie below 0 and above 255.

    Args:
        on_white: whether transparent parts are shown on white, and not in their own colors.
    """

    def __init__(self, clip: FrameSource, *, on_white: bool = True) -> None:
        super().__init__(clip.native())
        self._color, self._on_white = clip.color, on_white

    def change(self, pixels: np.ndarray) -> np.ndarray:
        colors = NativeImage(pixels, self._color).on_white() if self._on_white else pixels[..., :3]
        return self._color.to_srgb(colors).astype(np.float32)


class OpaqueSource(MappedSource):
    """A clip whose transparent parts show their own colors instead of white. Its native frames still have their alpha."""

    def __init__(self, clip: FrameSource) -> None:
        super().__init__(clip.native())
        self._clip, self._color = clip, clip.color

    @property
    def color(self) -> Color:
        return self._color

    def native(self) -> FrameSource:
        return self._whole

    def is_transparent(self) -> bool:
        return self._clip.is_transparent()

    def change(self, pixels: np.ndarray) -> np.ndarray:
        return np.ascontiguousarray(to_uint8(self._color.to_srgb(pixels[..., :3])))


def with_excess(result: np.ndarray, original: NativeImage, highest: float) -> np.ndarray:
    """Return the native pixels [H,W,3] of a network's result in sRGB, with what the network could not see of its input.

    The excess shrinks by a multiple of the change around it. So clipped noise stays removed, and so does a lamp that was painted
    out. Source: Donoho, "De-noising by soft-thresholding", 1995.

    Args:
        result: [H,W,3], of any size.
        original: the opaque input.
        highest: see `WorkingSpace.highest_input`.
    """
    color, size = original.color, (result.shape[0], result.shape[1])
    native = color.from_srgb(result)
    seen, excess = _split(original, highest)
    if not excess.any():
        return native
    seen, excess = resized(seen, size), resized(excess, size)
    change = cv2.GaussianBlur(_largest(cv2.absdiff(native, seen)), (0, 0), _CHANGE_PIXELS)
    share = (1 - _NOISE_CHANGES * change / _largest(np.abs(excess)).clip(1e-6)).clip(0)
    return native + share[..., None] * excess


def with_highlights(result: np.ndarray, original: np.ndarray) -> np.ndarray:
    """Give a picture in sRGB the light above white that its source had, where it is still bright; float32 [H,W,3].

    So a lamp that was painted anew shines as before in its new color, and one that was painted out stays dark.
    """
    gain = resized(original[..., :3].astype(np.float32), (result.shape[0], result.shape[1])).clip(WHITE) / WHITE
    drawn = result.astype(np.float32)
    share = np.interp(_largest(drawn), _LIT_LEVELS, (0, 1)).astype(np.float32)[..., None]
    return np.where(drawn > WHITE, drawn, drawn * (1 + share * (gain - 1)))


def loses_excess(original: NativeImage, result: np.ndarray, highest: float = WHITE) -> bool:
    """Tell whether native pixels lack much of the excess of the image that they were made from."""
    height, width = (max(1, side // _BLOCK_PIXELS) for side in original.pixels.shape[:2])
    before, after = (resized(pixels[..., :3].astype(np.float32), (height, width)) for pixels in (original.pixels, result))
    had, has = (_largest(np.abs(_split(NativeImage(blocks, original.color), highest)[1])) for blocks in (before, after))
    is_lost = (had > _NOTABLE_EXCESS) & (has < had / 2) & (_largest(before) > _SHADOW)
    return bool(is_lost.mean() > _NOTABLE_SHARE)


def resized(pixels: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """Bring a part of the input to the (height, width) of a result, without ringing."""
    if pixels.shape[:2] == size:
        return pixels
    return cv2.resize(pixels, size[::-1], interpolation=cv2.INTER_LINEAR if size[0] > len(pixels) else cv2.INTER_AREA)


def _split(image: NativeImage, highest: float) -> tuple[np.ndarray, np.ndarray]:
    """Divide native pixels into what a network sees of them and their excess, float32 [H,W,3] each."""
    seen = image.color.from_srgb(image.color.to_srgb(image.pixels).astype(np.float32).clip(0, highest))
    return seen, image.pixels - seen


def _largest(pixels: np.ndarray) -> np.ndarray:
    """Return the maximum over the channels."""
    largest: np.ndarray = np.maximum.reduce(cv2.split(pixels))
    return largest
