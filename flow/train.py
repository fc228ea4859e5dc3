"""Training of the flow network: supervised on synthetic pairs, then unsupervised on the frames of a video.

A step is a pure function of (seed, step) and the current weights, so a resumed run is bit-identical on the same machine.
A run lives in a folder: `last.safetensors` (the complete state for resuming), `weights.safetensors` (only the network),
`log.jsonl`.
"""

import json
import logging
import math
import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any, Literal

import numpy as np
import torch
from safetensors.torch import load as parse_safetensors
from safetensors.torch import save as format_safetensors
from torch import Tensor, nn

from flow.engines import load_network
from flow.errors import FlowError
from flow.files import write_atomically
from flow.losses import endpoint_error, multilevel_loss, unsupervised_loss
from flow.network import FlowNetwork
from flow.pixels import normalize
from flow.synthetic import KnownPair, Scenes, Texture

messages = logging.getLogger(__name__)

CHECKPOINT = "last.safetensors"
WEIGHTS = "weights.safetensors"
LOG = "log.jsonl"
LOCK = "run.lock"
"""Name of a lock file that callers may hold in the folder of a run."""
_SIZE_MULTIPLE = 16
_FINAL_LEARNING_RATE_SHARE = 0.01
_MAX_GRADIENT_NORM = 1.0
_NUM_HELD_OUT = 16
_HALVING_FROM = 128

StepLosses = Callable[[FlowNetwork, int], dict[str, Tensor]]
"""(network, step) -> name -> scalar, already weighted; the sum is minimized."""

Evaluation = Callable[[FlowNetwork], dict[str, float]]
"""network -> name -> number for the log."""


Follow = Callable[[range], Iterable[int]]
"""Wraps the range of steps to report progress."""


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
        for name in ("num_steps", "batch_size", "height", "width", "learning_rate", "checkpoint_every_steps"):
            if not getattr(self, name) > 0:
                raise FlowError(f"{name}: must be above 0, got {getattr(self, name)}")
        if self.height % _SIZE_MULTIPLE or self.width % _SIZE_MULTIPLE:
            raise FlowError(f"height and width: must be multiples of {_SIZE_MULTIPLE}, got {self.height}x{self.width}")
        if self.precision not in ("float32", "bfloat16"):
            raise FlowError(f"precision: must be float32 or bfloat16, got {self.precision!r}")


def train_supervised(
    folder: Path | str,
    config: TrainConfig,
    *,
    textures: Sequence[Texture] = (),
    known_pairs: Sequence[KnownPair] = (),
    initial: Path | str | None = None,
    evaluate: Evaluation | None = None,
    device: str = "cpu",
    follow: Follow = iter,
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
        follow: wraps the remaining steps, to display progress.

    Returns:
        The weights file.

    Raises:
        FlowError: the folder contains another run, the loss is not finite, or a file cannot be read or written.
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

    def losses(network: FlowNetwork, step: int) -> dict[str, Tensor]:
        pairs = scenes.batch(step, config.batch_size)
        first, second, truth, visible = (value.to(device) for value in (pairs.first, pairs.second, pairs.flow, pairs.visible))
        with _precision(config, device):
            flows = network.pyramid(first, second, num_halvings=_draw_num_halvings(config, step))
        return {"endpoint": multilevel_loss(flows, truth, visible)}

    def evaluate_all(network: FlowNetwork) -> dict[str, float]:
        flow = network(held_out.first.to(device), held_out.second.to(device)).cpu()
        error = float(endpoint_error(flow, held_out.flow, held_out.visible))
        return {"held_out_endpoint_error": error, **(evaluate(network) if evaluate else {})}

    return _run(Path(folder), config, losses, evaluate_all, initial, device, follow)


def fine_tune(
    folder: Path | str,
    config: TrainConfig,
    clip: Tensor,
    *,
    initial: Path | str | None = None,
    evaluate: Evaluation | None = None,
    device: str = "cpu",
    follow: Follow = iter,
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

    def losses(network: FlowNetwork, step: int) -> dict[str, Tensor]:
        first, second = (images.to(device) for images in _draw_crops(clip, config, step))
        with _precision(config, device):
            forward, backward = network(torch.cat([first, second]), torch.cat([second, first])).chunk(2)
        return unsupervised_loss(first, second, forward, backward, smoothness_weight=config.smoothness_weight)

    return _run(Path(folder), config, losses, evaluate or (lambda network: {}), initial, device, follow)


def learning_rate(config: TrainConfig, step: int) -> float:
    """The learning rate of a step: a linear warm-up, then a cosine down to 1 %."""
    if step < config.warmup_steps:
        return config.learning_rate * (step + 1) / config.warmup_steps
    progress = (step - config.warmup_steps) / max(1, config.num_steps - config.warmup_steps)
    share = _FINAL_LEARNING_RATE_SHARE + (1 - _FINAL_LEARNING_RATE_SHARE) * (1 + math.cos(math.pi * progress)) / 2
    return config.learning_rate * share


def _run(
    folder: Path,
    config: TrainConfig,
    losses: StepLosses,
    evaluate: Evaluation,
    initial: Path | str | None,
    device: str,
    follow: Follow,
) -> Path:
    check_folder(folder)
    network = _new_network(config, initial).to(device)
    optimizer = torch.optim.AdamW(network.parameters(), lr=config.learning_rate, weight_decay=config.weight_decay)
    start = _resume(folder, config, network, optimizer)
    log = _read_log(folder, start)
    if start == config.num_steps:  # it may have been interrupted between the last two files
        _save(folder, config, network, optimizer, start, log)
    began = time.monotonic()
    for step in follow(range(start, config.num_steps)):
        values = _step(network, optimizer, losses, learning_rate(config, step), step)
        done = step + 1
        if done % config.checkpoint_every_steps == 0 or done == config.num_steps:
            values |= _evaluated(network, evaluate)
            log.append(json.dumps({"step": done, "seconds": round(time.monotonic() - began, 1), **values}))
            _save(folder, config, network, optimizer, done, log)
            messages.info(
                "step %d of %d: %s", done, config.num_steps, ", ".join(f"{name} {value:.3f}" for name, value in values.items())
            )
    return folder / WEIGHTS


def _step(network: FlowNetwork, optimizer: torch.optim.Optimizer, losses: StepLosses, rate: float, step: int) -> dict[str, float]:
    for group in optimizer.param_groups:
        group["lr"] = rate
    optimizer.zero_grad(set_to_none=True)
    terms = losses(network, step)
    torch.stack(list(terms.values())).sum().backward()
    norm = nn.utils.clip_grad_norm_(network.parameters(), _MAX_GRADIENT_NORM)
    if not norm.isfinite():
        raise FlowError(
            f"step {step}: the gradient is not finite", hint="resume from the last checkpoint with a lower learning_rate"
        )
    optimizer.step()
    return {name: float(term.detach()) for name, term in terms.items()}


@torch.no_grad()
def _evaluated(network: FlowNetwork, evaluate: Evaluation) -> dict[str, float]:
    network.eval()
    values = evaluate(network)
    network.train()
    return values


def _new_network(config: TrainConfig, initial: Path | str | None) -> FlowNetwork:
    if initial is not None:
        return load_network(initial).requires_grad_(True).train()
    with torch.random.fork_rng(devices=[]):
        torch.manual_seed(config.seed)
        return FlowNetwork()


def _draw_num_halvings(config: TrainConfig, step: int) -> int:
    """Start every other step from half-size images, as for large images at inference."""
    enough = min(config.height, config.width) >= _HALVING_FROM
    return int(enough and np.random.default_rng([config.seed, step]).random() < 0.5)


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


def _save(
    folder: Path, config: TrainConfig, network: FlowNetwork, optimizer: torch.optim.Optimizer, step: int, log: list[str]
) -> None:
    weights = {name: value.detach().cpu().contiguous() for name, value in network.state_dict().items()}
    tensors = {f"network.{name}": value for name, value in weights.items()}
    for index, state in optimizer.state_dict()["state"].items():
        tensors.update({f"optimizer.{index}.{name}": value.cpu().contiguous() for name, value in state.items()})
    # A single entry, since safetensors writes several in random order; equal weights thus give equal bytes.
    metadata = {"training": json.dumps({"step": step, "config": asdict(config)})}
    write_atomically(folder / LOG, "".join(line + "\n" for line in log).encode())
    write_atomically(folder / CHECKPOINT, format_safetensors(tensors, metadata))
    write_atomically(folder / WEIGHTS, format_safetensors(weights, metadata))


def _resume(folder: Path, config: TrainConfig, network: FlowNetwork, optimizer: torch.optim.Optimizer) -> int:
    """Load the checkpoint in `folder`, if any; returns the number of completed steps."""
    path = folder / CHECKPOINT
    if not path.exists():
        return 0
    try:
        data = path.read_bytes()
        tensors = parse_safetensors(data)
        # Without `safe_open`, which maps the file into memory; some network and FUSE mounts do not support that.
        metadata = json.loads(data[8 : 8 + int.from_bytes(data[:8], "little")]).get("__metadata__") or {}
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
    network.load_state_dict(
        {name.removeprefix("network."): value for name, value in tensors.items() if name.startswith("network.")}
    )
    state: dict[int, dict[str, Any]] = {}
    for name, value in tensors.items():
        if name.startswith("optimizer."):
            _, index, key = name.split(".")
            state.setdefault(int(index), {})[key] = value
    optimizer.load_state_dict({"state": state, "param_groups": optimizer.state_dict()["param_groups"]})
    return step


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


def _precision(config: TrainConfig, device: str) -> torch.autocast:
    return torch.autocast(torch.device(device).type, dtype=torch.bfloat16, enabled=config.precision == "bfloat16")
