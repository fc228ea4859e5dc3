"""Exports pedestrians, riders and two-wheelers as meshes with key frames; `vidgen.streets.library.figures` describes the file."""

from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import bpy  # isort: skip (it provides bmesh)
import bmesh
import cv2
import numpy as np

from street_library import fleet, poses, shaders
from street_library.assets import Assets
from street_library.baking import NORMAL, POSITION, Occluder
from street_library.fleet import TEXEL, TO_CAMERA_AXES, Part
from street_library.stage import Stage, edges_of, points_of

PLAIN, TOP, TROUSERS, FRAME, MOUNT = range(5)
"""The values of `vidgen.streets.library.figures.Piece`."""
_MAX_TRIANGLES, _ATLAS_WIDTH_PX = 3600, 272
_KEY_FRAMES = np.s_[..., 8:-1]
_REFLECTANCE = 0.7
"""The textures are as bright as pictures of clothes, which is more than cloth reflects."""
_STEPS_PER_HEIGHT = 2000
_GIRTH = 1.12
"""The models are slimmer than people in coats."""


@dataclass(frozen=True)
class Person:
    """A model of the catalog.

    Attributes:
        top, trousers: the first letters of the materials that may be dyed.
        has_free_arms: whether its hands do not rest on its body.
    """

    model: str
    top: str | None = None
    trousers: str | None = None
    has_free_arms: bool = False


@dataclass(frozen=True)
class Mount:
    """A two-wheeler of the catalog, the place of its rider's hips, and the rider's key frames."""

    model: str
    saddle_m: tuple[float, float, float]
    key_frames: tuple[poses.Pose, ...]
    size_m: tuple[float, float, float] | None = None


_MAN = Person("Scopia/mannequinMale", "Shirt", "Pants", has_free_arms=True)
_WOMAN = Person("Scopia/mannequinBrunette", "Shirt", "Pants", has_free_arms=True)
_GIRL = Person("Reallusion/girlStanding", "RL_Upper", has_free_arms=True)
PEOPLE = (
    Person("Reallusion/male02"),
    _WOMAN,
    Person("Reallusion/male01"),
    _GIRL,
    _MAN,
    Person("Reallusion/holdingFemale03"),
    Person("Reallusion/boyStanding", "RL_Upper", "RL_Lower"),
    Person("Reallusion/male03"),
    Person("Reallusion/female01"),
    Person("Reallusion/holdingMale01", has_free_arms=True),
)
_BICYCLE = Mount("Scopia/bicycle", (0, 0.26, 1.0), poses.PEDALING, (0.56, 1.78, 1.02))
_SCOOTER = Mount("Scopia/scooter2", (0, 0.25, 0.88), (poses.SITTING,))
_MOTORCYCLE = Mount("Scopia/yamaha-yzr-r6", (0, 0, 0), ())
MOUNTS = (_BICYCLE, _SCOOTER, _MOTORCYCLE)
_KINDS = {
    "pedestrian": [(person, None) for person in PEOPLE],
    "cyclist": [(person, _BICYCLE) for person in (_MAN, _GIRL, _WOMAN)],
    "motorcyclist": [(_MAN, _SCOOTER)],
    "bicycle": [(None, _BICYCLE)],
    "motorcycle": [(None, _SCOOTER), (None, _MOTORCYCLE)],
}


def write(assets: Assets, folder: Path) -> None:
    """Write all figures."""
    for kind, figures in _KINDS.items():
        for number, (person, mount) in enumerate(figures):
            stage = Stage(np.ones((2, 4, 3), np.float32), folder.parent)
            parts = list(_person_parts(person, mount, stage, assets)) if person else []
            parts += _mount_parts(mount, len(mount.key_frames) if person else 1, stage, assets) if mount else []
            fleet.write_arrays(folder, f"{kind} {number}", _bake(parts))


def _person_parts(person: Person, mount: Mount | None, stage: Stage, assets: Assets) -> Iterator[Part]:
    """Yield triangles whose corners have their positions in each key frame after their texel."""
    original = stage.load(assets.catalog[person.model])
    _weld(original)
    data = fleet.decimate(original, _MAX_TRIANGLES, stage)
    points, edges = points_of(data), edges_of(data)
    moved = np.array(
        [poses.apply(pose, points, edges, person.has_free_arms) for pose in (mount.key_frames if mount else poses.WALKING)]
    )
    if mount:
        moved += np.subtract(mount.saddle_m, (0, 0, poses.HIP * points[:, 2].max()))
    else:
        moved[..., 2] -= moved[..., 2].min(axis=1, keepdims=True)
        moved[..., :2] *= _GIRTH
    triangles, slots = fleet.triangles_of(data)
    triangles = np.dstack([triangles, *moved[:, [face.vertices[:] for face in data.loop_triangles]]])
    triangles[POSITION] = triangles[..., 8:11]
    for slot, material in enumerate(original.materials):
        yield Part(triangles[slots == slot], _REFLECTANCE * fleet.colors_of(material)[0], _piece_of(material, person))


def _piece_of(material: bpy.types.Material, person: Person) -> int:
    name = material.name.split(".")[0]
    for piece, start in ((TOP, person.top), (TROUSERS, person.trousers)):
        if start and name.startswith(start):
            return piece
    return PLAIN


def _mount_parts(mount: Mount, num_key_frames: int, stage: Stage, assets: Assets) -> Iterator[Part]:
    data = stage.load(assets.catalog[mount.model], mount.size_m)
    triangles, slots = fleet.triangles_of(data)
    triangles = np.dstack([triangles, *[triangles[POSITION]] * num_key_frames])
    for slot, material in enumerate(data.materials):
        colors, finish = fleet.look_of(material)
        own = triangles[slots == slot]
        if shaders.texture_of(material):  # spokes are painted on clear disks
            opacity = cv2.blur(fleet.colors_of(material)[1], (9, 9))
            columns, rows = (own[TEXEL].mean(axis=1) * (1, -1) % 1 * np.subtract(opacity.shape[::-1], 1)).astype(int).T
            own = own[opacity[rows, columns] > 0.6]
        yield Part(own, colors, FRAME if finish == fleet.PAINT else MOUNT)


def _weld(data: bpy.types.Mesh) -> None:
    """Weld a mesh and give it new normals: several models have every face twice."""
    for name in ("custom_normal", "sharp_edge"):
        if name in data.attributes:
            data.attributes.remove(data.attributes[name])
    welded = bmesh.new()
    welded.from_mesh(data)
    bmesh.ops.remove_doubles(welded, verts=welded.verts, dist=1e-4)
    bmesh.ops.recalc_face_normals(welded, faces=welded.faces)
    welded.to_mesh(data)
    welded.free()
    data.validate()
    data.shade_smooth()


def _bake(parts: list[Part]) -> dict[str, np.ndarray]:
    """Return the arrays of one figure. Each triangle is turned to its brighter side."""
    triangles, atlas, pieces = fleet.pack_atlas([part for part in parts if len(part.triangles)], _ATLAS_WIDTH_PX)
    occluder, backs = Occluder(triangles), triangles[:, ::-1].copy()
    backs[NORMAL] *= -1
    is_inside_out = occluder.irradiance(backs).sum(axis=1) > occluder.irradiance(triangles).sum(axis=1) + 0.1
    triangles[is_inside_out] = backs[is_inside_out]
    key_frames = triangles[_KEY_FRAMES].reshape(3 * len(triangles), -1, 3) @ TO_CAMERA_AXES
    key_frames /= -key_frames[:, 0, 1].min()
    values = np.dstack([triangles[NORMAL] @ TO_CAMERA_AXES, occluder.irradiance(triangles), triangles[TEXEL]]).reshape(-1, 6)
    values = np.hstack([values, key_frames.reshape(len(values), -1)])
    steps = np.repeat([100, 8, _STEPS_PER_HEIGHT], [4, 2, key_frames[0].size])
    whole_numbers = (values * steps).round().astype(np.int16)
    _, firsts, faces = np.unique(whole_numbers[:, 4:], axis=0, return_index=True, return_inverse=True)
    return {
        "vertices": whole_numbers[firsts],
        "steps": steps.astype(np.float32),
        "faces": faces.reshape(-1, 3).astype(np.uint16),
        "atlas": fleet.encode_atlas(atlas, ".jpg"),
        "pieces": pieces.astype(np.uint8),
    }
