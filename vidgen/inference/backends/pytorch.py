"""PyTorch: runs the translator itself, and is always available."""

from __future__ import annotations

import logging
from collections.abc import Callable, Generator, Iterator, Mapping
from typing import Any, TypeVar

import numpy as np
import torch

from vidgen.inference import pipeline
from vidgen.models.runtime import Runtime
from vidgen.models.translators.base import Steps, Translator
from vidgen.types import Condition

log = logging.getLogger(__name__)

Result = TypeVar("Result")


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
        if compiler is not None:
            logging.getLogger("torch._dynamo").setLevel(logging.ERROR)  # it warns about every number that a translator reads
            self._translate = torch.compile(translator.translate, backend=compiler)

    def step(self, arrays: Mapping[str, np.ndarray], state: Any, seed: int) -> tuple[np.ndarray, Any]:
        with torch.inference_mode(), self.runtime.autocast():
            output, state = self._translated(self._seeded(arrays, seed), state)
        return output.frames[0, 0].float().cpu().numpy(), state

    def stream(
        self,
        conditions: Iterator[Mapping[str, np.ndarray]],
        look_ahead: int,
        fps: float,
        seed: int,
        finish: Callable[[np.ndarray, Any], Result],
    ) -> Generator[Result, None, None]:
        """Run the translator's `steps`; see `vidgen.inference.session.StreamingBackend`."""
        steps = self.translator.steps(look_ahead, fps)
        assert steps is not None
        if self._is_compiled:
            log.warning("this model is not compiled when it reads a file, since it then uses its own kernels")
            self._translate, self._is_compiled = self.translator.translate, False

        def finished(drawn: Any) -> Result:
            frame, report = self._finished(steps, drawn)
            return finish(frame[0].float().cpu().numpy(), report)

        return pipeline.run(steps, (self._seeded(arrays, seed) for arrays in conditions), finished, self.runtime)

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

    def _finished(self, steps: Steps, drawn: Any) -> tuple[torch.Tensor, Mapping[str, torch.Tensor]]:
        return steps.finish(drawn)

    def _seeded(self, arrays: Mapping[str, np.ndarray], seed: int) -> Condition:
        condition = self._condition(arrays)
        return condition.with_tensors(noise=torch.tensor([seed])) if self._has_noise else condition

    def _condition(self, arrays: Mapping[str, np.ndarray]) -> Condition:
        return Condition(**{name: self.runtime.place(torch.from_numpy(value)) for name, value in arrays.items()})
