"""Motion of the reference, and files that keep it so that it is estimated once."""

import hashlib
import io
import logging
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import torch
from torch import Tensor
from torch.utils.weak import WeakIdKeyDictionary

from flow.engines import Dis, Learned, Raft, create_engine, describe
from vidgen.errors import ConfigError, OutputError
from vidgen.evaluation.metrics import temporal
from vidgen.models.weights.devices import current_device
from vidgen.system import durable

log = logging.getLogger(__name__)

CACHE_BYTES = 2 << 30
_NAME_DIGITS = 32
_OWN_FILES = "[0-9a-f]" * _NAME_DIGITS + ".npz"
"""The folder may also hold a user's arrays, which must not be removed."""


@dataclass(frozen=True)
class Engine:
    """An optical flow estimator and the words that identify it.

    Its flow is rounded to half precision, as in the cache: caching changes no score, and a perfect copy moves exactly like
    its source.

    Attributes:
        name: as stored with scores. Those with equal names can be ranked together.
    """

    name: str
    estimate: temporal.FlowEstimator

    @staticmethod
    def create(name: str, weights: Path | None, *, fast: bool) -> Engine:
        """The engine `name` of `flow.engines`, or OpenCV's medium preset if `fast`.

        Raises:
            ConfigError: it cannot be used for measuring.
            flow.errors.FlowError: it is unknown, or its weights cannot be used.
        """
        if name == "folder":
            raise ConfigError(
                "`flow` folder: precomputed flow is not supported, since measuring needs flow both ways and at every stride"
            )
        if fast and name == "dis":
            return Engine("dis (medium preset)", _rounded(Dis(finest_scale=None, num_variational_iterations=None)))
        return Engine(describe(name, weights), _rounded(offloaded(create_engine(name, path=weights))))


def offloaded(engine: temporal.FlowEstimator) -> temporal.FlowEstimator:
    """Let an engine that is a network compute on the `current_device`. It still takes and returns tensors on the CPU."""
    if not isinstance(engine, Learned | Raft):
        return engine
    device = current_device()
    return lambda first, second: engine(first.to(device), second.to(device)).cpu()


def _rounded(estimate: temporal.FlowEstimator) -> temporal.FlowEstimator:
    return lambda first, second: estimate(first, second).half().float()


class MotionCache:
    """Motion of reference frames, in files named after what it depends on: both frames, the engine and the format.

    A tensor must not be changed after it was passed as a frame. For `as_published`, see `temporal.reference_motion`.
    """

    def __init__(self, engine: Engine, folder: Path | None, *, as_published: bool = False) -> None:
        self._as_published = as_published
        self._engine, self._folder = engine, folder.expanduser() if folder is not None else None
        self._num_bytes = sum(size for _, size, _ in _files(self._folder)) if self._folder else 0
        self._digests = WeakIdKeyDictionary()  # a frame belongs to two pairs for each stride

    def __call__(self, first: Tensor, second: Tensor) -> temporal.ReferenceMotion:
        path = self._path(first, second)
        motion = _read_motion(path, first.shape[-2:]) if path else None
        if motion is None:
            motion = temporal.reference_motion(first, second, self._engine.estimate, as_published=self._as_published)
            if path:
                self._write(path, motion)
        return motion

    def _path(self, first: Tensor, second: Tensor) -> Path | None:
        if self._folder is None:
            return None
        digest = hashlib.sha256(f"motion 2, {self._engine.name}, {tuple(first.shape)}".encode())
        if self._as_published:
            digest.update(b"as published")
        for frame in (first, second):
            if frame not in self._digests:
                self._digests[frame] = hashlib.sha256(frame.contiguous().numpy().data).digest()
            digest.update(self._digests[frame])
        return self._folder / f"{digest.hexdigest()[:_NAME_DIGITS]}.npz"

    def _write(self, path: Path, motion: temporal.ReferenceMotion) -> None:
        buffer = io.BytesIO()  # compression would save a quarter of the space, for a fifth of the time of the flow
        np.savez(buffer, flow=motion.flow.half().numpy(), mask=np.packbits(motion.mask.numpy()))
        try:
            if self._num_bytes + buffer.tell() > CACHE_BYTES:
                self._num_bytes = _remove_oldest(path.parent, CACHE_BYTES // 2)
            durable.write_bytes(path, buffer.getvalue())
            self._num_bytes += buffer.tell()
        except (OutputError, OSError) as error:
            log.warning("optical flow is no longer cached, since writing failed: %s", error)
            self._folder = None


def _read_motion(path: Path, size: Sequence[int]) -> temporal.ReferenceMotion | None:
    """The cached motion, or None if there is none or it is damaged."""
    height, width = size
    try:
        with np.load(path) as file:
            flow = torch.from_numpy(file["flow"]).float().view(1, 2, height, width)
            mask = np.unpackbits(file["mask"], count=height * width).reshape(1, 1, height, width).astype(bool)
        return temporal.ReferenceMotion(flow, torch.from_numpy(mask))
    except Exception:  # numpy and zipfile raise many kinds of errors for damaged archives
        return None


def _remove_oldest(folder: Path, num_bytes: int) -> int:
    """Remove the oldest files until at most `num_bytes` are left; returns how many are."""
    files = _files(folder)
    left = sum(size for _, size, _ in files)
    for _, size, path in files:
        if left <= num_bytes:
            break
        left -= size
        path.unlink(missing_ok=True)
    return left


def _files(folder: Path) -> list[tuple[float, int, Path]]:
    """Modification time, size and path of all its own files, oldest first; other processes may remove some meanwhile."""
    found = []
    for path in folder.glob(_OWN_FILES):
        try:
            status = path.stat()
        except OSError:
            continue
        found.append((status.st_mtime, status.st_size, path))
    return sorted(found)
