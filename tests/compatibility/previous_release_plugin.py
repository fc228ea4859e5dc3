"""The pytest plugin of `previous_release.py`, which copies it into the tree of a release.

Run as a script with the release's code, it records the examples of its help. As a plugin, it puts them in place of the present
ones, lets test modules import internal names that are gone, and writes the outcomes.
"""

from __future__ import annotations

import builtins
import json
import types
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, NoReturn

import pytest

_EXAMPLES, _OUTCOMES = (Path(__file__).with_name(name) for name in ("examples.json", "outcomes.json"))
_GONE = "gone: "
_outcomes: dict[str, dict[str, str]] = {"passed": {}, "failed": {}, "skipped": {}}
_import = builtins.__import__


class Gone:
    """Stands for a name that the present code lacks, and skips the test that uses it."""

    def __init__(self, name: str) -> None:
        self._name = name

    def __call__(self, *arguments: Any, **options: Any) -> NoReturn:
        pytest.skip(f"{_GONE}{self._name}", allow_module_level=True)

    def __getattr__(self, attribute: str) -> NoReturn:
        if attribute.startswith("_"):  # pytest looks for fixtures among the names of a module
            raise AttributeError(attribute)
        self()


def _lenient_import(
    name: str,
    globals: Mapping[str, Any] | None = None,  # noqa: A002, the names of `__import__`
    locals: Any = None,  # noqa: A002
    fromlist: Sequence[str] | None = (),
    level: int = 0,
) -> Any:
    """Import as usual, except that `from vidgen... import` never fails in a test module."""
    importer = (globals or {}).get("__name__") or ""
    if not (fromlist and importer.startswith("tests.") and name.partition(".")[0] in ("vidgen", "flow")):
        return _import(name, globals, locals, fromlist, level)
    try:
        module = _import(name, globals, locals, fromlist, level)
    except ModuleNotFoundError as error:
        if not f"{name}.".startswith(f"{error.name}."):  # the module exists, but lacks something itself
            raise
        module = None
    return types.SimpleNamespace(**{each: getattr(module, each, Gone(f"{name}.{each}")) for each in fromlist})


def _commands(group: Any = None, words: str = "vidgen") -> Iterator[tuple[str, Any]]:
    from vidgen import cli

    for name, command in (group or cli.cli).commands.items():
        if hasattr(command, "commands"):
            yield from _commands(command, f"{words} {name}")
        else:
            yield f"{words} {name}", command


def pytest_load_initial_conftests() -> None:
    """Make imports lenient before the first test module is read."""
    builtins.__import__ = _lenient_import  # type: ignore[assignment]


def pytest_sessionstart() -> None:
    """Give each command the examples that it had."""
    examples = json.loads(_EXAMPLES.read_text(encoding="utf-8"))
    for words, command in _commands():
        command.examples = examples.get(words, [])


def pytest_runtest_logreport(report: pytest.TestReport | pytest.CollectReport) -> None:
    """Note the outcome of a test."""
    if report.failed:
        reasons = [line.removeprefix("E").strip() for line in report.longreprtext.splitlines() if line.startswith("E ")]
        _outcomes["failed"][report.nodeid] = reasons[0] if reasons else "failed"
    elif report.skipped and isinstance(report.longrepr, tuple) and _GONE in report.longrepr[2]:
        _outcomes["skipped"][report.nodeid] = report.longrepr[2].partition(_GONE)[2]
    elif report.passed and report.when == "call":
        _outcomes["passed"][report.nodeid] = ""


def pytest_collectreport(report: pytest.CollectReport) -> None:
    """Note a file that cannot be collected."""
    pytest_runtest_logreport(report)


def pytest_sessionfinish(session: pytest.Session) -> None:
    """Write the outcomes. With several workers, the main process has them all."""
    if not hasattr(session.config, "workerinput"):
        _OUTCOMES.write_text(json.dumps(_outcomes), encoding="utf-8")


if __name__ == "__main__":
    _EXAMPLES.write_text(json.dumps({words: list(command.examples) for words, command in _commands()}), encoding="utf-8")
