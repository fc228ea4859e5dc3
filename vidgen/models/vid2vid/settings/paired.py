"""The settings of the generator for paired video."""

from collections.abc import Mapping
from typing import Annotated, Literal, Self

from pydantic import Field

from vidgen.errors import ConfigError
from vidgen.models.translators.settings import Count, DataFacts, Material, Weight
from vidgen.models.vid2vid.settings.base import BaseConfig, GeneratorSettings

_FlowSide = Annotated[int, Field(ge=128, multiple_of=32)]


class PairedSettings(GeneratorSettings):
    """A small generator that changes an input image, such as a noisy or a gray frame, into its target.

    It reads one past frame, or none if `num_input_frames` is 1.
    """

    kind: Literal["paired"] = "paired"
    channels: Annotated[tuple[Count, ...], Field(min_length=2)] = (24, 48, 64, 64)
    """Widths of the U-Net at a half of the frame's size, a quarter, and so on. With `upscale`, the first is at the input's size."""
    upscale: Annotated[int, Field(ge=1, le=4)] = 1
    """How many times as wide and high the result is as the input; `data.upscale` sets it."""
    flow_width: _FlowSide = 448
    flow_height: _FlowSide = 256
    """Frames of any size are resized to this for their optical flow."""
    reduces_frames: bool = False
    """Learn and work at the size of the flow too, and enlarge the result with the input's detail. The U-Net then sees more of a
    large frame, which helps to colorize or relight it, but it cannot remove noise or add texture."""
    pixel_weight: Weight = 1.0
    """The root mean square error of each crop."""
    flicker_weight: Weight = 1.0
    """The change of the error from frame to frame, along the flow. More gives steadier frames, which follow the input later."""
    steadying_share: Annotated[float, Field(ge=0)] = 0.03
    """The steps on clips that follow the schedule, as a share of its steps. They teach what to keep of the previous frame."""

    @property
    def flow_size(self) -> tuple[int, int]:
        """(height, width)."""
        return self.flow_height, self.flow_width

    def recipes(self) -> Mapping[Material, str]:
        return {"pairs": "vid2vid/paired" if self.upscale == 1 else "vid2vid/paired_upscale"}

    def result_scale(self) -> int:
        return self.upscale

    def check(self, config: BaseConfig) -> None:
        super().check(config)
        if self.upscale > 1 and self.reduces_frames:
            raise ValueError("generator.reduces_frames: cannot add the detail that upscale needs")
        judges = config.discriminators
        if self.upscale > 1 and (judges.patch or judges.region or config.features):
            raise ValueError("generator.upscale: discriminators.patch, discriminators.region and features need frames of one size")

    def learning_size(self) -> tuple[int, int] | None:
        return self.flow_size if self.reduces_frames else None

    def check_data(self, facts: DataFacts) -> None:
        super().check_data(facts)
        if facts.num_labels or facts.has_instances or facts.condition_channels != 3:
            raise ConfigError("data.condition: the generator paired needs one folder in pictures, and no other input")

    def following(self, facts: DataFacts) -> Self:
        self.check_data(facts)
        return self.model_copy(update={"upscale": facts.upscale}) if self.upscale == 1 else self
