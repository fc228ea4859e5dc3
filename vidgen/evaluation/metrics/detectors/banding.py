"""Bands of light that roll through the picture, as when a rolling shutter films mains light.

They change each place too gradually to count as flicker. But they multiply whole rows alike, by a wave that travels at a constant
speed. So the change of the rows has one peak in its spectrum over place and time, which shadows and passing things do not.
"""

import numpy as np

from vidgen.evaluation.metrics.cells import windows
from vidgen.evaluation.metrics.changes import Changes
from vidgen.evaluation.metrics.detectors.cues import BLACK_LEVELS, TINY
from vidgen.evaluation.metrics.detectors.evidence import Evidence

MIN_EXPLAINED = 0.5
"""The share of the variance of the rows' changes that one wave must explain."""
MIN_BANDS = 1.5
"""Fewer waves in the picture are a gradient, such as that between a road and the sky."""
MIN_CYCLES_PER_FRAME = 0.02
"""Within one window of frames, a slower wave cannot be told from one that stands."""
MIN_CHANGE = 0.004
"""The amplitude of the relative change in each frame: half a level of middle gray."""
_MIN_ROWS = 8
_SPECTRUM_SIDE = 64
"""Rows and frames are padded to this length, so that any wave lies close to a frequency of the spectrum."""


def rolling_bands(changes: Changes, flickers: np.ndarray) -> Evidence:
    """Find bands across the rows or, as in upright videos, across the columns.

    Args:
        flickers: bool [T]. Fast bands are reported as flicker already.
    """
    gains = changes.shift[..., 0] / (changes.color[..., 0] + BLACK_LEVELS)
    of_rows, of_columns = (_traveling_wave(np.median(gains, axis=axis)) for axis in (2, 1))
    amplitudes = np.maximum(of_rows, of_columns) * ~flickers
    everywhere = np.broadcast_to(amplitudes[:, None, None], gains.shape)
    return Evidence.of("rolling_bands", everywhere, everywhere > MIN_CHANGE)


def _traveling_wave(gains: np.ndarray) -> np.ndarray:
    """Return the amplitude [T] of the wave that explains the gains [T,rows] around each frame, or 0 where none does."""
    num_frames, num_rows = gains.shape
    if num_rows < _MIN_ROWS:
        return np.zeros(num_frames)
    around = windows(gains - gains.mean(axis=1, keepdims=True))
    spectra = np.abs(np.fft.rfft2(around, s=(_SPECTRUM_SIDE, _SPECTRUM_SIDE)))
    amplitudes = 2 * spectra.max(axis=(1, 2)) / around[0].size
    explained = amplitudes**2 / 2 / (np.mean(around**2, axis=(1, 2)) + TINY**2)

    in_place, in_time = np.unravel_index(spectra.reshape(num_frames, -1).argmax(axis=1), spectra.shape[1:])
    frequencies = np.abs(np.fft.fftfreq(_SPECTRUM_SIDE))
    travels = (frequencies[in_place] * num_rows >= MIN_BANDS) & (frequencies[in_time] >= MIN_CYCLES_PER_FRAME)
    return amplitudes * (travels & (explained > MIN_EXPLAINED))
