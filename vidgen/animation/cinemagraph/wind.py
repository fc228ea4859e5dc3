"""One wind for the whole photo, and how things answer it."""

import numpy as np

from vidgen.animation.cinemagraph.oscillation import Oscillation, random_phase, traveling

_GUSTS = {72: 0.75, 36: 0.4, 24: 0.15}
"""Amplitude by period in frames. It falls with frequency, as in the spectrum of turbulence."""
_GUST_EXTENTS_PER_FRAME = 0.035
"""How fast a gust crosses the photo."""
_LULL = 0.4
"""Of the mean agitation, which remains between gusts."""
_EDDIES = {72: 0.3, 36: 0.3, 24: 0.22, 18: 0.14, 14: 0.08}
"""Amplitude by period, of the turbulence that each thing feels alone."""
_DAMPING = 0.18
"""Of critical damping."""


class Wind:
    """Gusts that cross the photo.

    Attributes:
        direction: 1 to the right, -1 to the left.
        random: the source of its turbulence.
    """

    def __init__(self, direction: int, num_frames: int, random: np.random.Generator) -> None:
        self.direction = direction
        self.random = random
        self.num_frames = num_frames
        self._gusts = {period: amplitude * random_phase(random) for period, amplitude in _GUSTS.items()}

    def gusts(self, x_extents: np.ndarray) -> Oscillation:
        """The wind's deviation from its mean at these distances from the left edge, about -1..1."""
        return Oscillation(self._gusts_at(x_extents), self.num_frames)

    def swings(self, x_extents: np.ndarray | float, own_periods: np.ndarray) -> Oscillation:
        """How damped oscillators with these periods in frames answer gusts and eddies; each has a root mean square of 1.

        At r times its own frequency, one answers a force with 1 / (1 - r^2 + 2 i damping r).
        """
        gusts = self._gusts_at(np.asarray(x_extents))
        answers: dict[float, np.ndarray] = {}
        for period, eddy in _EDDIES.items():
            force = gusts.get(period, 0) + eddy * traveling(self.random.random(own_periods.shape))
            ratio = own_periods / period
            answers[period] = force / (1 - ratio**2 + 2j * _DAMPING * ratio)
        size = np.sqrt(sum(abs(answer) ** 2 for answer in answers.values()) / 2)
        return Oscillation({period: answer / size for period, answer in answers.items()}, self.num_frames)

    def _gusts_at(self, x_extents: np.ndarray) -> dict[float, np.ndarray]:
        delay_frames = self.direction * x_extents / _GUST_EXTENTS_PER_FRAME
        return {period: gust * traveling(delay_frames / period) for period, gust in self._gusts.items()}


def agitation(gust: np.ndarray) -> np.ndarray:
    """How strongly things shake in a gust; 1 in the mean."""
    return 1 + (1 - _LULL) * np.tanh(gust)
