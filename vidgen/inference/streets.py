"""The session of a street model: a canvas is painted for each label map, and a vid2vid generator makes the frame of it."""

from __future__ import annotations

import functools
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.imaging import pixels
from vidgen.imaging.conditions import pad_to_multiple, resize_image, resize_labels
from vidgen.imaging.weather import Weather
from vidgen.inference.facts import Facts
from vidgen.inference.inputs import Inputs
from vidgen.inference.metric_depth import DepthReader
from vidgen.inference.session import Arrays, Backend, Session, fit, flow_array, image_array
from vidgen.media.depth import read_map
from vidgen.media.frames import Frame
from vidgen.media.label_names import nearest_classes
from vidgen.media.labels import IGNORED, LabelTable, instance_ids
from vidgen.media.panoptic import split_panoptic
from vidgen.streets.canvas import Canvas, PaintedCanvas
from vidgen.streets.library import Library, fleet
from vidgen.streets.lighting.daylight import Daylight
from vidgen.streets.planning.plan import Plan
from vidgen.streets.planning.planner import Planner

INSTANCES, DEPTH = "instances", "depth"
"""Further inputs that any street model may be given."""
_NUM_DEPTH_SAMPLES = 3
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


class StreetMaps(NamedTuple):
    """What the planner reads of a frame, [H,W] each."""

    labels: np.ndarray
    instances: np.ndarray | None
    depth_m: np.ndarray | None


class StreetSession(Session):
    """A `Session` whose network reads a canvas from a library of photos.

    `draw` plans, paints and generates a frame. For a whole video, `StreetStream` runs these stages side by side.
    """

    def __init__(
        self,
        parts: StreetParts,
        *arguments: Any,
        daylight: Daylight | None = None,
        weather: Weather | None = None,
        depth_encoding: str | None = None,
        **options: Any,
    ) -> None:
        super().__init__(*arguments, **options)
        self.library = parts.library
        self._parts = parts
        self._daylight = daylight
        self._weather = weather
        self._depth_encoding = depth_encoding
        self.reset()

    @property
    def optional_inputs(self) -> tuple[str, ...]:
        return (*super().optional_inputs, INSTANCES, DEPTH)

    @property
    def state(self) -> Any:
        """What `paint` and `generate` carry from frame to frame."""
        return self._canvas, self._state

    @state.setter
    def state(self, state: Any) -> None:
        self._canvas, self._state = state

    def reset(self) -> None:
        super().reset()
        self._planner = self.new_planner(look_ahead=0)
        self._canvas = Canvas(self.library, self._seed, daylight=self._daylight, weather=self._weather)
        self._depth_reader = DepthReader(self._depth_encoding)

    def new_planner(self, look_ahead: int) -> Planner:
        """Start planning a video. The seed has no part in that, so all streets of a drive can share their plans."""
        return Planner(self.library.class_names, fleet.shapes(), look_ahead=min(look_ahead, MAX_LOOK_AHEAD_FRAMES))

    def inspect_depth(self, inputs: Inputs) -> None:
        """Find the unit of the depth by frames from all over the video, instead of by the first."""
        samples = []
        for index in np.linspace(0, inputs.main.count() - 1, _NUM_DEPTH_SAMPLES).astype(int).tolist():
            (labels,), (depth,) = (source.read(index, index + 1) for source in (inputs.main, inputs.further[DEPTH]))
            samples.append((depth, self._roles_of(self.build({self.main_input: labels}))))
        self._depth_reader.inspect(samples)

    def build(self, frames: Mapping[str, Frame]) -> Arrays:
        arrays = dict(super().build(frames))
        labels = frames[self.main_input]
        for other in filter(None, map(frames.get, (INSTANCES, DEPTH))):
            if other.pixels.shape[:2] != labels.pixels.shape[:2]:
                raise InputError(f"{other.name}: differs in size from {labels.name}; matching frames must have equal sizes")
        if INSTANCES in frames or split_panoptic(labels.pixels) is not None:
            instances = frames.get(INSTANCES, labels)
            arrays[INSTANCES] = instance_ids(resize_labels(instances.pixels, self.work_size), instances.name)[None, None]
        if DEPTH in frames:
            depth = replace(frames[DEPTH], pixels=read_map(frames[DEPTH].pixels))
            arrays[DEPTH] = self._depth_reader.read(depth, self._roles_of(arrays))[None, None]
        return arrays

    def draw(self, arrays: Arrays) -> np.ndarray:
        maps = self.maps_of(arrays)
        plan = self._planner.push(*maps)
        assert plan is not None
        return self.generate(self.paint(plan, maps.depth_m))

    def paint(self, plan: Plan, depth_m: np.ndarray | None) -> PaintedCanvas:
        """Draw and light the next canvas."""
        return self._canvas.draw(plan if depth_m is None else replace(plan, depth_m=depth_m.astype(np.float32)))

    def generate(self, painting: PaintedCanvas) -> np.ndarray:
        """Make the next frame of its canvas, uint8 [H,W,3] at the size of the inputs."""
        return fit(painting.finish(self._generated(painting)), self.work_size, self.size)

    def prime(self, main: np.ndarray | Frame | Arrays, known: Sequence[np.ndarray], /, **further: np.ndarray | Frame) -> np.ndarray:
        """Show the last known frame. The street does not continue it, since it is made of other photos."""
        return resize_image(known[-1], self.size)

    def maps_of(self, arrays: Arrays) -> StreetMaps:
        """Take the maps from the result of `build`, with the classes that the library can draw."""
        labels = cv2.LUT(self.labels_of(arrays), self.library.substitutes)
        return StreetMaps(labels, self._instances_of(arrays), arrays[DEPTH][0, 0] if DEPTH in arrays else None)

    def labels_of(self, arrays: Arrays) -> np.ndarray:
        """Take the classes from the result of `build`, uint8 [H,W]."""
        height, width = self.work_size
        return arrays["labels"][0, 0, :height, :width].astype(np.uint8)

    def _roles_of(self, arrays: Arrays) -> np.ndarray:
        return cv2.LUT(self.labels_of(arrays), self.library.roles)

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
