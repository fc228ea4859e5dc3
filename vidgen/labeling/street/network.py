"""The network that labels one image: a small head on two frozen networks.

DINOv2 says what each patch of 16 pixels is, and the first layers of ResNet-18 say where its edges are. For each cell of
4 pixels the head gives the classes, and the box of the object that the cell belongs to.

Source: boxes as distances to four sides are those of Tian et al., "FCOS", ICCV 2019. `head.md` describes the training.
"""

import math
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import torch
from safetensors.torch import load_file
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.labeling.street.classes import KNOWN
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.pixels import to_tensor
from vidgen.models.weights import hub

HEAD_FILE = Path(__file__).with_name("head.safetensors")
PATCH_PIXELS = 16
CELL_PIXELS = 4
NUM_PATCHES = 27 * 48
"""Patches of an image, whatever its size and shape; time grows a little faster than this number."""

_PATCH_CHANNELS = 384
_EIGHTH_CHANNELS = 128
_QUARTER_CHANNELS = 64
_COARSE_WIDTH, _MIDDLE_WIDTH, _FINE_WIDTH = 128, 48, 32
_DILATIONS = (1, 2, 4)
_DROPOUT = 0.15
_TYPICAL_REACH_CELLS = 5.0
_MAX_LOG_REACH = 4.0


def work_size(size: tuple[int, ...], num_patches: int = NUM_PATCHES) -> tuple[int, int]:
    """(height, width) at which an image of `size` is labeled: whole patches, in about its shape."""
    rows = min(max(1, round(math.sqrt(num_patches * size[0] / size[1]))), num_patches)
    return PATCH_PIXELS * rows, PATCH_PIXELS * round(num_patches / rows)


@dataclass(frozen=True)
class Features:
    """Of images at the work size: DINOv2's [N,384,H/16,W/16], and ResNet's [N,128,H/8,W/8] and [N,64,H/4,W/4]."""

    patches: Tensor
    eighths: Tensor
    quarters: Tensor


class Backbones:
    """The frozen networks.

    Raises:
        CheckpointError: DINOv2 or ResNet-18 is not on this machine, and cannot be downloaded.
    """

    def __init__(self) -> None:
        self._dinov2 = hub.load(hub.DINOV2)
        self._resnet = hub.load(hub.RESNET18)

    @torch.no_grad()
    def patches(self, image: np.ndarray) -> Tensor:
        """DINOv2's features of an image at the work size, uint8 [H,W,3]."""
        height, width = (side // PATCH_PIXELS * self._dinov2.patch for side in image.shape[:2])
        features: Tensor = self._dinov2(to_tensor(resize_image(image, (height, width)))[None])
        return features

    @torch.no_grad()
    def with_edges(self, patches: Tensor, image: np.ndarray) -> Features:
        """All features of an image, given those of its patches."""
        _, quarters, eighths = self._resnet(to_tensor(image)[None], num_taps=3)
        return Features(patches, eighths, quarters)


class _Block(nn.Module):
    """A residual block: each channel is filtered, then the channels are mixed."""

    def __init__(self, width: int, dilation: int = 1) -> None:
        super().__init__()
        self.filter = nn.Conv2d(width, width, 3, padding=dilation, dilation=dilation, groups=width)
        self.mix = nn.Conv2d(width, width, 1)

    def forward(self, x: Tensor) -> Tensor:
        return F.relu(x + self.mix(F.relu(self.filter(x))))


def _edge_layer(num_channels: int, width: int) -> nn.Module:
    return nn.Sequential(nn.BatchNorm2d(num_channels, affine=False), nn.Conv2d(num_channels, width, 1))


def _enlarged(x: Tensor, factor: int) -> Tensor:
    return F.interpolate(x, scale_factor=factor, mode="bilinear")


class StreetHead(nn.Module):
    """Classes and boxes from features, coarse to fine."""

    def __init__(self) -> None:
        super().__init__()
        self.coarse = nn.Sequential(
            nn.BatchNorm2d(_PATCH_CHANNELS, affine=False),
            nn.Dropout2d(_DROPOUT),
            nn.Conv2d(_PATCH_CHANNELS, _COARSE_WIDTH, 1),
            nn.ReLU(),
            _Block(_COARSE_WIDTH),
        )
        self.coarse_classes = nn.Conv2d(_COARSE_WIDTH, len(KNOWN), 1)
        self.context = nn.Sequential(*(_Block(_COARSE_WIDTH, dilation) for dilation in _DILATIONS))
        self.coarse_reach = nn.Sequential(nn.Conv2d(_COARSE_WIDTH, 4 * 4, 1), nn.PixelShuffle(2))
        self.to_middle = nn.Sequential(nn.Conv2d(_COARSE_WIDTH, 4 * _MIDDLE_WIDTH, 1), nn.PixelShuffle(2))
        self.middle_edges = _edge_layer(_EIGHTH_CHANNELS, _MIDDLE_WIDTH)
        self.middle = _Block(_MIDDLE_WIDTH)
        self.middle_reach = nn.Conv2d(_MIDDLE_WIDTH, 4, 1)
        self.to_fine = nn.Conv2d(_MIDDLE_WIDTH, _FINE_WIDTH, 1)
        self.fine_edges = _edge_layer(_QUARTER_CHANNELS, _FINE_WIDTH)
        self.fine = _Block(_FINE_WIDTH)
        self.fine_classes = nn.Conv2d(_FINE_WIDTH, len(KNOWN), 1)
        self.to(memory_format=torch.channels_last)

    @classmethod
    def load(cls, file: Path = HEAD_FILE) -> StreetHead:
        """The head that comes with vidgen, or another result of `tools/building/street_head.py`."""
        with torch.random.fork_rng(devices=[]):
            head = cls()
        head.load_state_dict(load_file(file))
        return head.eval().requires_grad_(False)

    def forward(self, features: Features) -> tuple[Tensor, Tensor]:
        """Logits of the classes, [N,C,H/4,W/4], and the reach of objects, [N,4,H/4,W/4].

        The reach is the distance in cells from a cell's center to the left, top, right and bottom of its object.
        """
        coarse = self.coarse(features.patches)
        middle = self.middle(F.relu(self.to_middle(coarse) + self.middle_edges(features.eighths)))
        fine = self.fine(F.relu(_enlarged(self.to_fine(middle), 2) + self.fine_edges(features.quarters)))
        logits = _enlarged(self.coarse_classes(coarse), 4) + self.fine_classes(fine)
        log_reach = self.coarse_reach(self.context(coarse)) + self.middle_reach(middle)
        return logits, _TYPICAL_REACH_CELLS * _enlarged(log_reach, 2).clamp(max=_MAX_LOG_REACH).exp()


class StreetNetwork:
    """The backbones with a head; by default the one that comes with vidgen.

    Raises:
        CheckpointError: DINOv2 or ResNet-18 is not on this machine, and cannot be downloaded.
    """

    def __init__(self, head: StreetHead | None = None) -> None:
        self._backbones = Backbones()
        self._head = head or StreetHead.load()

    @torch.no_grad()
    def __call__(self, image: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """The shares of the classes [h,w,C] and the reach of objects [h,w,4] in the cells of an image at the work size."""
        logits, reach = self._head(self._backbones.with_edges(self._backbones.patches(image), image))
        return logits[0].permute(1, 2, 0).softmax(2).contiguous().numpy(), reach[0].permute(1, 2, 0).contiguous().numpy()
