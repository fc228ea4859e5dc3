"""What is filmed is no fault: each principle on a made-up scene, beside the fault that looks like it."""

from pathlib import Path

import cv2
import numpy as np
import pytest

from tests.evaluation.test_findings import inspect, kinds, pan
from tools.benchmarks import corrupt
from vidgen.evaluation.metrics.outlines import OutlineMeter


def clouds(seed: int, sigma: float) -> np.ndarray:
    """Smooth noise [176,320,1] of deviation 1."""
    values = cv2.GaussianBlur(np.random.default_rng(seed).standard_normal((176, 320), np.float32), (0, 0), sigma)
    return (values / values.std())[..., None]


def as_bytes(frames: np.ndarray) -> np.ndarray:
    return frames.round().clip(0, 255).astype(np.uint8)


@pytest.mark.long
def test_a_fire_may_light_its_surroundings_but_nothing_else_may():
    y, x = np.indices((176, 320, 1))[:2]
    distance = np.hypot(x - 80, y - 140)
    gains = np.random.default_rng(0).uniform(0, 1, (10, 1, 1, 1))
    lit = pan(10, speed=0) * (0.3 + 0.5 * gains * np.exp(-distance / 50))
    flames = np.stack([(distance < 30) * (200 + 150 * clouds(seed, 4)).clip(0) for seed in range(10)]) * [1, 0.7, 0.3]
    assert kinds(as_bytes(lit + flames)) == []
    assert "brightness_flicker" in kinds(as_bytes(lit))


@pytest.mark.long
def test_water_may_change_while_its_banks_are_calm():
    frames = pan(10, speed=0).astype(np.float32)
    frames[:, 96:] = np.stack([90 + 20 * clouds(seed, 5)[96:] for seed in range(10)])
    assert kinds(as_bytes(frames)) == []
    assert "brightness_flicker" in kinds(corrupt.exposure(as_bytes(frames), 4))


@pytest.mark.long
def test_snow_only_adds_light_and_boiling_takes_some_too():
    flakes = np.stack([20 * (clouds(seed, 1) - 1.5).clip(0) ** 0.5 for seed in range(10)])
    signs = np.sign([clouds(100 + seed, 3) for seed in range(10)])
    assert kinds(as_bytes(pan(10) + flakes)) == []
    assert kinds(as_bytes(pan(10) + signs * flakes)) == ["boiling"]


def test_a_part_that_boils_is_found_while_it_passes_and_compares_by_its_share():
    frames, everywhere = pan(10, speed=3), corrupt.noise(pan(10, speed=3), 14)
    frames[:, :88, 160:] = everywhere[:, :88, 160:]
    (part,), (whole,) = inspect(frames).findings, inspect(everywhere).findings
    assert (part.kind, part.remedy) == ("boiling", "deflicker")
    assert part.overall == pytest.approx(whole.overall / 2, rel=0.15)


@pytest.mark.long
def test_a_fast_ball_does_not_flash_up():
    frames = pan(12)
    for time, frame in enumerate(frames):
        cv2.circle(frame, (30 + 22 * time, 90), 6, (255, 255, 255), -1)
    assert kinds(frames) == []
    frames[np.arange(12) != 6] = pan(12)[np.arange(12) != 6]
    assert kinds(frames) == ["popping"]


@pytest.mark.parametrize(("share", "num_sliding"), [(1, 0), (0.1, 8)])
def test_texture_must_move_with_an_outline_on_one_side(share: float, num_sliding: int):
    meter, columns = OutlineMeter(), np.indices((176, 320))[1]
    for time in range(9):
        classes = (columns > 100 + 2 * time).astype(np.int16)
        meter.add(classes, np.dstack([-2.0 * share * classes, 0 * classes]), np.ones((11, 20), bool))
    assert meter.followed() == pytest.approx(share, rel=0.1)
    assert len(list(meter.sliding())) == num_sliding


@pytest.mark.long
@pytest.mark.parametrize("name", ["fire_pot", "boiling_water", "night_snow_lamp", "rain_ground", "fountain_walker"])
def test_real_flames_water_and_snow_have_no_finding(data_root: Path, name: str):
    assert kinds(data_root / f"steadiness/clean/{name}.mp4") == []


@pytest.mark.long
def test_flames_that_fill_the_frame_have_no_score_and_only_the_stutter_of_their_file(data_root: Path):
    report = inspect(data_root / "steadiness/clean/flames.mp4")
    assert [finding.kind for finding in report.findings] == ["repeated_frames"]
    assert report.inspection.withheld == "it shows little but flames"
