"""Follows each pixel of a frame into the frames before and after it, along the flow of the footage.

Source: Sundaram, Brox, Keutzer, "Dense Point Trajectories by GPU-accelerated Large Displacement Optical Flow", ECCV 2010: flows are
chained, and a trajectory ends where forward and backward flow disagree.
"""

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import accumulate, pairwise, takewhile
from typing import Any

import cv2
import numpy as np

from vidgen.media.imaging.cuts import are_unrelated
from vidgen.media.imaging.motion import FlowField, confidence, fine_flow, reduced, resized_flow

FLOW_HEIGHT = 540
"""Larger footage is reduced to this height for its flow."""
CELLS_PER_HEIGHT, NEARBY_CELLS = 32, 5
"""Where the flow misses a thing, it is looked for within a twelfth of the height, which covers the parallax of a roadside pole."""
_COLOR_LEVELS = 16
"""The difference in color at which a match has 60 % of its weight. Noise and compression stay well below it."""
_POINTS_PER_ROW = 1024
"""OpenCV samples a list of points only in the shape of an image."""


@dataclass
class Station:
    """A map, and what links it to its neighbors. All but the map has half the size for flow, at which the flow is found.

    Attributes:
        values: [H,W].
        colors: of the footage, uint8 [h,w,3].
        forward, backward: flow into the next and the previous frame; None at the ends of a shot.
    """

    values: np.ndarray
    colors: np.ndarray
    forward: FlowField | None = None
    backward: FlowField | None = None


Side = list[tuple[FlowField, Station]]
"""The frames before or after one, the nearest first, each with the step that leads into it."""


@dataclass(frozen=True)
class Neighbor:
    """Another frame, as seen from the center of a window.

    Attributes:
        offset: its distance in frames; negative for the past.
        flow: chained, from the center into it, [h,w,2].
        trust: how sure each pixel is to show the same point there, [h,w] in 0..1.
    """

    offset: int
    station: Station
    flow: np.ndarray
    trust: np.ndarray

    def interpolated(self) -> np.ndarray:
        """Pull its map, which has the size of the flow, onto the center."""
        return _pulled(self.station.values, self.flow)


def pulled_by_pixels(values: np.ndarray, flow: np.ndarray) -> np.ndarray:
    """Pull a map of any size back along a flow, by whole pixels."""
    height, width = values.shape
    scale: Any = (width / flow.shape[1], height / flow.shape[0], 0, 0)
    steps = cv2.multiply(flow, scale, dtype=cv2.CV_16S)
    return _pulled(values, cv2.resize(steps, (width, height), interpolation=cv2.INTER_NEAREST), cv2.INTER_NEAREST)


_NO_MAP: Any = None
_LIKENESS = np.exp(-0.5 * np.square(np.arange(256, dtype=np.float32) / _COLOR_LEVELS))


def _sampled(image: np.ndarray, places: np.ndarray, interpolation: int = cv2.INTER_LINEAR) -> np.ndarray:
    return cv2.remap(image, places, _NO_MAP, interpolation, borderMode=cv2.BORDER_REPLICATE)


def _pulled(image: np.ndarray, flow: np.ndarray, interpolation: int = cv2.INTER_LINEAR) -> np.ndarray:
    return _sampled(image, flow, interpolation | cv2.WARP_RELATIVE_MAP)


def _likeness(colors: np.ndarray, others: np.ndarray) -> np.ndarray:
    return cv2.LUT(cv2.cvtColor(cv2.absdiff(colors, others), cv2.COLOR_RGB2GRAY), _LIKENESS)


def linked(
    maps: Iterable[np.ndarray], footage: Iterable[np.ndarray], estimate: Callable[..., np.ndarray] = fine_flow
) -> Iterator[Station]:
    """Yield the station of each map, with both of its links; the footage is uint8 [H,W,3] of any size."""
    last: tuple[Station, np.ndarray] | None = None
    for values, frame in zip(maps, footage, strict=True):
        pixels = reduced(frame, FLOW_HEIGHT)
        station = Station(values, reduced(pixels, max(1, len(pixels) // 2)))
        if last is not None:
            earlier, earlier_pixels = last
            if not are_unrelated(earlier.colors, station.colors):
                flows = estimate(earlier_pixels, pixels), estimate(pixels, earlier_pixels)
                forward, backward = (resized_flow(flow, station.colors.shape[:2]) for flow in flows)
                earlier.forward = FlowField(forward, confidence(forward, backward))
                station.backward = FlowField(backward, confidence(backward, forward))
            yield earlier
        last = station, pixels
    if last is not None:
        yield last[0]


def windows[Item](items: Iterable[Item], radius: int) -> Iterator[tuple[list[Item], Item, list[Item]]]:
    """Yield each item between those before and after it, both with the nearest first."""
    past: deque[Item] = deque(maxlen=radius)
    waiting: deque[Item] = deque()

    def advance() -> tuple[list[Item], Item, list[Item]]:
        center = waiting.popleft()
        window = list(past), center, list(waiting)
        past.appendleft(center)
        return window

    for item in items:
        waiting.append(item)
        if len(waiting) > radius:
            yield advance()
    while waiting:
        yield advance()


def sides(past: Sequence[Station], center: Station, future: Sequence[Station]) -> dict[int, Side]:
    """Return the frames of a window that belong to the shot of its center, by their direction in time, -1 or 1."""
    steps = {
        -1: [(here.backward, there) for here, there in pairwise([center, *past])],
        1: [(here.forward, there) for here, there in pairwise([center, *future])],
    }
    in_shot: dict[int, Any] = {direction: list(takewhile(lambda step: step[0], side)) for direction, side in steps.items()}
    return {direction: side for direction, side in in_shot.items() if side}


def neighbors(past: Sequence[Station], center: Station, future: Sequence[Station]) -> Iterator[Neighbor]:
    """Follow all pixels of a frame into the others of its window and shot."""
    for direction, side in sides(past, center, future).items():
        paths = accumulate((step for step, _ in side), FlowField.then)
        for distance, (path, (_, there)) in enumerate(zip(paths, side, strict=True), 1):
            trust = path.confidence * _likeness(_pulled(there.colors, path.flow), center.colors)
            yield Neighbor(direction * distance, there, path.flow, trust)


def followed(center: Station, side: Side, rows: np.ndarray, columns: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Follow some pixels of a map through one side. Return the values that they meet and the trust in those, [K,N] both."""
    shape = -(-len(rows) // _POINTS_PER_ROW), _POINTS_PER_ROW
    scale = np.tile(np.divide(center.values.shape, center.colors.shape[:2])[::-1].astype(np.float32), (_POINTS_PER_ROW, 1))
    places = (np.dstack([np.resize(each.astype(np.float32), shape) for each in (columns, rows)]) + 0.5) / scale - 0.5
    colors, sure = _sampled(center.colors, places), np.ones(shape, np.float32)
    values, trusts = [], []
    for step, there in side:
        sure *= _sampled(step.confidence, places)
        places += _sampled(step.flow, places)
        values.append(_sampled(there.values, (places + 0.5) * scale - 0.5, cv2.INTER_NEAREST).ravel())
        trusts.append((sure * _likeness(_sampled(there.colors, places), colors)).ravel())
    return np.stack(values)[:, : len(rows)], np.stack(trusts)[:, : len(rows)]


def trust_at(others: Sequence[Neighbor], rows: np.ndarray, columns: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
    """Return the trust of each neighbor at some pixels of a map of this (height, width), [K,N]."""
    height, width = others[0].trust.shape
    places = rows * height // size[0] * width + columns * width // size[1]
    return np.stack([other.trust.take(places) for other in others])
