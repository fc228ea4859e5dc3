"""Tells apart people who touch in a label map.

Source: Haritaoglu et al., "Hydra: Multiple People Detection and Tracking Using Silhouettes", 1999, count people by their heads.
"""

import itertools
import math

import cv2
import numpy as np

from vidgen.media.imaging.masks import Component, components
from vidgen.models.geometry.instances import shift

_MAX_HEAD_SPACING = 0.5
"""Heights of a person. A wider dip in the upper outline of a group is no gap between two heads."""
_MIN_DIP = 0.04
_MIN_DIP_PX = 2
"""Heights, and pixels, by which shoulders lie below the heads beside them."""
_MIN_WIDTH = 0.17
"""Heights. A narrower part is a raised arm."""
_HEAD_ROOM = 0.4
"""Heights below the top of a group. What stays lower is a foot, a bag or a wheel."""


def split_at_heads(group: Component, height_px: float) -> list[Component]:
    """Divide a group along the columns between its heads, given the height of a person."""
    width = group.mask.shape[1]
    if width < 2 * _MIN_WIDTH * height_px:
        return [group]
    skyline = (_HEAD_ROOM * height_px - group.mask.argmax(axis=0)).clip(min=0) * group.mask.any(axis=0)
    spacing_px = 1 | int(_MAX_HEAD_SPACING * height_px)
    padded = np.pad(skyline.astype(np.float32), spacing_px)[None]
    dips = cv2.morphologyEx(padded, cv2.MORPH_BLACKHAT, np.ones((1, spacing_px), np.uint8))[0, spacing_px:-spacing_px]
    borders = [0, width]
    gaps = components(dips[None] >= max(_MIN_DIP * height_px, _MIN_DIP_PX))
    for gap in sorted(gaps, key=lambda gap: -dips[gap.window[1]].max()):
        columns = gap.window[1]
        middle = round(np.average(np.arange(width)[columns] + 0.5, weights=dips[columns]))
        if np.abs(np.subtract(borders, middle)).min() >= _MIN_WIDTH * height_px:
            borders.append(middle)
    return _split_at(group, sorted(borders))


def split_evenly(group: Component, max_pixels: float) -> list[Component]:
    """Divide an area into equally wide parts, if it is too large for one figure."""
    count = math.ceil(group.num_pixels / max_pixels)
    return [group] if count == 1 else _split_at(group, np.linspace(0, group.mask.shape[1], count + 1).astype(int).tolist())


def _split_at(group: Component, columns: list[int]) -> list[Component]:
    strips = {left: group.mask[:, left:right].copy() for left, right in itertools.pairwise(columns)}
    return [shift([Component.of(strip)], np.add(group.box[:2], (left, 0)))[0] for left, strip in strips.items() if strip.any()]
