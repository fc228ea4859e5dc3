"""Stacks of images inside model files, compressed: a real frame takes a tenth of its pixels."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING

import numpy as np

from vidgen.media import images

if TYPE_CHECKING:  # finding a file does not need torch
    from torch import Tensor

_ENCODERS: dict[int, tuple[str, Callable[[np.ndarray], bytes]]] = {
    3: (":jpeg", images.encode_jpeg),
    1: (":png", lambda pixels: images.encode_png(pixels[..., 0])),
}
"""Suffix of a tensor's name and encoder, by channels; what has one channel (label ids) stays exact."""


def packed(tensors: Mapping[str, Tensor]) -> dict[str, Tensor]:
    """The same tensors, with stacks of images (uint8 [N,3 or 1,H,W]) as one encoded image a row."""
    result = {}
    for name, value in tensors.items():
        if str(value.dtype) == "torch.uint8" and value.ndim == 4 and value.numel() and value.shape[1] in _ENCODERS:
            suffix, encode = _ENCODERS[value.shape[1]]
            files = [encode(image) for image in value.cpu().permute(0, 2, 3, 1).numpy()]
            rows = np.zeros((len(files), max(map(len, files))), np.uint8)  # decoders stop at the end of the image
            for row, content in zip(rows, files, strict=True):
                row[: len(content)] = np.frombuffer(content, np.uint8)
            result[name + suffix] = value.new_tensor(rows)
        else:
            result[name] = value
    return result


def unpacked(tensors: Mapping[str, Tensor], where: str) -> dict[str, Tensor]:
    """The inverse of `packed`.

    Raises:
        InputError: an image is damaged.
    """
    suffixes = tuple(suffix for suffix, _ in _ENCODERS.values())
    result = {}
    for name, value in tensors.items():
        if not name.endswith(suffixes):
            result[name] = value
            continue
        stack = np.stack([images.decode(row.tobytes(), f"{where}: {name}") for row in value.numpy()])
        stack = stack[..., None] if stack.ndim == 3 else stack
        result[name.rpartition(":")[0]] = value.new_tensor(np.ascontiguousarray(stack.transpose(0, 3, 1, 2)))
    return result
