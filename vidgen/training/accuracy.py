"""How well each discriminator of a run tells generated frames from real ones."""

import logging
import re
import statistics
from collections import defaultdict, deque
from collections.abc import Mapping

log = logging.getLogger(__name__)

_RECENT_STEPS = 30
_PATIENCE_STEPS = 300
_ABOVE_CHANCE = 0.55


class AccuracyMonitor:
    """Averages recent accuracies, and warns once of a discriminator that has never got above chance.

    One that falls back to chance gets no warning, since that is what a good generator does to it.
    """

    def __init__(self) -> None:
        self._recent: dict[str, deque[float]] = defaultdict(lambda: deque(maxlen=_RECENT_STEPS))
        self._num_steps: dict[str, int] = defaultdict(int)
        self._has_learned: set[str] = set()

    def add(self, accuracies: Mapping[str, float]) -> None:
        """Record the accuracies of a step, 0..1, by discriminator."""
        for name, value in accuracies.items():
            recent = self._recent[name]
            recent.append(value)
            self._num_steps[name] += 1
            if len(recent) == _RECENT_STEPS and statistics.fmean(recent) > _ABOVE_CHANCE:
                self._has_learned.add(name)
            if self._num_steps[name] == _PATIENCE_STEPS and name not in self._has_learned:
                log.warning(
                    "the %s is still at chance after %d steps, so it teaches the generator nothing", _title(name), _PATIENCE_STEPS
                )

    def describe(self) -> str:
        """Return text such as "image discriminator accuracy 83 %"; empty if no discriminator has played."""
        return ", ".join(f"{_title(name)} accuracy {100 * statistics.fmean(recent):.0f} %" for name, recent in self._recent.items())


def _title(name: str) -> str:
    return re.sub(r"_(\d+)$", r" (scale \1)", name).replace("_", " ")
