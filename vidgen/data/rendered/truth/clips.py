"""A few consecutive label maps of a random street, with all that `street-hd` should predict of them.

The units are those of `vidgen.models.vid2vid.generators.street_hd.catalog`.
"""

import functools
import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

import cv2
import numpy as np
from numpy.random import Generator

from vidgen.data.drives import Drive, DriveScene
from vidgen.data.drives.roads import LANE_M
from vidgen.data.drives.solids import TABLE, Solid, join, render
from vidgen.data.rendered.truth import actors
from vidgen.data.rendered.truth.actors import Actor
from vidgen.data.rendered.truth.props import Props
from vidgen.models.geometry.coordinates import scaling
from vidgen.models.geometry.pinhole import Pinhole, Pose, rotation_by
from vidgen.models.vid2vid.generators.street_hd import catalog

SIZE = (320, catalog.WORKING_WIDTH)
"""Training crops the rows, so that it sees wide frames and tall ones."""
_SKY, _TERRAIN, _SIGN, _LIGHT = map(TABLE.names.index, ("sky", "terrain", "traffic sign", "traffic light"))
_MAX_OBJECTS = 255
_PERIOD_S = 12.0
"""The clips of a drive lie within this time, so that they share its blocks."""
_DETAILED_SHARE = 0.7
"""The others have the plain vehicles and people of `data drive`."""
_TRAFFIC_SHARES = (1.0, 0.6, 0.25)
"""Unbroken rows of parked cars would hide most of the props."""
_SIGHT_M = 110.0
_WIDENINGS = (0.85, 1.9)
_HEIGHTENINGS = (0.8, 1.5)
_MAX_STEP_M = 1.3
_MAX_SWERVE_M = 2.5
"""A camera that points away from the road slows down, so that it does not drive into a house."""
_SUNKEN = 0.9
"""Grass hides what has less than this share of the ground's disparity."""
_LANE_AHEAD_M = (0.0, 15.0, 30.0)
"""The center line is described by the parabola through its points at these distances."""


class TruthClip(NamedTuple):
    """T frames with N objects. The maps have the classes of `TABLE`, and the size `SIZE` unless they are given in cells.

    Attributes:
        labels: of the frame before the first, and of each frame; uint8 [1+T,H,W].
        instances: uint8 [T,H,W]. Object n has the id n + 1, and the largest come first.
        hidden: the ids of the objects that the scenery hides, uint8 [T,H,W].
        scenery: the classes behind the objects, uint8 [T,H,W].
        disparities: of the nearest thing in each cell and of the scenery in its middle, float16 [T,2,h,w].
        camera: the vanishing point (x, y), the speed, the yaw and the pitch, and the true focal length; float32 [T,6].
        lanes: the left line's meters aside, slope and curvature, and whether each of `catalog.LINES` exists; float32 [T,7].
        objects: the kind, the view angle and the box (middle and sides) of each object, and whether it strides; float32 [T,N,7].
    """

    labels: np.ndarray
    instances: np.ndarray
    hidden: np.ndarray
    scenery: np.ndarray
    disparities: np.ndarray
    camera: np.ndarray
    lanes: np.ndarray
    objects: np.ndarray

    @classmethod
    def read(cls, arrays: Mapping[str, np.ndarray]) -> TruthClip:
        """Read the arrays of a file. Those without `hidden` have the truth of a single frame, and no time axis."""
        if "hidden" in arrays:
            return cls(*(arrays[name] for name in cls._fields))
        truth = {name: arrays[name][None] for name in ("instances", "scenery", "disparities", "camera", "lanes")}
        objects = np.pad(arrays["objects"], ((0, 0), (0, 1)))[None]
        return cls(labels=arrays["labels"], hidden=np.zeros_like(truth["instances"]), objects=objects, **truth)

    @property
    def kinds(self) -> np.ndarray:
        """The kind of each object, int [N]."""
        return (self.objects[..., 0] * self.is_shown).max(axis=0).astype(int)

    @property
    def is_shown(self) -> np.ndarray:
        """Which frames show each object, bool [T,N]. The rows of `objects` for other frames are filled with ones."""
        return (self.objects != 1).any(axis=2)

    def part(self, start: int, count: int) -> TruthClip:
        """Return some of its frames. Past its end, everything stands still."""
        times = np.arange(start, start + count)
        last = len(self.camera) - 1
        part = TruthClip(self.labels[[start, *(1 + times.clip(max=last))]], *(field[times.clip(max=last)] for field in self[1:]))
        part.camera[times > last, 2:5] = 0
        return part


class _Maps(NamedTuple):
    """The class and the disparity of each pixel, and the numbers from 1 on of the object that it shows or hides, or 0."""

    labels: np.ndarray
    disparity: np.ndarray
    owners: np.ndarray
    hidden: np.ndarray


class _View(NamedTuple):
    """A camera in the world."""

    pinhole: Pinhole
    pose: Pose

    def scenery(self, solid: Solid) -> _Maps:
        """Draw what stands still, on endless grass."""
        triangles, disparity = self._render(solid)
        below_horizon = ((np.arange(SIZE[0], dtype=np.float32) + 0.5) / SIZE[1] - self.pinhole.horizon)[:, None]
        is_grass = disparity < _SUNKEN * below_horizon
        labels = np.append(solid.labels, np.uint8(_SKY))[triangles]
        labels[is_grass] = _TERRAIN
        return _Maps(labels, np.where(is_grass, below_horizon, disparity), *np.zeros((2, *SIZE), np.uint16))

    def with_objects(self, scenery: _Maps, solids: Sequence[Solid]) -> _Maps:
        """Draw objects wherever they are nearer than the scenery."""
        if not any(len(solid.labels) for solid in solids):
            return scenery
        together = join(solids)
        triangles, disparity = self._render(together)
        is_shown = disparity > scenery.disparity
        numbers = np.arange(1, 1 + len(solids), dtype=np.uint16).repeat([len(solid.labels) for solid in solids])
        owners = numbers[triangles] * (triangles >= 0)
        labels = np.where(is_shown, together.labels[triangles], scenery.labels)
        return _Maps(labels, np.maximum(disparity, scenery.disparity), owners * is_shown, owners * ~is_shown)

    def nominal(self, points_m: np.ndarray) -> np.ndarray:
        """Return points [N,3] of the world as the camera of the catalog would have them, if it saw the same picture."""
        pinhole = self.pinhole
        x, y, depth_m = (self.pose.local(points_m) @ pinhole.matrix.T).T
        level_m = np.column_stack([x - depth_m / 2, y - depth_m * pinhole.horizon, depth_m * catalog.FOCAL_LENGTH])
        return level_m * catalog.CAMERA_HEIGHT_M / (pinhole.focal_length * pinhole.height_m)

    def describe(self, actor: Actor, solid: Solid, time_s: float) -> list[float]:
        """Return the row of `TruthClip.objects` for an actor that has these triangles at some time."""
        ((right_m, _, ahead_m),) = self.pose.local(actor.pose_at(time_s).position_m[None])
        view = actor.pose.heading - self.pose.heading - math.atan2(right_m, ahead_m)
        box = box_on_cylinder(self.nominal(solid.corners_m.reshape(-1, 3)))
        return [catalog.KIND_NAMES.index(actor.kind), view, *box, actor.strides]

    def offset_m(self, pose: Pose) -> tuple[float, float]:
        """Return how far a pose lies to either side, and how far ahead."""
        ((right_m, _, ahead_m),) = self.pose.local(pose.position_m[None])
        return abs(right_m), ahead_m

    def may_show(self, pose: Pose) -> bool:
        """Tell whether an object lies roughly in view."""
        aside_m, ahead_m = self.offset_m(pose)
        return ahead_m < _SIGHT_M and aside_m < (ahead_m + 8) * 0.55 / self.pinhole.focal_length

    def runs_into(self, pose: Pose) -> bool:
        """Tell whether an object is where the camera's own car is."""
        aside_m, ahead_m = self.offset_m(pose)
        return aside_m < 1.8 and abs(ahead_m) < 4.5

    def _render(self, solid: Solid) -> tuple[np.ndarray, np.ndarray]:
        pinhole = self.pinhole
        into_pixels = scaling(SIZE[1]) @ pinhole.matrix @ rotation_by(self.pose.heading).T
        triangles, depth_m = render(solid.corners_m, np.column_stack([into_pixels, -into_pixels @ self.pose.position_m]), SIZE)
        return triangles, pinhole.focal_length * pinhole.height_m / depth_m


def clips_of(drive: Drive, start_s: float, count: int, random: Generator) -> Iterator[TruthClip]:
    """Look at the road of a drive at random moments, each time with another camera, other proportions and other props."""
    scene = DriveScene(drive)
    scenery_of = functools.cache(lambda block: _without_plates(scene.route.scenery(block)))
    for time_s in random.uniform(start_s, start_s + _PERIOD_S, count).tolist():
        yield _Moment(scene, time_s, join(map(scenery_of, scene.blocks_at(time_s))), random).clip()


def _without_plates(scenery: Solid) -> Solid:
    """Signs are objects here, which `Props` adds."""
    is_kept = (scenery.labels != _SIGN) & (scenery.labels != _LIGHT)
    return Solid(scenery.corners_m[is_kept], scenery.labels[is_kept])


class _Moment:
    """A drive from one time on, in a world that is stretched sideways and upward."""

    def __init__(self, scene: DriveScene, time_s: float, scenery: Solid, random: Generator) -> None:
        self._scene, self._time_s, self._random = scene, time_s, random
        self._along_m = scene.users.camera_m(time_s)
        widening = _log_uniform(_WIDENINGS, random) if random.random() < 0.7 else 1.0
        self._stretch = np.array([widening, _log_uniform(_HEIGHTENINGS, random), 1.0])
        self._scenery = Solid(scenery.corners_m * self._stretch, scenery.labels)
        self._interval_s = 1 / random.uniform(10, 30)
        self._drift = random.normal(0, 0.02)
        self._views = self._choose_path(self._choose_view())

    def clip(self) -> TruthClip:
        """Draw all frames, and measure those after the first."""
        props = Props(self._place, self._scene.route.layout.curb_m * self._stretch[0], self._random)
        fixtures = [*props.signposts(), *props.masts(), *props.yards()]
        scenery = join([self._scenery, *props.scenery(), *(solid for solid, _ in fixtures)])
        everyone = [*self._traffic(), *props.actors(), *(actor for _, belonging in fixtures for actor in belonging)]
        everyone = [actor for actor in everyone if not self._is_in_the_way(actor)]
        frames = [self._frame(number, scenery, everyone) for number in range(len(self._views))]
        labels = np.stack([maps.labels for maps, _, _ in frames])
        shown, behind, objects = zip(*frames[1:], strict=True)

        # Number the objects that show in any frame.
        owners, hidden = np.stack([maps.owners for maps in shown]), np.stack([maps.hidden for maps in shown])
        areas = np.bincount(owners[owners > 0], minlength=1 + len(everyone))[1:]
        visible = np.argsort(-areas, kind="stable")[: min(np.count_nonzero(areas), _MAX_OBJECTS)]
        ids = np.zeros(1 + len(everyone), np.uint8)
        ids[1 + visible] = 1 + np.arange(len(visible))
        return TruthClip(
            labels=labels,
            instances=ids[owners],
            hidden=ids[hidden],
            scenery=np.stack([maps.labels for maps in behind]),
            disparities=np.stack(list(map(_disparities, shown, behind, strict=True))),
            camera=np.stack(list(map(self._camera, self._views[:-1], self._views[1:], strict=True))),
            lanes=np.stack(list(map(self._lanes, self._views[1:]))),
            objects=np.stack(objects)[:, visible],
        )

    def _frame(self, number: int, scenery: Solid, everyone: Sequence[Actor]) -> tuple[_Maps, _Maps, np.ndarray]:
        """Return the maps of a frame with and without its objects, and a row of `TruthClip.objects` for every actor."""
        view, time_s = self._views[number], number * self._interval_s
        nothing = Solid(np.zeros((0, 3, 3)), np.zeros(0, np.uint8))
        solids = [actor.solid_at(time_s) if view.may_show(actor.pose_at(time_s)) else nothing for actor in everyone]
        behind = view.scenery(scenery)
        shown = view.with_objects(behind, solids)
        objects = np.ones((len(everyone), 7), np.float32)
        for index in np.flatnonzero(np.bincount(shown.owners.ravel())[1:]).tolist():
            objects[index] = view.describe(everyone[index], solids[index], time_s)
        return shown, behind, objects

    def _choose_view(self) -> _View:
        """The car stands a little aside from its lane, and sometimes points far away from the road, as in a turn."""
        random = self._random
        height_m, focal_length = random.uniform(1.1, 1.8), random.uniform(0.55, 1.3)
        usual = self._scene.users.camera(self._time_s, height_m)
        position_m = usual.position_m * (self._stretch[0], 1, 1) + (random.normal(0, 0.35), 0, 0)
        angle = random.normal(0, random.choice([0.02, 0.15, 0.6], p=[0.6, 0.27, 0.13]))
        frame_height = SIZE[0] / SIZE[1]
        pinhole = Pinhole(frame_height, frame_height / 2 + random.normal(-0.005, 0.02), focal_length, height_m)
        return _View(pinhole, Pose(position_m, self._stretched(usual).heading + angle))

    def _choose_path(self, first: _View) -> list[_View]:
        """Drive, stand or reverse at a steady speed and in a steady curve, with the bumps of a road."""
        random = self._random
        share = random.choice([1.0, 0.0, -0.3], p=[0.87, 0.1, 0.03])
        off_course = math.sin(first.pose.heading - self._place(0, 0, 0).heading)
        step_m = share * min(
            _MAX_STEP_M * random.beta(1.5, 2.5), _MAX_SWERVE_M / (catalog.SEQUENCE_FRAMES * abs(off_course) + 1e-6)
        )
        yaw = abs(share) * random.normal(0, random.choice([0.002, 0.015], p=[0.65, 0.35]))
        views = [first]
        for _ in range(catalog.SEQUENCE_FRAMES):
            pinhole, pose = views[-1]
            heading = pose.heading + yaw + abs(share) * random.normal(0, 0.0005)
            position_m = pose.position_m + step_m * rotation_by(heading + self._drift)[:, 2]
            horizon = pinhole.horizon + abs(share) * random.normal(0, 0.0012)
            views.append(_View(replace(pinhole, horizon=horizon), Pose(position_m, heading)))
        return views

    def _traffic(self) -> Iterator[Actor]:
        users, is_detailed = self._scene.users, self._random.random() < _DETAILED_SHARE
        earlier = {user.identity: user.pose for user in users.at(self._time_s - self._interval_s)}
        kept_share = self._random.choice(_TRAFFIC_SHARES)
        for user in users.at(self._time_s):
            pose = self._stretched(user.pose)
            if self._random.random() < kept_share and (self._views[0].may_show(pose) or self._views[-1].may_show(pose)):
                way_m = np.linalg.norm(user.pose.position_m - earlier.get(user.identity, user.pose).position_m)
                distance_m = float(np.linalg.norm(pose.position_m - self._views[-1].pose.position_m))
                moved = replace(user, pose=pose)
                yield actors.of_road_user(moved, float(way_m) / self._interval_s, distance_m, self._random, is_detailed=is_detailed)

    def _is_in_the_way(self, actor: Actor) -> bool:
        return any(view.runs_into(actor.pose_at(number * self._interval_s)) for number, view in enumerate(self._views))

    def _place(self, ahead_m: float, aside_m: float, angle: float) -> Pose:
        return self._stretched(self._scene.route.pose(self._along_m + ahead_m, aside_m / self._stretch[0], angle))

    def _stretched(self, pose: Pose) -> Pose:
        heading = math.atan2(self._stretch[0] * math.sin(pose.heading), math.cos(pose.heading))
        return Pose(pose.position_m * self._stretch, heading)

    def _camera(self, before: _View, now: _View) -> np.ndarray:
        pinhole = now.pinhole
        vanishing_point = pinhole.focal_length * self._drift, pinhole.horizon - pinhole.frame_height / 2
        speed = -now.offset_m(before.pose)[1] / (pinhole.focal_length * pinhole.height_m)
        yaw = (now.pose.heading - before.pose.heading) * pinhole.focal_length
        return np.array([*vanishing_point, speed, yaw, before.pinhole.horizon - pinhole.horizon, pinhole.focal_length], np.float32)

    def _lanes(self, view: _View) -> np.ndarray:
        """Lines lie a lane apart, as far as the road is wide enough for a lane beyond them. One-way streets have none."""
        layout, (_, come_m) = self._scene.route.layout, self._views[0].offset_m(view.pose)
        center_line_m = np.array([self._place(come_m + way_m, 0, 0).position_m for way_m in _LANE_AHEAD_M])
        right_m, _, ahead_m = view.nominal(center_line_m).T
        curvature, slope, center_m = np.polyfit(ahead_m, right_m, 2) if (np.diff(ahead_m) > 3).all() else (0, 0, -LANE_M / 2)
        left_m = center_m % LANE_M - LANE_M
        half_width_m = layout.edge_m * self._stretch[0] * catalog.CAMERA_HEIGHT_M / view.pinhole.height_m
        exists = [not layout.is_residential and abs(left_m + line * LANE_M - center_m) < half_width_m - 1 for line in catalog.LINES]
        return np.array([left_m, slope, curvature, *exists], np.float32)


def _disparities(shown: _Maps, behind: _Maps) -> np.ndarray:
    """Return one frame of `TruthClip.disparities`."""
    cell = catalog.CELL_PX
    middles = np.s_[cell // 2 :: cell, cell // 2 :: cell]
    nearest = cv2.dilate(shown.disparity, np.ones((cell, cell), np.uint8))
    return np.stack([nearest[middles], behind.disparity[middles]]).astype(np.float16)


def box_on_cylinder(points_m: np.ndarray) -> np.ndarray:
    """Return the middle and the sides [4] of the box around points [N,3] in level coordinates."""
    right_m, down_m, ahead_m = points_m.T
    places = np.stack([np.arctan2(right_m, ahead_m), down_m / np.hypot(right_m, ahead_m)])
    first, last = places.min(axis=1), places.max(axis=1)
    return np.append((first + last) / 2, last - first)


def _log_uniform(ends: tuple[float, float], random: Generator) -> float:
    return math.exp(random.uniform(*np.log(ends)))
