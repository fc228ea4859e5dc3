"""Checks that a run is resumed with what it was started with."""

import logging
from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from vidgen.errors import CheckpointError
from vidgen.media import paths
from vidgen.media.labels import LabelTable
from vidgen.models.weights.model_file import ModelCard
from vidgen.system.platforms import quoted
from vidgen.training import run
from vidgen.training import settings as run_settings
from vidgen.training.data.clips import Clips
from vidgen.training.loop import stage_of
from vidgen.training.run import Folder
from vidgen.training.settings import RunSettings
from vidgen.types import Stage

log = logging.getLogger(__name__)

_FREE_TRAIN_KEYS = {
    "init",
    "max_steps",
    "max_nonfinite_steps",
    "keep_checkpoints",
    "checkpoint_every_steps",
    "sample_every_steps",
    "sample_frames",
    "tensorboard",
    "process_timeout_minutes",
}
_FREE_DATA_KEYS = {"root", "validation", "cache_mb", "workers"}
"""Settings that may change when a run is resumed, without changing its result."""
_SCHEDULE_KEYS = ("model.schedule", "train.steps_per_epoch ", "train.stretch ", "train.stretch_from", "train.schedule_steps")
"""Settings that may also change, as long as the finished steps fit into the new schedule."""


def check_same_networks(metadata: Mapping[str, str], card: ModelCard, where: Path) -> None:
    """Compare the pretrained networks with those of a checkpoint.

    Raises:
        CheckpointError: the run was trained with another pretrained network.
    """
    before = ModelCard.read(metadata, str(where)).pretrained
    for name, sha256 in card.pretrained.items():
        if before.get(name, sha256) != sha256:
            raise CheckpointError(
                f"{where}: was trained with another {name} (SHA-256 {before[name][:12]}..., this file's is {sha256[:12]}...)"
            )


def check_same_classes(stored: LabelTable | None, found: LabelTable | None, where: Path) -> None:
    """Compare the classes with those of a checkpoint.

    Raises:
        CheckpointError: a class of the label maps has another id, color or position than when the run started.
    """
    tables = stored, found
    before, now = ([str(code) for code in (table.values or table.colors)] if table is not None else [] for table in tables)
    if not before or not now or before == now:
        return
    lost, new = ([code for code in some if code not in others] for some, others in ((before, now), (now, before)))
    changes = [f"gone: {paths.few(lost)}"] * bool(lost) + [f"new: {paths.few(new)}"] * bool(new)
    raise CheckpointError(
        f"{where}: the label maps hold other classes than when the run began ({'; '.join(changes) or 'in another order'})",
        hint="restore the label maps or their table; or start a new run from these weights with `init`",
    )


def check_same_run(folder: Folder, settings: RunSettings, clips: Clips, stages: tuple[Stage, ...], num_steps_done: int) -> None:
    """A run may only be made longer, moved, or logged differently; other changes would make it another run.

    Raises:
        CheckpointError: there are other changes.
    """
    before = run_settings.load_run_config(folder.config, [])
    free = {"train": _FREE_TRAIN_KEYS, "data": _FREE_DATA_KEYS}
    old, new = (config.model_dump(mode="json", exclude=free) for config in (before, settings))
    changed = list(_differences(old, new))
    rescheduled = [change for change in changed if change.startswith(_SCHEDULE_KEYS)]
    if changed and changed == rescheduled:
        if num_steps_done:
            check_schedule(folder, run.stages(before, clips), stages, num_steps_done, "; ".join(changed[:3]))
    elif changed:
        raise CheckpointError(
            f"{folder.path}: has a run with other settings ({'; '.join(changed[:3])})",
            hint="choose another `out` for a new run, or use `overwrite` to replace the old one; "
            f"to continue it as it began: vidgen train -o {quoted(folder.path)} --resume",
        )


def check_schedule(folder: Folder, before: tuple[Stage, ...], stages: tuple[Stage, ...], num_steps_done: int, changed: str) -> None:
    """Accept another schedule if the finished steps fit into it.

    Raises:
        CheckpointError: it is too short, or would have trained another part of the model by now.
    """
    total = sum(stage.num_steps for stage in stages)
    if total < num_steps_done:
        raise CheckpointError(
            f"{folder.path}: {num_steps_done} steps are done, more than the schedule now has ({total}; {changed})"
        )
    old, new = (list(schedule)[stage_of(schedule, num_steps_done - 1)[0]] for schedule in (before, stages))
    kinds = [
        replace(stage, name="", num_steps=0, learning_rate=0.0, final_learning_rate=0.0, part=(0.0, 1.0)) for stage in (old, new)
    ]
    if kinds[0] != kinds[1]:
        raise CheckpointError(
            f"{folder.path}: after {num_steps_done} steps it is in the stage {old.name!r}, but with this schedule it would be in "
            f"{new.name!r}, which trains differently ({changed})",
            hint="make only the last stage longer, or start another run from its weights",
        )
    total_before = sum(stage.num_steps for stage in before)
    log.info("the run now has %d steps instead of %d, since its settings changed (%s)", total, total_before, changed)


def _differences(old: Any, new: Any, prefix: str = "") -> Iterator[str]:
    if isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        old, new = (dict(enumerate(value)) for value in (old, new))
    if isinstance(old, dict) and isinstance(new, dict):
        for key in sorted({*old, *new}, key=str):
            yield from _differences(old.get(key), new.get(key), f"{prefix}.{key}" if prefix else str(key))
    elif old != new:
        yield f"{prefix} was {_brief(old)}, is {_brief(new)}"


def _brief(value: Any) -> str:
    text = str(value)
    return text if len(text) <= 60 else f"{text[:57]}..."
