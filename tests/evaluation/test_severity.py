"""The words of an answer agree with its scores."""

import numpy as np
import pytest
import skimage.data

from tests.evaluation.test_findings import inspect, pan
from tools.benchmarks import corrupt
from vidgen.evaluation import answer
from vidgen.evaluation.ranking import VideoRanking
from vidgen.evaluation.severity import graded


@pytest.mark.long
def test_a_freeze_spoils_its_share_of_the_video():
    short, long = (inspect(corrupt.freeze(pan(length), 4)).findings[0] for length in (12, 25))
    assert (short.severity, long.severity) == ("severe", "moderate")
    assert (short.spoiled, long.spoiled) == pytest.approx((4 / 12, 4 / 25), abs=0.001)


def test_nothing_is_severe_beside_a_high_score():
    report = inspect(corrupt.tint(pan(8), 10))
    flicker = report.findings[0]
    assert [graded([flicker], score)[0].severity for score in (report.steadiness, 88, 97)] == ["severe", "moderate", "slight"]

    def lines(finding):
        return answer(report.model_copy(update={"steadiness": 97.0, "findings": graded([finding], 97)}))

    assert lines(flicker)[0].startswith("Mostly steady")
    verdict, drift, remark, _ = lines(flicker.model_copy(update={"kind": "color_drift"}))
    assert verdict.startswith("Little flicker, but the look drifts: 1 finding")
    assert "(moderate;" in drift
    assert remark == "Steadiness rates flicker and stutter, and hardly counts the color drift."


def test_slight_findings_do_not_add_up_to_a_verdict_that_the_score_denies():
    report = inspect(corrupt.tint(pan(8), 10))
    report = report.model_copy(update={"steadiness": 96.0, "findings": graded(report.findings[:1] * 3, 96)})
    assert answer(report)[0].startswith("Mostly steady: 3 findings")
    assert answer(report)[-1] == "Objects were not checked, since DINOv2 has not been downloaded."


def test_a_low_score_without_a_finding_has_its_reason():
    foggy = corrupt.noise(corrupt.flatten(pan(10), 0.35), 1)
    foggy[::4] += 1
    report = inspect(foggy)
    assert report.findings == []
    assert answer(report)[0].startswith("Restless")
    assert answer(report)[0].endswith(" of 100, since light or color wavers, against little contrast.")
    assert "against little contrast" in VideoRanking.of({"fog": report}).table()[1]


@pytest.mark.long
def test_a_time_lapse_is_not_blamed_for_what_the_flow_cannot_follow():
    frames = np.stack([np.roll(skimage.data.coffee(), 145 * time, axis=1)[100:276, :320] for time in range(10)])
    report = inspect(frames, fail_on_findings=True, consistency=False)
    assert (report.findings, report.faults) == ([], ["its steadiness could not be judged"])
    assert answer(report)[1] == "Frames overlap too little to find faults in 100% of it, as in a time lapse."
