"""Pedestrians and cyclists: models of people, dyed and posed."""

from __future__ import annotations

from dataclasses import dataclass, field

import bpy  # isort: skip (it provides bmesh)
import bmesh
import numpy as np

from street_library import poses, shaders
from street_library.assets import Assets
from street_library.mesh import palette
from street_library.poses import PEDALING, STEP, STRIDE, Pose
from street_library.stage import Stage, edges_of, move_points, points_of

BACKPACK = "BlendSwap-CC-BY/backpack"
_BACKPACK_SIZE_M = (0.32, 0.22, 0.44)
_SADDLE_M = (0, 0.26, 1.0)
_FREE_ARMS = ("Scopia/mannequinMale", "Scopia/mannequinBrunette", "Reallusion/girlStanding", "Reallusion/holdingMale01")
"""Models whose hands do not rest on their bodies."""
_REFLECTANCE = 0.7
"""The textures are as bright as pictures of clothes, which is more than cloth reflects."""


@dataclass(frozen=True)
class Person:
    """A model, its pose unless it stands as it was made, and the sRGB code of each material that is dyed, by its first letters."""

    model: str
    pose: Pose | None = None
    dyes: dict[str, str] = field(default_factory=dict)
    has_backpack: bool = False


PEDESTRIANS = (
    Person("Reallusion/male01", STRIDE),
    Person("Reallusion/male01", STEP, {"1": "2a2b2e"}),
    Person("Reallusion/male02", STRIDE),
    Person("Reallusion/male02", STEP, {"1": "2b3244"}, has_backpack=True),
    Person("Reallusion/male03"),
    Person("Reallusion/male03", STRIDE, {"1": "3c424c"}, has_backpack=True),
    Person("Reallusion/holdingMale01", STRIDE),
    Person("Reallusion/holdingMale01", STEP, {"08": "30333a"}),
    Person("Reallusion/boyStanding", STRIDE, {"RL_Upper": "b8bcc0", "RL_Lower": "35425a"}, has_backpack=True),
    Person("Reallusion/boyStanding", STEP, {"RL_Upper": "3f4835"}),
    Person("Reallusion/female01", STEP),
    Person("Reallusion/female01", STRIDE, {"1": "33343c"}),
    Person("Reallusion/female02"),
    Person("Reallusion/female03"),
    Person("Reallusion/holdingFemale01"),
    Person("Reallusion/holdingFemale03", STRIDE, {"01": "655c50"}),
    Person("Reallusion/girlStanding", STRIDE, {"RL_Upper": "6c2228"}, has_backpack=True),
    Person("Reallusion/girlStanding", STEP),
    Person("Scopia/mannequinMale", STRIDE, {"Shirt": "24262c", "Pants": "38455a"}),
    Person("Scopia/mannequinBrunette", STRIDE, {"Shirt": "a9a296", "Pants": "222328"}),
)
RIDERS = (
    Person("Scopia/mannequinMale", PEDALING, {"Shirt": "2a2d33", "Pants": "364258"}, has_backpack=True),
    Person("Scopia/mannequinBrunette", PEDALING, {"Shirt": "7c2a2a", "Pants": "222328"}),
    Person("Reallusion/girlStanding", PEDALING, {"RL_Upper": "4c5a6c"}, has_backpack=True),
    Person("Scopia/mannequinMale", PEDALING, {"Shirt": "9a9c98", "Pants": "2a2a2c"}),
)


def add_person(person: Person, stage: Stage, assets: Assets) -> None:
    """Put a person on the origin, or on the saddle of a bicycle that stands there."""
    data = stage.load(assets.catalog[person.model])
    _smooth(data)
    for material in data.materials:
        _dress(material, person.dyes)

    points = points_of(data)
    height = points[:, 2].max()
    is_back = np.abs(points[:, 2] / height - poses.ARMPIT) < 0.04
    is_back &= points[:, 1] > np.quantile(points[is_back, 1], 0.7)
    if person.pose is not None:
        points = poses.posed(points, edges_of(data), person.pose, moves_arms=person.model in _FREE_ARMS)
    if person.pose is PEDALING:
        points += np.subtract(_SADDLE_M, (0, 0, poses.HIP * height))
    else:
        points[:, 2] -= points[:, 2].min()
    move_points(data, points)
    stage.place(data)

    if person.has_backpack:
        backpack = stage.load(assets.catalog[BACKPACK], _BACKPACK_SIZE_M)
        for material in backpack.materials:
            _dress(material, {"": "26282c"})
        _, back_y, back_z = np.median(points[is_back], axis=0)
        at = (0, back_y + (0.14 if person.pose is PEDALING else 0.06), back_z - 0.22)
        stage.place(backpack, at, turn=180).rotation_euler.x = -np.radians(person.pose.lean if person.pose else 0)


def _smooth(data: bpy.types.Mesh) -> None:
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


def _dress(material: bpy.types.Material, dyes: dict[str, str]) -> None:
    """Make a material matte. If it has a dye, that becomes its mean color, and its texture gives only the folds."""
    texture = shaders.texture_of(material)
    plain = shaders.color_of(material)
    name = material.name.split(".")[0]
    codes = [code for start, code in dyes.items() if name == start or (name.startswith(start) and not name.isdigit())]
    graph = shaders.Graph(material)
    color = graph.node("TexImage", image=texture) if texture else plain
    if codes and texture:
        mean = np.mean(np.reshape(texture.pixels[:], (-1, 4))[:, :3] ** 2.2)
        folds = graph.node("Math", {0: graph.node("RGBToBW", {0: color}), 1: 1 / mean}, operation="MULTIPLY")
        color = graph.product(graph.node("Math", {0: folds, 1: 0.7}, operation="POWER"), palette(codes[0])[0])
    elif codes:
        creases = graph.node("TexNoise", {0: graph.node("NewGeometry", output="Position"), "Scale": 11, "Distortion": 1.5})
        folds = graph.node("MapRange", {0: creases, "From Min": 0.3, "From Max": 0.7, "To Min": 0.55, "To Max": 1.3})
        color = graph.product(folds, palette(codes[0])[0])
    else:
        color = graph.product(color, (_REFLECTANCE,) * 3)
    graph.finish(graph.node("BsdfDiffuse", {"Color": color}))
