"""Exports cars, trucks, buses and the tram as meshes; `vidgen.streets.library.fleet` describes the file."""

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import bpy
import cv2
import numpy as np
from safetensors.numpy import save

from street_library import baking, develop, shaders, transit
from street_library.assets import Assets
from street_library.baking import NORMAL, POSITION, Occluder
from street_library.mesh import WHOLE_TEXTURE, Mesh
from street_library.stage import Stage, move_points, points_of

MATTE, GLOSSY, PAINT, METAL, GLASS, PLATE = range(6)
"""The values of `vidgen.streets.library.fleet.Finish`."""
TEXEL, _FINISH = np.s_[..., 6:8], np.s_[:, 0, 8]
_MAX_TRIANGLES = 18_000
_EDGES_PER_HEIGHT = 4
_ATLAS_WIDTH_PX, _MARGIN_PX = 512, 8
_NUM_HULL_POINTS = 56
_PLATE_M = (0.52, 0.115)
TO_CAMERA_AXES = np.array([[-1, 0, 0], [0, 0, -1], [0, -1, 0]])
_HALVES = [[0, 1, 2], [0, 2, 3]]
_MAX_RADIANCE = 4.0
_BODY_NAMES = r"carPaint|chapa_roja|color-beige|first-?color|red-cabin|red-color|accentColor"
_WINDOW_NAMES = r"glass$|cristales|dark-?glass|black-glass"
_RED_LAMP_NAMES = r"glass_red|faros_rojos|redlights"
_METAL_NAMES = r"chrome|mirror"
_BLACK_NAMES = r"rubber|tires|neumaticos|plastic|interior|lowparts|holes|asientos|black_glossy|darkMatte"
"""Of the materials of imported models."""


@dataclass(frozen=True)
class Body:
    """A vehicle of the catalog, or the tram if it has no `model`.

    Attributes:
        kind, share: its class, and how common it is there.
        plates_m: the heights of its number plates, front and rear.
        size_m: its width, length and height, where the catalog's are wrong.
        roof_m: the height at which its aerial is cut off.
    """

    name: str
    kind: str
    share: float
    model: str | None = None
    plates_m: tuple[float, ...] = ()
    size_m: tuple[float, float, float] | None = None
    roof_m: float = np.inf


BODIES = (
    Body("hatchback", "car", 0.3, "BlendSwap-CC-BY/fordFocus", (0.46, 0.82)),
    Body("compact", "car", 0.15, "Scopia/seat_leon", (0.42, 0.52)),
    Body("minivan", "car", 0.12, "Scopia/renault-scenic", (0.47, 0.6), roof_m=1.62),
    Body("suv", "car", 0.2, "Scopia/suv", (0.56, 0.86)),
    Body("wagon", "car", 0.2, "Scopia/suv", (0.5, 0.76), (2.0, 4.7, 1.44)),
    Body("van", "car", 0.025, "Scopia/van", (0.44,)),
    Body("city car", "car", 0.005, "Scopia/smart-car", (0.4, 0.86)),
    Body("box truck", "truck", 0.8, "Scopia/truck"),
    Body("semi-trailer", "truck", 0.2, "BlendSwap-CC-BY/dafTruck"),
    Body("city bus", "bus", 0.6, "Scopia/cityBus"),
    Body("coach", "bus", 0.4, "Scopia/bus"),
    Body("tram", "train", 1.0),
)


@dataclass(frozen=True)
class Part:
    """The triangles [N,3,8] of one material, with texture coordinates, and its linear colors [h,w,3]."""

    triangles: np.ndarray
    colors: np.ndarray
    finish: int


def write(assets: Assets, panorama: np.ndarray, folder: Path) -> None:
    """Write all bodies, the street that they mirror, and the tone curve of the library's camera."""
    radiances = _MAX_RADIANCE * np.linspace(0, 1, 256) ** 2
    arrays = {
        "panorama": cv2.resize(panorama.astype(np.float32), (256, 128), interpolation=cv2.INTER_AREA).astype(np.float16),
        "tones": develop.tone_curve(radiances).round().astype(np.uint8),
    }
    for body in BODIES:
        parts = list(_parts_of(body, Stage(panorama.astype(np.float32), folder.parent), assets))
        baked = _bake(parts)
        arrays[f"{body.name} hull"] = baked.pop("hull")
        write_arrays(folder, body.name, baked)
    index = json.dumps([(body.name, body.kind, body.share) for body in BODIES])
    write_arrays(folder, "fleet", arrays | {"bodies": np.frombuffer(index.encode(), np.uint8)})


def write_arrays(folder: Path, name: str, arrays: dict[str, np.ndarray]) -> None:
    """Write a file of `vidgen.streets.library.mesh_files`."""
    folder.mkdir(parents=True, exist_ok=True)
    content = save({key: np.ascontiguousarray(value) for key, value in arrays.items()})
    (folder / f"{name.replace(' ', '-')}.safetensors").write_bytes(content)


def _parts_of(body: Body, stage: Stage, assets: Assets) -> Iterator[Part]:
    if body.model is None:
        yield from _procedural_parts(transit.tram())
        return
    data = stage.load(assets.catalog[body.model], body.size_m)
    move_points(data, np.minimum(points_of(data), (np.inf, np.inf, body.roof_m)))
    triangles, slots = triangles_of(decimate(data, _MAX_TRIANGLES, stage))
    for slot, material in enumerate(data.materials):
        yield Part(triangles[slots == slot], *look_of(material))
    for toward, height_m in zip((1, -1), body.plates_m, strict=False):
        yield _plate(Occluder(triangles), toward, height_m)
    if body.name == "city bus":
        rear = Mesh()
        rear.include(transit.bus_rear(assets, np.random.default_rng(0)), (0, points_of(data)[:, 1].max(), 0), turn=180)
        yield from _procedural_parts(rear)


def decimate(data: bpy.types.Mesh, max_triangles: int, stage: Stage) -> bpy.types.Mesh:
    """Collapse edges until a mesh has few enough triangles."""
    thing = stage.place(data)
    thing.modifiers.new("fewer", "DECIMATE").ratio = min(1, max_triangles / len(data.loop_triangles))
    return thing.evaluated_get(bpy.context.evaluated_depsgraph_get()).to_mesh()


def triangles_of(data: bpy.types.Mesh) -> tuple[np.ndarray, np.ndarray]:
    """Return the triangles [N,3,8] of a mesh, and the slot of each one's material."""
    points = points_of(data)[[loop.vertex_index for loop in data.loops]]
    normals = [normal.vector[:] for normal in data.corner_normals]
    texels = [texel.vector[:] for texel in data.uv_layers[0].uv] if data.uv_layers else np.zeros((len(points), 2))
    loops = np.array([face.loops[:] for face in data.loop_triangles])
    return np.hstack([points, normals, texels])[loops], np.array([face.material_index for face in data.loop_triangles])


def colors_of(material: bpy.types.Material) -> tuple[np.ndarray, np.ndarray]:
    """Return the linear colors [h,w,3] of an imported material, and their opacity [h,w]."""
    texture = shaders.texture_of(material)
    if not texture:
        return np.ones((1, 1, 3)) * shaders.color_of(material), np.ones((1, 1))
    pixels = np.reshape(texture.pixels[:], (*texture.size[:][::-1], 4))[::-1]
    return pixels[..., :3] ** 2.2, pixels[..., 3]


def look_of(material: bpy.types.Material) -> tuple[np.ndarray, int]:
    """Return the colors and the finish that the name of an imported material calls for."""

    def is_named(pattern: str) -> bool:
        return re.search(pattern, material.name.split(".")[0], re.IGNORECASE) is not None

    texture = shaders.texture_of(material)
    white = np.ones((1, 1, 3))
    colors, opacity = colors_of(material)
    colors = colors * opacity[..., None]
    if is_named(_BODY_NAMES):
        return white * (colors.mean(axis=2, keepdims=True) / 0.4).clip(max=1) if texture else white, PAINT
    if is_named(_WINDOW_NAMES) and not is_named("white"):
        return 0 * white, GLASS
    if is_named(_RED_LAMP_NAMES):
        return white * (0.4, 0.008, 0.008), GLOSSY
    if is_named(_METAL_NAMES):
        return 0.5 * white, METAL
    if is_named(_BLACK_NAMES) and not texture:
        return 0.018 * white, MATTE
    return 0.8 * colors, GLOSSY


def _procedural_parts(mesh: Mesh) -> Iterator[Part]:
    for faces in mesh.parts:
        colors = faces.colors[:1, None] if faces.material.texture is None else faces.material.texture
        yield Part(_split_quads(faces.corners), colors, GLOSSY if faces.material.gloss else MATTE)


def _split_quads(quads: np.ndarray) -> np.ndarray:
    """Make triangles [2N,3,8] of quadrilaterals [N,4,3], each of which shows a whole texture."""
    corners = quads[:, _HALVES].reshape(-1, 3, 3)
    normals = baking.face_normals(corners)[:, None].repeat(3, axis=1)
    return np.concatenate([corners, normals, np.tile(WHOLE_TEXTURE[_HALVES], (len(quads), 1, 1))], axis=2)


def _plate(body: Occluder, toward: int, height_m: float) -> Part:
    """Put a blank plate where rays along the y axis meet the body."""
    start_m, gap_m = 10, 0.012
    x, z = ((WHOLE_TEXTURE - 0.5) * _PLATE_M + (0, height_m)).T
    probes = np.column_stack([x / 4, np.full(4, -toward * start_m), z])
    y = toward * (body.distances(probes, np.tile((0, toward, 0), (4, 1))).min() - start_m - gap_m)
    return Part(_split_quads(np.column_stack([toward * x, np.full(4, y), z])[None]), np.ones((24, 104, 3)), PLATE)


def _bake(parts: list[Part]) -> dict[str, np.ndarray]:
    """Return the arrays of one body."""
    triangles, atlas, _ = pack_atlas(parts, _ATLAS_WIDTH_PX)
    triangles = baking.subdivide(triangles, triangles[..., 2].max() / _EDGES_PER_HEIGHT)
    is_glass = triangles[_FINISH] == GLASS
    opaque = Occluder(triangles[~is_glass])
    triangles = np.concatenate([opaque.visible_sides(triangles[~is_glass]), Occluder(triangles).visible_sides(triangles[is_glass])])
    light = opaque.irradiance(triangles)[..., None]
    corners = [triangles[POSITION] @ TO_CAMERA_AXES, triangles[NORMAL] @ TO_CAMERA_AXES, light, triangles[TEXEL]]
    steps = np.repeat([2000, 100, 100, 8], [3, 3, 1, 2])
    whole_numbers = (np.concatenate(corners, axis=2) * steps).round().astype(np.int16)
    vertices, faces = np.unique(whole_numbers.reshape(-1, len(steps)), axis=0, return_inverse=True)
    return {
        "vertices": vertices,
        "steps": steps.astype(np.float32),
        "faces": faces.reshape(-1, 3).astype(np.uint16),
        "finishes": triangles[_FINISH].astype(np.uint8),
        "atlas": encode_atlas(atlas, ".png"),
        "hull": (_hull_of(triangles[POSITION].reshape(-1, 3)) @ TO_CAMERA_AXES).astype(np.float32),
    }


def encode_atlas(atlas: np.ndarray, suffix: str) -> np.ndarray:
    """Encode the square roots of linear colors as an image file."""
    return cv2.imencode(suffix, (255 * np.sqrt(atlas.clip(0, 1))).round().astype(np.uint8)[..., ::-1])[1]


def pack_atlas(parts: list[Part], width_px: int) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    """Stack the textures. Returns triangles with their new texels and their finish, the stack, and each row's finish."""
    strips, triangles, finishes, tops = [], [], [], {}
    for part in parts:
        factor = min(1, (width_px - 2 * _MARGIN_PX) / max(part.colors.shape))
        colors = cv2.resize(part.colors.astype(np.float32), None, fx=factor, fy=factor, interpolation=cv2.INTER_AREA)
        height, width, _ = colors.shape
        key = colors.tobytes(), part.finish
        if key not in tops:
            tops[key] = sum(map(len, strips))
            margins = ((_MARGIN_PX, _MARGIN_PX), (_MARGIN_PX, width_px - _MARGIN_PX - width), (0, 0))
            strips.append(np.pad(colors, margins, mode="edge"))
            finishes += [part.finish] * len(strips[-1])
        own = np.pad(part.triangles, ((0, 0), (0, 0), (0, 1)), constant_values=part.finish)
        shares = (own[TEXEL] - np.floor(own[TEXEL].mean(axis=1, keepdims=True))).clip(0, 1)
        own[TEXEL] = shares * (width - 1, 1 - height) + (0, tops[key] + height - 1) + _MARGIN_PX + 0.5
        triangles.append(own)
    return np.concatenate(triangles), np.concatenate(strips), np.array(finishes)


def _hull_of(points: np.ndarray) -> np.ndarray:
    """Choose the symmetric points that best span the convex hull, without the mirrors."""
    half_width = np.abs(points[points[:, 2] < 0.5 * points[:, 2].max(), 0]).max()
    points = np.unique(points[(points[:, 0] >= 0) & (points[:, 0] <= half_width)], axis=0)
    rays = baking.directions(600)
    supports = points @ rays[rays[:, 0] >= 0].T
    chosen = [int(points[:, 2].argmin())]
    while len(chosen) < _NUM_HULL_POINTS // 2:
        chosen.append(int(np.square((supports - supports[chosen].max(axis=0)).clip(min=0)).sum(axis=1).argmax()))
    return np.concatenate([points[chosen], points[chosen] * (-1, 1, 1)])
