"""Reads external weights without executing code in them."""

import zipfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import torch
from torch import Tensor

from vidgen.errors import CheckpointError
from vidgen.models.weights import legacy_torch, pickles
from vidgen.models.weights.files import describe_foreign_file, read_weights

_HOLDERS = ("state_dict", "model_state_dict", "params_ema", "params", "model", "net", "weights")
"""Common keys of the state dict in training checkpoints."""
_MAX_LAYERS = 8
_MORE_THAN_TENSORS = "contains more than tensors (pickled objects or code) and was refused; save a plain state dict instead"


def read_state_dict(path: Path, names: Sequence[str] = ()) -> dict[str, Tensor]:
    """A state dict from a .safetensors or a PyTorch .pth file, without the wrappers of training programs.

    Args:
        names: possible names of the network in a file with several.

    Raises:
        CheckpointError: the file is missing, damaged, or contains anything but tensors.
    """
    if not path.is_file():
        raise CheckpointError(f"{path}: no such weights file")
    if path.suffix == ".safetensors":
        stored = read_weights(path).tensors
        _check_tensors(path, stored)
        return dict(_unwrapped(stored, names))
    if path.suffix in (".pt2", ".pt1"):
        raise CheckpointError(
            f"{path}: exported programs are refused, since loading them can execute code; export a state dict instead"
        )
    loaded = _load(path)
    if isinstance(loaded, dict):
        loaded = _unwrapped(loaded, names)
    if not isinstance(loaded, dict) or not all(isinstance(value, Tensor) for value in loaded.values()):
        raise CheckpointError(f"{path}: is not a plain state dict (name -> tensor)")
    _check_tensors(path, loaded)
    return loaded


def _unwrapped(stored: Mapping[Any, Any], names: Sequence[str]) -> dict[str, Any]:
    """The state dict inside a checkpoint, without the prefixes of DataParallel, torch.compile and Lightning."""
    state = dict(stored)
    for _ in range(_MAX_LAYERS):
        state = {str(name).replace("_orig_mod.", ""): value for name, value in state.items()}
        held = next((state[name] for name in (*names, *_HOLDERS) if isinstance(state.get(name), Mapping)), None)
        prefix = next((f"{name}." for name in names if any(key.startswith(f"{name}.") for key in state)), None)
        if held is not None:
            state = dict(held)
        elif state and all(key.startswith("module.") for key in state):
            state = {key.removeprefix("module."): value for key, value in state.items()}
        elif prefix is not None:
            state = {key.removeprefix(prefix): value for key, value in state.items() if key.startswith(prefix)}
        else:
            break
    return state


def read_tensors(path: Path) -> list[Tensor]:
    """Read a list of tensors from a PyTorch .pth file; numbers are converted.

    Raises:
        CheckpointError: the file is missing, damaged, or contains anything else.
    """
    if not path.is_file():
        raise CheckpointError(f"{path}: no such file")
    loaded = _load(path)
    if not isinstance(loaded, list) or not all(isinstance(value, Tensor | int | float) for value in loaded):
        raise CheckpointError(f"{path}: is not a list of tensors")
    tensors = [value if isinstance(value, Tensor) else torch.tensor(float(value)) for value in loaded]
    _check_tensors(path, {f"item {index}": value for index, value in enumerate(tensors)}, growth=4)
    return [value.float() for value in tensors]


def _load(path: Path) -> object:
    """The content of a PyTorch file, limited to tensors and plain containers."""
    if legacy_torch.is_legacy(path):
        return _load_legacy(path)
    _check_container(path)
    try:
        return torch.load(path, map_location="cpu", weights_only=True)
    except Exception as error:  # torch.load raises many kinds of errors for invalid files
        what = describe_foreign_file(path)
        raise CheckpointError(f"{path}: {_MORE_THAN_TENSORS if 'pickle' in what else what}") from error


def _load_legacy(path: Path) -> object:
    try:
        return legacy_torch.load(path)
    except pickles.ForeignNameError as error:
        raise CheckpointError(f"{path}: {_MORE_THAN_TENSORS}") from error
    except Exception as error:
        raise CheckpointError(f"{path}: not a complete PyTorch file", hint="copy or download it again") from error


def _check_container(path: Path) -> None:
    """Refuse archives that torch.save never writes: compressed ones may expand to any size, and damaged ones load without an
    error."""
    try:
        with path.open("rb") as file:
            if file.read(4) != b"PK\x03\x04":
                return
        with zipfile.ZipFile(path) as archive:
            packed = [member.filename for member in archive.infolist() if member.compress_type != zipfile.ZIP_STORED]
            if packed:
                raise CheckpointError(f"{path}: {packed[0]!r} inside is compressed, which torch.save never does; refused")
            damaged = archive.testzip()
    except (zipfile.BadZipFile, OSError, ValueError, NotImplementedError, RuntimeError, EOFError) as error:
        raise CheckpointError(f"{path}: not a complete PyTorch file ({error})", hint="copy or download it again") from error
    if damaged is not None:
        raise CheckpointError(f"{path}: {damaged!r} inside does not match its checksum", hint="copy or download it again")


def _check_tensors(path: Path, state: Mapping[str, Tensor], growth: int = 1) -> None:
    """Refuse tensors that are not weights, and views that would exceed `growth` times the file size when copied."""
    for name, value in state.items():
        if value.layout is not torch.strided or value.is_quantized or not (value.is_floating_point() or value.dtype == torch.int64):
            raise CheckpointError(f"{path}: {name} is {value.dtype} in {value.layout} layout; weights are dense float tensors")
    total = sum(value.numel() * value.element_size() for value in state.values())
    if total > growth * path.stat().st_size:
        raise CheckpointError(f"{path}: its tensors would take {total} bytes, more than the file contains; refused")
    for name, value in state.items():
        if value.numel() and not torch.stack(value.aminmax()).isfinite().all():
            raise CheckpointError(f"{path}: {name} holds values that are not finite")
