"""The entries of a list of clips: JSON Lines, a JSON array, a table, or a path per line."""

import io
import json
import os
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from pydantic_core import from_json

from vidgen.errors import InputError
from vidgen.media import paths, tables

_MAX_BYTES = 512 << 20
_PEEKED = 1 << 12
_OF_SPREADSHEETS = (".csv", ".tsv")
_INPUTS = ("input", "inputs", "clip", "video", "file", "path", "filename")
_TRUTHS = {
    **dict.fromkeys(("wahr", "vrai", "verdadero", "verdadeiro", "vero", "waar"), "true"),
    **dict.fromkeys(("falsch", "faux", "falso", "onwaar"), "false"),
}
_EXAMPLE = 'expected an object such as {"input": "clip.mkv"}'


class Cell(str):
    """A value from a table, which does not say whether it is a number."""

    __slots__ = ()

    def for_type(self, json_type: str) -> str:
        """The text as an English spreadsheet would have saved it, for a value of a type of JSON Schema.

        Raises:
            ValueError: it may be a whole number with a thousands separator.
        """
        if json_type == "boolean":
            return _TRUTHS.get(self.casefold(), str(self))
        if json_type == "integer" and re.fullmatch(r"[-+]?\d{1,3}[.,]\d{3}", self):
            raise ValueError("expected a whole number without a point or a comma")
        return re.sub(r"^([-+]?\d*),(?=\d[^,]*$)", r"\1.", self) if json_type in ("integer", "number") else str(self)


def read_json(line: bytes) -> Any:
    """Read a JSON value like `json.loads`, several times as fast.

    Raises:
        ValueError, RecursionError: it is not valid JSON.
    """
    try:
        return from_json(line)
    except ValueError:
        return json.loads(line)  # also accepts lone surrogates, which represent file names that are not valid Unicode


def entries(file: Path, *, inputs: Collection[str], options: Collection[str]) -> Iterator[tuple[str, Any]]:
    """The place of each entry, for messages, and its JSON value: an object, unless the file is wrong.

    In a table, every cell is text: those of options are of the type `Cell`.

    Args:
        inputs: names of further inputs, which columns of a table may have.
        options: names of options, likewise.

    Raises:
        InputError: a line of JSON is damaged, or a quote in a table is not closed.
    """
    name = paths.display(file)
    with open(file, "rb") as stored:
        start = stored.peek(_PEEKED)[:_PEEKED]
        encoding = json.detect_encoding(start[:4])
        first = start.decode(encoding, "replace").lstrip("\ufeff \t\r\n")[:1]
        if first == "{":
            lines = stored if encoding.startswith("utf-8") else (line.encode() for line in io.TextIOWrapper(stored, encoding))
            yield from _json_lines(file, name, lines)
            return
    text = (paths.read_text if file.suffix.lower() in _OF_SPREADSHEETS else paths.read_names)(file, _MAX_BYTES)
    if first == "[" and not os.path.exists(file.parent / text.split("\n", 1)[0].strip()):  # names of files begin like this too
        yield from _array(name, text)
        return

    def columns(headings: Sequence[str]) -> Mapping[str, int] | None:
        is_path = len(headings) == 1 and os.path.exists(file.parent / headings[0])
        return None if is_path else _columns(headings, inputs, options)

    found = tables.find_header(text, columns)
    if found is not None:
        try:
            for line, cells in found[1]:
                yield f"{name}:{line}", _row(found[0], cells, options)
        except InputError as error:
            raise InputError(f"{name}: {error}") from error
        return
    for line, path in paths.listed(text):
        if path.startswith('{"'):
            raise InputError(f"{name}:{line}: is JSON, unlike the lines above", hint="remove those lines")
        yield f"{name}:{line}", {"input": path}


def _json_lines(file: Path, name: str, lines: Iterator[bytes]) -> Iterator[tuple[str, Any]]:
    for number, line in enumerate(lines, 1):
        if not line.strip():
            continue
        try:
            value = read_json(line)
        except (ValueError, RecursionError) as error:
            if number == 1 and (whole := _whole(file)) is not None:
                yield f"{name}:1", whole
                return
            raise InputError(f"{name}:{number}: is not valid JSON ({error}); {_EXAMPLE}") from error
        yield f"{name}:{number}", value


def _whole(file: Path) -> Any:
    """A single object over several lines; None for anything else."""
    try:
        return read_json(paths.read_names(file, _PEEKED).encode())
    except InputError, ValueError, RecursionError:
        return None


def _array(name: str, text: str) -> Iterator[tuple[str, Any]]:
    try:
        values = json.loads(text)
    except (ValueError, RecursionError) as error:
        raise InputError(f"{name}: is not valid JSON ({error}); {_EXAMPLE}") from error
    for number, value in enumerate(values, 1):
        yield f"{name}: entry {number}", {"input": value} if isinstance(value, str) else value


def _columns(headings: Sequence[str], inputs: Collection[str], options: Collection[str]) -> Mapping[str, int] | None:
    """The position of each column by its name; None without one for the input."""
    places = {heading: place for place, heading in enumerate(headings) if heading}
    of_input = next((heading for heading in _INPUTS if heading in places), None)
    if of_input is None:
        return None
    known = {re.sub(r"_", "", name): name for name in (*options, *inputs, "output")}
    named = {known.get(heading, heading): place for heading, place in places.items() if heading != of_input}
    return {"input": places[of_input], **named}


def _row(columns: Mapping[str, int], cells: Sequence[str], options: Collection[str]) -> dict[str, Any]:
    values = {name: cells[place].strip() for name, place in columns.items() if place < len(cells) and cells[place].strip()}
    changed = {name: Cell(text) for name, text in values.items() if name in options}
    return {**{name: text for name, text in values.items() if name not in options}, "options": changed}
