"""The names that the manual shows, each with the words that it takes: options, choices, keys, parameters and members.

`tests/fixtures/documented/names.txt` holds those of the latest release, and `python -m tests.compatibility.documented` writes it.
"""

import contextlib
import importlib
import inspect
import io
import json
import pkgutil
import re
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any

import click

import vidgen
from vidgen import errors
from vidgen.app import cli
from vidgen.media import labels

REPOSITORY = Path(__file__).resolve().parents[2]
RELEASED = REPOSITORY / "tests" / "fixtures" / "documented" / "names.txt"
Names = dict[str, list[str]]
Entries = Iterator[tuple[str, Iterable[str]]]


def released() -> Names:
    """What the latest release documented."""
    lines = (line.partition(":") for line in RELEASED.read_text(encoding="utf-8").splitlines())
    return {name: words.split() for name, _, words in lines}


def offered(python_names: Iterable[str]) -> Names:
    """What this code offers on the command line, in configurations and under the given Python names."""
    found: Names = {}
    for name, words in (*_command("vidgen", cli.cli), *_schemas(), *_catalogs(), *_python(python_names)):
        found[name] = list(dict.fromkeys([*found.get(name, ()), *words]))
    return found


def breaks(then: Names, now: Names) -> Iterator[str]:
    """Describe what a program that was written for the names of `then` would miss."""
    for name, words in then.items():
        if name not in now:
            yield f"{name} is gone"
        elif name.endswith("()"):
            yield from (f"{name}: {reason}" for reason in _lost_calls(words, now[name]))
        else:
            yield from (f"{name}: {word} is gone" for word in words if word not in now[name])


def _command(line: str, command: click.Command) -> Entries:
    options = [option for option in command.params if isinstance(option, click.Option) and not option.hidden]
    yield line, [spelling for option in options for spelling in (*option.opts, *option.secondary_opts)]
    for option in options:
        if isinstance(option.type, click.Choice):
            yield f"{line} {max(option.opts, key=len)}", map(str, option.type.choices)
    for name, inner in getattr(command, "commands", {}).items():
        yield from _command(f"{line} {name}", inner)


def _answer(*words: str) -> Any:
    with contextlib.redirect_stdout(io.StringIO()) as out:
        assert cli.main(["--json", *words]) == 0
    return json.loads(out.getvalue())


def _schemas() -> Entries:
    for title, schema in (("configuration", _answer("config", "schema")), ("scores", _answer("evaluate", "--schema"))):
        yield from _keys(title, schema, schema["$defs"])


def _keys(key: str, item: Any, definitions: Any) -> Entries:
    """The keys of each section of a JSON schema, and the values of each choice. A section with a `kind` is named after it."""
    item = definitions[item["$ref"].rpartition("/")[2]] if "$ref" in item else item
    if kind := item.get("properties", {}).get("kind", {}).get("const"):
        key = f"{key}({kind})"
    if words := [*item.get("properties", ()), *map(str, item.get("enum", ()))]:
        yield key, words
    inner = [(key, one) for word in ("anyOf", "oneOf", "allOf") for one in item.get(word, ())]
    inner += [(key, item[word]) for word in ("items", "additionalProperties") if isinstance(item.get(word), dict)]
    inner += [(f"{key}.{name}", one) for name, one in item.get("properties", {}).items()]
    for name, one in inner:
        yield from _keys(name, one, definitions)


def _catalogs() -> Entries:
    yield "configurations", _answer("config", "list")
    yield "models", _answer("models", "list")
    yield "metrics", _answer("evaluate", "--list-metrics")
    yield "label tables", [*labels.NAMES, *labels.PALETTES]
    yield "exit codes", [f"{name}={error.exit_code}" for name, error in vars(errors).items() if hasattr(error, "exit_code")]


def _python(names: Iterable[str]) -> Entries:
    for name in names:
        try:
            value = pkgutil.resolve_name(name)
        except ImportError, AttributeError:
            continue
        if inspect.isclass(value):
            yield f"python {name}", _members(value)
        if inspect.ismethod(value) or inspect.isfunction(value.__init__ if inspect.isclass(value) else value):
            yield f"python {name}()", _parameters(value)


def _members(kind: type) -> list[str]:
    found: set[str] = set()
    for base in kind.__mro__:
        if base.__module__.partition(".")[0] in ("vidgen", "flow"):
            found |= {*vars(base), *inspect.get_annotations(base)}
            with contextlib.suppress(KeyError, OSError, TypeError):  # no constructor, or a generated one
                found |= set(re.findall(r"\bself\.(\w+)(?:: [^=\n]+)? = ", inspect.getsource(vars(base)["__init__"])))
    return sorted(name for name in found if not name.startswith("_"))


def _parameters(function: Any) -> list[str]:
    """Parameters in their order. `name=` may be left out, and those after `*` go by name."""
    words: list[str] = []
    for item in inspect.signature(function).parameters.values():
        if item.kind is item.KEYWORD_ONLY and not any(word.startswith("*") for word in words):
            words.append("*")
        mark = {item.VAR_POSITIONAL: "*", item.VAR_KEYWORD: "**"}.get(item.kind, "")
        words.append(f"{mark}{item.name}{'' if mark or item.default is item.empty else '='}")
    return [word for word in words if word != "self" and not word.startswith("_")]


def _lost_calls(then: Sequence[str], now: Sequence[str]) -> Iterator[str]:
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


def _shown_in_python_reference() -> Iterator[str]:
    """The entries of the reference and their described methods, by their short names where they have one."""
    homes = {name: home for home in ("vidgen.nn", "vidgen") for name in importlib.import_module(home).__all__}
    pages = "\n".join(page.read_text(encoding="utf-8") for page in sorted((REPOSITORY / "docs").rglob("*.md")))
    for entry in re.findall(r"^::: ([\w.]+)", pages, re.M):
        value, last = pkgutil.resolve_name(entry), entry.rpartition(".")[2]
        if inspect.ismodule(value):
            shown = {f"{entry}.{name}": item for name, item in vars(value).items() if getattr(item, "__module__", None) == entry}
        else:
            shown = {f"{homes[last]}.{last}" if last in homes and entry.startswith(vidgen.__name__) else entry: value}
        for name, item in shown.items():
            if "._" not in name:
                yield name
                members = _members(item) if inspect.isclass(item) else ()
                yield from (f"{name}.{word}" for word in members if inspect.getdoc(getattr(item, word, None)))


if __name__ == "__main__":
    lines = (f"{name}: {' '.join(words)}".rstrip() for name, words in sorted(offered(_shown_in_python_reference()).items()))
    RELEASED.write_text("\n".join(lines) + "\n", encoding="utf-8")
