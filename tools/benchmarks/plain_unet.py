"""The baseline for paired video: a plain U-Net that translates each frame alone, trained for a given CPU time."""

import math
import time

import numpy as np
import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.media.imaging.pixels import normalize, quantize

_WIDTHS = (24, 48, 96)
_BATCH_SIZE, _CROP = 4, 64
"""In a few CPU minutes, more steps on small crops teach more than fewer on large ones."""
_LEARNING_RATE = 1e-3
_WARM_UP_SHARE = 0.03


def _block(in_channels: int, out_channels: int, stride: int = 1) -> nn.Sequential:
    first = nn.Conv2d(in_channels, out_channels, 3, stride, 1)
    return nn.Sequential(first, nn.LeakyReLU(0.2), nn.Conv2d(out_channels, out_channels, 3, 1, 1), nn.LeakyReLU(0.2))


class PlainUNet(nn.Module):
    """Works at a half, a quarter and an eighth of the size, and adds its result to the input.

    Args:
        mean, deviation: of the inputs, which it standardizes.
    """

    def __init__(self, mean: float, deviation: float) -> None:
        super().__init__()
        self.mean, self.deviation = mean, deviation
        fine, middle, coarse = _WIDTHS
        self.down = nn.ModuleList([_block(3, fine, 2), _block(fine, middle, 2), _block(middle, coarse, 2)])
        self.up = nn.ModuleList([_block(coarse + middle, middle), _block(middle + fine, fine)])
        self.head = nn.Conv2d(fine, 12, 3, padding=1)

    def forward(self, images: Tensor) -> Tensor:
        """Translate [N,3,H,W] in -1..1; the sides are multiples of 8."""
        skips, features = [], (images - self.mean) / self.deviation
        for block in self.down:
            features = block(features)
            skips.append(features)
        for block, skip in zip(self.up, skips[-2::-1], strict=True):
            features = block(torch.cat([F.interpolate(features, scale_factor=2.0), skip], dim=1))
        return images + F.pixel_shuffle(self.head(features), 2)


def _as_tensor(frames: np.ndarray) -> Tensor:
    return normalize(torch.from_numpy(frames)).permute(0, 3, 1, 2)


def train_unet(inputs: np.ndarray, targets: np.ndarray, cpu_seconds: float) -> PlainUNet:
    """Train on random crops of two clips, uint8 [T,H,W,3], with L1, Adam and a cosine schedule."""
    torch.manual_seed(0)
    random = np.random.default_rng(0)
    sample = _as_tensor(inputs[::10])
    network = PlainUNet(float(sample.mean()), float(sample.std()))
    network.to(memory_format=torch.channels_last)  # type: ignore[call-overload]
    optimizer = torch.optim.Adam(network.parameters(), fused=True)
    pairs = np.concatenate([inputs, targets], axis=3)
    num_frames, height, width = pairs.shape[:3]
    start = time.process_time()
    while (share := (time.process_time() - start) / cpu_seconds) < 1:
        optimizer.param_groups[0]["lr"] = _LEARNING_RATE * min(share / _WARM_UP_SHARE, (1 + math.cos(math.pi * share)) / 2)
        corners = random.integers(0, (num_frames, height - _CROP + 1, width - _CROP + 1), (_BATCH_SIZE, 3))
        crops = np.stack([pairs[frame, top : top + _CROP, left : left + _CROP] for frame, top, left in corners])
        given, wanted = (_as_tensor(np.ascontiguousarray(part)) for part in np.split(crops, 2, axis=3))
        optimizer.zero_grad()
        F.l1_loss(network(given), wanted).backward()
        optimizer.step()
    return network


@torch.inference_mode()
def translate(network: PlainUNet, inputs: np.ndarray) -> np.ndarray:
    """Translate a clip, uint8 [T,H,W,3]."""
    return np.stack([quantize(network(_as_tensor(frame[None]))[0].permute(1, 2, 0)).numpy() for frame in inputs])
