"""The features of EfficientNet-Lite without gradients, with less memory traffic. Results differ only by rounding.

A block widens its input six times and narrows it again, so it mostly waits for memory. Here, large frames pass each block in strips
that fit the cache, and oneDNN applies the activation as it writes.
"""

from __future__ import annotations

import functools
from collections.abc import Callable

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.networks import onednn
from vidgen.networks.efficientnet import Block, EfficientNetFeatures

_STRIP_BYTES = 6 << 20
_LEAST_ROWS = 16
"""Strips overlap by up to four rows, so thinner ones would repeat too much."""
_CACHED_SIZES = 6
"""The first, the last and the other strips, for two frame sizes."""


def for_inference(features: EfficientNetFeatures) -> Callable[[Tensor], list[Tensor]]:
    """A function that replaces `features` on a processor. Their weights must not change afterwards."""
    if not onednn.is_available():
        return features
    stem, blocks = _Layer(features.stem, clips=True), [_Block(block) for block in features.blocks if isinstance(block, Block)]

    def taps_of(pixels: Tensor) -> list[Tensor]:
        taps = [x := stem(pixels)]
        for index, block in enumerate(blocks):
            x = block(x)
            if index in features.tapped_blocks:
                taps.append(x)
        return taps

    def compute(images: Tensor) -> list[Tensor]:
        if images.requires_grad or not images.is_cpu:
            return features(images)
        samples = [taps_of(pixels) for pixels in images.float().permute(0, 2, 3, 1)]
        return [onednn.stacked(taps) for taps in zip(*samples, strict=True)]

    return compute


class _Layer:
    """A convolution [H,W,C] -> [h,w,C] with TensorFlow's SAME padding, and ReLU6 if it `clips`."""

    def __init__(self, conv: nn.Conv2d, *, clips: bool) -> None:
        self._conv, self._clips = conv, clips
        self._prepared = functools.lru_cache(_CACHED_SIZES)(self._prepare)

    def __call__(self, pixels: Tensor) -> Tensor:
        return self._prepared(*pixels.shape[:2], torch.get_num_threads())(pixels)

    def _prepare(self, height: int, width: int, _num_threads: int) -> Callable[[Tensor], Tensor]:
        conv = self._conv
        # An even side that is halved has one more pixel of padding at its end, which a kernel that begins with zeros imitates.
        top, left = (int(conv.stride[0] == 2 and side % 2 == 0) for side in (height, width))
        return onednn.packed(
            F.pad(conv.weight, (left, 0, top, 0)),
            conv.bias,
            (height, width),
            padding=[side // 2 for side in conv.kernel_size],
            stride=conv.stride,
            groups=conv.groups,
            most=6.0 if self._clips else None,
        )


class _Block:
    """A `Block` for [H,W,C]."""

    def __init__(self, block: Block) -> None:
        wide = [conv for conv in (block.expand, block.depthwise) if conv is not None]
        self._layers = [*(_Layer(conv, clips=True) for conv in wide), _Layer(block.project, clips=False)]
        self._block = block

    def __call__(self, pixels: Tensor) -> Tensor:
        depthwise = self._block.depthwise
        (height, width, _), stride = pixels.shape, depthwise.stride[0]
        row_bytes = width * depthwise.in_channels * pixels.element_size()
        count = max(1, height // max(_LEAST_ROWS, _STRIP_BYTES // row_bytes))
        margin = -(-(depthwise.kernel_size[0] // 2) // stride)
        rows = -(-height // (stride * count))
        strips = []
        for top in range(0, -(-height // stride), rows):  # in rows of the result
            first = max(0, top - margin)
            x = pixels[stride * first : stride * (top + rows + margin) + height % stride]  # padding depends on the parity
            for layer in self._layers:
                x = layer(x)
            strips.append(x[top - first :][:rows])
        result = strips[0] if len(strips) == 1 else torch.cat(strips)
        return result.add_(pixels) if self._block.has_skip else result
