"""A stored run of vid2vid/street_enhancer draws the frames that it drew, and resumes. It learned from a procedural drive."""

import json
import shutil
from pathlib import Path

import numpy as np
import pytest
import torch

from tests.compatibility.stored_jobs import generator_changes
from tests.stored import run
from vidgen.training.settings import load_run_config, stated_keys, with_given_network, with_values_of

STORED = Path(__file__).parents[1] / "fixtures" / "stored"


@pytest.fixture(autouse=True)
def in_a_copy(tmp_path, monkeypatch):
    shutil.copytree(STORED / "enhancer", tmp_path, dirs_exist_ok=True)
    shutil.copytree(STORED / "0.2-jobs/canvas/data", tmp_path / "data")
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("VIDGEN_FEATURE_NETWORK")  # the run keeps its network, whatever the default is


def test_its_generator_makes_the_same_changes():
    for found, frame in zip(generator_changes(Path("run")), np.load("changes.npy"), strict=True):
        assert np.abs(found - frame).max() < np.abs(frame).max() / 100


def surfaces():
    """Bands of each kind, on which a pixel spans 4 mm to 6 cm."""
    down, across = torch.meshgrid(torch.arange(16.0), torch.arange(32.0), indexing="ij")
    return torch.stack([across**2 / 1000, down / 250, across // 5 - 1]).expand(1, 3, 3, 16, 32)


def test_a_generator_with_learned_textures_makes_the_same_changes():
    model, expected = STORED / "textures/model.safetensors", np.load(STORED / "textures/changes.npy")
    tolerance = np.abs(expected).max() / 100
    assert np.abs(generator_changes(model, surfaces()) - expected).max() < tolerance
    assert np.abs(generator_changes(model, surfaces() + torch.tensor([1, 0, 0]).view(3, 1, 1)) - expected).max() > 3 * tolerance


@pytest.mark.long
def test_it_resumes_with_both_discriminators():
    run("train -o run --resume --steps 5 --threads 1")
    last = json.loads(Path("run/metrics.jsonl").read_text().splitlines()[-1])
    assert last["step"] == 5
    assert set(last["accuracies"]) == {"image_discriminator", "warp_error_discriminator"}


def test_its_configuration_means_resnet18_for_a_new_run_only():
    stored = load_run_config(Path("run/config.yaml"), [])
    new = load_run_config(Path(shutil.copy("run/config.yaml", "mine.yaml")), [])
    assert new.model.features.network == "resnet18"
    assert with_values_of(stored, new, stated_keys(new)).model.features.network == "efficientnet_lite0"
    given = load_run_config(Path("mine.yaml"), ["train.pretrained={efficientnet_lite0: lite0.pth}"])
    assert with_given_network(given).model.features.network == "efficientnet_lite0"
