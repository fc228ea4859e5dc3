"""DINOv2, whose features stay alike when a thing turns, comes closer or changes its pose.

Source: Oquab et al., "DINOv2: Learning Robust Visual Features without Supervision", TMLR 2024.
"""

import math
from collections.abc import Sequence
from itertools import pairwise

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.errors import CheckpointError
from vidgen.models.networks.frozen import IMAGENET_DEVIATION, IMAGENET_MEAN, Tensors, encoder_blocks, fill, normalized, patch_layer

_NAME = "DINOv2"
_LAYERS, _PATCHES = "encoder.layer.", "embeddings.patch_embeddings.projection"
_NAMES = {
    "norm1": "ln_1",
    "norm2": "ln_2",
    "attention.output.dense": "self_attention.out_proj",
    "mlp.fc1": "mlp.0",
    "mlp.fc2": "mlp.3",
}


class Dinov2Features(nn.Module):
    """The last features of each patch of an image; frozen.

    Args:
        tensors: of the small, base or large model, named as in Hugging Face's transformers.

    Attributes:
        patch: the side of a patch, in pixels.

    Raises:
        CheckpointError: they belong to another network.
    """

    def __init__(self, tensors: Tensors) -> None:
        super().__init__()
        if "embeddings.register_tokens" in tensors:
            raise CheckpointError(f"these are the weights of {_NAME} with registers, which is not supported")
        try:
            self._patches = patch_layer(tensors, f"{_PATCHES}.weight", tensors[f"{_PATCHES}.bias"])
            self._token, self._positions = (
                tensors["embeddings.cls_token"].float().clone(),
                tensors["embeddings.position_embeddings"].float().clone(),
            )
            self._blocks = encoder_blocks(_folded(tensors), _LAYERS, _NAMES, _NAME, eps=1e-6)
        except KeyError as error:
            raise CheckpointError(f"these are not the weights of {_NAME}: {error.args[0]} is missing") from error
        self.channels, self.patch = self._patches.out_channels, self._patches.stride[0]
        self._norm = fill(nn.LayerNorm(self.channels, eps=1e-6), tensors, _NAME, prefix="layernorm.")

    def forward(self, images: Tensor, num_blocks: int | None = None, *, class_token: bool = False) -> Tensor:
        """[1,3,H,W] in -1..1 -> [1,channels,H/patch,W/patch], after all blocks or the first few; or the class token."""
        token, patches = self.encode(images, num_blocks)
        return token if class_token else patches

    def encode(self, images: Tensor, num_blocks: int | None = None) -> tuple[Tensor, Tensor]:
        """Both the class token, [1,channels], and the features of the patches, on the device of the images."""
        ((token, patches),) = self.encode_after(images, [num_blocks])
        return token, patches

    def encode_after(self, images: Tensor, depths: Sequence[int | None]) -> list[tuple[Tensor, Tensor]]:
        """`encode` for several rising numbers of blocks, in one pass."""
        cells = self._patches(normalized((images.to(self._token.device) + 1) / 2, IMAGENET_MEAN, IMAGENET_DEVIATION))
        side, size = math.isqrt(self._positions.shape[1] - 1), cells.shape[-2:]
        cells = cells + F.interpolate(self._positions[:, 1:].mT.unflatten(2, (side, side)), size, mode="bicubic")
        tokens = torch.cat([(self._token + self._positions[:, :1]).expand(len(cells), -1, -1), cells.flatten(2).mT], dim=1)
        encoded = []
        for start, stop in pairwise([0, *depths]):
            tokens = self._blocks[start:stop](tokens)
            features = self._norm(tokens).to(images.device)
            encoded.append((features[:, 0], features[:, 1:].mT.unflatten(2, size)))
        return encoded


def _folded(tensors: Tensors) -> Tensors:
    """The tensors for plain transformer blocks: one projection for the attention, and each scale in the layer before it.

    All are copies, so that a file that is mapped into memory does not stay there beside them.
    """
    folded = {name: value.to(torch.float32, copy=True) for name, value in tensors.items() if ".attention.attention." not in name}
    for layer in (name.removesuffix("norm1.weight") for name in tensors if name.endswith("norm1.weight")):
        for kind in ("weight", "bias"):
            parts = [tensors[f"{layer}attention.attention.{part}.{kind}"] for part in ("query", "key", "value")]
            folded[f"{layer}self_attention.in_proj_{kind}"] = torch.cat(parts)
            for number, last in enumerate(("attention.output.dense", "mlp.fc2"), 1):
                scale = tensors[f"{layer}layer_scale{number}.lambda1"].float()
                folded[f"{layer}{last}.{kind}"] *= scale[:, None] if kind == "weight" else scale
    return folded
