"""Which numbers of a clip's depth maps are no distances: its sky, and its holes."""

import math
from collections.abc import Iterable
from dataclasses import dataclass

import numpy as np

_NUM_SAMPLES = 1 << 20
"""Of a whole clip, about."""
_MIN_SHARE = 0.001
"""Of a frame. So many pixels have one number only if it is a mark."""
_BEYOND_ANY_UNIT = 1e8
_FAR_FACTOR, _MARK_FACTOR = 1e4, 10
"""Of the median. Any number from the first on is sky, as where a renderer blends it; from the second on, only a mark."""
_FAR_END_PERCENT = 10


@dataclass(frozen=True)
class Sky:
    """How a clip marks its sky. NaN is a hole, and so is 0 unless it is that mark.

    Attributes:
        far: numbers from here on are sky, such as Blender's 1e10.
        mark: its usual number, which is 0 in disparity; None if the clip shows none.
    """

    far: float = math.inf
    mark: float | None = None

    def covers(self, values: np.ndarray) -> np.ndarray:
        """Tell where a map shows sky."""
        return values == 0 if self.mark == 0 else values >= self.far

    def is_distance(self, values: np.ndarray) -> np.ndarray:
        """Tell where a map has neither sky nor a hole."""
        return np.isfinite(values) & (values != 0) & (values < self.far)


NO_SKY = Sky()


def find_sky(maps: Iterable[np.ndarray], count: int, ceiling: float) -> Sky:
    """Find the sky in `count` maps.

    Args:
        ceiling: the highest number of their files. In 8 bits, that is simply the nearest thing.
    """
    samples = np.stack([_thinned(values, _NUM_SAMPLES / count) for values in maps])
    positive = samples[samples > 0]
    if ceiling > 255 and positive.size:
        top = float(positive.max())
        is_mark = np.count_nonzero((samples == top).mean(axis=(1, 2)) > _MIN_SHARE) >= min(2, count)
        scene = positive[positive < min(top, _BEYOND_ANY_UNIT)]
        median = float(np.median(scene)) if scene.size else math.inf
        far = min(_BEYOND_ANY_UNIT, _FAR_FACTOR * median)
        if is_mark and (top >= min(ceiling, _MARK_FACTOR * median)):
            far = min(far, top)
        if top >= far and (is_mark or top < math.inf):
            return Sky(far, top)
    return Sky(mark=0) if _is_zero_far(samples) else NO_SKY


def _thinned(values: np.ndarray, num_pixels: float) -> np.ndarray:
    step = max(1, min(int(math.sqrt(values.size / num_pixels)), min(values.shape) // 16))
    return values[::step, ::step].copy()


def _is_zero_far(samples: np.ndarray) -> bool:
    """Tell whether zeros lie high in the picture, and turn into the lowest numbers. Holes of a sensor turn into any."""
    is_zero, is_positive = samples == 0, samples > 0
    instead = np.concatenate([samples[1:][is_zero[:-1] & is_positive[1:]], samples[:-1][is_zero[1:] & is_positive[:-1]]])
    lasting = samples[1:][is_positive[1:] & is_positive[:-1]]
    if not (instead.size and lasting.size) or is_zero[:, : samples.shape[1] // 2].sum() <= is_zero.sum() * 2 / 3:
        return False
    return bool(np.median(instead) < np.percentile(lasting, _FAR_END_PERCENT))
