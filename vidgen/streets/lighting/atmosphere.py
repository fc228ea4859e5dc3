"""The sky, fog, and the halos of lamps.

Fog lets exp(-3 distance / visibility) of a surface's color through, and adds its own for the rest. It mixes colors and not
radiances: in those, a few meters of air turn black into gray, and the frame is left without contrast.
Source: Koschmieder's law, as in Sakaridis et al., "Semantic Foggy Scene Understanding with Synthetic Data", IJCV 2018.
"""

import cv2
import numpy as np

from vidgen.media.imaging.masks import blurred
from vidgen.media.imaging.weather import Weather
from vidgen.models.geometry.coordinates import grid
from vidgen.streets.drawing.drawing import Drawing
from vidgen.streets.lighting.daylight import Daylight, radiance_of
from vidgen.streets.lighting.scene import Scene, resize_planes
from vidgen.streets.lighting.steadying import SteadyDepth

_SKY_HEIGHT = 0.25
"""Frame widths above the horizon at which the sky has the color of its zenith."""
_VISIBILITY_M = {"sun": np.inf, "fog": 75.0, "rain": 1200.0, "snow": 500.0}
"""At full strength."""
_SMALLEST_HALO, _NUM_HALOS = 0.003, 5
"""Frame widths. Each further one is twice as wide."""


def sky(scene: Scene, daylight: Daylight) -> np.ndarray:
    """Return the radiance [3,H,W] that the sky adds to a frame."""
    elevation = ((float(scene.pinhole.horizon) - grid(*scene.size)[:, :1, 1]) / _SKY_HEIGHT).clip(0, 1)
    low, high = radiance_of(daylight.horizon), radiance_of(daylight.zenith)
    brightness = scene.surfaces.sky_alpha * scene.drawing.scenery_alpha * scene.to_pixels(scene.surfaces.clouds)
    return (low + np.sqrt(elevation) * (high - low)) * np.square(brightness)


def veil(radiance: np.ndarray, scene: Scene, weather: Weather, daylight: Daylight, steady_depth: SteadyDepth) -> None:
    """Lay the fog or the haze of a weather over a frame [3,H,W]."""
    density = 3 * weather.strength**2 / _VISIBILITY_M[weather.kind]
    if not density:
        return
    depth_m = steady_depth.of_drawing(scene.drawing) if isinstance(scene.drawing, Drawing) else scene.pixel_depth_m
    transmission = cv2.GaussianBlur(np.exp(-density * depth_m), (3, 3), 0.6)
    transmission *= 1 - scene.surfaces.sky_alpha * scene.drawing.scenery_alpha
    for plane, airlight in zip(radiance, daylight.horizon, strict=True):
        contrast = np.sqrt(np.abs(plane)) - airlight / 255
        np.square(airlight / 255 + transmission * contrast, out=plane)


def halos(glow: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Spread the radiance [3,h,w] of lamps; returns the mean of all halos, and the widest alone."""
    levels = [blurred(cv2.merge(list(glow)), _SMALLEST_HALO * glow.shape[2])]
    for _ in range(_NUM_HALOS - 1):
        levels.append(blurred(cv2.pyrDown(levels[-1]), _SMALLEST_HALO * glow.shape[2]))
    total = widest = levels.pop()
    for level in reversed(levels):
        total = level + cv2.pyrUp(total, dstsize=level.shape[1::-1])
    return np.array(cv2.split(total / _NUM_HALOS)), resize_planes(np.array(cv2.split(cv2.pyrUp(widest))), glow.shape[1:])
