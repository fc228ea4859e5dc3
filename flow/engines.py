"""A common interface for several methods of estimating optical flow.

An engine is a callable (first, second) -> flow on batches. `create_engine` returns one by name, and `estimate` uses
one. Every engine accepts images of any size (padded internally by replication) and is thread-safe.
"""

import hashlib
import re
import threading
from collections.abc import Callable
from io import BytesIO
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import torch
from safetensors.torch import load as parse_safetensors
from torch import Tensor, nn

from flow.dis import DisSearch
from flow.errors import FlowError
from flow.files import SUFFIXES, read_flow
from flow.network import FlowNetwork
from flow.pixels import is_finite, quantize
from flow.warp import pad_images

Engine = Callable[[Tensor, Tensor], Tensor]
"""(first, second), both float [N,3,H,W] in -1..1 -> float32 [N,2,H,W], pixels, from the grid of `first` into `second`."""

SHIPPED_WEIGHTS = Path(__file__).parent / "weights" / "network.safetensors"
VIDEO_WEIGHTS = SHIPPED_WEIGHTS.with_name("video.safetensors")
"""The same network, trained further on large motion and noise."""
_OPENCV_MIN_SIZE = 16
_PARAMETERS = {
    "dis": "(medium preset, finest scale 0, 10 variational iterations)",
    "dis-fast": "(fast preset)",
    "farneback": "(0.5, 3, 15, 3, 5, 1.2)",
    "learned": ", 10 variational iterations",
}


def estimate(first: Tensor, second: Tensor, engine: str | Engine = "dis") -> Tensor:
    """Flow from the grid of `first` into `second`, so that `flow.warp.warp(second, flow)` looks like `first`.

    Args:
        first, second: float [N,3,H,W] in -1..1.
        engine: the name of an engine that needs no file (see `create_engine`), or an existing engine.

    Returns:
        float32 [N,2,H,W], pixels, on the device of `first`, without gradient.

    Raises:
        FlowError: the images or the engine cannot be used.
    """
    return (create_engine(engine) if isinstance(engine, str) else engine)(first, second)


def create_engine(name: str, *, path: Path | str | None = None, sha256: str | None = None) -> Engine:
    """An engine by name.

    Args:
        name: one of `ENGINES`.
        path: the weights file for raft-small and raft-large (required) or learned (default: the included one); the folder of flow
            files for folder.
        sha256: expected SHA-256 of the weights file, hexadecimal; required for .pth files not published by torchvision.

    Raises:
        FlowError: the name is unknown, or `path` is missing, not applicable or unusable.
    """
    if name not in ENGINES:
        raise FlowError(f"unknown flow engine {name!r}; known are {', '.join(ENGINES)}")
    if name in ("raft-small", "raft-large"):
        return Raft(name, path, sha256)
    if name == "learned":
        return Learned(path, sha256)
    if name == "folder":
        return Folder(path)
    if path is not None:
        raise FlowError(f"flow engine {name} does not use a weights file, but {path} was given")
    if name == "farneback":
        return Farneback()
    return Dis.fast() if name == "dis-fast" else Dis()


def describe(name: str, path: Path | str | None = None) -> str:
    """Describe everything that affects an engine's results: name, parameters or SHA-256 of the weights, and library.

    Args:
        name, path: as for `create_engine`.

    Raises:
        FlowError: the weights cannot be read.
    """
    if name in ("dis", "dis-fast", "farneback"):
        return f"{name} {_PARAMETERS[name]}, cv2 {cv2.__version__}"
    weights = path or (SHIPPED_WEIGHTS if name == "learned" else None)
    if name == "folder" or weights is None:
        return f"{name} {path or ''}".strip()
    try:
        digest = hashlib.sha256(Path(weights).read_bytes()).hexdigest()
    except OSError as error:
        raise FlowError(f"{weights}: the weights could not be read ({error.strerror or error})") from error
    libraries = f"torch {torch.__version__}" + (f", cv2 {cv2.__version__}" if name == "learned" else "")
    return f"{name} (weights sha256 {digest}{_PARAMETERS.get(name, '')}), {libraries}"


ENGINES = {
    "dis": "dense inverse search (OpenCV), accurate",
    "dis-fast": "dense inverse search (OpenCV), fast preset",
    "farneback": "polynomial expansion (OpenCV)",
    "raft-small": "RAFT small (torchvision), weights by path",
    "raft-large": "RAFT large (torchvision), weights by path",
    "learned": "the network of flow.network, weights included or by path",
    "folder": "precomputed files, in the order of their names",
}
"""Descriptions by name."""


class Dis:
    """Dense inverse search of OpenCV; by default the medium preset with finest scale 0 and 10 variational iterations.

    Source: Kroeger et al., "Fast Optical Flow using Dense Inverse Search", ECCV 2016.
    """

    def __init__(
        self,
        preset: int = cv2.DISOPTICAL_FLOW_PRESET_MEDIUM,
        *,
        finest_scale: int | None = 0,
        num_variational_iterations: int | None = 10,
    ) -> None:
        self._search = DisSearch(preset, finest_scale=finest_scale, num_variational_iterations=num_variational_iterations)

    @classmethod
    def fast(cls) -> Dis:
        """OpenCV's fast preset: about 20 times faster, and coarser."""
        return cls(cv2.DISOPTICAL_FLOW_PRESET_FAST, finest_scale=None, num_variational_iterations=None)

    def __call__(self, first: Tensor, second: Tensor) -> Tensor:
        """See `Engine`."""
        return on_gray_pictures(self._search, first, second)


class Farneback:
    """Polynomial expansion of OpenCV with the parameters of TecoGAN's tOF (0.5, 3, 15, 3, 5, 1.2).

    Source: Farneback, "Two-Frame Motion Estimation Based on Polynomial Expansion", SCIA 2003.
    """

    def __call__(self, first: Tensor, second: Tensor) -> Tensor:
        """See `Engine`."""
        calculate: Any = cv2.calcOpticalFlowFarneback
        return on_gray_pictures(lambda a, b: calculate(a, b, None, 0.5, 3, 15, 3, 5, 1.2, 0), first, second)


class Raft:
    """RAFT of torchvision with weights from a local file; nothing is downloaded.

    Source: Teed and Deng, "RAFT: Recurrent All-Pairs Field Transforms for Optical Flow", ECCV 2020.
    """

    _MULTIPLE, _MIN_SIZE = 8, 128

    def __init__(self, name: str, path: Path | str | None, sha256: str | None = None) -> None:
        from torchvision.models import optical_flow

        small = name == "raft-small"
        published = optical_flow.Raft_Small_Weights if small else optical_flow.Raft_Large_Weights
        url = published.DEFAULT.url
        if path is None:
            raise FlowError(
                f"flow engine {name} needs a weights file: {url.rsplit('/', 1)[1]}, published with torchvision",
                hint=f"download {url} and give its path as the engine's weights",
            )
        hashes = [sha256] if sha256 else [member.url.rsplit("-", 1)[1].removesuffix(".pth") for member in published]
        weights = load_weights(Path(path), hashes, pinned=sha256 is not None)
        self._network: nn.Module = (optical_flow.raft_small if small else optical_flow.raft_large)()
        fill_network(self._network, weights, path)

    @torch.no_grad()
    def __call__(self, first: Tensor, second: Tensor) -> Tensor:
        """See `Engine`."""
        check_images(first, second)
        height, width = first.shape[-2:]
        inputs = (pad_images(images.float(), self._MULTIPLE, self._MIN_SIZE) for images in (first, second))
        return self._network.to(first.device)(*inputs)[-1][..., :height, :width].contiguous()


class Learned:
    """The compact network of `flow.network`, with the included weights or your own.

    The network works at a quarter of the resolution; OpenCV's variational refinement then adds subpixel accuracy.
    Source: of the refinement, Brox et al., "High Accuracy Optical Flow Estimation Based on a Theory for Warping", ECCV 2004.
    """

    def __init__(
        self,
        path: Path | str | None,
        sha256: str | None = None,
        *,
        num_variational_iterations: int = 10,
        network: Engine | None = None,
    ) -> None:
        """
        Args:
            network: a replacement for the torch network, such as an exported graph with the same weights.
        """
        self._num_variational_iterations = num_variational_iterations
        self._weights = load_network(path or SHIPPED_WEIGHTS, sha256=sha256)
        self._network = network

    @torch.no_grad()
    def __call__(self, first: Tensor, second: Tensor) -> Tensor:
        """See `Engine`."""
        check_images(first, second)
        network = self._network or self._weights.to(first.device)
        flow = network(first.float(), second.float())
        return self._refined(first, second, flow) if self._num_variational_iterations else flow

    def _refined(self, first: Tensor, second: Tensor, flow: Tensor) -> Tensor:
        height, width = flow.shape[-2:]
        starts = pad_images(flow.cpu(), 1, _OPENCV_MIN_SIZE).numpy()
        flows = []
        for here, there, start in zip(_luma(first), _luma(second), starts, strict=True):
            refinement: Any = cv2.VariationalRefinement.create()
            refinement.setFixedPointIterations(self._num_variational_iterations)
            flows.append(np.stack(refinement.calcUV(here, there, *start.copy())))
        return torch.from_numpy(np.stack(flows)[..., :height, :width].copy()).to(first.device)


class Folder:
    """Flow read from files instead of estimated: the k-th pair gets the k-th file in natural order of names.

    An engine is therefore valid for one pass over one video, in one direction.
    """

    def __init__(self, path: Path | str | None) -> None:
        if path is None or not Path(path).is_dir():
            found = "none was given" if path is None else f"{path} is not a folder"
            raise FlowError(f"flow engine folder needs a folder of {', '.join(SUFFIXES)} files; {found}")
        self._folder = Path(path)
        self._files = sorted(
            (file for file in self._folder.iterdir() if file.suffix.lower() in SUFFIXES and not file.name.startswith(".")),
            key=_natural_order,
        )
        if not self._files:
            raise FlowError(f"{path}: contains no {', '.join(SUFFIXES)} files")
        self._next = 0
        self._lock = threading.Lock()

    def __call__(self, first: Tensor, second: Tensor) -> Tensor:
        """See `Engine`; only the size of the images is used."""
        check_images(first, second)
        with self._lock:
            start, self._next = self._next, self._next + len(first)
        if start + len(first) > len(self._files):
            raise FlowError(f"{self._folder}: contains {len(self._files)} flow files, but pair {start + len(first)} was requested")
        flows = [self._read(file, first.shape[-2:]) for file in self._files[start : start + len(first)]]
        return torch.stack(flows).to(first.device)

    def _read(self, file: Path, size: torch.Size) -> Tensor:
        flow, known = read_flow(file)
        if flow.shape[-2:] != size:
            raise FlowError(f"{file}: is {_size(flow)}, the frames are {size[1]}x{size[0]}")
        if not known.all():
            raise FlowError(f"{file}: {int((~known).sum())} pixels are unknown; an engine needs dense flow")
        return flow


def check_images(first: Tensor, second: Tensor) -> None:
    """Check a pair of images for the engines.

    Raises:
        FlowError: not two float [N,3,H,W] of equal shape, empty, or not finite.
    """
    for name, images in (("first", first), ("second", second)):
        if images.ndim != 4 or images.shape[1] != 3 or 0 in images.shape or not images.is_floating_point():
            raise FlowError(f"{name}: images for flow must be float [N,3,H,W] in -1..1, got {images.dtype} {tuple(images.shape)}")
        if not is_finite(images):
            raise FlowError(f"{name}: the images for flow contain NaN or infinity")
    if first.shape != second.shape:
        raise FlowError(f"first is {tuple(first.shape)} and second {tuple(second.shape)}; a pair for flow must have equal shapes")


def load_weights(path: Path, hashes: list[str], *, pinned: bool) -> dict[str, Tensor]:
    """Load tensors from a .safetensors file, or from a .pth file with a known SHA-256.

    Args:
        path: the file.
        hashes: accepted SHA-256 values in hexadecimal, or their first digits.
        pinned: the user stated the hash, so it is also checked for .safetensors files.

    Raises:
        FlowError: the file is missing, has another hash, or does not contain plain tensors.
    """
    try:
        data = path.read_bytes()
    except OSError as error:
        raise FlowError(f"{path}: the weights could not be read ({error.strerror or error})") from error
    digest = hashlib.sha256(data).hexdigest()
    is_safetensors = path.suffix == ".safetensors"
    if (pinned or not is_safetensors) and not any(digest.startswith(known.lower()) for known in hashes):
        expected = f"expected one that starts with {' or '.join(hashes)}" if hashes else "which is not that of any known weights"
        raise FlowError(
            f"{path}: SHA-256 is {digest}, {expected}",
            hint="if you trust these weights, give their hash or save them as .safetensors",
        )
    try:
        if is_safetensors:
            return parse_safetensors(data)
        weights = torch.load(BytesIO(data), map_location="cpu", weights_only=True)
    except Exception as error:
        raise FlowError(f"{path}: contains no weights that can be read safely ({type(error).__name__})") from error
    if not isinstance(weights, dict) or not all(isinstance(value, Tensor) for value in weights.values()):
        raise FlowError(f"{path}: contains {type(weights).__name__}, not a dictionary of tensors")
    return weights


def fill_network(network: nn.Module, weights: dict[str, Tensor], path: Path | str) -> None:
    """Load `weights` into `network` and freeze it in evaluation mode; every key must match.

    Raises:
        FlowError: keys or shapes differ.
    """
    try:
        network.load_state_dict(weights)
    except RuntimeError as error:
        raise FlowError(f"{path}: these weights belong to another network ({str(error).splitlines()[1].strip()[:160]})") from error
    network.eval().requires_grad_(False)


def load_network(path: Path | str, *, sha256: str | None = None) -> FlowNetwork:
    """The network of `flow.network` with the weights of a .safetensors file, frozen, in evaluation mode.

    Raises:
        FlowError: the file is missing, damaged, for another network, or its SHA-256 is not `sha256`.
    """
    network = FlowNetwork()
    fill_network(network, load_weights(Path(path), [sha256] if sha256 else [], pinned=sha256 is not None), path)
    return network


def on_gray_pictures(
    calculate: Callable[[np.ndarray, np.ndarray], np.ndarray], first: Tensor, second: Tensor, min_size: int = _OPENCV_MIN_SIZE
) -> Tensor:
    """An `Engine` from a function of two images uint8 [H,W] that returns flow [H,W,2]; smaller ones are padded to `min_size`."""
    check_images(first, second)
    height, width = first.shape[-2:]
    try:
        flows = [calculate(a, b)[:height, :width] for a, b in zip(_luma(first, min_size), _luma(second, min_size), strict=True)]
    except cv2.error as error:
        raise FlowError(f"OpenCV could not estimate flow of {width}x{height} images ({error.err})") from error
    return torch.from_numpy(np.stack(flows)).permute(0, 3, 1, 2).contiguous().to(first.device)


def _luma(images: Tensor, min_size: int = _OPENCV_MIN_SIZE) -> list[np.ndarray]:
    """uint8 [H,W] for each image, with at least OpenCV's minimum size."""
    images = images.detach().float().cpu()
    if min(images.shape[-2:]) < min_size:
        images = pad_images(images, 1, min_size)
    return [cv2.cvtColor(cv2.merge(list(planes)), cv2.COLOR_RGB2GRAY) for planes in quantize(images).numpy()]


def _natural_order(file: Path) -> list[tuple[int, str]]:
    """Sort key that puts frame2 before frame10."""
    return [(int(part), "") if part.isdecimal() else (-1, part) for part in re.split(r"(\d+)", file.name)]


def _size(images: Tensor) -> str:
    return f"{images.shape[-1]}x{images.shape[-2]}"
