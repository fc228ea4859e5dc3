"""Files and messages of a run while it trains: log lines, sample images, checkpoints, a progress bar."""

import json
import logging
import math
import os
import signal
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from fractions import Fraction
from types import FrameType
from typing import Any

import numpy as np
import torch
from rich.console import Console
from rich.progress import BarColumn, MofNCompleteColumn, TextColumn, TimeElapsedColumn
from rich.progress import Progress as Bar
from torch import Tensor

from vidgen.errors import MissingExtraError, install_hint
from vidgen.media import images
from vidgen.media.frames import open_sink
from vidgen.media.imaging.panels import add_caption, grid
from vidgen.media.imaging.pixels import to_pixels
from vidgen.models.weights import checkpoints
from vidgen.models.weights.files import pack
from vidgen.models.weights.model_file import ModelCard
from vidgen.system import durable
from vidgen.system.progress import duration
from vidgen.training import parallel
from vidgen.training.accuracy import AccuracyMonitor
from vidgen.training.data.clips import Clips
from vidgen.training.held_out import HeldOut, in_use
from vidgen.training.history import read_history
from vidgen.training.loop import StepRecord, Trainer
from vidgen.training.run import Folder
from vidgen.training.settings import RunSettings
from vidgen.training.timing import Clock, Pace, TimeLimit
from vidgen.types import Batch

log = logging.getLogger(__name__)

SECONDS_BETWEEN_LINES = 60.0
"""For a training whose log is not a terminal."""
_NUM_COLUMNS = 4
_PAIRED_SAMPLE_SIZE = (512, 768)
"""The most that samples show of paired video, which keeps its size. Whole frames of 4K would take longer than a thousand steps."""


class StopRequest:
    """Remembers SIGINT and SIGTERM, so that a step is finished and saved before the process ends; a second one ends it at once."""

    def __init__(self) -> None:
        self.signal: int | None = None

    @contextmanager
    def listening(self) -> Iterator[None]:
        """Handle the two signals while the block runs; only possible in the main thread of a program."""
        if threading.current_thread() is not threading.main_thread():
            yield
            return
        before = {number: signal.signal(number, self._note) for number in (signal.SIGINT, signal.SIGTERM)}
        try:
            yield
        finally:
            for number, handler in before.items():
                signal.signal(number, handler)

    def _note(self, number: int, frame: FrameType | None) -> None:
        if self.signal is not None:
            os._exit(128 + number)
        self.signal = number
        log.warning("stopping after this step; a second signal stops at once")


class Recorder:
    """Observer of the loop: writes all files of the run folder. Only the first process writes.

    Args:
        clips: clips to generate samples from; None for no samples.
        held_out: frames to measure at every checkpoint.
        clock: learns from the steps how long the rest will take.
        limit: the time that the schedule is kept to, however the speed changes.
        card: description for the weights files.
        stop_after_seconds: save and end the run after this time; None for no limit.
    """

    def __init__(
        self,
        folder: Folder,
        settings: RunSettings,
        clips: Clips | None,
        card: ModelCard,
        *,
        stop: StopRequest,
        stop_after_seconds: float | None,
        held_out: HeldOut | None = None,
        clock: Clock | None = None,
        limit: TimeLimit | None = None,
    ) -> None:
        self._folder = folder
        self._settings = settings.train
        self._clips = clips
        self._held_out = held_out
        self._best: float | None = None
        self._accuracies = AccuracyMonitor()
        self.card = card
        self._stop = stop
        self._deadline = None if stop_after_seconds is None else time.monotonic() + stop_after_seconds
        self._writes = parallel.rank() == 0
        self._metrics: durable.Appender | None = None
        self._board: Any = None
        self._bar: Bar | None = None
        self._clock, self._limit = clock, limit
        self._last_line = time.monotonic()

    @contextmanager
    def recording(self, trainer: Trainer) -> Iterator[None]:
        """Open the log and the progress bar for a run."""
        if not self._writes:
            yield
            return
        if self._settings.tensorboard:
            self._board = _summary_writer(self._folder)
        self._bar = Bar(
            TextColumn("{task.description}"),
            BarColumn(),
            MofNCompleteColumn(),
            TimeElapsedColumn(),
            TextColumn("{task.fields[left]}"),
            console=Console(stderr=True),
            disable=not (sys.stderr.isatty() and log.isEnabledFor(logging.INFO)),
        )
        self._clock = self._clock or Clock(Pace(), trainer.runtime)
        self._clock.restart()
        with durable.appending(self._folder.metrics) as self._metrics, self._bar:
            history = read_history(self._folder.metrics)
            self._best = history.best
            for line in history.lines:
                self._accuracies.add(line.accuracies)
            self._task = self._bar.add_task("training", total=trainer.total_steps, completed=trainer.progress.step, left="")
            yield

    def step_done(self, record: StepRecord, trainer: Trainer) -> bool:
        """Record a step; returns True if the run ends here, because of a signal or the time limit."""
        if self._clock is not None:
            self._clock.step_done(trainer.stages[record.stage])
        late = self._deadline is not None and time.monotonic() > self._deadline
        ending = parallel.any_process(self._stop.signal is not None or late)
        last = record.step >= record.total_steps or ending
        if self._writes:
            saves = record.skipped_updates == 0 and record.step % self._settings.checkpoint_every_steps == 0
            complete = record.step >= record.total_steps
            # Only where an uninterrupted run measures as well, so that both write the same log.
            measures = self._held_out is not None and (saves or complete)
            distance = self._held_out.distance(trainer) if measures and self._held_out is not None else None
            self._write_line(record, distance)
            self._report(record, trainer)
            if distance is not None:
                self._keep_best(distance, record, trainer)
            every = self._settings.sample_every_steps
            if every and self._clips is not None and (record.step % every == 0 or last):
                self._write_samples(self._clips, record, trainer)
            if saves or (last and record.skipped_updates == 0):
                self.save(trainer)
        return ending

    def _keep_best(self, distance: float, record: StepRecord, trainer: Trainer) -> None:
        """Write the weights for use if they are closer to the held-out frames than all before."""
        log.info("step %d: feature distance on held-out frames is %.4f (lower is better)", record.step, distance)
        if not math.isfinite(distance) or (self._best is not None and distance >= self._best):
            return
        self._best = distance
        with trainer.averaged():
            content = pack(trainer.translator.state_dict(), {**self.card.metadata(), "best_of_step": str(record.step)})
        durable.write_bytes(self._folder.best, content)

    def _write_line(self, record: StepRecord, held_out: float | None) -> None:
        line = {
            "step": record.step,
            "stage": record.stage_name,
            "learning_rate": record.learning_rate,
            "losses": record.losses,
        }
        if record.accuracies:
            line["accuracies"] = record.accuracies
        if held_out is not None:
            line["held_out"] = held_out
        if record.skipped_updates:
            line["skipped_updates"] = record.skipped_updates
        assert self._metrics is not None
        self._metrics.write_line(json.dumps(line))
        if self._board is not None:
            for name, value in record.losses.items():
                self._board.add_scalar(f"loss/{name}", value, record.step)
            for name, value in record.accuracies.items():
                self._board.add_scalar(f"accuracy/{name}", value, record.step)
            self._board.add_scalar("learning_rate", record.learning_rate, record.step)
            if held_out is not None:
                self._board.add_scalar("held_out", held_out, record.step)

    def _report(self, record: StepRecord, trainer: Trainer) -> None:
        total = sum(value for name, value in record.losses.items() if "discriminator" not in name)
        text = f"{record.stage_name}: generator loss {total:.3g}"
        self._accuracies.add(record.accuracies)
        if accuracies := self._accuracies.describe():
            text += f"; {accuracies}"
        seconds = 0.0 if self._clock is None else self._clock.pace.seconds(trainer.stages, record.step, record.total_steps)
        if self._limit is not None:
            seconds = self._limit.expected(seconds)
        left = f"{duration(seconds)} left" if seconds else ""
        assert self._bar is not None
        self._bar.update(self._task, completed=record.step, total=record.total_steps, description=text, left=left)
        now = time.monotonic()
        if self._bar.disable and (now - self._last_line > SECONDS_BETWEEN_LINES or record.step in (1, record.total_steps)):
            self._last_line = now
            log.info("step %d of %d%s: %s", record.step, record.total_steps, f", {left}" if left else "", text)

    def save(self, trainer: Trainer) -> None:
        """Write a checkpoint of this step."""
        assert self._metrics is not None
        self._metrics.sync()
        metadata = self.card.metadata()
        files = {checkpoints.MODEL: pack(trainer.translator.state_dict(), metadata)}
        ema = trainer.ema_tensors()
        if ema is not None:
            files[checkpoints.EMA] = pack(ema, metadata)
        files[checkpoints.OPTIMIZERS] = pack(checkpoints.optimizer_tensors(trainer.optimizers), {})
        checkpoints.write_checkpoint(self._folder.checkpoints, trainer.progress, files, self._settings.keep_checkpoints)

    def _write_samples(self, clips: Clips, record: StepRecord, trainer: Trainer) -> None:
        """Write a sheet (the parts of the last frame, then condition, result and ground truth by column) and a short video."""
        translator = trainer.translator
        divisor = translator.size_divisor
        if trainer.stages[record.stage].size_divisor != divisor:
            return
        generator_state = torch.random.get_rng_state()
        translator.eval()
        frames: list[tuple[np.ndarray, ...]] = []
        for whole in sample_batches(clips, self._settings.sample_frames, translator.num_past_frames):
            batch = whole.map(lambda values: values[..., ::divisor, ::divisor] if values.ndim > 3 else values)
            with torch.no_grad(), trainer.runtime.autocast():
                placed = batch.map(trainer.runtime.place)
                condition = in_use(placed.window_condition, self.card.inputs, placed.window_target)
                drawn, carry = [], trainer.primed(placed)
                for index in range(batch.window_target.shape[1]):  # one call would keep the features of all frames
                    output, carry = translator.translate(condition.slice_time(index, index + 1), carry)
                    drawn.append(to_pixels(output.frames[0])[0])
                parts = translator.explain(condition, output)
            rows = (self._condition_images(clips, batch), drawn, to_pixels(batch.window_target[0]))
            frames += zip(*(row for row in rows if len(row)), strict=True)
        translator.train()
        torch.random.set_rng_state(generator_state)
        columns = [np.concatenate(frame, axis=0) for frame in frames]
        name = f"step-{record.step:07d}"
        spread = np.linspace(0, len(columns) - 1, min(_NUM_COLUMNS, len(columns))).round().astype(int)
        sheet = np.concatenate([columns[index] for index in spread], axis=1)
        if parts:
            panels = {"input": frames[-1][0], **{part: to_pixels(image)[0] for part, image in parts.items()}}
            sheet = np.concatenate([grid([add_caption(image, part) for part, image in panels.items()], len(spread)), sheet])
        images.write_png(self._folder.samples / f"{name}.png", sheet)
        rate = Fraction(12)
        with open_sink(self._folder.samples / f"{name}.mp4", time_base=1 / rate, frame_rate=rate, overwrite=True) as sink:
            for index, frame in enumerate(frames):
                sink.write(np.concatenate(frame, axis=1), index)

    def _condition_images(self, clips: Clips, batch: Batch) -> list[np.ndarray]:
        condition = batch.window_condition
        if condition.labels is not None and clips.table is not None:
            return [clips.table.colorize(ids.cpu().numpy()) for ids in condition.labels[0]]
        assert condition.frames is not None
        frames = condition.frames[0]
        if frames.shape[1] == 0:
            return []
        if frames.shape[1] < 3:
            return list(to_pixels(frames[:, :1].expand(-1, 3, -1, -1)))
        upscale = clips.settings.upscale
        return list(to_pixels(frames[:, :3].repeat_interleave(upscale, -2).repeat_interleave(upscale, -1)))


def sample_batches(clips: Clips, num_frames: int, num_past_frames: int) -> list[Batch]:
    """What samples show: the start of the first sequence, or a few stills of one size from all over the data."""
    count = min(num_frames, _NUM_COLUMNS, len(clips.sequences)) if clips.settings.pairs == "stills" else 1
    indices = np.linspace(0, len(clips.sequences) - 1, count).astype(int).tolist()
    has_past = all(clips.sequences[index].num_frames > num_past_frames for index in indices)
    num_primers = num_past_frames if has_past else 0  # they would leave no frame to draw
    batches = [clips.excerpt(index, 0, num_frames + num_primers, num_primers, with_flow=False) for index in indices]
    if clips.settings.paired_video is not None:
        batches = [_middle(batch, clips.settings.upscale) for batch in batches]
    return [batch for batch in batches if batch.target.shape == batches[0].target.shape]


def _middle(batch: Batch, upscale: int) -> Batch:
    """Crop paired video to at most the size of a sample."""
    height, width = batch.condition.main.shape[-2:]
    rows, columns = (side // 2 ** math.ceil(math.log2(upscale)) for side in _PAIRED_SAMPLE_SIZE)
    top, left = max(0, height - rows) // 2, max(0, width - columns) // 2

    def cropped(frames: Tensor) -> Tensor:
        scale = frames.shape[-1] // width
        return frames[..., scale * top : scale * (top + rows), scale * left : scale * (left + columns)]

    return batch.map(cropped)


def _summary_writer(folder: Folder) -> Any:
    try:
        from torch.utils.tensorboard import SummaryWriter
    except ImportError as error:
        raise MissingExtraError("train.tensorboard: tensorboard is not installed", hint=install_hint("track")) from error
    return SummaryWriter(str(folder.path / "tensorboard"))
