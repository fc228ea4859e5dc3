"""Style images from the command line."""

import os
from collections.abc import Sequence
from pathlib import Path

from vidgen.app.commands.inputs import named_input
from vidgen.errors import InputError
from vidgen.media import images, paths


def style_images(entries: Sequence[str]) -> tuple[list[str], list[Path]]:
    """Separate CLASS=STYLE entries from style images: files, or all images in folders and patterns.

    Raises:
        InputError: there is no image.
    """
    files: list[Path] = []
    classes = []
    for entry in entries:
        name, path = named_input(entry)
        if name is None:
            files += _images_at(path)
        else:
            classes.append(entry)
    return classes, files


def _images_at(path: Path) -> list[Path]:
    if path.is_dir():
        found = [entry for entry in paths.list_folder(path) if images.is_image(entry) and entry.is_file()]
        if not found:
            raise InputError(f"{paths.display(path)}: expected style images, found none")
        return found
    if paths.is_glob(os.fspath(path)) and not os.path.lexists(path):
        return [Path(match) for match in paths.matching_glob(os.fspath(path))]
    if not path.exists():
        raise paths.missing(path)
    return [path]
