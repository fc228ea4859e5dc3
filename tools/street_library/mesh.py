"""Surfaces made of colored quadrilaterals, without Blender.

Lengths are in meters: x points to the right, y along the street and z up. Things are modeled with their front toward -y.
Colors are linear reflectances.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import ArrayLike

from street_library.classes import Label

Color = Sequence[float] | np.ndarray
Span = tuple[float, float]

WHITE = (1.0, 1.0, 1.0)
WHOLE_TEXTURE = np.array([[0, 0], [1, 0], [1, 1], [0, 1]], float)
"""Texture coordinates of corners that run counterclockwise from the lower left."""

_BOX_FACES = np.array([[0, 4, 5, 1], [6, 2, 3, 7], [2, 0, 1, 3], [4, 6, 7, 5], [1, 5, 7, 3], [2, 6, 4, 0]])


@dataclass(frozen=True, eq=False)
class Material:
    """How a surface reflects. Its color is the product of the face's color, the texture and the stains.

    Attributes:
        texture: linear colors float32 [H,W,3] that repeat every `tile_m` (width, height).
        stains: factors float32 [H,W,3] that lie once on `stains_m` (width, height), from the origin of the mesh.
        gloss: the mirror-like share of the light at normal incidence; 0 is matte.
        glow: the light that it emits instead of scattering any, as a multiple of its color.
        translucency: the share of the light that comes through from behind.
        lit_share: the share of its faces that shine at night.
    """

    label: Label
    texture: np.ndarray | None = None
    tile_m: Span = (1.0, 1.0)
    stains: np.ndarray | None = None
    stains_m: Span = (1.0, 1.0)
    gloss: float = 0.0
    roughness: float = 0.3
    glow: float = 0.0
    translucency: float = 0.0
    lit_share: float = 0.0


@dataclass(frozen=True)
class Faces:
    """Quadrilaterals of one material: corners [N,4,3], colors [N,3], and texture coordinates [N,4,2] unless they are tiled."""

    material: Material
    corners: np.ndarray
    colors: np.ndarray
    coordinates: np.ndarray | None


class Mesh:
    """A growing list of faces."""

    def __init__(self) -> None:
        self.parts: list[Faces] = []

    def quads(self, material: Material, corners: ArrayLike, color: Color = WHITE, coordinates: np.ndarray | None = None) -> None:
        """Add one or many quadrilaterals [...,4,3], with one color or a color each."""
        corners = np.asarray(corners, np.float32).reshape(-1, 4, 3)
        colors = np.empty((len(corners), 3), np.float32)
        colors[:] = color
        if coordinates is not None:
            coordinates = np.broadcast_to(coordinates, (len(corners), 4, 2))
        self.parts.append(Faces(material, corners, colors, coordinates))

    def box(self, material: Material, x: Span, y: Span, z: Span, color: Color = WHITE) -> None:
        """Add a box along the axes."""
        corners = np.array([(a, b, c) for a in x for b in y for c in z], np.float32)
        self.quads(material, corners[_BOX_FACES], color)

    def panel(
        self, material: Material, x: Span, y: float, z: Span, color: Color = WHITE, coordinates: np.ndarray | None = None
    ) -> None:
        """Add an upright rectangle that faces the front."""
        self.quads(material, [(x[0], y, z[0]), (x[1], y, z[0]), (x[1], y, z[1]), (x[0], y, z[1])], color, coordinates)

    def floor(self, material: Material, x: Span, y: Span, z: float, color: Color = WHITE) -> None:
        """Add a level rectangle."""
        self.quads(material, [(x[0], y[0], z), (x[1], y[0], z), (x[1], y[1], z), (x[0], y[1], z)], color)

    def tube(self, material: Material, path: ArrayLike, radii: ArrayLike, color: Color = WHITE, num_sides: int = 8) -> None:
        """Add an open tube through points [N,3], with one radius or a radius each."""
        path = np.asarray(path, float)
        tangents = unit(np.gradient(path, axis=0))
        least_followed = np.eye(3)[np.abs(tangents).max(axis=0).argmin()]
        across = unit(np.cross(tangents, least_followed))
        upward = np.cross(tangents, across)
        angles = np.linspace(0, 2 * np.pi, num_sides + 1)[:, None]
        circles = np.cos(angles) * across[:, None] + np.sin(angles) * upward[:, None]
        self.sheet(material, path[:, None] + np.reshape(radii, (-1, 1, 1)) * circles, color)

    def include(self, other: Mesh, at: tuple[float, float, float] = (0, 0, 0), turn: float = 0) -> None:
        """Add the faces of another mesh, turned counterclockwise by degrees and moved."""
        cos, sin = np.cos(np.radians(turn)), np.sin(np.radians(turn))
        rotation = np.array([[cos, sin, 0], [-sin, cos, 0], [0, 0, 1]], np.float32)
        self.parts += [replace(part, corners=part.corners @ rotation + np.float32(at)) for part in other.parts]

    def sheet(self, material: Material, grid: np.ndarray, color: Color = WHITE) -> None:
        """Add the cells of a grid of points [rows,columns,3]."""
        self.quads(material, np.stack([grid[:-1, :-1], grid[:-1, 1:], grid[1:, 1:], grid[1:, :-1]], axis=2), color)


def unit(vectors: np.ndarray) -> np.ndarray:
    """Vectors [...,3] scaled to length 1."""
    return vectors / np.maximum(np.linalg.norm(vectors, axis=-1, keepdims=True), 1e-9)


def planar_coordinates(corners: np.ndarray) -> np.ndarray:
    """The place in meters [N,4,2] of corners [N,4,3] on the plane of the axes to which their face is most parallel."""
    normals = np.cross(corners[:, 2] - corners[:, 0], corners[:, 3] - corners[:, 1])
    other_axes = np.array([[1, 2], [0, 2], [0, 1]])[np.abs(normals).argmax(axis=1)]
    return np.take_along_axis(corners, other_axes[:, None], axis=2)


def gray(reflectance: float) -> np.ndarray:
    """A neutral color."""
    return np.full(3, reflectance)


def linear(srgb: ArrayLike) -> np.ndarray:
    """The linear colors float32 of sRGB values in 0..255."""
    values = np.asarray(srgb, np.float32) / 255
    return np.where(values < 0.04045, values / 12.92, ((values + 0.055) / 1.055) ** 2.4)


def palette(codes: str) -> np.ndarray:
    """The linear colors [N,3] of hexadecimal sRGB codes that are separated by spaces."""
    return linear([list(bytes.fromhex(code)) for code in codes.split()])
