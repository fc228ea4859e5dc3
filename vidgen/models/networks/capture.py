"""A function of tensors as one CUDA graph.

A small network launches thousands of short kernels, and Python cannot do that as fast as a GPU finishes them. A graph is recorded
once and launched as a whole. It only repeats what it has recorded, so all that differs between calls must be in tensors.
"""

from collections.abc import Callable, Sequence

import torch
from torch import Tensor


class Captured[Result]:
    """Calls a function once as it is, and from then on as a graph, until the kind of the call or a shape changes."""

    def __init__(self, device: torch.device) -> None:
        self._device, self._stream = device, torch.cuda.Stream(device)
        self._kind: object = None
        self._recorded: tuple[torch.cuda.CUDAGraph, list[Tensor], Result] | None = None

    def __call__(self, function: Callable[[Sequence[Tensor]], Result], tensors: Sequence[Tensor], kind: object) -> Result:
        """Return the function's result, whose tensors the next call overwrites.

        Args:
            kind: equal for calls in which the function does the same.
        """
        kind, usual = (kind, [tensor.shape for tensor in tensors]), torch.cuda.current_stream(self._device)
        if kind != self._kind:  # this call lets cuDNN choose its kernels, and optimizers make their state
            self._kind, self._recorded = kind, None
            self._stream.wait_stream(usual)
            with torch.cuda.stream(self._stream):
                result = function(tensors)
            usual.wait_stream(self._stream)
            return result
        if self._recorded is None:
            graph, inputs = torch.cuda.CUDAGraph(), [tensor.clone() for tensor in tensors]
            with torch.cuda.graph(graph, stream=self._stream, capture_error_mode="thread_local"):
                result = function(inputs)
            self._recorded = graph, inputs, result
        graph, inputs, result = self._recorded
        for recorded, tensor in zip(inputs, tensors, strict=True):
            recorded.copy_(tensor)
        graph.replay()
        return result
