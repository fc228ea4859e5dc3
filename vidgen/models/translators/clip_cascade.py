"""Base of single-clip generators: a cascade over the pyramid of `vidgen.models.networks.clip_pyramid`, trained level by level.

Every level is convolutional in time, so a frame is a function of the noise of the frames around it. Any part of an endless video
can therefore be drawn by itself, and noise that repeats gives a loop without a seam.
"""

import itertools
from abc import abstractmethod
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Self

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.errors import ConfigError, InputError
from vidgen.models.networks.clip_pyramid import SceneStatistics, VideoNoise, measure_scene, split_level, upsample
from vidgen.models.networks.single_image import resize_to
from vidgen.models.translators.base import Networks
from vidgen.models.translators.cascade import Cascade
from vidgen.models.translators.settings.clip_cascade import SingleClipConfig
from vidgen.types import Batch, Condition, Output, Stage, Step

_CHUNK_FRAMES, _PROBE_FRAMES = 32, 48
_MAX_GAIN = 2.0
_MIN_COLOR_VARIANCE = 1e-3
"""Keeps the covariance of a gray clip's colors positive definite."""


@dataclass(frozen=True)
class Playback:
    """The number of the next frame of a video, and the frames [T,3,h,w] from it on that have been drawn already."""

    position: int
    ahead: Tensor

    def detach(self) -> Self:
        return self


@dataclass(frozen=True)
class LevelData:
    """What a level learns from: the whole clip, or crops of it.

    Attributes:
        band: [B,T,3,h,w], of unit variance.
        condition: [B,T,C,h,w].
        deviation, correlation: [B,T,1,h,w], see `SceneStatistics`.
    """

    level: int
    band: Tensor
    condition: Tensor
    deviation: Tensor
    correlation: Tensor

    def detach(self) -> Self:
        return self

    def random_crops(self, num_crops: int, num_frames: int, side: int) -> LevelData:
        """Cut crops from the whole clip, around pixels that are chosen by how much they change."""
        _, length, _, height, width = self.band.shape
        weights = torch.ones(height, width, device="cpu") if self.band.is_meta else self.deviation[0, 0].cpu()
        windows = []
        for center in torch.multinomial(weights.flatten(), num_crops, replacement=True).tolist():
            frames = _window_around(int(torch.randint(length, (), device="cpu")), num_frames, length)
            rows = _window_around(center // width, side, height)
            columns = _window_around(center % width, side, width)
            windows.append((0, frames, slice(None), rows, columns))
        videos = self.band, self.condition, self.deviation, self.correlation
        return LevelData(self.level, *(torch.stack([video[window] for window in windows]) for video in videos))


def _window_around(center: int, length: int, limit: int) -> slice:
    start = max(0, min(center - length // 2, limit - length))
    return slice(start, start + length)


def _variation(video: Tensor) -> float:
    """Return the mean absolute difference of frames that are two apart; it is never zero."""
    return float((video[2:] - video[:-2]).abs().mean()) + 1e-9


class SingleClipTranslator(Cascade[Playback | LevelData]):
    """A generator trained on one clip.

    Buffers:
        clip: [max_frames,3,H,W], -1..1, the clip at the finest scale. num_frames: how many of these are set.
        scene_maps: its `SceneStatistics`.
        color_mixes: [levels,3,3], matrices that give white noise the covariance of each band's colors.
    """

    config: SingleClipConfig
    generator: nn.ModuleList
    clip: Tensor
    num_frames: Tensor
    scene_maps: Tensor
    color_mixes: Tensor
    num_calibration_frames = 2**31  # consecutive frames, however long the clip is

    def __init__(self, config: SingleClipConfig) -> None:
        super().__init__()
        self.config = config
        self.register_buffer("clip", torch.zeros(config.max_frames, 3, *config.known_size))
        self.register_buffer("scene_maps", torch.zeros(1, 3 + 2 * config.num_scales, *config.known_size))
        self.register_buffer("color_mixes", torch.eye(3).repeat(config.num_scales, 1, 1))
        self.register_buffer("num_frames", torch.tensor(0))

    @property
    def scene(self) -> SceneStatistics:
        """The statistics of the learned clip."""
        return SceneStatistics(self.scene_maps)

    # -- use ----------------------------------------------------------------------------------------------------------

    @property
    @abstractmethod
    def reach_frames(self) -> int:
        """The number of frames that `draw_band` loses at each end."""

    @abstractmethod
    def draw_band(self, level: int, noise: Tensor, condition: Tensor) -> Tensor:
        """Turn noise [B,T,3,h,w] into a level's band [B,T-2*reach_frames,3,h,w]."""

    def generate(
        self, frames: range, noise: VideoNoise, scene: SceneStatistics | None = None, gains: Sequence[float] = ()
    ) -> Tensor:
        """Draw some frames [T,3,H,W] of an endless video.

        Args:
            scene: of any size; the learned one by default.
            gains: see `measure_gains`; 1 by default.
        """
        scene = scene or self.scene
        num_scales = self.config.num_scales
        return (scene.still(num_scales - 1) + self._draw_change(frames, noise, scene, gains or [1.0] * num_scales)).clamp(-1, 1)

    def measure_gains(self) -> list[float]:
        """Find the factor for each level's result with which it varies as much as the clip; small models draw too calmly."""
        clip = self.clip[: int(self.num_frames)]
        gains: list[float] = []
        for level in range(self.config.num_scales):
            reduction = 2 ** (self.config.num_scales - 1 - level)
            drawn = self._draw_change(range(_PROBE_FRAMES * reduction), VideoNoise(0), self.scene, [*gains, 1.0])
            gain = _variation(F.avg_pool2d(clip, reduction)) / _variation((self.scene.still(level) + drawn).clamp(-1, 1))
            gains.append(min(gain, _MAX_GAIN))
        return gains

    def _draw_change(self, frames: range, noise: VideoNoise, scene: SceneStatistics, gains: Sequence[float]) -> Tensor:
        """Draw the sum of the bands of as many levels as there are gains."""
        level, reach = len(gains) - 1, self.reach_frames
        needed = range(frames.start - reach, frames.stop + reach)
        start = self._mix_colors(level, noise.draw_correlated(level, needed, scene.correlation(level)))
        coarser = upsample(self._draw_change(needed, noise, scene, gains[:-1])) if level else torch.zeros_like(start)
        band = self.draw_band(level, start[None], scene.condition(level, coarser)[None])[0]
        return gains[-1] * (coarser[reach:-reach] + scene.deviation(level) * band)

    def _mix_colors(self, level: int, noise: Tensor) -> Tensor:
        return (self.color_mixes[level] @ noise.flatten(-2)).view(noise.shape).float()

    def translate(self, condition: Condition, carry: Playback | LevelData | None = None) -> tuple[Output, Playback]:
        """Continue the video of seed 0, resized to the condition's size."""
        num_videos, num_frames, *_, height, width = condition.main.shape
        playback = carry if isinstance(carry, Playback) else Playback(0, self.clip[:0])
        ahead = playback.ahead
        while len(ahead) < num_frames:
            start = playback.position + len(ahead)
            ahead = torch.cat([ahead, self.generate(range(start, start + _CHUNK_FRAMES), VideoNoise(0))])
        frames = resize_to(ahead[:num_frames], (height, width)).clamp(-1, 1)
        return Output(frames.expand(num_videos, -1, -1, -1, -1)), Playback(playback.position + num_frames, ahead[num_frames:])

    def step(self, condition: Condition, state: Mapping[str, Tensor]) -> tuple[Tensor, dict[str, Tensor]]:
        """Raise a `ConfigError`, since there is no graph for one frame."""
        raise ConfigError(f"{self.config.kind}: generates many frames at once, so it cannot be exported as a per-frame graph")

    # -- training -----------------------------------------------------------------------------------------------------

    def calibrate(self, batches: Iterable[Batch], networks: Networks) -> None:
        """Store the clip and measure its statistics.

        Raises:
            InputError: the data are a single image.
        """
        frames = itertools.islice((frame for batch in batches for frame in batch.target[0]), self.config.max_frames)
        clip = torch.cat([resize_to(frame[None].float(), self.config.known_size) for frame in frames])
        if len(clip) < 2:
            raise InputError(f"data: {self.config.kind} learns from a clip, but found one image")
        self.clip[: len(clip)] = clip
        self.num_frames.fill_(len(clip))
        self.scene_maps.copy_(measure_scene(clip, self.config.num_scales).maps)
        for level in range(self.config.num_scales):
            colors = self._level_data(level).band.movedim(2, 0).flatten(1).cpu().double()
            covariance = colors.cov() + _MIN_COLOR_VARIANCE * torch.eye(3)
            self.color_mixes[level].copy_(torch.linalg.cholesky(covariance / covariance.diagonal().mean()).float())

    def _start_from_scale_below(self, level: int) -> None:
        for networks in self.children():
            if isinstance(networks, nn.ModuleList):
                networks[level].load_state_dict(networks[level - 1].state_dict())

    def memory(self, stage: Stage, batch: Batch) -> LevelData:
        """Return the clip at the stage's scale."""
        return self._level_data(stage.num_active_scales - 1)

    def _level_data(self, level: int) -> LevelData:
        is_calibrated = not self.num_frames.is_meta and self.num_frames > 0  # steps are timed before that
        clip = self.clip[: int(self.num_frames)] if is_calibrated else self.clip
        coarser, band = split_level(clip - self.scene.still(self.config.num_scales - 1), level, self.config.num_scales)
        deviation = self.scene.deviation(level)
        videos = band / deviation, self.scene.condition(level, coarser), deviation, self.scene.correlation(level)
        return LevelData(level, *(video.expand(1, len(clip), -1, -1, -1) for video in videos))

    def rollout(self, batch: Batch, step: Step, carry: Playback | LevelData | None = None) -> tuple[Output, LevelData]:
        """Run the stage's level on random crops of the stored clip."""
        data = carry if isinstance(carry, LevelData) else self.memory(step.stage, batch)
        crops = data.random_crops(self.config.num_crops, self.config.crop_frames, self.config.crop_size)
        return self._predict(crops, self._training_noise(crops)), data

    @abstractmethod
    def _predict(self, crops: LevelData, noise: Tensor) -> Output:
        """Run a level's generator, and return what its losses need."""

    def _training_noise(self, crops: LevelData) -> Tensor:
        """Draw noise with the band's correlation between frames and between colors, which the networks then need not learn."""
        noise = torch.randn(crops.band.shape).to(crops.band.device)
        correlation = crops.correlation[:, 0]
        innovation = (1 - correlation**2).sqrt()
        for frame in range(1, noise.shape[1]):
            noise[:, frame] = correlation * noise[:, frame - 1] + innovation * noise[:, frame]
        return self._mix_colors(crops.level, noise)
