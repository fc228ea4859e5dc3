"""The interface of vid2vid's generators: each makes a `Composition` from `FrameInputs`.

    frame = mask * raw + (1 - mask) * warp(previous frame, flow)

Source: Wang et al., "Video-to-Video Synthesis", NeurIPS 2018, equations 4 and 9.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from dataclasses import dataclass, replace
from typing import NamedTuple

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.networks.anchor import Anchor

NoiseShift = tuple[int | Tensor, int | Tensor]
"""How far a generator's noise is moved down and to the right. Exported graphs compute it from their frame counter."""


class Motion(NamedTuple):
    """A flow branch's prediction: the flow [N,2,H,W], and the logit [N,1,H,W] for whether the previous frame showed a pixel."""

    flow: Tensor
    visibility_logit: Tensor


class Forcing(NamedTuple):
    """A reference flow [N,2,H,W] at full size, and the training samples, bool [N,1,1,1], in which it replaces the learned one."""

    flow: Tensor
    applies: Tensor


@dataclass(frozen=True)
class Composition:
    """One generated frame per sample, and the parts that it was made of.

    Attributes:
        frame, raw: [N,3,H,W] in -1..1, after and before blending with the warped past.
        flow: [N,2,H,W], pixels.
        mask: [N,1,H,W], the occlusion mask: 1 = generated, 0 = warped.
        image_features, flow_features, foreground_features: for the next finer scale.
        anchor: source of pixels for the next frame of the compact generator.
        warped: [N,3,H,W], the previous frame, moved along the flow.
        motion: the prediction with its gradients, if `flow` is detached or forced.
    """

    frame: Tensor
    raw: Tensor
    flow: Tensor | None
    mask: Tensor | None
    image_features: Tensor | None = None
    flow_features: Tensor | None = None
    foreground_features: Tensor | None = None
    anchor: Anchor | None = None
    warped: Tensor | None = None
    motion: Motion | None = None


@dataclass(frozen=True)
class ConditionWindow:
    """The conditions of the last few frames, the present one last.

    Attributes:
        planes: [N,T,C,H,W], as `encoding.encode` gives them.
        num_labels: classes of the label maps; 0 for none.
        has_ids: whether the labels are one plane of ids, or one plane for each class.
        foreground_labels: the classes that have a branch of their own.
    """

    planes: Tensor
    num_labels: int
    has_ids: bool
    foreground_labels: tuple[int, ...] = ()

    @property
    def labels(self) -> Tensor:
        """The class ids, [N,T,H,W], as floats or integers."""
        return self.planes[:, :, 0] if self.has_ids else self.planes[:, :, : self.num_labels].argmax(2)

    @property
    def extras(self) -> Tensor:
        """The planes beside the labels, such as canvases: [N,T,E,H,W]."""
        return self.planes[:, :, 1 if self.has_ids else self.num_labels :]

    def subsampled(self, stride: int) -> ConditionWindow:
        """Return the window with every so many rows and columns."""
        return replace(self, planes=self.planes[..., ::stride, ::stride])

    def halved(self) -> ConditionWindow:
        """Return a window of label ids and instance edges as if its maps had been read at half the size."""
        ids = self.planes[:, :, :1, 1::2, 1::2]
        if not self.extras.shape[2]:
            return replace(self, planes=ids)
        # Edges mark one pixel on each side of an outline at any size, so they are widened first.
        edges = F.max_pool2d(F.pad(self.extras.flatten(1, 2), (0, 1, 0, 1)), 3, 2)
        return replace(self, planes=torch.cat([ids, edges.unsqueeze(2)], dim=2))

    def foreground_mask(self, time: int = -1) -> Tensor | None:
        """Return 1 on the foreground classes of one frame, [N,1,H,W]; None if there are no such classes."""
        if not self.foreground_labels:
            return None
        frame = self.planes[:, time]
        if self.has_ids:
            is_foreground = [label in self.foreground_labels for label in range(-1, self.num_labels)]
            table, rows = torch.tensor(is_foreground, dtype=torch.float32, device=frame.device), frame[:, :1].long() + 1
            return table.index_select(0, rows.flatten()).view_as(rows)
        return frame[:, list(self.foreground_labels)].sum(1, keepdim=True).clamp(0, 1)


@dataclass(frozen=True)
class FrameInputs:
    """Everything that a generator may read for one frame.

    Attributes:
        window: at full size.
        past: [N,3*K,h,w] in -1..1, the last K frames at the generator's size, oldest first; None for K = 0.
        raw_only: bool [N,1,1,1], True where the past is not to be used.
        camera_flow: [N,2,H,W], pixels at full size; the generator adds the rest of the motion.
        surfaces: [N,3,H,W]; see `Condition`.
        num_halvings: how often the full size is halved for this generator.
        coarse: the result of the next coarser generator.
        anchor: that of the previous frame's composition.
        still: [N,2,H,W], 1 where the last two conditions show what moves only with the camera.
        place, noise_shift: of a training clip; see `CompactGenerator.forward`. A shift of None asks for a random one.
        forcing: the reference flow of a training clip, for generators that can follow it.
    """

    window: ConditionWindow
    past: Tensor | None = None
    raw_only: Tensor | None = None
    camera_flow: Tensor | None = None
    num_halvings: int = 0
    coarse: Composition | None = None
    anchor: Anchor | None = None
    still: Tensor | None = None
    place: Tensor | None = None
    noise_shift: NoiseShift | None = (0, 0)
    surfaces: Tensor | None = None
    forcing: Forcing | None = None


class SequentialGenerator(nn.Module, ABC):
    """One scale of vid2vid's generator.

    Attributes:
        adam_betas: those that it needs, or None for the published ones.
    """

    adam_betas: tuple[float, float] | None = None

    @abstractmethod
    def compose(self, inputs: FrameInputs) -> Composition:
        """Generate one frame per sample."""

    @property
    def has_anchor(self) -> bool:
        """Whether it carries an `Anchor` from frame to frame."""
        return False

    @property
    def per_class_parameters(self) -> tuple[str, ...]:
        """The names of its parameters whose second axis begins with one entry per class."""
        return ()

    def learning_rates(self) -> dict[nn.Module, float]:
        """Return its parts with a factor on the learning rate for each; empty if they all learn at the same rate."""
        return {}
