"""What works differently on Windows. These tests run on any system."""

import json
import os
import shlex
import subprocess
import sys
from contextlib import nullcontext
from fractions import Fraction
from pathlib import Path

import numpy as np
import pytest

from vidgen.app import cli
from vidgen.app.studio.projects import Clip
from vidgen.errors import OutputError
from vidgen.inference.backends.choice import has_accelerator
from vidgen.media.frames import open_sink
from vidgen.system import durable, platforms


@pytest.mark.parametrize(
    ("word", "expected"),
    [
        (r"runs\größe-2.mp4", r"runs\größe-2.mp4"),
        (r"C:\My Videos\Bob's (2).mp4", '"C:\\My Videos\\Bob\'s (2).mp4"'),
        ("a&b", '"a&b"'),
        ("$it's", "'$it''s'"),
        ("", '""'),
    ],
)
def test_words_are_quoted_for_the_shells_of_windows(word, expected, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(sys, "platform", "win32")
        found = platforms.quoted(word)
    assert found == expected


def test_a_suggested_command_keeps_names_with_spaces_together(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    assert cli.main(["--json", "config", "new", "my street.yaml", "--model", "pix2pix"]) == 0
    for line in (json.loads(capsys.readouterr().out)["next"], Path("my street.yaml").read_text().splitlines()[0]):
        assert shlex.split(line)[-3:] == ["my street.yaml", "-o", "runs/my street"]


@pytest.mark.parametrize(("system", "present"), [("linux", "/dev/dxg"), ("win32", "nvidia-smi"), ("linux", None), ("win32", None)])
def test_a_gpu_is_noticed_on_windows_and_in_wsl(system, present, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(sys, "platform", system)
        patch.setattr("os.path.exists", lambda path: path == present)
        patch.setattr("shutil.which", lambda name: name if name == present else None)
        assert has_accelerator() == bool(present)


def test_a_process_runs_until_it_has_ended():
    with subprocess.Popen([sys.executable, "-c", "input()"], stdin=subprocess.PIPE) as child:
        assert platforms.is_running(child.pid)
        child.communicate(b"\n")
    assert not platforms.is_running(child.pid)
    assert platforms.is_running(os.getpid())


@pytest.mark.parametrize("num_refusals", [2, 100])
def test_a_file_that_another_program_has_open_is_replaced_a_moment_later_or_named(num_refusals, tmp_path, monkeypatch):
    path, refusals, replace = tmp_path / "film.txt", iter(range(num_refusals)), os.replace
    path.write_text("old")

    def refusing(*paths):
        if next(refusals, None) is not None:
            raise PermissionError(13, "Access is denied")
        replace(*paths)

    monkeypatch.setattr(platforms, "LOCKS_OPEN_FILES", True)
    monkeypatch.setattr(os, "replace", refusing)
    monkeypatch.setattr(durable, "_PAUSES", [0] * 5)
    with pytest.raises(OutputError, match=r"film\.txt") if num_refusals > 5 else nullcontext() as caught:
        durable.write_text(path, "new")
    assert path.read_text() == ("old" if caught else "new")
    assert not caught or caught.value.hint.startswith("close any program")


@pytest.mark.skipif(sys.platform != "linux", reason="lists the open files")
@pytest.mark.parametrize("is_windows", [False, True])
def test_the_studio_does_not_lock_the_label_maps_that_a_job_replaces(is_windows, tmp_path, monkeypatch):
    path = tmp_path / "clip.labels.mkv"
    with open_sink(path, time_base=Fraction(1, 10), frame_rate=Fraction(10), kind="labels") as sink:
        for number in range(30):
            sink.write(np.full((16, 16), number, np.uint8), number)
    monkeypatch.setattr(platforms, "LOCKS_OPEN_FILES", is_windows)
    clip = Clip(path, kind="labels")
    assert [clip.frame(index)[0, 0] for index in (0, 1, 17, 5)] == [0, 1, 17, 5]
    assert (path in {each.resolve() for each in Path("/proc/self/fd").iterdir()}) != is_windows


WAITING = """
import time
from vidgen.system import platforms
try:
    platforms.hear_interrupts()
    print(flush=True)
    while True:
        time.sleep(0.01)
except KeyboardInterrupt:
    print("saved")
"""


@pytest.mark.parametrize("by_signal", [sys.platform != "win32", False])
def test_an_interrupted_child_can_save_its_work(by_signal, monkeypatch):
    monkeypatch.setattr(platforms, "_CAN_SEND_INTERRUPTS", by_signal)
    arguments = platforms.interruptible(os.environ)
    with subprocess.Popen([sys.executable, "-c", WAITING], stdout=subprocess.PIPE, text=True, **arguments) as child:
        child.stdout.readline()
        platforms.interrupt(child)
        assert child.stdout.read() == "saved\n"


def test_a_path_in_a_command_is_never_taken_for_an_option():
    assert [platforms.quoted(word) for word in (Path("./-take1.mp4"), Path("-"), "--loop")] == ["./-take1.mp4", "-", "--loop"]
