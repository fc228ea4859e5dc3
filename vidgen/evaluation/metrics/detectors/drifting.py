"""Drift: detail that is lost, or color that is gained, steadily over a shot."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np

from vidgen.evaluation.metrics.cells import WINDOW, length
from vidgen.evaluation.metrics.changes import NOISE, Changes
from vidgen.evaluation.metrics.detectors.cues import MAX_SPEED, is_lit

BLUR_DRIFT = 0.15
"""Share of the detail that is lost over a shot."""
COLOR_DRIFT_LEVELS = 4.0
"""Of color that is gained."""
STEADY_TREND = 0.85
"""The correlation with time that makes a change a drift."""
FADED = 0.6
"""Share of the contrast that is left at the end of a shot that fades; blur leaves more."""
END_SHARE = 1 / 8
MIN_END_FRAMES = 3
"""Of a shot, which stand for its beginning and for its end."""
BLURRING_FACTOR = 2.0
BLURRING_SPEED = 1.0
"""Motion blurs a shot whose last speed is above factor * (first speed + this speed)."""


class Appearance(NamedTuple):
    """What `drift` needs of a frame: means over its cells. A step is the change from the frame before, along the flow."""

    contrast: float
    speed: float
    log_detail: float
    cr: float
    cb: float
    saturation: float
    log_detail_step: float
    cr_step: float
    cb_step: float
    saturation_step: float


def appearance(frame: Changes) -> Appearance:
    """That of a frame, without its black bars."""
    cells = is_lit(frame) if is_lit(frame).any() else np.ones_like(frame.fine, bool)

    def looks(fine: np.ndarray, color: np.ndarray) -> np.ndarray:
        chroma = color[cells, 1:]
        return np.column_stack([np.log(fine[cells] + NOISE), chroma, length(chroma)])

    now = looks(frame.fine, frame.color)
    before = looks(frame.fine_before, frame.color - frame.shift)
    steps = np.average(now - before, axis=0, weights=1 / (1 + frame.residual[cells]))
    return Appearance(frame.coarse[cells].mean() + NOISE, length(frame.flow[cells]).mean(), *now.mean(axis=0), *steps)


def drift(appearances: Sequence[float]) -> Iterator[tuple[str, float]]:
    """Kind and amount of what changes steadily over a shot, from the numbers of one `Appearance` after another.

    New scenery changes the means of a frame, and errors add up along the flow; only a drift shows in both.
    """
    shot = np.array(appearances, np.float32).view([(name, np.float32) for name in Appearance._fields])
    first_contrast, last_contrast = _ends(shot["contrast"])
    contrast = last_contrast / first_contrast
    if len(shot) < WINDOW or not FADED < contrast < 1 / FADED:
        return
    yield from _blur_drift(shot, contrast)
    yield from _color_drift(shot)


def _blur_drift(shot: np.ndarray, contrast: np.ndarray) -> Iterator[tuple[str, float]]:
    """Of records with the fields of `Appearance`. A shot that keeps only a share of its `contrast` may lose as much detail."""
    tracked_detail = shot["log_detail_step"].cumsum()
    lost = 1 - np.exp(agreed_change(shot["log_detail"], tracked_detail)) / min(contrast, 1)
    first_speed, last_speed = _ends(shot["speed"])
    is_motion_blur = last_speed > BLURRING_FACTOR * (first_speed + BLURRING_SPEED)
    if lost > BLUR_DRIFT and not is_motion_blur and trend(-tracked_detail) > STEADY_TREND:
        yield "blur_drift", float(lost)


def _color_drift(shot: np.ndarray) -> Iterator[tuple[str, float]]:
    colors = np.column_stack([shot["cr"], shot["cb"], shot["saturation"]])
    tracked_colors = np.column_stack([shot["cr_step"], shot["cb_step"], shot["saturation_step"]]).cumsum(axis=0)
    gained = agreed_change(colors, tracked_colors)
    cr, cb, saturation = gained
    levels = max(np.hypot(cr, cb), abs(saturation))
    is_most_of_change = length(gained) > length(_change(colors)) / 2
    is_followed = shot["speed"].mean() < MAX_SPEED
    if levels > COLOR_DRIFT_LEVELS and is_most_of_change and is_followed and trend(tracked_colors @ gained) > STEADY_TREND:
        yield "color_drift", levels


def agreed_change(first: np.ndarray, second: np.ndarray) -> np.ndarray:
    """The smaller of the changes over a shot that two series [T,...] show; 0 if they differ in sign."""
    return np.median([_change(first), _change(second), np.zeros(first.shape[1:])], axis=0)


def trend(values: np.ndarray) -> float:
    """Spearman's correlation with time."""
    return float(np.corrcoef(values.argsort(kind="stable"), np.arange(len(values)))[0, 1])


def _ends(series: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """The medians of the beginning and of the end of a shot."""
    count = max(int(END_SHARE * len(series)), MIN_END_FRAMES)
    return np.median(series[:count], axis=0), np.median(series[-count:], axis=0)


def _change(series: np.ndarray) -> np.ndarray:
    first, last = _ends(series)
    return last - first
