"""The network that predicts object coordinates: for each cell of an object's crop, where that lies in its texture.

A vehicle's coordinates follow from its style and its pose alone, so it stays rigid however its labels tremble. A figure also reads
the phase of its steps, and in some models its outline.

Source: Wang et al., "Normalized Object Coordinate Space for Category-Level 6D Object Pose and Size Estimation", CVPR 2019.
"""

import itertools
import math
from typing import NamedTuple

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.models.kernels.formulas import Values, clamp, jitable
from vidgen.models.networks import planes
from vidgen.models.networks.optional import OptionalConv2d
from vidgen.models.vid2vid.generators.street_hd import grids
from vidgen.models.vid2vid.generators.street_hd.catalog import CHART_HEIGHT, CROP, CROP_SIZE, KINDS, STYLE_KINDS, Family
from vidgen.models.vid2vid.generators.street_hd.geometry import SLOPE
from vidgen.models.vid2vid.generators.street_hd.textures import Textures

_NUM_HARMONICS = 6
_CODE_WIDTH = 128
_WIDTHS = (48, 48, 32)
"""At an eighth, a quarter and half of the crop's size."""
_COORDINATE_UNIT, _DISTANCE_UNIT, _LIGHT_UNIT = 0.2, 3.0, 0.3
"""These keep the network's raw results near 1."""
UNTRAINED_LEVEL = 0.4
"""Texels of 0 are dark gray, which suits the underside that no object crop shows."""


class Objects(NamedTuple):
    """What is to be drawn of M objects.

    Attributes:
        style: int64 [M].
        view: [M], the radians by which it points to the right of the ray that meets it.
        box: [M,4], its middle and its sides on the cylinder.
        paint: [M,3], see `catalog.PAINTS`.
        gait: [M,2], of a figure, the cosine and the sine of the phase of its steps, times their swing.
        tint: [M,3], the factors on its white panels, such as the box of a truck, which its texture does not paint.
    """

    style: Tensor
    view: Tensor
    box: Tensor
    paint: Tensor
    gait: Tensor
    tint: Tensor


class Crops(NamedTuple):
    """Maps of objects, each with the same shape.

    Attributes:
        across, down: the object coordinates. Across a round object, they count from the side that faces the camera.
        distance: cells inside the object's edge; negative outside.
        shadow: the share of the light that it takes from the ground.
        gain, sheen: the light on it, and what its surface mirrors.
    """

    across: Tensor
    down: Tensor
    distance: Tensor
    shadow: Tensor
    gain: Tensor
    sheen: Tensor


class _OnCrops(nn.Conv2d):
    """A convolution of many small crops at once. `accelerate` leaves subclasses alone: its algorithms take one sample at a time."""

    def __init__(self, in_channels: int, out_channels: int, side: int = 1, stride: int = 1) -> None:
        super().__init__(in_channels, out_channels, side, stride, padding=(side - stride) // 2)


class ObjectCoordinateNetwork(nn.Module):
    """See the module."""

    def __init__(self) -> None:
        super().__init__()
        self.styles = nn.Embedding(len(STYLE_KINDS), _CODE_WIDTH)
        self.poses = nn.Linear(2 * _NUM_HARMONICS + 4, _CODE_WIDTH)
        self.mixing = nn.ModuleList(_OnCrops(_CODE_WIDTH, _CODE_WIDTH) for _ in range(2))
        self.layout = _OnCrops(_CODE_WIDTH, _WIDTHS[0] * math.prod(CROP_SIZE) // 64)
        self.outlines = nn.ModuleList(_OnCrops(3, width, side, side) for width, side in zip(_WIDTHS, (8, 4, 2), strict=True))
        self.ups = nn.ModuleList(_OnCrops(coarse, fine) for coarse, fine in itertools.pairwise(_WIDTHS))
        self.modulations = nn.ModuleList(_OnCrops(_CODE_WIDTH, 2 * width) for width in _WIDTHS)
        self.blocks = nn.ModuleList(nn.ModuleList(_OnCrops(width, width, 3) for _ in range(2)) for width in _WIDTHS)
        self.head = _OnCrops(_WIDTHS[-1], len(Crops._fields) + 4, 3)
        self.gaits = OptionalConv2d(2, _CODE_WIDTH)

    def forward(self, objects: Objects, outline: Tensor) -> Crops:
        """Return maps [M,*CROP_SIZE], given the share [M,1,*CROP_SIZE] of each cell that has an object's labels."""
        is_figure = of_kinds(objects.style, [kind.family == Family.FIGURE for kind in KINDS])
        code = (self.styles(objects.style) + self.poses(_pose_features(objects)))[..., None, None]
        code = F.leaky_relu(code + self.gaits((objects.gait * is_figure[:, None])[..., None, None]), SLOPE)
        for layer in self.mixing:
            code = code + F.leaky_relu(layer(code), SLOPE)
        across, down = (ramp.expand_as(outline) for ramp in shares_of_box(CROP_SIZE, outline.device))
        hints = torch.cat([outline * grids.per_video(is_figure, outline), across, down], dim=1)

        features = self.layout(code).reshape(len(code), _WIDTHS[0], CROP_SIZE[0] // 8, CROP_SIZE[1] // 8)
        for level, block in enumerate(self.blocks):
            first, second = block.children()
            if level:
                features = F.interpolate(self.ups[level - 1](features), scale_factor=2, mode="bilinear")
            features = (features + self.outlines[level](hints)).contiguous(memory_format=torch.channels_last)
            gain, bias = self.modulations[level](code).chunk(2, dim=1)
            features = features + second(F.leaky_relu(torch.addcmul(bias, first(features), 1 + gain), SLOPE))
        smooth, subpixels = self.head(features).float().split([len(Crops._fields), 4], dim=1)

        # Only the edge has detail at the full size of the crop.
        shift, drop, distance, shadow, gain, sheen = planes.enlarge(smooth, 2).unbind(1)
        return Crops(
            across=0.5 + across[:, 0] / 2 + _COORDINATE_UNIT * shift,
            down=0.5 + down[:, 0] + _COORDINATE_UNIT * drop,
            distance=_DISTANCE_UNIT * distance + F.pixel_shuffle(subpixels, 2)[:, 0] / 2,
            shadow=torch.sigmoid(3 * shadow - 2),
            gain=1 + _LIGHT_UNIT * gain,
            sheen=_LIGHT_UNIT * sheen,
        )


def object_textures() -> Textures:
    """Make the untrained textures of all styles."""
    return Textures([KINDS[kind].width for kind in STYLE_KINDS], CHART_HEIGHT, num_halvings=5, has_paint=True)


def turn_of(objects: Objects) -> Tensor:
    """Return what to add to `Crops.across` for its texture coordinate, [M]."""
    return objects.view / math.tau * of_kinds(objects.style, [kind.is_round for kind in KINDS])


def shaded(texels: Tensor, paint: Tensor, tint: Tensor, gain: Tensor, sheen: Tensor) -> Tensor:
    """Return colors [3,...] in -1..1, given texels [4,...], a paint and a tint [3,...], and the light [...] of `Crops`."""
    return lit_texel(texels[:3], texels[3:], paint, tint, gain, sheen)


@jitable
def lit_texel(color: Values, painted: Values, paint: Values, tint: Values, gain: Values, sheen: Values) -> Values:
    """Do the same for a texel's color, and the share of it that takes the paint."""
    level = color + UNTRAINED_LEVEL  # from 0 to 2
    panel = level * clamp(2.0 * level - 1.0, 0.0, 1.0)  # tires and windows are darker
    return (level + (tint - 1.0) * panel + 2.0 * paint * painted) * gain + (sheen - 1.0)


def of_kinds(styles: Tensor, values: list[bool]) -> Tensor:
    """Return a property of each kind for some styles."""
    return _of_styles(tuple(values), styles.device)[styles]


@grids.constant
def _of_styles(of_each_kind: tuple[bool, ...], device: torch.device) -> Tensor:
    return torch.tensor([of_each_kind[kind] for kind in STYLE_KINDS], device=device)


def shares_of_box(size: tuple[int, int], device: torch.device) -> tuple[Tensor, Tensor]:
    """Return where the columns [w] and the rows [h,1] of a crop lie, in sides of its box from the middle of that."""
    left, top, right, bottom = CROP
    down, across = (grids.middles(count, device) + 0.5 for count in size)
    return left + (right - left) * across, (top + (bottom - top) * down)[:, None]


def _pose_features(objects: Objects) -> Tensor:
    """Describe the view angle, how near the object is, and where the horizon crosses it. Plates look the same from anywhere."""
    angles = objects.view[:, None] * torch.arange(1, 1 + _NUM_HARMONICS, device=objects.view.device)
    _, middle, _, height = objects.box.unbind(1)
    nearness, drop = height.clamp(max=1.5), (middle / height).clamp(-0.5, 1.5)
    others = torch.stack([3 * nearness - 0.7, 3 * drop - 1, 4 * nearness * drop, 3 * objects.paint.mean(1) - 1], dim=1)
    return torch.cat([angles.cos(), angles.sin(), others], dim=1) * is_solid(objects.style)[:, None]


def is_solid(styles: Tensor) -> Tensor:
    """Tell which styles look different from another side; plates do not."""
    return of_kinds(styles, [kind.family != Family.PLATE for kind in KINDS])
