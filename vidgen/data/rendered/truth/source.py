"""Batches of the renderer's truth, for the stages of training that ask for it. Each depends only on the seed and on the step."""

import functools
from collections.abc import Sequence
from pathlib import Path

import numpy as np
import torch

from vidgen.data.rendered.truth import examples, files
from vidgen.data.rendered.truth.clips import TruthClip
from vidgen.data.rendered.truth.examples import Example
from vidgen.data.rendered.truth.object_crops import ObjectCrop
from vidgen.errors import InputError
from vidgen.media import images, paths
from vidgen.models.vid2vid.generators.street_hd.catalog import (
    CLIPS,
    MISTAKES,
    OBJECT_CROPS,
    SEQUENCE_FRAMES,
    SEQUENCES,
    TEXTURE_SAMPLE_HEIGHT,
    TEXTURE_SAMPLES,
    TRUTH_SOURCES,
)
from vidgen.types import Batch, Condition

_OBJECT_CROPS_PER_SAMPLE = 4
"""An object crop is much smaller than a frame, so each place in a batch holds several."""


class TruthSource:
    """The truth of the rendered data set in a folder."""

    SOURCES = TRUTH_SOURCES

    def __init__(self, root: Path, seed: int) -> None:
        self._folder, self._seed = root / files.FOLDER, seed
        self._clips = files.list_records(self._folder / "train", TruthClip)
        self._object_crops = files.list_records(self._folder / "train", ObjectCrop)

    def check(self) -> None:
        """Check that the data set has any truth.

        Raises:
            InputError: it has none.
        """
        if not (self._clips and self._object_crops and (self._folder / files.TEXTURE_SAMPLES).is_dir()):
            raise InputError(
                f"{paths.display(self._folder.parent)}: lacks the renderer's truth, from which this model learns first",
                hint="repeat the command that made it with --truth, as in: vidgen data drive -o FOLDER --pairs 32 --truth",
            )

    def batch(self, source: str, step: int, samples: Sequence[int]) -> Batch:
        """Return some samples of a step, which are numbered through the whole training."""
        if source in (CLIPS, SEQUENCES, MISTAKES):
            height = int(np.random.default_rng([self._seed, 0, step]).choice(examples.HEIGHTS))
            num_frames = 1 if source == CLIPS else SEQUENCE_FRAMES
            chosen = [self._read(self._clips, TruthClip, sample) for sample in samples]
            return _batch([examples.of_clip(clip, random, height, num_frames) for clip, random in chosen])
        if source == OBJECT_CROPS:
            numbers = [_OBJECT_CROPS_PER_SAMPLE * sample + index for sample in samples for index in range(_OBJECT_CROPS_PER_SAMPLE)]
            return _batch([examples.of_object_crop(*self._read(self._object_crops, ObjectCrop, number)) for number in numbers])
        return _batch([{"swatches": self._texture_samples}])

    def _read[Record: (TruthClip, ObjectCrop)](
        self, found: list[Path], kind: type[Record], sample: int
    ) -> tuple[Record, np.random.Generator]:
        """Read each record once in an epoch, in random order. Also returns the random numbers for its augmentation."""
        epoch, place = divmod(sample, len(found))
        number = np.random.default_rng([self._seed, 1, epoch]).permutation(len(found))[place]
        return files.read_record(found[number], kind), np.random.default_rng([self._seed, 2, sample])

    @functools.cached_property
    def _texture_samples(self) -> np.ndarray:
        """All texture samples side by side, uint8 [3,H,W]."""
        pictures = []
        for texture_sample in TEXTURE_SAMPLES:
            path = self._folder / files.TEXTURE_SAMPLES / f"{texture_sample.name}.png"
            pictures.append(images.read_image(path))
            if pictures[-1].shape[:2] != (TEXTURE_SAMPLE_HEIGHT, texture_sample.width):
                raise InputError(f"{paths.display(path)}: must have {texture_sample.width}x{TEXTURE_SAMPLE_HEIGHT} pixels")
        return np.hstack(pictures).transpose(2, 0, 1)


def _batch(chosen: list[Example]) -> Batch:
    """Stack examples, and add a blank target. Only clips have a time axis and label maps; the others get blank maps."""
    tensors = {name: torch.from_numpy(np.stack([example[name] for example in chosen])) for name in chosen[0]}
    timeless = () if "labels" in tensors else tuple(tensors)
    labels = tensors.pop("labels", torch.zeros(len(chosen), 1, 1, 1, dtype=torch.int64))
    return Batch(Condition(whole_video=timeless, labels=labels, **tensors), torch.zeros(*labels.shape[:2], 3, 1, 1))
