"""Small networks that are convolutional in space and time. Videos are float [B,T,C,H,W].

The denoiser factors a 3x3x3 convolution into one over space and one over time, which is much faster. Source: Tran et al., "A
Closer Look at Spatiotemporal Convolutions for Action Recognition", CVPR 2018.
"""

import torch
from torch import Tensor, nn
from torch.nn import functional as F

_NUM_FREQUENCIES = 8
_MAX_LOG_VARIANCE = 8.0
_LEAKY_SLOPE = 0.2


class TemporalConv(nn.Conv2d):
    """A convolution over three frames, padded with zeros, for features [B*T,C,H,W]."""

    def __init__(self, channels: int) -> None:
        super().__init__(channels, channels, (3, 1), padding=(1, 0))

    def forward(self, x: Tensor, num_frames: int) -> Tensor:  # type: ignore[override]
        _, channels, height, width = x.shape
        # Frames become the rows of an image; with channels last, this copies nothing.
        rows = x.permute(0, 2, 3, 1).reshape(-1, num_frames, height * width, channels).permute(0, 3, 1, 2)
        return super().forward(rows).permute(0, 2, 3, 1).reshape(-1, height, width, channels).permute(0, 3, 1, 2)


class _ResidualBlock(nn.Module):
    """A convolution over space, gated by the features and the noise level, and one over time."""

    def __init__(self, channels: int) -> None:
        super().__init__()
        self.spatial = nn.Conv2d(channels, channels, 3, padding=1)
        self.gain = nn.Linear(_NUM_FREQUENCIES, channels)
        self.gate = nn.Conv2d(channels, channels, 1)
        self.temporal = TemporalConv(channels)

    def forward(self, x: Tensor, embedding: Tensor, num_frames: int) -> Tensor:
        gate = 1 + F.hardtanh(self.gate(x) + self.gain(embedding)[:, :, None, None])
        hidden = F.silu(self.spatial(x)) * gate
        return x + self.temporal(hidden, num_frames)


class Denoiser(nn.Module):
    """A U-Net at a half and a quarter of the size, which predicts the velocity of a noisy video. Sides are even.

    Attributes:
        reach_frames: a frame of the result depends on so many frames before and after it.
    """

    reach_frames = 4

    def __init__(self, condition_channels: int, channels: int) -> None:
        super().__init__()
        self.stem = nn.Conv2d(3 + condition_channels, channels, 2, stride=2)
        self.encoder = _ResidualBlock(channels)
        self.middle = nn.ModuleList(_ResidualBlock(channels) for _ in range(2))
        self.decoder = _ResidualBlock(channels)
        self.head = nn.Conv2d(channels, (3 + 1) * 2 * 2, 3, padding=1)
        for parameter in self.head.parameters():
            nn.init.zeros_(parameter)

    def forward(self, noisy: Tensor, condition: Tensor, angle: Tensor) -> Tensor:
        """Predict the velocity [B,T,3,H,W] at the noise levels `angle` [B], from 0 (clean) to pi/2 (only noise)."""
        num_videos, num_frames = noisy.shape[:2]
        frequencies = torch.arange(1, _NUM_FREQUENCIES + 1, device=angle.device)
        embedding = (angle[:, None, None] * frequencies).cos().expand(-1, num_frames, -1).flatten(0, 1)
        x = self.stem(_fold_frames(noisy, condition))
        x = self.encoder(x, embedding, num_frames)
        coarse = pooled = F.avg_pool2d(x, 2, ceil_mode=True)
        for block in self.middle:
            coarse = block(coarse, embedding, num_frames)
        x = x + F.interpolate(coarse - pooled, scale_factor=2)[:, :, : x.shape[2], : x.shape[3]]
        x = self.decoder(x, embedding, num_frames)
        offset, log_deviation = F.pixel_shuffle(self.head(x), 2).split([3, 1], dim=1)
        # The exact velocity for a Gaussian of the predicted variance, plus an offset. A variance near zero removes all noise, so
        # no haze is left beside a flame.
        cos, sin = (value.repeat_interleave(num_frames).view(-1, 1, 1, 1) for value in (angle.cos(), angle.sin()))
        variance = (2 * log_deviation.float()).clamp(-_MAX_LOG_VARIANCE, _MAX_LOG_VARIANCE).exp()
        total_variance = cos**2 * variance + sin**2
        velocity = cos * sin * (1 - variance) / total_variance * noisy.flatten(0, 1) + (variance / total_variance).sqrt() * offset
        return velocity.float().unflatten(0, (num_videos, num_frames))


class ClipLevelNetwork(nn.Module):
    """SinGAN's generator or critic of one scale: three 3x3x3 convolutions with LeakyReLU, and a linear head.

    They are not factored: a critic that cannot see the direction of motion from its first step on is very slow to learn it.

    Attributes:
        reach_frames: a frame of the result depends on so many frames before and after it.
    """

    reach_frames = 3

    def __init__(self, condition_channels: int, out_channels: int, channels: int) -> None:
        super().__init__()
        self.condition = nn.Conv2d(condition_channels, channels, 1)
        self.layers = nn.ModuleList(nn.Conv2d(3 * width, channels, 3, padding=1) for width in (3, channels, channels))
        self.head = nn.Conv2d(channels, out_channels, 1)

    def forward(self, video: Tensor, condition: Tensor) -> Tensor:
        bias = self.condition(condition.flatten(0, 1))
        for layer in self.layers:
            x = F.leaky_relu(layer(_stack_neighbors(video)) + bias, _LEAKY_SLOPE)
            video = x.unflatten(0, video.shape[:2])
        return self.head(x).float().unflatten(0, video.shape[:2])


def _stack_neighbors(video: Tensor) -> Tensor:
    """Give each frame the channels of the frames before and after it: [B*T,3C,H,W], with channels last."""
    padded = F.pad(video.movedim(2, 4), [0, 0, 0, 0, 0, 0, 1, 1])
    return torch.cat([padded[:, :-2], padded[:, 1:-1], padded[:, 2:]], dim=4).flatten(0, 1).movedim(3, 1)


def _fold_frames(video: Tensor, condition: Tensor) -> Tensor:
    return torch.cat([video, condition], dim=2).flatten(0, 1).contiguous(memory_format=torch.channels_last)
