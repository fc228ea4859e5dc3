"""Temporal consistency, video consistency and mIoU of label maps.

Source: Miao et al., "VSPW: A Large-scale Dataset for Video Scene Parsing in the Wild", CVPR 2021.
"""

from collections.abc import Sequence

import numpy as np

from vidgen.evaluation.map_scores.classes import MIN_ACCURACY
from vidgen.evaluation.map_scores.clips import MapClip, Moment, Pair
from vidgen.evaluation.map_scores.meter import MapMeter
from vidgen.evaluation.map_scores.tallies import Mean, MeanIou, masked_mean
from vidgen.media.labels import IGNORED

WINDOWS = {"mvc8": 8, "mvc16": 16}


def warp_as_vspw(classes: np.ndarray, flow: np.ndarray) -> np.ndarray:
    """Pull a map [H,W] back along flow [H,W,2] by the nearest pixel; outside the frame is class 0.

    The authors' grid is normalized for aligned corners but sampled without them, which stretches it by half a pixel at each side.
    """
    height, width = classes.shape
    columns = np.rint((np.arange(width) + flow[..., 0]) * width / max(width - 1, 1) - 0.5).astype(np.int64)
    rows = np.rint((np.arange(height)[:, None] + flow[..., 1]) * height / max(height - 1, 1) - 0.5).astype(np.int64)
    return np.pad(classes, 1)[rows.clip(-1, height) + 1, columns.clip(-1, width) + 1]


class LabelMeter(MapMeter):
    """Measures `tc`, `mvc8`, `mvc16` and `miou`."""

    def __init__(self, clip: MapClip, chosen: Sequence[str]) -> None:
        super().__init__(clip, chosen)
        self._tc, self._miou, self._windows = MeanIou(), MeanIou(), {name: Mean() for name in WINDOWS}
        self.tallies = {"tc": self._tc, "miou": self._miou, **self._windows}
        # For how many frames each pixel has had its class, in the truth and in the maps.
        self._true_ages = self._ages = np.ones((), np.int32)
        self._num_frames = 0

    def add_moment(self, moment: Moment) -> dict[str, float]:
        self._num_frames += 1
        is_labeled = moment.truth is not None and (moment.truth != IGNORED).any()
        return {} if moment.truth is None or not is_labeled else {"miou": self._miou.add(moment.truth, moment.like_truth)}

    def add_pair(self, pair: Pair) -> dict[str, float]:
        first, second, row = pair.first, pair.second, {}
        if pair.flow is not None:
            warped = warp_as_vspw(second.values, pair.flow)
            row["tc"] = self._tc.add(np.where(pair.is_known & (warped != IGNORED), first.values, IGNORED), warped)
        if first.truth is not None:
            # A window counts once a frame follows it, since the authors' program leaves out the last one.
            for name, length in WINDOWS.items():
                if self._num_frames >= length:
                    row[name] = self._windows[name].add(masked_mean(self._ages >= length, self._true_ages >= length))
            self._true_ages = self._true_ages * (first.truth == second.truth) + 1
            self._ages = self._ages * (first.like_truth == second.like_truth) + 1
        return row

    def remarks(self) -> list[str]:
        num_right, num_pixels = self._miou.shared.total(), self._miou.in_reference.total()
        remarks = [] if self.clip.sides is None else self.clip.sides.remarks()
        if num_right >= MIN_ACCURACY * num_pixels:
            return remarks
        return [
            *remarks,
            f"only {num_right / num_pixels:.0%} of the pixels have their true id; the truth may number its classes differently",
        ]
