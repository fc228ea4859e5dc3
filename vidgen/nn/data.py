"""Clips of a data set for a DataLoader, read by the code that `vidgen train` uses."""

import logging
import os
from dataclasses import replace
from pathlib import Path
from typing import Any, Literal

from torch import Tensor
from torch.utils.data import Dataset

from flow.engines import create_engine
from vidgen.errors import ConfigError, InputError
from vidgen.media import paths
from vidgen.media.labels import LabelTable
from vidgen.models.conditions.settings import ConditionSettings
from vidgen.nn.classes import find_classes
from vidgen.system import config
from vidgen.training.data.clips import Clips
from vidgen.training.data.sequences import find_sequences, with_alignment
from vidgen.training.data.settings import DataSettings
from vidgen.training.survey import find_split
from vidgen.training.survey.doubts import refuse_faults
from vidgen.training.survey.pair_checks import PairCheck, check_label_maps, check_pairs, has_checked_pairs

log = logging.getLogger(__name__)


class ClipDataset(Dataset[dict[str, Tensor]]):
    """All clips of consecutive frames in a video, a folder of videos, or a data set that `vidgen data check` understands.

    An item has `target` [T,3,H,W] in -1..1, `flow` [T,2,H,W] and `confidence` [T,1,H,W]. If the data have them, it also has
    `labels` and `instances`, int64 [T,H,W], and other input images as `frames` [T,C,H,W]. Nothing is random, so an item is the
    same in every worker. If the targets of paired video are two to four times as large as its inputs, `size` is that of `frames`.

    Args:
        root: the video or the folder.
        num_frames: the length of a clip. Shorter sequences are left out with a warning.
        size: the (height, width) to which frames are scaled and cropped; by default that of the files.
        stride: the distance in frames between the starts of two clips.
        split: train, val or test, if the data have splits.
        label_table: the classes that items have. For a trained model, give its name, its file or its `table`: the label maps are
            then mapped to its classes by name, as `translate` does. Otherwise give the table of the files, by a name such as
            cityscapes or as a file. By default, that table is recognized, or else each id is its own class.
        label_encoding: the name or the file of the files' table, if they are mapped to a model's classes and it is not recognized.
        fit: if `size` has another aspect than the frames, crop uses their middle, and stretch distorts them.
        flow: the engine that estimates the flow of the target, or None for no flow.
        cache_mb: the memory that each worker uses for decoded frames and their flow.
        is_checked: compare images or label maps with their targets, as training does: correct offsets and shifts, and refuse
            unrelated pairs.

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
        label_table: str | Path | LabelTable | None = None,
        label_encoding: str | Path | None = None,
        fit: Literal["crop", "stretch"] = "crop",
        flow: str | None = "dis",
        cache_mb: int = 256,
        is_checked: bool = True,
    ) -> None:
        if min(num_frames, stride) < 1:
            raise ConfigError(f"`num_frames` and stride must be at least 1, got {num_frames} and {stride}")
        self.num_frames = num_frames
        path = Path(root).expanduser().absolute()
        self._settings = _settings(path, split, size, fit, cache_mb, is_checked=is_checked)
        self._flow = flow
        self._clips_of_process: dict[tuple[int, bool], Clips] = {}

        sequences = find_sequences(self._settings)
        table, self._reader = find_classes(path, self._settings, sequences, label_table, label_encoding)
        self.table = table
        if table is not None and is_checked and has_checked_pairs(self._settings):
            self._settings = _corrected(self._settings, check_label_maps(sequences, self._reader or table))
            sequences = with_alignment(sequences, self._settings.alignment)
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
        if self._settings.upscale > 1:
            large = self._clips(of_large_targets=True).excerpt(sequence, first, self.num_frames, primer_frames=0)
            tensors |= {"target": large.target, "flow": large.flow, "confidence": large.confidence}
        return {name: tensor[0] for name, tensor in tensors.items() if tensor is not None and tensor.numel()}

    def __getstate__(self) -> dict[str, Any]:
        return {**vars(self), "_clips_of_process": {}}

    def _clips(self, *, of_large_targets: bool = False) -> Clips:
        """Open the files once in each process, since decoders and locks cannot be shared with a worker."""
        key = os.getpid(), of_large_targets
        if key not in self._clips_of_process:
            settings, sequences = self._settings, find_sequences(self._settings)
            if of_large_targets:
                settings, sequences = _targets_alone(settings), [replace(each, inputs={}, upscale=1) for each in sequences]
            engine = None if self._flow is None or settings.upscale > 1 else create_engine(self._flow)
            clips = Clips(settings, sequences, self.table, seed=0, size_multiple=1, flow=engine, reader=self._reader)
            self._clips_of_process[key] = clips
        return self._clips_of_process[key]


def _targets_alone(settings: DataSettings) -> DataSettings:
    """Return the settings that read only the targets of paired video, at their larger size."""
    sides = {name: side and settings.upscale * side for name, side in (("height", settings.height), ("width", settings.width))}
    return settings.model_copy(update={"condition": ConditionSettings(), "upscale": 1, **sides})


def _settings(root: Path, split: str, size: tuple[int, int] | None, fit: str, cache_mb: int, *, is_checked: bool) -> DataSettings:
    layout = find_split(root, split)
    for doubt in refuse_faults(filter(None, (*layout.doubts, layout.direction_doubt))):
        log.warning("%s", doubt)
    values = layout.data.model_dump(mode="json")
    values |= {"fit": fit, "cache_mb": cache_mb}
    if size is not None:
        values["height"], values["width"] = size
    settings = config.from_data(values, DataSettings, "ClipDataset")
    if layout.source is None or not is_checked:
        return settings
    pairs = settings.model_copy(update={"condition": ConditionSettings(pictures=(layout.source,))})
    return _corrected(settings, check_pairs(find_sequences(pairs), may_differ=True))


def _corrected(settings: DataSettings, found: PairCheck) -> DataSettings:
    hint = "make the two sides match, or pass is_checked=False if they do belong together"
    for doubt in refuse_faults(replace(doubt, hint=hint) if doubt.hint else doubt for doubt in found.doubts):
        log.warning("%s", doubt)
    return settings.model_copy(update={"alignment": found.alignment})
