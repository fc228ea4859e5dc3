"""Deflickers a clip in two passes, in its own color and bit depth."""

from __future__ import annotations

from collections.abc import Container, Iterator
from pathlib import Path
from typing import Any

import numpy as np

from vidgen import progress
from vidgen.deflickering.exposure import Exposure, measure_exposure
from vidgen.deflickering.filtering import steadied
from vidgen.errors import InputError
from vidgen.media.frames import FrameSource, write_native


def deflicker(
    source: FrameSource, out: str | Path, *, strength: float = 1.0, boiling: Container[int] = (), **options: Any
) -> Exposure:
    """Write a clip without its flicker, and return what was measured; `options` are those of `open_sink`.

    Args:
        strength, boiling: see `steadied`.

    Raises:
        InputError: there is one frame only.
    """
    native, has_alpha = source.native(), False

    def colors() -> Iterator[np.ndarray]:
        nonlocal has_alpha
        for frame in progress.follow(native, f"measuring {source.name}", source.num_frames):
            has_alpha |= frame.pixels.shape[2] == 4
            yield frame.pixels

    exposure = measure_exposure(colors())
    if len(exposure.scenes) < 2:
        raise InputError(f"{source.name}: holds one frame; removing flicker needs at least two")
    frames = progress.follow(steadied(native, exposure, strength, boiling), f"deflickering {source.name}", len(exposure.scenes))
    write_native(source, frames, out, has_alpha=has_alpha, **options)
    return exposure
