"""Shortcuts for convolutions in float32 inference on a CPU. Results differ from torch's only by rounding.

* torch brings a layer's weights into the layout of oneDNN in every call. A `Packed` layer does that once for each size of input.
* A layer that a narrowing 1x1 layer follows only has to compute the channels of that one.
"""

from collections.abc import Callable
from typing import Any, NamedTuple

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.models.kernels import choice
from vidgen.models.networks import onednn
from vidgen.models.networks.derived import version_of

_MAX_WEIGHT_BYTES = 4 << 20
"""A larger layer spends so long on its arithmetic that a second copy of its weights does not pay."""
_NUM_KEPT_SIZES = 3
"""The levels of a pyramid may share a layer."""
_FEW_PIXELS = 128


def accelerate(network: nn.Module) -> None:
    """Make the suitable convolutions of a network `Packed`. Its weights keep their names."""
    if not onednn.is_available():
        return
    for conv in network.modules():
        if type(conv) is nn.Conv2d and _can_be_packed(conv):
            conv.__class__ = Packed


def convolved(conv: nn.Module, x: Tensor, *, plus: Tensor | None = None, slope: float = 1.0) -> Tensor:
    """`leaky_relu(conv(x) + plus, slope)`."""
    result = conv(x) if plus is None else plus + conv(x)
    return result if slope == 1 else F.leaky_relu(result, slope, inplace=True) if slope else F.relu(result, inplace=True)


def _can_be_packed(conv: nn.Conv2d) -> bool:
    is_ordinary = (conv.dilation, conv.groups, conv.padding_mode) == ((1, 1), 1, "zeros") and not isinstance(conv.padding, str)
    return is_ordinary and conv.weight.nbytes <= _MAX_WEIGHT_BYTES


class _Prepared(NamedTuple):
    """The convolutions of a layer by size and part, and the number of threads and versions of weights that they hold for."""

    state: tuple[int, ...]
    by_size: dict[tuple[int, int], dict[tuple[int, ...], onednn.Convolve]]


class Packed(nn.Conv2d):
    """A convolution that keeps its weights in the layout of oneDNN. Training, autocast, compilers and exporters get the plain one.

    For 1x1 layers on one thread, torch would also use a slower kernel of its own.
    """

    _prepared: _Prepared | None = None

    def applies(self, x: Tensor) -> bool:
        """Whether the packed weights are used for this input."""
        is_plain = choice.can_take(x) and not torch.is_autocast_enabled("cpu")
        return is_plain and x.shape[-2:].numel() >= _FEW_PIXELS and not self.weight.is_inference()

    def forward(self, x: Tensor) -> Tensor:
        if not self.applies(x):
            return super().forward(x)
        return onednn.per_sample(self._kept(x, (), lambda: (self.weight, self.bias)), x)

    def add_through(self, total: Tensor, x: Tensor, mixing: Tensor) -> Tensor:
        """Add the result for an input that it `applies` to, mixed by the weight of a 1x1 layer, to `total`, which may change."""

        def mixed() -> tuple[Tensor, Tensor | None]:
            matrix = mixing.flatten(1)
            return torch.tensordot(matrix, self.weight, 1), None if self.bias is None else matrix @ self.bias

        convolve = self._kept(x, (len(mixing),), mixed, mixing)
        return onednn.per_sample(convolve, x, total.contiguous(memory_format=torch.channels_last))

    def _kept(
        self, x: Tensor, part: tuple[int, ...], weights: Callable[[], tuple[Tensor, Tensor | None]], *further: Tensor
    ) -> onednn.Convolve:
        """One packed convolution for each size and `part`, until the layer's weights or the `further` ones change."""
        tensors = (tensor for tensor in (self.weight, self.bias, *further) if tensor is not None)
        state, size = (torch.get_num_threads(), *version_of(tensors)), (x.shape[-2], x.shape[-1])
        prepared = self._prepared  # another thread may replace it for another size
        if prepared is None or prepared.state != state or len(prepared.by_size.keys() | {size}) > _NUM_KEPT_SIZES:
            prepared = self._prepared = _Prepared(state, {})
        parts = prepared.by_size.setdefault(size, {})
        if part not in parts:
            assert not isinstance(self.padding, str)
            parts[part] = onednn.packed(*weights(), size, padding=self.padding, stride=self.stride)
        return parts[part]

    def __getstate__(self) -> dict[str, Any]:
        return {**super().__getstate__(), "_prepared": None}  # the layouts of oneDNN cannot be copied
