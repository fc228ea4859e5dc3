"""The table of several models, and its files for a paper."""

import csv
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from tests.evaluation.test_findings import inspect, pan
from tests.media_clips import smooth_frames, write_clip
from vidgen.app.cli import main
from vidgen.app.pages.paper import paper_files
from vidgen.errors import InputError, PartialFailure
from vidgen.evaluation import Report, compare_models, networks
from vidgen.evaluation.intervals import mean_of, share_of
from vidgen.evaluation.model_comparison import ModelComparison
from vidgen.evaluation.prompt_scores import Clip
from vidgen.evaluation.report import ABLAZE, FORMULA_SETS, UNFOLLOWED, Timeline


@cache
def measured(speed: int) -> Report:
    return inspect(pan(8, speed=speed))


def clip(steadiness: float | None, drift: float = 5.0, motion: float = 20.0, seconds: int = 6, **inspection: Any) -> Report:
    """A report whose drift rises evenly."""
    report, times = measured(2), list(map(float, range(1, seconds + 1)))
    scores = {
        "steadiness": [steadiness] * seconds,
        "drift": [drift * time / seconds for time in times],
        "motion": [motion] * seconds,
    }
    inspection = report.inspection.model_copy(update={"duration": float(seconds), **inspection})
    ends = {key: values[-1] for key, values in scores.items()}
    return report.model_copy(update={**ends, "timeline": Timeline(times=times, scores=scores), "inspection": inspection})


def compared(models: dict[str, list[Report | None]], rank_by: str = "steadiness", prompts: str = "xyz") -> ModelComparison:
    clips = [
        Clip(model, prompt, f"{prompt}{index}", report)
        for model, reports in models.items()
        for index, (prompt, report) in enumerate(zip(prompts, reports, strict=False))
    ]
    return ModelComparison(tuple(models), clips, rank_by=rank_by)


def test_there_is_one_ranking_which_names_the_differences_within_chance() -> None:
    models = {
        "a": [clip(50, 4), clip(61, 5), clip(70, 6)],
        "b": [clip(80, 20), clip(90, 22), clip(99, 22)],
        "c": [clip(83, 10), clip(85, 12), clip(97, 12)],
    }
    comparison = compared(models)
    assert comparison.conclusion().startswith("Ranked by steadiness: b, c, a. b and c cannot be told apart")
    assert comparison.within_chance() == [("b", "c")]
    assert comparison.rows[2].scores["drift"].interval == (4, 6)
    assert compared(models, "drift").conclusion().startswith("Ranked by drift: a, c, b. a drifts less than c: 5 against 11")


def test_clips_that_fail_count_against_their_model_and_little_motion_is_mentioned() -> None:
    failing = [clip(100), clip(100), measured(0), None, clip(None, withheld=UNFOLLOWED), clip(100, seconds=2)]
    comparison = compared({"failing": failing, "lively": [clip(80)] * 6}, prompts="uvwxyz")
    assert [(row.name, round(row.scores["steadiness"].mean)) for row in comparison.rows] == [("lively", 80), ("failing", 33)]
    assert (comparison.rows[1].scores["drift"].mean, comparison.rows[1].failed.mean) == pytest.approx((410 / 6, 4 / 6))
    assert list(comparison.scores.failures.values())[1:] == ["it cannot be read", UNFOLLOWED, "it ends after 2.0 s"]
    slow = compared({"slow": [clip(99, motion=2)] * 2, "lively": [clip(80)] * 2})
    assert "But slow has only 10% of the motion of lively" in slow.conclusion()


def test_a_prompt_that_cannot_be_judged_is_named_and_left_out_for_all_models() -> None:
    wild = clip(None, withheld=UNFOLLOWED)
    comparison = compared({"a": [clip(90), clip(None, withheld=ABLAZE), wild], "b": [clip(70), clip(10), wild]})
    assert [row.scores["steadiness"].mean for row in comparison.rows] == [90, 70]
    assert comparison.notes()[0].startswith("The steadiness is the mean over 1 of 3 prompts; there is none for a/y1")


def test_seeds_count_as_one_prompt() -> None:
    comparison = compared({"a": [clip(90), clip(90), clip(90), clip(50)], "b": [clip(60)] * 4}, prompts="xxxy")
    assert comparison.rows[0].scores["steadiness"] == (70, (50, 90), 4, 2)


def test_intervals_cover_the_mean_and_stay_within_the_scale() -> None:
    samples = np.random.default_rng(0).normal(size=(200, 8, 1))
    assert 0.9 <= np.mean([mean_of(list(sample)).may_be_zero for sample in samples]) <= 0.99
    assert mean_of([[100], [100], [0]]).interval == (0, 100)
    assert share_of([[True]] * 2 + [[False]] * 8).interval == pytest.approx((0.0567, 0.5098), abs=1e-4)


@pytest.mark.long
def test_clips_are_compared_at_the_length_of_the_shortest() -> None:
    comparison = compared({"short": [clip(90, 15, seconds=15)] * 2, "long": [clip(80, 20, seconds=30)] * 2}, "drift")
    heading, _, best, other, _, caption, *_ = paper_files(comparison)["table.md"].decode().splitlines()
    assert heading == "| Model | Steadiness ↑ | Drift at 10 s ↓ | Drift at 15 s ↓ | Decay onset (s) ↑ | Motion |"
    assert best.startswith("| long | 80.0 [80.0, 80.0] | **6.7** [6.7, 6.7] | **10.0** [10.0, 10.0] | 15.0 ")
    assert other.startswith("| short | **90.0** [90.0, 90.0] | 10.0 [10.0, 10.0] | 15.0 ")
    assert caption.startswith("Means over 2 prompts (2 clips per model)")
    assert "The first 15 s of clips of 15 to 30 s (320\N{MULTIPLICATION SIGN}176 pixels) are scored by formula 4" in caption


def test_no_table_mixes_formulas_or_rates() -> None:
    rates = {f"{rate} fps": clip(90, frame_rate=rate) for rate in (16.0, 24.0)}
    stated = {"provenance": measured(2).provenance.model_copy(update={"frame_rate": 16.0})}
    comparison = compared({name: [report.model_copy(update=stated)] for name, report in rates.items()})
    with pytest.raises(InputError, match="measured at 16 to 24 fps"):
        paper_files(replace(comparison, is_stored=True))
    with pytest.raises(InputError, match="drift comes from versions 1 and 2"):
        paper_files(compared({"a": [clip(90)], "b": [clip(80, formulas=FORMULA_SETS[3])]}))


@pytest.mark.long
def test_names_stay_text_in_all_files() -> None:
    names = ["=1+1", r"_a|b & 5% $\bad$", "[v2]--模"]
    files = paper_files(compared({name: [clip(90 - place), clip(80 - place)] for place, name in enumerate(names)}))
    rows = list(csv.DictReader(files["table.csv"].decode().splitlines()))
    assert [row["model"] for row in rows] == ["'=1+1", *names[1:]]
    assert (rows[0]["steadiness"], rows[0]["steadiness_clips"]) == ("85.0", "2")
    assert r"| \_a\|b \& 5% \$\\bad\$ | 84.0 [79.0, 89.0] |" in files["table.md"].decode()
    assert r"\_a\textbar{}b \& 5\% \$\textbackslash{}bad\$ & 84.0 &" in files["table.tex"].decode()
    assert "{[}v2]{-}{-}(U+6A21) & " in files["table.tex"].decode()
    assert r"=1+1 & \textbf{85.0} &" in files["table.tex"].decode()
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
        compare_models("b", "c", fail_if=["frame_diff>1"], consistency=False).enforce()


def test_a_model_gains_nothing_by_writing_no_video_for_hard_prompts(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    for model, values in {"crashing": [95, 95, 95], "whole": [90, 90, 90, 60, 60]}.items():
        for prompt, value in zip(("cat", "cow", "dog", "hen", "owl"), values, strict=False):
            clip(value).save(Path(model, f"{prompt}.json"))
    comparison = compare_models("crashing", "whole")
    assert [(row.name, row.scores["steadiness"].mean, row.failed.mean) for row in comparison.rows] == [
        ("whole", 78, 0),
        ("crashing", 57, 0.4),
    ]
    with pytest.raises(PartialFailure, match="could not be checked for crashing/hen"):
        replace(comparison, is_gated=True).enforce()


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
    assert list(compare_models("scores/a", "scores/b").scores.by_prompt) == ["cat", "dog"]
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
