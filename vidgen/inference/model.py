"""A trained model in use: it translates videos of any length in memory that does not grow with them.

A model runs on torch, or as an exported graph. torch is only imported when needed, so that graphs start at once.
"""

from __future__ import annotations

import copy
import hashlib
import json
import logging
import time
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from contextlib import closing, nullcontext
from dataclasses import dataclass, fields, replace
from fractions import Fraction
from functools import cached_property, partial
from pathlib import Path
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, Literal

import numpy as np

import vidgen
from vidgen import durable
from vidgen.data.conditions import ConditionBuilder
from vidgen.data.sequences import check_partners
from vidgen.data.settings import ConditionSettings, FileInput, Size
from vidgen.errors import ConfigError, InputError
from vidgen.imaging import conditions, pixels
from vidgen.imaging.weather import NO_WEATHER, Weather
from vidgen.inference.backends.choice import BackendName, Choice
from vidgen.inference.backends.graphs import TITLES, GraphBackend
from vidgen.inference.facts import Facts
from vidgen.inference.inputs import Inputs, check_further, only_frame, open_input, read_first_frames
from vidgen.inference.loading import Prefer, TorchParts, load_parts
from vidgen.inference.plan_cache import PlanCache
from vidgen.inference.resuming import Checkpoints, write_street
from vidgen.inference.session import UNEDITED, Arrays, Backend, Session, WorkSize, fit, image_array, regions, working_size
from vidgen.inference.streaming import Translated, generate, reporting, write_frames
from vidgen.inference.street_stream import StreetStream
from vidgen.inference.streets import (
    DEPTH,
    INSTANCES,
    LOOK_AHEAD_SECONDS,
    MAX_LOOK_AHEAD_SECONDS,
    CanvasNetwork,
    StreetParts,
    StreetSession,
)
from vidgen.inference.styles import ObjectFeatures, StyleAssignment, object_features
from vidgen.media.depth import open_depth
from vidgen.media.frames import (
    FOLDER_FRAME_RATE,
    Frame,
    FrameSource,
    NegativeSource,
    output_place,
    sidecar_path,
    sidecar_place,
    sink_like,
)
from vidgen.media.label_recognition import LabelReader
from vidgen.media.labels import LabelTable
from vidgen.media.paths import expanded
from vidgen.scene.footage import Footage
from vidgen.streets.library import Library
from vidgen.streets.lighting.daylight import DAYLIGHTS
from vidgen.weights.checkpoints import shipped

if TYPE_CHECKING:
    from torch import Tensor

    from vidgen.runtime import Precision, Runtime
    from vidgen.translators.base import Translator
    from vidgen.types import Condition
    from vidgen.weights.model_file import ModelCard

log = logging.getLogger(__name__)

__all__ = ["Inputs", "Model", "Options", "Translated", "Translation", "load"]
Inputs.__module__ = Translated.__module__ = __name__  # their public home, for help() and for pickles


@dataclass(frozen=True)
class Options:
    """How a video is translated; see `Model.session`.

    Attributes:
        smoothing: 0..1, blend weight of the warped previous output, for image models; see `TemporalSmoother`.
        class_name: what the video shows, for models of several classes.
        inverted: whether sketches are light on dark.
        use_footage: whether to take texture from the real frames that the model keeps, if it keeps any.
        light: of a street: day, overcast, dusk or night; by default that of its photos.
        look_ahead_seconds: how far a street is planned ahead; 2 by default. With 0, the frames equal those of a session.
        weather: of a street: sun, rain, fog or snow, perhaps with a strength from 0 to 1, as in "fog:0.5".
        depth_encoding: of depth maps: m, cm, mm, km, kitti, carla-gray, carla-log or relative; by default it is recognized.
    """

    seed: int = 0
    table: LabelTable | None = None
    work_size: WorkSize = "auto"
    smoothing: float = 0.0
    style: StyleAssignment | None = None
    class_name: str | None = None
    inverted: bool = False
    use_footage: bool = True
    light: str | None = None
    look_ahead_seconds: float | None = None
    weather: str | None = None
    depth_encoding: str | None = None


STREET = "street"
"""The included model whose library and generator complete every street model."""

_OPTION_KEYWORDS = {
    **{field.name: field.name for field in fields(Options) if field.name != "inverted"},  # that one is a keyword of `Model.open`
    "look_ahead": "look_ahead_seconds",
    "steady": "smoothing",
    "look": "style",
}
"""The keywords of `Model.translate` that set an option; the last two are those of 0.1."""


class Model:
    """A trained translator, ready to use. Get one from `vidgen.load`.

    Attributes:
        facts: what a session needs to know about it.
        backend: what computes its steps.
        choice: which backend that is, and why.
        path: of the weights or the exported graph.
        sha256: of the weights file.
        footage: the real frames that it keeps at the size of its clip, or None.
        library: the photos that a street model keeps, or None.
    """

    def __init__(
        self,
        facts: Facts,
        backend: Backend,
        chosen: Choice,
        path: Path,
        sha256: str,
        parts: TorchParts | None = None,
        footage: Footage | None = None,
        library: Library | None = None,
    ) -> None:
        self.facts = facts
        self.library = library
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
        """Load from a run folder, a checkpoint folder, a weights file, or an exported graph.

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
        return cls(*load_parts(Path(path), device, precision, weights, backend, threads, num_frames, pretrained, compiled))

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
        """`model` and `data.condition` of the configuration it was trained with, as in 0.1."""
        return SimpleNamespace(model=self.card.model, data=SimpleNamespace(condition=self.condition))

    @property
    def runtime(self) -> Runtime:
        """Device and precision of torch.

        Raises:
            ConfigError: see `translator`.
        """
        return self._torch.runtime

    @property
    def _torch(self) -> TorchParts:
        if self._parts is None:
            raise ConfigError(
                f"{self.path}: runs on {TITLES[self.choice.backend]}, and this needs torch", hint="load it with the backend torch"
            )
        return self._parts

    @property
    def inputs(self) -> tuple[FileInput, ...]:
        """The inputs that the model reads from files, the main one first."""
        return self.condition.file_inputs

    def open(
        self,
        where: str | Path | np.ndarray | Sequence[np.ndarray],
        *,
        instances: str | Path | np.ndarray | Sequence[np.ndarray] | None = None,
        further: Mapping[str, str | Path | np.ndarray | Sequence[np.ndarray]] | None = None,
        first_frames: str | Path | Model | None = None,
        start: str | None = None,
        end: str | None = None,
        frame_rate: Fraction | None = None,
        inverted: bool = False,
        unedited: str | Path | np.ndarray | Sequence[np.ndarray] | None = None,
        depth: str | Path | np.ndarray | Sequence[np.ndarray] | None = None,
        keep_plans: bool = False,
    ) -> Inputs:
        """Open the inputs of a video.

        Args:
            where: a video, folder, pattern or image of the model's main input; or its frames: arrays [H,W] of labels, or [H,W,3].
            instances: the same for instance maps, if the model reads them; by default, each connected area of a class is an object.
                A street model takes them to tell touching objects apart.
            further: the same for all other inputs, by name; see `inputs`. Of those for the whole video, such as a style image,
                the first frame is used.
            inverted: invert the main input, an image whose lines are light on dark.
            first_frames: an image or video to continue, or an image model that makes the first frame.
            frame_rate: for folders of frames, which have none; 25 by default.
            unedited: the label maps that the input was edited from. A model that keeps its clip tells from them which frame each
                map shows, however much was changed.
            depth: for a street model, a simulator's depth maps, which replace its estimate.
            keep_plans: plan a street only once, however often these inputs are translated.

        Raises:
            InputError: something is missing, unreadable, or of another length.
        """
        first, *others = self.inputs or (FileInput("pictures", "picture", None),)
        rate = frame_rate or FOLDER_FRAME_RATE
        main: FrameSource = open_input(where, first, self.table, start=start, end=end, frame_rate=rate)
        named = {**(further or {}), **({} if instances is None else {"instances": instances})}
        if self.library is not None and INSTANCES in named:
            others.append(FileInput(INSTANCES, "instances", None))
        check_further((first, *others) if self.inputs else (), main.name, named)
        if inverted:
            if first.reading != "pictures":
                raise InputError(f"{main.name}: is read as {first.description}, which cannot be inverted")
            main = NegativeSource(main)
        opened = {
            item.name: open_input(named[item.name], item, start=start, end=end)
            for item in others
            if item.per_frame and item.name in named
        }
        if unedited is not None:
            if first.kind != "labels":
                raise InputError(f"`unedited`: is for label maps, but this model reads {first.description}")
            opened[UNEDITED] = open_input(unedited, first, self.table, start=start, end=end, frame_rate=rate)
        if depth is not None:
            self._require_street(DEPTH)
            opened[DEPTH] = maps = open_depth(depth, start=start, end=end, frame_rate=main.frame_rate)
            if maps.count() != main.count():
                raise InputError(f"{maps.name}: has {maps.count()} depth maps, but {main.name} has {main.count()} frames")
        check_partners([main, *opened.values()])
        whole = {item.name: only_frame(named[item.name]) for item in others if not item.per_frame}
        inputs = Inputs(main, opened, whole_video=whole, plans=PlanCache() if keep_plans and self.library is not None else None)
        if first_frames is None:
            return inputs
        if isinstance(first_frames, Model):
            return replace(inputs, first_frames=(next(first_frames.stream(inputs)).pixels,))
        return replace(inputs, first_frames=read_first_frames(first_frames, main.size, max(1, self.facts.num_past_frames)))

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
        light: str | None = None,
        weather: str | None = None,
        depth_encoding: str | None = None,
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
            light: of a street: day, overcast, dusk or night; by default that of its photos.
            weather: of a street: sun, rain, fog or snow, perhaps with a strength from 0 to 1, as in "fog:0.5".
            depth_encoding: of depth maps: m, cm, mm, km, kitti, carla-gray, carla-log or relative; by default it is recognized.

        Raises:
            ConfigError: an option does not apply to the model.
            InputError: the size is too small for the model, or it does not know the class.
        """
        if self.condition.canvas is not None and self.library is None:
            raise ConfigError(
                f"{self.path}: a graph lacks the photos that streets are made of", hint="use the model it was exported from"
            )
        if self.library is not None and not use_footage:
            raise ConfigError(f"{self.path}: a street model cannot do without its footage, since its canvas is made of it")
        for name, value in {"light": light, "weather": weather, "depth_encoding": depth_encoding}.items():
            if value is not None:
                self._require_street(name)
        if light is not None and light not in DAYLIGHTS:
            raise ConfigError(f"`light` {light}: expected one of {', '.join(DAYLIGHTS)}")
        new_session: Callable[..., Session] = Session
        if self.library is not None:
            daylight = None if light is None else DAYLIGHTS[light]
            parsed = None if weather in (None, NO_WEATHER) else Weather.parse(str(weather))
            new_session = partial(StreetSession, self._street, daylight=daylight, weather=parsed, depth_encoding=depth_encoding)
        return new_session(
            self,
            self.backend,
            size,
            seed=seed,
            table=table if self.table is None or isinstance(table, LabelReader) else LabelReader(self.table, table),
            work_size=work_size,
            style=style,
            class_name=class_name,
            inverted=inverted,
            footage=self.footage if use_footage else None,
        )

    def _require_street(self, option: str) -> None:
        if self.library is None:
            raise ConfigError(f"`{option}`: is for street models, and {self.path} is none")

    def with_library(self, library: Library) -> Model:
        """This street model with other photos; see `vidgen.street_like`."""
        return self._copy_with(library=library)

    def with_backend(self, backend: Backend) -> Model:
        """This model with another way to compute its steps."""
        return self._copy_with(backend=backend)

    def _copy_with(self, **attributes: Any) -> Model:
        other = copy.copy(self)
        vars(other).update(attributes)
        vars(other).pop("_street", None)
        return other

    @cached_property
    def _street(self) -> StreetParts:
        """The included model supplies what its photos lack, and a sequential generator if it has none."""
        assert self.library is not None
        own = CanvasNetwork(self.facts, self.backend)
        path = shipped()[STREET]
        if self.library.where == str(path):
            return StreetParts(self.library, own)
        included = Model.load(path, device=str(self._parts.runtime.device) if self._parts else "cpu", precision=self._precision)
        assert included.library is not None
        if self.facts.num_past_frames:
            is_trusted = self.condition.canvas is not None and self.condition.canvas.has_own_photos
            return StreetParts(self.library.backed_by(included.library, is_trusted=is_trusted), own)
        library = self.library.backed_by(included.library, is_trusted=True)
        return StreetParts(library, CanvasNetwork(included.facts, included.backend), retoucher=own)

    @property
    def _precision(self) -> Precision:
        return "bf16" if self.choice.precision == "bf16" else "fp32"

    def stream(self, inputs: Inputs, options: Options | None = None) -> Generator[Translated, None, None]:
        """Generate the frames one after the other; inputs are read ahead in another thread.

        Raises:
            InputError: a frame cannot be read, or the model's condition is incomplete.
            ConfigError: smoothing for a model that sees its own past.
        """
        options = options or Options()
        if self.library is None:
            yield from generate(self._session_for(inputs, options), inputs, self.preview, options.smoothing)
            return
        with closing(self._street_stream(inputs, options)) as street:
            for length in street.part_lengths():
                yield from street.part(length)

    def _session_for(self, inputs: Inputs, options: Options) -> Session:
        if options.smoothing and self.facts.num_past_frames:
            raise ConfigError(f"smoothing: {self.kind} sees its own earlier frames and needs no blending; leave it out")
        if options.look_ahead_seconds:
            self._require_street("look_ahead")
        chosen = {name: value for name, value in vars(options).items() if name not in ("smoothing", "look_ahead_seconds")}
        if self.table is not None:
            chosen["table"] = reader = LabelReader(self.table, options.table)
            reader.inspect(inputs.main)
        return self.session(inputs.main.size, **chosen)

    def _street_stream(self, inputs: Inputs, options: Options) -> StreetStream:
        look_ahead = round(self._look_ahead_seconds(options) * inputs.main.frame_rate)
        session = self._session_for(inputs, options)
        assert isinstance(session, StreetSession)
        if DEPTH in inputs.further:
            session.inspect_depth(inputs)
        elif options.depth_encoding is not None:
            raise ConfigError(f"`depth_encoding` {options.depth_encoding}: there is no `depth`")
        table = None if options.table is None else json.dumps(options.table.to_dict())
        plan_key = session.library, session.work_size, look_ahead, table, options.depth_encoding
        return StreetStream(session, inputs, self.preview, look_ahead, plan_key, options.smoothing)

    def _look_ahead_seconds(self, options: Options) -> float:
        seconds = options.look_ahead_seconds
        if seconds is not None and not 0 <= seconds <= MAX_LOOK_AHEAD_SECONDS:
            raise ConfigError(f"`look_ahead` {seconds:g}: expected 0 to {MAX_LOOK_AHEAD_SECONDS:g} seconds")
        return LOOK_AHEAD_SECONDS if seconds is None else seconds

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
    def has_noise(self) -> bool:
        """Whether its images depend on the seed."""
        if self.library is not None:
            return True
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

    def translate(
        self, video: str | Path | np.ndarray | Sequence[np.ndarray] | Inputs, *, options: Options | None = None, **opening: Any
    ) -> Translation:
        """Translate a video; frames are generated when asked for. Keywords are those of `open` and of `Options`.

        Example:
            >>> vidgen.load("street").translate("labels.mkv", weather="rain", light="dusk").save("rain.mp4")  # doctest: +SKIP
        """
        given = {option: opening.pop(keyword) for keyword, option in _OPTION_KEYWORDS.items() if keyword in opening}
        if isinstance(video, Inputs) and opening:
            log.warning("%s: is open already, so these keywords have no effect: %s", video.main.name, ", ".join(opening))
        inputs = video if isinstance(video, Inputs) else self.open(video, **opening)
        return Translation(self, inputs, replace(options or Options(), **given))

    def working_size(self, size: Size, work_size: WorkSize = "auto") -> Size:
        """(height, width) at which the network runs for an input of `size`, before padding to its multiple.

        Raises:
            InputError: it is too small.
        """
        return working_size(size, self.trained_size, self.size_multiple, work_size, keeps_frames=self.facts.keeps_frames)

    def preview(self, frame: Frame, arrays: Arrays, size: Size, work: Size) -> np.ndarray:
        """The condition as an image, uint8 [H,W,3] at the input's size."""
        if "labels" in arrays and self.table is not None:
            return self.table.colorize(conditions.resize_labels(arrays["labels"][0, 0, : work[0], : work[1]], size))
        if self.condition.pictures or self.condition.lines is not None or self.condition.sketch is not None:
            return frame.pixels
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

    def __init__(self, model: Model, inputs: Inputs, options: Options) -> None:
        self.model = model
        self.inputs = inputs
        self.options = options

    def __iter__(self) -> Iterator[np.ndarray]:
        """uint8 [H,W,3] RGB."""
        return (frame.pixels for frame in self._frames())

    def _frames(self) -> Generator[Translated, None, None]:
        return self.model.stream(self.inputs, self.options)

    @property
    def _is_street(self) -> bool:
        return self.model.library is not None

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
        on_frame: Callable[[Translated], None] | None = None,
    ) -> dict[str, Any]:
        """Write the video, completely or not at all, and a JSON file beside it that says how it was made.

        A street that was interrupted goes on from its last finished part.

        Args:
            side_by_side: condition and result next to each other.
            report: called with the number of frames done.
            claim: the caller's claim of the output, its `sidecar_place` and the annotations.
            annotations: for a street, a folder for its frames with their labels, instances, depth, flow and `coco.json`.
            on_frame: called with each new frame, in the thread that writes it.

        Returns:
            the content of the JSON file.

        Raises:
            OutputError: the output exists or cannot be written.
        """
        main = self.inputs.main
        if annotations is not None and not self._is_street:
            raise ConfigError(f"`annotations`: is for street models, and {self.model.path} is none")
        place = output_place(path, single=main.single)
        folder = None if annotations is None else durable.Output(Path(expanded(annotations)), "folder")
        places = [place, sidecar_place(path), *filter(None, [folder])]
        with nullcontext(claim) if claim else durable.claim(places, inputs=self.inputs.files, overwrite=overwrite) as held:
            started, num_resumed = time.monotonic(), 0
            output = sink_like(main, path, audio=main.audio, quality=quality, single=main.single, claim=held)
            if self._is_street:
                settings = [*self._street_settings(), side_by_side, quality, folder is not None]
                with (
                    closing(self.model._street_stream(self.inputs, self.options)) as stream,
                    Checkpoints(place, stream, settings) as checkpoints,
                ):
                    write_street(stream, checkpoints, output, folder, side_by_side=side_by_side, report=report, on_frame=on_frame)
                count, num_resumed = stream.num_done, checkpoints.num_resumed
            else:
                with output as sink, reporting(sink.name, main.num_frames, report) as update:
                    count = write_frames(self._frames(), sink, side_by_side=side_by_side, report=update, listeners=[on_frame])
            details = self.describe(count - num_resumed, time.monotonic() - started, side_by_side)
            details |= {"frames": count, "frames_resumed": num_resumed} if num_resumed else {}
            details |= {} if annotations is None else {"annotations": str(annotations)}
            durable.write_json(sidecar_path(path), details)
        return {"output": str(path), **details}

    def _street_settings(self) -> list[Any]:
        """List what a street's frames and its saved state depend on, besides the inputs."""
        model, table = self.model, self.options.table
        assert model.library is not None
        engine = model.choice.backend, model.choice.precision, model._parts and str(model.runtime.device)
        options = {**vars(self.options), "style": None, "table": None if table is None else table.to_dict()}
        return [vidgen.__version__, model.sha256, hashlib.sha256(model.library.content).hexdigest(), engine, options]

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
            "size": list(main.size),
            "working_size": list(model.working_size(main.size, self.options.work_size)),
            "fps": float(main.frame_rate),
            "first_frames_given": len(self.inputs.first_frames),
            **{name: frame.name for name, frame in self.inputs.whole_video.items()},
            "smoothing": self.options.smoothing,
            **({} if self.options.class_name is None else {"class": self.options.class_name}),
            **({} if model.library is None or model.library.where == str(model.path) else {"like": model.library.where}),
            **({} if self.options.light is None else {"light": self.options.light}),
            **({} if self.options.weather is None else {"weather": self.options.weather}),
            **({DEPTH: self.inputs.further[DEPTH].name} if DEPTH in self.inputs.further else {}),
            **({} if model.library is None else {"seed": int(self.options.seed)}),
            **({} if model.library is None else {"look_ahead_seconds": model._look_ahead_seconds(self.options)}),
            "footage": model.footage is not None and self.options.use_footage,
            "side_by_side": side_by_side,
            "runtime": model.backend.describe(),
            "backend": model.choice.to_dict(),
            "seconds": round(seconds, 3),
            "ms_per_frame": round(1000 * seconds / max(1, num_frames), 2),
            "frames_per_second": round(num_frames / max(seconds, 1e-9), 2),
            "real_time_factor": round(num_frames / max(seconds, 1e-9) / float(main.frame_rate), 3),
        }
