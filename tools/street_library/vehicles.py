"""Two-wheelers with new paint, and the finishes that the names of vehicles' materials stand for."""

from __future__ import annotations

import re
from dataclasses import dataclass

import bpy

from street_library import shaders
from street_library.assets import Assets
from street_library.classes import Label
from street_library.mesh import gray, palette
from street_library.stage import Stage

PAINTS = {
    "silver": ("a4a7aa", 0.7),
    "black": ("0c0c0e", 0.3),
    "blue": ("2c4a7c", 0.4),
    "red": ("7a1216", 0.3),
}
"""The sRGB code of each paint, and how metallic it is."""

BODY = r"carPaint|chapa_roja|color-beige|first-?color|red-cabin|red-color|accentColor"
WINDOWS = r"glass$|cristales|dark-?glass|black-glass"
RED_LAMPS = r"glass_red|faros_rojos|redlights"
METAL = r"chrome|mirror"
BLACKS = r"rubber|tires|neumaticos|plastic|interior|lowparts|holes|asientos|black_glossy|darkMatte"
_WINDOW_TINT = (0.33, 0.38, 0.37)


@dataclass(frozen=True)
class Model:
    """A vehicle of the catalog.

    Attributes:
        size_m: its width, length and height, where the catalog's are wrong.
    """

    name: str
    label: Label
    size_m: tuple[float, float, float] | None = None


BICYCLE = Model("Scopia/bicycle", Label.BICYCLE, (0.56, 1.78, 1.02))
SCOOTER = Model("Scopia/scooter2", Label.MOTORCYCLE)
MOTORCYCLE = Model("Scopia/yamaha-yzr-r6", Label.MOTORCYCLE)

TWO_WHEELERS = (
    (BICYCLE, "black"),
    (BICYCLE, "silver"),
    (BICYCLE, "blue"),
    (SCOOTER, "black"),
    (MOTORCYCLE, "red"),
)


def add_vehicle(model: Model, paint: str, stage: Stage, assets: Assets) -> None:
    """Put a vehicle on the origin."""
    data = stage.load(assets.catalog[model.name], model.size_m)
    for material in data.materials:
        _refinish(material, paint)
    stage.place(data)


def _refinish(material: bpy.types.Material, paint: str) -> None:
    """Give an imported material the finish that its name calls for."""

    def is_named(pattern: str) -> bool:
        return re.search(pattern, material.name.split(".")[0], re.IGNORECASE) is not None

    texture = shaders.texture_of(material)
    plain = shaders.color_of(material)
    if is_named(BODY):
        code, metallic = PAINTS[paint]
        shaders.make_paint(material, palette(code)[0], metallic, texture)
        return
    if is_named(WINDOWS) and not is_named("white"):
        shaders.make_glass(material, _WINDOW_TINT)
        return

    graph = shaders.Graph(material)
    color = graph.node("TexImage", image=texture) if texture else plain
    if is_named(RED_LAMPS):
        shader = graph.mirrored(graph.node("BsdfDiffuse", {"Color": (0.22, 0.006, 0.006)}), gloss=0.05, roughness=0.08)
    elif is_named(METAL):
        shader = graph.node("BsdfAnisotropic", {"Color": gray(0.5), "Roughness": 0.3})
    elif is_named(BLACKS) and not texture:
        shader = graph.mirrored(graph.node("BsdfDiffuse", {"Color": gray(0.014)}), gloss=0.015, roughness=0.5)
    else:
        shader = graph.node("BsdfDiffuse", {"Color": graph.product(color, gray(0.8))})
        shader = graph.mirrored(shader, gloss=0.02, roughness=0.2)
    if texture:
        opacity = graph.node("TexImage", output="Alpha", image=texture)
        shader = graph.node("MixShader", {0: opacity, 1: graph.node("BsdfTransparent"), 2: shader})
    graph.finish(shader)
