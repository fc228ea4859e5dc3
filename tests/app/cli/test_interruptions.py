"""Ctrl-C and SIGTERM end a command at whatever moment they come, also while Python runs what no exception leaves."""

import os
import signal
import subprocess
import sys

import pytest

from tests.conftest import REPOSITORY

PROGRAM = """
import signal, sys, time, weakref
from vidgen.app import cli; from vidgen.system import progress

class Dropped:
    pass

class Destroyed:
    def __del__(self):
        signal.raise_signal({number})

class Broken:
    def __del__(self):
        raise ValueError("of a destructor")

def by_callback():
    dropped = Dropped()
    watched = weakref.ref(dropped, lambda reference: signal.raise_signal({number}))
    del dropped
    time.sleep(300)

def by_destructor():
    Destroyed()
    time.sleep(300)

def by_itself():
    Broken()

class Asked:
    def __getattr__(self, name):
        signal.raise_signal({number})

def by_question():
    with progress.task("asking") as update:
        try:
            Asked().answer  # C code that asks with PyObject_HasAttr drops whatever comes, as here
        except BaseException:
            pass
        for done in range(3000):
            time.sleep(0.1)
            update(done)

def by_generated_code():
    exec("signal.raise_signal(signal.SIGINT)")

for work in (by_callback, by_destructor, by_itself, by_question, by_generated_code):
    cli.cli.command(work.__name__, example="-")(work)
sys.exit(cli.main(sys.argv[1:]))
"""


def run(command: str, number: int = 0) -> subprocess.CompletedProcess[str]:
    line = [sys.executable, "-c", PROGRAM.format(number=int(number)), command]
    # the work takes 300 s unless it is ended
    return subprocess.run(line, cwd=REPOSITORY, capture_output=True, text=True, timeout=250, check=False)


@pytest.mark.parametrize("where", ["by_destructor", "by_callback", "by_question"])
@pytest.mark.parametrize(("number", "code"), [(signal.SIGINT, 130), (signal.SIGTERM, 143)])
@pytest.mark.mostly_long
def test_a_signal_is_not_lost_where_python_ignores_exceptions(where: str, number: int, code: int) -> None:
    done = run(where, number)
    assert done.returncode == code
    assert "Traceback" not in done.stderr


def test_ctrl_c_within_generated_code_ends_a_module_with_the_usual_exit_code(tmp_path) -> None:
    (tmp_path / "program.py").write_text(PROGRAM.format(number=0))
    line = [sys.executable, "-m", "program", "by_generated_code"]
    done = subprocess.run(line, cwd=tmp_path, env={**os.environ, "PYTHONPATH": str(REPOSITORY)}, capture_output=True, check=False)
    assert done.returncode == 130


def test_other_errors_of_destructors_are_told_as_python_tells_them() -> None:
    done = run("by_itself")
    assert done.returncode == 0
    assert "ValueError: of a destructor" in done.stderr
