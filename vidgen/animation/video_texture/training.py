"""Trains a model on one clip within a time limit."""

import logging
import sys
import time
from collections.abc import Generator, Iterable
from contextlib import nullcontext
from pathlib import Path

import cv2
import torch

from vidgen.animation.budget import ScalePlan
from vidgen.animation.options import SingleImageOptions
from vidgen.animation.video_texture.footage import CLIP_FILE, Footage
from vidgen.animation.video_texture.window import Window
from vidgen.errors import ConfigError
from vidgen.media import paths
from vidgen.models.conditions.settings import ConditionSettings
from vidgen.models.runtime import Runtime
from vidgen.models.translators.settings import clip_cascade, clip_diffusion, clip_singan
from vidgen.system import progress
from vidgen.training import replacing, run, timing
from vidgen.training.data.settings import DataSettings
from vidgen.training.driver import Driver
from vidgen.training.loop import Groups, LoopSettings, Trainer, rescaled
from vidgen.training.run import Folder
from vidgen.training.settings import RunSettings, TrainSettings, load_run_config
from vidgen.types import Batch, Condition, Stage

log = logging.getLogger(__name__)

CONFIGS = {"fast": clip_diffusion.Config(), "singan": clip_singan.Config()}
"""The model of each method."""
_SAME_CLIP_LEVELS = 1.0
"""Largest mean difference of equal frames; decoders round differently."""
_MEASURING_SECONDS, _MIN_SECONDS = 5.0, 1.0
_MIN_SCHEDULE_SHARE = 0.1
_WHOLE_SCHEDULE_SHARE = 0.9
_PROGRESS_PARTS = 1000


def model_config(footage: Footage, method: str) -> clip_cascade.SingleClipConfig:
    """Return the configuration of a method for a clip."""
    config = CONFIGS[method]
    return config.model_copy(update={"size": Window.around(footage.moving, config).grid, "max_frames": len(footage.frames)})


def plan_scales(footage: Footage, options: SingleImageOptions) -> tuple[ScalePlan, ...]:
    """Time a few steps, and predict the training."""
    training = _Training(_new_settings(footage, Path(), options), footage, options)
    pace = training.measure_pace()
    stages = training.trainer.stages
    if options.budget_seconds is not None:
        stages = rescaled(stages, 0, min(1, options.budget_seconds / pace.seconds(stages)))
    config = training.settings.model
    scales = []
    for level, stage in enumerate(stages):
        height, width = (side // 2 ** (config.num_scales - 1 - level) for side in config.known_size)
        scales.append(ScalePlan(level, (height, width), config.channels, stage.num_steps, pace.seconds([stage])))
    return tuple(scales)


def is_complete(folder: Path) -> bool:
    """Tell whether the run in a folder has reached the end of its schedule."""
    files = Folder(folder)
    saved = files.newest_checkpoint()
    return saved is not None and saved.progress.step >= sum(
        stage.num_steps for stage in run.stages(load_run_config(files.config, []))
    )


def train(footage: Footage, folder: Path, options: SingleImageOptions) -> None:
    """Train a model on a clip in a run folder. The same call resumes an interrupted run, and does nothing for a complete one.

    A time limit shortens the schedule of a new run, but never lengthens it: the model would learn to replay the clip.
    A resumed run keeps its schedule. One that a limit has cut short starts again if there is clearly more time now.

    Raises:
        ConfigError: the folder holds a run of another clip or method.
        BusyError, OutputError, TrainingError, Terminated: see `vidgen.training`.
        KeyboardInterrupt: interrupted; everything is saved.
    """
    limit = None if options.budget_seconds is None else timing.TimeLimit(time.monotonic(), options.budget_seconds)
    files = Folder(folder)
    files.check()
    replacing.recover(files)
    if files.has_checkpoint:
        _check_same_run(footage, files, options.method)
    has_ended = is_complete(folder)
    if has_ended and not _has_time_for_more(files, options):
        log.info("%s: using the trained model in %s", footage.name, folder)
        return
    with replacing.guarding(files) if has_ended else files.locked():
        log.info("%s: training on it in %s%s", footage.name, folder, ", again and for longer" * has_ended)
        saved = None if has_ended else files.newest_checkpoint(log.warning)
        if saved is None:
            training = _Training(_new_settings(footage, folder, options), footage, options)
            if has_ended:
                replacing.set_aside(files)
            else:
                files.clear()
            files.write_config(training.settings)
            footage.save(folder)
            training.run(files, limit)
        else:
            training = _Training(load_run_config(files.config, []), footage, options)
            training.trainer.restore(saved)
            files.keep_metrics_until(saved.progress.step, log.warning)
            training.run(files, None)


def warn_if_cut_short(folder: Path) -> None:
    """Say if a time limit has shortened the training of a run."""
    settings = load_run_config(Folder(folder).config, [])
    num_steps, full = sum(stage.num_steps for stage in run.stages(settings)), _full_steps(settings)
    if num_steps < _MIN_SCHEDULE_SHARE * full:
        log.warning(
            "the time limit for training this model allowed %d of %d steps, too few to learn how the clip moves", num_steps, full
        )
    elif num_steps < _WHOLE_SCHEDULE_SHARE * full:
        log.info("the time limit for training this model allowed %d of %d steps", num_steps, full)


def _full_steps(settings: RunSettings) -> int:
    return int(settings.model.num_scales * settings.model.steps_per_scale)


def _has_time_for_more(files: Folder, options: SingleImageOptions) -> bool:
    """Whether to replace a run that has ended. Without a limit, only one that has learned nothing is given up."""
    saved = files.newest_checkpoint()
    if saved is None or options.model is None:  # the cache has a model for each limit
        return False
    share = saved.progress.step / _full_steps(load_run_config(files.config, []))
    if options.budget_seconds is None:
        return share < _MIN_SCHEDULE_SHARE
    return share < _WHOLE_SCHEDULE_SHARE and options.budget_seconds > 2 * (saved.progress.seconds + _MEASURING_SECONDS)


def _check_same_run(footage: Footage, files: Folder, method: str) -> None:
    name, hint = paths.display(files.path), "choose another folder for this one"
    kind = load_run_config(files.config, []).model.kind
    if kind != CONFIGS[method].kind:
        raise ConfigError(f"{name}: holds a {kind} model, but the method {method} trains {CONFIGS[method].kind}", hint=hint)
    if not (files.path / CLIP_FILE).is_file():
        raise ConfigError(f"{name}: has no {CLIP_FILE}, the copy of the training clip that is needed for rendering", hint=hint)
    learned = Footage.load(files.path).frames
    differences = (cv2.absdiff(*pair).mean() for pair in zip(learned, footage.frames, strict=True))
    if learned.shape != footage.frames.shape or max(differences) > _SAME_CLIP_LEVELS:
        raise ConfigError(f"{name}: the model was trained on another clip, or at another size", hint=hint)


def _new_settings(footage: Footage, folder: Path, options: SingleImageOptions) -> RunSettings:
    return RunSettings(
        model=model_config(footage, options.method),
        data=DataSettings(root=folder, target=CLIP_FILE, flip=False, condition=ConditionSettings()),
        train=TrainSettings(
            precision=options.precision,
            optimizer="muon" if options.method == "fast" else "adam",
            max_grad_norm=1.0,
            checkpoint_every_steps=500,
            sample_every_steps=0,
        ),
    )


class _Training:
    """A trainer with an untrained model that holds the clip."""

    def __init__(self, settings: RunSettings, footage: Footage, options: SingleImageOptions) -> None:
        self.settings = settings
        train = settings.train
        runtime = Runtime.choose(options.device, train.precision)
        torch.manual_seed(train.seed)
        translator = run.build(settings)
        runtime.prepare(translator)
        loop = LoopSettings(
            train.seed, None, train.max_grad_norm, train.max_nonfinite_steps, None, train.optimizer, train.muon_momentum
        )
        self.trainer = Trainer(translator, run.stages(settings), loop, {}, runtime)
        clip = runtime.place(Window.around(footage.moving, settings.model).reduce_clip(footage.frames)[None])
        self.trainer.calibrate([Batch(Condition(frames=clip[:, :, :0]), clip)])
        # The model cuts its own crops, so any frame does as the batch of a step.
        self._groups: Groups = [(range(1), Batch(Condition(frames=clip[:, :1, :0]), clip[:, :1]))]

    def measure_pace(self) -> timing.Pace:
        """Time a few steps on a copy of the model."""

        def batches(stage: Stage, steps: Iterable[int]) -> Generator[Groups]:
            return (self._groups for _ in steps)

        trainer = self.trainer
        return timing.measure(
            trainer.translator, trainer.stages, trainer.settings, {}, trainer.runtime, batches, seconds=_MEASURING_SECONDS
        )

    def run(self, files: Folder, limit: timing.TimeLimit | None) -> None:
        """Train to the end of the schedule, which is kept within the limit."""
        trainer, pace = self.trainer, self.measure_pace()
        card = run.model_card(self.settings, None, self.settings.model.size)
        driver = Driver(files, self.settings, trainer, card, pace, limit, longest_steps=_full_steps(self.settings))
        if limit is not None:
            trainer.stages = driver.reschedule(0, max(limit.left, _MIN_SECONDS) / pace.seconds(trainer.stages))
        first_step = trainer.progress.step

        def batch(step: int) -> Groups:
            update(_PROGRESS_PARTS * (step + 1 - first_step) // (trainer.total_steps - first_step))  # a limit changes the total
            return self._groups

        # On a terminal, the recorder shows a bar of its own.
        with (
            nullcontext(lambda done: None) if sys.stderr.isatty() else progress.task("learning the clip", _PROGRESS_PARTS) as update
        ):
            driver.train(batch)
        driver.raise_if_signaled()
