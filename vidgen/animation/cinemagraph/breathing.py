"""A person or an animal breathes: the chest or flank swells and rises a little, while the head and the feet stay."""

import math

import cv2
import numpy as np

from vidgen.animation.cinemagraph.grids import box_mask, coordinates, sampled_sharply, smoothstep
from vidgen.media.imaging.masks import Component, components, depth_inside, distance_to, grown, union

_LIMB_RADII = 0.5
"""What is thinner than this share of the torso is a limb or a tail."""
_MARGIN_RADII = 0.3
"""So far around the torso, the background gives way."""
_MIN_TORSO_SHARE = 0.15
"""A photo with less of a being outside its head is a close-up of the face."""
_SWELLING = 0.035
_FADE_RADII = 0.3
_PERIOD_FRAMES = 72
_SKEW_RADIANS = 0.35
"""Breathing in is quicker than breathing out."""
_MAX_STRENGTH = 3


def chest_of(being: np.ndarray, heads: np.ndarray) -> np.ndarray:
    """Return the mask of all that breathing moves, from that of a being and the boxes [N,4] of heads. It may be empty."""
    is_head = union((box_mask(box, being.shape) for box in heads), being.shape)
    body = being & ~is_head
    radius = float(depth_inside(body).max())
    cores = components(depth_inside(body) > _LIMB_RADII * radius)
    if not cores or body.sum() < _MIN_TORSO_SHARE * being.sum():
        return np.zeros_like(being)
    core = max(cores, key=lambda core: core.num_pixels).in_frame(being.shape)
    chest = grown(core, (_LIMB_RADII + _MARGIN_RADII) * radius) & ~is_head
    chest[Component.of(being).box[3] :] = False
    return chest


class Breathing:
    """One chest. No pixel outside its area changes."""

    def __init__(self, chest: Component, size: tuple[int, ...], num_frames: int, strength: float) -> None:
        self._chest = chest
        self._num_breaths = max(1, round(num_frames / _PERIOD_FRAMES))
        self._places = coordinates(chest.mask.shape)
        radius = float(depth_inside(chest.mask).max())
        freedom = smoothstep(distance_to(~chest.in_frame(size))[chest.window] / (_FADE_RADII * radius))
        anchor = self._places[chest.mask].mean(0) + np.array([0, radius / 2])
        outward = radius * np.tanh((self._places - anchor) / radius)  # a long body gets wider, and hardly longer
        self._offsets = (min(strength, _MAX_STRENGTH) * _SWELLING * freedom[..., None] * outward).astype(np.float32)

    def draw(self, frame: np.ndarray, time: float) -> None:
        """Warp the frame to a share of the loop."""
        angle = math.tau * self._num_breaths * time
        fullness = (1 - math.cos(angle + _SKEW_RADIANS * (1 - math.cos(angle)))) / 2
        part = frame[self._chest.window]
        cv2.copyTo(sampled_sharply(part, self._places - fullness * self._offsets), self._chest.mask.view(np.uint8), part)
