"""Makes a `Plan` for each label map, from those before it and a bounded number after it.

    label map -> hood, egomotion, road, detection -> calibration -> tracker, figures, legend   as each map arrives
                                       bodies, trajectory, key frames, gaits, world -> Plan    once the look-ahead is full

Without a look-ahead both happen at once, by the same code. Nothing is carried across a cut.
"""

import itertools
from collections import deque
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

import numpy as np

from vidgen.media.label_roles import OBJECTS, Role, is_kind_of, roles_of, where_class
from vidgen.models.geometry.cleaning import small_things, with_road_under
from vidgen.models.geometry.clock import DEFAULT_FPS, frames_in, retention
from vidgen.models.geometry.egomotion import EgoMotion, PackedGeometry
from vidgen.models.geometry.instances import narrowed
from vidgen.models.geometry.pinhole import Pose
from vidgen.streets.planning.bodies import Candidates, candidates_by_label
from vidgen.streets.planning.calibration import UNSTATED, Calibration, StatedCamera
from vidgen.streets.planning.detection import PackedDetections, detect
from vidgen.streets.planning.figures.crowd import Crowd
from vidgen.streets.planning.figures.detector import FigureDetection, FigureDetector
from vidgen.streets.planning.hood import Hood
from vidgen.streets.planning.plan import Plan, Shape
from vidgen.streets.planning.road import Road
from vidgen.streets.planning.track import Viewpoint
from vidgen.streets.planning.traffic import Traffic
from vidgen.streets.planning.world.legend import Legend, Observation
from vidgen.streets.planning.world.skyline import Skyline
from vidgen.streets.planning.world.survey import SPEED_LEAD_S, Survey

_BEND_MEMORY_S = 0.92
_MAX_BEND = 0.01
"""A sharper turn, in radians a meter, is one around a corner, and says nothing about the road ahead."""
_HIGH_HORIZON = 0.3
"""Of the frame's height. A camera that looks down so far is on a mast: what it sees at the bottom is traffic, not its hood."""
_WALKING_SPEED = 0.45
"""Camera heights a second."""


@dataclass(frozen=True)
class _Frame:
    """A label map that waits for its plan."""

    geometry: PackedGeometry
    figures: list[FigureDetection]
    found: PackedDetections
    road_x: float
    observation: Observation
    depth_m: np.ndarray | None


class Planner:
    """Plans one video.

    Args:
        shapes: the vehicles to choose from.
        look_ahead: how many label maps it reads beyond the one that it plans.
        fps: label maps a second.
        camera: what is known about the camera; the rest is estimated.
    """

    def __init__(
        self,
        class_names: Sequence[str],
        shapes: Sequence[Shape],
        seed: int = 0,
        look_ahead: int = 0,
        fps: float = DEFAULT_FPS,
        camera: StatedCamera = UNSTATED,
    ) -> None:
        self._stated = camera
        self._interval_s = 1 / float(fps)
        self._seed = seed
        self._look_ahead = look_ahead
        self._roles = roles_of(class_names)
        self._candidates = candidates_by_label(class_names, shapes)
        self._is_vehicle = np.isin(np.arange(256), list(self._candidates))
        self._is_object = np.isin(self._roles, OBJECTS)
        self._is_bare_ground = (self._roles == Role.GROUND) & ~is_kind_of(class_names, "lane marking")
        self._is_asphalt = self._is_bare_ground & is_kind_of(class_names, "road")
        self._figure_detector = FigureDetector(class_names)
        self._legend = Legend(class_names)
        self._motion = EgoMotion(self._roles, fps, is_centered=True, is_hilly=self._legend.is_terrain)
        self._hood = Hood()
        self._identities = itertools.count(1)
        self._shots: deque[_Shot] = deque()

    def push(self, labels: np.ndarray, instances: np.ndarray | None = None, depth_m: np.ndarray | None = None) -> Plan | None:
        """Take the next label map, uint8 [H,W]; returns the plan of the one `look_ahead` before it, once there is one."""
        vehicles = where_class(labels, self._is_vehicle)
        hood = self._hood.step(vehicles)
        if depth_m is not None:
            depth_m = np.where(hood, np.inf, depth_m)  # the road is drawn there
        geometry = self._motion.step(self._repair(labels, hood), depth_m)
        if geometry.is_cut:
            self._shots.append(_Shot(self._legend, self._candidates, self._seed, self._identities, self._interval_s, self._stated))
        shot = self._shots[-1]
        if instances is not None:
            instances = narrowed(instances)
        looks_down = geometry.camera.horizon * labels.shape[1] < _HIGH_HORIZON * len(labels)
        traffic = np.where(vehicles & ~hood, labels, geometry.labels) if looks_down else geometry.labels
        found = detect(traffic, instances, hood, self._roles, self._is_vehicle)
        shot.road.step(
            where_class(found.labels, self._is_asphalt), where_class(found.labels, self._is_object), geometry.camera.horizon
        )
        figures = self._figure_detector.detect(geometry.labels, geometry.roles, instances)
        observation = self._legend.read(geometry)
        road_x = shot.road.vanishing_x
        shot.calibration.add(found, road_x, geometry.camera.horizon, geometry.camera.rotation.pitch)
        shot.frames.append(_Frame(PackedGeometry(geometry), figures, PackedDetections(found), road_x, observation, depth_m))
        return self._next_plan() if self._num_waiting > self._look_ahead else None

    def finish(self) -> Iterator[Plan]:
        """Yield the remaining plans at the end of the video."""
        while self._num_waiting:
            yield self._next_plan()

    @property
    def _num_waiting(self) -> int:
        return sum(len(shot.frames) for shot in self._shots)

    def _next_plan(self) -> Plan:
        while not self._shots[0].frames:
            self._shots.popleft()
        return self._shots[0].plan()

    def _repair(self, labels: np.ndarray, hood: np.ndarray) -> np.ndarray:
        """Continue the ground under the hood, and keep unlabeled things that stand on it, such as bins, as posts."""
        labels = with_road_under(labels, hood, where_class(labels, self._is_bare_ground))
        if Role.POLE in self._roles:
            for thing in small_things(labels, self._roles):
                labels[thing.window][thing.mask] = np.argmax(self._roles == Role.POLE)
        return labels


class _Shot:
    """The frames between two cuts. Vehicles are tracked only when a plan is due, so that the camera is calibrated first."""

    def __init__(
        self,
        legend: Legend,
        candidates: dict[int, Candidates],
        seed: int,
        identities: Iterator[int],
        interval_s: float,
        stated: StatedCamera,
    ) -> None:
        self._interval_s = interval_s
        self.frames: deque[_Frame] = deque()
        self.road = Road(interval_s)
        self.calibration = Calibration(candidates, interval_s, stated)
        self._traffic = Traffic(candidates, seed, identities)
        self._crowd = Crowd(identities)
        self._survey = Survey(legend, interval_s)
        self._skyline = Skyline(legend.roles, interval_s)
        self._viewpoints: deque[Viewpoint] = deque()
        self._numbers = itertools.count()
        self._camera = Pose(np.zeros(3), 0.0)
        self._way = np.zeros(2)  # its recent turn and length

    def plan(self) -> Plan:
        for frame in itertools.islice(self.frames, len(self._viewpoints), None):
            self._viewpoints.append(self._next_viewpoint(frame))
            self._traffic.observe(frame.found.unpack(), self._viewpoints[-1], self.road.suggests_left_hand_traffic)
            self._survey.observe(frame.observation, self._viewpoints[-1].pinhole, self._viewpoints[-1].road_heading)
            self._crowd.observe(frame.figures, self._viewpoints[-1])
        vehicles = self._traffic.plan(self._viewpoints[0])
        speeds = [frame.geometry.camera.speed for frame in self.frames]
        drives_on = self.frames[-1].geometry.is_cut or speeds[-1] > _WALKING_SPEED * self._interval_s
        frame, viewpoint = self.frames.popleft(), self._viewpoints.popleft()
        geometry = frame.geometry.unpack()
        if not geometry.is_cut:
            speed = float(np.mean(speeds[: frames_in(SPEED_LEAD_S, self._interval_s)]))
            geometry = replace(geometry, camera=replace(geometry.camera, speed=speed))
        keeps_left = self._traffic.keeps_left
        figures = self._crowd.plan(viewpoint, keeps_left)
        world = self._survey.plan(keeps_left=keeps_left)
        if frame.depth_m is None:  # a simulator has exact labels
            world = replace(world, skyline=self._skyline.step(geometry, world))
        depth_m = None if frame.depth_m is None else frame.depth_m.astype(np.float32)
        return Plan(geometry, viewpoint.pinhole, world, vehicles, figures, keeps_left, drives_on, depth_m, self._interval_s)

    def _next_viewpoint(self, frame: _Frame) -> Viewpoint:
        """Move the camera through the world by the step that odometry has found."""
        step = frame.geometry.camera
        pinhole = self.calibration.next_pinhole(step.rotation.pitch, frame.geometry.plane)
        before, self._camera = self._camera, pinhole.advance(self._camera, step)
        self._way *= retention(self._interval_s, _BEND_MEMORY_S)
        self._way += (self._camera.heading - before.heading, pinhole.length_m(step))
        bend = np.clip(self._way.prod() / (self._way[1] ** 2 + 1), -_MAX_BEND, _MAX_BEND)
        return Viewpoint(next(self._numbers), pinhole, self._camera, pinhole.heading_toward(frame.road_x), bend, self._interval_s)
