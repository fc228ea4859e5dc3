"""A layer that stored weights may lack."""

from typing import Any

import torch
from torch import nn


class OptionalConv2d(nn.Conv2d):
    """A convolution whose result is zero until it is trained, and also if the weights that are loaded do not include it."""

    def __init__(self, in_channels: int, out_channels: int, side: int = 1) -> None:
        super().__init__(in_channels, out_channels, side, padding=side // 2)

    def reset_parameters(self) -> None:
        for parameter in self.parameters():
            nn.init.zeros_(parameter)

    def _load_from_state_dict(self, state_dict: dict[str, Any], prefix: str, *arguments: Any, **options: Any) -> None:
        for name, parameter in self.named_parameters():
            state_dict.setdefault(prefix + name, torch.zeros_like(parameter))
        super()._load_from_state_dict(state_dict, prefix, *arguments, **options)


def optional_weights(network: nn.Module) -> set[str]:
    """Return the names of the weights that a file for this network need not have."""
    layers = [(name, layer) for name, layer in network.named_modules() if isinstance(layer, OptionalConv2d)]
    return {name for prefix, layer in layers for name, _ in layer.named_parameters(prefix)}
