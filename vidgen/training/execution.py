"""Runs a prepared training in its folder: starts or resumes it, keeps it within its time, and reports how it ended."""

import logging
import math
import os
import time
from collections.abc import Iterator
from contextlib import nullcontext
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from vidgen.errors import CheckpointError, ConfigError
from vidgen.media import paths
from vidgen.models.networks.references import KeptFootage
from vidgen.models.weights import checkpoints
from vidgen.models.weights.checkpoints import Checkpoint
from vidgen.models.weights.model_file import ModelCard, start_from
from vidgen.system.platforms import quoted
from vidgen.system.progress import duration
from vidgen.training import parallel, replacing, run
from vidgen.training import settings as run_settings
from vidgen.training.comparison import compare
from vidgen.training.data.clips import Clips
from vidgen.training.data.excerpts import footage_of
from vidgen.training.data.paired_clips import PairedClips
from vidgen.training.data.sequences import find_sequences
from vidgen.training.driver import Driver
from vidgen.training.held_out import HeldOut, network_scores
from vidgen.training.loop import Groups, Trainer, stage_of
from vidgen.training.plan import Plan
from vidgen.training.preparation import Prepared, checks_pairs
from vidgen.training.resuming import check_same_classes, check_same_networks, check_same_run
from vidgen.training.run import Folder
from vidgen.training.settings import RunSettings
from vidgen.training.timing import Forecast, Pace, TimeLimit, differ_in_cost
from vidgen.types import Batch

log = logging.getLogger(__name__)

_FEW_STEPS = 20
"""A training with no more steps is finished before its duration could be measured."""
_MANY_STEPS = 300
"""From this length on, later stages are timed in advance, so that the time left is true from the start."""
_FIRST_LIKENESS = 0.15
"""Share of the steps after which results become recognizable."""


@dataclass(frozen=True)
class Control:
    """The options of `train` that say how a run is started and stopped, but do not shape it.

    Attributes:
        started: when the time limit began, by `time.monotonic`.
    """

    started: float
    time_limit_seconds: float | None
    stop_after_seconds: float | None
    resume: bool
    overwrite: bool
    requeue: bool
    init: Path | None

    def seconds_until_stop(self, limit: TimeLimit | None) -> float | None:
        """Return when to stop from now on. A new run has a `limit`, which its schedule keeps; a resumed one is cut off."""
        if self.time_limit_seconds is None:
            return self.stop_after_seconds
        left = self.started + self.time_limit_seconds - time.monotonic() if limit is None else limit.deadline.seconds_left
        return left if self.stop_after_seconds is None else min(left, self.stop_after_seconds)


def execute(planned: Plan, prepared: Prepared, folder: Folder, control: Control) -> dict[str, Any]:
    """Train, and return what `train` does."""
    has_limit = planned.is_new and control.time_limit_seconds is not None
    limit = TimeLimit(control.started, control.time_limit_seconds or 0) if has_limit else None
    with parallel.together(prepared.runtime.device, prepared.settings.train.process_timeout_minutes):
        prepared, pace = _timed(planned, prepared, control, limit) if planned.is_new else (prepared, Pace())
        settings, clips = prepared.settings, prepared.clips
        trainer = Trainer(prepared.translator, prepared.stages, prepared.loop_settings, prepared.networks, prepared.runtime)
        card = run.model_card(settings, prepared.table, clips.size, prepared.loaded.sha256)
        if isinstance(clips, PairedClips):
            card = replace(card, working_space=clips.working_space)
        driver = Driver(folder, settings, trainer, card, pace, limit, clips, planned.settings.train.schedule_steps)
        with replacing.guarding(folder) if parallel.rank() == 0 else nullcontext():
            found = None if control.overwrite else folder.newest_checkpoint(log.warning if parallel.rank() == 0 else None)
            if found is None:
                _start(driver, clips, planned, control)
            else:
                _resume(driver, clips, found, control.init)
            parallel.wait_for_all()
            _train(driver, prepared, control)
            return _result(driver, clips)


def _timed(planned: Plan, prepared: Prepared, control: Control, limit: TimeLimit | None) -> tuple[Prepared, Pace]:
    """Measure the steps of a new run if its limit or a forecast needs that, and fit its schedule into the limit."""
    settings, clips = prepared.settings, prepared.clips
    tells_time = bool(planned.reasons) and (settings.train.max_steps or math.inf) > _FEW_STEPS
    pace = prepared.measure(limit) if limit is not None or tells_time or _needs_forecast(prepared, control) else Pace()
    if limit is not None:
        whole = run.stages(settings.with_train(max_steps=None), clips)
        settings = run.ending_in_time(_scaled(settings, limit.stretch(pace, whole), len(whole)), clips)
        prepared = replace(prepared, settings=settings, stages=run.stages(settings, clips))
    if tells_time and parallel.rank() == 0:
        _explain_time(Forecast.of(pace, prepared.stages))
    return prepared, pace


def _scaled(settings: RunSettings, factor: float, num_stages: int) -> RunSettings:
    """Scale the schedule. One that was fitted to a number of steps may only become shorter."""
    wanted = settings.train.schedule_steps
    if wanted is None or wanted < num_stages:
        return settings.with_train(stretch=settings.train.stretch * factor)
    return settings.with_train(schedule_steps=max(num_stages, round(min(1.0, factor) * wanted)))


def _needs_forecast(prepared: Prepared, control: Control) -> bool:
    """Whether the time left would be wrong for long unless the later stages are timed in advance."""
    num_steps = prepared.settings.train.max_steps or sum(stage.num_steps for stage in prepared.stages)
    is_long = num_steps >= _MANY_STEPS and control.stop_after_seconds is None and "RANK" not in os.environ
    return is_long and prepared.runtime.device.type == "cpu" and differ_in_cost(prepared.stages)


def _explain_time(forecast: Forecast) -> None:
    """Log when there will be something to see, and when training will be complete."""
    first = duration(forecast.seconds_until(round(_FIRST_LIKENESS * forecast.num_steps)))
    log.info("first recognizable results after about %s; the whole training takes about %s here", first, duration(forecast.seconds))


def _start(driver: Driver, clips: Clips, planned: Plan, control: Control) -> None:
    """Give a new run its first weights, and write its settings. A run that the folder held waits until this one is complete."""
    folder, settings, trainer = driver.folder, driver.settings, driver.trainer
    if control.resume:
        raise CheckpointError(f"{folder.path}: no checkpoint to resume from")
    if folder.is_run and not control.overwrite:  # stopped before its first checkpoint: start the same run again
        check_same_run(folder, settings, clips, trainer.stages, 0)
    if settings.train.init is not None:
        _start_from(Path(settings.train.init), driver)
    trainer.calibrate(_calibration(trainer, clips))
    _keep_footage(driver, clips)
    parallel.wait_for_all()  # other processes may still be reading files of a stopped run
    if parallel.rank() == 0:
        replacing.set_aside(folder)
        folder.write_config(settings)
        folder.write_plan(planned)


def _start_from(model: Path, driver: Driver) -> None:
    """Load initial weights."""
    weights, path = checkpoints.find_weights(model)
    anew = start_from(driver.trainer.translator, driver.card, weights, path)
    if parallel.rank() == 0:
        log.info("starting from %s%s", path, f"; these parts start from scratch: {paths.few(anew, 8)}" if anew else "")


def _keep_footage(driver: Driver, clips: Clips) -> None:
    """Fill the parts of a model that hold real frames."""
    card = driver.card
    for part in driver.trainer.translator.children():
        if isinstance(part, KeptFootage) and clips.library is not None:
            part.fill(clips.library.content)
        elif isinstance(part, KeptFootage) and part.num_frames and card.table is not None:
            uncropped = find_sequences(driver.settings.data.model_copy(update={"fit": "stretch"}))
            part.fill(footage_of(uncropped, card.table, card.size, part.num_frames))


def _resume(driver: Driver, clips: Clips, found: Checkpoint, init: Path | None) -> None:
    """Restore a checkpoint, if it belongs to this very run."""
    folder, settings, trainer, card = driver.folder, driver.settings, driver.trainer, driver.card
    if init is not None and str(init) != run_settings.load_run_config(folder.config, []).train.init:
        raise ConfigError(f"`init`: {folder.path} holds a run already", hint="choose another `out`, or use `overwrite`")
    model = found.read(checkpoints.MODEL)
    metadata = model.metadata if model else {}
    check_same_classes(ModelCard.read(metadata, str(found.path)).table, card.table, found.path)
    check_same_run(folder, settings, clips, trainer.stages, found.progress.step)
    check_same_networks(metadata, card, found.path)
    trainer.restore(found)
    if parallel.rank() == 0:
        folder.keep_metrics_until(found.progress.step, log.warning)
        folder.write_config(settings)
        if found.progress.step < trainer.total_steps:
            log.info("resuming from step %d of %d", found.progress.step, trainer.total_steps)
        else:
            ended = run.ending(trainer.stages, found.progress.step, settings.train.max_steps)
            log.info("the run is %s: %d of %d steps", ended.partition(":")[0], found.progress.step, trainer.total_steps)


def _calibration(trainer: Trainer, clips: Clips) -> Iterator[Batch]:
    """Real frames from across the data, one at a time."""
    places = [(index, frame) for index, sequence in enumerate(clips.sequences) for frame in range(sequence.num_frames)]
    step = max(1, len(places) // trainer.translator.num_calibration_frames)
    for index, frame in places[::step]:
        yield clips.excerpt(index, frame, 1, 0).map(trainer.runtime.place)


def _train(driver: Driver, prepared: Prepared, control: Control) -> None:
    """Take steps until the schedule ends or the run is stopped."""
    settings, trainer, clips = driver.settings, driver.trainer, prepared.clips
    stop_after_seconds = control.seconds_until_stop(driver.limit)

    def groups_of(step: int) -> Groups:
        number, step_in_stage = stage_of(trainer.stages, step)
        stage = trainer.stages[number]
        return prepared.groups(stage, step, stage.progress(step_in_stage))

    held_out = None
    if settings.data.held_out is not None:
        held_out = HeldOut(settings.data, clips, networks=trainer.networks, inputs=driver.card.inputs)
    driver.train(groups_of, stop_after_seconds=stop_after_seconds, samples=prepared.samples, held_out=held_out)
    if control.requeue and not parallel.is_started_by_torchrun():
        run.check_is_complete(trainer.progress.step, trainer.total_steps)
    driver.raise_if_signaled(f"resume with: vidgen train -o {quoted(driver.folder.path)} --resume")


def _result(driver: Driver, clips: Clips) -> dict[str, Any]:
    trainer = driver.trainer
    result = {
        "run": str(driver.folder.path),
        "steps": trainer.progress.step,
        "of_steps": trainer.total_steps,
        "minutes": round(trainer.progress.seconds / 60, 2),
        "ended": _ending(driver),
    }
    if parallel.rank() != 0:
        return result
    if checks_pairs(driver.settings):
        result["comparison"] = _compared(driver, clips)
    if driver.settings.data.num_held_out and trainer.progress.step >= trainer.total_steps:
        result["network"] = network_scores(driver.settings.data, clips, trainer, driver.card.inputs)
    for reminder in driver.folder.read_reminders():
        log.warning("%s", reminder)
    return result


def _compared(driver: Driver, clips: Clips) -> dict[str, Any]:
    """Judge a model of paired video on its held-out pairs, or else on those of its training."""
    assert isinstance(clips, PairedClips)
    return compare(driver.trainer, clips.held_out or clips.sequences, driver.folder.comparison, are_held_out=bool(clips.held_out))


def _ending(driver: Driver) -> str:
    settings, trainer = driver.settings.train, driver.trainer
    ended = run.ending(trainer.stages, trainer.progress.step, settings.max_steps)
    was_shortened = driver.limit is not None and (settings.stretch < 1 or trainer.total_steps < (driver.longest_steps or 0))
    if ended == "complete" and was_shortened and trainer.total_steps < _FEW_STEPS:
        return "too short to learn anything; start again with more time"
    return ended
