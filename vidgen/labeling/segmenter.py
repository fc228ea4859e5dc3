"""A segmentation network for evaluation without a file: the head of painted frames, trained on real frames and their labels."""

import logging
from pathlib import Path

import numpy as np
import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.errors import InputError
from vidgen.evaluation.metrics.segmentation import Segmenter
from vidgen.labeling.head import FrameFeatures, train_head, work_size
from vidgen.media.frames import open_source
from vidgen.media.labels import LabelTable
from vidgen.media.numbering import check_same_numbers

log = logging.getLogger(__name__)

MAX_FRAMES = 12
"""Number of frames for training, evenly spread; more of them improve it little."""


def train_segmenter(
    frames: str | Path,
    label_maps: str | Path,
    table: LabelTable,
    *,
    weights: Path | None = None,
    seed: int = 0,
    allow_trim: bool = False,
) -> Segmenter:
    """Train a network to find the classes of `label_maps` in images like `frames`.

    Args:
        frames: real frames: a video or folder.
        label_maps: a label map for each of them.
        table: meaning of their values.
        weights: file of EfficientNet-Lite0, to use in place of ResNet-18.
        allow_trim: whether frames and maps may differ in length. Their common beginning is then used.

    Raises:
        InputError: they differ in length, size or numbers, or no pixel has a class.
        CheckpointError: the network cannot be downloaded.
    """
    real, maps = open_source(frames), open_source(label_maps, kind="labels")
    count = min(real.count(), maps.count())
    check_same_numbers(real.name, real.paths[:count], maps.name, maps.paths[:count])
    if real.count() != maps.count() and not allow_trim:
        raise InputError(
            f"{maps.name}: has {maps.count()} frames, but {real.name} has {real.count()}",
            hint=f"`allow_trim` uses the first {count} of both",
        )
    if real.size != maps.size:
        height, width = maps.size
        raise InputError(
            f"{maps.name}: is {width}x{height}, but {real.name} is {real.size[1]}x{real.size[0]}; they must have the same size"
        )
    features = FrameFeatures.load(weights)
    chosen = sorted({round(place) for place in np.linspace(0, count - 1, min(count, MAX_FRAMES))})
    pairs = []
    for index in chosen:
        (picture,), (label,) = real.read(index, index + 1), maps.read(index, index + 1)
        pairs.append((picture.pixels, table.read(label)))
    if not any((classes >= 0).any() for _, classes in pairs):
        raise InputError(f"{maps.name}: every pixel of the sampled label maps has an ignore label, so there is nothing to train on")
    log.info("learning the classes of %s from %d frames of %s", maps.name, len(pairs), real.name)
    head = train_head(pairs, table, features, seed=seed)
    classes = torch.tensor(head.classes)

    @torch.inference_mode()
    def find(frame: Tensor) -> Tensor:
        size = frame.shape[-2:]
        image = F.interpolate(frame, size=work_size((size[0], size[1])), mode="bilinear", align_corners=False)
        shares = F.interpolate(head.probabilities(image, features), size=size, mode="bilinear", align_corners=False)
        return classes[shares.argmax(dim=1)]

    return Segmenter(f"head trained on {real.name} and {maps.name}", find, table.num_classes, input_range="signed")
