"""Tables in text files, as spreadsheets and people save them."""

from __future__ import annotations

import csv
import io
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import TypeVar

Columns = TypeVar("Columns")

_SEPARATORS = ",;\t|"
_MOST_LINES_ABOVE = 10
_FORMULA_SIGNS = ("=", "+", "-", "@")


def to_csv(rows: Iterable[Iterable[object]]) -> str:
    """Format rows as CSV; None is an empty cell. Text that a spreadsheet would run as a formula gets an apostrophe in front."""
    buffer = io.StringIO()
    csv.writer(buffer, lineterminator="\n").writerows(map(_escape_formula, row) for row in rows)
    return buffer.getvalue()


def _escape_formula(cell: object) -> object:
    if not isinstance(cell, str):
        return cell
    text = cell.replace("\r", " ")  # the writer would not quote it, and a spreadsheet would begin a row there
    return f"'{text}" if text.lstrip().startswith(_FORMULA_SIGNS) else text


def find_header(
    text: str, columns_of: Callable[[Sequence[str]], Columns | None]
) -> tuple[Columns, Iterator[tuple[int, list[str]]]] | None:
    """The columns of a table with any of the usual separators, and its rows with their line numbers, without empty rows.

    Titles above the header are skipped.

    Args:
        columns_of: gives the columns for the cells of a header, in lower case without spaces and underscores; None for other rows.
    """
    for separator in _SEPARATORS:
        reader = csv.reader(io.StringIO(text, newline=""), delimiter=separator, skipinitialspace=True)
        for _, row in zip(range(_MOST_LINES_ABOVE), reader, strict=False):
            columns = columns_of([re.sub(r"[\s_]+", "", cell).casefold() for cell in row])
            if columns is not None:
                return columns, ((reader.line_num, cells) for cells in reader if any(cell.strip() for cell in cells))
    return None
