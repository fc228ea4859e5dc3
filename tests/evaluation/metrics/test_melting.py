"""Objects that melt, pop or turn into something else."""

from pathlib import Path

import cv2
import numpy as np
import pytest
import skimage.data

from tests.evaluation.metrics.test_letterbox import saved
from tests.evaluation.test_findings import inspect, pan
from tools.benchmarks import corrupt
from vidgen.app.pages.findings import draw
from vidgen.errors import ConfigError
from vidgen.evaluation import answer
from vidgen.evaluation.melts import melt_findings
from vidgen.evaluation.metrics.letterbox import Letterbox
from vidgen.evaluation.metrics.melting import NUM_FURTHER_VIEWS, STEPS_PER_LOOK, Melt, MeltFinder
from vidgen.media.frames import open_source

SIDE = 20
FACE = cv2.resize(skimage.data.astronaut()[30:200, 140:310], (SIDE, SIDE), interpolation=cv2.INTER_AREA)
CUP = cv2.resize(skimage.data.coffee()[:330, 130:460], (SIDE, SIDE), interpolation=cv2.INTER_AREA)


def face_becomes_cup(length: int = 10, at: int = 5) -> np.ndarray:
    frames = pan(length, photo=skimage.data.rocket())
    for time, frame in enumerate(frames):
        frame[60 : 60 + SIDE, 150 - 2 * time : 150 - 2 * time + SIDE] = FACE if time < at else CUP
    return frames


class Colors:
    """Stands in for DINOv2: patches match if they have the same color."""

    num_calls = 0

    def __call__(self, pixels: np.ndarray, grid: tuple[int, int]) -> np.ndarray:
        self.num_calls += 1
        colors = cv2.resize(pixels, grid, interpolation=cv2.INTER_AREA).reshape(-1, 3) + 1.0
        return colors / np.linalg.norm(colors, axis=1, keepdims=True)


def melts_of(squares: list[tuple[int, tuple[int, int, int]] | None], features: Colors) -> list[Melt]:
    """Each frame has a square of a color at a column, on blue."""
    finder = MeltFinder(features, 10)
    for time, square in enumerate(squares):
        frame = np.full((176, 320, 3), (0, 0, 200), np.uint8)
        if square is not None:
            frame[80:100, square[0] : square[0] + SIDE] = square[1]
        finder.add(time, frame, np.zeros((176, 320, 2), np.float32))
    return finder.finish()


RED, GREEN = (200, 0, 0), (0, 200, 0)


@pytest.mark.parametrize("at", [1, 29, 30, 31])
def test_a_change_on_the_spot_is_found_in_any_step(at: int) -> None:
    (melt,) = melts_of([(150, RED if time < at else GREEN) for time in range(32)], Colors())
    assert melt.frame == at
    assert melt.box * (320, 176, 320, 176) == pytest.approx([150, 80, 170, 100], abs=2)


def test_what_enters_or_passes_does_not_melt_but_what_pops_up_does() -> None:
    assert melts_of([None, None, (0, RED), (0, RED)], Colors()) == []
    assert melts_of([(100 + 25 * time, RED) for time in range(5)], Colors()) == []
    assert [melt.frame for melt in melts_of([None, None, (150, RED), (150, RED)], Colors())] == [2]


def test_a_thing_that_swings_between_two_looks_within_half_a_second_does_not_melt() -> None:
    def frames_found(num_held: int) -> list[int]:
        squares = [(150, GREEN if time // num_held % 2 else RED) for time in range(45)]
        return [melt.frame for melt in melts_of(squares, Colors()) if 5 < melt.frame < 40]

    assert frames_found(4) == []
    assert frames_found(7) == [7, 14, 21, 28, 35]


def test_a_thing_that_crosses_a_place_in_one_step_does_not_pop_up() -> None:
    assert melts_of([None, None, None, (150, RED), (176, RED), (202, RED)], Colors()) == []


def test_unrest_nearby_hides_a_change_unless_it_takes_one_step() -> None:
    def frames_found(colors: list[tuple[int, int, int]]) -> list[int]:
        finder = MeltFinder(Colors(), 10)
        for time, color in enumerate(colors):
            frame = np.full((176, 320, 3), (0, 0, 200), np.uint8)
            frame[60:120, 130:190] = np.add(np.multiply(color, 0.07), (0, 0, 186))  # fainter parts of the same object
            frame[80:100, 150:170] = color
            finder.add(time, frame, np.zeros((176, 320, 2), np.float32))
        return [melt.frame for melt in finder.finish()]

    assert frames_found([RED, RED, GREEN, GREEN]) == [2]
    assert frames_found([RED, GREEN, RED, GREEN]) == []


def test_the_network_sees_a_bounded_number_of_crops_and_none_of_a_calm_video() -> None:
    calm, blinking = Colors(), Colors()
    melts_of([(150, RED)] * 12, calm)
    melts_of([(150, RED), (150, GREEN)] * 6, blinking)
    assert calm.num_calls == 0
    assert 0 < blinking.num_calls <= 2 * (1 + NUM_FURTHER_VIEWS) * 12 // STEPS_PER_LOOK


def test_changes_of_one_place_are_one_finding_however_long_the_video() -> None:
    def melt(frame: int, left: float, change: float) -> Melt:
        return Melt(frame, np.array([left, 0.5, left + 0.05, 0.6]), np.array([0.02, 0.0]), change)

    melts = melt(10, 0.2, 0.2), melt(11, 0.7, 0.2), melt(14, 0.28, 0.3), melt(90, 0.28, 0.2)
    joined, *others = melt_findings(melts, np.arange(2001) / 10, Letterbox.none((100, 200, 3)))
    assert [each.worst_frame for each in others] == [11, 90]
    assert (joined.start, joined.worst, joined.end, joined.severity) == (0.9, 1.4, 1.5, "moderate")
    assert [(crop.frame, crop.box[0]) for crop in joined.crops] == [(frame, 4 * frame) for frame in range(11, 17)]


@pytest.mark.long
def test_a_small_object_that_turns_into_another_is_found_and_shown(real_weights, tmp_path: Path) -> None:
    video = saved(tmp_path / "a.mp4", corrupt.bars(face_becomes_cup()), 10)
    report = inspect(video)
    (finding,) = (each for each in report.findings if each.kind == "melting")
    assert (finding.severity, finding.worst_frame) == ("moderate", 5)
    assert np.reshape(finding.box, (2, 2)).mean(axis=0) == pytest.approx([150, 44 + 70], abs=5)
    assert "Objects were not checked" not in " ".join(answer(report))
    (strip,) = draw(report, open_source(video))["strips"]
    assert [crop["frame"] for crop in strip["crops"]] == [2, 3, 4, 5, 6, 7]

    assert "melting" not in inspect(video, source=video).list_findings()
    assert inspect(face_becomes_cup(at=0)).findings == []


@pytest.mark.long
def test_both_gates_fail_on_melting(real_weights) -> None:
    assert inspect(face_becomes_cup(), fail_on_melting=True).faults == ["found moderate melting object"]
    (fault,) = inspect(face_becomes_cup(), fail_on_findings=True).faults
    assert "moderate melting object" in fault


def test_the_gate_for_melting_cannot_pass_without_its_network() -> None:
    with pytest.raises(ConfigError, match="`fail_on_melting`: needs DINOv2"):
        inspect(pan(2), fail_on_melting=True, consistency=False)
