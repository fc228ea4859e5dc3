"""Rankings of folders as generators and benchmarks leave them."""

import csv
import json
from pathlib import Path

import pytest

from tests.media_clips import smooth_frames, write_clip
from vidgen.app import cli
from vidgen.evaluation import compare_models, rank_videos
from vidgen.evaluation.inputs import open_set
from vidgen.evaluation.pairing import group_by_prompt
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
    assert list(comparison.scores.by_prompt) == ["color/cat/0", "scene/cat/0", "scene/dog/1"]
    assert comparison.scores.failures == {"other/color cat": "it is missing", "other/scene/dog/1": "it cannot be read"}
    assert comparison.unreadable == ["other/scene/dog/1.mp4: the file is empty (0 bytes)"]


@pytest.mark.parametrize(
    ("first", "second"),
    [
        ("t2v-1.3B_1_{}_20250301_10150{}", "t2v-14B_1_{}_20250302_18400{}"),
        ("base_{}", "fast_{}"),
        ("svi_{}_svi", "svi_{}_framepack"),
        ("rank{1}-{0}-0", "{}-7"),
        ("2025-03-01-10:15:0{1}_seed42_{0}", "{}"),
        ("2025-03-01-10:15:0{1}_{0}", "{}-model b-174082410{}"),
    ],
)
def test_names_are_paired_without_times_and_models(first: str, second: str) -> None:
    prompts = ["a_fast_car", "dog_bites_man", "man_bites_dog", "rain_1", "rain_2"]
    ours, theirs = ([name.format(prompt, index) for index, prompt in enumerate(prompts)] for name in (first, second))
    groups = group_by_prompt([ours, theirs[:0:-1] + theirs[:1]])
    assert list(groups.values()) == [[[one], [other]] for one, other in zip(ours, theirs, strict=True)]


LONG_PROMPT = "A stylish woman walks down a Tokyo street, filled with warm glowing neon"


@pytest.mark.parametrize(
    ("first", "second", "counts"),
    [
        ("a dog's day-0|waves-0", "A_dogs_day-0|waves-0", [(1, 1), (1, 1)]),
        ("a dog-0|a dog-1|waves-0|waves-1", "a_dog-0|waves-0", [(2, 1), (2, 1)]),
        ("a dog runs-0|a dog runs-1", "a_dog_runs-0|a_dog_runs-1", [(2, 2)]),
        ("0-0_ema|0-1_ema|1-0_ema|1-1_ema", "rank0-0-0_lora|rank1-1-0_lora", [(2, 1), (2, 1)]),
        ("0-0_ema|0-1_ema|1-0_ema|1-1_ema", "0-0_ema|0-1_ema|1-0_ema|1-1_ema", [(2, 2), (2, 2)]),
        ("cat_seed1|cat_seed2|dog_seed1", "cat_seed3|dog_seed4", [(2, 1), (1, 1)]),
        ("cat_20250301_101500|cat_20250301_101600", "cat_20250302_101500", [(2, 1)]),
        (f"{LONG_PROMPT}-0|rain-0", f"{LONG_PROMPT[:50].replace(' ', '_')}_1740824100|rain_1740824200", [(1, 1), (1, 1)]),
        ("clip_1|clip_2|clip_3", "clip_1|clip_2", [(1, 1), (1, 1), (1, 0)]),
        ("cat|dog|cow|hen", "cat|dog", [(1, 1), (1, 1)]),
        ("cat|dog|grey cow", "cat|dog|gray cow", [(1, 1), (1, 1)]),
        ("city_001|city_002|farm_001", "city_001|city_002|farm_001", [(1, 1)] * 3),
        ("a_cat|a_dog", "b_cow|b_hen", []),
    ],
)
def test_the_seeds_of_a_prompt_are_grouped(first: str, second: str, counts: list[tuple[int, int]]) -> None:
    groups = group_by_prompt([first.split("|"), second.split("|")])
    assert [tuple(map(len, group)) for group in groups.values()] == counts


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
    assert list(compare_models("one", "other", **options).scores.by_prompt) == ["a"]
    assert len(open_set("other", allow_truncated=False, as_stills=False)[0]) == 1
