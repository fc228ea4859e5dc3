"""Pretrained networks compute on the chosen device, and give what they give on the CPU."""

from pathlib import Path

import numpy as np
import pytest
import torch
from safetensors.torch import save_file
from skimage import data

from tests import simulated_gpu, tiny_networks
from vidgen.app import cli
from vidgen.evaluation.networks import WeightsFile, load_networks
from vidgen.media.images import read_image, write_png
from vidgen.models.runtime import choose_device
from vidgen.models.weights.devices import on_device


@pytest.fixture(autouse=True)
def _beside_a_clip(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    photo = data.astronaut()[::4, ::4]
    for index in range(3):
        write_png(Path(f"clip/{index}.png"), np.roll(photo, index, axis=1))


@pytest.fixture
def device():
    real = choose_device("auto").type
    return choose_device(simulated_gpu.install() if real == "cpu" else real).type


@pytest.fixture
def used(monkeypatch):
    """The kinds of devices on which convolutions with more than a few weights have run. A head learns on the CPU by design."""
    kinds = set()

    def recording(convolve):
        def call(values, weight, *others, **options):
            is_learning = weight.requires_grad and torch.is_grad_enabled()
            kinds.update([weight.device.type] if weight[0].numel() > 25 and not is_learning else [])
            return convolve(values, weight, *others, **options)

        return call

    for name in ("conv2d", "conv3d"):
        monkeypatch.setattr(torch.nn.functional, name, recording(getattr(torch.nn.functional, name)))
    return kinds


@pytest.mark.parametrize("name", ["cuda:99", "xla"])
@pytest.mark.parametrize("line", ["animate clip/0.png", "label clip --find dog", "edit clip --blur faces", "evaluate clip"])
def test_a_device_that_cannot_compute_is_refused(line, name, capsys):
    assert cli.main([*line.split(), "--device", name]) == 2
    assert f"--device {name}: " in capsys.readouterr().err


@pytest.mark.gpu
@pytest.mark.parametrize("line", ["label clip --find person", "edit clip/0.png --blur faces", "animate clip/0.png --num-frames 2"])
def test_a_command_gives_the_frames_of_the_cpu(real_weights, device, used, line):
    results = []
    for name in (device, "cpu"):
        used.clear()
        assert cli.main(["--debug", *line.split(), "--device", name, "-o", f"{name}/"]) == 0
        assert used == {name}
        results.append(np.array([read_image(file) for file in sorted(Path(name).glob("*.png"))], float))
        for kept in Path("clip").glob("*.labels.*"):
            kept.unlink()
    assert np.abs(results[0] - results[1]).mean() < 0.02 * results[1].std()


@pytest.mark.gpu
def test_evaluation_runs_its_networks_on_the_device(real_weights, device, used):
    line = "--debug evaluate clip --target clip --identity --flow learned --no-cache --device"
    assert cli.main([*line.split(), device]) == 0
    assert used == {device}


@pytest.mark.gpu
@pytest.mark.parametrize("name", ["lpips", "dists", "inception", "sifid", "i3d", "dino", "clip"])
def test_the_network_of_a_metric_gives_the_numbers_of_the_cpu(device, used, name):
    from tests.evaluation.metrics.test_backbones import random_inception, random_network

    makers = {
        "lpips": lambda: random_network("squeezenet1_1").state_dict(),
        "dists": lambda: random_network("vgg16").state_dict(),
        "inception": lambda: random_inception(num_classes=1008, aux_logits=False).state_dict(),
        "sifid": lambda: random_inception().state_dict(),
        "i3d": lambda: tiny_networks.i3d_tensors(width=2),
        "dino": lambda: tiny_networks.dino_tensors(width=128, depth=1, patch=32),
        "clip": lambda: tiny_networks.clip_tensors(width=128, depth=1, patch=32, embedding=8),
    }
    save_file(makers[name](), "weights.safetensors")
    shape = (1, 3, 10, 196, 196) if name == "i3d" else (1, 3, 64, 64)
    first, second = torch.rand(2, *shape, generator=torch.Generator().manual_seed(0))

    def compute(where):
        with on_device(where):
            network = getattr(load_networks([name], {name: WeightsFile(Path("weights.safetensors"))})[0], name)
        if name == "lpips":
            return network.distance(network.features(first), network.features(second))
        return network(first, second) if name == "dists" else network(first)

    found = compute(device)
    assert used == {device}
    expected = compute("cpu")
    assert (found - expected).norm() < 0.02 * expected.norm()
