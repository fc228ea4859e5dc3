"""Commands as values: options with validation and help, input and output files, and the work itself.

The command line, lists of clips, the ledger of a batch, forms (through the JSON schema) and the Python API are derived from these
classes. Every option is a field: `label_encoding` is `--label-encoding` on the command line and `label_encoding` in files. Reserved
names have a trailing underscore, which is hidden elsewhere: `class_` is `--class`.
"""

import inspect
import logging
import os
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated, Any, ClassVar, Literal, NamedTuple, Self, get_args

import pydantic
from pydantic.fields import FieldInfo

from vidgen.errors import ConfigError
from vidgen.system import durable, file_types
from vidgen.system.config import Settings, parse_duration
from vidgen.system.keeping import parse_keep

log = logging.getLogger(__name__)

Unused = Iterable[tuple[str, Sequence[str]]]
"""Conditions that end the sentence "X has no effect", each with its options."""
Result = Any
"""JSON values, or an object that `Task.to_json` converts."""


@dataclass(frozen=True)
class Option:
    """Properties of an option beyond its name and type, such as its meaning for several clips.

    Attributes:
        metavar: placeholder for its value in the help.
        also: a short form, such as -o.
        several: meaning for several clips. `same`: applies to all, but a list of clips can override it. `all`: always applies to
            all. `each`: a companion of a clip, or a folder with one for each. A suffix such as `.mkv`, or `./` for a folder: an
            additional output, or a folder with one for each. `never`: not allowed.
        decides: whether it can affect results. Changing other options does not restart a batch.
        reads: False for a path that is no input, such as a further output; see `Task.input_options`.
        contents: if it names a folder, globs of the files in it that are read besides clips.
    """

    metavar: str | None = None
    also: str | None = None
    several: str = "same"
    decides: bool = True
    reads: bool = True
    contents: tuple[str, ...] = ()


@dataclass(frozen=True)
class Argument(Option):
    """An input that is typed without an option's name.

    Attributes:
        is_one: whether it is one word of the line, though the field holds several.
    """

    is_one: bool = False


class Item(NamedTuple):
    """An input of a batch, the options that it alone has, and the path of its result within the output folder."""

    where: str
    options: Mapping[str, Any]
    output: str


_PLAIN = Option()
_CUT = re.compile(r"\[[^\[\]]*\]$")
_FILE_PLACEHOLDER = re.compile(r"\b(FILES?|INPUT|IMAGE|PICTURE|NET)\b")


class Task(Settings):
    """Base class of commands; the docstring is the command's help.

    Attributes:
        examples: complete command lines.
        heading: help heading for the options of a section; None lists them with the command's options.
    """

    model_config = pydantic.ConfigDict(alias_generator=lambda name: name.removesuffix("_"), populate_by_name=True)
    examples: ClassVar[str] = ""
    heading: ClassVar[str | None] = None

    def __init__(self, **options: Any) -> None:
        """Check the options.

        Raises:
            ConfigError: an option is unknown, missing or invalid.
        """
        try:
            super().__init__(**options)
        except pydantic.ValidationError as error:
            raise _refusal(error, type(self)) from None

    @classmethod
    def options(cls) -> dict[str, FieldInfo]:
        """All fields by name: those of the command, then those of its sections."""
        names = [name for owner in cls.__mro__ for name in inspect.get_annotations(owner) if name in cls.model_fields]
        return {name: cls.model_fields[name] for name in dict.fromkeys(names)}

    @classmethod
    def option(cls, name: str) -> Option:
        """The properties of an option."""
        return next((item for item in cls.model_fields[name].metadata if isinstance(item, Option)), _PLAIN)

    @classmethod
    def input_options(cls) -> list[str]:
        """List the options that may name something to read, which no output may then replace.

        These are all paths, and texts with a placeholder such as FILE, unless they are outputs: `out`, one with a suffix as its
        `several`, or one with `reads=False`.
        """
        names = []
        for name, field in cls.model_fields.items():
            option = cls.option(name)
            is_output = name == "out" or option.several.startswith(".") or not option.reads
            if not is_output and (_holds_path(field.rebuild_annotation()) or _FILE_PLACEHOLDER.search(option.metavar or "")):
                names.append(name)
        return names

    def changed(self, **options: Any) -> Self:
        """A copy with some options changed and validated."""
        return type(self)(**{**{name.removesuffix("_"): value for name, value in self}, **options})

    def stored(self) -> dict[str, Any]:
        """All options with non-default values, as JSON values that recreate the task."""
        values = {name: getattr(self, name) for name in type(self).model_fields}
        return {name.removesuffix("_"): _plain(value) for name, value in values.items() if value != self._default(name)}

    @classmethod
    def _default(cls, name: str) -> Any:
        return cls.model_fields[name].get_default(call_default_factory=True)

    @property
    def is_gate(self) -> bool:
        """Whether its exit code vouches for its inputs, as with `fail_if`. It must then leave none of them out."""
        return any(value for name, value in self if name.startswith("fail_"))

    def warn_of_unused(self) -> None:
        """Name each option that was set, but is `unused`."""
        for name, condition in {name: condition for condition, names in self.unused() for name in names}.items():
            if getattr(self, name) != self._default(name):
                log.warning("`%s` has no effect %s", name.removesuffix("_"), condition)

    # Methods to override.

    def check(self) -> None:
        """Check the options before any work."""

    def unused(self) -> Unused:
        """The options that do nothing for this input or method. They are no error, since a batch may need them for other inputs."""
        return ()

    def for_terminal(self) -> Self:
        """The task to run if only its text is shown, on a terminal; it may leave out what that text does not need."""
        return self

    def places(self) -> Sequence[durable.Output]:
        """Outputs, starting with the result; claimed while the task runs."""
        return ()

    def reads(self) -> Iterable[Path]:
        """Further files that outputs must not overwrite; those that `input_options` name are protected anyway."""
        return ()

    def begin(self) -> Callable[[Self, durable.Claim], Result]:
        """Load everything required and return a function that runs such a task; it is called for each clip."""
        return type(self).run

    def run(self, claim: durable.Claim) -> Result:
        """Run the task. `claim` covers `places`."""
        raise NotImplementedError

    def to_json(self, result: Result) -> Any:
        """The result as JSON; None for no output."""
        return result

    def to_text(self, result: Result) -> str | None:
        """The result as text; None for one line per value."""
        return None

    def enforce(self, result: Result) -> None:
        """Fail if the result, which was already shown, is not good enough."""


def unused_rate(*sources: str) -> Unused:
    """The option `fps` of folders of frames, if all sources are videos."""
    if all(Path(_CUT.sub("", source)).suffix.lower() in file_types.VIDEOS for source in sources):
        yield "on a video, which has its own frame rate", ("fps",)


def _holds_path(annotation: Any) -> bool:
    """Tell whether a type is or contains `Path` or `Source`."""
    return annotation is Path or annotation is _PATH_AS_TEXT or any(map(_holds_path, get_args(annotation)))


def _plain(value: Any) -> Any:
    if isinstance(value, os.PathLike):
        return os.fspath(value)
    return [_plain(item) for item in value] if isinstance(value, tuple) else value


def _refusal(error: pydantic.ValidationError, kind: type[Task]) -> ConfigError:
    """The first error, with the option's name."""
    item = error.errors(include_url=False)[0]
    name, found = str(item["loc"][0]).removesuffix("_"), item["input"]
    if item["type"] == "missing":
        return ConfigError(f"`{name}` is missing")
    if item["type"] == "extra_forbidden":
        known = ", ".join(option.removesuffix("_") for option in kind.options())
        return ConfigError(f"{kind.__name__} has no option {name}; known are {known}")
    return ConfigError(f"`{name}` {found}: {item['msg'].removeprefix('Value error, ')}")


# --- values ---------------------------------------------------------------------------------------------------------------


def _as_text(value: Any) -> str:
    if not isinstance(value, str | os.PathLike):
        raise ValueError("expected a path")
    return os.fspath(value)


def _named_path(entry: str) -> str:
    if not entry.partition("=")[2]:
        raise ValueError("expected NAME=PATH, such as instances=objects.png")
    return entry


def _seconds(value: Any) -> Any:
    return parse_duration(value) if isinstance(value, str) else value


_PATH_AS_TEXT = pydantic.PlainValidator(_as_text, json_schema_input_type=str)
Source = Annotated[str, _PATH_AS_TEXT]
"""A clip, an image, or a folder, glob or list of them, with an optional cut such as [10:90]; may contain non-Unicode bytes."""
Clips = Annotated[tuple[Source, ...], pydantic.BeforeValidator(lambda value: (value,) if isinstance(value, str | Path) else value)]
"""One or several."""
NamedPath = Annotated[str, pydantic.AfterValidator(_named_path)]
"""NAME=PATH."""
Duration = Annotated[float, pydantic.BeforeValidator(_seconds, json_schema_input_type=float | str), pydantic.Field(gt=0)]
"""Seconds; as text, written like 90s, 5m or 1h30m."""
Count = Annotated[int, pydantic.Field(ge=1)]
Share = Annotated[float, pydantic.Field(ge=0, le=1)]
Quality = Literal["draft", "good", "lossless"]

ENCODINGS = "auto|ids|NAME|palette:NAME|FILE"

# --- common options --------------------------------------------------------------------------------------------------------


def _meaning(text: str) -> Any:
    return pydantic.Field(description=text)


Overwrite = Annotated[bool, Option(also="-y", several="all", decides=False), _meaning("Overwrite existing output.")]
WithFrames = Annotated[bool, _meaning("Store real frames of the training in the file. Anyone who has it can see them.")]
Seed = Annotated[int, pydantic.Field(ge=0), pydantic.AfterValidator(lambda seed: seed % 2**64), _meaning("Random seed.")]
"""Larger ones wrap around, since torch takes 64 bits."""
Sets = Annotated[tuple[str, ...], Option("KEY=VALUE"), _meaning("Override values of the configuration; repeatable.")]
Device = Annotated[str, Option("auto|cpu|cuda[:N]|mps", several="all", decides=False), _meaning("Compute device.")]
Threads = Annotated[Count | None, Option(several="all", decides=False), _meaning("Number of CPU threads.")]
VideoQuality = Annotated[Quality, _meaning("Video encoding quality.")]
Keep = Annotated[
    tuple[str, ...],
    pydantic.BeforeValidator(lambda given: parse_keep(given) if isinstance(given, str | list | tuple) else given),
    Option("depth|color|alpha"),
    _meaning("Keep only this of the footage, or several, such as depth,color.  [default: all]"),
]
ImageRate = Annotated[
    Annotated[float, pydantic.Field(ge=0.1, le=1000)] | None, _meaning("Frame rate of folders of frames.  [default: 25]")
]
WorkSize = Annotated[Literal["auto", "input"], _meaning("Resolution the network runs at: training height (auto) or input size.")]
Backend = Annotated[
    Literal["auto", "torch", "openvino", "onnxruntime"],
    Option(several="all", decides=False),
    _meaning("Inference engine; auto uses OpenVINO if it is installed, faster, and matches PyTorch on this machine."),
]
Checkpoint = Annotated[
    Literal["auto", "ema", "last", "best"],
    pydantic.BeforeValidator(lambda name: "ema" if name == "average" else name),
    Option(several="all"),
    _meaning("Which weights of a run to load: EMA, last, best on held-out frames, or EMA if present (auto)."),
]
MetricNetworks = Annotated[
    tuple[str, ...],
    Option("NAME=FILE", several="all"),
    _meaning("Pretrained network that a metric needs; repeatable. TorchScript files can execute code."),
]
PageMegabytes = Annotated[float, pydantic.Field(gt=0), _meaning("Approximate maximum file size.")]
Open = Annotated[bool, Option(several="all", decides=False), _meaning("Open the result when finished.")]
FolderRate = Annotated[Annotated[float, pydantic.Field(ge=0.1, le=1000)] | None, _meaning("Frame rate of folders of images.")]
AllowTrim = Annotated[bool, _meaning("If lengths differ, use the common part.")]
AllowTruncated = Annotated[bool, _meaning("Accept a truncated or damaged video: use the frames that can be read.")]


class Compute(Task):
    """Compute options."""

    device: Device = "auto"
    precision: Annotated[Literal["auto", "fp32", "bf16"] | None, Option(several="all")] = None
    """Precision; auto uses bf16 if it is fast."""
    threads: Threads = None


class Cut(Task):
    """The part of a clip to use."""

    start: Annotated[str | None, Option("TIME")] = None
    """Start time in seconds, or in frames such as 45f."""
    end: Annotated[str | None, Option("TIME")] = None
    """End time (exclusive)."""


class Conditioning(Task):
    """Additional inputs of a model."""

    instances: Annotated[Source | None, Option("INPUT", several="each")] = None
    """Instance maps: a video or folder of object ids."""
    input: Annotated[tuple[NamedPath, ...], Option("NAME=INPUT", several="each")] = ()
    """Any other input of the model, by name; repeatable."""


class Styles(Task):
    """Styles of objects, for models with a feature encoder."""

    styles: Annotated[Path | None, Option(several="all")] = None
    """Styles file written by 'vidgen styles'.  [default: the one next to the model]"""
    style: Annotated[tuple[str, ...], Option("PICTURE|CLASS=STYLE", several="all")] = ()
    """Style image, for models with this input, or the style for all objects of a class; repeatable."""
    reference: Annotated[tuple[str, str, str] | None, Option("IMAGE LABELS INSTANCES", several="all")] = None
    """Take the styles from the objects of this image."""


class Workers(Task):
    """Workers for several clips."""

    heading: ClassVar[str | None] = "Several inputs"

    engine: Annotated[Literal["local", "ray"], Option(several="all", decides=False)] = "local"
    """Run several inputs in local processes or on a Ray cluster."""
    workers: Annotated[Count | None, Option(several="all", decides=False)] = None
    """Number of processes for several inputs.  [default: 1; on Ray, as many as fit]"""
    address: Annotated[str | None, Option("ADDRESS", several="all", decides=False)] = None
    """Address of the Ray cluster, such as auto. [default: start one on this machine]"""
    gpus_per_worker: Annotated[Annotated[float, pydantic.Field(ge=0)] | None, Option(several="all", decides=False)] = None
    """GPUs per Ray worker, such as 0.5."""


class Batch(Workers):
    """Selection of several clips."""

    heading: ClassVar[str | None] = "Several inputs"

    inputs: Annotated[Path | None, Option("LIST", several="all", decides=False)] = None
    """Read the inputs from a list: JSON Lines, a table, or a path on each line."""
    shard: Annotated[str | None, Option("K/N|auto", several="all", decides=False)] = None
    """Process only part K of N of the inputs; auto reads the SLURM array variables."""
    skip_existing: Annotated[bool, Option(several="all", decides=False)] = False
    """Skip inputs whose output exists."""


class ClipTask(Batch):
    """A command for one or several clips.

    `places`, `reads` and `run` handle one clip: `clips` then has one entry, and `out` is its result. `app.jobs.driver` creates
    such a task for each clip and provides batches, workers and clusters.
    """

    clips: Annotated[Clips, Argument("[CLIP]...", several="all", decides=False)] = ()
    """Input clips."""
    out: Annotated[Source | None, Option("PATH", "-o", several="all", decides=False)] = None
    """Result; for several clips, a folder with the same structure."""
    overwrite: Overwrite = False

    @property
    def clip(self) -> str:
        """The single clip."""
        return self.clips[0]

    @property
    def output(self) -> str:
        """The output path, which is known once work starts."""
        assert self.out is not None
        return self.out

    def placed(self) -> Self:
        """The same with a place for the result of one clip, where `out` does not say it."""
        raise ConfigError("`out` is missing")

    @property
    def fills_folder(self) -> bool | None:
        """Whether `out` is a folder with a result for each clip; None if this requires several clips."""
        return None

    def for_inputs(self) -> Self:
        """Return the same task with the options that its inputs imply."""
        return self

    def items(self) -> Iterable[Item] | None:
        """List the work of a task that lays out its batch by itself; None if each clip gets a result."""
        return None

    def replaces_copies(self) -> bool:
        """Whether an output that is a mere copy of the clip counts as missing, even with `skip_existing`."""
        return False

    def check_skipped(self, tasks: Iterable[Any]) -> None:
        """Refuse to keep the existing outputs of some tasks, which `skip_existing` passes over, if they would spoil the whole."""
        if self.is_gate and (first := next(iter(tasks), None)) is not None:
            raise ConfigError(
                f"`skip_existing`: {first.out} exists, so its clip would pass unchecked", hint="use `overwrite` instead"
            )

    def clips_at(self, where: str) -> list[Path] | None:
        """List the clips that an input names, if the task reads other files than footage."""
        return None

    def reads_label_maps(self) -> bool:
        """Whether a folder of clips stands for the label maps that lie beside them."""
        return False

    def check(self) -> None:
        """Check that there is an input."""
        if not self.clips and self.inputs is None:
            raise ConfigError("no input given", hint="add a clip or a list of clips")

    def suffix(self, *, picture: bool) -> str:
        """The suffix of results for several clips or images."""
        return ".png" if picture else ".mp4"

    def fitting_suffix(self, clip: str) -> str | None:
        """The suffix for one of several clips that holds more than the usual format can, or / for a folder; otherwise None."""
        return None

    def several(self, name: str) -> str:
        """The meaning of an option for several clips; see `Option.several`."""
        return self.option(name).several

    def belongings(self) -> list[str]:
        """The options for companions of a clip."""
        return [name for name in type(self).model_fields if getattr(self, name) not in (None, ()) and self.several(name) == "each"]

    def further_outputs(self) -> dict[str, str]:
        """Map the options that name further outputs to their suffixes; see `Option.several`."""
        return {name: self.several(name) for name in self.options() if self.several(name).startswith(".") and getattr(self, name)}

    def decisive(self) -> dict[str, Any]:
        """All options that affect the results of a batch, with hashes instead of file names."""
        result = {}
        for word, value in self.stored().items():
            name = word if word in type(self).model_fields else f"{word}_"
            if self.option(name).decides and self.several(name) != "each":
                file = getattr(self, name)
                result[word] = durable.fingerprint(file).sha256 if isinstance(file, Path) and file.is_file() else value
        return result

    def variants(self) -> Sequence[tuple[str, Mapping[str, Any]]]:
        """The results of a clip: the addition to the output name, and the options, of each."""
        return [("", {})]

    def finish(self, tasks: Iterable[Self]) -> None:
        """Final work after all clips were processed."""


_WORDS = re.compile("[A-Z][a-z0-9]*")


def command_of(kind: type[Task]) -> str:
    """The command name of a task: `edit-labels` of the class EditLabels."""
    return "-".join(_WORDS.findall(kind.__name__)).lower()
