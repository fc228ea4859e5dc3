"""Tells where an object changes its look, from its stacked `View`s.

- It *jumps* if motion explains far less of one step than of those around it, and the scenery does not share that. Turning, shade
  and coming near all take several frames.
- It is *repainted* if two views with a like outline differ in color, by more than the light around it and its own wavering explain.
  This finds slow changes, and those that happen while it is hidden.
"""

from collections.abc import Iterator
from itertools import pairwise
from typing import NamedTuple

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from vidgen.evaluation.metrics.cells import dot, length, neighbors
from vidgen.evaluation.objects.views import View

MIN_AREA = 0.001
"""Of the frame; a smaller view is followed, but not judged."""
NUM_LASTING = 5
"""Views that make a look."""
JUMP_RATIO = 3.0
MIN_JUMP = 2.0
"""In CIELAB; about the least difference that shows."""
STEP_NOISE = 0.3
"""In CIELAB; what compression leaves of a step."""
SAME_OUTLINE = 0.4
"""Of the logarithms of width and height, squared, over the area. An object that turns or hides differs by more."""
REPAINTED = 5.0
SURELY_REPAINTED = 15.0
"""The limit is the first difference plus the wavering within both looks, and at most the second."""
SUNLIGHT = np.array([12.0, 0.0, 6.0])
"""How much lighter and yellower an object may become as it leaves a shadow, while what lies behind it stays as it is."""
PAINT_IN_VIEW = 2.0
"""The factor by which the share of colored paint in a view may change."""
_LIGHTNESS_OFFSET = 16.0
"""Light scales a, b and L plus this alike."""
_MIDDLE_GRAY = 50.0
"""Differences are those that an object would have if that sum had this value."""


class Change(NamedTuple):
    """A change of an object.

    Attributes:
        first, middle, last: indices of a view of the old look, of the first that is mostly new, and of one that is all new.
        amount: in CIELAB.
        colors: [2,3], before and after; None if it is no change of color.
        strip: the one of `View.strips` that has it; None for the whole object.
    """

    first: int
    middle: int
    last: int
    amount: float
    colors: np.ndarray | None
    strip: int | None = None


def find_changes(views: View, *, is_instance: bool) -> list[Change]:
    """List the changes of an instance, or of a region of a label map, in their order."""
    jumps = list(_jumps(views))
    bounds = [0, *(jump.middle for jump in jumps), len(views.frame)]
    slow = [change for start, stop in pairwise(bounds) for change in _repaintings(views, start, stop, is_instance)]
    return sorted([*jumps, *slow], key=lambda change: change.middle)


def _jumps(views: View) -> Iterator[Change]:
    ratios = _against_neighbors(views.steps) / _against_neighbors(views.step_around).clip(1)[:, None]
    steps = np.where((ratios > JUMP_RATIO) & (views.steps > MIN_JUMP), views.steps, 0)
    for index in np.flatnonzero(steps.any(axis=1)).tolist():
        strip = int(steps[index].argmax())
        amount = float(steps[index, strip])
        is_one_way = views.shifts[index, strip] > amount  # another model makes some parts lighter, and others darker
        yield Change(index - 1, index, index, amount, views.changed_colors[index, strip] if is_one_way else None, strip)


def _against_neighbors(steps: np.ndarray) -> np.ndarray:
    """Divide steps [T,...] by the largest of the two before and the two after; NaN if one of them is unknown."""
    return steps / (np.max([*neighbors(steps, 1), *neighbors(steps, 2)], axis=0) + STEP_NOISE)


def _repaintings(views: View, start: int, stop: int, is_instance: bool) -> Iterator[Change]:
    """Find the clearest change of color among some views, and then those before and after it."""
    if stop - start < 2 * NUM_LASTING:
        return
    some = View(*(values[start:stop] for values in views))
    paints = _paints(some.paint)
    outlines = _lasting(np.log((some.box[:, 2:] - some.box[:, :2]) ** 2 / some.area[:, None]))
    is_comparable = np.triu(np.abs(outlines[:, None] - outlines).max(axis=2) < SAME_OUTLINE, NUM_LASTING)

    differences = _differences(_lasting(paints), _lasting(_paints(some.light)), is_instance)
    wavering = length(np.ptp(sliding_window_view(paints, NUM_LASTING, axis=0), axis=-1))
    limits = np.minimum(REPAINTED + wavering[:, None] + wavering, SURELY_REPAINTED)
    clearness = is_comparable * differences / limits
    if clearness.max() <= 1:
        return
    old, new = np.unravel_index(clearness.argmax(), clearness.shape)
    first, last = int(old) + NUM_LASTING // 2, int(new) + NUM_LASTING // 2
    before, after = _lasting(paints)[[old, new]]
    is_new = length(paints[first:last] - after) < length(paints[first:last] - before)
    middle = max(first + 1, last - int(is_new.sum()))
    tones = _lasting(some.tones)[[old, new]]
    colors = tones[:, length(tones[1] - tones[0]).argmax()]
    yield from _repaintings(views, start, start + first, is_instance)
    yield Change(start + first, start + middle, start + last, float(differences[old, new]), colors)
    yield from _repaintings(views, start + last, stop, is_instance)


def _lasting(values: np.ndarray) -> np.ndarray:
    return np.median(sliding_window_view(values, NUM_LASTING, axis=0), axis=-1)


def _paints(colors: np.ndarray) -> np.ndarray:
    """Convert colors [T,3] to a lightness that more light only shifts, and two values of chroma that it leaves."""
    scale = colors[:, :1] + _LIGHTNESS_OFFSET
    return _MIDDLE_GRAY * np.hstack([np.log(scale), colors[:, 1:] / scale])


def _differences(paints: np.ndarray, lights: np.ndarray, is_instance: bool) -> np.ndarray:
    """Compare all pairs of `_paints` [T,3], less what the light around them and the amount of paint in view explain; [T,T]."""
    own, around = paints - paints[:, None], lights - lights[:, None]
    unlit = _beyond(_beyond(own, around), _sunlight(own, is_instance))
    before = paints[:, None, 1:]
    after = before + unlit[..., 1:]
    chroma = np.maximum(_beyond_scaling(before, after), _beyond_scaling(after, before))
    return np.hypot(unlit[..., 0], chroma)


def _sunlight(change: np.ndarray, is_instance: bool) -> np.ndarray:
    """Estimate the part of a change of paint [...,3] that comes from leaving or entering a shadow.

    The sun is yellower than the sky, which tells shade from gray paint. A region of a label map gets the benefit of the doubt,
    since it also gets lighter when a lighter car joins it.
    """
    lighter, yellower = change[..., :1] / SUNLIGHT[0], change[..., 2:] / SUNLIGHT[2]
    share = _up_to(lighter, yellower) if is_instance else lighter
    return share.clip(-1, 1) * SUNLIGHT


def _up_to(change: np.ndarray, limit: np.ndarray) -> np.ndarray:
    return change.clip(np.minimum(limit, 0), np.maximum(limit, 0))


def _beyond(change: np.ndarray, explained: np.ndarray) -> np.ndarray:
    return change - _up_to(change, explained)


def _beyond_scaling(chroma: np.ndarray, other: np.ndarray) -> np.ndarray:
    factor = (dot(chroma, other) / dot(chroma, chroma).clip(1)).clip(1 / PAINT_IN_VIEW, PAINT_IN_VIEW)
    return length(other - factor[..., None] * chroma)
