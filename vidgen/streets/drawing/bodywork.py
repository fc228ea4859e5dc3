"""Renders one vehicle: its mesh in its own paint, with its own plates, under the overcast sky of the included library.

    radiance = (1 - F) reflectance * baked light + F * the mirrored street,    F = gloss (0.045 + 0.955 (1 - cos angle)^5)

Windows are a second pass, which dims what lies behind them and adds their reflection.
Source: Schlick, "An Inexpensive BRDF Model for Physically-based Rendering", 1994.
"""

import functools

import cv2
import numpy as np

from vidgen.models.geometry.pinhole import rotation_by
from vidgen.streets.drawing.impostors import Impostor, hull_in_view
from vidgen.streets.drawing.lamps import vehicle_glow
from vidgen.streets.drawing.rasterizer import FAR_M, Triangles, corner_table, simplify
from vidgen.streets.drawing.views import develop, lens_blur, supersample
from vidgen.streets.library import fleet
from vidgen.streets.library.fleet import Finish
from vidgen.streets.planning.plan import Vehicle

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
_CELLS_M, _MAX_CELL_PX = (0.0, 0.04, 0.09), 1.6
"""Details of each size are left out once they are smaller than so many pixels."""
_TEXELS_PER_M, _MAX_HALVINGS = 130, 2
_NUM_NEAR_VEHICLES = 6
"""Whose atlases are kept. More would mostly be those of vehicles that have passed."""
_PLATE_LETTERS = list("ABDEFHKLMNRSTVW")


def render(
    vehicle: Vehicle,
    seed: int,
    camera_px: np.ndarray,
    size: tuple[int, ...],
    *,
    for_lighting: bool = False,
    paint: np.ndarray | None = None,
) -> Impostor:
    """Draw a vehicle for a view of (height, width), given the matrix from level coordinates to the pixels of that view.

    Its plates follow from the seed and its identity. So does its paint, unless those reflectances [3] are given.
    """
    if paint is None:
        paints = _CAR_PAINTS if vehicle.shape.kind == "car" else _OTHER_PAINTS
        paint = np.array(paints[(seed + vehicle.identity) % len(paints)])
    name, rotation = vehicle.shape.name, rotation_by(vehicle.pose.heading)
    camera_px, fine_size = supersample(camera_px, size)
    projection = camera_px @ np.column_stack([rotation * vehicle.scale, vehicle.pose.position_m])
    density, sample_m = fine_size[0] / size[0], max(0, projection[2, 3] / camera_px[0, 0])

    # Find the opaque surface at each sample, and the outermost one, which may be a window.
    cell_m = max(cell_m for cell_m in _CELLS_M if cell_m <= _MAX_CELL_PX * density * sample_m)
    body, outermost = (triangles.rasterize(projection, fine_size) for triangles in _triangles(name, cell_m))
    is_window = outermost.depth_m < body.depth_m
    cv2.copyTo(body.places_px, (~is_window).view(np.uint8), outermost.places_px)
    depth_m = np.minimum(body.depth_m, outermost.depth_m)

    # Shade them.
    materials, coats = _tables(name)
    column_px, row_px, light, is_painted = cv2.split(body.interpolate(materials))
    x, y, z, gloss = cv2.split(outermost.interpolate(coats))
    cos, _, sin = rotation[0].tolist()
    normals = _normalize([cv2.addWeighted(x, cos, z, sin, 0), y, cv2.addWeighted(z, cos, x, -sin, 0)])
    mirrored, fresnel = _reflections(normals, camera_px)
    share = np.minimum(gloss * fresnel, _MAX_REFLECTANCE)
    diffuse = _reflectances(vehicle, seed, paint, column_px, row_px, is_painted, sample_m) * cv2.merge([light] * 3)
    cv2.add(diffuse, np.full((1, 3), _BEYOND_WINDOWS), diffuse, (is_window & (body.depth_m == FAR_M)).view(np.uint8))
    cv2.copyTo(cv2.transform(diffuse, np.diag(_WINDOW_TINT)), is_window.view(np.uint8), diffuse)
    radiance = cv2.blendLinear(mirrored, diffuse, share, 1 - share)

    glow = None
    if for_lighting:
        glow = lens_blur(vehicle_glow(vehicle, outermost.interpolate(_points_table(name))), density)
    return Impostor(
        develop(np.sqrt(np.abs(radiance)), depth_m < FAR_M, density),
        _extend_depth(depth_m),
        cv2.merge(normals) if for_lighting else None,
        glow,
        hull_in_view(vehicle.hull_m, camera_px),
        density,
    )


@functools.cache
def _triangles(name: str, cell_m: float) -> list[Triangles]:
    """Return the opaque triangles of a shape and those of its windows, without details below some size."""
    mesh = fleet.mesh(name)
    points_m, is_glass = mesh.corners_m.reshape(-1, 3), mesh.finishes == Finish.GLASS
    is_kept = np.ones_like(is_glass)
    if cell_m:
        points_m, is_kept = simplify(points_m, np.arange(len(points_m)).reshape(-1, 3), cell_m)
        is_plate = mesh.finishes == Finish.PLATE  # it must not sink into the coarser body
        points_m.reshape(-1, 3, 3)[is_plate] = (mesh.corners_m + cell_m / 2 * mesh.lighting[..., :3])[is_plate]
        is_kept |= is_plate
    return [Triangles(points_m.reshape(-1, 3, 3), np.flatnonzero(is_kept & part)) for part in (~is_glass, is_glass)]


@functools.cache
def _points_table(name: str) -> np.ndarray:
    return corner_table(fleet.mesh(name).corners_m)


@functools.cache
def _tables(name: str) -> tuple[np.ndarray, np.ndarray]:
    """Return a shape's corner tables of (texel, light, is painted) and of (normal, gloss)."""
    mesh = fleet.mesh(name)
    light = (mesh.lighting[..., 3] + _BOUNCED_LIGHT) * np.interp(-mesh.corners_m[..., 1], *_GRIME)
    finishes = mesh.finishes[:, None].repeat(3, axis=1)
    openness = np.where(finishes == Finish.GLASS, 1, (light / _OPEN_LIGHT).clip(max=1))
    gloss = np.array([_GLOSS[finish] for finish in Finish])[finishes] * openness
    materials = np.dstack([mesh.texels_px, light, finishes == Finish.PAINT])
    return corner_table(materials), corner_table(np.dstack([mesh.lighting[..., :3], gloss]))


def _reflectances(
    vehicle: Vehicle,
    seed: int,
    paint: np.ndarray,
    column_px: np.ndarray,
    row_px: np.ndarray,
    is_painted: np.ndarray,
    sample_m: float,
) -> np.ndarray:
    """Sample the atlas and paint it, float32 [h,w,3]."""
    halvings = min(int(np.log2(max(1, _TEXELS_PER_M * sample_m))), _MAX_HALVINGS)
    name, factor = vehicle.shape.name, 0.5**halvings
    atlas = _near_atlas(name, (seed % 2**64, vehicle.identity), halvings) if halvings < _MAX_HALVINGS else _far_atlas(name)
    roots = cv2.remap(atlas, column_px * factor - 0.5, row_px * factor - 0.5, cv2.INTER_LINEAR)
    painted = cv2.transform(roots, np.diag(np.sqrt(paint)))
    return np.square(cv2.copyTo(painted, (is_painted > 0.5).view(np.uint8), roots) * np.float32(1 / 255))


@functools.lru_cache(_NUM_NEAR_VEHICLES)
def _near_atlas(name: str, plate: tuple[int, int], halvings: int) -> np.ndarray:
    return _atlas(name, plate, halvings)


@functools.cache
def _far_atlas(name: str) -> np.ndarray:
    """Return the atlas that all far vehicles of a shape share, since their plates are too small to read."""
    return _atlas(name, (0, 0), _MAX_HALVINGS)


def _atlas(name: str, plate: tuple[int, int], halvings: int) -> np.ndarray:
    atlas = _atlas_with_plate(fleet.mesh(name), np.random.default_rng(plate))
    return cv2.resize(atlas, None, fx=0.5**halvings, fy=0.5**halvings, interpolation=cv2.INTER_AREA)


def _reflections(normals: list[np.ndarray], camera_px: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return the radiance [h,w,3] that each sample mirrors, and Schlick's factor [h,w]."""
    rows, columns = (np.arange(count, dtype=np.float32) + 0.5 for count in normals[0].shape)
    rays = _normalize([a * columns + (b * rows + c)[:, None] for a, b, c in np.linalg.inv(camera_px).tolist()])
    cosine = np.abs(rays[0] * normals[0] + rays[1] * normals[1] + rays[2] * normals[2])
    x, y = (cv2.scaleAdd(cosine * normals[axis], 2, rays[axis]) for axis in (0, 1))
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


def _extend_depth(depth_m: np.ndarray) -> np.ndarray:
    """Continue the depth of a vehicle under its blurred outline, and beyond."""
    _, farthest_m, _, _ = cv2.minMaxLoc(depth_m, (depth_m < FAR_M).view(np.uint8))
    return np.minimum(cv2.erode(depth_m, np.ones((3, 3), np.uint8)), farthest_m or FAR_M)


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
