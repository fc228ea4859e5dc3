"""Checks of command-line inputs."""

from __future__ import annotations

import difflib
import os
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vidgen.app.jobs.clips import is_still_image
from vidgen.errors import ConfigError, InputError
from vidgen.media import paths
from vidgen.media.frames import list_sources
from vidgen.media.places import LABELS_MARK, free, result_beside
from vidgen.models.weights.checkpoints import shipped
from vidgen.system import config, file_types
from vidgen.system.platforms import quoted
from vidgen.system.tasks import Compute
from vidgen.training.data.wildcards import is_expanded

if TYPE_CHECKING:
    from vidgen.inference.model import Model


def load_model(path: Path, compute: Compute, **options: Any) -> Model:
    """Load a model with the compute options of a command; further `options` are those of `Model.load`."""
    from vidgen.inference.model import Model

    return Model.load(path, device=compute.device, precision=compute.precision or "auto", threads=compute.threads, **options)


def has_label_table(model: Path, compute: Compute) -> bool:
    """Tell whether a model reads label maps."""
    from vidgen.inference.loading import GRAPH_SUFFIX

    if model.suffix.lower() == GRAPH_SUFFIX:
        return load_model(model, compute).table is not None
    from vidgen.models.weights.model_file import read_card

    return read_card(model)[0].table is not None


def model_reads_footage(model: Path, compute: Compute) -> bool:
    """Tell whether a model's main input is footage, whose depth, color and alpha its results keep."""
    from vidgen.inference.loading import GRAPH_SUFFIX
    from vidgen.inference.results import reads_footage

    if model.suffix.lower() == GRAPH_SUFFIX:
        return reads_footage(load_model(model, compute).condition)
    from vidgen.models.conditions.settings import ConditionSettings
    from vidgen.models.weights.model_file import read_card

    return reads_footage(config.from_data(read_card(model)[0].condition, ConditionSettings, paths.display(model)))


def check_order(model: Path, inputs: Sequence[str | Path]) -> None:
    """Check that the model comes before the inputs.

    Raises:
        ConfigError: they are swapped.
        InputError: there is no such model.
    """
    check_model(model)
    other = file_types.swapped(model, inputs)
    if other is not None:
        shown, found = (paths.display(path) for path in (model, other))
        raise ConfigError(
            f"{shown}: is {file_types.kind_of(model)}, and {found} is {file_types.kind_of(other)}; give the model first"
        )


def check_model(model: Path) -> None:
    """Check that a model exists, before heavy imports.

    Raises:
        InputError: there is no such file or included model; the hint has similar names.
    """
    if os.path.lexists(Path(paths.expanded(model))) or str(model) in shipped():
        return
    near = difflib.get_close_matches(str(model), shipped(), n=2)
    if near:
        raise InputError(f"{paths.display(model)}: no such model", hint=f"did you mean {' or '.join(near)}?")
    raise paths.missing(model)


def check_training(path: Path | None) -> None:
    """Check that a clip or configuration for training exists, before heavy imports.

    Raises:
        InputError, ConfigError: it does not; the hint has similar names.
    """
    if path is None or os.path.lexists(paths.expanded(path)) or config.find(path) != path:
        return
    if is_expanded(Path(paths.expanded(path))):  # a pattern, which training expands
        return
    near = difflib.get_close_matches(path.as_posix(), config.shipped(), n=1)
    if near:
        raise ConfigError(f"{paths.display(path)}: no such file or configuration", hint=f"did you mean {near[0]}?")
    if path.suffix.lower() not in (".yaml", ".yml"):
        raise paths.missing(path)
    config.read(path)


def place_of_result(model: Path, clip: str, fitting: str | None) -> str:
    """The default path of a translation, not yet in use: in `results` of the run, or else next to the input.

    Args:
        fitting: the suffix that its footage needs, or / for a folder; None if it is not made of footage.
    """
    if fitting == "/":
        return f"{place_of_result(model, clip, '')}/"
    several = len(list_sources(clip)) > 1
    suffix = "" if several else fitting if fitting is not None else ".png" if is_still_image(clip) else ".mp4"
    beside = result_beside(clip, suffix, "-translated")
    if file_types.kind_of(model) != "a run folder":
        return str(beside)
    name = beside.name.removesuffix(suffix).partition("-translated")[0].removesuffix(LABELS_MARK)
    return str(free(model / "results" / f"{name}{suffix}"))


def named_input(text: str) -> tuple[str | None, Path]:
    """NAME and PATH of `NAME=PATH`; the name is None if it is missing or if a file with the whole name exists."""
    name, sign, path = text.partition("=")
    is_named = sign and name and path and "/" not in name and not os.path.lexists(text)
    return (name, Path(path)) if is_named else (None, Path(text))


def further_inputs(model: Model, entries: Sequence[str], *, instances: str | None = None) -> dict[str, str]:
    """The additional inputs of a model by name.

    Args:
        entries: `NAME=PATH` each; without a name, the next remaining input in the model's order.
        instances: the path of the input called instances.

    Raises:
        ConfigError: an entry is not NAME=PATH, or an input is named twice.
        InputError: there are too many inputs.
    """
    result = {} if instances is None else {"instances": instances}
    unnamed = []
    for entry in entries:
        name, sign, path = entry.partition("=")
        if not (sign and path):
            raise ConfigError(f"`input` {entry}: expected NAME=PATH, such as instances=objects.png")
        if name in result:
            raise ConfigError(f"`input` {entry}: {name} is given twice")
        if name:
            result[name] = path
        else:
            unnamed.append(path)
    left = [item.name for item in model.inputs[1:] if item.name not in result and item.kind != "instances"]
    if len(unnamed) > len(left):
        names = ", ".join(item.name for item in model.inputs) or "nothing"
        raise InputError(f"{unnamed[len(left)]}: not an input of this model, which reads {names}")
    return {**result, **dict(zip(left, unnamed, strict=False))}


def files_by_name(entries: Sequence[str], option: str) -> dict[str, Path]:
    """Files by name from the `NAME=FILE` entries of an option.

    Raises:
        ConfigError: an entry is invalid.
    """
    named = {}
    for entry in entries:
        name, sign, path = entry.partition("=")
        if not (name and sign and path):
            raise ConfigError(f"`{option}` {entry}: expected NAME=FILE, such as vgg19=vgg19.pth")
        named[name] = Path(path)
    return named


def files_of_model(model: Path) -> list[Path]:
    """The files of a model, for claims, which protect them from being overwritten."""
    return [model, *model.rglob("*.safetensors")] if model.is_dir() else [model]


def suggestion(output: Path, suffix: str) -> str | None:
    """A suggestion for an output name with the right suffix."""
    return f"-o {quoted(output.with_suffix(suffix))}" if output.name not in ("", "..") else None
