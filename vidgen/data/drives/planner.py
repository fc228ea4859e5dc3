"""Plans a street from the truth of a generated drive. Nothing is estimated, and no plan depends on an earlier one.

Example:
    >>> plan = DrivePlanner(Drive(focal_length=0.7, size=(72, 128)), TABLE.names).plan(0)
    >>> plan.pinhole.focal_length
    0.7
"""

import functools
from collections.abc import Iterator, Sequence
from dataclasses import replace

import cv2
import numpy as np

from vidgen.data.drives import NUM_BLOCKS, Drive, DriveScene
from vidgen.data.drives.block_map import BlockMap, Post
from vidgen.data.drives.road_users import RoadUser
from vidgen.data.drives.solids import TABLE, Solid, join
from vidgen.data.drives.spans import NOTHING, Hits, Runs
from vidgen.media.imaging.masks import Component
from vidgen.media.imaging.run_lengths import RunLengths
from vidgen.media.label_names import nearest_classes
from vidgen.media.label_roles import NO_CLASS, roles_of
from vidgen.models.geometry.camera import CameraStep, Rotation
from vidgen.models.geometry.coordinates import scaling
from vidgen.models.geometry.egomotion import Geometry
from vidgen.models.geometry.pinhole import Pose, rotation_by
from vidgen.streets.canvas import Canvas, PaintedCanvas
from vidgen.streets.library import fleet
from vidgen.streets.planning.bodies import body_of_size
from vidgen.streets.planning.figures.kinds import BY_CLASS, PEDESTRIAN
from vidgen.streets.planning.occlusion import near_to_far
from vidgen.streets.planning.plan import Figure, Plan, Vehicle
from vidgen.streets.planning.world.fixtures import Fixture
from vidgen.streets.planning.world.stretches import Stretch
from vidgen.streets.planning.world.survey import World
from vidgen.streets.planning.world.view import View, above, direction_of
from vidgen.streets.planning.world.walls import Panel, Wall

_SKY, _TERRAIN, _PAINT, _BICYCLE = map(TABLE.names.index, ("sky", "terrain", "lane marking", "bicycle"))
_SHOWN = (
    *("road", "sidewalk", "terrain", "sky", "building", "wall", "fence", "guard rail", "vegetation"),
    *("pole", "traffic sign", "traffic light", "car", "truck", "bus", "person", "rider", "bicycle"),
)
_DETAIL_M = 80.0
"""Farther away, neither a curb nor the direction of paving can be made out."""
_GREEN_LEAD_S = 2.0
"""Traffic lights turn green this long before the camera moves."""
_STEP_S = 0.3
"""A pedestrian takes this long to start or to stop."""


def paint(drive: Drive, canvas: Canvas, num_frames: int, start: int = 0) -> Iterator[PaintedCanvas]:
    """Paint some frames of a drive from its truth."""
    planner = DrivePlanner(drive, canvas.library.class_names, canvas.library.substitutes)
    for number in range(start, start + num_frames):
        yield canvas.draw(planner.plan(number, is_cut=number == start))


def drawn_classes(class_names: Sequence[str]) -> np.ndarray:
    """Return the class of a table that stands for each class of a drive, uint8 [256], or `NO_CLASS` if it has no relative."""
    nearest = nearest_classes(TABLE.names, class_names)
    return np.array([nearest.get(label, NO_CLASS) for label in range(256)], np.uint8)


def has_classes_of_drives(class_names: Sequence[str]) -> bool:
    """Tell whether a table has a class, or a relative with the same role, for all that generated drives show."""
    shown = [TABLE.names.index(name) for name in _SHOWN]
    return np.array_equal(roles_of(class_names)[drawn_classes(class_names)[shown]], roles_of(TABLE.names)[shown])


class DrivePlanner:
    """Makes the plans of a drive, in any order.

    Args:
        class_names, substitutes: those of the `Library` that the plans will be drawn with.
    """

    def __init__(self, drive: Drive, class_names: Sequence[str], substitutes: np.ndarray | None = None) -> None:
        self._drive = drive
        self._scene = DriveScene(drive)
        self._roles = roles_of(class_names)
        self._classes = drawn_classes(class_names) if substitutes is None else substitutes[drawn_classes(class_names)]
        map_of = functools.lru_cache(NUM_BLOCKS + 1)(functools.partial(BlockMap, self._scene.route, classes=self._classes))
        self._surroundings = functools.lru_cache(1)(lambda blocks: _Surroundings(list(map(map_of, blocks))))

    def plan(self, number: int, *, is_cut: bool = False) -> Plan:
        """Plan a frame. The first one that a `Canvas` draws must be a cut."""
        interval_s, size = 1 / self._drive.fps, self._drive.size
        time_s = number / self._drive.fps
        view = self._view_at(time_s)
        previous_view = view if is_cut else self._view_at(time_s - interval_s)
        around, users = self._surroundings(self._scene.blocks_at(time_s)), self._scene.users.at(time_s)

        # Find what the frame shows, and what it would show without traffic, posts and paint.
        bodies = [user.body.after(user.way_m).at(user.pose) for user in users]
        everything = join([around.solid, *bodies])
        runs = Runs(everything.corners_m, scaling(size[1]) @ view.matrix, size)
        shown, surfaces = runs.nearest(len(everything.labels)), runs.nearest(around.num_surface_triangles)
        grass_nearness = view.pinhole.rays_by_row((runs.rows + 0.5) / size[1])[0].clip(min=0) / view.pinhole.height_m
        background = np.where(grass_nearness > 0, _TERRAIN, _SKY)

        def labels_of(hits: Hits) -> np.ndarray:
            return runs.to_map(self._classes[np.where(hits.triangles == NOTHING, background, everything.labels[hits.triangles])])

        labels = labels_of(shown)
        depth_m = runs.depth_m(replace(shown, offsets=np.where(shown.triangles == NOTHING, grass_nearness, shown.offsets)))
        walls = runs.areas(_owners(surfaces, around.wall_starts))
        posts = runs.areas(_owners(shown, around.post_starts))
        by_user = _owners(shown, _starts([around.solid], bodies))
        visible = [users[index] for index in np.flatnonzero(np.bincount(by_user[by_user != NOTHING]))]

        world = World(
            view,
            previous_view,
            RunLengths(labels_of(surfaces)),
            _stretches_near(around.stretches, view),
            [curb for curb in around.curbs if _shows_detail(view, curb.line_m)],
            markings=[],
            panels=_panels([(around.walls[index], area) for index, area in walls.items()], view),
            fixtures=[_fixture(around.posts[index], area, view) for index, area in posts.items()],
        )
        soon_m, later_m = (self._scene.users.camera_m(time_s + _GREEN_LEAD_S + delay_s) for delay_s in (0, 1))
        return Plan(
            Geometry(_step_between(previous_view, view), labels, cv2.LUT(labels, self._roles), stixels={}, is_cut=is_cut),
            view.pinhole,
            world,
            self._vehicles([user for user in visible if user.body.name not in BY_CLASS], view),
            self._figures([user for user in visible if user.body.name in BY_CLASS], view, time_s),
            keeps_left=self._drive.side == "left",
            drives_on=later_m - soon_m > PEDESTRIAN.speed,
            depth_m=depth_m,
            interval_s=interval_s,
        )

    def _view_at(self, time_s: float) -> View:
        pinhole, camera = self._scene.camera_at(time_s)
        return View(pinhole, Pose(above(camera.position_m[::2]), camera.heading))

    def _class_of(self, user: RoadUser) -> int:
        return int(self._classes[TABLE.names.index(user.body.name)])

    def _vehicles(self, users: list[RoadUser], view: View) -> tuple[Vehicle, ...]:
        vehicles = []
        for user in users:
            shapes = [shape for shape in fleet.shapes() if shape.kind == user.body.name]
            shape, scale = body_of_size(_size_of(user), shapes, self._scene.route.random_for("shape", user.identity))
            vehicles.append(Vehicle(user.identity, self._class_of(user), shape, scale, _seen_from(view, user.pose), user.is_parked))
        order = near_to_far([one.shape.hull_m * one.scale for one in vehicles], [one.pose for one in vehicles])
        return tuple(vehicles[index] for index in reversed(order))

    def _figures(self, users: list[RoadUser], view: View, time_s: float) -> tuple[Figure, ...]:
        earlier = {user.identity: user for user in self._scene.users.at(time_s - _STEP_S)} if users else {}
        figures = [self._figure(user, earlier.get(user.identity, user), view, time_s) for user in users]
        return tuple(sorted(figures, key=lambda one: -one.pose.position_m[2]))

    def _figure(self, user: RoadUser, earlier: RoadUser, view: View, time_s: float) -> Figure:
        kind, label, bicycle = BY_CLASS[user.body.name], self._class_of(user), int(self._classes[_BICYCLE])
        labels = (label,) if kind == PEDESTRIAN or bicycle == label else (label, bicycle)
        identities = tuple(range(user.identity, user.identity + len(labels)))
        way_m = user.way_m if kind == PEDESTRIAN else kind.speed * time_s
        speed = float(np.linalg.norm(user.pose.position_m - earlier.pose.position_m)) / _STEP_S
        phase, swing = way_m / kind.cycle_m, min(1.0, speed / kind.speed)
        return Figure(identities, labels, kind, float(_size_of(user)[1]), _seen_from(view, user.pose), phase, swing)


class _Surroundings:
    """The blocks that are in sight, as one solid. Its triangles are those of the ground, the walls, the posts and the paint.

    Attributes:
        wall_starts, post_starts: the number of the first triangle of each wall or post, and then the end of the last.
    """

    def __init__(self, blocks: Sequence[BlockMap]) -> None:
        self.walls = [wall for block in blocks for wall, _ in block.walls]
        self.posts = [post for block in blocks for post, _ in block.posts]
        self.curbs = [curb for block in blocks for curb in block.curbs]
        self.stretches = [stretch for block in blocks for stretch in block.stretches]
        ground = [solid for block in blocks for solid in block.ground if solid.labels[0] != _PAINT]
        markings = [solid for block in blocks for solid in block.ground if solid.labels[0] == _PAINT]
        walls = [solid for block in blocks for _, solid in block.walls]
        posts = [solid for block in blocks for _, solid in block.posts]
        self.solid = join(ground + walls + posts + markings)
        self.wall_starts = _starts(ground, walls)
        self.post_starts = _starts(ground + walls, posts)
        self.num_surface_triangles = int(self.wall_starts[-1])


def _starts(before: Sequence[Solid], solids: Sequence[Solid]) -> np.ndarray:
    return np.cumsum([sum(len(solid.labels) for solid in before), *(len(solid.labels) for solid in solids)])


def _owners(hits: Hits, starts: np.ndarray) -> np.ndarray:
    """Return which of some consecutive solids each run shows, or `NOTHING`."""
    by_triangle = np.r_[np.full(starts[0], NOTHING), np.arange(len(starts) - 1).repeat(np.diff(starts)), NOTHING]
    return by_triangle.take(hits.triangles, mode="clip")


def _size_of(user: RoadUser) -> np.ndarray:
    return np.ptp(user.body.solid.corners_m, axis=(0, 1))


def _seen_from(view: View, pose: Pose) -> Pose:
    """Move a pose from the world into the level coordinates of a camera."""
    return Pose((pose.position_m - view.eye_m) @ rotation_by(view.pose.heading), pose.heading - view.pose.heading)


def _step_between(before: View, now: View) -> CameraStep:
    pinhole = now.pinhole
    way_m = float((now.place_m - before.place_m) @ direction_of(now.pose.heading))
    turn = Rotation(yaw=(now.pose.heading - before.pose.heading) * pinhole.focal_length, pitch=before.horizon - now.horizon)
    return CameraStep(np.array([0.5, now.horizon]), way_m / (pinhole.focal_length * pinhole.height_m), turn)


def _shows_detail(view: View, places_m: np.ndarray) -> bool:
    """Tell whether any of some places lies near enough in front of a camera."""
    ahead_m = (places_m - view.place_m) @ direction_of(view.pose.heading)
    return bool(((ahead_m > 0) & (ahead_m < _DETAIL_M)).any())


def _stretches_near(stretches: Sequence[Stretch], view: View) -> tuple[Stretch, ...]:
    """Return the stretch under the camera, and those that begin not far ahead."""
    own = max((index for index, one in enumerate(stretches) if one.along_m(view.place_m) > 0), default=0)
    return stretches[own], *(one for one in stretches[own + 1 :] if np.linalg.norm(one.origin_m - view.place_m) < _DETAIL_M)


def _panels(walls: Sequence[tuple[Wall, Component]], view: View) -> dict[int, list[Panel]]:
    _, depths_m = view.project(above(np.reshape([wall.front.origin_m for wall, _ in walls], (-1, 2))))
    panels: dict[int, list[Panel]] = {}
    for index in depths_m.argsort()[::-1]:
        wall, area = walls[index]
        panels.setdefault(wall.label, []).append(Panel(wall, area.window[1], float(depths_m[index]), area=area))
    return panels


def _fixture(post: Post, area: Component, view: View) -> Fixture:
    middle, depth_m = view.project(post.point_m)
    reach = post.plates[0].size_m / 2 * view.pinhole.focal_length / depth_m if post.plates else 0
    box = np.append(middle - reach, middle + reach)
    return Fixture(post.identity, post.label, area, box, None, post.point_m, float(depth_m), post.plates, opacity=1.0)
