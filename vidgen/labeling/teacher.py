"""A large, slow network that labels a few more frames of a clip, for the quick head to learn from.

One painting shows each thing in one pose. DINOv2 knows it again in others, but takes about a second for a frame. The head that has
learned from its labels is about as accurate on that clip, and needs no DINOv2 afterwards.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np
import torch
from torch import Tensor

from vidgen.labeling.head import FrameFeatures, Lesson, resized, to_work_size, train_head
from vidgen.labeling.motion import Evidence, MotionEstimator, flow_confidence, sameness
from vidgen.labeling.refine import refine
from vidgen.media.frames import FrameSource
from vidgen.media.labels import LabelTable
from vidgen.models.weights import hub
from vidgen.system import progress

_NUM_FINE_TAPS, _STRIDE = 2, 16
_MOST_LESSONS, _LEAST_SPACING = 32, 3
_PAINT_WEIGHT, _SAME = 6.0, 0.05
"""How much paint counts beside the teacher's answer, and the difference of colors in -1..1 at which that falls to 1/e."""
_SURE = 0.5
"""Share of a class below which a pixel teaches nothing."""


class Teacher(FrameFeatures):
    """The fine features of the usual backbone, which give the outlines, and those of DINOv2 in place of its deep ones.

    Args:
        path: the weights of DINOv2, or their folder; by default the published ones.

    Attributes:
        file: of those weights.

    Raises:
        CheckpointError: they are missing, or something else.
    """

    def __init__(self, usual: FrameFeatures, path: Path | None = None) -> None:
        super().__init__(usual.name, usual.backbone_file)
        place = path or hub.fetch(hub.DINOV2)
        self.file = place / hub.WEIGHTS if place.is_dir() else place
        self._deep = hub.load(hub.DINOV2) if path is None else hub.load_dinov2(path)
        self.channels = (*usual.channels[:_NUM_FINE_TAPS], self._deep.channels)
        self.needs_balance = False  # DINOv2 replaces the coarse maps

    @torch.inference_mode()
    def __call__(self, images: Tensor) -> list[Tensor]:
        """float [1,3,H,W] in -1..1 at the work size -> features at 1/4, 1/8 and 1/16."""
        height, width = (side // _STRIDE * self._deep.patch for side in images.shape[-2:])
        fine = self.network(images, self._maps.start + _NUM_FINE_TAPS)[self._maps]
        return [*fine, self._deep(resized(images, (height, width)))]

    def lessons(
        self, painted: Mapping[int, Lesson], source: FrameSource, frames: range, table: LabelTable, seed: int
    ) -> Iterator[Lesson]:
        """Some of the `frames` of a clip, evenly spread, with the classes that painted frames suggest for them.

        Args:
            painted: by their index in the clip.
        """
        head = replace(train_head(list(painted.values()), table, self, seed=seed), at_one_size=True)
        count = min(_MOST_LESSONS, -(-len(frames) // _LEAST_SPACING))
        for index in progress.follow(np.linspace(frames[0], frames[-1], count).round().astype(int), "asking the teacher", count):
            pixels = source.read(int(index), int(index) + 1)[0].pixels
            image = to_work_size(pixels)
            shares = head.probabilities(image, self)
            nearest = painted[min(painted, key=lambda own: abs(own - index))]
            known = Evidence(shares, torch.ones_like(shares[:, :1])).plus(_found_again(nearest, image, head.classes))
            numbers, sureness = refine(known.shares[0].numpy(), pixels)
            yield pixels, np.where(sureness > _SURE, np.array(head.classes)[numbers], -1)


def _found_again(painted: Lesson, image: Tensor, classes: Sequence[int]) -> Evidence:
    """The paint on whatever still looks the same in another frame. DINOv2 takes a rock for part of the animal that leans on it."""
    motion = MotionEstimator((image.shape[-2] // 4, image.shape[-1] // 4))
    now, then = motion.reduced(image), motion.reduced(to_work_size(painted[0]))
    step = motion.between(now, then)
    visible = flow_confidence(step.forward, step.backward) * sameness(now, then, step.forward, _SAME)
    numbers = np.where(painted[1] < 0, -1, np.searchsorted(classes, painted[1]))
    return Evidence.painted(numbers, len(classes), motion.size, _PAINT_WEIGHT).moved(step.forward, visible, 1)
