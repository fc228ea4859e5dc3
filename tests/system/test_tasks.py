"""A command is a value: its options, help, JSON and batches follow from one class."""

import json
import os
from collections.abc import Sequence
from pathlib import Path
from typing import Annotated, Any, Literal

import numpy as np
import pytest
from click.testing import CliRunner

from tests.app.functions import retry
from vidgen.app import cli
from vidgen.app.cli.options import command_for
from vidgen.app.cli.table import HEADINGS, Row, Table
from vidgen.app.commands.condition import Condition
from vidgen.app.commands.jobs import status
from vidgen.app.jobs import ledger
from vidgen.app.jobs.driver import run
from vidgen.errors import ConfigError, InputError, OutputExistsError, PartialFailure
from vidgen.media.images import write_png
from vidgen.system import durable
from vidgen.system.tasks import ClipTask, Count, Duration, Option, Seed, Source


class Repeat(ClipTask):
    """Write the content of a file several times."""

    examples = "vidgen repeat a.txt -o b.txt"

    out: Annotated[Source, Option("PATH", "-o", several="all", decides=False)]
    """The file."""
    times: Count = 2
    """How often."""
    wait: Duration = 0.001
    """After each time."""
    style: Literal["plain", "loud"] = "plain"
    """How it sounds."""
    class_: Annotated[str | None, Option("NAME")] = None
    """A word of Python."""
    beside: Annotated[Source | None, Option("INPUT", several="each")] = None
    """What is added."""
    backwards: bool = False
    """Turn it around."""
    seed: Seed = 0

    def suffix(self, *, picture: bool) -> str:
        return ".out"

    def places(self) -> list[durable.Output]:
        return [durable.Output(Path(self.out))]

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        data = Path(self.clip).read_bytes() * self.times
        durable.write_bytes(Path(self.out), data + (Path(self.beside).read_bytes() if self.beside else b""))
        return {"output": self.out, "bytes": len(data)}


@pytest.fixture
def files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Two clips, which to this command are files of any kind."""
    monkeypatch.chdir(tmp_path)
    for name in ("in/a.mkv", "in/b.mkv"):
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text(name[3])
    return tmp_path


def typed(words: Sequence[str]) -> Repeat:
    """The task that a command line tells."""
    found: list[Any] = []
    command = command_for("repeat", Repeat, lambda task: found.append(task) or {})
    done = CliRunner().invoke(command, list(words), standalone_mode=False)
    if done.exception is not None:
        raise done.exception
    task: Repeat = found[0]
    return task


def test_an_option_is_typed_stored_and_told_to_workers_by_the_name_of_its_field() -> None:
    task = typed(["a", "b", "-o", "out", "--times", "3", "--wait", "2s", "--style", "loud", "--class", "car", "--backwards"])
    assert task == Repeat(clips=["a", "b"], out="out", times=3, wait=2, style="loud", class_="car", backwards=True)
    stored = json.loads(json.dumps(task.stored()))
    assert stored == {
        "clips": ["a", "b"], "out": "out", "times": 3, "wait": 2.0, "style": "loud", "class": "car", "backwards": True,
    }  # fmt: skip
    assert Repeat(**stored) == task
    schema = Repeat.model_json_schema()["properties"]
    assert (schema["class"]["description"], schema["times"]["minimum"], schema["style"]["enum"]) == (
        "A word of Python.", 1, ["plain", "loud"],
    )  # fmt: skip


def test_a_wrong_value_is_named_by_its_option_in_python_and_as_it_is_typed() -> None:
    for options, words in (
        ({"times": 0}, "`times` 0: .*greater"),
        ({"tims": 1}, "no option tims; known are"),
        ({}, "`out` is"),
    ):
        with pytest.raises(ConfigError, match=words):
            Repeat(**{**({"out": "x"} if options else {}), **options})
    command = command_for("repeat", Repeat, run)
    with pytest.raises(ConfigError, match="--shard 3/2: the part must be between 1 and 2"):
        command.main(["a", "-o", "b", "--shard", "3/2"], standalone_mode=False)


def test_batch_options_come_last_under_their_own_heading() -> None:
    text = CliRunner().invoke(command_for("repeat", Repeat, run), ["--help"]).output
    own, _, shared = text.partition("Several inputs:")
    assert "--times N" in own
    assert "--workers" in shared
    assert "--workers" not in own


def test_the_table_says_what_the_classes_say() -> None:
    def check(rows: dict[str, Row | Table], commands: Any) -> None:
        for name, row in rows.items():
            if isinstance(row, Table):
                check(dict(row.commands), commands[name].commands)
            else:
                assert commands[name].help.partition("\n")[0] == row.help

    check({name: row for rows in HEADINGS.values() for name, row in rows.items()}, cli.cli.commands)


def test_seeds_of_any_size_fit_torch() -> None:
    seeds = (2**31, 2**63 - 1, 2**64 - 1, 2**64 + 5)
    assert [Repeat(clips=["a"], out="b", seed=seed).seed for seed in seeds] == [2**31, 2**63 - 1, 2**64 - 1, 5]
    with pytest.raises(ConfigError, match="greater than or equal to 0"):
        Repeat(clips=["a"], out="b", seed=-1)


def test_one_clip_needs_no_ledger_and_several_have_one(files: Path) -> None:
    assert run(Repeat(clips=["in/a.mkv"], out="a.out")) == {"output": "a.out", "bytes": 2}
    assert not (files / ledger.NAME).exists()
    report = run(Repeat(clips=["in/*.mkv"], out="out", times=3))
    assert (report["done"], Path("out/a.out").read_text(), Path("out/b.out").read_text()) == (2, "aaa", "bbb")
    with pytest.raises(OutputExistsError):
        run(Repeat(clips=["in/a.mkv"], out="a.out"))


def test_an_input_that_changed_is_done_again_and_a_copy_of_it_is_not(files: Path) -> None:
    Path("more").mkdir()
    for name in ("a", "b"):
        Path(f"more/{name}.mkv").write_text("!")
    task = Repeat(clips=["in/*.mkv"], out="out", beside="more")
    run(task)
    os.utime("in/a.mkv", ns=(1, 1))
    assert run(task)["done_before"] == 2
    Path("in/a.mkv").write_text("c")
    assert (run(task)["done"], Path("out/a.out").read_text()) == (1, "cc!")
    Path("more/b.mkv").write_text("?")
    assert (run(task)["done"], Path("out/b.out").read_text()) == (1, "bb?")


def test_a_list_changes_options_of_one_clip_as_strictly_as_a_configuration(files: Path) -> None:
    lines = [{"input": "in/a.mkv", "options": {"times": 1}}, {"input": "in/b.mkv", "beside": "in/a.mkv", "output": "x/b.out"}]
    Path("list.jsonl").write_text("\n".join(map(json.dumps, lines)))
    run(Repeat(inputs="list.jsonl", out="out"))
    assert (Path("out/a.out").read_text(), Path("out/x/b.out").read_text()) == ("a", "bba")
    Path("list.csv").write_text("clip;times;output\nin/a.mkv;3;y/a.out\n")
    run(Repeat(inputs="list.csv", out="out"))
    assert Path("out/y/a.out").read_text() == "aaa"
    Path("list.csv").write_text("clip,times\nin/a.mkv,often\n")
    with pytest.raises(ConfigError, match=r"list\.csv:2: options: times: .*integer.*got 'often'"):
        run(Repeat(inputs="list.csv", out="out"))
    for options, words in (
        ({"times": "1"}, r"list\.jsonl:1: options: times: .*integer.*got '1'"),
        ({"workers": 1}, "unknown key 'workers'"),
    ):
        Path("list.jsonl").write_text(json.dumps({"input": "in/a.mkv", "options": options}))
        with pytest.raises(ConfigError, match=words):
            run(Repeat(inputs="list.jsonl", out="other"))


_FIRST_ARGUMENTS = (
    '"inputs": ["in/a.png", "in/b.png"], "out": "lines", "inputs_list": null, "shard": null, "engine": "local", "workers": null,'
    ' "address": null, "gpus": null, "skip_existing": false, "overwrite": false, "kind": "lines", "line_width": 2.0, "points":'
    ' null, "weights": null, "save_points": null, "people": 1, "steady": null, "low": 100.0, "high": 200.0, "blur": 0.0,'
    ' "edge_network": null, "all_channels": false, "part_labels": null, "crop": false, "frames": null, "drop": 0.0,'
    ' "remove_face": false, "start": null, "end": null, "frame_rate": null, "quality": "good", "seed": 0'
)
FIRST_LEDGER = (
    '{"job": "acc068502739", "command": "condition", "vidgen": "0.2.0.dev0", "clips": 2, "shard": null,'
    f' "working_folder": "FOLDER", "arguments": {{{_FIRST_ARGUMENTS}}}}}\n'
    '{"clip": "a.png", "output": "a.png", "job": "acc068502739", "status": "done", "seconds": 0.3, "sha256": "00"}\n'
    '{"clip": "b.png", "output": "b.png", "job": "acc068502739", "status": "failed", "reason": "in/b.png: not found"}\n'
)
"""As vidgen 0.2.0.dev0 wrote it, without a format number and by the names that options had inside."""


def test_a_ledger_of_an_earlier_release_is_known_again_and_repeated(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for name in ("a", "b"):
        write_png(Path(f"in/{name}.png"), np.random.default_rng(0).integers(0, 255, (16, 24, 3), dtype=np.uint8))
    Path("lines").mkdir()
    Path("lines/a.png").write_text("made before")
    Path("lines/jobs.jsonl").write_text(FIRST_LEDGER.replace("FOLDER", str(tmp_path)))
    with pytest.raises(OutputExistsError):
        run(Condition(clips=["in/a.png", "in/b.png"], out="lines", to="lines", line_width=3))
    assert retry(Path("lines"))["done_before"] == 1
    assert status(Path("lines"))["done"] == 2
    assert Path("lines/a.png").read_text() == "made before"
    with pytest.raises(PartialFailure):
        run(Condition(clips=["in/a.png", "in/b.png", "in/gone.png"], out="lines", to="lines", line_width=2))


def test_a_ledger_of_a_later_release_is_refused_and_not_taken_for_damaged(tmp_path: Path) -> None:
    (tmp_path / ledger.NAME).write_text('{"format": 99, "vidgen": "9.0", "clips": 1}\n')
    with pytest.raises(InputError, match=r"jobs\.jsonl: was written by a later version of vidgen \(9\.0\)"):
        status(tmp_path)
