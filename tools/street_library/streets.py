"""Whole streets: a straight road along y, what lines each of its sides, and what closes the view."""

import functools
from dataclasses import dataclass

import bpy
import numpy as np

from street_library import barriers, plants
from street_library.buildings import STYLES, Design, building
from street_library.classes import Label
from street_library.mesh import Material, Mesh, Span, gray, palette
from street_library.stage import Stage, View
from street_library.supplies import Supplies
from street_library.textures import ground_stains, road_stains

STILL = View(width=2048, height=1152, focal_px=2048, center_px=(1024, 518))
"""The view from the driver's lane, with the horizon at 45 % of the height."""
_CURB_M = 0.12
_CROSS_STREET_M = 9.0
_BUILDING_DEPTH_M = 11.0
_MIRRORED_WITHIN_M = 65
"""A street that ends this near is closed behind the camera too, or else the windows ahead would mirror only sky."""
_HEDGE_M = 3.0
_TOWN_STYLES = {"classic": 0.34, "postwar": 0.34, "brick": 0.22, "office": 0.1}
_PAVING = palette("7c7a76 827d74 74726e 7c726c 88857e")
_LAWN = np.array([0.075, 0.115, 0.032])


@dataclass(frozen=True)
class Plan:
    """What lines the left and the right side and stands at the end, each a method of `Street`; and distances from the camera."""

    left: str
    right: str
    end: str
    length_m: float
    right_curb_m: Span = (1.7, 4.6)


PLANS = (
    Plan("terrace", "terrace", "terrace", 130),
    Plan("park", "terrace", "terrace", 110),
    Plan("gardens", "gardens", "woods", 120),
    Plan("avenue", "terrace", "woods", 140),
    Plan("blocks", "walled", "terrace", 70),
    Plan("terrace", "blocks", "terrace", 34),
    Plan("woods", "avenue", "terrace", 150),
    Plan("terrace", "terrace", "terrace", 70),
    Plan("park", "woods", "blocks", 100),
    Plan("fenced", "terrace", "terrace", 90),
    Plan("park", "terrace", "terrace", 24),
    Plan("blocks", "blocks", "woods", 170),
    Plan("terrace", "gardens", "terrace", 50),
    Plan("walled", "fenced", "woods", 60),
    Plan("meadow", "terrace", "woods", 80),
    Plan("woods", "meadow", "blocks", 90, right_curb_m=(1.2, 1.2)),
)
SURROUNDINGS = Plan("avenue", "blocks", "terrace", 70)
"""The street around the cutouts."""


class Street:
    """Builds a plan on a stage, from `start_m` on.

    A side is laid out in its own coordinates: `along` the curb, and `back` from it.
    """

    def __init__(self, plan: Plan, start_m: float, stage: Stage, supplies: Supplies, rng: np.random.Generator) -> None:
        self._plan = plan
        self._start_m = start_m
        self._stage = stage
        self._supplies = supplies
        self._rng = rng
        self._plant = functools.cache(self._grow)
        lane_m = rng.uniform(*plan.right_curb_m)
        self._curbs = (lane_m - max(rng.uniform(6.5, 12.5), lane_m + 3.5), lane_m)

    def build(self) -> None:
        """Put everything on the stage, with the origin in the driver's lane."""
        plan, (left, right) = self._plan, self._curbs
        self._road()
        along = (self._start_m, plan.length_m - _CROSS_STREET_M)
        getattr(self, plan.left)(_Side(self._stage, (left, 0), 90, along))
        getattr(self, plan.right)(_Side(self._stage, (right, 0), -90, (-along[1], -along[0])))
        reach = 20 + 0.25 * plan.length_m
        getattr(self, plan.end)(_Side(self._stage, (0, plan.length_m), 0, (-reach, reach)))
        if plan.length_m < _MIRRORED_WITHIN_M:
            self._row(_Side(self._stage, (0, self._start_m - _CROSS_STREET_M), 180, (-30, 30)), 0, _TOWN_STYLES, gap_chance=0)

    def _road(self) -> None:
        width = self._curbs[1] - self._curbs[0]
        stains = road_stains(self._rng, width, 70)
        asphalt = Material(Label.ROAD, *self._supplies.textures["asphalt"], stains, (width, 70), gloss=0.012, roughness=0.55)
        mesh = Mesh()
        mesh.floor(asphalt, (-400, 400), (-200, 800), 0, gray(self._rng.uniform(0.065, 0.085)))
        self._stage.place(self._stage.convert(mesh), (self._curbs[0], 0, 0))

    # What a side can be.

    def terrace(self, side: _Side) -> None:
        """Attached town houses behind a sidewalk."""
        back = self._rng.uniform(2.4, 4.5)
        self._sidewalk(side, 60)
        self._row(side, back, _TOWN_STYLES, gap_chance=0.12 if side.turn else 0)

    def avenue(self, side: _Side) -> None:
        """The same behind a row of trees."""
        self._sidewalk(side, 60)
        self._row(side, self._rng.uniform(5.5, 7.5), _TOWN_STYLES, gap_chance=0.1)
        self._scatter(side, "street tree", (0.9, 1.1), spacing_m=self._rng.uniform(9, 14))

    def blocks(self, side: _Side) -> None:
        """Offices and apartment blocks behind a lawn."""
        width = self._rng.uniform(2.2, 3.5)
        back = width + self._rng.uniform(4, 10)
        self._sidewalk(side, width)
        self._lawn(side, width)
        self._row(side, back, {"office": 0.5, "postwar": 0.5}, gap_chance=0.6, widths_m=(16, 30))
        self._scatter(side, "bush", (back - 2, back - 1), spacing_m=9)
        self._scatter(side, "street tree", (width + 1, width + 2), spacing_m=38)
        self._scatter(side, "bush", (back + 14, back + 20), spacing_m=4, scale=3)

    def gardens(self, side: _Side) -> None:
        """Detached houses behind hedges, low walls and fences."""
        width = self._rng.uniform(1.8, 2.8)
        self._sidewalk(side, width)
        self._lawn(side, width)
        self._row(side, width + self._rng.uniform(4.5, 7), {"house": 1.0}, gap_chance=1, widths_m=(8, 12))
        for along in np.arange(side.along[0], side.along[1] - 11, 4 * _HEDGE_M + 1):
            kind = self._rng.choice(["hedge", "wall", "fence"], p=[0.5, 0.2, 0.3])
            if kind == "hedge":
                hedge = self._plant("hedge", self._rng.integers(2))
                for piece in range(4):
                    side.place(hedge, along + piece * _HEDGE_M, width)
            elif kind == "wall":
                side.add(barriers.wall(4 * _HEDGE_M, self._rng.uniform(0.6, 1.2), self._supplies, self._rng), along, width)
            else:
                side.add(barriers.fence(4 * _HEDGE_M, self._rng.uniform(1, 1.4), self._rng), along, width)
        self._scatter(side, "bush", (width + 2, width + 4), spacing_m=7)
        self._scatter(side, "tree", (width + 3, width + 20), spacing_m=14)
        self._scatter(side, "conifer", (width + 2.5, width + 6), spacing_m=40)
        self._scatter(side, "bush", (width + 20, width + 24), spacing_m=4, scale=2.5)

    def park(self, side: _Side) -> None:
        """A wide lawn that begins at the curb or behind a path, with trees."""
        width = self._rng.choice([0.2, 2.4])
        self._sidewalk(side, width)
        self._lawn(side, width)
        self._scatter(side, "tree", (width + 3, width + 9), spacing_m=15)
        self._thicket(side, width + 9)

    def meadow(self, side: _Side) -> None:
        """A lawn that begins at the curb and is open for a long way."""
        self._sidewalk(side, 0.2)
        self._lawn(side, 0.2)
        self._thicket(side, 22)

    def woods(self, side: _Side) -> None:
        """Bushes and trees right behind a sidewalk."""
        width = self._rng.uniform(1.8, 3.2)
        self._sidewalk(side, width)
        self._lawn(side, width)
        self._thicket(side, width + 1.8)

    def walled(self, side: _Side) -> None:
        """A high wall with trees behind it."""
        width = self._rng.uniform(1.8, 3)
        self._sidewalk(side, width + 0.2)
        self._lawn(side, width + 0.2)
        side.add(barriers.wall(side.length, self._rng.uniform(1.8, 3), self._supplies, self._rng), side.along[0], width)
        self._thicket(side, width + 3.5)

    def fenced(self, side: _Side) -> None:
        """A high fence before a yard."""
        width = self._rng.uniform(1.8, 3)
        self._sidewalk(side, width)
        self._lawn(side, width)
        side.add(barriers.fence(side.length, self._rng.uniform(1.6, 2.1), self._rng), side.along[0], width)
        self._scatter(side, "bush", (width + 2, width + 4), spacing_m=5)
        self._scatter(side, "tree", (width + 3, width + 6), spacing_m=22)
        self._row(side, width + 10, {"brick": 0.5, "office": 0.5}, gap_chance=0.6, widths_m=(14, 26))

    # Their parts.

    def _sidewalk(self, side: _Side, width: float) -> None:
        rng, textures = self._rng, self._supplies.textures
        stains = ground_stains(rng, 0.13, (0.02, 0.01, -0.02))
        paving = textures[rng.choice(["slabs", "slabs", "pavers", "pavers", "asphalt", "setts"])]
        stone = Material(Label.PAVEMENT, *textures["asphalt"], stains, (9, 3))
        gutter = Material(Label.PAVEMENT, *textures["pavers"], stains, (9, 3))
        mesh = Mesh()
        mesh.box(
            Material(Label.PAVEMENT, *paving, stains, (22, 9)),
            side.along,
            (0.16, width),
            (0, _CURB_M - 0.004),
            0.8 * rng.choice(_PAVING),
        )
        profile = ((0, 0), (0.015, _CURB_M - 0.02), (0.04, _CURB_M), (0.165, _CURB_M))
        curb = gray(rng.uniform(0.17, 0.25)) * [1.03, 1, 0.94]
        for start in np.arange(*side.along, 1.0):
            grid = np.array([[(x, y, z) for x in (start, start + 0.985)] for y, z in profile])
            mesh.sheet(stone, grid, np.outer([0.7, 1.1, 1], curb) * rng.lognormal(0, 0.1))
        if rng.random() < 0.6:
            mesh.floor(gutter, side.along, (-0.28, 0), 0.004, 0.95 * curb)

        count = round(side.length * rng.uniform(2, 14))  # dead leaves gather at the curb and at the back
        along = rng.choice(rng.uniform(*side.along, count // 12), count) + rng.normal(0, 0.5, count)
        back = np.where(rng.random(count) < 0.5, -rng.exponential(0.1, count), min(width, 3) - rng.exponential(0.4, count))
        centers = np.stack([along, back, np.where(back > 0, _CURB_M, 0) + 0.01], axis=1)
        litter = plants.leaves(rng, centers, np.array([0, 0, 3]), 0.07)
        mesh.quads(stone, litter, np.outer(rng.uniform(0.3, 1.5, count), (0.16, 0.115, 0.06)))
        side.add(mesh, 0, 0, z=0)

    def _lawn(self, side: _Side, start: float) -> None:
        stains = ground_stains(self._rng, 0.3, (0.1, 0.01, 0.06))
        color = _LAWN * self._rng.uniform(0.85, 1.15)
        mesh = Mesh()
        mesh.box(
            Material(Label.TERRAIN, *self._supplies.textures["grass"], stains, (24, 7)),
            side.along,
            (start, 90),
            (0, _CURB_M + 0.01),
            color,
        )
        side.add(mesh, 0, 0, z=0)
        if side.turn:
            x = np.sort(side.origin[0] - np.sign(side.turn) * np.array([start - 0.03, start + 8]))
            blades = plants.grass(tuple(x), self._plan.length_m - _CROSS_STREET_M, color, self._rng)
            self._stage.place(self._stage.convert(blades), (0, 0, _CURB_M))

    def _row(self, side: _Side, back: float, styles: dict[str, float], gap_chance: float, widths_m: Span = (7, 16)) -> None:
        rng = self._rng
        along, end = side.along
        follows_gap = True
        while along < end - 5:
            width = min(rng.uniform(*widths_m), end - along)
            precedes_gap = rng.random() < gap_chance
            design = Design(STYLES[rng.choice(list(styles), p=list(styles.values()))], rng)
            mesh = building(design, (width, _BUILDING_DEPTH_M), follows_gap or precedes_gap, self._supplies, rng)
            side.add(mesh, along, back + rng.choice([0, 0.1, 0.25, 0.9]))
            along += width + (rng.uniform(4, 10) if precedes_gap else 0.01)
            follows_gap = precedes_gap

    def _thicket(self, side: _Side, back: float) -> None:
        self._scatter(side, "bush", (back, back + 2), spacing_m=2.8)
        self._scatter(side, "tree", (back + 0.5, back + 5), spacing_m=7)
        self._scatter(side, "tree", (back + 7, back + 16), spacing_m=6)
        self._scatter(side, "bush", (back + 5, back + 9), spacing_m=4, scale=1.8)
        self._scatter(side, "conifer", (back + 2, back + 8), spacing_m=45)

    def _scatter(self, side: _Side, kind: str, back: Span, spacing_m: float, scale: float = 1) -> None:
        rng = self._rng
        for along in np.arange(side.along[0] + rng.uniform(0, spacing_m), side.along[1], spacing_m):
            plant = self._plant(kind, 0 if kind == "conifer" else rng.integers(2))
            jitter = rng.uniform(-0.25, 0.25) * spacing_m
            side.place(plant, along + jitter, rng.uniform(*back), turn=rng.uniform(0, 360), scale=scale * rng.uniform(0.75, 1.2))

    def _grow(self, kind: str, variant: int) -> bpy.types.Mesh:
        """A new plant. `_plant` keeps one for each kind and variant."""
        rng, supplies = self._rng, self._supplies
        if kind == "hedge":
            mesh = plants.hedge((_HEDGE_M + 0.2, 0.9, 1.2 + 0.6 * variant), supplies, rng)
        elif kind == "conifer":
            mesh = plants.conifer(rng.uniform(9, 13), supplies, rng)
        elif kind == "bush":
            mesh = plants.broadleaf(rng.uniform(2, 3.4), rng.uniform(1.4, 1.9), -0.3, supplies, rng)
        elif kind == "street tree":
            mesh = plants.broadleaf(rng.uniform(8, 11), rng.uniform(2.6, 3.4), 2.6, supplies, rng)
        else:
            mesh = plants.broadleaf(rng.uniform(10, 15), rng.uniform(3.8, 5), 1.8, supplies, rng)
        return self._stage.convert(mesh)


@dataclass(frozen=True)
class _Side:
    """A curb that runs through `origin` (x, y), turned by degrees from the x axis, over the range `along`."""

    stage: Stage
    origin: tuple[float, float]
    turn: float
    along: Span

    @property
    def length(self) -> float:
        return self.along[1] - self.along[0]

    def place(self, data: bpy.types.Mesh, along: float, back: float, z: float = _CURB_M, turn: float = 0, scale: float = 1) -> None:
        point = complex(*self.origin) + complex(along, back) * np.exp(1j * np.radians(self.turn))
        self.stage.place(data, (point.real, point.imag, z), self.turn + turn, scale)

    def add(self, mesh: Mesh, along: float, back: float, z: float = _CURB_M) -> None:
        self.place(self.stage.convert(mesh), along, back, z)
