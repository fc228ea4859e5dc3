"""The look distance is the Fréchet distance of standardized features, whichever way the real frames are given."""

from pathlib import Path

import numpy as np
import pytest
import torch

from tests.evaluation.test_measure import save
from tests.evaluation.test_protocols import pair
from vidgen.errors import ConfigError
from vidgen.evaluation import evaluate
from vidgen.evaluation.look import MAX_SAMPLED_FRAMES, LookSample, look_distance, look_tokens
from vidgen.models.weights import hub


def test_a_shift_by_the_real_deviation_costs_one_in_each_channel() -> None:
    real = torch.randn(500, 3, generator=torch.Generator().manual_seed(0)) * torch.tensor([0.01, 1, 100])
    assert look_distance(real + real.std(0), real) == pytest.approx(3)


def test_a_long_video_is_sampled_evenly() -> None:
    sample = LookSample()
    for number in range(3 * MAX_SAMPLED_FRAMES):
        sample.add(np.full((2, 2, 3), number, np.uint8))
    assert [frame[0, 0, 0] for frame in sample.frames] == list(range(0, 3 * MAX_SAMPLED_FRAMES, 4))


def test_it_needs_real_frames_and_its_network() -> None:
    noisy, clean = pair(1)
    with pytest.raises(ConfigError, match="needs `target` or `reference_set`"):
        evaluate(noisy, metrics="look_distance")
    with pytest.raises(hub.OfflineError):
        evaluate(noisy, target=clean, metrics="look_distance")


@pytest.mark.long
def test_a_target_and_a_set_give_the_same_and_a_grade_removes_a_tint(real_weights: None, tmp_path: Path) -> None:
    _, clean = pair(1, 64, 48)
    tinted = (clean * [1, 0.8, 0.5]).astype(np.uint8)
    save(tmp_path / "real", list(clean))
    report = evaluate(tinted, target=clean, metrics="look_distance,graded_look_distance")
    assert report["look_distance"] == pytest.approx(look_distance(look_tokens(tinted), look_tokens(clean)))
    assert report["graded_look_distance"] < report["look_distance"] / 5
    unpaired = evaluate(tinted, reference_set=tmp_path / "real", metrics="look_distance")
    assert unpaired["look_distance"] == pytest.approx(report["look_distance"])
