"""Rankings of folders as generators and benchmarks leave them."""

import csv
import json
from pathlib import Path

import pytest

from tests.media_clips import smooth_frames, write_clip
from vidgen.app import cli
from vidgen.evaluation import compare_models, rank_videos
from vidgen.evaluation.inputs import open_set
from vidgen.evaluation.pairing import pair_names
from vidgen.evaluation.report import read_reports


@pytest.fixture(autouse=True)
def _in_an_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def write_videos(names: str) -> None:
    for path in map(Path, names.split()):
        path.parent.mkdir(parents=True, exist_ok=True)
        write_clip(path, smooth_frames(3))


@pytest.mark.long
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
    assert cli.main(["report", "ranking.json", "-o", "page.html"]) == 0
    assert "out/last.mp4" in Path("page.html").read_text(encoding="utf-8")

    assert cli.main(["evaluate", "out/a.mp4", "out/last.mp4"]) == 2
    assert "--allow-truncated" not in capsys.readouterr().err


def test_the_videos_of_two_models_are_paired_by_their_subfolders() -> None:
    write_videos("one/color/cat/0.mp4 one/scene/cat/0.mp4 one/scene/dog/1.mp4 other/scene/cat/0.mkv other/scene/dog/1.mp4")
    Path("other/scene/dog/1.mp4").write_bytes(b"")
    comparison = compare_models("one", "other", fast=True, cache=None)
    assert (list(comparison.clips), comparison.unpaired) == (["scene/cat/0"], ["one/color/cat/0"])
    assert "Left out: other/scene/dog/1.mp4: the file is empty (0 bytes)." in comparison.lines()


@pytest.mark.parametrize(
    ("first", "second"),
    [
        ("t2v-1.3B_1_{}_20250301_10150{}", "t2v-14B_1_{}_20250302_18400{}"),
        ("base_{}", "fast_{}"),
        ("2025-03-01-10:15:0{1}_{0}", "{}-model b-174082410{}"),
    ],
)
def test_names_are_paired_without_times_and_models(first: str, second: str) -> None:
    prompts = ["a_fast_car", "dog_bites_man", "man_bites_dog", "rain_1", "rain_2"]
    ours, theirs = ([name.format(prompt, index) for index, prompt in enumerate(prompts)] for name in (first, second))
    assert pair_names(ours, theirs[:0:-1] + theirs[:1]) == dict(zip(ours, theirs, strict=True))


def test_other_prompts_and_ambiguous_takes_are_not_paired() -> None:
    assert not pair_names(["a_cat", "a_dog"], ["b_cow", "b_hen"])
    assert not pair_names(["cat_20250301_101500", "cat_20250301_101600"], ["cat_20250302_101500"])


@pytest.mark.long
def test_the_page_of_two_models_names_a_video_without_a_partner(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("webbrowser.open", lambda _: True)
    write_videos("one/old_cat.mp4 one/old_dog.mp4 other/new_cat.mp4")
    assert cli.main(["evaluate", "one", "other", "--fast", "--no-cache", "--open"]) == 0
    assert "one/old_dog (no video" in Path("report.html").read_text(encoding="utf-8")


def test_there_is_no_mean_of_a_score_that_a_clip_lacks() -> None:
    write_videos("out/a.mp4")
    write_clip(Path("out/still.mp4"), smooth_frames(1))
    ranking = rank_videos(["out"], protocol="vbench", consistency=False)
    assert ranking.to_dict()["means"] == {"vbench_temporal_flickering": None}
    assert ranking.lines_of_means() == ["No mean vbench_temporal_flickering of all videos, since it is missing for still."]


def test_a_copy_with_sound_counts_once_but_another_clip_of_such_a_name_counts() -> None:
    write_videos("one/a.mp4 one/a-audio.mp4 one/b.mp4 one/c-audio.mp4 other/a.mp4 other/a-audio.mp4")
    write_clip(Path("one/b-audio.mp4"), smooth_frames(3)[::-1])
    options = {"metrics": "frame_diff", "consistency": False}
    assert set(rank_videos(["one"], **options).reports) == {"a", "b", "b-audio", "c-audio"}
    assert list(compare_models("one", "other", **options).clips) == ["a"]
    assert len(open_set("other", allow_truncated=False, as_stills=False)[0]) == 1
