"""vid2vid's two discriminators, for batches of clips.

Source: Wang et al., "Video-to-Video Synthesis", NeurIPS 2018, section 3. Both return the output of every layer at every scale, as
`features[scale][layer]`. The last layer holds the logits.
"""

from typing import Any

import torch
from torch import Tensor, nn

from vidgen.errors import InputError
from vidgen.models.networks.discriminators import MultiscaleDiscriminator
from vidgen.models.networks.encoding import fold_time, one_hot
from vidgen.models.networks.layers import initialize
from vidgen.models.networks.losses import DiscriminatorFeatures
from vidgen.models.vid2vid.blocks.guidance import FLOW_SCALE
from vidgen.nn.shapes import check_classes, check_clips, check_ids

_RGB, _FLOW_CHANNELS = 3, 2


class ImageDiscriminator(nn.Module):
    """Judges whether each frame is real and fits its condition.

    Args:
        condition_channels: the number of classes of label maps, or of channels of other conditions.
        network: `base_channels` (64), `num_layers` (3), `num_scales` (2), `norm` ("batch") and `use_spectral_norm` (False).
    """

    def __init__(self, condition_channels: int, **network: Any) -> None:
        super().__init__()
        self.condition_channels = condition_channels
        self.network = _published_network(condition_channels + _RGB, network)

    def forward(self, frames: Tensor, condition: Tensor) -> DiscriminatorFeatures:
        """Judge frames [B,T,3,H,W] under label maps, int64 [B,T,H,W], or under float [B,T,C,H,W]."""
        check_clips("frames", frames, _RGB)
        if not condition.is_floating_point():
            check_ids("condition", condition)
            check_classes(condition, self.condition_channels)
            condition = one_hot(condition, self.condition_channels)
        check_clips("condition", condition, self.condition_channels, like=frames)
        return self.network(fold_time(torch.cat([condition, frames], dim=2)).to(_dtype_of(self)))


class VideoDiscriminator(nn.Module):
    """Judges whether consecutive frames move like real ones that have the same flow.

    Args:
        num_frames: how many frames it sees at once. It judges every such window of a clip.
        network: see `ImageDiscriminator`.
    """

    def __init__(self, num_frames: int = 3, **network: Any) -> None:
        super().__init__()
        if num_frames < 2:
            raise InputError(f"`num_frames` {num_frames}: motion needs at least 2")
        self.num_frames = num_frames
        self.network = _published_network(_RGB * num_frames + _FLOW_CHANNELS * (num_frames - 1), network)

    def forward(self, frames: Tensor, flow: Tensor) -> DiscriminatorFeatures:
        """Judge frames [B,T,3,H,W], given the flow [B,T,2,H,W] of the real clip."""
        check_clips("frames", frames, _RGB, min_frames=self.num_frames)
        check_clips("flow", flow, _FLOW_CHANNELS, like=frames)
        windows = []
        for start in range(frames.shape[1] - self.num_frames + 1):
            stop = start + self.num_frames
            motion = flow[:, start + 1 : stop].flatten(1, 2) / FLOW_SCALE
            windows.append(torch.cat([frames[:, start:stop].flatten(1, 2), motion], dim=1))
        return self.network(torch.cat(windows).to(_dtype_of(self)))


def _dtype_of(module: nn.Module) -> torch.dtype:
    return next((weight.dtype for weight in module.parameters()), torch.float32)  # a replica of DataParallel lists none


def _published_network(in_channels: int, changes: dict[str, Any]) -> MultiscaleDiscriminator:
    settings: dict[str, Any] = {"norm": "batch", "widen_coarse": True, **changes}
    network = MultiscaleDiscriminator(in_channels, **settings)
    initialize(network)
    return network
