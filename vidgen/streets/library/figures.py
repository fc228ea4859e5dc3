"""The meshes of pedestrians, riders and two-wheelers, which all street models share.

The file of a figure has "vertices" in whole "steps" (normal, baked light, texel, and a position for each key frame), "faces",
an "atlas", and the "pieces" that its rows belong to.
"""

import functools
from dataclasses import dataclass
from enum import IntEnum

import numpy as np

from vidgen.media import images
from vidgen.streets.library import mesh_files


class Piece(IntEnum):
    """What a texture covers. The last two are those of a two-wheeler, and come last in an atlas."""

    PLAIN = 0
    TOP = 1
    TROUSERS = 2
    FRAME = 3
    MOUNT = 4


@dataclass(frozen=True)
class AnimatedMesh:
    """A figure of V vertices, in its own coordinates and in units of its height.

    Attributes:
        key_frames: float32 [K,V,3]: at rest, and then along a cycle of steps or pedal strokes, if it has one.
        normals: at rest, float32 [V,3].
        surface: the column and the row in the atlas as shares of its size, and the baked light; float32 [V,3].
        faces: int32 [N,3].
        atlas: the square roots of reflectances, uint8 [H,W,3].
        pieces: of its rows, uint8 [H].
    """

    key_frames: np.ndarray
    normals: np.ndarray
    surface: np.ndarray
    faces: np.ndarray
    atlas: np.ndarray
    pieces: np.ndarray

    def points_at(self, phase: float, swing: float) -> np.ndarray:
        """Blend the key frames into vertices [V,3]; see `Figure` for the arguments."""
        rest, cycle = self.key_frames[0], self.key_frames[1:]
        if not len(cycle):
            return rest
        whole, share = divmod(float(phase) * len(cycle), 1)
        before, after = cycle.take([int(whole), int(whole) + 1], axis=0, mode="wrap")
        return rest + float(swing) * (before + share * (after - before) - rest)


@functools.cache
def count(kind: str) -> int:
    """Read how many meshes a kind of figure has."""
    return mesh_files.count(kind)


@functools.cache
def mesh(kind: str, number: int) -> AnimatedMesh:
    """Read one of the meshes of a kind."""
    arrays = mesh_files.read(f"{kind} {number}")
    vertices = arrays["vertices"] / arrays["steps"]
    normals, light, texels_px, positions = np.split(vertices, [3, 4, 6], axis=1)
    atlas = images.decode(arrays["atlas"].tobytes(), kind)
    surface = np.hstack([texels_px / atlas.shape[1::-1], light]).astype(np.float32)
    key_frames = positions.reshape(len(vertices), -1, 3).swapaxes(0, 1).copy()
    return AnimatedMesh(key_frames, normals, surface, arrays["faces"].astype(np.int32), atlas, arrays["pieces"])
