"""The clips of a batch: their inputs, and where their results go."""

import difflib
import filecmp
import gc
import hashlib
import os
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from vidgen.app.jobs import lists
from vidgen.errors import ConfigError, InputError, OutputError
from vidgen.media import decoding, images, paths
from vidgen.media.frames import OUTPUT_SUFFIXES

MAX_CLIPS = 1_000_000
"""Maximum size of one batch; longer lists must be split."""


_FRAME_SUFFIXES = (*images.SUFFIXES, *decoding.SUFFIXES, images.ANIMATION_SUFFIX, ".npy", ".npz")


@contextmanager
def without_gc() -> Iterator[None]:
    """Disable garbage collection, which would scan all clips repeatedly while more and more of them are created."""
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_enabled:
            gc.enable()


@dataclass(frozen=True, slots=True)
class Clip:
    """One piece of work.

    Attributes:
        identity: path of its input relative to the common folder of all inputs, with `/` as separator; it determines the shard.
        output: path of its result, which can be opened; no two clips of a batch share one.
        values: other values for the task, as JSON values: its `input`, which can be opened, and options for this clip only.
        fault: why it cannot be done, if already known.
    """

    identity: str
    output: str
    values: Mapping[str, Any] = field(default_factory=dict)
    fault: str | None = None


@dataclass(frozen=True, slots=True)
class Listed:
    """One line of a list of clips.

    Attributes:
        where: file and line, for messages.
        values: paths by the names of inputs.
        output: path in the output folder; None to mirror the path of the input.
        options: options of the command for this clip only.
    """

    where: str
    input: str
    values: Mapping[str, str]
    output: str | None
    options: Mapping[str, Any]


def read_list(file: Path, *, inputs: Collection[str], options: Collection[str]) -> Iterator[Listed]:
    """Read a list of clips: one JSON object per line, with `input` and optionally further inputs, `output` and `options`.

    It may also be a JSON array of such objects or of paths, a table whose columns have these names or those of options, or a text
    file with one path per line.

    Relative paths of inputs start at the folder of the list.

    Args:
        inputs: names of the further inputs that a line may give.
        options: names of the options that it may change.

    Raises:
        InputError: a line is not such an object, or there are too many lines.
        ConfigError: a line has an unknown key or option.
    """
    paths.check_file(file)
    known, name = ("input", *inputs, "output", "options"), paths.display(file)
    count, folder = 0, os.fspath(file.parent)
    for where, value in lists.entries(file, inputs=inputs, options=options):
        count += 1
        if count > MAX_CLIPS:
            raise InputError(
                f"{where}: a list can have at most {MAX_CLIPS:,} clips", hint=f"split it, as with split -l {MAX_CLIPS} {name}"
            )
        yield _listed(value, where, folder, known, options)
    if not count:
        raise InputError(f"{name}: the list has no clips")


def _listed(value: Any, where: str, folder: str, known: Sequence[str], options: Collection[str]) -> Listed:
    if not isinstance(value, dict):
        raise InputError(f'{where}: is not an object; expected, for example, {{"input": "clip.mkv"}}')
    _check_keys(where, value, known)
    changed = value.get("options", {})
    if not isinstance(changed, dict):
        raise InputError(f"{where}: options is not an object; expected a JSON object of option names and values")
    _check_keys(f"{where}: options", changed, options)
    texts = {key: text for key, text in value.items() if key != "options" and text is not None}
    wrong = next((key for key, text in texts.items() if not isinstance(text, str) or not text), None)
    if wrong is not None or "input" not in texts:
        raise InputError(f"{where}: {wrong or 'input'} is not a path")
    output = texts.pop("output", None)
    source, further = _below(folder, texts.pop("input")), {key: _below(folder, text) for key, text in texts.items()}
    return Listed(where, source, further, output, changed)


def _check_keys(where: str, value: Mapping[str, Any], known: Collection[str]) -> None:
    for key in value:
        if key not in known:
            near = difflib.get_close_matches(key, known, n=1)
            hint = f"did you mean {near[0]}?" if near else None
            raise ConfigError(f"{where}: unknown key {key!r}; expected one of {', '.join(known) or 'none'}", hint=hint)


def _below(folder: str, text: str) -> str:
    """The absolute form of a path in a list, which is relative to the list's own folder."""
    return text if text == "-" else os.path.join(folder, paths.expanded(text))


# Places are strings here, and the disk is only accessed if necessary: a batch that continues first checks a hundred thousand.


def place_of(source: str) -> str:
    """The place that a clip is named after: its file or folder without a cut, or the folder of a pattern or glob.

    The result is absolute and normalized.
    """
    path = os.path.abspath(paths.split_cut(source)[0])
    name = path.rpartition(os.sep)[2]
    is_of_many = (paths.is_glob(name) or paths.is_pattern(name)) and not os.path.lexists(path)
    return os.path.dirname(path) if is_of_many else path


def common_folder(places: Sequence[str]) -> str:
    """The deepest folder that contains all these places: the root of the tree that outputs mirror.

    Raises:
        InputError: there is none, for instance on two drives.
    """
    # Everything that sorts between the first and the last is in every folder that contains both.
    first, last = min(places), max(places)
    try:
        folder = os.path.commonpath([first, last])
    except ValueError as error:
        raise InputError(f"{paths.display(places[0])}: has no folder in common with the other inputs") from error
    return os.path.dirname(folder) if folder == first else folder


def relative_name(place: str, root: str) -> str:
    """A place relative to the root, with `/` as separator; its whole path if it is elsewhere."""
    below = os.path.join(root, "")
    name = place[len(below) :] if place.startswith(below) else "." if place == root else place
    return name.replace(os.sep, "/")


def stem_of(place: str, name: str) -> str:
    """The name of a clip without its file suffix. Folders have no suffix, even if their name has a dot."""
    has_suffix = place.lower().endswith((*_FRAME_SUFFIXES, ".npy", ".npz")) and not os.path.isdir(place)
    return os.path.splitext(name)[0] if has_suffix else name


def marked(out: str, mark: str) -> str:
    """The name of one of several results of a clip: out-2.mp4."""
    if not mark:
        return out
    folder = out.rstrip(f"/{os.sep}")
    if folder != out:
        return f"{folder}-{mark}/"
    stem, dot, suffix = out.rpartition(".")
    return f"{stem}-{mark}.{suffix}" if dot and not {"/", os.sep} & set(suffix) and stem else f"{out}-{mark}"


def names_file(out: str) -> bool:
    """Whether an output is one file, which cannot hold the results of a batch."""
    path = Path(out)
    is_known = path.suffix.lower() in (*OUTPUT_SUFFIXES, ".json") or images.is_image(path) or decoding.is_video(path)
    return is_known and not out.endswith(("/", os.sep)) and not path.is_dir()


def mark_further_output(out: str | Path, suffix: str, mark: str) -> str:
    """Name a further output of one of several results; the suffix `./` stands for a folder, whose name may have dots."""
    return f"{Path(out)}-{mark}" if mark and suffix == "./" else marked(os.fspath(out), mark)


def is_still_image(place: str) -> bool:
    """Whether the input at a place from `place_of` is a single image, whose result is an image as well."""
    is_image = place.lower().endswith(tuple(images.SUFFIXES)) and os.path.isfile(place)
    return is_image and not images.is_animation(Path(place))


def check_distinct(clips: Sequence[Clip]) -> None:
    """Raise an error, before any work, if clips would be written to the same place.

    Raises:
        OutputError: two of them share an output, or have names that differ only by case, which are the same on many disks.
    """
    taken: dict[str, Clip] = {}
    for clip in clips:
        other = taken.setdefault(os.path.normpath(clip.output).casefold(), clip)
        if other is not clip:
            shown = paths.display(clip.output)
            if other.identity == clip.identity:
                raise OutputError(f"{shown}: {paths.display(clip.identity)} is given twice", hint="give it once")
            raise OutputError(
                f"{shown}: two results would be written to this path, "
                f"from {paths.display(other.identity)} and from {paths.display(clip.identity)}",
                hint="give the inputs different names, or set the outputs in a list of clips",
            )


def parse_shard(text: str | None) -> tuple[int, int]:
    """Parse `K/N`, with K from 1; `auto` reads the variables of a SLURM array; None is the whole batch.

    Raises:
        ConfigError: it is neither, or K is not between 1 and N.
    """
    if text is None:
        return 1, 1
    if text == "auto":
        try:
            first = int(os.environ.get("SLURM_ARRAY_TASK_MIN", "0"))
            part = int(os.environ["SLURM_ARRAY_TASK_ID"]) - first + 1
            parts = int(os.environ["SLURM_ARRAY_TASK_COUNT"])
        except (KeyError, ValueError) as error:
            raise ConfigError("`shard` auto: this is not a SLURM array job", hint="give the part, as in 1/4") from error
    else:
        try:
            part, parts = (int(value) for value in text.split("/"))
        except ValueError as error:
            raise ConfigError(f"`shard` {text}: expected K/N, such as 1/4, or auto") from error
    if not 1 <= part <= parts:
        raise ConfigError(f"`shard` {part}/{parts}: the part must be between 1 and {parts}")
    return part, parts


def in_shard(identity: str, shard: tuple[int, int]) -> bool:
    """Whether a clip belongs to part K of N; every clip belongs to exactly one part, the same on every machine."""
    part, parts = shard
    return parts == 1 or int.from_bytes(hashlib.sha256(os.fsencode(identity)).digest()[:8]) % parts == part - 1


def is_copy(one: str | Path, other: str | Path) -> bool:
    """Whether two paths are files with the same content."""
    try:
        return filecmp.cmp(one, other, shallow=False)
    except OSError:
        return False
