"""Lights the drawings of one shot, by deferred shading.

    radiance = reflectance * (sky + sun + lamps) + glow

The photos were taken under an even sky, so their colors serve as reflectances, relative to that of asphalt. Snow changes the
reflectance. A wet road then mirrors the radiance, fog veils it, and a camera's tone curve makes an image of it.
"""

from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.media.imaging.precipitation import Observer, Precipitation
from vidgen.media.imaging.weather import FALLING, Weather
from vidgen.models.geometry.pinhole import rotation_by
from vidgen.streets.drawing.drawing import Drawing
from vidgen.streets.filmed.drawing import FilmedDrawing
from vidgen.streets.lighting import atmosphere
from vidgen.streets.lighting.daylight import Daylight, daylight_in, radiance_of
from vidgen.streets.lighting.ground import Ground
from vidgen.streets.lighting.lamps import Lamps
from vidgen.streets.lighting.scene import Scene
from vidgen.streets.lighting.snow import Snow
from vidgen.streets.lighting.steadying import SteadyDepth
from vidgen.streets.lighting.sun import Sun
from vidgen.streets.lighting.wetness import wet
from vidgen.streets.planning.plan import Plan

_NO_WEATHER = Weather("sun", 0.0)
_FULLY_RELIT = 0.5
"""Below this strength of a weather, a street keeps more and more of its own sky, exposure and colors."""
_LUMA = np.array([0.299, 0.587, 0.114])
_MIN_ASPHALT = 20
"""Levels of 255. Brightening darker footage further would show only its noise."""
_WINDOWS, _SPILL = 2.5, 0.25
"""The radiance of a white window at night, and the light that windows and lamps shed on what is near them in the frame."""
_LAMPS_BY_DAY = 0.3
"""How much the lamps of traffic show in the worst weather."""
_GLARE, _GLARE_IN_FOG = 0.12, 0.6
"""The share of a lamp's light that makes its halo."""
_SNOW_EXPOSURE = 0.4
"""By what share a camera dims the light of lamps when snow throws it back."""
_BURN_OUT = 0.03
"""The share of each color that reaches the sensor's other two, so that the middle of a lamp is whiter than its rim."""
_FALL_PERIOD_S = 4.0
_FALLING_LEVELS = (235, 130)
"""The gray of drops and flakes by day and at night."""


@dataclass(frozen=True)
class Falling:
    """The rain or snow in front of a frame: its opacity, float32 [H,W], and its gray level."""

    alpha: np.ndarray
    level: float


class Lighting:
    """The light and the weather of one shot."""

    def __init__(self, first: Plan, daylight: Daylight | None, weather: Weather | None, seed: int) -> None:
        self._weather = weather = weather or _NO_WEATHER
        self._daylight = daylight_in(weather, daylight)
        self._relit_share = 1.0 if daylight else min(1.0, weather.strength / _FULLY_RELIT)
        self._seed = seed
        self._time_s = 0.0
        self._ground = Ground(first)
        self._steady_depth = SteadyDepth()
        self._sun = Sun(self._daylight.elevation) if weather.strength_of("sun") else None
        self._snow = Snow(weather.strength) if weather.strength_of("snow") else None
        self._lamps = Lamps() if self._daylight.darkness else None
        size = weather.strength if weather.kind == "snow" else 1.0  # large flakes flash by, as they should only in a storm
        self._precipitation = Precipitation(weather, seed, _FALL_PERIOD_S, size) if weather.kind in FALLING else None

    def step(self, drawing: Drawing | FilmedDrawing) -> tuple[np.ndarray, Falling | None]:
        """Return the image of the next frame, uint8 [H,W,3], and what falls in front of it."""
        self._time_s += drawing.plan.interval_s
        self._ground.advance(drawing.plan)
        scene = Scene(drawing, self._ground, self._seed)

        radiance = _reflectance(scene, self._daylight.saturation)
        if self._snow is not None:
            self._snow.cover(radiance, scene)
        lamplight = None if self._lamps is None else self._lamps.step(scene)
        glow = self._glow(scene)
        halo, spill = (None, None) if glow is None else atmosphere.halos(scene.to_cells(glow))
        radiance *= self._light(scene, lamplight, spill)
        radiance += atmosphere.sky(scene, self._daylight)
        if glow is not None:
            radiance += glow

        if rain := self._weather.strength_of("rain"):
            wet(radiance, scene, rain)
        self._add_air(radiance, scene, halo)
        image = _develop(radiance)
        if self._relit_share < 1:
            image = cv2.addWeighted(image, self._relit_share, drawing.original, 1 - self._relit_share, 0)
        return image, self._falling(scene)

    def _glow(self, scene: Scene) -> np.ndarray | None:
        darkness = self._daylight.darkness
        lamps = max(darkness, _LAMPS_BY_DAY * (self._weather.strength - self._weather.strength_of("sun")))
        if not lamps:
            return None
        glow = scene.drawing.glow(_WINDOWS * darkness, lamps)
        if self._lamps is not None:
            self._lamps.draw_bulbs(glow, scene, darkness)
        return glow

    def _light(self, scene: Scene, lamplight: np.ndarray | None, spill: np.ndarray | None) -> np.ndarray:
        """Add up the light of the sky, of lamps and windows, and of the sun."""
        light = radiance_of(self._daylight.road)
        if lamplight is not None and spill is not None:
            exposure = 1 - _SNOW_EXPOSURE * self._weather.strength_of("snow")
            # Tail lights have a light map, so the spill is never much redder than a window.
            light = scene.to_pixels(
                light + exposure * (self._daylight.darkness * lamplight + _SPILL * np.minimum(spill, 2 * spill[1]))
            )
        if self._sun is not None:
            light = light + self._weather.strength * radiance_of(self._daylight.sun) * self._sun.step(scene)
        return light

    def _add_air(self, radiance: np.ndarray, scene: Scene, halo: np.ndarray | None) -> None:
        atmosphere.veil(radiance, scene, self._weather, self._daylight, self._steady_depth)
        if halo is not None:
            radiance += scene.to_pixels(halo * (_GLARE + _GLARE_IN_FOG * self._weather.strength_of("fog")))

    def _falling(self, scene: Scene) -> Falling | None:
        if self._precipitation is None:
            return None
        camera = self._ground.camera
        observer = Observer(scene.pinhole.matrix @ rotation_by(-camera.heading), camera.position_m, self._ground.velocity_m_s)
        alpha = self._precipitation.alpha(self._time_s, observer, scene.pixel_depth_m)
        return Falling(alpha, float(np.interp(self._daylight.darkness, (0, 1), _FALLING_LEVELS)))


def _reflectance(scene: Scene, saturation: float) -> np.ndarray:
    """Return the reflectance of each pixel relative to asphalt, [3,H,W]."""
    saturate = saturation * np.eye(3) + (1 - saturation) * _LUMA
    asphalt = (saturate @ scene.surfaces.asphalt).clip(min=_MIN_ASPHALT).astype(np.float32)
    levels = np.array(cv2.split(cv2.transform(scene.drawing.image, saturate)), np.float32)
    levels /= asphalt[:, None, None]
    return np.square(levels, out=levels)


def _develop(radiance: np.ndarray) -> np.ndarray:
    """Apply a camera's tone curve, whose shoulder keeps detail in highlights; uint8 [H,W,3]."""
    overflow = _BURN_OUT * np.maximum(radiance.max(axis=0) - 1, 0)
    planes = [np.sqrt(np.abs(np.tanh(plane + overflow))) for plane in radiance]
    return cv2.merge([cv2.convertScaleAbs(plane, alpha=255) for plane in planes])
