"""Random motion that loops: a sum of sinusoids, each with a whole number of periods in the loop.

    value(x, t) = Re sum_k A_k(x) exp(2 pi i n_k t),    t in 0..1

The complex amplitudes A_k are maps over the photo: a "spectral volume" in Li et al., "Generative Image Dynamics", CVPR 2024. They
learn it; here it comes from filtered noise, as in Chuang et al., "Animating Pictures with Stochastic Motion Textures", 2005.
"""

import math
from collections.abc import Mapping

import cv2
import numpy as np

_DISSOLVE_SHARE = 1 / 6


class Oscillation:
    """A looping value, from the amplitudes A_k of any one shape by their periods in frames. Periods are rounded to fit the loop."""

    def __init__(self, amplitudes: Mapping[float, np.ndarray | complex], num_frames: int) -> None:
        self._num_periods = np.array([max(1, round(num_frames / period)) for period in amplitudes])
        stacked = np.stack([np.asarray(amplitude) for amplitude in amplitudes.values()])
        self._parts = np.concatenate([stacked.real, -stacked.imag]).astype(np.float32)

    def at(self, time: float) -> np.ndarray:
        """The value at a share of the loop, float32."""
        angles = math.tau * self._num_periods * time
        return np.tensordot(np.concatenate([np.cos(angles), np.sin(angles)]).astype(np.float32), self._parts, 1)


def dissolve_at(time: float) -> float:
    """Return how much of its start a one-way motion shows at a share of the loop. It dissolves into that at the end."""
    return max(0.0, 1 - (1 - time) / _DISSOLVE_SHARE)


def random_amplitudes(size: tuple[int, ...], cells: float, random: np.random.Generator) -> np.ndarray:
    """Complex noise [h,w] of magnitude about 1, in which places closer than `cells` swing together."""
    coarse = random.standard_normal((round(size[0] / cells) + 2, round(size[1] / cells) + 2, 2), np.float32)
    real, imaginary = cv2.split(cv2.resize(coarse, size[1::-1], interpolation=cv2.INTER_CUBIC))
    return (real + 1j * imaginary) / math.sqrt(2)


def random_phase(random: np.random.Generator) -> complex:
    """A complex number of magnitude 1."""
    return complex(np.exp(1j * random.uniform(0, math.tau)))


def traveling(wavelengths: np.ndarray) -> np.ndarray:
    """The amplitudes of a wave that runs toward greater places, which are given in its wavelengths."""
    return np.exp(-1j * math.tau * wavelengths)
