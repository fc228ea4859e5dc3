"""The light networks that finish a background: its shading, its soft edges, and the occlusion mask that blends it with the past.

They work at half the working size, whatever the size of the frame, so they cannot draw detail. That is left to the textures.
"""

from typing import NamedTuple

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.models.kernels.formulas import Values, clamp, jitable
from vidgen.models.networks import planes
from vidgen.models.networks.fast_convolution import convolved
from vidgen.models.networks.layers import beside
from vidgen.models.networks.optional import OptionalConv2d
from vidgen.models.networks.warps import warp_bicubic
from vidgen.models.vid2vid.generators.street_hd import grids
from vidgen.models.vid2vid.generators.street_hd.background import lit
from vidgen.models.vid2vid.generators.street_hd.catalog import Surface
from vidgen.models.vid2vid.generators.street_hd.geometry import SLOPE

_WIDTH, _CONTEXT_WIDTH, _MASK_WIDTH = 16, 32, 8
_CONTEXT_STRIDE = 4
OWN_GAINS = (Surface.SKY, Surface.ROAD, Surface.PAVEMENT, Surface.POLE)
"""These surfaces have a gain of their own, so that the light can change sharply at their outlines. All others share one."""
_GAIN_RANGE = 0.7
"""The logarithm of the strongest shading."""
_DISPARITY_GAIN, _DIFFERENCE_GAIN, _SPEED_GAIN = 6.0, 4.0, 100.0
"""These bring the inputs near 1."""
_SLIGHT_DIFFERENCE_GAIN = 30.0
NUM_MASK_HINTS = 3
GAINS = (0.4, 2.1)
"""The range of the factor on the light."""
_HEAD_DEVIATION = 0.01


class Shading(NamedTuple):
    """The result of `Shader`.

    Attributes:
        gains: [N,1+len(OWN_GAINS),h,w], the factor on the light. The shared one comes first.
        softness: [N,1,h,w] in 0..1, how far the outlines between surfaces are blurred there.
        features: [N,C,h,w], for the occlusion mask.
    """

    gains: Tensor
    softness: Tensor
    features: Tensor


class Shader(nn.Module):
    """Predicts the sheen of the road, the shade beside walls and under trees, and the blur of a lens along outlines."""

    def __init__(self) -> None:
        super().__init__()
        self.stem = nn.Conv2d(len(Surface) + 2, _WIDTH, 3, padding=1, padding_mode="replicate")
        self.context = nn.ModuleList(
            [nn.Conv2d(_WIDTH, _CONTEXT_WIDTH, 3, padding=1), nn.Conv2d(_CONTEXT_WIDTH, _WIDTH, 3, padding=1)]
        )
        self.mix = nn.Conv2d(_WIDTH, _WIDTH, 3, padding=1)
        self.head = nn.Conv2d(_WIDTH, 1 + len(OWN_GAINS) + 1, 1)
        nn.init.normal_(self.head.weight, 0.0, _HEAD_DEVIATION)
        nn.init.zeros_(self.head.bias)  # type: ignore[arg-type]

    def forward(self, surfaces: Tensor, disparity: Tensor) -> Shading:
        """Read the shares of the surfaces [N,len(Surface),h,w], and their disparity [N,1,h,w]."""
        x = grids.middles(disparity.shape[-1], disparity.device).abs().expand_as(disparity)
        features = convolved(self.stem, beside(surfaces, _DISPARITY_GAIN * disparity, x), slope=SLOPE)
        context = F.avg_pool2d(features, _CONTEXT_STRIDE)
        for layer in self.context:
            context = convolved(layer, context, slope=SLOPE)
        features = convolved(
            self.mix, features, plus=F.interpolate(context, scale_factor=_CONTEXT_STRIDE, mode="bilinear"), slope=SLOPE
        )
        light, softness = self.head(features).float().contiguous().tensor_split([-1], dim=1)
        return Shading(torch.exp(_GAIN_RANGE * torch.tanh(light)), torch.sigmoid(4 * softness - 2), features)


class MaskNetwork(nn.Module):
    """Predicts where the warped past shows something else than the new picture."""

    def __init__(self) -> None:
        super().__init__()
        self.features = nn.Conv2d(_WIDTH, _MASK_WIDTH, 1)
        self.evidence = nn.Conv2d(3, _MASK_WIDTH, 3, padding=1)
        self.head = nn.Conv2d(_MASK_WIDTH, 1, 3, padding=1)
        self.hints = OptionalConv2d(NUM_MASK_HINTS + 1, _MASK_WIDTH, 3)

    def forward(self, features: Tensor, hints: Tensor, difference: Tensor, flow: Tensor, is_inside: Tensor) -> Tensor:
        """Return the logits of the mask, [N,1,h,w].

        Args:
            features: of `Shading`.
            hints: [N,NUM_MASK_HINTS,h,w], the opacity of the objects, and `SceneEstimate.label_residuals`.
            difference: [N,1,h,w], between the drawn and the warped image.
            flow, is_inside: [N,2,h,w] in frame widths, and whether it ends inside the frame, [N,1,h,w].
        """
        speed = torch.tanh(_SPEED_GAIN * flow.abs().sum(1, keepdim=True))
        strong, slight = (torch.tanh(gain * difference) for gain in (_DIFFERENCE_GAIN, _SLIGHT_DIFFERENCE_GAIN))
        evidence = torch.cat([strong, speed, is_inside, hints, slight], dim=1).contiguous(memory_format=torch.channels_last)

        # Layers with so few channels take as long as two of them joined into one.
        weights = torch.cat([self.evidence.weight, self.hints.weight], dim=1)
        hidden = F.conv2d(evidence, weights, self.evidence.bias + self.hints.bias, padding=1)  # type: ignore[operator]
        hidden = F.leaky_relu(hidden + self.features(features), SLOPE)
        logits: Tensor = self.head(hidden).float().contiguous()
        return logits


def past_of(image: Tensor, previous: Tensor, flow: Tensor) -> Tensor:
    """Move the previous frame along the flow, and keep it within the colors of the new image nearby, which rules out ghosts."""
    return planes.clamp_to_neighbors(warp_bicubic(previous, flow), image.detach())


def with_round_poles(shading: Shading, light: Tensor) -> Shading:
    """Multiply the gain of the poles, which is the last one, by `outlines.pole_light`."""
    others, of_poles = shading.gains.tensor_split([-1], dim=1)
    return shading._replace(gains=torch.cat([others, of_poles * light], dim=1))


def shaded(colors: Tensor, surfaces: Tensor, shading: Shading) -> Tensor:
    """Apply a shading to the colors [N,3,H,W] in -1..1 of some surfaces [N,H,W]."""
    size = colors.shape[2], colors.shape[3]
    padded = F.pad(colors, (1, 1, 1, 1), mode="replicate")
    rows = padded[..., :-2, :] + padded[..., 1:-1, :] + padded[..., 2:, :]
    blurred = (rows[..., :-2] + rows[..., 1:-1] + rows[..., 2:]) / 9
    softened = torch.lerp(colors, blurred, grids.resized(shading.softness, size) * _is_outline(surfaces))
    gain, *own_gains = grids.resized(shading.gains, size).split(1, dim=1)
    for surface, own in zip(OWN_GAINS, own_gains, strict=True):
        gain = torch.where(surfaces[:, None] == surface, own, gain)
    return exposed(softened, gain)


@jitable
def exposed(color: Values, gain: Values) -> Values:
    """Multiply the light of a color by a gain, and keep both within their ranges."""
    return clamp(lit(color, clamp(gain, GAINS[0], GAINS[1])), -1.0, 1.0)


def _is_outline(surfaces: Tensor) -> Tensor:
    """Tell which pixels have another surface beside, above or below them; bool [N,1,H,W]."""
    padded = F.pad(surfaces[:, None].float(), (1, 1, 1, 1), mode="replicate")
    middle = padded[..., 1:-1, 1:-1]
    beside = (padded[..., 1:-1, :-2] != middle) | (padded[..., 1:-1, 2:] != middle)
    return beside | (padded[..., :-2, 1:-1] != middle) | (padded[..., 2:, 1:-1] != middle)
