"""Training clips of paired video: small crops of frames at their full size, with the optical flow of the input."""

from __future__ import annotations

import logging
from collections.abc import Sequence as Listed

import cv2
import numpy as np
import torch
from torch import Tensor

from vidgen.data.clips import Clips, Cut
from vidgen.data.excerpts import excerpts
from vidgen.data.held_out_pairs import hold_out
from vidgen.data.sequences import Sequence
from vidgen.data.settings import DataSettings, Size
from vidgen.errors import ConfigError
from vidgen.imaging import motion, pixels
from vidgen.imaging.conditions import resize_image
from vidgen.media.sampling import spread_over
from vidgen.types import Batch, Condition

log = logging.getLogger(__name__)

_FLOW_ROWS = 270
"""Flow is estimated at no more than this height, about as in use."""
_LEAST_KEPT_FRAMES = 12
"""Of each clip that is kept in memory."""


class PairedClips(Clips):
    """`Clips` that touch only the pixels of a crop, so a step takes as long for 1080p as for a small video.

    Attributes:
        held_out: pairs that training never sees; none if there are too few.
    """

    def __init__(self, settings: DataSettings, sequences: list[Sequence], *, seed: int, size_multiple: int) -> None:
        paired = settings.paired_video
        assert paired is not None
        if settings.max_kept_frames is not None:
            sequences = _in_memory(sequences, settings.max_kept_frames)
        sequences, self.held_out = hold_out(sequences, paired.num_held_out, is_typical=paired.holds_out_typical)
        super().__init__(settings, sequences, None, seed=seed, size_multiple=size_multiple, flow=None)

    def _clip(self, cut: Cut, primer_frames: int, *, with_flow: bool = True) -> Batch:
        if cut.positions is not None:
            raise ConfigError("data.paired_video: cannot be used with the deformations of data.augment")
        pairs = [self._loaded(cut.sequence, frame, cut.load_size) for frame in cut.frames]
        given, target = (torch.stack([_cropped(pair[role], cut) for pair in pairs])[None] for role in ("input", "target"))
        if len(cut.frames) == 1 or not with_flow:
            return Batch(Condition(frames=given), target, primer_frames=primer_frames)
        flows = [torch.zeros(2, *cut.crop_size), *(self._flow_of_input(cut, index) for index in range(1, len(cut.frames)))]
        return Batch(Condition(frames=given), target, torch.stack(flows)[None], primer_frames=primer_frames)

    def _loaded(self, sequence: int, frame: int, size: Size) -> dict[str, np.ndarray]:
        """Return the "input" and the "target", uint8 [H,W,3]. Frames that are in memory already are not copied."""

        def make() -> dict[str, np.ndarray]:
            target, given = (each.pixels for each in self.sequences[sequence].read(frame).values())
            if target.shape[:2] != size:
                target, given = resize_image(target, size), resize_image(given, size)
            return {"input": given, "target": target}

        return self._cache.get((sequence, frame, size), make)

    def _flow_of_input(self, cut: Cut, index: int) -> Tensor:
        """Return the flow [2,h,w] from a frame of a clip into the one before. It is estimated once, for the whole frame."""
        numbers = cut.frames[index], cut.frames[index - 1]

        def make() -> dict[str, np.ndarray]:
            frames = (self._loaded(cut.sequence, number, cut.load_size)["input"] for number in numbers)
            return {"flow": motion.fine_flow(*(motion.reduced(frame, _FLOW_ROWS) for frame in frames))}

        whole = self._cache.get(("flow", cut.sequence, numbers, cut.load_size), make)["flow"]
        flow = torch.from_numpy(_enlarged_crop(whole, cut)).permute(2, 0, 1)
        return flow.flip(-1) * torch.tensor([-1.0, 1.0])[:, None, None] if cut.mirrored else flow


def _in_memory(sequences: Listed[Sequence], max_frames: int) -> list[Sequence]:
    """Read about `max_frames` pairs at their own size, as scenes without cuts."""
    chosen = spread_over(sequences, max(1, max_frames // _LEAST_KEPT_FRAMES))
    largest = max((sequence.target.size for sequence in chosen), key=lambda size: size[0] * size[1])
    scenes = excerpts(chosen, largest, max_frames=max_frames)
    num_kept, num_given = (sum(each.num_frames for each in some) for some in (scenes, sequences))
    if num_kept < num_given:
        is_limited = num_given > max_frames
        why = "data.max_kept_frames limits how many are kept in memory" if is_limited else "very short scenes are left out"
        log.info("it reads %d of the %d pairs; %s", num_kept, num_given, why)
    return scenes


def _cropped(image: np.ndarray, cut: Cut) -> Tensor:
    """Crop and mirror uint8 [H,W,3] to [3,h,w] in -1..1."""
    part = image[cut.top : cut.top + cut.crop_size[0], cut.left : cut.left + cut.crop_size[1]]
    return pixels.to_tensor(part[:, ::-1] if cut.mirrored else part)


def _enlarged_crop(flow: np.ndarray, cut: Cut) -> np.ndarray:
    """Return the crop of a reduced flow [h,w,2], at the full size and in its pixels."""
    scale_y, scale_x = np.divide(flow.shape[:2], cut.load_size)
    into_reduced = np.array([[scale_x, 0, (cut.left + 0.5) * scale_x - 0.5], [0, scale_y, (cut.top + 0.5) * scale_y - 0.5]])
    flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
    part = cv2.warpAffine(flow, into_reduced, cut.crop_size[::-1], flags=flags, borderMode=cv2.BORDER_REPLICATE)
    return part / np.array([scale_x, scale_y], np.float32)
