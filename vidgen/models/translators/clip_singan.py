"""SinGAN for a clip: a generator and a patch critic with convolutions in time for each scale, trained scale by scale.

Source: Arora and Lee, "SinGAN-GIF", WACV 2021; Gur, Benaim, Wolf, "Hierarchical Patch VAE-GAN", NeurIPS 2020.
Deliberate differences: generator and critic are given the still scene and the clip's own coarser scales, so that they can train on
crops; there is no batch normalization; the coarsest scale has no reconstruction loss; the gradient penalty
is centered on zero.
"""

from collections.abc import Callable

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.models.networks.clip_pyramid import NUM_CONDITION_CHANNELS
from vidgen.models.networks.layers import without_autocast
from vidgen.models.networks.space_time import ClipLevelNetwork
from vidgen.models.translators.base import Networks
from vidgen.models.translators.cascade import critic_loss
from vidgen.models.translators.clip_cascade import LevelData, SingleClipTranslator
from vidgen.models.translators.settings.clip_cascade import stages
from vidgen.models.translators.settings.clip_singan import Config, inputs, pretrained
from vidgen.types import Batch, Losses, Output, Phase, Stage, Step

__all__ = ["RENAMES", "ClipSinGAN", "Config", "build", "inputs", "pretrained", "stages"]

RENAMES: dict[str, object] = {}
"""There are no published weights."""


class ClipSinGAN(SingleClipTranslator):
    """The pyramid of generators with its critics."""

    config: Config

    def __init__(self, config: Config) -> None:
        super().__init__(config)
        levels = range(config.num_scales)
        self.generator = nn.ModuleList(ClipLevelNetwork(NUM_CONDITION_CHANNELS, 3, config.channels) for _ in levels)
        self.discriminators = nn.ModuleList(ClipLevelNetwork(NUM_CONDITION_CHANNELS, 1, config.channels) for _ in levels)

    @property
    def reach_frames(self) -> int:
        return ClipLevelNetwork.reach_frames

    def draw_band(self, level: int, noise: Tensor, condition: Tensor) -> Tensor:
        return self._run_generator(level, noise, condition)[:, self.reach_frames : -self.reach_frames]

    def _run_generator(self, level: int, noise: Tensor, condition: Tensor) -> Tensor:
        return self._mix_colors(level, self.generator[level](noise, condition))

    def _predict(self, crops: LevelData, noise: Tensor) -> Output:
        return Output(self._run_generator(crops.level, noise, crops.condition), extras={"crops": crops})

    def phases(self, stage: Stage) -> tuple[Phase, ...]:
        level = stage.num_active_scales - 1
        return Phase("discriminator", (self.discriminators[level],)), Phase("generator", (self.generator[level],))

    def losses(self, phase: Phase, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        """Return SinGAN's losses: WGAN with a gradient penalty, and the error of the reconstruction from zero noise."""
        crops: LevelData = output.extras["crops"]

        def critic(video: Tensor) -> Tensor:
            return self.discriminators[crops.level](video, crops.condition)

        real, fake = crops.band, output.frames
        if phase.name == "discriminator":
            penalty = _zero_centered_penalty(critic, real, fake.detach())
            return {
                "discriminator": critic_loss(critic, fake, real, output),
                "discriminator_penalty": self.config.penalty_weight * penalty,
            }
        losses = {"generator": -critic(fake).mean()}
        if crops.level:
            reconstruction = self._run_generator(crops.level, torch.zeros_like(crops.band), crops.condition)
            losses["reconstruction"] = self.config.reconstruction_weight * F.mse_loss(reconstruction, crops.band)
        return losses


def _zero_centered_penalty(critic: Callable[[Tensor], Tensor], real: Tensor, fake: Tensor) -> Tensor:
    """Return the critic's mean squared gradient per pixel, at a random point between two videos [B,T,3,h,w].

    A critic whose gradient must have length 1 keeps pushing the colors even where they are right.
    """
    with without_autocast(real):
        between = torch.lerp(real, fake, float(torch.rand((), device="cpu"))).requires_grad_(True)
        (gradient,) = torch.autograd.grad(critic(between).sum(), between, create_graph=True)
    return gradient.square().sum(dim=2).mean()


def build(config: Config, networks: Networks | None = None) -> ClipSinGAN:
    """Build an untrained model.

    Raises:
        ConfigError: the clip's size is unknown.
    """
    return ClipSinGAN(config)
