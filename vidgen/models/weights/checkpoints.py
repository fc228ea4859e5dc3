"""Checkpoints of a run: written atomically, verified on reading; the newest complete one is used.

Layout: `checkpoints/step-0000120/` holds `model.safetensors` (all weights, with the model card in its metadata),
`ema.safetensors` (averaged generator, if enabled), `optimizers.safetensors`, `state.json` with the progress, and
`manifest.json` with the step and the size and SHA-256 of every other file. None of these files can execute code.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from importlib import resources
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Literal

import pydantic
from pydantic import Field, FiniteFloat, NonNegativeInt

from vidgen.errors import CheckpointError, printable
from vidgen.models.weights.files import Stored, Weights, has_tensor, read_json, read_weights
from vidgen.system import durable, file_types

if TYPE_CHECKING:  # finding files does not require torch
    import torch
    from torch import Tensor

FORMAT_VERSION = 2
"""Current format. Format 1, which is still read, had no manifest and stored the SHA-256 of the weights in its state."""
NUM_AVERAGED = "n_averaged"
"""Name of the update count among the averaged weights."""
MODEL, EMA, OPTIMIZERS, STATE = "model.safetensors", "ema.safetensors", "optimizers.safetensors", "state.json"
MANIFEST = "manifest.json"
BEST = "best.safetensors"
"""Path in a run folder of the generator with the best result on the held-out frames."""
PREVIOUS = "previous.safetensors"
"""In stored runs that replaced the one that they started from: the weights of that one."""
REPLACED = "replaced-"
"""With a number, the folder inside a run in which an overwritten one waits until its replacement is complete."""
LOOK = "street.safetensors"
"""The only file in the folder of a street model that was made from footage without training."""
OLD_EMA = "average.safetensors"
"""File name of averaged weights in version 0.1."""
_FILES = (MODEL, EMA, OLD_EMA, OPTIMIZERS, STATE, MANIFEST)
_NAME = re.compile(r"step-([0-9]{7,18})")


@dataclass(frozen=True)
class Progress:
    """The progress of a run.

    Attributes:
        step: number of completed steps.
        stage: index of the next step's stage.
        nonfinite_steps: number of consecutive steps with non-finite losses.
        seconds: training time so far.
    """

    step: int = 0
    stage: int = 0
    nonfinite_steps: int = 0
    seconds: float = 0.0


def optimizer_tensors(optimizers: Mapping[str, torch.optim.Optimizer]) -> dict[str, Tensor]:
    """Moments and step counts of all Adam optimizers, flattened: `<phase>/<parameter index>/<name>`."""
    import torch

    result = {}
    for phase, optimizer in optimizers.items():
        for index, values in optimizer.state_dict()["state"].items():
            for name, value in values.items():
                result[f"{phase}/{index}/{name}"] = value if isinstance(value, torch.Tensor) else torch.tensor(float(value))
    return result


def fill_optimizers(
    optimizers: Mapping[str, torch.optim.Optimizer], tensors: Mapping[str, Tensor], added: Iterable[Tensor] = ()
) -> None:
    """The reverse of `optimizer_tensors`; phases without stored values start from scratch.

    Args:
        added: parameters that the model has gained since the tensors were stored, and which these therefore do not count.
    """
    import torch

    uncounted = set(map(id, added))
    for phase, optimizer in optimizers.items():
        parameters = [parameter for group in optimizer.param_groups for parameter in group["params"]]
        counted = [index for index, parameter in enumerate(parameters) if id(parameter) not in uncounted]
        state: dict[int, dict[str, Tensor]] = {}
        for key, value in tensors.items():
            owner, number, name = key.rsplit("/", 2)
            if owner == phase:
                index = counted[int(number)]
                like = parameters[index]
                # the moments need the memory layout of the weights, which the fused optimizer assumes
                laid_out = torch.empty_like(like).copy_(value) if value.shape == like.shape else value
                state.setdefault(index, {})[name] = laid_out
        optimizer.load_state_dict({"state": state, "param_groups": optimizer.state_dict()["param_groups"]})


class _StoredProgress(Stored):
    """`Progress` in a file; 0.1 wrote `bad_steps`."""

    step: NonNegativeInt
    stage: NonNegativeInt
    nonfinite_steps: NonNegativeInt = Field(default=0, validation_alias=pydantic.AliasChoices("nonfinite_steps", "bad_steps"))
    seconds: Annotated[FiniteFloat, Field(ge=0)]


class _State(Stored):
    """`state.json`; format 1 also holds the SHA-256 of the weights."""

    format_version: int
    progress: _StoredProgress
    sha256: dict[str, str] = Field(default_factory=dict)


class _Manifest(Stored):
    """`manifest.json`: size in bytes and SHA-256 of every other file, by its name."""

    step: NonNegativeInt
    files: dict[str, tuple[NonNegativeInt, str]]


def write_checkpoint(folder: Path, progress: Progress, files: Mapping[str, bytes], keep: int) -> Path:
    """Write a complete checkpoint and delete all but the newest `keep`.

    Raises:
        OutputError: the disk is full or read-only; earlier checkpoints are kept.
    """
    contents = {**files, STATE: _json({"format_version": FORMAT_VERSION, "progress": vars(progress)})}
    hashes = {name: (file.num_bytes, file.sha256) for name, file in durable.fingerprints(contents).items()}
    path = folder / f"step-{progress.step:07d}"
    durable.write_folder(path, {**contents, MANIFEST: _json({"step": progress.step, "files": hashes})})
    for old in by_step(folder)[keep:]:
        _remove(old)
    return path


def _json(value: Any) -> bytes:
    return (json.dumps(value, indent=2) + "\n").encode()


def by_step(folder: Path) -> list[Path]:
    """Checkpoint folders by the step in their name, latest first."""
    found = [
        path for path in folder.glob("step-*") if _NAME.fullmatch(path.name) and any((path / name).exists() for name in _FILES)
    ]
    return sorted(found, key=lambda path: int(path.name[5:]), reverse=True)


def replaced_runs(run: Path) -> list[Path]:
    """The overwritten runs that wait in the folder of a run, latest first."""
    found = [path for path in run.glob(f"{REPLACED}*") if re.fullmatch(f"{REPLACED}[0-9]{{1,9}}", path.name)]
    own = [
        path for path in found if not path.is_symlink() and any((path / part).exists() for part in ("config.yaml", "checkpoints"))
    ]
    return sorted(own, key=lambda path: int(path.name.removeprefix(REPLACED)), reverse=True)


def remove_all(folder: Path) -> None:
    """Delete the checkpoints in `folder`, and the folder itself if it is then empty."""
    for path in by_step(folder):
        _remove(path)
    durable.remove_if_empty(folder)


def _remove(path: Path) -> None:
    """Delete a checkpoint, but no other files in its folder."""
    for name in _FILES:
        durable.operations.remove(path / name)
    durable.remove_if_empty(path)


@dataclass(frozen=True)
class Checkpoint:
    """A verified checkpoint on disk."""

    path: Path
    progress: Progress
    files: tuple[str, ...]
    note: str | None = None
    """Notes for the user."""

    def read(self, name: str) -> Weights | None:
        return read_weights(self.path / name) if name in self.files else None

    @property
    def ema(self) -> str | None:
        """File name of the averaged weights, if any."""
        return next((name for name in (EMA, OLD_EMA) if name in self.files), None)


def newest(folder: Path, warn: Callable[[str], object] | None = None) -> Checkpoint | None:
    """The newest complete and undamaged checkpoint in `folder`, or None if there are no checkpoints.

    Args:
        warn: called with one line for each skipped damaged checkpoint, and for one that cannot be fully verified.

    Raises:
        CheckpointError: no checkpoint is usable.
    """
    faults = []
    for path in by_step(folder):
        try:
            found = verified(path)
        except CheckpointError as error:
            faults.append(str(error))
            if warn is not None:
                warn(f"{error}; trying the previous one")
        else:
            if found.note is not None and warn is not None:
                warn(found.note)
            return found
    if faults:
        raise CheckpointError(f"{printable(folder)}: no usable checkpoint ({faults[0]})")
    return None


def verified(path: Path) -> Checkpoint:
    """The checkpoint in a folder, after verifying every file.

    Raises:
        CheckpointError: a file is missing or damaged, or it was written by a later version.
    """
    where = printable(path)
    hashes: Mapping[str, durable.Fingerprint] | None = None
    step = None
    if (path / MANIFEST).exists():
        manifest = read_json(path / MANIFEST, _Manifest)
        hashes, step = {name: durable.Fingerprint(*stored) for name, stored in manifest.files.items()}, manifest.step
        _compare(path, hashes)
    state = read_json(path / STATE, _State)
    if not 1 <= state.format_version <= FORMAT_VERSION:
        raise CheckpointError(
            f"{where}: written in format {state.format_version}; this version of vidgen reads formats up to {FORMAT_VERSION}"
        )
    note = None
    if hashes is None:
        if state.format_version > 1:
            raise CheckpointError(f"{where}: {MANIFEST} is missing")
        hashes = {name: durable.Fingerprint(None, digest) for name, digest in state.sha256.items()}
        _compare(path, hashes)
        note = f"{where}: written by an earlier version; its weights are intact, its {STATE} cannot be verified"
    if MODEL not in hashes or (step is not None and STATE not in hashes):
        raise CheckpointError(f"{where}: the checkpoint's list of files lacks {MODEL if MODEL not in hashes else STATE}")
    name = _NAME.fullmatch(path.name)
    steps = {state.progress.step, *([] if step is None else [step]), *([int(name[1])] if name else [])}
    if len(steps) > 1:
        raise CheckpointError(f"{where}: damaged; its name and files state different steps: {', '.join(map(str, sorted(steps)))}")
    files = tuple(name for name in hashes if name != STATE)
    return Checkpoint(path, Progress(**state.progress.model_dump()), files, note)


def _compare(path: Path, hashes: Mapping[str, durable.Fingerprint]) -> None:
    """Compare the files of a checkpoint with their hashes.

    Raises:
        CheckpointError: a file of a checkpoint is missing or has changed.
    """
    for name, expected in hashes.items():
        file = path / name
        if Path(name).name != name or not file.is_file():
            raise CheckpointError(f"{printable(file)}: missing")
        try:
            found = durable.fingerprint(file, expected)
        except OSError as error:
            raise CheckpointError(f"{printable(file)}: cannot be read ({error.strerror})") from error
        if expected.num_bytes is not None and found.num_bytes != expected.num_bytes:
            raise CheckpointError(f"{printable(file)}: damaged (has {found.num_bytes} of {expected.num_bytes} bytes)")
        if found.sha256 != expected.sha256:
            raise CheckpointError(f"{printable(file)}: damaged (its SHA-256 does not match)")


def shipped() -> dict[str, Path]:
    """Weights files of the included models by name."""
    folder = Path(str(resources.files("vidgen.models.weights") / "shipped"))
    return {path.stem: path for path in sorted(folder.glob("*.safetensors"))}


def find_weights(model: Path, prefer: Literal["auto", "ema", "last", "best"] = "auto") -> tuple[Weights, Path]:
    """Weights by the path of a weights file, a checkpoint folder or a run folder (its newest checkpoint), or the name of an
    included model.

    Args:
        prefer: the averaged generator if available ("auto") or required ("ema"), the last weights, or, for runs, those with the
            best result on the held-out frames.

    Raises:
        CheckpointError: there are none.
    """
    file, averaged = find_files(model, prefer)
    last = read_weights(file)
    if averaged is None:
        return last, file
    generator = {f"generator.{name}": value for name, value in read_weights(averaged).tensors.items() if name != NUM_AVERAGED}
    return Weights({**last.tensors, **generator}, last.metadata), averaged


def find_files(model: Path, prefer: Literal["auto", "ema", "last", "best"] = "auto") -> tuple[Path, Path | None]:
    """The files for `find_weights`: the last weights and, if preferred, the averaged ones.

    Raises:
        CheckpointError: there are none.
    """
    if model.is_file():
        if not has_tensor(model, NUM_AVERAGED):
            return model, None
        if model.name == EMA and model.with_name(MANIFEST).is_file():
            return find_files(model.parent, "ema")
        raise CheckpointError(
            f"{printable(model)}: holds only the averaged generator of a checkpoint, not a whole model",
            hint="give the run folder, or make one file of it: vidgen models slim RUN -o slim.safetensors",
        )
    # A folder of photos may well be called flowers; only a run or a checkpoint hides an included model.
    if str(model) in shipped() and not any((model / part).exists() for part in ("config.yaml", "checkpoints", STATE, MANIFEST)):
        return shipped()[str(model)], None
    if not model.exists():
        raise CheckpointError(f"{model}: no such weights file or run folder")
    if (model / LOOK).is_file() and not (model / "checkpoints").exists():
        return model / LOOK, None
    if prefer == "best":
        if not (model / BEST).is_file():
            raise CheckpointError(f"{model}: has no best weights; runs store them if data.held_out is set")
        return model / BEST, None
    if (model / STATE).is_file() or (model / MANIFEST).is_file():
        found: Checkpoint | None = verified(model)
    else:
        found = next(filter(None, (newest(run / "checkpoints") for run in (model, *replaced_runs(model)))), None)
    if found is None and (model / PREVIOUS).is_file():
        return model / PREVIOUS, None
    if found is None:
        kind = file_types.other_kind(model, "a run folder", "a checkpoint folder", "an empty folder")
        if kind is not None:
            raise CheckpointError(f"{model}: is {kind}; expected a run folder or a weights file (.safetensors)")
        raise CheckpointError(f"{model}: contains no checkpoints; train a model first")
    if prefer == "last" or (prefer == "auto" and found.ema is None):
        return found.path / MODEL, None
    if found.ema is None:
        raise CheckpointError(f"{found.path}: has no averaged weights (train.ema_decay was not set); use the last ones")
    return found.path / MODEL, found.path / found.ema
