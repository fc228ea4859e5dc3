"""The session of a street model: a canvas is painted for each label map, and a vid2vid generator makes the frame of it."""

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

import cv2
import numpy as np

from vidgen.errors import ConfigError, InputError
from vidgen.inference.inputs import FRAMES, Inputs
from vidgen.inference.session import Arrays, Session, fit
from vidgen.media.depth import read_map
from vidgen.media.frames import Frame
from vidgen.media.imaging.conditions import resize_image, resize_labels
from vidgen.media.imaging.writing import NUM_STILLS, SHORTEST_SCENE
from vidgen.media.label_recognition import LabelReader
from vidgen.media.labels import instance_ids
from vidgen.media.panoptic import split_panoptic
from vidgen.media.sampling import spread_over
from vidgen.models.geometry.instances import narrowed
from vidgen.streets.annotations.formats import CLASS_NAMES
from vidgen.streets.canvas import Canvas, PaintedCanvas, StreetMaps
from vidgen.streets.filmed.overlays import Overlays
from vidgen.streets.translation.footage_checks import check_pairing, warn_of_unsuited
from vidgen.streets.translation.generator import StreetGenerator
from vidgen.streets.translation.metric_depth import DepthReader

INSTANCES, DEPTH = "instances", "depth"
"""Further inputs that any street model may be given."""
_OWN_FRAME = "own_frame"
"""Its key in a condition, whose `frames` are the canvas."""
_NUM_DEPTH_SAMPLES, _NUM_FOOTAGE_SAMPLES = 3, 5
_MAX_SIDE_PX = 8192
_FPS_LIMITS = (1.0, 120.0)
_FPS_TOLERANCE = 0.2
"""A smaller change of the frame rate is not worth a cut."""


class StreetSession(Session):
    """A `Session` whose network reads a canvas.

    `draw` plans, paints and generates a frame. For a whole video, `DriveSteps` has the same work as separate steps.
    """

    def __init__(
        self,
        new_canvas: Callable[..., Canvas],
        generator: StreetGenerator,
        *arguments: Any,
        fps: float,
        depth_encoding: str | None,
        **options: Any,
    ) -> None:
        super().__init__(*arguments, **options)
        if max(self.work_size) > _MAX_SIDE_PX:
            height, width = self.work_size
            hint = "set `work_size` to auto" if max(self._model.working_size(self.size)) <= _MAX_SIDE_PX else "crop the label maps"
            raise ConfigError(
                f"the street would be drawn at {width}x{height}; the limit is {_MAX_SIDE_PX} pixels per side", hint=hint
            )
        self._new_canvas = new_canvas
        self._fps = fps
        self._generator = generator
        self._depth_encoding = depth_encoding
        self.overlays: Overlays | None = None
        self.reset()
        self.library = self.canvas.library

    @property
    def optional_inputs(self) -> tuple[str, ...]:
        return (*super().optional_inputs, INSTANCES, DEPTH, FRAMES)

    @property
    def state(self) -> Any:
        """What its stages carry from frame to frame."""
        return self.canvas, self._state

    @state.setter
    def state(self, state: Any) -> None:
        self.canvas, self._state = state

    def reset(self) -> None:
        super().reset()
        self.canvas = self._new_canvas(fps=self._fps)
        self._depth_reader = DepthReader(self._depth_encoding)

    def set_frame_rate(self, fps: float) -> None:
        fps = float(np.clip(fps, *_FPS_LIMITS))
        if not math.isclose(fps, self._fps, rel_tol=_FPS_TOLERANCE):
            self._fps = fps
            self.canvas = self._new_canvas(fps=fps)

    def inspect_depth(self, inputs: Inputs) -> None:
        """Find the unit of the depth by frames from all over the video, instead of by the first."""
        self._depth_reader.inspect(self._samples(inputs, DEPTH, _NUM_DEPTH_SAMPLES), inputs.further[DEPTH].paths)

    def inspect_frames(self, inputs: Inputs) -> None:
        """Find the bars and time stamps of a drive's own frames, and check that they suit their labels and another weather."""
        own = inputs.further[FRAMES]
        stills = (checked_picture(own.read(index, index + 1)[0]) for index in spread_over(range(own.count()), NUM_STILLS))
        self.overlays = Overlays.find(stills, may_have_writing=own.count() >= SHORTEST_SCENE)
        pairs = self._samples(inputs, FRAMES, _NUM_FOOTAGE_SAMPLES, run_length=2)  # neighbors reveal an offset
        samples = [(resize_image(checked_picture(frame), self.work_size), roles) for frame, roles in pairs]
        if not inputs.is_labeled_footage:
            check_pairing(own, inputs.main, samples)
        warn_of_unsuited(own, samples)

    def _samples(self, inputs: Inputs, name: str, count: int, run_length: int = 1) -> Iterator[tuple[Frame, np.ndarray]]:
        last = inputs.main.count() - 1
        runs = np.linspace(0, max(0, last + 1 - run_length), count, dtype=int)[:, None] + np.arange(run_length)
        for index in np.unique(runs.clip(max=last)).tolist():
            (labels,), (other,) = (source.read(index, index + 1) for source in (inputs.main, inputs.further[name]))
            yield other, self._roles_of(self.build({self.main_input: labels}))

    def build(self, frames: Mapping[str, Frame]) -> Arrays:
        return self._with_further(dict(super().build(frames)), frames)

    def read_maps(self, frames: Mapping[str, Frame]) -> StreetMaps:
        """Read only what planning needs of a frame's inputs."""
        assert self._table is not None
        classes = resize_labels(self._table.read(frames[self.main_input]).astype(np.uint8), self.work_size)
        return self.maps_of(self._with_further({"labels": classes[None, None]}, frames))

    def _with_further(self, arrays: dict[str, np.ndarray], frames: Mapping[str, Frame]) -> Arrays:
        labels = frames[self.main_input]
        for other in filter(None, map(frames.get, (INSTANCES, DEPTH, FRAMES))):
            if other.pixels.shape[:2] != labels.pixels.shape[:2]:
                raise InputError(f"{other.name}: differs in size from {labels.name}; matching frames must have equal sizes")
        if (instances := _read_instances(labels, frames.get(INSTANCES), self.work_size)) is not None:
            arrays[INSTANCES] = narrowed(instances)[None, None]
        if FRAMES in frames:
            arrays[_OWN_FRAME] = checked_picture(frames[FRAMES])[None, None]
        if DEPTH in frames:
            depth = replace(frames[DEPTH], pixels=read_map(frames[DEPTH].pixels))
            arrays[DEPTH] = self._depth_reader.read(depth, self._roles_of(arrays))[None, None]
        return arrays

    def draw(self, arrays: Arrays) -> np.ndarray:
        own = arrays[_OWN_FRAME][0, 0] if _OWN_FRAME in arrays else None
        return self.generate(self.canvas.step(*self.maps_of(arrays), frame=None if own is None else self.bare(own)), own)

    def bare(self, own: np.ndarray) -> np.ndarray:
        """Return a drive's own frame without its `overlays`."""
        return own if self.overlays is None else self.overlays.remove(own)

    def generate(self, painting: PaintedCanvas, own: np.ndarray | None = None) -> np.ndarray:
        """Make the next frame of its canvas, uint8 [H,W,3] at the size of the inputs, with the overlays of the drive's `own`."""
        if painting.is_filmed:
            frame = painting.finish(self._generator.restyle(painting))
            return frame if own is None or self.overlays is None else self.overlays.restore(frame, own)
        return fit(painting.finish(self._generated(painting)), self.work_size, self.size)

    def prime(self, main: np.ndarray | Frame | Arrays, known: Sequence[np.ndarray], /, **further: np.ndarray | Frame) -> np.ndarray:
        """Show the last known frame. The street does not continue it, since it is made of other photos."""
        return resize_image(known[-1], self.size)

    def maps_of(self, arrays: Arrays) -> StreetMaps:
        """Take the maps from the result of `build`."""
        labels = self.labels_of(arrays)
        if self.overlays is not None:
            labels = self.overlays.continue_labels(labels, self._roles_of(arrays))
        return StreetMaps(labels, self._instances_of(arrays), arrays[DEPTH][0, 0] if DEPTH in arrays else None)

    def given_maps(self, labels: Frame, instances: Frame | None = None) -> StreetMaps:
        """Read the maps of a frame at their own size, with the classes of Cityscapes."""
        assert isinstance(self._table, LabelReader)
        return StreetMaps(self._table.read_as(labels, CLASS_NAMES), _read_instances(labels, instances, self.size))

    def labels_of(self, arrays: Arrays) -> np.ndarray:
        """Take the classes from the result of `build`, uint8 [H,W]."""
        height, width = self.work_size
        return arrays["labels"][0, 0, :height, :width].astype(np.uint8)

    def _roles_of(self, arrays: Arrays) -> np.ndarray:
        return cv2.LUT(self.labels_of(arrays), self.library.roles)

    def _instances_of(self, arrays: Arrays) -> np.ndarray | None:
        return arrays[INSTANCES][0, 0] if INSTANCES in arrays else None

    def _generated(self, painting: PaintedCanvas) -> np.ndarray:
        frame, self._state = self._generator.step(painting, self._state)
        return frame


def checked_picture(frame: Frame) -> np.ndarray:
    """Return the pixels of one of a drive's own frames, which may come from a program."""
    if frame.pixels.dtype != np.uint8 or frame.pixels.shape[2:] != (3,):
        raise InputError(f"{frame.name}: is {frame.pixels.dtype} {list(frame.pixels.shape)}; expected RGB as uint8 [H,W,3]")
    return frame.pixels


def _read_instances(labels: Frame, instances: Frame | None, size: tuple[int, int]) -> np.ndarray | None:
    if instances is None and split_panoptic(labels.pixels) is None:
        return None
    source = instances or labels
    return instance_ids(resize_labels(source.pixels, size), source.name)
