"""Every option changes what a command writes, or a message names it. Options are taken from the commands' declarations.

A new command needs a line here, and so does a new method. A new option needs nothing, unless no value follows from its type.
"""

import hashlib
import importlib
import json
import re
import shutil
from contextlib import suppress
from typing import NamedTuple

import click
import numpy as np
import pytest
from torch import nn

from tests.animation.moving_scenes import texture, waterfall
from tests.media_clips import write_clip
from tests.project.test_examples import workshop  # noqa: F401
from tests.training.test_recipes import write_maps
from vidgen.animation import budget
from vidgen.animation.video_texture import training
from vidgen.app import cli
from vidgen.app.cli.table import HEADINGS, Table
from vidgen.errors import VidgenError
from vidgen.media.frames import open_source
from vidgen.media.images import write_png
from vidgen.system import durable

LINES = [
    "animate fall.mp4 --loop -o out.mp4",
    "animate fall.mp4 --method patch --num-frames 4 -o out.mp4",
    "animate fall.mp4 --method fast --vary texture --num-frames 3 -o out.mp4",
    "animate photo.png --mask mask.png --direction 1,0 --num-frames 4 -o out.mp4",
    "animate photo.png --camera push --num-frames 4 -o out.mp4",
    "animate tiny.png --method patch --num-frames 30 -o out.mp4",
    "animate photo.png --like fall.mp4 --mask mask.png --num-frames 4 -o out.mp4",
    "sample tiny.png --num-samples 1 -o out.png",
    "sample tiny.png --num-samples 1 --method fast --time-limit 1h -o out.png",
    "super-resolve tiny.png --factor 1.5 -o out.png",
    "edit-image tiny.png changed.png -o out.png",
    "harmonize changed.png --image tiny.png -o out.png",
    "paint changed.png --image tiny.png -o out.png",
    *(f"condition drive.mp4 --to {kind} -o out.mp4" for kind in ("edges", "edge-map", "lines", "distance")),
    "condition iuv.mkv --to densepose -o out.mp4",
    *(f"condition drive.mp4 --to {kind} --points poses -o out.mp4" for kind in ("pose", "body")),
    "translate runs/street labels.mkv --end 3f --backend torch -o out.mp4",
    "translate street segmentation.mkv --work-size input --backend torch -o out.mp4",
    "evaluate street.mp4 --source real.mp4 --no-cache",
    "deflicker drive.mp4 -o out.mp4",
    "edit street.mp4 masks.mkv --blur car -o out.mp4",
    "edit-labels runs/city labels.png --instances objects.png --remove 7600 -o out.png",
    "label drive.mp4 --preview",
    "label drive.mp4 painted/3.png --method head --end 5f -o out.mkv",
    "compare street.mp4 other.mp4 -o out.html",
    "compare street.mp4 other.mp4 -o out.mp4",
    "report scores.json -o out.html",
    "study build results/ours results/theirs --real real -o out.html",
    "study score answers",
    "flow estimate a.png b.png -o out.flo",
    "flow estimate drive.mp4 -o out.mp4",
    "flow eval middlebury",
    "train street.yaml --steps 1 -o out",
    "data check datasets/street",
    "data import cityscapes downloads/cityscapes -o out",
    "data pack datasets/street -o out",
    "data preview datasets/street -o out.png",
    "config show vid2vid/street",
    "config new out.yaml",
    "styles runs/city datasets/city -o out.safetensors",
    "config check street.yaml --settings-only",
    "data drive --seconds 0.2 --size 64x32 -o out.mkv",
    "data drive --fps 1 --size 64x32 --instances ids.mkv -o out.mkv",
    "class-scores generated --real datasets/things/photos",
    "doctor",
    "doctor runs/street",
    "live runs/street --source still.mkv --backend torch -o out.mkv",
    "keyframes clip.mp4 styled/3.png --steps 1 -o out.mp4",
    "flow train --video drive.mp4 -o out",
    "flow train -o out",
    "flow table",
    "models import --from vid2vid latest_net_G0.pth -o out.safetensors",
    "models import --from singan frames -o out.safetensors",
    "models slim runs/street -o out.safetensors",
    "export runs/street -o out.onnx",
    "export runs/street --check-on labels.mkv -o out.onnx",
    "bench runs/street",
    "demo",
    "demo --street",
    "studio",
    "studio project --render out.mp4",
    "jobs retry batch",
]
CUT_SHORT = {
    "data drive": ["vidgen.data.rendered.writing.complete"],
    "data drive --fps": ["vidgen.data.drives.Drive.frames"],
    "flow train": ["vidgen.training.flow_network.train_supervised", "vidgen.training.flow_network.fine_tune"],
    "flow table": ["vidgen.evaluation.flow_table.table"],
    "models import": ["vidgen.models.weights.published.import_weights", "vidgen.models.weights.singan.import_weights"],
    "export": ["vidgen.inference.export.export"],
    "bench": ["vidgen.inference.speed.measure"],
    "demo": ["vidgen.app.commands.demo_tour.tour", "vidgen.app.commands.demo_street.demo", "vidgen.app.commands.label.label"],
    "studio": ["vidgen.app.pages.server.Server", "vidgen.app.studio.production.render_project"],
    "jobs retry": ["vidgen.app.jobs.cluster.on_ray"],
}
"""By the start of a line, functions that take minutes or open ports. The line ends there, and their arguments are its result."""
CONDITIONAL = {
    *("allow_trim", "allow_truncated", "allow_path", "strict", "fail_on_findings", "max_megabytes", "max_failed_checks"),
    *("fail_on_melting", "requeue", "devices", "open_", "allow_loss"),
}
"""Options that matter only when something goes wrong, or that start other programs."""
RECORDS = re.compile("second|minutes|^ms|free|provenance")
LIMITS = {"time_limit", "stop_after"}
"""Their effect depends on the machine; tests/training has it."""
UNSEEN = {
    "animate photo.png": {"loop": "it always loops"},
    "animate photo.png --camera": {"seed": "offline, nothing is found that moves at random"},
    **{name: {"seed": "so few patches are all compared"} for name in ("super-resolve", "edit-image", "harmonize", "paint")},
    "translate runs/street": {"work_size": "both are equal", "no_footage": "it has none", "seed": "it draws no noise"},
    "translate street": {"look_ahead": "the drive is shorter"},
    "evaluate": {
        "table": "JSON has all scores",
        "compare_fps": "the clip is too short for a steadiness",
        "melting": "it needs DINOv2",
    },
    "export": {"with_frames": "the model has none"},
    "models slim": {"with_frames": "the model has none"},
    "edit-labels": {"seed": "the model has no styles"},
    "label drive.mp4 --preview": {"end": "it shows the first frame"},
    "compare street.mp4 other.mp4 -o out.html": {"height": "the clips are lower than any player"},
    "report": {"max_height": "the clips are lower than any player"},
    "live": {"work_size": "both are equal", "seed": "it draws no noise"},
    "studio": dict.fromkeys(("no_browser", "folder"), "no page is served"),
    "study build": {"fps": "these are images", "num_trials": "there are fewer"},
}
"""By the start of a line, the options whose effect its inputs cannot show, and why."""
VALUES = {
    "size": "24x16",
    "aspect": "1:1",
    "max_size": "28",
    "weather": "snow",
    "start": "1f",
    "end": "2f",
    "click": "flow:5,5",
    "arrow": "45,15:0,1",
    "motion_of": "water:0.5",
    "direction": "0,1",
    "save_mask": "saved.png",
    "input": "depth=absent",
    "pretrained": "sifid=absent",
    "strides": "2",
    "segmenter_classes": "1,0",
    "compare_fps": "6",
    "fps": "6",
    "formula": "2",
    "fov": "90",
    "time_limit": "1h",
    "stop_after": "1h",
    "grow": "3",
    "eval_height": "32",
    "max_height": "32",
    "height": "32",
    "start_scale": "2",
    "host": "localhost",
    "num_streets": "1",
    "keep": "alpha",
}
"""Other texts and paths get a word that means nothing. Whatever reads it fails, or writes a file of that name."""
VALUES_OF_COMMANDS = {"export": {"size": "64x32"}}


def tasks_of(rows, prefix=""):
    for name, row in rows.items():
        if isinstance(row, Table):
            yield from tasks_of(row.commands, f"{name} ")
        elif row.task:
            module, _, kind = row.task.partition(":")
            yield prefix + name, getattr(importlib.import_module(f"vidgen.app.commands.{module}"), kind)


TASKS = {name: kind for rows in HEADINGS.values() for name, kind in tasks_of(rows)}


def command_of(line):
    return next(name for name in TASKS if f"{line} ".startswith(f"{name} "))


def options_of(command):
    """The options that are declared to affect results, by their fields."""
    found, kind = cli.cli, TASKS[command]
    for word in command.split():
        found = found.commands[word]
    fields = {name.removesuffix("_"): name for name in kind.options() if kind.option(name).decides and name != "out"}
    flags = {flag: option for option in found.params if isinstance(option, click.Option) for flag in option.opts}
    return {field: flags[flag] for name, field in fields.items() if (flag := f"--{name.replace('_', '-')}") in flags}


def other_values(command, name, option):
    """Some ways to set an option to something else than its default, as words."""
    if option.is_flag:
        return [[]]
    if name in (values := VALUES | VALUES_OF_COMMANDS.get(command, {})):
        return [[values[name]]]
    default = TASKS[command].model_fields[name].default
    if isinstance(option.type, click.Choice):
        return [[choice] for choice in option.type.choices if choice not in (default, "auto", "fp32")]
    if isinstance(option.type, click.types.IntParamType):
        return [[str(default // 2 if default and default > 2 else 3)]]
    if isinstance(option.type, click.types.FloatParamType):
        return [[str(default / 2 if default else 0.75)]]
    return [["absent"] * option.nargs]


class Outcome(NamedTuple):
    code: int
    content: object
    messages: str


def without_records(value):
    """A result without its times and free memory, and without the record of how it was made, which repeats the options."""
    if isinstance(value, dict):
        return {key: without_records(item) for key, item in value.items() if not RECORDS.search(key)}
    return list(map(without_records, value)) if isinstance(value, list) else value


@pytest.fixture
def run(line, workshop, tmp_path, monkeypatch, capsys):  # noqa: F811
    """Run a line in the workshop, and remove what it wrote."""
    home = shutil.copytree(workshop, tmp_path / "home")
    write_clip(home / "fall.mp4", [frame[:32, 16:56].copy() for frame in waterfall(8)], codec_options={"crf": "8"})
    parts = np.broadcast_to(np.arange(48, dtype=np.uint8)[:, None] % 25, (32, 48, 3))  # all of DensePose's, with the face
    write_clip(home / "iuv.mkv", [parts.copy()] * 8, codec="ffv1", pixel_format="bgr0")
    write_png(home / "tiny.png", picture := texture(36, 40))
    picture[8:20, 8:20] = 200, 40, 40
    write_png(home / "changed.png", picture)
    monkeypatch.setenv("HOME", str(home))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setattr("vidgen.models.runtime.bf16_is_fast", lambda _: False)
    monkeypatch.setattr(budget, "MOST_STEPS", 2)
    monkeypatch.setattr(budget, "FEWEST_STEPS", 1)
    monkeypatch.setitem(training.CONFIGS, "fast", training.CONFIGS["fast"].model_copy(update={"channels": 4, "steps_per_scale": 2}))
    monkeypatch.chdir(home)
    write_maps(home / "still.mkv", [open_source("labels.mkv", kind="labels").read(0, 1)[0].pixels])
    durable.write_json(home / "project/project.json", {})
    if line.startswith("jobs"):
        assert cli.main(["-q", "condition", "a.png", "b.png", "--to", "edges", "-o", "batch"]) == 0
    calls = []

    def record_and_stop(*arguments, **keywords):
        calls.append(described([*arguments, *keywords.values()]))
        raise KeyboardInterrupt

    for function in by_start(CUT_SHORT, line):
        monkeypatch.setattr(function, record_and_stop)
    before = set(home.rglob("*"))

    def run(words):
        capsys.readouterr()
        code = cli.main(["--json", *words])
        printed, messages = capsys.readouterr()
        result, files = without_records(json.loads(printed or "{}")), {}
        for path in sorted(set(home.rglob("*")) - before, reverse=True):
            if path.is_file() and path.suffix not in (".json", ".lock") and path.name != "config.yaml":
                files[path] = hashlib.sha256(content_of(path)).digest(), path.is_symlink()
            path.rmdir() if path.is_dir() and not path.is_symlink() else path.unlink()
        if calls:
            return Outcome(0, (files, calls.pop()), messages)
        return Outcome(code, (files, sorted(result)) if files else result, messages)

    return run


def by_start(table, line):
    return [entry for start, entries in table.items() if line.startswith(start) for entry in entries]


def described(arguments):
    """Arguments as text, with the weights of networks and without addresses in memory."""
    values = [value.state_dict() if isinstance(value, nn.Module) else value for value in arguments]
    return re.sub("0x[0-9a-fA-F]+", "", repr(values))


def content_of(path):
    """Matroska files hold a random id."""
    if path.suffix == ".mkv":
        return b"".join(frame.pixels.tobytes() for frame in open_source(path))
    return b"" if path.name.startswith(".") else path.read_bytes()


@pytest.mark.long
@pytest.mark.parametrize("line", LINES)
def test_each_option_takes_effect_or_is_named(line, run, monkeypatch):
    command, words = command_of(line), line.split()
    plain = run(words)
    assert plain.code == 0, plain.messages

    def is_noticed(setting):
        changed = run([*words, *setting])
        assert "bug:" not in changed.messages, setting
        return changed[:2] != plain[:2] or setting[0] in changed.messages

    unseen = by_start(UNSEEN, line)
    ignored, unused = [], []
    for name, option in options_of(command).items():
        flag = f"--{name.removesuffix('_').replace('_', '-')}"
        if flag in words or name in CONDITIONAL or name == "method" or name in unseen:
            continue
        settings = [[flag, *value] for value in other_values(command, name, option)]
        task = task_of([*words, *settings[0]], run, monkeypatch)
        assert task is not None, f"{flag} needs an entry in VALUES"
        if is_unused(task, name):
            unused += settings[0]
        elif name not in LIMITS and not any(map(is_noticed, settings)):
            ignored.append(flag)

    # What is said to have no effect has none, and differences above were not those of any two runs.
    again = run([*words, *unused])
    assert not ignored, ignored
    assert again[:2] == plain[:2], again.messages
    assert all(f"{flag} has no effect" in again.messages for flag in unused if flag.startswith("--"))


def task_of(words, run, monkeypatch):
    """The task of a line, which is not run; None if a value is refused."""
    tasks = []

    def stop(task):
        tasks.append(task)
        raise KeyboardInterrupt

    with monkeypatch.context() as patch:
        patch.setattr("vidgen.app.jobs.driver.run", stop)
        run(words)
    return next(iter(tasks), None)


def is_unused(task, name):
    with suppress(VidgenError):  # the run then reports it
        return any(name in names for _, names in task.unused())
    return False


def test_every_command_with_options_has_a_line():
    assert {name for name in TASKS if options_of(name)} == set(map(command_of, LINES))
