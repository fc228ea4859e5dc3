"""The table of file types, and descriptions of paths for messages."""

import os
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple


class FileKind(NamedTuple):
    """The type of files with a suffix.

    Attributes:
        name: description.
        reader: format for reading images with Pillow; empty for other files.
        writer: format for writing; empty if not supported.
    """

    name: str
    reader: str = ""
    writer: str = ""


_OTHER_VIDEOS = (
    *(".m4v", ".3gp", ".3g2", ".f4v", ".qt", ".lrv", ".insv", ".ts", ".mts", ".m2ts", ".m2t", ".mpg", ".mpeg", ".vob", ".wmv"),
    *(".asf", ".avi", ".divx", ".y4m", ".flv", ".ogv", ".mxf", ".gxf", ".nut", ".wtv", ".dav", ".dv", ".dif", ".rm", ".rmvb"),
    *(".h264", ".264", ".h265", ".265", ".hevc", ".m1v", ".m2v", ".mpv", ".vc1", ".ivf", ".obu", ".mjpeg", ".mjpg"),
)
"""Suffixes tell which files of a folder are videos. FFmpeg identifies a file by its content, whatever its name."""
_KINDS = {
    ".mp4": FileKind("a video", writer="mp4"),
    ".mov": FileKind("a video", writer="mov"),
    ".mkv": FileKind("a video", writer="matroska"),
    ".webm": FileKind("a video", writer="webm"),
    ".gif": FileKind("a video", writer="gif"),
    **dict.fromkeys(_OTHER_VIDEOS, FileKind("a video")),
    ".apng": FileKind("an image", "PNG", "PNG"),
    ".webp": FileKind("an image", "WEBP", "WEBP"),
    ".png": FileKind("an image", "PNG", "PNG"),
    **dict.fromkeys((".jpg", ".jpeg", ".jfif", ".jpe"), FileKind("an image", "JPEG")),
    **dict.fromkeys((".tif", ".tiff"), FileKind("an image", "TIFF")),
    **dict.fromkeys((".ppm", ".pgm"), FileKind("an image", "PPM")),
    **dict.fromkeys((".heic", ".heif", ".hif"), FileKind("an image", "HEIF")),
    ".avif": FileKind("an image", "AVIF"),
    ".bmp": FileKind("an image", "BMP"),
    **dict.fromkeys((".yaml", ".yml"), FileKind("a configuration file")),
    **dict.fromkeys((".safetensors", ".pth", ".pt", ".ckpt"), FileKind("a weights file")),
    **dict.fromkeys((".flo", ".pfm"), FileKind("a flow file")),
    ".json": FileKind("a JSON file"),
    ".csv": FileKind("a table"),
    ".html": FileKind("a page"),
}
VIDEOS = {suffix: kind for suffix, kind in _KINDS.items() if kind.name == "a video"}
IMAGES = {suffix: kind for suffix, kind in _KINDS.items() if kind.name == "an image"}
WRITTEN = (*(suffix for suffix, kind in _KINDS.items() if kind.writer), ".exr", ".dpx", ".tif", ".tiff", ".ppm")
"""Suffixes of single output files for frames."""
_MAX_ENTRIES = 10_000


def kind_of(path: str | Path) -> str:
    """Describe a path, such as "a video", "a run folder" or "a folder of images"; "nothing" if it does not exist."""
    path = Path(path)
    try:
        if path.is_dir():
            return _kind_of_folder(path)
        if not path.exists():
            return "nothing"
        if not path.is_file():
            return "neither a file nor a folder"
    except OSError, ValueError:
        return "nothing"
    return _KINDS.get(path.suffix.lower(), FileKind("a file")).name


def _kind_of_folder(path: Path) -> str:
    names = {entry.name for _, entry in zip(range(_MAX_ENTRIES), os.scandir(path), strict=False)}
    if "checkpoints" in names and ("config.yaml" in names or "metrics.jsonl" in names):
        return "a run folder"
    if "model.safetensors" in names:
        return "a checkpoint folder"
    if not names:
        return "an empty folder"
    is_of_images = any(Path(name).suffix.lower() in IMAGES for name in names)
    return "a folder of images" if is_of_images else "a folder"


def is_model(path: str | Path) -> bool:
    """Whether a path looks like a trained model."""
    return kind_of(path) in ("a run folder", "a checkpoint folder", "a weights file")


def is_material(path: str | Path) -> bool:
    """Whether a path is an input for models: a video, an image or a folder of images."""
    return kind_of(path) in ("a video", "an image", "a folder of images")


def other_kind(path: str | Path, *expected: str) -> str | None:
    """The kind of a path if it is known and not one of `expected`; None otherwise."""
    kind = kind_of(path)
    return None if kind in ("nothing", "a file", "a folder", *expected) else kind


def swapped(model: str | Path, others: Iterable[str | Path]) -> str | Path | None:
    """The first of `others` that is a model, if `model` is not."""
    if is_model(model) or not is_material(model):
        return None
    return next((other for other in others if is_model(other)), None)
