"""The image encoder of SAM 2.1 Tiny: Hiera, a transformer of four stages that mostly attends within windows, and a feature pyramid.

Grids are [B,H,W,C] here. The tensors are named as in Hugging Face's transformers.

Source: Ryali et al., "Hiera: A Hierarchical Vision Transformer without the Bells-and-Whistles", ICML 2023.
"""

import itertools

from einops import rearrange
from torch import Tensor
from torch.nn import functional as F

from vidgen.models.networks.named_layers import Layers, attend

_BLOCKS_PER_STAGE = (1, 2, 7, 2)
_WINDOW_CELLS = (8, 4, 14, 7)
"""By stage. The first block of a stage halves the grid, and still has the windows of the stage before."""
_GLOBAL_BLOCKS = (5, 7, 9)
_HEAD_CHANNELS = 96
_EPS = 1e-6


def pyramid(encoder: Layers, image: Tensor) -> list[Tensor]:
    """The features of a normalized image [1,3,H,W] at 1/4, 1/8 and 1/16, each [1,256,h,w]."""
    stages = _stages(encoder["backbone"], image)
    laterals = reversed(encoder["neck.convs"].numbered())
    fine, middle, deep, deepest = (layer.convolve(_channels_first(grid)) for layer, grid in zip(laterals, stages, strict=True))
    return [fine, middle, deep + F.interpolate(deepest, scale_factor=2.0, mode="nearest")]


def _stages(backbone: Layers, image: Tensor) -> list[Tensor]:
    cells = backbone["patch_embed.projection"].convolve(image, stride=4, padding=3)
    grid = (cells + _positions(backbone, *cells.shape[2:])).permute(0, 2, 3, 1).contiguous()
    numbers = itertools.count()
    outputs = []
    for stage, num_blocks in enumerate(_BLOCKS_PER_STAGE):
        for place, number in enumerate(itertools.islice(numbers, num_blocks)):
            halves = stage > 0 and place == 0
            window = max(grid.shape[1:3]) if number in _GLOBAL_BLOCKS else _WINDOW_CELLS[stage - 1 if halves else stage]
            grid = _block(backbone["blocks"][number], grid, window, halves=halves)
        outputs.append(grid)
    return outputs


def _positions(backbone: Layers, height: int, width: int) -> Tensor:
    """One embedding that is stretched over the image, plus one that repeats in each window."""
    window = backbone.tensor("pos_embed_window")
    repeated = window.tile(height // window.shape[2], width // window.shape[3])
    return F.interpolate(backbone.tensor("pos_embed"), (height, width), mode="bicubic") + repeated


def _block(block: Layers, grid: Tensor, window: int, *, halves: bool) -> Tensor:
    inner = block["layer_norm1"].norm(grid, _EPS)
    if halves:
        grid = _halved(block["proj"].linear(inner))
    height, width = inner.shape[1:3]
    padded = F.pad(inner, (0, 0, 0, -width % window, 0, -height % window))
    windows = rearrange(padded, "1 (rows h) (columns w) c -> (rows columns) h w c", h=window, w=window)
    windows = _attention(block["attn"], windows, halves=halves)
    attended = rearrange(windows, "(rows columns) h w c -> 1 (rows h) (columns w) c", rows=padded.shape[1] // window)
    grid = grid + attended[:, : grid.shape[1], : grid.shape[2]]
    hidden = F.gelu(block["mlp.proj_in"].linear(block["layer_norm2"].norm(grid, _EPS)))
    return grid + block["mlp.proj_out"].linear(hidden)


def _attention(layers: Layers, windows: Tensor, *, halves: bool) -> Tensor:
    queries, keys, values = layers["qkv"].linear(windows).chunk(3, dim=-1)
    if halves:
        queries = _halved(queries)
    attended = attend(queries.flatten(1, 2), keys.flatten(1, 2), values.flatten(1, 2), keys.shape[-1] // _HEAD_CHANNELS)
    return layers["proj"].linear(attended).unflatten(1, queries.shape[1:3])


def _halved(grid: Tensor) -> Tensor:
    return F.max_pool2d(_channels_first(grid.contiguous()), 2).permute(0, 2, 3, 1)


def _channels_first(grid: Tensor) -> Tensor:
    return grid.permute(0, 3, 1, 2)
