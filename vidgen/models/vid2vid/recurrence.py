"""The recurrence of vid2vid, which is the same for every generator.

    frame = mask * drawn + (1 - mask) * warp(previous frame, flow)

A generator gets `FrameInputs` and answers with a `Drawing`. `compose` blends that with the past, and `Recurrence` repeats this for
every scale and every frame. All that passes from one frame to the next is in the `Carry`.

Source: Wang et al., "Video-to-Video Synthesis", NeurIPS 2018, equations 4 and 9.
"""

from abc import abstractmethod
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

import torch
from torch import Tensor, nn

from flow.warp import is_plain_inference
from vidgen.models.networks import planes
from vidgen.models.networks.encoding import fold_time
from vidgen.models.networks.layers import pyramid
from vidgen.models.networks.warps import warp_bicubic
from vidgen.models.translators.base import Translator
from vidgen.models.vid2vid.settings import Config
from vidgen.types import Batch, Condition, Output, Stage, Step

Tensors = Mapping[str, Tensor]


@dataclass(frozen=True)
class Training:
    """Where a frame stands in training.

    Attributes:
        time: the frame's index in the clips of the batch.
    """

    batch: Batch
    step: Step
    time: int

    @property
    def stage(self) -> Stage:
        return self.step.stage


@dataclass(frozen=True)
class FrameInputs:
    """Everything that a generator may read for one frame of N videos.

    Attributes:
        now: the tensors of the `Condition` for this frame, without their time axis, such as labels [N,H,W].
        before: the `remembered_inputs` of the last K frames, oldest first. A video begins with K copies of its first frame's.
        past: the last K generated frames of each scale, coarsest first, [N,K,3,h,w] in -1..1. A video begins with zeros.
        memory: the generator's own tensors from the previous frame.
        raw_only: bool [N,1,1,1], True where neither past nor memory is to be used; None if that is nowhere.
        frame_number: 0 for the first frame of a video. In an exported graph it is an int64 tensor [1].
        scale, num_scales: the scale to draw, 0 being the coarsest, and how many there are.
        coarse: this frame at the next coarser scale.
        training: None in use.
        ahead: what the generator's own steps have made of this frame while they read ahead; None if it has to do that now.
    """

    now: Tensors
    before: Sequence[Tensors] = ()
    past: Sequence[Tensor] = ()
    memory: Tensors = field(default_factory=dict)
    raw_only: Tensor | None = None
    frame_number: int | Tensor = 0
    scale: int = 0
    num_scales: int = 1
    coarse: Composition | None = None
    training: Training | None = None
    ahead: Any = None

    @property
    def previous(self) -> Tensor:
        """The previous frame at this scale, [N,3,h,w]."""
        return self.past[self.scale][:, -1]

    @property
    def past_frames(self) -> Tensor | None:
        """The last K frames at this scale as channels, [N,3*K,h,w]; None for K = 0."""
        return self.past[self.scale].flatten(1, 2) if self.past else None

    @property
    def num_halvings(self) -> int:
        """How often the full size is halved for this scale."""
        return self.num_scales - 1 - self.scale

    def window(self, name: str) -> Tensor:
        """Stack an input of the last K frames and of this one: [N,K+1,...]."""
        return torch.stack([frame[name] for frame in (*self.before, self.now)], dim=1)


class Layer(NamedTuple):
    """An image [N,3,H,W], and the share [N,1,H,W] by which it covers what is below it."""

    image: Tensor
    mask: Tensor

    def over(self, below: Tensor) -> Tensor:
        """Lay it over another image."""
        return planes.blend(self.image, below, self.mask)


@dataclass(frozen=True)
class Drawing:
    """A generator's answer for one frame.

    Attributes:
        image: [N,3,H,W] in -1..1, the newly drawn pixels.
        flow: [N,2,H,W], pixels, from this frame into the previous one.
        mask: [N,1,H,W], the occlusion mask: 1 takes the drawn pixel, and 0 the warped one. None takes only drawn pixels.
        warped: the previous frame along the flow, if the generator has computed or changed it.
        foreground: what covers the blended frame, and so has no past.
        memory: tensors for the next frame, by the names of `Recurrence.first_memory`.
        extras: further results [N,...] for losses and explanations. They return as `Output.extras`, with a time axis.
        features: for the next finer scale.
        blend: makes the frame from image, warped past and mask.
    """

    image: Tensor
    flow: Tensor | None = None
    mask: Tensor | None = None
    warped: Tensor | None = None
    foreground: Layer | None = None
    memory: Tensors = field(default_factory=dict)
    extras: Tensors = field(default_factory=dict)
    features: Tensors = field(default_factory=dict)
    blend: Callable[[Tensor, Tensor, Tensor], Tensor] = planes.blend


@dataclass(frozen=True)
class Composition:
    """A finished frame [N,3,H,W], the same without the past (`raw`), and the parts of its `Drawing`."""

    frame: Tensor
    raw: Tensor
    flow: Tensor | None
    mask: Tensor | None
    warped: Tensor | None
    extras: Tensors
    features: Tensors


def compose(drawing: Drawing, previous: Tensor | None = None, raw_only: Tensor | None = None) -> Composition:
    """Blend a drawing with the previous frame, except in the samples of `raw_only`, and lay its foreground over the result."""
    frame = raw = drawing.image
    mask, warped = drawing.mask, drawing.warped
    if mask is not None:
        if raw_only is not None:
            mask = torch.where(raw_only, 1.0, mask)
        if warped is None:
            assert previous is not None
            warped = previous if drawing.flow is None else warp_bicubic(previous, drawing.flow)
        frame = drawing.blend(raw, warped, mask)
    if drawing.foreground is not None:
        frame, raw = drawing.foreground.over(frame), drawing.foreground.over(raw)
    return Composition(frame, raw, drawing.flow, mask, warped, drawing.extras, drawing.features)


@dataclass(frozen=True)
class Carry:
    """The recent past of a video. The default is that of a video that has not begun.

    Attributes:
        before, past, memory: see `FrameInputs`.
        num_frames: frames of the video so far.
        history: [B,P,3,H,W], generated frames of a training clip that its temporal discriminators may still need.
    """

    before: Sequence[Tensors] = ()
    past: Sequence[Tensor] = ()
    memory: Tensors = field(default_factory=dict)
    num_frames: int = 0
    history: Tensor | None = None

    def detach(self) -> Carry:
        """Return it without gradients."""
        before = tuple(_detached(frame) for frame in self.before)
        return replace(self, before=before, past=tuple(frames.detach() for frames in self.past), memory=_detached(self.memory))

    def remembering(self, **tensors: Tensor) -> Carry:
        """Return it with more tensors in its memory."""
        return replace(self, memory={**self.memory, **tensors})


class Recurrence(Translator[Carry]):
    """Makes videos with a generator, which a subclass adds to `generator` and calls in `draw`.

    Attributes:
        generator: the networks of each scale, coarsest first.
        remembered_inputs: the names of the inputs that `FrameInputs.before` holds.
        active_scales: how many scales have grown. It is a buffer, so a weights file alone tells how to run it.
        num_active_scales: the same as a number, since reading a buffer makes a GPU wait.
    """

    generator: nn.ModuleList
    active_scales: Tensor

    def __init__(self, config: Config, num_scales: int = 1) -> None:
        super().__init__()
        self.config = config
        self.num_past_frames = config.num_input_frames - 1
        self.num_primer_frames = self.num_past_frames if config.first_frame == "real" else 0
        self.remembered_inputs = tuple(item.name for item in config.frame_inputs())
        self.generator = nn.ModuleList()
        self.register_buffer("active_scales", torch.tensor(num_scales))
        self.num_active_scales = num_scales
        self.register_load_state_dict_post_hook(Recurrence._note_active_scales)

    # -- what a generator defines -------------------------------------------------------------------------------------

    @abstractmethod
    def draw(self, inputs: FrameInputs) -> Drawing:
        """Draw one frame at one scale."""

    def prepare(self, inputs: FrameInputs) -> FrameInputs:
        """Do what all scales of a frame have in common. Changes to the past and the memory last."""
        return inputs

    def first_memory(self, size: tuple[int, int]) -> dict[str, Tensor]:
        """Return the memory before the first frame of one video of this (height, width): zeros, [1,...] each."""
        return {}

    # -- one frame ----------------------------------------------------------------------------------------------------

    def _advance(self, inputs: FrameInputs, begins: Tensor | None) -> tuple[Composition, tuple[Tensor, ...], Tensors]:
        """Generate a frame at every scale, and return the finest one, with the past and the memory of the next frame.

        Args:
            begins: bool [N,1,1,1], True where this is the first frame of a video; None if it is nowhere.
        """
        inputs = self.prepare(inputs)
        memory = dict(inputs.memory)
        scales: list[Composition] = []
        for scale in range(inputs.num_scales):
            seen = self._with_noisy_past(replace(inputs, scale=scale, coarse=scales[-1] if scales else None))
            drawing = self.draw(seen)
            scales.append(compose(drawing, seen.previous if seen.past else None, seen.raw_only))
            memory |= drawing.memory
        if inputs.ahead is not None and self.num_past_frames == 1:  # steps only read their frames, so the past needs no copy
            return scales[-1], tuple(each.frame.unsqueeze(1) for each in scales), memory
        past = tuple(self._appended(frames, scales[scale].frame, begins) for scale, frames in enumerate(inputs.past))
        return scales[-1], past, memory

    def _appended(self, past: Tensor, frame: Tensor, begins: Tensor | None) -> Tensor:
        """Return the past one frame later. Before a first frame lie its copies, or zeros if the model was trained that way."""
        newest = frame.unsqueeze(1)
        if past.shape[1] == 1 and self.upscale > 1 and is_plain_inference():  # a copy takes 400 MB at 8K
            return newest
        later = torch.cat([past[:, 1:], newest], dim=1)
        if begins is None:
            return later
        if self.config.first_frame == "real":
            return torch.where(begins.unsqueeze(1), newest.expand_as(later), later)
        return torch.cat([torch.where(begins.unsqueeze(1), 0.0, past[:, 1:]), newest], dim=1) if past.shape[1] > 1 else later

    # -- videos -------------------------------------------------------------------------------------------------------

    def _note_active_scales(self, *_: object) -> None:
        self.num_active_scales = int(self.active_scales)

    def translate(self, condition: Condition, carry: Carry | None = None) -> tuple[Output, Carry]:
        return self._generate(condition, carry or Carry(), self.num_active_scales)

    def finish(self, condition: Condition, carry: Carry | None, ahead: Any) -> tuple[Output, Carry]:
        """`translate` one frame, of which the generator's `steps` have done the part that needs no earlier frame."""
        return self._generate(condition, carry or Carry(), self.num_active_scales, ahead=ahead)

    def prime(self, condition: Condition, frames: Tensor) -> Carry | None:
        if self.num_past_frames == 0:
            return None
        before = [self._remembered(frame_of(condition, time)) for time in self._last_times(condition.num_frames)]
        last = torch.stack([frames[:, time] for time in self._last_times(frames.shape[1])], dim=1)
        past = frame_pyramid(last.float(), self.num_active_scales)
        return Carry(_copied(before), past, self._empty_memory(condition), frames.shape[1])

    def _last_times(self, num_frames: int) -> list[int]:
        """Return the indices of the last K of so many frames. If there are fewer, the earliest is repeated."""
        return [max(0, time) for time in range(num_frames - self.num_past_frames, num_frames)]

    def _generate(
        self,
        condition: Condition,
        carry: Carry,
        num_scales: int,
        training: Training | None = None,
        fresh: Tensor | None = None,
        ahead: Any = None,
    ) -> tuple[Output, Carry]:
        """Generate the frames of a condition one after the other.

        Args:
            training: that of the first frame.
            fresh: bool [B,1,1,1], the videos that begin here although the carry has a past for them.
            ahead: see `FrameInputs`.
        """
        begins = fresh
        if carry.num_frames == 0:
            carry = self._started(carry, condition, num_scales)
            begins = torch.ones(len(condition.main), 1, 1, 1, dtype=torch.bool, device=condition.main.device)
        elif fresh is not None:
            carry = replace(carry, past=tuple(torch.where(fresh.unsqueeze(1), 0.0, frames) for frames in carry.past))

        compositions: list[Composition] = []
        previous: list[Tensor] = []
        for time in range(condition.num_frames):
            if training is None or time % training.stage.backpropagate_frames == 0:
                carry = replace(carry.detach(), before=carry.before)  # gradients reach all inputs of the window
            if carry.past:
                previous.append(carry.past[-1][:, -1].detach())

            now = frame_of(condition, time)
            inputs = FrameInputs(
                now, carry.before, carry.past, carry.memory, begins, carry.num_frames, num_scales=num_scales, ahead=ahead
            )
            if training is not None:
                inputs = self._for_training(inputs, replace(training, time=training.time + time))
            composition, past, memory = self._advance(inputs, begins)

            compositions.append(composition)
            before = (*carry.before, self._remembered(now))[1:]
            carry, begins = Carry(before, past, memory, carry.num_frames + 1, carry.history), None

        return _output(compositions, previous, carry.history), replace(carry, before=_copied(carry.before))

    def _started(self, carry: Carry, condition: Condition, num_scales: int) -> Carry:
        """Return the carry before the first frame of a condition."""
        main = condition.main
        before = (self._remembered(frame_of(condition, 0)),) * self.num_past_frames
        past = self._empty_past(len(main), (main.shape[-2], main.shape[-1]), num_scales, main.device)
        return Carry(before, past, {**self._empty_memory(condition), **carry.memory})

    def _empty_past(self, num_videos: int, size: tuple[int, int], num_scales: int, device: torch.device) -> tuple[Tensor, ...]:
        if self.num_past_frames == 0:
            return ()
        height, width = (self.upscale * side for side in size)
        return frame_pyramid(torch.zeros(num_videos, self.num_past_frames, 3, height, width, device=device), num_scales)

    def _empty_memory(self, condition: Condition) -> Tensors:
        main = condition.main
        memory = self.first_memory((main.shape[-2], main.shape[-1]))
        return {name: torch.cat([zeros.to(main.device)] * len(main)) for name, zeros in memory.items()}

    def _remembered(self, frame: Tensors) -> Tensors:
        return {name: frame[name] for name in self.remembered_inputs}

    # -- exported graphs ----------------------------------------------------------------------------------------------

    def first_state(self, size: tuple[int, int]) -> dict[str, Tensor]:
        """Return the last K inputs, the last K frames of every scale, the generator's memory, and the number of frames."""
        state = {}
        for item in self.config.frame_inputs():
            if self.num_past_frames and item.name in self.remembered_inputs:
                is_ids = item.kind in ("labels", "instances")
                shape = (1, self.num_past_frames, *size) if is_ids else (1, self.num_past_frames, item.channels, *size)
                state[f"past_{item.name}"] = torch.zeros(shape, dtype=torch.int64 if is_ids else torch.float32)
        past = self._empty_past(1, size, self.num_active_scales, torch.device("cpu"))
        state |= {f"generated_{scale}": frames for scale, frames in enumerate(past)}
        state |= self.first_memory(size)
        return {**state, "num_frames": torch.zeros(1, dtype=torch.int64)} if state else {}

    def step(self, condition: Condition, state: Mapping[str, Tensor]) -> tuple[Tensor, dict[str, Tensor]]:
        if not state:
            return super().step(condition, state)
        frame_number = state["num_frames"]
        begins = (frame_number == 0).view(1, 1, 1, 1)
        after = {"num_frames": frame_number + 1}

        before: list[dict[str, Tensor]] = [{} for _ in range(self.num_past_frames)]
        for name in self.remembered_inputs if before else ():
            now, earlier = condition.tensors[name], state[f"past_{name}"]
            earlier = torch.where(begins.view(*[1] * earlier.ndim), now, earlier)
            after[f"past_{name}"] = torch.cat([earlier[:, 1:], now], dim=1)
            for time, frame in enumerate(before):
                frame[name] = earlier[:, time]

        num_scales = self.num_active_scales
        past = tuple(state[f"generated_{scale}"] for scale in range(num_scales if before else 0))
        memory: Tensors = {name: value for name, value in state.items() if not name.startswith(_RESERVED_NAMES)}
        inputs = FrameInputs(frame_of(condition, 0), before, past, memory, begins, frame_number, num_scales=num_scales)
        composition, past, memory = self._advance(inputs, begins)
        after |= {f"generated_{scale}": frames for scale, frames in enumerate(past)}
        return composition.frame.unsqueeze(1), {**memory, **after}

    # -- training -----------------------------------------------------------------------------------------------------

    def begin(self, stage: Stage) -> None:
        self.active_scales.fill_(stage.num_active_scales)
        self.num_active_scales = stage.num_active_scales

    def rollout(self, batch: Batch, step: Step, carry: Carry | None = None) -> tuple[Output, Carry]:
        fresh = self._draw_fresh(batch)
        training = Training(batch, step, batch.start)
        output, carry = self._generate(batch.window_condition, carry or Carry(), step.stage.num_active_scales, training, fresh)
        if fresh is not None:
            output.extras["fresh"] = fresh
        return output, carry

    def _draw_fresh(self, batch: Batch) -> Tensor | None:
        """Choose the clips of a first window that start from nothing although their first frames are known: bool [B,1,1,1]."""
        share = self.config.past.from_nothing
        if not share or not batch.primer_frames or batch.start != batch.primer_frames:
            return None
        return torch.rand(len(batch.target), 1, 1, 1, device=batch.target.device) < share

    def _for_training(self, inputs: FrameInputs, training: Training) -> FrameInputs:
        """Hide the past: of all clips early in training, and later of some."""
        target, raw_only = training.batch.target, inputs.raw_only
        if not training.stage.uses_past:
            raw_only = torch.ones(len(target), 1, 1, 1, dtype=torch.bool, device=target.device)
        elif self.config.past.dropout > 0 and inputs.frame_number > 0:
            dropped = torch.rand(len(target), 1, 1, 1, device=target.device) < self.config.past.dropout
            raw_only = dropped if raw_only is None else raw_only | dropped
        return replace(inputs, raw_only=raw_only, training=training)

    def _with_noisy_past(self, inputs: FrameInputs) -> FrameInputs:
        """In training, corrupt the past of one scale, so that the generator learns to correct its own faults."""
        deviation = self.config.past.noise
        if inputs.training is None or not deviation or not inputs.past:
            return inputs
        past = list(inputs.past)
        past[inputs.scale] = past[inputs.scale] + torch.randn_like(past[inputs.scale]) * deviation
        return replace(inputs, past=past)


_RESERVED_NAMES = ("past_", "generated_", "num_frames")
"""How the recurrence's own tensors in the state of a graph begin. All others are the generator's memory."""


def frame_of(condition: Condition, time: int) -> Tensors:
    """Return the tensors of one moment without their time axis, and those of the whole video as they are."""
    return {name: value if name in condition.whole_video else value[:, time] for name, value in condition.tensors.items()}


def _detached(tensors: Tensors) -> Tensors:
    return {name: value.detach() for name, value in tensors.items()}


def _copied(frames: Sequence[Tensors]) -> tuple[Tensors, ...]:
    """Copy remembered inputs. A view would keep its whole clip in memory, and change if the caller reuses its buffer."""
    return tuple({name: value.clone() for name, value in frame.items()} for frame in frames)


def frame_pyramid(frames: Tensor, num_scales: int) -> tuple[Tensor, ...]:
    """Return frames [B,T,C,H,W] at every scale, coarsest first."""
    return tuple(level.unflatten(0, frames.shape[:2]) for level in pyramid(fold_time(frames), num_scales))


def _output(frames: Sequence[Composition], previous: Sequence[Tensor], history: Tensor | None) -> Output:
    """Join the frames of a window, and their parts."""
    return Output(
        frames=_along_time([each.frame for each in frames]),
        raw=_if_present([None if each.mask is None else each.raw for each in frames]),
        flow=_if_present([each.flow for each in frames]),
        mask=_if_present([each.mask for each in frames]),
        previous=_if_present(previous),
        history=history,
        extras={name: _along_time([each.extras[name] for each in frames]) for name in frames[0].extras},
        warped=_if_present([each.warped for each in frames]),
    )


def _if_present(values: Sequence[Tensor | None]) -> Tensor | None:
    present = [value for value in values if value is not None]
    return _along_time(present) if present else None


def _along_time(values: list[Tensor]) -> Tensor:
    if len(values) == 1 and is_plain_inference():  # no copy
        return values[0].unsqueeze(1)
    return torch.stack(values, dim=1)
