"""Configuration of vid2vid. Does not import torch."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, ClassVar, Literal, Self

from pydantic import Field, model_validator

from vidgen.config import Settings
from vidgen.errors import ConfigError
from vidgen.networks.choices import GanObjective, NormKind, Upsampling
from vidgen.translators.settings import ConditionalConfig, Count, DataFacts, FeatureSettings, ScaleSchedule, Weight
from vidgen.types import Input, Pretrained

SIZES = {
    "small": {"kind": "compact", "width": 0.35, "lean": True},
    "medium": {"kind": "compact", "width": 0.8, "lean": True},
    "large": {"kind": "compact", "width": 0.8, "lean": False},
}


class Generator(Settings):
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
    perceptual_weight: Weight = 10.0
    """Needs `train.pretrained.vgg19`, the file of a pretrained VGG-19; without one set this to 0."""
    l1_weight: Weight = 0.0
    """Plain L1 to the real frame; not in the original, useful where no perceptual weights are at hand."""
    foreground_l1_weight: Weight = 0.0
    """For the enhancer: a further L1 to the canvas in the foreground classes, whose details blurred footage would wipe out."""
    steady_weight: Weight = 100.0
    """For the enhancer's drills: the difference between a frame of trembling labels and the one of clean labels."""
    flow_weight: Weight = 10.0
    """Predicted flow against the reference flow, where that is confident; divided by 2^(scales - 1)."""
    flow_warp_weight: Weight = 10.0
    """The real previous frame, warped by the predicted flow, against the real frame."""
    warp_weight: Weight = 10.0
    """The frame against the generated previous frame warped by the reference flow."""
    mask_weight: Weight = 0.0
    """Pulls the mask towards the warped pixel where the reference flow is confident (1 in the original without first frame)."""
    occlusion_weight: Weight = 1.0
    """With `generator.ego_motion`: cross-entropy between the predicted visibility and the confidence of the reference flow."""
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
    """With `generator.ego_motion`: warp the clips that start from real frames along the reference flow, not the learned one."""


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


class Config(ConditionalConfig):
    """A vid2vid model."""

    renamed: ClassVar[Mapping[str, str]] = {"growth": "schedules"}

    kind: Literal["vid2vid"] = "vid2vid"
    num_input_frames: Count = 3
    """Condition frames seen at a time; one less past frame. 1 generates every frame on its own."""
    first_frame: Literal["real", "zeros"] = "real"
    """Training clips start from real frames, or from zeros (as published for poses)."""
    use_camera_flow: bool = False
    """Start from the flow that the camera predicts; `data.condition.camera_flow` sets it."""
    generator: Generator = Generator()
    discriminators: Discriminators = Discriminators()
    losses: LossWeights = LossWeights()
    features: FeatureSettings | None = None
    """Losses and a discriminator on pretrained features; none in the original."""
    past: PastCorruption = PastCorruption()
    real_coarse_frames: bool = False
    """With `generator.ego_motion`: in the `finest_only_epochs`, the fine scale enlarges real frames instead of generated ones."""
    two_time_scales: bool = False
    """Generator at half, discriminators at twice the learning rate, Adam betas (0, 0.9)."""
    schedules: Annotated[tuple[Schedule, ...], Field(min_length=1)] = (Schedule(),)
    """One schedule per spatial scale that is grown, coarsest first; a single one trains all scales together."""

    @model_validator(mode="after")
    def _consistent(self) -> Config:
        if self.num_input_frames == 1 and self.generator.flow != "none":
            raise ValueError("num_input_frames: 1 leaves no past frame to warp: set generator.flow: none")
        if self.num_input_frames == 1 and self.generator.num_references:
            raise ValueError(
                "num_input_frames: 1 leaves no past frame for a reference frame to replace: set generator.num_references: 0"
            )
        if len(self.schedules) > self.generator.num_scales:
            raise ValueError(f"schedules has {len(self.schedules)} entries for {self.generator.num_scales} scales")
        if self.generator.ego_motion:
            self._check_ego_motion()
        elif self.past.teacher_forcing:
            raise ValueError("past.teacher_forcing: needs generator.ego_motion: true")
        elif self.real_coarse_frames:
            raise ValueError("real_coarse_frames: needs generator.ego_motion: true")
        elif self.generator.kind == "compact" and self.generator.num_scales > 1:
            raise ValueError("generator.kind: compact has one scale; set num_levels for larger frames")
        if self.generator.textures and self.generator.kind != "enhancer":
            raise ValueError("generator.textures: needs generator.kind: enhancer")
        if self.generator.plain and self.generator.kind != "enhancer":
            raise ValueError("generator.plain: needs generator.kind: enhancer")
        if self.generator.reads_canvas:
            self._check_canvas_generator()
        return self

    def _check_ego_motion(self) -> None:
        shape = self.generator
        if shape.kind != "compact" or not shape.lean or shape.flow != "learned" or shape.num_scales > 2:
            raise ValueError("generator.ego_motion: needs kind: compact, lean: true, flow: learned, and one or two scales")
        if shape.anchor_frames > 1 or shape.past_enlargement or shape.moving_noise or shape.num_references:
            raise ValueError(
                "generator.ego_motion: cannot be used with anchor_frames, past_enlargement, moving_noise or num_references"
            )

    def _check_canvas_generator(self) -> None:
        shape = self.generator
        if self.num_input_frames != 2 or self.first_frame != "zeros":
            raise ValueError(f"generator.kind: {shape.kind} needs num_input_frames: 2 and first_frame: zeros")
        if shape.num_scales > 1 or shape.flow != "learned" or shape.num_references or shape.num_footage_frames:
            raise ValueError(
                f"generator.kind: {shape.kind} needs num_scales: 1, flow: learned, num_references: 0 and num_footage_frames: 0"
            )
        published = self.discriminators
        if shape.kind == "enhancer" and (published.patch or published.num_temporal_scales or published.region):
            raise ValueError("generator.kind: enhancer has discriminators of its own; set patch: false and num_temporal_scales: 0")

    def following(self, facts: DataFacts) -> Self:
        if facts.has_canvas != self.generator.reads_canvas:
            raise ConfigError(
                "data.condition.canvas: must be set if and only if model.generator.kind is canvas or enhancer, "
                "as in vid2vid/street_enhancer"
            )
        if facts.has_library != (self.generator.kind == "enhancer"):
            raise ConfigError("data.condition.canvas.library: must be set if and only if model.generator.kind is enhancer")
        if facts.has_library and self.features is None:
            raise ConfigError("model.features: is not set, but the enhancer learns from pretrained features")
        if facts.has_canvas and (facts.condition_channels != 3 or facts.has_instances or not facts.has_camera_flow):
            raise ConfigError("data.condition: the canvas generator reads labels, canvas and camera_flow, and nothing else")
        if self.generator.ego_motion and (facts.condition_channels or facts.has_camera_flow):
            raise ConfigError("data.condition: with model.generator.ego_motion, the model reads only label and instance maps")
        if facts.has_camera_flow and self.generator.flow == "none":
            raise ConfigError("data.condition.camera_flow: guides the generator's flow, but model.generator.flow is none")
        return super().following(facts)._filled(use_camera_flow=facts.has_camera_flow)

    def for_use(self) -> Config:
        discriminators = self.discriminators.model_copy(update={"patch": False, "num_temporal_scales": 0, "region": None})
        losses = self.losses.model_copy(update={"warp_error_gan_weight": 0.0})
        return self.model_copy(update={"discriminators": discriminators, "losses": losses, "features": None})


def inputs(config: Config) -> tuple[Input, ...]:
    """The inputs of each frame."""
    flow = [Input("camera_flow", "flow", 2)] * config.use_camera_flow
    surfaces = [Input("surfaces", "surfaces", 3)] * config.generator.textures
    return (*config.frame_inputs(), *flow, *surfaces)


def pretrained(config: Config) -> tuple[Pretrained, ...]:
    """VGG-19 for the perceptual loss, and the network for losses on features."""
    networks = []
    if config.losses.perceptual_weight:
        networks.append(Pretrained("vgg19", "model.losses.perceptual_weight"))
    if config.features is not None:
        networks.append(Pretrained(config.features.network, "model.features"))
    return tuple(networks)
