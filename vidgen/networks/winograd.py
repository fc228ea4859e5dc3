"""Winograd's algorithm for 3x3 convolutions: plain, with a stride of 2, and transposed.

Weighted sums turn a patch of pixels into factors, each factor is multiplied by a matrix of its own, and weighted sums turn the
products into a tile of the result. The sums are sparse, so `embedding_bag` computes them straight from the pixels and into their
final places, without padding or copies.

Source: Lavin and Gray, "Fast Algorithms for Convolutional Neural Networks", CVPR 2016.
"""

from __future__ import annotations

import functools
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple

import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.networks import products

_MOST_FACTORS, _STRIP_BYTES = 14_000, 9 << 20
"""Tiles are processed in strips that fit the cache: of this many factors, or in narrow layers of this size."""
_STRIP_COST = 12
"""Reading the weights for a strip takes as long as this many more tiles."""
_ZERO = 1e-9


@dataclass(frozen=True, eq=False)
class Scheme:
    """A convolution along one side as `back @ ((kernel @ taps) * (into @ patch))`, with patches that are `step` pixels apart."""

    into: Tensor
    kernel: Tensor
    back: Tensor
    step: int

    @property
    def num_factors(self) -> int:
        """Factors per tile, along both sides."""
        return len(self.kernel) ** 2


@functools.cache
def plain() -> Scheme:
    """16 pixels take 36 products per pair of channels instead of 144. These points round less than the paper's 0, 1 and 2."""
    return Scheme(*_toom_cook(3, (0.0, 0.625, -0.625, 1.5, -1.5)), step=4)


@functools.cache
def strided() -> Scheme:
    """They take 81: the outer taps only meet every second pixel, and the middle one meets the others."""
    into, kernel, back = _toom_cook(2, (0.0, 1.0, -1.0, 0.5))
    pixels, taps = _identity(9), _identity(3)
    into, kernel = torch.cat([into @ pixels[::2], pixels[1::2]]), torch.cat([kernel @ taps[::2], taps[[1] * 4]])
    return Scheme(into, kernel, torch.cat([back, _identity(4)], dim=1), step=8)


@functools.cache
def transposed() -> Scheme:
    """The same for a transposed convolution: the middle tap draws every second pixel, and the outer ones draw the others."""
    into, kernel, back = _toom_cook(2, (0.0, 1.0, -1.0, 0.5))
    pixels, taps = _identity(8), _identity(3)
    into, kernel = torch.cat([into, _identity(5)[:4]]), torch.cat([kernel @ taps[[2, 0]], taps[[1] * 4]])
    return Scheme(into, kernel, torch.cat([pixels[:, 1::2] @ back, pixels[:, ::2]], dim=1), step=4)


def _toom_cook(num_taps: int, points: tuple[float, ...]) -> tuple[Tensor, Tensor, Tensor]:
    """The matrices of a `Scheme` that evaluates its polynomials at these points, and at infinity."""

    def powers(count: int) -> Tensor:
        return torch.cat([torch.vander(torch.tensor(points, dtype=torch.float64), count, increasing=True), _identity(count)[-1:]])

    return powers(len(points) + 1).inverse().t(), powers(num_taps), powers(len(points) + 2 - num_taps).t()


def _identity(count: int) -> Tensor:
    return torch.eye(count, dtype=torch.float64)


def _both_sides(matrix: Tensor) -> Tensor:
    return torch.kron(matrix.contiguous(), matrix.contiguous()).float()


class Convolution:
    """A convolution of pictures of one size.

    Args:
        weight: [out_channels,in_channels,3,3].
        rows, columns: for each place along a padded side, the place that it repeats, or -1 for zeros. More zeros may follow.
        size: (height, width) of the result.
    """

    def __init__(
        self, scheme: Scheme, weight: Tensor, bias: Tensor | None, rows: Sequence[int], columns: Sequence[int], size: Sequence[int]
    ) -> None:
        (height, width), side, count = size, len(scheme.back), scheme.num_factors
        down, across = -(-height // side), -(-width // side)
        most_factors = max(_MOST_FACTORS, _STRIP_BYTES // (weight.element_size() * sum(weight.shape[:2])))
        choices = range(1, max(1, most_factors // (count * across)) + 1)
        per_strip = min(choices, key=lambda number: -(-down // number) * (number * across + _STRIP_COST))

        def read(places: Sequence[int], start: int, number: int) -> tuple[int, ...]:
            length = (number - 1) * scheme.step + scheme.into.shape[1]
            return (*places[start * scheme.step :][:length], *[-1] * length)[:length]

        matrices = (_both_sides(scheme.kernel) @ weight.permute(2, 3, 0, 1).reshape(9, -1)).view(count, *weight.shape[:2])
        shares = _both_sides(torch.linalg.pinv(scheme.back).sum(1))  # products that sum to 1 at every pixel
        self._multiply, steps = products.grouped(matrices, None if bias is None else torch.outer(shares, bias), per_strip * across)
        self._size = size
        self._strips: list[tuple[int, _Sums, _Sums]] = []
        for top in range(0, down, per_strip):
            seen = read(rows, top, per_strip)
            first = min(row for row in seen if row >= 0)  # counted from this row, most strips have the same sums
            into = _into(scheme, tuple(max(-1, row - first) for row in seen), read(columns, 0, across))
            self._strips.append((first, into, _back(scheme, min(per_strip * side, height - top * side), width, steps)))

    def __call__(self, pixels: Tensor, total: Tensor | None = None) -> Tensor:
        """[H,W,in_channels] -> [h,w,out_channels]; with a contiguous `total` of that shape, the result is added to it in place."""
        strips = self._results(pixels.contiguous())
        if total is None:
            return (next(strips) if len(self._strips) == 1 else torch.cat(list(strips))).unflatten(0, self._size)
        start = 0
        for strip in strips:
            total.flatten(0, 1)[start : start + len(strip)].add_(strip)
            start += len(strip)
        return total

    def _results(self, pixels: Tensor) -> Iterator[Tensor]:
        for first, into, back in self._strips:
            yield back(self._multiply(into(pixels[first:].flatten(0, 1))))


class _Sums(NamedTuple):
    """Weighted sums of rows: which rows, where each sum begins, and the weights."""

    rows: Tensor
    starts: Tensor
    amounts: Tensor

    @staticmethod
    def of(rows: Tensor, amounts: Tensor) -> _Sums:
        """From the terms of each sum, [sums,terms] each; zeros are left out."""
        kept = amounts.abs() > _ZERO
        return _Sums(rows[kept].int(), F.pad(kept.sum(1).cumsum(0), (1, 0)).int(), amounts[kept])

    def __call__(self, table: Tensor) -> Tensor:
        return F.embedding_bag(self.rows, table, self.starts, mode="sum", per_sample_weights=self.amounts, include_last_offset=True)


@functools.lru_cache(maxsize=32)
def _into(scheme: Scheme, rows: tuple[int, ...], columns: tuple[int, ...]) -> _Sums:
    """The pixels of a padded strip -> its factors, tile by tile."""
    patch = scheme.into.shape[1]
    down, across = (torch.tensor(side).unfold(0, patch, scheme.step) for side in (rows, columns))
    down, across = down[:, None, :, None], across[:, None]
    places = (down * (max(columns) + 1) + across).view(-1, 1, patch**2)
    amounts = _both_sides(scheme.into) * ((down >= 0) & (across >= 0)).view(-1, 1, patch**2)
    return _Sums.of(places.expand_as(amounts).flatten(0, 1), amounts.flatten(0, 1))


@functools.lru_cache(maxsize=32)
def _back(scheme: Scheme, height: int, width: int, steps: tuple[int, int]) -> _Sums:
    """The products of a strip -> its pixels; `steps` lead to the next tile, and to the next factor."""
    side, down, across = len(scheme.back), torch.arange(height)[:, None], torch.arange(width)
    tiles = (down // side * -(-width // side) + across // side).view(-1, 1)
    amounts = _both_sides(scheme.back)[(down % side * side + across % side).flatten()]
    return _Sums.of(tiles * steps[0] + torch.arange(scheme.num_factors) * steps[1], amounts)
