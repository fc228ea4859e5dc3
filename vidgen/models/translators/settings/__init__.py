"""Settings shared by several translators: condition, loss weights and schedules. Does not import torch.

The modules of this package hold the configurations of the translators, so that they can be read without their networks.
"""

from __future__ import annotations

import itertools
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, Literal, Self

from pydantic import Field

from vidgen.errors import ConfigError
from vidgen.models.networks.choices import DiscriminatorInput
from vidgen.models.networks.feature_maps import LITE0, FeatureNetwork, default_network
from vidgen.system.config import Settings
from vidgen.types import Input, OptimizerSettings, Phase, Stage

if TYPE_CHECKING:
    from vidgen.models.networks.feature_adversary import FeatureAdversary, FeatureWeights

Count = Annotated[int, Field(ge=1)]
Weight = Annotated[float, Field(ge=0)]
Material = Literal["pairs", "labeled_clips", "labeled_frames", "streets", "filmed_drives", "rendered_drives"]
"""The kinds of data that a model can have a recipe for. A model that has one for filmed drives learns from no other footage."""


@dataclass(frozen=True)
class DataFacts:
    """Model settings that follow from the data.

    Attributes:
        num_labels: classes of the label maps; 0 for none.
        condition_channels: channels of the condition images and edges together.
        has_instances: whether there are instance maps.
        size: (height, width) of the ground truth.
        has_style: whether a style image for the whole video is given.
        num_classes: classes of whole images; 0 for none.
        has_canvas, has_camera_flow: whether these are made from the label maps.
        has_library: whether the canvases of clips are painted from a library, as in use.
        label_lineages: the standard name of each label, followed by those of ever more general classes.
        upscale: how many times as wide and high the ground truth is as the condition. `size` is then that of the condition.
    """

    num_labels: int
    condition_channels: int
    has_instances: bool
    size: tuple[int, int]
    has_style: bool = False
    num_classes: int = 0
    has_canvas: bool = False
    has_camera_flow: bool = False
    has_library: bool = False
    label_lineages: tuple[tuple[str, ...], ...] = ()
    upscale: int = 1


class ModelConfig(Settings):
    """Base of all translators' configurations."""

    needs_pairs: ClassVar[bool] = True
    """Whether its losses compare a result with the real image of the same condition."""

    def following(self, facts: DataFacts) -> Self:
        """The configuration with settings filled in from the data.

        Raises:
            ConfigError: a setting contradicts the data, or the data lack a required condition.
        """
        return self

    def for_use(self) -> Self:
        """The configuration without training-only parts, for compact model files."""
        return self

    def recipes(self) -> Mapping[Material, str]:
        """Return the included configuration that trains this model, for each kind of data that it is made for."""
        return {}

    def tuning_values(self, traffic_labels: Sequence[int]) -> Mapping[str, Any]:
        """Return the changes by key path that fit the recipe for filmed drives to this model, and to the drives' classes."""
        return {}

    def learning_size(self) -> tuple[int, int] | None:
        """Return the (height, width) to which the model reduces frames of any size, if it does."""
        return None

    def result_scale(self) -> int:
        """Return how many times as wide and high the model's frames are as its inputs."""
        return 1

    def _filled(self, **found: object) -> Self:
        for name, value in found.items():
            stated = getattr(self, name)
            if stated and stated != value:
                raise ConfigError(f"model.{name}: {stated}, but the data have {value}; leave it out to use the value from the data")
        return self.model_copy(update=found)


class ConditionalConfig(ModelConfig):
    """A model that reads label maps, images, edges or instances of every frame."""

    reads_style: ClassVar[bool] = False
    """Whether a style image for the whole video is also read."""

    num_labels: Annotated[int, Field(ge=0)] = 0
    """Classes of the label maps; 0 if the condition is images."""
    condition_channels: Annotated[int, Field(ge=0)] = 0
    """Channels of condition images (1 for edges, 3 for each image); 0 for labels."""
    use_instances: bool = False
    """Also read instance maps, as boundary edges."""

    @property
    def channels_per_frame(self) -> int:
        return self.num_labels + self.condition_channels + int(self.use_instances)

    def frame_inputs(self) -> tuple[Input, ...]:
        """The declared inputs of a frame."""
        every = (
            Input("labels", "labels", self.num_labels),
            Input("frames", "picture", self.condition_channels),
            Input("instances", "instances", int(self.use_instances)),
        )
        return tuple(item for item in every if item.channels)

    def following(self, facts: DataFacts) -> Self:
        if not facts.num_labels and not facts.condition_channels:
            raise ConfigError("data.condition: is empty; this model needs label maps, images or edges")
        if facts.has_style != self.reads_style:
            kind = getattr(self, "kind", "this model")
            fault = "is not set, but {} reads a style image" if self.reads_style else "is set, but {} does not read a style image"
            raise ConfigError(f"data.condition.style: {fault.format(kind)}")
        return self._filled(
            num_labels=facts.num_labels, condition_channels=facts.condition_channels, use_instances=facts.has_instances
        )

    def check_condition(self) -> None:
        """Check that the model has something to read.

        Raises:
            ConfigError: no condition is configured.
        """
        if self.channels_per_frame == 0:
            raise ConfigError("model: neither num_labels nor condition_channels is set; the model needs a condition")


class OnFeatures(Settings):
    """Base of the settings of losses that need a pretrained network."""

    earlier_defaults: ClassVar[Mapping[str, Any]] = {"network": LITE0}

    network: FeatureNetwork = Field(default_factory=default_network)
    """The pretrained network, which is downloaded at first use; resnet18 by default."""


class FeatureSettings(OnFeatures):
    """Losses and a discriminator on the features of a pretrained network."""

    likeness_weight: Weight = 10.0
    """Difference between the normalized features of the generated and the real image."""
    texture_weight: Weight = 0.0
    """Difference of the local deviation of shallow features: the same amount of fine structure, but not pixel by pixel."""
    detail_weight: Weight = 0.0
    """Difference of the mean strength of fine detail in small windows."""
    gan_weight: Weight = 0.0
    """Adversarial loss of the discriminator; 0 for none."""
    pair_gan_weight: Weight = 0.0
    """Adversarial loss of a discriminator on the features of two consecutive frames, for videos; 0 for none."""
    discriminator: DiscriminatorInput = "features"
    """Input of the discriminator: features, pixels, or pixels that it classifies (segmentation, as in OASIS; for label maps)."""
    head_strides: tuple[Count, ...] = (4, 8)
    """Strides of the features with a discriminator head: 4, 8, 16, 32."""
    max_shift: Annotated[int, Field(ge=0)] = 8
    """Random shift in pixels before the feature network, new in every update, to avoid imprinting its grid."""
    balance_classes: bool = False
    """With label maps: let the pixels of rare classes, such as cars and signs, count more in the feature loss and the GAN loss."""
    crop: tuple[Annotated[int, Field(ge=32)], Annotated[int, Field(ge=32)]] | None = None
    """Height and width of a random part of the frames that the feature network sees, to save time; by default it sees all."""
    learning_rate_scale: Annotated[float, Field(gt=0)] = 0.8
    """Factor on the learning rate for the discriminator."""

    def weights(self) -> FeatureWeights:
        """The weights in the form used by the networks."""
        from vidgen.models.networks.feature_adversary import FeatureWeights

        return FeatureWeights(self.likeness_weight, self.texture_weight, self.gan_weight, self.detail_weight, self.pair_gan_weight)


def feature_adversary(
    chosen: FeatureSettings | None, condition_channels: int, num_labels: int, *, has_clips: bool = False
) -> FeatureAdversary | None:
    """The losses and discriminators for the settings, or None.

    Args:
        condition_channels: channels of the encoded condition, starting with one for each of the `num_labels` classes.
        has_clips: whether training uses consecutive frames.

    Raises:
        ConfigError: segmentation is set without classes, or a loss on pairs of frames without clips.
    """
    if chosen is None:
        return None
    if chosen.discriminator == "segmentation" and not num_labels:
        raise ConfigError("model.features.discriminator: segmentation needs label maps")
    if chosen.pair_gan_weight and not has_clips:
        raise ConfigError(
            "model.features.pair_gan_weight: needs pairs of frames, but this translator generates frames independently"
        )
    from vidgen.models.networks.feature_adversary import FeatureAdversary

    return FeatureAdversary(
        condition_channels,
        chosen.weights(),
        network=chosen.network,
        discriminator=chosen.discriminator,
        num_labels=num_labels,
        head_strides=chosen.head_strides,
        max_shift=chosen.max_shift,
        crop=chosen.crop,
        balances_classes=chosen.balance_classes,
    )


def feature_phases(chosen: FeatureSettings | None, adversary: FeatureAdversary | None) -> tuple[Phase, ...]:
    """The phase of the feature discriminators, if any."""
    if chosen is None or adversary is None or not adversary.heads:
        return ()
    return (Phase("feature_discriminator", adversary.heads, OptimizerSettings(chosen.learning_rate_scale, (0.0, 0.99))),)


class ScaleSchedule(Settings):
    """The schedule of one scale; an epoch is one pass over the data unless `train.steps_per_epoch` says otherwise."""

    epochs: Annotated[int, Field(ge=0)] = 100
    """Epochs at the full learning rate."""
    decay_epochs: Annotated[int, Field(ge=0)] = 100
    """Epochs over which it falls to zero."""
    learning_rate: Annotated[float, Field(gt=0)] = 2e-4
    finest_only_epochs: Annotated[int, Field(ge=0)] = 0
    """Epochs at the start in which only the finest scale is trained."""
    warmup_epochs: Annotated[int, Field(ge=0)] = 0
    """Epochs at the start over which the learning rate rises from a tenth."""
    final_rate_share: Annotated[float, Field(ge=0, le=1)] = 0.0
    """Share of the learning rate that is left at the end of the decay."""
    adversarial_from_epoch: Annotated[int, Field(ge=0)] = 0
    """Epochs at the start without discriminators."""
    adversarial_ramp_epochs: Annotated[int, Field(ge=0)] = 0
    """Epochs over which the weight of the adversarial losses then rises to its full value."""

    @property
    def total_epochs(self) -> int:
        return self.epochs + self.decay_epochs

    @property
    def edges(self) -> set[int]:
        """Epochs at which the slope of a rate or weight changes."""
        start, ramp = self.adversarial_from_epoch, self.adversarial_ramp_epochs
        return {0, self.warmup_epochs, start, start + ramp, self.epochs, self.total_epochs}

    def stretches(self, *further: int) -> Iterator[tuple[int, int]]:
        """First and last epoch of every linear section; `further` epochs also end one."""
        return itertools.pairwise(sorted(edge for edge in self.edges | {*further} if edge <= self.total_epochs))

    def stage(self, name: str, start: int, stop: int, steps_per_epoch: int, **more: Any) -> Stage:
        """The stage for a section; `more` holds other arguments of `Stage`."""
        return Stage(
            name,
            (stop - start) * steps_per_epoch,
            learning_rate=self.rate(start),
            final_learning_rate=self.rate(stop),
            adversarial=self.adversarial_between(start, stop),
            **more,
        )

    def rate(self, epoch: int) -> float:
        """The learning rate at an epoch: rising, constant, then linear to its final share."""
        if epoch < self.warmup_epochs:
            return self.learning_rate * (0.1 + 0.9 * epoch / self.warmup_epochs)
        if epoch <= self.epochs:
            return self.learning_rate
        left = max(0.0, 1.0 - (epoch - self.epochs) / self.decay_epochs)
        return self.learning_rate * (self.final_rate_share + (1 - self.final_rate_share) * left)

    def adversarial(self, epoch: int) -> float:
        """Factor for the adversarial losses at an epoch."""
        since = epoch - self.adversarial_from_epoch
        if since < 0:
            return 0.0
        return min(1.0, since / self.adversarial_ramp_epochs) if self.adversarial_ramp_epochs else 1.0

    def adversarial_between(self, start: int, stop: int) -> tuple[float, float]:
        """The factor at both ends of a section between two edges."""
        return (0.0, 0.0) if stop <= self.adversarial_from_epoch else (self.adversarial(start), self.adversarial(stop))
