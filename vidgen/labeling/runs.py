"""Runs of consecutive frames, as reports name them."""

from collections.abc import Iterable

Runs = list[list[int]]
"""The first and the last index of each run of frames."""


def runs_of(indices: Iterable[int]) -> Runs:
    """The runs of some ascending indices."""
    runs: Runs = []
    for index in indices:
        extend(runs, index)
    return runs


def extend(runs: Runs, index: int) -> None:
    """Add a later index."""
    first = runs.pop()[0] if runs and runs[-1][1] == index - 1 else index
    runs.append([first, index])
