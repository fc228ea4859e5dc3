"""Keeps the user's folders out of a page, since they tell of the user and the project to everyone who is sent it."""

import re
from collections.abc import Iterable, Mapping
from pathlib import PureWindowsPath
from typing import Any

from vidgen.errors import printable

_FOLDER = "FOLDER"
_ABSOLUTE_FOLDERS = re.compile(r"""(?<![^\s'"(=@,\[])(?:~|[A-Za-z]:|\\)?[/\\](?:[^\s/\\]+[/\\])+""")
_KEYS_OF_PLACES = {"root", "folder", "target", "instances"}
_FILE_SUFFIX = re.compile(r"\.([A-Za-z]\w{1,3}|safetensors)(\[.*\])?")
_RATIO = re.compile(r"[\d.]+/[\d.]+")


class FolderFilter:
    """Names files without their folders, in any text.

    Args:
        paths: those that the text may hold. Other paths are only recognized if they are absolute and have no spaces.
    """

    def __init__(self, paths: Iterable[str]) -> None:
        self._shorter: dict[str, str] = {}
        for path in (printable(each.removeprefix("@")).rstrip("/\\") for each in paths):
            name = PureWindowsPath(path).name  # which takes both kinds of slash
            self._shorter[path] = name
            folder = path.removesuffix(name)
            if PureWindowsPath(folder).root and len(folder) > 1:
                self._shorter |= {folder: "", folder[:-1]: self._shorter.get(folder[:-1], _FOLDER)}
        known = sorted((path for path, name in self._shorter.items() if path != name), key=len, reverse=True)
        self._known = re.compile(rf"(?<![\w/\\])(?:{'|'.join(map(re.escape, known)) or '(?!)'})")

    def __call__(self, value: Any) -> Any:
        """Filter a text, or all those in a JSON value. Markup and embedded files are made of other values, and stay."""
        if type(value) is str and not value.startswith("data:"):
            return _ABSOLUTE_FOLDERS.sub("", self._known.sub(lambda found: self._shorter[found[0]], value))
        if isinstance(value, dict):
            return {key: self(part) for key, part in value.items()}
        return [self(part) for part in value] if isinstance(value, list) else value


def settings_without_folders(value: Any, key: str = "") -> Any:
    """The values of a configuration, with only the names of its files, and none of its folders."""
    if isinstance(value, Mapping):
        return {_without_folders(name): settings_without_folders(part, name) for name, part in value.items()}
    if isinstance(value, list):
        return [settings_without_folders(part, key) for part in value]
    return _without_folders(value, is_place=key in _KEYS_OF_PLACES)


def _without_folders(value: Any, *, is_place: bool = False) -> Any:
    if not isinstance(value, str) or _RATIO.fullmatch(value) or not (is_place or "/" in value or "\\" in value):
        return value
    path = PureWindowsPath(value)
    return path.name if _FILE_SUFFIX.fullmatch(path.suffix) else _FOLDER
