"""Whether the ids of an instance map say anything about which object is which."""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

_MIN_KEPT = 3
_KEPT_PER_CHANGED = 30


@dataclass
class IdStability:
    """Finds out whether instances keep their ids, as a simulator's do, or get new ones in each frame, as a segmenter's do."""

    num_kept: int = 0
    num_changed: int = 0

    @property
    def is_stable(self) -> bool:
        """Whether the ids have lasted so far."""
        return self.num_kept > _KEPT_PER_CHANGED * self.num_changed + _MIN_KEPT

    def agreement(self, previous: Sequence[int | None], current: Sequence[int | None], is_sure: np.ndarray) -> np.ndarray:
        """Return 1 for pairs [N,M] with the same id, -1 for those with different ones, and 0 where ids tell nothing.

        Args:
            is_sure: the pairs that look like one object, from which it learns whether ids last.
        """
        differences = np.abs(np.array(previous, float)[:, None] - np.array(current, float))
        agreement = (differences == 0).astype(float) - (differences > 0)
        is_only = is_sure & (is_sure.sum(axis=0) == 1) & (is_sure.sum(axis=1, keepdims=True) == 1)
        self.num_kept += int((agreement[is_only] > 0).sum())
        self.num_changed += int((agreement[is_only] < 0).sum())
        return agreement * self.is_stable
