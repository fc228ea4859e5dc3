"""The forward-backward check, for NumPy arrays and tensors alike. Does not import torch.

Source: Sundaram, Brox, Keutzer, "Dense Point Trajectories by GPU-accelerated Large Displacement Optical Flow", ECCV 2010.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

REFERENCE_HEIGHT = 436
"""Rows of the frames for which the default `Tolerance` holds."""


@dataclass(frozen=True)
class Tolerance:
    """By how much flow may miss its way back. The defaults are the paper's.

    Attributes:
        squared_pixels: if nothing moves.
        relative: the share of the squared motion that is added to it.
    """

    squared_pixels: float = 0.5
    relative: float = 0.01

    def inconsistency[Field: Any](self, forward: Sequence[Field], returned: Sequence[Field]) -> Field:
        """|f + b|^2 / (relative (|f|^2 + |b|^2) + squared_pixels), which is above 1 where a pixel is occluded or its flow is wrong.

        Args:
            forward: f, as (dx, dy).
            returned: b, the backward flow at the places to which f leads.
        """
        missed = _squared_length([forward[0] + returned[0], forward[1] + returned[1]])
        return missed / (self.relative * (_squared_length(forward) + _squared_length(returned)) + self.squared_pixels)


def _squared_length[Field: Any](vectors: Sequence[Field]) -> Field:
    dx, dy = vectors
    return dx * dx + dy * dy
