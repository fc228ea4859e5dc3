"""Short clips of label maps with their exact motion: generated drives, and shapes that move in front of each other."""

from itertools import pairwise
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.data.drives import TABLE, Drive, DriveFrame
from vidgen.data.drives.roads import LAYOUTS
from vidgen.training.data.label_errors import trembling

HEIGHT, WIDTH, NUM_FRAMES = 160, 240, 8
_NUM_SHAPE_CLASSES = 6
"""For the shapes of the background, and as many for those of the foreground. They follow the classes of drives."""
NUM_LABELS = TABLE.num_classes + 2 * _NUM_SHAPE_CLASSES
SUBJECTS = range(NUM_LABELS - _NUM_SHAPE_CLASSES, NUM_LABELS)
_SKY_M = 1e4


class Clip(NamedTuple):
    """Labels uint8 [T,H,W], and of each frame after the first its flow [T-1,H,W,2] and what moves by itself, bool [T-1,H,W]."""

    labels: np.ndarray
    flows: np.ndarray
    is_moving: np.ndarray


def drive(random: np.random.Generator) -> Clip:
    """Return a drive without lane markings, which few label maps have."""
    chosen = Drive(
        seed=int(random.integers(2**32)),
        road=str(random.choice(["town", "town", *LAYOUTS])),
        side=str(random.choice(["left", "right"])),
        size=(HEIGHT, WIDTH),
        fps=random.uniform(10, 40),
        pitch=random.uniform(-0.04, 0.08),
        focal_length=random.uniform(0.6, 1.2),
    )
    frames = list(chosen.frames(NUM_FRAMES, start=int(random.integers(200))))
    labels = np.stack([frame.labels for frame in frames])
    labels[labels == TABLE.names.index("lane marking")] = TABLE.names.index("road")
    flows, is_moving = zip(*(_motion(*pair) for pair in pairwise(frames)), strict=True)
    return Clip(labels, np.stack(flows), np.stack(is_moving))


def _motion(before: DriveFrame, now: DriveFrame) -> tuple[np.ndarray, np.ndarray]:
    pixels = np.dstack(np.indices((HEIGHT, WIDTH))[::-1]) + 0.5
    rays = np.dstack([pixels / WIDTH, np.ones((HEIGHT, WIDTH))]) @ np.linalg.inv(now.pinhole.matrix).T
    points_m = now.camera.place(rays * now.depth_m.clip(max=_SKY_M)[..., None])
    is_moving = np.zeros((HEIGHT, WIDTH), bool)
    for identity in np.unique(now.instances).tolist():
        owner = identity if identity in now.objects else identity - 1  # a bicycle follows its rider
        if owner in now.objects and owner in before.objects and not now.objects[owner].is_parked:
            shown = now.instances == identity
            points_m[shown] = before.objects[owner].pose.place(now.objects[owner].pose.local(points_m[shown]))
            is_moving |= shown
    earlier = WIDTH * before.pinhole.project(before.camera.local(points_m).reshape(-1, 3))
    return (earlier.reshape(pixels.shape) - pixels).astype(np.float16), is_moving


def collage(random: np.random.Generator) -> Clip:
    """Return up to three subjects with parts of their own, in front of a background that a camera, still or shaking, sees."""
    pixels = np.dstack([*np.indices((HEIGHT, WIDTH), np.float32)[::-1], np.ones((HEIGHT, WIDTH), np.float32)])
    labels, layers = np.zeros((2, NUM_FRAMES, HEIGHT, WIDTH), np.uint8)
    flows = np.zeros((NUM_FRAMES, HEIGHT, WIDTH, 2), np.float16)
    camera = _path(random, np.array([WIDTH, HEIGHT]) / 2, is_still=random.random() < 0.35)
    for layer in range(1 + random.integers(1, 4)):
        center = random.uniform(0.1, 0.9, 2) * (WIDTH, HEIGHT)
        picture = _subject(random, center) if layer else _areas(random, TABLE.num_classes)
        path = camera @ _path(random, center) if layer else camera
        for time, matrix in enumerate(path):
            moved = cv2.warpAffine(picture, matrix[:2], (WIDTH, HEIGHT), None, cv2.INTER_NEAREST, cv2.BORDER_REFLECT)
            back = path[max(0, time - 1)] @ np.linalg.inv(matrix) - np.eye(3)
            shown = moved > 0
            labels[time, shown], layers[time, shown], flows[time, shown] = moved[shown], layer, pixels[shown] @ back[:2].T
    return Clip(labels, flows[1:], layers[1:] > 0)


def _path(random: np.random.Generator, center: np.ndarray, *, is_still: bool = False) -> np.ndarray:
    """Return the matrices [T,3,3] of a shift, a turn and a growth whose speeds wander."""
    deviations = np.array([1, 0.7, 0.2, 0.003]) * np.exp(random.uniform(-1, 1.5)) * (not is_still)
    speeds = random.normal(0, deviations) + random.normal(0, 0.4 * deviations, (NUM_FRAMES, 4)).cumsum(0)
    matrices = np.tile(np.eye(3), (NUM_FRAMES, 1, 1))
    for matrix, (across, down, degrees, growth) in zip(matrices, speeds.cumsum(0) - speeds.sum(0) / 2, strict=True):
        matrix[:2] = cv2.getRotationMatrix2D(center.tolist(), degrees, np.exp(growth)) + np.outer((across, down), (0, 0, 1))
    return matrices


def _smooth_noise(random: np.random.Generator, num_rows: int, num_channels: int) -> np.ndarray:
    coarse = random.standard_normal((num_rows, num_rows * WIDTH // HEIGHT, num_channels), np.float32)
    return np.atleast_3d(cv2.resize(coarse, (WIDTH, HEIGHT), interpolation=cv2.INTER_CUBIC))


def _areas(random: np.random.Generator, first_label: int) -> np.ndarray:
    votes = _smooth_noise(random, int(random.integers(2, 7)), int(random.integers(2, 5)))
    return (first_label + random.permutation(_NUM_SHAPE_CLASSES)[votes.argmax(2)]).astype(np.uint8)


def _subject(random: np.random.Generator, center: np.ndarray) -> np.ndarray:
    offsets = (np.dstack(np.indices((HEIGHT, WIDTH))[::-1]) - center) / (
        np.exp(random.uniform(2, 4.2)) * random.uniform(0.6, 1.4, 2)
    )
    is_inside = np.linalg.norm(offsets, axis=2) + 0.2 * _smooth_noise(random, 8, 1)[..., 0] < 1
    return _areas(random, SUBJECTS.start) * is_inside


def disturbed(labels: np.ndarray, most_px: float, random: np.random.Generator) -> np.ndarray:
    """Let the outlines of some maps [T,H,W] jitter, as painted and predicted ones do."""
    deviation_px, cell_px = random.uniform(0, most_px), int(random.integers(5, 25))
    return np.stack([trembling([each], deviation_px, cell_px, random)[0] for each in labels])
