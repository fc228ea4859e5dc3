"""The published recipes read NVIDIA's folders, and all problems of a run are reported together."""

import re
import shlex
import shutil
from collections.abc import Sequence
from pathlib import Path

import numpy as np
import pytest
import torch
from toy_street import Street

import vidgen
from vidgen.app.cli import main
from vidgen.errors import ConfigError, InputError
from vidgen.media.images import write_png
from vidgen.media.label_names import nearest_classes
from vidgen.media.labels import named
from vidgen.models.networks.features import Vgg19Features
from vidgen.nn import ClipDataset
from vidgen.training.preflight import find_problems
from vidgen.training.settings import load_run_config

RECIPE = Path("vid2vid/street")
SMALL = [
    "model.losses.perceptual_weight=0",
    "model.generator.base_channels=4",
    "model.discriminators.base_channels=4",
    "data.width=96",
]


def write_nvidia_layout(root: Path, table: str = "cityscapes", splits: Sequence[str] = ("train",)) -> str:
    """Write two short drives with the ids of a table, and return the setting that names them."""
    pairs = nearest_classes(named("street").names, named(table).names)
    ids = np.array([pairs.get(label, 0) for label in range(256)], np.uint8)
    for number in range(2):
        for index, frame in enumerate(Street(number + 1, 48, 96, 10, 0.1).frames(4)):
            for split in splits:
                for role, pixels in (("A", ids[frame.labels]), ("B", frame.image), ("inst", frame.instances)):
                    write_png(root / f"{split}_{role}" / f"seq{number}" / f"{index:03d}.png", pixels)
    return f"data.root={root}"


@pytest.mark.long
def test_nvidias_folders_are_read_with_or_without_instances(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    sets = [write_nvidia_layout(tmp_path), *SMALL]
    settings = load_run_config(RECIPE, sets)
    assert [item.folder for item in settings.data.condition.file_inputs] == ["train_A", "train_inst"]
    assert find_problems(settings) == []
    assert ClipDataset(tmp_path, flow=None)[0].keys() == {"labels", "instances", "target"}
    shutil.rmtree(tmp_path / "train_inst")
    assert load_run_config(RECIPE, sets).data.condition.instances is None
    assert "has no train_inst" in caplog.text
    (tmp_path / "images").mkdir()
    assert load_run_config(RECIPE, sets).data.target == "images"


@pytest.mark.long
def test_ids_of_another_table_are_refused_with_advice_that_works(tmp_path: Path) -> None:
    sets = [write_nvidia_layout(tmp_path / "data", "camvid"), *SMALL]
    shutil.rmtree(tmp_path / "data/train_inst")
    with pytest.raises(ConfigError, match="have the ids of camvid") as caught:
        vidgen.train(RECIPE, tmp_path / "run", sets=sets, steps=1)
    sets += shlex.split(caught.value.hint.partition("`set` ")[2])
    for steps in (1, 2):  # the same call resumes
        assert vidgen.train(RECIPE, tmp_path / "run", sets=sets, steps=steps)["steps"] == steps
    model = vidgen.load(tmp_path / "run")
    assert [model.table.names[label] for label in model.card.model.generator.foreground_labels] == ["car"]


def test_all_problems_are_reported_at_once(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    root = write_nvidia_layout(tmp_path / "data", "camvid")
    (tmp_path / "data/train_B/seq1/003.png").unlink()
    everything = r"(?s)seq1.*vgg19"
    for command in (["train"], ["config", "check"]):
        assert main([*command, str(RECIPE), "--set", root]) == 2
        assert re.search(everything + ".*hint.*https://", capsys.readouterr().err)
    with pytest.raises(InputError, match=everything):
        vidgen.train(RECIPE, tmp_path / "run", sets=[root])


def test_a_missing_folder_names_its_key(tmp_path: Path) -> None:
    hints = [problem.hint for problem in find_problems(load_run_config(RECIPE, [f"data.root={tmp_path}", *SMALL]))]
    assert [hint.split()[1] for hint in hints] == ["data.target", "data.condition.labels.folder", "data.condition.instances"]


@pytest.mark.long
def test_the_recipe_finds_vgg19_where_torchvision_keeps_it(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TORCH_HOME", str(tmp_path / "torch"))
    file = Path(torch.hub.get_dir(), "checkpoints", "vgg19-dcbb9e9d.pth")
    file.parent.mkdir(parents=True)
    torch.save(Vgg19Features().state_dict(), file)
    command = ["config", "check", str(RECIPE), "--set", write_nvidia_layout(tmp_path / "data"), *SMALL[1:]]
    assert main(command) == 0
    file.unlink()
    assert main(command) == 2
