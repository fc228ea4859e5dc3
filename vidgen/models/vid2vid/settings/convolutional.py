"""The settings of the published, the compact and the two canvas generators. Their stored files hold all of these keys."""

from collections.abc import Mapping, Sequence
from typing import Annotated, Any, Literal

from pydantic import Field, model_validator

from vidgen.errors import ConfigError
from vidgen.models.networks.choices import NormKind, Upsampling
from vidgen.models.translators.settings import Count, DataFacts, Material
from vidgen.models.vid2vid.settings.base import CANVAS_MISMATCH, BaseConfig, GeneratorSettings
from vidgen.types import Input

SIZES = {
    "small": {"kind": "compact", "width": 0.35, "lean": True},
    "medium": {"kind": "compact", "width": 0.8, "lean": True},
    "large": {"kind": "compact", "width": 0.8, "lean": False},
}
_RULES = (
    "foreground_labels",
    "max_generated",
    "anchor_frames",
    "anchor_forgets",
    "past_tolerance",
    "past_enlargement",
    "moving_noise",
)


class Generator(GeneratorSettings):
    """The generator's shape."""

    size: Annotated[Literal["small", "medium", "large"] | None, Field(exclude=True)] = None
    """A size of the compact generator. It stands for kind, width and lean, unless they are set too; runs store those."""
    kind: Literal["published", "compact", "enhancer", "canvas"] = "published"
    """published: the paper's networks. compact: wide layers at a quarter of the size and below, modulated by the labels; it draws
    more detail in the same time on a CPU. Of the settings below, it only uses flow, foreground_labels, num_references,
    num_footage_frames, num_levels, width, lean, ego_motion, max_generated, anchor_frames, anchor_forgets, past_tolerance,
    past_enlargement, moving_noise and num_scales.
    enhancer: a small U-Net that gives the canvases of streets a filmed look, and learns without pairs; its losses
    compare with the canvas. canvas: a larger one that learns from rough copies of real clips. These two only use foreground_labels,
    num_levels and width, and the enhancer also textures and plain."""
    num_levels: Annotated[int, Field(ge=3, le=6)] = 4
    """Compact generator: number of times the size is halved; 4 up to 512x256, and one more for each doubling."""
    width: Annotated[float, Field(ge=0.25, le=4)] = 1.0
    """Compact generator: factor for the number of channels at all levels."""
    textures: bool = False
    """Enhancer: draw with learned textures that lie on ground, walls and foliage, and leave the sky alone. Its occlusion mask then
    learns only from `data.condition.canvas.num_drills`."""
    plain: bool = False
    """Enhancer: skip the learned textures and the learned flow, which is faster. Their weights stay in the model."""
    lean: bool = False
    """Compact generator: fewer layers at the fine levels, and none at full size. Frames take about half the time.
    max_generated is then the exact share, not a limit."""
    ego_motion: bool = False
    """Lean compact generator, for the label maps of drives: the flow branch predicts depth and fits the camera's motion to the
    outlines, so that the road moves too, and the occlusion mask is learned. It allows `num_scales: 2`."""
    layered: bool = False
    """Compact generator, for label maps: fit the flow of background and foreground to their outlines, and learn the occlusion mask.
    These replace foreground_labels, and the rules from max_generated to moving_noise."""
    min_generated: Annotated[float, Field(ge=0, le=1)] = 0.08
    """With layered: the share of every pixel that is drawn anew in each frame."""
    motion_epochs: Annotated[int, Field(ge=0)] = 0
    """With layered: epochs on clips, which train flow and mask after the schedule's `frame_only_epochs`."""
    max_generated: Annotated[float, Field(ge=0, le=1)] = 0.25
    """Compact generator, and the published one with the camera's flow: largest newly generated share of a pixel if the labels,
    moved along the flow, agree."""
    anchor_frames: Count = 1
    """Compact generator: number of frames whose known surfaces are warped from one earlier frame, along composed flows. 1 warps
    every frame from the previous one, which is best if the labels describe every detail. 8 keeps the texture of photographs from
    stretching into streaks along the motion."""
    anchor_forgets: bool = False
    """Compact generator with anchor_frames above 1: what past_tolerance has replaced is not warped from the earlier frame again,
    so that its outline does not come back."""
    past_tolerance: Annotated[float, Field(gt=0, le=2)] | None = None
    """Compact generator: difference in color, of -1..1, between the warped and the generated frame above which max_generated no
    longer applies. It repairs smears in long clips. By default, and with the camera's flow, only the labels decide."""
    past_enlargement: Annotated[float, Field(gt=1, le=4)] | None = None
    """Compact generator: maximum magnification of warped texture, for instance when the camera approaches, before it is generated
    again. By default, and with the camera's flow, there is no limit."""
    moving_noise: bool = False
    """Compact generator with anchor_frames above 1: its noise follows the flow, so that new texture travels with its surface."""
    num_references: Annotated[int, Field(ge=0)] = 0
    """Number of real training frames in the model file, with their conditions. A video begins as if it followed the most similar
    one, so that its surfaces look real from the first frame on. With 0, the first frame is generated only from its condition."""
    num_footage_frames: Annotated[int, Field(ge=0, le=256)] = 0
    """Number of keyframes of the real video that the model file keeps, up to 1920x1080; each covers up to 16 frames. Wherever a
    label map shows what the clip showed, the result takes its texture from there. Needs label maps; exported graphs omit it."""
    base_channels: Count = 128
    """Width after the first convolution at the coarsest scale; finer scales halve it."""
    num_downsamplings: Annotated[int, Field(ge=1, le=6)] = 3
    num_blocks: Count = 9
    """Residual blocks from encoder to head at the coarsest scale."""
    num_local_blocks: Count = 3
    """Residual blocks at each finer scale."""
    num_scales: Annotated[int, Field(ge=1, le=4)] = 1
    """Spatial scales, each twice as fine as the one before."""
    norm: NormKind = "batch"
    upsampling: Upsampling = "transposed"
    flow: Literal["learned", "none"] = "learned"
    """"none" generates every frame without warping the previous one."""
    foreground_labels: tuple[Annotated[int, Field(ge=0)], ...] = ()
    """Classes generated by a separate branch (26 is the Cityscapes car)."""

    @property
    def reads_canvas(self) -> bool:
        """Whether it refines a canvas instead of drawing from scratch."""
        return self.kind in ("enhancer", "canvas")

    @property
    def _replaced_keys(self) -> list[str]:
        """The keys that are set, although `layered` replaces them."""
        return [key for key in _RULES if self.layered and getattr(self, key) != type(self).model_fields[key].default]

    @model_validator(mode="after")
    def _expand_size(self) -> Generator:
        if self.size is not None:
            values = {key: value for key, value in SIZES[self.size].items() if key not in self.model_fields_set}
            if self.model_fields_set >= type(self).model_fields.keys():
                raise ValueError(
                    "size: has no effect in a complete configuration, such as that of a run; "
                    "change generator.width and generator.lean instead"
                )
            vars(self).update(values, size=None)
            self.model_fields_set.update(values)
        return self

    def inputs(self, config: BaseConfig) -> tuple[Input, ...]:
        return (*super().inputs(config), *[Input("surfaces", "surfaces", 3)] * self.textures)

    def recipes(self) -> Mapping[Material, str]:
        if self.kind == "enhancer":
            return {"streets": "vid2vid/street_enhancer"}
        is_lean = self.kind == "compact" and self.lean and not self._replaced_keys
        recipes: dict[Material, str] = {"labeled_clips": "vid2vid/one_clip_lean"} if is_lean else {}
        if self.ego_motion:
            recipes |= {"rendered_drives": "vid2vid/street_gan", "filmed_drives": "vid2vid/street_gan_tuning"}
        return recipes

    def tuning_values(self, traffic_labels: Sequence[int]) -> Mapping[str, Any]:
        return self.model_dump(mode="json", exclude={"layered", "min_generated", "motion_epochs"}) | {
            "foreground_labels": list(traffic_labels)
        }

    def check(self, config: BaseConfig) -> None:
        if config.num_input_frames == 1 and self.flow != "none":
            raise ValueError("num_input_frames: 1 leaves no past frame to warp: set generator.flow: none")
        if config.num_input_frames == 1 and self.num_references:
            raise ValueError(
                "num_input_frames: 1 leaves no past frame for a reference frame to replace: set generator.num_references: 0"
            )
        if len(config.schedules) > self.num_scales:
            raise ValueError(f"schedules has {len(config.schedules)} entries for {self.num_scales} scales")
        if self.layered:
            self._check_layered(config)
        if self.ego_motion:
            self._check_ego_motion()
        elif config.past.teacher_forcing:
            raise ValueError("past.teacher_forcing: needs generator.ego_motion: true")
        elif config.real_coarse_frames:
            raise ValueError("real_coarse_frames: needs generator.ego_motion: true")
        elif self.kind == "compact" and self.num_scales > 1:
            raise ValueError("generator.kind: compact has one scale; set num_levels for larger frames")
        if self.textures and self.kind != "enhancer":
            raise ValueError("generator.textures: needs generator.kind: enhancer")
        if self.plain and self.kind != "enhancer":
            raise ValueError("generator.plain: needs generator.kind: enhancer")
        if self.reads_canvas:
            self._check_canvas_generator(config)

    def _check_layered(self, config: BaseConfig) -> None:
        if self.kind != "compact" or self.ego_motion or self.flow != "learned":
            raise ValueError("generator.layered: needs kind: compact and flow: learned, and no ego_motion")
        if config.discriminators.num_temporal_scales or config.discriminators.region:
            raise ValueError("generator.layered: has no region, and its temporal discriminator is losses.warp_error_gan_weight")

    def _check_ego_motion(self) -> None:
        if self.kind != "compact" or not self.lean or self.flow != "learned" or self.num_scales > 2:
            raise ValueError("generator.ego_motion: needs kind: compact, lean: true, flow: learned, and one or two scales")
        if self.anchor_frames > 1 or self.past_enlargement or self.moving_noise or self.num_references:
            raise ValueError(
                "generator.ego_motion: cannot be used with anchor_frames, past_enlargement, moving_noise or num_references"
            )

    def _check_canvas_generator(self, config: BaseConfig) -> None:
        if config.num_input_frames != 2 or config.first_frame != "zeros":
            raise ValueError(f"generator.kind: {self.kind} needs num_input_frames: 2 and first_frame: zeros")
        if self.num_scales > 1 or self.flow != "learned" or self.num_references or self.num_footage_frames:
            raise ValueError(
                f"generator.kind: {self.kind} needs num_scales: 1, flow: learned, num_references: 0 and num_footage_frames: 0"
            )
        published = config.discriminators
        if self.kind == "enhancer" and (published.patch or published.num_temporal_scales or published.region):
            raise ValueError("generator.kind: enhancer has discriminators of its own; set patch: false and num_temporal_scales: 0")

    def check_data(self, facts: DataFacts) -> None:
        if facts.has_canvas != self.reads_canvas:
            raise ConfigError(CANVAS_MISMATCH)
        if facts.has_library != (self.kind == "enhancer"):
            raise ConfigError("data.condition.canvas.library: must be set if and only if model.generator.kind is enhancer")
        if facts.has_canvas and (facts.condition_channels != 3 or facts.has_instances or not facts.has_camera_flow):
            raise ConfigError("data.condition: the canvas generator reads labels, canvas and camera_flow, and nothing else")
        if self.ego_motion and (facts.condition_channels or facts.has_camera_flow):
            raise ConfigError("data.condition: with model.generator.ego_motion, the model reads only label and instance maps")
        if keys := self._replaced_keys:
            raise ConfigError(
                f"model.generator.{keys[0]}: has no effect, since a layered generator learns its mask and its foreground",
                hint="leave it out, or start from the configuration vid2vid/one_clip_labels",
            )
        if self.layered and (not facts.num_labels or facts.has_camera_flow):
            raise ConfigError("data.condition: model.generator.layered needs label maps, and finds the camera's flow itself")
        if facts.has_camera_flow and self.flow == "none":
            raise ConfigError("data.condition.camera_flow: guides the generator's flow, but model.generator.flow is none")
