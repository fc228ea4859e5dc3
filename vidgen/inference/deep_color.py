"""Translates footage of more than 8 bits without rounding it, for models that change footage instead of drawing it anew."""

from __future__ import annotations

import numpy as np

from vidgen.media.color import SRGB, Color, NativeImage
from vidgen.media.frames import FrameSource, MappedSource


class UnroundedSource(MappedSource):
    """A clip in sRGB with all of its levels, float32 [H,W,3] in 0..255."""

    def __init__(self, clip: FrameSource) -> None:
        super().__init__(clip.native())
        self._color = clip.color

    def change(self, pixels: np.ndarray) -> np.ndarray:
        return self._color.to_srgb(NativeImage(pixels, self._color).on_white()).astype(np.float32).clip(0, 255)


def in_color(pixels: np.ndarray, color: Color) -> np.ndarray:
    """Convert a result in sRGB to the native pixels of an output."""
    return NativeImage(pixels, SRGB).converted(color)
