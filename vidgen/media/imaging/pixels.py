"""Conversion between pixels of files, uint8 0..255 [..., H, W, C], and of networks, float -1..1 [..., C, H, W].

All code converts here: 0 becomes -1, 255 becomes 1, and every uint8 value survives the round trip. Code without torch uses this
module too, so torch is imported only for tensors.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, overload

import numpy as np

if TYPE_CHECKING:
    from torch import Tensor

_HALF_RANGE = 127.5
_STEPS_PER_LEVEL = 257
"""Of 16 bits, in one level of 8."""
_IN_CHUNKS: Any = ("external_loop", "buffered", "zerosize_ok")
_CHUNK_VALUES = 1 << 16
"""So many stay in the CPU's cache, and a large frame needs no second copy in floats."""


@overload
def normalize(pixels: np.ndarray) -> np.ndarray: ...
@overload
def normalize(pixels: Tensor) -> Tensor: ...
def normalize(pixels: np.ndarray | Tensor) -> np.ndarray | Tensor:
    """uint8 0..255 of any shape to float32 -1..1 of the same shape and on the same device; the argument stays as it is."""
    if isinstance(pixels, np.ndarray):
        values = pixels.astype(np.float32)
        values /= _HALF_RANGE
        values -= 1
        return values
    import torch

    # A copy is changed in place, since batches of video are large.
    return pixels.to(torch.float32, copy=True).div_(_HALF_RANGE).sub_(1)


@overload
def quantize(values: np.ndarray) -> np.ndarray: ...
@overload
def quantize(values: Tensor) -> Tensor: ...
def quantize(values: np.ndarray | Tensor) -> np.ndarray | Tensor:
    """Float -1..1 of any shape to the nearest uint8 0..255, ties to even; values outside the range are clipped."""
    if isinstance(values, np.ndarray):
        result = np.empty_like(values, np.uint8)
        with np.nditer([values, result], _IN_CHUNKS, [["readonly"], ["writeonly"]], buffersize=_CHUNK_VALUES) as chunks:
            for chunk, target in chunks:
                target[:] = np.rint((chunk.astype(np.float32, copy=False) + 1) * _HALF_RANGE).clip(0, 255)
        return result
    import torch

    return ((values.detach().float() + 1) * _HALF_RANGE).round().clamp(0, 255).to(torch.uint8)


def to_sixteen_bits(levels: np.ndarray) -> np.ndarray:
    """Round levels in 0..255 to uint16."""
    return np.rint(levels * np.float32(_STEPS_PER_LEVEL)).astype(np.uint16)


def as_levels(pixels: np.ndarray) -> np.ndarray:
    """Bring uint16 to float32 in 0..255. uint8 stays as it is."""
    return pixels / np.float32(_STEPS_PER_LEVEL) if pixels.dtype == np.uint16 else pixels


def to_eight_bits(pixels: np.ndarray) -> np.ndarray:
    """Round uint16 to uint8, which stays as it is."""
    return np.rint(as_levels(pixels)).astype(np.uint8) if pixels.dtype == np.uint16 else pixels


def to_tensor(pixels: np.ndarray) -> Tensor:
    """Images for a network: uint8 [..., H, W, C], in any memory layout, to float32 [..., C, H, W], -1..1, contiguous."""
    import torch

    return torch.from_numpy(normalize(np.ascontiguousarray(np.moveaxis(pixels, -1, -3))))


def to_pixels(frames: Tensor) -> np.ndarray:
    """Images for people: float [..., C, H, W], -1..1, of any dtype and device, to uint8 [..., H, W, C], contiguous."""
    return np.ascontiguousarray(np.moveaxis(quantize(frames).cpu().numpy(), -3, -1))
