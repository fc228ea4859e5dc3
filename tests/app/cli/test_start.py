"""What a job says before its libraries are loaded, and if one of them is broken."""

import subprocess
import sys
from types import SimpleNamespace

import pytest

from tests.conftest import REPOSITORY
from vidgen.app import cli
from vidgen.errors import PartialFailure


@pytest.mark.mostly_long
@pytest.mark.parametrize("line", ["animate a.png", "translate street a.mkv", "evaluate a.mp4", "edit a.mp4", "train a.mp4", "demo"])
def test_a_job_says_what_it_does_before_it_loads_torch(line):
    program = "import sys; from vidgen.app import cli; cli.run = lambda _: sys.exit('torch' in sys.modules); cli.main()"
    done = subprocess.run([sys.executable, "-c", program, *line.split()], capture_output=True, text=True, cwd=REPOSITORY)
    assert (done.returncode, done.stderr) == (0, f"{cli.ACTIVITIES[line.split()[0]]} ...\n")


@pytest.mark.parametrize(
    ("module", "error", "code", "said"),
    [
        ({"__version__": "4.12.0"}, AttributeError("x"), 1, "OpenCV 5 is needed, but the installed one is version 4.12.0"),
        ({"__version__": "4.12.0"}, PartialFailure("2 inputs failed"), 3, "is version 4.12.0 (2 inputs failed)"),
        ({}, AttributeError("x"), 1, "is incomplete"),
        ({}, ModuleNotFoundError("x", name="cv2"), 1, "cannot be loaded"),
        ({"__version__": "5.0.0"}, AttributeError("x"), 1, "bug: AttributeError"),
    ],
)
def test_an_opencv_that_another_package_has_replaced_is_named(monkeypatch, capsys, module, error, code, said):
    def fail(_):
        monkeypatch.setitem(sys.modules, "cv2", SimpleNamespace(**module))
        raise error

    monkeypatch.setattr("vidgen.app.jobs.driver.run", fail)
    assert cli.main(["animate", "a.png"]) == code
    assert said in capsys.readouterr().err
