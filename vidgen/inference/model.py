"""A trained model in use: it translates videos of any length in memory that does not grow with them.

A model runs on torch, or as an exported graph. torch is only imported when needed, so that graphs start at once.
"""

from __future__ import annotations

import copy
import math
import time
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, nullcontext
from dataclasses import replace
from fractions import Fraction
from functools import partial
from pathlib import Path
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, ClassVar, Literal, Self

import numpy as np

import vidgen
from vidgen.errors import ConfigError, InputError
from vidgen.inference import pipeline
from vidgen.inference.annotation_options import AnnotationOptions
from vidgen.inference.backends.choice import BackendName, Choice
from vidgen.inference.backends.graphs import TITLES, GraphBackend
from vidgen.inference.facts import Facts
from vidgen.inference.inputs import Inputs, Video, check_further, only_frame, open_input, read_first_frames, together
from vidgen.inference.loading import Prefer, TorchParts, load_parts
from vidgen.inference.options import OPTION_KEYWORDS, Options, refuse_options, too_far_ahead
from vidgen.inference.paints import Stroke
from vidgen.inference.results import TranslatedClip
from vidgen.inference.session import UNEDITED, Arrays, Backend, Session, WorkSize, at_most, fit, image_array, regions, working_size
from vidgen.inference.streaming import Destination, LayOut, Translated, reporting, session_steps, write_frames
from vidgen.inference.styles import ObjectFeatures, StyleAssignment, object_features
from vidgen.media.arrays import UNIT_RANGE, ArrayFormat, ValueRange, to_tensor
from vidgen.media.frames import (
    FOLDER_FRAME_RATE,
    Frame,
    FrameSource,
    NegativeSource,
    output_place,
    sidecar_path,
    sidecar_place,
)
from vidgen.media.imaging import conditions, pixels
from vidgen.media.label_recognition import LabelReader
from vidgen.media.labels import LabelTable
from vidgen.media.partners import check_partners
from vidgen.media.paths import expanded
from vidgen.media.planning import Request
from vidgen.media.working import WorkingSource
from vidgen.models.conditions.builder import ConditionBuilder
from vidgen.models.conditions.settings import ConditionSettings, FileInput
from vidgen.models.scene.footage import Footage
from vidgen.system import durable, plugins
from vidgen.system.keeping import parse_keep
from vidgen.types import Size

if TYPE_CHECKING:
    from torch import Tensor

    from vidgen.models.runtime import Precision, Runtime
    from vidgen.models.translators.base import Translator
    from vidgen.models.weights.model_file import ModelCard
    from vidgen.types import Condition

_MAX_LOOK_AHEAD_FRAMES = 30
"""Of a model that is no renderer. Each frame that waits takes memory."""

__all__ = ["Inputs", "Model", "Options", "Translated", "Translation", "load"]


class Model:
    """A trained translator, ready to use. Get one from `vidgen.load`.

    Attributes:
        facts: what a session needs to know about it.
        backend: what computes its steps.
        choice: which backend that is, and why.
        path: of the weights or the exported graph.
        sha256: of the weights file.
        footage: the real frames that it keeps at the size of its clip, or None.
    """

    library: Any = None
    """Only a `StreetModel` has one."""
    _optional_inputs: ClassVar[tuple[FileInput, ...]] = ()

    def __init__(
        self,
        facts: Facts,
        backend: Backend,
        chosen: Choice,
        path: Path,
        sha256: str,
        parts: TorchParts | None = None,
        footage: Footage | None = None,
    ) -> None:
        self.facts = facts
        self.backend = backend
        self.choice = chosen
        self.path = path
        self.sha256 = sha256
        self.footage = footage
        self._parts = parts

    @classmethod
    def load(
        cls,
        path: Path | str,
        *,
        device: str = "auto",
        precision: Precision = "auto",
        weights: Prefer = "auto",
        backend: BackendName = "torch",
        threads: int | None = None,
        num_frames: int | None = None,
        pretrained: Mapping[str, Path] | None = None,
        compiled: bool = False,
    ) -> Model:
        """Load from a run folder, a checkpoint folder, a weights file, or an exported graph. A street gives a `StreetModel`.

        Args:
            weights: of a checkpoint: the averaged ones, the last ones, or the averaged ones where there are any.
            backend: "auto" uses OpenVINO if it is installed, suits the model, and its frames match torch's. If a backend that was
                asked for fails, torch is used instead, with a warning.
            threads: of the CPU.
            num_frames: how many frames will be translated, if known; "auto" prepares no graph for a few.
            pretrained: weights files of the pretrained networks that the model needs and that no package includes; by default
                those that its run was trained with.
            compiled: compile the steps with `torch.compile` when the first frames come, for long videos and GPUs.

        Raises:
            CheckpointError: there are no usable weights, or the graph has no card that this version reads.
            ConfigError: the device does not exist, or the backend does not fit it.
            MissingExtraError: the backend is not installed.
        """
        *parts, library = load_parts(Path(path), device, precision, weights, backend, threads, num_frames, pretrained, compiled)
        new: Callable[..., Model] = cls.of if library is None else partial(plugins.find("street model"), library=library)
        return new(*parts)

    @classmethod
    def of(
        cls,
        facts: Facts,
        backend: Backend,
        chosen: Choice,
        path: Path,
        sha256: str,
        parts: TorchParts | None = None,
        footage: Footage | None = None,
    ) -> Model:
        """Make a model of its attributes. The network of street-hd gives a `NetworkModel`."""
        new: type[Model] = plugins.find("street network") if parts is not None and parts.translator.takes_paints else cls
        return new(facts, backend, chosen, path, sha256, parts, footage)

    @property
    def condition(self) -> ConditionSettings:
        """How frames become the model's condition."""
        return self.facts.condition

    @property
    def table(self) -> LabelTable | None:
        """Meaning of the labels that the model reads, or None."""
        return self.facts.table

    @property
    def kind(self) -> str:
        """Name of the translator."""
        return self.facts.kind

    @property
    def trained_size(self) -> Size:
        """(height, width) of the training frames."""
        return self.facts.size

    @property
    def size_multiple(self) -> int:
        """The network's heights and widths are multiples of this; inputs are padded."""
        return self.facts.size_multiple

    @property
    def translator(self) -> Translator[Any]:
        """The network in torch.

        Raises:
            ConfigError: the model runs on an exported graph, without one.
        """
        return self._torch.translator

    @property
    def card(self) -> ModelCard:
        """The description in the model file.

        Raises:
            ConfigError: see `translator`.
        """
        return self._torch.card

    @property
    def settings(self) -> SimpleNamespace:
        """`model` and `data.condition` of the configuration that it was trained with."""
        return SimpleNamespace(model=self.card.model, data=SimpleNamespace(condition=self.condition))

    @property
    def runtime(self) -> Runtime:
        """Device and precision of torch.

        Raises:
            ConfigError: see `translator`.
        """
        return self._torch.runtime

    @property
    def takes_looks(self) -> bool:
        """Whether `in_look_of` can give it another look."""
        return self._parts is not None and self._parts.translator.takes_looks

    def in_look_of(self, photos: Iterable[tuple[np.ndarray, np.ndarray]]) -> Model:
        """Return a copy that draws in the look of some photos, uint8 [H,W,3], with their class ids [H,W]."""
        import torch

        from vidgen.inference.backends.pytorch import TorchBackend

        parts = replace(self._torch, translator=copy.deepcopy(self.translator))
        pairs = ((pixels.normalize(image.transpose(2, 0, 1)), ids) for image, ids in photos)
        parts.translator.adopt_look([parts.runtime.place(torch.from_numpy(array))[None] for array in pair] for pair in pairs)
        return Model(self.facts, TorchBackend(parts.translator, parts.runtime), self.choice, self.path, self.sha256, parts)

    @property
    def _torch(self) -> TorchParts:
        if self._parts is None:
            raise ConfigError(
                f"{self.path}: runs on {TITLES[self.choice.backend]}, but this operation needs torch",
                hint="load it with the backend torch",
            )
        return self._parts

    @property
    def inputs(self) -> tuple[FileInput, ...]:
        """The inputs that the model reads from files, the main one first."""
        return self.condition.file_inputs

    def open(
        self,
        where: Video,
        *,
        instances: Video | None = None,
        further: Mapping[str, Video] | None = None,
        first_frames: str | Path | Model | None = None,
        start: str | None = None,
        end: str | None = None,
        frame_rate: Fraction | None = None,
        inverted: bool = False,
        unedited: Video | None = None,
        keep_plans: bool = False,
        layout: str | None = None,
        value_range: ValueRange | None = None,
        allow_truncated: bool = False,
        **specific: Any,
    ) -> Inputs:
        """Open the inputs of a video.

        Args:
            where: a video, folder, pattern or image of the model's main input; or its frames as a tensor, an array or a list.
            instances: the same for instance maps, if the model reads them; by default, each connected area of a class is an object.
            further: the same for all other inputs, by name; see `inputs`. Of those for the whole video, such as a style image,
                the first frame is used.
            inverted: invert the main input, an image whose lines are light on dark.
            first_frames: an image or video to continue, or an image model that makes the first frame.
            frame_rate: for folders of frames, which have none; 25 by default.
            unedited: the label maps that the input was edited from. A model that keeps its clip tells from them which frame each
                map shows, however much was changed.
            keep_plans: has an effect only on models that plan their scene.
            layout: the order of the axes of a tensor or an array, such as "TCHW", if its shape is ambiguous.
            value_range: the values of black and white in frames that are not uint8, such as (-1, 1). Floats in 0..1 need none.
            allow_truncated: use the readable frames of a truncated or damaged video.
            specific: the keywords that a subclass adds.

        Raises:
            InputError: something is missing, unreadable, or of another length.
            ConfigError: first frames for a model that cannot continue them.
        """
        refuse_options(self.path, **specific)
        if first_frames is not None and not self._continues_frames:
            problem = "does not draw its frames from those before them, so it cannot continue a given one"
            raise ConfigError(f"`first_frame`: {self.path.stem} {problem}", hint="leave it out")
        first, *others = self.inputs or (FileInput("pictures", "picture", None),)
        rate = frame_rate or FOLDER_FRAME_RATE
        arrays = ArrayFormat(layout, value_range)
        open_part = partial(open_input, arrays=arrays, start=start, end=end, allow_truncated=allow_truncated)
        main: FrameSource = open_part(where, first, self.table, frame_rate=rate)
        named = {**(further or {}), **({} if instances is None else {"instances": instances})}
        others += [item for item in self._optional_inputs if item.name in named]
        check_further((first, *others) if self.inputs else (), main.name, named, reads_areas=self.facts.reads_areas)
        if inverted:
            if first.reading != "pictures":
                raise InputError(f"{main.name}: is read as {first.description}, which cannot be inverted")
            main = NegativeSource(main)
        opened = {
            item.name: open_part(named[item.name], item, frame_rate=main.frame_rate)
            for item in others
            if item.per_frame and item.name in named
        }
        if unedited is not None:
            if first.kind != "labels":
                raise InputError(f"`unedited`: is for label maps, but this model reads {first.description}")
            opened[UNEDITED] = open_part(unedited, first, self.table, frame_rate=rate)
        check_partners([main, *opened.values()])
        whole = {item.name: only_frame(named[item.name], arrays) for item in others if not item.per_frame}
        inputs = Inputs(main, opened, whole_video=whole)
        if first_frames is None:
            return inputs
        if isinstance(first_frames, Model):
            return replace(inputs, first_frames=(next(first_frames.stream(inputs)).pixels,))
        size = self.facts.result_size(main.size)
        return replace(inputs, first_frames=read_first_frames(first_frames, size, max(1, self.facts.num_past_frames)))

    def session(
        self,
        size: Size,
        *,
        seed: int = 0,
        table: LabelTable | LabelReader | None = None,
        work_size: WorkSize = "auto",
        style: StyleAssignment | None = None,
        class_name: str | None = None,
        inverted: bool = False,
        use_footage: bool = True,
        paints: Sequence[str] = (),
        on_missed_paint: Callable[[str], None] | None = None,
        **specific: Any,
    ) -> Session:
        """Start a video with inputs of `size` (height, width): one frame in, one frame out.

        Args:
            seed: of the noise, for models that use it; the same seed gives the same video.
            table: of the input's label maps; by default it is recognized. Its classes are mapped to the model's by name.
            work_size: "auto" runs at about the height of the training and resizes the result; "input" runs at the input's height.
            style: of the objects, for models with a feature encoder.
            class_name: what the video shows, for models of several classes.
            inverted: whether sketches are light on dark.
            use_footage: whether to take texture from the real frames that the model keeps, if it keeps any.
            paints, on_missed_paint: see `Options`.
            specific: the keywords that a subclass adds.

        Raises:
            ConfigError: an option does not apply to the model.
            InputError: the size is too small for the model, or it does not know the class.
        """
        if self.condition.canvas is not None:
            raise ConfigError(
                f"{self.path}: an exported graph cannot render streets, since it lacks the model's photo library",
                hint="use the model it was exported from",
            )
        refuse_options(self.path, **specific)
        if paints and not self.takes_paints:
            raise ConfigError(
                "`paint`: is only for the model street-hd on torch", hint=f"use street-hd in place of {self.path.stem}"
            )
        return Session(
            self,
            self.backend,
            size,
            seed=seed,
            table=self.label_reader(table),
            work_size=work_size,
            style=style,
            class_name=class_name,
            inverted=inverted,
            footage=self.footage if use_footage else None,
            strokes=[Stroke.parse(text, size, on_missed_paint) for text in paints],
        )

    @property
    def takes_paints(self) -> bool:
        """Whether the user can choose the paints of its vehicles."""
        return self._parts is not None and self._parts.translator.takes_paints

    def label_reader(
        self, table: LabelTable | LabelReader | None, maps: FrameSource | None = None
    ) -> LabelTable | LabelReader | None:
        """Return a `table` for `session`. Given the label `maps`, it uses the table file beside them, or samples all of them."""
        if self.table is None or isinstance(table, LabelReader):
            return table
        reader = LabelReader(self.table, table)
        if maps is not None:
            reader.inspect(maps)
        return reader

    def with_library(self, library: Any) -> Model:
        """See `StreetModel.with_library`; any other model raises a `ConfigError`."""
        raise ConfigError(f"{self.path}: is not a street model")

    def with_backend(self, backend: Backend) -> Self:
        """This model with another way to compute its steps."""
        other = copy.copy(self)
        other.backend = backend
        return other

    def stream(self, inputs: Inputs, options: Options | None = None) -> Generator[Translated]:
        """Generate the frames one after the other; inputs are read ahead in another thread.

        Raises:
            InputError: a frame cannot be read, or the model's condition is incomplete.
            ConfigError: an option does not suit the model or the video, such as a paint that meets no vehicle.
        """
        options = options or Options()
        self._check_smoothing(options)
        self._check_look_ahead(inputs, options)
        of_whole_video = ("smoothing", "look_ahead_seconds", "on_covered_paint")
        chosen = {name: value for name, value in vars(options).items() if name not in of_whole_video}
        chosen["table"] = self.label_reader(options.table, inputs.main)
        session = self.session(inputs.main.size, **chosen)
        session.is_unrounded = isinstance(inputs.main, WorkingSource)
        steps = session_steps(session, inputs, self.preview, options.smoothing, self._look_ahead(inputs, options))
        yield from pipeline.run(steps, together(inputs.sources))

    def _look_ahead(self, inputs: Inputs, options: Options) -> float | None:
        """Return the seconds that it will read ahead, or None if it cannot."""
        usual = None if self._parts is None else self._parts.translator.look_ahead_seconds
        if usual is None:
            return None
        wanted = usual if options.look_ahead_seconds is None else options.look_ahead_seconds
        return min(wanted, float(_MAX_LOOK_AHEAD_FRAMES / inputs.main.frame_rate))

    def _check_look_ahead(self, inputs: Inputs, options: Options) -> None:
        wanted, seconds = options.look_ahead_seconds or 0, self._look_ahead(inputs, options)
        if seconds is None:
            refuse_options(self.path, look_ahead=wanted or None)
        elif not 0 <= wanted < math.inf:
            raise ConfigError(f"`look_ahead` {wanted:g}: expected 0 seconds or more")
        elif wanted > seconds:
            raise too_far_ahead(wanted, _MAX_LOOK_AHEAD_FRAMES, inputs.main.frame_rate)

    def _check_smoothing(self, options: Options) -> None:
        """Refuse it for sequential models, except those that `keyframes` may save in place of a per-frame one."""
        if options.smoothing and self.facts.num_past_frames and not self.facts.changes_footage:
            raise ConfigError(
                f"smoothing: {self.kind} sees its own earlier frames as input, so it needs no temporal smoothing; leave it out"
            )

    def _write(self, inputs: Inputs, options: Options, destination: Destination) -> None:
        """Save a video together with its record."""
        refuse_options(self.path, annotations=destination.annotations)
        with ExitStack() as opened:
            sink = opened.enter_context(destination.sink)
            with reporting(sink.name, inputs.main.num_frames, destination.report) as update:
                frames = self.stream(inputs, options)
                count = write_frames(frames, sink, lay_out=destination.lay_out, report=update, listeners=[destination.on_frame])
            with durable.together():
                opened.close()
                destination.record(count, 0)

    def _details(self, inputs: Inputs, options: Options) -> Mapping[str, Any]:
        """Return what this kind of model adds to the JSON file beside a result."""
        seconds = self._look_ahead(inputs, options)
        return {} if seconds is None else {"look_ahead_seconds": seconds}

    def _panels(self, frame: Translated, generated: np.ndarray, size: Size) -> dict[str, np.ndarray]:
        """Return the pictures that this kind of model adds to an `Explanation` of what its network has `generated`."""
        return {}

    def picture(
        self, main: Frame, further: Mapping[str, Frame], *, style: StyleAssignment | None = None, seed: int = 0
    ) -> np.ndarray:
        """Translate maps in memory to an image, uint8 [H,W,3] at their size; inputs are those of `open`, one frame each.

        Raises:
            InputError: the maps do not match the model or each other.
        """
        session = self.session((main.pixels.shape[0], main.pixels.shape[1]), style=style, seed=seed)
        return session.step(main, **further)

    @property
    def is_sequential(self) -> bool:
        """Whether a frame depends on those before it."""
        return self.facts.num_past_frames > 0

    @property
    def _continues_frames(self) -> bool:
        """Whether a given first frame shapes those after it. A model that reads ahead draws a scene of its own."""
        return self.is_sequential and (self._parts is None or self._parts.translator.look_ahead_seconds is None)

    @property
    def has_noise(self) -> bool:
        """Whether its images depend on the seed."""
        if isinstance(self.backend, GraphBackend):
            return bool(self.backend.card.noise)
        return any(item.kind == "noise" for item in self.card.inputs)

    @property
    def num_style_channels(self) -> int:
        """Length of the vector that describes an object's style, for models with a feature encoder; 0 for others."""
        return self.facts.num_style_channels

    def object_features(self, frames: Tensor, condition: Condition) -> list[ObjectFeatures]:
        """The encoder's features of each object in a real image.

        Args:
            frames: float [1,1,3,H,W], -1..1.
            condition: its label map and, for models that read one, its instance map.

        Raises:
            ConfigError: the model has no feature encoder.
        """
        if not self.num_style_channels or condition.labels is None:
            raise ConfigError(f"{self.path}: this model has no feature encoder, so its objects have no styles")
        import torch

        with torch.inference_mode(), self.runtime.autocast():
            styles = self.translator.styles_of(self.runtime.place(frames), condition.map(self.runtime.place))
        arrays = {name: value[0, 0].cpu().numpy() for name, value in condition.tensors.items()}
        return object_features(styles[0, 0].float().cpu().numpy(), *regions(arrays, self.facts))

    def reference_features(self, picture: Frame, labels: Frame, instance: Frame | None = None) -> list[ObjectFeatures]:
        """`object_features` of an image and its maps, as read from files.

        Raises:
            InputError: the maps do not match the image or the model.
        """
        size = self.working_size((picture.pixels.shape[0], picture.pixels.shape[1]))
        builder = ConditionBuilder(self.condition.model_copy(update={"pictures": (), "edges": None}), self.table)
        arrays = builder.build(size, {"labels": labels} if instance is None else {"labels": labels, "instances": instance})
        padded = {name: conditions.pad_to_multiple(array, self.size_multiple) for name, array in arrays.items()}
        import torch

        frames = torch.from_numpy(image_array(picture.pixels, size, self.size_multiple))[None, None]
        return self.object_features(frames, builder.condition([padded]))

    def translate(self, video: Video | Inputs, *, options: Options | None = None, **opening: Any) -> Translation:
        """Translate a video; frames are generated when asked for. Keywords are those of `open` and of `Options`.

        Example:
            >>> vidgen.load("street").translate("labels.mkv", weather="rain", light="dusk").save("rain.mp4")  # doctest: +SKIP
        """
        given = {option: opening.pop(keyword) for keyword, option in OPTION_KEYWORDS.items() if keyword in opening}
        if isinstance(video, Inputs) and (late := [name for name, value in opening.items() if value is not None]):
            raise ConfigError(
                f"{video.main.name}: is open already, so it cannot take {', '.join(late)}", hint="pass that to open()"
            )
        inputs = video if isinstance(video, Inputs) else self.open(video, **opening)
        return Translation(self, inputs, replace(options or Options(), **given))

    def working_size(self, size: Size, work_size: WorkSize = "auto") -> Size:
        """(height, width) at which the network runs for an input of `size`, before padding to its multiple.

        Raises:
            InputError: it is too small.
        """
        if self.facts.only_size is not None:
            return self.facts.only_size
        if self.facts.max_size is not None and work_size == "auto":
            size, work_size = at_most(size, self.facts.max_size), "input"
        work_size = "input" if self.facts.changes_footage else work_size
        return working_size(size, self.trained_size, self.size_multiple, work_size, keeps_frames=self.facts.keeps_frames)

    def preview(self, frame: Frame, arrays: Arrays, size: Size, work: Size) -> np.ndarray:
        """The condition as an image, uint8 [H,W,3] at the result's size."""
        if "labels" in arrays and self.table is not None:
            return self.table.colorize(conditions.resize_labels(arrays["labels"][0, 0, : work[0], : work[1]], size))
        if self.condition.pictures or self.condition.lines is not None or self.condition.sketch is not None:
            upscale = self.facts.upscale
            return frame.pixels if upscale == 1 else frame.pixels.repeat(upscale, axis=0).repeat(upscale, axis=1)
        edges = pixels.quantize(arrays["frames"][0, 0, 0])
        return fit(np.repeat(edges[..., None], 3, axis=2), work, size)


def load(
    path: Path | str,
    *,
    device: str = "auto",
    precision: Precision = "auto",
    weights: Prefer = "auto",
    backend: BackendName = "torch",
    pretrained: Mapping[str, Path] | None = None,
) -> Model:
    """Load a trained model from a run folder, a checkpoint folder, a weights file or an exported graph.

    Example:
        >>> vidgen.load("runs/street").translate("labels.mkv").save("street.mp4")  # doctest: +SKIP

    Args:
        device: auto, cpu, cuda, cuda:N or mps.
        precision: auto, fp32 or bf16; auto uses bf16 if the CPU is fast at it.
        weights: of a checkpoint: the averaged ones, the last ones, or the averaged ones where there are any.
        backend: torch, openvino, onnxruntime, or auto: OpenVINO if it is installed and its frames match torch's.
        pretrained: see `Model.load`.

    Raises:
        CheckpointError: there are no usable weights.
        ConfigError: the device does not exist.
        MissingExtraError: the backend is not installed.
    """
    return Model.load(path, device=device, precision=precision, weights=weights, backend=backend, pretrained=pretrained)


class Translation:
    """A video to be generated: iterate over its frames, or save it."""

    _is_sheet: ClassVar[bool] = False
    """Whether each frame shows several pictures."""

    def __init__(self, model: Model, inputs: Inputs, options: Options) -> None:
        self.model = model
        self.inputs = inputs
        self.options = options

    def __iter__(self) -> Iterator[np.ndarray]:
        """uint8 [H,W,3] RGB."""
        model, lay_out = self._prepare(side_by_side=False)
        return (lay_out(frame) for frame in model.stream(self.inputs, self.options))

    def to_tensor(self, layout: str = "TCHW", value_range: ValueRange = UNIT_RANGE) -> Tensor:
        """Generate all frames, and return them as one float32 tensor: [T,3,H,W] in 0..1 by default."""
        return to_tensor(self, layout, value_range)

    def _prepare(self, *, side_by_side: bool) -> tuple[Model, LayOut]:
        """Return the model for one pass over the video, and how its frames are shown."""
        return self.model, lambda frame: np.hstack([frame.preview(), frame.pixels]) if side_by_side else frame.pixels

    def save(
        self,
        path: Path | str,
        *,
        side_by_side: bool = False,
        quality: Literal["draft", "good", "lossless"] = "good",
        overwrite: bool = False,
        report: Callable[[int], None] | None = None,
        claim: durable.Claim | None = None,
        annotations: Path | str | None = None,
        annotation_format: str | Sequence[str] = (),
        min_box_size: int | None = None,
        on_frame: Callable[[Translated], None] | None = None,
        keep: str | Sequence[str] = (),
        allow_loss: bool = False,
    ) -> dict[str, Any]:
        """Write the video, completely or not at all, and a JSON file beside it that says how it was made.

        A street that was interrupted goes on from its last finished part.

        Args:
            side_by_side: condition and result next to each other.
            report: called with the number of frames done.
            claim: the caller's claim of the output, its `sidecar_place` and the annotations.
            annotations: for a street, a folder for its frames with their labels, instances, depth, flow and `coco.json`.
            annotation_format: further formats within that folder: yolo, mot, cityscapes or coco (with polygons), as in "yolo,mot".
            min_box_size: the pixels that the longer side of a box must have in those; 10 by default.
            on_frame: called with each new frame, in the thread that writes it.
            keep: keep only some of the footage's depth, color and alpha, as in "depth,color"; by default all that the format holds.
                Models of paired video keep the first two anyway.
            allow_loss: accept a result that lacks something else of its source, such as closed captions.

        Returns:
            the content of the JSON file.

        Raises:
            OutputError: the output exists or cannot be written.
        """
        main = self.inputs.template
        formats = AnnotationOptions.parse(annotation_format, min_box_size, has_folder=annotations is not None)
        is_sheet = side_by_side or self._is_sheet
        request = Request(parse_keep(keep), allow_loss, quality)
        clip = TranslatedClip(self.model.facts, self.inputs, path, request, is_sheet=is_sheet)
        place = output_place(path, single=main.single)
        folder = None if annotations is None else durable.Output(Path(expanded(annotations)), "folder")
        places = [place, sidecar_place(path), *filter(None, [folder])]
        with nullcontext(claim) if claim else durable.claim(places, inputs=self.inputs.files, overwrite=overwrite) as held:
            started = time.monotonic()
            model, lay_out = self._prepare(side_by_side=side_by_side)
            sink = clip.result.open(single=main.single, claim=held)
            settings = [type(self).__name__, side_by_side, quality, folder is not None, bool(formats.formats), *clip.settings]
            details: dict[str, Any] = {}
            copied = 0.0

            def written(frame: Translated) -> None:
                nonlocal copied
                copied += frame.footage_share
                if on_frame is not None:
                    on_frame(frame)

            def record(count: int, num_resumed: int) -> None:
                details.update(self.describe(count - num_resumed, time.monotonic() - started, side_by_side))
                details.update({} if self.model.footage is None else {"footage_share": round(copied / max(1, count), 4)})
                details.update({"reference_frames": True} if self.model.facts.keeps_frames else {})
                details.update({"frames": count, "frames_resumed": num_resumed} if num_resumed else {})
                details.update({} if annotations is None else {"annotations": str(annotations)})
                durable.write_json(sidecar_path(path), details)

            destination = Destination(place, sink, clip.stored(lay_out), folder, formats, settings, report, written, record)
            model._write(clip.inputs, self.options, destination)
        return {"output": str(path), **details}

    def describe(self, num_frames: int, seconds: float, side_by_side: bool = False) -> dict[str, Any]:
        """What the JSON file beside a result says."""
        model, main = self.model, self.inputs.main
        return {
            "vidgen": vidgen.__version__,
            "model": str(model.path),
            "model_sha256": model.sha256,
            "kind": model.kind,
            "input": main.name,
            "frames": num_frames,
            "size": list(model.facts.result_size(main.size)),
            "working_size": list(model.working_size(main.size, self.options.work_size)),
            "fps": float(self.inputs.template.frame_rate),
            "first_frames_given": len(self.inputs.first_frames),
            **{name: frame.name for name, frame in self.inputs.whole_video.items()},
            "smoothing": self.options.smoothing,
            **({} if self.options.class_name is None else {"class": self.options.class_name}),
            **model._details(self.inputs, self.options),
            "footage": model.footage is not None and self.options.use_footage,
            "side_by_side": side_by_side,
            "runtime": model.backend.describe(),
            "backend": model.choice.to_dict(),
            "seconds": round(seconds, 3),
            "ms_per_frame": round(1000 * seconds / max(1, num_frames), 2),
            "frames_per_second": round(num_frames / max(seconds, 1e-9), 2),
            "real_time_factor": round(num_frames / max(seconds, 1e-9) / float(main.frame_rate), 3),
        }
