"""Mipmaps with one word of four bytes for each texel, and how a kernel reads them. They take a third of the memory of floats."""

from __future__ import annotations

import itertools
from typing import NamedTuple

import cv2
import numpy as np
import torch
from torch import Tensor

from vidgen.models.kernels.language import (
    FLOAT,
    INDEX,
    INT,
    Array,
    Number,
    Span,
    Value,
    joined,
    lerp,
    maximum,
    minimum,
    transposed,
    where,
)
from vidgen.models.vid2vid.generators.street_hd.textures import Textures

_BYTE = 256
_WORD_BYTES = 4


class Mipmaps(NamedTuple):
    """`Textures.mipmaps` in bytes.

    Attributes:
        words: int32 [H,W], with the first channel in the lowest byte.
        scales: [C,2], the value of a byte of 0 in each channel, and the step from one byte to the next.
    """

    words: Tensor
    scales: Tensor


def packed(textures: Textures) -> Mipmaps:
    """Round the atlas to bytes, and halve it."""
    channels, scales = [], []
    for channel in textures.toned():
        lowest, highest = (float(value) for value in channel.aminmax())
        step = max(highest - lowest, 1e-6) / (_BYTE - 1)
        channels.append(cv2.convertScaleAbs(channel.numpy(), alpha=1 / step, beta=-lowest / step))
        scales.append((lowest, step))

    shape = channels[0].shape
    height, width = (2 * side - (side >> textures.num_halvings) for side in shape)
    image = np.empty((height, width, _WORD_BYTES), np.uint8)
    image[: shape[0], : shape[1]] = cv2.merge((channels * _WORD_BYTES)[:_WORD_BYTES])
    for source, target in _halvings(shape[1], textures.num_halvings):
        wide = image[: shape[0], source]
        image[: shape[0], target] = cv2.resize(wide, None, fx=0.5, fy=1, interpolation=cv2.INTER_AREA)
    for source, target in _halvings(shape[0], textures.num_halvings):
        cv2.addWeighted(image[source][::2], 0.5, image[source][1::2], 0.5, 0, dst=image[target])
    return Mipmaps(torch.from_numpy(image.view(np.int32)[..., 0]), torch.tensor(scales, dtype=torch.float32, device="cpu"))


def _halvings(length: int, count: int) -> list[tuple[slice, slice]]:
    """Return where each copy lies along one axis, together with the next smaller one."""
    starts = [2 * (length - (length >> halving)) for halving in range(count + 1)]
    copies = [slice(start, start + (length >> halving)) for halving, start in enumerate(starts)]
    return list(itertools.pairwise(copies))


class Reader(NamedTuple):
    """The arrays of `Mipmaps` inside a kernel."""

    words: Array
    scales: Array
    num_halvings: int

    def read(self, num_channels: int, region: tuple[Value, Value], across: Value, down: Value, *steps: Value) -> list[Value]:
        """See `sample_atlas`. The region is the left edge and the width of each lane's texture."""
        height, width = (side / (2 - 0.5**self.num_halvings) for side in self.words.shape)
        left, right_share = self._in_copies(across, steps[0], *region, width, self.words.shape[1] - 1)
        top, lower_share = self._in_copies(down, steps[1], 0.0, height, height, self.words.shape[0] - 1)

        def window(lane: int) -> Value:
            row, pair = top.pick(lane).to(INDEX), Span(left.pick(lane), 2)
            return joined(self.words[row, pair], self.words[row + 1, pair])

        corners, result = transposed([window(lane) for lane in range(top.lanes)]), []
        for channel in range(num_channels):
            levels = [(corner // _BYTE**channel % _BYTE).to(FLOAT) for corner in corners]
            level = lerp(lerp(levels[0], levels[1], right_share), lerp(levels[2], levels[3], right_share), lower_share)
            result.append(self.scales[channel, 0] + self.scales[channel, 1] * level)
        return result

    def _in_copies(self, place: Value, step: Value, start: Number, length: Value, side: Value, last: Value) -> tuple[Value, Value]:
        scale: Number = 1.0
        for halving in range(1, self.num_halvings + 1):
            scale = where(step * length > 2 ** (halving - 0.5), 0.5**halving, scale)
        texels = scale * length
        inside = minimum(maximum((place - place.floor()) * texels, 0.5), texels - 0.5)
        return between(2.0 * side * (1 - scale) + scale * start + inside - 0.5, last)


def between(position: Value, last: Number) -> tuple[Value, Value]:
    """Return the first of the two indices up to `last` around a position, and the share of the second."""
    position = within(position, 0, last)
    first = minimum(position, last - 1).to(INT)
    return first, position - first


def within(number: Value, low: Number, high: Number) -> Value:
    """Clamp a number that becomes an index. NaN becomes the lower end."""
    return minimum(maximum(number, low), high)


def fields_at(table: Array, entries: Value) -> list[Value]:
    """Read some rows of a table [N,4], and return each of its four columns as a vector."""
    return transposed([table[entries.pick(lane), Span(0, 4)] for lane in range(entries.lanes)])
