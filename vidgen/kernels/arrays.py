"""Runs kernels on NumPy's arrays, in the thread that calls them; other threads go on meanwhile."""

from __future__ import annotations

import ctypes
import functools
from collections.abc import Hashable

import cv2
import numpy as np

from vidgen.kernels import machine_code
from vidgen.kernels.language import BYTE, FLOAT, INDEX, LANES, Value

_KINDS = {np.dtype(np.float32): FLOAT, np.dtype(np.int64): INDEX, np.dtype(np.uint8): BYTE}
_AVX2 = 11
"""OpenCV's number for it, which has no name in Python."""
_function_at = functools.cache(ctypes.CFUNCTYPE(None, ctypes.c_void_p))


def is_available() -> bool:
    """Whether these kernels work here; like those for tensors, they are meant for AVX2."""
    return machine_code.is_wanted() and cv2.checkHardwareSupport(_AVX2) and machine_code.has_llvm()


def suit(*pictures: np.ndarray) -> bool:
    """Whether kernels can take these pictures: uint8 [H,W,3], and not thin."""
    return all(each.dtype == np.uint8 and each.shape[2:] == (3,) and each.shape[1] >= LANES for each in pictures) and is_available()


def rows(values: np.ndarray) -> np.ndarray:
    """Values [H,W,C] or [H,W] as dense rows [H,W*C]; a view if they are dense already, as in a box of a picture."""
    flat = values.reshape(len(values), -1)
    return flat if flat.strides[1] == flat.itemsize else np.ascontiguousarray(flat)


def to_bytes(levels: Value) -> Value:
    """Floats, rounded and saturated as OpenCV does it."""
    return levels.round().clamp(0, 255).to(BYTE)


class ArrayKernel(machine_code.Body):
    """Decorates a function in the language of kernels that takes arrays."""

    def __call__(self, *arguments: np.ndarray | float, **constants: Hashable) -> None:
        words = machine_code.Words()
        for each in arguments:
            if not isinstance(each, np.ndarray):
                words.add_number(each)
            elif each.dtype in _KINDS and (each.strides[-1] == each.itemsize or each.shape[-1] == 1):
                strides = [stride // each.itemsize for stride in each.strides[:-1]]
                words.add_array(_KINDS[each.dtype], each.ctypes.data, each.shape, strides)
            else:
                raise TypeError(f"kernels take dense float32, int64 or uint8, got {each.dtype} with strides {each.strides}")
        _function_at(self.code_for(words, constants))(words.address)
        if words.has_failed:
            raise self.misfit(arguments)
