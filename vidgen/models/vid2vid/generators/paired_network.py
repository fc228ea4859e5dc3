"""The networks of the generator for paired video, which `paired.py` explains."""

import itertools
import math
from collections.abc import Sequence

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from flow.engines import VIDEO_WEIGHTS, load_network
from flow.network import FlowNetwork
from flow.refinement import refine
from flow.warp import in_frame
from vidgen.models.networks import planes
from vidgen.models.networks.compact_layers import enlarged
from vidgen.models.networks.fast_convolution import convolved
from vidgen.models.networks.warps import warp_bicubic
from vidgen.models.vid2vid.recurrence import Drawing
from vidgen.models.vid2vid.settings.paired import PairedSettings
from vidgen.types import Size

_RIDGE = 1e-3
"""Holds the color map near the identity in directions in which the input hardly varies, as a share of its variance."""
_LEAST_DEVIATION = 0.01
_HEAD_SCALE = 0.25
"""Corrections are small, so the last layer takes smaller steps."""
_MOST_KEPT = 0.95
"""The largest share of the past in a pixel. Whatever is wrong in it fades within about 20 frames."""
_AGREEMENT = 0.06
"""An untrained gate keeps about half of a past that differs from the drawn frame by this much."""
_LEAST_DISAGREEMENT = 0.01
"""About one level of 255. Smaller differences say nothing more."""
_MOST_TRUST = 3.0
"""The gate changes the log odds of keeping the past by at most this. A gate that had shut would never learn again."""
_MISMATCH_GAIN = 100.0
"""The gate sees differences on a logarithmic scale, from about one level of 255 on."""
CELL_PIXELS = 4
_NUM_DIFFERENCES = 3
_GATE_CHANNELS = 16


class ColorMap(nn.Module):
    """The linear map of colors that brings the inputs closest to their targets. It is the identity until it is fitted.

    Attributes:
        mean, deviation: of the inputs' colors.
    """

    matrix: Tensor
    offset: Tensor
    mean: Tensor
    deviation: Tensor
    is_fitted: Tensor

    def __init__(self) -> None:
        super().__init__()
        self.register_buffer("matrix", torch.eye(3))
        self.register_buffer("offset", torch.zeros(3, 1, 1))
        self.register_buffer("mean", torch.zeros(3, 1, 1))
        self.register_buffer("deviation", torch.full((1,), 0.5))
        self.register_buffer("is_fitted", torch.tensor(0))

    def fit(self, inputs: Tensor, targets: Tensor) -> None:
        """Solve for the map by least squares, from pairs of colors [3,P]."""
        inputs, targets = inputs.cpu().double(), targets.cpu().double()
        covariance = torch.cov(torch.cat([inputs, targets]), correction=0)
        variance = covariance[:3, :3].diagonal().mean().clamp(min=_LEAST_DEVIATION**2)
        ridge = _RIDGE * variance * torch.eye(3)
        matrix = torch.linalg.solve(covariance[:3, :3] + ridge, covariance[:3, 3:] + ridge).T
        self.matrix.copy_(matrix)
        self.offset.copy_((targets.mean(1) - matrix @ inputs.mean(1)).view(3, 1, 1))
        self.mean.copy_(inputs.mean(1).view(3, 1, 1))
        self.deviation.copy_(variance.sqrt())
        self.is_fitted.fill_(1)

    def forward(self, images: Tensor) -> Tensor:
        """Map the colors of [N,3,H,W]."""
        return self.of_change(images) + self.offset

    def of_change(self, change: Tensor) -> Tensor:
        """Return what a change [N,3,H,W] of the input does to the mapped colors. Autocast would round a matrix product."""
        red, green, blue = change.split(1, dim=1)
        of_red, of_green, of_blue = (self.matrix[:, channel, None, None] for channel in range(3))
        return (of_red * red).addcmul(of_green, green).addcmul(of_blue, blue)

    def standardized(self, images: Tensor) -> Tensor:
        """Bring inputs to a mean of 0 and a deviation of 1, however dark they are."""
        return (images - self.mean) / self.deviation


class ResidualBlock(nn.Module):
    """Adds two convolutions to its input."""

    def __init__(self, channels: int) -> None:
        super().__init__()
        self.first = nn.Conv2d(channels, channels, 3, padding=1)
        self.second = nn.Conv2d(channels, channels, 3, padding=1)

    def forward(self, features: Tensor) -> Tensor:
        return convolved(self.second, convolved(self.first, features, slope=0), plus=features)


class UNet(nn.Module):
    """Predicts a gain and a residual for each pixel, both 0 at first. No layer normalizes, or works at the result's size."""

    def __init__(self, channels: tuple[int, ...], upscale: int = 1) -> None:
        super().__init__()
        levels = list(itertools.pairwise(channels))
        self.tile = max(2, upscale)
        self.stem = nn.Conv2d(3, channels[0], 4, stride=2, padding=1) if upscale == 1 else nn.Conv2d(3, channels[0], 3, padding=1)
        self.down = nn.ModuleList(nn.Sequential(nn.Conv2d(fine, coarse, 2, 2), ResidualBlock(coarse)) for fine, coarse in levels)
        self.narrow = nn.ModuleList(nn.Conv2d(coarse, fine, 1) for fine, coarse in reversed(levels))
        self.up = nn.ModuleList(nn.Conv2d(fine, fine, 3, padding=1) for fine, _ in reversed(levels))
        self.head = _starting_at_zero(nn.Conv2d(channels[0], 4 * self.tile**2, 3, padding=1))

    @property
    def reach(self) -> int:
        """How many pixels around it a feature of the last layer depends on. Each level adds 3.5 of its own."""
        return 2 + 7 * (2 ** len(self.down) - 1)

    def forward(self, images: Tensor) -> tuple[Tensor, Tensor]:
        """Return the gain [N,1,H,W] and the residual [N,3,H,W] for standardized images."""
        features, skips = convolved(self.stem, _channels_last(images), slope=0), []
        for block in self.down:
            skips.append(features)
            features = block(features)
        for narrow, conv in zip(self.narrow, self.up, strict=True):
            features = skips.pop() + enlarged(narrow(features))
            features = features + convolved(conv, features, slope=0)
        gain, residual = planes.depth_to_space((_HEAD_SCALE * self.head(features)).float(), self.tile).split([1, 3], dim=1)
        return gain, residual


class Gate(nn.Module):
    """Decides for each cell of 4x4 pixels what to keep of the warped past, from how well it agrees with the present.

    It sees only how large the differences are, and not what they show. So it is small, and learns in a few dozen steps.
    """

    def __init__(self) -> None:
        super().__init__()
        self.first = nn.Conv2d(2 * _NUM_DIFFERENCES, _GATE_CHANNELS, 3, padding=1)
        self.context = nn.Conv2d(_GATE_CHANNELS, _GATE_CHANNELS, 3, padding=1)
        self.head = _starting_at_zero(nn.Conv2d(_GATE_CHANNELS, 2, 3, padding=1))

    def forward(self, *differences: Tensor) -> tuple[Tensor, Tensor]:
        """Return the trust in the past, [N,1,H/4,W/4], and the share of the input's change that the past follows, [N,1,H,W].

        An untrained gate has a trust of 0, and follows the whole change.

        Args:
            differences: three differences [N,3,H,W] between the present and the warped past.
        """
        of_pixels = [_cell_magnitudes(difference) for difference in differences]
        of_cells = [_magnitude(_cell_means(difference)) for difference in differences]  # noise cancels out in these
        mismatches = torch.log1p(_MISMATCH_GAIN * torch.cat([*of_pixels, *of_cells], dim=1)) - 1
        features = convolved(self.first, _channels_last(mismatches), slope=0)
        features = features + convolved(self.context, features, slope=0)
        trust, followed = (_HEAD_SCALE * self.head(features).float()).split(1, dim=1)
        return _MOST_TRUST * torch.tanh(trust / _MOST_TRUST), planes.enlarge(1 + followed, CELL_PIXELS)


def _share_of_past(disagreement: Tensor, trust: Tensor) -> Tensor:
    """Return how much to keep of a past that differs from the drawn frame by [N,3,H,W]; [N,1,H,W].

    The share falls with the fourth power of the difference. That drops the past behind objects and after cuts, whatever the trust.
    """
    log_odds = trust - 4 * torch.log((_cell_magnitudes(disagreement) + _LEAST_DISAGREEMENT) / _AGREEMENT)
    return planes.enlarge(_MOST_KEPT * torch.sigmoid(log_odds), CELL_PIXELS)


def _magnitude(colors: Tensor) -> Tensor:
    return colors.abs().mean(dim=1, keepdim=True)


def _cell_magnitudes(colors: Tensor) -> Tensor:
    return _cell_means(colors.abs()).mean(dim=1, keepdim=True)


def _cell_means(values: Tensor) -> Tensor:
    return planes.shrink(values, CELL_PIXELS)


class InputFlow(nn.Module):
    """Estimates the motion of the input at one (height, width), so that it costs the same for frames of any size.

    The flow network is not trained here. Its weights are stored with the model, which therefore keeps those that it began with.
    """

    def __init__(self, size: tuple[int, int]) -> None:
        super().__init__()
        self.size = size
        has_values = torch.empty(0).device.type != "meta"
        self.network = load_network(VIDEO_WEIGHTS) if has_values else FlowNetwork()

    def forward(self, now: Tensor, before: Tensor, color: ColorMap) -> Tensor:
        """Return the flow [N,2,H,W] in pixels from one input [N,3,H,W] into the one before."""
        height, width = now.shape[-2:]
        return resized(self.coarse(resized(now, self.size), resized(before, self.size), color, (height, width)), (height, width))

    def coarse(self, now: Tensor, before: Tensor, color: ColorMap, frame_size: Size) -> Tensor:
        """Return the flow of inputs that have its own size, but in the pixels of a frame."""
        first, second = (color.standardized(image) / 2 for image in (now, before))
        rough = self.network.at_multiples(planes.halve(first), planes.halve(second), num_halvings=0)
        flow = refine(first.mean(1, keepdim=True), second.mean(1, keepdim=True), planes.enlarge(2 * rough, 2))
        return torch.cat([flow[:, :1] / self.size[1] * frame_size[1], flow[:, 1:] / self.size[0] * frame_size[0]], dim=1)


class PairedNetwork(nn.Module):
    """The parts of the generator. Without a past, it has neither flow nor gate.

    Attributes:
        gate_reach: how many pixels of the input around it a result of `keep` depends on.
    """

    def __init__(self, settings: PairedSettings, *, has_past: bool) -> None:
        super().__init__()
        self.color = ColorMap()
        self.upscale = settings.upscale
        self.gate_reach = 2 + math.ceil(5 * CELL_PIXELS / self.upscale)  # a bicubic filter, three layers and two enlargements
        self.unet = UNet(settings.channels, settings.upscale)
        if has_past:
            self.flow = InputFlow(settings.flow_size)
            self.gate = Gate()

    def at_result_size(self, images: Tensor) -> Tensor:
        """Enlarge inputs [N,C,H,W] by bicubic interpolation, if results are larger."""
        return images if self.upscale == 1 else planes.enlarge(images, self.upscale, "bicubic")

    def draw(self, image: Tensor) -> Tensor:
        """Translate [N,3,H,W] without the past. The result may exceed -1..1."""
        gain, residual = self.unet(self.color.standardized(image))
        mapped = self.at_result_size(self.color(image))
        return torch.addcmul(mapped + residual, gain, mapped + 1)

    def carry_over(self, image: Tensor, drawn: Tensor, past: Tensor, flow: Tensor) -> Drawing:
        """Move the past along the flow, and choose what to keep of it.

        Args:
            past: [N,6,H,W], the previous frame and its input.
        """
        frame_before, image_before = warp_bicubic(past, flow).split(3, dim=1)
        warped, kept = self.keep(image, drawn, image_before, frame_before)
        return Drawing(drawn, flow, 1 - kept * in_frame(flow), warped, extras={"frame_before": frame_before})

    def keep(self, image: Tensor, drawn: Tensor, image_before: Tensor, frame_before: Tensor) -> tuple[Tensor, Tensor]:
        """Bring the warped previous frame up to date. Return it, and the share [N,1,H,W] of it that is kept."""
        input_change = image - image_before
        drawn_change = drawn - frame_before
        if self.upscale == 1:
            expected_change = self.color.of_change(input_change)
        else:
            expected_change = self.at_result_size(planes.shrink(drawn_change, self.upscale))
        trust, followed = self.gate(input_change / self.color.deviation, drawn_change, drawn_change - expected_change)
        warped = torch.addcmul(frame_before, followed, expected_change).clamp(-1, 1)
        disagreement = drawn - warped
        if self.upscale > 1:
            # Back-projection hides that an object has left, so its fine outline would stay behind.
            disagreement = torch.maximum(disagreement.abs(), drawn_change.abs())
        return warped, _share_of_past(disagreement.detach(), trust)


def resized(images: Tensor, size: Sequence[int]) -> Tensor:
    """Resize [N,C,H,W] by bilinear interpolation."""
    return F.interpolate(images, tuple(size), mode="bilinear")


def _starting_at_zero(conv: nn.Conv2d) -> nn.Conv2d:
    for parameter in conv.parameters():
        nn.init.zeros_(parameter)
    return conv


def _channels_last(images: Tensor) -> Tensor:
    """Bring [N,C,H,W] into the layout that convolutions prefer, except in an exported graph."""
    return images if torch.compiler.is_exporting() else images.contiguous(memory_format=torch.channels_last)
