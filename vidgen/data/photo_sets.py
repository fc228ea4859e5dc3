"""A data set of photos in any layout, such as that of YOLO, COCO or Pascal VOC, and the copy of it that changed photos go into.

Photos keep their names and sizes, so annotations need no parser: only the paths that would lead back to the originals are changed.
"""

from __future__ import annotations

import json
import logging
import os
import re
from collections.abc import Iterator
from pathlib import Path, PureWindowsPath

from vidgen import durable, progress
from vidgen.errors import InputError
from vidgen.media import images, paths

log = logging.getLogger(__name__)

_ANNOTATIONS = (".txt", ".json", ".jsonl", ".xml", ".yaml", ".yml", ".csv", ".data", ".names", ".pbtxt", ".md", "")
"""Suffixes of the files that are carried over. Caches and archives are not, since they may hold the original pixels."""
_MAX_FILE_BYTES = 4 << 30
_YOLO_ROOT = re.compile(rb"""(?m)^path:[ \t]*["']?([^"'#\r\n]*)["']?""")


def list_photos(root: Path) -> list[Path]:
    """List the images at any depth of a folder.

    Raises:
        InputError: it is no folder, or has none.
    """
    if not root.exists():
        raise paths.missing(root)
    if not root.is_dir() or not (photos := list(filter(images.is_image, _files_below(root)))):
        raise InputError(f"{paths.display(root)}: expected a folder with photos")
    return photos


def has_several_sizes(folder: Path) -> bool:
    """Tell whether the images directly in a folder differ in size, and so cannot be the frames of a video."""
    sizes = map(images.read_size, filter(images.is_still, paths.list_folder(folder)))
    first = next(sizes, None)
    return any(size != first for size in sizes)


def carry_annotations(root: Path, out: Path, *, overwrite: bool) -> int:
    """Copy the annotation files of a data set to the same places in another folder, and return their number.

    Raises:
        OutputError: another file is in the way.
    """
    others = [file for file in _files_below(root) if not images.is_image(file)]
    files = [file for file in others if file.suffix.lower() in _ANNOTATIONS]
    if left_out := {file.suffix.lower() for file in others}.difference(_ANNOTATIONS):
        log.warning("%s: files of these types are not copied to the output: %s", paths.display(root), paths.few(sorted(left_out)))
    for file in progress.follow(files, "copying annotations", len(files)):
        target = out / file.relative_to(root)
        content = _with_moved_paths(paths.read_bounded(file, _MAX_FILE_BYTES) if file.stat().st_size else b"", root, out)
        if file.suffix.lower() in (".yaml", ".yml"):
            content = _with_moved_yolo_root(content, file.parent, target.parent)
        if not (target.is_file() and target.read_bytes() == content):
            durable.check_places([durable.Output(target)], inputs=[file], overwrite=overwrite)
            durable.write_bytes(target, content)
    return len(files)


def _files_below(folder: Path, above: tuple[Path, ...] = ()) -> Iterator[Path]:
    """Yield the visible files. Data sets often link to their photos, so links are followed, except in circles."""
    if folder.resolve() not in above:
        for path in paths.list_folder(folder):
            if path.is_dir():
                yield from _files_below(path, (*above, folder.resolve()))
            elif path.is_file():
                yield path


def _with_moved_paths(content: bytes, root: Path, out: Path) -> bytes:
    """Make absolute paths into one folder lead into another."""
    spellings = b"|".join(re.escape(os.fsencode(place.as_posix())) for place in (Path(os.path.abspath(root)), root.resolve()))
    return re.sub(rb"(?<![\w./-])(?:" + spellings + rb")(?=/)", lambda _: os.fsencode(out.resolve().as_posix()), content)


def _with_moved_yolo_root(content: bytes, folder: Path, new_folder: Path) -> bytes:
    """Replace the `path` of Ultralytics' data.yaml. It names a folder below the file, or else is taken for the file's own."""
    if not (stated := _YOLO_ROOT.search(content)) or b"train:" not in content:
        return content
    parts = [part for part in PureWindowsPath(os.fsdecode(stated[1].strip())).parts if part != ".." and "\\" not in part]
    endings = (Path(*parts[start:]) for start in range(len(parts) + 1))
    below = next(ending for ending in endings if (folder / ending).is_dir())
    line = f"path: {json.dumps((new_folder / below).resolve().as_posix(), ensure_ascii=False)} "
    return content[: stated.start()] + os.fsencode(line) + content[stated.end() :]
