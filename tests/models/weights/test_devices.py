"""Pretrained networks compute on the chosen device, and give what they give on the CPU."""

from pathlib import Path

import numpy as np
import pytest
import torch
from safetensors.torch import save_file
from skimage import data

from flow.engines import Learned
from flow.files import read_flow
from tests import simulated_gpu, tiny_networks
from vidgen.app import cli
from vidgen.evaluation import Report
from vidgen.evaluation.networks import WeightsFile, load_networks
from vidgen.media.images import read_image, write_png
from vidgen.models.runtime import choose_device
from vidgen.models.weights import devices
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
def test_evaluation_gives_the_scores_of_the_cpu(real_weights, device, used, capsys):
    for index in range(12):
        write_png(Path(f"clip/{index}.png"), np.roll(data.astronaut()[::4, ::4], index, axis=1))
        write_png(Path(f"result/{index}.png"), np.roll(data.astronaut()[1::4, ::4], index + index % 2, axis=1))
    line = "--debug evaluate result --target clip --identity --flow learned --strides 1 --no-cache --json --device"
    scores = []
    for name in (device, "cpu"):
        used.clear()
        assert cli.main([*line.split(), name]) == 0
        assert used == {name}
        report = Report.model_validate_json(capsys.readouterr().out)
        scores.append({key: each.value for key, each in report.all_scores().items() if each.value is not None})
    assert scores[1]["consistency"] > 0
    assert scores[0] == pytest.approx(scores[1], rel=2e-3, abs=1e-4)


@pytest.mark.gpu
@pytest.mark.parametrize(("engine", "is_network"), [("learned", True), ("dis", False)])
def test_flow_is_that_of_the_cpu(device, used, engine, is_network):
    flows = []
    for name in (device, "cpu"):
        used.clear()
        assert cli.main(["--debug", "flow", "clip", "--engine", engine, "--device", name, "-o", f"{name}/"]) == 0
        assert used == ({name} if is_network else set())
        flows.append(read_flow(min(Path(name).glob("*.flo")))[0])
    torch.testing.assert_close(*flows, atol=1e-3, rtol=0)


@pytest.mark.parametrize("line", ["evaluate clip --target clip --no-cache --flow", "flow clip -o flow/ --engine"])
def test_networks_measure_without_tf32_and_a_full_gpu_is_named(line, monkeypatch, capsys):
    def fail(*_):
        assert torch.backends.cudnn.conv.fp32_precision == torch.backends.cuda.matmul.fp32_precision == "ieee"
        raise torch.OutOfMemoryError("CUDA out of memory")

    monkeypatch.setattr(Learned, "__call__", fail)
    assert cli.main([*line.split(), "learned"]) == 1
    assert "--device cpu" in capsys.readouterr().err
    assert torch.backends.cudnn.allow_tf32


@pytest.mark.parametrize(
    "line", ["evaluate clip --no-consistency", "flow clip -o flow/", "flow clip/0.png clip/1.png --engine learned -o flow.flo"]
)
def test_a_gpu_is_not_started_for_work_that_is_faster_without_it(line, monkeypatch):
    asked = []
    monkeypatch.setattr(devices, "_resolve", lambda name: asked.append(name) or torch.device("cpu"))
    assert cli.main(line.split()) == 0
    assert "auto" not in asked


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
