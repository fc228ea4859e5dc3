"""Forms of commands: the options of a task, as its JSON schema describes them."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from vidgen.errors import InputError
from vidgen.system.tasks import Argument, Task, command_of

_TITLES = {"clips": "Source", "styled": "Painted frames"}
_DEFAULT = re.compile(r"\s*\[default: (.*)\]$")


@dataclass(frozen=True)
class Field:
    """An option as the page asks for it.

    Attributes:
        kind: file, choice, flag, number or text.
        is_main: whether it is an input instead of an option.
    """

    name: str
    title: str
    help: str
    kind: str
    default: Any
    choices: tuple[str, ...]
    minimum: float | None
    maximum: float | None
    is_required: bool
    is_main: bool
    is_many: bool


def form_of(task: type[Task]) -> dict[str, Any]:
    """The command's name, its help and its fields, inputs first."""
    fields = sorted(_fields(task), key=lambda field: (not field.is_main, not field.is_required))
    text = (task.__doc__ or "").strip().partition("\n")[0]
    return {"name": command_of(task), "help": text, "fields": [asdict(field) for field in fields]}


def checked_fields(task: type[Task], options: Mapping[str, Any]) -> dict[str, dict[str, Any]]:
    """The fields of a form by their names.

    Raises:
        InputError: one of the options is not among them.
    """
    fields = {field["name"]: field for field in form_of(task)["fields"]}
    if unknown := options.keys() - fields.keys():
        raise InputError(f"{command_of(task)} has no option {min(unknown)[:80]!r}")
    return fields


def _fields(task: type[Task]) -> Iterator[Field]:
    """Inputs, and the options that can change the result; what belongs to several clips or to a shell is left out."""
    schema = task.model_json_schema()
    for name in task.options():
        word, option = name.removesuffix("_"), task.option(name)
        is_main = isinstance(option, Argument)
        if word == "out" or not (is_main or (option.decides and option.reads and option.several != "never")):
            continue
        stated = schema["properties"][word]
        variants = [stated, *stated.get("anyOf", ())]
        found: dict[str, Any] = {key: value for variant in variants for key, value in variant.items()}
        kind = _kind(found, is_main)
        if kind is None:
            continue
        text = stated.get("description", "")
        is_required = word in schema.get("required", ()) or (is_main and found.get("type") == "array")
        default = _DEFAULT.search(text)
        yield Field(
            word,
            _TITLES.get(word, word.replace("_", " ").capitalize()),
            _DEFAULT.sub(f" Default: {default[1]}." if default else "", text),
            kind,
            None if kind == "file" else stated.get("default"),
            tuple(found.get("enum", ())),
            found.get("minimum"),
            found.get("maximum"),
            is_required,
            is_main,
            word != "clips" and found.get("type") == "array",
        )


def _kind(found: Mapping[str, Any], is_main: bool) -> str | None:
    if found.get("format") == "path" or (is_main and found.get("type") == "array"):
        return "file"
    if "enum" in found:
        return "choice"
    types = {found.get("type"), *(variant.get("type") for variant in found.get("anyOf", ()))} - {"null", None}
    if types == {"boolean"}:
        return "flag"
    if types and types <= {"integer", "number"}:
        return "number"
    return None if "array" in types else "text"


def command_line(task: Task, out: Path) -> list[str]:
    """The arguments of `vidgen` that run a checked task with another output."""
    words = [command_of(type(task))]
    options = [f"--out={out}"]
    for name in type(task).options():
        word, value = name.removesuffix("_"), getattr(task, name)
        if word == "out" or value == type(task).model_fields[name].get_default(call_default_factory=True):
            continue
        if isinstance(type(task).option(name), Argument):
            words += map(str, value) if isinstance(value, tuple) else [str(value)]
        elif isinstance(value, bool):
            options.append(f"--{word.replace('_', '-')}" if value else f"--no-{word.replace('_', '-')}")
        else:
            options += [f"--{word.replace('_', '-')}={one}" for one in (value if isinstance(value, tuple) else (value,))]
    return [*words, *options]
