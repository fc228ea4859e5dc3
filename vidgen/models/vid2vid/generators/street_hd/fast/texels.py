"""Mipmaps with one word of four bytes for each texel, and how a kernel reads them. They take a third of the memory of floats."""

import itertools
from typing import NamedTuple

import cv2
import numpy as np
import torch

from vidgen.models.kernels.formulas import Values, clamp, jitable, lerp, minimum
from vidgen.models.networks.atlas import in_copies
from vidgen.models.vid2vid.generators.street_hd.textures import Textures

_BYTE = 256
_WORD_BYTES = 4


class Mipmaps(NamedTuple):
    """`Textures.mipmaps` in bytes.

    Attributes:
        words: uint32 [H,W], with the first channel in the lowest byte.
        scales: [C,2], the value of a byte of 0 in each channel, and the step from one byte to the next.
        sides: the height and the width of the largest copy.
        reduction: how many times smaller the last copy is.
    """

    words: np.ndarray
    scales: np.ndarray
    sides: tuple[float, float]
    reduction: float


@torch.inference_mode()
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
    sides = float(shape[0]), float(shape[1])
    return Mipmaps(image.view(np.uint32)[..., 0], np.array(scales, np.float32), sides, 2.0**textures.num_halvings)


def _halvings(length: int, count: int) -> list[tuple[slice, slice]]:
    """Return where each copy lies along one axis, together with the next smaller one."""
    starts = [2 * (length - (length >> halving)) for halving in range(count + 1)]
    copies = [slice(start, start + (length >> halving)) for halving, start in enumerate(starts)]
    return list(itertools.pairwise(copies))


class Lookups(NamedTuple):
    """Room for reading P pixels from `Mipmaps`: `aim` each of them, `read` them all, and then take their `colors`.

    Only a loop that reads its arrays in order is vectorized. So each step is a loop, and the scattered one only copies.

    Attributes:
        firsts: uint32 [P], the upper left of the four texels around each place, counted along the rows.
        shares: [2,P], those of the right texels and of the lower ones.
        corners: uint32 [4,P], the words of the four texels.
        colors: [C,P].
    """

    firsts: np.ndarray
    shares: np.ndarray
    corners: np.ndarray
    colors: np.ndarray


@jitable
def lookups_for(mipmaps: Mipmaps, count: int) -> Lookups:
    """Make room for so many pixels."""
    shares, colors = np.empty((2, count), np.float32), np.empty((len(mipmaps.scales), count), np.float32)
    return Lookups(np.empty(count, np.uint32), shares, np.empty((4, count), np.uint32), colors)


@jitable
def aim(mipmaps: Mipmaps, lookups: Lookups, pixel: int, left: float, width: float, coordinates: tuple[float, ...]) -> None:
    """Note where a pixel lies, given the region of its texture and the other fields of `TextureCoordinates`."""
    across, down, step_across, step_down = coordinates
    (num_rows, num_columns), (height, whole_width) = mipmaps.words.shape, mipmaps.sides
    column, right = between(in_copies(across, step_across, left, width, whole_width, mipmaps.reduction), num_columns)
    row, lower = between(in_copies(down, step_down, 0.0, height, height, mipmaps.reduction), num_rows)
    lookups.firsts[pixel], lookups.shares[0, pixel], lookups.shares[1, pixel] = row * num_columns + column, right, lower


@jitable
def read(mipmaps: Mipmaps, lookups: Lookups, count: int) -> None:
    """Interpolate the colors of the first pixels."""
    words, below = mipmaps.words.reshape(-1), np.uint32(mipmaps.words.shape[1])
    firsts, shares, corners, colors = lookups
    for pixel in range(count):
        upper, lower, step = firsts[pixel], firsts[pixel] + below, np.uint32(1)
        corners[0, pixel], corners[1, pixel] = words[upper], words[upper + step]
        corners[2, pixel], corners[3, pixel] = words[lower], words[lower + step]
    for channel in range(len(colors)):
        lowest, per_level = mipmaps.scales[channel, 0], mipmaps.scales[channel, 1]
        for pixel in range(count):
            top = lerp(_byte(corners[0, pixel], channel), _byte(corners[1, pixel], channel), shares[0, pixel])
            bottom = lerp(_byte(corners[2, pixel], channel), _byte(corners[3, pixel], channel), shares[0, pixel])
            colors[channel, pixel] = lowest + per_level * lerp(top, bottom, shares[1, pixel])


@jitable
def between(position: Values, count: int) -> tuple[Values, Values]:
    """Return the first of two neighbors among `count` cells around a position, and the share of the second; also for NaN.

    The middle of the first cell lies at 0.5.
    """
    position = clamp(position - 0.5, 0.0, np.float32(count - 1))
    first = np.int32(minimum(position, np.float32(count - 2)))
    return np.uint32(first), position - np.float32(first)  # Numba checks a signed index for its sign


@jitable
def _byte(word: Values, number: int) -> Values:
    return np.float32(np.int32(word >> (8 * (number & 3)) & (_BYTE - 1)))
