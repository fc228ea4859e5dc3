"""Parses the annotation files of a data set, lists the paths in them, and writes them again with other paths.

A file is walked in the same way for both purposes. One in which no path changes keeps its bytes.
"""

import codecs
import csv
import io
import json
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any
from xml.dom import minidom
from xml.parsers.expat import ExpatError

import yaml

from vidgen.errors import InputError
from vidgen.media import images, paths, tables
from vidgen.media.photo_sets import ultralytics
from vidgen.media.photo_sets.files import DataSet, Name, Target, as_path, is_image

_MAX_FILE_BYTES = 4 << 30
_MAX_PATH_LENGTH = 1024
_IMAGE_SUFFIX = rf"(?i:{'|'.join(map(re.escape, sorted(images.SUFFIXES)))})"
_MAY_HOLD_PATH = re.compile(rf"[/\\]|{_IMAGE_SUFFIX}")
_SEPARATOR = r"""[\s,;"']"""
_FIELD = re.compile(r"""[^\s,;"']+""")
_UP_TO_IMAGE = re.compile(rf"(?!{_SEPARATOR}).+?{_IMAGE_SUFFIX}(?={_SEPARATOR}|$)")
_SETTING = re.compile(r"(?m)^([ \t]*(\w+)[ \t]*=[ \t]*)([^\r\n]*?)(?=[ \t\r]*$)")
_EMBEDDED_JPEG = re.compile(r"(data:image/jpeg;base64,)?/9j/")

LISTED, SPLIT = "listed image", "split"
"""The keys of the first image in a line of a list, and of the folders and lists that a data.yaml trains on."""
Keys = tuple[str, ...]


@dataclass(frozen=True)
class Reference:
    """A path in an annotation file, the keys, tags or columns that it stands under, and what it leads to, if anything."""

    text: str
    keys: Keys
    target: Target | None


class UnparsableError(InputError):
    """An annotation file is not in the format of its suffix."""


class AnnotationFile:
    """One file of a data set, parsed.

    Args:
        copy: the absolute path of a copy of the data set. Without it, no path is changed.

    Attributes:
        content: the bytes of the file in the copy.
        is_changed: they differ from the original's.
        references: the paths in it that name an image, or lead into the data set.
        embeds_photo: it holds the pixels of a photo, which could not be taken out.

    Raises:
        UnparsableError: it may hold paths, but cannot be parsed.
        InputError: it cannot be read.
    """

    def __init__(self, data_set: DataSet, name: Name, copy: str | None = None) -> None:
        self._data_set, self._name, self._copy = data_set, name, copy
        self.references: list[Reference] = []
        self.is_changed = self.embeds_photo = False
        self.content = read_bytes(data_set, name)
        parse = _PARSERS.get(name.suffix.lower())
        encoding, errors = _encoding_of(self.content)
        try:
            text = self.content.decode(encoding, errors)
            if parse is not None and (parse is AnnotationFile._yaml or _MAY_HOLD_PATH.search(text)):
                write = parse(self, text)
                if self.is_changed:
                    self.content = write().encode(encoding, errors)
        except (ValueError, RecursionError, ExpatError, yaml.YAMLError) as error:
            raise UnparsableError(" ".join(str(error).split())) from error

    # Each parser visits the paths, and returns a function that writes the text with the new ones.

    def _json(self, text: str) -> Callable[[], str]:
        try:
            data = json.loads(text)
        except json.JSONDecodeError as error:
            if error.msg != "Extra data":
                raise
            return self._json_lines(text)
        if isinstance(data, dict) and data.get("imageData") and isinstance(data.get("imagePath"), str):
            self._take_out_photo(data)
        data = self._walk(data, (), set())
        return lambda: json.dumps(data, indent=2 if "\n" in text.strip() else None)

    def _take_out_photo(self, labelme: dict[str, Any]) -> None:
        """Make labelme read the file of its photo. It prefers the pixels that it has embedded."""
        stated = labelme["imagePath"]
        if self._data_set.find(stated, self._name) is None and self._data_set.guess(stated, self._name) is None:
            beside = (self._name.with_suffix(case) for suffix in sorted(images.SUFFIXES) for case in (suffix, suffix.upper()))
            labelme["imagePath"] = next((name.name for name in beside if name in self._data_set), stated)
        target = self._target_of(labelme["imagePath"], ())
        if target is None or target.name is None:
            self.embeds_photo = True
        elif self._copy is not None:
            labelme["imageData"], self.is_changed = None, True

    def _json_lines(self, text: str) -> Callable[[], str]:
        records = [self._walk(json.loads(line), (), set()) for line in text.split("\n") if line.strip()]
        return lambda: "".join(f"{json.dumps(record)}\n" for record in records)

    def _yaml(self, text: str) -> Callable[[], str]:
        data = yaml.safe_load(text)
        if not ultralytics.is_description(data):
            data = self._walk(data, (), set())
            return lambda: yaml.safe_dump(data, sort_keys=False, allow_unicode=True)
        splits = ultralytics.find_splits(data, self._data_set, self._name)
        self.references += [Reference(split.text, (SPLIT,), split.target) for split in splits.entries]
        moved = data if self._copy is None else splits.described(data, self._copy)
        self.is_changed = moved != data
        others = self._walk({key: value for key, value in data.items() if key not in ultralytics.KEYS}, (), set())
        return lambda: yaml.safe_dump({key: others.get(key, value) for key, value in moved.items()}, sort_keys=False)

    def _walk(self, value: Any, keys: Keys, seen: set[int]) -> Any:
        """Visit all texts of nested lists and mappings, which are changed in place. YAML's aliases may repeat those."""
        if isinstance(value, str):
            self.embeds_photo |= len(value) > _MAX_PATH_LENGTH and bool(_EMBEDDED_JPEG.match(value))
            return self._visit(value, keys)
        if not isinstance(value, list | dict) or id(value) in seen or _holds_numbers(value):
            return value
        seen.add(id(value))
        if isinstance(value, list):
            value[:] = [self._walk(item, keys, seen) for item in value]
        else:
            pairs = [(self._walk(key, (), seen), self._walk(item, (*keys, str(key)), seen)) for key, item in value.items()]
            value.clear()
            value.update(pairs)
        return value

    def _xml(self, _: str) -> Callable[[], str]:
        document = minidom.parseString(self.content)
        for node, keys in _texts_of(document, ()):
            if stated := node.nodeValue.strip():
                node.nodeValue = node.nodeValue.replace(stated, self._visit(stated, keys))
        return document.toxml

    def _table(self, text: str) -> Callable[[], str]:
        delimiter = max(",;\t", key=text.partition("\n")[0].count)
        try:
            rows = [cells for _, cells in tables.read_rows(io.StringIO(text, newline=""), delimiter, strip=False)]
        except InputError as error:
            raise UnparsableError(str(error)) from error
        header = {} if _MAY_HOLD_PATH.search(" ".join(rows[0])) else dict(enumerate(rows[0]))
        rows = [[self._visit(cell, (header.get(column, ""),)) for column, cell in enumerate(row)] for row in rows]

        def write() -> str:
            buffer = io.StringIO()
            csv.writer(buffer, delimiter=delimiter, lineterminator="\r\n" if "\r\n" in text else "\n").writerows(rows)
            return buffer.getvalue()

        return write

    def _settings(self, text: str) -> Callable[[], str]:
        """Parse lines of `key = value`, as in Darknet's .data files."""
        moved = _SETTING.sub(lambda line: line[1] + self._visit(line[3], (line[2],)), text)
        return lambda: moved

    def _list(self, text: str) -> Callable[[], str]:
        """Parse lines that hold a path, perhaps with numbers or further paths."""
        lines = list(map(self._line, text.splitlines(keepends=True)))
        return lambda: "".join(lines)

    def _line(self, line: str) -> str:
        def visit_fields(text: str) -> str:
            return _FIELD.sub(lambda field: self._visit(field[0], ()), text)

        pieces: list[str] = []
        end = 0
        for found in _UP_TO_IMAGE.finditer(line) if re.search(_IMAGE_SUFFIX, line) else ():
            start = found.start() + self._start_of_path(found[0])
            pieces += [visit_fields(line[end:start]), self._visit(line[start : found.end()], () if pieces else (LISTED,))]
            end = found.end()
        return "".join(pieces) + visit_fields(line[end:])

    def _start_of_path(self, text: str) -> int:
        """Find where the path begins that a text ends with. Spaces may be part of it, or set off a class or a number."""
        fields = list(_FIELD.finditer(text))
        known = (field for field in fields if len(fields) > 1 and self._data_set.find(text[field.start() :], self._name))
        with_folder = (field for field in fields if len(as_path(field[0]).parts) > 1)
        return (next(known, None) or next(with_folder, None) or fields[-1]).start()

    def _visit(self, text: str, keys: Keys) -> str:
        """Record a text if it is a path, and return what stands for it in the copy."""
        if len(text) > _MAX_PATH_LENGTH or "://" in text or "\0" in text or not _MAY_HOLD_PATH.search(text):
            return text
        names_image = is_image(as_path(text))
        if not names_image and not text.strip("./\\"):
            return text
        target = self._target_of(text, keys)
        if names_image or (target is not None and target.name is not None):
            self.references.append(Reference(text, keys, target))
        if self._copy is None or target is None or target.name is None or target.is_portable:
            return text
        self.is_changed = True
        return (Name(self._copy) / target.name).as_posix() + ("/" if text.endswith(("/", "\\")) else "")

    def _target_of(self, text: str, keys: Keys) -> Target | None:
        # Ultralytics and Darknet read the lines of a list from the working folder.
        found = self._data_set.find(text, self._name, from_working_folder=keys == (LISTED,))
        return found or self._data_set.guess(text, self._name)


_PARSERS: dict[str, Callable[[AnnotationFile, str], Callable[[], str]]] = {
    ".json": AnnotationFile._json,
    ".xml": AnnotationFile._xml,
    **dict.fromkeys((".jsonl", ".odgt"), AnnotationFile._json_lines),
    **dict.fromkeys((".yaml", ".yml"), AnnotationFile._yaml),
    **dict.fromkeys((".csv", ".tsv"), AnnotationFile._table),
    **dict.fromkeys((".data", ".ini", ".cfg"), AnnotationFile._settings),
    **dict.fromkeys((".txt", ".lst", ".list", ""), AnnotationFile._list),
}
SUFFIXES = frozenset({*_PARSERS, ".names", ".pbtxt", ".md"})
"""The suffixes of annotation files. The last three hold no paths."""


def read_bytes(data_set: DataSet, name: Name) -> bytes:
    """Read a file of a data set, which may be empty."""
    file = data_set.root / name
    return paths.read_bounded(file, _MAX_FILE_BYTES) if file.stat().st_size else b""


def is_same_yaml(one: bytes, other: bytes) -> bool:
    """Tell whether two files are YAML with the same data."""
    try:
        return bool(yaml.safe_load(one) == yaml.safe_load(other))
    except yaml.YAMLError, ValueError, RecursionError:
        return False


def _encoding_of(content: bytes) -> tuple[str, str]:
    """Return an encoding and an error handler with which any text is written again as it was read."""
    if content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return "utf-16", "surrogatepass"
    return "utf-8-sig" if content.startswith(codecs.BOM_UTF8) else "utf-8", "surrogateescape"


def _holds_numbers(value: list[Any] | dict[Any, Any]) -> bool:
    """Tell a polygon or a box at a glance. They are most of a large file."""
    return isinstance(value, list) and set(map(type, value)) <= {int, float}


def _texts_of(node: Any, keys: Keys) -> Iterator[tuple[Any, Keys]]:
    """Yield the nodes of an XML element that hold text or an attribute, each with the names that lead to it."""
    for attribute in node.attributes.values() if node.attributes else ():
        yield attribute, (*keys, attribute.name)
    for child in node.childNodes:
        if child.nodeType == child.ELEMENT_NODE:
            yield from _texts_of(child, (*keys, child.tagName))
        elif child.nodeType in (child.TEXT_NODE, child.CDATA_SECTION_NODE):
            yield child, keys
