"""Configuration of pix2pixHD. Does not import torch."""

from collections.abc import Mapping
from typing import Annotated, ClassVar, Literal

from pydantic import Field, model_validator

from vidgen.models.networks.choices import GanObjective, NormKind, Upsampling
from vidgen.models.translators.settings import ConditionalConfig, Count, FeatureSettings, ScaleSchedule, Weight
from vidgen.system.config import Settings
from vidgen.types import Input, Pretrained


class Generator(Settings):
    """The generator's shape."""

    kind: Literal["published", "compact"] = "published"
    """published: the paper's networks. compact: wide layers at a quarter of the size and below, modulated by the labels; more
    detail in the same time on a CPU, and only the settings num_levels and width."""
    num_levels: Annotated[int, Field(ge=3, le=6)] = 4
    """Compact generator: number of halvings; 4 up to 512x256, one more for each doubling."""
    width: Annotated[float, Field(ge=0.25, le=4)] = 1.0
    """Compact generator: factor for the channels of all levels."""
    base_channels: Count = 64
    """Width of the global network after its first convolution; each enhancer has half of the previous width."""
    num_downsamplings: Annotated[int, Field(ge=1, le=6)] = 4
    num_blocks: Count = 9
    """Residual blocks of the global network."""
    num_enhancers: Annotated[int, Field(ge=0, le=3)] = 0
    """Number of local enhancers, each of which doubles the size; 1 for 2048x1024."""
    num_local_blocks: Count = 3
    """Residual blocks of each enhancer."""
    norm: NormKind = "instance"
    upsampling: Upsampling = "transposed"


class Encoder(Settings):
    """The encoder for object styles."""

    base_channels: Count = 16
    num_downsamplings: Annotated[int, Field(ge=1, le=6)] = 4
    num_features: Count = 3
    """Length of an object's style vector."""
    regions: Literal["instances", "labels"] = "instances"
    """Regions with a style each: objects or classes."""


class Discriminators(Settings):
    """Discriminators at several sizes."""

    patch: bool = True
    """A multi-scale patch discriminator."""
    base_channels: Count = 64
    num_layers: Count = 3
    num_scales: Count = 2
    """Number of discriminator sizes once all enhancers are in use; 3 for 2048x1024."""
    norm: NormKind = "instance"
    use_spectral_norm: bool = False
    objective: GanObjective = "least_squares"
    pool_size: Annotated[int, Field(ge=0)] = 0
    """Size of the image history buffer (Shrivastava et al.); 0 for none."""


class LossWeights(Settings):
    """Weights of the loss terms; the defaults are the published ones."""

    gan_weight: Weight = 1.0
    feature_matching_weight: Weight = 10.0
    perceptual_weight: Weight = 10.0
    """Needs `train.pretrained.vgg19`, the file of a pretrained VGG-19; set this to 0 without one."""
    l1_weight: Weight = 0.0
    """L1 difference to the real image; not in the original, useful without perceptual weights."""
    gradient_weight: Weight = 0.0
    """L1 difference of the Sobel gradients, for edges in the same places."""


class Config(ConditionalConfig):
    """A pix2pixHD model."""

    renamed: ClassVar[Mapping[str, str]] = {"growth": "schedules"}

    kind: Literal["pix2pixhd"] = "pix2pixhd"
    generator: Generator = Generator()
    encoder: Encoder | None = None
    """Learn a style for every object, selectable at inference; none by default."""
    discriminators: Discriminators = Discriminators()
    losses: LossWeights = LossWeights()
    features: FeatureSettings | None = None
    """Losses and a discriminator on pretrained features; none in the original."""
    schedules: Annotated[tuple[ScaleSchedule, ...], Field(min_length=1)] = (ScaleSchedule(),)
    """One schedule per level, coarsest first; a single one trains all levels together."""

    @model_validator(mode="after")
    def _consistent(self) -> Config:
        num_levels = self.generator.num_enhancers + 1
        if len(self.schedules) > num_levels:
            raise ValueError(f"schedules has {len(self.schedules)} entries for {num_levels} levels (generator.num_enhancers + 1)")
        if self.generator.kind == "compact" and self.generator.num_enhancers:
            raise ValueError("generator.kind: compact does not support enhancers; set num_levels for larger images")
        if self.generator.base_channels % 2**self.generator.num_enhancers:
            raise ValueError("generator.base_channels must be divisible by 2^num_enhancers, since each enhancer halves it")
        return self

    def for_use(self) -> Config:
        discriminators = self.discriminators.model_copy(update={"patch": False, "pool_size": 0})
        return self.model_copy(update={"discriminators": discriminators, "features": None})


def inputs(config: Config) -> tuple[Input, ...]:
    """The inputs of every frame; with an encoder, also the real image in training and styles at inference."""
    if config.encoder is None:
        return config.frame_inputs()
    styles = (
        Input("reference", "picture", 3, when="training"),
        Input("styles", "styles", config.encoder.num_features, when="use"),
    )
    return (*config.frame_inputs(), *styles)


def pretrained(config: Config) -> tuple[Pretrained, ...]:
    """VGG-19 for the perceptual loss, and the network for feature losses."""
    networks = []
    if config.losses.perceptual_weight:
        networks.append(Pretrained("vgg19", "model.losses.perceptual_weight"))
    if config.features is not None:
        networks.append(Pretrained(config.features.network, "model.features"))
    return tuple(networks)
