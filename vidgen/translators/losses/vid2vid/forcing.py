"""Tracks which pixels of a training clip descend from its real first frame.

A label does not tell which facade a house has, so a loss against the real frame teaches the gray mean of all facades. But where the
generator's past still shows the real surface, that loss teaches it to keep and sharpen what it was given. This only holds while the
past lies exactly in place, so such clips are warped along the reference flow (teacher forcing). Clips that start from nothing run
on the learned flow, as they do in use.
"""

from __future__ import annotations

import torch
from torch import Tensor

from flow.warp import warp
from vidgen.networks.sequential import Forcing
from vidgen.types import Batch


class RealSurfaces:
    """Follows the real surfaces through one window of clips.

    Args:
        shown: [B,1,H,W] in 0..1, where the frame before the window shows them; None at the start of the clips.

    Attributes:
        masks: the same for each frame of the window so far.
    """

    def __init__(self, batch: Batch, shown: Tensor | None) -> None:
        assert batch.flow is not None
        assert batch.confidence is not None
        self._flow, self._confidence = batch.flow[:, batch.start :], batch.confidence[:, batch.start :]
        self.shown = torch.ones_like(self._confidence[:, 0]) if shown is None else shown
        self.masks: list[Tensor] = []

    def advance(self, raw_only: Tensor | None) -> Forcing:
        """Move on by a frame, in which the clips of `raw_only` [B,1,1,1] lose their past."""
        flow, confidence = self._flow[:, len(self.masks)], self._confidence[:, len(self.masks)]
        self.shown = warp(self.shown, flow) * confidence
        if raw_only is not None:
            self.shown = self.shown * ~raw_only
        self.masks.append(self.shown)
        return Forcing(flow, self.shown.amax((2, 3), keepdim=True) > 0)
