"""Parts for building a frozen network from the tensors of a published file."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any, cast

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.errors import CheckpointError
from vidgen.models.networks import onednn

Tensors = Mapping[str, Tensor]

IMAGENET_MEAN, IMAGENET_DEVIATION = (0.485, 0.456, 0.406), (0.229, 0.224, 0.225)


def fill[Module: nn.Module](module: Module, tensors: Tensors, what: str, *, prefix: str = "") -> Module:
    """`module` with the tensors whose names begin with `prefix`, frozen. Others are ignored, but none of its own may be missing.

    A module on the device "meta" takes the tensors themselves, which saves copying them.

    Raises:
        CheckpointError: tensors are missing or have another shape.
    """
    own = module.state_dict()
    matching = {name: tensors[prefix + name] for name in own if prefix + name in tensors}
    # Files older than PyTorch 0.4.1 do not count batches; nothing here reads that count.
    missing = [prefix + name for name in own if name not in matching and not name.endswith("num_batches_tracked")]
    wrong = [
        f"{prefix}{name} is {list(value.shape)}, not {list(own[name].shape)}"
        for name, value in matching.items()
        if value.shape != own[name].shape
    ]
    if missing or wrong:
        fault = f"{len(missing)} tensors are missing, such as {missing[0]}" if missing else wrong[0]
        raise CheckpointError(f"these are not the weights of {what}: {fault}")
    is_hollow = any(value.is_meta for value in own.values())
    if is_hollow:
        matching = {name: value.to(own[name].dtype) for name, value in matching.items()}
    module.load_state_dict(matching, strict=False, assign=is_hollow)
    return module.eval().requires_grad_(False)


@torch.no_grad()
def fold_batch_norm(convolution: nn.Conv2d, weights: Tensors, name: str, norm: str, *, eps: float) -> None:
    """Fill a convolution from its published weight and the batch normalization after it.

    Raises:
        KeyError: a tensor is missing.
        ValueError: a tensor has another shape.
    """
    names = (f"{name}.weight", *(f"{norm}.{part}" for part in ("weight", "bias", "running_mean", "running_var")))
    weight, gain, offset, mean, variance = (weights[key].double() for key in names)
    width = len(convolution.weight)
    for key, found, expected in zip(
        names, (weight, gain, offset, mean, variance), (convolution.weight.shape, *[(width,)] * 4), strict=True
    ):
        if found.shape != expected:
            raise ValueError(f"{key}: the shape is {tuple(found.shape)}; expected {tuple(expected)}")
    scale = gain / (variance + eps).sqrt()
    convolution.weight.copy_(weight * scale[:, None, None, None])
    assert convolution.bias is not None
    convolution.bias.copy_(offset - mean * scale)


def empty[Module: nn.Module](build: Callable[[], Module]) -> Module:
    """The module that `build` makes, with uninitialized tensors: drawing random values would take seconds."""
    with torch.device("meta"):
        module = build()
    return module.to_empty(device="cpu")


def normalized(frames: Tensor, mean: tuple[float, ...], deviation: tuple[float, ...]) -> Tensor:
    """Frames [N,3,H,W] in 0..1, standardized by channel."""
    # `new_tensor` would copy from the CPU, which makes a GPU wait, and cannot be part of a CUDA graph.
    means, deviations = (torch.stack([frames.new_full((1, 1), value) for value in values]) for values in (mean, deviation))
    return (frames - means) / deviations


def patch_layer(tensors: Tensors, name: str, bias: Tensor | None) -> nn.Conv2d:
    """The first layer of a vision transformer, from the weight with this name."""
    weight = tensors[name]
    layer = nn.Conv2d(3, weight.shape[0], weight.shape[-1], stride=weight.shape[-1], bias=bias is not None)
    own = {"weight": weight} if bias is None else {"weight": weight, "bias": bias}
    fill(layer, own, "a vision transformer")
    return layer


class _EncoderBlock(nn.Module):
    """torchvision's transformer block; importing that takes longer than running a small network."""

    def __init__(self, hidden: int, width: int, eps: float) -> None:
        super().__init__()
        self.ln_1, self.ln_2 = nn.LayerNorm(width, eps), nn.LayerNorm(width, eps)
        self.self_attention = nn.MultiheadAttention(width, width // 64, batch_first=True)
        self.mlp = nn.Sequential(nn.Linear(width, hidden), nn.GELU(), nn.Identity(), nn.Linear(hidden, width))

    def forward(self, tokens: Tensor) -> Tensor:
        attention = self.self_attention
        widen, activate, _, narrow = cast("Iterable[Any]", self.mlp)
        projected = linear(self.ln_1(tokens), attention.in_proj_weight, attention.in_proj_bias)
        queries, keys, values = projected.unflatten(-1, (3, attention.num_heads, -1)).permute(2, 0, 3, 1, 4)
        attended = F.scaled_dot_product_attention(queries, keys, values).transpose(1, 2).flatten(2)
        tokens = tokens + linear(attended, attention.out_proj.weight, attention.out_proj.bias)
        hidden = activate(linear(self.ln_2(tokens), widen.weight, widen.bias))
        return tokens + linear(hidden, narrow.weight, narrow.bias)


def linear(values: Tensor, weight: Tensor, bias: Tensor | None) -> Tensor:
    """`F.linear`, by oneDNN where that applies: on AMD's processors, it is twice as fast as MKL."""
    is_plain = torch.is_inference_mode_enabled() and not torch.is_autocast_enabled("cpu")
    if is_plain and values.is_cpu and values.dtype == torch.float32 and onednn.is_available():
        return torch.ops.mkldnn._linear_pointwise(values, weight, bias, "none", [], "")
    return F.linear(values, weight, bias)


def encoder_blocks(tensors: Tensors, prefix: str, names: Mapping[str, str], what: str, *, eps: float) -> nn.Sequential:
    """Transformer blocks, filled with the tensors named `prefix` + number + one of `names`."""
    renamed = {}
    for name, value in tensors.items():
        if name.startswith(prefix):
            number, _, rest = name.removeprefix(prefix).partition(".")
            old = next((old for old in names if rest.startswith(old)), rest)
            renamed[f"{number}.{names.get(old, old)}{rest.removeprefix(old)}"] = value
    count = 1 + max((int(name.partition(".")[0]) for name in renamed), default=-1)
    blocks = []
    for index in range(count):
        hidden = renamed.get(f"{index}.mlp.0.weight")
        if hidden is None:
            raise CheckpointError(f"these are not the weights of {what}: block {index} is incomplete")
        with torch.device("meta"):
            block = _EncoderBlock(hidden.shape[0], hidden.shape[1], eps)
        blocks.append(fill(block, renamed, what, prefix=f"{index}."))
    return nn.Sequential(*blocks)
