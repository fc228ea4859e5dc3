"""A command with several outputs replaces all of them, or none."""

import errno
from pathlib import Path

import cv2
import numpy as np
import pytest

from vidgen.app import cli
from vidgen.media import images
from vidgen.system import durable

COMMANDS = {
    "data drive -o a.mkv --seconds 0.1 --size 128x64": "a.mkv a.instances.mkv a.mkv.table.json a.mkv.scene.json",
    "condition clip -o edges.mkv --to edges": "edges.mkv edges.mkv.json",
    "animate clip/0.png -o loop.mkv --mask mask.png --direction 1,0 --num-frames 4 --save-mask saved.png": "loop.mkv saved.png",
    "flow clip -o flow.mp4 --occlusion hidden.mkv --engine dis": "flow.mp4 hidden.mkv",
}


@pytest.fixture(autouse=True)
def _inputs(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    photo = cv2.resize(np.random.default_rng(0).integers(30, 226, (16, 24, 3), np.uint8), None, fx=4, fy=4)
    Path("clip").mkdir()
    for number in range(3):
        images.write_png(Path(f"clip/{number}.png"), np.roll(photo, number, axis=1))
    images.write_png(Path("mask.png"), np.pad(np.full((24, 96), 255, np.uint8), ((40, 0), (0, 0))))


@pytest.mark.mostly_long
@pytest.mark.parametrize(("line", "failing"), [(line, name) for line, names in COMMANDS.items() for name in names.split()])
def test_if_one_output_fails_all_old_ones_stay(monkeypatch, line, failing):
    outputs = [Path(name) for name in COMMANDS[line].split()]
    for path in outputs:
        path.write_bytes(b"old")
    replace, failures = durable.operations.replace, []

    def failing_once(source, target):
        if target.name == failing and not failures:
            failures.append(target)
            raise OSError(errno.ENOSPC, "No space left on device")
        replace(source, target)

    monkeypatch.setattr(durable.operations, "replace", failing_once)

    assert cli.main([*line.split(), "--overwrite"]) != 0
    assert failures
    assert [path.read_bytes() for path in outputs] == [b"old"] * len(outputs)
    assert cli.main([*line.split(), "--overwrite"]) == 0
    assert b"old" not in [path.read_bytes() for path in outputs]
