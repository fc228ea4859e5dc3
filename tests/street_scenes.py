"""Small drives and libraries for the tests of streets."""

import functools

import cv2
import numpy as np
from toy_street import Street

from vidgen.media import labels
from vidgen.models.geometry.egomotion import EgoMotion
from vidgen.streets.canvas import Canvas
from vidgen.streets.library import Library
from vidgen.streets.library.library_file import Cutout, Photo, pack

CLASSES = labels.named("street").names
SIZE = (96, 160)
SKY, BUILDING, ROAD, PAVEMENT, TREE, MARKING, CAR, PEDESTRIAN = map(
    CLASSES.index, ("sky", "building", "road", "pavement", "tree", "lane marking", "car", "pedestrian")
)
REAR, FRONT, SIDE = (255, 0, 0), (0, 255, 0), (0, 0, 255)


@functools.cache
def drive(seed=5, count=10, size=SIZE):
    return list(Street(seed, *size, fps=20).frames(count))


def maps(*arguments):
    return [frame.labels for frame in drive(*arguments)]


@functools.cache
def library():
    grain = cv2.GaussianBlur(np.random.default_rng(0).normal(0, 90, SIZE), (0, 0), 1.5)[..., None]
    stills = [drive(seed, 1)[0] for seed in range(20, 28)]
    return library_of([Photo((one.image + grain).clip(0, 255).astype(np.uint8), one.labels) for one in stills])


def library_of(photos, cutouts=(), names=CLASSES, fallback=None):
    return Library(pack(photos, names, cutouts), names, "test", fallback)


def geometries(video):
    return list(map(EgoMotion.of(CLASSES).step, video))


def canvases(video, seed=0):
    return np.stack([painting.image for painting in map(Canvas(library(), seed).step, video)])


def plain_street(size=SIZE):
    classes = np.full(size, SKY, np.uint8)
    classes[size[0] * 5 // 24 :] = BUILDING
    classes[size[0] * 5 // 12 :] = ROAD
    return classes


def gray_photo(level=100):
    return Photo(np.full((*SIZE, 3), level, np.uint8), plain_street())


def box_cars(length=120):
    """The views of a car that is a box, with a red rear, a green front and blue sides."""
    for heading in (0, 15, 40, 90, 140, 165, 180):
        end, side = round(50 * abs(np.cos(np.radians(heading)))), round(length * np.sin(np.radians(heading)))
        columns = [REAR] * end + [SIDE] * side if heading < 90 else [SIDE] * side + [FRONT] * end
        colors = np.tile(np.array(columns, np.uint8), (40, 1, 1))
        yield Cutout(np.dstack([colors, np.full(colors.shape[:2], 255, np.uint8)]), CAR, 0, heading)
