"""Training of the flow network: supervised on synthetic pairs, then unsupervised on the frames of a video.

A step is a pure function of (seed, step) and the current weights, so a resumed run is bit-identical on the same machine.
A run lives in a folder: `last.safetensors` (the complete state for resuming), `weights.safetensors` (only the network),
`log.jsonl`.
"""

import itertools
import json
import logging
import math
from collections.abc import Callable, Sequence
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any, Literal

import numpy as np
import torch
from safetensors.torch import load as parse_safetensors
from safetensors.torch import save as format_safetensors
from torch import Tensor

from flow.engines import load_network
from flow.errors import FlowError
from flow.losses import endpoint_error, multilevel_loss, unsupervised_loss
from flow.network import FlowNetwork
from flow.pixels import normalize
from flow.synthetic import KnownPair, Scenes, Texture
from vidgen.errors import TrainingError, printable
from vidgen.models.networks.layers import without_autocast
from vidgen.models.runtime import Runtime
from vidgen.models.translators.base import Networks, Translator
from vidgen.models.weights.checkpoints import Progress, fill_optimizers, optimizer_tensors
from vidgen.models.weights.files import text_metadata
from vidgen.system import durable, progress
from vidgen.training.loop import LoopSettings, StepRecord, Trainer
from vidgen.types import Batch, Condition, Losses, OptimizerSettings, Output, Phase, Stage, Step

messages = logging.getLogger(__name__)

CHECKPOINT = "last.safetensors"
WEIGHTS = "weights.safetensors"
LOG = "log.jsonl"
LOCK = "run.lock"
"""Name of a lock file that callers may hold in the folder of a run."""
_FINAL_LEARNING_RATE_SHARE = 0.01
_NUM_COSINE_STAGES = 32
"""So many straight pieces follow a cosine within 0.1 % of its height."""
_MAX_GRADIENT_NORM = 1.0
_NUM_HELD_OUT = 16
_HALVING_FROM = 128

Evaluation = Callable[[FlowNetwork], dict[str, float]]
"""network -> name -> number for the log."""


@dataclass(frozen=True)
class TrainConfig:
    """Settings of a training.

    Attributes:
        num_steps: steps of the whole run; the learning rate follows a cosine down to 1 %.
        batch_size: pairs per step.
        height, width: of the training images or crops, multiples of 16.
        learning_rate: maximum, reached after `warmup_steps`.
        weight_decay: for AdamW.
        motion_scale, known_share, max_noise: see `Scenes`; synthetic training only.
        smoothness_weight: see `unsupervised_loss`; fine-tuning only.
        precision: "bfloat16" is used for convolutions on CPUs where it is fast; costs and losses stay float32.
        seed: seed of the run.
        checkpoint_every_steps: interval between checkpoints with evaluation.
    """

    num_steps: int = 20_000
    batch_size: int = 4
    height: int = 160
    width: int = 192
    learning_rate: float = 8e-4
    warmup_steps: int = 300
    weight_decay: float = 1e-4
    motion_scale: float = 3.0
    known_share: float = 0.3
    smoothness_weight: float = 0.2
    precision: Literal["float32", "bfloat16"] = "float32"
    seed: int = 0
    checkpoint_every_steps: int = 500
    max_noise: float = 0.03

    def __post_init__(self) -> None:
        if self.height % _Estimator.size_multiple or self.width % _Estimator.size_multiple:
            raise FlowError(f"height and width: must be multiples of {_Estimator.size_multiple}, got {self.height}x{self.width}")


def train_supervised(
    folder: Path,
    config: TrainConfig,
    *,
    textures: Sequence[Texture] = (),
    known_pairs: Sequence[KnownPair] = (),
    initial: Path | str | None = None,
    evaluate: Evaluation = lambda network: {},
    device: str = "cpu",
) -> Path:
    """Train on synthetic pairs, or resume the run in `folder`.

    Args:
        folder: of the run.
        config: must be unchanged when resuming.
        textures: images for the layers, in addition to procedural textures; `flow.synthetic.read_textures` reads a folder.
        known_pairs: pairs with known flow to mix in, `config.known_share` of all; at least as large as the training images.
        initial: initial weights; ignored when resuming.
        evaluate: called at every checkpoint; its numbers are logged with the error on held-out synthetic pairs.
        device: torch device.

    Returns:
        The weights file.

    Raises:
        FlowError: the folder contains another run.
        TrainingError: a gradient is not finite, or memory runs out.
    """
    scenes = Scenes(
        config.height,
        config.width,
        textures,
        config.seed,
        motion_scale=config.motion_scale,
        known_pairs=known_pairs,
        known_share=config.known_share,
        max_noise=config.max_noise,
    )
    held_out = Scenes(config.height, config.width, (), config.seed + 1).batch(0, _NUM_HELD_OUT)

    def batch(step: int) -> Batch:
        pairs = scenes.batch(step, config.batch_size)
        return replace(_batch(pairs.first, pairs.second), flow=pairs.flow[:, None], confidence=pairs.visible[:, None].float())

    def evaluate_all(network: FlowNetwork) -> dict[str, float]:
        flow = network(held_out.first.to(device), held_out.second.to(device)).cpu()
        error = float(endpoint_error(flow, held_out.flow, held_out.visible))
        return {"held_out_endpoint_error": error, **evaluate(network)}

    return _train(folder, config, batch, evaluate_all, initial, device)


def fine_tune(
    folder: Path,
    config: TrainConfig,
    clip: Tensor,
    *,
    initial: Path | str | None = None,
    evaluate: Evaluation = lambda network: {},
    device: str = "cpu",
) -> Path:
    """Adapt the network to a video without ground truth (census, smoothness, occlusion), or resume the run in `folder`.

    Args:
        clip: uint8 [T,3,H,W] RGB, T at least 2, at least `config.height` x `config.width`; consecutive frames are pairs.

    The other arguments, the result and the errors are those of `train_supervised`.
    """
    if clip.ndim != 4 or clip.shape[1] != 3 or clip.dtype != torch.uint8 or len(clip) < 2:
        raise FlowError(f"clip: must be uint8 [T,3,H,W] with 2 frames or more, got {clip.dtype} {tuple(clip.shape)}")
    if clip.shape[2] < config.height or clip.shape[3] < config.width:
        raise FlowError(f"clip: {clip.shape[3]}x{clip.shape[2]} is smaller than the crops of {config.width}x{config.height}")
    return _train(folder, config, lambda step: _batch(*_draw_crops(clip, config, step)), evaluate, initial, device)


def stages(config: TrainConfig) -> list[Stage]:
    """The schedule: a linear warm-up, then a cosine down to 1 %."""
    peak, warmup = config.learning_rate, config.warmup_steps
    length = max(1, config.num_steps - warmup)

    def rate(step: int) -> float:
        return peak * (_FINAL_LEARNING_RATE_SHARE + (1 - _FINAL_LEARNING_RATE_SHARE) * (1 + math.cos(math.pi * step / length)) / 2)

    ends = sorted({piece * length // _NUM_COSINE_STAGES for piece in range(_NUM_COSINE_STAGES + 1)})
    decay = [Stage("decay", stop - start, rate(start), rate(stop)) for start, stop in itertools.pairwise(ends)]
    return [Stage("warm-up", warmup, peak / warmup, peak + peak / warmup), *decay] if warmup else decay


class _Estimator(Translator[Any]):
    """The flow network for the training loop. The condition is the first image of a pair, and the target the second."""

    generator: FlowNetwork
    size_multiple = 16

    def __init__(self, network: FlowNetwork, config: TrainConfig) -> None:
        super().__init__()
        self.generator, self.config = network, config

    def translate(self, condition: Condition, carry: None = None) -> tuple[Output, None]:
        raise NotImplementedError("it draws no frames; `flow.engines.Learned` runs the trained network")

    def rollout(self, batch: Batch, step: Step, carry: None = None) -> tuple[Output, None]:
        first, second = batch.condition.main[:, 0], batch.target[:, 0]
        if batch.flow is None:
            flows = self.generator(torch.cat([first, second]), torch.cat([second, first])).chunk(2)
        else:  # every other step starts from images of half the size, as large ones do in use
            is_halved = min(first.shape[-2:]) >= _HALVING_FROM and torch.rand(()) < 0.5
            flows = self.generator.pyramid(first, second, num_halvings=int(is_halved))
        return Output(batch.condition.main, extras={"flows": flows}), None

    def phases(self, stage: Stage) -> tuple[Phase, ...]:
        settings = OptimizerSettings(betas=(0.9, 0.999), weight_decay=self.config.weight_decay)
        return (Phase("optimizer", (self.generator,), settings),)

    def losses(self, phase: Phase, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        first, second, flows = batch.condition.main[:, 0], batch.target[:, 0], output.extras["flows"]
        with without_autocast(first):
            if batch.flow is None or batch.confidence is None:
                return unsupervised_loss(first, second, *flows, smoothness_weight=self.config.smoothness_weight)
            return {"endpoint": multilevel_loss(flows, batch.flow[:, 0], batch.confidence[:, 0].bool())}


@dataclass(frozen=True)
class _Recorder:
    """Evaluates and saves a run at its checkpoints."""

    folder: Path
    config: TrainConfig
    network: FlowNetwork
    evaluate: Evaluation
    log: list[str]
    report: Callable[[int], None]

    def step_done(self, record: StepRecord, trainer: Trainer) -> bool:
        if record.skipped_updates:
            raise TrainingError(f"step {record.step}: the gradient is not finite")
        if record.step % self.config.checkpoint_every_steps == 0 or record.step == record.total_steps:
            with torch.no_grad():
                values = record.losses | self.evaluate(self.network.eval())
            self.log.append(json.dumps({"step": record.step, "seconds": round(trainer.progress.seconds, 1), **values}))
            self.save(trainer)
            numbers = ", ".join(f"{name} {value:.3f}" for name, value in values.items())
            messages.info("step %d of %d: %s", record.step, record.total_steps, numbers)
        self.report(record.step)
        return False

    def save(self, trainer: Trainer) -> None:
        weights = {name: value.cpu() for name, value in self.network.state_dict().items()}
        tensors = {f"network.{name}": value for name, value in weights.items()}
        tensors |= {name.replace("/", "."): value.cpu() for name, value in optimizer_tensors(trainer.optimizers).items()}
        # A single entry, since safetensors writes several in random order; equal weights thus give equal bytes.
        metadata = {"training": json.dumps({"step": trainer.progress.step, "config": asdict(self.config)})}
        durable.write_text(self.folder / LOG, "".join(line + "\n" for line in self.log))
        durable.write_bytes(self.folder / CHECKPOINT, format_safetensors(tensors, metadata))
        durable.write_bytes(self.folder / WEIGHTS, format_safetensors(weights, metadata))


def _train(
    folder: Path, config: TrainConfig, batch: Callable[[int], Batch], evaluate: Evaluation, initial: Path | str | None, device: str
) -> Path:
    check_folder(folder)
    network = _new_network(config, initial).to(device)
    settings = LoopSettings(config.seed, None, _MAX_GRADIENT_NORM, max_nonfinite_steps=1, max_steps=config.num_steps)
    runtime = Runtime(torch.device(device), use_bf16=config.precision == "bfloat16")
    trainer = Trainer(_Estimator(network, config), stages(config), settings, {}, runtime)
    if (folder / CHECKPOINT).exists():
        _resume(folder / CHECKPOINT, config, trainer)
    with progress.task(f"training flow in {printable(folder)}", config.num_steps) as report:
        recorder = _Recorder(folder, config, network, evaluate, _read_log(folder, trainer.progress.step), report)
        if trainer.progress.step == config.num_steps:  # it may have been interrupted between the last two files
            recorder.save(trainer)
        try:
            trainer.run(lambda step: [(range(config.batch_size), batch(step))], recorder)
        except TrainingError as error:
            change = "a lower `learning_rate`" if error.__cause__ is None else "a lower `batch_size`"
            raise TrainingError(str(error), hint=f"try a new run with {change}") from error
    return folder / WEIGHTS


def _batch(first: Tensor, second: Tensor) -> Batch:
    """Pairs of images [N,3,H,W] as clips of one frame."""
    return Batch(Condition(frames=first[:, None]), second[:, None])


def _new_network(config: TrainConfig, initial: Path | str | None) -> FlowNetwork:
    if initial is not None:
        return load_network(initial)
    with torch.random.fork_rng(devices=[]):
        torch.manual_seed(config.seed)
        return FlowNetwork()


def _draw_crops(clip: Tensor, config: TrainConfig, step: int) -> tuple[Tensor, Tensor]:
    """Consecutive frames of a clip, with the same crop, in random order: two float [N,3,H,W] in -1..1."""
    random = np.random.default_rng([config.seed, step])
    firsts, seconds = [], []
    for _ in range(config.batch_size):
        time_index = int(random.integers(len(clip) - 1))
        top = int(random.integers(clip.shape[2] - config.height + 1))
        left = int(random.integers(clip.shape[3] - config.width + 1))
        pair = clip[time_index : time_index + 2, :, top : top + config.height, left : left + config.width]
        first, second = pair.flip(0) if random.random() < 0.5 else pair
        firsts.append(first)
        seconds.append(second)
    first, second = (normalize(torch.stack(images)) for images in (firsts, seconds))
    return first, second


def _resume(path: Path, config: TrainConfig, trainer: Trainer) -> None:
    try:
        data = path.read_bytes()
        tensors, metadata = parse_safetensors(data), text_metadata(data)
        if "training" in metadata:
            training = json.loads(metadata["training"])
            step, before = int(training["step"]), training["config"]
        else:  # of 0.1
            step, before = int(metadata["step"]), json.loads(metadata["config"])
    except Exception as error:
        raise FlowError(f"{path}: not a checkpoint of a flow training ({type(error).__name__})") from error
    before = {"max_noise": TrainConfig.max_noise, **before}  # earlier releases had no such setting
    changed = [f"{name} was {before.get(name)}, is {value}" for name, value in asdict(config).items() if before.get(name) != value]
    if changed:
        raise FlowError(f"{path}: was started with another configuration ({'; '.join(changed)})", hint="choose another folder")
    weights = {name.removeprefix("network."): tensors.pop(name) for name in list(tensors) if name.startswith("network.")}
    trainer.translator.generator.load_state_dict(weights)
    trainer.progress = Progress(step)
    trainer.begin_stage(0)
    fill_optimizers(trainer.optimizers, {name.replace(".", "/"): value for name, value in tensors.items()})


def check_folder(folder: Path) -> None:
    """Refuse a folder that contains other files but no run.

    Raises:
        FlowError: it does, or is a file.
    """
    if folder.exists() and not folder.is_dir():
        raise FlowError(f"{folder}: is a file, not a folder", hint="choose another folder for the run")
    if not folder.is_dir() or (folder / CHECKPOINT).is_file():
        return
    entries = sorted(path.name for path in folder.iterdir() if not path.name.startswith(".") and path.name != LOCK)
    if entries == [LOG] and _read_log(folder, 1 << 62):  # interrupted during its first save
        return
    if entries:
        raise FlowError(f"{folder}: contains no run, but other files, such as {entries[0]!r}", hint="choose another folder")


def _read_log(folder: Path, step: int) -> list[str]:
    """The readable lines of the log up to `step`."""
    path = folder / LOG
    if not step or not path.is_file():
        return []
    lines = []
    for line in path.read_bytes().decode("utf-8", "replace").splitlines():
        try:
            if json.loads(line)["step"] <= step:
                lines.append(line)
        except ValueError, KeyError, TypeError, RecursionError:
            continue
    return lines
