"""Data sets in shards: plain tar files of whole samples, with an index.

Shards work with any tar reader, such as webdataset: the files of a sample are adjacent and share a key, as in `KEY.images.mp4`,
`KEY.labels.mkv`, `KEY.json`. Training seeks through the index instead, so that a sample remains a pure function of (seed, step,
index) and results are identical after resuming or with more processes. Files are stored unchanged.
"""

import hashlib
import io
import json
import re
import shutil
import tarfile
import tempfile
import threading
import weakref
from collections import OrderedDict
from collections.abc import Iterator, Mapping
from collections.abc import Sequence as Listed
from contextlib import contextmanager
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import lru_cache
from pathlib import Path
from typing import Any

from vidgen.errors import InputError, VidgenError
from vidgen.media import images, paths
from vidgen.media.decoding import FrameKind
from vidgen.media.frames import Frame, FrameSource, VideoSource, open_source
from vidgen.system import durable, progress

INDEX = "index.jsonl"
FORMAT = 1
_SCRATCH_BYTES = 1 << 30
_SMALL_BYTES = 1 << 20


@dataclass(frozen=True)
class Member:
    """A file in a shard: its name, offset, length and SHA-256."""

    shard: int
    name: str
    offset: int
    num_bytes: int
    sha256: str

    @classmethod
    def read(cls, shard: int, value: Listed[Any]) -> Member:
        """Parse an index entry."""
        name, offset, num_bytes, sha256 = value
        return cls(shard, str(name), int(offset), int(num_bytes), str(sha256))


@dataclass(frozen=True)
class Entry:
    """The video or images of a sample in one role, with the properties of `open_source`."""

    members: tuple[Member, ...]
    files: tuple[str, ...]
    is_video: bool
    size: tuple[int, int]
    num_frames: int
    time_base: Fraction
    frame_rate: Fraction


# -- writing ---------------------------------------------------------------------------------------------------------------


def _add_file(tar: tarfile.TarFile, name: str, path: Path) -> tuple[int, int, str]:
    """Add a file; returns its offset, length and SHA-256.

    Raises:
        InputError: it cannot be read, or changes during copying.
    """
    paths.check_file(path)
    before, member = path.stat(), tarfile.TarInfo(name)
    member.size, digest = before.st_size, durable.fingerprint(path).sha256
    with open(path, "rb") as file:
        tar.addfile(member, file)
    if path.stat().st_mtime_ns != before.st_mtime_ns:
        raise InputError(f"{paths.display(path)}: changed during packing")
    padding = -member.size % tarfile.BLOCKSIZE
    return tar.offset - padding - member.size, member.size, digest


def pack(
    root: Path,
    roles: Mapping[str, Mapping[str, str | Path]],
    settings: Mapping[str, Any],
    output: durable.Output,
    *,
    max_bytes: int = 512 << 20,
) -> dict[str, Any]:
    """Write the samples of a data set into shards with an index, atomically.

    Args:
        root: folder of the data set; its small files, such as label tables, are also copied.
        roles: for each folder, the paths of its samples by name.
        settings: for reading the data set without a configuration.
        output: the claimed folder.
        max_bytes: maximum size of a shard, unless one sample is larger.

    Returns:
        counts.

    Raises:
        InputError: a file cannot be read.
        OutputError: the disk is full or read-only.
    """
    names = list(dict.fromkeys(name for found in roles.values() for name in found))
    totals = {"samples": len(names), "shards": 0, "megabytes": 0.0}
    with durable.replacing_output(output) as folder:
        durable.operations.make_folder(folder)
        for file in paths.list_folder(root):
            if file.is_file() and file.stat().st_size <= _SMALL_BYTES and file.suffix in (".json", ".csv", ".yaml", ".txt"):
                durable.operations.write(folder / file.name, file.read_bytes())
        lines: list[str] = []
        left = list(enumerate(names))
        with progress.task(f"packing {root.name}", len(names)) as report:
            while left:
                number = totals["shards"]
                shard = folder / _shard_name(int(number))
                with tarfile.open(shard, "x") as tar:
                    while left and (tar.offset == 0 or tar.offset + _size_of(roles, left[0][1]) <= max_bytes):
                        index, name = left.pop(0)
                        lines.append(json.dumps(_add(tar, int(number), index, name, roles)))
                        report(index + 1)
                totals["shards"] += 1
                totals["megabytes"] += shard.stat().st_size / 2**20
        sizes = [(folder / _shard_name(number)).stat().st_size for number in range(int(totals["shards"]))]
        header = {"format": FORMAT, "samples": len(names), "roles": list(roles), "settings": dict(settings), "bytes": sizes}
        durable.operations.write(folder / INDEX, "".join(f"{line}\n" for line in (json.dumps(header), *lines)).encode())
    return {**totals, "megabytes": round(totals["megabytes"], 2)}


def _shard_name(number: int) -> str:
    return f"{number:06d}.tar"


def _files_of(where: str | Path) -> list[Path]:
    return list(open_source(where).paths)


def _size_of(roles: Mapping[str, Mapping[str, str | Path]], name: str) -> int:
    files = [file for found in roles.values() if name in found for file in _files_of(found[name])]
    return sum(file.stat().st_size + 2 * tarfile.BLOCKSIZE for file in files)


def _add(tar: tarfile.TarFile, shard: int, index: int, name: str, roles: Mapping[str, Mapping[str, str | Path]]) -> dict[str, Any]:
    """Add a sample and return its index entry."""
    key = f"{index:08d}-{re.sub(r'[^A-Za-z0-9_-]+', '-', name)[:32]}".rstrip("-")
    entries: dict[str, Any] = {}
    for folder, found in roles.items():
        if name not in found:
            continue
        source = open_source(found[name])
        role = re.sub(r"[^A-Za-z0-9_-]+", "-", folder)[:24]
        is_video = not all(map(images.is_still, source.paths)) or images.is_animation(source.paths[0])
        members = []
        for number, path in enumerate(source.paths):
            count = f"{number:06d}." if len(source.paths) > 1 else ""
            inside = f"{key}.{role}.{count}{path.suffix[1:].lower()}"
            members.append([inside, *_add_file(tar, inside, path)])
        entries[folder] = {
            "members": members,
            "files": [path.name for path in source.paths],
            "video": is_video,
            "size": list(source.size),
            "frames": source.count(),
            "time_base": str(source.time_base),
            "rate": str(source.frame_rate),
        }
    about = {
        "name": name,
        "roles": {folder: {k: v for k, v in entry.items() if k != "members"} for folder, entry in entries.items()},
    }
    member, content = tarfile.TarInfo(f"{key}.json"), json.dumps(about).encode()
    member.size = len(content)
    tar.addfile(member, io.BytesIO(content))
    return {"name": name, "shard": shard, "roles": entries}


# -- reading ---------------------------------------------------------------------------------------------------------------


def is_packed(root: Path) -> bool:
    """Whether a root is a folder of shards."""
    return (root / INDEX).is_file()


class Shards:
    """A packed data set; created by `at`."""

    def __init__(self, root: Path) -> None:
        """Read the index and check the shards.

        Raises:
            InputError: the index is damaged, or a shard is missing or has the wrong size.
        """
        self.root = root
        place = paths.display(root / INDEX)
        try:
            with open(root / INDEX, "rb") as lines:
                header = json.loads(next(lines))
                if header["format"] != FORMAT:
                    raise InputError(f"{place}: has format {header['format']}; this version reads {FORMAT}")
                self.settings: dict[str, Any] = dict(header["settings"])
                self.roles: dict[str, dict[str, Entry]] = {str(role): {} for role in header["roles"]}
                sizes, num_samples = list(map(int, header["bytes"])), int(header["samples"])
                count = 0
                for line in lines:
                    value = json.loads(line)
                    for role, entry in value["roles"].items():
                        self.roles[role][value["name"]] = _entry(int(value["shard"]), entry)
                    count += 1
        except OSError as error:
            raise paths.unreadable(root / INDEX, error) from error
        except (ValueError, TypeError, KeyError, StopIteration, AttributeError, RecursionError) as error:
            raise InputError(f"{place}: not an index of shards, or damaged", hint="pack the data set again") from error
        if count != num_samples:
            raise InputError(f"{place}: truncated; it lists {count} of {num_samples} samples", hint="pack the data set again")
        for number, size in enumerate(sizes):
            shard = root / _shard_name(number)
            try:
                found = shard.stat().st_size
            except OSError as error:
                raise InputError(f"{paths.display(shard)}: missing; the index lists {len(sizes)} shards") from error
            if found != size:
                raise InputError(
                    f"{paths.display(shard)}: has {found} bytes, expected {size}; it is damaged or from another data set"
                )
        self._scratch = _Scratch(root)

    def names(self, folder: str) -> list[str]:
        """The samples of a role.

        Raises:
            InputError: there is no such role.
        """
        if folder not in self.roles:
            raise InputError(
                f"{paths.display(self.root)}: the shards have no {folder}, only {paths.few(list(self.roles))}",
                hint="set data.target and data.condition to these names",
            )
        return list(self.roles[folder])

    def source(self, folder: str, name: str, kind: FrameKind) -> FrameSource:
        """The frames of a sample in a role."""
        entry = self.roles[folder][name]
        return ShardVideo(self._scratch, entry, kind) if entry.is_video else ShardImages(self._scratch, entry, kind)


def at(root: Path) -> Shards:
    """The shards of a root, as a shared object.

    Raises:
        InputError: see `Shards`.
    """
    status = (root / INDEX).stat()
    return _opened(root.resolve(), status.st_mtime_ns, status.st_size)


@lru_cache(maxsize=8)
def _opened(root: Path, changed: int, size: int) -> Shards:
    return Shards(root)


def _entry(shard: int, value: Mapping[str, Any]) -> Entry:
    height, width = value["size"]
    return Entry(
        tuple(Member.read(shard, member) for member in value["members"]),
        tuple(map(str, value["files"])),
        bool(value["video"]),
        (int(height), int(width)),
        int(value["frames"]),
        Fraction(value["time_base"]),
        Fraction(value["rate"]),
    )


class _Scratch:
    """A local cache of recently used files from shards, since decoders need files."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self._folder: Path | None = None
        self._lock = threading.Lock()
        self._num_bytes = 0
        self._held: OrderedDict[Member, int] = OrderedDict()

    def place(self, member: Member) -> Path:
        """The cache path of a member."""
        with self._lock:
            if self._folder is None:
                self._folder = Path(tempfile.mkdtemp(prefix="vidgen-shards-"))
                weakref.finalize(self, shutil.rmtree, self._folder, ignore_errors=True)
        return self._folder / f"{member.shard}-{member.offset}{Path(member.name).suffix}"

    def name(self, member: Member) -> str:
        """For messages."""
        return paths.display(self.root / _shard_name(member.shard) / member.name)

    @contextmanager
    def file(self, member: Member) -> Iterator[Path]:
        """A member as a separate file.

        Raises:
            InputError: its shard is missing, or its content does not match the index.
        """
        place = self.place(member)
        with self._lock:
            if member not in self._held:
                try:
                    durable.operations.write(place, self._read(member))
                except OSError as error:
                    raise durable.describe_write_failure(error, place) from error
                self._num_bytes += member.num_bytes
                self._held[member] = 0
            self._held[member] += 1
            self._held.move_to_end(member)
        try:
            yield place
        except VidgenError as error:
            error.args = (str(error).replace(paths.display(place), self.name(member)),)
            raise
        finally:
            with self._lock:
                self._held[member] -= 1
                self._forget()

    def _forget(self) -> None:
        """Remove the least recently used files until the cache is small enough."""
        for member in [member for member, uses in self._held.items() if not uses]:
            if self._num_bytes <= _SCRATCH_BYTES:
                return
            del self._held[member]
            self._num_bytes -= member.num_bytes
            assert self._folder is not None
            durable.operations.remove(self._folder / f"{member.shard}-{member.offset}{Path(member.name).suffix}")

    def _read(self, member: Member) -> bytes:
        shard = self.root / _shard_name(member.shard)
        try:
            with open(shard, "rb") as file:
                file.seek(member.offset)
                data = file.read(member.num_bytes)
        except OSError as error:
            raise paths.unreadable(shard, error) from error
        if len(data) != member.num_bytes or hashlib.sha256(data).hexdigest() != member.sha256:
            raise InputError(
                f"{self.name(member)}: its content does not match the index; the shard is damaged or from another data set",
                hint="copy the shard again, or pack the data set again",
            )
        return data


class _ShardSource(FrameSource):
    """Common base of both kinds of sources."""

    def __init__(self, scratch: _Scratch, entry: Entry, kind: FrameKind) -> None:
        self._scratch, self._entry, self._kind = scratch, entry, kind
        self.name = scratch.name(entry.members[0])
        self.size, self.num_frames = entry.size, entry.num_frames
        self.time_base, self.frame_rate = entry.time_base, entry.frame_rate
        # With the original names, since numbered files are paired by them.
        self.paths = tuple(scratch.root / _shard_name(entry.members[0].shard) / file for file in entry.files)

    def __iter__(self) -> Iterator[Frame]:
        for index in range(self._entry.num_frames):
            yield from self.read(index, index + 1)

    def count(self) -> int:
        return self._entry.num_frames


class ShardVideo(_ShardSource):
    """A video in a shard."""

    def __init__(self, scratch: _Scratch, entry: Entry, kind: FrameKind) -> None:
        super().__init__(scratch, entry, kind)
        self._inner: FrameSource | None = None

    def _opened(self, path: Path) -> FrameSource:
        if self._inner is None:
            self._inner = open_source(path, kind=self._kind)
        elif isinstance(self._inner, VideoSource):
            self._inner.accept_copy()  # the member may have been extracted again
        return self._inner

    def __iter__(self) -> Iterator[Frame]:
        with self._scratch.file(self._entry.members[0]) as path:
            for index, frame in enumerate(self._opened(path)):
                yield replace(frame, name=f"{self.name} frame {index}")

    def read(self, start: int, stop: int) -> list[Frame]:
        with self._scratch.file(self._entry.members[0]) as path:
            frames = self._opened(path).read(start, stop)
        return [replace(frame, name=f"{self.name} frame {start + index}") for index, frame in enumerate(frames)]


class ShardImages(_ShardSource):
    """Images in a shard, as the frames of a clip."""

    def read(self, start: int, stop: int) -> list[Frame]:
        if not 0 <= start < stop <= self._entry.num_frames:
            raise InputError(f"{self.name}: has {self._entry.num_frames} frames; {start} to {stop} were requested")
        return [self._frame(index) for index in range(start, stop)]

    def _frame(self, index: int) -> Frame:
        member = self._entry.members[index]
        name = self._scratch.name(member)
        with self._scratch.file(member) as path:
            pixels, palette = images.read_label_image(path) if self._kind == "labels" else (images.read_image(path), None)
        if pixels.shape[:2] != self.size:
            height, width = pixels.shape[:2]
            raise InputError(f"{name}: {width}x{height}, but the first frame is {self.size[1]}x{self.size[0]}")
        return Frame(pixels, index, name, palette=palette)
