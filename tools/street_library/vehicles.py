"""Cars, trucks, buses and two-wheelers: models with new paint, glass and number plates; and a tram."""

from __future__ import annotations

import re
from dataclasses import dataclass

import bpy
import numpy as np
from mathutils.bvhtree import BVHTree
from PIL import Image, ImageDraw

from street_library import artwork, shaders
from street_library.assets import Assets
from street_library.classes import Label
from street_library.mesh import WHOLE_TEXTURE, Material, Mesh, gray, linear, palette
from street_library.stage import Stage, move_points, points_of

PAINTS = {
    "silver": ("a4a7aa", 0.7),
    "black": ("0c0c0e", 0.3),
    "white": ("d8d8d4", 0.0),
    "gray": ("505358", 0.7),
    "dark blue": ("18233f", 0.6),
    "blue": ("2c4a7c", 0.4),
    "red": ("7a1216", 0.3),
}
"""The sRGB code of each paint, and how metallic it is."""

_BODY = r"carPaint|chapa_roja|color-beige|first-?color|red-cabin|red-color|accentColor"
_WINDOWS = r"glass$|cristales|dark-?glass|black-glass"
_RED_LAMPS = r"glass_red|faros_rojos|redlights"
_METAL = r"chrome|mirror"
_BLACKS = r"rubber|tires|neumaticos|plastic|interior|lowparts|holes|asientos|black_glossy|darkMatte"
_WINDOW_TINT = (0.33, 0.38, 0.37)
_PLATE_M = (0.52, 0.115)


@dataclass(frozen=True)
class Model:
    """A vehicle of the catalog.

    Attributes:
        size_m: its width, length and height, where the catalog's are wrong.
        plates_m: the heights of the number plates that it lacks, front and rear.
        roof_m: the height at which its aerial is cut off, so that the body fills the cutout.
    """

    name: str
    label: Label
    size_m: tuple[float, float, float] | None = None
    plates_m: tuple[float, float] | None = None
    roof_m: float | None = None


HATCHBACK = Model("BlendSwap-CC-BY/fordFocus", Label.CAR, plates_m=(0.46, 0.82))
COMPACT = Model("Scopia/seat_leon", Label.CAR, plates_m=(0.42, 0.52))
MINIVAN = Model("Scopia/renault-scenic", Label.CAR, plates_m=(0.47, 0.6), roof_m=1.62)
SUV = Model("Scopia/suv", Label.CAR)
WAGON = Model("Scopia/suv", Label.CAR, (2.0, 4.7, 1.44))
VAN = Model("Scopia/van", Label.CAR)
CITY_CAR = Model("Scopia/smart-car", Label.CAR)
BOX_TRUCK = Model("Scopia/truck", Label.TRUCK)
SEMI_TRAILER = Model("BlendSwap-CC-BY/dafTruck", Label.TRUCK)
COACH = Model("Scopia/bus", Label.BUS)
CITY_BUS = Model("Scopia/cityBus", Label.BUS)
BICYCLE = Model("Scopia/bicycle", Label.BICYCLE, (0.56, 1.78, 1.02))
SCOOTER = Model("Scopia/scooter2", Label.MOTORCYCLE)
MOTORCYCLE = Model("Scopia/yamaha-yzr-r6", Label.MOTORCYCLE)

FLEET = (
    (HATCHBACK, "silver"),
    (SUV, "black"),
    (COMPACT, "black"),
    (VAN, "white"),
    (WAGON, "silver"),
    (MINIVAN, "dark blue"),
    (HATCHBACK, "gray"),
    (SUV, "white"),
    (WAGON, "dark blue"),
    (HATCHBACK, "red"),
    (MINIVAN, "silver"),
    (HATCHBACK, "white"),
    (CITY_CAR, "black"),
    (BOX_TRUCK, "white"),
    (SEMI_TRAILER, "white"),
    (CITY_BUS, "red"),
    (COACH, "white"),
    (BICYCLE, "black"),
    (BICYCLE, "silver"),
    (BICYCLE, "blue"),
    (SCOOTER, "black"),
    (MOTORCYCLE, "red"),
)


def add_vehicle(model: Model, paint: str, stage: Stage, assets: Assets, rng: np.random.Generator) -> None:
    """Put a vehicle on the origin."""
    data = stage.load(assets.catalog[model.name], model.size_m)
    for material in data.materials:
        _refinish(material, paint)
    if model.roof_m is not None:
        move_points(data, np.minimum(points_of(data), (np.inf, np.inf, model.roof_m)))
    stage.place(data)
    if model is CITY_BUS:
        stage.place(stage.convert(_bus_rear(assets, rng)), (0, points_of(data)[:, 1].max(), 0), turn=180)
    if model.plates_m is None:
        return
    surface = BVHTree.FromPolygons(points_of(data).tolist(), [face.vertices for face in data.polygons])
    lettering = Material(model.label, _number_plate(assets, rng))
    width, height = _PLATE_M
    for turn, toward, z in zip((0, 180), (1, -1), model.plates_m, strict=True):
        hits = [surface.ray_cast((0.1, -10 * toward, z + rise), (0, toward, 0))[0] for rise in (-height / 2, 0, height / 2)]
        y = -max(abs(hit.y) for hit in hits if hit is not None) - 0.012
        plate = Mesh()
        plate.panel(lettering, (-width / 2, width / 2), y, (z - height / 2, z + height / 2), coordinates=WHOLE_TEXTURE)
        stage.place(stage.convert(plate), turn=turn)


def _refinish(material: bpy.types.Material, paint: str) -> None:
    """Give an imported material the finish that its name calls for."""

    def is_named(pattern: str) -> bool:
        return re.search(pattern, material.name.split(".")[0], re.IGNORECASE) is not None

    texture = shaders.texture_of(material)
    plain = shaders.color_of(material)
    if is_named(_BODY):
        code, metallic = PAINTS[paint]
        shaders.make_paint(material, palette(code)[0], metallic, texture)
        return
    if is_named(_WINDOWS) and not is_named("white"):
        shaders.make_glass(material, _WINDOW_TINT)
        return

    graph = shaders.Graph(material)
    color = graph.node("TexImage", image=texture) if texture else plain
    if is_named(_RED_LAMPS):
        shader = graph.mirrored(graph.node("BsdfDiffuse", {"Color": (0.22, 0.006, 0.006)}), gloss=0.05, roughness=0.08)
    elif is_named(_METAL):
        shader = graph.node("BsdfAnisotropic", {"Color": gray(0.5), "Roughness": 0.3})
    elif is_named(_BLACKS) and not texture:
        shader = graph.mirrored(graph.node("BsdfDiffuse", {"Color": gray(0.014)}), gloss=0.015, roughness=0.5)
    else:
        shader = graph.node("BsdfDiffuse", {"Color": graph.product(color, gray(0.8))})
        shader = graph.mirrored(shader, gloss=0.02, roughness=0.2)
    if texture:
        opacity = graph.node("TexImage", output="Alpha", image=texture)
        shader = graph.node("MixShader", {0: opacity, 1: graph.node("BsdfTransparent"), 2: shader})
    graph.finish(shader)


def _bus_rear(assets: Assets, rng: np.random.Generator) -> Mesh:
    """What the city bus lacks on its bare rear: a window, louvers and an advertisement."""
    matte = Material(Label.BUS)
    mesh = Mesh()
    mesh.panel(Material(Label.BUS, gloss=0.08, roughness=0.02), (-1, 1), 0, (1.8, 2.45), gray(0.015))
    for z in np.arange(1.45, 1.7, 0.05):
        mesh.panel(matte, (-0.9, 0.9), 0, (z, z + 0.025), gray(0.015))
    advertisement = Material(Label.BUS, linear(artwork.signboard(assets, rng)))
    mesh.panel(advertisement, (-0.95, 0.95), 0, (0.98, 1.32), coordinates=WHOLE_TEXTURE)
    return mesh


def _number_plate(assets: Assets, rng: np.random.Generator) -> np.ndarray:
    letters = "".join(rng.choice(list("ABDEFHKLMNRSTVW"), 4))
    plate = Image.new("RGB", (208, 46), "#d4d4ce")
    draw = ImageDraw.Draw(plate)
    draw.rectangle((0, 0, 18, 46), "#1c3c8c")
    draw.rectangle((0, 0, 207, 45), outline="#181818", width=3)
    text = f"{letters[:2]} {letters[2:]} {rng.integers(100, 1000)}"
    draw.text((112, 23), text, "#141414", assets.font("SansCondensed-Bold", 32), anchor="mm")
    return linear(plate)


def add_tram(stage: Stage) -> None:
    """Put a low-floor tram on the origin. Its body is a stack of rounded outlines that lean back at both ends."""
    half_width = 1.2
    half_length = 9.0
    nose_m = 0.9
    paint = Material(Label.TRAIN, gloss=0.045, roughness=0.1)
    glass = Material(Label.TRAIN, gloss=0.08, roughness=0.02)
    matte = Material(Label.TRAIN)
    lamp = Material(Label.TRAIN, glow=2)
    red, cream = palette("9c1c1c d4d0c4")

    angles = np.linspace(0, 2 * np.pi, 65)
    round_x = np.sign(np.cos(angles)) * np.abs(np.cos(angles)) ** 0.5
    round_y = np.sign(np.sin(angles + 1e-6)) * np.abs(np.sin(angles)) ** 0.7

    def outline(z: float) -> np.ndarray:
        setback = 0.07 * max(z - 1, 0) ** 2
        y = np.sign(np.sin(angles + 1e-6)) * (half_length - nose_m - setback) + nose_m * round_y
        return np.stack([(half_width - 0.8 * max(z - 3, 0)) * round_x, y, np.full_like(y, z)], axis=1)

    mesh = Mesh()
    bands = (
        (matte, gray(0.02), 0.15, 0.35),
        (paint, red, 0.35, 0.95),
        (paint, cream, 0.95, 1.2),
        (glass, gray(0.012), 1.2, 2.75),
        (paint, red, 2.75, 3.0),
        (paint, cream, 3.0, 3.25),
    )
    for material, color, bottom, top in bands:
        mesh.sheet(material, np.array([outline(z) for z in np.linspace(bottom, top, 5)]), color)
    sides = (-half_width - 0.01, half_width + 0.01)
    for y in np.linspace(-7.5, 7.5, 11):  # pillars
        mesh.box(paint, sides, (y - 0.07, y + 0.07), (1.2, 2.75), cream)
    for y in (-3, 3):  # bellows
        mesh.box(matte, sides, (y - 0.35, y + 0.35), (0.2, 3.2), gray(0.06))
    for y in (-6.75, 0.75, 5.25):  # doors, and equipment on the roof
        mesh.box(glass, sides, (y - 0.65, y + 0.65), (0.4, 1.2), gray(0.015))
        mesh.box(matte, (-0.8, 0.8), (y - 1.2, y + 1.2), (3.2, 3.5), gray(0.25))
    for x in (-0.65, 0.65):  # headlights
        mesh.tube(matte, [(x, -half_length - 0.02, 0.8), (x, half_length + 0.02, 0.8)], 0.1, gray(0.02))
        mesh.box(lamp, (x - 0.07, x + 0.07), (-half_length - 0.02, half_length + 0.02), (0.75, 0.85), (1, 0.9, 0.7))
    for x in np.linspace(-0.5, 0.4, 8):  # the destination
        mesh.box(lamp, (x, x + 0.07), (-half_length + 0.14, half_length - 0.14), (2.48, 2.62), (0.4, 0.2, 0.02))
    stage.place(stage.convert(mesh))
