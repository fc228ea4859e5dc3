"""Pairs that were shot one after the other, and differ in exposure by accident."""

import numpy as np
import pytest

from tests.paired_scenes import gray, panning, write_pairs
from vidgen.training.data.paired_clips import PairedClips
from vidgen.training.plan import Request, plan
from vidgen.training.survey import survey

CLEAN = np.concatenate([panning(1, (96, 96), seed) for seed in range(4)])
UNEVEN = [-3, 2, 0, 3]


def noisy(offsets) -> np.ndarray:
    noise = np.random.default_rng(0).normal(0, 5, CLEAN.shape)
    return (CLEAN + noise + np.reshape(offsets, (-1, 1, 1, 1))).round().clip(0, 255).astype(np.uint8)


@pytest.mark.parametrize(
    ("inputs", "is_uneven"),
    [
        (noisy(UNEVEN), True),
        (noisy(0), False),
        (noisy([2, 4, 3, 3]), False),
        (noisy([-25, 20, 0, 25]), False),
        (gray(CLEAN), False),
    ],
    ids=["flickering lamps", "only noise", "a slight grade", "exposure to be corrected", "colorizing"],
)
def test_only_small_offsets_with_nothing_in_common_are_accidents(tmp_path, inputs, is_uneven):
    assert survey(write_pairs(tmp_path, inputs, CLEAN)).is_exposure_uneven == is_uneven


def test_training_sees_the_noise_but_not_the_offsets(tmp_path):
    found = survey(write_pairs(tmp_path, noisy(UNEVEN), CLEAN))
    clips = PairedClips(plan(found, Request()).settings.data, found.sequences, seed=0, size_multiple=16)
    for still in range(len(clips.sequences)):
        batch = clips.excerpt(still, 0, 1, 0)
        levels = 127.5 * (batch.condition.frames - batch.target)
        assert levels.mean().abs() < 0.2
        assert levels.std() == pytest.approx(5, abs=0.2)
