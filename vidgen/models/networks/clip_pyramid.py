"""A clip as a still scene plus a Laplacian pyramid of what changes in it.

    frame = still + sum over the levels of: deviation * band

Generators draw the bands, which have unit variance at every pixel. So a faint ripple is learned as well as a flame, and where the
deviation is zero, nothing can move. Levels count from 0, the coarsest, and each has twice the sides of the one before. Videos are
float [T,C,H,W].
"""

from dataclasses import dataclass

import numpy as np
import torch
from torch import Tensor
from torch.nn import functional as F

NUM_CONDITION_CHANNELS = 8
_NOISE_MEMORY_FRAMES = 64
"""Number of frames of white noise that make one frame of correlated noise."""
_MIN_DEVIATION = 0.002
"""A quarter of an 8-bit level, in units of -1..1."""
_TYPICAL_DEVIATION = 0.03
_MAX_CORRELATION = 0.97


@dataclass(frozen=True)
class SceneStatistics:
    """What does not change along a clip, for each pixel of the finest level.

    Attributes:
        maps: [1,3+2L,H,W]: the `still_frame`, then for each of L levels the standard deviation of its band and the band's
            correlation from one frame to the next.
    """

    maps: Tensor

    @classmethod
    def of(cls, still: Tensor, motion_maps: np.ndarray) -> SceneStatistics:
        """Join a still frame [1,3,H,W] and `motion_maps`."""
        return cls(torch.cat([still, torch.from_numpy(motion_maps).permute(2, 0, 1)[None]], dim=1))

    @property
    def motion_maps(self) -> np.ndarray:
        """The deviations and correlations as an image, float32 [H,W,2L]."""
        return self.maps[0, 3:].permute(1, 2, 0).contiguous().numpy()

    @property
    def num_levels(self) -> int:
        return (self.maps.shape[1] - 3) // 2

    def still(self, level: int) -> Tensor:
        """Return the still frame [1,3,h,w] at a level's size."""
        return self._reduce(self.maps[:, :3], level)

    def deviation(self, level: int) -> Tensor:
        """Return the standard deviation [1,1,h,w] of a level's band; it is never zero."""
        return self._reduce(self.maps[:, 3 + 2 * level, None], level).clamp(min=_MIN_DEVIATION)

    def correlation(self, level: int) -> Tensor:
        """Return the correlation [1,1,h,w] of a level's band between consecutive frames."""
        return self._reduce(self.maps[:, 4 + 2 * level, None], level).clamp(0, _MAX_CORRELATION)

    def total_deviation(self, level: int) -> Tensor:
        """Return the standard deviation [1,1,h,w] of the sum of the bands up to a level."""
        coarser = upsample(self.total_deviation(level - 1)) if level else 0
        return (coarser**2 + self.deviation(level) ** 2).sqrt()

    def condition(self, level: int, coarser: Tensor) -> Tensor:
        """Return what a level's generator is given, [T,8,h,w], from the upsampled sum [T,3,h,w] of the coarser bands."""
        strength = (self.deviation(level) / _TYPICAL_DEVIATION).log() / 2
        constants = torch.cat([strength, 2 * self.correlation(level) - 1], dim=1).expand(len(coarser), -1, -1, -1)
        return torch.cat([self.still(level) + coarser, coarser / self.total_deviation(level), constants], dim=1)

    def _reduce(self, maps: Tensor, level: int) -> Tensor:
        return F.avg_pool2d(maps, 2 ** (self.num_levels - 1 - level))


def picture_with_band(condition: Tensor, band: Tensor) -> Tensor:
    """Return the frames [B,T,3,h,w] that a band makes with its `SceneStatistics.condition`."""
    base, _, strength, _ = condition.split([3, 3, 1, 1], dim=2)
    return base + _TYPICAL_DEVIATION * (2 * strength).exp() * band


def upsample(video: Tensor) -> Tensor:
    """Double the sides of a video."""
    return F.interpolate(video, scale_factor=2, mode="bilinear")


def local_mean(video: Tensor) -> Tensor:
    """Average each pixel with its eight neighbors."""
    from kornia.filters import box_blur  # slow to import, and listing the translators imports this module

    return box_blur(video, 3, border_type="replicate")


def still_frame(clip: Tensor, num_octaves: int) -> Tensor:
    """Return the median frame [1,3,H,W] of a clip, without the detail that is only a trace of the motion.

    In each of the finest octaves, detail fades where it is weaker than the clip's usual change.
    """
    median = clip.median(dim=0, keepdim=True).values
    return _fade_traces(median, clip - median, num_octaves)


def _fade_traces(median: Tensor, change: Tensor, num_octaves: int) -> Tensor:
    if not num_octaves:
        return median
    coarse_median, detail = split_octave(median)
    coarse_change, moving_detail = split_octave(change)
    still_power = local_mean(detail.square().mean(dim=1, keepdim=True))
    moving_power = local_mean(moving_detail.square().mean(dim=1, keepdim=True)).median(dim=0, keepdim=True).values
    share = local_mean((still_power / (moving_power + 1e-12)).clamp(max=1))
    coarse = _fade_traces(coarse_median, coarse_change, num_octaves - 1)
    return F.interpolate(coarse, median.shape[2:], mode="bilinear") + share * detail


def split_octave(video: Tensor) -> tuple[Tensor, Tensor]:
    """Return a video at half its size, and the detail that this loses."""
    coarse = F.interpolate(video, scale_factor=0.5, mode="bilinear", antialias=True, recompute_scale_factor=True)
    return coarse, video - F.interpolate(coarse, video.shape[2:], mode="bilinear")


def split_level(change: Tensor, level: int, num_levels: int) -> tuple[Tensor, Tensor]:
    """Split a clip's difference from its still frame, at a level's size, into the part of the coarser levels and the rest."""
    change = F.avg_pool2d(change, 2 ** (num_levels - 1 - level))
    coarser = upsample(F.avg_pool2d(change, 2)) if level else torch.zeros_like(change)
    return coarser, change - coarser


def measure_scene(clip: Tensor, num_levels: int) -> SceneStatistics:
    """Measure the statistics of a clip [T,3,H,W] of at least two frames."""
    still = still_frame(clip, num_levels)
    maps = [still]
    for level in range(num_levels):
        _, band = split_level(clip - still, level, num_levels)
        variance = band.square().mean(dim=(0, 1), keepdim=True)
        step_variance = (band[1:] - band[:-1]).square().mean(dim=(0, 1), keepdim=True)
        correlation = 1 - step_variance / (2 * variance + _MIN_DEVIATION**2)
        maps.append(F.interpolate(local_mean(torch.cat([variance.sqrt(), correlation], dim=1)), clip.shape[2:]))
    return SceneStatistics(torch.cat(maps, dim=1))


@dataclass(frozen=True)
class VideoNoise:
    """White noise for an endless video. A frame's noise depends only on its number, which may be negative.

    Attributes:
        period: the number of frames after which it repeats, or None.
    """

    seed: int
    period: int | None = None

    def draw(self, level: int, frames: range, like: Tensor) -> Tensor:
        """Return unit noise [T,3,h,w] with the height, width and device of `like`."""
        numbers = (frame % (self.period or 2**63) for frame in frames)
        generators = (np.random.default_rng([level, number, self.seed % 2**64]) for number in numbers)
        noise = np.stack([generator.standard_normal((3, *like.shape[2:]), np.float32) for generator in generators])
        return torch.from_numpy(noise).to(like.device)

    def draw_correlated(self, level: int, frames: range, correlation: Tensor) -> Tensor:
        """Return unit noise [T,3,h,w] in which consecutive frames have about a `correlation` [1,1,h,w]."""
        memory = min(_NOISE_MEMORY_FRAMES, self.period or _NOISE_MEMORY_FRAMES)
        white = self.draw(level, range(frames.start, frames.stop + memory - 1), correlation)
        weights = F.normalize(torch.cat([correlation**age for age in range(memory)]), dim=0)
        noise = torch.zeros_like(white[: len(frames)])
        for age, weight in enumerate(weights):
            noise.addcmul_(white[age : age + len(frames)], weight)
        return noise
