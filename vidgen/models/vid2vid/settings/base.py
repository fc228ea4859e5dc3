"""The sections of vid2vid's configuration that all generators share."""

from collections.abc import Mapping, Sequence
from typing import Annotated, Any, ClassVar, Literal, Self

from pydantic import Field, model_validator

from vidgen.errors import ConfigError
from vidgen.models.networks.choices import GanObjective, NormKind
from vidgen.models.translators.settings import ConditionalConfig, Count, DataFacts, FeatureSettings, Material, ScaleSchedule, Weight
from vidgen.system.config import Settings
from vidgen.types import Input, Pretrained

CANVAS_MISMATCH = (
    "data.condition.canvas: must be set if and only if model.generator.kind is canvas or enhancer, as in vid2vid/street_enhancer"
)


class GeneratorSettings(Settings):
    """The base of every generator's settings, which have a field `kind`. The methods tell what the generator needs."""

    takes_real_past: ClassVar[bool] = False
    """Whether it knows `past.teacher_forcing` and `real_coarse_frames`."""

    def check(self, config: BaseConfig) -> None:
        """Check that the other sections suit this generator.

        Raises:
            ValueError: they do not.
        """
        if len(config.schedules) > 1:
            raise ValueError(f"schedules has {len(config.schedules)} entries for one scale")

    def check_data(self, facts: DataFacts) -> None:
        """Check that this generator can learn from some data.

        Raises:
            ConfigError: it cannot.
        """
        if facts.has_canvas:
            raise ConfigError(CANVAS_MISMATCH)

    def following(self, facts: DataFacts) -> Self:
        """Return these settings with what the generator takes from some data, after `check_data`."""
        self.check_data(facts)
        return self

    def inputs(self, config: BaseConfig) -> tuple[Input, ...]:
        """Return what the generator reads."""
        return (*config.frame_inputs(), *[Input("camera_flow", "flow", 2)] * config.use_camera_flow)

    def pretrained(self, config: BaseConfig) -> tuple[Pretrained, ...]:
        """Return VGG-19 for the perceptual loss, and the network for losses on features, if they are used."""
        networks = []
        if config.losses.perceptual_weight:
            networks.append(Pretrained("vgg19", "model.losses.perceptual_weight"))
        if config.features is not None:
            networks.append(Pretrained(config.features.network, "model.features"))
        return tuple(networks)

    def recipes(self) -> Mapping[Material, str]:
        """Return the included configuration that trains this generator, for each kind of data that it is made for."""
        return {}

    def tuning_values(self, traffic_labels: Sequence[int]) -> Mapping[str, Any]:
        """Return the settings that replace those in the recipe for filmed drives, whose vehicles have `traffic_labels`."""
        return {}

    def learning_size(self) -> tuple[int, int] | None:
        """Return the (height, width) to which the generator reduces frames of any size, if it does."""
        return None

    def result_scale(self) -> int:
        """Return how many times as wide and high its frames are as its inputs."""
        return 1

    def needed_footage(self) -> str | None:
        """Say which training footage can be seen in the generator's weights, if any."""
        return None

    def for_use(self) -> Self:
        """Return these settings without the generator's own discriminators and pretrained networks."""
        return self


class Region(Settings):
    """A part of the image, such as the face, with its own discriminator: a square of a quarter of the width around it."""

    labels: tuple[Annotated[int, Field(ge=0)], ...] = ()
    """Classes that make up the region."""
    channel: Annotated[int, Field(ge=0)] | None = None
    """Or: the region is where this channel of the condition images exceeds `above` (the part channel of DensePose)."""
    above: Annotated[float, Field(ge=-1, le=1)] = 0.9
    weight: Annotated[float, Field(ge=0)] = 2.0

    @model_validator(mode="after")
    def _one_way(self) -> Region:
        if bool(self.labels) == (self.channel is not None):
            raise ValueError("set either labels or channel")
        return self


class Discriminators(Settings):
    """Discriminators of frames and of motion."""

    patch: bool = True
    """A multi-scale patch discriminator of frames."""
    base_channels: Count = 64
    num_layers: Count = 3
    num_scales: Count = 2
    """Image scales discriminated when all generator scales have grown."""
    norm: NormKind = "batch"
    use_spectral_norm: bool = False
    objective: GanObjective = "least_squares"
    num_temporal_scales: Annotated[int, Field(ge=0)] = 2
    """Temporal discriminators, each at a stride num_temporal_frames times that of the one before; 0 for none."""
    num_temporal_frames: Annotated[int, Field(ge=2)] = 3
    temporal_windows: Literal["dense", "sparse"] = "dense"
    region: Region | None = None
    """A further discriminator for one part of the image, with two image scales less."""


class LossWeights(Settings):
    """Weights of the loss terms; the defaults are the published ones."""

    gan_weight: Weight = 1.0
    temporal_gan_weight: Weight = 1.0
    warp_error_gan_weight: Weight = 0.0
    """Adds a temporal discriminator that sees the differences between frames along the flow. Unlike the published one, it learns to
    find flicker within a few hundred steps."""
    feature_matching_weight: Weight = 10.0
    """For the generator unet, it compares the mean strength of pretrained features in each class."""
    perceptual_weight: Weight = 10.0
    """Needs `train.pretrained.vgg19`, the file of a pretrained VGG-19; without one set this to 0."""
    l1_weight: Weight = 0.0
    """Plain L1 to the real frame; not in the original, useful where no perceptual weights are at hand."""
    foreground_l1_weight: Weight = 0.0
    """For the enhancer: a further L1 to the canvas in the foreground classes, whose details blurred footage would wipe out."""
    steady_weight: Weight = 100.0
    """For the enhancer's synthetic clips: the difference between a frame of trembling labels and the one of clean labels."""
    flow_weight: Weight = 10.0
    """Predicted flow against the reference flow, where that is confident; divided by 2^(scales - 1)."""
    flow_warp_weight: Weight = 10.0
    """The real previous frame, warped by the predicted flow, against the real frame."""
    warp_weight: Weight = 10.0
    """The frame against the generated previous frame warped by the reference flow."""
    mask_weight: Weight = 0.0
    """Pulls the mask towards the warped pixel where the reference flow is confident (1 in the original without first frame)."""
    occlusion_weight: Weight = 1.0
    """For street-hd and driving: cross-entropy between the predicted visibility and the confidence of the reference flow."""
    unseen_share: Annotated[float, Field(ge=0, le=1)] = 1.0
    """With `past.teacher_forcing`: factor on the L1 and feature losses of background that the real first frame did not show. Its
    texture cannot be predicted, so these losses blur it."""


class PastCorruption(Settings):
    """Corruption of the past frames in training, so that the generator learns to correct its own faults."""

    noise: Annotated[float, Field(ge=0, le=2)] = 0.0
    """Standard deviation of Gaussian noise, in units of the -1..1 range."""
    dropout: Annotated[float, Field(ge=0, le=1)] = 0.0
    """Share of frames whose whole past is replaced by zeros, so that only the generated frame counts."""
    from_nothing: Annotated[float, Field(ge=0, le=1)] = 0.0
    """Share of clips that start from nothing although they have real first frames."""
    teacher_forcing: bool = False
    """For the generator driving: warp the clips that start from real frames along the reference flow, not the learned one."""


class Schedule(ScaleSchedule):
    """The schedule of one spatial scale; an epoch is one pass over the sequences unless `train.steps_per_epoch` says otherwise."""

    epochs: Annotated[int, Field(ge=0)] = 10
    """Epochs at the full learning rate."""
    decay_epochs: Annotated[int, Field(ge=0)] = 10
    """Epochs over which it falls to zero."""
    clip_frames: Count = 30
    """Frames generated per clip at first."""
    max_clip_frames: Count = 126
    grow_every_epochs: Count = 5
    """Interval in epochs after which clips and windows double in length."""
    window_frames: Count = 1
    """Frames generated per update at first."""
    max_window_frames: Count = 1
    max_backpropagate_frames: Count = 1
    """How far gradients flow back through the generated past; reached by doubling."""
    frame_only_epochs: Annotated[int, Field(ge=0)] = 0
    """Epochs at the start in which frames are generated without their past (flow learns already); not in the original."""
    crops_from_epoch: Annotated[int, Field(ge=0)] = 0
    """Epochs at the start in which crops show whole frames, reduced to `data.crop_width` and `data.crop_height`."""
    crops_ramp_epochs: Annotated[int, Field(ge=0)] = 0
    """Epochs over which crops then change to full size. 0 for both: crops at full size from the start."""

    def zoom(self, epoch: int) -> float:
        """Progress of the crops toward full size after this many epochs; see `Stage`."""
        since = epoch - self.crops_from_epoch
        return 0.0 if since < 0 else min(1.0, since / self.crops_ramp_epochs) if self.crops_ramp_epochs else 1.0


class BaseConfig(ConditionalConfig):
    """A vid2vid model with any generator."""

    renamed: ClassVar[Mapping[str, str]] = {"growth": "schedules"}

    kind: Literal["vid2vid"] = "vid2vid"
    num_input_frames: Count = 3
    """Condition frames seen at a time; one less past frame. 1 generates every frame on its own."""
    first_frame: Literal["real", "zeros"] = "real"
    """Training clips start from real frames, or from zeros (as published for poses)."""
    use_camera_flow: bool = False
    """Start from the flow that the camera predicts; `data.condition.camera_flow` sets it."""
    generator: GeneratorSettings
    discriminators: Discriminators = Discriminators()
    losses: LossWeights = LossWeights()
    features: FeatureSettings | None = None
    """Losses and a discriminator on pretrained features; none in the original."""
    past: PastCorruption = PastCorruption()
    real_coarse_frames: bool = False
    """For the generator driving: in the `finest_only_epochs`, the fine scale enlarges real frames instead of generated ones."""
    two_time_scales: bool = False
    """Generator at half, discriminators at twice the learning rate, Adam betas (0, 0.9)."""
    schedules: Annotated[tuple[Schedule, ...], Field(min_length=1)] = (Schedule(),)
    """One schedule per spatial scale that is grown, coarsest first; a single one trains all scales together."""

    @model_validator(mode="after")
    def _consistent(self) -> Self:
        self.generator.check(self)
        if not self.generator.takes_real_past and (self.past.teacher_forcing or self.real_coarse_frames):
            key = "past.teacher_forcing" if self.past.teacher_forcing else "real_coarse_frames"
            raise ValueError(f"{key}: needs generator.kind: driving")
        return self

    def following(self, facts: DataFacts) -> Self:
        generator = self.generator.following(facts)
        if facts.has_library and self.features is None:
            raise ConfigError("model.features: is not set, but the enhancer learns from pretrained features")
        followed = super().following(facts)._filled(use_camera_flow=facts.has_camera_flow)
        if generator.result_scale() != self.generator.result_scale():
            try:
                generator.check(self)
            except ValueError as error:
                raise ConfigError(f"model.{error}") from error
        return followed.model_copy(update={"generator": generator})

    def recipes(self) -> Mapping[Material, str]:
        return self.generator.recipes()

    def tuning_values(self, traffic_labels: Sequence[int]) -> Mapping[str, Any]:
        return {f"model.generator.{key}": value for key, value in self.generator.tuning_values(traffic_labels).items()}

    def learning_size(self) -> tuple[int, int] | None:
        return self.generator.learning_size()

    def result_scale(self) -> int:
        return self.generator.result_scale()

    def needed_footage(self) -> str | None:
        """See `GeneratorSettings.needed_footage`."""
        return self.generator.needed_footage()

    def for_use(self) -> Self:
        discriminators = self.discriminators.model_copy(update={"patch": False, "num_temporal_scales": 0, "region": None})
        losses = self.losses.model_copy(update={"warp_error_gan_weight": 0.0})
        parts = {"generator": self.generator.for_use(), "discriminators": discriminators, "losses": losses, "features": None}
        return self.model_copy(update=parts)
