"""The session of a street model: a canvas is painted for each label map, and a vid2vid generator makes the frame of it."""

from __future__ import annotations

import functools
from collections import deque
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from vidgen.errors import InputError
from vidgen.imaging import pixels
from vidgen.imaging.conditions import pad_to_multiple, resize_image, resize_labels
from vidgen.inference.facts import Facts
from vidgen.inference.session import Arrays, Backend, Session, fit, flow_array, image_array
from vidgen.media.frames import Frame
from vidgen.media.label_names import nearest_classes
from vidgen.media.labels import IGNORED, LabelTable, instance_ids
from vidgen.media.panoptic import split_panoptic
from vidgen.streets.canvas import Canvas, PaintedCanvas
from vidgen.streets.library import Library
from vidgen.streets.lighting.daylight import Daylight

INSTANCES = "instances"
"""A further input that any street model may be given."""
LOOK_AHEAD_SECONDS, MAX_LOOK_AHEAD_SECONDS = 2.0, 10.0
MAX_LOOK_AHEAD_FRAMES = 150
"""It bounds the memory at any frame rate."""


@dataclass(frozen=True)
class CanvasNetwork:
    """A network that reads canvases."""

    facts: Facts
    backend: Backend

    def step(self, painting: PaintedCanvas, table: LabelTable, state: Any) -> tuple[np.ndarray, Any]:
        """Its frame uint8 [H,W,3] for a painting with the classes of `table`, and its next state."""
        size, multiple = (painting.labels.shape[0], painting.labels.shape[1]), self.facts.size_multiple
        assert self.facts.table is not None
        own_classes = _relabeling(table.names, self.facts.table.names)
        condition = {
            "labels": pad_to_multiple(own_classes[painting.labels], multiple),
            "frames": image_array(painting.image, size, multiple),
        }
        if self.facts.condition.camera_flow:
            condition["camera_flow"] = flow_array(painting.flow, multiple)
        frame, state = self.backend.step({name: array[None, None] for name, array in condition.items()}, state, 0)
        return fit(pixels.quantize(frame).transpose(1, 2, 0), size, size), state


@functools.lru_cache(8)
def _relabeling(given: tuple[str, ...], known: tuple[str, ...]) -> np.ndarray:
    """The known class for each given one, int [256]."""
    nearest = nearest_classes(given, known)
    return np.array([nearest.get(label, IGNORED) for label in range(256)])


@dataclass(frozen=True)
class StreetParts:
    """What a street is made with.

    Attributes:
        generator: the sequential one.
        retoucher: that of a `sims` model, which sees each canvas alone before the generator does.
    """

    library: Library
    generator: CanvasNetwork
    retoucher: CanvasNetwork | None = None


class _Painted(dict[str, np.ndarray]):
    """The condition of a moment whose canvas is painted already."""

    def __init__(self, labels: np.ndarray, painting: PaintedCanvas) -> None:
        super().__init__(labels=labels)
        self.painting = painting


class StreetSession(Session):
    """A `Session` whose network reads a canvas from a library of photos."""

    def __init__(self, parts: StreetParts, *arguments: Any, daylight: Daylight | None = None, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self._parts = parts
        self._daylight = daylight
        self.reset()

    @property
    def optional_inputs(self) -> tuple[str, ...]:
        return (*super().optional_inputs, INSTANCES)

    def reset(self) -> None:
        super().reset()
        self._canvas = Canvas(self._parts.library, self._seed, daylight=self._daylight)

    def build(self, frames: Mapping[str, Frame]) -> Arrays:
        arrays = super().build(frames)
        labels = frames[self.main_input]
        if INSTANCES not in frames and split_panoptic(labels.pixels) is None:
            return arrays
        instances = frames.get(INSTANCES, labels)
        if instances.pixels.shape[:2] != labels.pixels.shape[:2]:
            raise InputError(f"{instances.name}: differs in size from {labels.name}; matching frames must have equal sizes")
        ids = instance_ids(resize_labels(instances.pixels, self.work_size), instances.name)
        return {**arrays, INSTANCES: ids[None, None]}

    def prepare(self, moments: Iterator[tuple[Frame, Arrays]], look_ahead: int) -> Iterator[tuple[Frame, Arrays]]:
        """Plan and paint the canvases. Of a frame that waits, only the time and the classes are kept."""
        waiting: deque[Frame] = deque()

        def maps() -> Iterator[tuple[np.ndarray, np.ndarray | None]]:
            for frame, arrays in moments:
                waiting.append(replace(frame, pixels=self._labels_of(arrays).astype(np.int16)))
                yield waiting[-1].pixels, self._instances_of(arrays)

        for painting in self._canvas.stream(maps(), min(look_ahead, MAX_LOOK_AHEAD_FRAMES)):
            frame = waiting.popleft()
            yield frame, _Painted(frame.pixels[None, None], painting)

    def draw(self, arrays: Arrays) -> np.ndarray:
        if isinstance(arrays, _Painted):
            painting = arrays.painting
        else:
            painting = self._canvas.step(self._labels_of(arrays), self._instances_of(arrays))
        return fit(self._generated(painting), self.work_size, self.size)

    def prime(self, main: np.ndarray | Frame | Arrays, known: Sequence[np.ndarray], /, **further: np.ndarray | Frame) -> np.ndarray:
        """Show the last known frame. The street does not continue it, since it is made of other photos."""
        return resize_image(known[-1], self.size)

    def _labels_of(self, arrays: Arrays) -> np.ndarray:
        height, width = self.work_size
        return arrays["labels"][0, 0, :height, :width]

    def _instances_of(self, arrays: Arrays) -> np.ndarray | None:
        return arrays[INSTANCES][0, 0] if INSTANCES in arrays else None

    def _generated(self, painting: PaintedCanvas) -> np.ndarray:
        table = self._model.facts.table
        assert table is not None
        if self._parts.retoucher is not None:
            retouched, _ = self._parts.retoucher.step(painting, table, None)
            painting = replace(painting, image=retouched)
        frame, self._state = self._parts.generator.step(painting, table, None if painting.is_cut else self._state)
        return frame
