"""Rain or snow in front of an animation. It loops with the animation's length."""

import math
from collections.abc import Iterator
from dataclasses import replace

import cv2
import numpy as np

from vidgen.animation.results import Animation
from vidgen.media.imaging.precipitation import Observer, Precipitation, overlay
from vidgen.media.imaging.weather import Weather

_MAX_PERIOD_S = 20.0
_LEVEL_BY_BRIGHTNESS = ((0, 110), (130, 250))
"""The gray of drops and flakes, by the mean of the photo: they are lit as its scene is."""
_DENSITY, _CONTRAST = 4.0, 1.5
"""Factors on the number and the opacity of particles. A street also has wet or white ground to show its weather."""
_HAZE = 0.1
"""The opacity of all that falls too far away to be seen, at full strength."""


def add_weather(animation: Animation, weather: Weather, seed: int) -> Animation:
    """Let rain or snow fall in each frame."""
    duration_s = float((animation.num_frames or 0) / animation.frame_rate) or _MAX_PERIOD_S
    denser = replace(weather, strength=_DENSITY * weather.strength)
    precipitation = Precipitation(denser, seed, period_s=duration_s / math.ceil(duration_s / _MAX_PERIOD_S))
    brightness = float(animation.original[0].mean())
    level = float(np.interp(brightness, *_LEVEL_BY_BRIGHTNESS))
    haze = _HAZE * weather.strength

    def frames() -> Iterator[np.ndarray]:
        for index, frame in enumerate(animation.frames):
            size = frame.shape[:2]
            alpha = precipitation.alpha(
                float(index / animation.frame_rate), Observer.on_tripod(*size), np.broadcast_to(np.inf, size)
            )
            hazy = cv2.convertScaleAbs(frame[..., :3], alpha=1 - haze, beta=haze * brightness)
            yield overlay(hazy, np.tanh(_CONTRAST * alpha), level)

    return replace(animation, frames=frames())
