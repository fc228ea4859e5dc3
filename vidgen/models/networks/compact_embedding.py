"""The first layer of the compact generator, which turns labels and further channels into a few learned ones."""

from dataclasses import dataclass

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.models.networks.encoding import tile_averages
from vidgen.models.networks.layers import autocast_dtype


@dataclass(frozen=True)
class LabelWindow:
    """A condition window with label ids to look up.

    Attributes:
        labels: int64 [N,T,H,W], oldest first; -1 has no class.
        extras: [N,T*E,H,W], the other channels frame by frame, or None.
    """

    labels: Tensor
    extras: Tensor | None = None


class Embedding(nn.Conv2d):
    """A learned vector per class plus a linear map of the extras, for windows with one-hot channels or with ids."""

    def __init__(self, num_labels: int, num_extras: int, out_channels: int, num_frames: int) -> None:
        super().__init__(num_labels + num_extras, out_channels, 1)
        self.num_labels, self.num_frames = num_labels, num_frames

    def present(self, condition: Tensor | LabelWindow) -> Tensor:
        """The last frame of a window, embedded: [N,E,H,W]."""
        if isinstance(condition, Tensor):
            return self(self.frames(condition)[:, -1].contiguous(memory_format=torch.channels_last))
        return self._looked_up(condition.labels[:, -1], None if condition.extras is None else self.present_extras(condition))

    def present_extras(self, condition: Tensor | LabelWindow) -> Tensor:
        """The extras of the last frame of a window, [N,num_extras,H,W]."""
        if isinstance(condition, Tensor):
            return self.frames(condition)[:, -1, self.num_labels :].contiguous(memory_format=torch.channels_last)
        assert condition.extras is not None
        return self.frames(condition.extras)[:, -1]

    def pooled(self, condition: Tensor | LabelWindow, side: int) -> Tensor:
        """The embedded window averaged over tiles, [N,T*E,H/side,W/side]. Embedding is linear, so averages may come first."""
        if isinstance(condition, Tensor):
            averages = self.frames(F.avg_pool2d(condition, side)).flatten(0, 1)
        else:
            labels = condition.labels.flatten(0, 1)
            extras = None if condition.extras is None else self.frames(condition.extras).flatten(0, 1)
            if torch.compiler.is_exporting():  # graphs have no counting
                return self._frames_to_channels(F.avg_pool2d(self._looked_up(labels, extras), side))
            ids = labels.unsqueeze(1).float()
            encoded = ids if extras is None else torch.cat([ids, extras], dim=1)
            averages = tile_averages(encoded, (labels.shape[-2] // side, labels.shape[-1] // side), self.num_labels)
        return self._frames_to_channels(self(averages.contiguous(memory_format=torch.channels_last)))

    def frames(self, window: Tensor) -> Tensor:
        """[N,T*C,H,W] -> [N,T,C,H,W]."""
        return window.unflatten(1, (self.num_frames, -1))

    def _frames_to_channels(self, embedded: Tensor) -> Tensor:
        return embedded.unflatten(0, (-1, self.num_frames)).flatten(1, 2)

    def _table(self) -> Tensor:
        """The vector of each class, then that of no class."""
        weight = self.weight[:, :, 0, 0]
        assert self.bias is not None
        return torch.cat([weight[:, : self.num_labels].t(), torch.zeros_like(weight[:, :1]).t()]) + self.bias

    def _looked_up(self, labels: Tensor, extras: Tensor | None) -> Tensor:
        """Embedding of ids [N,H,W] and extras [N,num_extras,H,W] without their one-hot channels."""
        embedded = F.embedding(torch.where(labels < 0, self.num_labels, labels), self._table()).movedim(-1, 1)
        precision = autocast_dtype(labels)
        if precision is not None:  # rounded after the look-up: gradients of the table are sums of many
            embedded = embedded.to(precision)
        if torch.compiler.is_exporting():
            embedded = embedded.contiguous()  # in this layout no stride hangs on whether a side is 1, which a graph cannot know
        return embedded if extras is None else embedded + F.conv2d(extras, self.weight[:, self.num_labels :])
