"""An endless road of two lanes, and what stands beside it, block by block.

A place is given in meters along the road, and aside from its center line toward the side on which traffic drives.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np
from numpy.random import Generator

from vidgen.data.drives import models
from vidgen.data.drives.fixtures import Fixture, Prop, Strip
from vidgen.data.drives.solids import Solid, Span, join
from vidgen.streets.planning.pinhole import Pose

BLOCK_M = 120.0
"""In a town, a side street crosses where each block begins."""
LANE_M = 3.3
CORNER_M = 10.0
"""From the middle of a junction to its stop lines, and to the first houses."""
ZEBRA_M = 7.0
"""From the middle of a junction to that of its crosswalk."""
CURB_HEIGHT_M = 0.12
SIDEWALK_M = 3.2
_PAINT_HEIGHT_M = 0.01
_SEGMENT_M = 6.0
_HOUSE_DEPTH_M = 11.0
_BEND_LENGTHS_M = (55.0, 130.0)
"""The center line is a sum of two waves, each of which takes so long for a radian."""


@dataclass(frozen=True)
class RoadLayout:
    """A kind of road.

    Attributes:
        speed: of free traffic, in meters a second.
        swerve: the greatest slope of each wave of the center line.
        built_share: of the plots that have a house.
        is_urban: whether it has sidewalks, parked cars and side streets.
        has_cross_traffic: whether traffic stops at each junction.
    """

    speed: float
    swerve: float
    built_share: float
    max_house_m: float
    is_urban: bool = True
    has_cross_traffic: bool = False

    @property
    def curb_m(self) -> float:
        """How far aside the asphalt ends."""
        return 6.2 if self.is_urban else 4.2


LAYOUTS = {
    "town": RoadLayout(speed=8.5, swerve=0.07, built_share=0.85, max_house_m=17),
    "country": RoadLayout(speed=17, swerve=0.13, built_share=0.05, max_house_m=7, is_urban=False),
    "bends": RoadLayout(speed=8.5, swerve=0.36, built_share=0.55, max_house_m=11),
    "junctions": RoadLayout(speed=8.5, swerve=0.05, built_share=0.9, max_house_m=22, has_cross_traffic=True),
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
        parts: list[Fixture] = [self._strip("road", (start_m, end_m), (-layout.curb_m, layout.curb_m))]
        if layout.is_urban:
            parts += self._junction(random, start_m)
            start_m, end_m = start_m + CORNER_M, end_m - CORNER_M
        parts += [self._paint((along, along + 3), (-0.07, 0.07)) for along in np.arange(start_m, end_m, 8).tolist()]
        for side in (-1, 1):
            parts += self._roadside(random, start_m, end_m, side)
            parts += self._plots(random, start_m, end_m, side)
        return parts

    def _junction(self, random: Generator, along_m: float) -> Iterator[Fixture]:
        """Yield a side street with its houses, and lights with a crosswalk or else signs."""
        curb_m = self.layout.curb_m
        has_lights = self.layout.has_cross_traffic or random.random() < 0.6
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
                yield self._paint((stop_m - 0.2, stop_m + 0.2), (0, side * LANE_M))
        if has_lights:
            for aside_m in np.arange(0.5 - curb_m, curb_m - 0.5).tolist():
                yield self._paint((along_m - ZEBRA_M - 1.5, along_m - ZEBRA_M + 1.5), (aside_m, aside_m + 0.5))

    def _roadside(self, random: Generator, start_m: float, end_m: float, side: int) -> Iterator[Fixture]:
        """Yield signs, and a sidewalk with lamps and trees or else an edge line."""
        curb_m = self.layout.curb_m
        for along_m in random.uniform(start_m, end_m, 1 + self.layout.is_urban):
            yield Prop("sign", models.sign(random), self.pose(along_m, side * (curb_m + 0.5), np.pi * (side > 0)))
        if not self.layout.is_urban:
            yield self._paint((start_m, end_m), (side * LANE_M, side * (LANE_M + 0.14)))
            return
        yield self._strip("sidewalk", (start_m, end_m), (side * curb_m, side * (curb_m + SIDEWALK_M + 1)), (0, CURB_HEIGHT_M))
        tree_share = random.uniform(0, 0.7)
        for number, along_m in enumerate(np.arange(start_m + random.uniform(4, 10), end_m, 10)):
            pose = self.pose(along_m, side * (curb_m + 0.6))
            if number % 3 == 0:
                yield Prop("lamp", models.lamp(-1.6 * side * self._side), pose)
            elif random.random() < tree_share:
                yield Prop("tree", models.tree(random, random.uniform(6, 9)), pose)

    def _plots(self, random: Generator, start_m: float, end_m: float, side: int) -> Iterator[Fixture]:
        """Yield houses, and between them trees behind a hedge, a fence or a wall."""
        front_m = self.layout.curb_m + SIDEWALK_M
        widths_m = random.uniform(1, 2, 7)
        widths_m *= (end_m - start_m) / widths_m.sum()
        for width_m, far_m in zip(widths_m, start_m + widths_m.cumsum(), strict=True):
            if random.random() < self.layout.built_share:
                house = models.house(random, width_m, _HOUSE_DEPTH_M, self.layout.max_house_m)
                yield Prop("house", house, self.pose(far_m - width_m / 2, side * (front_m + random.random() + _HOUSE_DEPTH_M / 2)))
                continue
            if self.layout.is_urban or random.random() < 0.3:
                name = str(random.choice(["vegetation", "vegetation", "fence", "wall"]))
                yield self._strip(name, (far_m - width_m, far_m), (side * front_m, side * (front_m + 0.3)), (0, 1.3))
            for behind_m in 2 + random.exponential(12, 3):
                pose = self.pose(far_m - width_m * random.random(), side * (front_m + behind_m))
                yield Prop("tree", models.tree(random, random.uniform(7, 15)), pose)

    def _paint(self, along_m: Span, aside_m: Span) -> Strip:
        return self._strip("lane marking", along_m, aside_m, (_PAINT_HEIGHT_M, _PAINT_HEIGHT_M))

    def _strip(self, name: str, along_m: Span, aside_m: Span, up_m: Span = (0, 0)) -> Strip:
        stations_m = np.linspace(*along_m, 1 + math.ceil(abs(along_m[1] - along_m[0]) / _SEGMENT_M)).tolist()
        top_m = np.array([[self.pose(along, aside, up_m=up_m[1]).position_m for aside in aside_m] for along in stations_m])
        return Strip(name, top_m, up_m[1] - up_m[0])
