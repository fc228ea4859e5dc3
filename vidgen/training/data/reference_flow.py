"""Other sources of reference flow for training clips: a cache on disk, or flow files."""

import hashlib
import io
import logging
import math
from collections.abc import Mapping
from pathlib import Path

import numpy as np
import torch
from torch import Tensor
from torch.nn import functional as F

from flow.files import SUFFIXES, read_flow
from flow.warp import compose, resize_flow, warp
from vidgen.errors import ConfigError, InputError, OutputError
from vidgen.media import images
from vidgen.media.paths import display, list_folder
from vidgen.system import durable
from vidgen.training.data.settings import DataSettings
from vidgen.types import FlowEstimator

log = logging.getLogger(__name__)

_FORMAT = "reference flow 1"
_MAX_HEADER_BYTES = 4096


class CachedFlow:
    """An engine with a disk cache, with file names derived from both frames, the engine and its parameters.

    Flow is always rounded to half precision, so the cache does not affect results.

    Args:
        estimate: the engine.
        identity: everything else that affects its results; see `flow.engines.describe`.
        folder: cache folder, created if necessary. A field takes 4 bytes per pixel.
    """

    def __init__(self, estimate: FlowEstimator, identity: str, folder: Path) -> None:
        self._estimate, self._identity, self._folder = estimate, identity, folder
        self._writes = True

    def __call__(self, first: Tensor, second: Tensor) -> Tensor:
        """Flow of a batch, [N,2,H,W]; see `vidgen.types.FlowEstimator`."""
        return torch.cat([self._pair(first[index : index + 1], second[index : index + 1]) for index in range(len(first))])

    def _pair(self, first: Tensor, second: Tensor) -> Tensor:
        path = self._path(first, second)
        found = _read(path, (2, *first.shape[-2:]))
        if found is None:
            found = self._estimate(first, second)[0].cpu().numpy().astype(np.float16)
            self._write(path, found)
        return torch.from_numpy(found).float()[None].to(first.device)

    def _path(self, first: Tensor, second: Tensor) -> Path:
        digest = hashlib.sha256(f"{_FORMAT}, {self._identity}, {tuple(first.shape)}".encode())
        for frame in (first, second):
            digest.update(frame.detach().float().cpu().contiguous().numpy().tobytes())
        return self._folder / f"{digest.hexdigest()[:32]}.npy"

    def _write(self, path: Path, flow: np.ndarray) -> None:
        if not self._writes:
            return
        buffer = io.BytesIO()
        np.lib.format.write_array(buffer, flow, allow_pickle=False)
        try:
            path.parent.mkdir(parents=True, exist_ok=True)
            durable.write_bytes(path, buffer.getvalue())
        except (OutputError, OSError) as error:
            log.warning("cannot write to the cache, so reference flow is no longer cached: %s", error)
            self._writes = False


def _read(path: Path, shape: tuple[int, ...]) -> np.ndarray | None:
    """A cached field, or None if it is missing or damaged."""
    num_bytes = 2 * math.prod(shape)
    try:
        if not 0 < path.stat().st_size - num_bytes <= _MAX_HEADER_BYTES:  # guards against an absurd shape in the header
            return None
        flow = np.load(io.BytesIO(path.read_bytes()), allow_pickle=False)
    except Exception:  # numpy raises many kinds of errors for a damaged header, even tokenize.TokenError
        return None
    fits = isinstance(flow, np.ndarray) and flow.shape == shape and flow.dtype == np.float16 and bool(np.isfinite(flow).all())
    return flow if fits else None


class FlowFiles:
    """Flow from files: file k of a sequence, in natural order, is the flow from frame k+1 into frame k (as written by `vidgen
    flow`).

    Args:
        root: contains a folder of flow files for each sequence, or the files themselves for a single unnamed sequence.
        num_frames: total number of frames of each sequence.
        occlusion: like `root`, with a mask for each flow file that is not black where the earlier frame hides the pixel.
        key: the setting that names `root`, for messages.

    Raises:
        ConfigError: a folder is missing or has the wrong number of files.
    """

    def __init__(
        self, root: Path, num_frames: Mapping[str, int], *, occlusion: Path | None = None, key: str = "train.flow.weights"
    ) -> None:
        self._files = _files_of_steps(root, num_frames, key, "flow")
        self._masks = None if occlusion is None else _files_of_steps(occlusion, num_frames, "data.occlusion", "occlusion")

    @classmethod
    def of_data(cls, data: DataSettings, num_frames: Mapping[str, int]) -> FlowFiles:
        """Open the ground truth that `data.flow` and `data.occlusion` name."""
        assert data.flow is not None
        occlusion = None if data.occlusion is None else data.root / data.occlusion
        return cls(data.root / data.flow, num_frames, occlusion=occlusion, key="data.flow")

    def visibility(self, sequence: str, later: int, earlier: int, size: tuple[int, int]) -> Tensor | None:
        """Return the share of each pixel of frame `later` that was visible since frame `earlier`, [1,1,H,W]; None without masks."""
        if self._masks is None:
            return None
        visible = torch.ones(1, 1, *size)
        for number in range(later, earlier, -1):
            is_visible = images.read_image(self._masks[sequence][number - 1])[..., 0] == 0
            step = F.interpolate(torch.from_numpy(is_visible).float()[None, None], size, mode="area")
            visible *= step if number == later else warp(step, self.between(sequence, later, number, size))
        return visible

    def between(self, sequence: str, later: int, earlier: int, size: tuple[int, int]) -> Tensor:
        """Flow of frame `later` into frame `earlier`, composed over intermediate frames, for frames of `size` (height, width);
        [1,2,H,W].

        Raises:
            InputError: a file has unknown pixels.
            flow.errors.FlowError: a file cannot be read.
        """
        flow: Tensor | None = None
        for number in range(later, earlier, -1):
            file = self._files[sequence][number - 1]
            step, known = read_flow(file)
            if not known.all():
                raise InputError(f"{display(file)}: {int((~known).sum())} pixels are unknown; reference flow must be dense")
            step = resize_flow(step[None], size)
            flow = step if flow is None else compose(flow, step)
        assert flow is not None
        return flow


def _files_of_steps(root: Path, num_frames: Mapping[str, int], key: str, content: str) -> dict[str, list[Path]]:
    """List the files of each sequence, which has one for every two consecutive frames."""
    found = {}
    for name, count in num_frames.items():
        folder = root / name
        if not folder.is_dir():
            raise ConfigError(f"{key}: {display(folder)}: expected a folder with the {content} of a sequence")
        files = [file for file in list_folder(folder) if file.suffix.lower() in SUFFIXES]
        if len(files) != count - 1:
            raise ConfigError(f"{key}: {display(folder)} contains {len(files)} {content} files; {count} frames need {count - 1}")
        found[name] = files
    return found
