"""Fast motion is no flicker, and no fault hides behind it."""

from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
import pytest
import skimage.data

from tests.evaluation.test_findings import PHOTO, inspect, pan
from tools.benchmarks import corrupt
from vidgen.app.cli import main
from vidgen.errors import ConfigError
from vidgen.evaluation import answer, read_reports
from vidgen.evaluation.metrics.changes import ChangeTracker
from vidgen.media.frames import open_sink


def chase(length: int = 10, speed: int = 60) -> np.ndarray:
    """Return a fast pan that follows a subject, which hides and uncovers the scene."""
    scene = skimage.data.coffee()
    frames = np.stack([np.roll(scene, -speed * time, axis=1)[100:276, :320] for time in range(length)])
    frames[:, 60:140, 120:200] = cv2.resize(PHOTO, (80, 80), interpolation=cv2.INTER_AREA)
    return frames


@pytest.mark.parametrize("speed", [3, 60, 110])
def test_the_flow_follows_both_a_pan_and_its_subject(speed: int) -> None:
    tracker = ChangeTracker((176, 320))
    for frame in chase(2, speed):
        tracker.step(frame)
    assert np.median(tracker.flow[:48, : 320 - speed], axis=(0, 1)) == pytest.approx([speed, 0], abs=0.5)
    assert np.median(np.abs(tracker.flow[80:120, 140:180])) < 0.5


@pytest.mark.long
def test_a_chase_is_steady_and_its_flicker_is_found() -> None:
    report = inspect(chase(), fail_on_findings=True, consistency=False)
    assert report.faults == []
    assert report.steadiness > 90
    flickering = inspect(corrupt.exposure(chase(), 5))
    assert [finding.kind for finding in flickering.findings] == ["brightness_flicker"]
    assert flickering.steadiness < 70


@pytest.mark.long
def test_motion_blur_that_comes_and_goes_costs_less_than_the_same_blur_at_rest() -> None:
    def blurred_at_times(frames: np.ndarray) -> np.ndarray:
        return np.stack([cv2.blur(frame, (1 + 8 * (index % 2), 1)) for index, frame in enumerate(frames)])

    moving, resting = (inspect(blurred_at_times(pan(9, speed))).steadiness for speed in (14, 0))
    assert moving > resting + 30


@pytest.mark.long
def test_a_video_that_is_redrawn_does_not_escape_by_being_unmatched() -> None:
    assert inspect(corrupt.redrawn(pan(10, speed=10))).steadiness < 30


def test_a_video_that_cannot_be_followed_has_no_score() -> None:
    report = inspect(corrupt.mirrored(pan(8)))
    assert answer(report)[0].endswith("No steadiness score, since too little of it can be followed from frame to frame.")


@pytest.mark.long
def test_consistency_tells_motion_from_redrawing(real_weights: None) -> None:
    moving, redrawn = (inspect(frames, assumed_fps=10) for frames in (pan(10, speed=7), corrupt.redrawn(pan(10, speed=0))))
    assert moving.consistency > 90
    assert redrawn.consistency < 70


@pytest.mark.long
def test_the_earlier_formula_gives_its_earlier_scores(real_weights: None, tmp_path: Path) -> None:
    video = tmp_path / "chase.mkv"
    with open_sink(video, time_base=Fraction(1, 8), frame_rate=Fraction(8), quality="lossless") as sink:
        for number, frame in enumerate(chase(speed=35)):
            sink.write(frame, number)
    assert main(["evaluate", str(video), "--formula", "2", "-o", str(tmp_path / "scores")]) == 0
    report = read_reports(tmp_path / "scores/chase.json")[None]
    assert report.inspection.formulas == {"steadiness": 2, "consistency": 1, "drift": 1, "motion": 1}
    assert [report.steadiness, report.consistency, report.motion] == pytest.approx([92.1, 83.1, 163.8], rel=0.03)


def test_an_unknown_formula_is_refused() -> None:
    with pytest.raises(ConfigError, match="expected 2 or 3"):
        inspect(pan(2), formula=1)
