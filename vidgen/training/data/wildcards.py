"""Places of a data set that are given with `*`, such as `*/sharp` or `*_GT.jpg`. What the `*` stands for pairs the clips."""

import glob
import os
import re
from collections.abc import Iterator
from pathlib import Path

from vidgen.errors import InputError
from vidgen.media import decoding, images, paths
from vidgen.media.folders import without_side_files


def has_wildcard(root: Path, place: str) -> bool:
    """Whether a place under the root is to be expanded. An existing name never is."""
    return "*" in place and not os.path.lexists(root / place)


def names_one_clip(path: Path) -> bool:
    """Whether a path that does not exist stands for frames: a numbered pattern such as `plate.%04d.png`, or a cut of a clip."""
    if os.path.lexists(path):
        return False
    location, cut = paths.split_cut(os.fspath(path))
    return paths.is_pattern(location) or (bool(cut) and os.path.lexists(location))


def is_expanded(path: Path) -> bool:
    """Whether a path stands for clips although it does not exist."""
    return names_one_clip(path) or has_wildcard(Path(), os.fspath(path))


def split_at_wildcard(path: Path) -> tuple[Path, str]:
    """Return the last folder of a path that has no wildcard, and the place under it."""
    root = next(parent for parent in path.parents if not has_wildcard(Path(), os.fspath(parent)))
    return root, path.relative_to(root).as_posix()


def matching_files(root: Path, place: str) -> dict[str, Path]:
    """Return the folders, videos and images at a place, each named by the parts that its wildcards matched.

    Raises:
        InputError: there are none.
    """
    found = {"/".join(filter(None, parts)): path for parts, path in _matches(root, place)}
    if not found:
        raise InputError(f"{paths.display(root / place)}: matches no videos, images or folders")
    return found


def matching_clips(root: Path, place: str) -> dict[str, Path]:
    """Return the same as `matching_files`, but with the images of one folder as one clip, whose path is a glob."""
    files = matching_files(root, place)
    last = Path(place).name
    clips = {name: path for name, path in files.items() if not _is_frame(path)}
    if clips:
        kept = set(without_side_files(list(clips.values())))
        return {name: path for name, path in clips.items() if path in kept}
    num_in_folders = place.count("*") - last.count("*")
    return {"/".join(name.split("/")[:num_in_folders]): paths.glob_in(path.parent, _glob(last)) for name, path in files.items()}


def _glob(place: str) -> str:
    return "*".join(map(glob.escape, place.split("*")))


def _is_frame(path: Path) -> bool:
    return images.is_still(path) or images.is_dpx_or_exr(path)


def _matches(root: Path, place: str) -> Iterator[tuple[list[str], Path]]:
    place = Path(place).as_posix()
    expression = re.compile("([^/]*)".join(map(re.escape, place.split("*"))) + "$")
    for path in paths.matching_glob(os.fspath(paths.glob_in(root, _glob(place)))):
        match = expression.search(path.as_posix())
        if match and (path.is_dir() or _is_frame(path) or decoding.is_video(path)):
            parts = list(match.groups())
            if path.is_file() and place.endswith("*"):
                parts[-1] = "" if parts[-1] == path.suffix[1:] else parts[-1].removesuffix(path.suffix)
            yield parts, path
