"""The short help, the whole one, and the answers to the names of jobs."""

import re
import shlex

import pytest

from vidgen.app import cli
from vidgen.app.cli.help import _GROUPS, _SUGGESTIONS
from vidgen.app.cli.options import Command


def shown(line: str, capsys: pytest.CaptureFixture[str]) -> tuple[list[str], list[str]]:
    """The options and the examples of a help page."""
    assert cli.main(line.split()) == 0
    page = capsys.readouterr().out
    return re.findall(r"(?m)^  (?:-\w, )?(--[\w-]+)", page.partition("ptions:\n")[2]), re.findall(r"(?m)^  vidgen .*", page)


@pytest.mark.parametrize("name", _GROUPS)
def test_the_short_help_is_the_beginning_of_the_whole_one(name: str, capsys: pytest.CaptureFixture[str]) -> None:
    (usual, first_examples), (options, examples) = shown(f"{name} -h", capsys), shown(f"{name} --help", capsys)
    assert 5 < len(usual) <= 12
    assert (usual, first_examples) == (options[: len(usual)], examples[:3])
    parameters = [one for one in cli.cli.commands[name].params if not getattr(one, "hidden", True)]
    assert [one.opts for one in parameters if set(one.opts).isdisjoint(options)] == [["-h"]]
    assert set(" ".join(_GROUPS[name].values()).split()) <= {one.name for one in parameters}


def test_a_command_with_few_options_has_one_page(capsys: pytest.CaptureFixture[str]) -> None:
    assert shown("flow train -h", capsys) == shown("flow train --help", capsys)


def test_the_name_of_a_job_gets_a_line_that_is_accepted(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    for words, line in _SUGGESTIONS.items():
        assert cli.main([words.split()[0], "clip.mp4"]) == 2
        assert capsys.readouterr().err.endswith(f"hint: try: vidgen {line}\n")
    monkeypatch.setattr(Command, "invoke", lambda command, context: None)
    assert [line for line in _SUGGESTIONS.values() if cli.main(shlex.split(line)) != 0] == []
