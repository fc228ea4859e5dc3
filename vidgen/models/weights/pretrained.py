"""Third-party pretrained networks: downloaded or located by path, verified, loaded once.

Translators declare their networks (`pretrained(config)`). A missing network is always an error.
"""

import copy
import functools
import re
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from torch import nn

from vidgen.errors import CheckpointError, ConfigError
from vidgen.models.networks.efficientnet import EfficientNetFeatures
from vidgen.models.networks.feature_maps import LITE0, RESNET18
from vidgen.models.networks.features import Vgg16Features, Vgg19Features, Vgg19FirstDense
from vidgen.models.networks.frozen import fill
from vidgen.models.networks.hed import HolisticallyNestedEdges
from vidgen.models.networks.resnet import ResNetFeatures
from vidgen.models.weights import hub, lite0
from vidgen.models.weights.devices import on_device
from vidgen.models.weights.files import load_into
from vidgen.models.weights.required_files import VGG19_FILE, located, missing_file
from vidgen.models.weights.state_dicts import read_state_dict
from vidgen.system import durable
from vidgen.types import Pretrained


@dataclass(frozen=True)
class Entry:
    """A network for translators to declare.

    Attributes:
        load: weights file -> the frozen network, in eval mode.
        about: description of the file, for messages.
        published: gives the published network, which all callers share; None if its file must be given by path.
        sha256: of the published file, by which runs and reports identify the network.
    """

    load: Callable[[Path], nn.Module]
    about: str
    published: Callable[[], nn.Module] | None = None
    sha256: str | None = None


@dataclass(frozen=True)
class Loaded:
    """Loaded networks by name, and the SHA-256 of their files."""

    networks: Mapping[str, nn.Module]
    sha256: Mapping[str, str]


def load_vgg19(path: Path, *, width_divisor: int = 1) -> Vgg19Features:
    """VGG-19 features from torchvision's `vgg19` weights; the classifier's are ignored.

    Raises:
        CheckpointError: the file is missing or is not VGG-19.
    """
    state = read_state_dict(path)
    features = Vgg19Features(width_divisor=width_divisor)
    known = {name: value for name, value in state.items() if name in features.state_dict()}
    load_into(features, known, str(path))
    return features.eval()


def load_vgg19_fc1(path: Path, *, width_divisor: int = 1) -> Vgg19FirstDense:
    """VGG-19 up to its first fully connected layer, from torchvision's `vgg19` weights.

    Raises:
        CheckpointError: the file is missing or is not VGG-19 with its classifier.
    """
    state = read_state_dict(path)
    network = Vgg19FirstDense(width_divisor)
    load_into(network, {name: value for name, value in state.items() if name in network.state_dict()}, str(path))
    return network.eval()


def load_efficientnet_lite0(path: Path) -> EfficientNetFeatures:
    """EfficientNet-Lite0 features from a state dict, also timm's.

    Raises:
        CheckpointError: the file is missing or is not EfficientNet-Lite0.
    """
    try:
        return EfficientNetFeatures(lite0.read(path)).eval()
    except (KeyError, ValueError) as error:
        raise CheckpointError(f"{path}: not EfficientNet-Lite0 ({error})") from error


def load_resnet18(path: Path) -> ResNetFeatures:
    """ResNet-18 features from the state dict of timm or torchvision.

    Raises:
        CheckpointError: the file is missing or is not ResNet-18.
    """
    try:
        return ResNetFeatures(read_state_dict(path)).eval()
    except (KeyError, ValueError) as error:
        raise CheckpointError(f"{path}: not ResNet-18 ({error})") from error


def load_vgg16(path: Path) -> Vgg16Features:
    """VGG-16 features from the state dict of timm or torchvision.

    Raises:
        CheckpointError: the file is missing or is not VGG-16.
    """
    return fill(Vgg16Features(), read_state_dict(path), "VGG-16")


def _from_hub(load: Callable[[Path], nn.Module], about: str, network: hub.Network[Any]) -> Entry:
    def published() -> nn.Module:
        with on_device("cpu"):
            return hub.load(network)

    return Entry(load, about, published, network.checksums[hub.WEIGHTS])


def _published_lite0() -> nn.Module:
    return _lite0_of(hub.own_folder(lite0.SOURCE))


@functools.cache
def _lite0_of(_folder: Path | None) -> nn.Module:
    """Labeling, training and measuring share one read."""
    return EfficientNetFeatures(lite0.find()).eval()


def load_hed(path: Path, *, width_divisor: int = 1) -> HolisticallyNestedEdges:
    """The edge detector of SketchyGAN, from the state dict of its PyTorch port, old or new.

    Raises:
        CheckpointError: the file is missing or is not HED.
    """
    state = {re.sub("^module", "net", name): value for name, value in read_state_dict(path).items()}
    network = HolisticallyNestedEdges(width_divisor)
    load_into(network, state, str(path))
    return network.eval()


CATALOG: dict[str, Entry] = {
    LITE0: Entry(
        load_efficientnet_lite0,
        "the state dict of EfficientNet-Lite0",
        published=_published_lite0,
        sha256=lite0.IDENTITY,
    ),
    RESNET18: _from_hub(load_resnet18, "the state dict of ResNet-18", hub.RESNET18),
    "vgg16": _from_hub(load_vgg16, "the state dict of VGG-16", hub.VGG16),
    "vgg19": Entry(load_vgg19, VGG19_FILE),
    "vgg19_fc1": Entry(load_vgg19_fc1, VGG19_FILE),
}


def load(declared: Iterable[Pretrained], files: Mapping[str, Path]) -> Loaded:
    """The declared networks.

    Args:
        files: weights files by name, for networks that are not downloaded, or in place of the published weights.

    Raises:
        ConfigError: a declared network has no file, or a file belongs to no known network.
        CheckpointError: a file is missing, damaged or the wrong one.
    """
    networks: dict[str, nn.Module] = {}
    hashes: dict[str, str] = {}
    for item in declared:
        entry = CATALOG[item.name]
        path = located(files.get(item.name))
        if path is None and entry.published and entry.sha256:
            networks[item.name] = copy.deepcopy(entry.published())
            hashes[item.name] = entry.sha256
            continue
        if path is None or not path.is_file():
            raise missing_file(item, path, entry.about)
        networks[item.name] = entry.load(path)
        hashes[item.name] = _identity(item.name, path)
    unknown = files.keys() - CATALOG.keys()
    if unknown:
        raise ConfigError(f"train.pretrained: {sorted(unknown)[0]!r} is not a pretrained network; known are {', '.join(CATALOG)}")
    return Loaded(networks, hashes)


def _identity(name: str, file: Path) -> str:
    if name == LITE0 and lite0.are_published(lite0.read(file)):
        return lite0.IDENTITY
    return durable.fingerprint(file).sha256
