"""Configuration of style2paints. Does not import torch."""

from collections.abc import Mapping
from typing import Annotated, Any, ClassVar, Literal

from pydantic import Field, model_validator

from vidgen.models.networks.choices import HintNormalization, NormKind, SkipKind, Upsampling
from vidgen.models.networks.feature_maps import LITE0, default_network
from vidgen.models.translators.settings import ConditionalConfig, Count, FeatureSettings, ScaleSchedule, Weight
from vidgen.system.config import Settings
from vidgen.types import Input, Pretrained

EncoderName = Literal["efficientnet_lite0", "resnet18", "vgg19_fc1", "color_statistics", "palette", "random_features"]


class Generator(Settings):
    """The network; the defaults follow the paper's figure."""

    network: Literal["unet", "compact", "flat"] = "unet"
    """unet: the paper's. compact: wide layers at a quarter of the size and below, modulated by the style at every level; more
    detail in the same time on a CPU, no guide decoders, and only the settings width and num_levels. flat: a light U-Net with the
    same settings, whose colors fill the areas between the lines, as in an illustration."""
    width: Annotated[float, Field(ge=0.25, le=4)] = 1.0
    """Compact and flat generators: factor for the channels of all levels."""
    base_channels: Count = 16
    mid_channels: Count = 2048
    """Width of the bottleneck and of the projected hint."""
    num_levels: Annotated[int, Field(ge=2, le=8)] = 5
    """Number of encoder sizes, or of halvings in the compact generator; sides are multiples of 2^num_levels."""
    skips: SkipKind = "paper"
    """paper: from the first convolution of a level, with the width of the previous level; symmetric: from the whole level."""
    norm: NormKind = "none"
    """For the encoder only; the paper mentions none."""
    upsampling: Upsampling = "transposed"


class Hint(Settings):
    """The representation of a style."""

    earlier_defaults: ClassVar[Mapping[str, Any]] = {"encoder": LITE0}

    encoder: EncoderName = Field(default_factory=default_network)
    """vgg19_fc1 is the paper's (4096 numbers; needs `train.pretrained.vgg19_fc1`, torchvision's file); efficientnet_lite0 and
    resnet18 (the default) give pooled features; color_statistics are 70 numbers for color only; palette is the colors of subject,
    background and center; random_features are for comparison."""
    normalization: HintNormalization = "picture"
    """The paper's "global normalization": over the numbers of each hint, or, with data, of each number over the training
    images."""


class Discriminator(Settings):
    """The style discriminator."""

    objective: Literal["bce", "mse", "literal", "dcgan"] = "bce"
    """dcgan separates real from generated, without styles (equation 4); literal is equation 3 as printed, which loses the style."""
    generator: Literal["match", "raise"] = "match"
    """Whether the generator aims for the outputs of the desired style or, as printed, raises all of them."""
    switch_every: Annotated[int, Field(ge=0)] = 0
    """Steps between switches from the objective to dcgan and back; 0 for never."""
    base_channels: Count = 64
    num_layers: Annotated[int, Field(ge=1, le=8)] = 5
    norm: NormKind = "none"
    """batch is from DCGAN; with small batches it removes information about the style."""

    @property
    def has_styles(self) -> bool:
        return self.objective != "dcgan"

    @property
    def has_realness(self) -> bool:
        return not self.has_styles or self.switch_every > 0


class LossWeights(Settings):
    """Weights of the loss terms; the paper states only those of the guides."""

    gan_weight: Weight = 1.0
    l1_weight: Weight = 100.0
    """L1 difference of the image and both guides."""
    gray_guide_weight: Weight = 0.3
    """Share of the guide at the start of the bottleneck, which generates gray images; 0 for no such guide."""
    color_guide_weight: Weight = 0.9
    """Share of the guide at the end of the bottleneck, which generates color images; 0 for no such guide."""
    gray_guide_target: Literal["gray", "color"] = "gray"
    """Target of the first guide. color is the paper's first version; without the style, the guide then generates mean colors."""


class Config(ConditionalConfig):
    """A style2paints model."""

    reads_style: ClassVar[bool] = True

    kind: Literal["style2paints"] = "style2paints"
    generator: Generator = Generator()
    hint: Hint = Field(default_factory=Hint)
    discriminator: Discriminator | None = Discriminator()
    losses: LossWeights = LossWeights()
    features: FeatureSettings | None = None
    """Losses and a discriminator on pretrained features; none in the original."""
    schedule: ScaleSchedule = ScaleSchedule()

    @model_validator(mode="after")
    def _plays(self) -> Config:
        if self.discriminator is not None and not self.discriminator.has_styles and self.discriminator.switch_every:
            raise ValueError("discriminator.switch_every: has no effect with the objective dcgan; set another objective")
        return self

    def for_use(self) -> Config:
        losses = self.losses.model_copy(update={"gray_guide_weight": 0.0, "color_guide_weight": 0.0})
        return self.model_copy(update={"discriminator": None, "features": None, "losses": losses})


def inputs(config: Config) -> tuple[Input, ...]:
    """The drawing of every frame, and one style image for the whole video."""
    return (*config.frame_inputs(), Input("style", "style_picture", 3, per_frame=False))


def pretrained(config: Config) -> tuple[Pretrained, ...]:
    """The encoder of hints, which is needed in use too, and the network for feature losses."""
    networks: dict[str, Pretrained] = {}
    if config.features is not None:
        networks[config.features.network] = Pretrained(config.features.network, "model.features")
    if config.hint.encoder in ("efficientnet_lite0", "resnet18", "vgg19_fc1"):
        networks[config.hint.encoder] = Pretrained(config.hint.encoder, "model.hint.encoder", when="both")
    return tuple(networks.values())
