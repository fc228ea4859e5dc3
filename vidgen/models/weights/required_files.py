"""The pretrained networks whose files the user brings, and the error for a missing one. Does not import torch."""

import os
from pathlib import Path

from vidgen.errors import CheckpointError, ConfigError, VidgenError
from vidgen.types import Pretrained

VGG19_NETWORKS = ("vgg19", "vgg19_fc1")
VGG19_FILE = "the state dict of torchvision.models.vgg19 (vgg19-dcbb9e9d.pth)"
_VGG19_NAME = "vgg19-dcbb9e9d.pth"
_VGG19_ADDRESS = f"https://download.pytorch.org/models/{_VGG19_NAME}"


def located(path: Path | None) -> Path | None:
    """Return a path, or torchvision's copy if it names the published VGG-19 and is absent. NVIDIA's code leaves that copy."""
    if path is None or path.name != _VGG19_NAME or os.path.isfile(path):
        return path
    home = os.environ.get("TORCH_HOME") or os.path.join(os.environ.get("XDG_CACHE_HOME", "~/.cache"), "torch")
    cached = Path(os.path.expanduser(home), "hub", "checkpoints", _VGG19_NAME)
    return cached if os.path.isfile(cached) else path


def missing_file(network: Pretrained, path: Path | None, about: str) -> VidgenError:
    """Return the error for a file that is not set or does not exist. `about` describes the expected file."""
    key = f"train.pretrained.{network.name}"
    hint = f"download {_VGG19_ADDRESS} and set {key} to it" if network.name in VGG19_NETWORKS else f"give {about}"
    if network.because.endswith("_weight"):
        hint += f", or set {network.because} to 0"
    if path is None:
        return ConfigError(f"{network.because}: needs {network.name}, but {key} is not set", hint=hint)
    return CheckpointError(f"{key}: {path}: no such file; expected {about}", hint=hint)
