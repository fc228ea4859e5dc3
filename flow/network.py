"""A compact network for optical flow: feature pyramid, local cost volumes, soft-argmax start, one shared residual decoder.

Source: the pyramid with warping is PWC-Net (Sun et al., CVPR 2018), one decoder for all levels IRR (Hur and Roth, CVPR 2019),
feature normalization UFlow (Jonschkowski et al., ECCV 2020), convex up-sampling RAFT (Teed and Deng, ECCV 2020). Unlike these, each
level starts from the soft-argmax of the costs, so the decoder only makes corrections and training needs fewer steps. For large
motion, the network first runs on half-size images if they are large enough. It uses the same weights, so no level has to be learned
from the few cells at 1/32 in small training images.
"""

from contextlib import nullcontext
from itertools import pairwise
from typing import Any

import torch
from einops import rearrange
from torch import Tensor, nn
from torch.nn import functional as F

from flow.warp import pad_images, resize_flow, warp

RADIUS = 4
_NUM_OFFSETS = (2 * RADIUS + 1) ** 2
_TILE = 8
_FINEST_STRIDE = 4
_PAD_MULTIPLE = 16
MIN_SIDE = 64
_HALF_SIZE_FROM = 320


class FlowNetwork(nn.Module):
    """Flow from the grid of a first image into a second; 0.4 million parameters.

    Args:
        feature_channels: widths of the pyramid at 1/2, 1/4, 1/8 and 1/16.
        context_channels: number of features of the first image for the decoder.
        decoder_channels: width of the decoder.
    """

    def __init__(
        self,
        feature_channels: tuple[int, ...] = (24, 40, 64, 96),
        context_channels: int = 32,
        decoder_channels: int = 64,
    ) -> None:
        super().__init__()
        self.encoder = nn.ModuleList(_downsample(before, after) for before, after in pairwise((3, *feature_channels)))
        self.context = nn.ModuleList(nn.Conv2d(channels, context_channels, 1) for channels in feature_channels[1:])
        self.matching = nn.ModuleList(SoftArgmax() for _ in feature_channels[1:])
        self.decoder = Decoder(_NUM_OFFSETS + context_channels + 4, decoder_channels)

    def forward(self, first: Tensor, second: Tensor) -> Tensor:
        """Flow at full resolution.

        Args:
            first, second: float [N,3,H,W] in -1..1, any H and W (padded internally by replication).

        Returns:
            float32 [N,2,H,W], pixels, (dx, dy).
        """
        height, width = first.shape[-2:]
        return self.pyramid(first, second)[-1][..., :height, :width].contiguous()

    def at_multiples(self, first: Tensor, second: Tensor, num_halvings: int) -> Tensor:
        """`forward` for images that need no padding; see `halvings` and `multiple`."""
        return self._pyramid(num_halvings, first, second)[-1]

    @staticmethod
    def halvings(height: int, width: int) -> int:
        """Number of initial halvings of the images."""
        return (min(height, width) // _HALF_SIZE_FROM).bit_length()

    @staticmethod
    def multiple(num_halvings: int) -> int:
        """Sides must be multiples of this, and at least 64, to need no padding."""
        return _PAD_MULTIPLE << num_halvings

    def pyramid(self, first: Tensor, second: Tensor, num_halvings: int | None = None) -> list[Tensor]:
        """Flow of every level, coarse to fine, each in pixels of its own resolution, the last at full resolution.

        Levels are 1/16, 1/8, 1/4 and 1 of the padded images; if the shorter side is at least 320, they follow those of the
        half-size images, and so on (or `num_halvings` times). Images are padded to multiples of 16, or of 32 with one halving, 64
        with two.
        """
        if num_halvings is None:
            num_halvings = self.halvings(first.shape[-2], first.shape[-1])
        padded = (pad_images(images, self.multiple(num_halvings), MIN_SIDE) for images in (first, second))
        return self._pyramid(num_halvings, *padded)

    def _pyramid(self, num_halvings: int, first: Tensor, second: Tensor) -> list[Tensor]:
        flows: list[Tensor] = []
        if num_halvings:
            flows = self._pyramid(num_halvings - 1, _halved(first), _halved(second))
        features = self._features(torch.cat([first, second]))
        flow = _coarsest(flows[-1], features[-1]) if flows else torch.zeros_like(features[-1].chunk(2)[0][:, :2]).float()
        for level in reversed(range(len(features))):
            here, there = features[level].chunk(2)
            if level + 1 < len(features):
                flow = _doubled(flow, here)
            costs = local_costs(_normalized(here), warp(_normalized(there), flow))
            start = self.matching[level](costs)
            context = F.leaky_relu(self.context[level](here), 0.1)
            correction, hidden = self.decoder(torch.cat([costs, context, start, flow / 8], dim=1).to(context.dtype))
            flow = flow + start + correction.float()
            flows.append(flow)
        return [*flows, self.decoder.upsample(flow, hidden)]

    def _features(self, images: Tensor) -> list[Tensor]:
        """Features at 1/4, 1/8 and 1/16."""
        levels = []
        for block in self.encoder:
            images = block(images)
            levels.append(images)
        return levels[1:]


class SoftArgmax(nn.Module):
    """Mean offset of a 9x9 neighborhood under softmax(sharpness * cost - nearness * |offset|^2), both factors learned.

    With the initial values, a network with random weights outperforms zero motion on real pairs. Without a preference for small
    offsets, the initial error is an order of magnitude larger and training takes much longer.
    """

    def __init__(self) -> None:
        super().__init__()
        self.log_sharpness = nn.Parameter(torch.tensor(3.0))
        self.log_nearness = nn.Parameter(torch.tensor(0.5))
        steps = torch.arange(-RADIUS, RADIUS + 1.0)
        dy, dx = torch.meshgrid(steps, steps, indexing="ij")
        self.register_buffer("offsets", torch.stack([dx.flatten(), dy.flatten()]), persistent=False)

    def forward(self, costs: Tensor) -> Tensor:
        """Offset (dx, dy) in cells, [N,2,H,W], of costs [N,81,H,W]."""
        offsets: Tensor = self.offsets  # type: ignore[assignment]
        distance = offsets.square().sum(dim=0)[:, None, None]
        probability = (self.log_sharpness.exp() * costs - self.log_nearness.exp() * distance).softmax(dim=1)
        return torch.einsum("nohw,co->nchw", probability, offsets.to(probability.dtype))


class Decoder(nn.Module):
    """Corrects the flow of a level, with shared weights for all levels; also up-samples the finest one.

    Args:
        in_channels: costs, context, the soft-argmax step and the flow so far.
        channels: width.
    """

    def __init__(self, in_channels: int, channels: int) -> None:
        super().__init__()
        layers: list[nn.Module] = [nn.Conv2d(in_channels, channels, 3, padding=1), nn.LeakyReLU(0.1)]
        for dilation in (1, 2, 4, 1):
            layers += [nn.Conv2d(channels, channels, 3, padding=dilation, dilation=dilation), nn.LeakyReLU(0.1)]
        self.trunk = nn.Sequential(*layers)
        self.correction = nn.Conv2d(channels, 2, 3, padding=1)
        nn.init.zeros_(self.correction.weight)
        nn.init.zeros_(self.correction.bias)  # type: ignore[arg-type]
        self.weights = nn.Conv2d(channels, 9 * _FINEST_STRIDE**2, 1)

    def forward(self, inputs: Tensor) -> tuple[Tensor, Tensor]:
        hidden = self.trunk(inputs)
        return self.correction(hidden), hidden

    def upsample(self, flow: Tensor, hidden: Tensor) -> Tensor:
        """Full-resolution flow, each pixel a convex combination of the 3x3 coarse vectors around it."""
        count, _, height, width = flow.shape
        weights = self.weights(hidden).float().view(count, 1, 9, _FINEST_STRIDE, _FINEST_STRIDE, height, width).softmax(dim=2)
        padded = F.pad(_FINEST_STRIDE * flow, (1, 1, 1, 1), mode="replicate")
        if torch.compiler.is_exporting():  # exported graphs do not support unfold
            places = [padded[..., y : y + height, x : x + width] for y in range(3) for x in range(3)]
            around = torch.stack(places, dim=2)
        else:
            around = F.unfold(padded, 3)
        fine = (weights * around.view(count, 2, 9, 1, 1, height, width)).sum(dim=2)
        return fine.permute(0, 1, 4, 2, 5, 3).reshape(count, 2, _FINEST_STRIDE * height, _FINEST_STRIDE * width)


def local_costs(first: Tensor, second: Tensor) -> Tensor:
    """Similarity of each position of `first` to the 9x9 positions around it in `second` (0 outside); [N,81,H,W], rows first."""
    if torch.compiler.is_exporting():
        return _costs_by_rows(first, second)
    return _LocalCosts.apply(first, second)


class _LocalCosts(torch.autograd.Function):
    """Has a custom gradient, a loop of shifted products, which takes half as long as that of autograd."""

    @staticmethod
    def forward(ctx, first: Tensor, second: Tensor) -> Tensor:  # type: ignore[no-untyped-def]
        ctx.save_for_backward(first, second)
        return _costs_by_tiles(first, second)

    @staticmethod
    def backward(ctx, gradient: Tensor) -> tuple[Tensor, Tensor]:  # type: ignore[no-untyped-def]
        first, second = ctx.saved_tensors
        height, width = first.shape[-2:]
        padded = F.pad(second, (RADIUS,) * 4)
        first_gradient, padded_gradient = torch.zeros_like(first), torch.zeros_like(padded)
        for index, window in enumerate(_windows(height, width)):
            share = gradient[:, index : index + 1]
            first_gradient.addcmul_(share, padded[window])
            padded_gradient[window].addcmul_(share, first)
        return first_gradient, padded_gradient[..., RADIUS:-RADIUS, RADIUS:-RADIUS]


def _costs_by_tiles(first: Tensor, second: Tensor) -> Tensor:
    """Multiply each tile with its whole surroundings as matrices, and pick the products of near positions.

    That is three times the arithmetic of 81 shifted products, in a third of their time.
    """
    height, width = first.shape[-2:]
    below, right = -height % _TILE, -width % _TILE
    side, reach = 2 * RADIUS + 1, _TILE + 2 * RADIUS
    tiles = F.pad(first, (0, right, 0, below)).unfold(2, _TILE, _TILE).unfold(3, _TILE, _TILE)
    around = F.pad(second, (RADIUS, RADIUS + right, RADIUS, RADIUS + below)).unfold(2, reach, _TILE).unfold(3, reach, _TILE)
    with nullcontext() if first.is_meta else torch.autocast(first.device.type, enabled=False):
        products = torch.einsum("ncijyx,ncijvu->nijyxvu", tiles, around)
    near_rows = products.unfold(5, side, 1).diagonal(dim1=3, dim2=5)
    near = near_rows.unfold(4, side, 1).diagonal(dim1=3, dim2=4)
    return rearrange(near, "n i j dy y dx x -> n (dy dx) (i y) (j x)")[..., :height, :width].contiguous()


def _costs_by_rows(first: Tensor, second: Tensor) -> Tensor:
    """The same for exported graphs, which cannot unfold. A graph with a product for each shift would take minutes to build."""
    side = 2 * RADIUS + 1
    height, width = first.shape[-2:]
    padded = F.pad(second, (RADIUS,) * 4)
    columns = (torch.arange(side)[:, None] + torch.arange(width)).flatten()
    rows = []
    for y in range(side):
        shifted = padded[..., y : y + height, :].index_select(3, columns).unflatten(3, (side, width))
        rows.append((first.unsqueeze(3) * shifted).sum(dim=1).transpose(1, 2))
    return torch.cat(rows, dim=1)


def _windows(height: int, width: int) -> list[Any]:
    side = 2 * RADIUS + 1
    return [(..., slice(y, y + height), slice(x, x + width)) for y in range(side) for x in range(side)]


def _halved(images: Tensor) -> Tensor:
    if torch.compiler.is_exporting():
        return F.avg_pool2d(images, 2)
    return F.interpolate(images, scale_factor=0.5, mode="area")


def _doubled(flow: Tensor, like: Tensor) -> Tensor:
    """The flow of a level on the grid of the next one, with twice the size."""
    if torch.compiler.is_exporting():  # by a factor, since the dynamic sides of a graph cannot be compared
        return 2 * F.interpolate(flow, scale_factor=2.0, mode="bilinear", align_corners=False)
    return resize_flow(flow, (like.shape[-2], like.shape[-1]))


def _coarsest(flow: Tensor, like: Tensor) -> Tensor:
    """The flow of half-size images on the coarsest grid, with an eighth of the size."""
    if not torch.compiler.is_exporting():
        return resize_flow(flow, (like.shape[-2], like.shape[-1]))
    factor = _PAD_MULTIPLE // 2  # `resize_flow` as convolutions, which all graph formats support
    ramp = 1 - (torch.arange(2 * factor, dtype=flow.dtype) - factor + 0.5).abs() / factor
    kernel = (ramp[:, None] * ramp).expand(2, 1, -1, -1)
    sums = F.conv2d(flow, kernel, stride=factor, padding=factor // 2, groups=2)
    weights = F.conv2d(torch.ones_like(flow), kernel, stride=factor, padding=factor // 2, groups=2)
    return sums / weights / factor


def _normalized(features: Tensor) -> Tensor:
    """Zero mean and unit variance of each channel over the image, then unit length of each position.

    Without the first step, the common part of all positions dominates, and every cost is nearly 1.
    """
    features = features.float()
    centered = features - features.mean(dim=(2, 3), keepdim=True)
    scaled = centered / (centered.square().mean(dim=(2, 3), keepdim=True) + 1e-6).sqrt()
    return F.normalize(scaled, dim=1, eps=1e-2)


def _downsample(in_channels: int, out_channels: int) -> nn.Sequential:
    return nn.Sequential(
        nn.Conv2d(in_channels, out_channels, 3, stride=2, padding=1),
        nn.LeakyReLU(0.1),
        nn.Conv2d(out_channels, out_channels, 3, padding=1),
        nn.LeakyReLU(0.1),
    )
