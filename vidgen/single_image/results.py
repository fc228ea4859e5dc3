"""What the functions for one image or clip return: an animation, or the plan of one."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path
from typing import Any

import numpy as np

from vidgen.media.frames import open_sink
from vidgen.media.video import Quality
from vidgen.single_image.budget import ScalePlan, TrainingPlan
from vidgen.single_image.cinemagraph.motion import PhotoMotion
from vidgen.single_image.images import size_text


@dataclass(frozen=True)
class Animation:
    """An animation that is generated frame by frame.

    Attributes:
        frames: uint8 [H,W,3] or [H,W,4] each; can be iterated once.
        frame_rate: frames per second.
        original: the source: the image, or the frames of the clip; uint8 [H,W,3] each, at one size.
        num_frames: how many there will be.
        motion: for the loop of a photo: its `regions`, `velocity`, `camera` and `description`; None for other methods.
        method: "loop", "fast", "singan" or "flow", if a clip is looped, learned or imitated; otherwise None.
        description: how a clip was looped or varied, or how much of a photo moves like a clip; None for other methods.
        regions: uint8 [H,W], not 0 where a photo moves like a clip; None for other methods.
        pixel_aspect: width of a pixel by its height.
    """

    frames: Iterator[np.ndarray]
    frame_rate: Fraction
    original: Sequence[np.ndarray]
    num_frames: int | None = None
    motion: PhotoMotion | None = None
    method: str | None = None
    description: str | None = None
    regions: np.ndarray | None = None
    pixel_aspect: Fraction = Fraction(1)

    def save(self, path: str | Path, *, quality: Quality = "good", overwrite: bool = False) -> Path:
        """Generate the frames and write them: .mp4 .webm .mkv .gif .apng .webp, or a folder of PNG files.

        Raises:
            OutputError: the output exists or cannot be written.
        """
        rate = self.frame_rate
        with open_sink(
            path, time_base=1 / rate, frame_rate=rate, pixel_aspect=self.pixel_aspect, quality=quality, overwrite=overwrite
        ) as sink:
            for index, frame in enumerate(self.frames):
                sink.write(np.ascontiguousarray(frame[:, :, :3]), index)
        return Path(path)


@dataclass(frozen=True)
class Plan:
    """A preview of the work.

    Attributes:
        method: as in the options.
        sizes: of the scales, coarsest first: (height, width), or (frames, height, width) of a clip.
        training: the training on an image that the method requires, or None.
        clip_scales: the scales that it trains on a clip.
    """

    method: str
    sizes: tuple[tuple[int, ...], ...]
    training: TrainingPlan | None = None
    clip_scales: tuple[ScalePlan, ...] = ()

    def report(self) -> dict[str, Any]:
        """The plan as plain data."""
        if trained := self.clip_scales if self.training is None else self.training.scales:
            seconds = sum(scale.seconds for scale in trained)
            return {"method": self.method, "training": f"about {seconds:.0f} s", "scales": [scale.row() for scale in trained]}
        scales = [f"{size[0]} x {size_text(size[1:])}" if len(size) == 3 else size_text(size) for size in self.sizes]
        return {"method": self.method, "training": "none", "scales": ", ".join(scales)}
