"""An endless road, and what stands beside it, block by block.

A place is given in meters along the road, and aside from its center line toward the side on which traffic drives.
"""

import math
from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np
from numpy.random import Generator

from vidgen.data.drives import models
from vidgen.data.drives.fixtures import Fixture, Prop, Strip
from vidgen.data.drives.solids import Solid, Span, join
from vidgen.models.geometry.pinhole import Pose

BLOCK_M = 120.0
"""In a town, a side street crosses where each block begins."""
LANE_M = 3.3
CORNER_M = 10.0
"""From the middle of a junction to its stop lines, and to the first houses."""
ZEBRA_M = 7.0
"""From the middle of a junction to that of its crosswalk."""
CURB_HEIGHT_M = 0.12
SIDEWALK_M = 3.2
_LINE_M = 0.14
_RAIL_HEIGHTS_M = (0.0, 0.75)
_FRONT_GARDEN_M = 3.0
_PAINT_HEIGHT_M = 0.01
_SEGMENT_M = 6.0
_HOUSE_DEPTH_M = 11.0
_BEND_LENGTHS_M = (55.0, 130.0)
"""The center line is a sum of two waves, each of which takes so long for a radian."""


@dataclass(frozen=True)
class RoadLayout:
    """A kind of road.

    Attributes:
        speed: of free traffic, in meters a second; in the slowest lane if there are several.
        swerve: the greatest slope of each wave of the center line.
        built_share: of the plots that have a house.
        is_urban: whether it has sidewalks, parked cars and side streets.
        has_cross_traffic: whether traffic stops at each junction.
        has_turns: whether cars turn out of the side streets and into them.
        is_residential: whether it is a one-way street without markings, between close rows of parked cars.
        num_lanes: in each direction.
        median_m: how far aside the lanes begin. A road with a median has guard rails.
        curb_m: how far aside the asphalt ends.
        sidewalk_m: from the curb to the plots.
        sight_m: how far ahead of the camera there is traffic.
    """

    speed: float
    swerve: float
    built_share: float
    max_house_m: float
    is_urban: bool = True
    has_cross_traffic: bool = False
    has_turns: bool = False
    is_residential: bool = False
    num_lanes: int = 1
    median_m: float = 0.0
    curb_m: float = 6.2
    sidewalk_m: float = SIDEWALK_M
    sight_m: float = 160.0

    @property
    def edge_m(self) -> float:
        """How far aside the lanes end."""
        return LANE_M / 2 if self.is_residential else self.median_m + self.num_lanes * LANE_M

    @property
    def lanes_m(self) -> list[float]:
        """How far aside the middle of each lane is, from the slowest to the fastest."""
        return [self.edge_m - (lane + 0.5) * LANE_M for lane in range(self.num_lanes)]

    @property
    def cycling_m(self) -> float:
        """How far aside cyclists ride."""
        return self.edge_m + 0.35

    @property
    def has_platoons(self) -> bool:
        """Whether its traffic is one row of vehicles in each direction, which needs no timetable."""
        return self.num_lanes == 1 and not self.has_turns and not self.is_residential


LAYOUTS = {
    "town": RoadLayout(speed=8.5, swerve=0.07, built_share=0.85, max_house_m=17),
    "country": RoadLayout(speed=17, swerve=0.13, built_share=0.05, max_house_m=7, is_urban=False, curb_m=4.2),
    "bends": RoadLayout(speed=8.5, swerve=0.36, built_share=0.55, max_house_m=11),
    "junctions": RoadLayout(speed=8.5, swerve=0.05, built_share=0.9, max_house_m=22, has_cross_traffic=True),
    "turns": RoadLayout(speed=8, swerve=0.05, built_share=0.8, max_house_m=15, has_turns=True),
    "residential": RoadLayout(
        speed=6, swerve=0.09, built_share=0.92, max_house_m=18, is_residential=True, curb_m=3.9, sidewalk_m=2.2
    ),
    "avenue": RoadLayout(speed=10, swerve=0.06, built_share=0.85, max_house_m=26, num_lanes=2, curb_m=9.5),
    "highway": RoadLayout(
        speed=22, swerve=0.04, built_share=0, max_house_m=0, is_urban=False, num_lanes=3, median_m=1.5, curb_m=14, sight_m=320
    ),
}


class Route:
    """The road of one seed.

    Args:
        side: 1 for right-hand traffic, -1 for left-hand.
    """

    def __init__(self, layout: RoadLayout, side: int, seed: int) -> None:
        self.layout = layout
        self._side = side
        self._seed = seed
        self._waves = list(zip(_BEND_LENGTHS_M, self.random_for("bends").uniform(0, 2 * np.pi, 2).tolist(), strict=True))

    def random_for(self, purpose: str, *numbers: int) -> Generator:
        """Return the random numbers of a part of the world, which do not depend on when it is built."""
        return np.random.default_rng([self._seed, *purpose.encode(), *(number % 2**32 for number in numbers)])

    def pose(self, along_m: float, aside_m: float, angle: float = 0.0, up_m: float = 0.0) -> Pose:
        """Return a place, and an angle to the road, in the world."""
        center_m = self.layout.swerve * sum(length * math.sin(along_m / length + phase) for length, phase in self._waves)
        heading = math.atan(self.layout.swerve * sum(math.cos(along_m / length + phase) for length, phase in self._waves))
        right_m = self._side * aside_m
        position_m = np.array([center_m + right_m * math.cos(heading), -up_m, along_m - right_m * math.sin(heading)])
        return Pose(position_m, heading + self._side * angle)

    def scenery(self, block: int) -> Solid:
        """Build all that stands in a block, but for cars and people."""
        return join(fixture.solid for fixture in self.fixtures(block))

    def fixtures(self, block: int) -> list[Fixture]:
        """List the scenery of a block as separate things, always in the same order."""
        random, layout = self.random_for("scenery", block), self.layout
        start_m, end_m = block * BLOCK_M, (block + 1) * BLOCK_M
        if layout.median_m:
            return [part for side in (-1, 1) for part in self._carriageway(random, start_m, end_m, side)]
        parts: list[Fixture] = [self._strip("road", (start_m, end_m), (-layout.curb_m, layout.curb_m))]
        if layout.is_urban:
            parts += self._junction(random, start_m)
            start_m, end_m = start_m + CORNER_M, end_m - CORNER_M
        parts += self._markings(start_m, end_m)
        for side in (-1, 1):
            parts += self._roadside(random, start_m, end_m, side)
            plots = self._row_houses if layout.is_residential else self._plots
            parts += plots(random, start_m, end_m, side)
        return parts

    def _markings(self, start_m: float, end_m: float) -> Iterator[Strip]:
        """Yield a dashed center line, or a double one and dashes between the lanes of each direction."""
        if self.layout.num_lanes > 1:
            for side in (-1, 1):
                yield self._line((start_m, end_m), side * _LINE_M)
                for lane_m in self.layout.lanes_m[1:]:
                    yield from self._dashes(start_m, end_m, side * (lane_m + LANE_M / 2))
        elif not self.layout.is_residential:
            yield from self._dashes(start_m, end_m, 0)

    def _carriageway(self, random: Generator, start_m: float, end_m: float, side: int) -> Iterator[Fixture]:
        """Yield one half of a highway: its lanes and shoulder between guard rails, and what stands behind them."""
        layout, along_m = self.layout, (start_m, end_m)
        inner_m, outer_m = layout.median_m - 0.6, layout.curb_m
        yield self._strip("road", along_m, (side * inner_m, side * outer_m))
        for line_m in (layout.median_m, layout.edge_m):
            yield self._line(along_m, side * line_m)
        for lane_m in layout.lanes_m[1:]:
            yield from self._dashes(start_m, end_m, side * (lane_m + LANE_M / 2), length_m=5, interval_m=15)
        for rail_m in (inner_m - 0.3, outer_m + 0.2):
            yield self._strip("guard rail", along_m, (side * rail_m, side * (rail_m + 0.1)), _RAIL_HEIGHTS_M)
        if random.random() < 0.4:
            pose = self.pose(random.uniform(start_m, end_m), side * (outer_m + 2.5), np.pi * (side > 0))
            yield Prop("sign", models.direction_sign(random), pose)
        for behind_m in 7 + random.exponential(8, random.integers(4, 36)):
            pose = self.pose(random.uniform(start_m, end_m), side * (outer_m + behind_m))
            yield Prop("tree", models.tree(random, random.uniform(7, 17)), pose)

    def _junction(self, random: Generator, along_m: float) -> Iterator[Fixture]:
        """Yield a side street with its houses, and lights with a crosswalk or else signs."""
        curb_m = self.layout.curb_m
        may_have_lights = not (self.layout.is_residential or self.layout.has_turns)
        has_lights = self.layout.has_cross_traffic or (may_have_lights and random.random() < 0.6)
        for side in (-1, 1):
            yield self._strip("road", (along_m - LANE_M, along_m + LANE_M), (side * curb_m, side * BLOCK_M / 2))
            for way in (-1, 1):
                corner_m = along_m + way * LANE_M, along_m + way * CORNER_M
                yield self._strip("sidewalk", corner_m, (side * curb_m, side * BLOCK_M / 2), (0, CURB_HEIGHT_M))
                house = models.house(random, 30, _HOUSE_DEPTH_M, self.layout.max_house_m)
                yield Prop("house", house, self.pose(corner_m[1] + way * _HOUSE_DEPTH_M / 2, side * 38, np.pi / 2))
                post = models.traffic_light() if has_lights else models.sign(random)
                pose = self.pose(along_m + way * (CORNER_M - 1), side * (curb_m + 0.4), np.pi * (side > 0))
                yield Prop("traffic light" if has_lights else "sign", post, pose)
            stop_m = along_m - side * CORNER_M
            if has_lights:
                yield self._paint((stop_m - 0.2, stop_m + 0.2), (0, side * self.layout.edge_m))
        if has_lights:
            for aside_m in np.arange(0.5 - curb_m, curb_m - 0.5).tolist():
                yield self._paint((along_m - ZEBRA_M - 1.5, along_m - ZEBRA_M + 1.5), (aside_m, aside_m + 0.5))

    def _roadside(self, random: Generator, start_m: float, end_m: float, side: int) -> Iterator[Fixture]:
        """Yield signs, and a sidewalk with lamps and trees or else an edge line."""
        curb_m = self.layout.curb_m
        for along_m in random.uniform(start_m, end_m, 1 + self.layout.is_urban):
            yield Prop("sign", models.sign(random), self.pose(along_m, side * (curb_m + 0.5), np.pi * (side > 0)))
        if not self.layout.is_urban:
            yield self._paint((start_m, end_m), (side * LANE_M, side * (LANE_M + _LINE_M)))
            return
        paved_m = curb_m + self.layout.sidewalk_m + 1
        yield self._strip("sidewalk", (start_m, end_m), (side * curb_m, side * paved_m), (0, CURB_HEIGHT_M))
        tree_share = random.uniform(0, 0.7)
        for number, along_m in enumerate(np.arange(start_m + random.uniform(4, 10), end_m, 10)):
            pose = self.pose(along_m, side * (curb_m + 0.6))
            if number % 3 == 0:
                yield Prop("lamp", models.lamp(-1.6 * side * self._side), pose)
            elif random.random() < tree_share:
                yield Prop("tree", models.tree(random, random.uniform(6, 9)), pose)

    def _plots(self, random: Generator, start_m: float, end_m: float, side: int) -> Iterator[Fixture]:
        """Yield houses, and between them trees behind a hedge, a fence or a wall."""
        front_m = self.layout.curb_m + self.layout.sidewalk_m
        widths_m = random.uniform(1, 2, 7)
        widths_m *= (end_m - start_m) / widths_m.sum()
        for width_m, far_m in zip(widths_m, start_m + widths_m.cumsum(), strict=True):
            if random.random() < self.layout.built_share:
                house = models.house(random, width_m, _HOUSE_DEPTH_M, self.layout.max_house_m)
                yield Prop("house", house, self.pose(far_m - width_m / 2, side * (front_m + random.random() + _HOUSE_DEPTH_M / 2)))
                continue
            if self.layout.is_urban or random.random() < 0.3:
                yield self._boundary(random, (far_m - width_m, far_m), side, 1.3)
            for behind_m in 2 + random.exponential(12, 3):
                pose = self.pose(far_m - width_m * random.random(), side * (front_m + behind_m))
                yield Prop("tree", models.tree(random, random.uniform(7, 15)), pose)

    def _row_houses(self, random: Generator, start_m: float, end_m: float, side: int) -> Iterator[Fixture]:
        """Yield narrow houses wall to wall, which all stand at the sidewalk or all behind front gardens with trees."""
        front_m = self.layout.curb_m + self.layout.sidewalk_m
        garden_m = _FRONT_GARDEN_M * (random.random() < 0.5)
        widths_m = random.uniform(1, 2, 9)
        widths_m *= (end_m - start_m) / widths_m.sum()
        for width_m, far_m in zip(widths_m, start_m + widths_m.cumsum(), strict=True):
            if random.random() < self.layout.built_share:
                house = models.house(random, width_m, _HOUSE_DEPTH_M, self.layout.max_house_m)
                aside_m = front_m + garden_m + random.uniform(0, 0.4) + _HOUSE_DEPTH_M / 2
                yield Prop("house", house, self.pose(far_m - width_m / 2, side * aside_m))
                if not garden_m:
                    continue
            yield self._boundary(random, (far_m - width_m, far_m), side, random.uniform(0.8, 2))
            if random.random() < 0.6:
                pose = self.pose(far_m - width_m * random.uniform(0.2, 0.8), side * (front_m + 1.2))
                yield Prop("tree", models.tree(random, random.uniform(4, 14)), pose)

    def _boundary(self, random: Generator, along_m: Span, side: int, height_m: float) -> Strip:
        """Make the hedge, the fence or the wall in front of a plot."""
        front_m = self.layout.curb_m + self.layout.sidewalk_m
        name = str(random.choice(["vegetation", "vegetation", "fence", "wall"]))
        return self._strip(name, along_m, (side * front_m, side * (front_m + 0.3)), (0, height_m))

    def _dashes(self, start_m: float, end_m: float, aside_m: float, length_m: float = 3, interval_m: float = 8) -> list[Strip]:
        return [self._line((along, along + length_m), aside_m) for along in np.arange(start_m, end_m, interval_m).tolist()]

    def _line(self, along_m: Span, aside_m: float) -> Strip:
        return self._paint(along_m, (aside_m - _LINE_M / 2, aside_m + _LINE_M / 2))

    def _paint(self, along_m: Span, aside_m: Span) -> Strip:
        return self._strip("lane marking", along_m, aside_m, (_PAINT_HEIGHT_M, _PAINT_HEIGHT_M))

    def _strip(self, name: str, along_m: Span, aside_m: Span, up_m: Span = (0, 0)) -> Strip:
        stations_m = np.linspace(*along_m, 1 + math.ceil(abs(along_m[1] - along_m[0]) / _SEGMENT_M)).tolist()
        top_m = np.array([[self.pose(along, aside, up_m=up_m[1]).position_m for aside in aside_m] for along in stations_m])
        return Strip(name, top_m, up_m[1] - up_m[0])
