"""The times of day, and what weather makes of them.

A light is given as the color, 0..255, that asphalt has under it. *Radiance* is the square of a color in 0..1, so lights add up.
"""

from dataclasses import dataclass, replace

import numpy as np

from vidgen.errors import ConfigError
from vidgen.media.imaging.weather import NO_WEATHER, Weather

Color = tuple[float, ...]


@dataclass(frozen=True)
class Daylight:
    """A time of day.

    Attributes:
        zenith, horizon: the colors of the sky.
        road: the light of the sky.
        sun, elevation: the light of the sun or the moon on a surface that faces it, and its degrees above the horizon.
        saturation: factor on that of all colors.
        darkness: 0..1, how much windows, street lamps and headlights show.
    """

    zenith: Color
    horizon: Color
    road: Color
    sun: Color
    elevation: float = 42.0
    saturation: float = 1.0
    darkness: float = 0.0


DAYLIGHTS = {
    "day": Daylight(zenith=(105, 155, 235), horizon=(215, 235, 260), road=(122, 118, 110), sun=(174, 163, 144), saturation=1.2),
    "overcast": Daylight(zenith=(215, 222, 232), horizon=(255, 258, 262), road=(88, 90, 93), sun=(95, 90, 80), saturation=0.85),
    "dusk": Daylight(
        zenith=(62, 78, 135), horizon=(275, 170, 112), road=(45, 43, 53), sun=(150, 105, 48), elevation=17, darkness=0.4
    ),
    "night": Daylight(zenith=(6, 9, 20), horizon=(26, 27, 40), road=(10, 12, 18), sun=(20, 25, 36), saturation=0.8, darkness=1.0),
}
_IN_SHADE = np.array([0.27, 0.35, 0.5])
"""Factors on the light of the sky under the strongest sun, for which a camera closes its aperture."""
_CLOUD_TINT = np.array([0.96, 1.0, 1.07])
_CLOUD_BRIGHTNESS = {"rain": 0.8, "fog": 0.85, "snow": 0.95}
_FULL_COVER = 0.8
"""The strength from which clouds hide the color of the sky."""


def chosen_light(light: str | None, weather: str | None) -> tuple[Daylight | None, Weather | None]:
    """Read the options of a street. A weather without strength is none.

    Raises:
        ConfigError: one is unknown.
    """
    if light is not None and light not in DAYLIGHTS:
        raise ConfigError(f"`light` {light}: expected one of {', '.join(DAYLIGHTS)}")
    chosen = None if weather in (None, NO_WEATHER) else Weather.parse(str(weather))
    return None if light is None else DAYLIGHTS[light], chosen if chosen and chosen.strength else None


def radiance_of(color: Color | np.ndarray) -> np.ndarray:
    """Return the radiance of a color, float32 [3,1,1]."""
    return np.square(np.asarray(color, np.float32) / 255)[:, None, None]


def daylight_in(weather: Weather, daylight: Daylight | None) -> Daylight:
    """Adapt a time of day to a weather. Without one, the sun shines by day, and all else comes from an overcast sky."""
    if weather.kind == "sun":
        daylight = daylight or DAYLIGHTS["day"]
        shade = _mix(daylight.road, _IN_SHADE * daylight.road, weather.strength * (1 - daylight.darkness))
        return replace(daylight, road=shade)
    daylight = daylight or DAYLIGHTS["overcast"]
    cover = min(1, weather.strength / _FULL_COVER)
    clouds = _CLOUD_TINT * _CLOUD_BRIGHTNESS[weather.kind] * np.mean([daylight.zenith, daylight.horizon])
    return replace(
        daylight,
        zenith=_mix(daylight.zenith, clouds, cover),
        horizon=_mix(daylight.horizon, clouds, cover),
        road=_mix(daylight.road, _CLOUD_TINT * np.mean(daylight.road), cover),
    )


def _mix(color: Color, other: np.ndarray, share: float) -> Color:
    return tuple((color + share * (other - color)).tolist())
