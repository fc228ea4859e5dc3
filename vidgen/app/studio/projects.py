"""Projects of the studio: folders that other commands can read too. docs/recipes/studio.md lists their files."""

import hashlib
import itertools
import re
import shutil
import threading
from collections import OrderedDict
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from fractions import Fraction
from functools import cached_property
from pathlib import Path
from typing import Annotated, Literal

import numpy as np
from pydantic import BaseModel, ConfigDict, Field, ValidationError

from vidgen.app.studio import archives
from vidgen.app.studio.names import PLAIN, portable
from vidgen.app.studio.recognition import ColoredMaps, VideoKind, recognize_maps
from vidgen.errors import InputError
from vidgen.media import decoding, images
from vidgen.media.frames import Frame, FrameSource, open_source
from vidgen.media.imaging import conditions
from vidgen.media.labels import LabelTable
from vidgen.media.places import table_path
from vidgen.system import durable, platforms
from vidgen.system.durable.places import fingerprint

FORMAT = 1
UNKNOWN = 255
"""The id of unpainted pixels in the page and in painted files."""

MAX_CLASSES = 100
MAX_CANVAS_SIDE = 1280
"""Longest side of the canvas; larger clips are painted at this size."""

_NEAR, _NUM_RECENT = 16, 6
"""Frames to decode in passing instead of seeking, and frames to keep."""

_FILE = "project.json"
_UNFINISHED = ".vidgen-unfinished"
"""In a project that is being deleted, or created; the process that creates it holds this file's lock."""
_UPDATING = threading.Lock()
_ID = re.compile(r"[a-z0-9][a-z0-9-]{0,63}")
_SAVED = re.compile(r"\d+\.(mp4|mov|mkv)")
_FILE_ID = re.compile(rf"\d+/{PLAIN}")
_FileName = Annotated[str, Field(pattern=r"^[^/\\:.][^/\\:]*$")]


MapKind = Literal["painted", "layers", "motion", "depth"]
"""Painted frames say what the clip shows, and layers are painted over the result. The others are strokes on a photo."""
MAP_ROUTES: dict[str, MapKind] = {"maps": "painted", "layers": "layers", "motion": "motion", "depth": "depth"}
"""The kinds of painted maps, by the word in their route."""


class PaintClass(BaseModel):
    """A class of the palette."""

    model_config = ConfigDict(extra="forbid")

    name: str = Field(min_length=1, max_length=80)
    color: tuple[int, int, int]


_PALETTE = [
    PaintClass(name="background", color=(0, 0, 0)),
    PaintClass(name="subject", color=(40, 200, 255)),
    PaintClass(name="detail", color=(255, 190, 40)),
]


class Training(BaseModel):
    """SHA-256 of the label maps of the latest training, and of the checkpoints it replaces, which stay if it fails to start."""

    labels: str
    outdated: list[str]


class Details(BaseModel):
    """The content of `project.json`."""

    model_config = ConfigDict(extra="ignore")

    format: int = FORMAT
    name: str = Field(max_length=200)
    clip: str | None = Field(default=None, pattern=r"^[^/\\:]+$")
    classes: list[PaintClass] = Field(default_factory=list, max_length=MAX_CLASSES)
    frame: int = Field(default=0, ge=0)
    trained: Training | None = None
    doubts: list[int] = Field(default_factory=list)
    """Frames whose labels should be checked."""
    saved: str | None = None
    """`Project.content` of the edits and loops that do not record their own."""
    videos: list[_FileName] = Field(default_factory=list)
    """Files in `videos/`, if several were dropped in place of one clip."""
    titles: list[str] = Field(default_factory=list)
    """Their names as they were dropped, which a file may be unable to have."""
    last_deleted: int = Field(default=0, ge=0)
    """The highest number of a deleted result. None is given twice, since results refer to each other."""
    further: list[str] = Field(default_factory=list)
    """The ids of the files that can be played: corrected clips, and clips that a change was applied to."""
    has_maps: bool = False
    """Whether the clip holds label maps instead of footage."""
    label_encoding: str | None = None
    """Their table, if the user chose one."""
    kinds: dict[str, VideoKind] = Field(default_factory=dict)
    """What some reels hold, by their names, as it was recognized or as the user says."""
    footage: str | None = None
    """The reel that was dropped as the footage of label maps, depth or mattes."""
    is_drive: bool | None = None
    """None until it has been looked at."""
    note: str | None = None
    """A doubt about what the clip holds."""
    found: dict[int, str] = Field(default_factory=dict)
    """The words by which classes are searched."""
    overlooked: dict[str, list[tuple[int, int]]] = Field(default_factory=dict)
    """By such words, the first and last frame of each run that shows a person or a vehicle without the face or plate."""


@dataclass(frozen=True)
class Project:
    """A project folder.

    Attributes:
        folder: its path; the name is the project's id.
    """

    folder: Path

    @property
    def id(self) -> str:
        return self.folder.name

    def details(self) -> Details:
        """The content of `project.json`.

        Raises:
            InputError: the file is damaged or from a newer version.
        """
        path = self.folder / _FILE
        try:
            found = Details.model_validate_json(path.read_bytes())
        except (OSError, ValidationError) as error:
            raise InputError(f"{self.id}/{_FILE}: not a readable project") from error
        if found.format > FORMAT:
            raise InputError(f"{self.id}: was written by a newer version of vidgen")
        return found

    def save(self, details: Details) -> None:
        """Write `project.json` atomically."""
        durable.write_json(self.folder / _FILE, details.model_dump())

    def update(self, **changes: object) -> None:
        """Change fields of `project.json`."""
        with _UPDATING:
            self.save(self.details().model_copy(update=changes))

    @property
    def stem(self) -> str:
        """How the names of its downloads begin."""
        return portable(self.details().name)

    def with_given_names(self, text: str) -> str:
        """Name the project's files in a message as the user dropped them, without its folders."""
        folder = re.escape(str(self.folder))
        text = re.sub(rf"(?<={folder}[/\\])(?:(?:files[/\\]\d+|videos)[/\\](?:\.\.[/\\])+)", "", text)
        with suppress(InputError):
            name = self.details().name
            text = re.sub(rf"{folder}[/\\]clip\b", lambda _: name, text)
        return re.sub(rf"{folder}[/\\]((videos|films|in|out|files[/\\]\d+)[/\\])?", "", text)

    def changed(self) -> float:
        """When it was last worked on, in seconds since the epoch."""
        times = []
        for path in self.folder.glob("[!.]*"):
            with suppress(FileNotFoundError):  # a job has replaced it
                times.append(path.stat().st_mtime)
        return max(times, default=0)

    @property
    def clip(self) -> Path | None:
        """The clip, or the first of several videos."""
        details = self.details()
        if details.clip is None:
            return self.folder / "videos" / details.videos[0] if details.videos else None
        return self.folder / details.clip

    @property
    def clip_kind(self) -> str:
        """How `Clip` shows it."""
        details = self.details()
        return f"maps:{details.label_encoding or ''}" if details.has_maps else "pictures"

    def adopt(self, name: str, table: Path | None = None) -> None:
        """Make a file or a folder in the project its clip, and recognize what it holds.

        Args:
            table: a label table that came with it.

        Raises:
            InputError: it cannot be read.
        """
        path = self.folder / name
        if table is not None:
            copy_file(table, table_path(path))
        verdict = recognize_maps(path)
        self.update(clip=name, has_maps=verdict.has_maps, note=verdict.note and self.with_given_names(verdict.note))
        self.check_clip()

    def check_clip(self) -> None:
        """Raise `InputError` if it cannot be shown."""
        if self.clip is not None:
            Clip(self.clip, kind=self.clip_kind).frame(0)

    @property
    def files(self) -> Path:
        """What was dropped besides the clip, such as looks and backgrounds, each in a numbered folder."""
        return self.folder / "files"

    def file(self, name: str) -> Path:
        """The one of its `files` with an id.

        Raises:
            InputError: there is none.
        """
        if _FILE_ID.fullmatch(name) and (self.files / name).exists():
            return self.files / name
        raise InputError(f"{name[:80]}: no such file in this project")

    @contextmanager
    def trying(self, file: str) -> Iterator[None]:
        """Remove one of its `files` again if the first use of it fails."""
        path, is_new = self.file(file), file not in self.details().further
        try:
            yield
        except BaseException:
            if is_new:
                self.update(further=[other for other in self.details().further if other != file])
                shutil.rmtree(path.parent, ignore_errors=True)
            raise

    @property
    def labels(self) -> Path:
        """Label maps of the whole clip."""
        return self.folder / "clip.labels.mkv"

    @property
    def instances(self) -> Path:
        """Instance maps of the whole clip; there are none for palettes too large to be counted."""
        return self.folder / "clip.instances.mkv"

    @property
    def confidence(self) -> Path:
        """How certain the label maps are, 0..255."""
        return self.folder / "clip.confidence.mkv"

    @property
    def run(self) -> Path:
        return self.folder / "run"

    @property
    def has_current_run(self) -> bool:
        """Whether training on the current label maps has started."""
        config, trained = self.run / "config.yaml", self.details().trained
        if not (config.is_file() and self.labels.is_file()):
            return False
        if trained is None:  # the run was made elsewhere, or by an earlier version
            return self.labels.stat().st_mtime <= config.stat().st_mtime
        now = self.training()
        return trained.labels == now.labels and not set(trained.outdated) & set(now.outdated)

    def training(self) -> Training:
        """What a training that starts now is based on."""
        return Training(labels=fingerprint(self.labels).sha256, outdated=list(_digests(self.manifests).values()))

    @property
    def manifests(self) -> list[Path]:
        """One file for each complete checkpoint."""
        return sorted(self.run.glob("checkpoints/step-*/manifest.json"))

    @property
    def films(self) -> Path:
        return self.folder / "films"

    @property
    def edits(self) -> Path:
        return self.folder / "edits.json"

    @property
    def arrows(self) -> Path:
        return self.folder / "arrows.json"

    @property
    def loop(self) -> Path:
        return self.folder / "loop.json"

    @property
    def change(self) -> Path:
        return self.folder / "change.json"

    @property
    def models(self) -> Path:
        """The changes that were learned."""
        return self.folder / "models"

    @property
    def regions(self) -> Path:
        """What moves in the photo, as `vidgen animate --save-mask` writes it; without this file, that is looked for."""
        return self.folder / "regions.png"

    def videos(self) -> list[Path]:
        """Saved videos, the latest last."""
        return sorted(self.films.glob("[!.]*.mp4"), key=lambda path: (len(path.name), path.name))

    def saved_files(self) -> list[Path]:
        """Saved videos of any format, the latest last."""
        return sorted((path for path in self.films.glob("*.*") if _SAVED.fullmatch(path.name)), key=lambda path: int(path.stem))

    def new_video(self, suffix: str = ".mp4") -> Path:
        """The path of the next video."""
        self.films.mkdir(exist_ok=True)
        number = 1 + max([self.details().last_deleted, *(int(path.stem) for path in self.saved_files())])
        while any(map(durable.holder, self.films.glob(f".{number:03d}.*.lock"))):  # by a command that outlived its studio
            number += 1
        path = self.films / f"{number:03d}{suffix}"
        for leftover in self.films.glob(f"{path.stem}.*"):  # of an attempt that failed
            leftover.unlink()
        return path

    def content(self) -> str:
        """A fingerprint of all that a saved video depends on."""
        painted = *self.painted("layers").values(), *self.painted("motion").values(), *self.painted("depth").values()
        return _fingerprint_of(self.labels, self.edits, self.arrows, *painted, *self.manifests, self.loop)

    def tracks(self) -> str:
        """A fingerprint of the label maps of the whole clip."""
        return _fingerprint_of(self.labels)

    def painted(self, kind: MapKind = "painted") -> dict[int, Path]:
        """Painted frames, or layers, by their index."""
        files = (self.folder / kind).glob("*.png")
        return {int(path.stem): path for path in sorted(files) if path.stem.isdecimal()}

    def painted_path(self, frame: int, kind: MapKind = "painted") -> Path:
        return self.folder / kind / f"{frame:05d}.png"

    def version(self, frame: int, kind: MapKind = "painted") -> str:
        """A value that changes whenever the painted frame does."""
        return version_of(self.painted_path(frame, kind))

    def versions(self) -> dict[str, str]:
        """The version of the clip and of every file that a page can change, by the route that saves it."""
        files = {"clip": self.clip or self.folder, **{path.stem: path for path in (self.edits, self.arrows, self.loop)}}
        files |= {f"{route}/{frame}": path for route, kind in MAP_ROUTES.items() for frame, path in self.painted(kind).items()}
        return {route: version_of(path) for route, path in files.items()}

    def table(self) -> LabelTable:
        """The classes of the palette, stored by their number."""
        classes = self.details().classes
        names = tuple(one.name for one in classes)
        return LabelTable(names, tuple(one.color for one in classes), tuple(range(len(classes))), (UNKNOWN,))


def _digests(paths: Iterable[Path]) -> dict[Path, str]:
    """SHA-256 of the files that exist; a running training may prune a checkpoint at any moment."""
    digests = {}
    for path in filter(Path.is_file, paths):
        with suppress(FileNotFoundError):
            digests[path] = fingerprint(path).sha256
    return digests


def _fingerprint_of(*paths: Path) -> str:
    described = " ".join(path.name + digest for path, digest in _digests(paths).items())
    return hashlib.sha256(described.encode()).hexdigest()


class Clip:
    """Random access to the frames of a clip, quick for neighboring frames; thread-safe.

    Args:
        kind: `pictures`; `labels` for ids; `maps`, or `maps:TABLE`, for the label maps of a street in color.
    """

    def __init__(self, path: Path, *, kind: str = "pictures") -> None:
        self.path = path
        self._lock = threading.Lock()
        self._source: FrameSource
        if kind.startswith("maps"):
            self._source = ColoredMaps(path, kind.partition(":")[2] or None)
        else:
            self._source = open_source(path, kind="labels" if kind == "labels" else "pictures")
        self._recent: OrderedDict[int, np.ndarray] = OrderedDict()
        self._ahead: Iterator[Frame] = iter(())
        self._next = -_NEAR  # nothing is near
        self._stays_open = not (kind == "labels" and platforms.LOCKS_OPEN_FILES)  # jobs replace label maps

    @cached_property
    def num_frames(self) -> int:
        with self._lock:
            return self._source.num_frames if self._source.num_frames is not None else self._source.count()

    @property
    def size(self) -> tuple[int, int]:
        """(height, width)."""
        return self._source.size

    @property
    def pixel_aspect(self) -> Fraction:
        """The width of a pixel by its height."""
        return self._source.pixel_aspect

    @property
    def rate(self) -> float:
        return float(self._source.frame_rate)

    @property
    def has_sound(self) -> bool:
        return self._source.audio is not None

    def check(self, index: int) -> None:
        """Raise `InputError` unless there is such a frame."""
        if not 0 <= index < self.num_frames:
            raise InputError(f"frame {index}: the clip has {self.num_frames} frames")

    def frame(self, index: int) -> np.ndarray:
        """Pixels of a frame.

        Raises:
            InputError: there is no such frame, or it cannot be read.
        """
        self.check(index)
        with self._lock:
            if index in self._recent:
                self._recent.move_to_end(index)
                return self._recent[index]
            if not 0 <= index - self._next < _NEAR:
                self._ahead, self._next = self._source.between(index, self.num_frames), index
            place, self._next = self._next, self.num_frames  # seeks again after a failure
            frame = next(itertools.islice(self._ahead, index - place, None), None)
            if frame is None:
                raise InputError(f"frame {index}: cannot be read")
            self._ahead, self._next = (self._ahead, index + 1) if self._stays_open else (iter(()), -_NEAR)
            self._recent[index] = frame.pixels
            while len(self._recent) > _NUM_RECENT:
                self._recent.popitem(last=False)
            return frame.pixels


def canvas_size(size: tuple[int, int], side: int = MAX_CANVAS_SIDE) -> tuple[int, int]:
    """(height, width) of the canvas for a clip of `size`."""
    factor = min(1.0, side / max(size))
    return max(1, round(size[0] * factor)), max(1, round(size[1] * factor))


def reduced(pixels: np.ndarray, side: int = MAX_CANVAS_SIDE) -> np.ndarray:
    """An image, uint8 [H,W,3], with no side longer than `side`."""
    return conditions.resize_image(pixels, canvas_size((pixels.shape[0], pixels.shape[1]), side))


def as_displayed(pixels: np.ndarray, pixel_aspect: Fraction, side: int | None = MAX_CANVAS_SIDE) -> np.ndarray:
    """A frame, uint8 [H,W,3], with square pixels and no side longer than `side`."""
    size = pixels.shape[0], round(pixels.shape[1] * pixel_aspect)
    return conditions.resize_image(pixels, size if side is None else canvas_size(size, side))


class Projects:
    """All projects below one folder."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder

    def __iter__(self) -> Iterator[Project]:
        """Projects, the most recently changed first."""
        projects = (Project(path.parent) for path in self.folder.glob(f"*/{_FILE}") if self._has(path.parent.name))
        yield from sorted(projects, key=Project.changed, reverse=True)

    def get(self, name: str) -> Project:
        """The project with an id.

        Raises:
            InputError: there is no such project.
        """
        if self._has(name):
            return Project(self.folder / name)
        raise InputError(f"{name}: no such project")

    def _has(self, name: str) -> bool:
        folder = self.folder / name
        return bool(_ID.fullmatch(name)) and (folder / _FILE).is_file() and not (folder / _UNFINISHED).exists()

    def remove_leftovers(self) -> None:
        """Remove the uploads and the unfinished projects of studios that were killed."""
        durable.sweep(self.folder)
        for mark in self.folder.glob(f"*/{_UNFINISHED}"):
            if durable.holder(mark) is None and mark.exists():
                _remove(mark.parent)

    def delete(self, project: Project) -> None:
        """Remove a project; an interruption leaves no part of it listed."""
        durable.operations.replace(project.folder / _FILE, project.folder / _UNFINISHED)  # works on a full disk too
        _remove(project.folder)

    def _new_folder(self, name: str) -> Path:
        stem = re.sub(r"[^a-z0-9]+", "-", name.lower()).strip("-")[:48] or "project"
        self.folder.mkdir(parents=True, exist_ok=True)
        for number in range(1, 10_000):
            folder = self.folder / (stem if number == 1 else f"{stem}-{number}")
            try:
                folder.mkdir()
            except FileExistsError:
                continue
            return folder
        raise InputError(f"{name}: too many projects of this name")

    @contextmanager
    def creating(self, name: str) -> Iterator[Project]:
        """Make a project, which is listed once the context ends. Nothing stays of it if the context fails."""
        project = Project(self._new_folder(name))
        try:
            with durable.lock(project.folder / _UNFINISHED):
                project.save(Details(name=name[:200], classes=_PALETTE))
                yield project
            durable.operations.sync(project.folder)
        except BaseException as error:
            if isinstance(error, InputError):
                error.args = (project.with_given_names(str(error)),)
            shutil.rmtree(project.folder, ignore_errors=True)
            raise

    def add(self, clip: Path, file: str | None = None, table: Path | None = None) -> Project:
        """Create a project with a copy of a clip, or from an exported project; an unreadable file leaves nothing behind.

        Args:
            file: name of the clip, if it differs from the path.
            table: the label table of label maps.

        Raises:
            InputError: it is not a clip, by name or by content.
            OutputError: it cannot be copied.
        """
        name = Path((file or clip.name).replace("\\", "/")).name[:200]
        check_clip_name(name)
        with self.creating(Path(name).stem) as project:
            suffix = Path(name).suffix.lower()
            if suffix == archives.SUFFIX:
                archives.unpack(clip, project.folder)
                project.check_clip()
            else:
                copy_file(clip, project.folder / f"clip{suffix}")
                project.adopt(f"clip{suffix}", table)
        return project


def _remove(folder: Path) -> None:
    (folder / _FILE).unlink(missing_ok=True)
    shutil.rmtree(folder, ignore_errors=True)


def copy_file(source: Path, target: Path) -> None:
    """Copy a file into a project.

    Raises:
        OutputError: it cannot be written.
    """
    try:
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(source, target)
    except OSError as error:
        raise durable.describe_write_failure(error, target) from error


def check_clip_name(name: str) -> None:
    """Refuse files that are neither clips nor projects.

    Raises:
        InputError: the suffix is not that of a video, an image or an exported project.
    """
    if not (decoding.is_video(Path(name)) or images.is_image(Path(name)) or Path(name).suffix.lower() == archives.SUFFIX):
        raise InputError(f"{name}: is neither a video nor an image")


def save_painted(project: Project, frame: int, ids: np.ndarray, size: tuple[int, int], kind: MapKind = "painted") -> None:
    """Write a painted frame at the clip's size. An unpainted one is removed, unless it ends an earlier layer."""
    path = project.painted_path(frame, kind)
    ends_layer = kind == "layers" and any(other < frame for other in project.painted(kind))
    if (ids == UNKNOWN).all() and not ends_layer:
        path.unlink(missing_ok=True)
        return
    path.parent.mkdir(exist_ok=True)
    durable.write_bytes(path, images.encode_png(np.ascontiguousarray(_resized(ids, size)), fast=True))


def is_saved(project: Project, frame: int, ids: np.ndarray, size: tuple[int, int], kind: MapKind = "painted") -> bool:
    """Whether the project already has this very painting."""
    path = project.painted_path(frame, kind)
    return np.array_equal(read_map(path, size), _resized(ids, size)) if path.is_file() else bool((ids == UNKNOWN).all())


def _resized(ids: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    return (ids if ids.shape == size else conditions.resize_labels(ids.astype(np.int64), size)).astype(np.uint8)


def version_of(path: Path) -> str:
    """A value that changes whenever a file does."""
    try:
        return str(path.stat().st_mtime_ns)
    except FileNotFoundError:
        return "0"


def read_map(path: Path, size: tuple[int, int] | None) -> np.ndarray:
    """A painted frame at `size` or at its own, uint8 [H,W]."""
    ids = images.read_labels(path)
    if ids.ndim != 2:
        raise InputError(f"{path.name}: is not a single-channel label map")
    return _resized(np.where(ids > MAX_CLASSES, UNKNOWN, ids), size or (ids.shape[0], ids.shape[1]))
