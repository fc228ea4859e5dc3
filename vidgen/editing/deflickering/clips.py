"""Deflickers a clip in its own color and bit depth."""

from __future__ import annotations

from collections.abc import Container, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal

import numpy as np

from vidgen.editing.deflickering.drift import Drift, find_drifts, held_colors
from vidgen.editing.deflickering.exposure import Exposure, measure_exposure
from vidgen.editing.deflickering.filtering import steadied, toned
from vidgen.errors import InputError
from vidgen.media.frames import FrameSource, write_native
from vidgen.system import progress


@dataclass(frozen=True)
class Measured:
    """What was found in a clip.

    Attributes:
        removed, kept: its slow changes of color.
    """

    exposure: Exposure
    removed: list[Drift]
    kept: list[Drift]


def deflicker(
    source: FrameSource,
    out: str | Path,
    *,
    strength: float = 1.0,
    boiling: Container[int] = (),
    holds_colors: Literal["never", "if_they_return", "always"] = "never",
    **options: Any,
) -> Measured:
    """Write a clip without its flicker; `options` are those of `write_native`.

    Args:
        strength, boiling: see `steadied`.
        holds_colors: in which scenes each surface keeps the color that it had first; see `Drift`.

    Raises:
        InputError: there is one frame only.
    """
    native = source.native()

    def colors(doing: str) -> Iterator[np.ndarray]:
        return (frame.pixels for frame in progress.follow(native, f"{doing} {source.name}", source.num_frames))

    exposure = measure_exposure(colors("measuring"))
    if len(exposure.scenes) < 2:
        raise InputError(f"{source.name}: holds one frame; removing flicker needs at least two")

    pairs = zip(colors("following the colors of"), exposure.tones, strict=False)
    exposed = (toned(pixels[..., :3], tone) for pixels, tone in pairs)
    drifts = find_drifts(exposed, exposure.scenes)
    held = {
        "never": set(),
        "if_they_return": {drift.scene for drift in drifts if drift.returns},
        "always": set(exposure.scenes),
    }[holds_colors]

    frames = held_colors(steadied(native, exposure, strength, boiling), exposure.scenes, held, strength)
    frames = progress.follow(frames, f"deflickering {source.name}", len(exposure.scenes))
    write_native(source, frames, out, **options)
    removed = [drift for drift in drifts if drift.scene in held]
    return Measured(exposure, removed, kept=[drift for drift in drifts if drift not in removed])
