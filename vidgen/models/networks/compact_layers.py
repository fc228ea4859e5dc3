"""The layers of the compact generator: modulated blocks, tails, and the encoder of the past."""

import itertools
from collections.abc import Sequence
from typing import NamedTuple

import torch
from einops import rearrange
from torch import Tensor, nn
from torch.nn import functional as F

from flow.warp import is_plain_inference
from vidgen.models.networks.fast_convolution import Packed, convolved
from vidgen.models.networks.layers import InstanceNorm, beside, tiles_of

SLOPE = 0.2
_HEAD_GAIN = 0.25
"""Factor on the output of the lean tail, which keeps its steps small at the learning rates that Muon needs."""
MAX_REPAIR = 0.2
"""Largest detail that is added to the warped past, in units of the -1..1 range."""
_LEAST_MIXED_CHANNELS = 8
"""A convolution with fewer outputs is no faster."""


class Sum(NamedTuple):
    """Features plus the results of layers on their inputs, which are computed once it is known what reads them."""

    start: Tensor
    terms: tuple[tuple[nn.Conv2d, Tensor], ...] = ()

    def plus(self, layer: nn.Conv2d, x: Tensor) -> Sum:
        """With one more term."""
        return Sum(self.start, (*self.terms, (layer, x)))

    def total(self) -> Tensor:
        """The sum itself."""
        total = self.start
        for layer, x in self.terms:
            total = convolved(layer, x, plus=total)
        return total

    def narrowed(self, narrow: nn.Module) -> Tensor:
        """A 1x1 layer on the sum. Both are linear, so a layer that can takes it into its weights and computes fewer channels."""
        fast = [(layer, x) for layer, x in self.terms if isinstance(layer, Packed) and layer.applies(x)]
        assert isinstance(narrow, nn.Conv2d)
        if len(fast) < len(self.terms) or narrow.out_channels < _LEAST_MIXED_CHANNELS:
            return narrow(self.total())
        total = narrow(self.start)
        for layer, x in fast:
            total = layer.add_through(total, x, narrow.weight)
        return total


class _Modulated(nn.Module):
    """Instance normalization, scaled and shifted place by place by what the condition says, then leaky ReLU: the input of its 3x3
    convolution, which the block applies.
    """

    def __init__(self, channels: int, modulation_channels: int) -> None:
        super().__init__()
        self.norm = InstanceNorm()
        self.modulation = nn.Conv2d(modulation_channels, 2 * channels, 1)
        self.conv = nn.Conv2d(channels, channels, 3, padding=1)

    def forward(self, x: Tensor, modulation: Tensor) -> Tensor:
        gain, offset = F.conv2d(modulation, self.modulation.weight, self._bias()).chunk(2, dim=1)
        return F.leaky_relu(torch.addcmul(offset, self.norm(x), gain), SLOPE, inplace=True)

    def _bias(self) -> Tensor:
        """The bias of the modulation, plus 1 for the gains, which is cheaper here than at every pixel."""
        bias = self.modulation.bias
        assert bias is not None
        gain, offset = bias.chunk(2)
        return torch.cat([1 + gain, offset])


class _Block(nn.Module):
    def __init__(self, channels: int, modulation_channels: int) -> None:
        super().__init__()
        self.first, self.second = _Modulated(channels, modulation_channels), _Modulated(channels, modulation_channels)

    def forward(self, x: Tensor, modulation: Tensor) -> Sum:
        halfway = self.first.conv(self.first(x, modulation))
        return Sum(x).plus(self.second.conv, self.second(halfway, modulation))


class Decoder(nn.Module):
    """Residual blocks from the level `first` up to the level `last`, each finer one after a narrowing 1x1 and bilinear doubling."""

    def __init__(self, widths: Sequence[int], num_blocks: Sequence[int], first: int, last: int, modulation_channels: int) -> None:
        super().__init__()
        self.levels = range(first, last - 1, -1)
        self.blocks = nn.ModuleList(
            nn.ModuleList(_Block(widths[level], modulation_channels) for _ in range(num_blocks[level])) for level in self.levels
        )
        self.narrow = nn.ModuleList(nn.Conv2d(widths[a], widths[b], 1) for a, b in itertools.pairwise(self.levels))

    def forward(self, x: Sum, modulations: list[Tensor]) -> Sum:
        for place, level in enumerate(self.levels):
            blocks = self.blocks[place]
            assert isinstance(blocks, nn.ModuleList)
            if place:
                x = Sum(enlarged(x.narrowed(self.narrow[place - 1])))
            for block in blocks:
                x = block(x.total(), modulations[level - 1])
        return x


class Tail(nn.Module):
    """From the branching level to pixels in -1..1; full size sees two convolutions."""

    def __init__(
        self, widths: Sequence[int], num_blocks: Sequence[int], branch_level: int, modulation_channels: int, pixel_channels: int
    ) -> None:
        super().__init__()
        self.has_levels = branch_level > 1
        if self.has_levels:
            self.narrow = nn.Conv2d(widths[branch_level], widths[branch_level - 1], 1)
            self.decoder = Decoder(widths, num_blocks, branch_level - 1, 1, modulation_channels)
        self.widths = widths
        self.last = nn.Conv2d(widths[1], widths[0], 1)
        self.full = nn.Conv2d(widths[0] + pixel_channels, widths[0], 3, padding=1)
        self.head = nn.Conv2d(widths[0], 6, 3, padding=1)

    def forward(
        self, features: Sum, modulations: list[Tensor], pixels: Sequence[Tensor], hint: Tensor | None
    ) -> tuple[Tensor, Tensor]:
        """An image, and fine detail to add to another one. `pixels` are seen at full size; `hint` is added at half size."""
        if self.has_levels:
            features = self.decoder(Sum(enlarged(features.narrowed(self.narrow))), modulations)
        x = features.total() if hint is None else features.total() + hint
        x = enlarged(self.last(F.leaky_relu(x, SLOPE)))
        x = convolved(self.full, beside(x, *pixels), slope=SLOPE)
        raw, repair = torch.tanh(self.head(x).float()).chunk(2, dim=1)
        return raw, _detail(MAX_REPAIR * repair)


class LeanTail(nn.Module):
    """The same without a layer at full size: each place at half size reads and draws its four pixels.

    Source: Shi et al., "Real-Time Single Image and Video Super-Resolution Using an Efficient Sub-Pixel Convolutional Neural
        Network", CVPR 2016.
    """

    def __init__(
        self, widths: Sequence[int], num_blocks: Sequence[int], branch_level: int, modulation_channels: int, pixel_channels: int
    ) -> None:
        super().__init__()
        blocks = [0 if level == branch_level else count for level, count in enumerate(num_blocks)]
        self.decoder = Decoder(widths, blocks, branch_level, 1, modulation_channels)
        self.read = nn.Conv2d(pixel_channels, widths[1], 2, 2)
        self.mix = nn.Conv2d(widths[1], widths[0] + 8, 3, padding=1)
        self.head = nn.Conv2d(widths[0] + 8, 4 * 3, 3, padding=1)

    def forward(
        self, features: Sum, modulations: list[Tensor], pixels: Sequence[Tensor], hint: Tensor | None
    ) -> tuple[Tensor, None]:
        """See `Tail`; the past is only read from `pixels`, and is not repaired."""
        decoded = self.decoder(features, modulations).total()
        x = convolved(self.read, beside(*pixels), plus=decoded, slope=SLOPE)
        x = convolved(self.mix, x, slope=SLOPE)
        return pixels_of(self.head(x).float()), None


class Hint(nn.Module):
    """The warped past, or a drawing, at half size and, from the branching level down, at every level, fine to coarse."""

    def __init__(self, in_channels: int, branch_level: int, num_levels: int, fine_channels: int) -> None:
        super().__init__()
        self.stride = 2**branch_level
        self.channels = [64 + 32 * step for step in range(num_levels - branch_level + 1)]
        self.fine = nn.Conv2d(4 * in_channels, fine_channels, 3, padding=1) if fine_channels else None
        self.first = nn.Conv2d(in_channels * self.stride**2, self.channels[0], 3, padding=1)
        self.downs = nn.ModuleList(nn.Conv2d(a, b, 3, 2, 1) for a, b in itertools.pairwise(self.channels))

    def forward(self, image: Tensor, plus: Tensor | None = None) -> list[Tensor]:
        """`plus` is added to the features of the branching level."""
        levels = [convolved(self.first, space_to_depth(image, self.stride), plus=plus, slope=0)]
        for layer in self.downs:
            levels.append(convolved(layer, levels[-1], slope=0))
        return [image if self.fine is None else self.fine(space_to_depth(image, 2)), *levels]


def enlarged(x: Tensor, factor: int = 2) -> Tensor:
    """Enlarge [N,C,H,W] by bilinear interpolation."""
    return F.interpolate(x, scale_factor=float(factor), mode="bilinear", align_corners=False)


def pixels_of(head: Tensor) -> Tensor:
    """The output of a lean tail [N,12,h,w] -> [N,3,2h,2w] in -1..1."""
    if is_plain_inference():  # one copy instead of two, and the sigmoid is three times as fast
        return rearrange(head, "n (c a b) h w -> n c (h a) (w b)", a=2, b=2).mul_(2 * _HEAD_GAIN).sigmoid_().mul_(2).sub_(1)
    return torch.tanh(F.pixel_shuffle(head.contiguous(), 2) * _HEAD_GAIN)


def space_to_depth(x: Tensor, stride: int) -> Tensor:
    """[N,C,H,W] -> [N,C*stride^2,H/stride,W/stride]: the pixels of each tile as channels."""
    if is_plain_inference():
        return tiles_of(x, stride).permute(0, 3, 1, 2)
    return F.pixel_unshuffle(x, stride).contiguous(memory_format=torch.channels_last)


def sharpened(image: Tensor, amount: Tensor) -> Tensor:
    """Undo the blur of resampling: what differs from the 3x3 average of its neighborhood is amplified by 1 + `amount`; kept in
    -1..1.
    """
    return (image + amount * _detail(image)).clamp(-1, 1)


def _detail(image: Tensor) -> Tensor:
    """The image minus its 3x3 average."""
    return image - averaged(image)


def averaged(image: Tensor) -> Tensor:
    """The 3x3 average around each pixel, borders repeated; sums of slices take a fifth of the time of torch's pooling."""
    padded = F.pad(image, (1, 1, 1, 1), mode="replicate")
    across = padded[..., :-2] + padded[..., 1:-1] + padded[..., 2:]
    return (across[..., :-2, :] + across[..., 1:-1, :] + across[..., 2:, :]) / 9


def coordinates(x: Tensor, place: Tensor | None = None) -> Tensor:
    """Horizontal and vertical coordinates in the whole frame, -1..1, [N,2,h,w]; `place` as a `Condition` has it."""
    height, width = x.shape[-2:]
    across = _evenly_spaced(width, x).expand(height, width)
    down = _evenly_spaced(height, x)[:, None].expand(height, width)
    positions = torch.stack([across, down])[None].expand(len(x), -1, -1, -1)
    if place is None:
        return positions
    start, stop = place.to(x.dtype)[:, :, None, None].chunk(2, dim=1)
    return start + (stop - start) * (positions + 1) / 2


def _evenly_spaced(count: int, like: Tensor) -> Tensor:
    if torch.compiler.is_exporting():  # exported graphs know a range of any length, but linspace only of a fixed one
        return torch.arange(count, device=like.device, dtype=torch.float32).mul(2 / (count - 1)).sub(1).to(like.dtype)
    return torch.linspace(-1, 1, count, device=like.device, dtype=like.dtype)


def without_grid(image: Tensor) -> Tensor:
    """Remove patterns that repeat every two pixels from [N,C,H,W]. A sub-pixel layer draws them, and they stick to the screen."""
    notch = torch.stack([image.new_full((), weight / 16) for weight in (-1, 4, 10, 4, -1)])  # without a copy from the CPU
    kernel = (notch[:, None] * notch).expand(image.shape[1], 1, -1, -1)
    return F.conv2d(F.pad(image, (2, 2, 2, 2), mode="reflect"), kernel, groups=image.shape[1])
