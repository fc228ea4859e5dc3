"""Renders one vehicle: its mesh in its own paint, with its own plates, under the overcast sky of the included library.

    radiance = (1 - F) reflectance * baked light + F * the mirrored street,    F = gloss (0.045 + 0.955 (1 - cos angle)^5)

Windows are a second pass, which dims what lies behind them and adds their reflection.
Source: Schlick, "An Inexpensive BRDF Model for Physically-based Rendering", 1994.
"""

from __future__ import annotations

import functools
from dataclasses import dataclass, replace

import cv2
import numpy as np

from vidgen.streets.drawing.lamps import vehicle_glow
from vidgen.streets.drawing.rasterizer import FAR_M, Triangles, corner_table, simplify
from vidgen.streets.drawing.views import develop, supersample
from vidgen.streets.library import fleet
from vidgen.streets.library.fleet import Finish
from vidgen.streets.planning.pinhole import rotation_by
from vidgen.streets.planning.plan import Vehicle
from vidgen.streets.textures import Texture

_WHITE, _SILVER, _GRAY, _BLACK = (0.68, 0.68, 0.66), (0.33, 0.345, 0.36), (0.085, 0.09, 0.1), (0.008, 0.008, 0.01)
_DARK_BLUE, _BLUE, _RED = (0.012, 0.022, 0.06), (0.035, 0.08, 0.2), (0.2, 0.014, 0.016)
_CAR_PAINTS = (_SILVER, _BLACK, _WHITE, _DARK_BLUE, _SILVER, _GRAY, _RED, _WHITE, _BLACK, _BLUE, _GRAY)
_OTHER_PAINTS = (_WHITE, _RED, _WHITE, _BLUE)
"""Reflectances. Tracks take them in turn, so that neighbors differ."""
_GLOSS = {Finish.MATTE: 0.1, Finish.GLOSSY: 0.4, Finish.PAINT: 1.0, Finish.METAL: 1.0, Finish.GLASS: 0.9, Finish.PLATE: 0.2}
_HEAD_ON_REFLECTANCE, _MAX_REFLECTANCE = 0.045, 0.5
_OPEN_LIGHT, _BOUNCED_LIGHT = 0.4, 0.06
"""A surface with less baked light than the first is partly hidden from what it would mirror. The second reaches every corner."""
_GRIME = ((0.1, 0.75), (0.55, 1.0))
"""The factor on light by meters above the road."""
_WINDOW_TINT = (0.3, 0.35, 0.34)
_BEYOND_WINDOWS = 0.12
"""The radiance of the street as it is seen through a cabin."""
_COARSE_CELL_M = 0.09
"""Details of this size are left out once they are smaller than two pixels."""
_TEXELS_PER_M, _MAX_REDUCTION = 130, 6
_PLATE_LETTERS = list("ABDEFHKLMNRSTVW")


@dataclass(frozen=True)
class Rendering:
    """A vehicle in a view.

    Attributes:
        colors: uint8 [h,w,3], not multiplied by alpha.
        alpha, depth_m: float32 [h,w]. The depth holds where alpha is not 0.
        normals, glow: see `ObjectLayer`.
    """

    colors: np.ndarray
    alpha: np.ndarray
    depth_m: np.ndarray
    normals: np.ndarray | None = None
    glow: np.ndarray | None = None


@functools.cache
def _prepare(name: str) -> tuple[Triangles, Triangles, np.ndarray, np.ndarray]:
    """Return a shape's fine and coarse triangles, and its corner tables of (normal, light) and (texel, gloss, is painted)."""
    mesh = fleet.mesh(name)
    lighting = mesh.lighting.copy()
    lighting[..., 3] = (lighting[..., 3] + _BOUNCED_LIGHT) * np.interp(-mesh.corners_m[..., 1], *_GRIME)
    finishes = mesh.finishes[:, None].repeat(3, axis=1)
    gloss = np.array([_GLOSS[finish] for finish in Finish])[finishes] * (lighting[..., 3] / _OPEN_LIGHT).clip(max=1)
    materials = np.dstack([mesh.texels_px, gloss, finishes == Finish.PAINT])
    return (
        Triangles(mesh.corners_m),
        Triangles(simplify(mesh.corners_m, _COARSE_CELL_M)),
        corner_table(lighting),
        corner_table(materials),
    )


class Bodywork:
    """The look of one track, which follows from the seed and its identity."""

    def __init__(self, vehicle: Vehicle, seed: int, *, for_lighting: bool = False) -> None:
        mesh = fleet.mesh(vehicle.shape.name)
        self._points_m = corner_table(mesh.corners_m) if for_lighting else None
        paints = _CAR_PAINTS if vehicle.shape.kind == "car" else _OTHER_PAINTS
        self._paint = paints[(seed + vehicle.identity) % len(paints)]
        self._is_glass = mesh.finishes == Finish.GLASS
        self._atlas = Texture(_atlas_with_plate(mesh, np.random.default_rng([seed % 2**64, vehicle.identity])))
        self._fine, self._coarse, self._lighting, self._materials = _prepare(vehicle.shape.name)

    def render(self, vehicle: Vehicle, camera_px: np.ndarray, size: tuple[int, int]) -> Rendering:
        """Draw it into a view of (height, width), given the matrix from level coordinates to the pixels of that view."""
        camera_px, fine_size = supersample(camera_px, size)
        factor = fine_size[0] / size[0]
        rotation = rotation_by(vehicle.pose.heading)
        projection = camera_px @ np.column_stack([rotation * vehicle.scale, vehicle.pose.position_m])

        # Find the opaque surface at each sample, and the outermost one, which may be a window.
        sample_m = projection[2, 3] / camera_px[0, 0]
        triangles = self._coarse if factor * sample_m > _COARSE_CELL_M / 2 else self._fine
        body = triangles.rasterize(projection, fine_size, ~self._is_glass)
        outermost = triangles.rasterize(projection, fine_size, self._is_glass)
        is_window = outermost.depth_m < body.depth_m
        cv2.copyTo(body.places_px, (~is_window).view(np.uint8), outermost.places_px)
        depth_m = np.minimum(body.depth_m, outermost.depth_m)

        # Shade them.
        column_px, row_px, gloss, is_painted = cv2.split(body.interpolate(self._materials))
        texels_per_sample = _TEXELS_PER_M * sample_m
        reflectances = self._reflectances(column_px, row_px, is_painted, texels_per_sample)
        light = cv2.extractChannel(body.interpolate(self._lighting), 3)
        beyond = np.float32(_BEYOND_WINDOWS) * (body.depth_m == FAR_M)
        gloss[is_window] = _GLOSS[Finish.GLASS]
        normals = _normalize(list(cv2.split(cv2.transform(outermost.interpolate(self._lighting), rotation @ np.eye(3, 4)))))
        mirrored, fresnel = _reflections(normals, camera_px)
        share = np.minimum(gloss * fresnel, _MAX_REFLECTANCE)
        radiances = []
        for reflectance, tint, street in zip(reflectances, _WINDOW_TINT, cv2.split(mirrored), strict=True):
            diffuse = (reflectance * light + beyond) * (1 - np.float32(1 - tint) * is_window)
            radiances.append(diffuse + share * (street - diffuse))
        rendering = _develop(cv2.merge(radiances), depth_m, size)
        if self._points_m is None:
            return rendering
        glow = vehicle_glow(vehicle.shape, outermost.interpolate(self._points_m))
        glow = cv2.resize(glow, size[::-1], interpolation=cv2.INTER_AREA)
        return replace(rendering, normals=cv2.merge(_normalize([cv2.resize(one, size[::-1]) for one in normals])), glow=glow)

    def _reflectances(
        self, column_px: np.ndarray, row_px: np.ndarray, is_painted: np.ndarray, texels_per_sample: float
    ) -> list[np.ndarray]:
        """Sample the atlas and paint it; returns a plane for each color."""
        atlas = self._atlas.reduced(np.full(2, 2 ** np.floor(np.log2(np.clip(texels_per_sample, 1, _MAX_REDUCTION)))))
        across, down = (atlas.shape[1::-1] / self._atlas.size_px).tolist()
        roots = cv2.split(cv2.remap(atlas, column_px * across - 0.5, row_px * down - 0.5, cv2.INTER_LINEAR))
        return [
            np.square(root * np.float32(1 / 255)) * (1 + (paint - 1) * is_painted)
            for root, paint in zip(roots, self._paint, strict=True)
        ]


def _reflections(normals: list[np.ndarray], camera_px: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return the radiance [h,w,3] that each sample mirrors, and Schlick's factor [h,w]."""
    rows, columns = (np.arange(count, dtype=np.float32) + 0.5 for count in normals[0].shape)
    rays = _normalize([a * columns + (b * rows + c)[:, None] for a, b, c in np.linalg.inv(camera_px).tolist()])
    cosine = np.abs(rays[0] * normals[0] + rays[1] * normals[1] + rays[2] * normals[2])
    x, y, _ = (ray + 2 * cosine * normal for ray, normal in zip(rays, normals, strict=True))
    ball = _mirror_ball()
    radius_px = (len(ball) - 1) / 2
    mirrored = cv2.remap(ball, radius_px * (x + 1), radius_px * (y + 1), cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
    grazing = 1 - cosine
    return mirrored, _HEAD_ON_REFLECTANCE + (1 - _HEAD_ON_REFLECTANCE) * np.square(np.square(grazing)) * grazing


@functools.cache
def _mirror_ball(side_px: int = 128) -> np.ndarray:
    """Resample the panorama by the x and y of a direction. A street looks alike ahead and behind, so z is not needed."""
    panorama = fleet.panorama()
    x, y = np.meshgrid(*[np.linspace(-1, 1, side_px, dtype=np.float32)] * 2)
    azimuth = np.arctan2(np.sqrt((1 - x**2 - y**2).clip(min=0)), x)
    columns, rows = (0.5 - azimuth / (2 * np.pi)) * panorama.shape[1], (0.5 + np.arcsin(y) / np.pi) * len(panorama)
    return cv2.remap(panorama, columns, rows, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)


def _normalize(vector: list[np.ndarray]) -> list[np.ndarray]:
    x, y, z = vector
    factor = 1 / np.sqrt(x * x + y * y + z * z + 1e-9)
    return [x * factor, y * factor, z * factor]


def _develop(radiance: np.ndarray, depth_m: np.ndarray, size: tuple[int, int]) -> Rendering:
    """Apply the tone curve, and average the samples of each pixel."""
    colors, alpha = develop(np.sqrt(np.abs(radiance)), depth_m < FAR_M, size)
    depth_m = cv2.erode(cv2.resize(depth_m, size[::-1], interpolation=cv2.INTER_NEAREST_EXACT), np.ones((3, 3), np.uint8))
    depth_m = np.minimum(depth_m, cv2.minMaxLoc(depth_m, (depth_m < FAR_M).view(np.uint8))[1] or FAR_M)
    return Rendering(colors, alpha, depth_m)


def _atlas_with_plate(mesh: fleet.Mesh, random: np.random.Generator) -> np.ndarray:
    """Letter a number plate into a copy of the atlas."""
    texels_px = mesh.texels_px[mesh.finishes == Finish.PLATE].reshape(-1, 2)
    if not len(texels_px):
        return mesh.atlas
    ink, blue = (20, 20, 20), (28, 60, 140)
    letters = "".join(random.choice(_PLATE_LETTERS, 3))
    plate = np.full((48, 208, 3), 225, np.uint8)
    plate[:, :18] = blue
    cv2.rectangle(plate, (0, 0), (207, 47), ink, 3)
    cv2.putText(plate, f"{letters[0]} {letters[1:]} {random.integers(100, 1000)}", (26, 37), ink, cv2.FontFace("sans"), 36, 600)
    left, top, width, height = cv2.boundingRect(texels_px)
    atlas = mesh.atlas.copy()
    atlas[top : top + height, left : left + width] = cv2.resize(plate, (width, height), interpolation=cv2.INTER_AREA)
    return atlas
