"""Ground that only creeps while the camera travels ahead or back.

The upper half of the frame then expands like a zoom. The ground is nearer, so it must move at least as fast as that zoom says.
A hood, a caption or a followed subject comes no closer at all, and mostly leaves a row of ground in view that does.
"""

from typing import NamedTuple

import numpy as np

from vidgen.evaluation.metrics.cells import WINDOW, averaged
from vidgen.evaluation.metrics.changes import Changes
from vidgen.evaluation.metrics.detectors.cues import MIN_SPEED, is_tracked
from vidgen.evaluation.metrics.detectors.evidence import MIN_AREA, Evidence

EXPANDING = 0.7
"""Share of the variance of the flow that a zoom explains while the camera travels ahead."""
MIN_ZOOM_AREA = 0.08
"""Of tracked scenery, from which a zoom is fitted."""
LAGGING = 0.5
"""Share of that zoom below which ground lags."""
CREEP = 0.05
"""Share of that zoom that the flow lends even to a thing that travels along."""


class Zoom(NamedTuple):
    """The flow pan + rate * (place - center) that is nearest to another one.

    Attributes:
        rate: pixels per frame, for each cell from the center.
        flow: [h,w,2].
    """

    rate: float
    flow: np.ndarray

    @classmethod
    def fitted(cls, flow: np.ndarray, cells: np.ndarray) -> Zoom:
        """By least squares, to some cells of a flow [h,w,2]."""
        places = np.indices(flow.shape[1::-1]).T
        offsets = places - places[cells].mean(axis=0)
        rate = (offsets * flow)[cells].sum() / (offsets[cells] ** 2).sum()
        return cls(rate, flow[cells].mean(axis=0) + rate * offsets)


def ground(changes: Changes) -> Evidence:
    """Ground that lags in most of the frames in which the camera travels, and yet comes closer."""
    flows = averaged(changes.flow)
    tracked = averaged(is_tracked(changes)) > 0.5
    followed = np.full(len(flows), np.nan)
    lag = np.zeros(tracked.shape)
    num_traveling = 0
    for index, (flow, known) in enumerate(zip(flows, tracked, strict=True)):
        if (speeds := _GroundSpeeds.of(flow, known)) is None:
            continue
        num_traveling += 1
        lags = speeds.lagging(known)
        if lags.any():
            followed[index] = np.median(speeds.own[lags] / speeds.least[lags])
            lag[index] = (speeds.least - speeds.own) * lags
    lasts = np.isfinite(followed).sum() > max(WINDOW, num_traveling / 2) and np.nanmedian(followed) > CREEP
    return Evidence("still_ground", np.where(lasts, followed, np.nan), lag)


class _GroundSpeeds(NamedTuple):
    """Vertical speeds [h,w] in one frame, positive in the direction in which the ground should move.

    Attributes:
        own, least: that of each cell, and that of the scenery's zoom.
        is_ground: the cells of the lower half that lie below the focus of expansion, by a cell or more.
        is_near: those of them that should move fast enough to be judged.
    """

    own: np.ndarray
    least: np.ndarray
    is_ground: np.ndarray
    is_near: np.ndarray

    @classmethod
    def of(cls, flow: np.ndarray, known: np.ndarray) -> _GroundSpeeds | None:
        """None unless the camera travels, with enough near ground in view."""
        is_low = np.indices(known.shape)[0] >= len(known) // 2
        if (zoom := _travel(flow, known & ~is_low)) is None:
            return None
        own = np.sign(zoom.rate) * flow[..., 1]
        least = np.sign(zoom.rate) * zoom.flow[..., 1]
        is_ground = is_low & (least > abs(zoom.rate))
        is_near = is_ground & (least > MIN_SPEED)
        return cls(own, least, is_ground, is_near) if is_near.mean() >= MIN_AREA else None

    def lagging(self, known: np.ndarray) -> np.ndarray:
        """The near cells that lag, if most do and no row keeps up."""
        lags = self.is_near & known & (np.abs(self.own) < LAGGING * self.least)
        has_moving_row = (self.is_ground & (self.own > self.least)).mean(axis=1).max() >= 0.5
        return lags & (lags.sum() > self.is_near.sum() / 2 and not has_moving_row)


def _travel(flow: np.ndarray, scenery: np.ndarray) -> Zoom | None:
    """The zoom of the scenery, if there is enough of it and a zoom explains its flow."""
    if scenery.mean() < MIN_ZOOM_AREA:
        return None
    zoom = Zoom.fitted(flow, scenery)
    return zoom if zoom.flow[scenery].var(axis=0).sum() >= EXPANDING * flow[scenery].var(axis=0).sum() else None
