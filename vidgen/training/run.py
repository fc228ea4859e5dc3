"""A run: its configuration and its folder.

A run folder has `config.yaml` (resolved), `metrics.jsonl` (one line per step), `samples/`, `checkpoints/`,
`run.lock` and, if frames are held out, `best.safetensors`. A run on paired video ends with `comparison.png`.
`plan.json` says where the configuration came from, or why it was chosen for some clips.
"""

import itertools
import json
import math
import os
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

from vidgen.errors import ConfigError, InputError, OutputError, Unfinished, printable
from vidgen.media import paths
from vidgen.media.label_names import lineage
from vidgen.media.labels import LabelTable
from vidgen.models import translators
from vidgen.models.translators.base import Networks, Translator
from vidgen.models.translators.settings import DataFacts
from vidgen.models.weights import checkpoints
from vidgen.models.weights.checkpoints import Checkpoint
from vidgen.models.weights.model_file import ModelCard
from vidgen.system import config, durable
from vidgen.system.durable.inputs import InputFiles
from vidgen.training.data.clips import Clips
from vidgen.training.history import read_history
from vidgen.training.loop import rescaled, stage_of
from vidgen.training.plan import Origin, Plan
from vidgen.training.settings import OWN_FOLDER, SHOTS, RunSettings, load_run_config
from vidgen.types import Stage


def follow_data(settings: RunSettings, table: LabelTable | None, size: tuple[int, int]) -> RunSettings:
    """The settings, with what the model takes from the data filled in, so that no number has to be written twice.

    Args:
        size: (height, width) of the data, for models that are built for one size.

    Raises:
        ConfigError: the model's number differs from that of the data, or it reads a condition that they do not have.
    """
    if settings.data.unpaired and settings.model.needs_pairs:
        raise ConfigError(
            f"data.unpaired: {settings.model.kind} needs pairs; for unpaired data, use the configuration cut/unpaired"
        )
    condition = settings.data.condition
    if condition.canvas is not None and settings.model.kind not in ("sims", "vid2vid"):
        raise ConfigError(
            f"data.condition.canvas: {settings.model.kind} does not read a canvas (a rendered street); "
            "the configuration vid2vid/street_enhancer does"
        )
    if condition.camera_flow and settings.model.kind != "vid2vid":
        raise ConfigError(f"data.condition.camera_flow: {settings.model.kind} does not warp earlier frames; vid2vid does")
    has_library = condition.canvas is not None and condition.canvas.library is not None
    if has_library and (settings.model.kind != "vid2vid" or settings.data.enlarge > 1 or settings.data.max_frame_step > 1):
        raise ConfigError(
            "data.condition.canvas.library: needs a vid2vid model, with data.enlarge and data.max_frame_step set to 1"
        )
    facts = DataFacts(
        num_labels=table.num_classes if table else 0,
        condition_channels=condition.num_image_channels,
        has_instances=condition.instances is not None,
        size=size,
        has_style=condition.style is not None,
        num_classes=len(condition.classes.names) if condition.classes is not None else 0,
        has_canvas=condition.canvas is not None,
        has_camera_flow=condition.camera_flow,
        has_library=has_library,
        label_lineages=tuple(map(lineage, table.names)) if table else (),
        upscale=settings.data.upscale,
    )
    model = settings.model.following(facts)
    if model.result_scale() != facts.upscale:
        raise ConfigError(
            f"data.upscale: the sizes of targets and inputs have a ratio of {facts.upscale}, "
            f"but this model draws at a ratio of {model.result_scale()}"
        )
    if facts.upscale > 1 and settings.data.paired_video is None:
        raise ConfigError("data.upscale: needs data.paired_video, as in the configuration vid2vid/paired_upscale")
    return settings.model_copy(update={"model": model})


def model_card(
    settings: RunSettings, table: LabelTable | None, size: tuple[int, int], pretrained: Mapping[str, str] | None = None
) -> ModelCard:
    """The description in the run's model files.

    Args:
        size: (height, width) the model is trained at.
        pretrained: SHA-256 of the pretrained networks.
    """
    condition = settings.data.condition.model_dump(mode="json")
    return ModelCard(settings.model, condition, table, size, pretrained or {})


def build(settings: RunSettings, networks: Networks | None = None) -> Translator[Any]:
    """An untrained translator."""
    translator: Translator[Any] = translators.find(settings.model.kind).build(settings.model, networks)
    return translator


def stages(settings: RunSettings, clips: Clips | None = None) -> tuple[Stage, ...]:
    """The run's schedule in steps; without `clips`, for one sequence."""
    num_sequences = 1 if clips is None else len(clips.sequences)
    per_epoch = settings.train.steps_per_epoch or -(-num_sequences // settings.train.batch_size)
    schedule = translators.find(settings.model.kind).stages(settings.model, per_epoch)
    stretched = [replace(stage, num_steps=max(1, round(stage.num_steps * settings.train.stretch))) for stage in schedule]
    if (settings.train.schedule_steps or 0) >= len(stretched):
        stretched = _fitted(stretched, settings.train.schedule_steps or 0)
    for step, factor in settings.train.stretch_from:
        stretched = list(rescaled(stretched, step, factor))
    more = (settings.train.max_steps or 0) - sum(stage.num_steps for stage in stretched)
    if more > 0:
        stretched[-1] = replace(stretched[-1], num_steps=stretched[-1].num_steps + more)
    return tuple(stretched)


def _fitted(schedule: Sequence[Stage], num_steps: int) -> list[Stage]:
    """Scale a schedule to exactly so many steps. Each stage keeps one, and the others are shared in proportion."""
    ends = list(itertools.accumulate((stage.num_steps for stage in schedule), initial=0))
    shared = [round((num_steps - len(schedule)) * end / ends[-1]) for end in ends]
    return [
        replace(stage, num_steps=1 + stop - start)
        for stage, (start, stop) in zip(schedule, itertools.pairwise(shared), strict=True)
    ]


def ending_in_time(settings: RunSettings, clips: Clips | None) -> RunSettings:
    """The settings without `train.max_steps` if the schedule is shorter, since it would make it longer again."""
    planned = settings.with_train(max_steps=None)
    num_steps = sum(stage.num_steps for stage in stages(planned, clips))
    return settings if (settings.train.max_steps or math.inf) < num_steps else planned


# -- the end ---------------------------------------------------------------------------------------------------------------

ENDED_EARLY = "before its end, as requested; run the same command to resume"


def ending(schedule: Sequence[Stage], step: int, max_steps: int | None) -> str:
    """Say how far a run has got after some steps. It is complete only at the end of its last stage."""
    num_steps = sum(stage.num_steps for stage in schedule)
    if step >= num_steps:
        return "complete"
    if step < (max_steps or num_steps):
        return ENDED_EARLY
    num_begun = 1 + stage_of(schedule, step - 1)[0]
    missed = f"{len(schedule) - num_begun} of its {len(schedule)} stages did not run"
    lacking = missed if num_begun < len(schedule) else "its last stage is unfinished"
    return f"not complete: the schedule has {num_steps} steps, and {lacking}"


def check_is_complete(step: int, total: int) -> None:
    """Tell a job scheduler that a run has to go on.

    Raises:
        Unfinished: it has steps left.
    """
    if step < total:
        raise Unfinished(f"saved after step {step} of {total}; run the same command to resume")


# -- the folder ----------------------------------------------------------------------------------------------------------

_SAMPLE = re.compile(r"step-[0-9]{7,18}\.(png|mp4)")
_EVENTS = re.compile(r"events\.out\.tfevents\..*")
_PLAN_FORMAT, _MAX_PLAN_BYTES = "plan 1", 1 << 20
LOCK, CONFIG = "run.lock", "config.yaml"


class Folder:
    """The files of a run. A folder that has other files, and no run, is never written to."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.checkpoints = path / "checkpoints"
        self.samples = path / "samples"
        self.tensorboard = path / "tensorboard"
        self.config = path / CONFIG
        self.plan = path / "plan.json"
        self.metrics = path / "metrics.jsonl"
        self.best = path / checkpoints.BEST
        self.comparison = path / "comparison.png"
        self.previous = path / checkpoints.PREVIOUS

    @property
    def parts(self) -> tuple[Path, ...]:
        """All that a training writes beside its configuration. The checkpoints come last."""
        return self.plan, self.metrics, self.best, self.comparison, self.samples, self.tensorboard, self.checkpoints

    @property
    def is_run(self) -> bool:
        """Whether a training started here: there is a configuration, with a lock or a checkpoint."""
        if self.config.is_symlink() or not self.config.is_file():
            return False
        lock = self.path / LOCK
        has_lock = lock.is_file() and not lock.is_symlink()
        return has_lock or any((path / checkpoints.STATE).is_file() for path in checkpoints.by_step(self.checkpoints))

    @property
    def has_checkpoint(self) -> bool:
        """Whether there is a checkpoint, even a damaged one."""
        return bool(checkpoints.by_step(self.checkpoints))

    def shots(self, fingerprint: str) -> Path:
        """Return the place for the labeled shots of some footage, which are written before a run starts."""
        return self.path / f"shots-{fingerprint[:12]}"

    def learns_from(self, shots: Path) -> bool:
        """Tell whether the run was started with these shots."""
        return load_run_config(self.config, []).data.root.name == shots.name

    def remove_shots(self, keep: Path) -> None:
        """Remove the shots of runs that were overwritten."""
        for entry in os.listdir(self.path):
            if SHOTS.fullmatch(entry) and entry != keep.name:
                durable.operations.remove(self.path / entry)

    def check(self) -> None:
        """Check that a run may be written here.

        Raises:
            OutputError: the folder has other files and no run, or is not a folder.
        """
        name = printable(self.path)
        try:
            if os.path.lexists(self.path) and not self.path.is_dir():
                raise OutputError(f"{name}: is a file, not a folder", hint="choose another folder for the run")
            entries = sorted(os.listdir(self.path)) if self.path.is_dir() else []
        except OSError as error:
            raise OutputError(f"{name}: cannot be read ({error.strerror})") from error
        ours = (LOCK, self.previous.name)
        foreign = [entry for entry in entries if entry not in ours and not entry.startswith(".") and not SHOTS.fullmatch(entry)]
        if foreign and not self.is_run:
            raise OutputError(
                f"{name}: is not a run folder, but has other files, such as {printable(foreign[0])}; it was not changed",
                hint="choose another folder; each run needs its own",
            )

    @contextmanager
    def locked(self) -> Iterator[None]:
        """Lock the folder for this process; the lock ends with the process, however the process ends.

        Raises:
            BusyError: another process is training in it.
            OutputError: see `check`; or the folder cannot be written to.
        """
        self.check()
        with durable.held_folder(self.path, LOCK):
            self.check()  # check again: something may have changed in between
            yield

    def newest_checkpoint(self, warn: Callable[[str], object] | None = None) -> Checkpoint | None:
        return checkpoints.newest(self.checkpoints, warn)

    def holds(self, path: Path) -> bool:
        """Whether a path leads into this folder."""
        return path.resolve().is_relative_to(self.path.resolve())

    def write_config(self, settings: RunSettings) -> None:
        if self.holds(settings.data.root):
            settings = settings.with_data_root(OWN_FOLDER / settings.data.root.resolve().relative_to(self.path.resolve()))
        durable.write_text(self.config, config.dump(settings))

    def write_plan(self, planned: Plan) -> None:
        """Keep the reasons, the warnings and the origin of a new run. Its settings are in the configuration."""
        texts = {"reasons": planned.reasons, "warnings": planned.warnings, "origin": vars(planned.origin)}
        durable.write_json(self.plan, {"format": _PLAN_FORMAT, **texts})

    def read_origin(self) -> Origin:
        """Return what the run was started from; nothing is known of that without a readable plan."""
        try:
            origin = json.loads(paths.read_bounded(self.plan, _MAX_PLAN_BYTES))["origin"]
            return Origin(origin["included"], tuple(map(str, origin["keys"])))
        except InputError, ValueError, TypeError, KeyError, RecursionError:
            return Origin()

    def read_reminders(self) -> list[str]:
        """Return the doubts with which a stored plan began its run, and which would refuse a new one; none without a plan."""
        try:
            return [str(text) for text in json.loads(paths.read_bounded(self.plan, _MAX_PLAN_BYTES))["reminders"]]
        except InputError, ValueError, TypeError, KeyError, RecursionError:
            return []

    def check_keeps(self, inputs: Iterable[Path]) -> None:
        """Check that `clear` would remove none of the files that a new run reads.

        Raises:
            OutputError: it would.
        """
        files = InputFiles(inputs)
        for place in (self.checkpoints, self.samples, self.best):
            if source := files.at(place.resolve()) or files.below(place.resolve()):
                raise OutputError(
                    f"{printable(self.path)}: this run folder holds a file that is also read as an input ({printable(source)})",
                    hint="choose another `out`",
                )

    def clear(self, *, keeps_config: bool = False) -> None:
        """Remove what a run wrote, and nothing else."""
        checkpoints.remove_all(self.checkpoints)
        for folder, names in ((self.samples, _SAMPLE), (self.tensorboard, _EVENTS)):
            if folder.is_dir():
                for entry in os.listdir(folder):
                    if names.fullmatch(entry):
                        durable.operations.remove(folder / entry)
                durable.remove_if_empty(folder)
        for path in (self.metrics, self.best, self.comparison, self.plan):
            durable.operations.remove(path)
        if not keeps_config:
            durable.operations.remove(self.config)

    def keep_metrics_until(self, step: int, warn: Callable[[str], object] | None = None) -> None:
        """Drop the lines of steps after `step`, and an incomplete last one: the same lines will be written again.

        Args:
            warn: called with one line if others cannot be read; those are left out too.

        Raises:
            CheckpointError: the log is not a file, or too large for one.
            OutputError: it cannot be written.
        """
        if not os.path.lexists(self.metrics):
            return
        history = read_history(self.metrics)
        if history.fault is not None and warn is not None:
            warn(f"{printable(self.path)}: {history.fault}; the others are kept")
        kept = [text for text, line in zip(history.texts, history.lines, strict=True) if line.step <= step]
        durable.write_text(self.metrics, "".join(line + "\n" for line in kept))
