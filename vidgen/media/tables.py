"""Tables in text files, as spreadsheets and people save them."""

import csv
import io
import re
from collections.abc import Callable, Iterable, Iterator, Sequence

from vidgen.errors import InputError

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


def read_rows(lines: Iterable[str], separator: str, *, first_line: int = 1, strip: bool = True) -> Iterator[tuple[int, list[str]]]:
    """The rows of a table, each with the number of the line on which it begins.

    Args:
        strip: drop the spaces after a separator.

    Raises:
        InputError: a quote is not closed, which would swallow the rows below it.
    """
    reader = csv.reader(lines, delimiter=separator, skipinitialspace=strip, strict=True)
    line = first_line
    try:
        for cells in reader:
            yield line, cells
            line = first_line + reader.line_num
    except csv.Error as error:
        raise InputError(f'line {line}: a cell that begins with a quote (") must end with one ({error})') from None


def find_header[Columns](
    text: str, columns_of: Callable[[Sequence[str]], Columns | None]
) -> tuple[Columns, Iterator[tuple[int, list[str]]]] | None:
    """The columns of a table with any of the usual separators, and its rows with their line numbers, without empty rows.

    Titles above the header are skipped. The separator is the one that gives known columns; `csv.Sniffer` fails on titles, single
    columns and short rows. The rows raise as those of `read_rows` do.

    Args:
        columns_of: gives the columns for the cells of a header, in lower case without spaces and underscores; None for other rows.
    """
    for separator in _SEPARATORS:
        lines = io.StringIO(text, newline="")
        for number, line in zip(range(1, _MOST_LINES_ABOVE + 1), lines, strict=False):
            columns = columns_of([re.sub(r"[\s_]+", "", cell).casefold() for cell in split_line(line, separator)])
            if columns is not None:
                rows = read_rows(lines, separator, first_line=number + 1)
                return columns, (row for row in rows if any(cell.strip() for cell in row[1]))
    return None


def split_line(line: str, separator: str = ",") -> list[str]:
    """The cells of one line of any text, which need not be a table."""
    return next(csv.reader([line[: csv.field_size_limit()]], delimiter=separator, skipinitialspace=True), [])
