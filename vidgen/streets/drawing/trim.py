"""Curbs, eaves and the skyline, which belong to the borders of a label map and not to any photo.

A length in the frame divided by its disparity is in camera heights.
"""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.masks import Component, blurred, distance_to
from vidgen.streets.library import materials
from vidgen.streets.planning.depth import MIN_DISPARITY, rows_below

_GUTTER, _FACE, _STONE = 0.03, 0.06, 0.11
"""Camera heights from the border: across the road's dirty edge, up the face of the curb, and to the far edge of its top."""
_GUTTER_GAIN, _FACE_GAIN, _STONE_GAIN = 0.85, 0.7, 1.35
_GRAIN = 0.4
"""Share of a curb's color that is the brightness of the ground's texture; the rest is the road's mean."""
_IN_PHOTOS = 0.17
"""Camera heights to each side of a border that a photo's own curb and gutter may take."""
_ROOF, _MAX_ROOF = 0.55, 0.02
"""How much of a roof shows: in camera heights, and in frame widths."""
_SLATE = np.array([0.62, 0.56, 0.55])
"""Relative to the mean color of houses."""
_SKYLINE_BLUR_PX = 0.9
_SHADOW_OF_EAVES = 0.4


def without_curbs(segment: np.ndarray, other_level: np.ndarray, horizon: float) -> np.ndarray:
    """Remove from a photo's road what is near its sidewalks, or the other way around; unless nothing would be left."""
    rest, top = segment.copy(), int(segment.any(axis=1).argmax())
    rest[top:] &= _heights_from(other_level[top:], horizon * segment.shape[1] - top) > _IN_PHOTOS
    return rest if rest.any() else segment


def draw_curbs(canvas: np.ndarray, road: np.ndarray, raised: np.ndarray, horizon: float) -> None:
    """Shade a gutter, the face of a curb and its top where the masks of the road and of raised ground meet."""
    rows, _ = Component.of(raised).window
    if rows.start == rows.stop:
        return
    width = road.shape[1]
    rows = slice(rows.start, rows.stop + 1 + round(_GUTTER * len(road)))
    road, raised, horizon_px = road[rows], raised[rows], horizon * width - rows.start
    from_road = _heights_from(road, horizon_px)
    gain = np.ones(road.shape, np.float32)
    gain[road & (_heights_from(raised, horizon_px) < _GUTTER)] = _GUTTER_GAIN
    is_stone = raised & (from_road < _STONE)
    asphalt = np.array(cv2.mean(canvas[rows], road.view(np.uint8))[:3])
    stone = cv2.transform(canvas[rows], np.column_stack([np.full((3, 3), _GRAIN / 3), (1 - _GRAIN) * asphalt]))
    cv2.copyTo(stone, is_stone.view(np.uint8), canvas[rows])
    gain[is_stone] = _STONE_GAIN
    gain[raised & (from_road < _FACE)] = _FACE_GAIN
    canvas[rows] = cv2.multiply(canvas[rows], cv2.merge([blurred(gain, 0.9)] * 3), dtype=cv2.CV_8U)


def draw_roofs(
    canvas: np.ndarray, material: np.ndarray, houses: np.ndarray, sky: np.ndarray, disparities: np.ndarray, color: np.ndarray
) -> None:
    """End the houses in a strip of roof where the sky is right above them, given their disparity by column at any width."""
    width = sky.shape[1]
    left, top, right, bottom = Component.of(sky[:-1] & houses[1:]).box
    if left == right:
        return
    window = np.s_[top : bottom + 2 + round(2 * _MAX_ROOF * width), left:right]
    by_column = cv2.resize(blurred(disparities[None], len(disparities) / 30), (width, 1))[:, left:right]
    roof_px = width * np.minimum(_ROOF * by_column, _MAX_ROOF)
    below_eaves_px = rows_below(sky[window]) - roof_px
    gain = 1 - _SHADOW_OF_EAVES * (1 - below_eaves_px / roof_px).clip(0, 1) * houses[window]
    shaded = cv2.multiply(canvas[window], cv2.merge([gain] * 3), dtype=cv2.CV_8U)
    alpha = 0.85 * blurred((1 - below_eaves_px).clip(0, 1), 0.7) * houses[window]
    canvas[window] = cv2.blendLinear(np.full_like(shaded, _SLATE * color), shaded, alpha, 1 - alpha)
    material[window][alpha > 0.5] = materials.ROOF


def soften_skyline(canvas: np.ndarray, sky: np.ndarray) -> None:
    """Blur the border of the sky as a lens does. It has the most contrast, so the stairs and the trembling of labels show there."""
    border = Component.of(cv2.morphologyEx(sky.view(np.uint8), cv2.MORPH_GRADIENT, np.ones((5, 5), np.uint8)))
    if border.num_pixels:
        cv2.copyTo(cv2.GaussianBlur(canvas[border.window], (0, 0), _SKYLINE_BLUR_PX), border.mask, canvas[border.window])


def _heights_from(mask: np.ndarray, horizon_px: float) -> np.ndarray:
    """Measure the distance of each pixel of the ground from a mask, in camera heights."""
    camera_height_px = (np.arange(len(mask)) - horizon_px).clip(min=MIN_DISPARITY * mask.shape[1])
    return (distance_to(mask) - 0.5) / camera_height_px[:, None].astype(np.float32)
