"""Tables that spreadsheets open."""

import csv

import pytest

from vidgen.media.tables import to_csv


@pytest.mark.parametrize("text", ["=1+1", "+1", "-take1", "@home", "\t=1", " =1"])
def test_text_is_never_a_formula_and_numbers_stay_numbers(text: str) -> None:
    assert list(csv.reader([to_csv([[text, "a-1", -0.5, None]])])) == [[f"'{text}", "a-1", "-0.5", ""]]


def test_a_carriage_return_in_a_name_begins_no_row() -> None:
    assert to_csv([["a\r=1"]]) == "a =1\n"
