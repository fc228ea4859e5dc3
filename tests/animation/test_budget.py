"""Plans that fit a time, and training on one image to such a plan."""

import itertools
import json
import os
import signal
from functools import partial
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
import skimage.data
import torch

from vidgen.animation import budget, training
from vidgen.animation.budget import ScalePlan, TrainingPlan, divide
from vidgen.animation.images import InputImage
from vidgen.animation.options import SingleImageOptions
from vidgen.animation.training import model_config, plan_training
from vidgen.errors import ConfigError
from vidgen.inference.model import Model
from vidgen.models.runtime import Runtime
from vidgen.models.translators import consingan, singan
from vidgen.models.weights.checkpoints import find_weights
from vidgen.training import run, timing
from vidgen.training.recorder import Recorder
from vidgen.training.settings import load_run_config


def test_steps_fill_the_time_and_cheap_scales_get_more() -> None:
    costs = [0.02, 0.05, 0.3, 0.3]
    steps = divide(200, costs)
    spent = sum(count * cost for count, cost in zip(steps, costs, strict=True))
    assert 190 < spent <= 200
    assert steps[0] > steps[1] > steps[2] == steps[3]
    favored = divide(20, costs, 4.0)
    assert favored[0] == pytest.approx(4 * favored[1] * (0.05 / 0.02) ** 0.5, rel=0.05)
    assert divide(0.0, costs) == [1, 1, 1, 1]
    assert divide(1e9, costs) == [budget.MOST_STEPS] * 4


def test_a_slower_machine_than_measured_is_expected_to_be_slower_at_finer_scales_too() -> None:
    config = singan.Config(image_size=(48, 64), min_size=25, max_size=64)
    scales = tuple(ScalePlan(level, (20, 30), 8, 100, 10.0 * (level + 1)) for level in range(5))
    pace, stages = timing.Pace(TrainingPlan(config, scales).seconds_per_step), singan.stages(config, 1)
    pace.note(stages[0], seconds=0.3, price=0.2)
    assert pace.seconds_per_step(stages[-1]) == pytest.approx(1.5)


def _config(kind: str) -> Any:
    return {"singan": singan, "consingan": consingan}[kind].Config(image_size=(75, 100), max_size=100, base_channels=16)


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["singan", "consingan"])
def test_a_small_budget_makes_a_smaller_model_not_a_longer_training(kind: str) -> None:
    torch.manual_seed(0)
    plan = budget.plan(_config(kind), 1.0, Runtime.choose("cpu", "fp32"))
    assert plan.scales[0].channels < 16
    assert max(plan.scales[-1].size) < 100
    assert plan.seconds <= max(1.0, 1.01 * len(plan.scales) * plan.scales[-1].seconds)


class Ticking:
    """A clock on which each look takes as long as a step of a slow machine."""

    def __init__(self, tick: float) -> None:
        self.now, self.tick = 0.0, tick

    def monotonic(self) -> float:
        self.now += self.tick
        return self.now


@pytest.mark.parametrize("kind", ["singan", "consingan"])
def test_planning_leaves_most_of_a_small_budget_to_the_training(kind: str, monkeypatch: pytest.MonkeyPatch) -> None:
    clock = Ticking(0.5)
    monkeypatch.setattr(budget, "time", clock)
    plan = budget.plan(_config(kind), 60.0, Runtime.choose("cpu", "fp32"))
    assert clock.now < 15
    assert clock.now + plan.seconds < 60
    assert min(plan.steps) > 1
    assert plan.seconds > 20


@pytest.mark.parametrize("seconds", [None, 1e6])
def test_the_published_model_is_estimated_from_its_coarse_scales(seconds: float | None, monkeypatch: pytest.MonkeyPatch) -> None:
    """The steps took these seconds on one thread of an EPYC."""
    measured = [0.09, 0.12, 0.17, 0.25, 1.11, 1.83, 2.94, 4.97, 37, 62]
    clock = Ticking(0)

    def run(trainer: Any, _: Any, observer: Any) -> None:
        for step in itertools.count(1):
            clock.now += measured[trainer.stages[0].num_active_scales - 1]
            if observer.step_done(SimpleNamespace(step=step), trainer):
                return

    monkeypatch.setattr(budget, "time", clock)
    monkeypatch.setattr(
        budget, "Trainer", lambda _, stages, *rest: SimpleNamespace(run=partial(run, SimpleNamespace(stages=stages)))
    )
    config = model_config("singan", "faithful", "animation", image_size=(164, 244), max_size=244)
    plan = budget.plan(config, seconds, Runtime.choose("cpu", "fp32"))
    assert clock.now < 10
    assert plan.seconds == pytest.approx(2000 * sum(measured), rel=0.3)


def _options(**changes: Any) -> SingleImageOptions:
    return SingleImageOptions(**{"method": "fast", "device": "cpu", **changes})


@pytest.fixture(scope="module")
def photo() -> InputImage:
    return InputImage(skimage.data.chelsea()).downscaled(48)


@pytest.mark.long
def test_training_on_one_image_follows_its_plan_and_is_not_done_twice(photo: InputImage, tmp_path: Path) -> None:
    options = _options(budget_seconds=5)
    folder = tmp_path / "run"
    training.train(photo, folder, "sample", options)
    lines = (folder / "metrics.jsonl").read_text().splitlines()
    assert json.loads(lines[-1])["step"] == len(lines)
    assert training.is_complete(folder)
    model = Model.load(folder, device="cpu")
    with torch.inference_mode(), model.runtime.autocast():
        assert model.translator.generate().shape[-1] == model.translator.pyramid.finest[1]
    assert len(lines) <= sum(stage.num_steps for stage in run.stages(load_run_config(folder / "config.yaml", [])))
    weights = sorted((folder / "checkpoints").rglob("model.safetensors"))[-1].read_bytes()
    training.train(photo, folder, "sample", options)
    assert sorted((folder / "checkpoints").rglob("model.safetensors"))[-1].read_bytes() == weights


def _interrupt_after(step: int, monkeypatch: pytest.MonkeyPatch) -> None:
    """Press Ctrl-C when a training has done this step."""
    recorded = Recorder.step_done

    def step_done(recorder: Recorder, record: Any, trainer: Any) -> bool:
        if record.step == step:
            os.kill(os.getpid(), signal.SIGINT)
        return recorded(recorder, record, trainer)

    monkeypatch.setattr(Recorder, "step_done", step_done)


@pytest.mark.long
def test_an_interrupted_training_goes_on_to_the_same_bits_and_keeps_its_plan(
    photo: InputImage, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(budget, "MOST_STEPS", 3)
    monkeypatch.setattr(budget, "FEWEST_STEPS", 1)
    options = _options(budget_seconds=500)
    training.train(photo, tmp_path / "whole", "sample", options)
    with monkeypatch.context() as patch:
        _interrupt_after(5, patch)
        with pytest.raises(KeyboardInterrupt, match="saved after step 5"):
            training.train(photo, tmp_path / "parts", "sample", options)
    assert not training.is_complete(tmp_path / "parts")
    training.train(photo, tmp_path / "parts", "sample", options)
    whole, parts = (find_weights(tmp_path / name)[0] for name in ("whole", "parts"))
    assert whole.metadata == parts.metadata
    assert [name for name, value in whole.tensors.items() if not torch.equal(value, parts.tensors[name])] == []


@pytest.mark.long
def test_a_plan_that_changed_on_the_way_is_resumed_elsewhere(
    photo: InputImage, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(budget, "MOST_STEPS", 6)
    monkeypatch.setattr(budget, "FEWEST_STEPS", 1)
    monkeypatch.setattr(timing, "_LOOKING_SHARE", 0.0)
    monkeypatch.setattr(timing, "_TOLERANCE", 0.0)
    monkeypatch.setattr(timing, "_shared", lambda _: 1e-6)
    _interrupt_after(2, monkeypatch)
    with pytest.raises(KeyboardInterrupt) as stop:
        training.train(photo, tmp_path / "run", "sample", _options(budget_seconds=500))
    moved = (tmp_path / "run").rename(tmp_path / "moved")
    training.train(photo, moved, "sample", _options(budget_seconds=500))
    num_steps = len((moved / "metrics.jsonl").read_text().splitlines())
    assert f"step 2 of {num_steps};" in str(stop.value)
    assert num_steps < sum(Model.load(moved, device="cpu").card.model.steps_per_scale)
    assert not [file for file in moved.rglob("*.*") if os.fsencode(tmp_path) in file.read_bytes()]


@pytest.mark.long
def test_another_image_is_not_trained_into_the_same_folder(
    photo: InputImage, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(budget, "MOST_STEPS", 2)
    monkeypatch.setattr(budget, "FEWEST_STEPS", 1)
    with monkeypatch.context() as patch:
        _interrupt_after(3, patch)
        with pytest.raises(KeyboardInterrupt):
            training.train(photo, tmp_path / "run", "sample", _options(budget_seconds=500))
    other = InputImage(255 - photo.pixels)
    with pytest.raises(ConfigError, match="was trained on another image"):
        training.train(other, tmp_path / "run", "sample", _options(budget_seconds=500))


@pytest.mark.long
def test_the_plan_without_a_budget_is_the_whole_schedule(photo: InputImage) -> None:
    plan = plan_training(photo, "sample", _options())
    assert set(plan.steps) == {2000}
    assert [row["scale"] for row in plan.rows()] == list(range(len(plan.scales)))
    assert plan.seconds > 0


def test_a_kind_that_does_not_serve_a_purpose_is_refused() -> None:
    with pytest.raises(ConfigError, match="consingan does not support super-resolution, only sample, animation"):
        model_config("consingan", "fast", "super_resolution")
