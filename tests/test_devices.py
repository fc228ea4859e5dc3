"""The recipes for clips on devices other than the CPU."""

import numpy as np
import pytest
import torch

import vidgen
from tests import tiny
from vidgen.networks.compact import CompactGenerator, LabelWindow

GPU = pytest.param("cuda", marks=pytest.mark.skipif(not torch.cuda.is_available(), reason="there is no GPU"))
pytestmark = pytest.mark.long


@pytest.mark.parametrize("device", ["meta", GPU])
@pytest.mark.parametrize("lean", [False, True])
def test_frames_and_gradients_stay_on_the_device(device, lean):
    """Like a GPU, the meta device rejects tensors that were left on the CPU."""
    options = {"anchor_frames": 8, "past_tolerance": 0.2, "past_enlargement": 1.2, "moving_noise": True}
    network = CompactGenerator(8, num_condition_frames=2, num_past_frames=1, lean=lean, **options).to(device)
    window = LabelWindow(torch.zeros(1, 2, 512, 1024, dtype=torch.int64, device=device))
    first = network(window, torch.zeros(1, 3, 512, 1024, device=device))
    second = network(window, first.frame, anchor=first.anchor, still=window.labels.float())
    second.frame.mean().backward()
    assert second.frame.shape == (1, 3, 512, 1024)
    assert {part.device.type for part in (second.frame, *second.anchor, network.start.weight.grad)} == {device}


@pytest.mark.parametrize("device", ["cpu", GPU])
def test_a_model_draws_the_same_on_the_cpu_as_where_it_was_trained(device, tmp_path):
    tiny.write_data(tmp_path / "data", 1)
    vidgen.train(tmp_path / "data", tmp_path / "run", steps=2, device=device, sets=["data.width=96", "data.height=64"])
    labels = np.indices((64, 96)).sum(0).astype(np.uint8) // 80
    there, here = (
        vidgen.load(tmp_path / "run", device=name, precision="fp32").session((64, 96), use_footage=False)
        for name in (device, "cpu")
    )
    for _ in range(3):
        expected = here.step(labels).astype(int)
        assert expected.std() > 1
        assert np.abs(there.step(labels) - expected).mean() < 2
