"""Convolutions with less arithmetic, for float32 inference on a processor. Results differ from torch's only by rounding.

torch computes every convolution directly, near the peak rate of the processor. Only fewer multiplications are faster:

* wide 3x3 layers take a quarter of them with Winograd's algorithm;
* a 7x7 layer on label maps only has to look at their borders;
* a 7x7 layer with three outputs fills the vector registers if the columns of its window become channels.

Source: Lavin and Gray, "Fast Algorithms for Convolutional Neural Networks", CVPR 2016.
"""

from __future__ import annotations

import functools
import itertools

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.networks.layers import is_plain_inference

_POINTS = (0.0, 0.625, -0.625, 1.5, -1.5)
"""Where Winograd's polynomials are evaluated; these round less than the paper's 0, 1 and 2."""
_TILE, _PATCH = 4, 6
_WIDE, _FEW_PIXELS = 96, 256
_STRIP_TILES = 128
"""Tiles are processed in strips that fit the cache, but are long enough to pay for reading the weights."""
_EXTRA_BYTES = 1 << 30
"""Memory for the transformed weights of one model, which are four times as large as the originals."""
_MANY_CLASSES, _MOST_BORDERS = 24, 0.3


def accelerate(network: nn.Module) -> None:
    """Let the suitable convolutions of a network use these algorithms in inference mode. Its weights keep their names."""
    if not torch.backends.mkl.is_available() or not torch.backends.mkldnn.is_available():
        return  # not x86
    room = _EXTRA_BYTES
    for conv in network.modules():
        if type(conv) is not nn.Conv2d or (conv.stride, conv.dilation, conv.groups) != ((1, 1), (1, 1), 1):
            continue
        if (conv.kernel_size, conv.padding) == ((3, 3), (1, 1)) and min(conv.in_channels, conv.out_channels) >= _WIDE:
            room -= 4 * conv.weight.nbytes
            if room > 0:
                conv.__class__ = Winograd
        elif (conv.kernel_size, conv.padding) == ((1, 1), (0, 0)):
            conv.__class__ = Pointwise
        elif (conv.kernel_size, conv.padding) == ((7, 7), (3, 3)):
            if conv.out_channels <= 3:
                conv.__class__ = ByColumns
            elif conv.in_channels >= _MANY_CLASSES and conv.padding_mode == "reflect":
                conv.__class__ = ByBorders


class _Shortcut(nn.Conv2d):
    """A convolution with a second algorithm. Training, autocast, compilers and exporters get the ordinary one."""

    _arranged: tuple[tuple[int, int], Tensor] | None = None

    def applies(self, x: Tensor) -> bool:
        """Whether the second algorithm is used for this input."""
        if not is_plain_inference() or torch.is_autocast_enabled("cpu"):
            return False
        return x.is_cpu and x.dtype == torch.float32 and x.shape[-2:].numel() >= _FEW_PIXELS and not self.weight.is_inference()

    def forward(self, x: Tensor) -> Tensor:
        if not self.applies(x):
            return super().forward(x)
        state = self.weight.data_ptr(), self.weight._version
        if self._arranged is None or self._arranged[0] != state:
            self._arranged = state, self.arrange()
        results = [self.convolve(sample, self._arranged[1]) for sample in x.split(1)]
        return (results[0][None] if len(results) == 1 else torch.stack(results)).permute(0, 3, 1, 2)

    def arrange(self) -> Tensor:
        """The weights as `convolve` needs them."""
        raise NotImplementedError

    def convolve(self, sample: Tensor, weights: Tensor) -> Tensor:
        """[1,C,H,W] -> [H,W,out_channels]."""
        raise NotImplementedError

    def sources(self, length: int) -> Tensor:
        """For each place along a padded side, the place that it repeats."""
        return F.pad(torch.arange(float(length))[None], (self.kernel_size[0] // 2,) * 2, self.padding_mode)[0].long()

    def padded(self, sample: Tensor, multiple: int = 1) -> Tensor:
        """[1,C,H,W] -> [H',W',C] with this layer's padding, then zeros up to a multiple; several times faster than `F.pad`."""
        (channels, height, width), margin = sample.shape[1:], self.kernel_size[0] // 2
        result = sample.new_empty(height + -height % multiple + 2 * margin, width + -width % multiple + 2 * margin, channels)
        result[margin : margin + height, margin : margin + width] = sample[0].permute(1, 2, 0)
        for lines, length in ((result, height), (result.transpose(0, 1), width)):
            lines[:margin] = lines[margin + length :] = 0
            if self.padding_mode != "zeros":
                repeated = self.sources(length) + margin
                lines[:margin], lines[margin + length :][:margin] = lines[repeated[:margin]], lines[repeated[-margin:]]
        return result

    def biased(self, result: Tensor) -> Tensor:
        """A contiguous result [H,W,out_channels] with the bias."""
        return result.contiguous() if self.bias is None else result + self.bias


class Pointwise(_Shortcut):
    """A 1x1 convolution by oneDNN, which torch passes over on one thread for a slower kernel of its own."""

    def arrange(self) -> Tensor:
        return self.weight.detach()

    def convolve(self, sample: Tensor, weights: Tensor) -> Tensor:
        sample = sample.contiguous(memory_format=torch.channels_last)
        return torch.mkldnn_convolution(sample, weights, self.bias, (0, 0), (1, 1), (1, 1), 1)[0].permute(1, 2, 0)


class Winograd(_Shortcut):
    """F(4x4, 3x3): a tile of 16 pixels takes 36 products per pair of channels instead of 144."""

    def arrange(self) -> Tensor:
        return (_transforms()[1] @ self.weight.permute(2, 3, 1, 0).reshape(9, -1)).view(-1, self.in_channels, self.out_channels)

    def convolve(self, sample: Tensor, weights: Tensor) -> Tensor:
        into, _, back = _transforms()
        height, width = sample.shape[-2:]
        patches = self.padded(sample, _TILE).unfold(0, _PATCH, _TILE).unfold(1, _PATCH, _TILE)
        rows, columns = patches.shape[:2]
        result = sample.new_empty(rows, _TILE, columns, _TILE, self.out_channels)
        bias = sample.new_zeros(1) if self.bias is None else self.bias
        step = -(-_STRIP_TILES // columns)
        for strip, place in zip(patches.split(step), result.split(step), strict=True):
            # One small product per tile: a single wide one would run on one thread only.
            tiles = strip.permute(0, 1, 3, 4, 2).reshape(-1, _PATCH**2, self.in_channels)
            products = torch.bmm(torch.bmm(into.expand(len(tiles), -1, -1), tiles).transpose(0, 1), weights)
            tiles = torch.bmm(back.expand(len(tiles), -1, -1), products.transpose(0, 1))
            torch.add(tiles.view(len(strip), columns, _TILE, _TILE, -1).transpose(1, 2), bias, out=place)
        return result.view(rows * _TILE, columns * _TILE, -1)[:height, :width].contiguous()


@functools.cache
def _transforms() -> tuple[Tensor, ...]:
    """Toom-Cook matrices for flattened patches [36,36], kernels [36,9] and results [16,36]."""

    def powers(count: int) -> Tensor:
        at_points = torch.vander(torch.tensor(_POINTS, dtype=torch.float64), count, increasing=True)
        return torch.cat([at_points, torch.eye(count)[-1:]])  # and at infinity

    sides = (powers(_PATCH).inverse().t(), powers(3), powers(_TILE).t())
    return tuple(torch.kron(side.contiguous(), side.contiguous()).float() for side in sides)


class ByBorders(_Shortcut):
    """Convolves the differences from row to row, which are sparse for label maps, and sums the rows up again."""

    def arrange(self) -> Tensor:
        return self.weight.flip(2, 3).permute(2, 3, 1, 0).contiguous()

    def convolve(self, sample: Tensor, weights: Tensor) -> Tensor:
        down_from, across_from = self.sources(sample.shape[2]), self.sources(sample.shape[3])
        height, width, side = len(down_from), len(across_from), len(weights)
        differs = sample.new_zeros(sample.shape[2] - 1, sample.shape[3])
        for planes in sample[0].split(8):
            differs += planes.diff(dim=1).abs_().sum(0)
        rows, columns = F.pad(differs[:, across_from], (0, 0, side // 2 + 1, side // 2), value=1.0).nonzero().unbind(1)
        if len(rows) > _MOST_BORDERS * height * width or not differs.any():  # normalization amplifies the rounding of flat maps
            return self._conv_forward(sample, self.weight, self.bias)[0].permute(1, 2, 0)
        values = sample[0].flatten(1)
        now, above = (
            values.gather(1, (down_from[row] * sample.shape[3] + across_from[columns]).expand(len(values), -1))
            for row in (rows, rows - 1)
        )
        changes = (now - above * (rows > 0)).t()
        pixels, channels = changes.nonzero().t().contiguous()
        amounts, starts = changes[pixels, channels], torch.searchsorted(pixels, torch.arange(len(rows)))
        sums, places = sample.new_zeros((height + side) * width, self.out_channels), rows * width + columns
        for down in range(side):
            for across in range(side):  # what runs past the end of a row lands in the padding of the next
                taps = F.embedding_bag(channels, weights[down, across], starts, mode="sum", per_sample_weights=amounts)
                sums[down * width + across :].index_add_(0, places, taps)
        lines = sums.view(-1, width, self.out_channels)
        for above, row in itertools.pairwise(lines[:height]):
            row += above
        return self.biased(lines[side - 1 : height, side - 1 :])


class ByColumns(_Shortcut):
    """Convolves with each column of the window as a channel of its own, and adds these up shifted."""

    def arrange(self) -> Tensor:
        return self.weight.permute(3, 0, 1, 2).flatten(0, 1)[..., None].contiguous(memory_format=torch.channels_last)

    def convolve(self, sample: Tensor, weights: Tensor) -> Tensor:
        columns = F.conv2d(self.padded(sample)[None].permute(0, 3, 1, 2), weights)[0].contiguous().split(self.out_channels)
        shifted = (column[..., shift : shift + sample.shape[-1]] for shift, column in enumerate(columns))
        return self.biased(functools.reduce(torch.add, shifted).permute(1, 2, 0))
