"""Advice that messages give: every command, option, parameter, key and extra that a hint names is there, and following it works."""

from __future__ import annotations

import ast
import re
import shlex
import tomllib
from collections.abc import Iterator, Mapping
from fractions import Fraction
from functools import cache
from typing import Any, NamedTuple

import click
import pytest

from tests import media_clips
from tests.conftest import REPOSITORY
from vidgen import cli
from vidgen.commands.deflicker import Deflicker
from vidgen.errors import InputError
from vidgen.media.arrays import ArrayFormat
from vidgen.media.frames import open_sink
from vidgen.tasks import Task
from vidgen.training.settings import run_schema


class Hint(NamedTuple):
    """What one place of the code advises; `...` stands for what is filled in."""

    place: str
    text: str


def hints() -> Iterator[Hint]:
    for package in ("vidgen", "flow"):
        for path in sorted((REPOSITORY / package).rglob("*.py")):
            tree = ast.parse(path.read_text(encoding="utf-8"))
            constants = {
                target.id: node.value
                for node in tree.body
                if isinstance(node, ast.Assign)
                for target in node.targets
                if isinstance(target, ast.Name)
            }
            for node in ast.walk(tree):
                values = [word.value for word in getattr(node, "keywords", []) if word.arg == "hint"]
                if isinstance(node, ast.Call) and says_something(node.func):
                    values += node.args[:1]
                if isinstance(node, ast.Assign) and any(isinstance(to, ast.Name) and to.id == "hint" for to in node.targets):
                    values.append(node.value)
                for value in values:
                    for text in texts(value, constants):
                        yield Hint(f"{path.relative_to(REPOSITORY)}:{value.lineno}", text)


def says_something(function: ast.expr) -> bool:
    """Whether a call makes an error or a line of the log."""
    name = ast.unparse(function) if isinstance(function, ast.Attribute) else getattr(function, "id", "")
    return name.endswith(("Error", ".warning", ".info"))


def texts(value: ast.expr, constants: Mapping[str, ast.expr]) -> Iterator[str]:
    """The texts that an expression may give."""

    def filled(part: ast.expr) -> str:
        if isinstance(part, ast.FormattedValue):
            return next(texts(part.value, constants), "...") if isinstance(part.value, ast.Name) else "..."
        return str(ast.literal_eval(part))

    if isinstance(value, ast.Constant):
        if isinstance(value.value, str) and value.value:
            yield value.value
    elif isinstance(value, ast.JoinedStr):
        yield "".join(map(filled, value.values))
    elif isinstance(value, ast.IfExp):
        yield from texts(value.body, constants)
        yield from texts(value.orelse, constants)
    elif isinstance(value, ast.BoolOp):
        for part in value.values:
            yield from texts(part, constants)
    elif isinstance(value, ast.Name) and value.id in constants:
        yield from texts(constants[value.id], {})
    elif (
        isinstance(value, ast.Call)
        and isinstance(value.func, ast.Name)
        and value.func.id == "install_hint"
        and isinstance(value.args[0], ast.Constant)
    ):
        extra = value.args[0].value
        yield f"pip install 'vidgen-toolkit[{extra}]'"


@cache
def commands() -> dict[tuple[str, ...], click.Command]:
    found: dict[tuple[str, ...], click.Command] = {}

    def add(group: click.Group, path: tuple[str, ...]) -> None:
        for name, command in group.commands.items():
            found[*path, name] = command
            if isinstance(command, click.Group):
                add(command, (*path, name))

    add(cli.cli, ())
    return found


def options_of(command: click.Command) -> set[str]:
    return {spelling for parameter in command.params for spelling in (*parameter.opts, *parameter.secondary_opts)}


def former_names(kind: type[Task]) -> Iterator[str]:
    """What the functions behind the commands call their options."""
    yield from kind.former
    for further in kind.__subclasses__():
        yield from former_names(further)


@cache
def all_options() -> set[str]:
    return {option for command in commands().values() for option in options_of(command)} | options_of(cli.cli)


@cache
def all_names() -> set[str | None]:
    """Of parameters and of commands."""
    parameters = {parameter.name for command in commands().values() for parameter in command.params}
    parameters |= set(vars(ArrayFormat()))  # only Python has frames in memory
    return parameters | set(former_names(Task)) | {words[-1] for words in commands()}


@cache
def configuration_keys() -> set[str]:
    """Every key of every kind of model, as data.width."""
    schema = run_schema().model_json_schema()
    found: set[str] = set()

    def walk(node: Any, path: str, depth: int) -> None:
        if not isinstance(node, dict) or depth > 12:
            return
        if "$ref" in node:
            walk(schema["$defs"][node["$ref"].rpartition("/")[2]], path, depth + 1)
        for kind in ("anyOf", "oneOf", "allOf"):
            for part in node.get(kind, ()):
                walk(part, path, depth + 1)
        for name, part in node.get("properties", {}).items():
            found.add(f"{path}{name}")
            walk(part, f"{path}{name}.", depth + 1)

    walk(schema, "", 0)
    return found


EXTRAS = tomllib.loads((REPOSITORY / "pyproject.toml").read_text(encoding="utf-8"))["project"]["optional-dependencies"]


def faults(text: str) -> Iterator[str]:
    """What a hint names and is not there."""
    yield from (f"no extra {extra}" for extra in re.findall(r"vidgen-toolkit\[(\w+)\]", text) if extra not in EXTRAS)
    text = re.sub(r"\b(pip|ray|git) [a-z].*", "", text)  # programs of others
    for line in re.findall(r"(?:^|['`:] ?)vidgen ([a-z][^'`]*)", text):
        words = line.split()
        command: click.Command = cli.cli
        while words and isinstance(command, click.Group):
            name = words.pop(0).rstrip(".,;:")
            if name not in command.commands:
                yield f"no command {name!r}"
                break
            command = command.commands[name]
        yield from (f"{command.name} has no {word}" for word in words if word.startswith("-") and word not in options_of(command))
    yield from (f"no option {option}" for option in re.findall(r"(?<![\w-])--[a-z][\w-]+", text) if option not in all_options())
    yield from (f"no parameter {name}" for name in re.findall(r"`(\w+)`", text) if name not in all_names())
    keys = re.findall(r"(?<![\w./])(?:data|train|model)\.[a-z_]+(?:\.[a-z_]+)*", text)
    yield from (f"no key {key}" for key in keys if key not in configuration_keys() and not key.endswith((".yaml", ".json")))


def test_every_hint_names_what_is_there():
    given = list(hints())
    assert len(given) > 150
    found = [f"{hint.place}: {hint.text!r}: {fault}" for hint in given for fault in faults(hint.text)]
    assert not found, "\n".join(found)


# --- following a hint ----------------------------------------------------------------------------------------------------------


@pytest.fixture
def clips(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    frames = media_clips.smooth_frames(6)
    for name, rate in (("slow.mkv", 10), ("fast.mkv", 20)):
        with open_sink(name, time_base=Fraction(1, rate), frame_rate=Fraction(rate)) as sink:
            for index, frame in enumerate(frames[:: 20 // rate]):
                sink.write(frame, index)


@pytest.mark.long
@pytest.mark.parametrize(
    ("line", "fault", "advice", "value"),
    [
        ("evaluate slow.mkv --target fast.mkv --metrics psnr", "", r"--fps \S+", ""),
        ("evaluate slow.mkv --source slow.mkv --no-consistency", "--fail-if bad", r"--fail-if '.*'", ""),
        ("evaluate", "slow.mkv --metrics nope", "--list-metrics", ""),
        ("deflicker slow.mkv fast.mkv", "", "--out", "results/"),
        ("deflicker slow.mkv -o fast.mkv", "", "--overwrite", ""),
        ("config check pix2pixhd/street --settings-only --set", "epochs", r"train\.\S+", ""),
    ],
)
def test_a_line_works_with_the_option_that_its_hint_names(clips, capsys, line, fault, advice, value):
    assert cli.main(shlex.split(f"{line} {fault}")) in (1, 2)
    hint = capsys.readouterr().err.partition("hint:")[2]
    assert cli.main(shlex.split(f"{line} {re.search(advice, hint)[0]} {value}")) in (0, 4)


def test_a_command_does_not_advise_an_option_that_it_lacks(clips, capsys, monkeypatch):
    def fail(*_):
        raise InputError("unknown ids", hint="give a table as `label_encoding`; or choose another `out`")

    monkeypatch.setattr(Deflicker, "begin", fail)
    assert cli.main(["deflicker", "slow.mkv"]) == 2
    assert capsys.readouterr().err.endswith("hint: choose another --out\n")
