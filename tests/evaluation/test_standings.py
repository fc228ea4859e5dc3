"""Rankings of folders as generators and benchmarks leave them."""

from __future__ import annotations

import csv
import json
from pathlib import Path

import pytest

from tests.media_clips import smooth_frames, write_clip
from vidgen import cli
from vidgen.evaluation.report import read_reports
from vidgen.evaluation.standings import compare_models


@pytest.fixture(autouse=True)
def _in_an_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def write_videos(names: str) -> None:
    for path in map(Path, names.split()):
        path.parent.mkdir(parents=True, exist_ok=True)
        write_clip(path, smooth_frames(3))


@pytest.mark.parametrize("num_bytes", [0, 300])
def test_an_unfinished_video_is_named_and_the_others_are_ranked(num_bytes: int, capsys: pytest.CaptureFixture[str]) -> None:
    write_videos("out/a.mp4 out/=1+1.mp4")
    Path("out/last.mp4").write_bytes(Path("out/a.mp4").read_bytes()[:num_bytes])
    assert cli.main(["evaluate", "out", "--fast", "--no-cache", "--json", "--csv", "scores.csv"]) == 3
    printed = capsys.readouterr().out
    assert [error.partition(":")[0] for error in json.loads(printed)["unreadable"]] == ["out/last.mp4"]
    Path("ranking.json").write_text(printed)
    assert set(read_reports(Path("ranking.json"))) == {"a", "=1+1"}
    assert {row["video"] for row in csv.DictReader(Path("scores.csv").read_text().splitlines())} == {"a", "'=1+1"}

    assert cli.main(["evaluate", "out/a.mp4", "out/last.mp4"]) == 2
    assert "--allow-truncated" not in capsys.readouterr().err


def test_the_videos_of_two_models_are_paired_by_their_subfolders() -> None:
    write_videos("one/color/cat/0.mp4 one/scene/cat/0.mp4 one/scene/dog/1.mp4 other/scene/cat/0.mkv other/scene/dog/1.mp4")
    Path("other/scene/dog/1.mp4").write_bytes(b"")
    comparison = compare_models("one", "other", fast=True, cache=None)
    assert (list(comparison.clips), comparison.unpaired) == (["scene/cat/0"], ["one/color/cat/0"])
    assert "Left out: other/scene/dog/1.mp4: the file is empty (0 bytes)." in comparison.lines()
