"""Video that freezes or repeats itself."""

import cv2
import numpy as np
import pytest

from tests.evaluation.test_findings import PHOTO, inspect
from vidgen.evaluation import answer
from vidgen.evaluation.metrics.changes import cell_means
from vidgen.evaluation.metrics.stagnation import RepetitionFinder, StandstillFinder

RATE = 8
STEPS = np.arange(8 * RATE)


def view(left: float) -> np.ndarray:
    return cv2.getRectSubPix(PHOTO, (320, 176), (160 + float(left), 128))


def cells(frames: list[np.ndarray]) -> list[np.ndarray]:
    random = np.random.default_rng(0)
    return [cell_means(frame.astype(np.float32)) + random.normal(0, 0.3, (11, 20, 3)).astype(np.float32) for frame in frames]


def standstills(frames: list[np.ndarray], cut: int = 0, first_repeat: int = 999) -> list[range]:
    finder = StandstillFinder()
    for index, colors in enumerate(cells(frames)):
        finder.add(index, index / RATE, colors, begins_shot=index == cut, is_repeat=index >= first_repeat)
    return finder.spans


def repetitions(frames: list[np.ndarray]) -> list[range]:
    finder = RepetitionFinder(RATE)
    for index, colors in enumerate(cells(frames)):
        finder.add(index, colors)
    return finder.spans


def slowing(stop: int, steps: np.ndarray = STEPS) -> list[np.ndarray]:
    return list(map(view, np.cumsum(4 * np.clip(1 - steps / stop, 0, 1) ** 2)))


def test_motion_that_dies_away_is_a_standstill() -> None:
    (span,) = standstills(slowing(32))
    assert 20 <= span.start <= 32
    assert span.stop == len(STEPS)


def test_a_cut_to_a_still_picture_a_sudden_freeze_and_an_empty_room_are_no_standstill() -> None:
    halting = list(map(view, 2 * STEPS.clip(0, 30)))
    assert standstills(halting)
    assert not standstills(halting, cut=30)
    assert not standstills(halting, first_repeat=31)
    walker = [cv2.rectangle(view(0), (10 * step, 20), (10 * step + 50, 170), (0, 0, 0), -1) for step in STEPS]
    assert not standstills(walker)


@pytest.mark.parametrize(("places", "first"), [(STEPS % 6, 6), (STEPS % 21, 21), (32 - abs(32 - STEPS), 35)])
def test_frames_that_come_again_are_a_repetition(places: np.ndarray, first: int) -> None:
    assert repetitions(list(map(view, 3 * places))) == [range(first, len(STEPS))]


def test_stillness_flicker_and_a_way_back_at_another_pace_are_no_repetition() -> None:
    assert not repetitions([view(0)] * len(STEPS))
    assert not repetitions([view(0) * (0.8 + 0.2 * (step % 2)) for step in STEPS])
    assert not repetitions(list(map(view, np.minimum(4 * STEPS, 144 - 2 * STEPS))))


@pytest.mark.long
def test_both_are_findings_and_the_lost_motion_can_be_gated() -> None:
    frozen = inspect(slowing(12, STEPS[:24]), assumed_fps=3, fail_if=["motion_loss>50"])
    assert [finding.kind for finding in frozen.findings] == ["freezing"]
    assert frozen.motion_loss > 90
    assert frozen.faults == [f"motion_loss is {frozen.motion_loss:g}, which is > 50"]
    looping = inspect(list(map(view, 3 * (4 - abs(4 - STEPS[:20] % 8)))), assumed_fps=3)
    assert any(line.startswith("The video repeats itself for") for line in answer(looping))
    assert abs(looping.motion_loss) < 10
