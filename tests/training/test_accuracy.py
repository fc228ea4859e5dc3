"""The accuracy of discriminators, and the warning about one that learns nothing."""

import pytest
import torch

from vidgen.models.networks.losses import accuracy
from vidgen.training.accuracy import AccuracyMonitor


@pytest.mark.parametrize(("objective", "expected"), [("hinge", 0.75), ("least_squares", 1.0), ("wasserstein", 0.75)])
def test_each_objective_has_its_own_threshold(objective, expected):
    assert accuracy([torch.tensor([-1.0, 0.4])], [torch.tensor([0.6, 9.0])], objective) == expected


def test_only_a_discriminator_that_never_learned_gets_a_warning(caplog):
    monitor = AccuracyMonitor()
    for step in range(700):
        monitor.add({"blind_one": 0.3 + 0.4 * (step % 2), "beaten_one": 0.9 if step < 50 else 0.52})
    assert caplog.messages == ["the blind one is still at chance after 300 steps, so it teaches the generator nothing"]
    assert monitor.describe() == "blind one accuracy 50 %, beaten one accuracy 52 %"
