"""Runs the recurrence with weights of any floating-point type, as `Module.to(dtype)` leaves them.

Flows and warps need float32, since 16 bits cannot tell a fraction of a pixel in a wide frame. So the recurrence gets float32
copies of such weights, through which gradients pass, and autocast runs its convolutions in the weights' type.
"""

import itertools
from contextlib import nullcontext
from dataclasses import fields, replace

import torch
from torch import Tensor, nn

from vidgen.models.vid2vid.generators.published import PublishedModel
from vidgen.models.vid2vid.model import Vid2Vid
from vidgen.models.vid2vid.recurrence import Carry
from vidgen.types import Condition, Output

_HALF_TYPES = (torch.float16, torch.bfloat16)
_CONVOLUTION_DIMS = 4


class _Translation(nn.Module):
    """Makes `translate` a `forward`, which is what `functional_call` runs."""

    def __init__(self, model: Vid2Vid) -> None:
        super().__init__()
        self.model = model

    def forward(self, condition: Condition, carry: Carry | None) -> tuple[Output, Carry]:
        return self.model.translate(condition, carry)


def translate(model: Vid2Vid, condition: Condition, carry: Carry | None) -> tuple[Output, Carry]:
    """Run `model.translate`, and return the output in the type of the model's weights."""
    translation = _Translation(model)
    tensors = dict(itertools.chain(translation.named_parameters(), translation.named_buffers()))
    copies = {name: copy for name, tensor in tensors.items() if (copy := _computable(tensor, model)) is not tensor}
    if not copies:
        return model.translate(condition, carry)

    dtype = next((weight.dtype for weight in model.parameters()), torch.float32)
    with torch.autocast(condition.main.device.type, dtype) if dtype in _HALF_TYPES else nullcontext():
        output, carry = torch.func.functional_call(translation, copies, (condition, carry))
    parts = {item.name: value.to(dtype) for item in fields(output) if isinstance(value := getattr(output, item.name), Tensor)}
    assert carry is not None
    return replace(output, **parts), carry


def _computable(tensor: Tensor, model: Vid2Vid) -> Tensor:
    """Return a weight in float32. The paper's norms amplify rounding, so its weights also get the layout of `vidgen.load`."""
    if not tensor.is_floating_point():
        return tensor
    if isinstance(model, PublishedModel) and tensor.ndim == _CONVOLUTION_DIMS:
        return tensor.to(torch.float32, memory_format=torch.channels_last)
    return tensor.float()
