"""Frozen layers that run straight from the tensors of a published file, so that a network costs no time to build."""

from dataclasses import dataclass

import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.models.networks.frozen import Tensors, linear


@dataclass(frozen=True)
class Layers:
    """The tensors whose names begin with a prefix: `layers["mlp"]["fc1"].linear(x)` uses `mlp.fc1.weight` and `mlp.fc1.bias`."""

    tensors: Tensors
    prefix: str = ""

    def __getitem__(self, name: str | int) -> Layers:
        return Layers(self.tensors, f"{self.prefix}{name}.")

    def numbered(self) -> list[Layers]:
        """The parts that are named 0, 1, 2 and so on."""
        numbers = {name.removeprefix(self.prefix).partition(".")[0] for name in self.tensors if name.startswith(self.prefix)}
        return [self[number] for number in sorted(map(int, numbers))]

    def tensor(self, name: str) -> Tensor:
        """One tensor, by the rest of its name."""
        return self.tensors[self.prefix + name]

    @property
    def device(self) -> torch.device:
        """The device of all tensors."""
        return next(iter(self.tensors.values())).device

    @property
    def weight(self) -> Tensor:
        """The weight of this layer."""
        return self.tensor("weight")

    @property
    def bias(self) -> Tensor | None:
        """The bias of this layer, if it has one."""
        return self.tensors.get(self.prefix + "bias")

    def linear(self, tokens: Tensor) -> Tensor:
        """This layer as a linear one, [...,C] -> [...,D]."""
        return linear(tokens, self.weight, self.bias)

    def norm(self, tokens: Tensor, eps: float = 1e-5) -> Tensor:
        """This layer as a layer normalization of [...,C]."""
        return F.layer_norm(tokens, self.weight.shape, self.weight, self.bias, eps)

    def norm_channels(self, grid: Tensor, eps: float = 1e-6) -> Tensor:
        """This layer as a layer normalization of each cell of [B,C,H,W]."""
        return self.norm(grid.permute(0, 2, 3, 1), eps).permute(0, 3, 1, 2)

    def convolve(self, grid: Tensor, *, stride: int = 1, padding: int = 0, groups: int = 1) -> Tensor:
        """This layer as a convolution of [B,C,H,W]."""
        return F.conv2d(grid, self.weight, self.bias, stride, padding, groups=groups)


def attend(queries: Tensor, keys: Tensor, values: Tensor, num_heads: int, *, is_causal: bool = False) -> Tensor:
    """Multi-head attention of queries [B,N,C] to keys [B,M,C] and values [B,M,D]: [B,N,D]."""
    queries, keys, values = (tokens.unflatten(-1, (num_heads, -1)).transpose(1, 2) for tokens in (queries, keys, values))
    return F.scaled_dot_product_attention(queries, keys, values, is_causal=is_causal).transpose(1, 2).flatten(2)
