"""Deflickers a clip in its own color and bit depth."""

from collections.abc import Container, Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Literal

import numpy as np

from vidgen.editing.deflickering.drift import Drift, DriftFinder, find_drifts, held_colors
from vidgen.editing.deflickering.exposure import Exposure, measure_exposure, toned
from vidgen.editing.deflickering.filtering import steadied
from vidgen.errors import InputError
from vidgen.media.frames import Frame, FrameSource, write_native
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

    drifts, held = None, set(exposure.scenes if holds_colors == "always" else ())
    if holds_colors == "if_they_return":  # which is only known at the end of a scene
        pairs = zip(colors("following the colors of"), exposure.tones, strict=False)
        drifts = find_drifts((toned(pixels[..., :3], tone) for pixels, tone in pairs), exposure.scenes, exposure.flows)
        held = {drift.scene for drift in drifts if drift.returns}
    finder = DriftFinder(exposure.scenes, exposure.flows)

    def results() -> Iterator[Frame]:
        for index, frame in enumerate(steadied(native, exposure, strength, boiling)):
            is_held = exposure.scenes[index] in held
            if is_held or drifts is None:
                maps = finder.add(index, frame.pixels)
            yield replace(frame, pixels=held_colors(frame.pixels, maps, strength)) if is_held else frame

    write_native(source, progress.follow(results(), f"deflickering {source.name}", len(exposure.scenes)), out, **options)
    drifts = finder.drifts() if drifts is None else drifts
    removed = [drift for drift in drifts if drift.scene in held]
    return Measured(exposure, removed, kept=[drift for drift in drifts if drift not in removed])
