"""Sums over square patches of features, uint8 [H,W,LANES]. A patch is named by the (row, column) of its first pixel, int64."""

from __future__ import annotations

import numpy as np

from vidgen.kernels.arrays import ArrayKernel, rows
from vidgen.kernels.language import FLOAT, LANES, Array, Span, Value, loop, require, require_shape, total, when, where, zeros


def distances(features: np.ndarray, places: np.ndarray, choices: np.ndarray, is_wanted: np.ndarray, side: int) -> np.ndarray:
    """The squared distances of patches [N,2] to some choices [K,N,2] for each, float32 [K,N]; infinite where not wanted."""
    result = np.full(is_wanted.shape, np.inf, np.float32)
    _distances(rows(features), rows(places), np.ascontiguousarray(choices), is_wanted.view(np.uint8), result, side=side)
    return result


def votes(features: np.ndarray, places: np.ndarray, sources: np.ndarray, weights: np.ndarray, side: int) -> np.ndarray:
    """The weighted sum of the patches at `sources`, each moved to its place, float32 [H,W,LANES]; the last channel sums 1s."""
    sums = np.zeros(features.shape, np.float32)
    _votes(rows(features), rows(places), rows(sources), weights.astype(np.float32), rows(sums), side=side)
    return sums


def _corner(features: Array, place: Array, side: int) -> tuple[Value, Value]:
    row, start = place[0], place[1] * LANES
    require((row >= 0) & (row + side <= features.shape[0]) & (start >= 0) & (start + side * LANES <= features.shape[1]))
    return row, start


def _distance(features: Array, place: Array, other: Array, side: int) -> Value:
    (row, start), (top, left), sums = _corner(features, place, side), _corner(features, other, side), zeros()
    for y in loop(side):
        apart = [
            features[row + y, Span(start + x)].to(FLOAT) - features[top + y, Span(left + x)].to(FLOAT)
            for x in range(0, side * LANES, LANES)
        ]
        sums.value += total(each * each for each in apart)
    return sums.value.sum()


@ArrayKernel
def _distances(features: Array, places: Array, choices: Array, is_wanted: Array, result: Array, *, side: int) -> None:
    require_shape(choices, *result.shape, 2)
    require_shape(places, result.shape[1], 2)
    for number in loop(result.shape[1]):
        for choice in loop(result.shape[0]):
            with when(~is_wanted[choice, number].equals(0)):
                result[choice, number] = _distance(features, places.part(number), choices.part(choice, number), side)


@ArrayKernel
def _votes(features: Array, places: Array, sources: Array, weights: Array, sums: Array, *, side: int) -> None:
    for each in (places, sources):
        require_shape(each, weights.shape[0], 2)
    is_last = Span(0).places().equals(LANES - 1)
    for number in loop(weights.shape[0]):
        (row, start), (top, left) = (_corner(features, each.part(number), side) for each in (places, sources))
        weight = weights[number]
        for y in loop(side):
            for x in range(0, side * LANES, LANES):
                sums[row + y, Span(start + x)] += where(is_last, 1.0, features[top + y, Span(left + x)]) * weight
