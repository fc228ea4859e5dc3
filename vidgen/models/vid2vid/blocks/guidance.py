"""The flow that a camera predicts, as a guide for a sequential generator.

A generator that must learn all motion from a few clips finds it easier to draw each frame anew, with texture that sticks to the
screen. Given the camera's flow, it starts from the right motion of everything that stands still, and learns only the rest:

    flow = camera flow + learned flow

Source: Mallya et al., "World-Consistent Video-to-Video Synthesis", ECCV 2020, guide vid2vid by a reconstruction of the world.
"""

from typing import NamedTuple

import torch
from torch import Tensor
from torch.nn import functional as F

from flow.warp import in_frame
from vidgen.models.networks.warps import warp_bilinear, warp_nearest

FLOW_SCALE = 20.0
"""Pixels per unit of flow in a network: in what a flow head predicts, and in what a temporal discriminator reads."""
GUIDED_FLOW_GAIN = 0.1
"""Factor on the output of a flow head that has a guide: what is left to learn is about a tenth of the motion."""


class Guide(NamedTuple):
    """The camera's flow at the size of one generator.

    Attributes:
        flow: [N,2,H,W], pixels, into the previous frame.
        max_mask: [N,1,H,W], the largest share of each pixel that may be drawn anew.
    """

    flow: Tensor
    max_mask: Tensor

    @classmethod
    def of(cls, flow: Tensor, labels: Tensor, max_generated: float) -> Guide:
        """A guide that carries over what keeps its class along the flow.

        Args:
            labels: ids of the previous and the present frame, [N,2,H,W].
            max_generated: the largest new share of such a pixel.
        """
        return cls(flow, 1 - (1 - max_generated) * same_class(labels, flow))

    def reduced(self, factor: int) -> Guide:
        """For a generator of frames that are smaller by a factor."""
        return self if factor == 1 else Guide(reduced_flow(self.flow, factor), F.avg_pool2d(self.max_mask, factor))


def same_class(labels: Tensor, flow: Tensor) -> Tensor:
    """1 where the flow leads to a pixel of the same class within the previous frame, for ids [N,2,H,W]; float [N,1,H,W]."""
    before, now = labels.float().split(1, dim=1)
    return ((warp_nearest(before, flow) == now) & in_frame(flow)).float()


def reduced_flow(flow: Tensor, factor: int) -> Tensor:
    """A flow [N,2,H,W] for frames that are smaller by a factor."""
    return F.avg_pool2d(flow, factor) / factor


def stabilized(earlier: Tensor, flow: Tensor) -> Tensor:
    """The K frames before the present one, [N,K,C,H,W], as if the camera had stood where it is now. It keeps its speed."""
    num_frames = earlier.shape[1]
    moved = [warp_bilinear(frame, (num_frames - index) * flow) for index, frame in enumerate(earlier.unbind(1))]
    return torch.stack(moved, dim=1)
