"""The file beside the maps of a generated drive, from which a street takes the true camera, traffic and depth.

It holds the parameters of the drive, which determine all of it, and hashes that tie it to its maps.
"""

import hashlib
import json
import logging
from dataclasses import asdict, dataclass, replace
from pathlib import Path

import numpy as np
import pydantic

from vidgen.data.drives import TABLE, Drive
from vidgen.data.drives.planner import has_classes_of_drives
from vidgen.data.drives.scene_planner import ScenePlanner
from vidgen.errors import InputError
from vidgen.media.frames import FrameSource
from vidgen.media.label_recognition import table_beside
from vidgen.media.labels import LabelTable
from vidgen.media.places import scene_path
from vidgen.streets.library import Library
from vidgen.system import durable

log = logging.getLogger(__name__)

_WAY_ON = "make the drive again with 'vidgen data drive', or delete this file to estimate the street from the label maps"
FORMAT, VERSION = "vidgen-scene", 1
_MAX_BYTES = 1 << 16
_MIN_AGREEMENT = 0.999
"""This share of a map must be rendered again alike. Other CPUs round a few pixels of the outlines differently."""


class _Content(pydantic.BaseModel, allow_inf_nan=False):
    drive: Drive
    labels_sha256: str
    instances_sha256: str


@dataclass(frozen=True)
class SceneFile:
    """A scene file that matches some label maps, which show its drive from the frame `start` on."""

    path: Path
    drive: Drive
    start: int

    @property
    def table(self) -> LabelTable:
        """The classes of all generated drives."""
        return TABLE

    def can_be_drawn_with(self, library: Library) -> bool:
        """Tell whether a library has all of those classes."""
        return has_classes_of_drives(library.class_names)

    def planner(self, size: tuple[int, int], library: Library) -> ScenePlanner:
        """Return a planner that gives the true plans, for frames of a (height, width)."""
        return ScenePlanner(replace(self.drive, size=size), self.start, library)


def write_scene(drive: Drive, labels: Path, instances: Path) -> None:
    """Write the scene file of the maps that have just been saved as videos or folders."""
    hashes = {"labels_sha256": _hash_of(durable.staged(labels)), "instances_sha256": _hash_of(durable.staged(instances))}
    durable.write_json(scene_path(labels), {"format": FORMAT, "version": VERSION, "drive": asdict(drive), **hashes})


def scene_beside(labels: FrameSource, instances: FrameSource | None = None) -> SceneFile | None:
    """Read the scene file of some label maps; None if they have none, or have been changed since it was written.

    Raises:
        InputError: it is damaged, or describes another drive than the one that it was written for.
    """
    place = _place_of(labels)
    if place is None or not place.name or not (path := scene_path(place)).is_file():
        return None
    content = _read(path)
    start = _start_within(labels, content.labels_sha256)
    if start is None:
        change = "belongs to other label maps, or they were edited or cut"
    elif instances is not None and _start_within(instances, content.instances_sha256) != start:
        change = "belongs to other instance maps, or they were edited or cut"
    elif (beside := table_beside(labels)) and beside[1].to_dict() != TABLE.by_color.to_dict():
        change = f"does not match the label table {beside[0]}"
    elif _shows(labels, content.drive, start):
        return SceneFile(path, content.drive, start)
    else:
        raise InputError(f"{path.name}: describes a street scene that does not match the label maps", hint=_WAY_ON)
    log.warning("%s: this scene file %s; the street is estimated from the label maps", path.name, change)
    return None


def _read(path: Path) -> _Content:
    try:
        with path.open("rb") as file:
            values = json.loads(file.read(_MAX_BYTES))
        if (values["format"], values["version"]) == (FORMAT, VERSION):
            return _Content.model_validate(values)
    except (OSError, ValueError, LookupError, TypeError, RecursionError, InputError) as error:
        raise InputError(f"{path.name}: is damaged", hint=_WAY_ON) from error
    raise InputError(
        f"{path.name}: is {values['format']!r} version {values['version']!r}; expected {FORMAT!r} version {VERSION}", hint=_WAY_ON
    )


def _place_of(source: FrameSource) -> Path | None:
    """Return the video or the folder that some frames come from."""
    if not source.paths:
        return None
    return source.paths[0].absolute().parent if source.frame_names else source.paths[0]


def _files_of(place: Path) -> list[Path]:
    return sorted(place.glob("[!.]*.png"), key=lambda file: (len(file.name), file.name)) if place.is_dir() else [place]


def _hash_of(place: Path) -> str:
    return hashlib.sha256("".join(durable.fingerprint(file).sha256 for file in _files_of(place)).encode()).hexdigest()


def _start_within(source: FrameSource, sha256: str) -> int | None:
    """Return where some frames begin in the maps with a hash, or None if they are not consecutive frames of those."""
    place = _place_of(source)
    if place is None or _hash_of(place) != sha256:
        return None
    if not place.is_dir():
        return source.num_before
    files, chosen = _files_of(place), [file.absolute() for file in source.paths]
    start = files.index(chosen[0]) if chosen[0] in files else 0
    return start if files[start : start + len(chosen)] == chosen else None


def _shows(labels: FrameSource, drive: Drive, start: int) -> bool:
    """Render the last map again. That reveals edited parameters, and a generator that has changed since."""
    if drive.size != labels.size:
        return False
    last = labels.count() - 1
    (given,) = labels.read(last, last + 1)
    try:
        with np.errstate(all="ignore"):
            expected = TABLE.colorize(next(drive.frames(1, start + last)).labels)
    except ArithmeticError, ValueError:  # its numbers are absurd
        return False
    return given.pixels.shape == expected.shape and bool((given.pixels == expected).all(axis=-1).mean() >= _MIN_AGREEMENT)
