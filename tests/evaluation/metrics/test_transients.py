"""Content that matches neither an earlier nor a later frame."""

import numpy as np
import pytest

from tools.benchmarks.transients import transient_content

ROWS, COLUMNS = 10, 20


def random_features(*shape: int, seed: int) -> np.ndarray:
    features = np.random.default_rng(seed).standard_normal((*shape, 256), np.float32)
    return features / np.linalg.norm(features, axis=-1, keepdims=True)


def panning(speed: int, length: int = 9) -> np.ndarray:
    world = random_features(ROWS, COLUMNS + speed * length, seed=0)
    return np.stack([world[:, speed * time : speed * time + COLUMNS] for time in range(length)])


def test_what_moves_or_comes_into_view_is_not_transient() -> None:
    clip = panning(speed=3)
    assert transient_content(clip).figure == pytest.approx(0, abs=1e-5)
    clip = panning(speed=0)
    clip[4:, 3:6, 8:11] = random_features(3, 3, seed=1)
    assert transient_content(clip).figure == pytest.approx(0, abs=1e-5)


def test_what_lasts_two_frames_is_found_at_its_time_and_place() -> None:
    clip = panning(speed=0)
    clip[4:6, 3:6, 8:11] = random_features(3, 3, seed=1)
    content = transient_content(clip)
    assert np.flatnonzero(content.per_frame > 0.5).tolist() == [4, 5]
    assert content.worst_place(4) == (9.5 / COLUMNS, 4.5 / ROWS)
    assert content.figure == pytest.approx(content.per_frame[4:6].sum() / 3, abs=1e-5)
