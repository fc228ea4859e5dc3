"""The table of several models, and its files for a paper."""

import csv
from functools import cache
from pathlib import Path

import pytest

from tests.evaluation.test_findings import inspect, pan
from tests.media_clips import smooth_frames, write_clip
from vidgen.app.cli import main
from vidgen.app.pages.paper import paper_files
from vidgen.errors import PartialFailure
from vidgen.evaluation import Report, compare_models, networks
from vidgen.evaluation.intervals import share_of
from vidgen.evaluation.model_comparison import ModelComparison
from vidgen.evaluation.report import DriftCurve


@cache
def measured(speed: int) -> Report:
    return inspect(pan(8, speed=speed))


def clip(steadiness: float | None, drift: float = 5.0, motion: float = 20.0) -> Report:
    curve = DriftCurve(start=0.0, end=6.0, drift=drift, times=[2.0, 6.0], values=[1.0, drift])
    return measured(2).model_copy(update={"steadiness": steadiness, "drift": drift, "drift_curves": [curve], "motion": motion})


def compared(models: dict[str, list[Report]], rank_by: str = "steadiness") -> ModelComparison:
    return ModelComparison(tuple(models), dict(zip("xyz", zip(*models.values(), strict=True), strict=False)), rank_by=rank_by)


def test_there_is_one_ranking_which_names_the_differences_within_chance() -> None:
    models = {
        "a": [clip(50, 4), clip(61, 5), clip(70, 6)],
        "b": [clip(80, 20), clip(90, 22), clip(99, 22)],
        "c": [clip(83, 10), clip(85, 12), clip(97, 12)],
    }
    comparison = compared(models)
    assert comparison.conclusion().startswith("Ranked by steadiness: b, c, a. b and c cannot be told apart")
    assert comparison.within_chance() == [("b", "c")]
    assert comparison.rows[2].scores["drift"].interval == pytest.approx((5 - 2.484, 5 + 2.484), abs=0.001)
    assert compared(models, "drift").conclusion().startswith("Ranked by drift: a, c, b. a drifts less than c: 5 against 11")


def test_frozen_clips_count_against_their_model_and_little_motion_is_mentioned() -> None:
    comparison = compared({"frozen": [clip(99), measured(0), measured(0)], "lively": [clip(80), clip(81), clip(82)]})
    assert [(row.name, row.scores["steadiness"].mean) for row in comparison.rows] == [("lively", 81), ("frozen", 33)]
    assert "Nothing moves in frozen/y, frozen/z" in comparison.notes()[0]
    slow = compared({"slow": [clip(99, motion=2)] * 2, "lively": [clip(80)] * 2})
    assert "But slow has only 10% of the motion of lively" in slow.conclusion()


def test_a_clip_without_a_score_is_named_and_left_out_for_all_models() -> None:
    comparison = compared({"a": [clip(90), clip(None), clip(80)], "b": [clip(70), clip(10), clip(60)]})
    assert [row.scores["steadiness"].mean for row in comparison.rows] == [85, 65]
    assert comparison.notes()[0].startswith("The steadiness is the mean over 2 of 3 clips; there is none for a/y")


def test_shares_have_wilsons_interval() -> None:
    assert share_of([True] * 2 + [False] * 8).interval == pytest.approx((0.0567, 0.5098), abs=1e-4)


@pytest.mark.long
def test_names_stay_text_in_all_files() -> None:
    names = ["=1+1", r"_a|b & 5% $\bad$", "[v2]--模"]
    files = paper_files(compared({name: [clip(90 - place), clip(80 - place)] for place, name in enumerate(names)}))
    rows = list(csv.DictReader(files["table.csv"].decode().splitlines()))
    assert [row["model"] for row in rows] == ["'=1+1", *names[1:]]
    assert (rows[0]["steadiness"], rows[0]["steadiness_clips"]) == ("85.0", "2")
    assert r"| \_a\|b \& 5% \$\\bad\$ | 84.0 ± 63.5 |" in files["table.md"].decode()
    assert r"\_a\textbar{}b \& 5\% \$\textbackslash{}bad\$ & 84.0 $\pm$ 63.5" in files["table.tex"].decode()
    assert "{[}v2]{-}{-}(U+6A21) & " in files["table.tex"].decode()
    assert files["drift.pdf"].startswith(b"%PDF")


@pytest.mark.long
def test_one_command_writes_the_table_over_the_prompts_that_all_models_have(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    for model, prompts in {"a": "cat dog", "b": "cat dog hen", "c": "cat dog cow"}.items():
        Path(model).mkdir()
        for prompt in prompts.split():
            write_clip(Path(model, f"{model}_{prompt}.mp4"), smooth_frames(3))
    line = ["evaluate", "a", "b", "c", "--no-consistency", "--paper", "paper"]
    assert main(line) == 0
    rows = list(csv.DictReader(Path("paper/table.csv").read_text(encoding="utf-8").splitlines()))
    assert [(row["model"], row["motion_clips"]) for row in rows] == [("a", "2"), ("b", "2"), ("c", "2")]
    assert "b/b\\_hen" in Path("paper/table.md").read_text(encoding="utf-8")
    assert main(["evaluate", "a", "--paper", "other"]) == 2
    assert not Path("other").exists()
    with pytest.raises(PartialFailure, match="could not be checked for b/b_hen"):
        compare_models("a", "b", fail_if=["frame_diff>1"], consistency=False).enforce()


@pytest.mark.long
def test_stored_scores_give_the_table_of_their_videos(tmp_path: Path, monkeypatch, capsys) -> None:
    monkeypatch.chdir(tmp_path)
    for model, length in {"a": 3, "b": 4}.items():
        Path(model).mkdir()
        for name in ("cat", "cat-audio", "dog"):
            write_clip(Path(model, f"{name}.mp4"), smooth_frames(length + (name == "dog")))
        assert main(["evaluate", model, "--no-consistency", "-o", f"scores/{model}"]) == 0
    assert main(["evaluate", "a", "b", "--no-consistency", "--paper", "measured"]) == 0
    assert main(["evaluate", "scores/a", "scores/b", "--paper", "stored"]) == 0
    assert Path("stored/table.md").read_bytes() == Path("measured/table.md").read_bytes()
    assert list(compare_models("scores/a", "scores/b").clips) == ["cat", "dog"]
    assert main(["evaluate", "scores/a", "b"]) == 2
    assert "b: holds no scores" in capsys.readouterr().err
    assert main(["evaluate", "scores/a", "scores/b", "--fail-on-findings"]) == 2
    assert "--fail-on-findings: applies to videos" in capsys.readouterr().err


@pytest.mark.long
@pytest.mark.parametrize("more", [["--target", "clips/cat.mp4"], ["-o", "scores"]])
def test_a_folder_loads_its_networks_once(tmp_path: Path, monkeypatch, more: list[str]) -> None:
    monkeypatch.chdir(tmp_path)
    Path("clips").mkdir()
    for name in ("cat", "dog"):
        write_clip(Path("clips", f"{name}.mp4"), smooth_frames(3))
    load, loads = networks._load_networks, []
    monkeypatch.setattr(networks, "_load_networks", lambda *arguments: loads.append(arguments) or load(*arguments))
    assert main(["evaluate", "clips", "--no-consistency", *more]) == 0
    assert len(loads) == 1
