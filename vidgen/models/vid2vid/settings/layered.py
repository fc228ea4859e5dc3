"""The settings of the generator that learns a labeled clip."""

from typing import Annotated, ClassVar, Literal

from pydantic import Field

from vidgen.errors import ConfigError
from vidgen.models.translators.settings import DataFacts
from vidgen.models.vid2vid.settings.base import BaseConfig
from vidgen.models.vid2vid.settings.compact import CompactShape
from vidgen.models.vid2vid.settings.windows import NumReferences, Share


class LayeredSettings(CompactShape):
    """For label maps: fits the flow of background and foreground to their outlines, and learns the occlusion mask."""

    flow: ClassVar[str] = "learned"
    num_scales: ClassVar[int] = 1
    foreground_labels: ClassVar[tuple[int, ...]] = ()

    kind: Literal["layered"] = "layered"
    min_generated: Share = 0.08
    """The share of every pixel that is drawn anew in each frame."""
    motion_epochs: Annotated[int, Field(ge=0)] = 0
    """Epochs on clips, which train flow and mask after the schedule's `frame_only_epochs`."""
    num_references: NumReferences = 0

    def check(self, config: BaseConfig) -> None:
        super().check(config)
        if config.discriminators.num_temporal_scales or config.discriminators.region:
            raise ValueError("the layered generator has no region, and its temporal discriminator is losses.warp_error_gan_weight")

    def check_data(self, facts: DataFacts) -> None:
        super().check_data(facts)
        if not facts.num_labels or facts.has_camera_flow:
            raise ConfigError("data.condition: the layered generator needs label maps, and finds the camera's flow itself")
