"""The temporal scores of video colorization and of low-light enhancement.

Sources: Liu et al., "Temporally Consistent Video Colorization with Deep Feature Propagation and Self-regularization Learning", 2021
(CDC); Jiang and Zheng, "Learning to See Moving Objects in the Dark", ICCV 2019 (MABD).
"""

from collections import deque
from collections.abc import Set

import numpy as np

from vidgen.evaluation.metrics.score import Score
from vidgen.evaluation.metrics.temporal import Frames, Meter

_STRIDES = (1, 2, 4)
_BT709 = np.array([0.2126, 0.7152, 0.0722])


def jensen_shannon(first: np.ndarray, second: np.ndarray) -> float:
    """Return the mean divergence, in nats, of the rows of two arrays of probabilities."""
    both = np.stack([first, second])
    ratios = np.divide(both, both.mean(axis=0), out=np.ones_like(both), where=both > 0)
    return float((both * np.log(ratios)).sum(axis=-1).mean())


class ColorizationMeter(Meter):
    """Measures `cdc` and `mabd` on the full frames, across cuts too, as their authors do."""

    def __init__(self, chosen: Set[str]) -> None:
        self._chosen = chosen
        self._histograms: deque[np.ndarray] = deque(maxlen=max(_STRIDES))
        self._divergences: dict[int, list[float]] = {stride: [] for stride in _STRIDES}
        self._luminances: list[np.ndarray] = []
        self._squares: list[float] = []

    def add(self, frames: Frames) -> dict[str, float]:
        """Add a frame; returns no columns."""
        if "cdc" in self._chosen:
            colors = frames.pixels["output"].reshape(-1, 3)
            histogram = np.stack([np.bincount(channel, minlength=256) for channel in colors.T]) / len(colors)
            for stride in _STRIDES:
                if stride <= len(self._histograms):
                    self._divergences[stride].append(jensen_shannon(self._histograms[-stride], histogram))
            self._histograms.append(histogram)
        if "mabd" in self._chosen:
            luminances = [frames.pixels[role] @ _BT709 for role in ("output", "target")]
            if self._luminances:
                own, true = (np.abs(now - before).mean() for now, before in zip(luminances, self._luminances, strict=True))
                self._squares.append(float(own - true) ** 2)
            self._luminances = luminances
        return {}

    def scores(self) -> dict[str, Score]:
        """Both scores, or why there are none."""
        cdc, mabd = Score.missing(f"needs more than {max(_STRIDES)} frames"), Score.missing("needs two frames")
        if all(self._divergences.values()):
            cdc = Score.of(float(np.mean([np.mean(each) for each in self._divergences.values()])), len(self._divergences[1]))
        if self._squares:
            mabd = Score.of(float(np.mean(self._squares)), len(self._squares))
        return {"cdc": cdc, "mabd": mabd}
