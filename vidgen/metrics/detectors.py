"""Rules that tell the faults of a video from what real footage does, given the `Changes` [T,h,w] of one shot.

Levels are gray levels of 255, pixels are those of `vidgen.metrics.changes`, speeds are pixels per frame, and areas are shares of
the frame. Each rule has its numbers above it. tools/sensitivity.py measures the rules.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.imaging.cuts import CutRule
from vidgen.metrics import nature
from vidgen.metrics.cells import (
    WINDOW,
    averaged,
    dot,
    frame_means,
    frame_medians,
    largest_nearby,
    length,
    neighbors,
    regions,
    windows,
)
from vidgen.metrics.changes import CELL, LAG, NOISE, REPEAT_LEVELS, Changes, stops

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
        levels: [T,h,w], the fault in every cell, however slight; None if it is not measured everywhere.
        peak: [T], largest in the worst frame; by default, that is the one with the most heat.
    """

    kind: str
    amount: np.ndarray
    heat: np.ndarray
    label: str | None = None
    levels: np.ndarray | None = None
    peak: np.ndarray | None = None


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

BLANK_LEVELS = 4.0
"""By which the cells of a blank frame differ."""
MIN_MOVED_CELLS = 2
OUTLINE_LEVELS = 2.5
"""Fine contrast of a cell with a drawn line."""
DRAWN_SHARE, DRAWING_SHARE = 0.3, 0.6
"""Of flat pixels in what moves, where compressed footage has about 0.1; and in the whole of a drawing."""
SHADED_SHARE = 0.2
"""Of flat pixels in what moves, if the frame is mostly flat and its figures are shaded."""
CUT = CutRule(suddenness=1.7)
"""For the mean change along the flow, against that of the last frame."""
CUT_LEVELS = 10.0
"""By which a cut changes a cell."""
UNRELATED = 0.75
"""The most correlation that flow makes of two scenes."""
SAME_LAYOUT = 0.6
"""Correlation of the brightness of all cells, from which two frames show the same things."""


def is_blank(frame: Changes) -> bool:
    """Whether a frame shows nothing but one color."""
    return bool(not has_texture(frame).any() and np.ptp(frame.color, axis=(0, 1)).max() < BLANK_LEVELS)


def is_repeated(frame: Changes, last: Changes) -> bool:
    """Whether motion stops at once; `last` is the last frame that was not repeated."""
    return stops(frame.difference, last.difference) and is_in_motion(last)


def is_in_motion(frame: Changes) -> bool:
    """Whether the next frame can be expected to differ."""
    changed = frame.difference > max(REPEAT_LEVELS, frame.difference.max() / 2)
    moved = changed & (_unexplained(frame) < frame.difference / 2)
    return bool(moved.sum() >= MIN_MOVED_CELLS or (is_drawing(frame) and is_drawn(frame)))


def is_drawing(frame: Changes) -> bool:
    """Whether it is a cartoon or a screen, which also change without moving."""
    return bool(frame.flat.mean() > DRAWING_SHARE and _flat_share_of_change(frame) > SHADED_SHARE)


def is_drawn(frame: Changes) -> bool:
    """Whether what changes has sharp outlines and flat colors."""
    return _flat_share_of_change(frame) > DRAWN_SHARE


def _flat_share_of_change(frame: Changes) -> float:
    weights = frame.difference**2 * (frame.fine > OUTLINE_LEVELS)
    return float(np.average(frame.flat, weights=weights)) if weights.any() else 0.0


def is_cut(frame: Changes, last: Changes | None) -> bool:
    """Whether much of the image changes in a way that no motion explains; and at once, unlike in a fade or a whip pan."""
    if last is not None and not is_sudden(frame, last):
        return False
    changed = frame.difference > CUT_LEVELS
    return bool(changed.mean() > _wide_area(_is_lit(frame).mean()) and np.median(frame.match[changed]) < UNRELATED)


def is_sudden(frame: Changes, last: Changes) -> bool:
    """Whether a frame changes much more than the last one did."""
    return bool(CUT.holds(_unexplained(frame).mean(), usual=_unexplained(last).mean()))


def keeps_layout(frame: Changes, last: Changes) -> bool:
    """Whether a cut only gives the same things another look."""
    now, before = (each.color[..., 0] - each.color[..., 0].mean() for each in (frame, last))
    return bool((now * before).sum() > SAME_LAYOUT * np.linalg.norm(now) * np.linalg.norm(before))


# -- flicker ----------------------------------------------------------------------------------------------------------------------

BRIGHTNESS_FLICKER, COLOR_FLICKER = 1.3, 1.0
"""Levels per frame that are taken back; automatic exposure and compression stay below."""
LOCAL_FLICKER = 3.0
"""Times those limits, from which flicker counts although it is not widespread."""
FAINT_FLICKER = 0.6
"""Times those limits, from which it counts if it is widespread on solid things, which have no reason to change."""
MAX_UNEVENNESS = 3.0
"""Residual over shift. Occlusions and bad flow change a cell less evenly than light does."""
GRADUAL = 0.2
"""Autocorrelation of changes that keep their direction for five frames or more, as in a dip to black."""


def flicker(changes: Changes) -> Iterator[Evidence]:
    """Brightness or color that goes back and forth along the motion; fades and switched lights go one way."""
    is_even = length(changes.shift) > changes.residual / MAX_UNEVENNESS
    is_followed = frame_means(length(changes.flow))[..., None] < MAX_SPEED  # or else only the light of the whole frame is known
    common = frame_medians(changes.shift)
    shifts = windows(np.where(is_followed, changes.shift, common))
    swings = swing(shifts) * turns_quickly(shifts)
    even_swings = np.minimum(swings, swing(windows(np.where(is_followed, changes.shift * is_even[..., None], common))))
    is_firelit = nature.is_firelit(changes)
    for kind, part, limit in (("brightness_flicker", _brightness, BRIGHTNESS_FLICKER), ("color_flicker", _color, COLOR_FLICKER)):
        levels = part(even_swings)
        counted = levels * ~(is_firelit | nature.is_fluid(changes, levels, limit))
        where = _widespread(counted > limit, changes) | regions(counted > LOCAL_FLICKER * limit, MIN_AREA)
        is_faint = (part(swings) > FAINT_FLICKER * limit) & nature.is_solid(changes) & (counted > 0)
        where = _or_else(where, _widespread(is_faint, changes))
        yield _evidence(kind, levels, where)._replace(levels=levels, peak=(part(changes.shift) * where).sum(axis=(1, 2)))


def _brightness(levels: np.ndarray) -> np.ndarray:
    """Of levels [...,3] of Y, Cr and Cb."""
    return np.abs(levels[..., 0])


def _color(levels: np.ndarray) -> np.ndarray:
    color = length(levels[..., 1:])
    return color * (color > _brightness(levels) / 2)  # exposure scales colors too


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
MIN_PASSING_SPEED = 1 / LAG
"""Of the scene behind it."""
FIXED = 0.98
"""Correlation of coarse structure that has moved less than a pixel."""
STILL_CAMERA_AREA = 0.35
"""If this much is fixed, things only pass before a still camera."""
BOILING_LEVELS, BOILING_SHARE = 1.2, 0.2
"""Of texture that lasts one frame, above sensor noise; and its share of the fine variance, above aliasing."""
FAINT_BOILING_LEVELS, FAINT_BOILING_SHARE = 0.9, 0.03
"""The same, if it is widespread on solid things."""
MAX_BOILING_SPEED = 1.0
"""Of a part of the frame that boils a little. Water is faster, and so is a road that the flow cannot follow."""
PASSING_BOILING_LEVELS = 5.0
"""From which a part also boils while it passes by, unless it is too fast for the flow to be exact."""


def texture(changes: Changes) -> Iterator[Evidence]:
    """Texture that stays on the screen while the scene moves behind it, or else is new in every frame."""
    stays = averaged(changes.fine_stays)
    scene_stays = averaged(changes.coarse_stays)
    sticks = (stays > scene_stays.clip(0) + STICKING) & has_texture(changes) & (len(stays) > LAG)
    match = averaged(changes.match)
    speeds = length(averaged(changes.flow))
    sticks &= (match > nature.SHAPELESS) & (speeds > MIN_PASSING_SPEED)  # unlike rain on the ground, or steam before a wall
    sticks &= frame_means(scene_stays > FIXED) < STILL_CAMERA_AREA
    sticks &= frame_means(sticks) >= MIN_AREA
    yield _evidence("sticking", changes.fine * np.sqrt(stays.clip(0)), sticks)

    variance = np.median(windows(changes.transient), axis=-1)
    fine_variance = np.median(windows(changes.fine), axis=-1) ** 2
    levels = np.sqrt(variance.clip(0))
    excess = variance - BOILING_SHARE * fine_variance
    is_filmed = nature.is_firelit(changes) | nature.is_fluid(changes, levels, BOILING_LEVELS) | nature.sparkles(changes)
    boils = (excess > BOILING_LEVELS**2) & ~is_filmed
    boils &= averaged(frame_means(sticks)) == 0
    is_slow = speeds < MAX_BOILING_SPEED
    is_plain = (excess > PASSING_BOILING_LEVELS**2) & (speeds < MAX_SPEED / 2)
    where = _widespread(boils, changes) | regions(boils & (is_slow | is_plain), MIN_AREA)
    boils_faintly = (variance > FAINT_BOILING_LEVELS**2 + FAINT_BOILING_SHARE * fine_variance) & ~is_filmed
    where = _or_else(where, _widespread(boils_faintly & nature.is_solid(changes), changes))
    yield _evidence("boiling", levels, where)._replace(levels=levels)


# -- jumps ------------------------------------------------------------------------------------------------------------------------

SKIP = 1.7
"""Times the motion of both neighboring frames; one dropped frame makes it 2."""
MIN_SKIP_AREA = 0.04
POP_LEVELS, POP_RATIO = 12.0, 3.0
"""Of change that motion does not explain; and times what happens nearby just before and after."""
UNEVEN_POP_LEVELS = 4.0
"""The residual of a pop. An even change is light."""
MIN_POP_CELLS = 2.5
FLASH_LEVELS, FLASH_RATIO = 18.0, 4.0
"""Of a cell in which something shows for one frame; and times what does so nearby in the frames before and after."""
FLASH_REACH_CELLS = 3
"""Within which a fast, real thing is seen again in the next frame."""
LOOK_JUMP_LEVELS, LOOK_JUMP_RATIO = 3.0, 3.0
"""Of the change along the flow in half of the frame; and times that of the frames before and after."""


def jumps(changes: Changes, is_consecutive: np.ndarray, flickers: np.ndarray) -> Iterator[Evidence]:
    """Single steps in which all that moves goes too far, or else something changes that no motion explains.

    Args:
        is_consecutive: bool [T], false next to repeated frames, where a jump is to be expected.
        flickers: bool [T]; the steps of flicker are no fault of their own.
    """
    onward, skips = _skips(changes)
    yield _evidence("dropped_frames", onward, skips & is_consecutive[:, None, None])
    unexplained, pops = _pops(changes)
    is_drawn_frame = np.array([is_drawing(Changes(*frame)) for frame in zip(*changes, strict=True)])
    is_regular = (is_consecutive & ~skips.any(axis=(1, 2)))[:, None, None]
    is_judged = is_regular & ~(is_drawn_frame | flickers)[:, None, None] & ~nature.is_firelit(changes)
    look_jumps = _look_jumps(changes)
    yield _evidence("look_jump", _unexplained(changes), look_jumps & is_judged)
    yield _evidence("popping", unexplained, (pops | _flashes(changes)) & is_judged & ~look_jumps.any(axis=(1, 2), keepdims=True))


def _usual_speed(changes: Changes) -> np.ndarray:
    """The higher speed of the two neighboring frames."""
    return np.maximum(*neighbors(length(changes.flow), 1))


def _skips(changes: Changes) -> tuple[np.ndarray, np.ndarray]:
    """Each cell's step along its usual direction, in usual steps; and where that is too far, in frames where it mostly is."""
    before, after = neighbors(changes.flow, 1)
    usual = _usual_speed(changes)
    moves = (usual > MIN_SPEED) & (length(before - after) < usual) & has_texture(changes)
    onward = dot(changes.flow, before + after) / (length(before + after) * usual).clip(_TINY)
    goes_on = dot(*neighbors(changes.flow, 2)) > 0  # unlike after a knock, or in a shake
    skips = moves & goes_on & (onward > SKIP)
    return onward, skips & (frame_means(skips) > np.maximum(frame_means(moves) / 2, MIN_SKIP_AREA))


def _pops(changes: Changes) -> tuple[np.ndarray, np.ndarray]:
    """The levels of change that neither motion nor the light of the whole frame explains; and where they stand out in time."""
    local_shift = changes.shift - frame_medians(changes.shift)
    unexplained = np.minimum(np.hypot(changes.residual, length(local_shift)), changes.difference)
    nearby = np.maximum(unexplained, np.stack([cv2.blur(frame, (3, 3)) for frame in unexplained]))
    usual = np.max([*neighbors(nearby, 1), *neighbors(nearby, 2)], axis=0)
    pops = (unexplained > POP_LEVELS) & (unexplained > POP_RATIO * usual) & (changes.residual > UNEVEN_POP_LEVELS)
    frame_speed = frame_medians(length(changes.flow))
    pops &= np.maximum(_usual_speed(changes), frame_speed) < MAX_SPEED
    return unexplained, regions(_without_border(pops), MIN_POP_CELLS / pops[0].size)


def _flashes(changes: Changes) -> np.ndarray:
    """Where something is there for one frame, such as a piece of a removed object."""
    _, blip = neighbors(np.minimum(changes.blip, changes.difference), 1)  # a frame's own shows in the next step
    usual = np.maximum(*neighbors(largest_nearby(blip, FLASH_REACH_CELLS), 1))
    flashes = (blip > FLASH_LEVELS) & (blip > FLASH_RATIO * usual) & (changes.residual > UNEVEN_POP_LEVELS)
    return _without_border(flashes) & (frame_medians(length(changes.flow)) < MAX_SPEED)


def _without_border(cells: np.ndarray) -> np.ndarray:
    """bool [T,h,w] without the outermost cells, where things enter and leave."""
    return np.pad(cells[:, 1:-1, 1:-1], ((0, 0), (1, 1), (1, 1)))


def _look_jumps(changes: Changes) -> np.ndarray:
    """The cells that change in steps in which most of the frame takes another light or another texture."""
    jumps = np.zeros_like(changes.fine, bool)
    for along_flow in (length(changes.shift), changes.soft_residual):
        levels = np.minimum(along_flow, changes.difference)
        typical = frame_medians(levels, _is_lit(changes))
        usual = np.max([*neighbors(typical, 1), *neighbors(typical, 2)], axis=0)
        jumps |= (typical > LOOK_JUMP_LEVELS) & (typical > LOOK_JUMP_RATIO * usual) & (levels > LOOK_JUMP_LEVELS)
    return jumps


# -- the ends of a video ----------------------------------------------------------------------------------------------------------

SETTLING_FRAMES = 8
"""At most; video models make four or eight frames from their first and last latent."""
UNSETTLED_LEVELS, UNSETTLED_RATIO = 10.0, 3.0
"""By which the darker or the brighter half of the frame changes over those; and times the most that it does elsewhere."""
FADE_CONTRAST = 0.3
"""Share of the contrast below which an end is that of a fade."""


def unsettled_start(changes: Changes) -> np.ndarray:
    """The levels [N] by which the first N frames of a video differ from those after them; empty if it begins as it goes on."""
    return _settling(_tone_steps(changes), np.concatenate([changes.fine_before[:1], changes.fine]))


def unsettled_end(changes: Changes) -> np.ndarray:
    """The same for its last frames, from the last one backward."""
    return _settling(_tone_steps(changes)[::-1], changes.fine[::-1])


def _tone_steps(changes: Changes) -> np.ndarray:
    """[T,2,3]: the median shift of the darker and of the brighter half of each frame, without black bars."""
    steps = np.zeros((len(changes.shift), 2, 3))
    for step, shift, color, is_lit in zip(steps, changes.shift, changes.color, _is_lit(changes), strict=True):
        if is_lit.sum() >= 2:
            by_brightness = shift[is_lit][color[is_lit, 0].argsort()]
            step[:] = [np.median(half, axis=0) for half in np.array_split(by_brightness, 2)]
    return steps


def _settling(steps: np.ndarray, contrasts: np.ndarray) -> np.ndarray:
    """See `unsettled_start`; the `_tone_steps` and the `contrasts` [T,h,w] of the frames lead away from the end."""
    count = min(SETTLING_FRAMES, len(steps) // 2)
    tones = np.concatenate([np.zeros_like(steps[:1]), steps.cumsum(axis=0)])
    levels = length(tones[:count] - tones[count]).max(axis=1)
    usual = max(length(tones[count + lag :] - tones[count:-lag]).max() for lag in (1, count))
    is_fade = contrasts[0].mean() < FADE_CONTRAST * contrasts[count].mean()
    if is_fade or levels[0] < max(UNSETTLED_LEVELS, UNSETTLED_RATIO * usual):
        return levels[:0]
    return levels[np.minimum.accumulate(levels) > UNSETTLED_LEVELS / 2]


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
    error = length(own - wanted)
    terms = np.stack(_MotionSums(known, length(own), length(wanted), error, dot(own, wanted), length(wanted) ** 2), axis=-1)
    parts = {names[index]: known & (classes == index) for index in np.unique(classes) if index >= 0}
    for label, cells in parts.items() or [(None, known)]:
        pooled = terms if label is None else frame_means(terms * cells[..., None])
        sums = _MotionSums(*np.moveaxis(averaged(pooled), -1, 0))
        is_judged = cells & (sums.known > (MIN_KNOWN_SHARE if label is None else MIN_CLASS_AREA))
        for kind, values, holds in _motion_faults(sums):
            where = is_judged & holds if label else regions(is_judged & holds, MIN_AREA)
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
    flows = averaged(changes.flow)
    tracked = averaged(is_tracked(changes)) > 0.5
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
SUBJECT_SWAY = 3.0
"""Times the median sway, from which a cell shows a subject that moves. It would distort the fit of the camera."""
INTACT = 0.5
"""Share of its contrast by which texture changes when it is only bent. Leaves, water and limbs change more."""


def warping(changes: Changes) -> Evidence:
    """Intact texture that sways all over the frame, each part in its own way. Rivers and clouds keep their direction instead."""
    is_intact = (has_texture(changes) & (changes.match > TRACKED)).all(axis=0)  # nothing passes before it
    is_intact &= changes.residual.mean(axis=0) < INTACT * changes.fine.mean(axis=0)
    flows = averaged(changes.flow)
    usual_sway = _sway(flows, is_intact).mean(axis=0)
    is_subject = usual_sway > SUBJECT_SWAY * frame_medians(usual_sway[None], is_intact[None])[0]
    sway = _sway(flows, is_intact & ~is_subject)
    warps = sway > np.maximum(SWAY_SPEED, SWAY_SHARE * averaged(length(changes.flow)))
    warps &= frame_means(warps) > WARPED_AREA * _is_lit(changes).mean()
    lasts = warps.any(axis=(1, 2)).sum() > max(WINDOW, len(warps) / 2)
    height_pixels = CELL * sway.shape[1]
    return _evidence("warping", sway * WINDOW / height_pixels, warps & lasts)


def _sway(flows: np.ndarray, cells: np.ndarray) -> np.ndarray:
    """The speed [T,h,w] of some cells [h,w] that is neither the camera's nor a steady current; 0 in the others."""
    rows, columns = np.nonzero(cells)
    own = flows[:, rows, columns]
    local = without_quadratic(own, columns, rows)
    sway = np.zeros(flows.shape[:3], np.float32)
    sway[:, rows, columns] = np.minimum(length(local - local.mean(axis=0)), length(own))
    return sway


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


# -- what the rules share ---------------------------------------------------------------------------------------------------------


def _unexplained(changes: Changes) -> np.ndarray:
    """RMS change along the flow."""
    return np.hypot(changes.residual, length(changes.shift))


def _is_lit(changes: Changes) -> np.ndarray:
    """The cells outside black bars."""
    return changes.color[..., 0] > BLACK_LEVELS


def _wide_area(lit_share: float) -> float:
    """`WIDE_AREA` of the image within its black bars."""
    return max(MIN_AREA, WIDE_AREA * lit_share)


def _widespread(cells: np.ndarray, changes: Changes) -> np.ndarray:
    """bool [T,h,w], in the frames where they cover much of the image."""
    return cells & (frame_means(cells) > _wide_area(_is_lit(changes).any(axis=0).mean()))


def _or_else(cells: np.ndarray, others: np.ndarray) -> np.ndarray:
    """bool [T,h,w], with other cells in the frames that have none."""
    return np.where(cells.any(axis=(1, 2), keepdims=True), cells, others)


def _evidence(kind: str, values: np.ndarray, where: np.ndarray) -> Evidence:
    heat = values * where
    count = where.sum(axis=(1, 2))
    return Evidence(kind, np.where(count, heat.sum(axis=(1, 2)) / count.clip(1), np.nan), heat)
