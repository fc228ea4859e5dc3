"""Procedural drives of any length, as label and instance maps with their true depth, camera and objects.

Example:
    >>> frame = next(Drive(seed=3, road="junctions", size=(72, 128)).frames(1))
    >>> TABLE.names[frame.labels[-1, 64]]
    'road'
"""

import functools
import math
from collections.abc import Iterator
from dataclasses import dataclass, replace

import numpy as np

from vidgen.data.drives.road_users import DENSITIES, RoadUser, RoadUsers
from vidgen.data.drives.roads import BLOCK_M, LAYOUTS, Route
from vidgen.data.drives.solids import TABLE, Solid, join, render
from vidgen.errors import InputError
from vidgen.models.geometry.coordinates import scaling
from vidgen.models.geometry.pinhole import Pinhole, Pose, rotation_by
from vidgen.training.data.label_errors import trembling

__all__ = ["TABLE", "Drive", "DriveFrame", "RoadUser"]

_SIDES = {"right": 1, "left": -1}
_SKY, _TERRAIN, _BICYCLE = map(TABLE.names.index, ("sky", "terrain", "bicycle"))
NUM_BLOCKS = 4
"""So many blocks of the road are in sight at once."""
_NOD = 0.002
"""Radians by which the camera pitches on the bumps of the road."""
_TREMBLE_CELL_PX = 10
"""Outlines tremble alike over this length."""


@dataclass(frozen=True)
class DriveFrame:
    """A frame and its truth; `vidgen.models.geometry.pinhole` explains poses.

    Attributes:
        labels: the classes of `TABLE`, uint8 [H,W].
        instances: lasting ids of vehicles, people and bicycles, uint16 [H,W]; 0 elsewhere.
        depth_m: along the camera's axis, float32 [H,W]; infinite in the sky.
        camera: in the world, whose ground lies at y = 0.
        objects: by id, whether they show or not.
    """

    labels: np.ndarray
    instances: np.ndarray
    depth_m: np.ndarray
    pinhole: Pinhole
    camera: Pose
    objects: dict[int, RoadUser]

    def trembling(self, deviation_px: float, random: np.random.Generator) -> DriveFrame:
        """Displace the outlines of labels and instances at random, as a segmenter does."""
        labels, instances = trembling([self.labels, self.instances], deviation_px, _TREMBLE_CELL_PX, random)
        return replace(self, labels=labels, instances=instances)


@dataclass(frozen=True)
class Drive:
    """A drive, which is the same at any size and frame rate.

    Attributes:
        road: town, country, bends, junctions (the car waits for cross traffic), turns (other cars turn), residential,
            avenue or highway. The last two have several lanes, and lane changes.
        traffic: none, light, normal or jam.
        side: right or left, on which traffic drives.
        size: (height, width) in pixels.
        speed: meters a second, negative in reverse, whatever the lights say; None goes with the traffic.
            Where the car changes lanes, this is its mean speed.
        height_m, pitch, focal_length: of the camera; in radians downward, and in frame widths.
        tremble_px: see `DriveFrame.trembling`.
    """

    seed: int = 0
    road: str = "town"
    traffic: str = "normal"
    side: str = "right"
    size: tuple[int, int] = (512, 1024)
    fps: float = 25.0
    speed: float | None = None
    height_m: float = 1.35
    pitch: float = 0.02
    focal_length: float = 0.9
    tremble_px: float = 0.0

    def __post_init__(self) -> None:
        for name, choices in (("road", LAYOUTS), ("traffic", DENSITIES), ("side", _SIDES)):
            if getattr(self, name) not in choices:
                raise InputError(f"`{name}` is {getattr(self, name)!r}; expected one of {', '.join(choices)}")
        for name in ("size", "fps", "height_m", "focal_length"):
            if not 0 < np.min(getattr(self, name)) < math.inf:
                raise InputError(f"`{name}` is {getattr(self, name)}; it must be positive")

    def frames(self, num_frames: int, start: int = 0) -> Iterator[DriveFrame]:
        """Render frames in constant memory. Each depends only on the drive and on its number."""
        scene = DriveScene(self)
        scenery_of = functools.lru_cache(NUM_BLOCKS + 1)(scene.route.scenery)
        for number in range(start, start + num_frames):
            time_s = number / self.fps
            scenery = [scenery_of(block) for block in scene.blocks_at(time_s)]
            frame = self._render(scenery, scene.users.at(time_s), *scene.camera_at(time_s))
            yield frame.trembling(self.tremble_px, scene.route.random_for("tremble", number)) if self.tremble_px else frame

    def _render(self, scenery: list[Solid], users: list[RoadUser], pinhole: Pinhole, camera: Pose) -> DriveFrame:
        height, width = self.size
        into_pixels = scaling(width) @ pinhole.matrix @ rotation_by(camera.heading).T
        solids = [*scenery, *(user.body.after(user.way_m).at(user.pose) for user in users)]
        world = join(solids)
        shown, depth_m = render(world.corners_m, np.column_stack([into_pixels, -into_pixels @ camera.position_m]), self.size)

        ids = np.repeat([0] * len(scenery) + [user.identity for user in users], [len(solid.labels) for solid in solids])
        instances = np.append(ids + (world.labels == _BICYCLE), 0).astype(np.uint16)[shown]
        labels = np.append(world.labels, np.uint8(_SKY))[shown]

        # Grass covers the rest of the ground, up to the horizon.
        down, _ = pinhole.rays_by_row((np.arange(height) + 0.5) / width)
        is_grass = (shown < 0) & (down[:, None] > 0)
        labels[is_grass] = _TERRAIN
        np.divide(self.height_m, down[:, None], out=depth_m, where=is_grass)
        return DriveFrame(labels, instances, depth_m, pinhole, camera, {user.identity: user for user in users})


class DriveScene:
    """The road, the traffic and the camera of a drive, at any time."""

    def __init__(self, drive: Drive) -> None:
        self._drive = drive
        self.route = Route(LAYOUTS[drive.road], _SIDES[drive.side], drive.seed % 2**64)
        self.users = RoadUsers(self.route, DENSITIES[drive.traffic], drive.speed)

    def blocks_at(self, time_s: float) -> range:
        """Return the blocks of the road that are in sight."""
        first = math.floor(self.users.camera_m(time_s) / BLOCK_M)
        return range(first, first + NUM_BLOCKS)

    def camera_at(self, time_s: float) -> tuple[Pinhole, Pose]:
        """Return the camera, and its pose in the world."""
        drive, along_m = self._drive, self.users.camera_m(time_s)
        frame_height = drive.size[0] / drive.size[1]
        horizon = frame_height / 2 - drive.focal_length * math.tan(drive.pitch + _NOD * math.sin(along_m))
        return Pinhole(frame_height, horizon, drive.focal_length, drive.height_m), self.users.camera(time_s, drive.height_m)
