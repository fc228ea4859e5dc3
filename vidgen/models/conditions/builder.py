"""A model's condition: its files in a data set, and the conversion of frames to tensors.

Training and translation share this code, so that preparation is identical.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.media import labels
from vidgen.media.frames import Frame
from vidgen.media.imaging import conditions, edge_maps, lines, pixels
from vidgen.media.imaging.areas import numbered_areas
from vidgen.media.label_recognition import LabelReader
from vidgen.media.labels import LabelTable
from vidgen.media.panoptic import split_panoptic
from vidgen.models.conditions.settings import ConditionSettings, FileInput
from vidgen.types import Size

if TYPE_CHECKING:
    from vidgen.types import Condition


WHOLE_VIDEO = ("style",)
"""Names of arrays for a whole video, without a time axis and with separate sizes."""
_NO_DRAWING = {
    "blank": ("blank; a sketch needs strokes", None),
    "inverted": ("is light on dark, but sketches must be dark on light", "use `inverted`"),
    "photo": ("looks like a photo, not like a sketch", "draw its edge map first: vidgen condition edge-map"),
}


class ConditionBuilder:
    """Turns the frames of one time step into numpy channels at a working size, and several into a `Condition`.

    Args:
        table: label table; None if the model does not read labels.
        is_video: whether all frames are from one video, so that only the first drawing must not be blank.
        finds_objects: whether instance maps may be missing; each connected area of a class is then an object.
        numbers_areas: False gives zeros instead of those areas, to a model that tells objects apart by itself.
    """

    def __init__(
        self,
        settings: ConditionSettings,
        table: LabelTable | LabelReader | None,
        *,
        is_video: bool = False,
        finds_objects: bool = False,
        numbers_areas: bool = True,
    ) -> None:
        self.settings = settings
        self.table = table
        self._is_video = is_video
        self._finds_objects = finds_objects
        self._numbers_areas = numbers_areas
        self._knows_drawing = False

    def build(self, size: Size, frames: Mapping[str, Frame]) -> dict[str, np.ndarray]:
        """Arrays of one frame: "labels" int64 [H,W], "instances" int64 [H,W], "frames" float32 [C,H,W] in -1..1; and for the whole
        video "style" float32 [3,S,S] in -1..1.

        Without inputs, "frames" has no channels.

        Args:
            frames: of the time step, by the names of `ConditionSettings.file_inputs`.

        Raises:
            InputError: a frame is missing, has another size than its companions, or holds an unknown value.
        """
        return self.encode(self.load_layers(size, frames))

    def load_layers(self, size: Size, frames: Mapping[str, Frame]) -> dict[str, np.ndarray]:
        """The input of `encode`, which can be deformed first: "labels" and "instances" as there, "pictures" uint8
        [3N,H,W], "lines" uint8 [1,H,W], "sketch" uint8 [1,H,W] (distances, 0 on strokes), "edge_source" uint8 [3,H,W]; and "style"
        uint8 [3,S,S].

        Raises:
            InputError: as for `build`.
        """
        lacks_instances = self.settings.instances is not None and "instances" not in frames
        with_areas = self._finds_objects and lacks_instances and self.settings.labels is not None
        items = [item for item in self.settings.file_inputs if not (with_areas and item.kind == "instances")]
        return self._layers(size, [(item, self._frame_of(item, frames)) for item in items], with_areas=with_areas)

    def load_training_layers(self, size: Size, frames: Mapping[str, Frame]) -> dict[str, np.ndarray]:
        """The same for a frame of a data set; inputs without a folder are derived from the "target": that is uint8 [3,H,W] here,
        and instead of "lines" and "style" there is what to draw them from, "line_source" uint8 [3,h,w].

        Raises:
            InputError: as for `build`.
        """
        target = frames["target"]
        of_target = {"edges": target}
        later = ("lines", "style_picture", *(() if "sketch" in frames else ("sketch",)))
        items = [item for item in self.settings.file_inputs if item.kind not in later]
        layers = self._layers(size, [(item, self._frame_of(item, {**of_target, **frames})) for item in items])
        layers["target"] = _planes(target, size)
        if self.settings.canvas is not None and "canvas" in frames:
            layers["pictures"][-3:] = _planes(frames["canvas"], size)
        if self.settings.lines is not None:
            whole = (target.pixels.shape[0], target.pixels.shape[1])
            layers["line_source"] = _planes(target, lines.enlarged(size, self.settings.lines.enlarge, whole))
        return layers

    def _layers(self, size: Size, read: Sequence[tuple[FileInput, Frame]], *, with_areas: bool = False) -> dict[str, np.ndarray]:
        per_frame = [frame for item, frame in read if item.per_frame]
        for frame in per_frame[1:]:
            first = per_frame[0]
            if frame.pixels.shape[:2] != first.pixels.shape[:2]:
                raise InputError(
                    f"{frame.name}: is {_size_text(frame)}, but {first.name} is {_size_text(first)}; matching frames "
                    "must have equal sizes"
                )
        layers: dict[str, np.ndarray] = {}
        images = [np.zeros((0, *size), np.uint8)]
        for item, frame in read:
            if item.kind == "labels":
                assert self.table is not None
                classes = self.table.read(frame)
                layers["labels"] = conditions.resize_labels(classes, size)
                if with_areas:
                    layers["instances"] = self._objects_in(frame, classes, size)
            elif item.kind == "instances":
                layers["instances"] = conditions.resize_labels(labels.instance_ids(frame.pixels, frame.name), size)
            elif item.kind == "edges":
                layers["edge_source"] = _planes(frame, size)
            elif item.kind == "lines":
                layers["lines"] = lines.read(frame.pixels, size)[None]
            elif item.kind == "style_picture":
                assert self.settings.style is not None
                layers["style"] = _planes(frame, (self.settings.style.size, self.settings.style.size))
            elif item.kind == "sketch":
                layers["sketch"] = sketch_layer(self._distance(frame), size)
            else:
                images.append(_planes(frame, size))
        if self.settings.canvas is not None:  # blank, since only training and sessions have the photos to compose it
            images.append(np.zeros((3, *size), np.uint8))
        return {**layers, "pictures": np.concatenate(images)}

    def _objects_in(self, frame: Frame, classes: np.ndarray, size: Size) -> np.ndarray:
        """Return what stands in for the instance map of a label map."""
        if panoptic := split_panoptic(frame.pixels):
            return conditions.resize_labels(panoptic.instances, size)
        return conditions.resize_labels(numbered_areas(classes), size) if self._numbers_areas else np.zeros(size, np.int64)

    @staticmethod
    def _frame_of(item: FileInput, frames: Mapping[str, Frame]) -> Frame:
        if item.name not in frames:
            raise InputError(f"this model needs {item.description}, but got none")
        return frames[item.name]

    def _distance(self, frame: Frame) -> np.ndarray:
        """Distances to the strokes of a drawing, float32 [H,W] in 0..1; all 1 if a later frame of a video is blank."""
        sketch = self.settings.sketch
        assert sketch is not None
        drawing = frame.pixels if sketch.polarity == "dark" else 255 - frame.pixels
        kind = edge_maps.kind_of(drawing)
        if self._is_video and self._knows_drawing:
            if kind == "blank":
                return np.ones(drawing.shape[:2], np.float32)
        elif kind != "drawing":
            message, hint = _NO_DRAWING[kind]
            raise InputError(f"{frame.name}: {message}", hint=hint)
        self._knows_drawing = True
        return distances(edge_maps.strokes(drawing))

    def encode(self, layers: dict[str, np.ndarray]) -> dict[str, np.ndarray]:
        """The arrays of a time step from its layers: edges are detected here, and images are converted to -1..1."""
        apart = ("pictures", "lines", "sketch", "edge_source", "style")
        arrays = {name: layer for name, layer in layers.items() if name not in apart}
        frames = pixels.normalize(layers["pictures"])
        for name in ("lines", "sketch"):
            if name in layers:
                frames = np.concatenate([frames, pixels.normalize(layers[name])])
        if "style" in layers:
            arrays["style"] = pixels.normalize(layers["style"])
        settings = self.settings.edges
        if settings is not None:
            source = np.ascontiguousarray(layers["edge_source"].transpose(1, 2, 0))
            edges = conditions.canny_edges(source, settings.low, settings.high, settings.blur)
            if settings.drawn == "apart":
                frames = np.concatenate([frames, pixels.normalize(edges[None])])
            else:
                frames[:, edges > 0] = -1
                if "labels" in arrays:
                    arrays["labels"] = np.where(edges > 0, labels.IGNORED, arrays["labels"])
        if len(frames) or self.table is None:
            arrays["frames"] = frames
        return arrays

    @staticmethod
    def condition(steps: Sequence[dict[str, np.ndarray]]) -> Condition:
        """A batch of one: [1,T,...]; inputs for the whole video are taken from the first time step, [1,...]."""
        import torch  # imported here, since exported graphs run without torch

        from vidgen.types import Condition

        names = [name for name in ("labels", "frames", "instances") if name in steps[0]]
        tensors = {name: torch.from_numpy(np.stack([arrays[name] for arrays in steps]))[None] for name in names}
        whole = {name: torch.from_numpy(steps[0][name])[None] for name in WHOLE_VIDEO if name in steps[0]}
        return Condition(**tensors, **whole)


def distances(strokes: np.ndarray) -> np.ndarray:
    """Distances to the strokes of bool [H,W], float32 in 0..1; all 1 without strokes."""
    return edge_maps.stroke_distance(strokes) if strokes.any() and not strokes.all() else np.ones(strokes.shape, np.float32)


def sketch_layer(distance: np.ndarray, size: Size) -> np.ndarray:
    """`distances` as the layer "sketch", uint8 [1,H,W] at `size`."""
    return np.rint(255 * cv2.resize(distance, (size[1], size[0]), interpolation=cv2.INTER_AREA)).astype(np.uint8)[None]


def _planes(frame: Frame, size: Size) -> np.ndarray:
    """uint8 [3,H,W] at `size`."""
    return np.ascontiguousarray(conditions.resize_image(frame.pixels, size).transpose(2, 0, 1))


def _size_text(frame: Frame) -> str:
    return f"{frame.pixels.shape[1]}x{frame.pixels.shape[0]}"
