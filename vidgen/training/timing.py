"""How long a schedule takes on this machine: each kind of stage has its own cost, at the present speed of the machine.

On a shared machine, no measurement in seconds is repeatable. So the cost of a step is measured in CPU time, which other work
hardly changes, and the ratio between CPU time and elapsed time is measured continuously.
"""

import copy
import logging
import math
import operator
import statistics
import time
from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass, field
from typing import Any

import torch

from vidgen.models.runtime import Runtime
from vidgen.models.translators.base import Networks, Translator
from vidgen.system.progress import Update
from vidgen.training import parallel
from vidgen.training.deadline import Deadline
from vidgen.training.loop import Groups, LoopSettings, Observer, StepRecord, Trainer
from vidgen.types import Stage

log = logging.getLogger(__name__)

_NUM_MEASURED = 2
_SHORTEST_SCHEDULE = "a single step of each stage"
_MEASURING_SHARE = 0.05
"""Share of a time limit for measuring in advance; other kinds of stages are then estimated from those that were measured."""
_TRAINING_SHARE = 0.97
"""Share of a time limit for the schedule; the rest is for the last samples and the last checkpoint."""
_LOOKING_SHARE = 0.04
"""Share of a time limit between two checks of the clock."""
_TOLERANCE = 0.02
"""Share of a time limit by which a schedule may miss it before it is changed."""
_MEMORY_SECONDS = 120.0
"""Time over which the speed of the machine is averaged."""

StageBatches = Callable[[Stage, Iterable[int]], Generator[Groups]]
"""A stage and numbers of its steps -> this process's groups of clips for each of them, loaded as in training."""


def _kind(stage: Stage) -> tuple[Any, ...]:
    """The properties that determine how long a step of a stage takes."""
    plays = stage.adversarial != (0.0, 0.0)
    return (
        stage.clip_frames,
        stage.window_frames,
        stage.num_active_scales,
        stage.size_divisor,
        stage.learning,
        stage.uses_past,
        plays,
    )


def differ_in_cost(stages: Sequence[Stage]) -> bool:
    """Whether the first steps of a schedule say too little about the later ones."""
    return len(set(map(_kind, stages))) > 1


def _work(stage: Stage) -> float:
    """Estimated cost of a step, in frames of full size."""
    return stage.clip_frames / stage.size_divisor**2


@dataclass
class _Seen:
    """Steps of one kind: their costs, and how much elapsed time recent ones took for how much CPU time."""

    work: float
    prices: deque[float] = field(default_factory=lambda: deque(maxlen=15))
    num_steps: float = 0.0
    seconds: float = 0.0
    is_warm: bool = False


class Pace:
    """Predicts the duration of future steps from past ones.

    Args:
        work: the relative cost of a stage's step, for kinds of stages that have not run yet.
    """

    def __init__(self, work: Callable[[Stage], float] = _work) -> None:
        self._work = work
        self._seen: dict[tuple[Any, ...], _Seen] = {}

    def note(self, stage: Stage, seconds: float, price: float) -> None:
        """Record a finished step.

        Args:
            seconds: elapsed time, including everything since the step before.
            price: CPU seconds, or another cost that does not depend on how busy the machine is.
        """
        seen = self._seen.setdefault(_kind(stage), _Seen(self._work(stage)))
        if not seen.is_warm and seen.prices:  # the first step includes preparations; it only counts until there is another one
            self._seen[_kind(stage)] = seen = _Seen(self._work(stage), is_warm=True)
        fading = math.exp(-seconds / _MEMORY_SECONDS)
        for other in self._seen.values():
            other.seconds *= fading
            other.num_steps *= fading
        seen.prices.append(max(price, 1e-9))
        seen.num_steps += 1
        seen.seconds += seconds

    def knows(self, stage: Stage) -> bool:
        """Whether there have been steps of this kind."""
        return _kind(stage) in self._seen

    def seconds_per_step(self, stage: Stage) -> float:
        """Elapsed time per step, with the machine as busy as it is; 0 if nothing has been measured."""
        cost = sum(seen.num_steps * statistics.median(seen.prices) for seen in self._seen.values())
        return self._price(stage) * sum(seen.seconds for seen in self._seen.values()) / cost if cost else 0.0

    def seconds(self, stages: Sequence[Stage], first: int = 0, end: int | None = None) -> float:
        """Elapsed time for the steps from `first` to before `end` of a schedule."""
        total, begin = 0.0, 0
        for stage in stages:
            stop = begin + stage.num_steps
            count = min(stop, stop if end is None else end) - max(begin, first)
            total += max(0, count) * self.seconds_per_step(stage)
            begin = stop
        return total

    def _price(self, stage: Stage) -> float:
        """The price of the stage's kind, or else that of the most similar one, for as much work."""
        if self.knows(stage):
            return statistics.median(self._seen[_kind(stage)].prices)
        if not self._seen:
            return 0.0
        nearest = self._seen[max(self._seen, key=lambda kind: sum(map(operator.eq, kind, _kind(stage), strict=True)))]
        return statistics.median(nearest.prices) * self._work(stage) / nearest.work


class Clock:
    """Tells a `Pace` how long each step took."""

    def __init__(self, pace: Pace, runtime: Runtime) -> None:
        self.pace = pace
        self._on_cpu = runtime.device.type == "cpu"
        self._last = self._now()

    def _now(self) -> tuple[float, float]:
        now = time.monotonic()
        return now, time.process_time() if self._on_cpu else now

    def restart(self) -> None:
        """Ignore the time since the last step."""
        self._last = self._now()

    def step_done(self, stage: Stage) -> None:
        """Record a step of the stage."""
        now = self._now()
        self.pace.note(stage, now[0] - self._last[0], now[1] - self._last[1])
        self._last = now


class _Trial:
    """Observer of a few steps: at least `at_least`, and no more if another one would end after the deadline."""

    def __init__(self, clock: Clock, deadline: float, at_least: int) -> None:
        self._clock, self._deadline, self._at_least = clock, deadline, at_least
        self._num_steps = 0
        self._started = time.monotonic()

    def step_done(self, record: StepRecord, trainer: Trainer) -> bool:
        self._clock.step_done(trainer.stages[record.stage])
        self._num_steps += 1
        now = time.monotonic()
        following = now + (now - self._started) / self._num_steps
        return self._num_steps > _NUM_MEASURED or (following > self._deadline and self._num_steps >= self._at_least)


def measure(
    translator: Translator[Any],
    stages: Sequence[Stage],
    settings: LoopSettings,
    networks: Networks,
    runtime: Runtime,
    batches: StageBatches,
    *,
    seconds: float,
    limit: TimeLimit | None = None,
) -> Pace:
    """Train a few steps of each kind of stage on throwaway copies.

    Args:
        seconds: time after which no other kind is started; the remaining ones are estimated from their numbers of frames.

    Raises:
        ConfigError: not even one step of each stage fits into the `limit`.
    """
    pace = Pace()
    deadline = time.monotonic() + seconds
    for stage in _in_order_of_measuring(stages):
        if pace.knows(stage) or (pace.seconds_per_step(stage) and time.monotonic() + pace.seconds_per_step(stage) > deadline):
            continue
        random_state = torch.random.get_rng_state()
        trainer = Trainer(copy.deepcopy(translator), (stage,), settings, networks, runtime)
        clips = batches(stage, range(1 + _NUM_MEASURED))
        at_least = 1 if pace.seconds_per_step(stage) else 2  # the very first step of a program takes many times longer
        trial = _Trial(Clock(pace, runtime), deadline, at_least)
        if limit is not None and stage is stages[0]:
            trainer.on_window = _window_watcher(limit.deadline, len(stages))
        with closing(clips):
            trainer.run(lambda step, clips=clips: next(clips), trial)  # type: ignore[misc]
        torch.random.set_rng_state(random_state)
    if limit is not None:
        limit.deadline.require(sum(map(pace.seconds_per_step, stages)), _SHORTEST_SCHEDULE)
    return pace


def _in_order_of_measuring(stages: Sequence[Stage]) -> list[Stage]:
    """Return the first stage, whose steps are short, and then the others, from the one that matters most for the duration."""
    return [*stages[:1], *sorted(stages[1:], key=lambda stage: stage.num_steps * _work(stage), reverse=True)]


def _window_watcher(deadline: Deadline, num_stages: int) -> Callable[[int, int], None]:
    """Return a check for the windows of a trial. A step of long clips takes minutes, but its first windows tell how many."""
    update: Update | None = None

    def on_window(num_done: int, num_windows: int) -> None:
        nonlocal update
        if update is None or num_done == 1:
            update = deadline.watch(_SHORTEST_SCHEDULE, (1 + num_stages) * num_windows)
        update(num_done)

    return on_window


@dataclass(frozen=True)
class StageForecast:
    """Predicted duration of a stage."""

    name: str
    num_steps: int
    seconds_per_step: float


@dataclass(frozen=True)
class Forecast:
    """Predicted duration of a schedule on this machine, as busy as it was during the measurement."""

    stages: tuple[StageForecast, ...]

    @classmethod
    def of(cls, pace: Pace, stages: Sequence[Stage]) -> Forecast:
        """The forecast of a `Pace` for a schedule."""
        return cls(tuple(StageForecast(stage.name, stage.num_steps, pace.seconds_per_step(stage)) for stage in stages))

    @property
    def num_steps(self) -> int:
        """Number of steps in the whole schedule."""
        return sum(stage.num_steps for stage in self.stages)

    @property
    def seconds(self) -> float:
        """The time for the whole schedule."""
        return self.seconds_until(self.num_steps)

    def seconds_until(self, step: int) -> float:
        """The time for the first `step` steps."""
        total = 0.0
        for stage in self.stages:
            count = min(step, stage.num_steps)
            total, step = total + count * stage.seconds_per_step, step - count
        return total


@dataclass(frozen=True)
class TimeLimit:
    """The time limit of a new run.

    Attributes:
        started: time of the start, by `time.monotonic`.
        seconds: time from the start to the end.
        training_share: of that time, for the schedule.
    """

    started: float
    seconds: float
    training_share: float = _TRAINING_SHARE

    @property
    def left(self) -> float:
        """Seconds until the schedule should be complete."""
        return self.started + self.training_share * self.seconds - time.monotonic()

    @property
    def deadline(self) -> Deadline:
        """When the run stops, whether its schedule is complete or not."""
        return Deadline(self.started, self.seconds)

    @property
    def for_measuring(self) -> float:
        """Seconds available for measuring."""
        return _MEASURING_SHARE * self.seconds

    def expected(self, needed: float) -> float:
        """Seconds until the run ends, if its present schedule needs `needed`: a `Pacemaker` fits that to the limit, given time."""
        left = self.left
        return left if min(needed, left) > _LOOKING_SHARE * self.seconds else needed

    def stretch(self, pace: Pace, stages: Sequence[Stage]) -> float:
        """The factor for the length of every stage that completes the schedule in time; the same on all processes."""
        needed = pace.seconds(stages)
        factor = _shared(max(0.0, self.left) / max(needed, 1e-9))
        log.info("the schedule would take %.1f minutes here; its stages are scaled by %.3g to fit", needed / 60, factor)
        return factor


def _shared(factor: float) -> float:
    """The mean over the processes, rounded to the few digits that are stored."""
    mean = float(parallel.mean_over_processes(torch.tensor(factor).double()))
    return max(float(f"{mean:.4g}"), 1e-6)


class StepNumbers(Iterator[int]):
    """Numbers of the steps whose clips are to be prepared, up to the end of a schedule that may change.

    Attributes:
        following: the first number that was not returned yet.
    """

    def __init__(self, trainer: Trainer) -> None:
        self._trainer = trainer
        self.following = trainer.progress.step

    def __next__(self) -> int:
        if self.following >= self._trainer.total_steps:
            raise StopIteration
        self.following += 1
        return self.following - 1


class Pacemaker:
    """Observer of a new run with a time limit: makes the rest of the schedule longer or shorter from time to time.

    Args:
        recorder: the other observer of the run.
        numbers: step numbers; those already returned keep their place in the schedule.
        reschedule: scales the schedule from a step on by a factor, saves that, and returns the new stages.
    """

    def __init__(
        self,
        recorder: Observer,
        pace: Pace,
        limit: TimeLimit,
        numbers: StepNumbers,
        reschedule: Callable[[int, float], tuple[Stage, ...]],
    ) -> None:
        self._recorder, self._pace, self._limit = recorder, pace, limit
        self._numbers, self._reschedule = numbers, reschedule
        self._due = self._next_look()

    def _next_look(self) -> float:
        return time.monotonic() + _LOOKING_SHARE * self._limit.seconds

    def step_done(self, record: StepRecord, trainer: Trainer) -> bool:
        """Record the step, and check the clock."""
        if self._recorder.step_done(record, trainer):
            return True
        if parallel.any_process(time.monotonic() > self._due):
            self._due = self._next_look()
            self._look(trainer)
        return False

    def _look(self, trainer: Trainer) -> None:
        start, end = self._numbers.following, trainer.total_steps
        if start >= end:
            return
        needed = self._pace.seconds(trainer.stages, start, end)
        left = self._limit.left - self._pace.seconds(trainer.stages, trainer.progress.step, start)
        factor = _shared(max(0.0, left) / max(needed, 1e-9))
        if abs(factor - 1) * needed > _TOLERANCE * self._limit.seconds:
            trainer.stages = self._reschedule(start, factor)
            log.debug("%d steps instead of %d, to finish in time", trainer.total_steps, end)
