"""Other times of day, by grading a canvas: a new sky, the light that it sheds, headlights, and lamps that keep shining."""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.imaging.masks import blurred
from vidgen.streets.coordinates import grid
from vidgen.streets.library.retrieval import Retrieval
from vidgen.streets.planning.egomotion import Geometry
from vidgen.streets.roles import Role

Color = tuple[float, float, float]


@dataclass(frozen=True)
class Daylight:
    """A time of day.

    Attributes:
        zenith, horizon: the colors of the sky, 0..255.
        road: the color of a gray road under it.
        saturation: factor on that of all else.
        darkness: 0..1, how much headlights and lamps show.
    """

    zenith: Color
    horizon: Color
    road: Color
    saturation: float = 1.0
    darkness: float = 0.0


DAYLIGHTS = {
    "day": Daylight(zenith=(105, 155, 225), horizon=(205, 222, 240), road=(122, 118, 110), saturation=1.2),
    "overcast": Daylight(zenith=(198, 203, 210), horizon=(222, 224, 226), road=(88, 90, 93), saturation=0.8),
    "dusk": Daylight(zenith=(62, 78, 130), horizon=(245, 165, 110), road=(58, 53, 57), saturation=0.9, darkness=0.3),
    "night": Daylight(zenith=(7, 9, 20), horizon=(34, 30, 40), road=(19, 18, 21), saturation=0.6, darkness=1.0),
}

_SKY_HEIGHT = 0.25
"""Frame widths above the horizon at which the sky has the color of its zenith."""
_HEADLIGHT = np.array([92, 86, 72], np.float32)
"""The color that headlights add to a gray road in front of the car."""
_BEAM_WIDTH, _BEAM_REACH, _BEAM_HEIGHT = 2.6, 11.0, 1.6
"""Camera heights to the side, ahead and up at which their light has fallen to 1/e."""
_STREET_LAMPS = np.array([22, 15, 7], np.float32)
"""The color that they add to a gray road, and to walls up to about `_LAMP_HEIGHT` camera heights."""
_LAMP_HEIGHT = 5.0
_LAMP_PURITY = (0.45, 0.7)
"""Saturation between which a red or green spot of a vehicle or a traffic light begins to shine."""
_LAMP_BRIGHTNESS, _LAMP_SIDE = 2.2, 0.04
"""Factor on its color, and the frame widths from which on a spot is paint."""
_GLOW_RADIUS, _GLOW_STRENGTH = 0.006, 2.0


def graded(image: np.ndarray, labels: np.ndarray, frame: Geometry, daylight: Daylight, retrieval: Retrieval) -> np.ndarray:
    """A canvas uint8 [H,W,3], which shows these labels, in another light."""
    library = retrieval.library
    road = retrieval.light.color(int(library.is_kind_of("road").argmax())).clip(min=1)
    colors = image.astype(np.float32)
    gray = cv2.cvtColor(cv2.cvtColor(colors, cv2.COLOR_RGB2GRAY), cv2.COLOR_GRAY2RGB)
    light = np.array(daylight.road, np.float32) + daylight.darkness * _artificial_light(frame)
    lit = cv2.addWeighted(colors, daylight.saturation, gray, 1 - daylight.saturation, 0) * cv2.resize(
        light / road, labels.shape[::-1]
    )

    is_sky = library.roles == Role.SKY
    clouds = gray / max(1, retrieval.light.color(int(is_sky.argmax())).mean())
    sky_alpha = blurred(is_sky[labels], 0.7)
    lit = cv2.blendLinear(clouds * _sky(labels.shape, frame.camera.horizon, daylight), lit, sky_alpha, 1 - sky_alpha)

    if daylight.darkness:
        lit = lit + daylight.darkness * _lamps(image, library.is_kind_of("car", "traffic light")[labels])
    return cv2.convertScaleAbs(lit.clip(min=0))


def _sky(size: tuple[int, ...], horizon: float, daylight: Daylight) -> np.ndarray:
    """Its color in each row, float32 [H,1,3]."""
    elevation = ((horizon - grid(*size)[:, :1, 1:]) / _SKY_HEIGHT).clip(0, 1)
    return (daylight.horizon + np.sqrt(elevation) * np.subtract(daylight.zenith, daylight.horizon)).astype(np.float32)


def _artificial_light(frame: Geometry) -> np.ndarray:
    """What headlights and street lamps add to a gray surface at each place of the disparity map, float32 [h,w,3]."""
    disparity = blurred(frame.disparity, 2).clip(min=1e-3)
    x, y = np.moveaxis(grid(*disparity.shape) - frame.camera.vanishing_point, -1, 0)
    ahead, aside, up = 1 / disparity, x / disparity, (1 - y / disparity).clip(min=0)
    beam = np.exp(-((aside / _BEAM_WIDTH) ** 2) - ahead / _BEAM_REACH - up / _BEAM_HEIGHT)
    lamps = np.exp(-up / _LAMP_HEIGHT)
    return (beam[..., None] * _HEADLIGHT + lamps[..., None] * _STREET_LAMPS).astype(np.float32)


def _lamps(image: np.ndarray, may_shine: np.ndarray) -> np.ndarray:
    """The light of small, purely colored spots, with their glow: float32 [H,W,3]."""
    width = image.shape[1]
    red, green, blue = cv2.split(image.astype(np.float32))
    purity = (np.abs(red - green) - (blue - np.maximum(red, green)).clip(min=0)) / (np.maximum(red, green) + 20)
    shine = np.interp(purity, _LAMP_PURITY, (0, 1)).astype(np.float32) * may_shine
    side_px = 1 | int(_LAMP_SIDE * width)
    shine *= (1 - 3 * cv2.blur(shine, (side_px, side_px))).clip(min=0)
    lamps = _LAMP_BRIGHTNESS * shine[..., None] * image
    return lamps + _GLOW_STRENGTH * blurred(lamps, _GLOW_RADIUS * width)
