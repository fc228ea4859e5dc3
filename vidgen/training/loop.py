"""The training loop: the only owner of optimizers. It sees translators and batches, never a file format.

Every random number of a step comes from (seed, step, window, clip). Learning rate and data are pure functions of (stage, step)
and step. So a run that was killed and resumed from any checkpoint is the same run: bit for bit on one CPU, and up to rounding
on a GPU.
"""

import hashlib
import itertools
import math
import time
import traceback
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from typing import Any, Protocol, cast

import torch
from torch import Tensor, nn
from torch.optim.swa_utils import AveragedModel

from vidgen.errors import CheckpointError, ConfigError, TrainingError, is_out_of_memory
from vidgen.models.networks.capture import Captured
from vidgen.models.networks.optimizers import uncompiled
from vidgen.models.networks.optional import optional_weights
from vidgen.models.runtime import Runtime
from vidgen.models.translators.base import Networks, Translator
from vidgen.models.weights import checkpoints
from vidgen.models.weights.checkpoints import NUM_AVERAGED, Checkpoint, Progress
from vidgen.models.weights.files import load_into
from vidgen.training import parallel
from vidgen.training.fitting import fitting_settings
from vidgen.training.muon import MOMENTUM, Muon
from vidgen.types import Batch, Losses, OptimizerName, Output, Phase, Stage, Step

Groups = Sequence[tuple[range, Batch]]
"""Positions in the batch of an update, and the clips there, for one process."""


class Observer(Protocol):
    """Watches a run: writes logs, samples and checkpoints, and may stop it."""

    def step_done(self, record: StepRecord, trainer: Trainer) -> bool:
        """Called after each step; returns True to end the run here."""
        ...


@dataclass(frozen=True)
class LoopSettings:
    """The settings of the loop itself."""

    seed: int
    ema_decay: float | None
    max_grad_norm: float | None
    max_nonfinite_steps: int
    max_steps: int | None
    optimizer: OptimizerName = "adam"
    muon_momentum: float = MOMENTUM
    accumulate: bool = True
    cuda_graphs: bool = True


@dataclass(frozen=True)
class StepRecord:
    """Results of a step; `losses` and `accuracies` are means over its windows and clips, for all processes."""

    step: int
    total_steps: int
    stage: int
    stage_name: str
    learning_rate: float
    losses: dict[str, float]
    skipped_updates: int
    accuracies: dict[str, float] = field(default_factory=dict)


def learning_rate(stage: Stage, step_in_stage: int) -> float:
    """Linear interpolation from the stage's first to its last learning rate."""
    return stage.learning_rate + (stage.final_learning_rate - stage.learning_rate) * stage.progress(step_in_stage)


def stage_of(stages: Sequence[Stage], step: int) -> tuple[int, int]:
    """(stage index, step within it) of global step `step`, counted from 0."""
    for index, stage in enumerate(stages):
        if step < stage.num_steps:
            return index, step
        step -= stage.num_steps
    return len(stages), 0


def rescaled(stages: Sequence[Stage], step: int, factor: float) -> tuple[Stage, ...]:
    """The schedule with its length from global step `step` on scaled by `factor`; learning rates continue where they are."""
    index, num_done = stage_of(stages, step)
    done, rest = list(stages[:index]), list(stages[index:])
    if num_done:
        middle = rest[0].progress(num_done)
        done.append(replace(rest[0], num_steps=num_done, part=(rest[0].part[0], middle)))
        rest[0] = replace(rest[0], num_steps=rest[0].num_steps - num_done, part=(middle, rest[0].part[1]))
    return (*done, *(replace(stage, num_steps=max(1, round(stage.num_steps * factor))) for stage in rest))


def seed_of(*parts: int) -> int:
    """A well-mixed seed from integers."""
    digest = hashlib.sha256(",".join(map(str, parts)).encode()).digest()
    return int.from_bytes(digest[:8], "little") >> 1


class Trainer:
    """All state that changes from step to step: weights, optimizers, average, progress."""

    def __init__(
        self,
        translator: Translator[Any],
        stages: Sequence[Stage],
        settings: LoopSettings,
        networks: Networks,
        runtime: Runtime,
        progress: Progress | None = None,
    ) -> None:
        self.translator = translator
        self.stages = tuple(stages)
        self.settings = settings
        self.networks = networks
        self.runtime = runtime
        self.progress = progress or Progress()
        self.ema: AveragedModel | None = None
        if settings.ema_decay is not None:
            self.ema = AveragedModel(translator.generator, runtime.device)
        self.optimizers: dict[str, torch.optim.Optimizer] = {}
        self._learning: dict[str, tuple[str, ...]] = {}
        self._phases: tuple[Phase, ...] = ()
        self._others: dict[str, list[nn.Parameter]] = {}
        self._synchronized: dict[str, parallel.Synchronized] = {}
        self._stage_index = -1
        self._memory: Any = None
        self._captured: Captured[_Results] | None = None
        if runtime.device.type == "cuda":
            torch.backends.cudnn.benchmark = True
            self._captured = Captured(runtime.device) if settings.cuda_graphs and parallel.world_size() == 1 else None
        self.on_window: Callable[[int, int], None] | None = None
        """Called within a step with the numbers of its finished windows and of all."""

    @property
    def total_steps(self) -> int:
        total = sum(stage.num_steps for stage in self.stages)
        return min(total, self.settings.max_steps or total)

    def begin_stage(self, index: int) -> None:
        """Create the phases of a stage; an optimizer is kept as long as its phase trains the same parameters."""
        stage = self.stages[index]
        self.translator.begin(stage)
        self._phases = self.translator.phases(stage)
        names = {parameter: name for name, parameter in self.translator.named_parameters()}
        optimizers: dict[str, torch.optim.Optimizer] = {}
        for phase in self._phases:
            learning = tuple(names[parameter] for parameter in phase.parameters())
            if self._learning.get(phase.name) == learning:
                optimizers[phase.name] = self.optimizers[phase.name]
            else:
                momentum = phase.optimizer.muon_momentum
                kind = self.settings.optimizer if phase.name == "generator" or momentum else "adam"
                optimizers[phase.name] = _optimizer(phase, stage.learning_rate, kind, momentum or self.settings.muon_momentum)
            self._learning[phase.name] = learning
        self.optimizers = optimizers
        learners = {parameter for phase in self._phases for parameter in phase.parameters()}
        for parameter in self.translator.parameters():
            parameter.requires_grad_(parameter in learners)
        self._others = {phase.name: list(learners.difference(phase.parameters())) for phase in self._phases}
        self._synchronized = {phase.name: parallel.Synchronized(self.translator, phase) for phase in self._phases}
        self._stage_index = index
        self._memory = None

    def calibrate(self, batches: Iterable[Batch]) -> None:
        """Let the translator measure the data before the first step of a new run."""
        self.translator.calibrate(batches, self.networks)

    def run(self, batches: Callable[[int], Groups], observer: Observer) -> None:
        """Train from the present progress to the end of the schedule, or until the observer stops it.

        Args:
            batches: step -> this process's groups of clips of that step.

        Raises:
            TrainingError: losses stay non-finite, or memory runs out.
        """
        while self.progress.step < self.total_steps:
            started = time.monotonic()
            index, step_in_stage = stage_of(self.stages, self.progress.step)
            if index != self._stage_index:
                self.begin_stage(index)
            groups: Groups = ()
            try:
                groups = batches(self.progress.step)
                record = self._step(index, step_in_stage, groups)
            except (RuntimeError, MemoryError) as error:
                if not is_out_of_memory(error):
                    raise
                traceback.clear_frames(error.__traceback__)  # they hold the tensors of the failed step
                raise self._lack_of_memory(self.stages[index], groups) from error
            following, _ = stage_of(self.stages, self.progress.step + 1)
            self.progress = replace(
                self.progress,
                step=self.progress.step + 1,
                stage=following,
                nonfinite_steps=self.progress.nonfinite_steps + 1 if record.skipped_updates else 0,
                seconds=self.progress.seconds + time.monotonic() - started,
            )
            if self.progress.nonfinite_steps > self.settings.max_nonfinite_steps:
                limit = self.settings.max_nonfinite_steps
                worst = [name for name, value in record.losses.items() if not math.isfinite(value)]
                raise TrainingError(
                    f"step {record.step}: {'losses ' + ', '.join(worst) if worst else 'gradients'} not finite for "
                    f"{self.progress.nonfinite_steps} consecutive steps (train.max_nonfinite_steps: {limit})",
                    hint="the last checkpoint is good; lower the learning rate or set train.max_grad_norm",
                )
            if observer.step_done(record, self):
                return

    def _lack_of_memory(self, stage: Stage, groups: Groups) -> TrainingError:
        """Describe it, with settings that were tried and fit. These trials change the weights, so the run has to end."""

        def attempt(batch: Batch) -> None:
            self.translator.zero_grad()
            self._updates(Step(stage), 0.0, self._phases, [0], [batch.map(self.runtime.place)])

        self._captured = self.on_window = self._memory = None
        is_alone = bool(groups) and parallel.world_size() == 1  # other processes would not follow the trials
        fitting = fitting_settings(attempt, groups[0][1], self.translator.size_multiple) if is_alone else []
        smaller = " ".join(f"`set` {change}" for change in fitting) or "a lower train.micro_batch_size or data.width"
        return TrainingError(
            f"out of memory on {self.runtime.device}; the run can resume from its last checkpoint once more is free",
            hint=f"{'a new run fits with' if fitting else 'try a new run with'} {smaller}",
        )

    def _step(self, index: int, step_in_stage: int, groups: Groups) -> StepRecord:
        stage = self.stages[index]
        rate = learning_rate(stage, step_in_stage)
        phases = [phase for phase in self._phases if self.progress.step % phase.every == 0]
        starts, batches = [indices.start for indices, _ in groups], [batch.map(self.runtime.place) for _, batch in groups]
        self.translator.train()
        if self._captured is None or not stage.is_capturable:
            results = self._updates(Step(stage, stage.progress(step_in_stage)), rate, phases, starts, batches)
        else:

            def updates(tensors: Sequence[Tensor]) -> _Results:
                numbers, rest = tensors[0], iter(tensors[1:])
                step = Step(stage, cast(float, numbers[0]))
                return self._updates(step, numbers[1], phases, starts, [batch.map(lambda _: next(rest)) for batch in batches])

            self._seed(0, starts[0])
            numbers = self.runtime.place(self.runtime.pinned(torch.tensor([stage.progress(step_in_stage), rate])))
            kind = replace(stage, num_steps=1, part=(0.0, 1.0)), [phase.name for phase in phases]
            results = self._captured(updates, [numbers, *(tensor for batch in batches for tensor in batch.tensors)], kind)
        losses, accuracies, skipped = results.read()
        return StepRecord(self.progress.step + 1, self.total_steps, index, stage.name, rate, losses, skipped, accuracies)

    def _updates(
        self, step: Step, rate: float | Tensor, phases: Sequence[Phase], starts: Sequence[int], batches: list[Batch]
    ) -> _Results:
        """Make the updates of a step. On a GPU, this reads no value back, so it can run ahead of the GPU, or be recorded."""
        is_for_graph = isinstance(rate, Tensor)
        is_recorded = is_for_graph and torch.cuda.is_current_stream_capturing()
        for phase in phases:
            scales = phase.optimizer.module_scales or (1.0,)
            for options, scale in zip(self.optimizers[phase.name].param_groups, scales, strict=True):
                options.update(lr=rate * phase.optimizer.learning_rate_scale * scale, capturable=is_recorded)
        windows = [batch.windows(step.stage.window_frames) for batch in batches]
        carries = [self.primed(batch) for batch in batches]
        results = _Results()
        num_together = len(batches) if self.settings.accumulate else 1
        updates = list(itertools.product(range(len(windows[0])), range(0, len(batches), num_together)))
        for number, (window, first) in enumerate(updates, start=1):
            leads = True  # whether the first phase, which the average follows, learns from this window
            for group in range(first, first + num_together):
                last = group == first + num_together - 1
                if not is_for_graph:
                    self._seed(window, starts[group])
                batch = windows[group][window]
                with self.runtime.autocast():
                    output, carry = self.translator.rollout(batch, step, carries[group])
                carries[group] = carry if carry is None else carry.detach()
                for phase in phases:
                    if not self.translator.applies(phase, batch):
                        leads = leads and phase is not phases[0]
                        continue
                    seen = output
                    for repeat in range(phase.repeats):
                        if repeat:
                            with self.runtime.autocast():
                                seen = self.translator.next_output(phase, step, batch, seen)
                        losses = self._backward(phase, step, batch, seen, reduce=last, share=1 / num_together)
                        for name, value in losses.items():
                            results.losses[name].append(value.detach().float())
                        if last:
                            results.skips.append(self._update(phase))
                for name, value in output.accuracies.items():
                    results.accuracies[name].append(value.float())
            for phase in phases:
                self.optimizers[phase.name].zero_grad(set_to_none=True)
            if leads:
                self._update_ema()
            if self.on_window is not None:
                self.on_window(number, len(updates))
        return results

    def _seed(self, window: int, first_clip: int) -> None:
        torch.manual_seed(seed_of(self.settings.seed, self.progress.step, window, first_clip))

    def primed(self, batch: Batch) -> Any:
        """The state at the start of a clip's first rollout: from its primer frames, or else what the stage remembers."""
        if batch.primer_frames:
            primer = batch.condition.slice_time(0, batch.primer_frames)
            with torch.no_grad(), self.runtime.autocast():
                return self.translator.prime(primer, batch.target[:, : batch.primer_frames])
        if self._memory is None:
            with torch.no_grad(), self.runtime.autocast():
                self._memory = self.translator.memory(self.stages[self._stage_index], batch)
        return self._memory

    def _backward(self, phase: Phase, step: Step, batch: Batch, output: Output, *, reduce: bool, share: float) -> Losses:
        """Add the gradients of a phase's losses to its parameters, with everything else frozen."""
        frozen, synchronized = self._others[phase.name], self._synchronized[phase.name]
        for parameter in frozen:
            parameter.requires_grad_(False)
        try:
            with synchronized.without_reduction(skip=not reduce):
                with self.runtime.autocast():
                    losses = synchronized.losses(step, batch, output, self.networks)
                total = torch.stack([loss.float() for loss in losses.values()]).sum() * share
                total.backward()
        finally:
            for parameter in frozen:
                parameter.requires_grad_(True)
        return losses

    def _update(self, phase: Phase) -> Tensor:
        """Take an optimizer step and clear the gradients. Returns 1 if it was skipped because a gradient is not finite, else 0."""
        parameters = [parameter for parameter in phase.parameters() if parameter.grad is not None]
        optimizer, limit = self.optimizers[phase.name], self.settings.max_grad_norm
        norm = nn.utils.get_total_norm([cast(Tensor, parameter.grad) for parameter in parameters]).to(self.runtime.device)
        if limit is not None:
            nn.utils.clip_grads_with_norm_(parameters, limit, norm)
        is_skipped = (~norm.isfinite()).float()
        if decides_itself := is_skipped.device.type not in ("cpu", "mps"):
            optimizer.found_inf = is_skipped  # type: ignore[attr-defined]
        if decides_itself or not is_skipped:
            for _ in range(phase.optimizer.num_updates):
                optimizer.step()
        optimizer.zero_grad(set_to_none=True)
        return is_skipped

    @torch.no_grad()
    def _update_ema(self) -> None:
        """Update the moving average, whose decay is at most (1 + n) / (10 + n) after n updates.

        So the average of a short run is not mostly its first weights. Source: the moving averages of TensorFlow and of StyleGAN.
        """
        if self.ema is None or self.settings.ema_decay is None:
            return
        count, average, generator = self.ema.n_averaged, self.ema.module, self.translator.generator
        share = torch.where(count == 0, 1.0, (9 / (10 + count)).clamp(min=1 - self.settings.ema_decay))
        for averaged, parameter in zip(average.parameters(), generator.parameters(), strict=True):
            averaged.lerp_(parameter, share)
        for copied, buffer in zip(average.buffers(), generator.buffers(), strict=True):
            copied.copy_(buffer)
        count.add_(1)

    # -- state ----------------------------------------------------------------------------------------------------------

    def restore(self, saved: Checkpoint) -> None:
        """Resume from a checkpoint: weights, progress, optimizers, average.

        Raises:
            CheckpointError: it is incomplete, or belongs to another model.
        """
        model, optimizers = saved.read(checkpoints.MODEL), saved.read(checkpoints.OPTIMIZERS)
        if model is None or optimizers is None:
            raise CheckpointError(f"{saved.path}: has no weights or no optimizers, so training cannot resume from it")
        load_into(self.translator, model.tensors, str(saved.path))
        self.progress = saved.progress
        index, _ = stage_of(self.stages, max(0, saved.progress.step - 1))
        self.begin_stage(index)
        added = map(self.translator.get_parameter, optional_weights(self.translator) - model.tensors.keys())
        checkpoints.fill_optimizers(self.optimizers, optimizers.tensors, added)
        ema = saved.read(saved.ema) if saved.ema is not None else None
        if ema is not None:
            self.fill_ema(ema.tensors)

    def ema_tensors(self) -> Mapping[str, Tensor] | None:
        """The generator's averaged weights and their number of updates, or None without an average."""
        if self.ema is None:
            return None
        return {**self.ema.module.state_dict(), NUM_AVERAGED: self.ema.n_averaged}

    @contextmanager
    def averaged(self) -> Iterator[None]:
        """Use the generator with its averaged weights, if there are any, while the block runs."""
        pairs: list[tuple[nn.Parameter, nn.Parameter]] = []
        if self.ema is not None:
            pairs = list(zip(self.translator.generator.parameters(), self.ema.module.parameters(), strict=True))
        _swap(pairs)
        try:
            yield
        finally:
            _swap(pairs)

    def fill_ema(self, tensors: Mapping[str, Tensor]) -> None:
        """The inverse of `ema_tensors`."""
        if self.ema is not None:
            weights = dict(tensors)
            self.ema.n_averaged.copy_(weights.pop(NUM_AVERAGED))
            self.ema.module.load_state_dict(weights)


@dataclass(frozen=True)
class _Results:
    """Scalars of the updates of a step, which are still on their device."""

    losses: dict[str, list[Tensor]] = field(default_factory=lambda: defaultdict(list))
    accuracies: dict[str, list[Tensor]] = field(default_factory=lambda: defaultdict(list))
    skips: list[Tensor] = field(default_factory=list)

    def read(self) -> tuple[dict[str, float], dict[str, float], int]:
        """Return the mean losses and accuracies over all processes, and the number of skipped updates, with a single copy."""
        losses, accuracies = sorted(self.losses), sorted(self.accuracies)
        lists = [*map(self.losses.__getitem__, losses), *map(self.accuracies.__getitem__, accuracies), self.skips]
        if not self.skips:
            return {}, {}, 0
        *scalars, skips = torch.stack([*itertools.chain(*lists)]).cpu().double().split([*map(len, lists)])
        means = iter(parallel.mean_over_processes(torch.stack([values.mean() for values in scalars])).tolist())
        return {name: next(means) for name in losses}, {name: next(means) for name in accuracies}, int(skips.sum())


def _swap(pairs: Iterable[tuple[nn.Parameter, nn.Parameter]]) -> None:
    for one, other in pairs:
        one.data, other.data = other.data, one.data


def _optimizer(phase: Phase, rate: float, kind: OptimizerName, muon_momentum: float) -> torch.optim.Optimizer:
    """Adam, fused, or Muon; with one group of parameters per module of the phase if their learning rates differ."""
    options = phase.optimizer
    groups: Any = phase.parameters()
    if options.module_scales:
        groups = [{"params": list(module.parameters())} for module in phase.modules]
    if kind == "muon":
        if options.weight_decay:
            raise ConfigError("train.optimizer: muon has no weight decay, which this model needs")
        return uncompiled(Muon)(groups, rate, options.betas, muon_momentum, options.muon_smallest_side)
    if options.weight_decay:
        return uncompiled(torch.optim.AdamW)(groups, lr=rate, betas=options.betas, weight_decay=options.weight_decay, fused=True)
    return uncompiled(torch.optim.Adam)(groups, lr=rate, betas=options.betas, fused=True)
