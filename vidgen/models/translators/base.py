"""The translator interface, used by the training loop and the commands.

Besides its class, a translator's file defines:

- `Config`, a pydantic model;
- `inputs(config) -> tuple[Input, ...]`: its inputs from a video, some of them only for training;
- `pretrained(config) -> tuple[Pretrained, ...]`: pretrained networks for its losses, discriminators or generator;
- `build(config, networks) -> Translator`, where `networks` holds the declared ones by name;
- `stages(config, steps_per_epoch) -> tuple[Stage, ...]`, the paper's schedule;
- `RENAMES`, original checkpoint keys -> ours.

The translator defines what is trained, the loop defines when. `translate` is for inference, `rollout` for training.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from typing import TYPE_CHECKING, Any, Literal, Protocol, Self

from torch import Tensor, nn

from vidgen.models.networks.encoding import encode, fold_time
from vidgen.types import Batch, Condition, Losses, Output, Phase, Stage, Step

if TYPE_CHECKING:
    from vidgen.models.networks.feature_adversary import FeatureAdversary
    from vidgen.models.translators.settings import ConditionalConfig

Networks = Mapping[str, Any]
"""Pretrained networks by their declared names."""


class Carry(Protocol):
    """State passed from one window of a video to the next; None starts a video."""

    def detach(self) -> Self: ...


class Steps(Protocol):
    """The work on one video, in four steps that can run at once for different frames.

    Each is called for the frames in their order, from any thread. Only `draw` may be called for several frames at once.
    What one step passes to the next is its own business.

    Attributes:
        look_ahead: the number of later frames that `decide` wants to see.
    """

    look_ahead: int

    def read(self, condition: Condition) -> Any:
        """Read the inputs of a frame."""

    def decide(self, window: Sequence[Any]) -> Any:
        """Decide what a frame shows, given what was read of it and of up to `look_ahead` later frames."""

    def draw(self, decision: Any) -> Any:
        """Draw a frame, without any knowledge of the others."""

    def finish(self, drawn: Any) -> tuple[Tensor, Mapping[str, Any]]:
        """Join it to the previous frame. Returns the frame [1,3,H,W] in -1..1, and what else there is to report of it by name."""

    def explain(self, drawn: Any) -> dict[str, Tensor]:
        """Return the pictures of `Translator.explain` for the frame that was finished last."""


class Translator[CarryT: Carry](nn.Module, ABC):
    """Base class of all translators. It holds only weights: state that changes along a video is in the carry, training state in the
    step, and state that is constant during a stage in the memory.

    Attributes:
        generator: the module used by `translate`; everything else is only for training.
        size_multiple: heights and widths must be multiples of this; callers pad and crop.
        num_past_frames: number of earlier frames that each new frame depends on; 0 for image translators.
        num_primer_frames: number of real frames at the start of a training clip.
        needs_flow: whether its losses need reference flow.
        num_calibration_frames: how many frames `calibrate` gets at least, if the data have that many.
        max_size: (height, width), if it draws at the size of its input up to so many pixels, whatever the size of its training.
        reads_areas: whether missing instance maps are replaced by the connected areas of each class, and not by zeros.
        takes_looks: whether it has learned to follow the look that `adopt_look` gives it.
        takes_paints: whether it reads a "brush" that chooses the paints of vehicles.
        has_capturable_step: whether `step` can be a CUDA graph, since it copies nothing from the CPU.
        is_sensitive_to_rounding: whether bf16 displaces what it draws, so that a GPU runs it in float32 unless told otherwise.
        look_ahead_seconds: how far it reads ahead in a file by default. A translator that sets this defines `steps`.
        changes_footage: whether its frames are its input images with changes, so that they keep their size and bit depth.
        invents_detail: whether it trades PSNR for texture, so that a low PSNR is no sign of a failed training.
        upscale: how many times as wide and high its frames are as its inputs.
        style_regions: the regions that have a style each, for translators with a style encoder.
    """

    generator: nn.Module
    size_multiple: int
    num_past_frames: int = 0
    num_primer_frames: int = 0
    needs_flow: bool = False
    num_calibration_frames: int = 32
    max_size: tuple[int, int] | None = None
    reads_areas: bool = True
    takes_looks: bool = False
    takes_paints: bool = False
    has_capturable_step: bool = False
    is_sensitive_to_rounding: bool = False
    look_ahead_seconds: float | None = None
    changes_footage: bool = False
    invents_detail: bool = False
    upscale: int = 1
    style_regions: Literal["instances", "labels"] = "instances"

    @property
    def per_class_parameters(self) -> frozenset[str]:
        """Names of parameters whose second axis begins with one entry per class; models with other classes can be initialized from
        them."""
        return frozenset()

    @property
    def keeps_frames(self) -> bool:
        """Whether it stores real frames of the training size, which new frames have to line up with."""
        return False

    @property
    def needed_footage(self) -> str | None:
        """The training footage that can be seen in its weights and that it cannot work without, in words; None if there is none."""
        return None

    @property
    def size_divisor(self) -> int:
        """The factor by which its frames are smaller than those of its data set, because a finer scale has yet to be trained."""
        return 1

    # -- use ------------------------------------------------------------------------------------------------------------

    def without_frames(self) -> AbstractContextManager[None]:
        """Return a context in which it draws with its network alone, even if it `keeps_frames`."""
        return nullcontext()

    @abstractmethod
    def translate(self, condition: Condition, carry: CarryT | None = None) -> tuple[Output, CarryT | None]:
        """Generate the T frames of `condition`. With the carry passed on, windows of any length give the same video."""

    def steps(self, look_ahead: int, fps: float) -> Steps | None:
        """Start a video whose frames can be worked on in parallel, reading so many frames ahead; None if they cannot."""
        return None

    def compact(self, name: str, value: Tensor) -> Tensor:
        """Return a tensor of its state as a slim model file stores it: matrices and convolutions in half precision."""
        return value.half() if value.ndim >= 2 and value.is_floating_point() else value

    def prime(self, condition: Condition, frames: Tensor) -> CarryT | None:
        """The carry of a video that starts with known `frames` [B,K,3,H,W] and their K frames of `condition`."""
        return None

    def explain(self, condition: Condition, output: Output) -> dict[str, Tensor]:
        """Return the parts that the last frame was made of, by name, as images [B,3,H,W] in -1..1; empty if it has none."""
        return {}

    def styles_of(self, frames: Tensor, condition: Condition) -> Tensor:
        """The style of every object in real `frames` [B,T,3,H,W], constant within each object: [B,T,C,H,W].

        Raises:
            ValueError: this translator has no style encoder.
        """
        raise ValueError("this model was trained without a style encoder")

    def adopt_look(self, photos: Iterable[Sequence[Tensor]]) -> None:
        """Draw from now on in the look of some photos [1,3,H,W] in -1..1, each with its class ids [1,H,W].

        Raises:
            ValueError: this translator has no look that could change.
        """
        raise ValueError("this model has no look that could change")

    def first_state(self, size: tuple[int, int]) -> dict[str, Tensor]:
        """The state before the first frame of a video of `size` (height, width), all zeros; empty for image translators."""
        return {}

    def step(self, condition: Condition, state: Mapping[str, Tensor]) -> tuple[Tensor, dict[str, Tensor]]:
        """`translate` for one frame as a pure function, with a state of plain tensors, for export.

        Args:
            condition: of one frame, [1,1,...].
            state: `first_state`, or the state returned by the previous step.

        Returns:
            the frame [1,1,3,H,W] in -1..1, and the state for the next step.
        """
        return self.translate(condition)[0].frames, {}

    # -- training -------------------------------------------------------------------------------------------------------

    def initial_weights(self, given: Mapping[str, Tensor]) -> Mapping[str, Tensor]:
        """Return the tensors that a new training starts from, given those of another model."""
        return given

    def begin(self, stage: Stage) -> None:
        """Prepare for a stage before its optimizers are created (add scales, copy weights between scales)."""

    def calibrate(self, batches: Iterable[Batch], networks: Networks) -> None:
        """Measure statistics of the data for the losses; called once, before the first step of a new run."""

    def memory(self, stage: Stage, batch: Batch) -> CarryT | None:
        """State that is constant during a stage; requested once, with the stage's first batch, and passed to every rollout of the
        stage. None for translators whose clips start from primer frames."""
        return None

    def rollout(self, batch: Batch, step: Step, carry: CarryT | None = None) -> tuple[Output, CarryT | None]:
        """Generate a training window, with training-only steps (corruption of the past, a reference, a random crop)."""
        return self.translate(batch.window_condition, carry)

    def next_output(self, phase: Phase, step: Step, batch: Batch, output: Output) -> Output:
        """The output for the next repetition of a phase; unchanged by default."""
        return output

    @abstractmethod
    def phases(self, stage: Stage) -> tuple[Phase, ...]:
        """The parts trained in this stage, in the order of their updates."""

    def applies(self, phase: Phase, batch: Batch) -> bool:
        """Whether the phase can learn from this window; equal on all processes."""
        return True

    @abstractmethod
    def losses(self, phase: Phase, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        """Weighted losses of one phase on one window."""


def feature_inputs(config: ConditionalConfig, batch: Batch, output: Output) -> tuple[Tensor, Tensor, Tensor]:
    """Inputs of the feature losses: generated frames, real frames and their condition with ids, [N,C,H,W] each."""
    condition = encode(batch.window_condition, num_labels=config.num_labels, use_instances=config.use_instances, as_ids=True)
    return fold_time(output.frames), fold_time(batch.window_target), fold_time(condition)


class FeatureTranslator[CarryT: Carry](Translator[CarryT]):
    """Base class of image translators with optional losses on pretrained features."""

    config: ConditionalConfig
    features: FeatureAdversary | None

    def calibrate(self, batches: Iterable[Batch], networks: Networks) -> None:
        if self.features is not None:
            self.features.calibrate((fold_time(batch.target) for batch in batches), networks[self.features.network])

    def feature_losses(self, phase: Phase, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        """The losses of the feature discriminator in its phase, and otherwise those of the generator."""
        if self.features is None:
            return {}
        inputs = (*feature_inputs(self.config, batch, output), output, networks[self.features.network])
        if phase.name == "feature_discriminator":
            return self.features.discriminator_losses(*inputs)
        return self.features.generator_losses(*inputs, factor=step.between(step.stage.adversarial))
