"""The memory of SAM 2.1: an image with a mask is encoded, and the features of another image attend to some such memories.

Grids are square, and tokens are [1,N,C]. The tensors are named as in Hugging Face's transformers.

Source: Ravi et al., "SAM 2: Segment Anything in Images and Videos", ICLR 2025, section 4 and appendix D.
"""

import functools
import math
from collections.abc import Mapping

import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.models.networks.named_layers import Layers

MAX_POINTERS = 16
"""Number of frames whose object pointers the network was trained to attend to."""
PROMPTED = -1
"""In place of the age of the memory in which the object was pointed out."""
_MASK_LOGIT = 10.0
"""A mask in 0..1 is stretched to plus and minus this."""
_POSITION_WEIGHT = 0.1
_LONGEST_WAVE = 10_000


def encode(model: Layers, deep: Tensor, mask: Tensor) -> Tensor:
    """The memory [1,hw,64] of features [1,C,h,w] at 1/16, with a mask [1,1,H,W] in 0..1."""
    encoder = model["memory_encoder"]
    grid = _MASK_LOGIT * (2 * mask - 1)
    for layer in encoder["mask_downsampler.layers"].numbered():
        grid = F.gelu(layer["layer_norm"].norm_channels(layer["conv"].convolve(grid, stride=2, padding=1)))
    grid = encoder["mask_downsampler.final_conv"].convolve(grid) + encoder["feature_projection"].convolve(deep)
    for block in encoder["memory_fuser.layers"].numbered():  # ConvNeXt
        mixed = block["layer_norm"].norm_channels(block["depthwise_conv"].convolve(grid, padding=3, groups=grid.shape[1]))
        hidden = F.gelu(block["pointwise_conv1"].linear(mixed.permute(0, 2, 3, 1)))
        grid = grid + (block.tensor("scale") * block["pointwise_conv2"].linear(hidden)).permute(0, 3, 1, 2)
    return encoder["projection"].convolve(grid).flatten(2).mT


def recall(model: Layers, deep: Tensor, by_age: Mapping[int, Tensor], pointers: Tensor) -> Tensor:
    """Features [1,C,h,w] at 1/16, conditioned on an object.

    Args:
        by_age: memories; the latest has the age 0, and one is `PROMPTED`.
        pointers: [N,C] of the object, the latest first.
    """
    _, channels, side, _ = deep.shape
    memory, positions = _bank(model, by_age, pointers, side)
    cells = deep.flatten(2).mT + _POSITION_WEIGHT * _grid_positions(side, channels, deep.device)
    for block in model["memory_attention.layers"].numbered():
        inner = block["layer_norm1"].norm(cells)
        cells = cells + _rotary_attention(block["self_attn"], inner, inner, inner, num_grids=1)
        inner = block["layer_norm2"].norm(cells)
        cells = cells + _rotary_attention(block["cross_attn_image"], inner, memory + positions, memory, num_grids=len(by_age))
        cells = cells + block["linear2"].linear(block["linear1"].linear(block["layer_norm3"].norm(cells)).relu_())
    return model["memory_attention.layer_norm"].norm(cells).mT.unflatten(2, (side, side))


def _bank(model: Layers, by_age: Mapping[int, Tensor], pointers: Tensor, side: int) -> tuple[Tensor, Tensor]:
    """The tokens of all memories, then the pointers in pieces of their width; and the positions of both in space and time."""
    times = model.tensor("memory_temporal_positional_encoding")
    width = times.shape[-1]
    num_pointers, channels = pointers.shape
    angles = torch.arange(1, num_pointers + 1)[:, None] / (MAX_POINTERS - 1) * _frequencies(channels // 4).repeat_interleave(2)
    ages = model["temporal_positional_encoding_projection_layer"].linear(torch.cat([angles.sin(), angles.cos()], dim=1).to(times))
    tokens = [*by_age.values(), pointers.view(1, -1, width)]
    positions = [
        *(_grid_positions(side, width, times.device) + times[age] for age in by_age),
        ages.repeat_interleave(channels // width, 0)[None],
    ]
    return torch.cat(tokens, dim=1), torch.cat(positions, dim=1)


def _rotary_attention(layers: Layers, queries: Tensor, keys: Tensor, values: Tensor, *, num_grids: int) -> Tensor:
    """Attention with one head. The keys begin with some grids like that of the queries; those that follow have no place."""
    _, num_cells, channels = queries.shape
    turns = _turns(math.isqrt(num_cells), channels, queries.device)
    queries = _turned(layers["q_proj"].linear(queries), turns)
    keys = layers["k_proj"].linear(keys)
    keys[:, : num_grids * num_cells] = _turned(keys[:, : num_grids * num_cells], turns.repeat(num_grids, 1))
    weights = torch.softmax(queries / math.sqrt(channels) @ keys.mT, dim=-1)
    # The weights add up to 1, so the values can be projected afterward; those of memories are a quarter as wide before that.
    return layers["o_proj"].linear(layers["v_proj"].linear(weights @ values))


def _turned(tokens: Tensor, turns: Tensor) -> Tensor:
    """Rotary position embedding (Su et al., 2021): each pair of channels is a complex number, which is multiplied by its turn."""
    return torch.view_as_real(torch.view_as_complex(tokens.unflatten(-1, (-1, 2))) * turns).flatten(-2)


@functools.cache
def _turns(side: int, channels: int, device: torch.device) -> Tensor:
    """exp(i place frequency), complex [hw,C/2]: half of them by the column, and half by the row."""
    places = torch.cartesian_prod(torch.arange(side), torch.arange(side)).flip(1)
    angles = (places[..., None] * _frequencies(channels // 4)).flatten(1)
    return torch.polar(torch.ones_like(angles), angles).to(device)


@functools.cache
def _grid_positions(side: int, channels: int, device: torch.device) -> Tensor:
    """Sines and cosines in turn, [1,hw,C]: half of them of the row, and half of the column."""
    steps = 2 * math.pi * torch.arange(1, side + 1) / side
    angles = torch.cartesian_prod(steps, steps)[..., None] * _frequencies(channels // 4)
    return torch.stack([angles.sin(), angles.cos()], dim=-1).flatten(1)[None].to(device)


def _frequencies(count: int) -> Tensor:
    return _LONGEST_WAVE ** -(torch.arange(count) / count)
