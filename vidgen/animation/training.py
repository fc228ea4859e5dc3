"""Trains a model on one image within a time budget."""

import logging
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import torch

from vidgen.animation import budget
from vidgen.animation.budget import SHARE, TrainingPlan
from vidgen.animation.images import InputImage, Size
from vidgen.animation.options import Kind, Profile, Purpose, SingleImageOptions
from vidgen.errors import ConfigError
from vidgen.media import images, paths
from vidgen.media.imaging.pixels import to_tensor
from vidgen.models import translators
from vidgen.models.conditions.settings import ConditionSettings
from vidgen.models.runtime import Runtime
from vidgen.models.translators.settings.cascade import SingleImageConfig
from vidgen.models.weights import checkpoints
from vidgen.models.weights.checkpoints import Checkpoint
from vidgen.models.weights.model_file import ModelCard
from vidgen.system import durable
from vidgen.training import run
from vidgen.training.data.settings import DataSettings
from vidgen.training.driver import Driver
from vidgen.training.loop import LoopSettings, Trainer
from vidgen.training.run import Folder
from vidgen.training.settings import RunSettings, TrainSettings, load_run_config
from vidgen.training.timing import Pace, TimeLimit
from vidgen.types import Batch, Condition

log = logging.getLogger(__name__)

IMAGE = "picture.png"
"""File of the image at training size, in the run folder."""
_COMPLETE = "complete.json"
_LATEST = 0.95
"""Share of the time after which training stops in any case."""

_PURPOSES: Mapping[Kind, Mapping[Purpose, Mapping[str, Any]]] = {
    "singan": {
        "sample": {},
        "animation": {"min_size": 20, "border": "noise"},
        "super_resolution": {
            "min_size": 18,
            "scale_factor": 0.5 ** (1 / 3),
            "count_scales": "floor",
            "reconstruction_weight": 100.0,
        },
    },
    "consingan": {"sample": {}, "animation": {"min_size": 20, "border": "noise", "coarsest": "noise"}},
}
_FAST: Mapping[Kind, Mapping[str, Any]] = {
    "singan": {
        "max_channels": 32,
        "num_discriminator_steps": 1,
        "num_generator_steps": 1,
        "crop_size": 112,
        "penalty_crop_size": 48,
        "num_kept_cascades": 32,
    },
    "consingan": {"base_channels": 32, "num_discriminator_steps": 1, "num_updates": 1, "penalty_crop_size": 48},
}
_FAST_ANIMATION: Mapping[str, Any] = {
    "generator_norm": "none",
    "border": "mirror",
    "learning_rate": 2e-3,
    "reconstruction_weight": 100.0,
}
"""An animation stays close to its image, so the reconstruction after a few hundred steps matters most: for lightning at 244
pixels and 100 CPU seconds, these settings reconstruct fine scales 2.0 times as sharply as the published ones, without a rim."""


def model_config(
    kind: Kind, profile: Profile, purpose: Purpose, *, image_size: Size | None = None, max_size: int = 250
) -> SingleImageConfig:
    """The initial configuration of a training, before planning.

    Raises:
        ConfigError: the kind does not support the purpose.
    """
    if purpose not in _PURPOSES[kind]:
        raise ConfigError(f"{kind} does not support {purpose.replace('_', '-')}, only {', '.join(_PURPOSES[kind])}")
    fast: Mapping[str, Any] = _FAST[kind] if profile == "fast" else {}
    if fast and purpose == "animation":
        fast = {**fast, **_FAST_ANIMATION}
    settings = {**_PURPOSES[kind][purpose], **fast, "image_size": image_size, "max_size": max_size}
    config: SingleImageConfig = translators.find(kind).Config(**settings)
    return config


def plan_training(image: InputImage, purpose: Purpose, options: SingleImageOptions) -> TrainingPlan:
    """Preview `train`; measuring takes some seconds.

    Args:
        image: at working size.

    Raises:
        InputError: the image is too small to learn from.
    """
    config = model_config(options.kind, options.profile, purpose, image_size=image.size, max_size=max(image.size))
    with torch.random.fork_rng(devices=[]):
        torch.manual_seed(0)
        return budget.plan(config, options.budget_seconds, Runtime.choose(options.device, options.precision))


def is_complete(folder: Path) -> bool:
    """Whether the training in a run folder is complete, or was not started by `train`."""
    return (folder / _COMPLETE).is_file() or not (folder / IMAGE).is_file()


def train(image: InputImage, folder: Path, purpose: Purpose, options: SingleImageOptions) -> None:
    """Train a model on one image in a run folder.

    The same call resumes an interrupted run, and does nothing for a complete one.

    Args:
        image: at working size.
        options: with a budget, training is planned to finish in time and stops at the limit; without one, the whole schedule is
            trained.

    Raises:
        InputError: the image is too small to learn from.
        ConfigError: the folder's model was trained on another image.
        BusyError: another training is running there.
        OutputError, TrainingError, Terminated: see `vidgen.training`.
        KeyboardInterrupt: interrupted; everything is saved.
    """
    started = time.monotonic()
    files = Folder(folder)
    files.check()
    saved = files.newest_checkpoint(log.warning)
    if saved is not None and (folder / _COMPLETE).is_file():
        return
    runtime = Runtime.choose(options.device, options.precision)
    started -= saved.progress.seconds if saved else 0.0
    pace, limit, config = Pace(), None, _saved_config(saved)
    if config is None:
        plan = plan_training(image, purpose, options)
        config, pace = plan.config, Pace(plan.seconds_per_step)
        limit = None if options.budget_seconds is None else TimeLimit(started, options.budget_seconds, SHARE)
        _announce(plan)
    settings = _run_settings(folder, config, options)
    if saved is not None:
        settings = settings.with_train(stretch_from=load_run_config(files.config, []).train.stretch_from)
    torch.manual_seed(options.seed)
    translator = run.build(settings)
    runtime.prepare(translator)
    limits = LoopSettings(seed=options.seed, ema_decay=None, max_grad_norm=None, max_nonfinite_steps=5, max_steps=None)
    trainer = Trainer(translator, run.stages(settings), limits, {}, runtime)
    target = runtime.place(to_tensor(image.pixels)[None, None])
    batch = Batch(Condition(frames=target[:, :, :0]), target)
    with files.locked():
        if saved is not None:
            trainer.restore(saved)
            files.keep_metrics_until(saved.progress.step, log.warning)
        else:
            files.clear()
            durable.operations.remove(folder / _COMPLETE)
            images.write_png(folder / IMAGE, image.pixels)
        files.write_config(settings)
        card = run.model_card(settings, None, image.size)
        driver = Driver(files, settings, trainer, card, pace, limit, longest_steps=budget.MOST_STEPS * config.pyramid.num_levels)
        latest = options.budget_seconds and max(1.0, TimeLimit(started, options.budget_seconds, _LATEST).left)
        driver.train(lambda step: [(range(1), batch)], stop_after_seconds=latest)
        driver.raise_if_signaled()
        done = {"picture": Path(image.name).name, "purpose": purpose, "steps": trainer.progress.step}
        durable.write_json(folder / _COMPLETE, done)


def warn_if_cut_short(folder: Path) -> None:
    """Say if a time limit has left the model in a folder too few steps."""
    files = Folder(folder)
    if (folder / _COMPLETE).is_file() and (saved := files.newest_checkpoint()):
        needed = budget.FEWEST_STEPS * load_run_config(files.config, []).model.pyramid.num_levels
        if saved.progress.step < needed:
            log.warning("%s: a time limit allowed %d steps, but learning an image takes %d", folder, saved.progress.step, needed)


def _saved_config(saved: Checkpoint | None) -> SingleImageConfig | None:
    """The configuration of an interrupted run."""
    model = saved.read(checkpoints.MODEL) if saved is not None else None
    if saved is None or model is None:
        return None
    config = ModelCard.read(model.metadata, str(saved.path)).model
    if not isinstance(config, SingleImageConfig):
        raise ConfigError(f"{paths.display(saved.path)}: not a single-image model")
    return config


def _run_settings(folder: Path, config: SingleImageConfig, options: SingleImageOptions) -> RunSettings:
    steps: Sequence[int] = [config.steps(level) for level in range(config.pyramid.num_levels)]
    return RunSettings(
        model=config,
        data=DataSettings(root=folder, target=IMAGE, flip=False, condition=ConditionSettings()),
        train=TrainSettings(
            seed=options.seed,
            precision=options.precision,
            checkpoint_every_steps=max(20, round(sum(steps) / 20)),
            sample_every_steps=0,
        ),
    )


def _announce(plan: TrainingPlan) -> None:
    for row in plan.rows():
        log.info("scale %(scale)d: %(size)s, %(channels)d channels, %(steps)d steps, about %(seconds)s s", row)
    log.info("about %.0f s in total", plan.seconds)
