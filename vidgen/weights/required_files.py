"""The pretrained networks whose files the user brings, and the error for a missing one. Does not import torch."""

from __future__ import annotations

from pathlib import Path

from vidgen.errors import CheckpointError, ConfigError, VidgenError
from vidgen.types import Pretrained

VGG19_NETWORKS = ("vgg19", "vgg19_fc1")
VGG19_FILE = "the state dict of torchvision.models.vgg19 (vgg19-dcbb9e9d.pth)"
_VGG19_ADDRESS = "https://download.pytorch.org/models/vgg19-dcbb9e9d.pth"


def missing_file(network: Pretrained, path: Path | None, about: str) -> VidgenError:
    """Return the error for a file that is not set or does not exist. `about` describes the expected file."""
    key = f"train.pretrained.{network.name}"
    hint = f"download {_VGG19_ADDRESS} and set {key} to it" if network.name in VGG19_NETWORKS else f"give {about}"
    if network.because.endswith("_weight"):
        hint += f", or set {network.because} to 0"
    if path is None:
        return ConfigError(f"{network.because}: needs {network.name}, but {key} is not set", hint=hint)
    return CheckpointError(f"{key}: {path}: no such file; expected {about}", hint=hint)
