"""File names: natural order, numbered patterns, cuts such as `[10:90]`, and suggestions for near misses."""

import difflib
import glob
import itertools
import json
import os
import re
import statistics
import unicodedata
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path
from typing import IO, Literal

from vidgen.errors import InputError, printable
from vidgen.system.text import decode

Unit = Literal["frames", "seconds"]

_CUT = re.compile(r"^(?P<path>.+)\[(?P<start>[^\[\]:]*):(?P<end>[^\[\]:]*)\]$", re.DOTALL)
_LAYER = re.compile(r"^(?P<path>.+)\[(?P<layer>[^\[\]:]+)\]$", re.DOTALL)
_NUMBER_PATTERN = re.compile(r"%(?:0(?P<width>[1-9]))?d(?![^\W\d_])")
_ARCHIVE = (b"PK\x03\x04", b"\xd0\xcf\x11\xe0")
"""First bytes of .xlsx, .ods and .zip files, and of .xls."""
_DIGITS = re.compile(r"(\d+)", re.ASCII)


def display(path: str | Path) -> str:
    """The name as text that is safe to print in any terminal; see `vidgen.errors.printable`."""
    return printable(path)


def natural_key(path: str | Path) -> tuple[tuple[int, str], ...]:
    """Sorts frame2 before frame10; equal numbers with more zeros come later."""
    parts = _DIGITS.split(os.fsdecode(path))
    return tuple((int(part), part) if part.isascii() and part.isdecimal() else (-1, part) for part in parts)


def comparable(name: str) -> str:
    """The name in a normalized Unicode form: macOS stores accents separately from letters (NFD), other systems combined."""
    return unicodedata.normalize("NFC", name)


def clip_name(where: str | Path) -> str:
    """The name of a clip without its cut and suffix. Folders have no suffix, even if their name has a dot."""
    path = Path(split_cut(os.fspath(where))[0])
    return path.name if path.is_dir() else path.stem


def by_clip_name(clips: Iterable[Path]) -> dict[str, list[Path]]:
    """Group clips by the `comparable` name that pairs them with those of another folder."""
    groups: dict[str, list[Path]] = {}
    for clip in clips:
        groups.setdefault(comparable(clip_name(clip)), []).append(clip)
    return groups


def missing(path: Path) -> InputError:
    """The error for a missing path, with similar names in the same folder as a hint."""
    folder = path.parent
    try:
        path.stat()
    except PermissionError as error:  # `Path.exists` is also false behind a folder that may not be entered
        return unreadable(path, error)
    except OSError, ValueError:
        pass
    if path.is_symlink():
        target = path.parent / os.readlink(path)
        why = "which leads nowhere" if os.path.lexists(target) else "which does not exist"
        return InputError(f"{display(path)}: is a link to {display(os.readlink(path))}, {why}")
    try:
        neighbors = sorted(os.listdir(folder))
    except OSError:
        return InputError(f"{display(path)}: not found; there is no folder {display(folder)}")
    twin = next((name for name in neighbors if comparable(name) == comparable(path.name)), None)
    if twin is not None:
        return InputError(f"{display(path)}: not found; {display(twin)} exists, in another Unicode form (NFC, NFD)")
    near = difflib.get_close_matches(path.name, neighbors, n=3, cutoff=0.6)
    return InputError(f"{display(path)}: not found", hint=f"similar names there: {', '.join(map(display, near))}" if near else None)


_FOREIGN_KINDS = {
    **dict.fromkeys((".cr2", ".cr3", ".nef", ".arw", ".dng", ".orf", ".rw2", ".raf"), ("raw images", "PNG or JPEG")),
    **dict.fromkeys((".jxl", ".cin", ".hdr", ".psd", ".svg", ".tga", ".jp2", ".pdf", ".eps"), ("images", "PNG or JPEG")),
    **dict.fromkeys((".r3d", ".braw"), ("videos", ".mp4 or .mkv")),
}


def foreign_kind(path: Path) -> InputError | None:
    """The error for an image or video of a known but unsupported format; None for other names."""
    kind = _FOREIGN_KINDS.get(path.suffix.lower())
    if kind is None:
        return None
    what, into = kind
    return InputError(f"{display(path)}: {path.suffix[1:].upper()} {what} are not supported", hint=f"convert it to {into}")


_SIGNATURES = (
    (rb"\xff\x0a|.{4}JXL ", "a JPEG XL image"),
    (rb"\s*<(!doctype html|html|\?xml)", "a web page, not the file that was to be downloaded"),
)
"""Signatures of unsupported file types."""


def foreign_content(path: Path) -> InputError | None:
    """The error for a file that holds something else than its name says; None if the content is unknown."""
    try:
        with open(path, "rb") as file:
            start = file.read(64)
    except OSError:
        return None
    kind = next((kind for form, kind in _SIGNATURES if re.match(form, start, re.DOTALL | re.IGNORECASE)), None)
    if kind is None:
        return None
    hint = "convert it to PNG or JPEG" if kind.endswith("image") else None
    return InputError(f"{display(path)}: contains {kind}", hint=hint)


def check_file(path: Path) -> None:
    """Refuse anything but a readable file with content, with a specific message for each case.

    Raises:
        InputError: `path` is missing, a folder, empty, not a regular file, or may not be read.
    """
    try:
        if not path.exists():
            raise missing(path)
        if path.is_dir():
            raise InputError(f"{display(path)}: expected a file, found a folder")
        if not path.is_file():
            raise InputError(f"{display(path)}: is neither a file nor a folder")
        if path.stat().st_size == 0:
            raise InputError(f"{display(path)}: the file is empty (0 bytes)")
        with open(path, "rb"):
            pass
    except (OSError, ValueError) as error:
        raise unreadable(path, error) from error


def read_at_most(file: IO[bytes], num_bytes: int) -> bytes:
    """Up to `num_bytes` from the current position; memory is allocated as data arrives, while `read` reserves it all at once."""
    parts = []
    while num_bytes and (part := file.read(min(num_bytes, 1 << 20))):
        parts.append(part)
        num_bytes -= len(part)
    return b"".join(parts)


def read_bounded(path: Path, max_bytes: int) -> bytes:
    """The content of a regular file with a size limit.

    Raises:
        InputError: as for `check_file`, or it is larger than `max_bytes`.
    """
    check_file(path)
    try:
        with open(path, "rb") as file:
            content = read_at_most(file, max_bytes + 1)
    except OSError as error:
        raise unreadable(path, error) from error
    if len(content) > max_bytes:
        raise InputError(f"{display(path)}: larger than the limit of {max_bytes >> 20} MiB")
    return content


def read_text(path: Path, max_bytes: int) -> str:
    """The text of a small file as editors and spreadsheets save it; see `vidgen.system.text.decode`.

    Raises:
        InputError: as for `read_bounded`, or it is in another encoding.
    """
    content = read_bounded(path, max_bytes)
    if content.startswith(_ARCHIVE):
        raise InputError(f"{display(path)}: is a workbook or an archive, not text", hint="export the sheet as CSV")
    try:
        return decode(content)
    except ValueError as error:
        raise InputError(f"{display(path)}: {error}", hint="save the file as UTF-8") from error


def read_names(path: Path, max_bytes: int) -> str:
    """The text of a list of file names: Unicode as given by the byte order mark, otherwise the raw bytes of names.

    Raises:
        InputError: as for `read_text`.
    """
    content = read_bounded(path, max_bytes)
    return os.fsdecode(content) if json.detect_encoding(content) == "utf-8" else read_text(path, max_bytes)


def listed(text: str) -> list[tuple[int, str]]:
    """The paths in a text, one a line, with their line numbers: without comments and the quotes that Windows puts around a copied
    path."""
    lines = [(number, line.strip()) for number, line in enumerate(text.splitlines(), 1) if not line.startswith("#")]
    return [(number, re.sub(r'^"(.+)"$', r"\1", line)) for number, line in lines if line]


def expanded(name: str | Path) -> str:
    """The name with a leading `~` as the home folder, which shells expand only if unquoted; a real file `~` is kept."""
    text = os.fspath(name)
    return os.path.expanduser(text) if text.startswith("~") and not os.path.lexists(text) else text


def unreadable(path: str | Path, error: Exception) -> InputError:
    """The error for a name the operating system refuses to open."""
    return InputError(f"{display(path)}: cannot be read ({getattr(error, 'strerror', None) or error})")


def is_pattern(name: str) -> bool:
    """Whether the last part of `name` numbers its files: one `%d` or `%0Nd` with no letter behind it, as in `frames/%05d.png`."""
    return "%" in name and len(_NUMBER_PATTERN.findall(Path(name).name)) == 1


def matching_pattern(pattern: str) -> list[Path]:
    """Existing files named by a pattern such as `frames/%05d.png`, in the order of their numbers."""
    path = Path(pattern)
    expression = re.compile(pattern_expression(path.name), re.ASCII | re.DOTALL)
    matches = [(expression.fullmatch(entry.name), entry) for entry in list_folder(path.parent)]
    numbered = sorted((int(match[1]), entry) for match, entry in matches if match)
    return [entry for _, entry in numbered]


def pattern_expression(pattern: str) -> str:
    """A regular expression for the file names of `pattern` (its last part); its group is the number."""
    match = _NUMBER_PATTERN.search(pattern)
    assert match is not None, pattern
    before, after = re.escape(pattern[: match.start()]), re.escape(pattern[match.end() :])
    return f"{before}([0-9]{{{int(match['width'] or 1)},18}}){after}"


def pattern_name(pattern: str, number: int) -> str:
    """The file name of `number` in `pattern` (its last part)."""
    return _NUMBER_PATTERN.sub(lambda match: f"{number:0{int(match['width'] or 1)}d}", pattern, count=1)


def matching_glob(pattern: str) -> list[Path]:
    """Files and folders that match a shell pattern, in natural order; `**` matches any folders.

    Files that operating systems create are left out unless the pattern names them.
    """
    named = set(Path(pattern).parts)
    matches = (Path(name) for name in glob.glob(pattern, recursive=True))
    return sorted((path for path in matches if not any(map(is_of_system, {*path.parts} - named))), key=natural_key)


def entries_at(location: str) -> list[Path]:
    """List what a name stands for: a file, the entries of a folder, or the matches of a numbered pattern or a glob."""
    if os.path.lexists(location):
        return list_folder(Path(location)) if os.path.isdir(location) else [Path(location)]
    return matching_pattern(location) if is_pattern(location) else matching_glob(location)


def glob_in(folder: Path, pattern: str) -> Path:
    """Make a glob within a folder whose own name may hold wildcards."""
    return Path(glob.escape(os.fspath(folder)), pattern)


def is_glob(name: str) -> bool:
    """Whether `name` holds shell wildcards."""
    return glob.has_magic(name)


_OF_SYSTEMS = frozenset(
    (
        *("__macosx", "network trash folder", "temporary items"),  # macOS, and archives made there
        *("$recycle.bin", "recycler", "system volume information", "thumbs.db", "ehthumbs.db", "desktop.ini"),  # Windows
        *("@eadir", "#recycle", "#snapshot", "@recycle", "@recently-snapshot", "@sharebin", "~snapshot"),  # storage servers
        "lost+found",
    )
)


def is_of_system(name: str) -> bool:
    """Whether operating systems create files or folders of this name, such as thumbnails and recycle bins."""
    return name.casefold() in _OF_SYSTEMS


def list_folder(folder: Path) -> list[Path]:
    """Visible entries of `folder` in natural order, without files created by the operating system.

    Raises:
        InputError: it is missing or may not be read.
    """
    try:
        visible = (entry for entry in folder.iterdir() if not (entry.name.startswith(".") or is_of_system(entry.name)))
        return sorted(visible, key=natural_key)
    except FileNotFoundError as error:
        raise missing(folder) from error
    except OSError as error:
        raise unreadable(folder, error) from error


def numbering_gap(paths: Sequence[Path]) -> str | None:
    """The first gap in a numbered sequence, in words; a constant stride such as 1, 3, 5 is not a gap."""
    last_numbers = [re.findall(r"\d+", path.stem) for path in paths]
    if len(paths) < 3 or not all(last_numbers):
        return None
    numbers = [int(found[-1]) for found in last_numbers]
    steps = [after - before for before, after in itertools.pairwise(numbers)]
    stride = statistics.mode(steps)
    for index, step in enumerate(steps):
        if step > stride > 0:
            return f"{display(paths[index].name)} is followed by {display(paths[index + 1].name)}"
    return None


def frame_numbers(files: Sequence[Path]) -> list[int] | None:
    """The numbers that count the files of a sequence: the last numbers in their names that increase from file to file.

    None if names have no such numbers.
    """
    runs = [[int(digits) for digits in re.findall(r"\d+", path.stem, re.ASCII)] for path in files]
    if len(files) < 2:
        return None
    for place in range(1, min(map(len, runs)) + 1):
        numbers = [found[-place] for found in runs]
        if all(before < after for before, after in itertools.pairwise(numbers)):
            return numbers
    return None


def unpaired(first: Sequence[Path], second: Sequence[Path]) -> tuple[list[Path], list[Path]]:
    """The files of two numbered sequences whose number is missing in the other; empty if names have no numbers.

    Sequences with the same gaps belong together if one was renumbered: it counts from 0 or 1, or they share no number.
    """
    numbers, others = frame_numbers(first), frame_numbers(second)
    if numbers is None or others is None:
        return [], []
    steps, other_steps = ([after - before for before, after in itertools.pairwise(found)] for found in (numbers, others))
    shared = {*numbers} & {*others}
    both_regular = len(set(steps)) == len(set(other_steps)) == 1
    is_renumbered = min(numbers[0], others[0]) <= 1 or not shared
    if is_renumbered and (steps == other_steps or (both_regular and len(steps) == len(other_steps))):
        return [], []
    return (
        [path for path, number in zip(first, numbers, strict=True) if number not in shared],
        [path for path, number in zip(second, others, strict=True) if number not in shared],
    )


def first_shifted_pair(first: Sequence[Path], second: Sequence[Path]) -> tuple[Path, Path] | None:
    """The first files at the same position of two numbered sequences that have different numbers."""
    for position, (number, other) in enumerate(zip(frame_numbers(first) or (), frame_numbers(second) or (), strict=False)):
        if number != other:
            return first[position], second[position]
    return None


def few(names: Sequence[str], most: int = 5) -> str:
    """The first names of a list and the number of others, for messages."""
    listed = ", ".join(display(name) or "(the folder itself)" for name in names[:most])
    return listed + (f" and {len(names) - most} more" if len(names) > most else "") if names else "nothing"


def unique(paths: Iterable[Path]) -> list[Path]:
    """The paths without those that lead to a file or folder already in the list (links, loops of links)."""
    seen: dict[tuple[int, int], Path] = {}
    for path in paths:
        status = path.stat()
        seen.setdefault((status.st_dev, status.st_ino), path)
    return list(seen.values())


@dataclass(frozen=True)
class Position:
    """A place in a clip: a count of frames, or of seconds, from its start."""

    value: Fraction
    unit: Unit


@dataclass(frozen=True)
class Cut:
    """From `start` up to but not including `end`; None is the start or end of the clip. `layer` names a layer or an array."""

    start: Position | None = None
    end: Position | None = None
    layer: str | None = None

    def with_bounds(self, start: str | None, end: str | None) -> Cut:
        """Replace the bounds that are given: `45f` counts frames, any other number seconds."""
        first, last = (parse_position(text, plain="seconds") for text in (start, end))
        return Cut(first or self.start, last or self.end, self.layer)

    def __bool__(self) -> bool:
        return self.start is not None or self.end is not None


def is_standard_input(where: str | Path) -> bool:
    """Tell whether a name is `-`, with or without a cut."""
    return str(where).partition("[")[0] == "-"


def parse_position(text: str | None, *, plain: Unit) -> Position | None:
    """`45f` is frames, `1.5s` is seconds, a plain number has the unit `plain`; no text is None.

    Raises:
        InputError: the text is anything else, or negative.
    """
    if text is None or not text.strip():
        return None
    match = re.fullmatch(r"\s*(\d+\.?\d*|\.\d+)\s*([fs]?)\s*", text)
    unit: Unit = plain if match is None or not match[2] else ("frames" if match[2] == "f" else "seconds")
    if match is None or (unit == "frames" and not match[1].isdecimal()):
        raise InputError(f"cut at {text!r}: expected frames such as 45f or seconds such as 1.5s")
    return Position(Fraction(match[1]), unit)


def split_cut(where: str) -> tuple[str, Cut]:
    """Separate a suffix such as `[10:90]` or `[1.5s:]` from a name; plain numbers count frames, as slices do.

    A layer comes before it, as in `shot.npz[depth][10:90]`. The name of an existing file is never split, nor a glob that matches.
    """
    if not where.endswith("]") or os.path.lexists(where):
        return where, Cut()
    if match := _CUT.match(where):
        location, cut = split_cut(match["path"]) if _LAYER.match(match["path"]) else (match["path"], Cut())
        return location, Cut(
            parse_position(match["start"], plain="frames"), parse_position(match["end"], plain="frames"), cut.layer
        )
    match = _LAYER.match(where)
    if match and (os.path.lexists(match["path"]) or match["path"].lower().endswith((".exr", ".npz"))) and not matching_glob(where):
        return match["path"], Cut(layer=match["layer"])
    return where, Cut()
