"""Trains the small network that draws any frame in the look of the key frames."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np

from vidgen.editing.stylization.propagation import Draw
from vidgen.media.color import to_uint8
from vidgen.media.frames import FrameSource
from vidgen.media.images import write_png
from vidgen.media.imaging.conditions import resize_image

if TYPE_CHECKING:
    from vidgen.training.recipes import Recipe

NUM_STEPS = 200
_CONFIGURATION, _STEPS_OF_RECIPE = "pix2pix/keyframes", 800
_MOST_PIXELS = 960 * 540
"""The network works on frames of at most this many pixels; strokes are carried at full size."""
_SHIFTS = ((0, 0), (1, 3), (2, 1), (3, 2))
"""Rows and columns; each phase of the network's strides occurs once along each axis."""


def learned_look(
    source: FrameSource, keys: Mapping[int, np.ndarray], folder: Path, *, steps: int, seed: int, **options: Any
) -> Path:
    """Learn the look in a folder, and return its model file there; `options` are those of `train`."""
    scale = min(1.0, (_MOST_PIXELS / (source.size[0] * source.size[1])) ** 0.5)
    size = round(source.size[0] * scale), round(source.size[1] * scale)
    crop = min(64, min(size) // 8 * 8)
    for index, painting in keys.items():
        for role, pixels in (("frames", source.read(index, index + 1)[0].pixels), ("styled", painting[..., :3])):
            write_png(Path(folder, role, f"{index}.png"), resize_image(pixels, size))
    return trained_in(folder, _CONFIGURATION, [f"train.stretch={steps / _STEPS_OF_RECIPE}"], crop=crop, seed=seed, **options)


def averaged_over_shifts(draw: Draw) -> Draw:
    """Draw each frame at several offsets. The mean has no grid of the network's strides, through which moving things flicker."""

    def averaged(frame: np.ndarray) -> np.ndarray:
        height, width = frame.shape[:2]
        total, count = np.zeros(frame.shape, np.float32), np.zeros((height, width, 1), np.float32)
        for down, right in _SHIFTS:
            in_view = np.s_[: height - down, : width - right]
            moved = np.pad(frame[in_view], ((down, 0), (right, 0), (0, 0)), "edge")
            total[in_view] += draw(moved)[down:, right:]
            count[in_view] += 1
        return to_uint8(total / count)

    return averaged


def trained_in(
    folder: Path,
    configuration: str | Recipe,
    sets: Sequence[str],
    *,
    crop: int,
    seed: int,
    init: Path | None = None,
    **options: Any,
) -> Path:
    """Train on the pairs in a folder, and return the model file, which lies there too; `options` are those of `train`.

    A training that was interrupted in that folder goes on.
    """
    from vidgen.models.weights.model_file import read_card
    from vidgen.models.weights.sharing import write_slim
    from vidgen.training.train import train

    run, model = folder / "run", folder / "look.safetensors"
    if model.is_file():
        return model
    root = f"data.root={json.dumps(str(folder))}"
    if any(run.glob("checkpoints/step-*")):
        train(None, run, sets=[root], resume=True, **options)
    else:
        of_data = [root, f"data.crop_width={crop}", f"data.crop_height={crop}"]
        sets = [*of_data, f"train.seed={seed % 2**63}", "train.sample_every_steps=0", *sets]
        train(configuration, run, sets=sets, init=init, overwrite=True, **options)
    write_slim(model, *read_card(run))
    return model
