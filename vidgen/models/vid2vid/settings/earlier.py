"""The settings of the generators that only stored files need."""

from collections.abc import Mapping, Sequence
from typing import Annotated, Any, ClassVar, Literal

from pydantic import Field

from vidgen.errors import ConfigError
from vidgen.models.translators.settings import DataFacts, Material
from vidgen.models.vid2vid.settings.base import BaseConfig
from vidgen.models.vid2vid.settings.compact import CompactShape
from vidgen.models.vid2vid.settings.enhancer import CanvasReader
from vidgen.models.vid2vid.settings.windows import ForegroundLabels, Share, WindowSettings


class CanvasSettings(CanvasReader, WindowSettings):
    """For stored models: refines a canvas, and learns from rough copies of real clips."""

    flow: ClassVar[str] = "learned"
    num_scales: ClassVar[int] = 1
    num_references: ClassVar[int] = 0
    num_footage_frames: ClassVar[int] = 0

    kind: Literal["canvas"] = "canvas"


class DrivingSettings(CompactShape):
    """For stored models of drives: predicts depth, and fits the camera's motion to the outlines of the label maps."""

    takes_real_past: ClassVar[bool] = True
    flow: ClassVar[str] = "learned"
    num_references: ClassVar[int] = 0

    kind: Literal["driving"] = "driving"
    num_scales: Annotated[int, Field(ge=1, le=2)] = 1
    """The second scale is twice as fine as the first."""
    foreground_labels: ForegroundLabels = ()
    max_generated: Share = 0.25
    """The share of a visible pixel that is drawn anew in each frame."""
    past_tolerance: Annotated[float, Field(gt=0, le=2)] | None = None
    """Difference in color, of -1..1, between the warped and the generated frame above which max_generated no longer applies."""

    def check(self, config: BaseConfig) -> None:
        super().check(config)
        if not self.lean:
            raise ValueError("generator.kind: driving needs lean: true")

    def check_data(self, facts: DataFacts) -> None:
        super().check_data(facts)
        if facts.condition_channels or facts.has_camera_flow:
            raise ConfigError("data.condition: the generator driving reads only label and instance maps")

    def recipes(self) -> Mapping[Material, str]:
        return {"rendered_drives": "vid2vid/street_gan", "filmed_drives": "vid2vid/street_gan_tuning"}

    def tuning_values(self, traffic_labels: Sequence[int]) -> Mapping[str, Any]:
        return self.model_dump(mode="json") | {"foreground_labels": list(traffic_labels)}
