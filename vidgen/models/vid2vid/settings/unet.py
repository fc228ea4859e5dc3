"""The settings of the U-Net that draws frames from label maps."""

from collections.abc import Mapping, Sequence
from typing import Annotated, Any, Literal, Self

from pydantic import Field

from vidgen.errors import ConfigError
from vidgen.models.translators.settings import Count, DataFacts, Material
from vidgen.models.vid2vid.settings.base import BaseConfig, GeneratorSettings
from vidgen.types import Pretrained

FeatureNetwork = Literal["vgg16", "resnet18"]
_FOREGROUND = {"car", "person"}
"""The most general classes of what moves by itself."""


class UnetSettings(GeneratorSettings):
    """A U-Net that reads the label map and its own warped features, and draws background, foreground and occlusion mask."""

    kind: Literal["unet"] = "unet"
    channels: Annotated[tuple[Annotated[int, Field(ge=8, multiple_of=8)], ...], Field(min_length=2)] = (32, 48, 96, 160, 192)
    """Widths at a half of the frame's size, a quarter, and so on."""
    enhancer_rows: Count | None = None
    """Frames of at least this height are drawn at half their size, and then finished by pix2pixHD's local enhancer."""
    foreground_labels: tuple[Annotated[int, Field(ge=0)], ...] | None = None
    """The classes that the foreground draws; by default vehicles and people."""
    looks: Literal["frame", "data"] = "data"
    """Where training takes each class's color and amount of detail from. With frame, the model learns to follow any look."""
    flow_epochs: Annotated[int, Field(ge=0)] = 0
    """Epochs before the schedule in which the flow learns from whole clips."""
    feature_networks: tuple[FeatureNetwork, ...] = ("resnet18",)
    """The pretrained networks whose features the image discriminators see. The first one also gives the perceptual loss."""

    def recipes(self) -> Mapping[Material, str]:
        return {"labeled_frames": "vid2vid/street_clip"}

    def tuning_values(self, traffic_labels: Sequence[int]) -> Mapping[str, Any]:
        return {"channels": list(self.channels)}

    def check(self, config: BaseConfig) -> None:
        super().check(config)
        if config.num_input_frames != 2 or config.first_frame != "zeros":
            raise ValueError("generator.kind: unet needs num_input_frames 2 and first_frame zeros")
        if config.features is not None or config.discriminators.patch or config.discriminators.num_temporal_scales:
            raise ValueError("generator.kind: unet has its own discriminators; turn off features, patch and num_temporal_scales")

    def check_data(self, facts: DataFacts) -> None:
        super().check_data(facts)
        if not facts.num_labels or facts.has_instances or facts.condition_channels:
            raise ConfigError("data.condition: the generator unet needs label maps, and no other input")

    def following(self, facts: DataFacts) -> Self:
        self.check_data(facts)
        moving = tuple(label for label, lineage in enumerate(facts.label_lineages) if lineage[-1] in _FOREGROUND)
        return self.model_copy(update={"foreground_labels": moving}) if self.foreground_labels is None else self

    def pretrained(self, config: BaseConfig) -> tuple[Pretrained, ...]:
        return tuple(Pretrained(name, "model.generator.feature_networks") for name in self.feature_networks)

    def for_use(self) -> Self:
        return self.model_copy(update={"feature_networks": ()})
