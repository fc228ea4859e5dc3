"""A batch that an earlier release began ends with results of one kind."""

import json
from pathlib import Path

import pytest

from tests.media_clips import smooth_frames, write_clip
from vidgen.app import cli


@pytest.mark.long
def test_loops_of_patches_go_on_as_such_until_all_are_made_anew(tmp_path, monkeypatch, capsys):
    def methods(line):
        Path("out/b.mp4").unlink(missing_ok=True)
        assert cli.main(["--json", *line.split()]) == 0
        return [result["method"] for result in json.loads(capsys.readouterr().out)["results"]]

    monkeypatch.chdir(tmp_path)
    for name in ("a.mp4", "b.mp4"):
        write_clip(Path(name), smooth_frames(5))
    line = "animate a.mp4 b.mp4 --loop --max-size 32 -o out"
    with monkeypatch.context() as earlier:
        earlier.setattr("vidgen.__version__", "0.2.0.dev0")
        methods(line)
    assert methods(line) == methods("jobs retry out") == ["patch"]
    assert methods(f"{line} --overwrite") == ["loop", "loop"]
    assert methods(line) == ["loop"]
