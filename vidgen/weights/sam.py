"""SAM 2.1, step by step: embed an image, outline an object in it, remember the object, find it in another image.

The layers are those of `transformers`. Its sessions are not used: they keep every frame, and show all objects the same crop.

Source: Ravi et al., "SAM 2: Segment Anything in Images and Videos", ICLR 2025.
"""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np
import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.imaging.conditions import resize_image
from vidgen.networks.frozen import IMAGENET_DEVIATION, IMAGENET_MEAN, normalized
from vidgen.weights.state_dicts import read_state_dict

SIDE = 448
"""Pixels of the square in which objects are tracked. Multiples of 224 fill the encoder's attention windows without padding."""
OUTSIDE, INSIDE, TOP_LEFT, BOTTOM_RIGHT = range(4)
"""Kinds of points."""
MAX_POINTERS = 16
"""Number of frames whose object pointers the network was trained to attend to."""
_NO_POINT, _STRIDE = -1, 16
_RECENT = 2
"""Tracked frames whose features are attended to, besides the prompted one. The paper's six take twice the time."""


@dataclass(frozen=True)
class Features:
    """Of an image: [1,C,h,w] at 1/4, 1/8 and 1/16, and the positional encoding of the last, [hw,1,C]."""

    levels: list[Tensor]
    positions: Tensor


@dataclass(frozen=True)
class Proposal:
    """A mask as logits, float32 [h,w] at 1/4; the overlap with the object that SAM expects; and its object pointer, [C]."""

    logits: np.ndarray
    score: float
    pointer: Tensor


@dataclass(frozen=True)
class Memory:
    """An object in one image: features and their positional encoding, [hw,1,C] each, and its object pointer."""

    features: Tensor
    positions: Tensor
    pointer: Tensor


class Sam:
    """The network in a folder; `hub.load(hub.SAM)` gives the published one."""

    def __init__(self, folder: Path) -> None:
        from transformers import Sam2VideoConfig, Sam2VideoModel
        from transformers.initialization import no_init_weights

        settings = json.loads((folder / "config.json").read_bytes())
        del settings["memory_attention_rope_theta"], settings["torch_dtype"]  # the defaults, under deprecated names
        settings["memory_attention_rope_feat_sizes"] = [SIDE // _STRIDE] * 2
        with torch.random.fork_rng(devices=[]), no_init_weights():
            self._model = Sam2VideoModel(Sam2VideoConfig(**settings)).eval().requires_grad_(False)
        self._model.load_state_dict(read_state_dict(folder / "model.safetensors"))

    @torch.inference_mode()
    def embed(self, pixels: np.ndarray, side: int = SIDE) -> Features:
        """Features of an image, uint8 [H,W,3], which is squeezed into a square."""
        image = torch.tensor(resize_image(pixels, (side, side))).permute(2, 0, 1)[None] / 255
        found = self._model.get_image_features(normalized(image, IMAGENET_MEAN, IMAGENET_DEVIATION), return_dict=True)
        return Features([_grid(level) for level in found.fpn_hidden_states], found.fpn_position_encoding[-1])

    @torch.inference_mode()
    def outline(self, features: Features, points: Sequence[tuple[float, float, int]]) -> list[Proposal]:
        """Masks for points (x and y in 0..1, kind): three for a single point, which is ambiguous, and one otherwise."""
        deep = features.levels[-1] + self._model.no_memory_embedding.view(1, -1, 1, 1)
        return self._decode(features, deep, points, several=len(points) == 1)[0]

    @torch.inference_mode()
    def remember(self, features: Features, mask: np.ndarray, pointer: Tensor | None = None) -> Memory:
        """The memory of a mask, float32 [h,w] in 0..1 at any size, with the `pointer` of its proposal if it has one."""
        model, deep = self._model, features.levels[-1]
        square = torch.from_numpy(cv2.resize(mask, (SIDE, SIDE)))[None, None]
        if pointer is None:
            dense = model.prompt_encoder.mask_embed(model.mask_downsample(square))
            pointer = self._decode(features, deep, dense=dense, several=False)[0][0].pointer
        encoded = model.memory_encoder(
            deep, square * model.config.sigmoid_scale_for_mem_enc + model.config.sigmoid_bias_for_mem_enc
        )
        return Memory(_tokens(encoded[0]), _tokens(encoded[1]), pointer)

    @torch.inference_mode()
    def find(self, features: Features, prompted: Memory, tracked: Sequence[Memory]) -> Proposal | None:
        """The object of some memories, of which `tracked` has the latest first; None if it is not in the image."""
        from transformers.models.sam2_video.modeling_sam2_video import get_1d_sine_pe

        model = self._model
        by_age = {-1: prompted, **dict(enumerate(tracked[:_RECENT]))}
        positions = [memory.positions + model.memory_temporal_positional_encoding[age] for age, memory in by_age.items()]
        pointers = torch.stack([memory.pointer for memory in (*tracked, prompted)])
        ages = get_1d_sine_pe(torch.arange(1, len(pointers) + 1) / (MAX_POINTERS - 1), dim=model.hidden_dim)
        ages = model.temporal_positional_encoding_projection_layer(ages).repeat_interleave(model.hidden_dim // model.mem_dim, dim=0)
        memory = torch.cat([*(memory.features for memory in by_age.values()), pointers.view(-1, 1, model.mem_dim)])
        deep = model.memory_attention(
            _tokens(features.levels[-1]), memory, features.positions, torch.cat([*positions, ages[:, None]]), len(ages)
        )
        proposals, is_present = self._decode(features, _grid(deep.reshape(-1, 1, model.hidden_dim)), several=True)
        best = max(proposals, key=lambda proposal: proposal.score)
        return best if is_present and best.logits.max() > 0 else None

    def _decode(
        self,
        features: Features,
        deep: Tensor,
        points: Sequence[tuple[float, float, int]] = ((0, 0, _NO_POINT),),
        *,
        dense: Tensor | None = None,
        several: bool,
    ) -> tuple[list[Proposal], bool]:
        """Proposals, and whether the object is there at all."""
        model, given = self._model, torch.tensor(points, dtype=torch.float32)[None, None]
        sparse, no_mask = model.prompt_encoder(given[..., :2] * model.image_size, given[..., 2].long(), None, None)
        centers = (F.affine_grid(torch.eye(2, 3)[None], list(deep.shape), align_corners=False) + 1) / 2
        masks, scores, tokens, presence = model.mask_decoder(
            image_embeddings=deep,
            image_positional_embeddings=model.shared_image_embedding(centers).permute(0, 3, 1, 2),
            sparse_prompt_embeddings=sparse,
            dense_prompt_embeddings=no_mask[..., :1, :1] if dense is None else dense,
            multimask_output=several,
            high_resolution_features=features.levels[:-1],
        )
        proposals = map(Proposal, masks[0, 0].numpy(), scores[0, 0].tolist(), model.object_pointer_proj(tokens[0, 0]))
        return list(proposals), bool(presence > 0)


def _tokens(grid: Tensor) -> Tensor:
    return grid.flatten(2).permute(2, 0, 1)


def _grid(tokens: Tensor) -> Tensor:
    return tokens.permute(1, 2, 0).unflatten(2, (round(len(tokens) ** 0.5), -1))
