"""Crops around objects for SAM. Its image encoder takes most of the time, so objects that are near each other share a crop."""

from collections.abc import Callable, Generator, Iterable, Sequence
from typing import NamedTuple

import numpy as np

from vidgen.models.weights.sam import Features, Sam

Box = tuple[slice, slice]
Frames = Callable[[int], np.ndarray]
"""The frame, uint8 [H,W,3], at an index."""

_MARGIN = 0.25
"""Room around an object in a crop, as a share of its longer side."""
_MIN_CROP = 0.4
"""Share of the frame's shorter side; a partly hidden object must have room to come out again."""
_MAX_SHARED_AREAS = 2.5
"""A shared crop has at most this multiple of the area that each object asked for, which costs it a third of its resolution."""


class Request(NamedTuple):
    """The part of a frame that someone wants to see."""

    frame: int
    box: Box


class Crop(NamedTuple):
    """The answer to a request: a box that holds the wanted one, and its features."""

    box: Box
    features: Features


type Work[Result] = Generator[Request, Crop, Result]
"""A function that says `crop = yield Request(...)` whenever it needs features; `run_together` answers."""


def run_together(sam: Sam, frames: Frames, works: Iterable[Work[None]], *, backward: bool = False) -> None:
    """Run some works to their ends. Those that are furthest behind go first, so that they meet at the same frames."""
    waiting = {work: request for work in works if (request := next(work, None)) is not None}
    while waiting:
        index = (max if backward else min)(request.frame for request in waiting.values())
        due = [work for work, request in waiting.items() if request.frame == index]
        for box, members in shared_boxes([waiting[work].box for work in due]):
            crop = Crop(box, sam.embed(frames(index)[box]))
            for work in (due[member] for member in members):
                try:
                    waiting[work] = work.send(crop)
                except StopIteration:
                    del waiting[work]


def shared_boxes(wanted: Sequence[Box]) -> list[tuple[Box, list[int]]]:
    """A few boxes that hold all the wanted ones, each with the indices of those that it serves."""
    groups: list[tuple[Box, list[int]]] = []
    for member in sorted(range(len(wanted)), key=lambda member: -_area(wanted[member])):
        own = wanted[member]
        for place, (box, members) in enumerate(groups):
            if _area(_union(box, own)) <= _MAX_SHARED_AREAS * _area(own):  # the members so far are larger
                groups[place] = _union(box, own), [*members, member]
                break
        else:
            groups.append((own, [member]))
    return groups


def crop_around(corners: np.ndarray, size: Sequence[int]) -> Box:
    """The crop for some points [N,2] of (y, x), in a frame of (height, width)."""
    low, high = corners.min(axis=0), corners.max(axis=0)
    return crop_at((low + high) / 2, high - low, size)


def crop_at(center: np.ndarray, extent: np.ndarray, size: Sequence[int]) -> Box:
    """The crop for an object, shifted to lie within the frame; all arguments are (y, x)."""
    sides = np.ceil(np.clip(extent + 2 * _MARGIN * extent.max(), _MIN_CROP * min(size), size)).astype(int)
    top, left = np.clip(center - sides / 2, 0, size - sides).astype(int)
    return np.s_[top : top + sides[0], left : left + sides[1]]


def _area(box: Box) -> int:
    rows, columns = box
    return int((rows.stop - rows.start) * (columns.stop - columns.start))


def _union(first: Box, second: Box) -> Box:
    rows, columns = (
        slice(min(one.start, other.start), max(one.stop, other.stop)) for one, other in zip(first, second, strict=True)
    )
    return rows, columns
