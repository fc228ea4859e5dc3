"""Tells whether a training on paired video has worked: how close its results come to the targets, beside the inputs."""

import itertools
import logging
import math
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import cv2
import numpy as np
import torch

from vidgen.media.images import write_png
from vidgen.media.imaging import pixels
from vidgen.media.imaging.conditions import pad_to_multiple
from vidgen.media.imaging.panels import add_caption, grid
from vidgen.media.sampling import spread_over
from vidgen.system import progress
from vidgen.training.data.sequences import Sequence as Clip
from vidgen.training.loop import Trainer
from vidgen.types import Condition

log = logging.getLogger(__name__)

_MOST_FRAMES = 8
_MOST_PIXELS = _MOST_FRAMES * 1920 * 1080
"""Of all compared frames together, since they are translated after the time limit."""
_LEAST_GAIN_DB = 0.2
_LEAST_SQUARED_ERROR = 1 / 12
"""That of rounding to whole levels. It keeps the PSNR of equal frames finite."""


class _Row(NamedTuple):
    """One moment, uint8 [H,W,3] each."""

    input: np.ndarray
    result: np.ndarray
    target: np.ndarray


def compare(trainer: Trainer, clips: Sequence[Clip], picture: Path, *, are_held_out: bool) -> dict[str, Any]:
    """Translate the first pairs of some clips, draw the worst result beside its input and target, and warn if there is no gain.

    Inputs that are smaller than their targets are enlarged by a Lanczos filter.

    Returns:
        the number of pairs, the PSNR of the inputs and of the results in dB, whether it warned, and the path of the picture.
    """
    most_frames = min(_MOST_FRAMES, max(1, _MOST_PIXELS // math.prod(clips[0].target.size)))
    chosen = spread_over(clips, most_frames)
    lengths = [min(clip.num_frames, most_frames // len(chosen)) for clip in chosen]
    translated = itertools.chain.from_iterable(_translated(trainer, *each) for each in zip(chosen, lengths, strict=True))
    rows = list(progress.follow(translated, "comparing results with targets", sum(lengths)))

    worst = min(rows, key=lambda row: _psnr([(row.result, row.target)]))
    write_png(picture, _side_by_side(worst))

    before = _psnr([(row.input, row.target) for row in rows])
    after = _psnr([(row.result, row.target) for row in rows])
    lacks_gain = after - before < _LEAST_GAIN_DB and not trainer.translator.invents_detail
    if lacks_gain:
        log.warning(
            "the results are hardly closer to the targets than the inputs are, or not at all (%+.1f dB); "
            "check that the pairs are aligned, and train longer or on more pairs",
            after - before,
        )
    scores = {"input_psnr": round(before, 2), "result_psnr": round(after, 2), "gain_db": round(after - before, 2)}
    return {"pairs": len(rows), "held_out": are_held_out, **scores, "lacks_gain": lacks_gain, "picture": str(picture)}


def _translated(trainer: Trainer, clip: Clip, num_frames: int) -> Iterator[_Row]:
    translator, runtime, carry = trainer.translator.eval(), trainer.runtime, None
    for pair in clip.frames(0, num_frames):
        target, given = (frame.pixels for frame in pair.values())
        padded = pad_to_multiple(pixels.normalize(pixels.as_levels(given).transpose(2, 0, 1)), translator.size_multiple)
        condition = Condition(frames=runtime.place(torch.from_numpy(padded)[None, None]))
        with torch.no_grad(), trainer.averaged(), runtime.autocast():
            output, carry = translator.translate(condition, carry)
        target, given = pixels.to_eight_bits(target), pixels.to_eight_bits(given)
        height, width = target.shape[:2]
        if given.shape != target.shape:
            given = cv2.resize(given, (width, height), interpolation=cv2.INTER_LANCZOS4)
        yield _Row(given, pixels.to_pixels(output.frames[0, 0, :, :height, :width]), target)


def _side_by_side(row: _Row) -> np.ndarray:
    scores = [f"{_psnr([(image, row.target)]):.1f} dB" for image in (row.input, row.result)]
    return grid([add_caption(image, title, score) for image, title, score in zip(row, row._fields, [*scores, ""], strict=True)])


def _psnr(pairs: Sequence[tuple[np.ndarray, np.ndarray]]) -> float:
    squared_error = sum(cv2.norm(*pair, cv2.NORM_L2SQR) for pair in pairs) / sum(first.size for first, _ in pairs)
    return 10 * math.log10(255**2 / max(squared_error, _LEAST_SQUARED_ERROR))
