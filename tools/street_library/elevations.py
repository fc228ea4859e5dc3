"""Houses, walls, fences and foliage, each seen so that its picture can be laid on an upright plane at its true scale.

The image plane is parallel to the front. A camera that stands far to one side thus gets the same layout as one straight ahead, but
with the reveals, balconies and reflections that a driver sees. The measures are those of `vidgen.streets.library.town`.
"""

import itertools
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import partial

import numpy as np

from street_library import barriers, plants
from street_library.buildings import STYLES, Design, building
from street_library.classes import Label
from street_library.mesh import Material, Mesh, gray
from street_library.stage import CAMERA_HEIGHT_M, Stage, View
from street_library.supplies import Supplies

TEXELS_PER_M = 48
LOT_M = 12.0
GROUND_FLOOR_M = 4.0
FLOOR_M = 3.25
NUM_UPPER_FLOORS = 3
_CORNICE_M = 0.5
_ROOF_M = 3.0
_HOUSE_DEPTH_M = 11.0
_BARRIER_M = 1.75
_THICKET_M = (28.0, 16.0)
_DISTANCE_M = 40.0
_SIDES = {"ahead": 0.0, "left": -1.7, "right": 1.7}
"""Where a driver sees a house, and how far the camera then stands along its front, for each meter before it."""
_HOUSES = ("classic", "postwar", "brick", "postwar", "classic", "house", "postwar", "classic")
_NUM_WITH_SHOPS = 5
"""The first houses of each side, and the offices. Shops light the street at night, and chance could leave a side without them."""
_NUM_OFFICES = 2
_NUM_BARRIERS = 4
_NUM_THICKETS = 2


@dataclass(frozen=True)
class Elevation:
    """One picture. `build` puts its subject on a stage, with the front in the plane y = 0, from x = 0 on."""

    name: str
    build: Callable[[Stage, Supplies, np.random.Generator], None]
    size_m: tuple[float, float]
    slant: float = 0.0

    @property
    def view(self) -> View:
        """The view that the front just fills."""
        width_m, height_m = self.size_m
        x_m = width_m / 2 + self.slant * _DISTANCE_M
        width, height = round(TEXELS_PER_M * width_m), round(TEXELS_PER_M * height_m)
        center_px = TEXELS_PER_M * x_m, height - TEXELS_PER_M * CAMERA_HEIGHT_M
        return View(width, height, TEXELS_PER_M * _DISTANCE_M, center_px, x_m, -_DISTANCE_M)


def elevations() -> Iterator[Elevation]:
    """List all pictures."""
    eaves_m = GROUND_FLOOR_M + NUM_UPPER_FLOORS * FLOOR_M + _CORNICE_M
    for side, slant in _SIDES.items():
        for number, style in enumerate(_HOUSES):
            house = partial(_add_terrace, style, eaves_m, has_shops=number < _NUM_WITH_SHOPS)
            yield Elevation(f"house-{side}-{number}", house, (LOT_M, eaves_m + _ROOF_M), slant)
        for number in range(_NUM_OFFICES):
            yield Elevation(f"office-{side}-{number}", partial(_add_terrace, "office", eaves_m), (LOT_M, eaves_m), slant)
    for number in range(_NUM_BARRIERS):
        yield Elevation(f"wall-{number}", _add_wall, (LOT_M, _BARRIER_M))
        yield Elevation(f"fence-{number}", _add_fence, (LOT_M, _BARRIER_M))
    for number in range(_NUM_THICKETS):
        yield Elevation(f"foliage-{number}", _add_thicket, _THICKET_M)


def add_ground(stage: Stage) -> None:
    """Add a floor that is not seen, but keeps the light from below."""
    floor = Mesh()
    floor.floor(Material(Label.ROAD), (-100, 100), (-12, 30), 0, gray(0.13))
    stage.place(stage.convert(floor)).visible_camera = False


def _add_terrace(
    style: str, eaves_m: float, stage: Stage, supplies: Supplies, rng: np.random.Generator, *, has_shops: bool = True
) -> None:
    """Add a house between two copies of itself, which fill the picture where its own roof recedes."""
    num_floors = 1 + NUM_UPPER_FLOORS
    changes = {"floors": (num_floors, num_floors), "floor_m": (FLOOR_M, FLOOR_M), "pitched_roof": style != "office"}
    design = Design(replace(STYLES[style], shops=has_shops, **changes), rng)
    design.ground_floor_m, design.height_m = GROUND_FLOOR_M, eaves_m
    house = stage.convert(building(design, (LOT_M, _HOUSE_DEPTH_M), False, supplies, rng))
    for lot in (-1, 0, 1):
        stage.place(house, (lot * LOT_M, 0.003 * lot, 0.007 * lot))  # faces that coincide would be black


def _add_wall(stage: Stage, supplies: Supplies, rng: np.random.Generator) -> None:
    stage.place(stage.convert(barriers.wall(LOT_M, _BARRIER_M - 0.07, supplies, rng)))


def _add_fence(stage: Stage, supplies: Supplies, rng: np.random.Generator) -> None:
    mesh = barriers.fence(LOT_M, _BARRIER_M, rng)
    yard = Material(Label.FENCE, *supplies.textures["grass"])
    mesh.panel(yard, (-1, LOT_M + 1), 0.8, (-1, _BARRIER_M + 0.1), (0.1, 0.11, 0.085))
    stage.place(stage.convert(mesh))


def _add_thicket(stage: Stage, supplies: Supplies, rng: np.random.Generator) -> None:
    """Add bushes, and tiers of crowns behind them, so that the picture has leaves everywhere."""
    width_m, height_m = _THICKET_M
    bushes = [stage.convert(plants.broadleaf(3, 1.8, -0.3, supplies, rng)) for _ in range(2)]
    crowns = [stage.convert(plants.broadleaf(8, 3.4, 0.5, supplies, rng)) for _ in range(3)]
    for x in np.arange(-1, width_m + 2, 1.7):
        stage.place(bushes[rng.integers(2)], (x, rng.uniform(-1.5, 0), -0.4), rng.uniform(0, 360), rng.uniform(0.7, 1.2))
    for x, z in itertools.product(np.arange(-3, width_m + 5, 3.6), np.arange(-1, height_m + 1, 3.6)):
        place = np.array([x, 2 + z / 5, z]) + rng.normal(0, 0.9, 3)
        stage.place(crowns[rng.integers(3)], tuple(place), rng.uniform(0, 360), rng.uniform(0.85, 1.15))
    backdrop = Mesh()
    backdrop.panel(supplies.thicket, (-9, width_m + 9), 8, (-2, height_m + 5), (0.04, 0.055, 0.025))
    stage.place(stage.convert(backdrop))
