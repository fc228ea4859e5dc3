"""Objects as they are laid over the surfaces of a frame."""

from dataclasses import dataclass
from enum import IntEnum

import numpy as np

Window = tuple[slice, slice]


class Tier(IntEnum):
    """From back to front. Traffic is drawn with its hidden parts, while the labels of poles and signs say where those are seen."""

    VEHICLES = 0
    FIGURES = 1
    POLES = 2
    SIGNS = 3


@dataclass(frozen=True)
class ObjectLayer:
    """An object as a frame shows it.

    Attributes:
        colors, alpha: uint8 [h,w,3] and float32 [h,w], within the window.
        flow: pixels to where it was, float32 [h,w,2]; None if it moves as what is behind it.
        order: its tier, and the row of its foot.
        identity: of a vehicle, a person or a two-wheeler; it lasts along its track, and is unique in the video.
        depth_m: along the camera's axis, float32 [h,w] or one number; None for that of the scenery behind it.
        normals: in level coordinates, float32 [h,w,3]. Like `glow`, they are only drawn for lighting.
        glow: the color that its lamps emit when they are lit, and black elsewhere; uint8 [h,w,3].
    """

    label: int
    window: Window
    colors: np.ndarray
    alpha: np.ndarray
    flow: np.ndarray | None
    order: tuple[Tier, float]
    identity: int | None = None
    depth_m: np.ndarray | float | None = None
    normals: np.ndarray | None = None
    glow: np.ndarray | None = None
