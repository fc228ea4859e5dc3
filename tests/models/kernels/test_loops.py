"""Numba compiles the formulas of torch, keeps the code, and notices when it is out of date."""

import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
import torch

from tests.conftest import REPOSITORY
from vidgen.models.kernels.formulas import (
    clamp,
    floor,
    inverse_power_of_two,
    jitable,
    lerp,
    maximum,
    minimum,
    remainder,
    rounded,
    where,
)
from vidgen.models.kernels.loops import Kernel, require_shape

pytestmark = pytest.mark.long
_THIRD = 1 / 3


@jitable
def _primitives(x):
    limited = clamp(x, -1.0, 2.0), minimum(x, _THIRD), maximum(x, -x), where(x > 0.0, x, 7.0)
    return (*limited, floor(x), rounded(x), remainder(x, 0.75), lerp(x, -x, 0.25), inverse_power_of_two(abs(x) + 1.0))


@Kernel
def _evaluate(rows, x, result):
    for row in range(rows[0], len(x), rows[1]):
        for number, value in enumerate(_primitives(x[row])):
            result[number, row] = value


def evaluated(x):
    _evaluate(x, result := torch.zeros(9, len(x)))
    return result


@pytest.mark.parametrize("num_threads", [1, 3])
def test_a_formula_gives_the_same_for_tensors_and_for_numbers(num_threads):
    torch.set_num_threads(num_threads)
    x = torch.arange(-400, 400)[::2] / 16
    torch.testing.assert_close(evaluated(x), torch.stack(_primitives(x)), atol=1e-6, rtol=0)


def test_nan_is_clamped_to_the_lower_end():
    assert evaluated(torch.tensor([torch.nan, torch.inf, -torch.inf]))[0].tolist() == [-1, 2, -1]


def test_several_threads_can_use_one_kernel():
    inputs = torch.linspace(-9, 9, 8000).view(8, -1)
    with ThreadPoolExecutor(4) as pool:
        torch.testing.assert_close(list(pool.map(evaluated, inputs)), [evaluated(x) for x in inputs], atol=0, rtol=0)


def test_a_tensor_of_another_shape_is_refused():
    with pytest.raises(ValueError, match=r"\(2, 3\), got \(3, 2\)"):
        require_shape(torch.zeros(3, 2), 2, 3)


FORMULA = """
from vidgen.models.kernels.formulas import jitable
from constants import GAIN

@jitable
def formula(x):
    return GAIN * x + {offset}
"""
PROGRAM = """
import os, sys, torch
from formula import formula
from vidgen.models.kernels.loops import Kernel

@Kernel
def apply(rows, x):
    for row in range(rows[0], len(x), rows[1]):
        x[row] = formula(x[row])

assert "numba" not in sys.modules
torch.set_num_threads(2)
apply(x := torch.ones(2))
if hasattr(os, "fork") and os.fork() == 0:
    apply(x)
    os._exit(0)
print(int(x[1]), "loaded" if apply._compiled.stats.cache_hits else "compiled")
"""


@pytest.fixture
def start(tmp_path):
    (tmp_path / "program.py").write_text(PROGRAM)

    def start(gain=2.0, offset=1.0, **variables):
        (tmp_path / "constants.py").write_text(f"GAIN = {gain}")
        (tmp_path / "formula.py").write_text(FORMULA.format(offset=offset))
        environment = {name: value for name, value in os.environ.items() if name != "NUMBA_CACHE_DIR"}
        environment |= {"PYTHONPATH": str(REPOSITORY), **variables}
        command = [sys.executable, "-B", tmp_path / "program.py"]
        done = subprocess.run(command, env=environment, capture_output=True, text=True, check=True)
        return done.stdout.strip(), "cannot be kept" in done.stderr

    return start


def test_code_is_kept_until_a_formula_or_a_constant_in_another_file_changes(start):
    assert [start(), start()] == [("3 compiled", False), ("3 loaded", False)]
    assert [start(offset=5.0), start(gain=4.0)] == [("7 compiled", False), ("5 compiled", False)]


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux names the user's cache in a variable")
def test_an_installation_that_cannot_be_written_to_uses_the_cache_of_the_user_or_none(start, tmp_path):
    (tmp_path / "__pycache__").touch()  # even root cannot make a folder in the place of a file
    assert [start(XDG_CACHE_HOME=str(tmp_path / "cache"))[0] for _ in range(2)] == ["3 compiled", "3 loaded"]
    assert start(XDG_CACHE_HOME=str(tmp_path / "__pycache__")) == ("3 compiled", True)


@pytest.mark.parametrize(("suffix", "start_byte", "stop_byte"), [("nbc", 512, 1536), ("nbi", 64, 128)])
def test_a_damaged_cache_is_written_again(start, tmp_path, suffix, start_byte, stop_byte):
    start()
    file = next(tmp_path.glob(f"__pycache__/*.{suffix}"))
    content = file.read_bytes()
    file.write_bytes(content[:start_byte] + bytes(stop_byte - start_byte) + content[stop_byte:])
    assert [start(), start()] == [("3 compiled", False), ("3 loaded", False)]


def test_other_models_than_street_hd_do_not_import_numba(plain_street):
    script = """
import sys, numpy, vidgen
vidgen.load(sys.argv[1], device="cpu", backend="torch").session((128, 256)).step(numpy.zeros((128, 256), "uint8"))
assert "numba" not in sys.modules
"""
    subprocess.run([sys.executable, "-c", script, plain_street], check=True)
