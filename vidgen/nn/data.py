"""Clips of a data set for a DataLoader, read by the code that `vidgen train` uses."""

from __future__ import annotations

import logging
import os
from pathlib import Path
from typing import Any

from torch import Tensor
from torch.utils.data import Dataset

from flow.engines import create_engine
from vidgen import config
from vidgen.data.clips import Clips
from vidgen.data.discovery import find_split
from vidgen.data.sequences import find_sequences, find_table
from vidgen.data.settings import DataSettings
from vidgen.errors import ConfigError, InputError
from vidgen.media import paths

log = logging.getLogger(__name__)


class ClipDataset(Dataset[dict[str, Tensor]]):
    """All clips of consecutive frames in a video, a folder of videos, or a data set that `vidgen data check` understands.

    An item has `target` [T,3,H,W] in -1..1, `flow` [T,2,H,W] and `confidence` [T,1,H,W]. If the data have them, it also has
    `labels` and `instances`, int64 [T,H,W], and other input images as `frames` [T,C,H,W]. Nothing is random, so an item is the
    same in every worker.

    Args:
        root: the video or the folder.
        num_frames: the length of a clip. Shorter sequences are left out with a warning.
        size: the (height, width) to which frames are scaled and cropped; by default that of the files.
        stride: the distance in frames between the starts of two clips.
        split: train, val or test, if the data have splits.
        label_table: a name such as cityscapes, or a table file. By default, the ids that occur are numbered from 0, so give one
            to read several splits alike.
        flow: the engine that estimates the flow of the target, or None for no flow.
        cache_mb: the memory that each worker uses for decoded frames and their flow.

    Attributes:
        table: the classes of the label maps, or None.

    Raises:
        InputError: the data cannot be read or paired, no sequence is long enough, or sizes differ.
        ConfigError: an argument is wrong.
    """

    def __init__(
        self,
        root: str | Path,
        num_frames: int = 4,
        *,
        size: tuple[int, int] | None = None,
        stride: int = 1,
        split: str = "train",
        label_table: str | None = None,
        flow: str | None = "dis",
        cache_mb: int = 256,
    ) -> None:
        if min(num_frames, stride) < 1:
            raise ConfigError(f"`num_frames` and stride must be at least 1, got {num_frames} and {stride}")
        self.num_frames = num_frames
        self._settings = _settings(Path(root).expanduser().absolute(), split, size, label_table, cache_mb)
        self._flow = flow
        self._clips_of_process: dict[int, Clips] = {}

        sequences = find_sequences(self._settings)
        self.table = find_table(self._settings, sequences)
        self._starts = [
            (number, first)
            for number, sequence in enumerate(sequences)
            for first in range(0, sequence.num_frames - num_frames + 1, stride)
        ]
        if not self._starts:
            longest = max(sequence.num_frames for sequence in sequences)
            raise InputError(f"{root}: `num_frames` is {num_frames}, but its longest sequence has {longest}")
        if short := [sequence.name for sequence in sequences if sequence.num_frames < num_frames]:
            log.warning("%s: left out for having fewer than %d frames: %s", root, num_frames, paths.few(short))
        if size is None and len({sequence.target.size for sequence in sequences}) > 1:
            raise InputError(f"{root}: its sequences have several sizes, and cannot form a batch; set `size`")

    @property
    def num_labels(self) -> int:
        """The number of classes; 0 without label maps."""
        return 0 if self.table is None else self.table.num_classes

    def __len__(self) -> int:
        return len(self._starts)

    def __getitem__(self, index: int) -> dict[str, Tensor]:
        sequence, first = self._starts[index]
        batch = self._clips().excerpt(sequence, first, self.num_frames, primer_frames=0)
        tensors = {**batch.condition.tensors, "target": batch.target, "flow": batch.flow, "confidence": batch.confidence}
        return {name: tensor[0] for name, tensor in tensors.items() if tensor is not None and tensor.numel()}

    def __getstate__(self) -> dict[str, Any]:
        return {**vars(self), "_clips_of_process": {}}

    def _clips(self) -> Clips:
        """Open the files once in each process, since decoders and locks cannot be shared with a worker."""
        process = os.getpid()
        if process not in self._clips_of_process:
            engine = None if self._flow is None else create_engine(self._flow)
            sequences = find_sequences(self._settings)
            self._clips_of_process[process] = Clips(self._settings, sequences, self.table, seed=0, size_multiple=1, flow=engine)
        return self._clips_of_process[process]


def _settings(root: Path, split: str, size: tuple[int, int] | None, label_table: str | None, cache_mb: int) -> DataSettings:
    values = find_split(root, split).model_dump(mode="json")
    values["cache_mb"] = cache_mb
    if size is not None:
        values["height"], values["width"] = size
    if label_table is not None:
        if values["condition"]["labels"] is None:
            raise ConfigError(f"`label_table`: {root} has no label maps")
        values["condition"]["labels"]["table"] = label_table
    return config.from_data(values, DataSettings, "ClipDataset")
