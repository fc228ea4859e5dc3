"""Reads the files of PyTorch before 1.6, in which pix2pix, pix2pixHD, vid2vid, SinGAN, VGG and LPIPS were published.

`torch.load` opens them only if it may execute their code. Such a file is a series of pickles: a magic number, the version of the
format, facts of the machine, the content, and the keys of its storages. Each storage follows, as its length and its elements.
"""

import pickletools
from collections import OrderedDict
from pathlib import Path
from typing import IO, Any

import torch
from torch import Tensor

from vidgen.models.weights import pickles

_MAGIC_NUMBER = 0x1950A86A20F9469CFC6C
_VERSION = 1001
_ELEMENTS = {
    "Float": torch.float32,
    "Double": torch.float64,
    "Half": torch.float16,
    "BFloat16": torch.bfloat16,
    "Long": torch.int64,
    "Int": torch.int32,
    "Short": torch.int16,
    "Char": torch.int8,
    "Byte": torch.uint8,
    "Bool": torch.bool,
}
_MODULES = ("torch", "torch.cuda")


def is_legacy(path: Path) -> bool:
    """Tell whether a file begins with the magic number of this format."""
    try:
        with path.open("rb") as file:
            return any(argument == _MAGIC_NUMBER for _, argument, _ in pickletools.genops(file.read(64)))
    except OSError, ValueError:
        return False


def load(path: Path) -> object:
    """Read the tensors and plain containers of a file, onto the CPU.

    Raises:
        pickles.ForeignNameError: it contains anything else.
        Exception: of many kinds, if it is damaged.
    """
    with path.open("rb") as file:
        magic_number, version, _machine = (pickles.read(file, {}) for _ in range(3))
        if (magic_number, version) != (_MAGIC_NUMBER, _VERSION):
            raise ValueError(f"version {version} of the format")
        storages = _Storages(room=path.stat().st_size)
        content = pickles.read(file, _NAMES, _set_state, storages.reserve)
        storages.fill(file, keys=pickles.read(file, {}))
    return content


class _Storages:
    """The flat tensors of which the content's tensors are views. Their values come after the content."""

    def __init__(self, room: int) -> None:
        self._room = room
        self._by_key: dict[str, Tensor] = {}

    def reserve(self, reference: tuple[Any, ...]) -> Tensor:
        _, dtype, key, _device, length, part = reference
        if key not in self._by_key:
            self._room -= length * dtype.itemsize
            if self._room < 0:
                raise ValueError("its tensors are larger than the file")
            self._by_key[key] = torch.empty(length, dtype=dtype)
        storage = self._by_key[key]
        if (storage.dtype, len(storage)) != (dtype, length):
            raise ValueError("it describes a storage in two ways")
        return storage if part is None else storage.narrow(0, *part[1:])

    def fill(self, file: IO[bytes], keys: list[str]) -> None:
        if sorted(keys) != sorted(self._by_key):
            raise ValueError("it does not list the storages of its tensors")
        for storage in map(self._by_key.__getitem__, keys):
            length, values = int.from_bytes(file.read(8), "little"), storage.view(torch.uint8).numpy()
            if length != len(storage) or file.readinto(values) != len(values):  # type: ignore[attr-defined]
                raise ValueError("its values are incomplete")


def _view(storage: Tensor, offset: int, size: tuple[int, ...], stride: tuple[int, ...], *_gradients: object) -> Tensor:
    return storage.as_strided(size, stride, storage.storage_offset() + offset)


def _tensor(data: Tensor | None = None, *_gradients: object) -> Tensor:
    """Stands for a parameter or a tensor. Without `data`, its state follows."""
    return torch.empty(0) if data is None else data.detach()


def _set_state(target: object, state: Any) -> None:
    if isinstance(target, Tensor):  # before PyTorch 0.4: the view of a tensor, or the data of a parameter
        target.data = _view(*state) if len(state) == 4 else state[0].detach()
    elif not isinstance(target, OrderedDict):  # that of a state dict holds only the versions of its modules
        raise ValueError(f"it gives a state to a {type(target).__name__}")


_NAMES: dict[str, object] = {
    "collections.OrderedDict": OrderedDict,
    "collections.Counter": dict,  # the milestones of a learning rate, in a training checkpoint
    "torch.Size": tuple,
    "torch._utils._rebuild_tensor": _view,
    "torch._utils._rebuild_tensor_v2": _view,
    "torch._utils._rebuild_parameter": _tensor,
    "torch.nn.parameter.Parameter": _tensor,
    **{f"{module}.{name}Tensor": _tensor for module in _MODULES for name in _ELEMENTS},
    **{f"{module}.{name}Storage": dtype for module in _MODULES for name, dtype in _ELEMENTS.items()},
}
