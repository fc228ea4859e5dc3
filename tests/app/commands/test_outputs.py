"""Wherever a command is told to write, it writes there or says in one line why not; and what lay there before is not lost."""

import os
import re
import shlex
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest

from tests import tiny
from vidgen.app import cli
from vidgen.errors import InputError
from vidgen.media.frames import sidecar_path
from vidgen.media.images import write_png
from vidgen.system import durable

COMMANDS = {
    "train tiny.yaml --steps 1 -o OUT": "",
    "translate street-hd labels -o OUT": ".mp4",
    "edit-labels street-hd labels/0.png --paint road:1,1,1 -o OUT": ".png",
    "edit-image a.png b.png -o OUT": ".png",
    "animate a.png -o OUT --num-frames 2": ".mp4",
    "sample a.png -o OUT --num-samples 1": "",
    "super-resolve a.png -o OUT": ".png",
    "harmonize a.png --image b.png -o OUT": ".png",
    "paint a.png --image b.png -o OUT": ".png",
    "evaluate labels --target labels --no-cache --csv OUT": ".csv",
    "evaluate labels --target labels --no-cache --per-frame OUT": ".csv",
    "report trained -o OUT": ".html",
    "compare a.png b.png -o OUT": ".html",
    "flow estimate a.png b.png -o OUT": ".flo",
    "flow estimate labels -o OUT": "",
    "flow train -o OUT --steps 1 --batch-size 1 --height 64 --width 64": "",
    "styles street-hd data -o OUT": ".json",
    "models slim street-hd -o OUT": ".safetensors",
    "models import --from pix2pix a.pth -o OUT": ".safetensors",
    "data check . --write-labels OUT": ".json",
    "data drive -o OUT --seconds 0.1": ".mkv",
    "data preview . -o OUT": ".png",
    "config new OUT": ".yaml",
    "demo -o OUT": "",
}
"""Command lines, and the suffix of what each writes; a folder has none."""


@pytest.fixture(scope="module")
def training_data(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tiny.write_data(tmp_path_factory.mktemp("training"), 1, 3)


@pytest.fixture
def home(tmp_path: Path, training_data: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A folder to work in, with the inputs of the commands and something of the user's own."""
    place = tmp_path / "home"
    place.mkdir()
    monkeypatch.chdir(place)
    for name in ("a.png", "b.png"):
        write_png(place / name, np.random.default_rng(0).integers(0, 255, (32, 32, 3), dtype=np.uint8))
    for index in range(2):
        write_png(place / "labels" / f"{index}.png", np.zeros((32, 32), np.uint8))
    tiny.write_config(place, training_data, "pix2pix")
    (place / "trained").mkdir()
    (place / "trained" / "metrics.jsonl").write_text('{"step": 1, "stage": "a", "learning_rate": 0.1, "losses": {"l1": 1.0}}\n')
    (place / "notes.txt").write_text("mine")
    (place / "file").write_text("mine")
    return place


def _refusal(line: str, home: Path, capsys: pytest.CaptureFixture[str]) -> str:
    """The one error of a command line that fails without changing a file."""
    before = tiny.contents(home)
    code = cli.main(shlex.split(line))
    said = capsys.readouterr().err
    assert code in (1, 2), said
    assert "bug:" not in said
    assert tiny.contents(home) == before
    (error,) = re.findall(r"(?m)^error: (.*)", said)
    return error


@pytest.mark.parametrize("where", [".", "..", "./", "''"])
@pytest.mark.parametrize("command", COMMANDS)
def test_a_folder_in_use_is_refused_in_one_line_and_nothing_is_lost(
    home: Path, capsys: pytest.CaptureFixture[str], command: str, where: str
) -> None:
    error = _refusal(f"{command.replace('OUT', where)} --overwrite", home, capsys)
    assert error.startswith((".", "the output has no name"))


@pytest.mark.parametrize("where", ["file/inside", "loop/inside", "pipe"])
@pytest.mark.parametrize("command", COMMANDS)
def test_a_place_that_cannot_be_written_is_named_in_one_line_and_nothing_is_lost(
    home: Path, capsys: pytest.CaptureFixture[str], command: str, where: str
) -> None:
    """Not even the superuser can write at these places."""
    suffix = COMMANDS[command]
    (home / "loop").symlink_to("loop")
    os.mkfifo(home / f"pipe{suffix}")
    error = _refusal(f"{command.replace('OUT', where + suffix)} --overwrite", home, capsys)
    assert error.startswith(where + suffix)


@pytest.fixture
def read_only(tmp_path: Path) -> Iterator[Path]:
    """A disk that cannot be written to, where one can be mounted."""
    disk = tmp_path / "disk"
    disk.mkdir()
    mounted = shutil.which("mount") and subprocess.run(
        ["mount", "-t", "tmpfs", "-o", "ro,size=1m", "tmpfs", str(disk)], capture_output=True, check=False
    )
    if not mounted or mounted.returncode:
        pytest.skip("no disk can be mounted here")
    try:
        yield disk
    finally:
        subprocess.run(["umount", str(disk)], check=True)


@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.mostly_long
def test_a_read_only_disk_is_told_in_one_line(
    home: Path, read_only: Path, capsys: pytest.CaptureFixture[str], command: str
) -> None:
    for name in ("x", "deep/x"):
        output = read_only / f"{name}{COMMANDS[command]}"
        assert str(read_only) in _refusal(command.replace("OUT", str(output)), home, capsys)


@pytest.mark.parametrize("line", ["evaluate labels --target labels --fast --cache {}", "evaluate labels --target labels --fast"])
def test_a_cache_that_cannot_be_written_only_costs_time(
    home: Path, read_only: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch, line: str
) -> None:
    monkeypatch.setenv("HOME", str(read_only))
    assert cli.main(shlex.split(line.format(read_only / "cache"))) == 0
    assert "optical flow is no longer cached" in capsys.readouterr().err


def test_a_flow_training_begins_in_a_folder_of_its_own(home: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (home / "place").mkdir()
    (home / "place" / "weights.safetensors").write_text("mine")
    assert cli.main(shlex.split("flow train -o place --steps 1 --batch-size 1 --height 64 --width 64")) == 2
    assert "contains no run, but other files, such as 'weights.safetensors'" in capsys.readouterr().err
    assert (home / "place" / "weights.safetensors").read_text() == "mine"
    with durable.held_folder(home / "run", "run.lock"):
        assert cli.main(shlex.split("flow train -o run --steps 1 --batch-size 1 --height 64 --width 64")) == 1
    assert "another training is running here" in capsys.readouterr().err


def test_the_outermost_folder_is_no_output(home: Path) -> None:
    with pytest.raises(InputError, match="is the root folder"):
        sidecar_path("/")


def test_an_input_is_never_also_the_output(home: Path, capsys: pytest.CaptureFixture[str]) -> None:
    before = tiny.contents(home)
    lines = (
        "edit-image a.png b.png -o b.png",
        "sample a.png -o a.png",
        "super-resolve a.png -o ./a.png",
        "harmonize a.png --image b.png -o a.png",
        "paint a.png --image b.png -o b.png",
        "animate labels -o labels",
        "compare a.png b.png -o b.png",
    )
    for line in lines:
        assert cli.main(shlex.split(f"{line} --overwrite")) == 1
        assert "is also read as an input" in capsys.readouterr().err
    assert tiny.contents(home) == before


def test_an_output_that_another_job_writes_is_refused(home: Path, capsys: pytest.CaptureFixture[str]) -> None:
    with durable.claim([home / "out.png"]):
        assert cli.main(shlex.split("sample a.png -o out.png --num-samples 1")) == 1
    assert "another process is writing here" in capsys.readouterr().err
    assert cli.main(shlex.split("sample a.png -o out.png --num-samples 1")) == 0


def test_a_folder_of_samples_is_replaced_only_while_nobody_changed_it(home: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert cli.main(shlex.split("sample a.png -o out --num-samples 2")) == 0
    assert cli.main(shlex.split("sample a.png -o out --num-samples 1")) == 1
    assert "exists already" in capsys.readouterr().err
    assert cli.main(shlex.split("sample a.png -o out --num-samples 1 --overwrite")) == 0
    assert sorted(name for name in os.listdir("out") if not name.startswith(".")) == ["000.png", "sheet.png"]
    write_png(home / "out" / "000.png", np.zeros((4, 4, 3), np.uint8))
    before = tiny.contents(home)
    assert cli.main(shlex.split("sample a.png -o out --num-samples 1 --overwrite")) == 1
    assert tiny.contents(home) == before


def test_a_demo_is_not_written_among_other_things(home: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (home / "place").mkdir()
    (home / "place" / "config.yaml").write_text("mine")
    (home / "place" / "thesis.tex").write_text("mine")
    assert cli.main(["demo", "-o", "place", "--overwrite"]) == 1
    assert "such as thesis.tex" in capsys.readouterr().err
    assert (home / "place" / "config.yaml").read_text() == "mine"
