"""Two consecutive label maps of a random street, with all that `street-hd` should predict of the second.

The units are those of `vidgen.vid2vid.generators.street_hd.catalog`.
"""

from __future__ import annotations

import functools
import math
from collections.abc import Iterator, Sequence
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
from vidgen.streets.coordinates import scaling
from vidgen.streets.planning.pinhole import Pinhole, Pose, rotation_by
from vidgen.vid2vid.generators.street_hd import catalog

SIZE = (320, catalog.WORKING_WIDTH)
"""Training crops the rows, so that it sees wide frames and tall ones."""
_SKY, _TERRAIN, _SIGN, _LIGHT = map(TABLE.names.index, ("sky", "terrain", "traffic sign", "traffic light"))
_MAX_OBJECTS = 255
_PERIOD_S = 12.0
"""The glimpses of a drive lie within this time, so that they share its blocks."""
_DETAILED_SHARE = 0.7
"""The others have the plain vehicles and people of `data drive`."""
_SIGHT_M = 110.0
_WIDENINGS = (0.85, 1.9)
_HEIGHTENINGS = (0.8, 1.5)
_MAX_STEP_M = 1.3
_SUNKEN = 0.9
"""Grass hides what has less than this share of the ground's disparity."""
_LANE_AHEAD_M = (0.0, 15.0, 30.0)
"""The center line is described by the parabola through its points at these distances."""


class Glimpse(NamedTuple):
    """The maps have the classes of `TABLE`, and the size `SIZE` unless they are given in cells.

    Attributes:
        labels: of the previous frame and of this one, uint8 [2,H,W].
        instances: uint8 [H,W]. Object n has the id n + 1, and the largest come first.
        scenery: the classes behind the objects, uint8 [H,W].
        disparities: of the nearest thing in each cell and of the scenery in its middle, float16 [2,h,w].
        camera: the vanishing point (x, y), the speed, the yaw and the pitch, and the true focal length; float32 [6].
        lanes: the left line's meters aside, slope and curvature, and whether each of `catalog.LINES` exists; float32 [7].
        objects: the kind, the view angle and the box (middle and sides) of each object, float32 [N,6].
    """

    labels: np.ndarray
    instances: np.ndarray
    scenery: np.ndarray
    disparities: np.ndarray
    camera: np.ndarray
    lanes: np.ndarray
    objects: np.ndarray


class _Maps(NamedTuple):
    """The class and the disparity of each pixel, and the number of its object from 1 on, or 0."""

    labels: np.ndarray
    disparity: np.ndarray
    owners: np.ndarray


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
        return _Maps(labels, np.where(is_grass, below_horizon, disparity), np.zeros(SIZE, np.intp))

    def with_objects(self, scenery: _Maps, solids: Sequence[Solid]) -> _Maps:
        """Draw objects wherever they are nearer than the scenery."""
        if not solids:
            return scenery
        together = join(solids)
        triangles, disparity = self._render(together)
        is_shown = disparity > scenery.disparity
        owners = np.arange(1, 1 + len(solids)).repeat([len(solid.labels) for solid in solids])
        labels = np.where(is_shown, together.labels[triangles], scenery.labels)
        return _Maps(labels, np.maximum(disparity, scenery.disparity), owners[triangles] * is_shown)

    def _render(self, solid: Solid) -> tuple[np.ndarray, np.ndarray]:
        pinhole = self.pinhole
        into_pixels = scaling(SIZE[1]) @ pinhole.matrix @ rotation_by(self.pose.heading).T
        triangles, depth_m = render(solid.corners_m, np.column_stack([into_pixels, -into_pixels @ self.pose.position_m]), SIZE)
        return triangles, pinhole.focal_length * pinhole.height_m / depth_m


def glimpses_of(drive: Drive, start_s: float, count: int, random: Generator) -> Iterator[Glimpse]:
    """Look at the road of a drive at random moments, each time with another camera, other proportions and other props."""
    scene = DriveScene(drive)
    scenery_of = functools.cache(lambda block: _without_plates(scene.route.scenery(block)))
    for time_s in random.uniform(start_s, start_s + _PERIOD_S, count).tolist():
        yield _Moment(scene, time_s, join(map(scenery_of, scene.blocks_at(time_s))), random).glimpse()


def _without_plates(scenery: Solid) -> Solid:
    """Signs are objects here, which `Props` adds."""
    is_kept = (scenery.labels != _SIGN) & (scenery.labels != _LIGHT)
    return Solid(scenery.corners_m[is_kept], scenery.labels[is_kept])


class _Moment:
    """A drive at one time, in a world that is stretched sideways and upward."""

    def __init__(self, scene: DriveScene, time_s: float, scenery: Solid, random: Generator) -> None:
        self._scene, self._time_s, self._random = scene, time_s, random
        self._along_m = scene.users.camera_m(time_s)
        widening = _log_uniform(_WIDENINGS, random) if random.random() < 0.7 else 1.0
        self._stretch = np.array([widening, _log_uniform(_HEIGHTENINGS, random), 1.0])
        self._scenery = Solid(scenery.corners_m * self._stretch, scenery.labels)
        self._interval_s = 1 / random.uniform(10, 30)
        self._now = self._choose_view()
        self._step_m, self._before, self._drift = self._choose_step()

    def glimpse(self) -> Glimpse:
        """Draw both frames, and measure the second."""
        props = Props(self._place, self._scene.route.layout.curb_m * self._stretch[0], self._random)
        signposts = list(props.signposts())
        scenery = join([self._scenery, *props.scenery(), *(pole for pole, _ in signposts)])
        everyone = [*self._traffic(), *props.actors(), *(plate for _, plates in signposts for plate in plates)]
        everyone = [actor for actor in everyone if self._may_show(actor.pose)]
        solids = [actor.solid_at(0) for actor in everyone]

        before = self._before.with_objects(self._before.scenery(scenery), [actor.solid_at(-self._interval_s) for actor in everyone])
        behind = self._now.scenery(scenery)
        now = self._now.with_objects(behind, solids)

        # Number the objects that show.
        areas = np.bincount(now.owners.ravel(), minlength=1 + len(solids))[1:]
        visible = np.argsort(-areas, kind="stable")[: min(np.count_nonzero(areas), _MAX_OBJECTS)]
        ids = np.zeros(1 + len(solids), np.uint8)
        ids[1 + visible] = 1 + np.arange(len(visible))
        objects = np.array([self._describe(everyone[index], solids[index]) for index in visible], np.float32).reshape(-1, 6)

        cell = catalog.CELL_PX
        middles = np.s_[cell // 2 :: cell, cell // 2 :: cell]
        nearest = cv2.dilate(now.disparity, np.ones((cell, cell), np.uint8))
        disparities = np.stack([nearest[middles], behind.disparity[middles]]).astype(np.float16)
        labels = np.stack([before.labels, now.labels])
        return Glimpse(labels, ids[now.owners], behind.labels, disparities, self._camera(), self._lanes(), objects)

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

    def _choose_step(self) -> tuple[float, _View, float]:
        """Return the meters since the previous frame, its view, and the angle at which the camera is mounted."""
        random, now = self._random, self._now
        share = random.choice([1.0, 0.0, -0.3], p=[0.87, 0.1, 0.03])
        step_m = float(share * _MAX_STEP_M * random.beta(1.5, 2.5))
        yaw = abs(share) * random.normal(0, random.choice([0.002, 0.015], p=[0.65, 0.35]))
        drift = random.normal(0, 0.02)
        position_m = now.pose.position_m - step_m * rotation_by(now.pose.heading + drift)[:, 2]
        pinhole = replace(now.pinhole, horizon=now.pinhole.horizon + abs(share) * random.normal(0, 0.0012))
        return step_m, _View(pinhole, Pose(position_m, now.pose.heading - yaw)), drift

    def _traffic(self) -> Iterator[Actor]:
        users, is_detailed = self._scene.users, self._random.random() < _DETAILED_SHARE
        earlier = {user.identity: user.pose for user in users.at(self._time_s - self._interval_s)}
        for user in users.at(self._time_s):
            pose = self._stretched(user.pose)
            if self._may_show(pose):
                way_m = np.linalg.norm(user.pose.position_m - earlier.get(user.identity, user.pose).position_m)
                distance_m = float(np.linalg.norm(pose.position_m - self._now.pose.position_m))
                moved = replace(user, pose=pose)
                yield actors.of_road_user(moved, float(way_m) / self._interval_s, distance_m, self._random, is_detailed=is_detailed)

    def _may_show(self, pose: Pose) -> bool:
        """Tell whether an object lies roughly in view, and not where the camera's own car is."""
        ((right_m, _, ahead_m),) = self._now.pose.local(pose.position_m[None])
        is_in_view = ahead_m < _SIGHT_M and abs(right_m) < (ahead_m + 8) * 0.55 / self._now.pinhole.focal_length
        return bool(is_in_view and (abs(right_m) > 2 or ahead_m > 5))

    def _place(self, ahead_m: float, aside_m: float, angle: float) -> Pose:
        return self._stretched(self._scene.route.pose(self._along_m + ahead_m, aside_m / self._stretch[0], angle))

    def _stretched(self, pose: Pose) -> Pose:
        heading = math.atan2(self._stretch[0] * math.sin(pose.heading), math.cos(pose.heading))
        return Pose(pose.position_m * self._stretch, heading)

    def _nominal(self, points_m: np.ndarray) -> np.ndarray:
        """Return points [N,3] of the world as the camera of the catalog would have them, if it saw the same picture."""
        pinhole = self._now.pinhole
        x, y, depth_m = (self._now.pose.local(points_m) @ pinhole.matrix.T).T
        level_m = np.column_stack([x - depth_m / 2, y - depth_m * pinhole.horizon, depth_m * catalog.FOCAL_LENGTH])
        return level_m * catalog.CAMERA_HEIGHT_M / (pinhole.focal_length * pinhole.height_m)

    def _describe(self, actor: Actor, solid: Solid) -> list[float]:
        ((right_m, _, ahead_m),) = self._now.pose.local(actor.pose.position_m[None])
        view = actor.pose.heading - self._now.pose.heading - math.atan2(right_m, ahead_m)
        return [catalog.KIND_NAMES.index(actor.kind), view, *box_on_cylinder(self._nominal(solid.corners_m.reshape(-1, 3)))]

    def _camera(self) -> np.ndarray:
        now, before = self._now.pinhole, self._before.pinhole
        vanishing_point = now.focal_length * self._drift, now.horizon - now.frame_height / 2
        speed = self._step_m / (now.focal_length * now.height_m)
        yaw = (self._now.pose.heading - self._before.pose.heading) * now.focal_length
        return np.array([*vanishing_point, speed, yaw, before.horizon - now.horizon, now.focal_length], np.float32)

    def _lanes(self) -> np.ndarray:
        """Lines lie a lane apart, as far as the road is wide enough for a lane beyond them. One-way streets have none."""
        layout = self._scene.route.layout
        right_m, _, ahead_m = self._nominal(np.array([self._place(way_m, 0, 0).position_m for way_m in _LANE_AHEAD_M])).T
        curvature, slope, center_m = np.polyfit(ahead_m, right_m, 2) if (np.diff(ahead_m) > 3).all() else (0, 0, -LANE_M / 2)
        left_m = center_m % LANE_M - LANE_M
        half_width_m = layout.edge_m * self._stretch[0] * catalog.CAMERA_HEIGHT_M / self._now.pinhole.height_m
        exists = [not layout.is_residential and abs(left_m + line * LANE_M - center_m) < half_width_m - 1 for line in catalog.LINES]
        return np.array([left_m, slope, curvature, *exists], np.float32)


def box_on_cylinder(points_m: np.ndarray) -> np.ndarray:
    """Return the middle and the sides [4] of the box around points [N,3] in level coordinates."""
    right_m, down_m, ahead_m = points_m.T
    places = np.stack([np.arctan2(right_m, ahead_m), down_m / np.hypot(right_m, ahead_m)])
    first, last = places.min(axis=1), places.max(axis=1)
    return np.append((first + last) / 2, last - first)


def _log_uniform(ends: tuple[float, float], random: Generator) -> float:
    return math.exp(random.uniform(*np.log(ends)))
