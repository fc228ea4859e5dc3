"""What training needs of the sources that the street renderer supplies. `vidgen.system.plugins` finds them by name."""

from collections.abc import Sequence as Listed
from typing import Protocol

from vidgen.training.data.sequences import Sequence
from vidgen.types import Batch


class Library(Protocol):
    """The photos that a street model keeps."""

    @property
    def content(self) -> bytes:
        """The bytes that the model file stores."""


class Canvases(Protocol):
    """Pairs of a photo and a canvas, which is made from the other photos of a library."""

    @property
    def library(self) -> Library:
        """The photos of the training data."""

    def training_pairs(self) -> list[Sequence]:
        """Return some of those photos, each as a sequence of one frame with its canvas."""

    def validation_pairs(self, sequences: Listed[Sequence]) -> list[Sequence]:
        """Return the same for a few frames of other data."""


class GroundTruth(Protocol):
    """The renderer's ground truth, from which some stages learn instead of clips."""

    def check(self) -> None:
        """Raise an `InputError` if the data set lacks it."""

    def batch(self, source: str, step: int, samples: Listed[int]) -> Batch:
        """Return the examples of one kind for a step."""
