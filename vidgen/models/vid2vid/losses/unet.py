"""The losses of the generator `unet`, and of its discriminators, for windows of one frame."""

from collections.abc import Iterable
from dataclasses import replace
from functools import cached_property

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.models.networks.compact_layers import averaged
from vidgen.models.networks.layers import beside
from vidgen.models.networks.warps import warp_bicubic
from vidgen.models.translators.base import Networks
from vidgen.models.vid2vid.blocks.looks import CELL, class_shares, looks_of
from vidgen.models.vid2vid.discriminators.projected import FrameCritic, Head, Views, hinge_loss, reduced, weighted_mean
from vidgen.models.vid2vid.settings import Config
from vidgen.types import Batch, Losses, Output

_RAW_SHARE = 0.35
"""So many frames are judged as they were drawn, before the blend. Otherwise, what is drawn over a past turns into a blur."""
_LARGEST_SHIFT = 4
"""Frames are judged shifted. Otherwise, the generator draws patterns that fit the strides of its judges."""
_PIXEL_HEAD_WEIGHT = 2.0
"""The head on pixels gives weaker gradients than those on features."""
_CLASS_WEIGHTS = (0.5, 3.0)
_COMMON_SHARE = 0.15
"""A class that covers this share of the frames counts once. Rarer ones count more, by the root."""
_LOOK_WEIGHT, _RANGE_WEIGHT = 4.0, 8.0
_ERROR_GAIN, _LARGEST_ERROR = 6.0, 3.0
_NOISE = 0.03
"""The temporal discriminator sees no smaller error. Otherwise, the generator would imitate the noise of cameras and codecs."""
_TRUST_DECAY = 12.0
_FREE_CHANGE = 0.5
"""A generated frame may change by this share of what the real one does, without a loss."""


class Critics(nn.Module):
    """The image discriminators, the temporal one, and how much each class counts."""

    class_weights: Tensor

    def __init__(self, config: Config, networks: Iterable[str]) -> None:
        super().__init__()
        width = config.discriminators.base_channels
        self.frames = FrameCritic(tuple(networks), width, config.num_labels)
        self.motion = Head.of_pixels(8, width, config.num_labels)
        self.register_buffer("class_weights", torch.ones(1, config.num_labels, 1, 1))

    def calibrate(self, frames: list[Tensor], shares: Tensor, networks: Networks) -> None:
        """Measure real frames, [1,3,H,W] each, in which the classes have some shares [num_labels]."""
        self.frames.calibrate(frames, networks)
        self.class_weights.copy_((_COMMON_SHARE / shares).sqrt().clamp(*_CLASS_WEIGHTS)[:, None, None])


class Comparison:
    """A generated frame beside the real one. The phases of an update share it, so each feature is computed once.

    Args:
        shrink: the factor by which the U-Net's frames are smaller than these.
    """

    def __init__(self, critics: Critics, config: Config, batch: Batch, output: Output, networks: Networks, shrink: int) -> None:
        assert batch.condition.labels is not None
        output = replace(output, extras=dict(output.extras))  # the given extras will hold this object, and a cycle would keep both
        self._critics, self._weights, self._batch, self._output, self._shrink = critics, config.losses, batch, output, shrink
        self._frame, self._real = output.frames[:, 0], batch.window_target[:, 0]
        self._shares = class_shares(batch.condition.labels[:, batch.start], config.num_labels)
        self._importance = (self._shares * critics.class_weights).sum(1, keepdim=True)
        self._known, self._changed, self._speed = output.extras["evidence"][:, 0].split(1, dim=1)
        assert output.raw is not None
        self._judged = self._frame.where(torch.rand_like(self._known[..., :1, :1]) > _RAW_SHARE, output.raw[:, 0])
        shift = torch.randint(-_LARGEST_SHIFT, _LARGEST_SHIFT, (2,), device=self._frame.device)
        self._views = critics.frames.views(_shifted(self._judged, shift), networks)
        with torch.no_grad():
            self._real_views: Views = critics.frames.views(_shifted(self._real, shift), networks)

    def generator_losses(self, adversarial: float | None) -> Losses:
        """Compute the generator's losses, with a factor on the adversarial ones; None leaves those out."""
        weights, frame, looks = self._weights, self._judged, self._output.extras["looks"][:, 0]
        compared = zip(self._views.compared, self._real_views.compared, strict=True)
        differences = [(ours - real).abs().mean(1, keepdim=True) for ours, real in compared]
        perceptual = [weighted_mean(_in_cells(each.float(), self._shares), self._importance) for each in differences]
        drawn_looks = looks_of(F.avg_pool2d(frame, self._shrink), F.avg_pool2d(self._shares, self._shrink))
        has_look = looks[..., -1] * drawn_looks[..., -1].detach()
        losses = {
            "perceptual": weights.perceptual_weight * torch.stack(perceptual).mean(),
            "texture": weights.feature_matching_weight * self._texture_difference(),
            "l1": weights.l1_weight * F.l1_loss(frame, self._real),
            "look": _LOOK_WEIGHT * ((drawn_looks - looks)[..., :-1].abs().mean(2) * has_look).sum() / has_look.sum().clamp(min=1),
            "range": _RANGE_WEIGHT * self._output.extras["excess"].mean(),
            "warp": weights.warp_weight * self._needless_change(),
        }
        if weights.gan_weight and adversarial is not None:
            seen = zip(self._critics.frames.heads, self._views.judged, strict=True)
            of_pixels, *of_features = (weighted_mean(-head(x, self._shares)[0], self._importance) for head, x in seen)
            losses["gan"] = adversarial * weights.gan_weight * (_PIXEL_HEAD_WEIGHT * of_pixels + sum(of_features))
        if weights.temporal_gan_weight and adversarial is not None:
            logits = self._critics.motion(self._motion(self._frame, self._errors[0]), self._shares)[0]
            losses["temporal_gan"] = adversarial * weights.temporal_gan_weight * weighted_mean(-logits, self._known)
        return losses

    def image_discriminator_losses(self) -> Losses:
        """Compute the loss of the heads that judge single frames."""
        seen = zip(self._critics.frames.heads, self._views.judged, self._real_views.judged, strict=True)
        results = [hinge_loss(head(torch.cat([ours.detach(), real]), self._shares), self._importance) for head, ours, real in seen]
        losses, accuracies = (torch.stack(values) for values in zip(*results, strict=True))
        self._output.accuracies["image_discriminator"] = accuracies.mean()
        return {"image_discriminator": losses.sum()}

    def temporal_discriminator_losses(self) -> Losses:
        """Compute the loss of the head that judges how a frame differs from its warped predecessor."""
        seen = [self._motion(*pair).detach() for pair in zip((self._frame, self._real), self._errors, strict=True)]
        loss, accuracy = hinge_loss(self._critics.motion(torch.cat(seen), self._shares), self._known)
        self._output.accuracies["temporal_discriminator"] = accuracy
        return {"temporal_discriminator": loss}

    def _texture_difference(self) -> Tensor:
        """Return how much the mean strength of each feature differs in each class. Unlike the perceptual loss, it does not blur."""
        differences = []
        for ours, real in zip(self._views.compared, self._real_views.compared, strict=True):
            excess = _in_cells((ours.abs() - real.abs()).float(), self._shares)
            sums = reduced(self._shares, excess).flatten(2) @ excess.flatten(2).mT
            differences.append((sums.abs().mean(2) * self._critics.class_weights.flatten()).sum() / excess[:, 0].numel())
        return torch.stack(differences).mean()

    @cached_property
    def _errors(self) -> tuple[Tensor, Tensor]:
        """The warping errors of the generated and of the real frame, each along its own flow."""
        batch, output = self._batch, self._output
        assert batch.flow is not None
        assert output.warped is not None
        real = self._real - warp_bicubic(batch.previous_target[:, 0], batch.flow[:, batch.start])
        return self._known * (self._frame - output.warped[:, 0]), self._known * real

    def _motion(self, frame: Tensor, error: Tensor) -> Tensor:
        error = F.softshrink(averaged(error), _NOISE)
        return beside(frame, (_ERROR_GAIN * error).clamp(-_LARGEST_ERROR, _LARGEST_ERROR), self._known, self._speed)

    def _needless_change(self) -> Tensor:
        """Return how much the frame changes along the flow where neither the real frame nor the labels do."""
        ours, real = (F.avg_pool2d(error.abs().mean(1, keepdim=True), CELL) for error in self._errors)
        trust = torch.exp(-_TRUST_DECAY * real) * (1 - F.max_pool2d(self._changed, CELL))
        return weighted_mean(trust * F.relu(ours - _FREE_CHANGE * real), self._known)


def _shifted(frames: Tensor, shift: Tensor) -> Tensor:
    """Move frames [N,C,H,W] by some rows and columns, [2], and mirror what is missing."""
    for axis, pixels in enumerate(shift, start=2):
        last = frames.shape[axis] - 1
        frames = frames.index_select(axis, last - (last - (torch.arange(last + 1, device=shift.device) + pixels).abs()).abs())
    return frames


def _in_cells(values: Tensor, cells: Tensor) -> Tensor:
    return reduced(values, cells) if values.shape[-1] > cells.shape[-1] else values
