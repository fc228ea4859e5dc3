"""The prompt encoder and the mask decoder of SAM 2.1: prompts and image attend to each other, and four tokens become masks.

The tensors are named as in Hugging Face's transformers.

Source: Ravi et al., "SAM 2: Segment Anything in Images and Videos", ICLR 2025, section 4 and appendix D.
"""

import math
from collections.abc import Sequence
from typing import NamedTuple

import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.models.networks.named_layers import Layers, attend

NO_POINT = -1
"""The kind of a point that only pads a prompt."""
_NUM_HEADS = 8
_HALF_PIXEL = 0.5 / 1024
"""The network was trained with points in the middle of the pixels of images with this side."""


class Decoded(NamedTuple):
    """Four readings of a prompt: the first for one that is unambiguous, and three for one that is not.

    Attributes:
        logits: [4,h,w] at 1/4 of the image.
        scores: [4], the IoU with the object that is expected.
        pointers: [4,C], which describe the object to later frames.
    """

    logits: Tensor
    scores: Tensor
    pointers: Tensor
    is_present: bool


def decode(model: Layers, levels: Sequence[Tensor], points: Tensor, mask: Tensor | None = None) -> Decoded:
    """Masks for a prompt.

    Args:
        levels: features [1,C,h,w] at 1/4, 1/8 and 1/16.
        points: [N,3] of x and y in 0..1, and their kind.
        mask: a further prompt, [1,1,H,W] at the size of the image.
    """
    decoder = model["mask_decoder"]
    fine, middle, deep = levels
    outputs = [decoder[name].weight for name in ("obj_score_token", "iou_token", "mask_tokens")]
    tokens = torch.cat([*outputs, _point_tokens(model["prompt_encoder"], points)])[None]
    cells = (deep + _mask_embedding(model, mask)).flatten(2).mT
    centers = (F.affine_grid(torch.eye(2, 3).to(deep)[None], list(deep.shape), align_corners=False).flatten(1, 2) + 1) / 2
    tokens, cells = _two_way(decoder["transformer"], tokens, cells, _fourier(model["shared_image_embedding"], centers))

    grid = _doubled(decoder["upscale_conv1"], cells.mT.unflatten(2, deep.shape[2:])) + middle
    grid = F.gelu(decoder["upscale_layer_norm"].norm_channels(grid))
    grid = F.gelu(_doubled(decoder["upscale_conv2"], grid) + fine)

    presence_token, score_token, *mask_tokens = tokens[0, : sum(map(len, outputs))]
    makers = decoder["output_hypernetworks_mlps"].numbered()
    filters = torch.stack([_perceptron(maker, token) for maker, token in zip(makers, mask_tokens, strict=True)])
    return Decoded(
        logits=torch.einsum("mc,chw->mhw", filters, grid[0]),
        scores=_perceptron(decoder["iou_prediction_head"], score_token).sigmoid(),
        pointers=_perceptron(model["object_pointer_proj"], torch.stack(mask_tokens)),
        is_present=bool(_perceptron(decoder["pred_obj_score_head"], presence_token) > 0),
    )


def _point_tokens(encoder: Layers, points: Tensor) -> Tensor:
    """[N+1,C]; the last one pads."""
    points = torch.cat([points, torch.tensor([[0, 0, NO_POINT]]).to(points)])
    kinds = points[:, 2].long()
    placed = _fourier(encoder["shared_embedding"], points[:, :2] + _HALF_PIXEL) + encoder["point_embed"].weight[kinds]
    return torch.where(kinds[:, None] == NO_POINT, encoder["not_a_point_embed"].weight, placed)


def _mask_embedding(model: Layers, mask: Tensor | None) -> Tensor:
    if mask is None:
        return model["prompt_encoder.no_mask_embed"].weight[..., None, None]
    layers = model["prompt_encoder.mask_embed"]
    grid = model["mask_downsample"].convolve(mask, stride=4)
    for number in (1, 2):
        grid = F.gelu(layers[f"layer_norm{number}"].norm_channels(layers[f"conv{number}"].convolve(grid, stride=2)))
    return layers["conv3"].convolve(grid)


def _fourier(layers: Layers, places: Tensor) -> Tensor:
    """Random Fourier features [...,C] of places [...,2] in 0..1."""
    angles = 2 * math.pi * ((2 * places - 1) @ layers.tensor("positional_embedding"))
    return torch.cat([angles.sin(), angles.cos()], dim=-1)


def _two_way(transformer: Layers, tokens: Tensor, cells: Tensor, positions: Tensor) -> tuple[Tensor, Tensor]:
    """Tokens [1,N,C] and the cells of the image [1,hw,C] after attending to each other. The first tokens serve as positions."""
    prompts = tokens
    for number, block in enumerate(transformer["layers"].numbered()):
        if number == 0:
            tokens = _attention(block["self_attn"], tokens, tokens, tokens)
        else:
            tokens = tokens + _attention(block["self_attn"], tokens + prompts, tokens + prompts, tokens)
        tokens = block["layer_norm1"].norm(tokens)
        seen = _attention(block["cross_attn_token_to_image"], tokens + prompts, cells + positions, cells)
        tokens = block["layer_norm2"].norm(tokens + seen)
        tokens = block["layer_norm3"].norm(tokens + block["mlp.proj_out"].linear(block["mlp.proj_in"].linear(tokens).relu()))
        told = _attention(block["cross_attn_image_to_token"], cells + positions, tokens + prompts, tokens)
        cells = block["layer_norm4"].norm(cells + told)
    seen = _attention(transformer["final_attn_token_to_image"], tokens + prompts, cells + positions, cells)
    return transformer["layer_norm_final_attn"].norm(tokens + seen), cells


def _attention(layers: Layers, queries: Tensor, keys: Tensor, values: Tensor) -> Tensor:
    attended = attend(layers["q_proj"].linear(queries), layers["k_proj"].linear(keys), layers["v_proj"].linear(values), _NUM_HEADS)
    return layers["o_proj"].linear(attended)


def _perceptron(layers: Layers, tokens: Tensor) -> Tensor:
    hidden = layers["proj_in"].linear(tokens).relu()
    return layers["proj_out"].linear(layers["layers.0"].linear(hidden).relu())


def _doubled(layer: Layers, grid: Tensor) -> Tensor:
    return F.conv_transpose2d(grid, layer.weight, layer.bias, stride=2)
