"""Cuts the texture of a card from a photo: the segment of one class, completed where the photo shows something else."""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.masks import distance_to
from vidgen.streets.coordinates import scaling, transformed, warped
from vidgen.streets.drawing.cards import X
from vidgen.streets.drawing.close_ups import depth_axis_of
from vidgen.streets.roles import PASSED, Role
from vidgen.streets.textures import local_mean, tiled

_MIN_KNOWN_SHARE = 0.04
"""Of a texture. With less of its class there, it is taken from another part of the photo."""
_RIM_PX = 1
_SKY_RIM_PX = 5
"""What is left out along the outline of a segment; twigs and wires reach far into the sky."""
_WIRE = 1 / 25
"""Frame widths. Anything thinner is removed from the sky."""
_SKY_SEAM = 1 / 50
"""Frame widths over which the sky blends into its continuation."""
_HAZE_RADIUS = 0.08
"""Frame widths. Changes of the ground's color over longer distances are haze and vignetting."""
_OWN_COLOR_POWER = 0.6
"""How far upright things take the video's colors; the rest is their own. The ground takes them fully."""
_STEPS_ACROSS = (0.7, 1.5, 0.3, 3.0)
_STEPS_ALONG = (0.7, 1.5)
"""Steps by which a segment is repeated across and along the axis of depth, in multiples of its extent."""
_STEP_TO_THE_FOOT = -0.15
"""A gap at the foot of a wall takes the foot again, not the roof."""


def locate(segment: np.ndarray, role: Role, into_photo_px: np.ndarray, size: tuple[int, int]) -> tuple[np.ndarray, np.ndarray]:
    """Return the homography of a view of a photo, and where that view shows a segment, bool [H,W].

    If the given view misses the segment, it is moved to where that is thickest.
    """
    rim_px = _SKY_RIM_PX if role == Role.SKY else _RIM_PX
    inside = cv2.erode(segment.view(np.uint8), np.ones((3, 3), np.uint8), iterations=rim_px)
    border = cv2.BORDER_REFLECT if role == Role.FOLIAGE else cv2.BORDER_CONSTANT  # leaves have no perspective
    known = warped(inside, into_photo_px, size, cv2.INTER_NEAREST, border) > 0
    if known.mean() < _MIN_KNOWN_SHARE:
        _, _, _, thickest_px = cv2.minMaxLoc(distance_to(np.pad(inside, 1) == 0, rough=True))
        middle_px = transformed(into_photo_px, np.divide(size[::-1], 2))
        into_photo_px = scaling(1, thickest_px - middle_px) @ into_photo_px
        known = warped(inside, into_photo_px, size, cv2.INTER_NEAREST, border) > 0
    return into_photo_px, known


def completed(
    pixels: np.ndarray, known: np.ndarray, role: Role, color: np.ndarray, plane_px: np.ndarray, seam: float, frame_width_px: int
) -> np.ndarray:
    """Make a texture of a view, uint8 [H,W,3]: in the color of the video, and repeated along its plane.

    Args:
        color: the mean of the class in the video, float32 [3] in 0..255.
        plane_px: the disparity of its plane, by the pixels of the texture.
        seam: the width over which cards of its class blend, in frame widths.
    """
    if not known.any():
        return np.full(pixels.shape, color, np.uint8)
    if role not in PASSED:
        without_wires = cv2.medianBlur(pixels, 3 | int(_WIRE * frame_width_px))
        return tiled(without_wires, known, (), 1 + int(_SKY_SEAM * frame_width_px))
    if role == Role.GROUND:  # haze would come toward the camera as stripes
        gains = (color + 1) / (local_mean(pixels, known, _HAZE_RADIUS * frame_width_px) + 1)
        recolored = cv2.multiply(pixels, gains, dtype=cv2.CV_8U)
    else:
        own_color = np.array(cv2.mean(pixels, known.view(np.uint8))[:3])
        recolored = cv2.transform(pixels, np.diag(((color + 1) / (own_color + 1)) ** _OWN_COLOR_POWER))
    return repeat(recolored, known, role, plane_px, seam * frame_width_px)


def repeat(pixels: np.ndarray, known: np.ndarray, role: Role, plane_px: np.ndarray, seam_px: float) -> np.ndarray:
    """Cover the unknown pixels of a view with copies of the known ones, along their plane."""
    return tiled(pixels, known, repetitions(known, plane_px, depth_axis_of(role)), feather_px=2 + round(seam_px / 4))


def repetitions(known: np.ndarray, plane_px: np.ndarray, depth_axis: int) -> list[np.ndarray]:
    """Homographies that repeat a segment. Steps across the axis of depth grow with disparity, which keeps the perspective."""
    row_lengths, column_lengths = known.sum(axis=1), known.sum(axis=0)
    extent_px = [np.average(lengths, weights=lengths) for lengths in (row_lengths, column_lengths)]
    middle_px = [np.average(np.arange(len(lengths)), weights=lengths) for lengths in (column_lengths, row_lengths)]
    middle_disparity = max(plane_px @ [*middle_px, 1], 1e-3)

    axes, across_axis = np.eye(3), 1 - depth_axis
    across = np.outer(axes[across_axis], plane_px) * extent_px[across_axis] / middle_disparity
    along = np.outer(axes[depth_axis], [0, 0, extent_px[depth_axis]])

    *short_across, longest_across = (step * across for step in _STEPS_ACROSS)
    short_along, long_along = (step * along for step in _STEPS_ALONG)
    steps = [sign * step for step in (*short_across, short_along, longest_across, long_along) for sign in (1, -1)]
    if depth_axis == X:
        steps.insert(0, _STEP_TO_THE_FOOT * across)
    return [np.eye(3) + step for step in steps]
