"""What users type, set, import and call by name, as lines of text: `subject: words`.

The files in `tests/fixtures/surface` hold what earlier versions offered. `python -m tests.surface` adds what this version offers
beyond that; nothing is ever taken out. It is all asked of the product, so that modules may move.
"""

from __future__ import annotations

import contextlib
import dataclasses
import hashlib
import importlib
import inspect
import io
import json
import os
import pkgutil
import re
import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any
from unittest import mock

import click

import vidgen
from vidgen import cli
from vidgen.errors import VidgenError
from vidgen.media import labels

REPOSITORY = Path(__file__).resolve().parents[1]
FOLDER = REPOSITORY / "tests" / "fixtures" / "surface"
Facts = dict[str, list[str]]


def read(area: str) -> Facts:
    """What earlier versions offered."""
    path = FOLDER / f"{area}.txt"
    lines = path.read_text(encoding="utf-8").splitlines() if path.is_file() else []
    return {subject: words.split() for subject, _, words in (line.partition(":") for line in lines)}


def missing(then: Mapping[str, Sequence[str]], now: Mapping[str, Sequence[str]]) -> list[str]:
    """What is gone, in words."""
    found = [f"{subject}: is gone" for subject in then if subject not in now]
    for subject in then.keys() & now.keys():
        lost = set(then[subject]) - set(now[subject])
        found += [f"{subject}: no longer {', '.join(sorted(lost))}"] if lost else []
    return sorted(found)


def said(*words: str) -> Any:
    """The JSON that a command writes."""
    out = io.StringIO()
    with contextlib.redirect_stdout(out):
        assert cli.main(words) == 0
    return json.loads(out.getvalue())


# -- the command line: a subject is a complete line but for its last word, or for the one that stands as "..." -------------------

_WORDS = ("word", "1", "0", "0.5", "2.5", "60", "1000", "1s")
Known = tuple[click.Command, click.Context]


def all_commands() -> dict[str, Known]:
    """Every command that runs something, hidden ones too, by its words; with the context it is called in."""

    def walk(group: click.Group, words: str, context: click.Context) -> Iterator[tuple[str, Known]]:
        for name in group.list_commands(context):
            command = group.get_command(context, name)
            assert command is not None
            if isinstance(command, click.Group):
                inner = click.Context(command, info_name=name, parent=context, **command.context_settings)
                yield from walk(command, f"{words}{name} ", inner)
            else:
                yield f"{words}{name}", (command, context)

    return dict(walk(cli.cli, "", click.Context(cli.cli, info_name="vidgen", obj=cli.Screen(), **cli.cli.context_settings)))


def refusal(known: Known, words: Sequence[str]) -> str | None:
    """Why a command line is not taken; it is only read, not run."""
    command, context = known
    try:
        command.make_context(command.name, list(words), parent=context)
    except (click.UsageError, VidgenError) as error:
        return str(error)
    return None


def variables(known: Known) -> list[str]:
    """The environment variables that a command asks for, without the start that all of them share."""
    asked: list[str] = []

    class Environment(dict[str, str]):
        def get(self, key: str, default: Any = None) -> Any:
            asked.append(key)
            return default

    with mock.patch.object(os, "environ", Environment()):
        refusal(known, _least(known[0]))
    prefix = f"{known[1].auto_envvar_prefix}_{str(known[0].name).replace('-', '_').upper()}_"
    return sorted({name.removeprefix(prefix) for name in asked if name.startswith(prefix) and "__" not in name})


def refused(then: Facts) -> Iterator[str]:
    """The command lines that are no longer taken, with the reason."""
    commands = all_commands()
    lines: dict[str, list[list[str]]] = {}
    for subject, ends in then.items():
        name = next((name for name in sorted(commands, key=len, reverse=True) if f"{subject} ".startswith(f"{name} ")), "")
        if not name:
            yield f"vidgen {subject}: no such command"
        for end in ends or [""]:
            line = subject.replace("...", end) if "..." in subject else f"{subject} {end}"
            lines.setdefault(name, []).append(line.removeprefix(name).split())
    for name, known in commands.items():
        least = _least(known[0])
        more = [line[len(least) :] for line in lines.get(name, ()) if line[: len(least)] == least and len(line) > len(least) + 1]
        if refusal(known, [*least, *(word for words in more for word in words)]) is None:  # all options at once, which is quick
            lines[name] = [line for line in lines.get(name, ()) if line[len(least) :] not in more]
        for line in lines.get(name, ()):
            if reason := refusal(known, line):
                yield f"vidgen {' '.join([name, *line])}: {reason}"


def command_lines() -> Facts:
    """What every command takes, found by trial."""
    found: Facts = {}
    everywhere = {spelling for parameter in cli.cli.params for spelling in parameter.opts}
    for name, known in all_commands().items():
        least = _least(known[0])
        start = " ".join([name, *least])
        found[start] = []
        for parameter in known[0].params:
            if isinstance(parameter, click.Argument):
                choices = _choices(parameter)
                if choices:
                    found[" ".join([name, *("..." if word == choices[0] else word for word in least)])] = choices
                elif not refusal(known, [*least, "word"]) and "word" not in found[start]:
                    found[start].append("word")
                continue
            for spelling in [*parameter.opts, *parameter.secondary_opts]:
                if parameter.is_eager or spelling in everywhere:
                    continue
                if getattr(parameter, "is_flag", False):
                    found[start].append(spelling)
                    continue
                more = [spelling, *["word"] * (parameter.nargs - 1)]
                taken = [word for word in _choices(parameter) or _WORDS if not refusal(known, [*least, *more, word])]
                found[" ".join([start, *more])] = ["word"] if "word" in taken else taken
    return found


def _least(command: click.Command) -> list[str]:
    """The shortest line that a command takes, arguments first."""
    arguments: list[str] = []
    options: list[str] = []
    for parameter in command.params:
        value = [*_choices(parameter), "word"][0]
        if parameter.required and isinstance(parameter, click.Option):
            options += [max(parameter.opts, key=len), value]
        elif parameter.required:
            arguments.append(value)
    return arguments + options


def _choices(parameter: click.Parameter) -> list[str]:
    return [str(choice) for choice in [*getattr(parameter.type, "choices", ()), *getattr(parameter.type, "OLD", ())]]


# -- settings --------------------------------------------------------------------------------------------------------------

_NUMBERS = (-1, 0, 0.01, 0.1, 0.5, 0.9, 1, 1.5, 2, 4, 8, 16, 64, 100, 1000, 100_000)


def settings() -> Facts:
    """What every key takes, by the JSON schema that editors read, and which keys a section needs."""
    schema = said("--json", "config", "schema")
    found: Facts = {}

    def walk(section: Any, key: str) -> None:
        found.setdefault(f"{key} needs", []).extend(section.get("required", ()))
        for name, item in section.get("properties", {}).items():
            words = found.setdefault(f"{key}.{name}", [])
            for one in alternatives(schema, item):
                words += [word for word in _taken(one) if word not in words]
                descend(one, f"{key}.{name}")

    def descend(one: Any, key: str) -> None:
        if "properties" in one:
            walk(one, key)
        for inner, mark in ((one.get("items"), "[]"), (one.get("additionalProperties"), ".*")):
            for each in alternatives(schema, inner) if isinstance(inner, dict) else ():
                descend(each, key + mark)

    for one in alternatives(schema, schema["properties"]["model"]):
        kind = one["properties"]["kind"]
        walk(one, f"{kind.get('const') or kind['enum'][0]} model")
    for section in ("data", "train"):
        for one in alternatives(schema, schema["properties"][section]):
            walk(one, section)
    return {subject: words for subject, words in found.items() if words or not subject.endswith(" needs")}


def alternatives(schema: Any, item: Any) -> list[Any]:
    """All that a value may be, references followed."""
    if "$ref" in item:
        return [schema["$defs"][item["$ref"].rpartition("/")[2]]]
    inner = [*item.get("anyOf", ()), *item.get("oneOf", ()), *item.get("allOf", ())]
    return [one for part in inner for one in alternatives(schema, part)] or [item]


def _taken(item: Any) -> list[str]:
    """Values and kinds of values."""
    values = item.get("enum", [item["const"]] if "const" in item else [])
    if values:
        return [str(value) for value in values]
    kind = item.get("type")
    if kind not in ("integer", "number"):
        return {"boolean": ["true", "false"], "object": ["{}"], "array": ["[]"]}.get(kind, [str(kind)])
    low, high = item.get("minimum", -1e9), item.get("maximum", 1e9)
    above, below = item.get("exclusiveMinimum", -1e9), item.get("exclusiveMaximum", 1e9)
    numbers = [number for number in _NUMBERS if kind == "number" or isinstance(number, int)]
    return [str(number) for number in numbers if low <= number <= high and above < number < below]


# -- Python ----------------------------------------------------------------------------------------------------------------


def python() -> Facts:
    """Parameters of functions (`name=` may be left out, those after `*` go by name) and members of classes."""
    page = (REPOSITORY / "docs" / "python.md").read_text(encoding="utf-8")
    package = importlib.import_module("flow")
    names = {f"vidgen.{name}" for name in vidgen.__all__}
    names |= {name for name in re.findall(r"^::: ([\w.]+)", page, re.M) if not name.startswith("vidgen.commands.")}
    names |= {f"vidgen.inference.model.{name}" for name in ("Inputs", "Options", "Translated", "Translation")}
    names |= {f"flow.{module.name}" for module in pkgutil.iter_modules(package.__path__) if not module.name.startswith("_")}
    names |= {f"vidgen.nn.{name}" for name in named("vidgen.nn").__all__} | {"vidgen.nn.metrics"}
    found: Facts = {}
    for name in sorted(names):
        value = named(name)
        if not inspect.ismodule(value):
            found |= _described(name, value)
            continue
        for inner, item in vars(value).items():
            if not inner.startswith("_") and getattr(item, "__module__", None) == name:
                found |= _described(f"{name}.{inner}", item)
    return found


def named(name: str) -> Any:
    """What a dotted name stands for."""
    home, _, last = name.rpartition(".")
    try:
        return getattr(named(home), last) if home else importlib.import_module(name)
    except AttributeError:
        return importlib.import_module(name)


def _described(name: str, value: Any) -> Facts:
    if not inspect.isclass(value):
        return {f"{name}()": parameters(value)} if callable(value) else {name: []}
    methods = [inner for inner in members(value) if inspect.isroutine(member := getattr(value, inner, None)) and callable(member)]
    found = {name: [inner for inner in members(value) if inner not in methods]}
    if dataclasses.is_dataclass(value) or name.startswith("vidgen.nn."):  # users call these constructors
        found[f"{name}()"] = parameters(value)
    return found | {f"{name}.{inner}()": parameters(getattr(value, inner)) for inner in methods}


_PROTOCOLS = {"__call__", "__iter__", "__len__", "__getitem__", "__enter__", "__exit__"}


def members(value: type) -> list[str]:
    """What a class and its objects offer, as far as this project defines it."""
    found: set[str] = set()
    for base in value.__mro__:
        if base.__module__.partition(".")[0] in ("vidgen", "flow"):
            found |= {*vars(base), *inspect.get_annotations(base)}
            if "__init__" in vars(base) and not dataclasses.is_dataclass(base):
                found |= set(re.findall(r"^\s*self\.(\w+)(?:: [^=\n]+)? = ", inspect.getsource(vars(base)["__init__"]), re.M))
    return sorted(name for name in found if not name.startswith("_") or name in _PROTOCOLS)


def parameters(function: Any) -> list[str]:
    """Parameters in their order; see `python`."""
    words: list[str] = []
    for item in inspect.signature(function).parameters.values():
        if item.kind is item.KEYWORD_ONLY and not any(word.startswith("*") for word in words):
            words.append("*")
        mark = {item.VAR_POSITIONAL: "*", item.VAR_KEYWORD: "**"}.get(item.kind, "")
        words.append(f"{mark}{item.name}{'' if mark or item.default is item.empty else '='}")
    return words[1:] if words[:1] == ["self"] else words


def lost_calls(then: Sequence[str], now: Sequence[str]) -> Iterator[str]:
    """Why a call that fitted the parameters `then` may not fit those of `now`."""
    places = {word.rstrip("="): place for place, word in enumerate(now)}
    takes_any_name = any(word.startswith("**") for word in now)
    is_by_name = False
    for place, word in enumerate(then):
        name = word.rstrip("=")
        is_by_name |= word.startswith("*")
        if word.startswith("*"):
            continue
        if name not in places:
            if not takes_any_name:
                yield f"the parameter {name} is gone"
        elif word.endswith("=") and not now[places[name]].endswith("="):
            yield f"{name} can no longer be left out"
        elif not is_by_name and places[name] != place:
            yield f"{name} is no longer parameter {place + 1}"
    known = {word.rstrip("=") for word in then}
    yield from (f"{word} is new and cannot be left out" for word in now if word[0] != "*" and word[-1] != "=" and word not in known)


# -- names -----------------------------------------------------------------------------------------------------------------


def names() -> Facts:
    """Everything that is called by a name of its own, and the fields of scores."""
    errors = [importlib.import_module(name) for name in ("vidgen.errors", "flow.errors")]
    codes = {name: value.exit_code for module in errors for name, value in vars(module).items() if hasattr(value, "exit_code")}
    makefile = (REPOSITORY / "Makefile").read_text(encoding="utf-8")
    tables = {name: json.dumps(labels.named(name).to_dict(), sort_keys=True) for name in (*labels.NAMES, *labels.PALETTES)}
    return {
        "configurations": sorted(said("--json", "config", "list")),
        "translators and models": sorted(said("--json", "models", "list")),
        "metrics": sorted(said("--json", "evaluate", "--list-metrics")),
        "label tables": [f"{name}={hashlib.sha256(text.encode()).hexdigest()[:8]}" for name, text in tables.items()],
        "exit codes": sorted(f"{name}={code}" for name, code in codes.items()),
        "make": sorted(re.findall(r"^([a-z][a-z-]*):", makefile, re.M)),
        "routes of the studio": _routes(),
        **_fields_of_scores(),
    }


def _routes() -> list[str]:
    from vidgen.studio.app import create_app

    with tempfile.TemporaryDirectory() as folder:
        routes: list[Any] = create_app(Path(folder)).routes
    return sorted(f"{method}={route.path}" for route in routes for method in getattr(route, "methods", ()))


def _fields_of_scores() -> Facts:
    schema = said("evaluate", "--schema")
    found: Facts = {"fields of scores": [], "fields that no scores lack": []}

    def walk(item: Any, key: str) -> None:
        for one in alternatives(schema, item):
            for name, inner in one.get("properties", {}).items():
                found["fields of scores"].append(f"{key}{name}")
                if name in one.get("required", ()):
                    found["fields that no scores lack"].append(f"{key}{name}")
                walk(inner, f"{key}{name}.")
            for inner, mark in ((one.get("additionalProperties"), "*."), (one.get("items"), "[].")):
                if isinstance(inner, dict):
                    walk(inner, key + mark)

    walk(schema, "")
    return found


AREAS: dict[str, Callable[[], Facts]] = {
    "command_lines": command_lines,
    "variables": lambda: {name: variables(known) for name, known in all_commands().items()},
    "settings": settings,
    "python": python,
    "names": names,
}


def write() -> None:
    """Add what this version offers to the files."""
    FOLDER.mkdir(exist_ok=True)
    for area, ask in AREAS.items():
        facts = read(area)
        for subject, words in ask().items():
            is_signature = area == "python" and subject.endswith("()")
            facts[subject] = words if is_signature else list(dict.fromkeys([*facts.get(subject, []), *words]))
        lines = [f"{subject}: {' '.join(words)}".rstrip() for subject, words in sorted(facts.items())]
        (FOLDER / f"{area}.txt").write_text("\n".join(lines) + "\n", encoding="utf-8")


if __name__ == "__main__":
    write()
