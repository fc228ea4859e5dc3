"""Describes a block of a generated drive in the terms of a street's map: walls, posts, curbs and stretches of paving."""

import itertools
import math
from collections.abc import Iterator
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.data.drives.fixtures import Prop, Strip
from vidgen.data.drives.roads import BLOCK_M, Route
from vidgen.data.drives.solids import TABLE, Solid, rectangle
from vidgen.media.label_roles import Role, roles_of
from vidgen.streets.planning.world.curbs import Curb
from vidgen.streets.planning.world.fronts import Front
from vidgen.streets.planning.world.plates import Plate, moment_box, silhouette_of
from vidgen.streets.planning.world.stretches import MAX_SKEW, Stretch
from vidgen.streets.planning.world.view import direction_of, heading_of, right_of
from vidgen.streets.planning.world.walls import Wall

_ROLES = roles_of(TABLE.names)
_IDS_PER_BLOCK = 2**12
_SLANT = 2.0
"""A house is mostly seen from this many times as far along the road as it stands aside."""
_PLATE_PX = 64
"""The shape of a sign is measured at this size."""
_GUTTER_M = 0.3
"""The edge of a sidewalk is a curb if the road lies this far beside it."""


@dataclass(frozen=True)
class Post:
    """A pole, a trunk, a sign or the head of a traffic light. `Fixture` explains the attributes."""

    identity: int
    label: int
    point_m: np.ndarray
    plates: tuple[Plate, ...] = ()


class BlockMap:
    """All that stands still in one block.

    Args:
        classes: the class that is drawn for each class of the drive, uint8 [256].

    Attributes:
        ground: the road, the sidewalks and the paint.
        walls, posts: each comes with the triangles that it stands for. The sides of one house share an identity, and so a look.
    """

    def __init__(self, route: Route, block: int, classes: np.ndarray) -> None:
        self._route = route
        self._classes = classes
        self._identities = itertools.count(block * _IDS_PER_BLOCK % 2**32)
        self.ground: list[Solid] = []
        self.walls: list[tuple[Wall, Solid]] = []
        self.posts: list[tuple[Post, Solid]] = []
        things = route.fixtures(block)
        for thing in things:
            self._add(thing)
        self.curbs = list(self._curbs([thing for thing in things if isinstance(thing, Strip)]))
        self.stretches = list(self._stretches(block))

    def _add(self, thing: Prop | Strip) -> None:
        whole = thing.solid
        for label in np.unique(whole.labels).tolist():
            solid, role = _part_of(whole, whole.labels == label), _ROLES[label]
            if role == Role.GROUND:
                self.ground.append(solid)
            elif role == Role.POLE:
                self._add_post(solid)
            elif isinstance(thing, Strip):
                self._add_prism(solid, _outline_of(thing))
            elif role == Role.WALL:
                across_m, _, along_m = thing.size_m / 2
                footprint_m = thing.pose.place(rectangle((-across_m, across_m), 0, (-along_m, along_m)))
                self._add_prism(solid, _clockwise(footprint_m[:, ::2]))
            elif role == Role.FOLIAGE:
                self._add_tree(solid, thing)
            else:
                self._add_sign(solid, thing)

    def _add_post(self, solid: Solid) -> None:
        point_m = np.median(solid.corners_m, axis=(0, 1))
        self.posts.append((Post(next(self._identities), self._class_of(solid), point_m), solid))

    def _add_sign(self, solid: Solid, prop: Prop) -> None:
        corners_m = prop.model.corners_m[prop.model.labels == solid.labels[0]].reshape(-1, 3)
        origin_m = corners_m[:, :2].min(axis=0)
        pixel_m = np.ptp(corners_m[:, :2], axis=0).max() / (_PLATE_PX - 1)
        outline_px = cv2.convexHull(np.rint((corners_m[:, :2] - origin_m) / pixel_m).astype(np.int32))
        mask = cv2.fillConvexPoly(np.zeros((_PLATE_PX, _PLATE_PX), np.uint8), outline_px, (1,))
        box_m = origin_m + pixel_m * (moment_box(mask).reshape(2, 2) - 0.5)
        plate = Plate(np.array([0.0, 0, 1, 1]), silhouette_of(mask), box_m[1] - box_m[0])
        middle_m = prop.pose.place(np.append(box_m.mean(axis=0), corners_m[:, 2].mean()))
        self.posts.append((Post(next(self._identities), self._class_of(solid), middle_m, (plate,)), solid))

    def _add_tree(self, solid: Solid, prop: Prop) -> None:
        """Add a trunk, and a crown whose leaves lie on a plane across the road."""
        is_trunk = (prop.model.corners_m[..., 1] == 0).any(axis=1)
        if is_trunk.any():
            self._add_post(_part_of(solid, is_trunk))
        front, radius_m = Front(prop.pose.position_m[::2], direction_of(prop.pose.heading)), prop.size_m[0] / 2
        self.walls.append((self._wall(next(self._identities), solid, front, (-radius_m, radius_m)), _part_of(solid, ~is_trunk)))

    def _add_prism(self, solid: Solid, outline_m: np.ndarray) -> None:
        """Add a wall for each side of an outline. A triangle belongs to the nearest side that faces its own way."""
        sides_m = outline_m - np.roll(outline_m, 1, axis=0)
        inward = right_of(direction_of(heading_of(sides_m)))
        first, second, third = solid.corners_m.swapaxes(0, 1)
        outward = np.cross(second - first, third - first)[:, ::2]
        outward[np.isclose(outward, 0).all(axis=1)] = (-self._aside_m(solid), 0)  # a flat top continues the side along the road
        is_averted = direction_of(heading_of(outward)) @ inward.T > -math.sqrt(1 / 2)
        distances_m = np.linalg.norm(solid.corners_m.mean(axis=1)[:, None, ::2] - (outline_m - sides_m / 2), axis=2)
        nearest = np.argmin(distances_m + BLOCK_M * is_averted, axis=1)

        identity = next(self._identities)
        for side in np.unique(nearest):
            front, length_m = Front(outline_m[side], inward[side]), float(np.linalg.norm(sides_m[side]))
            self.walls.append((self._wall(identity, solid, front, (0.0, length_m)), _part_of(solid, nearest == side)))

    def _wall(self, identity: int, solid: Solid, front: Front, extent_m: tuple[float, float]) -> Wall:
        height_m, aside_m = float(-solid.corners_m[..., 1].min()), self._aside_m(solid)
        slant = math.copysign(_SLANT, aside_m)
        return Wall(
            identity, self._class_of(solid), front, extent_m, height_m, is_cut_off=False, clearance_m=abs(aside_m), slant=slant
        )

    def _aside_m(self, solid: Solid) -> float:
        """Return roughly how far something stands to the right of the road's center line."""
        x_m, _, z_m = solid.corners_m.mean(axis=(0, 1))
        return float(x_m - self._route.pose(z_m, 0).position_m[0])

    def _class_of(self, solid: Solid) -> int:
        return int(self._classes[solid.labels[0]])

    def _curbs(self, strips: list[Strip]) -> Iterator[Curb]:
        """Yield the edge of each sidewalk along the road, and those of its ends that lie on a side street."""
        roads_m = [_outline_of(strip).astype(np.float32) for strip in strips if strip.kind == "road"]
        for sidewalk in (strip for strip in strips if strip.kind == "sidewalk"):
            top_m = sidewalk.top_m[..., ::2]
            for edge_m, opposite_m, is_end in (
                (top_m[:, 0], top_m[:, 1], False),
                (top_m[0], top_m[1], True),
                (top_m[-1], top_m[-2], True),
            ):
                inward = direction_of(heading_of(opposite_m[0] - edge_m[0]))
                gutter_m = edge_m.mean(axis=0) - _GUTTER_M * inward
                if is_end and all(cv2.pointPolygonTest(road_m, gutter_m.tolist(), measureDist=False) < 0 for road_m in roads_m):
                    continue
                has_road_on_left = right_of(edge_m[1] - edge_m[0]) @ inward > 0
                yield Curb(_meter_by_meter(edge_m if has_road_on_left else edge_m[::-1]), self._class_of(sidewalk.solid))

    def _stretches(self, block: int) -> Iterator[Stretch]:
        """Divide the block into as many stretches as its bends need."""
        ends_m = block * BLOCK_M, (block + 1) * BLOCK_M
        turn = np.abs(np.diff([self._route.pose(along_m, 0).heading for along_m in np.linspace(*ends_m)])).sum()
        places_m = [self._route.pose(along_m, 0).position_m[::2] for along_m in np.linspace(*ends_m, 2 + int(turn / MAX_SKEW))]
        for start_m, stop_m in itertools.pairwise(places_m):
            yield Stretch(next(self._identities), start_m, direction_of(heading_of(stop_m - start_m)))


def _part_of(solid: Solid, is_wanted: np.ndarray) -> Solid:
    return Solid(solid.corners_m[is_wanted], solid.labels[is_wanted])


def _outline_of(strip: Strip) -> np.ndarray:
    return _clockwise(np.vstack([strip.top_m[:, 0, ::2], strip.top_m[::-1, 1, ::2]]))


def _clockwise(outline_m: np.ndarray) -> np.ndarray:
    """Order the places of an outline so that its inside lies to their right."""
    area = cv2.contourArea((outline_m - outline_m[0]).astype(np.float32), oriented=True)
    return outline_m[::-1] if area > 0 else outline_m


def _meter_by_meter(line_m: np.ndarray) -> np.ndarray:
    """Resample a line of places, so that little of it is lost where it passes behind the camera."""
    along_m = np.append(0, np.linalg.norm(np.diff(line_m, axis=0), axis=1).cumsum())
    stations_m = np.linspace(0, along_m[-1], 2 + int(along_m[-1]))
    return np.column_stack([np.interp(stations_m, along_m, axis) for axis in line_m.T])
