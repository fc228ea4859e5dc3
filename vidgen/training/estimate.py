"""Estimate the needs of a run without training: parameters, shapes, memory."""

import copy
import math
from typing import Any

import torch
from torch import Tensor

from vidgen.models.runtime import Runtime
from vidgen.models.translators.base import Translator
from vidgen.system import control_groups
from vidgen.training.data.clips import Clips
from vidgen.training.settings import RunSettings
from vidgen.types import Batch, Stage, Step

_BYTES_PER_TRAINED_PARAMETER = 16
"""Weight, gradient and Adam's two moments in float32."""


def estimate(
    settings: RunSettings, translator: Translator[Any], stages: tuple[Stage, ...], clips: Clips, runtime: Runtime
) -> dict[str, Any]:
    """Number of parameters per part, shapes of the first batch, and peak memory of the largest stage.

    Args:
        translator: on the meta device.
    """
    parts = {name: sum(p.numel() for p in child.parameters()) for name, child in translator.named_children()}
    count = settings.train.micro_batch_size
    rows = []
    peak = 0
    for stage in stages:
        batch = clips.batch(
            stage, 0, range(count), primer_frames=translator.num_primer_frames, batch_size=settings.train.batch_size
        )
        activations = _activation_bytes(translator, stage, batch, runtime)
        peak = max(peak, activations)
        _, num_frames, _, height, width = batch.target.shape
        rows.append(
            {
                "stage": stage.name,
                "steps": stage.num_steps,
                "clip": f"{num_frames} frame{'s' * (num_frames > 1)} of {width}x{height}",
                "frames_per_update": stage.window_frames,
                "activations_mb": round(activations / 2**20),
            }
        )
    total = sum(parts.values())
    ema = parts.get("generator", 0) * 4 if settings.train.ema_decay else 0
    return {
        "runtime": runtime.describe(),
        "sequences": len(clips.sequences),
        "frames": sum(sequence.num_frames for sequence in clips.sequences),
        "parameters": parts,
        "stages": rows,
        "memory_mb": math.ceil((total * _BYTES_PER_TRAINED_PARAMETER + ema + peak) / 2**20),
    }


def _activation_bytes(translator: Translator[Any], stage: Stage, batch: Batch, runtime: Runtime) -> int:
    """Bytes that the rollout of one window keeps for its backward pass, counted on the meta device."""
    shadow = copy.deepcopy(translator).to("meta")  # buffers with constants have values even there
    shadow.begin(stage)
    shadow.train()
    shadow.requires_grad_(True)
    seen: dict[int, int] = {}

    def count(tensor: Tensor) -> Tensor:
        seen[id(tensor.untyped_storage())] = tensor.untyped_storage().nbytes()
        kept.append(tensor)
        return tensor

    kept: list[Tensor] = []
    window = batch.windows(stage.window_frames)[0].map(lambda tensor: tensor.to("meta"))
    with torch.autograd.graph.saved_tensors_hooks(count, lambda tensor: tensor):
        shadow.rollout(window, Step(stage))
    saved = sum(seen.values())
    return saved // 2 if runtime.use_bf16 else saved


def available_megabytes() -> int:
    """Memory that is available to a program, within the limit of its container or job."""
    return control_groups.free_memory_bytes() >> 20
