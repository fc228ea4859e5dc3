"""Frames that training never sees: how far generated ones are from them, and which weights came closest."""

import statistics
from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

import torch
from torch import Tensor, nn

from vidgen.models.networks.feature_distance import feature_distance, unit_features
from vidgen.models.weights import pretrained
from vidgen.system import plugins, progress
from vidgen.training.data.clips import Clips
from vidgen.training.data.sequences import Sequence, find_sequences
from vidgen.training.data.settings import DataSettings
from vidgen.training.loop import Trainer
from vidgen.types import Condition, Input, Pretrained

MAX_SEQUENCES = 4
MAX_FRAMES = 16
_FRAMES_PER_HELD_OUT = 8


def without_held_out(settings: DataSettings, sequences: list[Sequence]) -> list[Sequence]:
    """Return the sequences without the frames that `num_held_out` keeps from the network."""
    count, names = settings.num_held_out, {sequence.name for sequence in _held_out_starts(settings, sequences)}
    return [
        replace(one, first=one.first + count, num_frames=one.num_frames - count) if one.name in names else one for one in sequences
    ]


def _held_out_starts(settings: DataSettings, sequences: list[Sequence]) -> list[Sequence]:
    count = 0 if settings.held_out else settings.num_held_out
    long_enough = [one for one in sequences if 0 < _FRAMES_PER_HELD_OUT * count <= one.num_frames]
    return [replace(one, num_frames=count) for one in long_enough[:MAX_SEQUENCES]]


def network_scores(settings: DataSettings, training: Clips, trainer: Trainer, inputs: tuple[Input, ...]) -> dict[str, Any]:
    """Score what the network draws without any stored frame, on held-out frames, or else on the first ones of the training.

    Returns:
        the number of frames, whether they were held out, the PSNR in dB, and the steadiness of the result and of the real frames.
        A steadiness is None if the frames are too few or too flat.
    """
    sequences = find_sequences(held_out_settings(settings) if settings.held_out else settings)
    held_out = sequences[:MAX_SEQUENCES] if settings.held_out else _held_out_starts(settings, sequences)
    clips = training.for_validation(
        settings, held_out or [replace(one, num_frames=min(one.num_frames, settings.num_held_out)) for one in sequences[:1]]
    )
    evaluate, reports = plugins.find("evaluate"), []
    options = {"layout": "TCHW", "value_range": (-1, 1), "cache": None, "findings": True, "consistency": False}
    with trainer.translator.without_frames():
        for drawn, real in progress.follow(_translated(clips, trainer, inputs), "scoring the network", len(clips.sequences)):
            ours, theirs = (evaluate(frames.cpu(), metrics="frame_diff", **options) for frames in (drawn, real))
            psnr = -10 * ((drawn - real) / 2).square().mean().log10().item()
            reports.append((len(real), psnr, ours.get("steadiness"), theirs.get("steadiness")))
    counts, *scores = zip(*reports, strict=True)
    means = (None if None in values else round(statistics.fmean(values), 2) for values in scores)
    names = ("psnr", "steadiness", "real_steadiness")
    return {"frames": sum(counts), "held_out": bool(held_out), **dict(zip(names, means, strict=True))}


def _translated(clips: Clips, trainer: Trainer, inputs: tuple[Input, ...]) -> Iterator[tuple[Tensor, Tensor]]:
    """Yield the generated and the real frames [T,3,H,W] of each sequence, drawn as in use, with any averaged weights."""
    for index in range(len(clips.sequences)):
        batch = clips.excerpt(index, 0, MAX_FRAMES, 0).map(trainer.runtime.place)
        trainer.translator.eval()
        with torch.no_grad(), trainer.averaged(), trainer.runtime.autocast():
            output, _ = trainer.translator.translate(in_use(batch.condition, inputs, batch.target))
        trainer.translator.train()
        yield output.frames[0].float(), batch.target[0]


def held_out_settings(settings: DataSettings) -> DataSettings:
    """The same data, reduced to the held-out frames."""
    return settings.model_copy(update={"frames": settings.held_out, "held_out": None, "sources": {}})


class HeldOut:
    """Held-out frames of a run, at most 16 of each of the first 4 sequences.

    Args:
        training: the clips of the training.
        networks: pretrained networks of the run; `settings.held_out_network` is loaded unless it is among them.
        inputs: those that the translator declares.
    """

    def __init__(
        self, settings: DataSettings, training: Clips, *, networks: Mapping[str, nn.Module], inputs: tuple[Input, ...]
    ) -> None:
        left = held_out_settings(settings)
        sequences = find_sequences(left)[:MAX_SEQUENCES]
        self._clips = training.for_validation(left, sequences)
        self._inputs = inputs
        name = settings.held_out_network
        self._backbone = networks.get(name) or pretrained.load([Pretrained(name, "data.held_out")], {}).networks[name]

    def distance(self, trainer: Trainer) -> float:
        """Distance between generated and real frames in pretrained features, 0 (equal) to 4."""
        distances = []
        self._backbone.to(trainer.runtime.device)
        with torch.no_grad():
            for drawn, real in _translated(self._clips, trainer, self._inputs):
                pairs = zip(drawn.split(1), real.split(1), strict=True)
                distances += [feature_distance(*(self._features(frame) for frame in pair)) for pair in pairs]
        return sum(distances) / len(distances)

    def _features(self, frame: Tensor) -> list[Tensor]:
        return unit_features(self._backbone, (frame + 1) / 2)


def in_use(condition: Condition, inputs: tuple[Input, ...], target: Tensor) -> Condition:
    """A training condition with the inputs that are only read in use: noise, and the ground truth as style reference."""
    if any(item.name == "reference" for item in inputs):
        condition = condition.with_tensors(reference=target)
    if any(item.kind == "noise" for item in inputs):
        condition = condition.with_tensors(noise=torch.zeros(len(target), dtype=torch.long))
    return condition
