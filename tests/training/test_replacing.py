"""An overwritten run stays until its replacement is complete, and a training that saves nothing leaves nothing."""

import os
from pathlib import Path

import pytest

from tests import tiny
from vidgen.errors import ConfigError, OutputError
from vidgen.models.weights import checkpoints
from vidgen.training import replacing
from vidgen.training.run import Folder
from vidgen.training.train import train

pytestmark = pytest.mark.long
QUIET = ["train.sample_every_steps=0"]


@pytest.fixture
def config(tmp_path: Path) -> Path:
    return tiny.write_config(tmp_path, tiny.write_data(tmp_path / "data", 1, 4), "pix2pixhd")


@pytest.fixture
def run(config: Path, tmp_path: Path) -> Path:
    train(config, tmp_path / "run", steps=2)
    (tmp_path / "run/checkpoints/notes.txt").write_text("mine")
    return tmp_path / "run"


def contents(run: Path) -> dict[str, bytes]:
    return {name: content for name, content in tiny.contents(run).items() if name != "run.lock"}


def full_disk(*_: object) -> None:
    raise OutputError("no space left")


def test_a_run_is_as_it_was_if_its_replacement_saves_nothing(config, run, monkeypatch):
    before = contents(run)
    monkeypatch.setattr(checkpoints, "write_checkpoint", full_disk)
    with pytest.raises(OutputError, match="no space"):
        train(config, run, steps=1, sets=["train.seed=5"], overwrite=True)
    assert contents(run) == before


def test_a_run_waits_while_its_replacement_is_unfinished(config, run):
    old = checkpoints.find_files(run)[0].read_bytes()
    assert train(config, run, steps=3, sets=QUIET, overwrite=True, stop_after_seconds=0.0)["steps"] == 1
    assert checkpoints.find_files(run / "replaced-1")[0].read_bytes() == old
    assert checkpoints.find_files(run)[0].parent == run / "checkpoints/step-0000001"
    assert train(None, run, resume=True)["steps"] == 3
    assert not (run / "replaced-1").exists()
    assert (run / "checkpoints/notes.txt").read_text() == "mine"


def test_a_run_whose_replacement_was_killed_still_translates_and_resumes(run):
    old = checkpoints.find_files(run)[0].read_bytes()
    replacing.set_aside(Folder(run))
    (run / "config.yaml").write_text("of the new run")
    assert checkpoints.find_files(run)[0].read_bytes() == old
    assert train(None, run, resume=True, steps=3)["steps"] == 3
    assert len((run / "metrics.jsonl").read_text().splitlines()) == 3


def test_a_refused_or_failed_start_leaves_no_folder(config, tmp_path, monkeypatch):
    before = sorted(os.listdir(tmp_path))
    with pytest.raises(ConfigError, match="cannot be divided"):
        train(config, tmp_path / "runs/new", steps=1, sets=["train.batch_size=3", "train.micro_batch_size=2"])
    monkeypatch.setattr(checkpoints, "write_checkpoint", full_disk)
    with pytest.raises(OutputError, match="no space"):
        train(config, tmp_path / "runs/new", steps=1)
    assert sorted(os.listdir(tmp_path)) == before
