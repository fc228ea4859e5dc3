"""The report beside label maps: which clip they are of, and how they were made.

Maps are found by the stem of their clip, which another clip may share. So their report holds a fingerprint of the clip.
"""

import functools
import hashlib
import json
from contextlib import suppress
from pathlib import Path, PureWindowsPath
from typing import Any

import pydantic

from vidgen.errors import InputError
from vidgen.media import decoding, paths
from vidgen.media.frames import FrameSource, open_source, sidecar_path
from vidgen.system import durable

SEARCH_VERSION = 1
"""Rises when the search by name stops missing something. Version 1 finds heads that earlier searches left sharp."""
_MAX_REPORT_BYTES = 1 << 24
_COPY_SECONDS = 10
"""Files that were copied together differ in age by less."""


class LabelReport(pydantic.BaseModel):
    """What later commands need to know about label maps. Maps of other programs have none, and older ones only some.

    Attributes:
        input: the name of their clip.
        found: the objects that were found by name.
        boxes: the classes whose masks are widened boxes.
        search_version: see `SEARCH_VERSION`.
        searched_jumps: whether a search without a version saw the frames that do not follow from their neighbors.
        lost, overlooked: by class, the first and last frame of each range to check.
    """

    input: str | None = None
    clip_fingerprint: str | None = None
    head: str | None = None
    found: list[dict[str, Any]] = []
    boxes: list[str] = []
    search_version: int = 0
    searched_jumps: bool = False
    lost: dict[str, list[tuple[int, int]]] = {}
    overlooked: dict[str, list[tuple[int, int]]] = {}

    @classmethod
    def beside(cls, maps: str | Path) -> LabelReport:
        """Read the report of some label maps; an empty one if there is none."""
        try:
            return cls.model_validate(json.loads(paths.read_bounded(sidecar_path(maps), _MAX_REPORT_BYTES)))
        except InputError, ValueError, RecursionError:
            return cls()

    @property
    def is_cache(self) -> bool:
        """Whether an edit kept the maps only to save a later search. Those that someone asked for come with a head."""
        return bool(self.found) and self.head is None

    def names_sibling(self, clip: Path) -> bool:
        """Whether the maps were made for a file with the stem of a clip, but another suffix."""
        labeled = PureWindowsPath(paths.split_cut(self.input or "")[0])  # it takes both kinds of slashes
        return labeled.stem == clip.stem and labeled.suffix.lower() != clip.suffix.lower()


def clip_fingerprint(clip: FrameSource) -> str | None:
    """Hash the files of a clip and the part of them that it shows; None without files. Names and dates do not count."""
    if not clip.paths:
        return None
    contents = [_sha256(file, (status := file.stat()).st_ino, status.st_size, status.st_mtime_ns) for file in clip.paths]
    return hashlib.sha256(f"{' '.join(contents)} {clip.num_before} {clip.count()}".encode()).hexdigest()


def are_maps_of(maps: Path, location: Path, clip: FrameSource) -> bool:
    """Whether label maps belong to the clip in a file or folder. Without a fingerprint, names and dates have to tell.

    Raises:
        InputError: nothing tells which of two clips they belong to, or whether the clip has changed since.
    """
    report = LabelReport.beside(maps)
    if report.clip_fingerprint is not None:
        return report.clip_fingerprint == clip_fingerprint(clip)
    if report.names_sibling(location):
        return False
    if report.input is None and (twin := _twin(location, clip)):
        raise InputError(
            f"{paths.display(maps)}: may be the label maps of {clip.name} or of {paths.display(twin)}",
            hint="rename the clip that they do not belong to",
        )
    if all(file.stat().st_mtime <= maps.stat().st_mtime + _COPY_SECONDS for file in clip.paths):
        return True
    if report.is_cache:
        return False
    raise InputError(
        f"{clip.name}: is newer than its label maps {paths.display(maps)}, which may show an earlier version of it",
        hint="if they still fit, give their file as the argument after the clip; otherwise delete them",
    )


def _twin(location: Path, clip: FrameSource) -> Path | None:
    """Find another video with the stem, size and length of a clip."""
    for file in paths.list_folder(location.parent) if location.is_file() else ():
        if file.stem == location.stem and file.is_file() and not file.samefile(location) and decoding.is_video(file):
            with suppress(InputError):
                other = open_source(file)
                if (other.size, other.count()) == (clip.size, clip.count()):
                    return file
    return None


@functools.lru_cache
def _sha256(file: Path, *_version: int) -> str:
    return durable.fingerprint(file).sha256
