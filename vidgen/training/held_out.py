"""Frames that training never sees: how far generated ones are from them, and which weights came closest."""

from __future__ import annotations

from collections.abc import Mapping

import torch
from torch import Tensor, nn

from vidgen.models.networks.feature_distance import feature_distance, unit_features
from vidgen.models.weights import pretrained
from vidgen.training.data.clips import Clips
from vidgen.training.data.sequences import find_sequences
from vidgen.training.data.settings import DataSettings
from vidgen.training.loop import Trainer
from vidgen.types import Condition, Input, Pretrained

MAX_SEQUENCES = 4
MAX_FRAMES = 16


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
        """Distance between generated and real frames in pretrained features, 0 (equal) to 4.

        Every sequence starts without known frames, as in use, and with the averaged weights if there are any.
        """
        distances = []
        translator = trainer.translator
        translator.eval()
        self._backbone.to(trainer.runtime.device)
        with torch.no_grad(), trainer.averaged():
            for index in range(len(self._clips.sequences)):
                batch = self._clips.excerpt(index, 0, MAX_FRAMES, 0).map(trainer.runtime.place)
                with trainer.runtime.autocast():
                    output, _ = translator.translate(in_use(batch.condition, self._inputs, batch.target))
                pairs = zip(output.frames[0].float().split(1), batch.target[0].split(1), strict=True)
                distances += [feature_distance(*(self._features(frame) for frame in pair)) for pair in pairs]
        translator.train()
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
