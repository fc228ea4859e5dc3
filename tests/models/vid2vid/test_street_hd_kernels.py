"""The kernels of street-hd stay within their arrays whatever those hold, and compute in single precision.

Numba checks indices only if it is started that way. So the test runs this file as a program.
"""

import os
import re
import subprocess
import sys

import numpy as np
import pytest
import torch

import vidgen
from vidgen.models.kernels.loops import Kernel


@pytest.mark.long
def test_diverged_values_are_no_wrong_indices_and_no_formula_is_widened(tmp_path):
    environment = os.environ | {"NUMBA_BOUNDSCHECK": "1", "NUMBA_CACHE_DIR": str(tmp_path), "VIDGEN_KERNELS": "1"}
    done = subprocess.run([sys.executable, __file__], env=environment, capture_output=True, text=True)
    assert set(done.stdout.split()) == {f"_{name}:0" for name in ("count", "sum", "choose", "draw", "shade", "pack", "warp")}, (
        done.stderr
    )


def spoiled(value, wrong):
    """A copy of a kernel's argument, with a wrong value in a tenth of its floats and wrong ids in its maps."""
    if isinstance(value, tuple):
        return getattr(value, "_make", tuple)(spoiled(part, wrong) for part in value)
    if not isinstance(value, torch.Tensor):
        return value
    if value.is_floating_point():
        return torch.where(torch.rand(value.shape) < 0.1, wrong, value)
    return (value + torch.randint(-1, 2, value.shape) * 1000).to(value.dtype) if value.ndim == 2 else value


def main():
    call = Kernel.__call__

    def checked(kernel, *arguments):
        for wrong in (torch.nan, torch.inf, -torch.inf, 1e30, -3e9):
            call(kernel, *spoiled(arguments, wrong))
        call(kernel, *arguments)
        (code,) = kernel._compiled.inspect_llvm().values()
        num_doubles = len(re.findall(r"= f(add|sub|mul|div|cmp) .*double", code))
        print(f"{kernel._function.__name__}:{num_doubles}")

    torch.manual_seed(0)
    Kernel.__call__ = checked
    session = vidgen.load("street-hd", device="cpu", backend="torch").session((128, 256))
    labels = np.full((128, 256), 7, np.uint8)  # the ids of Cityscapes: a road, with a house, a tree, the sky and a car
    labels[:64], labels[:64, 90:], labels[:30, 150:], labels[60:100, 100:160] = 11, 21, 23, 26
    session.step(labels)


if __name__ == "__main__":
    main()
