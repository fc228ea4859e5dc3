"""Safetensors files with weights: named tensors and text metadata. They cannot execute code."""

from __future__ import annotations

import json
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING

import pydantic
from safetensors import SafetensorError

from vidgen.errors import CheckpointError, InputError, printable
from vidgen.media import paths
from vidgen.models.weights.images import unpacked
from vidgen.system import file_types

if TYPE_CHECKING:  # finding files does not require torch
    from torch import Tensor, nn

METADATA_KEY = "vidgen"
_MAX_JSON_BYTES = 1 << 20
_METADATA = pydantic.TypeAdapter(dict[str, str])


class Stored(pydantic.BaseModel):
    """Base of JSON files stored with weights: strict types, finite numbers; unknown keys from later versions are ignored."""

    model_config = pydantic.ConfigDict(extra="ignore", strict=True, frozen=True, allow_inf_nan=False)


@dataclass
class Weights:
    """The content of a weights file: named tensors and text metadata (configuration, labels, versions)."""

    tensors: dict[str, Tensor]
    metadata: dict[str, str] = field(default_factory=dict)


def pack(tensors: Mapping[str, Tensor], metadata: Mapping[str, str]) -> bytes:
    """Serialize to safetensors; tensors are copied to the CPU in contiguous layout.

    The metadata are stored as JSON under one key, since safetensors writes several keys in random order; equal weights thus give
    equal bytes.
    """
    from safetensors.torch import save

    plain = {name: tensor.detach().cpu().contiguous().clone() for name, tensor in tensors.items()}
    return save(plain, {METADATA_KEY: json.dumps(dict(metadata), sort_keys=True)} if metadata else None)


def read_json[S: Stored](path: Path, kind: type[S]) -> S:
    """Read and validate a small JSON file.

    Raises:
        CheckpointError: it is missing, damaged or invalid; the message names the first error.
    """
    try:
        return kind.model_validate_json(paths.read_bounded(path, _MAX_JSON_BYTES))
    except InputError as error:
        raise CheckpointError(str(error)) from error
    except pydantic.ValidationError as error:
        first = error.errors(include_url=False, include_input=False)[0]
        key = ".".join(map(str, first["loc"]))
        raise CheckpointError(f"{printable(path)}: damaged ({f'{key}: ' if key else ''}{first['msg']})") from error


def has_tensor(path: Path, name: str) -> bool:
    """Whether a weights file has a tensor with content, by its header alone. `read_weights` names any damage to that."""
    with suppress(OSError, KeyError, ValueError, TypeError, RecursionError), path.open("rb") as file:
        length = int.from_bytes(file.read(8), "little")
        return length < path.stat().st_size and 0 not in json.loads(file.read(length))[name]["shape"]
    return False


def read_weights(path: Path) -> Weights:
    """Read a complete safetensors file.

    Raises:
        CheckpointError: it is missing, truncated, or another type of file.
    """
    from safetensors.torch import load

    try:
        if not path.is_file():
            raise CheckpointError(f"{printable(path)}: {describe_foreign_file(path) if path.is_dir() else 'no such weights file'}")
        data = path.read_bytes()
        tensors = load(data)
        metadata = _METADATA.validate_json(text_metadata(data).get(METADATA_KEY, "{}"), strict=True)
        return Weights(unpacked(tensors, printable(path)), metadata)
    except InputError as error:
        raise CheckpointError(str(error)) from error
    except pydantic.ValidationError as error:
        raise CheckpointError(f"{printable(path)}: its metadata are damaged") from error
    except (SafetensorError, OSError, ValueError) as error:
        raise CheckpointError(f"{printable(path)}: {describe_foreign_file(path)}") from error


def text_metadata(data: bytes) -> dict[str, str]:
    """The text metadata of a safetensors file in memory.

    `safetensors.safe_open` maps the file into memory, which some network and FUSE mounts do not support.
    """
    header_bytes = int.from_bytes(data[:8], "little")
    return json.loads(data[8 : 8 + header_bytes]).get("__metadata__") or {}


def describe_foreign_file(path: Path) -> str:
    """A helpful description of a file that is not readable as safetensors."""
    try:
        if path.is_dir():
            return "is a folder; name a weights file or a run folder"
        head = path.open("rb").read(512)
    except OSError as error:
        return f"cannot be read ({error.strerror})"
    if not head:
        return "is empty; copy or download it again"
    if head.startswith(b"version https://git-lfs"):
        return "is a Git LFS pointer, not the weights; fetch the real file with `git lfs pull`"
    if path.suffix == ".pt2" or (head.startswith(b"<?xml") and b"<net " in head):
        return "is an exported graph for other programs; expected a run folder or a weights file (.safetensors)"
    if head.lstrip()[:1] == b"<":
        return "is a web page, not weights; the download failed"
    if head.startswith((b"PK\x03\x04", b"\x80\x02", b"\x80\x04")):
        return "is a PyTorch pickle file; expected safetensors"
    kind = file_types.other_kind(path, "a weights file")
    if kind is not None:
        return f"is {kind}; expected a run folder or a weights file (.safetensors)"
    return "is not a complete safetensors file; it may be truncated"


def load_into(module: nn.Module, tensors: Mapping[str, Tensor], where: str) -> None:
    """Load tensors into a module; every key must match, except those of optional layers. An empty tensor accepts any shape.

    Raises:
        CheckpointError: keys are missing or unknown, or shapes differ; the message names the first five of each.
    """
    from vidgen.models.networks.optional import optional_weights

    own, optional = module.state_dict(), optional_weights(module)
    missing = [name for name in own if name not in tensors and name not in optional]
    extra = [name for name in tensors if name not in own]
    shapes = [
        f"{name} is {tuple(tensors[name].shape)}, not {tuple(own[name].shape)}"
        for name in own
        if name in tensors and own[name].numel() and tensors[name].shape != own[name].shape
    ]
    faults = [
        f"{len(found)} {what}: {', '.join(found[:5])}" + ("..." if len(found) > 5 else "")
        for what, found in (("missing", missing), ("unknown", extra), ("of another shape", shapes))
        if found
    ]
    if faults:
        raise CheckpointError(f"{where}: these weights belong to another model; {'; '.join(faults)}")
    module.load_state_dict(dict(tensors))
