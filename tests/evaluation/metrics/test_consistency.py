"""Whether things stay themselves. Only tests with `real_weights` have DINOv2, whatever is on the machine."""

import json
from pathlib import Path

import cv2
import numpy as np
import pytest
import skimage.data

from tests.evaluation.metrics.test_letterbox import saved
from tests.evaluation.test_findings import PHOTO, inspect, pan
from tools.benchmarks import corrupt
from vidgen.app.cli import main
from vidgen.errors import ConfigError
from vidgen.evaluation import answer, evaluate
from vidgen.evaluation.metrics.consistency import deliberate_cuts, match_patches
from vidgen.evaluation.ranking import MIN_DIFFERENCE
from vidgen.models.weights import hub


def test_patches_match_only_along_their_flow() -> None:
    before = np.eye(32, dtype=np.float32)
    now = np.roll(before.reshape(4, 8, 32), 3, axis=1).reshape(32, 32)
    flow = np.full((4, 8, 2), (-3, 0), np.float32)
    assert not np.array(match_patches(now, before, flow))[..., 3:].any()
    assert np.all(match_patches(now, before, 0 * flow))


def test_cuts_in_quick_succession_are_no_editing() -> None:
    assert deliberate_cuts([10, 30, 32, 50], np.arange(60) / 10) == [10, 50]


def test_nothing_is_downloaded_unasked(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys) -> None:
    monkeypatch.setattr(hub, "_download", lambda *_, **__: pytest.fail("a download began"))
    assert main(["evaluate", str(saved(tmp_path / "a.mp4", pan(2))), "--metrics", "all"]) == 0
    assert capsys.readouterr().err.count("add --consistency") == 1
    (tmp_path / hub.DINOV2.name).mkdir()
    (tmp_path / hub.DINOV2.name / hub.WEIGHTS).write_bytes(b"damaged")
    monkeypatch.setenv(hub.FOLDER_VARIABLE, str(tmp_path))
    assert inspect(pan(2)).to_dict()["consistency"] is None


@pytest.mark.parametrize("options", [{"consistency": True}, {"fail_if": ["consistency<50"]}, {"metrics": "dino_consistency"}])
def test_asking_for_it_needs_the_network(options: dict) -> None:
    with pytest.raises(hub.OfflineError, match="dinov2-small is not on this machine"):
        evaluate(pan(2), **options)


def test_a_score_that_is_turned_off_cannot_gate() -> None:
    with pytest.raises(ConfigError, match="turned off"):
        evaluate(pan(2), consistency=False, fail_if=["consistency<50"])


@pytest.mark.long
def test_a_faster_video_is_scored_at_the_common_rate_too(real_weights) -> None:
    frames = corrupt.wobble(pan(24), 1)
    own, slower = inspect(frames, assumed_fps=24, fps=24), inspect(frames, assumed_fps=24, fps=24, compare_fps=8)
    assert slower.consistency < own.consistency


def cat(length: int = 10) -> np.ndarray:
    frames = pan(length, photo=skimage.data.rocket())
    frames[:, 18:158, 90:230] = cv2.resize(PHOTO, (140, 140), interpolation=cv2.INTER_AREA)
    return frames


def morphing_cat(length: int = 10) -> np.ndarray:
    return corrupt.morph(cat(length), [skimage.data.coffee()] * length, 95)


@pytest.mark.long
def test_morphing_is_found_ranked_and_gated(real_weights, tmp_path: Path, capsys) -> None:
    saved(tmp_path / "morph.mp4", morphing_cat(), 10)
    saved(tmp_path / "pan.mp4", pan(10, speed=8), 10)
    assert main(["evaluate", str(tmp_path), "--rank-by", "consistency", "--fail-if", "consistency<90", "--json"]) == 4
    result = json.loads(capsys.readouterr().out)
    assert result["conclusion"].startswith("pan is more consistent: ")
    assert result["videos"]["pan"]["faults"] == result["videos"]["pan"]["findings"] == []
    (finding,) = (each for each in result["videos"]["morph"]["findings"] if each["kind"] == "morphing")
    assert finding["start"] < 0.45 < finding["end"]
    assert np.reshape(finding["box"], (2, 2)).mean(axis=0) == pytest.approx([160, 88], abs=30)


@pytest.mark.long
def test_freezing_and_bars_win_nothing_and_a_cut_costs_nothing(real_weights) -> None:
    frames = pan(17, speed=4)
    report = inspect(frames)
    assert answer(report)[0].endswith(f" Consistency {report.consistency:.0f} of 100.")
    assert inspect(corrupt.bars(frames)).consistency == report.consistency
    assert inspect(corrupt.halt(frames)).consistency < 0.6 * report.consistency
    assert inspect(pan(9, speed=0)).all_scores()["consistency"].reason == "nothing moves"
    frames[12:] = pan(5, photo=skimage.data.coffee())
    assert inspect(frames).consistency == pytest.approx(report.consistency, abs=MIN_DIFFERENCE)
    assert "consistency" not in inspect(frames[:2], consistency=False).all_scores()


@pytest.mark.long
def test_dino_consistency_names_its_network(real_weights) -> None:
    report = evaluate(pan(2), metrics="dino_consistency")
    assert evaluate([pan(1)[0], pan(1, photo=skimage.data.coffee())[0]], metrics="dino_consistency")["dino_consistency"] < 0.5
    assert report["dino_consistency"] > 0.9
    assert report.provenance.weights["dino"].path == "facebook/dinov2-small"
    assert "by facebook/dinov2-small" in report.table()


@pytest.mark.long
def test_a_dissolve_is_no_morphing(real_weights, tmp_path: Path) -> None:
    dissolve = corrupt.morph(pan(10), pan(10, photo=skimage.data.astronaut()), 300)
    assert "morphing" not in inspect(saved(tmp_path / "dissolve.mp4", dissolve, 10)).list_findings()
