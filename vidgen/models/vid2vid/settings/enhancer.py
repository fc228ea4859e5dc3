"""The settings of the generator of `street`."""

from collections.abc import Mapping
from typing import ClassVar, Literal

from vidgen.errors import ConfigError
from vidgen.models.translators.settings import DataFacts, Material
from vidgen.models.vid2vid.settings.base import CANVAS_MISMATCH, BaseConfig, GeneratorSettings
from vidgen.models.vid2vid.settings.windows import ForegroundLabels, NumLevels, Width
from vidgen.types import Input


class CanvasReader(GeneratorSettings):
    """A U-Net that refines a canvas, instead of drawing from scratch."""

    needs_library: ClassVar[bool] = False

    kind: str
    num_levels: NumLevels = 4
    width: Width = 1.0
    foreground_labels: ForegroundLabels = ()

    def check(self, config: BaseConfig) -> None:
        super().check(config)
        if config.num_input_frames != 2 or config.first_frame != "zeros":
            raise ValueError(f"generator.kind: {self.kind} needs num_input_frames: 2 and first_frame: zeros")

    def check_data(self, facts: DataFacts) -> None:
        if not facts.has_canvas:
            raise ConfigError(CANVAS_MISMATCH)
        if facts.has_library != self.needs_library:
            raise ConfigError("data.condition.canvas.library: must be set if and only if model.generator.kind is enhancer")
        if facts.condition_channels != 3 or facts.has_instances or not facts.has_camera_flow:
            raise ConfigError("data.condition: the canvas generator reads labels, canvas and camera_flow, and nothing else")


class EnhancerSettings(CanvasReader):
    """Gives the canvases of streets a filmed look, and learns without pairs; its losses compare with the canvas."""

    needs_library: ClassVar[bool] = True

    kind: Literal["enhancer"] = "enhancer"
    textures: bool = False
    """Draw with learned textures that lie on ground, walls and foliage, and leave the sky alone. The occlusion mask then learns
    only from `data.condition.canvas.num_drills`."""
    plain: bool = False
    """Skip the learned textures and the learned flow, which is faster. Their weights stay in the model."""

    def check(self, config: BaseConfig) -> None:
        super().check(config)
        published = config.discriminators
        if published.patch or published.num_temporal_scales or published.region:
            raise ValueError("generator.kind: enhancer has discriminators of its own; set patch: false and num_temporal_scales: 0")

    def inputs(self, config: BaseConfig) -> tuple[Input, ...]:
        return (*super().inputs(config), *[Input("surfaces", "surfaces", 3)] * self.textures)

    def recipes(self) -> Mapping[Material, str]:
        return {"streets": "vid2vid/street_enhancer"}
