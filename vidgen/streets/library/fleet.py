"""The meshes of cars, trucks, buses and the tram, which all street models share.

The file of a body has "vertices" in whole "steps" (position, normal, baked light, texel), "faces", their "finishes" and an "atlas".
The file "fleet" lists the bodies with their hulls. weights/shipped/street-credits.txt names the models' makers.
"""

import functools
import json
from dataclasses import dataclass
from enum import IntEnum

import numpy as np

from vidgen.media import images
from vidgen.streets.library import mesh_files
from vidgen.streets.planning.plan import Shape

MAX_RADIANCE = 4.0
"""Where `tone_curve` ends; the sky has about 1.3."""


class Finish(IntEnum):
    """How a triangle reflects light. Each vehicle has its own `PAINT` and its own `PLATE`."""

    MATTE = 0
    GLOSSY = 1
    PAINT = 2
    METAL = 3
    GLASS = 4
    PLATE = 5


@dataclass(frozen=True)
class Mesh:
    """N one-sided triangles, in a vehicle's own coordinates.

    Attributes:
        corners_m: float32 [N,3,3].
        lighting: the normal at each corner, and the radiance of white paint there, float32 [N,3,4].
        texels_px: where each corner lies in the atlas, float32 [N,3,2].
        finishes: uint8 [N].
        atlas: the square roots of reflectances, uint8 [H,W,3].
    """

    corners_m: np.ndarray
    lighting: np.ndarray
    texels_px: np.ndarray
    finishes: np.ndarray
    atlas: np.ndarray


@functools.cache
def shapes() -> tuple[Shape, ...]:
    """Read what planning needs to know about each body."""
    arrays = mesh_files.read("fleet")
    bodies = json.loads(arrays["bodies"].tobytes())
    return tuple(Shape(name, kind, share, arrays[f"{name} hull"].astype(float)) for name, kind, share in bodies)


@functools.cache
def mesh(name: str) -> Mesh:
    """Read the mesh of a shape."""
    arrays = mesh_files.read(name)
    corners = (arrays["vertices"] / arrays["steps"])[arrays["faces"]]
    corners_m, lighting, texels_px = map(np.ascontiguousarray, np.split(corners, [3, 7], axis=2))
    return Mesh(corners_m, lighting, texels_px, arrays["finishes"], images.decode(arrays["atlas"].tobytes(), name))


@functools.cache
def panorama() -> np.ndarray:
    """Read the radiance of the street that paint and glass mirror: float32 [H,W,3], equirectangular."""
    return mesh_files.read("fleet")["panorama"].astype(np.float32)


@functools.cache
def tone_curve() -> np.ndarray:
    """Read the level that the included library's camera gives to 255 sqrt(radiance / `MAX_RADIANCE`), uint8 [256]."""
    return mesh_files.read("fleet")["tones"]
