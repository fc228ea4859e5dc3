"""Pretrained networks by name: downloaded from the Hugging Face Hub at first use, checked by SHA-256, and built once in a process.

To add one, declare a `Network` with the function that builds it, and list it in `NETWORKS`.
"""

from __future__ import annotations

import functools
import io
import logging
import os
import threading
from collections.abc import Callable, Mapping
from concurrent.futures import Future
from contextlib import suppress
from dataclasses import dataclass, field
from http import HTTPStatus
from http.client import responses
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import urlsplit

from vidgen.errors import CheckpointError, OutputError
from vidgen.models.weights.devices import current_device, offload
from vidgen.system import durable, progress

if TYPE_CHECKING:
    from vidgen.models.networks.dinov2 import Dinov2Features
    from vidgen.models.networks.features import Vgg16Features
    from vidgen.models.networks.frozen import Tensors
    from vidgen.models.networks.named_layers import Layers
    from vidgen.models.networks.resnet import ResNetClassifier, ResNetFeatures
    from vidgen.models.weights.detector import Detector
    from vidgen.models.weights.sam import Sam


FOLDER_VARIABLE = "VIDGEN_PRETRAINED"
"""Names a folder with a subfolder for each network, such as `dinov2-small`. What is there is not downloaded."""
WEIGHTS = "model.safetensors"
_PUBLIC_HUB = "https://huggingface.co"
_CONNECT_SECONDS = 5
"""A hub that takes longer to accept a connection counts as unreachable. Its answer may take longer."""
_ERRORS_AFTER_CONNECTING = ("ReadTimeout", "ReadError", "RemoteProtocolError")
"""By name, since versions of the library use different HTTP clients."""
_DENIED = (HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN)
_MEGABYTE = 10**6
_MIN_STAMPED_BYTES = 20 * _MEGABYTE
"""Smaller files are checked in no time."""
_LOADING = threading.RLock()
_log = logging.getLogger(__name__)


class OfflineError(CheckpointError):
    """A network is not on this machine, and the hub cannot be reached, refuses it, or stays busy."""


@dataclass(frozen=True)
class Source:
    """One revision of a repository on the hub."""

    repository: str
    revision: str

    @property
    def name(self) -> str:
        return self.repository.rpartition("/")[2]


@dataclass(frozen=True)
class Network[Built](Source):
    """A network whose files are known.

    Attributes:
        checksums: the SHA-256 of each file that is needed, by name.
        build: makes the frozen network from the folder of these files. It imports torch, so that declarations need not.
    """

    checksums: Mapping[str, str] = field(hash=False)
    build: Callable[[Path], Built]


def load_dinov2(path: Path) -> Dinov2Features:
    """DINOv2 from a weights file or its folder; for the published weights, use `load(DINOV2)`.

    Raises:
        CheckpointError: the weights are missing, or those of another network.
    """
    from vidgen.models.networks.dinov2 import Dinov2Features
    from vidgen.models.weights.state_dicts import read_state_dict

    file = path / WEIGHTS if path.is_dir() else path
    if not file.is_file():
        raise CheckpointError(f"{file}: no such weights file")
    tensors = read_state_dict(file)
    try:
        return offload(Dinov2Features(tensors))
    except CheckpointError as error:
        raise CheckpointError(f"{file}: {error}") from error


def _build_dinov2(folder: Path) -> Dinov2Features:
    from vidgen.models.networks.dinov2 import Dinov2Features

    return offload(Dinov2Features(_tensors(folder)))


def _build_resnet(folder: Path) -> ResNetFeatures:
    from vidgen.models.networks.resnet import ResNetFeatures

    return offload(ResNetFeatures(_tensors(folder)).eval())


def _build_classifier(folder: Path) -> ResNetClassifier:
    from vidgen.models.networks.resnet import ResNetClassifier

    return offload(ResNetClassifier(_tensors(folder)).eval())


def _build_vgg16(folder: Path) -> Vgg16Features:
    from vidgen.models.networks.features import Vgg16Features
    from vidgen.models.networks.frozen import empty, fill

    return offload(fill(empty(Vgg16Features), _tensors(folder), "VGG-16"))


def _build_sam(folder: Path) -> Sam:
    from vidgen.models.weights.sam import Sam

    return Sam(_layers(folder))


def _build_detector(folder: Path) -> Detector:
    from vidgen.models.weights.detector import Detector

    return Detector(_layers(folder), folder)


def _layers(folder: Path) -> Layers:
    from vidgen.models.networks.named_layers import Layers

    return Layers({name: tensor.to(current_device()) for name, tensor in _tensors(folder).items()})


def _tensors(folder: Path) -> Tensors:
    """The tensors of a network. Their checksum is known, so they are mapped into memory without a further look."""
    from safetensors import SafetensorError
    from safetensors.torch import load, load_file

    try:
        return load_file(folder / WEIGHTS)
    except OSError, RuntimeError, SafetensorError:  # some network and FUSE mounts cannot map files
        return load((folder / WEIGHTS).read_bytes())


SAM = Network(
    "facebook/sam2.1-hiera-tiny",
    "de431c4043854a71d8101e17995dfe596bf101a5",
    {
        "config.json": "860aff9751b139d83a4ad7df1e5535416fded533e0ead02625edbefcb9953cce",
        WEIGHTS: "48c14467e5cf9e51870511feb72c89688e82dd74523142c0538b663e193ac2a7",
    },
    build=_build_sam,
)
DINOV2 = Network(
    "facebook/dinov2-small",
    "ed25f3a31f01632728cabb09d1542f84ab7b0056",
    {WEIGHTS: "ae1e99fcefd534ed978cdeb8326f08030c96e28b7a81ffcbc98a857c84d14be1"},
    build=_build_dinov2,
)
OWL_VIT = Network(
    "google/owlvit-base-patch32",
    "cbc355fb364588351c5d51c7f74465e8e7ec6f72",
    {
        "vocab.json": "e089ad92ba36837a0d31433e555c8f45fe601ab5c221d4f607ded32d9f7a4349",
        "merges.txt": "9fd691f7c8039210e0fced15865466c65820d09b63988b0174bfe25de299051a",
        WEIGHTS: "4dbe0399f0b7d7c8dddf1535a98769cc30743bebc877aea681998c8d984ce52b",
    },
    build=_build_detector,
)
RESNET18 = Network(
    "timm/resnet18.a1_in1k",
    "491b427b45c94c7fb0e78b5474cc919aff584bbf",
    {WEIGHTS: "80c49dee3da4822c009c5a7fe591e9223c5a2cfcf95a4067ca4dfb5a7b89c612"},
    build=_build_resnet,
)
CLASSIFIER = Network(RESNET18.repository, RESNET18.revision, RESNET18.checksums, build=_build_classifier)
VGG16 = Network(
    "timm/vgg16.tv_in1k",
    "b8d8aa2dd860af9233c8c67385a8097fd6c35d3f",
    {WEIGHTS: "57b026918159a6bf9faf8405c3a551903768e7138989d9c6224a14227203fad8"},
    build=_build_vgg16,
)
"""It is large, and only long trainings need it, so it is not among the `NETWORKS` that are downloaded in advance."""
NETWORKS: dict[str, Network[Any]] = {network.name: network for network in (SAM, DINOV2, OWL_VIT, RESNET18)}


def load[Built](network: Network[Built]) -> Built:
    """A network, ready for use on the `current_device`. All callers in a process share it, so none may move or change it.

    Raises:
        OfflineError, CheckpointError: as for `fetch`.
    """
    with _LOADING:
        built: Built = _built(network, fetch(network), str(current_device()))
    return built


def load_if_available[Built](network: Network[Built], *, otherwise: str) -> Built | None:
    """Like `load`, but offline it warns and returns None; see `find`."""
    return None if find(network, otherwise=otherwise) is None else load(network)


@functools.cache
def _built(network: Network[Any], folder: Path, _device: str) -> Any:
    import torch

    # Neither the caller's random numbers nor the network may depend on who came first.
    with torch.random.fork_rng(devices=[]), torch.inference_mode(False):
        return network.build(folder)


def fetch(network: Network[Any]) -> Path:
    """The folder with the files of a network. The hub is asked only for files that are not on this machine.

    Raises:
        OfflineError: files are missing, and the hub does not deliver them.
        CheckpointError: a download failed, or a checksum is wrong.
    """
    if folder := own_folder(network):
        for name in network.checksums:
            if not _is_intact(network, folder / name):
                raise CheckpointError(f"{folder / name}: missing, or its SHA-256 is not that of {network.repository}")
        return folder
    files = [_cached(network, name) for name in network.checksums]
    return files[0].parent


def fetch_unchecked(source: Source, name: str) -> Path:
    """A file in the hub's cache, downloaded if it is missing, for a caller that checks its content.

    Raises:
        OfflineError, CheckpointError: as for `fetch`.
    """
    from huggingface_hub import try_to_load_from_cache

    found = try_to_load_from_cache(source.repository, name, revision=source.revision)
    return Path(found) if isinstance(found, str) else _download(source, name, again=False)


def own_folder(source: Source) -> Path | None:
    """The user's folder for a network, if there is one.

    Raises:
        CheckpointError: VIDGEN_PRETRAINED names no folder.
    """
    own = os.environ.get(FOLDER_VARIABLE)
    if not own:
        return None
    if not Path(own).is_dir():
        raise CheckpointError(f"{FOLDER_VARIABLE}={own}: no such folder")
    folder = Path(own, source.name)
    return folder if folder.is_dir() else None


def is_downloaded(network: Network[Any]) -> bool:
    """Tell whether a network is whole on this machine, so that `load` does not ask the hub."""
    from huggingface_hub import try_to_load_from_cache

    if own := os.environ.get(FOLDER_VARIABLE):
        if not Path(own).is_dir():
            return False
        if (folder := Path(own, network.name)).is_dir():
            return all(_is_intact(network, folder / name) for name in network.checksums)
    files = (try_to_load_from_cache(network.repository, name, revision=network.revision) for name in network.checksums)
    return all(isinstance(file, str) and _is_intact(network, Path(file)) for file in files)


def find(network: Network[Any], *, otherwise: str) -> Path | None:
    """Like `fetch`, but offline it warns and returns None.

    Args:
        otherwise: what the caller does then, such as "tracking by color and motion".
    """
    try:
        return fetch(network)
    except OfflineError as error:
        _log.warning("%s; %s", error, otherwise)
        _log.info("%s", error.hint)
        return None


def _is_intact(network: Network[Any], file: Path) -> bool:
    """Whether a file has its checksum. A large one is read only if it has changed since it passed, as its stamp on disk tells."""
    checksum = network.checksums[file.name]
    try:
        status = file.stat()
        version = f"{status.st_ino} {status.st_size} {status.st_mtime_ns} {status.st_ctime_ns}"
        if status.st_size < _MIN_STAMPED_BYTES:
            return _sha256(file, version) == checksum
        stamp = _stamp_path(checksum)
        with suppress(OSError):
            if stamp.read_bytes() == version.encode():
                return True
        if _sha256(file, version) != checksum:
            return False
    except OSError:
        return False
    with suppress(OutputError):  # the cache may be read-only
        durable.write_text(stamp, version)
    return True


def _stamp_path(checksum: str) -> Path:
    from huggingface_hub import constants

    return Path(constants.HF_ASSETS_CACHE, "vidgen", "checked", checksum)


@functools.cache
def _sha256(file: Path, _version: str) -> str:
    """Each version of a file is read once."""
    return durable.fingerprint(file).sha256


def _cached(network: Network[Any], name: str) -> Path:
    """A file in the hub's cache, downloaded if it is missing or damaged."""
    from huggingface_hub import try_to_load_from_cache

    found = try_to_load_from_cache(network.repository, name, revision=network.revision)
    if isinstance(found, str) and _is_intact(network, Path(found)):
        return Path(found)
    file = _download(network, name, again=found is not None)
    if not _is_intact(network, file):
        hint = _offline_hint(network, "try again")
        raise CheckpointError(f"{network.repository}: the downloaded {name} has the wrong SHA-256", hint=hint)
    return file


def _download(network: Source, name: str, *, again: bool) -> Path:
    """Download a file into the cache. The library waits for a slow hub, and asks a busy one again."""
    from huggingface_hub import hf_hub_download

    megabytes = round((_probe(network, name) or 0) / _MEGABYTE)
    if name == WEIGHTS:
        _log.info("downloading %s%s from %s, once", network.repository, f" ({megabytes} MB)" if megabytes else "", _host())
    with progress.task(f"downloading {network.name} (MB)", megabytes or None) as report:
        options: dict[str, Any] = {"token": _token(), "force_download": again, "tqdm_class": _bar_class(report)}
        try:
            return Path(hf_hub_download(network.repository, name, revision=network.revision, **options))
        except Exception as error:  # each HTTP client of huggingface_hub has its own errors
            raise _failure(network, name, error) from error


def _token() -> bool | None:
    """None lets the library send the user's token, which mirrors may need. The public hub needs none, and refuses an old one."""
    from huggingface_hub import constants

    return False if constants.ENDPOINT == _PUBLIC_HUB else None


def _bar_class(report: Callable[[int], None]) -> type:
    """Progress bars that report megabytes. A download may have several, for bytes received and written; the furthest counts."""
    from huggingface_hub.utils.tqdm import tqdm

    furthest = 0

    class Bar(tqdm):
        def __init__(self, *, initial: int = 0, total: int | None = None, **_: Any) -> None:
            super().__init__(initial=initial, total=total, file=io.StringIO())

        def update(self, n: int = 1) -> None:
            nonlocal furthest
            self.n += n
            furthest = max(furthest, int(self.n))
            report(round(furthest / _MEGABYTE))

    return Bar


def _probe(network: Source, name: str) -> int | None:
    """The bytes of a file; None if the hub is there, but does not tell at once.

    Without a connection, the library would keep trying for half a minute.

    Raises:
        OfflineError: there is no connection.
    """
    from huggingface_hub import constants, get_hf_file_metadata, hf_hub_url

    if constants.HF_HUB_OFFLINE:
        raise _offline(network, "HF_HUB_OFFLINE is set")
    url = hf_hub_url(network.repository, name, revision=network.revision)
    answer: Future[int | None] = Future()

    def ask() -> None:
        try:
            answer.set_result(get_hf_file_metadata(url, token=_token(), timeout=_CONNECT_SECONDS).size)
        except Exception as error:
            answer.set_exception(error)

    threading.Thread(target=ask, daemon=True).start()  # no timeout applies to looking up a host
    try:
        return answer.result(3 * _CONNECT_SECONDS)  # to look up, to connect, and to wait for the answer
    except Exception as error:
        if _status(error) is not None or type(error).__name__ in _ERRORS_AFTER_CONNECTING:
            return None
        raise _offline(network, f"{_host()} cannot be reached ({str(error) or 'timed out'})") from error


def _failure(network: Source, name: str, error: Exception) -> CheckpointError:
    """Our error for one of the library, which wraps the true cause in general advice."""
    from huggingface_hub.errors import LocalEntryNotFoundError

    if (status := _status(error)) is not None:
        hint = "if the mirror needs an access token, set HF_TOKEN" if status in _DENIED and _token() is None else None
        return _offline(network, f"{_host()} answers {status} {responses.get(status, '')}".strip(), hint)
    if isinstance(error, LocalEntryNotFoundError):
        return _offline(network, f"{_host()} does not deliver it ({error.__cause__ or error})")
    hint = "set HF_HOME to download to another folder" if getattr(error, "errno", None) else "try again"
    return CheckpointError(f"{network.repository}: the download of {name} failed: {error}", hint=_offline_hint(network, hint))


def _status(error: BaseException | None) -> int | None:
    """The HTTP status behind an error."""
    if error is None:
        return None
    return getattr(getattr(error, "response", None), "status_code", None) or _status(error.__cause__)


def _host() -> str:
    """The hub or its mirror, without a password that its address may hold."""
    from huggingface_hub import constants

    return urlsplit(constants.ENDPOINT).hostname or "HF_ENDPOINT"


def _offline(network: Source, reason: str, hint: str | None = None) -> OfflineError:
    return OfflineError(f"{network.repository} is not on this machine, and {reason}", hint=_offline_hint(network, hint))


def _offline_hint(network: Source, first_advice: str | None) -> str:
    """Say how to bring a network to this machine. The hub's cache holds links, which a plain copy would break."""
    steps = (
        f"to work offline, run 'vidgen models download {network.name}' on a connected machine, copy the folder that it prints"
        f" (with cp -RL) to pretrained/{network.name} here, and set {FOLDER_VARIABLE}=pretrained"
    )
    return f"{first_advice}; {steps}" if first_advice else steps
