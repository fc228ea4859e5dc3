"""Evidence about a frame's classes follows the motion to its neighbors: painted labels, and the head's earlier answers."""

from dataclasses import dataclass

import numpy as np
import torch
from torch import Tensor
from torch.nn import functional as F

from flow.consistency import Tolerance
from flow.engines import create_engine
from flow.warp import in_frame, inconsistency, warp

_TOLERANCE = Tolerance(squared_pixels=0.15)
"""The forward-backward error at which confidence falls to 1/e."""


@dataclass(frozen=True)
class Step:
    """Motion between two neighboring frames a and b.

    Attributes:
        forward: flow from the grid of a into b, float32 [1,2,h,w], pixels.
        backward: flow from the grid of b into a.
    """

    forward: Tensor
    backward: Tensor

    def packed(self) -> Step:
        """A copy that takes half the memory."""
        return Step(self.forward.half(), self.backward.half())


class MotionEstimator:
    """Flow in both directions at a reduced size, from one engine."""

    def __init__(self, size: tuple[int, int], engine: str = "dis") -> None:
        self.size = size
        self._estimate = create_engine(engine)

    def reduced(self, image: Tensor) -> Tensor:
        """[1,3,H,W] at the size at which motion is estimated."""
        return F.interpolate(image, size=self.size, mode="area") if image.shape[-2:] != self.size else image

    @torch.inference_mode()
    def between(self, first: Tensor, second: Tensor) -> Step:
        """Motion of two neighboring frames [1,3,h,w] in -1..1 at that size."""
        return Step(self._estimate(first, second), self._estimate(second, first))


def flow_confidence(flow: Tensor, back: Tensor) -> Tensor:
    """How reliable a flow is: 1 where forward and backward flow agree, falling to 0; [1,1,h,w] on the grid of `flow`."""
    return torch.exp(-inconsistency(flow, back, _TOLERANCE)) * in_frame(flow)


def sameness(now: Tensor, then: Tensor, flow: Tensor, tolerance: float) -> Tensor:
    """How far an image [1,3,h,w] looks like another one along a flow: 1, falling to 1/e at a difference of `tolerance`."""
    apart = F.avg_pool2d((warp(then, flow) - now).abs().mean(1, keepdim=True), 3, 1, 1)
    return torch.exp(-(apart / tolerance).square())


@dataclass
class Evidence:
    """Evidence about the classes of a frame.

    Attributes:
        shares: [1,C,h,w], which add up to 1 where the weight is not 0.
        weight: [1,1,h,w]; the head's answer for one frame has weight 1.
    """

    shares: Tensor
    weight: Tensor

    @classmethod
    def nothing(cls, num_classes: int, size: tuple[int, int]) -> Evidence:
        """No knowledge."""
        return cls(torch.full((1, num_classes, *size), 1 / num_classes), torch.zeros(1, 1, *size))

    @classmethod
    def painted(cls, numbers: np.ndarray, num_classes: int, size: tuple[int, int], weight: float) -> Evidence:
        """Evidence from a painted frame: class numbers int [H,W], -1 where unpainted."""
        known = torch.from_numpy(numbers)
        one_hot = F.one_hot(known.clamp(min=0), num_classes).permute(2, 0, 1)[None].float() * (known >= 0)
        shares = F.interpolate(one_hot, size=size, mode="area")
        total = shares.sum(1, keepdim=True)
        return cls(torch.where(total > 0, shares / total.clamp(min=1e-6), 1 / num_classes), weight * total)

    def moved(self, flow: Tensor, visible: Tensor, fading: float) -> Evidence:
        """Evidence for a neighboring frame, whose `flow` leads into this one."""
        num_classes = self.shares.shape[1]
        both = warp(torch.cat([self.shares, self.weight], dim=1), flow)
        return Evidence(both[:, :num_classes], both[:, num_classes:] * visible * fading)

    def plus(self, other: Evidence) -> Evidence:
        """Both together."""
        total = self.weight + other.weight
        mixed = (self.shares * self.weight + other.shares * other.weight) / total.clamp(min=1e-6)
        return Evidence(mixed, total)

    def packed(self) -> tuple[np.ndarray, np.ndarray]:
        """The likeliest class and its share of the weight, uint8 [h,w] each, and the weight in steps of 1/4, at most 63."""
        share, number = self.shares.max(dim=1)
        weight = (share * self.weight[:, 0] * 4).round().clamp(0, 255)
        return number[0].to(torch.uint8).numpy(), weight[0].to(torch.uint8).numpy()

    @classmethod
    def unpacked(cls, content: tuple[np.ndarray, np.ndarray], num_classes: int) -> Evidence:
        """The inverse of `packed`."""
        number, weight = (torch.from_numpy(part) for part in content)
        shares = F.one_hot(number.long(), num_classes).permute(2, 0, 1)[None].float()
        return cls(shares, weight[None, None].float() / 4)
