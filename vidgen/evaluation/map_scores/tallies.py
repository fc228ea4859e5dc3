"""What the scores are computed from. The tallies of several clips add up as the authors pool a data set."""

import math
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field

import numpy as np

from vidgen.media.labels import IGNORED


@dataclass
class Mean:
    """A mean, which leaves out NaN."""

    total: float = 0.0
    count: int = 0
    num_skipped: int = 0

    def add(self, value: float) -> float:
        """Count a value, and return it."""
        if math.isnan(value):
            self.num_skipped += 1
        else:
            self.total, self.count = self.total + value, self.count + 1
        return value

    @property
    def value(self) -> float:
        """NaN if nothing was counted."""
        return self.total / self.count if self.count else math.nan

    def pool(self, clip: Tally) -> None:
        """Count all values of a clip."""
        assert isinstance(clip, Mean)
        self.total, self.count = self.total + clip.total, self.count + clip.count
        self.num_skipped += clip.num_skipped


class ClipMean(Mean):
    """A mean in which each clip of a data set counts once, however long it is."""

    def pool(self, clip: Tally) -> None:
        """Count the value of a clip."""
        self.add(clip.value)


@dataclass
class MeanIou:
    """The intersection over union of each class that the reference maps have, and its mean.

    Attributes:
        shared, in_reference, in_other: numbers of pixels by class: the diagonal and the margins of the confusion matrix.
    """

    shared: Counter[int] = field(default_factory=Counter)
    in_reference: Counter[int] = field(default_factory=Counter)
    in_other: Counter[int] = field(default_factory=Counter)
    count: int = 0
    num_skipped: int = 0

    def add(self, reference: np.ndarray, other: np.ndarray) -> float:
        """Count two maps of classes, apart from the pixels that the reference ignores. Return their own score."""
        counts = reference != IGNORED
        reference, other = reference[counts], other[counts]
        own = MeanIou(count_classes(reference[reference == other]), count_classes(reference), count_classes(other), 1)
        self.pool(own)
        return own.value

    def renumbered(self, numbers: Mapping[int, int]) -> MeanIou:
        """Return the same counts for other numbers of the classes."""
        result = MeanIou(count=self.count)
        for new, old in ((result.shared, self.shared), (result.in_reference, self.in_reference), (result.in_other, self.in_other)):
            for class_, count in old.items():
                new[numbers.get(class_, IGNORED)] += count
        return result

    def by_class(self) -> dict[int, float]:
        """Return the IoU of each class."""
        return {
            class_: self.shared[class_] / (area + self.in_other[class_] - self.shared[class_])
            for class_, area in sorted(self.in_reference.items())
        }

    @property
    def value(self) -> float:
        """NaN if nothing was counted."""
        return float(np.mean(list(self.by_class().values()))) if self.in_reference else math.nan

    def pool(self, clip: Tally) -> None:
        """Count all pixels of a clip."""
        assert isinstance(clip, MeanIou)
        self.shared += clip.shared
        self.in_reference += clip.in_reference
        self.in_other += clip.in_other
        self.count += clip.count


Tally = Mean | MeanIou


def count_classes(classes: np.ndarray) -> Counter[int]:
    """Count the pixels of each class."""
    present, counts = np.unique(classes, return_counts=True)
    return Counter(dict(zip(present.tolist(), counts.tolist(), strict=True)))


def masked_mean(values: np.ndarray, mask: np.ndarray) -> float:
    """Return the mean of the values within a mask; NaN if that is empty."""
    return float(values[mask].mean(dtype=np.float64)) if mask.any() else math.nan
