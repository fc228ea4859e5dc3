"""Noise is found however the scene moves, and grain and dither are not."""

import numpy as np
import pytest
import skimage.data

from tests.evaluation.test_findings import inspect, pan
from tools.benchmarks import corrupt
from vidgen.evaluation import answer
from vidgen.evaluation.metrics.changes import Changes, ChangeTracker
from vidgen.evaluation.metrics.detectors.noise import noise_levels


def noisy(frames: np.ndarray, deviation: float) -> np.ndarray:
    return (frames + np.random.default_rng(0).normal(0, deviation, frames.shape)).round().clip(0, 255).astype(np.uint8)


def measured(frames: np.ndarray) -> float:
    tracker = ChangeTracker(frames[0].shape)
    return float(noise_levels(Changes.stack([tracker.step(frame) for frame in frames][1:])).mean())


def test_noise_has_the_same_level_at_rest_and_in_a_whip_pan() -> None:
    still, fast = (measured(noisy(pan(5, speed, skimage.data.coffee()), 10)) for speed in (0, 45))
    assert still == pytest.approx(8, abs=1.5)
    assert fast == pytest.approx(still, rel=0.15)


def test_grain_dither_and_dense_texture_are_no_noise() -> None:
    assert measured(noisy(pan(4), 3)) == 0
    assert measured(corrupt.dither(pan(4))) == 0
    assert measured(pan(4, speed=7, photo=skimage.data.grass()[..., None].repeat(3, axis=2))) == 0


def test_noise_is_more_than_slight_beside_a_high_steadiness() -> None:
    report = inspect(noisy(pan(9, speed=12, photo=skimage.data.astronaut()), 8))
    assert report.steadiness > 90
    assert [(each.kind, each.severity) for each in report.findings] == [("boiling", "moderate")]
    assert answer(report)[0].startswith("Little flicker, but it is noisy: 1 finding")
