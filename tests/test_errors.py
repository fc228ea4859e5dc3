"""Foreign text (names and values from files) never commands a terminal and never forges a line."""

import logging
import os
import subprocess
import sys
from pathlib import Path

import numpy as np
import pytest

from vidgen.app import cli
from vidgen.app.commands import answers
from vidgen.errors import ConfigError, InputError, printable, printable_lines
from vidgen.media.images import write_png

HOSTILE = "a\x1b]0;title\x07\nerror: forged\r\x9b31m\u202egpj.exe\u2028x\x7f\x00b"


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("plain name.png", "plain name.png"),
        ("日本 é \u0301 👩\u200d👧.mp4", "日本 é \u0301 👩\u200d👧.mp4"),
        ("a\x1b[31m", r"a\x1b[31m"),
        ("a\nb\tc\r", r"a\nb\tc\r"),
        ("\u202e\u2066\ufeff\u2028", r"\u202e\u2066\ufeff\u2028"),
        (os.fsdecode(b"caf\xe9"), r"caf\xe9"),
        ("\ud800\udfff \udc7f", r"\ud800\udfff \udc7f"),
        (Path("a\x7f"), r"a\x7f"),
        ("\x9b31m", r"\x9b31m"),
    ],
)
def test_what_a_terminal_would_obey_is_shown_as_an_escape(text: str | Path, expected: str) -> None:
    assert printable(text) == expected
    assert printable(printable(text)) == expected


def test_lines_after_the_first_cannot_pass_for_messages() -> None:
    assert printable_lines("two faults:\n  a.yaml:1: x\nerror: forged\x1b") == "two faults:\n  a.yaml:1: x\n  error: forged\\x1b"


@pytest.mark.parametrize(
    "arguments", [["compare", "-o", "x.html"], ["flow", "-o", "x.flo"], ["data", "check"], ["evaluate", "-o", "scores"]]
)
def test_a_hostile_name_reaches_the_terminal_as_escapes(
    tmp_path: Path, capfd: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch, arguments: list[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    name = HOSTILE.replace("\0", "").replace("/", "")
    assert cli.main([*arguments, name, name]) != 0
    said = "".join(capfd.readouterr())
    assert "a\\x1b]0;title" in said
    assert not set(said) & set("\x1b\x07\r\x9b\u202e\u2028\x7f")
    assert not any(line.startswith("error: forged") for line in said.splitlines())


def test_one_input_is_not_counted_when_its_scores_need_a_folder(tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> None:
    write_png(tmp_path / "frame.png", np.zeros((8, 8, 3), np.uint8))
    assert cli.main(["evaluate", str(tmp_path / "frame.png"), "-o", str(tmp_path / "scores.json")]) != 0
    assert "scores.json: is a file name, but a batch needs an output folder" in capfd.readouterr().err


def test_logs_and_results_are_printed_the_same_way(capfd: pytest.CaptureFixture[str]) -> None:
    cli.Log().emit(logging.LogRecord("x", logging.WARNING, "", 0, "%s: odd", (HOSTILE,), None))
    said = "".join(capfd.readouterr()) + answers._plain(HOSTILE) + answers._plain([HOSTILE])
    assert not set(said) & set("\x1b\x07\r\x9b\u202e\u2028\x7f")
    assert "\nerror: forged" not in said


@pytest.mark.parametrize(
    "error",
    [
        MemoryError(),
        RuntimeError(
            "[enforce fail at alloc_cpu.cpp:127] DefaultCPUAllocator: can't allocate memory: you tried to allocate 8 bytes"
        ),
        RuntimeError("CUDA out of memory. Tried to allocate 2.00 GiB."),
        OSError(12, "Cannot allocate memory"),
        RuntimeError("OpenCV(4.10.0) error: (-4:Insufficient memory) Failed to allocate 9437184 bytes"),
        RuntimeError("std::bad_alloc"),
    ],
)
def test_a_lack_of_memory_is_no_bug_whichever_library_meets_it(
    error: Exception, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    def fail(*_: object, **__: object) -> None:
        try:
            raise error
        except Exception as cause:
            raise ValueError("a frame cannot be made") from cause

    monkeypatch.setattr("vidgen.inference.environment.describe", fail)
    assert cli.main(["doctor"]) == 1
    shown = capsys.readouterr().err
    assert "error: out of memory" in shown
    assert "bug" not in shown


@pytest.mark.skipif(sys.platform != "linux", reason="other systems do not enforce the limit")
def test_memory_is_short_under_a_tight_limit_only():
    script = (
        "import resource; from vidgen.errors import is_memory_short; print(is_memory_short());"
        " resource.setrlimit(resource.RLIMIT_DATA, (200 << 20, 200 << 20)); print(is_memory_short())"
    )
    assert subprocess.check_output([sys.executable, "-c", script], text=True).split() == ["False", "True"]


@pytest.mark.parametrize(
    ("error", "cause", "is_short", "expected"),
    [
        (RuntimeError("could not create a primitive"), None, True, "error: out of memory"),
        (RuntimeError("could not create a primitive"), None, False, "bug: RuntimeError"),
        (InputError("a.mp4: damaged"), MemoryError(), True, "error: out of memory"),
        (InputError("a.mp4: damaged"), MemoryError(), False, "error: a.mp4: damaged"),
        (InputError("out of memory.mp4: is empty"), None, True, "error: out of memory.mp4: is empty"),
        (ConfigError("a.yaml: unknown key"), None, True, "error: a.yaml: unknown key"),
    ],
)
def test_neither_vidgen_nor_a_file_is_blamed_when_memory_is_short(error, cause, is_short, expected, monkeypatch, capsys):
    def fail(*_, **__):
        raise error from cause

    monkeypatch.setattr("vidgen.inference.environment.describe", fail)
    monkeypatch.setattr("vidgen.errors.is_memory_short", lambda: is_short)
    assert cli.main(["doctor"])
    assert capsys.readouterr().err.startswith(expected)


def test_an_error_that_is_its_own_cause_is_no_lack_of_memory():
    from vidgen.errors import _says_no_memory

    error = RuntimeError("shapes differ")
    error.__cause__ = error
    assert not _says_no_memory(error)
    error.args = ("CUDA out of memory",)
    assert _says_no_memory(error)
