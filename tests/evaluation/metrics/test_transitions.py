"""Fades and dissolves are cuts; what only resembles them is judged."""

import cv2
import numpy as np
import pytest
import skimage.data

from tests.evaluation.test_findings import inspect, kinds, pan
from vidgen.evaluation.metrics.transitions import with_transitions

ONE, OTHER = pan(30), pan(30, photo=skimage.data.coffee())


def mixed(first: np.ndarray, second: np.ndarray, shares: np.ndarray) -> np.ndarray:
    return np.rint(first + shares[:, None, None, None] * (second - first.astype(float))).astype(np.uint8)


def dissolve(length: int) -> np.ndarray:
    return mixed(ONE, OTHER, np.clip((np.arange(30) - 14.5) / (length + 1) + 0.5, 0, 1))


def fade(length: int, color: int = 0, bottom: float = 15, num_held: int = 0) -> np.ndarray:
    frames = np.concatenate([ONE[:15], OTHER[15:]])
    return mixed(np.full_like(frames, color), frames, np.clip((np.abs(np.arange(30) - bottom) - num_held / 2) / length, 0, 1))


def marked(frames: np.ndarray, rate: float = 10) -> set[int]:
    found = with_transitions(range(len(frames)), lambda index: (frames[index], index / rate))
    return {index for index, is_transition in found if is_transition}


@pytest.mark.parametrize(
    ("frames", "inner"),
    [
        (dissolve(2), range(14, 16)),
        (dissolve(12), range(9, 21)),
        (fade(3), range(13, 18)),
        (fade(3, bottom=14.5), range(12, 18)),
        (fade(8, color=255), range(8, 23)),
        (fade(3, num_held=8), range(9, 22)),
    ],
    ids=["short dissolve", "long dissolve", "fade", "fade without a black frame", "white fade", "held fade"],
)
def test_a_transition_is_marked_with_little_around_it(frames: np.ndarray, inner: range) -> None:
    assert set(inner) <= marked(frames) <= set(range(inner.start - 3, inner.stop + 3))


def test_cuts_black_frames_blur_and_flicker_are_no_transitions() -> None:
    black, blurred = ONE.copy(), ONE.copy()
    black[15] = 0
    for index in range(11, 20):
        blurred[index] = cv2.GaussianBlur(ONE[index], (0, 0), 10 - 2 * abs(index - 15))
    flickering = mixed(np.zeros_like(ONE), ONE, np.resize([1, 0.7, 0.4, 0.7], 30))
    for frames in np.concatenate([ONE[:15], OTHER[15:]]), black, blurred, flickering, pan(12, speed=11):
        assert marked(frames) == set()


@pytest.mark.long
@pytest.mark.parametrize("frames", [fade(3), dissolve(6)], ids=["fade", "dissolve"])
def test_a_transition_scores_like_a_cut(frames: np.ndarray) -> None:
    report, cut = inspect(frames, fail_on_findings=True, consistency=False), inspect(np.concatenate([ONE[:15], OTHER[15:]]))
    assert report.findings == report.faults == []
    assert report.cuts == pytest.approx(cut.cuts, abs=1)
    assert report.steadiness == pytest.approx(cut.steadiness, abs=1)


@pytest.mark.long
def test_pulsing_to_black_is_a_fault_and_so_is_a_fade_that_the_source_lacks() -> None:
    assert "brightness_flicker" in kinds(mixed(np.zeros_like(ONE), ONE, np.resize([1, 0.5, 0, 0.5], 30)))
    dipping = mixed(np.zeros_like(ONE), ONE, np.clip(np.abs(np.arange(30) - 15) / 3, 0, 1))
    assert kinds(dipping, source=ONE)
    assert not kinds(dipping, source=dipping)


def test_delayed_frames_survive_a_generator_that_reuses_its_array() -> None:
    def frames():
        reused = ONE[0].copy()
        for frame in pan(40)[:, :48, :64]:
            reused[:48, :64] = frame
            yield reused[:48, :64]

    assert inspect(frames()).motion == inspect(pan(40)[:, :48, :64]).motion
