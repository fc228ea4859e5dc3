"""The one way out for files that are meant for other people: they hold no real frames unless asked to, and no paths.

A model holds footage in two ways. Stored frames that only improve its results are left out. Footage that it cannot work without,
such as the one image that it has learned, makes it refuse. A run folder is working state, and keeps everything.
"""

from __future__ import annotations

import json
import logging
import re
from collections.abc import Iterable, Mapping
from pathlib import Path, PureWindowsPath
from typing import TYPE_CHECKING, Any

from vidgen.errors import ConfigError, printable
from vidgen.models.networks.references import Filled, KeptFootage, KeptLibrary
from vidgen.models.translators.base import Translator
from vidgen.models.weights.files import Weights, pack
from vidgen.models.weights.images import packed
from vidgen.models.weights.model_file import ModelCard, fill, for_use
from vidgen.system import durable

if TYPE_CHECKING:
    from torch import nn

log = logging.getLogger(__name__)

_PLAIN_NAME = re.compile(r"[\w-]+")


def write_shared(path: Path, weights: Weights, network: nn.Module | None = None, *, with_frames: bool = False) -> None:
    """Write a weights file that may be passed on.

    Args:
        network: the module that holds these tensors, and tells which of them are frames; None for plain statistics.
        with_frames: keep the real frames.

    Raises:
        ConfigError: the network cannot work without its frames, and they were not asked for.
        OutputError: the file cannot be written.
    """
    tensors = dict(weights.tensors)
    if isinstance(network, Translator) and not with_frames:
        _refuse_needed_footage(network.needed_footage or _photos_of_library(network), path)
    for prefix, part in [] if network is None else network.named_modules():
        if not isinstance(part, Filled) or isinstance(part, KeptLibrary):
            continue
        stored = {name: tensors.pop(name) for name in part.state_dict(prefix=f"{prefix}.")}
        tensors |= packed(stored) if with_frames else {name: value.new_empty(0) for name, value in stored.items()}
    if network is not None and not with_frames:
        _mention_left_out((part for part in network.modules() if not isinstance(part, KeptLibrary)), path)
    durable.write_bytes(path, pack(tensors, _metadata_without_paths(weights.metadata)))


def write_slim(path: Path, card: ModelCard, weights: Weights, where: Path, *, with_frames: bool = False) -> None:
    """Write what a model from `where` needs at inference; see `for_use` and `write_shared`."""
    slim = for_use(card, weights, where)
    translator = ModelCard.read(slim.metadata, str(where)).build_for(slim, where)
    fill(translator, slim, where)
    write_shared(path, slim, translator, with_frames=with_frames)


def prepare_for_export(translator: Translator[Any], path: Path, *, with_frames: bool) -> None:
    """Empty the frames that a graph must not carry. No graph reads `KeptFootage`, but some formats would store it.

    Raises:
        ConfigError: see `write_shared`.
    """
    parts = [part for part in translator.modules() if isinstance(part, KeptFootage if with_frames else Filled)]
    if not with_frames:
        _refuse_needed_footage(translator.needed_footage, path)
        _mention_left_out((part for part in parts if not isinstance(part, KeptFootage)), path)
    for part in parts:
        part.load_state_dict({name: value.new_empty(0) for name, value in part.state_dict().items()})


def condition_without_paths(condition: Mapping[str, Any]) -> dict[str, Any]:
    """Replace the places of the training data in `data.condition`. A model only needs to know which inputs there are."""
    result = dict(condition)
    if result.get("labels"):
        table = result["labels"].get("table")
        result["labels"] = {**result["labels"], "folder": "labels", "table": table and _plain(table, "labels.table.json")}
    if result.get("instances") is not None:
        result["instances"] = "instances"
    if result.get("sketch") and result["sketch"].get("folder"):
        result["sketch"] = {**result["sketch"], "folder": "sketches"}
    if result.get("canvas") and result["canvas"].get("library"):
        result["canvas"] = {**result["canvas"], "library": _plain(result["canvas"]["library"], "library")}
    if result.get("pictures"):  # their names are those of the model's inputs
        result["pictures"] = [_plain(name, f"input_{number}") for number, name in enumerate(result["pictures"], 1)]
    return result


def _plain(name: str, otherwise: str) -> str:
    return name if _PLAIN_NAME.fullmatch(name) else otherwise


def _metadata_without_paths(metadata: Mapping[str, str]) -> dict[str, str]:
    result = dict(metadata)
    if "condition" in result:
        result["condition"] = json.dumps(condition_without_paths(json.loads(result["condition"])))
    for key in result.keys() & {"imported", "origin"}:
        result[key] = json.dumps(_last_names(json.loads(result[key])))
    return result


def _last_names(value: Any) -> Any:
    """Cut every text in a JSON value down to what follows its last slash, of either kind."""
    if isinstance(value, dict):
        return {key: _last_names(each) for key, each in value.items()}
    if isinstance(value, list):
        return [_last_names(each) for each in value]
    return PureWindowsPath(value).name if isinstance(value, str) else value


def _photos_of_library(translator: Translator[Any]) -> str | None:
    is_filmed = any(isinstance(part, KeptLibrary) and part.is_filmed for part in translator.modules())
    return "the photos that it draws streets from" if is_filmed else None


def _refuse_needed_footage(needed: str | None, path: Path) -> None:
    if needed is not None:
        raise ConfigError(
            f"{printable(path)}: this model cannot work without {needed}, and anyone who has the file could see that footage",
            hint="add `with_frames` if you may pass the footage on; the run folder works without that",
        )


def _mention_left_out(parts: Iterable[nn.Module], path: Path) -> None:
    if any(isinstance(part, Filled) and any(buffer.numel() for buffer in part.buffers()) for part in parts):
        log.info(
            "%s: the real frames of the training are left out, so its results have less of their texture; `with_frames` keeps them",
            printable(path),
        )
