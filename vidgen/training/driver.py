"""Runs a trainer to the end of its schedule, which it keeps within a time limit. Every run folder is trained through it."""

import signal
from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass, field

from vidgen.errors import Terminated
from vidgen.models.weights.model_file import ModelCard
from vidgen.system.threads import in_order
from vidgen.training import parallel, replacing, run
from vidgen.training.data.clips import Clips
from vidgen.training.held_out import HeldOut
from vidgen.training.loop import Groups, Trainer
from vidgen.training.recorder import Recorder, StopRequest
from vidgen.training.settings import RunSettings
from vidgen.training.timing import Clock, Pace, Pacemaker, StepNumbers, TimeLimit
from vidgen.types import Stage


@dataclass
class Driver:
    """A training in a folder that the caller has locked.

    Attributes:
        pace: what is known about the cost of its steps.
        limit: of a new run; a resumed one keeps its schedule.
        clips: its data, unless it learns from one image or clip that the model holds.
        longest_steps: a limit never makes the schedule longer than this.
    """

    folder: run.Folder
    settings: RunSettings
    trainer: Trainer
    card: ModelCard
    pace: Pace
    limit: TimeLimit | None
    clips: Clips | None = None
    longest_steps: int | None = None
    _stop: StopRequest = field(default_factory=StopRequest)

    def reschedule(self, step: int, factor: float) -> tuple[Stage, ...]:
        """Scale the schedule from a step on, store that so that a resumed run repeats it, and return the stages."""
        if self.longest_steps is not None:
            factor = min(factor, max(1, self.longest_steps - step) / (self.trainer.total_steps - step))
        if factor != 1:
            stretched = self.settings.with_train(stretch_from=(*self.settings.train.stretch_from, (step, factor)))
            self.settings = run.ending_in_time(stretched, self.clips)
            if parallel.rank() == 0:
                self.folder.write_config(self.settings)
        return run.stages(self.settings, self.clips)

    def train(
        self,
        batch_of: Callable[[int], Groups],
        *,
        stop_after_seconds: float | None = None,
        samples: Clips | None = None,
        held_out: HeldOut | None = None,
    ) -> None:
        """Train until the schedule ends, the time is over or a signal arrives, and save."""
        trainer = self.trainer
        may_end_sooner = self.settings.train.max_steps is not None or self.longest_steps is not None
        recorder = Recorder(
            self.folder,
            self.settings,
            samples,
            self.card,
            stop=self._stop,
            stop_after_seconds=stop_after_seconds,
            held_out=held_out,
            clock=Clock(self.pace, trainer.runtime),
            limit=None if may_end_sooner else self.limit,
        )
        numbers = StepNumbers(trainer)
        observer = recorder if self.limit is None else Pacemaker(recorder, self.pace, self.limit, numbers, self.reschedule)
        batches = in_order(
            batch_of, numbers, 0 if self.clips is None else self.settings.data.num_workers(trainer.runtime.device.type)
        )
        with closing(batches), self._stop.listening(), recorder.recording(trainer):
            trainer.run(lambda step: next(batches), observer)
        if trainer.progress.step >= trainer.total_steps and parallel.rank() == 0:
            replacing.discard_replaced(self.folder)

    def raise_if_signaled(self, advice: str = "run the same command to resume") -> None:
        """Pass on the signal that ended the training, if any, as `Terminated` or `KeyboardInterrupt`."""
        if self._stop.signal is not None:
            message = f"saved after step {self.trainer.progress.step} of {self.trainer.total_steps}; {advice}"
            raise Terminated(message) if self._stop.signal == signal.SIGTERM else KeyboardInterrupt(message)
