"""Real training frames stored in a model, which show its surfaces, for videos to start from."""

import itertools
from collections.abc import Sequence
from typing import Any

import torch
from torch import Tensor
from torch.nn import functional as F

from flow.warp import in_frame
from vidgen.models.networks.references import Filled
from vidgen.models.networks.warps import warp_bicubic, warp_nearest
from vidgen.models.vid2vid.blocks.alignment import correction
from vidgen.models.vid2vid.blocks.anchor import color_likeness

PackedFrame = tuple[Tensor, Tensor, Tensor]
"""An image, its ids + 1, and the other channels of its condition, [C,H,W] each, as integers."""

_ROWS, _COLUMNS = 24, 32
"""Grid for comparing layouts."""
_STILL = 0.5
"""Median displacement in pixels, between two stored frames, below which a class counts as still."""
_LEAST_SLOPE, _LEAST_PLACES = 6.0, 100
"""Minimum change of brightness per pixel for measuring motion, and minimum number of such positions for a class."""
_TILES = (4, 2, 2)
"""Sides of the tiles for aligning images, coarse to fine: with an error of half a pixel, texture would jump."""
_TOLERANCE = 0.2
"""Difference in color, of -1..1, over about twelve pixels, at which the real image has weight 1/e."""


class ReferenceFrames(Filled):
    """Real frames with their conditions, found by layout. It is empty until filled, and takes the size of its frames.

    Args:
        num_labels: classes, whose ids are the first channel of a condition; 0 for none.

    Buffers:
        pictures: uint8 [R,3,H,W].
        labels: uint8 [R,1,H,W], int32 for many classes, ids + 1; no channel without labels.
        extras: uint8 [R,E,H,W], the other channels of the conditions.
    """

    pictures: Tensor
    labels: Tensor
    extras: Tensor

    def __init__(self, num_labels: int) -> None:
        super().__init__()
        self.num_labels = num_labels
        self.still: tuple[int, ...] = ()  # plain numbers, found in advance, so that exported graphs do not branch on tensors
        self.register_buffer("pictures", torch.empty(0, dtype=torch.uint8))
        self.register_buffer("labels", torch.empty(0, dtype=torch.uint8 if num_labels < 255 else torch.int32))
        self.register_buffer("extras", torch.empty(0, dtype=torch.uint8))

    def packed(self, image: Tensor, condition: Tensor) -> PackedFrame:
        """Prepare a frame for `fill`: [3,H,W] in -1..1, and its condition [C,H,W], ids first."""
        ids = int(self.num_labels > 0)
        return _packed(image), (condition[:ids] + 1).to(self.labels.dtype), _packed(condition[ids:])

    def fill(self, frames: Sequence[PackedFrame], count: int) -> None:
        """Keep `count` of these frames, evenly spread, at the size of the first one."""
        places = torch.linspace(0, len(frames) - 1, min(count, len(frames))).round().long().tolist()
        size = frames[0][0].shape[-2:]
        kept = zip(*(frames[place] for place in places), strict=True)
        self.pictures, self.labels, self.extras = (torch.stack([_resized(part, size) for part in parts]) for parts in kept)
        self.still = self._still_classes()

    def like(self, condition: Tensor) -> tuple[Tensor, Tensor]:
        """The frame [N,3,H,W] whose layout is closest to that of a condition [N,C,H,W], and its own condition, at that size."""
        kept = self._layout(torch.cat([self._at_places(self.labels).float() - 1, _unpacked(self._at_places(self.extras))], dim=1))
        now = self._layout(self._at_places(condition))
        nearest = (now[:, None] - kept[None]).abs().mean((2, 3, 4)).argmin(dim=1)
        image, extras = (_unpacked(values.index_select(0, nearest)) for values in (self.pictures, self.extras))
        before = torch.cat([self.labels.index_select(0, nearest).float() - 1, extras], dim=1)
        size = condition.shape[-2:]
        if torch.compiler.is_exporting() or size != image.shape[-2:]:  # graphs accept any size
            image = F.interpolate(image, size, mode="bilinear", align_corners=False)
            before = F.interpolate(before, size, mode="nearest")
        return image, before

    def refreshed(self, frame: Tensor, condition: Tensor) -> Tensor:
        """A generated frame [N,3,H,W] with the texture of the most similar real frame wherever both show the same.

        Texture that is fetched from frame to frame degrades; refreshing it with real texture from time to time prevents that.

        Args:
            condition: of that frame, [N,C,H,W].
        """
        image, before = self.like(condition)
        frame = frame.float()
        flow = torch.zeros_like(frame[:, :2])
        for tile in _TILES:
            flow = flow + correction(flow, F.avg_pool2d(image, tile), F.avg_pool2d(frame, tile), tile)
        moved = warp_bicubic(image, flow)
        share = color_likeness(moved, frame, _TOLERANCE) * in_frame(flow)
        if self.num_labels:
            share = share * (warp_nearest(before[:, :1] + 1, flow).round() == condition[:, :1] + 1)
        return torch.lerp(frame, moved, share)

    def _load_from_state_dict(self, *args: Any, **options: Any) -> None:
        super()._load_from_state_dict(*args, **options)
        self.still = self._still_classes()

    def _still_classes(self) -> tuple[int, ...]:
        """The classes whose texture does not move from one stored frame to the next.

        The displacement of a position is the change of its brightness divided by the gradient.
        """
        if not self.labels.numel():
            return ()
        found: list[list[Tensor]] = [[] for _ in range(self.num_labels)]
        grays = (F.avg_pool2d(image.float().mean(0, keepdim=True), 3, 1)[0] for image in self.pictures)
        for (one, shown), (other, after) in itertools.pairwise(zip(grays, self.labels[:, 0, 1:-1, 1:-1], strict=True)):
            slope = torch.hypot(*torch.gradient(one))
            seen = (slope > _LEAST_SLOPE) & (shown == after) & (shown > 0)
            ids, displacements = shown[seen], ((other - one).abs() / slope)[seen]
            for index in torch.unique(ids).tolist():
                found[index - 1].append(displacements[ids == index])
        moved = [torch.cat(parts) if parts else torch.empty(0) for parts in found]
        return tuple(label for label, each in enumerate(moved) if len(each) >= _LEAST_PLACES and float(each.median()) < _STILL)

    def standing(self, ids: Tensor) -> Tensor | None:
        """Float mask of the still classes in label maps [N,T,H,W]; None if there are too few."""
        return torch.stack([(ids == label).float() for label in self.still]).sum(0) if len(self.still) > 1 else None

    def _at_places(self, values: Tensor) -> Tensor:
        """[N,C,H,W] -> [N,C,_ROWS,_COLUMNS], one pixel per cell."""
        rows, columns = (
            ((torch.arange(count, device=values.device) + 0.5) * (length / count)).long()
            for count, length in zip((_ROWS, _COLUMNS), values.shape[-2:], strict=True)
        )
        return values.index_select(2, rows).index_select(3, columns)

    def _layout(self, condition: Tensor) -> Tensor:
        """Classes as channels, blurred, so that small displacements matter little."""
        if self.num_labels:
            classes = torch.arange(self.num_labels, device=condition.device).view(1, -1, 1, 1)
            condition = torch.cat([(condition[:, :1] == classes).float(), condition[:, 1:]], dim=1)
        return F.avg_pool2d(condition, 3, 1, 1, count_include_pad=False)


def _resized(part: Tensor, size: Sequence[int]) -> Tensor:
    """[C,H,W] at `size`, by nearest neighbor."""
    if part.shape[-2:] == tuple(size) or not len(part):
        return part if len(part) else part.new_empty(0, *size)
    return F.interpolate(part[None].float(), tuple(size), mode="nearest")[0].to(part.dtype)


def _packed(values: Tensor) -> Tensor:
    return ((values + 1) * 127.5).round().clamp(0, 255).to(torch.uint8)


def _unpacked(values: Tensor) -> Tensor:
    return values.float() / 127.5 - 1
