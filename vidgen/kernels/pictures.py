"""Pictures, uint8 [H,W,3], sampled, blended and shrunk as OpenCV does it, whose own loops for three channels are slow."""

from __future__ import annotations

import functools
import operator
from collections.abc import Sequence

import cv2
import numpy as np

from vidgen.kernels.arrays import ArrayKernel, rows, to_bytes
from vidgen.kernels.cubics import TAPS, cubic_window, place_within
from vidgen.kernels.language import (
    BYTE,
    FLOAT,
    INDEX,
    LANES,
    Array,
    Span,
    Value,
    Variable,
    joined,
    lerp,
    loop,
    require_shape,
    spans,
    total,
    value,
    when,
    zeros,
)

_CHANNELS, _RGBA = 3, 4
_LANCZOS, _STEPS = 8, 32
"""Its taps, and the steps between two pixels to which OpenCV rounds a place."""
_MARGIN = 5
"""Pixels around a picture that a window can reach."""
_OF_BLENDS = 1 / (1 + 1e-5)
"""OpenCV's guard against weights of 0. It decides how an even blend is rounded."""


def fetched(picture: np.ndarray, flow: np.ndarray, needed: np.ndarray | None = None) -> np.ndarray:
    """Bicubic samples along a flow, float32 [h,w,2], with the border repeated. Those not `needed`, bool [h,w], may be 0."""
    result = np.empty((*flow.shape[:2], _CHANNELS), np.uint8)
    mask = np.broadcast_to(np.ones(flow.shape[1], np.uint8), flow.shape[:2]) if needed is None else rows(needed).view(np.uint8)
    _fetch(*_source(picture), rows(flow.astype(np.float32, copy=False)), mask, rows(result))
    return result


def fetched_sharply(picture: np.ndarray, flow: np.ndarray, needed: np.ndarray) -> np.ndarray:
    """The same with `INTER_LANCZOS4` and `BORDER_REFLECT`."""
    result, (padded, width, _) = np.zeros((*needed.shape, _CHANNELS), np.uint8), _source(picture, cv2.BORDER_REFLECT)
    _fetch_sharply(padded, width, _lanczos(), rows(flow.astype(np.float32, copy=False)), rows(needed).view(np.uint8), rows(result))
    return result


def warped(picture: np.ndarray, matrix: np.ndarray, size: Sequence[int]) -> np.ndarray:
    """Like `fetched`, through an affine map [2,3] from the result, which has this (width, height), into the picture."""
    result = np.empty((size[1], size[0], _CHANNELS), np.uint8)
    _warp(*_source(picture), np.ascontiguousarray(matrix, np.float32), rows(result))
    return result


def blended(under: np.ndarray, over: np.ndarray, share: np.ndarray) -> np.ndarray:
    """One picture over another by a share, float32 [H,W]."""
    _blend(rows(under), rows(over), rows(share), rows(result := np.empty(under.shape, np.uint8)))
    return result


def shrunk(picture: np.ndarray, size: Sequence[int]) -> np.ndarray:
    """Area averages at a (height, width) that is nowhere larger."""
    result, line = np.empty((*size, _CHANNELS), np.uint8), np.zeros(picture.shape[1] * _CHANNELS + 1, np.float32)
    down, across = (_areas(old, new) for old, new in zip(picture.shape, size, strict=False))
    _shrink(rows(picture), *down, *across, line, rows(result))
    return result


def _source(picture: np.ndarray, border: int = cv2.BORDER_REPLICATE) -> tuple[np.ndarray, int, np.ndarray]:
    """The first arguments of `_sample`: the bytes with a margin and a fourth channel, the width, and room for the weights."""
    padded = cv2.cvtColor(cv2.copyMakeBorder(picture, _MARGIN, _MARGIN, _MARGIN, _MARGIN, border), cv2.COLOR_RGB2RGBA)
    return padded.ravel(), picture.shape[1], np.empty(2 * TAPS * LANES, np.float32)


@functools.cache
def _lanczos() -> np.ndarray:
    """The weights of the eight taps for each step between two pixels, each repeated for the channels."""
    distances = np.arange(_LANCZOS) - (_LANCZOS // 2 - 1) - np.arange(_STEPS)[:, None] / _STEPS
    weights = np.sinc(distances) * np.sinc(2 * distances / _LANCZOS)
    return (weights / weights.sum(axis=1, keepdims=True)).astype(np.float32).repeat(_RGBA, axis=1)


@functools.lru_cache(32)
def _areas(old: int, new: int) -> tuple[np.ndarray, np.ndarray]:
    """The first of K old pixels that each new one covers, [new], and their weights, float32 [new,K]."""
    edges = np.arange(new + 1) * old  # in units of 1 / new
    firsts = edges[:-1] // new
    count = int((-(-edges[1:] // new) - firsts).max())
    firsts = firsts.clip(max=old - count)
    covered = ((firsts[:, None] + np.arange(count + 1)) * new).clip(edges[:-1, None], edges[1:, None])
    return firsts.astype(np.int64), (np.diff(covered) / old).astype(np.float32)


def _width(picture: Array) -> Value:
    return picture.shape[1] // _CHANNELS


def _pixels(span: Span) -> Span:
    return Span(span.start * _CHANNELS, LANES * _CHANNELS)


def _concatenated(vectors: Sequence[Value]) -> Value:
    """The lanes of 2, 4 or 8 vectors."""
    half = len(vectors) // 2
    return joined(_concatenated(vectors[:half]), _concatenated(vectors[half:])) if half else vectors[0]


def _sample(padded: Array, width: Value, weights: Array, x: Value, y: Value) -> Value:
    """The bytes of the pixels at some places. A weight is quicker to repeat from memory than from a lane."""
    stride = _RGBA * (width + 2 * _MARGIN)
    (left, across), (top, down) = (
        cubic_window(place_within(place, length, 2)) for place, length in ((x, width), (y, padded.shape[0] // stride - 2 * _MARGIN))
    )
    for tap, each in enumerate([*across, *down]):
        weights[Span(tap * LANES)] = each
    firsts, lines = (top + _MARGIN) * stride + (left + _MARGIN) * _RGBA, [dy * stride for dy in range(TAPS)]

    def pixel(lane: int) -> Value:
        first, of_taps = firsts.pick(lane).to(INDEX), [weights[tap * LANES + lane] for tap in range(2 * TAPS)]
        pairs = [
            total(padded[Span(first + line + skip)] * weight for line, weight in zip(lines, of_taps[TAPS:], strict=True))
            for skip in (0, LANES)
        ]
        return total(map(operator.mul, (half for pair in pairs for half in pair.halves()), of_taps))

    fours = to_bytes(_concatenated([pixel(lane) for lane in range(LANES)]))
    return fours.pick(*(_RGBA * lane + channel for lane in range(LANES) for channel in range(_CHANNELS)))


@ArrayKernel
def _fetch(padded: Array, width: Value, weights: Array, flow: Array, needed: Array, result: Array) -> None:
    require_shape(needed, result.shape[0], _width(result))
    require_shape(flow, result.shape[0], 2 * _width(result))
    for row in loop(result.shape[0]):
        for span in spans(_width(result)):
            found = Variable(value(0, BYTE, LANES * _CHANNELS))
            with when(~needed[row, span].equals(0).all()):
                pairs = flow[row, Span(2 * span.start, 2 * LANES)]
                dx, dy = (pairs.pick(*range(axis, 2 * LANES, 2)) for axis in (0, 1))
                found.value = _sample(padded, width, weights, span.places() + dx, row + dy)
            result[row, _pixels(span)] = found.value


@ArrayKernel
def _fetch_sharply(padded: Array, width: Value, weights: Array, flow: Array, needed: Array, result: Array) -> None:
    require_shape(flow, needed.shape[0], 2 * needed.shape[1])
    stride = _RGBA * (width + 2 * _MARGIN)
    height = padded.shape[0] // stride - 2 * _MARGIN

    def window(place: Value, length: Value) -> tuple[Value, Array]:
        mirrored = abs(place + 0.5 - ((place + 0.5) / (2 * length)).round() * (2 * length)) - 0.5
        steps = ((place_within(mirrored, length, 1) + _MARGIN) * _STEPS).round().to(INDEX)
        return steps // _STEPS - (_LANCZOS // 2 - 1), weights.part(steps % _STEPS)

    for row in loop(needed.shape[0]):
        for column in loop(needed.shape[1]):
            with when(~needed[row, column].equals(0)):
                left, across = window(column + flow[row, 2 * column], width)
                top, down = window(row + flow[row, 2 * column + 1], height)
                lines = [((top + y) * stride + left * _RGBA, down[y * _RGBA]) for y in range(_LANCZOS)]
                pairs = total(
                    total(padded[Span(first + skip)] * weight for first, weight in lines) * across[Span(skip)]
                    for skip in range(0, _LANCZOS * _RGBA, LANES)
                )
                result[row, Span(column * _CHANNELS, _CHANNELS)] = to_bytes(total(pairs.halves())).pick(0, 1, 2)


@ArrayKernel
def _warp(padded: Array, width: Value, weights: Array, matrix: Array, result: Array) -> None:
    require_shape(matrix, 2, 3)
    for row in loop(result.shape[0]):
        for span in spans(_width(result)):
            x, y = (span.places() * matrix[axis, 0] + (row * matrix[axis, 1] + matrix[axis, 2]) for axis in (0, 1))
            result[row, _pixels(span)] = _sample(padded, width, weights, x, y)


@ArrayKernel
def _blend(under: Array, over: Array, share: Array, result: Array) -> None:
    require_shape(over, *under.shape)
    require_shape(share, under.shape[0], _width(under))
    for row in loop(under.shape[0]):
        for span in spans(_width(under)):
            shares, place = share[row, span].pick(*(lane // _CHANNELS for lane in range(LANES * _CHANNELS))), (row, _pixels(span))
            result[place] = to_bytes(lerp(under[place].to(FLOAT), over[place].to(FLOAT), shares) * _OF_BLENDS)


@ArrayKernel
def _shrink(picture: Array, tops: Array, down: Array, lefts: Array, across: Array, line: Array, result: Array) -> None:
    for row in loop(result.shape[0]):
        for span in spans(picture.shape[1]):
            sums = zeros()
            for y in loop(down.shape[1]):
                sums.value += picture[tops[row] + y, span] * down[row, y]
            line[span] = sums.value
        for column in loop(lefts.shape[0]):
            sums = zeros(_RGBA)
            for x in loop(across.shape[1]):
                sums.value += line[Span((lefts[column] + x) * _CHANNELS, _RGBA)] * across[column, x]
            result[row, Span(column * _CHANNELS, _CHANNELS)] = to_bytes(sums.value).pick(0, 1, 2)
