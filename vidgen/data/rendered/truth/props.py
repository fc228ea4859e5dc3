"""What real streets have and generated roads lack: large trees, houses across the way, islands, masts, stacks of signs and crowds.

A network that has only seen tidy corridors takes every wall for one that runs along the road. So each clip gets a random
choice of these, which need not make sense as a town.
"""

import math
from collections.abc import Callable, Iterator

import numpy as np
from numpy.random import Generator

from vidgen.data.drives import models
from vidgen.data.drives.solids import Solid, box, circle, join, loft
from vidgen.data.rendered.truth import actors
from vidgen.data.rendered.truth.actors import Actor, Rigid
from vidgen.models.geometry.pinhole import Pose

Placing = Callable[[float, float, float], Pose]
"""From meters ahead of the camera, meters aside from the center line, and an angle to the road, to a pose in the world."""

_PLATE_ODDS = np.array([5, 2.5, 2, 1.5, 4, 5, 0, 5])
"""In the order of `actors.PLATE_KINDS`. Beacons stand on the ground, not on poles."""
_FIGURE_ODDS = {"pedestrian": 0.62, "cyclist": 0.12, "bicycle": 0.14, "motorcycle": 0.06, "motorcyclist": 0.06}
_VEHICLE_ODDS = {"car": 0.76, "van": 0.1, "truck": 0.07, "bus": 0.07}


class Props:
    """The random additions to one clip.

    Args:
        curb_m: how far aside the asphalt ends.
    """

    def __init__(self, place: Placing, curb_m: float, random: Generator) -> None:
        self._place = place
        self._curb_m = curb_m
        self._random = random

    def scenery(self) -> Iterator[Solid]:
        """Yield houses, trees, fences, islands and poles."""
        random = self._random
        if random.random() < 0.35:
            yield from self._end_of_the_street()
        if random.random() < 0.45:
            yield from self._row_of_trees()
        for _ in range(random.integers(8)):
            width_m, depth_m = random.uniform(10, 45, 2)
            house = models.house(random, width_m, depth_m, random.uniform(8, 35))
            yield house.at(self._beside((30, 200), (35, 90), random.uniform(0, math.pi)))
        for _ in range(random.integers(7)):
            yield self._tree(random.uniform(3, 18)).at(self._beside((8, 120), (1, 25)))
        for _ in range(random.poisson(0.7)):
            name, length_m = str(random.choice(["fence", "wall", "vegetation"])), random.uniform(2, 25)
            yield box(name, (0, 0.2), (0, random.uniform(0.7, 2.5)), (0, length_m)).at(self._beside((4, 45), (0, 4)))
        for _ in range(random.poisson(1.0)):
            outline_m = circle(1, 14) * (random.uniform(0.7, 5), 0, random.uniform(2, 14)) - (0, random.uniform(0.13, 0.16), 0)
            yield loft(str(random.choice(["terrain", "sidewalk"])), [outline_m]).at(self._beside((8, 50), (-1.5, 3)))
        for _ in range(random.poisson(3)):
            yield _pole(float(random.choice([1.0, 4.0, 9.0])), random.uniform(0.04, 0.12)).at(self._beside((5, 60), (-0.5, 2)))

    def signposts(self) -> Iterator[tuple[Solid, list[Actor]]]:
        """Yield poles, each with its signs or traffic lights."""
        random = self._random
        for _ in range(random.integers(8)):
            pose = self._beside((6, 60), (-1.5, 2), math.pi + random.normal(0, 0.25))
            plates, top_m = [], random.uniform(1.8, 2.8) if random.random() < 0.85 else random.uniform(4.5, 5.5)
            for kind in random.choice(actors.PLATE_KINDS, random.choice([1, 1, 2, 2, 3]), p=_PLATE_ODDS / _PLATE_ODDS.sum()):
                model = actors.plate(str(kind), random)
                plates.append(Actor(str(kind), Rigid(model), Pose(pose.place(np.array([[0, -top_m, 0.13]]))[0], pose.heading)))
                top_m += np.ptp(model.corners_m[..., 1]) + random.uniform(-0.02, 0.1)
            yield _pole(top_m - 0.2, random.uniform(0.035, 0.08)).at(pose), plates

    def masts(self) -> Iterator[tuple[Solid, list[Actor]]]:
        """Yield poles that bend over the road, each with the lamp or the traffic light at its end."""
        random = self._random
        for _ in range(random.poisson(2.5)):
            side, has_light = random.choice([-1, 1]), random.random() < 0.4
            aside_m = side * (self._curb_m + random.uniform(0, 2))
            pose = self._place(random.uniform(8, 70), aside_m, (side > 0) * math.pi + random.normal(0, 0.3))
            radius_m, height_m = random.uniform(0.04, 0.11), random.uniform(3.5, 5 if has_light else 9)
            bend_m, turn = np.exp(random.uniform(-1.5, 1.2)), random.uniform(1.3 if has_light else 0.4, math.pi / 2)
            mast, (x_m, up_m) = _mast(height_m, bend_m, turn, reach_m=random.uniform(0.3, 5), radius_m=radius_m)
            if has_light:
                below_end_m = pose.place(np.array([[x_m, 0.5 - up_m, 0]]))[0]
                light = Rigid(actors.plate("traffic light", random))
                yield mast.at(pose), [Actor("traffic light", light, Pose(below_end_m, pose.heading))]
            else:
                half_m = random.uniform(0.1, 0.45)
                lamp = box("pole", (x_m - half_m, x_m + half_m), (up_m - half_m / 3, up_m + half_m / 3), (-0.15, 0.15))
                yield join([mast, lamp]).at(pose), []

    def yards(self) -> Iterator[tuple[Solid, list[Actor]]]:
        """Yield fences, walls and hedges, each with the vehicles that are parked behind it."""
        random = self._random
        for _ in range(random.poisson(0.8)):
            side, start_m = random.choice([-1, 1]), random.uniform(5, 30)
            aside_m = self._curb_m + random.uniform(-1, 2)
            name, height_m = str(random.choice(["fence", "wall", "vegetation"], p=[0.7, 0.1, 0.2])), random.uniform(0.6, 1.4)
            turn = random.choice([0, math.pi / 2, math.pi, -math.pi / 2])
            is_across = abs(turn) == math.pi / 2
            place_m, behind_m = (2.8, 2.8) if is_across else (5.5, 1.5)
            places_m = start_m + place_m * np.arange(1, random.integers(2, 7))

            vehicles = []
            for ahead_m in places_m.tolist():
                pose = self._place(ahead_m, side * (aside_m + behind_m), turn + random.normal(0, 0.05))
                vehicles.append(Actor("car", actors.vehicle("car", ahead_m, random), pose))
            along = box(name, (-0.05, 0.05), (0, height_m), (0, places_m[-1] - start_m + place_m))
            across = box(name, (0, 6) if side > 0 else (-6, 0), (0, height_m), (-0.1, 0))
            yield join([along, across]).at(self._place(start_m, side * aside_m, 0)), vehicles

    def actors(self) -> Iterator[Actor]:
        """Yield beacons, groups of people and two-wheelers, and vehicles that point anywhere."""
        random = self._random
        for _ in range(random.poisson(0.5)):
            yield Actor("beacon", Rigid(actors.plate("beacon", random)), self._beside((7, 40), (-2.5, 0.5), math.pi))
        for _ in range(random.poisson(2)):
            ahead_m, aside_m = random.uniform(6, 45), random.choice([-1, 1]) * (self._curb_m + random.uniform(-2.5, 2.5))
            for kind in random.choice(list(_FIGURE_ODDS), random.integers(1, 4), p=list(_FIGURE_ODDS.values())):
                pose = self._place(ahead_m + random.normal(), aside_m + random.normal(0, 0.7), random.uniform(0, math.tau))
                speed = actors.FIGURE_KINDS[str(kind)].speed * random.choice([0, 0.7, 1, 1.2])
                yield Actor(str(kind), actors.figure(str(kind), speed, random), pose, speed)
        for kind in random.choice(list(_VEHICLE_ODDS), random.poisson(1.2), p=list(_VEHICLE_ODDS.values())):
            ahead_m = random.uniform(12, 60)
            pose = self._place(ahead_m, random.uniform(-1.4, 1.4) * self._curb_m, random.uniform(0, math.tau))
            yield Actor(str(kind), actors.vehicle(str(kind), ahead_m, random), pose, max(0, random.uniform(-3, 9)))

    def _end_of_the_street(self) -> Iterator[Solid]:
        """Yield a row of houses or trees across the road."""
        random = self._random
        ahead_m, angle = random.uniform(35, 130), random.normal(0, 0.4)
        has_houses = random.random() < 0.7
        for aside_m in np.arange(-54, 55, 18).tolist():
            is_house = has_houses and random.random() < 0.85
            model = models.house(random, 18, 11, random.uniform(12, 30)) if is_house else self._tree(random.uniform(10, 22))
            yield model.at(self._place(ahead_m + aside_m * math.sin(angle), aside_m * math.cos(angle), math.pi / 2 - angle))

    def _row_of_trees(self) -> Iterator[Solid]:
        """Yield large trees on one side or on both, whose crowns merge, perhaps with bushes below them."""
        random = self._random
        for side in random.choice([-1, 1], random.integers(1, 3), replace=False):
            aside_m, height_m = side * (self._curb_m + random.uniform(0.8, 5)), random.uniform(8, 22)
            has_bushes = random.random() < 0.5
            for ahead_m in np.arange(random.uniform(3, 35), random.uniform(50, 140), height_m / 2.2).tolist():
                yield self._tree(height_m * random.uniform(0.8, 1.2)).at(self._place(ahead_m, aside_m, 0))
                if has_bushes:
                    crown = self._tree(0.8 * height_m)
                    bush = Solid(np.add(crown.corners_m, (0, 0.38 * height_m, 0)), crown.labels)
                    yield bush.at(self._place(ahead_m, aside_m + side * 0.22 * height_m, 0))

    def _tree(self, height_m: float) -> Solid:
        tree = models.tree(self._random, height_m)
        spread = self._random.uniform(0.8, 1.4)
        return Solid(tree.corners_m * (spread, 1, spread), tree.labels)

    def _beside(self, ahead_m: tuple[float, float], beyond_curb_m: tuple[float, float], angle: float = 0.0) -> Pose:
        random = self._random
        aside_m = random.choice([-1, 1]) * (self._curb_m + random.uniform(*beyond_curb_m))
        return self._place(random.uniform(*ahead_m), aside_m, angle)


def _pole(height_m: float, radius_m: float) -> Solid:
    return box("pole", (-radius_m, radius_m), (0, height_m), (-radius_m, radius_m))


def _mast(height_m: float, bend_m: float, turn: float, reach_m: float, radius_m: float) -> tuple[Solid, np.ndarray]:
    """Make a pole that rises, bends toward x with some radius, and reaches on. Also returns the x and the height of its end."""
    angles = np.array([0, *np.linspace(0, turn, 5), turn])
    path_m = np.column_stack([bend_m * (1 - np.cos(angles)), height_m + bend_m * np.sin(angles)])
    path_m[0, 1] = 0
    path_m[-1] += reach_m * np.array([np.sin(turn), np.cos(turn)])

    # Each ring is tilted with the path, and the pole tapers to half its width.
    rings_m = []
    for (x_m, up_m), angle, taper in zip(path_m, angles, np.linspace(1, 0.5, len(angles)), strict=True):
        across_m, _, along_m = circle(taper * radius_m, 4).T * math.sqrt(2)
        rings_m.append(np.column_stack([x_m + across_m * np.cos(angle), across_m * np.sin(angle) - up_m, along_m]))
    return loft("pole", rings_m), path_m[-1]
