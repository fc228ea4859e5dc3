"""Tells people apart in a label map, and fits the picture of a person to the pose that the map shows.

Source: Haritaoglu et al., "Hydra: Multiple People Detection and Tracking Using Silhouettes", 1999, count people by their heads.
"""

from __future__ import annotations

import itertools
import math

import cv2
import numpy as np

from vidgen.imaging.masks import Component, blurred, components
from vidgen.streets.textures import OPAQUE

_MAX_HEAD_SPACING = 0.5
"""Heights of a group. A wider dip in its upper outline is no gap between two heads."""
_MIN_DIP, _MIN_DIP_PX = 0.04, 2
"""Heights of a group, and pixels, by which shoulders lie below the heads beside them."""
_MIN_WIDTH, _MAX_WIDTH = 0.17, 0.65
"""Of a person, in heights of the group. A narrower part is a raised arm, and a wider one is several people."""
_MAX_PEOPLE = 100
_POSE_BLUR = 0.04
"""Heights of a person over which the outline is smoothed."""
_STRETCH_LIMITS = (0.8, 1.5)
"""Of a row of the picture. A narrower row of the label map is partly hidden, and a wider one has a bag in it."""


def people_in(mask: np.ndarray) -> list[np.ndarray]:
    """A mask for each person. Those who touch are divided along the columns between their heads. Noise stays in one piece."""
    groups = components(mask)
    if len(groups) > _MAX_PEOPLE:
        return [mask]
    borders = [group.box[0] + _borders_between_heads(group) for group in groups]
    if sum(len(columns) - 1 for columns in borders) > _MAX_PEOPLE:
        return [mask]
    people = []
    for group, columns in zip(groups, borders, strict=True):
        whole = group.in_frame(mask.shape)
        for left, right in itertools.pairwise(columns):
            person = np.zeros_like(mask)
            person[:, left:right] = whole[:, left:right]
            people.append(person)
    return people


def _borders_between_heads(group: Component) -> np.ndarray:
    """Columns of its box, from 0 to its width."""
    height, width = group.mask.shape
    skyline = (height - group.mask.argmax(axis=0)).astype(np.float32)[None]
    spacing_px = 1 | int(_MAX_HEAD_SPACING * height)
    padded = np.pad(skyline, ((0, 0), (spacing_px, spacing_px)))
    dips = cv2.morphologyEx(padded, cv2.MORPH_BLACKHAT, np.ones((1, spacing_px), np.uint8))[0, spacing_px:-spacing_px]
    borders = [0, width]
    gaps = components(dips[None] >= max(_MIN_DIP * height, _MIN_DIP_PX))
    for gap in sorted(gaps, key=lambda gap: -dips[gap.window[1]].max()):
        columns = gap.window[1]
        middle = round(np.average(np.arange(width)[columns] + 0.5, weights=dips[columns]))
        if np.abs(np.subtract(borders, middle)).min() >= _MIN_WIDTH * height:
            borders.append(middle)
    return _with_wide_parts_divided(sorted(borders), _MAX_WIDTH * height)


def _with_wide_parts_divided(borders: list[int], max_width_px: float) -> np.ndarray:
    parts = (
        np.linspace(left, right, math.ceil((right - left) / max(max_width_px, _MIN_DIP_PX)) + 1)
        for left, right in itertools.pairwise(borders)
    )
    return np.unique(np.concatenate(list(parts)).astype(int))


def posed(picture: np.ndarray, person: np.ndarray) -> np.ndarray:
    """A picture uint8 [h,w,4] whose rows are shifted and stretched onto those of a mask, so that the head is where the head is."""
    shown = picture[..., 3] > OPAQUE
    shared_rows = np.flatnonzero(shown.any(axis=1) & person.any(axis=1))
    if not len(shared_rows):
        return picture
    middles, widths = _spans(person, shared_rows)
    own_middles, own_widths = _spans(shown, shared_rows)
    stretch = (widths / own_widths).clip(*_STRETCH_LIMITS)
    height, width = person.shape
    columns, rows = np.meshgrid(np.arange(width, dtype=np.float32), np.arange(height, dtype=np.float32))
    sources = own_middles + (columns - middles) / stretch
    return cv2.remap(picture, sources, rows, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)


def _spans(mask: np.ndarray, known_rows: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """The middle and the width of a mask in each row, float32 [h,1]: smoothed, and continued from the known rows."""
    first = mask[known_rows].argmax(axis=1)
    last = mask.shape[1] - 1 - mask[known_rows, ::-1].argmax(axis=1)

    def in_all_rows(values: np.ndarray) -> np.ndarray:
        return blurred(np.interp(np.arange(len(mask)), known_rows, values)[:, None], _POSE_BLUR * len(known_rows))

    return in_all_rows((first + last) / 2), in_all_rows(last - first + 1)
