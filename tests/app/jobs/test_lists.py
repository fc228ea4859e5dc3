"""Lists of clips."""

import json
from pathlib import Path
from typing import Any

import pytest

from vidgen.app.commands.animate import Animate
from vidgen.app.commands.translate import Translate
from vidgen.app.jobs import lists, several
from vidgen.errors import ConfigError, InputError
from vidgen.system.tasks import ClipTask


def test_an_array_on_one_line_may_be_longer_than_any_path(tmp_path: Path) -> None:
    clips = [{"input": f"{number}.mkv"} for number in range(100)]
    (tmp_path / "list.json").write_text(json.dumps(clips))
    assert [entry for _, entry in lists.entries(tmp_path / "list.json", inputs=(), options=())] == clips


def _options(tmp_path: Path, kind: type[ClipTask], content: bytes) -> list[tuple[str, Any]]:
    (tmp_path / "list.csv").write_bytes(content)
    task = kind.model_construct()
    return [(Path(source.where).name, source.options) for source in several._listed(task, tmp_path / "list.csv")]


@pytest.mark.parametrize("encoding", ["cp1252", "utf-8", "utf-8-sig", "utf-16", "utf-16-le"])
def test_a_list_of_a_german_spreadsheet_is_read(tmp_path: Path, encoding: str) -> None:
    text = "Clips vom März\r\n\r\ninput;strength;fps;loop;direction;seed\r\nStraße.jpg;0,5;23,976;WAHR;1,5;7,0\r\n"
    options = {"strength": 0.5, "fps": 23.976, "loop": True, "direction": "1,5", "seed": 7}
    assert _options(tmp_path, Animate, text.encode(encoding)) == [("Straße.jpg", options)]


def test_a_time_may_have_a_decimal_comma(tmp_path: Path) -> None:
    assert _options(tmp_path, Translate, b'input,end\na.mkv,"1,5s"\n') == [("a.mkv", {"end": "1.5s"})]


@pytest.mark.parametrize("cell", ["1.000", "1,000"])
def test_a_whole_number_that_may_have_a_thousands_separator_is_refused(tmp_path: Path, cell: str) -> None:
    with pytest.raises(ConfigError, match=rf"list.csv:2: options: seed: expected a whole number .* got '{cell}'"):
        _options(tmp_path, Animate, f"input;seed\na.jpg;{cell}\n".encode())


@pytest.mark.parametrize("below", ["", "c.mp4,d.mp4\n", '"c.mp4",d.mp4\n', "c.mp4,d.mp4\n" * 20_000], ids=len)
def test_an_open_quote_is_an_error_that_names_its_line(tmp_path: Path, below: str) -> None:
    with pytest.raises(InputError, match=r"list.csv: line 5: a cell that begins with a quote"):
        _options(tmp_path, Animate, f'Title\ninput,output\n"two\nlines.mp4",z.mp4\n"a.mp4,b.mp4\n{below}'.encode())
