"""Advice that messages give: every command, option, parameter, key and extra that a hint names is there, and following it works."""

import ast
import importlib
import inspect
import re
import shlex
import tomllib
from collections import defaultdict
from collections.abc import Iterator, Mapping
from fractions import Fraction
from functools import cache
from typing import Any, NamedTuple

import click
import pytest

import vidgen.nn
from tests import media_clips
from tests.conftest import REPOSITORY
from vidgen.app import cli
from vidgen.app.cli.options import _OPTIONS_OF_PARAMETERS, as_typed
from vidgen.app.commands.deflicker import Deflicker
from vidgen.errors import InputError
from vidgen.media.arrays import ArrayFormat
from vidgen.media.frames import open_sink
from vidgen.system.tasks import Task
from vidgen.training.settings import run_schema

OPTION = re.compile(r"(?<![\w-])--[a-z][\w-]+")
PARAMETER = re.compile(r"`(\w+)`")


class Hint(NamedTuple):
    """What one place of the code says, as advice or as a message; `...` stands for what is filled in."""

    place: str
    text: str
    is_advice: bool


@cache
def hints() -> list[Hint]:
    return list(find_hints())


def find_hints() -> Iterator[Hint]:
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
                if isinstance(node, ast.Assign) and any(isinstance(to, ast.Name) and to.id == "hint" for to in node.targets):
                    values.append(node.value)
                messages = node.args[:1] if isinstance(node, ast.Call) and says_something(node.func) else []
                for value in (*values, *messages):
                    for text in texts(value, constants):
                        yield Hint(f"{path.relative_to(REPOSITORY).as_posix()}:{value.lineno}", text, value in values)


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


@cache
def all_options() -> set[str]:
    return {option for command in commands().values() for option in options_of(command)} | options_of(cli.cli)


@cache
def all_names() -> set[str | None]:
    """Of parameters and of commands."""
    parameters = {parameter.name for command in commands().values() for parameter in command.params}
    parameters |= set(vars(ArrayFormat()))  # only Python has frames in memory
    return parameters | set(_OPTIONS_OF_PARAMETERS) | {words[-1] for words in commands()}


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
    yield from (f"no option {option}" for option in OPTION.findall(text) if option not in all_options())
    yield from (f"no parameter {name}" for name in PARAMETER.findall(text) if name not in all_names())
    keys = re.findall(r"(?<![\w./])(?:data|train|model)\.[a-z_]+(?:\.[a-z_]+)*", text)
    yield from (f"no key {key}" for key in keys if key not in configuration_keys() and not key.endswith((".yaml", ".json")))


@pytest.mark.long
def test_every_hint_names_what_is_there():
    given = hints()
    assert len(given) > 150
    found = [f"{hint.place}: {hint.text!r}: {fault}" for hint in given for fault in faults(hint.text)]
    assert not found, "\n".join(found)


# --- whose option a hint names -------------------------------------------------------------------------------------------------


def module_at(place: str) -> str:
    return place.partition(".py")[0].removesuffix("/__init__").replace("/", ".")


@cache
def importers() -> dict[str, set[str]]:
    """For each module, those that import it, also within a function."""
    found = defaultdict(set)
    for path in (REPOSITORY / "vidgen").rglob("*.py"):
        for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
            if isinstance(node, ast.ImportFrom):
                for name in (node.module, *(f"{node.module}.{alias.name}" for alias in node.names)):
                    found[name].add(module_at(path.relative_to(REPOSITORY).as_posix()))
    return found


def tasks_in(modules: set[str]) -> list[type[Task]]:
    """The tasks that those of some modules define which hold commands."""
    own = [importlib.import_module(name) for name in modules if name.startswith("vidgen.app.commands.")]
    classes = [
        kind for module in own for _, kind in inspect.getmembers(module, inspect.isclass) if kind.__module__ == module.__name__
    ]
    return [kind for kind in classes if issubclass(kind, Task)]


def nearest_tasks(module: str) -> list[type[Task]]:
    """The commands from which the fewest imports lead to a module, or one more. A command's own module has only its own."""
    levels = [{module}]
    while levels[-1] and not tasks_in(levels[-1]):
        levels.append(set().union(*map(importers().__getitem__, levels[-1])).difference(*levels))
    further = map(importers().__getitem__, levels[-1]) if len(levels) > 1 else ()
    return tasks_in(levels[-1].union(*further))


def is_taken(text: str, kind: type[Task]) -> bool:
    """Whether a command has each option that a hint names, other than those in a command line that it quotes."""
    typed = as_typed(kind, text)
    quoted = " ".join(re.findall(r"\b(?:vidgen|pip|ray) [a-z][^']*", typed))
    options = {f"--{name.removesuffix('_').replace('_', '-')}" for name in kind.options()}
    return not PARAMETER.search(typed) and set(OPTION.findall(typed)) <= options.union(OPTION.findall(quoted))


@pytest.mark.long
def test_every_hint_names_options_of_the_command_that_gives_it():
    given = [(hint, nearest_tasks(module_at(hint.place))) for hint in hints() if hint.is_advice]
    assert sum(bool(kinds) for _, kinds in given) > 150
    found = [f"{hint}: {kinds}" for hint, kinds in given if kinds and not any(is_taken(hint.text, kind) for kind in kinds)]
    assert not found, "\n".join(found)


def parameters_of(thing: Any) -> set[str]:
    """The parameters of a function, or those of a class and its own methods."""
    methods = [
        method
        for _, method in inspect.getmembers(thing, inspect.isroutine)
        if callable(method) and inspect.getmodule(method) is inspect.getmodule(thing)
    ]
    names = {name for each in (thing, *methods) for name in inspect.signature(each).parameters}
    return names.union(*(kind.options() for kind in tasks_in({thing.__module__})))  # which it takes as **options


def test_every_hint_beside_a_public_function_names_its_parameters():
    taken = defaultdict(set)
    for package in (vidgen, vidgen.nn):
        for thing in filter(callable, (getattr(package, name) for name in package.__all__)):
            taken[thing.__module__] |= parameters_of(thing)
    taken["vidgen.evaluation.report"] |= taken["vidgen.evaluation.measure"]  # it reads the gates of `evaluate`
    given = [hint for hint in hints() if hint.is_advice and module_at(hint.place) in taken]
    found = [f"{hint}" for hint in given if not taken[module_at(hint.place)] >= set(PARAMETER.findall(hint.text))]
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
