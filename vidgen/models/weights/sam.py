"""SAM 2.1, step by step: embed an image, outline an object in it, remember the object, find it in another image.

Source: Ravi et al., "SAM 2: Segment Anything in Images and Videos", ICLR 2025.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np
import torch
from torch import Tensor

from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.masks import overlap
from vidgen.models.networks import hiera, sam2_memory
from vidgen.models.networks.frozen import IMAGENET_DEVIATION, IMAGENET_MEAN, normalized
from vidgen.models.networks.named_layers import Layers
from vidgen.models.networks.sam2_decoder import NO_POINT, Decoded, decode

SIDE = 448
"""Pixels of the square in which objects are tracked. Multiples of 224 fill the encoder's attention windows without padding."""
OUTSIDE, INSIDE, TOP_LEFT, BOTTOM_RIGHT = range(4)
"""Kinds of points."""
MAX_POINTERS = sam2_memory.MAX_POINTERS
_RECENT = 2
"""Tracked frames whose features are attended to, besides the prompted one. The paper's six take twice the time."""
_STABILITY_LOGITS, _MIN_STABILITY = 0.05, 0.98
"""The mask for an unambiguous prompt counts if it keeps this IoU when its threshold moves this far either way."""
_SAME_OBJECT_OVERLAP = 0.75
"""IoU from which two readings mean the same object, and differ only in a limb."""
_NO_POINTS = ((0.0, 0.0, NO_POINT),)


@dataclass(frozen=True)
class Features:
    """Of an image: [1,C,h,w] at 1/4, 1/8 and 1/16."""

    levels: list[Tensor]


@dataclass(frozen=True)
class Proposal:
    """A mask as logits, float32 [h,w] at 1/4; the overlap with the object that SAM expects; and its object pointer, [C]."""

    logits: np.ndarray
    score: float
    pointer: Tensor


@dataclass(frozen=True)
class Memory:
    """An object in one image: features [1,hw,C], and its object pointer."""

    features: Tensor
    pointer: Tensor


class Sam:
    """The network with some tensors; `hub.load(hub.SAM)` gives the published one."""

    def __init__(self, layers: Layers) -> None:
        self._layers = layers

    @torch.inference_mode()
    def embed(self, pixels: np.ndarray, side: int = SIDE) -> Features:
        """Features of an image, uint8 [H,W,3], which is squeezed into a square whose side is a multiple of 32."""
        image = torch.tensor(resize_image(pixels, (side, side))).to(self._layers.device).permute(2, 0, 1)[None] / 255
        fine, middle, deep = hiera.pyramid(self._layers["vision_encoder"], normalized(image, IMAGENET_MEAN, IMAGENET_DEVIATION))
        decoder = self._layers["mask_decoder"]
        return Features([decoder["conv_s0"].convolve(fine), decoder["conv_s1"].convolve(middle), deep])

    @torch.inference_mode()
    def outline(self, features: Features, points: Sequence[tuple[float, float, int]], *, whole: bool = False) -> list[Proposal]:
        """Masks for points (x and y in 0..1, kind): three for a single point, which is ambiguous, and one otherwise.

        Args:
            whole: add to that one the limbs that only SAM's other readings have. They may cover a point that is `OUTSIDE`.
        """
        deep = features.levels[-1] + self._layers.tensor("no_memory_embedding").view(1, -1, 1, 1)
        decoded = self._decode(features, deep, points)
        if len(points) == 1:
            return _readings(decoded)
        only = _only_reading(decoded)
        return [with_all_limbs(only, decoded.logits.numpy()) if whole else only]

    @torch.inference_mode()
    def remember(self, features: Features, mask: np.ndarray, pointer: Tensor | None = None) -> Memory:
        """The memory of a mask, float32 [h,w] in 0..1 at any size, with the `pointer` of its proposal if it has one."""
        deep = features.levels[-1]
        square = torch.from_numpy(cv2.resize(mask, (SIDE, SIDE))).to(deep.device)[None, None]
        if pointer is None:
            pointer = self._decode(features, deep, mask=square).pointers[0]
        return Memory(sam2_memory.encode(self._layers, deep, square), pointer)

    @torch.inference_mode()
    def find(self, features: Features, prompted: Memory, tracked: Sequence[Memory]) -> Proposal | None:
        """The object of some memories, of which `tracked` has the latest first; None if it is not in the image."""
        by_age = {sam2_memory.PROMPTED: prompted.features}
        by_age |= {age: memory.features for age, memory in enumerate(tracked[:_RECENT])}
        pointers = torch.stack([memory.pointer for memory in (*tracked, prompted)])
        decoded = self._decode(features, sam2_memory.recall(self._layers, features.levels[-1], by_age, pointers))
        best = max(_readings(decoded), key=lambda proposal: proposal.score)
        return best if decoded.is_present and best.logits.max() > 0 else None

    def _decode(
        self, features: Features, deep: Tensor, points: Sequence[tuple[float, float, int]] = _NO_POINTS, mask: Tensor | None = None
    ) -> Decoded:
        decoded = decode(
            self._layers, [*features.levels[:-1], deep], torch.tensor(points, dtype=torch.float32).to(deep.device), mask
        )
        return decoded._replace(logits=decoded.logits.cpu(), scores=decoded.scores.cpu())


def with_all_limbs(proposal: Proposal, readings: np.ndarray) -> Proposal:
    """The union of a proposal and those readings, logits [N,h,w], that mean the same object.

    This is for first masks: a limb that is missing there stays missing. In tracked frames it would take in the neighbors.
    """
    same = [logits for logits in readings if overlap(logits > 0, proposal.logits > 0) >= _SAME_OBJECT_OVERLAP]
    return replace(proposal, logits=np.max([proposal.logits, *same], axis=0))


def _proposal(decoded: Decoded, number: int) -> Proposal:
    return Proposal(decoded.logits[number].numpy(), float(decoded.scores[number]), decoded.pointers[number])


def _readings(decoded: Decoded) -> list[Proposal]:
    """The masks for an ambiguous prompt."""
    return [_proposal(decoded, number) for number in range(1, len(decoded.scores))]


def _only_reading(decoded: Decoded) -> Proposal:
    """The mask for an unambiguous prompt, or if its outline is vague, the best of the others."""
    own = _proposal(decoded, 0)
    if overlap(own.logits > _STABILITY_LOGITS, own.logits > -_STABILITY_LOGITS) >= _MIN_STABILITY:
        return own
    return max(_readings(decoded), key=lambda proposal: proposal.score)
