"""Procedural label maps of drives whose vehicles have a known identity and heading, for street_tracks.py.

The vehicles are boxes with a cabin and wheels in random proportions, so none of the shapes that vidgen fits. A place on the road
is (meters along it, meters to the right of its center line); points are (x right, y down, z ahead) in meters.
"""

from __future__ import annotations

import itertools
from collections.abc import Iterator
from dataclasses import dataclass

import cv2
import numpy as np

CLASSES = ("sky", "building", "pole", "road", "sidewalk", "tree", "sign", "fence", "car")
SKY, BUILDING, POLE, ROAD, SIDEWALK, TREE, SIGN, FENCE, CAR = range(len(CLASSES))
_LANE_M, _PARKING_M, _CURB_M, _HOUSES_M = 1.7, 4.5, 5.7, 9.0
_NEAR_M, _SIGHT_M = 0.4, 130.0


@dataclass(frozen=True)
class Drive:
    """A kind of drive.

    Attributes:
        speed: of the camera, in meters a second.
        bend: radians a meter.
        side: 1 for right-hand traffic, -1 for left-hand.
        junction_m: where a street with traffic crosses.
        pitch, focal_length: in radians downward, and in frame widths.
        noise_px: by which outlines are displaced, anew in each frame.
        is_jam: whether both lanes are full and slow.
    """

    speed: float = 8.0
    bend: float = 0.0
    side: int = 1
    junction_m: float | None = None
    height_m: float = 1.35
    pitch: float = 0.03
    focal_length: float = 1.0
    noise_px: float = 0.0
    is_jam: bool = False
    fps: float = 15.0
    size: tuple[int, int] = (288, 512)


DRIVES = {
    "straight": Drive(),
    "bend": Drive(bend=0.008, focal_length=0.85),
    "left-hand": Drive(side=-1, bend=-0.002, height_m=1.2),
    "junction": Drive(speed=0, junction_m=20),
    "high camera": Drive(speed=0, junction_m=24, height_m=7, pitch=0.3, focal_length=0.6),
    "wide lens": Drive(focal_length=0.5, height_m=1.9, pitch=0),
    "noisy": Drive(noise_px=1.0, focal_length=1.1),
    "reversing": Drive(speed=-2.5),
    "jam": Drive(speed=2, is_jam=True, height_m=2.0),
}


@dataclass(frozen=True)
class Truth:
    """A frame: uint8 labels and ids [H,W], and the heading of each id in radians, clockwise from the camera's."""

    labels: np.ndarray
    ids: np.ndarray
    headings: dict[int, float]


@dataclass(frozen=True)
class _Car:
    """Convex parts, a place at the start, an angle to the road, and meters a second."""

    parts: list[np.ndarray]
    place: tuple[float, float]
    angle: float
    speed: float


def frames_of(drive: Drive, seed: int, num_frames: int) -> Iterator[Truth]:
    """Paint the frames of a drive, each from far to near."""
    random = np.random.default_rng(seed)
    cars, (ground, houses, posts) = list(_traffic(drive, random)), _scenery(drive, random)
    height, width = drive.size
    intrinsics = np.array([[drive.focal_length * width, 0, width / 2], [0, drive.focal_length * width, height / 2], [0, 0, 1]])
    side_weight = 2 if drive.junction_m is None else 0.5  # along a street, what is farther aside is hidden
    for time in np.arange(num_frames) / drive.fps:
        eye = _point(drive, drive.speed * time, drive.side * _LANE_M, drive.height_m)
        own_heading = drive.bend * drive.speed * time
        pitch = drive.pitch + 0.0003 * drive.speed * np.sin(7 * time)
        camera = intrinsics @ cv2.Rodrigues(np.array([pitch, 0, 0]))[0] @ _turn(-own_heading)
        things, headings = [((label, 0), [points]) for label, points in houses + posts], {}
        for number, car in enumerate(cars, 1):
            along, aside = car.place + car.speed * time * np.array([np.cos(car.angle), np.sin(car.angle)])
            heading = car.angle + drive.bend * along
            headings[number] = heading - own_heading
            things.append(((CAR, number), [part @ _turn(heading).T + _point(drive, along, aside) for part in car.parts]))
        distances = [(np.abs((parts[0] - eye) @ _turn(own_heading)).mean(axis=0) @ (side_weight, 0, 1)) for _, parts in things]
        maps = np.zeros((height, width, 2), np.uint8)
        for label, points in ground:
            _fill(maps, (points - eye) @ camera.T, (label, 0))
        for index in np.argsort(distances)[::-1]:
            values, parts = things[index]
            for points in parts if values[0] != CAR or distances[index] < _SIGHT_M else ():
                _fill(maps, (points - eye) @ camera.T, values)
        shifts = cv2.resize(random.normal(0, drive.noise_px, (height // 10, width // 10, 2)), (width, height))
        places = np.indices(drive.size)[::-1].transpose(1, 2, 0) + shifts
        labels, ids = cv2.split(
            cv2.remap(maps, places.astype(np.float32), None, cv2.INTER_NEAREST, borderMode=cv2.BORDER_REPLICATE)
        )
        yield Truth(labels, ids, headings)


def _turn(heading: float) -> np.ndarray:
    return cv2.Rodrigues(np.array([0.0, heading, 0]))[0]


def _point(drive: Drive, along: float, aside: float, up: float = 0.0) -> np.ndarray:
    angle = drive.bend * along
    chord = along * np.sinc(angle / (2 * np.pi))
    return np.array([chord * np.sin(angle / 2) + aside * np.cos(angle), -up, chord * np.cos(angle / 2) - aside * np.sin(angle)])


def _fill(maps: np.ndarray, seen: np.ndarray, values: tuple[int, int]) -> None:
    """Fill the convex hull of homogeneous points, as far as it is in front of the camera."""
    front, behind = seen[seen[:, 2] > _NEAR_M], seen[seen[:, 2] <= _NEAR_M, None]
    if len(front):
        cuts = front + (behind - front) * (_NEAR_M - front[:, 2:]) / (behind[..., 2:] - front[:, 2:])
        points = np.vstack([front, cuts.reshape(-1, 3)])
        cv2.fillConvexPoly(maps, cv2.convexHull(np.int32(16 * (points[:, :2] / points[:, 2:] - 0.5))), values, shift=4)


def _is_clear(drive: Drive, along: float, margin_m: float) -> bool:
    return drive.junction_m is None or abs(along - drive.junction_m) > _CURB_M + margin_m


def _scenery(drive: Drive, random: np.random.Generator) -> tuple[list[tuple[int, np.ndarray]], ...]:
    """Return the ground, the houses and the posts, as classes with convex sets of points."""

    def box(along: tuple[float, float], aside: tuple[float, float], up: tuple[float, ...] = (0,)) -> np.ndarray:
        return np.array([_point(drive, *corner) for corner in itertools.product(along, aside, up)])

    ground = [(SIDEWALK, np.array(list(itertools.product((-200, 200), (0,), (-30, 300)))))]
    ground += [(ROAD, box((start, start + 5), (-_CURB_M, _CURB_M))) for start in range(-20, 140, 5)]
    if drive.junction_m is not None:
        ground.append((ROAD, box((drive.junction_m - _CURB_M, drive.junction_m + _CURB_M), (-90, 90))))
    houses, posts = [(BUILDING, box((140, 150), (-40, 40), (0, 14)))], []
    for start, side in itertools.product(range(-20, 140, 10), (-1, 1)):
        if _is_clear(drive, start + 5, 7):
            front, post = side * (_HOUSES_M + random.uniform(0, 2)), start + random.uniform(0, 10)
            label = TREE if random.random() < 0.3 else BUILDING
            houses.append((label, box((start, start + 10), (front, front + side * 10), (0, random.uniform(5, 13)))))
            posts.append((POLE, box((post, post + 0.12), (side * 6.3, side * 6.42), (0, random.uniform(3, 6)))))
    return ground, houses, posts


def _traffic(drive: Drive, random: np.random.Generator) -> Iterator[_Car]:
    def row(start: float, end: float, widest_gap: float) -> np.ndarray:
        places = start + np.cumsum(random.uniform(6, 8 if drive.is_jam else widest_gap, 30))
        return places[places < end]

    for side, angle in ((drive.side, 0.0), (-drive.side, np.pi)):
        for along in row(-8, 100, 22):
            if _is_clear(drive, along, 6):
                yield _Car(_body(random), (along, side * _PARKING_M), angle + random.normal(0, 0.03), 0)
        if drive.junction_m is not None:
            for aside in row(-60, 25, 30):
                yield _Car(_body(random), (drive.junction_m - side * _LANE_M, side * aside), side * np.pi / 2, 7)
        else:
            speed = abs(drive.speed) * random.uniform(0.95, 1.2)
            for along in row(4, 100, 40):
                yield _Car(_body(random), (along, side * _LANE_M), angle, speed)


def _body(random: np.random.Generator) -> list[np.ndarray]:
    """Make a sedan, a hatchback or a van. Each slice of a part is (height, half width, rear, front) in shares of its size."""
    is_van = random.random() < 0.12
    size = ((2.0, 2.3, 5.3) if is_van else (1.8, 1.5, 4.4)) * random.uniform(0.92, 1.08, 3)
    rear, front = (-0.5, 0.38) if is_van else (random.choice([-0.48, -0.35]), 0.25)
    slant = 0.02 if is_van else 0.13
    trunk = [(0.14, 0.48, -0.42, 0.42), (0.3, 0.38, -0.5, 0.5), (0.45, 0.5, -0.43, 0.42), (0.62, 0.46, -0.47, 0.3)]
    cabin = [(0.6, 0.47, rear, front), (0.95, 0.47 - slant, rear + slant, front - 0.17), (1, 0.25, rear + 0.2, front - 0.24)]
    parts = [[(side * half, -up, end) for up, half, *ends in part for side in (-1, 1) for end in ends] for part in (trunk, cabin)]
    rim = [(0.2 * np.cos(angle) - 0.2, 0.07 * np.sin(angle)) for angle in np.arange(8) * np.pi / 4]
    parts += [[(side * x, y, axle + z) for x in (0.37, 0.49) for y, z in rim] for side in (-1, 1) for axle in (-0.3, 0.3)]
    return [np.array(part) * size for part in parts]
