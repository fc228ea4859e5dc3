"""Texture that moves with its surface: pixels of an earlier frame, sampled once along the composed flow of several frames."""

from collections.abc import Mapping
from typing import NamedTuple

import torch
from torch import Tensor
from torch.nn import functional as F

from flow.warp import is_plain_inference
from vidgen.models.networks.warps import blend_bicubic, warp_bilinear, warp_nearest


class Anchor(NamedTuple):
    """An earlier frame and the flow back to it, which supplies the pixels of surfaces that are still visible.

    Sampling every frame from the previous one would resample pixels repeatedly and accumulate small generated parts along the
    motion; after a few frames both show as streaks. With composed flow, pixels are sampled once per several frames.

    Attributes:
        frame: [N,3,H,W], -1..1.
        flow: [N,2,H,W], from the grid of the present frame into `frame`, pixels.
        known: [N,1,H,W], 1 where the surface has been visible in `frame` and in every frame since.
        age: [N,1,1,1], frames since `frame`; 0 if there is none yet.
        enlargement: [N,1,H,W], logarithm of the magnification of the texture in the previous frame since it was drawn.
    """

    frame: Tensor
    flow: Tensor
    known: Tensor
    age: Tensor
    enlargement: Tensor

    @classmethod
    def none(cls, frame: Tensor) -> Anchor:
        """An empty anchor with the size of `frame` [N,3,H,W], which the next previous frame replaces."""
        frame = frame.float()
        return cls(
            frame,
            torch.zeros_like(frame[:, :2]),
            torch.zeros_like(frame[:, :1]),
            torch.zeros_like(frame[:, :1, :1, :1]),
            torch.zeros_like(frame[:, :1]),
        )

    @classmethod
    def in_memory(cls, memory: Mapping[str, Tensor]) -> Anchor | None:
        """The anchor that a generator's memory holds, if any."""
        return cls(*(memory[f"anchor_{name}"] for name in cls._fields)) if "anchor_age" in memory else None

    def as_memory(self) -> dict[str, Tensor]:
        """Its tensors, by their names in a generator's memory."""
        return {f"anchor_{name}": part for name, part in self._asdict().items()}

    def fetch(self, previous: Tensor, flow: Tensor) -> Tensor:
        """Its pixels where they are known, and elsewhere those of `previous` [N,3,H,W] along `flow` [N,2,H,W]."""
        return blend_bicubic((previous, flow), (self.frame, self.flow), self.known)

    def moved(self, previous: Tensor, flow: Tensor, known: Tensor, max_age: int) -> Anchor:
        """The anchor of the next frame.

        Args:
            previous: [N,3,H,W], the previous frame.
            flow: [N,2,H,W], from the next frame's grid into `previous`.
            known: [N,1,H,W], where the flow is reliable.
            max_age: number of frames after which `previous` replaces an anchor.
        """
        renewed = (self.age == 0) | (self.age >= max_age)
        further, enlarged = warp_bilinear(torch.cat([self.flow, self.enlargement], dim=1), flow).split([2, 1], dim=1)
        return Anchor(
            _chosen(renewed, previous, self.frame),
            _chosen(renewed, flow, flow + further),
            _chosen(renewed, known, known * warp_nearest(self.known, flow.detach())),
            torch.where(renewed, torch.ones_like(self.age), self.age + 1),
            enlarged.detach() + enlargement(flow.detach()),
        )


def _chosen(which: Tensor, one: Tensor, other: Tensor) -> Tensor:
    """`torch.where` by sample, bool [N,1,1,1], which needs no copy for a single one."""
    if is_plain_inference() and which.is_cpu and len(which) == 1:
        return one if which else other
    return torch.where(which, one, other)


def enlargement(flow: Tensor) -> Tensor:
    """Logarithm of the local magnification by `flow` [N,2,H,W], averaged over about twelve pixels; [N,1,H,W].

    At least 0. H and W are multiples of 4. The magnification is linear (the root of the area's) and at most 1.4.
    """
    tile = 4
    coarse = F.avg_pool2d(F.pad(F.avg_pool2d(flow.float(), tile), (1, 1, 1, 1), mode="replicate"), 3, 1)
    padded = F.pad(coarse, (1, 1, 1, 1), mode="replicate")
    across = (padded[:, :, 1:-1, 2:] - padded[:, :, 1:-1, :-2]) / (2 * tile)
    down = (padded[:, :, 2:, 1:-1] - padded[:, :, :-2, 1:-1]) / (2 * tile)
    area = (1 + across[:, :1]) * (1 + down[:, 1:]) - across[:, 1:] * down[:, :1]
    return F.interpolate(-area.clamp(0.5, 1.0).log() / 2, scale_factor=float(tile), mode="bilinear", align_corners=False)


def color_likeness(one: Tensor, other: Tensor, tolerance: float) -> Tensor:
    """How alike two frames [N,3,H,W] are in their colors over about twelve pixels; float [N,1,H,W], 1/e at `tolerance` apart."""
    apart = F.avg_pool2d(F.avg_pool2d((one - other).float(), 4), 3, 1, 1, count_include_pad=False).abs().mean(1, keepdim=True)
    return F.interpolate(torch.exp(-(apart / tolerance).square()), size=one.shape[-2:], mode="bilinear", align_corners=False)
