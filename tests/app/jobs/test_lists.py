"""Lists of clips."""

import json
from pathlib import Path

from vidgen.app.jobs import lists


def test_an_array_on_one_line_may_be_longer_than_any_path(tmp_path: Path) -> None:
    clips = [{"input": f"{number}.mkv"} for number in range(100)]
    (tmp_path / "list.json").write_text(json.dumps(clips))
    assert [entry for _, entry in lists.entries(tmp_path / "list.json", inputs=(), options=())] == clips
