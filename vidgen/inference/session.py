"""A model translating one video: one frame in, one frame out, in memory that does not grow with the video.

Arrays are numpy's here, so that an exported graph runs without loading torch.
"""

import difflib
import math
from collections.abc import Generator, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, Literal, Protocol

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.inference import pipeline
from vidgen.inference.facts import Facts
from vidgen.inference.paints import Stroke, brush_for, check_frames, check_hits
from vidgen.inference.styles import StyleAssignment
from vidgen.media.color import to_uint8
from vidgen.media.frames import Frame
from vidgen.media.imaging import conditions, pixels
from vidgen.media.integrity import MAX_PIXELS
from vidgen.media.label_recognition import LabelReader
from vidgen.media.labels import LabelTable
from vidgen.media.working import to_levels
from vidgen.models.conditions.builder import WHOLE_VIDEO, ConditionBuilder
from vidgen.models.conditions.settings import ConditionSettings
from vidgen.models.geometry.egomotion import EgoMotion
from vidgen.models.scene.footage import Footage
from vidgen.models.scene.texturing import Texturer
from vidgen.types import Size

Arrays = Mapping[str, np.ndarray]
"""The condition of one moment, by the names of `vidgen.types.Condition`: [1,1,...] each, int64 or float32 in -1..1; [1,...] for
the whole video."""

WorkSize = Literal["auto", "input"]

UNEDITED = "unedited"
"""A further input of any model of label maps: the map that was edited, which tells the frame of the footage."""

_SIZE_TOLERANCE = 1.25
"""Inputs whose height differs from that of the training by up to this factor are translated at their own size."""


class Backend(Protocol):
    """Computes the steps of a translator: PyTorch, or an exported graph."""

    def step(self, arrays: Arrays, state: Any, seed: int) -> tuple[np.ndarray, Any]:
        """Compute one moment.

        Args:
            arrays: the condition.
            state: returned by the previous step; None at the start of a video.
            seed: of the noise, for models that use it.

        Returns:
            the frame float32 [3,H,W] in -1..1, and the state for the next step.
        """
        ...

    def prime(self, arrays: Arrays, frames: np.ndarray) -> Any:
        """The state of a video that starts with known `frames`, float32 [K,3,H,W], all with the same condition."""
        ...

    def describe(self) -> str:
        """Name, device and precision, for reports."""
        ...


class LoadedModel(Protocol):
    """The part of a model's interface that sessions use."""

    facts: Facts

    def working_size(self, size: Size, work_size: WorkSize = "auto") -> Size: ...


def as_frame(value: np.ndarray | Frame, name: str) -> Frame:
    """An array of pixels as a frame without a time."""
    return value if isinstance(value, Frame) else Frame(np.ascontiguousarray(value), 0, name)


class Session:
    """A video being generated, frame by frame. Get one from `Model.session`.

    Example:
        >>> session = vidgen.load("runs/street").session((256, 512), seed=1)  # doctest: +SKIP
        >>> pixels = session.step(labels)  # uint8 [256,512,3]  # doctest: +SKIP

    Attributes:
        size: (height, width) of the inputs.
        result_size: that of the results, which is larger if the model upscales.
        work_size: at which the network runs.
        strokes: the paints of vehicles, for a network that takes them.
        is_unrounded: whether results are float32 in 0..255, or beyond, for footage that 8-bit sRGB cannot hold.
    """

    is_unrounded = False

    def __init__(
        self,
        model: LoadedModel,
        backend: Backend,
        size: Size,
        *,
        seed: int = 0,
        table: LabelTable | LabelReader | None = None,
        work_size: WorkSize = "auto",
        style: StyleAssignment | None = None,
        class_name: str | None = None,
        inverted: bool = False,
        footage: Footage | None = None,
        strokes: Sequence[Stroke] = (),
    ) -> None:
        self._model = model
        self._backend = backend
        condition = with_polarity(model.facts.condition, inverted=inverted)
        self._table = table or model.facts.table
        self._builder = ConditionBuilder(
            condition, self._table, is_video=True, finds_objects=True, numbers_areas=model.facts.reads_areas
        )
        self._class = class_number(model.facts.condition, class_name)
        self._style = style
        self._seed = seed
        self._state: Any = None
        self.strokes = strokes
        self._num_frames = 0
        self._whole_video: dict[str, Frame] = {}
        self._texturer = Texturer.of(footage, size, model.facts.table)
        self._camera = self._new_camera()
        self.size = size
        self.result_size = model.facts.result_size(size)
        self.work_size = model.working_size(size, work_size)
        if self.result_size != size and math.prod(self.result_size) > MAX_PIXELS:
            height, width = self.result_size
            raise InputError(
                f"the input is {size[1]}x{size[0]}, so the result would be {width}x{height}; "
                f"the limit is {MAX_PIXELS / 1e6:.0f} million pixels"
            )

    @property
    def main_input(self) -> str:
        """Name of the model's first input."""
        inputs = self._builder.settings.file_inputs
        return inputs[0].name if inputs else "pictures"

    @property
    def optional_inputs(self) -> tuple[str, ...]:
        """Names of the further inputs that it takes besides those that the model needs."""
        return (UNEDITED,)

    @property
    def uses_footage(self) -> bool:
        """Whether its frames get real texture."""
        return self._texturer is not None

    def reset(self) -> None:
        """Start another video."""
        self._state = None
        self._num_frames = 0
        self._texturer = self._texturer and self._texturer.restarted()
        self._camera = self._new_camera()
        self._whole_video.clear()

    def set_frame_rate(self, fps: float) -> None:
        """Say how many frames of a stream it gets in a second. Only a street needs to know, and may begin a new shot."""

    def keep_scenery_of(self, other: Session) -> None:
        """Has no effect: every session of a model invents the same background."""

    def build(self, frames: Mapping[str, Frame]) -> Arrays:
        """Compute the condition of a frame, padded to the model's multiple; safe to call ahead of `step`.

        Args:
            frames: by the names of the model's inputs. Those that hold for the whole video, such as a style image, are taken from
                its first frame, and may be missing later. Without instance maps, each connected area of a class is an object.

        Raises:
            InputError: an input is missing, differs in size from the others, or has an unknown value.
        """
        for item in self._builder.settings.file_inputs:
            if not item.per_frame and item.name in frames:
                self._whole_video.setdefault(item.name, frames[item.name])
        if self._model.facts.changes_footage and (main := frames.get(self.main_input)):
            frames = {**frames, self.main_input: replace(main, pixels=self._model.facts.working_space.encode(main.pixels))}
        arrays = self._builder.build(self.work_size, {**frames, **self._whole_video})
        multiple = self._model.facts.size_multiple
        whole = {name: arrays.pop(name)[None] for name in WHOLE_VIDEO if name in arrays}
        padded = {name: conditions.pad_to_multiple(array, multiple) for name, array in arrays.items()}
        if self._style is not None:
            padded["styles"] = self._style.features(*regions(padded, self._model.facts))
        if self._model.facts.condition.camera_flow:  # blank, since it depends on earlier frames; `draw` has it
            padded["camera_flow"] = np.zeros((2, *padded["labels"].shape), np.float32)
        if self._model.facts.reads_surfaces:  # blank too, since they need a canvas
            padded["surfaces"] = np.zeros((3, *padded["labels"].shape), np.float32)
        if self._class is not None:
            whole["class_id"] = np.array([self._class])
        if self._texturer is not None and self._table is not None and (unedited := frames.get(UNEDITED)):
            padded[UNEDITED] = self._table.read(replace(unedited, pixels=conditions.resize_labels(unedited.pixels, self.work_size)))
        return {**{name: np.ascontiguousarray(array)[None, None] for name, array in padded.items()}, **whole}

    def step(self, main: np.ndarray | Frame | Arrays, /, **further: np.ndarray | Frame) -> np.ndarray:
        """Generate the next frame, uint8 [H,W,3].

        Args:
            main: label map [H,W] or image [H,W,3], uint8 or uint16, as in files; or the result of `build`.
            further: the same for the model's other inputs, by name, such as `instances`; and `unedited`, see `Model.open`.

        Raises:
            InputError: see `build`.
        """
        arrays = main if isinstance(main, Mapping) else self.build(self._frames(main, further))
        return self.finish(self.draw(arrays), arrays)

    def draw(self, arrays: Arrays) -> np.ndarray:
        """The first half of `step`: the frame of the network, uint8 [H,W,3], or float32 if `is_unrounded`."""
        number = self._num_frames
        frame, self._state = self._backend.step(self._condition(arrays), self._state, self._seed)
        check_hits(self.strokes, number, getattr(self._state, "memory", {}))
        return self._picture(frame)

    def draw_all(self, conditions: Iterator[Arrays], look_ahead_seconds: float | None, fps: float) -> Generator[np.ndarray]:
        """Draw all remaining frames of a video. If the model can, it reads ahead, and works on several frames at once.

        Args:
            look_ahead_seconds: None for a model that cannot.
        """
        yield from pipeline.run(self.steps(look_ahead_seconds, fps), conditions)
        check_frames(self.strokes, self._num_frames)

    def steps(self, look_ahead_seconds: float | None, fps: float) -> pipeline.Steps:
        """Return the steps of `draw_all`, from conditions to drawn frames."""
        return [pipeline.each(self.draw)]

    def _picture(self, frame: np.ndarray) -> np.ndarray:
        space = self._model.facts.working_space
        if self.is_unrounded or space.is_log_result:
            levels = space.decode((frame + 1) * np.float32(255 / 2))
            levels = levels if self.is_unrounded else to_uint8(levels)
        else:
            levels = pixels.quantize(frame)
        return fit(levels.transpose(1, 2, 0), self._model.facts.result_size(self.work_size), self.result_size)

    def finish(self, picture: np.ndarray, arrays: Arrays) -> np.ndarray:
        """The second half: a drawn frame with the texture of the footage. Another thread may already draw the next ones."""
        if self._texturer is not None:
            labels = arrays["labels"][0, 0, : self.work_size[0], : self.work_size[1]]
            unedited = arrays[UNEDITED][0, 0] if UNEDITED in arrays else None
            picture, self._texturer = self._texturer.step(picture, labels, unedited)
        return picture

    def prime(self, main: np.ndarray | Frame | Arrays, known: Sequence[np.ndarray], /, **further: np.ndarray | Frame) -> np.ndarray:
        """Start with known frames, uint8 [H,W,3], all assumed to have the present condition; returns the last of them."""
        arrays = main if isinstance(main, Mapping) else self.build(self._frames(main, further))
        facts = self._model.facts
        size, multiple = facts.result_size(self.work_size), facts.upscale * facts.size_multiple
        is_log = facts.working_space.is_log_result
        frames = np.stack([image_array(to_levels(image, is_log=is_log), size, multiple) for image in known])
        self._state = self._backend.prime(self._condition(arrays), frames)
        return conditions.resize_image(known[-1], self.result_size)

    def _frames(self, main: np.ndarray | Frame, further: Mapping[str, np.ndarray | Frame]) -> dict[str, Frame]:
        names = [item.name for item in self._builder.settings.file_inputs]
        unknown = sorted(further.keys() - {*names[1:], *self.optional_inputs})
        if unknown:
            raise InputError(f"{unknown[0]}: this model has no such further input; it reads {', '.join(names)}")
        frame = as_frame(main, "the input")
        if frame.pixels.shape[:2] != self.size:
            height, width = frame.pixels.shape[:2]
            raise InputError(f"{frame.name}: is {width}x{height}, but this session expects {self.size[1]}x{self.size[0]}")
        return {self.main_input: frame, **{name: as_frame(value, name) for name, value in further.items()}}

    def _new_camera(self) -> EgoMotion | None:
        facts = self._model.facts
        return EgoMotion.of(facts.table.names) if facts.condition.camera_flow and facts.table is not None else None

    def _condition(self, arrays: Arrays) -> Arrays:
        """What the network reads of the next frame."""
        condition = {name: array for name, array in arrays.items() if name != UNEDITED}
        if (brush := brush_for(self.strokes, self._num_frames, self.work_size, self._model.facts.size_multiple)) is not None:
            condition["brush"] = brush[None, None]
        self._num_frames += 1
        if self._camera is not None:
            geometry = self._camera.step(arrays["labels"][0, 0, : self.work_size[0], : self.work_size[1]])
            condition["camera_flow"] = flow_array(geometry.flow, self._model.facts.size_multiple)[None, None]
        return condition


def class_number(condition: ConditionSettings, name: str | None) -> int | None:
    """The number of a class in a model; None for a model without classes.

    Raises:
        InputError: the model does not have the class, or needs one and gets none.
    """
    known = condition.classes.names if condition.classes is not None else ()
    if not known:
        if name is not None:
            raise InputError(f"class {name!r}: this model has no classes")
        return None
    if name is None:
        raise InputError(f"this model needs a class: {', '.join(known)}", hint="choose one of them with `class_name`")
    wanted = name.strip().casefold().replace(" ", "_")
    for number, one in enumerate(known):
        if one.casefold().replace(" ", "_") == wanted:
            return number
    near = difflib.get_close_matches(wanted, known, n=1)
    hint = f"did you mean {near[0]}?" if near else None
    raise InputError(f"class {name!r}: unknown to this model, which has {', '.join(known)}", hint=hint)


def with_polarity(condition: ConditionSettings, *, inverted: bool) -> ConditionSettings:
    """The condition for sketches of the other polarity.

    Raises:
        InputError: the model does not read sketches.
    """
    if not inverted:
        return condition
    if condition.sketch is None:
        raise InputError("`inverted`: this model does not read sketches")
    return condition.model_copy(update={"sketch": condition.sketch.model_copy(update={"polarity": "light"})})


def regions(moment: Arrays, facts: Facts) -> tuple[np.ndarray, np.ndarray]:
    """Classes of a moment, and the regions with one style each: int64 [H,W] both, from arrays [H,W]."""
    labels = moment["labels"]
    return labels, labels if "instances" not in moment or facts.style_regions == "labels" else moment["instances"]


def image_array(image: np.ndarray, size: Size, multiple: int) -> np.ndarray:
    """uint8 [H,W,3] -> float32 [3,h,w] in -1..1 at the working size, padded to the multiple."""
    resized = conditions.resize_image(image, size).transpose(2, 0, 1)
    return pixels.normalize(conditions.pad_to_multiple(resized, multiple))


def flow_array(flow: np.ndarray, multiple: int) -> np.ndarray:
    """float32 [H,W,2] -> [2,h,w], padded to the multiple."""
    return conditions.pad_to_multiple(flow.transpose(2, 0, 1).copy(), multiple)


def working_size(
    size: Size, trained_size: Size, size_multiple: int, work_size: WorkSize = "auto", *, keeps_frames: bool = False
) -> Size:
    """(height, width) at which the network runs for an input of `size`, before padding to its multiple.

    Args:
        keeps_frames: see `Facts`; an input of about the same shape is then stretched to the trained size.

    Raises:
        InputError: it is too small.
    """
    height, width = size
    factor = trained_size[0] / height
    if work_size == "auto" and keeps_frames and conditions.is_same_shape(size, trained_size):
        return trained_size
    if work_size == "auto" and not 1 / _SIZE_TOLERANCE <= factor <= _SIZE_TOLERANCE:
        height, width = round(height * factor), round(width * factor)
    if min(height, width) < size_multiple:
        scaled = "" if (height, width) == size else f", or {width}x{height} at the model's scale"
        raise InputError(f"the input is {size[1]}x{size[0]}{scaled}; this model needs at least {size_multiple}x{size_multiple}")
    return height, width


def at_most(size: Size, largest: Size) -> Size:
    """Reduce a (height, width) in proportion until it has no more pixels than another."""
    factor = min(1.0, math.sqrt(math.prod(largest) / math.prod(size)))
    return round(factor * size[0]), round(factor * size[1])


def fit(image: np.ndarray, work: Size, size: Size) -> np.ndarray:
    """Remove the padding of uint8 [H,W,3], and resize it to the output's size."""
    image = image[: work[0], : work[1]]
    # A network gives planes, which NumPy interleaves ten times as slowly.
    image = cv2.merge(list(image.transpose(2, 0, 1))) if image.strides[1] == 1 else np.ascontiguousarray(image)
    if work == size:
        return image
    enlarges = size[0] > work[0]
    return conditions.enlarge_generated(image, size) if enlarges else conditions.resize_image(image, size)
