"""Rules that tell the faults of a video from what real footage does, given the `Changes` [T,h,w] of one shot.

Levels are gray levels of 255, pixels are those of `vidgen.metrics.changes`, speeds are pixels per frame, and areas are shares of
the frame. Each rule has its numbers above it. tools/sensitivity.py measures the rules.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import cv2
import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from vidgen.imaging.cuts import CutRule
from vidgen.imaging.masks import without_small
from vidgen.metrics.changes import CELL, LAG, NOISE, Changes

WINDOW = 11
"""Frames over which a lasting fault is judged: about half a second."""
MIN_AREA = 0.08
"""That a lasting fault must cover; logos, reflections and limbs are smaller."""
WIDE_AREA = 0.35
"""From which water, glints and passing shadows are unlikely causes."""
MIN_SPEED, MAX_SPEED = 0.5, 12.0
"""Ratios of slower motion are mostly errors of the flow, and it often loses faster motion."""
TRACKED = 0.9
"""Correlation along the flow of a cell that shows the same thing in both frames."""
TEXTURE_LEVELS = 2 * NOISE
"""Fine contrast from which motion can be seen."""
BLACK_LEVELS = 4.0
"""A darker cell belongs to a bar."""
_TINY = 1e-6


class Evidence(NamedTuple):
    """What a rule saw.

    Attributes:
        amount: [T], in the unit of the kind; NaN in frames without the fault.
        heat: [T,h,w], positive where the fault is.
        label: the class that has it.
    """

    kind: str
    amount: np.ndarray
    heat: np.ndarray
    label: str | None = None


def has_texture(changes: Changes) -> np.ndarray:
    """The cells in which motion can be seen."""
    return changes.fine > TEXTURE_LEVELS


def is_tracked(changes: Changes) -> np.ndarray:
    """The cells whose flow is no guess."""
    return (changes.fine > NOISE) & (changes.match > TRACKED)


def trusted_flow(frame: Changes) -> np.ndarray:
    """Its flow, with NaN where that is a guess."""
    return np.where(is_tracked(frame)[..., None], frame.flow, np.nan)


# -- single frames: repeats and cuts ----------------------------------------------------------------------------------------------

EQUAL_LEVELS = 2 * NOISE
"""By which rounding alone changes a frame."""
REPEAT_LEVELS = 5.0
"""By which compression changes a repeated frame."""
ABRUPT_SHARE = 0.15
"""Of the change before it, which a repeated frame has at most; real things slow down first."""
MIN_MOVED_CELLS = 2
OUTLINE_LEVELS = 2.5
"""Fine contrast of a cell with a drawn line."""
DRAWN_SHARE, DRAWING_SHARE = 0.3, 0.6
"""Of flat pixels in what moves, where compressed footage has about 0.1; and in the whole of a drawing."""
CUT = CutRule(suddenness=1.7)
"""For the mean change along the flow, against that of the last frame."""
CUT_LEVELS = 10.0
"""By which a cut changes a cell."""
UNRELATED = 0.75
"""The most correlation that flow makes of two scenes."""


def is_still(frame: Changes) -> bool:
    """Whether a frame equals the one before it."""
    return bool(frame.difference.max() < EQUAL_LEVELS)


def is_repeated(frame: Changes, last: Changes) -> bool:
    """Whether motion stops at once; `last` is the last frame that was not repeated."""
    last_change = last.difference.max()
    if frame.difference.max() >= min(REPEAT_LEVELS, ABRUPT_SHARE * last_change):
        return False
    changed = last.difference > max(REPEAT_LEVELS, last_change / 2)
    moved = changed & (_unexplained(last) < last.difference / 2)
    is_drawing = last.flat.mean() > DRAWING_SHARE and is_drawn(last)  # which also changes without moving
    return bool(moved.sum() >= MIN_MOVED_CELLS or is_drawing)


def is_drawn(frame: Changes) -> bool:
    """Whether what changes has sharp outlines and flat colors."""
    weights = frame.difference**2 * (frame.fine > OUTLINE_LEVELS)
    return bool(weights.any() and np.average(frame.flat, weights=weights) > DRAWN_SHARE)


def is_cut(frame: Changes, last: Changes | None) -> bool:
    """Whether much of the image changes in a way that no motion explains; and at once, unlike in a fade or a whip pan."""
    if last is not None and not CUT.holds(_unexplained(frame).mean(), usual=_unexplained(last).mean()):
        return False
    changed = frame.difference > CUT_LEVELS
    return bool(changed.mean() > _wide_area(_is_lit(frame).mean()) and np.median(frame.match[changed]) < UNRELATED)


# -- flicker ----------------------------------------------------------------------------------------------------------------------

BRIGHTNESS_FLICKER, COLOR_FLICKER = 1.3, 1.0
"""Levels per frame that are taken back; automatic exposure and compression stay below."""
LOCAL_FLICKER = 3.0
"""Times those limits, from which flicker counts although it is not widespread."""
MAX_UNEVENNESS = 3.0
"""Residual over shift. Occlusions and bad flow change a cell less evenly than light does."""
GRADUAL = 0.2
"""Autocorrelation of changes that keep their direction for five frames or more, as in a dip to black."""


def flicker(changes: Changes) -> Iterator[Evidence]:
    """Brightness or color that goes back and forth along the motion; fades and switched lights go one way."""
    is_even = _length(changes.shift) > changes.residual / MAX_UNEVENNESS
    is_followed = (changes.match > TRACKED) | (_frame_means(_length(changes.flow)) < MAX_SPEED)
    shifts = _windows(changes.shift)
    even_shifts = _windows(changes.shift * (is_even & is_followed)[..., None])
    swings = np.minimum(swing(shifts), swing(even_shifts)) * turns_quickly(shifts)
    brightness = swings[..., 0]
    color = _length(swings[..., 1:])
    color *= color > brightness / 2  # exposure scales colors too
    for kind, levels, limit in (("brightness_flicker", brightness, BRIGHTNESS_FLICKER), ("color_flicker", color, COLOR_FLICKER)):
        where = _widespread(levels > limit, changes) | _regions(levels > LOCAL_FLICKER * limit, MIN_AREA)
        yield _evidence(kind, levels, where)


def swing(steps: np.ndarray) -> np.ndarray:
    """How much of some steps [...,N] is taken back: mean |step| - |mean step|."""
    return np.abs(steps).mean(axis=-1) - np.abs(steps.mean(axis=-1))


def turns_quickly(steps: np.ndarray) -> np.ndarray:
    """Whether steps [...,N] have little autocorrelation, one or two frames apart."""

    def products(lag: int) -> np.ndarray:
        return (steps * np.roll(steps, lag, axis=-1))[..., lag:].sum(axis=-1)

    return np.minimum(products(1), products(2)) < GRADUAL * products(0)


# -- texture ----------------------------------------------------------------------------------------------------------------------

STICKING = 0.1
"""Correlation by which fine texture outlasts coarse structure. In real motion, it is the first to go."""
FIXED = 0.98
"""Correlation of coarse structure that has moved less than a pixel."""
STILL_CAMERA_AREA = 0.35
"""If this much is fixed, things only pass before a still camera."""
BOILING_LEVELS, BOILING_SHARE = 1.2, 0.2
"""Of texture that lasts one frame, above sensor noise; and its share of the fine variance, above aliasing."""
MAX_BOILING_SPEED = 1.0
"""Of a part of the frame that boils. Water is faster, and so is a road that the flow cannot follow."""


def texture(changes: Changes) -> Iterator[Evidence]:
    """Texture that stays on the screen while the scene moves behind it, or else is new in every frame."""
    stays = _averaged(changes.fine_stays)
    scene_stays = _averaged(changes.coarse_stays)
    sticks = (stays > scene_stays.clip(0) + STICKING) & has_texture(changes) & (len(stays) > LAG)
    sticks &= _frame_means(scene_stays > FIXED) < STILL_CAMERA_AREA
    sticks &= _frame_means(sticks) >= MIN_AREA
    yield _evidence("sticking", changes.fine * np.sqrt(stays.clip(0)), sticks)

    variance = np.median(_windows(changes.transient), axis=-1)
    fine_variance = np.median(_windows(changes.fine), axis=-1) ** 2
    boils = variance > BOILING_LEVELS**2 + BOILING_SHARE * fine_variance
    boils &= _averaged(_frame_means(sticks)) == 0
    is_slow = _length(_averaged(changes.flow)) < MAX_BOILING_SPEED
    yield _evidence("boiling", np.sqrt(variance.clip(0)), _widespread(boils, changes) | _regions(boils & is_slow, MIN_AREA))


# -- jumps ------------------------------------------------------------------------------------------------------------------------

SKIP = 1.7
"""Times the motion of both neighboring frames; one dropped frame makes it 2."""
MIN_SKIP_AREA = 0.04
POP_LEVELS, POP_RATIO = 12.0, 3.0
"""Of change that motion does not explain; and times what happens nearby just before and after."""
UNEVEN_POP_LEVELS = 4.0
"""The residual of a pop. An even change is light."""
MIN_POP_CELLS = 2.5


def jumps(changes: Changes, is_consecutive: np.ndarray) -> Iterator[Evidence]:
    """Single steps in which all that moves goes too far, or else something changes that no motion explains.

    Args:
        is_consecutive: bool [T], false next to repeated frames, where a jump is to be expected.
    """
    onward, skips = _skips(changes)
    yield _evidence("dropped_frames", onward, skips & is_consecutive[:, None, None])
    unexplained, pops = _pops(changes)
    yield _evidence("popping", unexplained, pops & (is_consecutive & ~skips.any(axis=(1, 2)))[:, None, None])


def _usual_speed(changes: Changes) -> np.ndarray:
    """The higher speed of the two neighboring frames."""
    return np.maximum(*_neighbors(_length(changes.flow), 1))


def _skips(changes: Changes) -> tuple[np.ndarray, np.ndarray]:
    """Each cell's step along its usual direction, in usual steps; and where that is too far, in frames where it mostly is."""
    before, after = _neighbors(changes.flow, 1)
    usual = _usual_speed(changes)
    moves = (usual > MIN_SPEED) & (_length(before - after) < usual) & has_texture(changes)
    onward = _dot(changes.flow, before + after) / (_length(before + after) * usual).clip(_TINY)
    goes_on = _dot(*_neighbors(changes.flow, 2)) > 0  # unlike after a knock, or in a shake
    skips = moves & goes_on & (onward > SKIP)
    return onward, skips & (_frame_means(skips) > np.maximum(_frame_means(moves) / 2, MIN_SKIP_AREA))


def _pops(changes: Changes) -> tuple[np.ndarray, np.ndarray]:
    """The levels of change that neither motion nor the light of the whole frame explains; and where they stand out in time."""
    local_shift = changes.shift - np.median(changes.shift, axis=(1, 2), keepdims=True)
    unexplained = np.minimum(np.hypot(changes.residual, _length(local_shift)), changes.difference)
    nearby = np.maximum(unexplained, np.stack([cv2.blur(frame, (3, 3)) for frame in unexplained]))
    usual = np.max([*_neighbors(nearby, 1), *_neighbors(nearby, 2)], axis=0)
    pops = (unexplained > POP_LEVELS) & (unexplained > POP_RATIO * usual) & (changes.residual > UNEVEN_POP_LEVELS)
    frame_speed = np.median(_length(changes.flow), axis=(1, 2), keepdims=True)
    pops &= np.maximum(_usual_speed(changes), frame_speed) < MAX_SPEED
    pops[:, [0, -1]] = pops[:, :, [0, -1]] = False  # things enter and leave here
    return unexplained, _regions(pops, MIN_POP_CELLS / pops[0].size)


# -- motion against what is expected ----------------------------------------------------------------------------------------------

MIN_FOLLOWED, MAX_MISSING_SPEED = 0.5, 0.7
"""Shares of the expected motion, along its direction and in any. Below both, motion is missing."""
MAX_MOTION_ERROR = 0.7
"""Share of the expected motion; estimates of right motion differ by up to a third."""
MIN_CLASS_AREA = 0.04
MIN_KNOWN_SHARE = 0.5
"""Of a window's frames, in which the motion of a cell must be known."""


class _MotionSums(NamedTuple):
    """Means over a window, of a cell or of the frame, in which unknown cells count as 0. v is the flow, and e the expected one.

    Attributes:
        known: 1.
        speed, expected_speed, error: |v|, |e| and |v - e|.
        product, expected_square: v.e and e.e; their ratio is the least-squares factor from e to v.
    """

    known: np.ndarray
    speed: np.ndarray
    expected_speed: np.ndarray
    error: np.ndarray
    product: np.ndarray
    expected_square: np.ndarray


def motion(changes: Changes, expected: np.ndarray, classes: np.ndarray, names: Sequence[str]) -> Iterator[Evidence]:
    """Motion that is not as expected: by class if there are `names`, and by region otherwise.

    Args:
        expected: flow [T,h,w,2]; NaN where it is unknown.
        classes: [T,h,w], indices of `names`.
    """
    known = np.isfinite(expected[..., 0]) & (changes.fine > NOISE)
    own = np.where(known[..., None], changes.flow, 0)
    wanted = np.where(known[..., None], expected, 0)
    error = _length(own - wanted)
    terms = np.stack(_MotionSums(known, _length(own), _length(wanted), error, _dot(own, wanted), _length(wanted) ** 2), axis=-1)
    parts = {names[index]: known & (classes == index) for index in np.unique(classes) if index >= 0}
    for label, cells in parts.items() or [(None, known)]:
        pooled = terms if label is None else _frame_means(terms * cells[..., None])
        sums = _MotionSums(*np.moveaxis(_averaged(pooled), -1, 0))
        is_judged = cells & (sums.known > (MIN_KNOWN_SHARE if label is None else MIN_CLASS_AREA))
        for kind, values, holds in _motion_faults(sums):
            where = is_judged & holds if label else _regions(is_judged & holds, MIN_AREA)
            yield _evidence(kind, values, where)._replace(heat=error * where, label=label)


def _motion_faults(sums: _MotionSums) -> Iterator[tuple[str, np.ndarray, np.ndarray]]:
    """Each kind, with its amount and where it holds."""
    slowest = MIN_SPEED * sums.known
    differs = sums.error > slowest
    followed = sums.product / sums.expected_square.clip(_TINY)
    is_missing = (followed < MIN_FOLLOWED) & (sums.speed < MAX_MISSING_SPEED * sums.expected_speed)
    yield "missing_motion", followed, differs & is_missing
    relative_error = sums.error / np.maximum(sums.expected_speed, slowest).clip(_TINY)
    yield "wrong_motion", relative_error, differs & ~is_missing & (relative_error > MAX_MOTION_ERROR)


# -- ground -----------------------------------------------------------------------------------------------------------------------

EXPANDING = 0.7
"""Share of the variance of the flow that a zoom explains while the camera travels ahead."""
MIN_ZOOM_AREA = 0.08
"""Of tracked scenery, from which a zoom is fitted."""
LAGGING, CREEP = 0.5, 0.05
"""Shares of that zoom: below which ground lags, and which the flow lends even to a thing that travels along."""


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
    """Ground that only creeps while the camera travels ahead or back.

    The upper half of the frame then expands like a zoom. The ground is nearer, so it must move at least as fast as that zoom says.
    A hood, a caption or a followed subject comes no closer at all, and mostly leaves a row of ground in view that does.
    """
    flows = _averaged(changes.flow)
    tracked = _averaged(is_tracked(changes)) > 0.5
    is_low = np.indices(tracked.shape[1:])[0] >= tracked.shape[1] // 2
    followed = np.full(len(flows), np.nan)
    lag = np.zeros(tracked.shape)
    num_traveling = 0
    for index, (flow, known) in enumerate(zip(flows, tracked, strict=True)):
        if (zoom := _travel(flow, known & ~is_low)) is None:
            continue
        # Vertical speeds, positive in the direction in which the ground should move.
        own = np.sign(zoom.rate) * flow[..., 1]
        least = np.sign(zoom.rate) * zoom.flow[..., 1]
        below = is_low & (least > abs(zoom.rate))  # by a cell, from the focus of expansion
        near = below & (least > MIN_SPEED)
        if near.mean() < MIN_AREA:
            continue
        num_traveling += 1
        lags = near & known & (np.abs(own) < LAGGING * least)
        has_moving_row = (below & (own > least)).mean(axis=1).max() >= 0.5
        if lags.sum() > near.sum() / 2 and not has_moving_row:
            followed[index] = np.median(own[lags] / least[lags])
            lag[index] = (least - own) * lags
    lasts = np.isfinite(followed).sum() > max(WINDOW, num_traveling / 2) and np.nanmedian(followed) > CREEP
    return Evidence("still_ground", np.where(lasts, followed, np.nan), lag)


def _travel(flow: np.ndarray, scenery: np.ndarray) -> Zoom | None:
    """The zoom of the scenery, if there is enough of it and a zoom explains its flow."""
    if scenery.mean() < MIN_ZOOM_AREA:
        return None
    zoom = Zoom.fitted(flow, scenery)
    return zoom if zoom.flow[scenery].var(axis=0).sum() >= EXPANDING * flow[scenery].var(axis=0).sum() else None


# -- warping ----------------------------------------------------------------------------------------------------------------------

WARPED_AREA = 0.25
"""A real subject that bends slowly reaches half of it."""
SWAY_SPEED, SWAY_SHARE = 0.03, 1 / 3
"""Averaged over a window: above the noise of the flow, and above what that adds to faster motion."""
INTACT = 0.5
"""Share of its contrast by which texture changes when it is only bent. Leaves, water and limbs change more."""


def warping(changes: Changes) -> Evidence:
    """Intact texture that sways all over the frame, each part in its own way. Rivers and clouds keep their direction instead."""
    is_intact = (has_texture(changes) & (changes.match > TRACKED)).all(axis=0)  # nothing passes before it
    is_intact &= changes.residual.mean(axis=0) < INTACT * changes.fine.mean(axis=0)
    rows, columns = np.nonzero(is_intact)
    flows = _averaged(changes.flow)[:, rows, columns]
    local = without_quadratic(flows, columns, rows)
    sway = np.zeros_like(changes.fine)
    sway[:, rows, columns] = np.minimum(_length(local - local.mean(axis=0)), _length(flows))
    warps = sway > np.maximum(SWAY_SPEED, SWAY_SHARE * _averaged(_length(changes.flow)))
    warps &= _frame_means(warps) > WARPED_AREA * _is_lit(changes).mean()
    lasts = warps.any(axis=(1, 2)).sum() > max(WINDOW, len(warps) / 2)
    height_pixels = CELL * sway.shape[1]
    return _evidence("warping", sway * WINDOW / height_pixels, warps & lasts)


def without_quadratic(flows: np.ndarray, x: np.ndarray, y: np.ndarray) -> np.ndarray:
    """Flows [T,N,2] at N places without their least-squares quadratic, which is about what a camera or a large subject makes."""
    basis, _ = np.linalg.qr(np.column_stack([np.ones_like(x), x, y, x * x, x * y, y * y]))
    return flows - basis @ (basis.T @ flows)


# -- drift ------------------------------------------------------------------------------------------------------------------------

BLUR_DRIFT, COLOR_DRIFT_LEVELS = 0.15, 4.0
"""Share of the detail that is lost over a shot, and color that is gained."""
STEADY_TREND = 0.85
"""The correlation with time that makes a change a drift."""
FADED = 0.6
"""Share of the contrast that is left at the end of a shot that fades; blur leaves more."""
END_SHARE, MIN_END_FRAMES = 1 / 8, 3
"""Of a shot, which stand for its beginning and for its end."""
BLURRING_FACTOR, BLURRING_SPEED = 2.0, 1.0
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
    cells = _is_lit(frame) if _is_lit(frame).any() else np.ones_like(frame.fine, bool)

    def looks(fine: np.ndarray, color: np.ndarray) -> np.ndarray:
        chroma = color[cells, 1:]
        return np.column_stack([np.log(fine[cells] + NOISE), chroma, _length(chroma)])

    now = looks(frame.fine, frame.color)
    before = looks(frame.fine_before, frame.color - frame.shift)
    steps = np.average(now - before, axis=0, weights=1 / (1 + frame.residual[cells]))
    return Appearance(frame.coarse[cells].mean() + NOISE, _length(frame.flow[cells]).mean(), *now.mean(axis=0), *steps)


def drift(appearances: Sequence[float]) -> Iterator[tuple[str, float]]:
    """Kind and amount of what changes steadily over a shot, from the numbers of one `Appearance` after another.

    New scenery changes the means of a frame, and errors add up along the flow; only a drift shows in both.
    """
    shot = np.array(appearances, np.float32).view([(name, np.float32) for name in Appearance._fields])
    first_contrast, last_contrast = _ends(shot["contrast"])
    contrast = last_contrast / first_contrast
    if len(shot) < WINDOW or not FADED < contrast < 1 / FADED:
        return

    tracked_detail = shot["log_detail_step"].cumsum()
    lost = 1 - np.exp(agreed_change(shot["log_detail"], tracked_detail)) / min(contrast, 1)
    first_speed, last_speed = _ends(shot["speed"])
    is_motion_blur = last_speed > BLURRING_FACTOR * (first_speed + BLURRING_SPEED)
    if lost > BLUR_DRIFT and not is_motion_blur and trend(-tracked_detail) > STEADY_TREND:
        yield "blur_drift", float(lost)

    colors = np.column_stack([shot["cr"], shot["cb"], shot["saturation"]])
    tracked_colors = np.column_stack([shot["cr_step"], shot["cb_step"], shot["saturation_step"]]).cumsum(axis=0)
    gained = cr, cb, saturation = agreed_change(colors, tracked_colors)
    levels = max(np.hypot(cr, cb), abs(saturation))
    is_most_of_change = _length(gained) > _length(_change(colors)) / 2
    if levels > COLOR_DRIFT_LEVELS and is_most_of_change and trend(tracked_colors @ gained) > STEADY_TREND:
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


# -- what the rules share ---------------------------------------------------------------------------------------------------------


def _unexplained(changes: Changes) -> np.ndarray:
    """RMS change along the flow."""
    return np.hypot(changes.residual, _length(changes.shift))


def _is_lit(changes: Changes) -> np.ndarray:
    """The cells outside black bars."""
    return changes.color[..., 0] > BLACK_LEVELS


def _length(vectors: np.ndarray) -> np.ndarray:
    return np.linalg.norm(vectors, axis=-1)


def _dot(first: np.ndarray, second: np.ndarray) -> np.ndarray:
    return (first * second).sum(axis=-1)


def _frame_means(values: np.ndarray) -> np.ndarray:
    """[T,h,w,...] -> [T,1,1,...]."""
    return values.mean(axis=(1, 2), keepdims=True)


def _windows(values: np.ndarray) -> np.ndarray:
    """[T,...] -> [T,...,WINDOW]: the frames around each, or the first or last ones."""
    size = min(WINDOW, len(values))
    starts = (np.arange(len(values)) - size // 2).clip(0, len(values) - size)
    return sliding_window_view(values, size, axis=0)[starts]


def _averaged(values: np.ndarray) -> np.ndarray:
    return _windows(values).mean(axis=-1)


def _neighbors(values: np.ndarray, distance: int) -> tuple[np.ndarray, np.ndarray]:
    """The frames before and after each; the first and last stand for those beyond them."""
    frames = np.arange(len(values))
    return values.take(frames - distance, axis=0, mode="clip"), values.take(frames + distance, axis=0, mode="clip")


def _wide_area(lit_share: float) -> float:
    """`WIDE_AREA` of the image within its black bars."""
    return max(MIN_AREA, WIDE_AREA * lit_share)


def _widespread(cells: np.ndarray, changes: Changes) -> np.ndarray:
    """bool [T,h,w], in the frames where they cover much of the image."""
    return cells & (_frame_means(cells) > _wide_area(_is_lit(changes).any(axis=0).mean()))


def _regions(cells: np.ndarray, min_area: float) -> np.ndarray:
    """bool [T,h,w] without the connected regions that cover less than a share of the frame."""
    return np.stack([without_small(frame, min_area * frame.size) for frame in cells])


def _evidence(kind: str, values: np.ndarray, where: np.ndarray) -> Evidence:
    heat = values * where
    count = where.sum(axis=(1, 2))
    return Evidence(kind, np.where(count, heat.sum(axis=(1, 2)) / count.clip(1), np.nan), heat)
