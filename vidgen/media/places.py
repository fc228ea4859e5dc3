"""Paths of companion files, and free names next to existing files."""

import itertools
import json
import os
import re
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from pathlib import Path

from vidgen.errors import InputError
from vidgen.media import paths
from vidgen.media.frames import sidecar_path

_may_overwrite = ContextVar("may_overwrite", default=False)
_MAX_REPORT_BYTES = 1 << 20
LABELS_MARK = ".labels"
"""Endings of label maps stored next to their clips: `clip.labels.mkv` for `clip.mp4`."""


def labels_beside(clip: Path) -> Path:
    """The label maps of a clip: `clip.labels.mkv` beside `clip.mp4`, `frames.labels.mkv` beside the folder `frames`."""
    return _beside(clip, f"{LABELS_MARK}.mkv")


def named_labels_beside(clip: Path, name: str) -> Path:
    """Further label maps of a clip, of one named object: `clip.red-car.labels.mkv` beside `clip.mp4`.

    Those of a part of the clip have its cut in their name.
    """
    cut = os.fspath(clip).removeprefix(paths.split_cut(os.fspath(clip))[0]).replace(":", " to ")
    words = re.findall(r"\w+", f"{name} {cut}".lower())
    return _beside(clip, f".{'-'.join(words)}{LABELS_MARK}.mkv")


def guesses_beside(clip: Path) -> Path:
    """The folder of frames to paint: `clip.paint` beside `clip.mp4`."""
    return _beside(clip, ".paint")


def table_path(out: str | Path) -> Path:
    """The label table beside label maps: `labels.table.json` beside `labels/`, `clip.mkv.table.json` beside `clip.mkv`."""
    beside = sidecar_path(out)
    return beside.with_name(f"{beside.stem}.table.json")


def scene_path(out: str | Path) -> Path:
    """The scene file beside the label maps of a generated drive: `drive.mkv.scene.json` beside `drive.mkv`."""
    beside = sidecar_path(out)
    return beside.with_name(f"{beside.stem}.scene.json")


def head_path(out: str | Path) -> Path:
    """The head beside label maps: `labels.head.safetensors` beside `labels/`."""
    beside = sidecar_path(out)
    return beside.with_name(f"{beside.stem}.head.safetensors")


def finds_path(out: str | Path) -> Path:
    """The picture of what was found by name, beside label maps: `clip.mkv.found.png` beside `clip.mkv`."""
    beside = sidecar_path(out)
    return beside.with_name(f"{beside.stem}.found.png")


def look_path(out: str | Path) -> Path:
    """The model of a look beside the clip that was painted in it: `clip.look.safetensors` beside `clip.mp4`."""
    beside = Path(sidecar_path(out).with_suffix(""))
    return beside.with_name(f"{beside.stem}.look.safetensors")


def is_generated(clip: Path) -> bool:
    """Whether a video is the work of a model, as the file beside it says; none learns from that."""
    try:
        return "model_sha256" in json.loads(paths.read_bounded(sidecar_path(clip), _MAX_REPORT_BYTES))
    except InputError, ValueError, TypeError, RecursionError:
        return False


@contextmanager
def overwriting(is_allowed: bool) -> Iterator[None]:
    """Within the context, default names count as `free` if that is allowed: the user has asked to replace earlier results."""
    token = _may_overwrite.set(is_allowed)
    try:
        yield
    finally:
        _may_overwrite.reset(token)


def free(path: Path) -> Path:
    """The path, or, if it is taken, the first free one of `name-2.mp4`, `name-3.mp4`, ...; see also `overwriting`."""
    if _may_overwrite.get():
        return path
    names = (path.with_name(f"{path.stem}-{number}{path.suffix}") for number in itertools.count(2))
    return path if not os.path.lexists(path) else next(name for name in names if not os.path.lexists(name))


def result_beside(source: str | Path, suffix: str, mark: str = "") -> Path:
    """A free name for a result next to its source: `photo.mp4` beside `photo.jpg`."""
    path = _beside(Path(source), f"{mark}{suffix}")
    if _may_overwrite.get() and path.name.casefold() == _beside(Path(source), _suffix(source)).name.casefold():
        return path.with_stem(f"{path.stem}-2")  # a result never replaces its source
    return free(path)


def _suffix(source: str | Path) -> str:
    return Path(paths.split_cut(os.fspath(source))[0]).suffix


def _beside(source: Path, ending: str) -> Path:
    place = Path(paths.expanded(paths.split_cut(str(source))[0]))
    place = place if place.name not in ("", "..") else Path(place.absolute())
    return place.with_name(f"{paths.clip_name(place)}{ending}")
