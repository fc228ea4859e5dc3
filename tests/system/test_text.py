"""Bytes as text."""

import pytest

from vidgen.system.text import decode


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-be", "utf-32", "cp1252"])
def test_text_is_the_same_in_every_usual_encoding(encoding: str) -> None:
    text = "id,name\r\n0,Straße\r\n1,piéton\r\n2,señal\r\n"
    assert decode(text.encode(encoding)) == text


@pytest.mark.parametrize("text", ["a: a_b€.mp4\n(2)(2);0,5\r\n", "input\n°\n", "—\n"])
def test_utf_8_is_never_taken_for_another_encoding(text: str) -> None:
    assert decode(text.encode()) == text


@pytest.mark.parametrize("name", ["pääväylä", "þjóðvegur", "œil – «été»", "ação", "é"])
def test_windows_1252_is_read_however_many_accents_it_has(name: str) -> None:
    assert decode(f"0,{name}\n".encode("cp1252")) == f"0,{name}\n"


@pytest.mark.parametrize(("name", "encoding"), [("道路", "gbk"), ("пешеход", "cp1251"), ("ビデオ、道路", "shift_jis")])
def test_another_code_page_is_refused_with_its_line(name: str, encoding: str) -> None:
    with pytest.raises(ValueError, match="line 2 holds a character that is not UTF-8"):
        decode(f"id,name\n0,{name}\n".encode(encoding))
