"""How long a schedule is taken to last, and how a time limit changes it while it runs."""

import itertools
import time
from dataclasses import replace
from typing import Any, cast

import pytest

from vidgen.training.loop import learning_rate, rescaled, stage_of
from vidgen.training.timing import Forecast, Pace, Pacemaker, StepNumbers, TimeLimit
from vidgen.types import Stage, Step

FRAMES = Stage("frames", 100, 1e-3, 1e-3, clip_frames=1)
CLIPS = Stage("clips", 50, 1e-3, 0.0, clip_frames=8)


def test_each_kind_of_stage_has_its_own_price_before_it_was_seen_too() -> None:
    pace = Pace()
    for seconds in (50.0, 1.0, 1.0, 1.0):  # the first one prepares what the others find
        pace.note(FRAMES, seconds, seconds)
    assert pace.seconds((FRAMES, CLIPS), 40) == pytest.approx(60 * 1 + 50 * 8)
    pace.note(CLIPS, 12.0, 12.0)
    pace.note(CLIPS, 10.0, 10.0)
    assert pace.seconds((FRAMES, CLIPS), 120, 130) == pytest.approx(10 * 10)


def test_a_stage_that_was_not_seen_costs_as_much_as_the_most_similar_one() -> None:
    pace, flow = Pace(), replace(CLIPS, learning="flow", adversarial=(0.0, 0.0))
    quiet = replace(CLIPS, clip_frames=4, adversarial=(0.0, 0.0))
    pace.note(flow, 1.0, 1.0)
    pace.note(quiet, 5.0, 5.0)
    assert pace.seconds_per_step(replace(quiet, adversarial=(1.0, 1.0))) == pytest.approx(5)
    assert pace.seconds_per_step(replace(flow, clip_frames=16)) == pytest.approx(2)


def test_a_machine_that_others_use_too_takes_longer_until_they_are_gone() -> None:
    pace = Pace()
    for _ in range(20):
        pace.note(FRAMES, 6.0, 1.0)
    assert pace.seconds((FRAMES,)) == pytest.approx(600)
    for _ in range(600):
        pace.note(FRAMES, 1.0, 1.0)
    assert pace.seconds((FRAMES,)) == pytest.approx(100, rel=0.05)


def test_a_forecast_knows_every_moment_of_the_schedule() -> None:
    pace = Pace()
    pace.note(FRAMES, 2.0, 2.0)
    forecast = Forecast.of(pace, (FRAMES, CLIPS))
    assert (forecast.num_steps, forecast.seconds) == (150, 200 + 800)
    assert [forecast.seconds_until(step) for step in (0, 50, 101)] == [0, 100, 216]


@pytest.mark.parametrize("factor", [0.3, 1.0, 2.5])
def test_the_rest_of_a_schedule_follows_from_where_it_is(factor: float) -> None:
    changed = rescaled((FRAMES, CLIPS), 110, factor)
    assert sum(stage.num_steps for stage in changed) == 110 + round(40 * factor)
    assert changed[0] == FRAMES
    rates = [learning_rate(changed[index], inside) for index, inside in (stage_of(changed, step) for step in range(110 + 12))]
    before = [learning_rate(CLIPS, inside) for inside in range(11)]
    assert rates[100:111] == pytest.approx(before)
    assert rates[111] == pytest.approx(1e-3 * (0.8 - 0.8 / round(40 * factor)))
    assert changed[-1].progress(changed[-1].num_steps) == 1
    assert Step(changed[-1], changed[-1].progress(7)).number == 7


def test_a_schedule_that_is_changed_twice_goes_on_without_a_jump() -> None:
    stage = replace(CLIPS, num_steps=1000)
    changed = rescaled(rescaled((stage,), 200, 0.5), 400, 3.0)
    assert [part.num_steps for part in changed] == [200, 200, 600]
    rates = [learning_rate(changed[index], inside) for index, inside in (stage_of(changed, step) for step in range(1000))]
    assert max(abs(a - b) for a, b in itertools.pairwise(rates)) < 2.1e-6


class _Nothing:
    def step_done(self, record: Any, trainer: Any) -> bool:
        return False


class _Trainer:
    """As much of one as a pacemaker sees."""

    def __init__(self) -> None:
        self.stages: tuple[Stage, ...] = (FRAMES, CLIPS)
        self.progress = cast(Any, type("Progress", (), {"step": 10}))

    @property
    def total_steps(self) -> int:
        return sum(stage.num_steps for stage in self.stages)


def test_a_run_that_is_late_gets_a_shorter_rest_and_what_was_prepared_keeps_its_place() -> None:
    pace, trainer = Pace(), _Trainer()
    for _ in range(5):
        pace.note(FRAMES, 1.0, 1.0)
    numbers = StepNumbers(cast(Any, trainer))
    assert [next(numbers) for _ in range(3)] == [10, 11, 12]
    stored: list[tuple[int, float]] = []

    def reschedule(step: int, factor: float) -> tuple[Stage, ...]:
        stored.append((step, factor))
        return rescaled(trainer.stages, step, factor)

    limit = TimeLimit(time.monotonic(), 250.0)
    pacemaker = Pacemaker(_Nothing(), pace, limit, numbers, reschedule)
    pacemaker._due = 0.0
    assert not pacemaker.step_done(cast(Any, None), cast(Any, trainer))
    [(step, factor)] = stored
    assert step == 13
    assert factor == pytest.approx((0.97 * 250 - 3) / (87 + 400), rel=0.01)
    assert pace.seconds(trainer.stages, 10) == pytest.approx(0.97 * 250, rel=0.02)
    assert [len(list(numbers)), numbers.following] == [trainer.total_steps - 13, trainer.total_steps]


@pytest.mark.parametrize(
    ("left", "needed", "expected"),
    [(3300, 2800, 3300), (3300, 9000, 3300), (3300, 60, 60), (100, 130, 130), (-20, 15, 15)],
    ids=["faster", "slower", "over before the next look", "near the limit", "late"],
)
def test_the_time_left_is_that_of_the_limit_while_the_schedule_can_be_fitted(monkeypatch, left, needed, expected):
    monkeypatch.setattr(TimeLimit, "left", left)
    assert TimeLimit(0.0, 3600.0).expected(needed) == expected
