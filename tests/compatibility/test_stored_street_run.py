"""A stored run of vid2vid/street_enhancer draws the frames that it drew, and resumes. It learned from a procedural drive."""

import json
import shutil
from pathlib import Path

import numpy as np
import pytest

from tests.compatibility.stored_jobs import generator_changes
from tests.stored import run

STORED = Path(__file__).parents[1] / "fixtures" / "stored"


@pytest.fixture(autouse=True)
def in_a_copy(tmp_path, monkeypatch):
    shutil.copytree(STORED / "enhancer", tmp_path, dirs_exist_ok=True)
    shutil.copytree(STORED / "0.2-jobs/canvas/data", tmp_path / "data")
    monkeypatch.chdir(tmp_path)


def test_its_generator_makes_the_same_changes():
    for found, frame in zip(generator_changes(Path("run")), np.load("changes.npy"), strict=True):
        assert np.abs(found - frame).max() < np.abs(frame).max() / 100


@pytest.mark.long
def test_it_resumes_with_both_discriminators():
    run("train -o run --resume --steps 5 --threads 1")
    last = json.loads(Path("run/metrics.jsonl").read_text().splitlines()[-1])
    assert last["step"] == 5
    assert set(last["accuracies"]) == {"image_discriminator", "warp_error_discriminator"}
