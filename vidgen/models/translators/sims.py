"""SIMS: streets from real segments, which a small network joins.

Source: Qi et al., "Semi-parametric Image Synthesis", CVPR 2018.
Deliberate differences: geometry places and orders the segments (`vidgen.streets`), not two more networks; the generator is a
residual U-Net; and it trains on canvases from other photos, as in use, not on damaged copies of its targets.
"""

import itertools
from collections.abc import Iterable
from typing import Any

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.models.networks.compact import ADAM_BETAS
from vidgen.models.networks.encoding import fold_time
from vidgen.models.networks.layers import frame_by_frame
from vidgen.models.networks.light import LightUNet
from vidgen.models.networks.references import KeptLibrary
from vidgen.models.translators.base import Carry, Networks, Translator
from vidgen.models.translators.settings import feature_adversary, feature_phases
from vidgen.models.translators.settings.sims import Config, inputs, pretrained
from vidgen.types import Batch, Condition, Losses, OptimizerSettings, Output, Phase, Stage, Step

__all__ = ["RENAMES", "Config", "Sims", "build", "inputs", "pretrained", "stages"]

RENAMES: dict[str, Any] = {}
_NUM_LEVELS, _CLASS_CHANNELS = 3, 5
_ZOOMS = (1.0, 1.5, 1.0, 2.0)


class _Generator(nn.Module):
    def __init__(self, config: Config) -> None:
        super().__init__()
        self.classes = nn.Parameter(torch.randn(config.num_labels + 1, _CLASS_CHANNELS) / 2)
        self.unet = LightUNet(3 + _CLASS_CHANNELS, width=config.width, num_levels=_NUM_LEVELS, is_residual=True)

    def forward(self, stacked: Tensor) -> Tensor:
        """The canvas and the ids of its classes [N,4,H,W] -> the frame [N,3,H,W]."""
        classes = F.embedding(stacked[:, 3].long() + 1, self.classes).permute(0, 3, 1, 2)
        return self.unet(torch.cat([stacked[:, :3], classes], dim=1))


class Sims(Translator[Carry]):
    """The generator, its discriminator, and the photos that canvases are made from."""

    size_multiple = 2**_NUM_LEVELS

    def __init__(self, config: Config) -> None:
        super().__init__()
        self.config = config
        self.generator = _Generator(config)
        self.library = KeptLibrary()
        self.features = feature_adversary(config.features, config.num_labels, config.num_labels)

    def translate(self, condition: Condition, carry: Carry | None = None) -> tuple[Output, None]:
        return Output(frame_by_frame(self.generator, _stacked(condition))), None

    def rollout(self, batch: Batch, step: Step, carry: Carry | None = None) -> tuple[Output, None]:
        """Each class of a canvas first gets the mean color that it has in the target, which nothing could foretell."""
        canvas, labels = fold_time(_stacked(batch.window_condition)).split(3, dim=1)
        masks = (labels == torch.arange(self.config.num_labels).to(labels)[:, None, None]).to(canvas)
        wanted, found = (torch.einsum("nchw,nkhw->nck", one + 1.1, masks) for one in (fold_time(batch.window_target), canvas))
        canvas = (canvas + (canvas + 1.1) * torch.einsum("nck,nkhw->nchw", wanted / found.clamp(min=0.1) - 1, masks)).clamp(-1, 1)
        frames = self.generator(torch.cat([_enlarged(canvas), labels], dim=1)).unflatten(0, batch.window_target.shape[:2])
        return Output(frames, extras={"canvas": canvas, "labels": labels, "margins": _margins(masks)}), None

    def phases(self, stage: Stage) -> tuple[Phase, ...]:
        generator = Phase("generator", (self.generator,), OptimizerSettings(betas=ADAM_BETAS))
        return generator, *(feature_phases(self.config.features, self.features) if any(stage.adversarial) else ())

    def calibrate(self, batches: Iterable[Batch], networks: Networks) -> None:
        if self.features is not None:
            self.features.calibrate((fold_time(batch.target) for batch in batches), networks[self.features.network])

    def losses(self, phase: Phase, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        fake, real = fold_time(output.frames), fold_time(batch.window_target)
        canvas, labels, margins = (output.extras[name] for name in ("canvas", "labels", "margins"))
        losses: Losses = {}
        if self.features is not None:
            compared = fake, real, labels, output, networks[self.features.network]
            if phase.name == "feature_discriminator":
                return self.features.discriminator_losses(*compared)
            losses = self.features.generator_losses(*compared, factor=step.between(step.stage.adversarial))
        if self.config.l1_weight:
            losses["l1"] = self.config.l1_weight * (margins * (fake - real).abs()).mean()
        losses["canvas"] = self.config.canvas_weight * F.avg_pool2d((1 - margins) * (fake - canvas), 2).abs().mean()
        return losses


def _stacked(condition: Condition) -> Tensor:
    return torch.cat([condition.tensors["frames"], condition.tensors["labels"][:, :, None].float()], dim=2)


def _enlarged(canvases: Tensor) -> Tensor:
    """Canvases [N,3,H,W], blurred in turn as by each of `_ZOOMS`: in a video, textures grow on their way to the camera."""
    small = (
        F.interpolate(canvas[None], scale_factor=1 / zoom, mode="area")
        for canvas, zoom in zip(canvases, itertools.cycle(_ZOOMS), strict=False)
    )
    return torch.cat([F.interpolate(one, canvases.shape[2:], mode="bicubic") for one in small]).clamp(-1, 1)


def _margins(masks: Tensor) -> Tensor:
    """Where curbs and contact shadows are: the borders of large segments, [N,1,H,W] in 0..1, from masks [N,classes,H,W]."""
    around = F.interpolate(
        F.avg_pool2d(F.avg_pool2d(masks, 4), 5, 1, 2, count_include_pad=False), scale_factor=4.0, mode="bilinear"
    )
    share = (masks * around).sum(dim=1, keepdim=True)
    return (4 * torch.minimum(1 - share, share - 0.3)).clamp(0, 1) * (masks * (masks.mean((2, 3), True) > 0.1)).sum(1, True)


def build(config: Config, networks: Networks | None = None) -> Sims:
    """An untrained model.

    Raises:
        ConfigError: no condition is configured.
    """
    config.check_condition()
    return Sims(config)


def stages(config: Config, steps_per_epoch: int) -> tuple[Stage, ...]:
    """One stage for each linear section of the schedule."""
    return tuple(config.schedule.stage("joining segments", *ends, steps_per_epoch) for ends in config.schedule.stretches())
