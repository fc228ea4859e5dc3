"""The settings of the generator for paired video that adds fine texture to an upscaled frame."""

from collections.abc import Mapping
from typing import Annotated, Literal, Self

from pydantic import Field

from vidgen.models.networks.feature_maps import FeatureNetwork, default_network
from vidgen.models.translators.settings import Material, Weight
from vidgen.models.vid2vid.settings.base import BaseConfig
from vidgen.models.vid2vid.settings.paired import PairedSettings
from vidgen.types import Pretrained


class TexturedSettings(PairedSettings):
    """The generator `paired`, followed by a network that learns fine texture from an image and a temporal discriminator."""

    kind: Literal["textured"] = "textured"  # type: ignore[assignment]
    texture_share: Annotated[float, Field(gt=0)] = 0.25
    """The steps that teach the texture, as a share of those of the schedule."""
    learns_only_texture: bool = False
    """Leave out the schedule and the steadying, since the initial weights have learned from the pixel loss already."""
    network: FeatureNetwork = Field(default_factory=default_network)
    """The pretrained network whose features the image discriminator sees; resnet18 by default."""
    likeness_weight: Weight = 0.1
    """The difference between those features of the result and of the target."""
    image_gan_weight: Weight = 0.05
    """More gives sharper frames, with more invented detail."""
    temporal_gan_weight: Weight = 0.05
    """More gives steadier texture, and less of it."""

    @property
    def needs_features(self) -> bool:
        """Whether a loss runs the pretrained network."""
        return bool(self.likeness_weight or self.image_gan_weight)

    def recipes(self) -> Mapping[Material, str]:
        return {"pairs": "vid2vid/paired_upscale_texture"}

    def pretrained(self, config: BaseConfig) -> tuple[Pretrained, ...]:
        own = Pretrained(self.network, "model.generator.network")
        return (*super().pretrained(config), *[own] * self.needs_features)

    def check(self, config: BaseConfig) -> None:
        super().check(config)
        if self.reduces_frames:
            raise ValueError("generator.reduces_frames: cannot add texture")

    def for_use(self) -> Self:
        return self.model_copy(update={"likeness_weight": 0.0, "image_gan_weight": 0.0, "temporal_gan_weight": 0.0})
