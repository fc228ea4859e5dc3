"""Training clips of paired video: small crops of frames at their full size, with the optical flow of the input."""

import logging
from collections.abc import Sequence as Listed
from dataclasses import replace

import cv2
import numpy as np
import torch
from torch import Tensor

from vidgen.errors import ConfigError
from vidgen.media.imaging import motion, pixels
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.sampling import spread_over
from vidgen.media.working import WorkingSpace
from vidgen.training.data.clips import Clips, Cut
from vidgen.training.data.deep_pairs import are_deep, in_working_space
from vidgen.training.data.excerpts import excerpts
from vidgen.training.data.held_out_pairs import hold_out
from vidgen.training.data.paired_detail import with_exposure_of
from vidgen.training.data.sequences import Sequence
from vidgen.training.data.settings import DataSettings, PairedVideoSettings
from vidgen.types import Batch, Condition, Size

log = logging.getLogger(__name__)

_FLOW_ROWS = 270
"""Flow is estimated at no more than this height, about as in use."""
_LEAST_KEPT_FRAMES = 12
"""Of each clip that is kept in memory."""


class PairedClips(Clips):
    """`Clips` that touch only the pixels of a crop, so a step takes as long for 1080p as for a small video.

    Attributes:
        held_out: pairs that training never sees; none if there are too few.
        working_space: that of the batches, which the model's card must state.
    """

    def __init__(self, settings: DataSettings, sequences: list[Sequence], *, seed: int, size_multiple: int) -> None:
        paired = settings.paired_video
        assert paired is not None
        self.working_space, max_frames = WorkingSpace(), settings.max_kept_frames
        if paired.reads_depth:
            if max_frames is not None and are_deep(sequences):
                max_frames = max(1, max_frames // 2)  # each takes twice the memory
            sequences, self.working_space = in_working_space(sequences)
        if max_frames is not None:
            sequences = _in_memory(sequences, max_frames)
        sequences, self.held_out = hold_out(sequences, paired.num_held_out, is_typical=paired.holds_out_typical)
        self._paired = paired
        super().__init__(settings, sequences, None, seed=seed, size_multiple=size_multiple, flow=None)

    def for_validation(self, settings: DataSettings, sequences: list[Sequence]) -> Clips:
        paired = PairedVideoSettings(num_held_out=0, reads_depth=self._paired.reads_depth)
        as_they_are = settings.model_copy(update={"paired_video": paired, "max_kept_frames": None})
        return PairedClips(as_they_are, sequences, seed=0, size_multiple=self._multiple)

    def _clip(self, cut: Cut, primer_frames: int, *, with_flow: bool = True) -> Batch:
        if cut.positions is not None:
            raise ConfigError("data.paired_video: cannot be used with the deformations of data.augment")
        pairs = [self._loaded(cut.sequence, frame, cut.load_size) for frame in cut.frames]
        large = _upscaled(cut, self.settings.upscale)
        given = torch.stack([_cropped(pair["input"], cut) for pair in pairs])[None]
        target = torch.stack([_cropped(pair["target"], large) for pair in pairs])[None]
        if self._paired.varies_crops and cut.sample is not None and len(cut.frames) == 1:
            given, target = _varied(given, target, np.random.default_rng([self._seed, 10, cut.sample]))
        if len(cut.frames) == 1 or not with_flow:
            return Batch(Condition(frames=given), target, primer_frames=primer_frames)
        flows = [torch.zeros(2, *large.crop_size), *(self._flow_of_input(cut, index) for index in range(1, len(cut.frames)))]
        return Batch(Condition(frames=given), target, torch.stack(flows)[None], primer_frames=primer_frames)

    def _loaded(self, sequence: int, frame: int, size: Size) -> dict[str, np.ndarray]:
        """Return the "input" and the "target", uint8 or uint16 [H,W,3]. Frames that are in memory already are not copied.

        Args:
            size: of the input.
        """

        def make() -> dict[str, np.ndarray]:
            target, given = (each.pixels for each in self.sequences[sequence].read(frame).values())
            if given.shape[:2] != size:
                target, given = resize_image(target, _times(size, self.settings.upscale)), resize_image(given, size)
            if self._paired.matches_exposure:
                target = with_exposure_of(given, target)
            return {"input": given, "target": target}

        return self._cache.get((sequence, frame, size), make)

    def _flow_of_input(self, cut: Cut, index: int) -> Tensor:
        """Return the flow [2,h,w] from a frame into the one before, at the target's size. It is estimated once for whole frames."""
        numbers, large = (cut.frames[index], cut.frames[index - 1]), _upscaled(cut, self.settings.upscale)

        def make() -> dict[str, np.ndarray]:
            frames = (self._loaded(cut.sequence, number, cut.load_size)["input"] for number in numbers)
            return {"flow": motion.fine_flow(*(_for_flow(pixels.to_eight_bits(frame), large.load_size) for frame in frames))}

        whole = self._cache.get(("flow", cut.sequence, numbers, cut.load_size), make)["flow"]
        flow = torch.from_numpy(_enlarged_crop(whole, large)).permute(2, 0, 1)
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


def _times(size: Size, factor: int) -> Size:
    return factor * size[0], factor * size[1]


def _upscaled(cut: Cut, factor: int) -> Cut:
    """Return the same cut in the pixels of a target that is so many times as large as the input."""
    load_size, crop_size = _times(cut.load_size, factor), _times(cut.crop_size, factor)
    return replace(cut, load_size=load_size, top=factor * cut.top, left=factor * cut.left, crop_size=crop_size)


def _for_flow(image: np.ndarray, target_size: Size) -> np.ndarray:
    """Resize an input for its flow. A small one is enlarged, since that flow has to fit the pixels of the target."""
    rows = min(_FLOW_ROWS, target_size[0])
    if rows <= len(image):
        return motion.reduced(image, rows)
    return resize_image(image, (rows, round(rows * target_size[1] / target_size[0])))


def _varied(given: Tensor, target: Tensor, random: np.random.Generator) -> tuple[Tensor, Tensor]:
    """Turn two crops [...,3,h,w] by the same random quarters, and put their color channels in the same random order."""
    is_square = given.shape[-2] == given.shape[-1]
    quarters, channels = int(random.choice((0, 1, 2, 3) if is_square else (0, 2))), random.permutation(3).tolist()
    given, target = (crop[..., channels, :, :].rot90(quarters, (-2, -1)) for crop in (given, target))
    return given, target


def _cropped(image: np.ndarray, cut: Cut) -> Tensor:
    """Crop and mirror uint8 or uint16 [H,W,3] to [3,h,w] in -1..1."""
    part = image[cut.top : cut.top + cut.crop_size[0], cut.left : cut.left + cut.crop_size[1]]
    return pixels.to_tensor(pixels.as_levels(part[:, ::-1] if cut.mirrored else part))


def _enlarged_crop(flow: np.ndarray, cut: Cut) -> np.ndarray:
    """Return the crop of a reduced flow [h,w,2], at the full size and in its pixels."""
    scale_y, scale_x = np.divide(flow.shape[:2], cut.load_size)
    into_reduced = np.array([[scale_x, 0, (cut.left + 0.5) * scale_x - 0.5], [0, scale_y, (cut.top + 0.5) * scale_y - 0.5]])
    flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
    part = cv2.warpAffine(flow, into_reduced, cut.crop_size[::-1], flags=flags, borderMode=cv2.BORDER_REPLICATE)
    return part / np.array([scale_x, scale_y], np.float32)
