"""No command writes over a file that it reads, however that file was named."""

import importlib
import os
import shlex
from functools import partial
from pathlib import Path
from typing import get_origin

import pytest

from tests import tiny
from tests.media_clips import smooth_frames, write_clip
from vidgen.app import cli
from vidgen.app.cli.table import HEADINGS, Table
from vidgen.app.jobs import driver
from vidgen.app.jobs.inputs import declared_inputs
from vidgen.errors import OutputError
from vidgen.media.images import write_png
from vidgen.system import durable
from vidgen.system.tasks import Task


def all_tasks() -> list[type[Task]]:
    entries = [entry for group in HEADINGS.values() for entry in group.values()]
    rows = [row for entry in entries for row in (entry.commands.values() if isinstance(entry, Table) else [entry])]
    names = [row.task.split(":") for row in rows if row.task]
    return [getattr(importlib.import_module(f"vidgen.app.commands.{file}"), name) for file, name in names]


WAYS_TO_NAME = ("drives/a.mp4", "drives", "drives/*.mp4", "drives/a.mp4[0:1]", "@list.txt", "name=drives", "link.mp4", "~/drives")


@pytest.fixture(autouse=True)
def _in_a_home_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HOME", str(tmp_path))
    Path("drives").mkdir()
    Path("drives/a.mp4").write_bytes(b"footage")
    Path("list.txt").write_text("drives/a.mp4\n")
    os.link("drives/a.mp4", "link.mp4")


@pytest.mark.mostly_long
@pytest.mark.parametrize("kind", [kind for kind in all_tasks() if kind.input_options()], ids=lambda kind: kind.__name__)
def test_every_input_of_every_command_is_protected(kind: type[Task], monkeypatch: pytest.MonkeyPatch) -> None:
    """The work of each command is replaced by an attempt to write over the footage."""
    monkeypatch.setattr(kind, "check", Task.check)
    monkeypatch.setattr(kind, "reads", Task.reads)
    monkeypatch.setattr(driver, "_run", lambda _: durable.check_places([durable.Output(Path("drives/a.mp4"))], overwrite=True))
    without_inputs = dict.fromkeys(kind.input_options())
    driver.run(kind.model_construct(**without_inputs))
    for name in kind.input_options():
        for way in WAYS_TO_NAME:
            value = (way,) if get_origin(kind.model_fields[name].annotation) is tuple else way
            with pytest.raises(OutputError, match="is also read as an input"):
                driver.run(kind.model_construct(**without_inputs | {name: value}))


@pytest.mark.mostly_long
@pytest.mark.parametrize("kind", [kind for kind in all_tasks() if kind.input_options()], ids=lambda kind: kind.__name__)
def test_what_is_read_along_with_an_input_is_protected(kind: type[Task], monkeypatch: pytest.MonkeyPatch) -> None:
    with durable.replacing_output(durable.Output(Path("truth"), "folder")) as folder:
        durable.write_text(folder / "coco.json", "{}")
        durable.write_text(folder / "mot/gt.txt", "1")
    write_png(Path("maps/0.png"), smooth_frames(1)[0])
    beside = [("drives", "drives/a.mp4.json"), ("maps/0.png", "maps.table.json"), ("maps/*.png", "maps.table.json")]
    for _, file in beside:
        Path(file).write_text("{}")
    monkeypatch.setattr(kind, "reads", Task.reads)
    for name in kind.input_options():
        for way, file in [("truth", "truth/coco.json"), ("truth", "truth/mot/gt.txt"), *beside]:
            value = (way,) if get_origin(kind.model_fields[name].annotation) is tuple else way
            task = kind.model_construct(**dict.fromkeys(kind.input_options()) | {name: value})
            with durable.protecting(partial(declared_inputs, task)), pytest.raises(OutputError, match="is also read as an input"):
                durable.check_places([durable.Output(Path(file))], overwrite=True)


def test_an_option_that_writes_is_no_input() -> None:
    """Otherwise a second run could not replace its file. Mark it with `Option(reads=False)`."""
    helps = {(kind, name): kind.model_fields[name].description or "" for kind in all_tasks() for name in kind.input_options()}
    assert [option for option, text in helps.items() if text.startswith(("Write", "Also write", "Save"))] == []


@pytest.mark.parametrize(
    "line",
    [
        "translate street data/labels/clip0 --like drives -o drives/a.mp4",
        "translate street data/labels/clip0 --like @list.txt -o drives/a.mp4",
        "translate street data/labels/clip0/000.png --first-frame mask.png -o mask.png",
        "translate street-hd data/labels/clip0/000.png --instances mask.png -o out.png --sheet mask.png",
        "animate photo.png --mask mask.png --save-mask mask.png",
        "animate photo.png --depth mask.png --save-mask mask.png",
        "evaluate drives --csv drives/b.mp4",
        "evaluate @list.txt --csv list.txt",
        "evaluate drives/a.mp4 --annotations truth --csv truth/coco.json",
        "report drives/a.mp4 -o drives/a.mp4",
        "data preview data -o data/images/clip0/000.png",
        "data check data --config vid2vid/street --set data.condition.labels.table=truth/coco.json --write-labels truth/coco.json",
        "data check data --config vid2vid/street --set data.condition.labels.table=../list.txt --write-labels list.txt",
        "study score answers --csv answers/anna.json",
    ],
)
def test_a_command_refuses_to_replace_its_input(line: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    tiny.write_data(tmp_path / "data", 1, 2)
    for name in ("a", "b"):
        write_clip(Path(f"drives/{name}.mp4"), smooth_frames(2))
    for name in ("photo", "mask"):
        write_png(Path(f"{name}.png"), smooth_frames(1)[0])
    durable.write_json(Path("answers/anna.json"), {})
    durable.write_json(Path("truth/coco.json"), {})
    before = tiny.contents(tmp_path)
    assert cli.main([*shlex.split(line), "-y"]) == 1
    assert "is also read as an input" in capsys.readouterr().err
    assert tiny.contents(tmp_path) == before


def test_a_file_that_only_lies_beside_the_inputs_is_replaced() -> None:
    write_clip(Path("drives/a.mp4"), smooth_frames(2))
    Path("drives/page.html").write_text("old")
    assert cli.main(shlex.split("compare one=drives/*.mp4 other=link.mp4 -o drives/page.html -y")) == 0
    assert "<html" in Path("drives/page.html").read_text()
