"""Adds fine texture to the frames of the generator for paired video, which a pixel loss has left soft.

    new, held = network(plain frame)
    detail    = new + held * (1 - mask) * (warp(previous detail) - new)
    frame     = plain frame + detail

The plain frame and its mask are learned first, and then stay as they are. The detail only changes the brightness. It learns from
two discriminators, for which the real detail is what the plain frame lacks of the target. The image discriminator makes it sharp,
and the temporal one steady. The network never sees its own results, so patterns cannot grow along a video.

Source: Chu et al., "Learning Temporal Coherence via Self-Supervision for GAN-based Video Generation", SIGGRAPH 2020.
"""

import functools
import math
from collections.abc import Iterable
from dataclasses import replace

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from flow.warp import in_frame
from vidgen.models.networks.encoding import fold_time
from vidgen.models.networks.feature_discriminators import Features, FeatureStatistics, feature_loss
from vidgen.models.networks.feature_maps import FEATURE_MAPS
from vidgen.models.networks.tiles import Window
from vidgen.models.networks.warps import warp_bicubic
from vidgen.models.translators.base import Networks
from vidgen.models.vid2vid.discriminators.detail import (
    DEEPEST_STRIDE,
    DetailDiscriminator,
    DetailMotionDiscriminator,
    relativistic_loss,
    share_ranked_right,
)
from vidgen.models.vid2vid.generators.paired import PairedModel, pixel_loss
from vidgen.models.vid2vid.generators.paired_tiles import TiledFrame
from vidgen.models.vid2vid.recurrence import Drawing, FrameInputs, compose
from vidgen.models.vid2vid.settings import Config
from vidgen.models.vid2vid.settings.textured import TexturedSettings
from vidgen.types import Batch, Condition, Losses, OptimizerSettings, Output, Phase, Stage, Step

_CHANNELS, _DILATIONS = 16, (2, 4, 1)
_COARSE_PIXELS = 9
"""The network sees how a pixel differs from the mean of a square with this side."""
_REACH = _COARSE_PIXELS // 2 + 2 + sum(_DILATIONS) + 1
"""How many pixels around it the detail of a pixel depends on."""
_GAIN = 8.0
"""Brings fine detail to about -1..1."""
_DETAIL_SCALE = 0.1
_LEARNING_RATE = 1e-3
_WARMUP_SHARE = 0.05
_CLIP_FRAMES, _CROP_DIVISOR = 3, 2
_GENERATOR_OPTIMIZER = OptimizerSettings(betas=(0.5, 0.99), muon_smallest_side=_CHANNELS, muon_momentum=0.7)
_CRITIC_OPTIMIZER = OptimizerSettings(2.0, (0.0, 0.99), muon_smallest_side=_CHANNELS, muon_momentum=0.5)
_CALIBRATION_PIXELS = 256
_MOST_REAL_CHANGE = 0.3
"""Most of the change of real detail along the flow is noise, compression and the flow's own error. At most this share counts."""
_IMAGE, _TEMPORAL = "image_discriminator", "temporal_discriminator"


class MirroredConvolution(nn.Conv2d):
    """A layer whose last channels are the mirror images of its first ones. A stack of them treats left and right alike.

    Source: Cohen and Welling, "Group Equivariant Convolutional Networks", ICML 2016.
    """

    def __init__(self, in_channels: int, out_channels: int, side: int, dilation: int = 1) -> None:
        super().__init__(in_channels, out_channels, side, padding=dilation * (side // 2), dilation=dilation, bias=False)

    def forward(self, features: Tensor) -> Tensor:
        return self._conv_forward(features, (self.weight + self.weight.flip(0, 1, 3)) / 2**0.5, None)


class DetailNetwork(nn.Module):
    """Draws detail, which is 0 at first.

    Without strides it cannot draw a grid, without biases it leaves flat areas flat, and it has no favorite diagonal to hatch along.
    """

    def __init__(self) -> None:
        super().__init__()
        self.stem = MirroredConvolution(1, _CHANNELS, 5)
        self.layers = nn.ModuleList(MirroredConvolution(_CHANNELS, _CHANNELS, 3, dilation) for dilation in _DILATIONS)
        self.head = MirroredConvolution(_CHANNELS, 1, 3)
        self.hold = nn.Parameter(torch.zeros(_CHANNELS + 1))
        nn.init.zeros_(self.head.weight)

    def forward(self, frame: Tensor) -> tuple[Tensor, Tensor]:
        """Return the detail for [N,3,H,W], and the share of the past detail that it would keep; [N,1,H,W] both."""
        fine = _GAIN * _fine_part(_brightness(frame))
        # One channel fits both layouts, so only these strides make the layers take the faster one, with channels last.
        features = F.relu(self.stem(fine.squeeze(1).unsqueeze(-1).permute(0, 3, 1, 2)), inplace=True)
        for layer in self.layers:
            features = features + F.relu(layer(features), inplace=True)
        log_odds = F.conv2d(features, self.hold[1:].view(1, -1, 1, 1), _GAIN * self.hold[:1])
        return _DETAIL_SCALE * self.head(features).float(), torch.sigmoid(log_odds.float())


class TexturedModel(PairedModel):
    """Runs and trains a `PairedNetwork`, and a `DetailNetwork` after it."""

    def __init__(self, config: Config) -> None:
        super().__init__(config)
        self.texture = texture = config.generator_as(TexturedSettings)
        self.invents_detail = True
        self.network.add_module("detail", DetailNetwork())
        maps = FEATURE_MAPS[texture.network]
        self._num_maps = maps.count_to(DEEPEST_STRIDE)
        self.statistics = FeatureStatistics(maps.channels[: self._num_maps]) if texture.needs_features else None
        self.critics = nn.ModuleDict()
        if texture.image_gan_weight:
            self.critics[_IMAGE] = DetailDiscriminator(maps)
        if texture.temporal_gan_weight and self.num_past_frames:
            self.critics[_TEMPORAL] = DetailMotionDiscriminator()

    @property
    def detail_network(self) -> nn.Module:
        """The part of the generator that learns from the discriminators."""
        return self.network.get_submodule("detail")

    def first_memory(self, size: tuple[int, int]) -> dict[str, Tensor]:
        height, width = (self.upscale * side for side in size)
        return {"added": torch.zeros(1, 3, height, width)} if self.num_past_frames else {}

    def draw(self, inputs: FrameInputs) -> Drawing:
        if inputs.training is not None and inputs.training.stage.learning != "finest":
            return self._draw(inputs)
        return self._draw_tiled(inputs) or self._draw_textured(inputs)

    def _draw_textured(self, inputs: FrameInputs) -> Drawing:
        if not self.num_past_frames:
            plain = self._draw(inputs).image
            detail, _ = self.detail_network(plain)
            return _with_detail(plain, detail, inputs)

        added_before = inputs.memory["added"]  # the detail, as far as it was not clipped
        plain_before = (inputs.previous - added_before).detach()
        made = compose(self._draw(replace(inputs, past=(plain_before.unsqueeze(1),))), raw_only=inputs.raw_only)
        assert made.flow is not None
        assert made.mask is not None
        assert made.warped is not None
        new, held = self.detail_network(made.frame)
        detail = torch.lerp(new, warp_bicubic(_brightness(added_before), made.flow), held * (1 - made.mask))
        drawing = _with_detail(made.frame, detail, inputs)
        parts = {"raw": made.raw, "flow": made.flow, "mask": made.mask, "warped": made.warped}
        return replace(drawing, memory={"added": drawing.image - made.frame}, extras={**drawing.extras, **parts})

    def _draw_tile(self, frame: TiledFrame, window: Window) -> dict[str, Tensor]:
        inputs, outer = frame.inputs, frame.around(window, math.ceil(_REACH / self.upscale))
        made = frame.composed(outer, lambda box: box.of(inputs.previous) - box.of(inputs.memory["added"]))
        inner = window.within(outer).times(self.upscale)
        plain, (detail, held) = inner.of(made.frame), map(inner.of, self.detail_network(made.frame))
        if made.mask is not None:
            before = frame.warped(window, lambda box: _brightness(box.of(inputs.memory["added"])))
            detail = torch.lerp(detail, before, held * (1 - inner.of(made.mask)))
        image = (plain + detail).clamp(-1, 1)
        memory = dict.fromkeys(inputs.memory, image - plain)
        return {"frame": image, "detail": frame.sparse(detail), **memory, **frame.parts(made, inner)}

    def explain(self, condition: Condition, output: Output) -> dict[str, Tensor]:
        pictures = super().explain(condition, output)
        detail = F.interpolate(_GAIN * output.extras["detail"][:, -1], output.frames.shape[-2:]).clamp(-1, 1).expand(-1, 3, -1, -1)
        return dict(("detail", detail) if name == "no foreground" else (name, image) for name, image in pictures.items())

    # -- training -----------------------------------------------------------------------------------------------------

    def calibrate(self, batches: Iterable[Batch], networks: Networks) -> None:
        batches = list(batches)
        super().calibrate(batches, networks)
        if self.statistics is not None:
            backbone = networks[self.texture.network]
            self.statistics.measure(backbone(_middle(fold_time(batch.target)), self._num_maps) for batch in batches)

    @classmethod
    def stages(cls, config: Config, steps_per_epoch: int) -> tuple[Stage, ...]:
        """Return the stages of the pixel loss, and then those of the texture."""
        (schedule,), settings = config.schedules, config.generator_as(TexturedSettings)
        num_steps = settings.texture_share * schedule.total_epochs * steps_per_epoch
        num_frames = 1 if config.num_input_frames == 1 else _CLIP_FRAMES
        of_clips = Stage("texture", 1, 0.0, 0.0, num_frames, num_frames, num_frames, learning="finest", crop_divisor=_CROP_DIVISOR)
        rates = ((_WARMUP_SHARE, _LEARNING_RATE / 10, _LEARNING_RATE), (1 - _WARMUP_SHARE, _LEARNING_RATE, 0.0))
        texturing = [
            replace(of_clips, num_steps=max(1, round(share * num_steps)), learning_rate=first, final_learning_rate=last)
            for share, first, last in rates
        ]
        return (*(() if settings.learns_only_texture else super().stages(config, steps_per_epoch)), *texturing)

    def phases(self, stage: Stage) -> tuple[Phase, ...]:
        if stage.learning != "finest":
            return super().phases(stage)
        critics = (Phase(name, (critic,), _CRITIC_OPTIMIZER) for name, critic in self.critics.items())
        return Phase("generator", (self.detail_network,), _GENERATOR_OPTIMIZER), *critics

    def applies(self, phase: Phase, batch: Batch) -> bool:
        return batch.stop - batch.start > 1 if phase.name == _TEMPORAL else super().applies(phase, batch)

    def losses(self, phase: Phase, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        if step.stage.learning != "finest":
            return super().losses(phase, step, batch, output, networks)
        if phase.name == "generator":
            return self._detail_losses(batch, output, networks)
        real, fake = map(self.critics[phase.name], output.extras[phase.name])
        output.accuracies[phase.name] = share_ranked_right(real, fake)
        return {phase.name: relativistic_loss(real, fake)}

    def _detail_losses(self, batch: Batch, output: Output, networks: Networks) -> Losses:
        """Compute the generator's losses, and leave what each discriminator sees in the output's extras."""
        texture, plain, detail = self.texture, output.extras["plain"], output.extras["detail"]
        lacking = _brightness(batch.window_target - plain)
        losses = {"pixel": texture.pixel_weight * pixel_loss(detail - lacking)}
        if texture.needs_features:
            real, fake = (self._features(plain[:, -1] + each[:, -1], networks) for each in (lacking, detail))
            losses["feature"] = texture.likeness_weight * feature_loss(fake, real)
            if _IMAGE in self.critics:
                output.extras[_IMAGE] = real, [values.detach() for values in fake]
                losses["image_gan"] = texture.image_gan_weight * self._fooling_loss(_IMAGE, real, fake)
        if _TEMPORAL in self.critics and detail.shape[1] > 1:
            real_change, fake_change = _changes_along_flow(lacking, detail, output.extras["flow"][:, -1])
            output.extras[_TEMPORAL] = real_change, fake_change.detach()
            losses["temporal_gan"] = texture.temporal_gan_weight * self._fooling_loss(_TEMPORAL, real_change, fake_change)
        return losses

    def _features(self, frames: Tensor, networks: Networks) -> Features:
        assert self.statistics is not None
        return self.statistics(networks[self.texture.network](frames, self._num_maps))

    def _fooling_loss(self, name: str, real: Features | Tensor, fake: Features | Tensor) -> Tensor:
        return relativistic_loss(self.critics[name](fake), self.critics[name](real))


def _with_detail(plain: Tensor, detail: Tensor, inputs: FrameInputs) -> Drawing:
    frame = plain + detail
    return Drawing(frame if inputs.training else frame.clamp(-1, 1), extras={"plain": plain, "detail": detail})


def _changes_along_flow(real: Tensor, fake: Tensor, flow: Tensor) -> tuple[Tensor, Tensor]:
    """Return how the last frame of two clips of detail [B,T,1,H,W] differs from the one before, amplified."""
    real_change, fake_change = ((clip[:, -1] - warp_bicubic(clip[:, -2], flow)) * in_frame(flow) for clip in (real, fake))
    weakening = _MOST_REAL_CHANGE * torch.rand(len(real), 1, 1, 1, device=real.device)
    return torch.tanh(_GAIN * weakening * real_change), torch.tanh(_GAIN * fake_change)


def _brightness(images: Tensor) -> Tensor:
    red, green, blue = images.split(1, dim=-3)
    return (red + green + blue) / 3


def _fine_part(images: Tensor) -> Tensor:
    padded = F.pad(images, (_COARSE_PIXELS // 2,) * 4, mode="replicate")
    for axis in (-2, -1):  # several times as fast as pooling
        padded = functools.reduce(torch.add, (padded.narrow(axis, shift, images.shape[axis]) for shift in range(_COARSE_PIXELS)))
    return images - padded / _COARSE_PIXELS**2


def _middle(frames: Tensor) -> Tensor:
    top, left = (max(0, side - _CALIBRATION_PIXELS) // 2 for side in frames.shape[-2:])
    return frames[..., top : top + _CALIBRATION_PIXELS, left : left + _CALIBRATION_PIXELS]
