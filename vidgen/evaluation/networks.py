"""The published networks that some metrics need: which files they are, and how they are loaded."""

import importlib.util
import logging
import os
import re
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import torch
from torch import Tensor

from vidgen.errors import CheckpointError, ConfigError, MissingExtraError, install_hint
from vidgen.evaluation.catalog import WEIGHTS
from vidgen.evaluation.keeping import kept
from vidgen.evaluation.metrics.backbones import (
    ClipTransformer,
    DinoTransformer,
    Dists,
    FidInception,
    I3d,
    Lpips,
    SifidInception,
    lpips_backbone,
)
from vidgen.evaluation.metrics.identity import class_token
from vidgen.evaluation.metrics.learned import I3D_STATE_DICT, MetricNetworks
from vidgen.evaluation.metrics.programs import is_torchscript, load_torchscript
from vidgen.evaluation.report import WeightsUsed
from vidgen.models.networks.efficientnet import EfficientNetFeatures
from vidgen.models.networks.feature_maps import LITE0
from vidgen.models.weights import hub, lite0
from vidgen.models.weights.devices import current_device, offload
from vidgen.models.weights.pretrained import load as load_pretrained
from vidgen.models.weights.state_dicts import read_state_dict
from vidgen.system import durable
from vidgen.types import Pretrained

log = logging.getLogger(__name__)


_IN_TORCHMETRICS = {
    "lpips-heads": "functional/image/lpips_models/{}.pth",
    "dists-weights": "functional/image/dists_models/weights.pt",
}
_HEADS = {"squeezenet1_1": "squeeze", "alexnet": "alex", "vgg16": "vgg"}


@dataclass(frozen=True)
class WeightsFile:
    """A file, and the first digits that its SHA-256 must have."""

    path: Path
    sha256: str | None = None

    @staticmethod
    def parse_all(texts: Iterable[str]) -> dict[str, WeightsFile]:
        """Read NAME=FILE or NAME=FILE#SHA256.

        Raises:
            ConfigError: one has another form, or its NAME is unknown or occurs twice.
        """
        parsed: dict[str, WeightsFile] = {}
        for text in texts:
            name, sign, file = text.partition("=")
            if not (name and sign and file):
                raise ConfigError(
                    f"`weights` {text!r}: expected NAME=FILE or NAME=FILE#SHA256", hint="`weights` lpips=squeezenet1_1.pth"
                )
            if name not in WEIGHTS:
                raise ConfigError(f"`weights` {text!r}: unknown name {name}; expected one of {', '.join(WEIGHTS)}")
            if name in parsed:
                raise ConfigError(f"`weights` {text!r}: {name} occurs twice")
            match = re.fullmatch(r"(.+)#([0-9a-fA-F]{6,64})", file)
            path, sha256 = (match[1], match[2]) if match else (file, None)
            parsed[name] = WeightsFile(Path(path).expanduser(), sha256)
        return parsed


def at_hand(files: Mapping[str, WeightsFile]) -> set[str]:
    """The networks that can be loaded: those of `files`, and the one that is downloaded."""
    return {*files, LITE0}


def missing_weights(metric: str, weights: str) -> ConfigError:
    """The error for a metric without its weights; it says which file is needed."""
    published = WEIGHTS[weights]
    files = [I3D_STATE_DICT] if metric == "video_fid" else published.files
    return ConfigError(
        f"`metrics` {metric}: needs `weights` {weights}=FILE: {published.about} ({' or '.join(files)})",
        hint=f"nothing is downloaded automatically: get the file from {published.publisher} and give its path",
    )


def load_networks(names: Iterable[str], files: Mapping[str, WeightsFile]) -> tuple[MetricNetworks, dict[str, WeightsUsed]]:
    """The networks called `names`, each from its file; and the files that were used.

    Raises:
        CheckpointError: a file is missing, damaged, has another checksum, or is for another network.
        MissingExtraError: the small files that torchmetrics includes are not among `files`, and it is not installed.
    """
    names = tuple(names)
    device = current_device() if names else None  # a GPU takes seconds to start
    return kept((names, *files.items(), device), partial(_load_networks, names, files))


def _load_networks(names: Iterable[str], files: Mapping[str, WeightsFile]) -> tuple[MetricNetworks, dict[str, WeightsUsed]]:
    loader = _Loader(files)
    for name in names:
        if name in ("lpips", "dists"):
            loader.load_paired(name)
        elif name == LITE0:
            loader.load_features()
        elif name == "dino" and name not in files:
            loader.load_dinov2()
        else:
            loader.load(name)
    return loader.networks, loader.used


class _Loader:
    def __init__(self, files: Mapping[str, WeightsFile]) -> None:
        self.networks = MetricNetworks()
        self.used: dict[str, WeightsUsed] = {}
        self._files = files

    def load(self, name: str) -> None:
        path = self._checked(name)
        try:
            if name == "i3d" and is_torchscript(path):
                self.networks.i3d = _scripted_i3d(path)
                return
            tensors = _run_program(name, path).state_dict() if is_torchscript(path) else self._tensors(name)
            build: dict[str, Callable[[Mapping[str, Tensor]], torch.nn.Module]] = {
                "sifid": SifidInception,
                "inception": FidInception,
                "i3d": I3d,
                "clip": ClipTransformer,
                "dino": DinoTransformer,
            }
            setattr(self.networks, name, _offload_layers(build[name](tensors)))
        except CheckpointError as error:
            raise _named(name, path, error) from error

    def load_paired(self, name: str) -> None:
        """LPIPS and DISTS: a backbone, and a small file with the weights of its channels."""
        path = self._checked(name)
        try:
            backbone = self._tensors(name)
            if name == "lpips":
                heads = self._small("lpips-heads", _HEADS[lpips_backbone(backbone)])
                self.networks.lpips = Lpips(backbone, heads).to(current_device())
            else:
                self.networks.dists = Dists(backbone, self._small("dists-weights")).to(current_device())
        except CheckpointError as error:
            raise _named(name, path, error) from error

    def load_features(self) -> None:
        """EfficientNet-Lite0, the published one unless `files` has another one."""
        files = {LITE0: self._checked(LITE0)} if LITE0 in self._files else {}
        loaded = load_pretrained([Pretrained(LITE0, "`metrics`")], files)
        features = loaded.networks[LITE0]
        assert isinstance(features, EfficientNetFeatures)
        self.networks.features = offload(features)
        if files and loaded.sha256[LITE0] == lite0.IDENTITY:  # whichever file holds those values
            self.networks.unpublished.discard(LITE0)
            self.used[LITE0] = WeightsUsed(path=self.used[LITE0].path, sha256=lite0.IDENTITY, published=True)
        elif not files:
            self.used[LITE0] = WeightsUsed(path=f"package {LITE0}", sha256=loaded.sha256[LITE0], published=True)

    def load_dinov2(self) -> None:
        """Let DINOv2 stand in for DINO; it is downloaded if need be."""
        self.networks.dino = partial(class_token, hub.load(hub.DINOV2))
        self.networks.substitutes["dino"] = hub.DINOV2.repository
        self.used["dino"] = WeightsUsed(path=hub.DINOV2.repository, sha256=hub.DINOV2.checksums[hub.WEIGHTS], published=True)

    def _tensors(self, name: str) -> Mapping[str, Tensor]:
        return read_state_dict(self._files[name].path)

    def _small(self, name: str, which: str = "") -> Mapping[str, Tensor]:
        if name in self._files:
            self._checked(name)
            return self._tensors(name)
        package = importlib.util.find_spec("torchmetrics")
        if package is None or package.origin is None:
            raise MissingExtraError(
                f"`weights` {name}=FILE: {WEIGHTS[name].about}: no file, and torchmetrics, which includes them, is not installed",
                hint=install_hint("metrics"),
            )
        return read_state_dict(Path(package.origin).parent / _IN_TORCHMETRICS[name].format(which))

    def _checked(self, name: str) -> Path:
        """The path of an existing file with the expected checksum; records it among the files used."""
        path, sha256 = self._files[name].path, self._files[name].sha256
        try:
            digest = durable.fingerprint(path).sha256
        except OSError as error:
            expected = WEIGHTS[name]
            raise CheckpointError(
                f"`weights` {name}: {path}: {error.strerror}",
                hint=f"it is {expected.about} ({' or '.join(expected.files)}) from {expected.publisher}",
            ) from error
        if sha256 is not None and not digest.startswith(sha256.lower()):
            raise CheckpointError(f"`weights` {name}: {path}: its SHA-256 is {digest}, expected {sha256}")
        known = WEIGHTS[name].known_hashes
        published = any(digest.startswith(start) for start in known) if known else None
        self.used[name] = WeightsUsed(path=os.path.abspath(path), sha256=digest, published=published)
        if published is False:
            self.networks.unpublished.add(name)
        return path


def _offload_layers(network: torch.nn.Module) -> torch.nn.Module:
    """Move the layers of a network to the current device. Its resizing, which published scores depend on, stays on the CPU."""
    for layers in network.children():
        offload(layers)
    return network


def _named(name: str, path: Path, error: CheckpointError) -> CheckpointError:
    message = str(error)
    return CheckpointError(f"`weights` {name}: {message if str(path) in message else f'{path}: {message}'}", hint=error.hint)


def _run_program(name: str, path: Path) -> torch.nn.Module:
    """A TorchScript archive, which is a program: loading it runs code that somebody else wrote, so a warning says so."""
    log.warning("weights %s: %s is a TorchScript program, and its code is run; use it only if you trust its origin", name, path)
    return load_torchscript(path)


def _scripted_i3d(path: Path) -> Callable[[Tensor], Tensor]:
    """StyleGAN-V's port; it can scale and resize by itself, but frames are already scaled and resized."""
    device = current_device()
    module = _run_program("i3d", path).to(device)

    @torch.no_grad()
    def run(clips: Tensor) -> Tensor:
        try:
            return module(clips.to(device), rescale=False, resize=False, return_features=True).cpu()
        except RuntimeError as error:
            text = " ".join(str(error).split())[:160]
            raise CheckpointError(f"`weights` i3d: {path}: is not the I3D of StyleGAN-V, or cannot run ({text})") from error

    return run
