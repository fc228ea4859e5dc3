"""What the camera never passes: the sky, which only turns with it, and the car's own hood."""

import cv2
import numpy as np

from vidgen.media.imaging.areas import box_of
from vidgen.media.imaging.conditions import resize_image, resize_labels
from vidgen.media.label_roles import Role
from vidgen.models.geometry.coordinates import scaling
from vidgen.streets.library.retrieval import Retrieval
from vidgen.streets.planning.world.view import View
from vidgen.streets.textures import Texture, tiled

_WIDTH_PX = 256
_WIRE_PX = 7
"""Anything thinner is removed, and so is a rim of this width: twigs and wires reach far into the sky."""
_HAZE_GLOW = ((0.0, 0.25), (1.1, 0.92))
"""The factor on a rendered sky by frame widths above the horizon, toward which haze makes a real one brighter."""
_BURNED_OUT = 240
"""A sky that is brighter has lost much of its hue, which then counts by half."""


class Backdrop:
    """One class of one photo, continued over the rest of it."""

    def __init__(self, label: int, retrieval: Retrieval) -> None:
        library, photo = retrieval.library, retrieval.photo_of(label)
        image, labels = library.photo(photo)
        size = max(1, len(labels) * _WIDTH_PX // labels.shape[1]), _WIDTH_PX
        known = cv2.erode((resize_labels(labels, size) == label).view(np.uint8), np.ones((_WIRE_PX, _WIRE_PX), np.uint8)) > 0
        pixels = cv2.medianBlur(retrieval.light.relit_surface(resize_image(image, size), photo), _WIRE_PX)
        self._pixels = tiled(pixels, known, (), _WIRE_PX) if known.any() else np.full_like(pixels, retrieval.light.color(label))
        self._is_sky = library.roles[label] == Role.SKY
        self._horizon = float(library.photos.vanishing_points[photo, 1])
        if self._is_sky and (library.file.is_rendered or library.is_fallback_photo[photo]):
            self._pixels = _adapted_sky(self._pixels, self._horizon, retrieval.light.color(label))

    def draw(self, image: np.ndarray, mask: np.ndarray, view: View) -> None:
        """Draw it within a mask."""
        if (window := box_of(mask)) is None:
            return
        if self._is_sky:
            offset = view.pose.heading * view.pinhole.focal_length, self._horizon - view.horizon
        else:
            offset = 0, len(self._pixels) / _WIDTH_PX - view.pinhole.frame_height
        into_texture_px = scaling(_WIDTH_PX / mask.shape[1], np.multiply(offset, _WIDTH_PX))
        pixels = Texture(self._pixels, mirrors=(True, True)).view(into_texture_px, window)
        cv2.copyTo(pixels, mask[window].view(np.uint8), image[window])


def _adapted_sky(pixels: np.ndarray, horizon: float, color: np.ndarray) -> np.ndarray:
    """Give a rendered sky the hue of the video's, and the glow of haze."""
    ratios = ((color + 1) / (pixels.mean(axis=(0, 1)) + 1)) ** (1 if color.max() < _BURNED_OUT else 0.5)
    elevations = horizon - np.arange(len(pixels)) / _WIDTH_PX
    return cv2.convertScaleAbs(pixels * (ratios / ratios.mean()) * np.interp(elevations, *_HAZE_GLOW)[:, None, None])
