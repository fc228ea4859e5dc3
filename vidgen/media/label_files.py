"""Lists of classes in text files, as this project, spreadsheets and annotation tools write them."""

import io
import re
import unicodedata
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from vidgen.errors import InputError
from vidgen.media import paths, tables

Color = tuple[int, int, int]

_HEADINGS = {
    "name": {"name", "class", "label", "classname", "labelname", "category"},
    "id": {"id", "value", "pixelvalue", "classid", "labelid", "index"},
    "r": {"r", "red"},
    "g": {"g", "green"},
    "b": {"b", "blue"},
}
"""Accepted names of the columns, in lower case without spaces."""

_IGNORED = {"ignore", "__ignore__"}
_CONVENTIONAL_IGNORE = 255
_CVAT_LINE = re.compile(r"(?P<name>.+):(?P<color>[^:]*):[^:]*:[^:]*")
_CAMVID_LINE = re.compile(r"(?P<color>\S+\s+\S+\s+\S+)\s+(?P<name>\S.*)")
_VIRTUAL_KITTI_LINE = re.compile(r"(?P<name>\S.*?)\s(?P<color>\S+\s+\S+\s+\S+)")
_COLORED_LINES = (
    (_CVAT_LINE, ":[^:]*:[^:]*:"),
    (_CAMVID_LINE, r"^\d+\s+\d+\s+\d+\s"),
    (_VIRTUAL_KITTI_LINE, r"\s\d+\s+\d+\s+\d+$"),
)
"""Each form of a line, with what tells that a file has it."""
_COLOR_HEADER = re.compile(r"(^|\s)r\s+g\s+b(\s|$)", re.IGNORECASE)


@dataclass(frozen=True)
class ClassList:
    """The classes listed in a file.

    Attributes:
        names: of class 0, 1, ...
        colors: RGB 0..255 of each; None if the file has none.
        values: the id of each; None if label files hold the colors.
        ignore: ids, or colors as 0xRRGGBB, of pixels that belong to no class.
    """

    names: tuple[str, ...]
    colors: tuple[Color, ...] | None
    values: tuple[int, ...] | None
    ignore: tuple[int, ...] = ()


def clean_name(text: str) -> str:
    """The name of a class in one line and in normalized Unicode, so that equal names compare equal, whichever system wrote them."""
    printable = "".join(" " if unicodedata.category(letter) == "Cc" else letter for letter in text)
    return paths.comparable(" ".join(printable.split()))


def from_csv(text: str, *, colored: bool = False) -> ClassList:
    """The classes of a table with the columns name, id, r, g, b, in any order and with any of the usual separators.

    Without id, label files hold the colors; without colors, they hold ids. Rows called ignore are values of no class. Roboflow's
    `_classes.csv` is such a table.

    Args:
        colored: whether files hold the colors although the table has ids.

    Raises:
        InputError: columns are missing, or a cell has the wrong type; the message names the line.
    """
    columns, rows = _columns(text)
    has_colors = {"r", "g", "b"} <= columns.keys()
    has_ids = "id" in columns and not colored
    names: list[str] = []
    colors: list[Color] = []
    codes: list[int] = []
    ignored: dict[int, None] = {}
    for line, row in rows:
        cells = {column: row[place].strip() if place < len(row) else "" for column, place in columns.items()}
        cells["name"] = clean_name(cells["name"])
        if not cells["name"]:
            raise InputError(f"line {line}: has no name")
        is_ignored = cells["name"].casefold() in _IGNORED
        color = _color(cells, line) if has_colors and not (is_ignored and has_ids) else (0, 0, 0)
        code = _number(cells["id"], "id", line, 65535) if has_ids else (color[0] << 16) + (color[1] << 8) + color[2]
        if is_ignored:
            ignored[code] = None
            continue
        names.append(cells["name"])
        colors.append(color)
        codes.append(code)
    if not names:
        raise InputError("lists no classes below its header")
    return ClassList(
        names=tuple(names),
        colors=tuple(colors) if has_colors else None,
        values=tuple(codes) if has_ids else None,
        ignore=tuple(code for code in ignored if not (colored and code in codes)),
    )


def _color(cells: Mapping[str, str], line: int) -> Color:
    red, green, blue = (_number(cells[column], column, line, 255) for column in "rgb")
    return red, green, blue


def _columns(text: str) -> tuple[Mapping[str, int], Iterator[tuple[int, list[str]]]]:
    """The position of each column, and the rows below the header with their line numbers."""
    found = tables.find_header(text, _places)
    if found is None:
        first = paths.few([cell for cell in tables.split_line(io.StringIO(text, newline="").readline()) if cell])
        raise InputError(f"expected the columns name, id, r, g, b; the first line holds {first}")
    return found


def _places(headings: Sequence[str]) -> Mapping[str, int] | None:
    places = {
        column: next(place for place, heading in enumerate(headings) if heading in known)
        for column, known in _HEADINGS.items()
        if known & {*headings}
    }
    return places if "name" in places and ("id" in places or {"r", "g", "b"} <= places.keys()) else None


def _number(cell: str, column: str, line: int, most: int) -> int:
    try:
        value = float(cell.replace(",", "."))
    except ValueError:
        value = -1.0
    if not (value.is_integer() and 0 <= value <= most):
        found = f"{paths.display(cell)!r}" if cell else "empty"
        raise InputError(f"line {line}: {column} is {found}; expected a whole number from 0 to {most}")
    return int(value)


def from_lines(text: str) -> ClassList:
    """The classes of a .txt.

    CVAT's `labelmap.txt`, CamVid's `label_colors.txt` and Virtual KITTI's `colors.txt` are for files that hold the colors; a name
    a line, as in LabelMe's `class_names.txt`, is for files that hold the ids 0, 1, ... It may also be a table for `from_csv`.

    Raises:
        InputError: it is not such a list.
    """
    if tables.find_header(text, _places) is not None:
        return from_csv(text)
    lines = [(number, line.strip()) for number, line in enumerate(text.splitlines(), 1)]
    lines = [(number, line) for number, line in lines if line and not line.startswith("#") and not _COLOR_HEADER.search(line)]
    for form, is_known in _COLORED_LINES:
        if any(re.search(is_known, line) for _, line in lines):
            names, colors = zip(*(_colored_line(form, line, number) for number, line in lines), strict=True)
            return ClassList(names, colors, None)
    names = tuple(clean_name(line) for _, line in lines if line.casefold() not in _IGNORED)
    if not 0 < len(names) <= _CONVENTIONAL_IGNORE:
        raise InputError(f"has {len(names)} names; expected 1 to {_CONVENTIONAL_IGNORE} class names, one per line")
    return ClassList(names, tuple(map(voc_color, range(len(names)))), tuple(range(len(names))), (_CONVENTIONAL_IGNORE,))


def _colored_line(form: re.Pattern[str], line: str, number: int) -> tuple[str, Color]:
    match = form.fullmatch(line)
    parts = re.split(r"[,;\s]+", match["color"].strip()) if match else []
    if match is None or len(parts) != 3:
        raise InputError(f"line {number}: {paths.display(line)!r} states no color")
    red, green, blue = (_number(part, "a color", number, 255) for part in parts)
    return clean_name(match["name"]), (red, green, blue)


def from_mapillary(config: Mapping[str, Any]) -> ClassList:
    """The classes of a `config.json` of Mapillary Vistas, for files that hold the ids 0, 1, ...

    Raises:
        InputError: it is not such a list.
    """
    try:
        names = tuple(clean_name(label["readable"]) for label in config["labels"])
        colors = tuple((int(red), int(green), int(blue)) for red, green, blue in (label["color"] for label in config["labels"]))
    except (KeyError, TypeError, ValueError, OverflowError) as error:
        raise InputError("expected the keys 'names' and 'colors', or 'labels' whose entries have 'readable' and 'color'") from error
    return ClassList(names, colors, tuple(range(len(names))))


def voc_color(index: int) -> Color:
    """The color of an id by the rule of Pascal VOC, which annotation tools give to palettes.

    Source: Everingham et al., development kit of VOC 2012, VOClabelcolormap: the bits of the id, spread over the channels.
    """
    channels = [sum((index >> (3 * place + channel) & 1) << (7 - place) for place in range(3)) for channel in range(3)]
    return channels[0], channels[1], channels[2]
