"""The score of `vidgen evaluate`: what lowers it, what cannot raise it, and how videos are ranked by it."""

import functools
import json
from pathlib import Path

import numpy as np
import pytest

from tests.evaluation.metrics.test_letterbox import saved
from tests.evaluation.test_findings import inspect, pan
from tests.evaluation.test_measure import save_video
from tests.evaluation.test_model_comparison import compared
from tools.benchmarks import corrupt
from vidgen.app.cli import main
from vidgen.evaluation import Report, answer, rank_videos, read_reports
from vidgen.evaluation.intervals import student_quantile
from vidgen.evaluation.ranking import MIN_DIFFERENCE, VideoRanking, short_names


def score(frames: np.ndarray, **options) -> float:
    steadiness = inspect(frames, **options).steadiness
    assert steadiness is not None
    return steadiness


@functools.cache
def unsteady() -> tuple[np.ndarray, Report]:
    frames = corrupt.noise(corrupt.exposure(pan(12), 2), 3)
    return frames, inspect(frames)


@pytest.mark.long
@pytest.mark.parametrize("fault", corrupt.FAULTS[:-2], ids=lambda fault: fault.apply.__name__)
def test_the_score_falls_as_a_fault_grows(fault: corrupt.Fault):
    frames = pan(26)
    slight, strong = (score(fault.apply(frames, strength)) for strength in fault.strengths[::2])
    assert strong < slight
    assert strong < score(frames)


@pytest.mark.parametrize("cheat", corrupt.CHEATS, ids=lambda cheat: cheat.__name__)
@pytest.mark.long
def test_blurring_darkening_graying_and_freezing_do_not_raise_the_score(cheat):
    frames, report = unsteady()
    assert 20 < report.steadiness < 80
    assert score(cheat(frames)) <= report.steadiness


@pytest.mark.parametrize(
    ("cheat", "reason"),
    [
        (lambda frames: corrupt.noise(corrupt.CORRUPTIONS["frozen"](frames), 1), "nothing moves"),
        (corrupt.CORRUPTIONS["gray"], "it is too dark, flat or blurred"),
        (lambda frames: corrupt.darken(frames, 0.05), "it is too dark, flat or blurred"),
        (lambda frames: corrupt.blur(frames, 5), "it is too dark, flat or blurred"),
        (lambda frames: frames[:4], "it has fewer than 7 frames that follow each other"),
    ],
    ids=["frozen", "gray", "dark", "blurred", "short"],
)
@pytest.mark.mostly_long
def test_the_score_is_withheld_if_nothing_is_left_to_judge(cheat, reason: str):
    report = inspect(cheat(pan(8)), fail_if=["steadiness<10"])
    assert report.to_dict()["steadiness"] is None
    assert answer(report)[0].endswith(f"No steadiness score, since {reason}.")
    assert report.faults == [f"steadiness has no value: {reason}"]


@pytest.mark.long
def test_a_video_that_wins_without_color_is_said_to_have_none():
    tinted = corrupt.tint(pan(8), 4)
    reports = {"tinted": inspect(tinted), "gray": inspect(corrupt.desaturate(tinted))}
    assert VideoRanking.of(reports).conclusion().endswith("; tinted has color flicker; but gray has no color that could flicker.")
    models = compared({"old": [reports["tinted"]] * 2, "new": [reports["gray"]] * 2})
    assert models.conclusion().endswith("; but in 2 of them, only old has color that could flicker.")


@pytest.mark.long
def test_a_video_that_has_lost_the_color_of_its_source_has_no_score_but_a_gray_film_keeps_its_own():
    tinted = corrupt.tint(pan(8), 4)
    gray = corrupt.desaturate(tinted)
    grayed = inspect(gray, source=tinted, fail_on_findings=True, consistency=False)
    assert answer(grayed)[0].endswith("No steadiness score, since it has lost the color of the source.")
    assert (grayed.steadiness, grayed.faults) == (None, [])
    assert score(gray, source=corrupt.tint(gray, 4)) > 80


def test_a_gray_film_whose_tint_flickers_is_not_said_to_have_no_color():
    report = inspect(corrupt.tint(corrupt.desaturate(pan(8)), 4))
    assert report.findings[0].kind == "color_flicker"
    assert report.inspection.has_color


@pytest.mark.long
def test_the_score_means_the_same_at_any_size_length_and_rate():
    frames, report = unsteady()
    assert score(frames.repeat(3, axis=1).repeat(3, axis=2)) == pytest.approx(report.steadiness, abs=MIN_DIFFERENCE)
    boiling = corrupt.noise(pan(24), 5)
    assert [score(boiling[:12]), score(corrupt.thin(boiling))] == pytest.approx([score(boiling)] * 2, abs=MIN_DIFFERENCE)


def scored(steadiness: float | None) -> Report:
    return unsteady()[1].model_copy(update={"steadiness": steadiness, "findings": []})


@pytest.mark.parametrize(
    ("scores", "conclusion"),
    [
        ((61, 84), "b is steadier: 84 against 61."),
        ((84, 82), "a and b cannot be told apart: 84 against 82."),
        ((None, 61, 84), "c is the steadiest: 84 against 61 for b."),
        ((None, 61), "They cannot be ranked: only b has a steadiness."),
    ],
)
def test_one_sentence_says_which_video_is_steadier(scores: tuple[float | None, ...], conclusion: str):
    assert VideoRanking.of(dict(zip("abc", map(scored, scores), strict=False))).conclusion() == conclusion


def test_two_models_differ_only_if_their_interval_leaves_out_zero():
    def conclusion(old: list[float | None], new: list[float]) -> str:
        return compared({"old": list(map(scored, old)), "new": list(map(scored, new))}).conclusion()

    assert (
        conclusion([50, 70, 80], [60, 82, 88])
        == "new is steadier: 77 against 67 over 3 prompts (difference 5.0 to 15.0, 95 % interval)."
    )
    assert "cannot be told apart" in conclusion([50, 70, 80], [80, 65, 88])
    assert "by one prompt" in conclusion([50], [80])
    assert [student_quantile(0.95, degrees) for degrees in (1, 9, 1000)] == pytest.approx([12.706, 2.262, 1.962], abs=0.005)


def test_the_json_of_a_ranking_is_read_back(tmp_path: Path):
    path = tmp_path / "ranking.json"
    path.write_text(json.dumps(VideoRanking.of({"a": scored(61.0), "b": scored(84.0)}).to_dict()))
    assert {name: report.steadiness for name, report in read_reports(path).items()} == {"b": 84, "a": 61}


def test_names_are_as_short_as_tells_them_apart():
    assert short_names([Path("x/a.mp4"), Path("x/b.gif")]) == ["a", "b"]
    assert short_names([Path("x/a.mp4"), Path("y/a.mp4")]) == ["x/a", "y/a"]
    assert short_names([Path("x/a.mp4"), Path("x/a.gif")]) == ["a.mp4", "a.gif"]


@pytest.fixture
def models(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for folder, frames in (("old", corrupt.tint(pan(8), 4)), ("new", pan(9))):
        Path(folder).mkdir()
        save_video(Path(folder, "cat.mkv"), list(frames[:, ::2, ::2]))


@pytest.mark.long
@pytest.mark.usefixtures("models")
def test_several_videos_are_ranked_and_gated(capsys):
    assert main(["evaluate", "old/cat.mkv", "new/cat.mkv", "--fail-if", "steadiness<80", "--csv", "a.csv"]) == 4
    printed = capsys.readouterr()
    _, best, worst, conclusion = printed.out.splitlines()
    assert (best.split()[0], worst.split()[0]) == ("new/cat", "old/cat")
    assert conclusion.startswith("new/cat is steadier: ")
    assert "old/cat: steadiness is " in printed.err
    assert Path("a.csv").read_text().splitlines()[0].endswith(",steadiness,motion")


@pytest.mark.long
@pytest.mark.usefixtures("models")
def test_folders_are_ranked_and_compared_clip_by_clip(capsys):
    for folder, name, frames in (("old", "eye", corrupt.noise(pan(8), 8)), ("new", "eye", pan(8)), ("new", "ear", pan(8))):
        save_video(Path(folder, f"{name}.mkv"), list(frames))
    assert main(["evaluate", "old", "--json"]) == 0
    ranked = json.loads(capsys.readouterr().out)["videos"]
    assert sorted(ranked, key=lambda name: -ranked[name]["steadiness"]) == list(ranked)
    assert main(["evaluate", "old", "--compare", "mine=new", "--json"]) == 0
    result = json.loads(capsys.readouterr().out)
    assert (result["models"], result["failures"], result["lead"]["num_clips"]) == (["old", "mine"], {"old/ear": "it is missing"}, 3)
    assert result["lead"]["mean"] < -30


@pytest.mark.usefixtures("models")
@pytest.mark.long
def test_a_video_of_another_length_is_compared_and_a_fault_names_its_remedy(capsys):
    assert main(["evaluate", "old/cat.mkv", "--compare", "after=new/cat.mkv"]) == 0
    assert "after is steadier: " in capsys.readouterr().err
    assert main(["evaluate", "old/cat.mkv"]) == 0
    assert "To reduce the color flicker: vidgen deflicker old" in capsys.readouterr().err


@pytest.mark.long
def test_no_frame_rate_hides_flicker(tmp_path: Path):
    def pulsing(frames: np.ndarray, levels: list[int]) -> np.ndarray:
        return frames + np.resize(np.uint8(levels), len(frames))[:, None, None, None]

    weak = saved(tmp_path / "weak.mkv", pulsing(pan(8, speed=3), [0, 4]), 8)
    interpolated = saved(tmp_path / "interpolated.mkv", pulsing(pan(24, speed=1), [0, 3, 6, 9, 6, 3]), 24)
    saved(tmp_path / "quick.mkv", pulsing(pan(16), [0, 9]), 16)
    saved(tmp_path / "calm.mkv", pan(10), 10)
    ranking = rank_videos([tmp_path], metrics="frame_diff")
    assert list(ranking.reports)[:2] == ["calm", "weak"]
    assert ranking.reports["calm"].findings == []
    assert ranking.conclusion().endswith("The frame rates differ, so steadiness was compared at 8 fps.")
    assert score(interpolated, compare={"weak": weak}) == ranking.reports["interpolated"].steadiness
    apart = VideoRanking.of({"weak": ranking.reports["weak"], "interpolated": inspect(interpolated)})
    assert "at different frame rates, 8 to 24 fps" in apart.conclusion()


def test_motion_is_the_speed_in_shares_of_the_shorter_side():
    report = unsteady()[1]
    assert report.motion == pytest.approx(100 * 2 * 25 / 176, rel=0.25)
    assert VideoRanking.of({"a": report}).table()[0].split() == ["video", "steadiness", "motion", "findings"]


def test_scores_of_different_formulas_are_not_ranked(tmp_path: Path):
    stored = scored(90.0).to_dict()
    assert stored["inspection"].pop("formulas")["steadiness"] == 3
    old, new, page = tmp_path / "old.json", tmp_path / "new.json", tmp_path / "page.html"
    old.write_text(json.dumps(stored))
    scored(60.0).save(new)
    conflict = "their steadiness comes from versions 1 and 3 of its formula"
    assert conflict in VideoRanking.of({"old": read_reports(old)[None], "new": scored(60.0)}).conclusion()
    assert main(["report", str(old), str(new), "-o", str(page)]) == 0
    assert conflict in page.read_text("utf-8")
