"""Warping error, dtSSD and mean absolute difference of mattes.

Source: Erofeev et al., "Perceptually Motivated Benchmark for Video Matting", BMVC 2015, with the scaling of Lin et al., "Robust
High-Resolution Video Matting with Temporal Guidance", WACV 2022.
"""

from collections.abc import Sequence

import numpy as np

from vidgen.evaluation.map_scores.clips import MapClip, Moment, Pair
from vidgen.evaluation.map_scores.meter import MapMeter
from vidgen.evaluation.map_scores.tallies import ClipMean, masked_mean
from vidgen.media.imaging.motion import stays_inside


class MatteMeter(MapMeter):
    """Measures `warp_error`, `dtssd` and `mad`."""

    def __init__(self, clip: MapClip, chosen: Sequence[str]) -> None:
        super().__init__(clip, chosen)
        self._warp_error, self._dtssd, self._mad = ClipMean(), ClipMean(), ClipMean()
        self.tallies = {"warp_error": self._warp_error, "dtssd": self._dtssd, "mad": self._mad}
        self._dtssd.add(0)  # the authors count the first frame

    def add_moment(self, moment: Moment) -> dict[str, float]:
        if moment.truth is None:
            return {}
        return {"mad": self._mad.add(1000 * float(np.abs(moment.like_truth - moment.truth).mean(dtype=np.float64)))}

    def add_pair(self, pair: Pair) -> dict[str, float]:
        first, second, row = pair.first, pair.second, {}
        if pair.flow is not None:
            squares = np.square(first.values - pair.pulled_back(second.values))
            row["warp_error"] = self._warp_error.add(masked_mean(squares, pair.is_visible & stays_inside(pair.flow, 0)))
        if first.truth is not None and second.truth is not None:
            change_of_error = (second.like_truth - second.truth) - (first.like_truth - first.truth)
            row["dtssd"] = self._dtssd.add(100 * float(np.sqrt(np.square(change_of_error).mean(dtype=np.float64))))
        return row
