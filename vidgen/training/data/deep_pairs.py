"""Reads paired video with all of its bits and highlights, in the levels that a network takes. Does not import torch."""

from collections.abc import Sequence as Listed
from dataclasses import replace

import numpy as np

from vidgen.media.color import Color
from vidgen.media.frames import FrameSource, MappedSource
from vidgen.media.imaging.pixels import to_sixteen_bits
from vidgen.media.sampling import spread_over
from vidgen.media.working import WorkingSource, WorkingSpace, to_levels
from vidgen.training.data.sequences import Sequence

_NUM_SAMPLED = 16
"""So many clips tell the colors of a data set, since each has to be decoded for that."""


def in_working_space(sequences: Listed[Sequence]) -> tuple[list[Sequence], WorkingSpace]:
    """Return the pairs as a network should learn them, and what that means for its model.

    A side with more than 8 bits gives uint16 [H,W,3] frames, which take half the memory of floats.
    """
    colors = _colors(sequences)
    space = WorkingSpace.of_pairs(colors)
    input_colors, target_colors = zip(*colors, strict=True)

    def deepened(source: FrameSource, of_side: Listed[Color], *, is_log: bool) -> FrameSource:
        return source.with_base(_DeepSource(source.base, is_log=is_log)) if _has_deep(of_side) else source

    def pair(sequence: Sequence) -> Sequence:
        inputs = {name: deepened(each, input_colors, is_log=space.is_log_input) for name, each in sequence.inputs.items()}
        return replace(sequence, inputs=inputs, target=deepened(sequence.target, target_colors, is_log=space.is_log_result))

    return list(map(pair, sequences)), space


def are_deep(sequences: Listed[Sequence]) -> bool:
    """Tell whether any side of the pairs has more than 8 bits."""
    return any(map(_has_deep, _colors(sequences)))


def _colors(sequences: Listed[Sequence]) -> list[tuple[Color, Color]]:
    """List the colors of the input's files and the target's, for some of the pairs."""
    sampled = spread_over(sequences, _NUM_SAMPLED)
    return [(given.base.color, pair.target.base.color) for pair in sampled for given in pair.inputs.values()]


def _has_deep(colors: Listed[Color]) -> bool:
    return any(color.bits > 8 for color in colors)


class _DeepSource(MappedSource):
    """The network's levels of a clip, uint16 [H,W,3]."""

    def __init__(self, clip: FrameSource, *, is_log: bool) -> None:
        super().__init__(WorkingSource(clip))
        self._is_log = is_log

    def change(self, pixels: np.ndarray) -> np.ndarray:
        return to_sixteen_bits(to_levels(pixels, is_log=self._is_log))
