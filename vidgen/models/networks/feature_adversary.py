"""Losses on a pretrained network's features, for generator and discriminators, on frames and pairs of frames."""

from collections.abc import Iterable
from dataclasses import dataclass, replace

import torch
from torch import Tensor, nn

from vidgen.models.networks.choices import DiscriminatorInput
from vidgen.models.networks.feature_discriminators import (
    FeatureDiscriminator,
    Features,
    FeatureStatistics,
    PixelDiscriminator,
    SegmentationDiscriminator,
    Shift,
    balancing_weights,
    detail_loss,
    feature_loss,
    hinge_discriminator,
    hinge_generator,
    segmentation_adversarial,
    texture_loss,
    weighted_feature_loss,
)
from vidgen.models.networks.feature_maps import FEATURE_MAPS, LITE0, FeatureNetwork
from vidgen.models.networks.losses import accuracy
from vidgen.types import Losses, Output

_MOST_PIXELS = 1024 * 512
_KEY = "features"
_TEXTURE_STRIDE = 4
_LIKENESS_STRIDE = 16
"""The deepest maps that these losses compare."""


@dataclass(frozen=True)
class FeatureWeights:
    """Weights of the losses; a loss with weight 0 is not computed."""

    likeness: float = 0.0
    texture: float = 0.0
    gan: float = 0.0
    detail: float = 0.0
    pair_gan: float = 0.0


@dataclass(frozen=True)
class _Side:
    """Frames, and their normalized features."""

    frames: Tensor
    features: Features

    def detach(self) -> _Side:
        """The same without gradients to the generator."""
        return _Side(self.frames.detach(), [values.detach() for values in self.features])


@dataclass(frozen=True)
class _Compared:
    """The generated and the real frames of an update, under the same augmentation."""

    fake: _Side
    real: _Side
    condition: Tensor
    num_frames: int
    """Consecutive frames of each clip."""
    pixel_weights: Tensor | None = None
    """The weight of each pixel in the feature loss."""
    balance: Tensor | None = None
    """The weight of each pixel in the adversarial losses."""

    def detach(self) -> _Compared:
        """The same without gradients to the generator."""
        return replace(self, fake=self.fake.detach())


class FeatureAdversary(nn.Module):
    """The feature loss, the texture loss and discriminators conditioned on the labels: one for frames, on features by default, and
    one for pairs of consecutive frames, on the features of both.

    The generator's losses compute the features and store them in `Output.extras` for the discriminator's losses.

    Args:
        condition_channels: channels of the encoded condition.
        weights: weights of the losses; without `gan` there is no discriminator for frames, without `pair_gan` none for pairs.
        network: the name of the backbone that its methods are given.
        discriminator: input of the discriminator for frames.
        num_labels: classes, whose ids are the first channel of a condition; a segmentation discriminator predicts them.
        head_strides: strides of the features with a discriminator head.
        max_shift: largest random shift in pixels per update, equal for both; it keeps strided features from imprinting their grid.
        crop: (height, width) of the random part of larger frames that the backbone sees.
        balances_classes: let the pixels of rare classes count more in the feature loss and for the discriminator of frames.

    Buffers:
        calibrated: whether the statistics of the training frames are known.
    """

    calibrated: Tensor

    def __init__(
        self,
        condition_channels: int,
        weights: FeatureWeights,
        *,
        network: FeatureNetwork = LITE0,
        discriminator: DiscriminatorInput = "features",
        num_labels: int = 0,
        head_strides: tuple[int, ...] = (4, 8),
        max_shift: int = 8,
        crop: tuple[int, int] | None = None,
        balances_classes: bool = False,
    ) -> None:
        super().__init__()
        self.weights, self.max_shift, self.num_labels = weights, max_shift, num_labels
        self.network = network
        self.crop = crop
        self.balances_classes = balances_classes and num_labels > 0
        self._shapes = FEATURE_MAPS[network]
        self._num_likeness_maps = self._shapes.count_to(_LIKENESS_STRIDE)
        self.statistics = FeatureStatistics(self._shapes.channels)
        self.register_buffer("calibrated", torch.tensor(0))
        self.discriminator: FeatureDiscriminator | PixelDiscriminator | SegmentationDiscriminator | None = None
        self.pair_discriminator: FeatureDiscriminator | None = None
        judged = self._shapes.between(min(head_strides), max(self._shapes.critic_stride, *head_strides))
        self._maps = range(judged.start, judged.stop)
        if weights.gan and discriminator == "pixels":
            self.discriminator = PixelDiscriminator(condition_channels, num_labels=num_labels)
        elif weights.gan and discriminator == "segmentation":
            self.discriminator = SegmentationDiscriminator(num_labels)
        elif weights.gan:
            self.discriminator = self._of_features(condition_channels, head_strides)
        if weights.pair_gan:
            self.pair_discriminator = self._of_features(condition_channels, head_strides, num_frames=2)

    def _of_features(self, condition_channels: int, head_strides: tuple[int, ...], *, num_frames: int = 1) -> FeatureDiscriminator:
        channels, strides = ([values[index] for index in self._maps] for values in (self._shapes.channels, self._shapes.strides))
        return FeatureDiscriminator(
            channels, strides, condition_channels, num_labels=self.num_labels, num_frames=num_frames, head_strides=head_strides
        )

    def calibrate(self, frames: Iterable[Tensor], backbone: nn.Module) -> None:
        """Measure the feature statistics of real frames, [N,3,H,W] in -1..1 each."""
        with torch.no_grad():
            self.statistics.measure(backbone(_part(frame, turn)) for turn, frame in enumerate(frames))
        self.calibrated.fill_(1)

    def generator_losses(
        self,
        fake: Tensor,
        real: Tensor,
        condition: Tensor,
        output: Output,
        backbone: nn.Module,
        *,
        factor: float = 1.0,
        num_alike: int | None = None,
        pixel_weights: Tensor | None = None,
    ) -> Losses:
        """Losses of the generator.

        Args:
            fake, real: [N,3,H,W] in -1..1.
            condition: [N,C,H,W], encoded, with ids instead of one-hot labels.
            output: its extras pass the features to the discriminator's losses; pairs are taken from its clips.
            factor: for the adversarial loss.
            num_alike: number of leading frames that should match the real ones; the others are only for the discriminator.
            pixel_weights: [N,1,H,W], how much each pixel counts in the feature loss.
        """
        plays = factor > 0 and self.discriminates(output.frames.shape[1])
        num_maps = self._num_critic_maps if plays else self._num_likeness_maps
        compared = self._compare(fake, real, condition, output, backbone, num_maps, pixel_weights)
        output.extras[_KEY] = compared.detach()
        features, truth = ([values[:num_alike] for values in side] for side in (compared.fake.features, compared.real.features))
        losses: Losses = {}
        if self.weights.likeness:
            maps = slice(0, self._num_likeness_maps)
            if compared.pixel_weights is None:
                difference = feature_loss(features[maps], truth[maps])
            else:
                difference = weighted_feature_loss(features[maps], truth[maps], compared.pixel_weights[:num_alike])
            losses["feature"] = self.weights.likeness * difference
        if self.weights.texture:
            maps = slice(0, self._shapes.count_to(_TEXTURE_STRIDE))
            losses["texture"] = self.weights.texture * texture_loss(features[maps], truth[maps])
        if self.weights.detail:
            losses["detail"] = self.weights.detail * detail_loss(fake[:num_alike], real[:num_alike])
        if self.discriminator is not None and plays:
            losses["feature_gan"] = self.weights.gan * factor * self._generator_loss(compared)
        if self.pair_discriminator is not None and plays and compared.num_frames > 1:
            (logits,) = self._pair_logits(compared, compared.fake)
            losses["pair_gan"] = self.weights.pair_gan * factor * hinge_generator(logits)
        return losses

    def discriminator_losses(self, fake: Tensor, real: Tensor, condition: Tensor, output: Output, backbone: nn.Module) -> Losses:
        """Losses of the discriminators, on the features from the generator's losses if available; same arguments."""
        compared: _Compared | None = output.extras.get(_KEY)
        if compared is None or len(compared.fake.features) < self._num_critic_maps:
            with torch.no_grad():
                compared = self._compare(fake, real, condition, output, backbone, self._num_critic_maps)
        losses: Losses = {}
        if self.discriminator is not None:
            losses["feature_discriminator"], output.accuracies["feature_discriminator"] = self._discriminator_loss(compared)
        if self.pair_discriminator is not None and compared.num_frames > 1:
            of_fake, of_real = self._pair_logits(compared, compared.fake, compared.real)
            losses["pair_discriminator"] = hinge_discriminator(of_fake, of_real)
            output.accuracies["pair_discriminator"] = accuracy(of_fake, of_real)
        return losses

    def discriminates(self, num_frames: int) -> bool:
        """Whether there is a discriminator for clips of `num_frames`."""
        return self.discriminator is not None or (self.pair_discriminator is not None and num_frames > 1)

    def _generator_loss(self, compared: _Compared) -> Tensor:
        (logits,) = self._logits(compared, compared.fake)
        if isinstance(self.discriminator, SegmentationDiscriminator):
            return self._naming_loss(logits, compared, real=True)
        return hinge_generator(logits, compared.balance)

    def _discriminator_loss(self, compared: _Compared) -> tuple[Tensor, Tensor]:
        """Return the loss and the accuracy."""
        fake, real = self._logits(compared, compared.fake, compared.real)
        if isinstance(self.discriminator, SegmentationDiscriminator):
            loss = self._naming_loss(fake, compared, real=False) + self._naming_loss(real, compared, real=True)
            return loss, accuracy([fake[0].argmax(1)], [real[0].argmax(1)])  # class 0 is "generated"
        return hinge_discriminator(fake, real, compared.balance), accuracy(fake, real)

    def _logits(self, compared: _Compared, *sides: _Side) -> list[list[Tensor]]:
        """Logits of each side, per head."""
        network, count = self.discriminator, len(sides)
        assert network is not None
        condition = _joined([compared.condition] * count)
        if isinstance(network, FeatureDiscriminator):
            logits = network([[_joined([side.features[index] for side in sides]) for index in self._maps]], condition)
        else:
            frames = _joined([side.frames for side in sides])
            logits = [network(frames)] if isinstance(network, SegmentationDiscriminator) else network(frames, condition)
        return _by_side(logits, count)

    def _pair_logits(self, compared: _Compared, *sides: _Side) -> list[list[Tensor]]:
        """Logits of all pairs of consecutive frames for each side, per head, conditioned on the later frame's labels."""
        assert self.pair_discriminator is not None

        def clips(values: Tensor) -> Tensor:
            return values.unflatten(0, (-1, compared.num_frames))

        features = [_joined([side.features[index] for side in sides]) for index in self._maps]
        before, after = ([clips(values)[:, part].flatten(0, 1) for values in features] for part in (slice(-1), slice(1, None)))
        condition = clips(_joined([compared.condition] * len(sides)))[:, 1:].flatten(0, 1)
        logits = self.pair_discriminator([before, after], condition)
        return _by_side(logits, len(sides))

    def _naming_loss(self, logits: list[Tensor], compared: _Compared, *, real: bool) -> Tensor:
        return segmentation_adversarial(logits[0], self._labels(compared), real=real, num_labels=self.num_labels)

    def _labels(self, compared: _Compared) -> Tensor:
        """int64 [N,H,W]; -1 has no class."""
        return compared.condition[:, 0].long()

    @property
    def _num_critic_maps(self) -> int:
        on_features = self.pair_discriminator is not None or isinstance(self.discriminator, FeatureDiscriminator)
        return self._maps.stop if on_features else self._num_likeness_maps

    def _compare(
        self,
        fake: Tensor,
        real: Tensor,
        condition: Tensor,
        output: Output,
        backbone: nn.Module,
        num_maps: int,
        pixel_weights: Tensor | None = None,
    ) -> _Compared:
        shift = Shift.draw(self.max_shift)
        part = self._draw_crop(fake)
        seen_fake, seen_real = shift(fake[part].float()), shift(real[part].float())
        with torch.no_grad():
            truth = self.statistics(backbone(seen_real, num_maps))
        features = self.statistics(backbone(seen_fake, num_maps))
        moved = shift(condition[part])
        if pixel_weights is not None:
            pixel_weights = shift(pixel_weights[part])
        balance = None
        if self.balances_classes:
            balance = balancing_weights(moved[:, :1].long(), self.num_labels)
            pixel_weights = balance if pixel_weights is None else balance * pixel_weights
        return _Compared(_Side(seen_fake, features), _Side(seen_real, truth), moved, output.frames.shape[1], pixel_weights, balance)

    def _draw_crop(self, frames: Tensor) -> tuple[slice, ...]:
        """Return the index of a random crop of frames [N,C,H,W]. Crops that stick out are pushed back, so edges are seen too."""
        index = [slice(None), slice(None)]
        for length, side in zip(frames.shape[-2:], self.crop or (), strict=False):
            center = int(torch.randint(length, ()))
            start = max(0, min(center - side // 2, length - side))
            index.append(slice(start, start + side))
        return tuple(index)

    @property
    def heads(self) -> tuple[nn.Module, ...]:
        """The trained parts of the discriminators; may be empty."""
        networks = (network for network in (self.discriminator, self.pair_discriminator) if network is not None)
        return tuple(network.heads if isinstance(network, FeatureDiscriminator) else network for network in networks)


def _by_side(logits: list[Tensor], count: int) -> list[list[Tensor]]:
    """Split logits per head for `count` sides into logits for each side, per head."""
    return [[values.chunk(count)[place] for values in logits] for place in range(count)]


def _joined(parts: list[Tensor]) -> Tensor:
    return parts[0] if len(parts) == 1 else torch.cat(parts)


def _part(frame: Tensor, turn: int) -> Tensor:
    """A frame [N,3,H,W], or by turns one of its vertical strips if it is large."""
    strips = frame.tensor_split(-(-frame.shape[-2:].numel() // _MOST_PIXELS), dim=-1)
    return strips[turn % len(strips)]
