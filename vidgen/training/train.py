"""The way into a training: survey the data, plan, and run the plan.

paths ─► `vidgen.training.survey` ─► `plan` ─► `preparation` ─► `execution`, or `dry_run`
"""

import os
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import torch

from vidgen.errors import CheckpointError, ConfigError
from vidgen.models.runtime import Precision, Runtime, gpu_memory
from vidgen.models.weights.model_file import read_card
from vidgen.system.config import find, shipped
from vidgen.training import parallel, preflight, recipes, replacing, run
from vidgen.training import settings as run_settings
from vidgen.training.deadline import preparing_within
from vidgen.training.dry_run import requirements
from vidgen.training.execution import Control, execute
from vidgen.training.plan import Configuration, EarlierRun, InitialModel, Plan, Request, plan
from vidgen.training.preparation import prepare, problems
from vidgen.training.recipes import Recipe
from vidgen.training.run import Folder
from vidgen.training.settings import RunSettings
from vidgen.training.survey import PhotosError, Survey, survey
from vidgen.training.survey.doubts import refuse_faults
from vidgen.training.survey.pair_checks import Alignment
from vidgen.training.torchrun import result_in, run_under_torchrun

_RUNS = Path("runs")
_RENDEZVOUS_HINT = "use `rendezvous` HOST:PORT, with one of the machines as HOST"
_FAREWELL_SECONDS, _REJOIN_SECONDS = 60.0, 600.0


def train(
    config: Path | str | Recipe | None = None,
    out: Path | str | None = None,
    *,
    sets: Sequence[str] = (),
    resume: bool = False,
    overwrite: bool = False,
    steps: int | None = None,
    time_limit_seconds: float | None = None,
    stop_after_seconds: float | None = None,
    devices: int = 1,
    hosts: int = 1,
    rendezvous: str | None = None,
    restarts: int = 0,
    requeue: bool = False,
    device: str = "auto",
    precision: Precision | None = None,
    threads: int | None = None,
    dry_run: bool = False,
    init: Path | None = None,
    target: Path | str | None = None,
    texture: bool = False,
    started: float | None = None,
    upscale: int | None = None,
) -> dict[str, Any]:
    """Train the run in folder `out`, or resume it.

    The same call resumes the run from its newest checkpoint, also after a time limit or a signal.

    Args:
        config: a clip or a folder of clips, for which a configuration is chosen, see `vidgen.training.recipes.choose`; or a
            configuration file, or the folder of a run to resume; may be omitted to resume the one in `out`.
        out: run folder; `runs/<name of the configuration>` by default.
        sets: `key=value` changes to the configuration.
        resume: raise an error if there is no run to resume.
        time_limit_seconds: scale the schedule so that a new run is complete after this time. It follows the machine's speed during
            the run, and is saved with it. A resumed run keeps its schedule, and stops after this time. Reading the data counts,
            and a run whose first steps cannot fit is refused.
        stop_after_seconds: stop after this time, even in the middle of the schedule; the same call resumes the run.
        steps: scale the schedule of a new run to this many steps. A resumed run keeps its schedule: it stops after so many steps in
            total, or makes its last stage longer.
        devices: number of processes on each machine.
        hosts, rendezvous: number of machines that train together, each with the same call, and the HOST:PORT where they meet.
        restarts: how often all processes are restarted from the last checkpoint if one fails.
        requeue: raise `Unfinished` if the run stops before its end, because of `stop_after_seconds` or a signal.
        dry_run: report sizes and memory instead of training.
        init: sets `train.init`: weights to start a new run from.
        target, texture, upscale: for paired video; see `vidgen.training.recipes.choose`.
        started: when the time limit began, by `time.monotonic`; by default with this call.

    Returns:
        run folder, steps done and planned, minutes, and how it ended; or the estimate of a dry run. For paired video, "comparison"
        has the PSNR of inputs and results. For clips, "network" has the scores of the network without stored frames.

    Raises:
        ConfigError, InputError, CheckpointError, OutputError, TrainingError, Terminated, Unfinished: see each.
        KeyboardInterrupt: interrupted; everything is saved.
    """
    started = time.monotonic() if started is None else started
    if resume and overwrite:
        raise ConfigError("`resume` continues a run, and `overwrite` discards it", hint="leave out one of them")
    overwrite = overwrite and not parallel.is_restart()  # after a restart, the folder holds the run that this call began
    request = Request(sets, steps, precision, init, texture, time_limit_seconds is not None, gpu_memory(device))
    control = Control(started, time_limit_seconds, stop_after_seconds, resume, overwrite, requeue, init)

    subject, folder = _subject_and_folder(config, out, target, upscale, request)
    if not dry_run:
        folder.check()
        replacing.recover(folder)
    planned = _planned(subject, folder, request, overwrite=overwrite)
    if not dry_run:
        _check_folder(folder, planned, control)

    if hosts > 1 and rendezvous is None:
        raise ConfigError(f"`hosts` {hosts}: training on several machines needs a rendezvous address", hint=_RENDEZVOUS_HINT)
    if devices * hosts > 1 and "RANK" not in os.environ and not dry_run:
        refuse_faults(planned.faults)
        _check_before_processes(planned.settings, device, devices, hosts)
        try:
            run_under_torchrun(devices, hosts, rendezvous, restarts, threads, _patience_seconds(planned.settings, restarts))
        finally:
            replacing.recover(folder)
        return result_in(folder, requeue)

    def replan(alignment: Alignment) -> Plan:
        if not isinstance(subject, Survey) or not subject.is_paired:
            return planned
        return plan(subject.with_change_measured(alignment), request, _initial_model(request.initial_weights))

    runtime = Runtime.choose(device, planned.settings.train.precision, threads)
    with preparing_within(started, time_limit_seconds):
        prepared = prepare(planned, folder, runtime, dry_run=dry_run, replan=replan)
    return requirements(prepared.plan, prepared) if dry_run else execute(prepared.plan, prepared, folder, control)


def _subject_and_folder(
    config: Path | str | Recipe | None, out: Path | str | None, target: Path | str | None, upscale: int | None, request: Request
) -> tuple[Survey | Recipe | Path, Folder]:
    """Tell what `config` stands for: surveyed data, a recipe or a configuration file. Return it with the folder of the run."""
    subject = Path(config) if isinstance(config, str) else config
    if isinstance(subject, Path) and (subject / run.CONFIG).is_file():
        subject, out = subject / run.CONFIG, out or subject
    elif isinstance(subject, Path) and recipes.is_material(subject):
        found = _surveyed(subject, target, upscale)
        return found, Folder(Path(out or _RUNS / recipes.name_of(found)))
    if target is not None or request.texture or upscale is not None:
        option = "texture" if request.texture else "upscale" if target is None else "target"
        raise ConfigError(f"`{option}`: needs a clip or a folder as input, not a configuration or a run")
    if subject is not None:
        return subject, Folder(Path(out or _RUNS / (subject.name if isinstance(subject, Recipe) else subject.stem)))
    if out is None:
        raise ConfigError("train needs a clip, a configuration file, or a run to resume in `out`")
    folder = Folder(Path(out))
    return folder.config, folder


def _surveyed(material: Path, target: Path | str | None, upscale: int | None) -> Survey:
    try:
        return survey(material, target, upscale)
    except PhotosError as error:
        raise PhotosError(str(error), hint="for a photo, no training is needed: vidgen animate PHOTO") from error


def _planned(subject: Survey | Recipe | Path, folder: Folder, request: Request, *, overwrite: bool) -> Plan:
    """Read the configurations and the initial model that a plan depends on, and make it."""
    has_run = folder.config.is_file()
    if subject == folder.config and not has_run:
        raise ConfigError(f"{folder.path}: no run to resume", hint="give a configuration file: vidgen train CONFIG -o ...")
    if isinstance(subject, Path):
        configured = run_settings.without_absent_sketches(run_settings.load_run_config(subject, request.changes))
        included = next((name for name, file in shipped().items() if file == find(subject)), None)
        return plan(Configuration(configured, included), request, earlier=_earlier_run(folder, overwrite))
    return plan(subject, request, _initial_model(request.initial_weights), _earlier_run(folder, overwrite))


def _earlier_run(folder: Folder, overwrite: bool) -> EarlierRun | None:
    if overwrite or not (folder.config.is_file() and folder.has_checkpoint):
        return None
    return EarlierRun(run_settings.load_run_config(folder.config, []), folder.config, folder.read_origin())


def _initial_model(weights: Path | None) -> InitialModel | None:
    """Read the card of initial weights if possible. A run that resumes no longer needs them, and a new one reports them later."""
    try:
        card = None if weights is None else read_card(weights)[0]
    except CheckpointError:
        return None
    return None if card is None else InitialModel(card.model, card.size[0])


def _check_folder(folder: Folder, planned: Plan, control: Control) -> None:
    """Refuse what the folder does not allow, before data are read and steps are timed."""
    if control.resume and not folder.has_checkpoint:
        raise CheckpointError(f"{folder.path}: no checkpoint to resume from")
    if control.overwrite and folder.is_run:
        folder.check_keeps([planned.settings.data.root])


def _patience_seconds(settings: RunSettings, restarts: int) -> float:
    return 60 * settings.train.process_timeout_minutes + (_REJOIN_SECONDS if restarts else _FAREWELL_SECONDS)


def _check_before_processes(settings: RunSettings, device: str, devices: int, hosts: int) -> None:
    """Raise errors that every process would raise here, once.

    Raises:
        VidgenError: see `train`.
    """
    parallel.check_share(settings.train.batch_size, settings.train.micro_batch_size, devices * hosts)
    kind = Runtime.choose(device, settings.train.precision).device.type
    if kind == "cuda" and devices > torch.cuda.device_count():
        raise ConfigError(f"`devices` {devices}: this machine has {torch.cuda.device_count()} GPUs")
    if kind == "mps" and device != "auto":
        raise ConfigError(f"`device` {device}: several processes cannot train together on Apple's GPUs", hint="use `device` cpu")
    preflight.raise_all(problems(settings))
