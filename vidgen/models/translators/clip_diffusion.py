"""Diffusion for a clip: a cascade of small diffusion models in space and time, trained on one clip.

A band x and noise n are mixed as cos(a) x + sin(a) n, and a denoiser predicts the derivative of this mix by the angle a. Sampling
follows it from a = pi/2 to 0.

Source: Nikankin, Haim, Irani, "SinFusion", ICML 2023, for diffusion on crops of one video; Ho et al., "Cascaded Diffusion Models",
JMLR 2022; Salimans and Ho, "Progressive Distillation", ICLR 2022, for the prediction of velocity.
"""

import math

import torch
from torch import Tensor, nn

from vidgen.models.networks.clip_pyramid import NUM_CONDITION_CHANNELS, picture_with_band
from vidgen.models.networks.space_time import Denoiser
from vidgen.models.translators.base import Networks
from vidgen.models.translators.clip_cascade import LevelData, SingleClipTranslator
from vidgen.models.translators.settings.clip_cascade import stages
from vidgen.models.translators.settings.clip_diffusion import Config, inputs, pretrained
from vidgen.types import Batch, Losses, OptimizerSettings, Output, Phase, Stage, Step

__all__ = ["RENAMES", "ClipDiffusion", "Config", "build", "inputs", "pretrained", "stages"]

RENAMES: dict[str, object] = {}
"""There are no published weights."""


class ClipDiffusion(SingleClipTranslator):
    """One denoiser per scale."""

    config: Config

    def __init__(self, config: Config) -> None:
        super().__init__(config)
        self.generator = nn.ModuleList(Denoiser(NUM_CONDITION_CHANNELS + 3, config.channels) for _ in range(config.num_scales))

    @property
    def reach_frames(self) -> int:
        return self.config.num_sampling_steps * Denoiser.reach_frames

    def draw_band(self, level: int, noise: Tensor, condition: Tensor) -> Tensor:
        """Integrate the velocity with the two-step method of Adams and Bashforth."""
        step_angle = math.pi / 2 / self.config.num_sampling_steps
        inner = slice(Denoiser.reach_frames, -Denoiser.reach_frames)
        band, previous = noise, None
        for num_left in range(self.config.num_sampling_steps, 0, -1):
            velocity = self._velocity(level, band, condition, noise.new_full((len(noise),), num_left * step_angle))
            slope = velocity if previous is None else 1.5 * velocity - 0.5 * previous
            band = band - step_angle * slope
            # The frames at both ends have seen padding.
            band, condition, previous = band[:, inner], condition[:, inner], velocity[:, inner]
        return band

    def _velocity(self, level: int, noisy: Tensor, condition: Tensor, angle: Tensor) -> Tensor:
        """Run a denoiser, which also sees the colors that the noisy band would give."""
        picture = picture_with_band(condition, angle.cos().view(-1, 1, 1, 1, 1) * noisy)
        return self.generator[level](noisy, torch.cat([condition, 2 * picture], dim=2), angle)

    def _predict(self, crops: LevelData, noise: Tensor) -> Output:
        # Each crop has its own part of the range of angles, which steadies the gradient.
        shares = (torch.arange(len(noise)) + torch.rand(len(noise))) / len(noise)
        angle = (math.pi / 2 * shares).to(noise.device).view(-1, 1, 1, 1, 1)
        noisy = angle.cos() * crops.band + angle.sin() * noise
        velocity = angle.cos() * noise - angle.sin() * crops.band
        condition = crops.condition + self.config.condition_noise * torch.randn(crops.condition.shape).to(noise.device)
        predicted = self._velocity(crops.level, noisy, condition, angle.flatten())
        return Output(predicted, extras={"velocity": velocity, "weight": crops.deviation / crops.deviation.mean()})

    def phases(self, stage: Stage) -> tuple[Phase, ...]:
        return (Phase("generator", (self.generator[stage.num_active_scales - 1],), OptimizerSettings(betas=(0.9, 0.99))),)

    def losses(self, phase: Phase, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        """Return the squared error of the velocity; pixels count by how much they change."""
        return {"denoising": (output.extras["weight"] * (output.frames - output.extras["velocity"]).square()).mean()}


def build(config: Config, networks: Networks | None = None) -> ClipDiffusion:
    """Build an untrained model.

    Raises:
        ConfigError: the clip's size is unknown.
    """
    return ClipDiffusion(config)
