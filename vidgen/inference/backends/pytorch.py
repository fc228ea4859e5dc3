"""PyTorch: runs the translator itself, and is always available."""

import logging
import threading
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any

import numpy as np
import torch
from torch import Tensor

from vidgen.inference import pipeline
from vidgen.models.networks.capture import Captured
from vidgen.models.runtime import Runtime
from vidgen.models.translators.base import Steps, Translator
from vidgen.types import Condition

log = logging.getLogger(__name__)

_FRAMES_AHEAD = 1
_MAX_DRAWING_THREADS = 3
"""More would only wait for the steps that take one frame at a time, and each holds a frame in memory."""


class TorchBackend:
    """Computes the steps of a translator; see `vidgen.inference.session.Backend`.

    Args:
        has_noise: whether it declares a noise seed as an input.
        compiler: of `torch.compile`, such as "inductor", for steps that are compiled when the first frames of a size come: a minute
            or more, so for long videos and GPUs. Where that fails, the steps run as they are, with a warning.
    """

    def __init__(self, translator: Translator[Any], runtime: Runtime, has_noise: bool = False, compiler: Any = None) -> None:
        self.translator = translator
        self.runtime = runtime
        self._has_noise = has_noise
        self._translate: Any = translator.translate
        self._is_compiled = compiler is not None
        replays = runtime.device.type == "cuda" and translator.has_capturable_step and compiler is None
        self._captured: Captured[Any] | None = Captured(runtime.device) if replays else None
        self._replaying = threading.Lock()
        if compiler is not None:
            logging.getLogger("torch._dynamo").setLevel(logging.ERROR)  # it warns about every number that a translator reads
            self._translate = torch.compile(translator.translate, backend=compiler)

    def step(self, arrays: Mapping[str, np.ndarray], state: Any, seed: int) -> tuple[np.ndarray, Any]:
        if self._captured is not None and (state is None or isinstance(state, dict)):  # a primed video has a carry
            return self._replayed(self._captured, self._seeded(arrays, seed), state)
        with torch.inference_mode(), self.runtime.autocast():
            output, state = self._translated(self._seeded(arrays, seed), state)
        return output.frames[0, 0].float().cpu().numpy(), state

    def _replayed(self, captured: Captured[Any], condition: Condition, state: dict[str, Tensor] | None) -> tuple[np.ndarray, Any]:
        """Compute a step as a CUDA graph, whose state is plain tensors."""
        if state is None:
            height, width = condition.main.shape[-2:]
            state = {name: self.runtime.place(zeros) for name, zeros in self.translator.first_state((height, width)).items()}
        names = sorted(state)

        def step(tensors: Sequence[Tensor]) -> tuple[Tensor, dict[str, Tensor]]:
            rest = iter(tensors)
            return self.translator.step(condition.map(lambda _: next(rest)), dict(zip(names, rest, strict=True)))

        # In inference mode, the graph would leave the random generator in a state that no later training may change.
        with self._replaying, torch.inference_mode(False), torch.no_grad(), self.runtime.autocast():
            frames, after = captured(step, [*condition.tensors.values(), *map(state.__getitem__, names)], [*condition.tensors])
            return frames[0, 0].float().cpu().numpy(), {name: value.clone() for name, value in after.items()}

    @property
    def num_threads(self) -> int:
        """The cores that its steps share."""
        return torch.get_num_threads() if self.runtime.device.type == "cpu" else 1

    def step_of(self, steps: Steps, arrays: Mapping[str, np.ndarray], seed: int) -> tuple[np.ndarray, Mapping[str, Any]]:
        """Take one frame through the translator's own steps. Returns it as `step` does, and the report on it."""
        self._do_not_compile()
        with torch.inference_mode(), self.runtime.autocast():
            frame, report = self._finished(steps, steps.draw(steps.decide([steps.read(self._seeded(arrays, seed))])))
        return frame[0].float().cpu().numpy(), report

    def deciding(self, steps: Steps, seed: int) -> pipeline.Steps:
        """Return the first of those steps for a whole video: from conditions to what is decided of each frame."""
        self._do_not_compile()
        return [
            pipeline.each(partial(self._seeded, seed=seed)),
            pipeline.each(self._on_one_core(steps.read), lead=_FRAMES_AHEAD * (self.num_threads > 1)),
            pipeline.windows(1 + steps.look_ahead),
            pipeline.each(self._on_one_core(steps.decide), lead=_FRAMES_AHEAD * (self.num_threads > 1)),
        ]

    def drawing(self, steps: Steps, finish: Callable[[np.ndarray, Mapping[str, Any]], Any]) -> pipeline.Steps:
        """Return the others: from there to what `finish` makes of the results of `step_of`."""

        def finished(drawn: Any) -> Any:
            frame, report = self._finished(steps, drawn)
            return finish(frame[0].float().cpu().numpy(), report)

        return [
            pipeline.each(self._on_one_core(steps.draw), num_workers=min(self.num_threads - 1, _MAX_DRAWING_THREADS)),
            pipeline.each(self._on_one_core(finished), lead=_FRAMES_AHEAD * (self.num_threads > 1)),
        ]

    def _on_one_core(self, step: Callable[[Any], Any]) -> Callable[[Any], Any]:
        """Many small operations gain nothing from sharing the cores. So the frames are also the same for any number of threads."""
        num_threads = self.num_threads

        def call(argument: Any) -> Any:
            if num_threads > 1 and torch.get_num_threads() > 1:
                _use_one_core(num_threads)
            with torch.inference_mode(), self.runtime.autocast():
                return step(argument)

        return call

    def _do_not_compile(self) -> None:
        if self._is_compiled:
            log.warning("this model is not compiled, since it uses its own kernels")
            self._translate, self._is_compiled = self.translator.translate, False

    def prime(self, arrays: Mapping[str, np.ndarray], frames: np.ndarray) -> Any:
        known = self.runtime.place(torch.from_numpy(frames)[None])
        with torch.inference_mode(), self.runtime.autocast():
            return self.translator.prime(self._condition(arrays).repeat(len(frames)), known)

    def describe(self) -> str:
        return f"torch {torch.__version__}, {self.runtime.describe()}{', compiled' if self._is_compiled else ''}"

    def _translated(self, condition: Condition, state: Any) -> tuple[Any, Any]:
        if not self._is_compiled:
            return self._translate(condition, state)
        try:
            return self._translate(condition, state)
        except Exception as error:
            # The compiler's own errors have no common class. Errors in the input are raised again without it.
            self._translate, self._is_compiled = self.translator.translate, False
            result = self._translate(condition, state)
            reason = (str(error).strip().splitlines() or [""])[0][:200]
            log.warning("the network cannot be compiled here (%s: %s); running it uncompiled", type(error).__name__, reason)
            return result

    def _finished(self, steps: Steps, drawn: Any) -> tuple[torch.Tensor, Mapping[str, Any]]:
        return steps.finish(drawn)

    def _seeded(self, arrays: Mapping[str, np.ndarray], seed: int) -> Condition:
        condition = self._condition(arrays)
        return condition.with_tensors(noise=torch.tensor([seed])) if self._has_noise else condition

    def _condition(self, arrays: Mapping[str, np.ndarray]) -> Condition:
        return Condition(**{name: self.runtime.place(torch.from_numpy(value)) for name, value in arrays.items()})


def _use_one_core(usual_num_threads: int) -> None:
    """Limit torch in this thread alone. Its setting also becomes the default for new threads, so another thread sets that back."""
    torch.set_num_threads(1)
    other = threading.Thread(target=torch.set_num_threads, args=(usual_num_threads,))
    other.start()
    other.join()
