"""Lists and usage errors do not wait for torch, whose import takes seconds."""

import subprocess
import sys

import pytest

from tests.conftest import REPOSITORY

EXIT_CODES = {
    "evaluate --list-metrics": 0,
    "config list": 0,
    "models list": 0,
    "evaluate absent.mp4": 2,
    "evaluate README.md --metrics nothing": 2,
    "evaluate README.md --fail-if nothing": 2,
    "train vid2vid/street --set train.nothing=1": 2,
    "train vid2vid/street --set data.root=absent": 2,
    "train --dataroot absent": 2,
    "config check vid2vid/street --set data.root=absent": 2,
}


@pytest.mark.long
def test_lists_and_usage_errors_need_no_torch() -> None:
    program = (
        "import sys; from vidgen.app import cli\n"
        f"for line, code in {EXIT_CODES}.items():\n"
        "    assert cli.main(line.split()) == code and 'torch' not in sys.modules, line"
    )
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, cwd=REPOSITORY, check=False)
    assert done.returncode == 0, done.stderr
