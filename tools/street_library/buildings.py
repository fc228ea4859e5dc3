"""Buildings. A design fixes a style's proportions and colors; a facade is laid out from it in bays and floors.

A facade runs along x from 0 to its width in the plane y = 0. What projects toward the street has a negative y.
"""

from dataclasses import dataclass
from itertools import pairwise

import numpy as np

from street_library.artwork import Atlas
from street_library.classes import Label
from street_library.mesh import Color, Material, Mesh, Span, gray, palette
from street_library.supplies import Supplies
from street_library.textures import wall_stains

_PLASTERS = palette("c9c4b6 d2d0c8 bdb49c c8b994 b0aea6 c4a890 9fa49c d0c49c a89c88 b8bcbc 8e8a82 b89478 d6d2c4 a8aca0")
_BRICKS = palette("74564a 664a40 826654 584842 94826a 6c4e44")
_STONES = palette("a49c8a 98958c b2ac9c 84817c 9a8e7c")
_ACCENTS = palette("2c2c2e 40342a 2c3c34 303640 4c2a26 787878 b4b4b0 4c4a46")
_ROOFS = palette("48484c 604a40 54463e 3c3e42 6c4e40")
_IRON = gray(0.025)
_ZINC = gray(0.17)


@dataclass(frozen=True)
class Style:
    """The ranges from which a design is drawn, in meters, and the chances of its features."""

    walls: tuple[str, ...]
    floors: tuple[int, int]
    floor_m: Span
    bay_m: Span
    window_share: Span
    window_height_m: Span
    ornament: float = 0.0
    balconies: float = 0.0
    shops: float = 0.0
    pitched_roof: float = 0.0


STYLES = {
    "classic": Style(
        walls=("plaster", "plaster", "ashlar"),
        floors=(3, 5),
        floor_m=(3.3, 3.8),
        bay_m=(2.1, 2.8),
        window_share=(0.42, 0.52),
        window_height_m=(1.85, 2.2),
        ornament=1,
        balconies=0.45,
        shops=0.55,
        pitched_roof=0.8,
    ),
    "postwar": Style(
        walls=("plaster", "plaster", "cladding"),
        floors=(3, 6),
        floor_m=(2.8, 3),
        bay_m=(2.2, 3.3),
        window_share=(0.5, 0.72),
        window_height_m=(1.3, 1.55),
        balconies=0.45,
        shops=0.6,
        pitched_roof=0.6,
    ),
    "brick": Style(
        walls=("brick",),
        floors=(2, 5),
        floor_m=(3, 3.5),
        bay_m=(2, 2.7),
        window_share=(0.42, 0.55),
        window_height_m=(1.6, 1.95),
        ornament=0.5,
        balconies=0.15,
        shops=0.5,
        pitched_roof=0.5,
    ),
    "office": Style(
        walls=("cladding", "ashlar", "plaster"),
        floors=(3, 8),
        floor_m=(3.2, 3.6),
        bay_m=(1.5, 3),
        window_share=(0.8, 0.96),
        window_height_m=(1.6, 2.6),
        shops=0.5,
    ),
    "house": Style(
        walls=("plaster", "plaster", "brick"),
        floors=(2, 3),
        floor_m=(2.7, 3),
        bay_m=(2.6, 3.3),
        window_share=(0.38, 0.55),
        window_height_m=(1.25, 1.5),
        ornament=0.2,
        balconies=0.2,
        pitched_roof=1,
    ),
}


class Design:
    """One building of a style."""

    def __init__(self, style: Style, rng: np.random.Generator) -> None:
        self.wall_texture = str(rng.choice(style.walls))
        colors = {"plaster": _PLASTERS, "brick": _BRICKS}.get(self.wall_texture, _STONES)
        self.wall_color = rng.choice(colors) * rng.uniform(0.8, 1.2)
        self.trim_color = rng.choice(_STONES) if rng.random() < 0.4 else gray(rng.uniform(0.55, 0.75)) * [1.03, 1, 0.92]
        self.is_glazed = style.window_share[0] > 0.75
        self.frame_color = gray(0.72) if rng.random() < (0.15 if self.is_glazed else 0.75) else rng.choice(_ACCENTS)
        self.accent_color = rng.choice(_ACCENTS)
        self.roof_color = rng.choice(_ROOFS)
        self.age = rng.uniform(0.45, 1.25)

        self.is_ornate = rng.random() < style.ornament
        self.has_shops = rng.random() < style.shops
        self.has_pitched_roof = rng.random() < style.pitched_roof
        self.has_shutters = style.window_share[1] < 0.6 and rng.random() < 0.07
        self.has_spandrels = not self.is_ornate and rng.random() < 0.35
        self.has_arches = self.is_ornate and rng.random() < 0.45
        self.has_oriel = not self.is_glazed and rng.random() < 0.25
        self.balcony_period = int(rng.integers(2, 5)) if rng.random() < style.balconies else 0

        has_own_base = rng.random() < 0.55
        self.base_texture = str(rng.choice(["ashlar", "cladding", "plaster"])) if has_own_base else self.wall_texture
        self.base_color = rng.choice(_STONES) * rng.uniform(0.35, 1) if has_own_base else self.wall_color

        self.floor_m = rng.uniform(*style.floor_m)
        self.ground_floor_m = self.floor_m + rng.uniform(0.5, 0.9)
        self.num_floors = int(rng.integers(*style.floors, endpoint=True))
        self.height_m = self.ground_floor_m + (self.num_floors - 1) * self.floor_m + 0.5
        self.bay_m = rng.uniform(*style.bay_m)
        self.window_share = rng.uniform(*style.window_share)
        self.window_height_m = rng.uniform(*style.window_height_m)
        self.sill_m = min(0.9, self.floor_m - self.window_height_m - 0.3)
        self.recess_m = rng.uniform(0.05, 0.1) if self.is_glazed else rng.uniform(0.07, 0.17)
        self.transom = rng.choice([0.5, 0.7, 0.74]) if self.window_height_m > 1.58 else None


def building(design: Design, size_m: Span, stands_free: bool, supplies: Supplies, rng: np.random.Generator) -> Mesh:
    """A building of a width and a depth. Its sides have windows if it stands free, and are bare party walls otherwise."""
    width, depth = size_m
    front = _Facade(design, width, supplies, rng)
    mesh = front.build()
    side = _Facade(design, depth, supplies, rng).build() if stands_free else Mesh()
    if not stands_free:
        side.panel(front.bare_wall, (0, depth), 0, (0, design.height_m), design.wall_color * rng.uniform(0.6, 0.95))
    mesh.include(side, (0, depth, 0), -90)
    mesh.include(side, (width, 0, 0), 90)
    mesh.box(supplies.paint, (0.5, width - 0.5), (0.6, depth), (0, design.height_m), gray(0.2))
    _add_roof(mesh, design, size_m, front.bare_wall, supplies, rng)
    return mesh


def _add_roof(mesh: Mesh, design: Design, size_m: Span, wall: Material, supplies: Supplies, rng: np.random.Generator) -> None:
    width, depth = size_m
    eaves = design.height_m
    rise = depth / 2 * rng.uniform(0.65, 1.05) if design.has_pitched_roof else 0
    if design.has_pitched_roof:
        profile = ((-0.4, eaves), (depth / 2, eaves + rise), (depth + 0.4, eaves))
        mesh.sheet(supplies.roof, np.array([[(x, y, z) for x in (-0.15, width + 0.15)] for y, z in profile]), design.roof_color)
        for x in (0, width):
            gable = [(x, 0, eaves), (x, depth / 2, eaves), (x, depth, eaves), (x, depth / 2, eaves + rise - 0.05)]
            mesh.quads(wall, gable, 0.8 * design.wall_color)
        for x in np.arange(1.5, width - 2, rng.uniform(2.6, 6)):  # dormers
            mesh.box(supplies.paint, (x, x + 1.3), (0.5, 3), (eaves, eaves + 2), design.trim_color)
            mesh.box(supplies.roof, (x - 0.15, x + 1.45), (0.3, 3), (eaves + 2, eaves + 2.14), design.roof_color)
            pane = supplies.rooms.any_cell(rng)
            mesh.panel(supplies.window, (x + 0.18, x + 1.12), 0.49, (eaves + 0.9, eaves + 1.85), coordinates=pane)
    for x in rng.uniform(0, width - 1, 3):  # chimneys and aerials
        y = rng.uniform(0.25, 0.5) * depth
        top = eaves + rise + rng.uniform(0.5, 1.2)
        mesh.box(supplies.roof, (x, x + rng.uniform(0.5, 1)), (y, y + 0.7), (eaves, top), rng.choice(_BRICKS))
        mesh.tube(supplies.paint, [(x, y, top), (x, y, top + rng.uniform(0.3, 2))], 0.025, _ZINC, num_sides=4)


class _Facade:
    """One side of a building."""

    def __init__(self, design: Design, width: float, supplies: Supplies, rng: np.random.Generator) -> None:
        self._design = design
        self._width = width
        self._supplies = supplies
        self._rng = rng
        self._mesh = Mesh()
        edges = np.linspace(0.35, width - 0.35, max(2, round(width / design.bay_m)) + 1)
        self._bays = list(pairwise(edges))
        self._floors = design.ground_floor_m + design.floor_m * np.arange(design.num_floors - 1)

        size_m = (width, design.height_m)
        sills = [(*self._window_span(bay), floor + design.sill_m) for bay in self._bays for floor in self._floors]
        stains = wall_stains(rng, size_m, sills, design.age)
        self._wall = Material(Label.BUILDING, *supplies.textures[design.wall_texture], stains, size_m)
        self._base = Material(Label.BUILDING, *supplies.textures[design.base_texture], stains, size_m)
        self._trim = Material(Label.BUILDING, *supplies.textures["plaster"], stains, size_m)
        self._sprayed = Material(Label.BUILDING, supplies.graffiti.colors, stains=stains, stains_m=size_m)
        bare_stains = wall_stains(rng, (12, design.height_m + 6), [], 1.4 * design.age)
        self.bare_wall = Material(Label.BUILDING, *supplies.textures[design.wall_texture], bare_stains, (12, design.height_m + 6))

    def build(self) -> Mesh:
        """Its wall, openings and fittings."""
        design = self._design
        self._ground_floor()
        for number, floor in enumerate(self._floors):
            self._upper_floor(floor, is_principal=number == 0)
        self._mesh.panel(self._wall, (0, self._width), 0, (design.height_m - 0.5, design.height_m), design.wall_color)
        self._cornice()
        if design.has_oriel:
            self._oriel(self._bays[0 if design.balcony_period else len(self._bays) // 2])
        self._mesh.tube(
            self._supplies.paint, [(0.16, -0.09, 0), (0.16, -0.09, design.height_m)], 0.055, _ZINC * self._rng.uniform(0.4, 1.5)
        )
        return self._mesh

    def _window_span(self, bay: Span) -> Span:
        margin = (bay[1] - bay[0]) * (1 - self._design.window_share) / 2
        return bay[0] + margin, bay[1] - margin

    def _pierced(self, material: Material, color: Color, z: Span, openings: list[tuple[Span, Span]]) -> None:
        """A strip of wall with openings (x, z), from left to right, and their reveals."""
        start = 0.0
        for (left, right), (bottom, top) in openings:
            self._mesh.panel(material, (start, left), 0, z, color)
            self._mesh.panel(material, (left, right), 0, (z[0], bottom), color)
            self._mesh.panel(material, (left, right), 0, (top, z[1]), color)
            outline = ((left, bottom), (right, bottom), (right, top), (left, top), (left, bottom))
            self._mesh.sheet(material, np.array([[(x, y, height) for x, height in outline] for y in (0, 0.55)]), color)
            start = right
        self._mesh.panel(material, (start, self._width), 0, z, color)

    def _ledge(self, x: Span, z: float, height: float, reach: float) -> None:
        self._mesh.box(self._trim, x, (-reach, 0.05), (z, z + height), self._design.trim_color * self._rng.uniform(0.88, 1))

    def _upper_floor(self, floor: float, is_principal: bool) -> None:
        design = self._design
        top = floor + design.sill_m + design.window_height_m
        openings = []
        for number, bay in enumerate(self._bays):
            x = self._window_span(bay)
            has_balcony = design.balcony_period and number % design.balcony_period == 1
            z = (floor + (0.1 if has_balcony else design.sill_m), top)
            openings.append((x, z))
            self._window(x, z)
            if has_balcony:
                self._balcony(bay, floor)
            elif design.has_spandrels:
                self._mesh.box(self._trim, x, (-0.02, 0), (floor - 0.2, z[0] - 0.06), (design.accent_color + design.wall_color) / 3)
            if design.is_ornate:
                self._surround(x, z, has_pediment=is_principal)
        self._pierced(self._wall, design.wall_color, (floor, floor + design.floor_m), openings)
        if design.is_ornate or is_principal:
            self._ledge((0, self._width), floor - 0.1, 0.14, 0.07)
            self._ledge((0, self._width), floor + 0.04, 0.06, 0.15)

    def _glazing(self, material: Material, views: Atlas, x: Span, y: float, z: Span, color: Color, pane_m: float) -> Mesh:
        """Glass in a frame with mullions. It is a little askew, so that neighbors reflect different things."""
        bar = 0.06
        tilt, swing = self._rng.normal(0, 0.008, 2)
        corners = [(x[0], y, z[0]), (x[1], y + swing, z[0]), (x[1], y + swing + tilt, z[1]), (x[0], y + tilt, z[1])]
        mesh = Mesh()
        mesh.quads(material, corners, coordinates=views.any_cell(self._rng))
        for left in np.linspace(x[0], x[1] - bar, max(1, round((x[1] - x[0]) / pane_m)) + 1):
            mesh.box(self._supplies.paint, (left, left + bar), (y - 0.035, y), z, color)
        for bottom in (z[0], z[1] - bar):
            mesh.box(self._supplies.paint, x, (y - 0.033, y), (bottom, bottom + bar), color)
        return mesh

    def _window(self, x: Span, z: Span) -> None:
        design, supplies, rng, mesh = self._design, self._supplies, self._rng, self._mesh
        y = design.recess_m
        glass = supplies.mirror_glass if design.is_glazed else supplies.window
        mesh.include(self._glazing(glass, supplies.rooms, x, y, z, design.frame_color, pane_m=1.2 if design.is_glazed else 0.7))
        if design.transom:
            height = z[0] + design.transom * (z[1] - z[0])
            mesh.box(supplies.paint, x, (y - 0.045, y), (height, height + 0.07), design.frame_color)
        self._ledge((x[0] - 0.06, x[1] + 0.06), z[0] - 0.06, 0.065, 0.08)
        if design.wall_texture == "brick" and not design.is_ornate:
            self._ledge((x[0] - 0.12, x[1] + 0.12), z[1] - 0.002, 0.22, 0.012)
        if design.has_shutters:
            leaf = 0.45 * (x[1] - x[0])
            for left in (x[0] - leaf, x[1]):
                mesh.box(supplies.paint, (left, left + leaf), (-0.07, 0), z, design.accent_color)
        elif rng.random() < 0.16:  # a roller blind
            mesh.box(
                supplies.paint, x, (y - 0.06, y), (z[1] - rng.uniform(0.2, 1) * (z[1] - z[0]), z[1]), gray(rng.uniform(0.3, 0.6))
            )
        if not design.is_glazed and rng.random() < 0.07:
            self._flower_box(x, -0.12, z[0])
        elif not design.is_ornate and rng.random() < 0.025:  # an air conditioner
            mesh.box(supplies.paint, (x[0], x[0] + 0.75), (-0.32, 0), (z[0] - 0.7, z[0] - 0.15), gray(0.5))
            mesh.panel(supplies.paint, (x[0] + 0.06, x[0] + 0.5), -0.325, (z[0] - 0.64, z[0] - 0.21), gray(0.08))

    def _flower_box(self, x: Span, y: float, z: float) -> None:
        rng = self._rng
        self._mesh.box(self._supplies.paint, x, (y - 0.1, y + 0.1), (z, z + 0.16), self._design.accent_color)
        centers = rng.uniform((x[0], y - 0.16, z + 0.1), (x[1], y + 0.1, z + 0.42), (120, 1, 3))
        colors = np.where(rng.random((120, 1)) < 0.2, (0.4, 0.04, 0.06), (0.04, 0.08, 0.025))
        self._mesh.quads(self._supplies.paint, centers + rng.normal(0, 0.04, (120, 4, 3)), colors)

    def _surround(self, x: Span, z: Span, has_pediment: bool) -> None:
        color = self._design.trim_color
        left, right = x[0] - 0.15, x[1] + 0.15
        middle = (left + right) / 2
        for jamb in ((left, x[0] + 0.002), (x[1] - 0.002, right)):
            self._mesh.box(self._trim, jamb, (-0.04, 0.02), z, color)
            self._ledge(jamb, z[0] - 0.28, 0.22, 0.06)
        self._ledge((left, right), z[1] - 0.002, 0.17, 0.045)
        self._ledge((middle - 0.09, middle + 0.09), z[1] - 0.03, 0.3, 0.09)
        self._ledge((left - 0.08, right + 0.08), z[1] + 0.28, 0.08, 0.17)
        if has_pediment:
            rake = [(left - 0.08, -0.07, z[1] + 0.38), (middle, -0.07, z[1] + 0.7), (right + 0.08, -0.07, z[1] + 0.38)]
            self._mesh.tube(self._trim, rake, 0.075, color, num_sides=4)

    def _balcony(self, bay: Span, floor: float) -> None:
        design, mesh, paint = self._design, self._mesh, self._supplies.paint
        left, right = bay[0] + 0.05, bay[1] - 0.05
        reach = 0.75 if design.is_ornate else 1.15
        self._ledge((left, right), floor - 0.08, 0.17, reach)
        rail = np.array(
            [(left, 0, floor + 1.05), (left, -reach, floor + 1.05), (right, -reach, floor + 1.05), (right, 0, floor + 1.05)]
        )
        mesh.tube(paint, rail, 0.03, _IRON, num_sides=4)
        if design.is_ornate or not design.has_pitched_roof:
            posts = np.concatenate([np.linspace(*rail[start : start + 2], count) for start, count in enumerate((7, 20, 7))])
            for x, y, top in posts:
                mesh.box(paint, (x - 0.011, x + 0.011), (y - 0.011, y + 0.011), (floor, top), _IRON)
            for x in (left + 0.2, right - 0.35):
                self._ledge((x, x + 0.15), floor - 0.4, 0.32, reach / 2)
        else:
            mesh.sheet(
                self._trim, np.array([rail - (0, 0, 0.92), rail - (0, 0, 0.12)]), (design.trim_color + design.accent_color) / 1.6
            )
        if self._rng.random() < 0.3:
            self._flower_box((left + 0.2, right - 0.6), -reach - 0.1, floor + 0.85)

    def _oriel(self, bay: Span) -> None:
        """A bay of the upper floors that stands out over the street, with windows on three sides."""
        design, supplies = self._design, self._supplies
        reach = 0.95
        bottom, top = self._floors[0], self._floors[-1] + design.floor_m - 0.2
        self._mesh.box(self._wall, bay, (-reach, 0), (bottom, top), design.wall_color)
        for z in (*self._floors, top):
            self._ledge((bay[0] - 0.08, bay[1] + 0.08), z - 0.12, 0.2, reach + 0.08)
        sides = ((bay[1] - bay[0], (bay[0], -reach, 0), 0), (reach, (bay[0], 0, 0), -90), (reach, (bay[1], -reach, 0), 90))
        for floor in self._floors:
            z = (floor + design.sill_m, floor + design.sill_m + design.window_height_m)
            for width, at, turn in sides:
                window = self._glazing(supplies.window, supplies.rooms, (0.18, width - 0.18), -0.025, z, design.frame_color, 0.7)
                self._mesh.include(window, at, turn)

    def _arch(self, x: Span, top: float) -> None:
        """Round off the head of an opening in the ground floor."""
        rise = min(0.6, (x[1] - x[0]) / 2)
        angles = np.linspace(0, np.pi, 11)
        curve = np.stack([np.mean(x) - (x[1] - x[0]) / 2 * np.cos(angles), 0 * angles, top - rise * (1 - np.sin(angles))], axis=1)
        lintel = curve * [1, 1, 0] + [0, 0, top]
        self._mesh.sheet(self._base, np.array([lintel, curve, curve + np.array([0, 0.3, 0])]), self._design.base_color)

    def _cornice(self) -> None:
        design = self._design
        whole = (-0.05, self._width + 0.05)
        if design.is_ornate:
            self._ledge(whole, design.height_m - 0.6, 0.12, 0.08)
            self._ledge(whole, design.height_m - 0.2, 0.16, 0.42)
            for x in np.arange(0.1, self._width, 0.55):
                self._ledge((x, x + 0.16), design.height_m - 0.44, 0.24, 0.28)
        reach = 0.5 if design.has_pitched_roof or design.is_ornate else 0.1
        self._mesh.box(self._supplies.paint, whole, (-reach, 0.6), (design.height_m - 0.06, design.height_m + 0.07), 0.6 * _ZINC)

    def _ground_floor(self) -> None:
        design, rng = self._design, self._rng
        entrance = rng.integers(len(self._bays))
        openings = []
        for number, bay in enumerate(self._bays):
            if number == entrance:
                middle = (bay[0] + bay[1]) / 2
                opening = (middle - 0.62, middle + 0.62), (0, 2.65)
                self._door(*opening)
            elif design.has_shops:
                opening = (bay[0] + 0.16, bay[1] - 0.16), (0 if rng.random() < 0.25 else 0.45, design.ground_floor_m - 0.95)
                self._shop_window(*opening)
            else:
                top = design.ground_floor_m - 0.55
                opening = self._window_span(bay), (max(1.2, top - design.window_height_m), top)
                self._window(*opening)
                self._plinth(bay, opening[0])
            openings.append(opening)
            if design.has_arches:
                self._arch(opening[0], opening[1][1])
        self._pierced(self._base, design.base_color, (0, design.ground_floor_m), openings)
        if design.has_shops:
            self._advertise()

    def _shop_window(self, x: Span, z: Span) -> None:
        """A display, or a recessed glass door if it reaches the ground."""
        supplies = self._supplies
        y = 0.08 if z[0] else 0.5
        self._mesh.include(self._glazing(supplies.shop_window, supplies.displays, x, y, z, self._design.accent_color, pane_m=1.7))

    def _plinth(self, bay: Span, window: Span) -> None:
        """The foot of a bay: a cellar window, graffiti or a cable cabinet."""
        mesh, supplies, rng = self._mesh, self._supplies, self._rng
        color = 0.6 * self._design.base_color
        mesh.box(self._base, bay, (-0.05, 0), (0, 1.0), color)
        chance = rng.random()
        if chance < 0.2:
            mesh.panel(self._sprayed, bay, -0.053, (0, 1.0), color, supplies.graffiti.any_cell(rng))
        elif chance < 0.3:
            mesh.box(self._trim, (window[0], window[0] + 0.8), (-0.36, 0), (0, 1.15), gray(0.45))
            mesh.panel(
                supplies.poster, (window[0] + 0.2, window[0] + 0.6), -0.365, (0.45, 1), gray(0.8), supplies.posters.any_cell(rng)
            )
        elif chance < 0.8:
            mesh.panel(supplies.paint, (window[0] + 0.15, window[1] - 0.15), -0.053, (0.18, 0.58), gray(0.02))

    def _door(self, x: Span, z: Span) -> None:
        mesh, supplies, rng = self._mesh, self._supplies, self._rng
        color = rng.choice(_ACCENTS)
        mesh.panel(supplies.paint, x, 0.32, z, color)
        mesh.box(self._trim, x, (-0.15, 0.32), (0, 0.15), gray(0.3))
        mesh.include(self._glazing(supplies.window, supplies.rooms, x, 0.29, (2.2, z[1]), color, pane_m=2))
        for left in (x[0] + 0.12, x[0] + 0.7):
            mesh.box(supplies.paint, (left, left + 0.42), (0.29, 0.32), (0.3, 0.9), 0.7 * color)
            mesh.panel(supplies.window, (left, left + 0.42), 0.31, (1.05, 2.05), gray(0.4), supplies.rooms.any_cell(rng))
        mesh.box(supplies.paint, (x[1] + 0.08, x[1] + 0.22), (-0.02, 0), (1.3, 1.6), gray(0.5))
        mesh.box(supplies.paint, (x[0] - 0.3, x[0] - 0.1), (-0.02, 0), (2.2, 2.36), (0.03, 0.06, 0.2))
        if not self._design.has_shops:
            self._ledge((x[0] - 0.25, x[1] + 0.25), z[1] + 0.05, 0.1, rng.uniform(0.15, 0.8))

    def _advertise(self) -> None:
        """Signboards above the shop windows, awnings, and signs that stand out from the wall."""
        mesh, supplies, rng = self._mesh, self._supplies, self._rng
        bottom = self._design.ground_floor_m - 0.88
        edges = np.linspace(0.4, self._width - 0.4, max(1, round(self._width / 6)) + 1)
        for left, right in pairwise(edges):
            cell = supplies.signboards.any_cell(rng)
            board = supplies.signboards.colors[round((1 - cell[0, 1]) * len(supplies.signboards.colors)) - 1, 2]
            half = min(2.1, (right - left) / 2 - 0.15)
            middle = (left + right) / 2
            mesh.box(supplies.paint, (left + 0.1, right - 0.1), (-0.12, 0), (bottom, bottom + 0.68), board)
            mesh.panel(supplies.signboard, (middle - half, middle + half), -0.125, (bottom, bottom + 0.68), coordinates=cell)
            if rng.random() < 0.3:
                profile = ((0, bottom), (-1.2, bottom - 0.45), (-1.2, bottom - 0.65))
                stripes = np.arange(left + 0.2, right - 0.2, 0.16)
                colors = np.tile(board, (len(stripes) - 1, 1))
                if rng.random() < 0.3:
                    colors[::2] = 0.55
                mesh.sheet(supplies.paint, np.array([[(x, y, z) for x in stripes] for y, z in profile]), np.tile(colors, (2, 1)))
            if rng.random() < 0.65:
                width = rng.uniform(0.55, 0.85)
                z = bottom + rng.uniform(0.1, 1.2)
                face = Mesh()
                face.panel(
                    supplies.poster,
                    (-width / 2, width / 2),
                    -0.05,
                    (z, z + 1.3 * width),
                    coordinates=supplies.posters.any_cell(rng),
                )
                face.box(
                    supplies.paint, (-width / 2 - 0.02, width / 2 + 0.02), (-0.045, 0), (z - 0.02, z + 1.3 * width + 0.02), _ZINC
                )
                for turn in (-90, 90):
                    mesh.include(face, (left, -0.15 - width / 2, 0), turn)
