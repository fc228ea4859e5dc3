"""The loop of a photo as a GIF: the sizes that are offered, and about what each will weigh."""

import tempfile
from collections.abc import Iterable, Sequence
from fractions import Fraction
from pathlib import Path
from typing import Any

import numpy as np

from vidgen.animation.cinemagraph.rendering import FRAME_RATE
from vidgen.animation.results import Animation
from vidgen.app.pages.templates import megabytes

SIDES = (320, 640, 1080)
"""Pixels of the whole photo's longer side."""


def encode_gif(frames: Iterable[np.ndarray]) -> bytes:
    """The file for frames of a loop, uint8 [H,W,3]."""
    with tempfile.TemporaryDirectory() as folder:
        return Animation(iter(frames), Fraction(FRAME_RATE), []).save(Path(folder, "loop.gif")).read_bytes()


def scaled(size: Sequence[int], factor: float) -> tuple[int, int]:
    """(height, width) times a factor."""
    return max(1, round(size[0] * factor)), max(1, round(size[1] * factor))


def offers(pair: Sequence[np.ndarray], preview_side: int, photo_side: int, num_frames: int) -> list[dict[str, Any]]:
    """The sizes up to that of the photo. Weights are extrapolated from two frames of the preview."""
    first = len(encode_gif(pair[:1]))
    preview_bytes = first + (num_frames - 1) * (len(encode_gif(pair)) - first)
    offered = []
    for side in sorted({min(side, photo_side) for side in SIDES}):
        height, width = scaled(pair[0].shape, side / preview_side)
        num_bytes = round(preview_bytes * (side / preview_side) ** 2)
        offered.append({"side": side, "width": width, "height": height, "bytes": num_bytes, "weight": megabytes(num_bytes)})
    return offered
