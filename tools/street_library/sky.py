"""The one daylight of the library: the light that a bright overcast sky sheds, and the clouds that a camera sees in it."""

import cv2
import numpy as np

from street_library.mesh import unit
from street_library.textures import noise

HAZE = np.array([1.25, 1.32, 1.42], np.float32)
"""The radiance of the sky at the horizon."""
_VEILED_SUN = unit(np.array([-0.35, -0.55, 0.75]))
_GROUND = 0.15


def daylight() -> np.ndarray:
    """Radiance [H,W,3] in Blender's equirectangular projection: brighter toward the zenith and around a veiled sun behind us."""
    elevation = np.linspace(np.pi / 2, -np.pi / 2, 128)[:, None]
    azimuth = np.linspace(np.pi, -np.pi, 256)
    directions = np.stack(
        np.broadcast_arrays(np.cos(elevation) * np.cos(azimuth), np.cos(elevation) * np.sin(azimuth), np.sin(elevation)), -1
    )
    dome = HAZE * (1 + 0.35 * directions[..., 2:])
    glow = np.exp(7 * (directions @ _VEILED_SUN - 1))[..., None] * [3.4, 3.0, 2.4]
    return np.where(directions[..., 2:] > 0, dome + glow, _GROUND).astype(np.float32)


def clouds(rng: np.random.Generator, shape: tuple[int, int], horizon_px: float) -> np.ndarray:
    """The radiance [H,W,3] of a layer of soft clouds, seen with a focal length of one width. It fades into haze at the horizon."""
    y, x = np.indices(shape, np.float32)
    rise = np.maximum(horizon_px - y, 0) / shape[1]
    distance = 1 / (rise + 0.14)  # the offset stands for the curvature of the layer
    texels = (110 * distance * (x / shape[1] - 0.5), 80 * distance)
    layer = noise(rng, (512, 512), 1.75, longest_px=170)
    thickness = cv2.remap(layer, *texels, cv2.INTER_CUBIC, borderMode=cv2.BORDER_WRAP)
    shade = (0.5 + 0.5 * np.tanh(0.8 * thickness)) * (1 - np.exp(-rise / 0.08))
    return HAZE * (0.98 - shade[..., None] * np.float32([0.54, 0.51, 0.45]))
