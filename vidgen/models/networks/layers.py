"""Convolution blocks shared by several translators."""

from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from typing import Literal

import torch
from einops import rearrange
from torch import Tensor, nn
from torch.nn import functional as F

from flow.warp import is_plain_inference
from vidgen.models.networks.choices import NormKind, Upsampling
from vidgen.models.networks.noise import uniform_of_video


def autocast_dtype(x: Tensor) -> torch.dtype | None:
    """The dtype of convolutions under autocast on the device of `x`; None without autocast, as on the meta device."""
    kind = x.device.type
    return None if x.is_meta or not torch.is_autocast_enabled(kind) else torch.get_autocast_dtype(kind)


def without_autocast(x: Tensor) -> AbstractContextManager[object]:
    """A context for matrix products in the precision of `x`; the meta device, used to estimate memory, has no autocast."""
    return nullcontext() if x.is_meta else torch.autocast(x.device.type, enabled=False)


def planar(x: Tensor) -> Tensor:
    """In inference, [N,C,H,W] stored channel by channel; with two or three channels, channels_last is several times slower."""
    return x.contiguous() if is_plain_inference() else x


def pooled_to(x: Tensor, size: tuple[int, int]) -> Tensor:
    """`F.adaptive_avg_pool2d`, which Apple's GPUs only have for whole factors."""
    if x.is_cpu or x.is_cuda or x.is_meta or (x.shape[-2] % size[0], x.shape[-1] % size[1]) == (0, 0):
        return F.adaptive_avg_pool2d(x, size)
    return F.adaptive_avg_pool2d(x.cpu(), size).to(x.device)


def tiles_of(x: Tensor, side: int) -> Tensor:
    """[N,C,H,W] -> [N,H/side,W/side,C*side^2], without a gradient.

    A copy takes its time per element, so each row of a tile is moved as one wide number, if there is such a type.
    """
    wide = {8: torch.int64, 16: torch.complex128}.get(side * x.element_size())
    if wide is None or not x.is_cpu or x.stride(-1) != 1 or any(step % side for step in (x.storage_offset(), *x.stride()[:-1])):
        return rearrange(x, "n c (h a) (w b) -> n h w (c a b)", a=side, b=side)
    rows = rearrange(x.view(wide), "n c (h a) w -> n h w c a", a=side)
    return rows.clone(memory_format=torch.contiguous_format).view(x.dtype).flatten(3)


def beside(*parts: Tensor) -> Tensor:
    """Concatenate channels, [N,C_i,H,W] each, in the precision of the first tensor.

    All are converted to channels_last first: from mixed layouts torch makes a contiguous copy, which convolutions and their
    gradients copy again. `contiguous` would not convert a part of one channel, which counts as both layouts.
    """
    return torch.cat([part.to(parts[0].dtype, memory_format=torch.channels_last) for part in parts], dim=1)


class BatchNorm(nn.BatchNorm2d):
    """Batch normalization with an explicit choice of statistics instead of the train/eval mode.

    The originals never leave training mode, so their results depend on the statistics of the current batch (at batch size 1:
    instance normalization with a learned affine). `statistics_in_use = "running"` uses the averages stored in training instead.
    """

    statistics_in_use: Literal["batch", "running"] = "batch"

    def forward(self, x: Tensor) -> Tensor:
        if torch.compiler.is_exporting() and self.statistics_in_use == "batch":
            return F.instance_norm(x, None, None, self.weight, self.bias, True, 0.0, self.eps)  # supported by graph compilers
        if self.statistics_in_use == "running" and not self.training:
            return F.batch_norm(x, self.running_mean, self.running_var, self.weight, self.bias, False, 0.0, self.eps)
        if not self.training:
            return F.batch_norm(x, None, None, self.weight, self.bias, True, 0.0, self.eps)
        return F.batch_norm(x, self.running_mean, self.running_var, self.weight, self.bias, True, self.momentum or 0.0, self.eps)


class InstanceNorm(nn.Module):
    """Instance normalization without affine parameters, computed as batch normalization of one sample at a time.

    The result equals `F.instance_norm`, which has no channels_last kernel and would copy every tensor twice.
    """

    def __init__(self, eps: float = 1e-5) -> None:
        super().__init__()
        self.eps = eps

    def forward(self, x: Tensor) -> Tensor:
        if torch.compiler.is_exporting():
            return F.instance_norm(x, eps=self.eps)
        samples = [F.batch_norm(sample, None, None, None, None, True, 0.0, self.eps) for sample in x.split(1)]
        return samples[0] if len(samples) == 1 else torch.cat(samples)


def normalization(kind: NormKind, channels: int) -> nn.Module:
    """A normalization layer by name."""
    match kind:
        case "batch":
            return BatchNorm(channels)
        case "instance":
            return InstanceNorm()
        case "none":
            return nn.Identity()


class NoiseDropout(nn.Module):
    """Dropout that also serves as a generator's noise at inference: zeros a share of the values and scales up the others.

    In training it is ordinary dropout. At inference every frame gets the same zeros, which depend only on the noise seed and
    `layer_index`: another seed gives another result, and a video does not flicker. Without a seed, values pass unchanged.
    """

    layer_index = 0

    def __init__(self, probability: float) -> None:
        super().__init__()
        self.probability = probability

    def forward(self, x: Tensor, seed: int | None = None) -> Tensor:
        if self.training:
            return F.dropout(x, self.probability)
        if seed is None:
            return x
        kept = uniform_of_video(x.shape[1:], seed, self.layer_index) >= self.probability
        return x * (kept / (1 - self.probability)).to(x)


class ConvBlock(nn.Module):
    """Convolution, normalization, activation.

    Args:
        padding_mode: "reflect" for the 7x7 and residual convolutions, "zeros" for the strided ones, as published.
        bias: of the convolution; pix2pix omits it before a norm with a bias.
        activation: None for no activation.
    """

    def __init__(
        self,
        in_channels: int,
        out_channels: int,
        kernel_size: int,
        *,
        stride: int = 1,
        norm: NormKind = "instance",
        activation: nn.Module | None = None,
        padding_mode: Literal["reflect", "zeros"] = "reflect",
        bias: bool = True,
    ) -> None:
        super().__init__()
        padding = kernel_size // 2
        self.conv = nn.Conv2d(in_channels, out_channels, kernel_size, stride, padding, padding_mode=padding_mode, bias=bias)
        self.norm = normalization(norm, out_channels)
        self.activation = activation if activation is not None else nn.Identity()

    def forward(self, x: Tensor) -> Tensor:
        return self.after(self.conv(x))

    def after(self, convolved: Tensor) -> Tensor:
        """The layers after the convolution, for callers that already have its result."""
        return self.activation(self.norm(convolved))


class UpBlock(nn.Module):
    """Doubling of height and width, normalization, ReLU.

    "transposed" is the published 3x3 transposed convolution; "resize" is nearest doubling and a 3x3 convolution, which avoids
    checkerboard artifacts (Odena et al., "Deconvolution and Checkerboard Artifacts", 2016).
    """

    def __init__(
        self, in_channels: int, out_channels: int, *, norm: NormKind, upsampling: Upsampling = "transposed", bias: bool = True
    ) -> None:
        super().__init__()
        self.conv: nn.Module
        if upsampling == "transposed":
            self.conv = nn.ConvTranspose2d(in_channels, out_channels, 3, stride=2, padding=1, output_padding=1, bias=bias)
        else:
            self.conv = nn.Conv2d(in_channels, out_channels, 3, padding=1, padding_mode="reflect", bias=bias)
        self.norm = normalization(norm, out_channels)
        self.upsampling = upsampling

    def forward(self, x: Tensor) -> Tensor:
        if self.upsampling == "resize":
            x = F.interpolate(x, scale_factor=2.0, mode="nearest")
        return F.relu(self.norm(self.conv(x)), inplace=True)


class ResidualBlock(nn.Module):
    """Two reflection-padded 3x3 convolutions with a residual connection and dropout between them; no activation after the sum."""

    def __init__(self, channels: int, *, norm: NormKind, dropout: float = 0.0, bias: bool = True) -> None:
        super().__init__()
        self.first = ConvBlock(channels, channels, 3, norm=norm, activation=nn.ReLU(inplace=True), bias=bias)
        self.second = ConvBlock(channels, channels, 3, norm=norm, bias=bias)
        self.dropout = NoiseDropout(dropout) if dropout else None

    def forward(self, x: Tensor, seed: int | None = None) -> Tensor:
        """`seed` is for dropout at inference."""
        middle = self.first(x)
        return x + self.second(middle if self.dropout is None else self.dropout(middle, seed))


def stem(in_channels: int, out_channels: int, norm: NormKind, bias: bool = True) -> ConvBlock:
    """The first layer of every encoder: a reflection-padded 7x7 convolution."""
    return ConvBlock(in_channels, out_channels, 7, norm=norm, activation=nn.ReLU(inplace=True), bias=bias)


def down(in_channels: int, out_channels: int, norm: NormKind, bias: bool = True) -> ConvBlock:
    """A 3x3 convolution of stride 2, zero-padded."""
    activation = nn.ReLU(inplace=True)
    return ConvBlock(in_channels, out_channels, 3, stride=2, norm=norm, activation=activation, padding_mode="zeros", bias=bias)


def head(in_channels: int, out_channels: int) -> nn.Conv2d:
    """The last layer of every decoder: a reflection-padded 7x7 convolution, without activation."""
    return nn.Conv2d(in_channels, out_channels, 7, padding=3, padding_mode="reflect")


def frame_by_frame(network: Callable[[Tensor], Tensor], frames: Tensor, *, together: bool = False) -> Tensor:
    """`network` on the frames of [B,T,C,H,W]; one at a time unless `together`, so that statistics are not shared."""
    flat = frames.flatten(0, 1)
    generated = network(flat) if together else torch.cat([network(frame) for frame in flat.split(1)])
    return generated.unflatten(0, frames.shape[:2])


def halve(x: Tensor) -> Tensor:
    """Halve height and width with a 3x3 average, as in the image, label and discriminator pyramids.

    One-hot labels become soft. Padding is excluded from the average.
    """
    return F.avg_pool2d(x, 3, stride=2, padding=1, count_include_pad=False)


def pyramid(x: Tensor, num_levels: int) -> list[Tensor]:
    """`num_levels` tensors, coarsest first, the last is `x` itself."""
    levels = [x]
    for _ in range(num_levels - 1):
        levels.insert(0, halve(levels[0]))
    return levels


def initialize(module: nn.Module, *, zero_biases: bool = False) -> None:
    """Convolution weights from N(0, 0.02), batch-norm weights from N(1, 0.02), batch-norm biases 0.

    Source: pix2pixHD and vid2vid, which keep the default convolution biases; pix2pix uses `zero_biases`.
    """
    for part in module.modules():
        if isinstance(part, nn.Conv2d | nn.ConvTranspose2d):
            nn.init.normal_(part.weight, 0.0, 0.02)
            if zero_biases and part.bias is not None:
                nn.init.zeros_(part.bias)
        elif isinstance(part, nn.BatchNorm2d):
            nn.init.normal_(part.weight, 1.0, 0.02)
            nn.init.zeros_(part.bias)
