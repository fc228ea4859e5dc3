"""Values passed between the packages; see each class for shapes, units and ranges.

Missing values are `None`, never 0. The constructors validate values, so networks do not.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, fields, replace
from enum import IntEnum
from typing import TYPE_CHECKING, Any, Literal

if TYPE_CHECKING:  # declarations of inputs and stages do not need torch
    import torch
    from torch import Tensor, nn

type Size = tuple[int, int]
"""(height, width) in pixels."""

type Losses = dict[str, Tensor]
"""Weighted scalars by name; the sum is minimized and each is logged."""

type FlowEstimator = Callable[[Tensor, Tensor], Tensor]
"""(current, previous), both [N,3,H,W] in -1..1 -> flow [N,2,H,W] in pixels, from the current grid into the previous frame."""

DaylightName = Literal["day", "overcast", "dusk", "night"]
"""The times of day in which a street can be shown."""


def _check(value: Tensor | None, name: str, dims: int, floating: bool) -> None:
    if value is None:
        return
    if value.ndim != dims:
        raise ValueError(f"{name}: expected {dims} dimensions, got shape {tuple(value.shape)}")
    if value.is_floating_point() != floating:
        raise ValueError(f"{name}: expected {'floating point' if floating else 'int64'}, got {value.dtype}")


InputKind = Literal[
    "labels", "instances", "picture", "lines", "edges", "sketch", "class_id", "style_picture", "styles", "noise", "flow", "surfaces"
]


@dataclass(frozen=True)
class Input:
    """One input that a translator declares; data loading, command options, forms and importers are derived from these.

    Attributes:
        name: key of its tensor in a `Condition`; images and edges of a frame share the tensor "frames", in this order.
        kind: its type, which determines how files are converted.
        channels: number of network channels (classes for labels, 1 for the boundaries of instances).
        per_frame: whether there is one per frame or one for the whole video.
        when: whether it is used in training, at inference, or both.
    """

    name: str
    kind: InputKind
    channels: int
    per_frame: bool = True
    when: Literal["training", "use", "both"] = "both"


@dataclass(frozen=True)
class Pretrained:
    """A pretrained network that a translator declares; it is loaded once and is not part of the translator's weights.

    Attributes:
        name: key in the catalog of pretrained networks, such as "vgg19".
        because: the setting that requires it, for messages, such as "model.losses.perceptual_weight".
        when: whether it is needed only in training or also at inference.
    """

    name: str
    because: str
    when: Literal["training", "both"] = "training"


class SurfaceKind(IntEnum):
    """What a pixel of a street shows. The positive kinds have learned textures."""

    SKY = -1
    OBJECT = 0
    ASPHALT = 1
    PAVING = 2
    GRASS = 3
    WALL = 4
    FOLIAGE = 5


class Condition:
    """The inputs of a generator for a clip, as named tensors, without the ground truth.

    The usual names, all with a batch axis first and, unless they are in `whole_video`, a time axis second:

    - labels: int64 [B,T,H,W], class ids; -1 marks ignored pixels (an all-zero one-hot).
    - frames: float [B,T,C,H,W], -1..1 (edge maps, pose drawings, images).
    - instances: int64 [B,T,H,W], object ids; only their boundaries are used.
    - camera_flow: float [B,T,2,H,W], pixels, the flow into the previous frame that the camera predicts.
    - surfaces: float [B,T,3,H,W], the place of each pixel on its surface in meters, and its `SurfaceKind`.
    - reference: float [B,T,3,H,W], -1..1, images of the scene with the desired style.
    - styles: float [B,T,C,H,W], -1..1, a style for every pixel, for generators with a feature encoder.
    - noise: int64 [B], seed of a generator's noise, the same for all frames of a video.
    - style: float [B,3,S,S], -1..1, an image with the style for the whole video.
    - class_id: int64 [B], the model's class shown in the video.
    - place: float [B,4], position of a training clip in its frames: left, top, right, bottom; -1..1 is the whole frame.

    Args:
        whole_video: names of further tensors without a time axis (a class id, a style image).
        tensors: by name; None is ignored.

    Raises:
        ValueError: a tensor has the wrong type or shape for its name, or there are neither labels nor frames.
    """

    _WHOLE_VIDEO = frozenset({"noise", "style", "class_id", "place"})
    _DIMS: Mapping[str, tuple[int, bool]] = {
        "labels": (4, False),
        "frames": (5, True),
        "instances": (4, False),
        "camera_flow": (5, True),
        "surfaces": (5, True),
        "reference": (5, True),
        "styles": (5, True),
    }

    def __init__(self, *, whole_video: Iterable[str] = (), **tensors: Tensor | None) -> None:
        self.tensors: dict[str, Tensor] = {name: value for name, value in tensors.items() if value is not None}
        self.whole_video = (self._WHOLE_VIDEO | frozenset(whole_video)) & self.tensors.keys()
        for name, value in self.tensors.items():
            if name in self._DIMS and name not in self.whole_video:
                dims, floating = self._DIMS[name]
                _check(value, f"Condition.{name}", dims, floating)
        if "labels" not in self.tensors and "frames" not in self.tensors:
            raise ValueError("Condition: needs labels or frames")
        shape = self.main.shape
        if self.styles is not None and (self.styles.shape[:2], self.styles.shape[-2:]) != (shape[:2], shape[-2:]):
            raise ValueError(f"Condition.styles: {tuple(self.styles.shape)} does not fit {tuple(shape)}")

    @property
    def labels(self) -> Tensor | None:
        return self.tensors.get("labels")

    @property
    def frames(self) -> Tensor | None:
        return self.tensors.get("frames")

    @property
    def instances(self) -> Tensor | None:
        return self.tensors.get("instances")

    @property
    def reference(self) -> Tensor | None:
        return self.tensors.get("reference")

    @property
    def styles(self) -> Tensor | None:
        return self.tensors.get("styles")

    @property
    def main(self) -> Tensor:
        """Labels, or else frames: the tensor that defines B, T, H and W."""
        return self.tensors["labels"] if "labels" in self.tensors else self.tensors["frames"]

    @property
    def num_frames(self) -> int:
        return self.main.shape[1]

    def slice_time(self, start: int, stop: int) -> Condition:
        """Frames start..stop-1 of everything that has a time axis."""
        return self._changed(lambda value: value[:, start:stop], per_frame_only=True)

    def repeat(self, num_frames: int) -> Condition:
        """Repeat a single frame `num_frames` times."""
        return self._changed(lambda value: value.expand(-1, num_frames, *value.shape[2:]), per_frame_only=True)

    def map(self, change: Callable[[Tensor], Tensor]) -> Condition:
        """Apply `change` (such as a move to a device) to every tensor."""
        return self._changed(change)

    def to(self, device: torch.device | str) -> Condition:
        """Move to another device."""
        return self.map(lambda value: value.to(device))

    def with_tensors(self, **tensors: Tensor) -> Condition:
        """A copy with added or replaced tensors."""
        return Condition(whole_video=self.whole_video, **{**self.tensors, **tensors})

    @staticmethod
    def concatenate(conditions: Sequence[Condition]) -> Condition:
        """Several conditions with equal names as one batch."""
        first = conditions[0]
        import torch

        joined = {name: torch.cat([item.tensors[name] for item in conditions]) for name in first.tensors}
        return Condition(whole_video=first.whole_video, **joined)

    def _changed(self, change: Callable[[Tensor], Tensor], *, per_frame_only: bool = False) -> Condition:
        fixed = self.whole_video if per_frame_only else frozenset()
        tensors = {name: value if name in fixed else change(value) for name, value in self.tensors.items()}
        return Condition(whole_video=self.whole_video, **tensors)


@dataclass(frozen=True)
class Output:
    """The output of a translator for a window of T frames.

    Attributes:
        frames: float [B,T,3,H,W], -1..1, the result.
        raw: the same before blending with the warped past; None without a past.
        flow: [B,T,2,H,W], pixels, from the frame's grid into the previous frame; None if the translator does not use flow.
        mask: [B,T,1,H,W], 0..1; 1 selects the generated pixel, 0 the warped one.
        previous: [B,T,3,H,W], the previous frame of each, as seen by the generator (detached, uncorrupted).
        history: [B,P,3,H,W], results of earlier windows of the clip (detached), kept in training for temporal discriminators.
        extras: further values of a training window by name. Losses of one phase can store values for the next phase, such as
            features of the ground truth.
        warped: [B,T,3,H,W], the previous frame of each, moved along the flow.
        accuracies: of the discriminators that have judged it, 0..1; their losses enter them.
    """

    frames: Tensor
    raw: Tensor | None = None
    flow: Tensor | None = None
    mask: Tensor | None = None
    previous: Tensor | None = None
    history: Tensor | None = None
    extras: dict[str, Any] = field(default_factory=dict, compare=False)
    warped: Tensor | None = None
    accuracies: dict[str, Tensor] = field(default_factory=dict, compare=False)


@dataclass(frozen=True)
class Batch:
    """Training clips and the current window.

    Attributes:
        condition: the whole clips.
        target: float [B,T,3,H,W], -1..1, real frames of the whole clips.
        flow: [B,T,2,H,W], pixels, reference flow of frame t into frame t-1 (zero at t = 0), or None.
        confidence: [B,T,1,H,W], 0..1, confidence of that flow (zero at t = 0), or None.
        primer_frames: number of leading frames that only initialize the recurrence and are not generated.
        start, stop: the window, in frames of the clip; the whole generated part by default.
    """

    condition: Condition
    target: Tensor
    flow: Tensor | None = None
    confidence: Tensor | None = None
    primer_frames: int = 0
    start: int = field(default=-1)
    stop: int = field(default=-1)

    def __post_init__(self) -> None:
        _check(self.target, "Batch.target", 5, floating=True)
        if self.target.shape[1] != self.condition.num_frames:
            raise ValueError(f"Batch: {self.target.shape[1]} target frames for {self.condition.num_frames} condition frames")
        if self.start < 0:
            object.__setattr__(self, "start", self.primer_frames)
            object.__setattr__(self, "stop", self.target.shape[1])

    def windows(self, window_frames: int) -> list[Batch]:
        """Split the generated part into windows of `window_frames` (the last may be shorter); each keeps the whole clip."""
        total = self.target.shape[1]
        starts = range(self.primer_frames, total, window_frames)
        return [replace(self, start=start, stop=min(start + window_frames, total)) for start in starts]

    def map(self, change: Callable[[Tensor], Tensor]) -> Batch:
        """Apply `change` (such as a move to a device) to every tensor."""
        return _map_tensors(self, change)

    @property
    def tensors(self) -> list[Tensor]:
        """All its tensors, in the order in which `map` takes them."""
        return [*self.condition.tensors.values(), *(each for each in (self.target, self.flow, self.confidence) if each is not None)]

    @property
    def window_condition(self) -> Condition:
        return self.condition.slice_time(self.start, self.stop)

    @property
    def window_target(self) -> Tensor:
        return self.target[:, self.start : self.stop]

    @property
    def previous_target(self) -> Tensor:
        """The real previous frame for each frame of the window [B,T,3,H,W]; the first frame of a clip precedes itself."""
        if self.start > 0:
            return self.target[:, self.start - 1 : self.stop - 1]
        import torch

        return torch.cat([self.target[:, :1], self.target[:, : self.stop - 1]], dim=1)


def _map_tensors(value, change):  # type: ignore[no-untyped-def]
    import torch

    changed = {}
    for item in fields(value):
        old = getattr(value, item.name)
        if isinstance(old, torch.Tensor):
            changed[item.name] = change(old)
        elif isinstance(old, Condition):
            changed[item.name] = old.map(change)
    return replace(value, **changed)


OptimizerName = Literal["adam", "muon"]
"""Optimizer of the generator; see `vidgen.training.muon`."""


@dataclass(frozen=True)
class OptimizerSettings:
    """Optimizer settings of a phase.

    Attributes:
        learning_rate_scale: factor for the stage's learning rate (two time-scale update rule).
        betas, weight_decay: of Adam, or of AdamW if there is weight decay.
        module_scales: a further factor for each of the phase's modules; empty for all 1.
        num_updates: optimizer steps taken with the same gradient.
        muon_smallest_side: if the optimizer is Muon, the fewest inputs or outputs of a kernel that it orthogonalizes; None for its
            default.
        muon_momentum: replaces the run's momentum of Muon. A discriminator only uses Muon if this is set.
    """

    learning_rate_scale: float = 1.0
    betas: tuple[float, float] = (0.5, 0.999)
    weight_decay: float = 0.0
    module_scales: tuple[float, ...] = ()
    num_updates: int = 1
    muon_smallest_side: int | None = None
    muon_momentum: float | None = None


@dataclass(frozen=True)
class Phase:
    """A part of a translator that is trained with one optimizer.

    Attributes:
        name: the optimizer's name in logs and checkpoints.
        modules: the trained modules; everything else is frozen.
        optimizer: its settings.
        every: train only in every n-th step.
        repeats: updates per step.
        scale: index of its temporal or spatial scale, if there are several.
    """

    name: str
    modules: tuple[nn.Module, ...]
    optimizer: OptimizerSettings = OptimizerSettings()
    every: int = 1
    repeats: int = 1
    scale: int = 0

    def parameters(self) -> list[nn.Parameter]:
        return [parameter for module in self.modules for parameter in module.parameters()]


@dataclass(frozen=True)
class Stage:
    """A section of training with constant settings; a schedule is a tuple of stages.

    Attributes:
        name: for logs.
        num_steps: training steps (one batch of clips each).
        learning_rate, final_learning_rate: at its first step and just after its last; linear in between.
        clip_frames: frames generated per clip.
        window_frames: frames generated per update; the carry is detached between windows.
        backpropagate_frames: number of frames through which gradients flow back in the generated past.
        num_active_scales: number of spatial scales in use.
        size_divisor: the data's size is divided by this.
        zoom: how far crops have grown, at its first step and just after its last: 0 shows whole frames at the size of the crop, 1
            crops at full size; None for stages without growing crops.
        learning: the trained part: everything, only the finest scale, the paint-to-image scale, or the flow.
        uses_past: whether frames depend on previous ones.
        adversarial: factor for the adversarial losses at its first step and just after its last; linear in between.
        mixture: share of samples from each of `data.sources`, at its first step and just after its last; the rest comes from the
            first source.
        part: the range of the stage covered by these steps, if the rest of a schedule was rescaled.
        crop_divisor: the sides of the data's crops are divided by this.
        is_capturable: whether its steps can be one CUDA graph. They must read no tensor's value, copy nothing from the CPU, draw
            random numbers only on the device, and use `Step.progress` only in arithmetic.
    """

    name: str
    num_steps: int
    learning_rate: float
    final_learning_rate: float
    clip_frames: int = 1
    window_frames: int = 1
    backpropagate_frames: int = 1
    num_active_scales: int = 1
    size_divisor: int = 1
    learning: Literal["all", "finest", "paint", "flow"] = "all"
    uses_past: bool = True
    adversarial: tuple[float, float] = (1.0, 1.0)
    mixture: Mapping[str, tuple[float, float]] = field(default_factory=dict, hash=False)
    part: tuple[float, float] = (0.0, 1.0)
    zoom: tuple[float, float] | None = None
    crop_divisor: int = 1
    is_capturable: bool = False

    def progress(self, num_steps: int) -> float:
        """Progress of the stage after `num_steps`, 0..1."""
        start, end = self.part
        return start + (end - start) * (num_steps / self.num_steps)


@dataclass(frozen=True)
class Step:
    """A training step and its position in the stage.

    Attributes:
        progress: 0 at the stage's first step, 1 just after its last.
    """

    stage: Stage
    progress: float = 0.0

    @property
    def number(self) -> int:
        """Number of previous steps in the stage."""
        start, end = self.stage.part
        return round((self.progress - start) / (end - start) * self.stage.num_steps)

    def between(self, ends: tuple[float, float]) -> float:
        """Interpolate between the two `ends` over the stage."""
        return ends[0] if ends[0] == ends[1] else ends[0] + (ends[1] - ends[0]) * self.progress
