"""What `street-hd` can draw, and the units that it shares with its training data. This module does not import torch.

A *position* is (x, y) in frame widths from the middle of the frame, with y pointing down. *Disparity* is inverse depth, given as
the distance below the horizon at which the ground has that depth. Label maps do not tell the camera's height or its focal length,
so meters are those of a camera with `CAMERA_HEIGHT_M` and `FOCAL_LENGTH`.

The box of an object is measured on a cylinder around the camera, in radians to the right and in radii below the horizon. There it
is finite even while the object passes the camera, and its shape does not change when the camera turns.
"""

import itertools
import math
from enum import IntEnum
from typing import NamedTuple

FOCAL_LENGTH = 0.95
FRAME_ANGLE = math.atan(0.5 / FOCAL_LENGTH)
"""The radians from the middle of the frame to its sides."""
CAMERA_HEIGHT_M = 1.4
MIN_DISPARITY = 0.005
"""That of the sky, and of all that is more than 270 m away."""

WORKING_WIDTH = 512
"""The networks read label maps of this width, whatever the size of the frame."""
CELL_PX = 4
"""The geometry has one value for each cell of this side, in pixels of the working width."""


class Surface(IntEnum):
    """What a pixel of the background shows. The last two are thin, and are only drawn where the labels have them."""

    SKY = 0
    HOUSE = 1
    FOLIAGE = 2
    FENCE = 3
    WALL = 4
    ROAD = 5
    PAVEMENT = 6
    TERRAIN = 7
    HOOD = 8
    POLE = 9
    PAINT = 10


UPRIGHT = (Surface.HOUSE, Surface.FOLIAGE, Surface.FENCE, Surface.WALL)
GROUND = (Surface.ROAD, Surface.PAVEMENT, Surface.TERRAIN, Surface.PAINT)


class Group(IntEnum):
    """The classes of objects. Their numbers continue those of `Surface`."""

    CAR = 11
    TRUCK = 12
    BUS = 13
    PERSON = 14
    CYCLE = 15
    SIGN = 16
    LIGHT = 17
    UNKNOWN = 18


NUM_CLASSES = len(Surface) + len(Group)
RIDER = NUM_CLASSES
"""The label of a rider, which in some tables includes the bicycle. It is read as `Group.PERSON`, with a hint."""
_CLASSES: dict[str, int] = {
    "sky": Surface.SKY,
    "building": Surface.HOUSE,
    "tree": Surface.FOLIAGE,
    "fence": Surface.FENCE,
    "wall": Surface.WALL,
    "road": Surface.ROAD,
    "sidewalk": Surface.PAVEMENT,
    "terrain": Surface.TERRAIN,
    "ego vehicle": Surface.HOOD,
    "pole": Surface.POLE,
    "lane marking": Surface.PAINT,
    "car": Group.CAR,
    "truck": Group.TRUCK,
    "bus": Group.BUS,
    "train": Group.BUS,
    "person": Group.PERSON,
    "rider": RIDER,
    "bicycle": Group.CYCLE,
    "motorcycle": Group.CYCLE,
    "sign": Group.SIGN,
    "traffic light": Group.LIGHT,
}


def class_of(lineage: tuple[str, ...]) -> int:
    """Return the `Surface` or the `Group` of a label, or `RIDER`, given its name and those of its ever more general classes."""
    return next((_CLASSES[name] for name in lineage if name in _CLASSES), Group.UNKNOWN)


class TextureSample(NamedTuple):
    """The texture of a surface: its width in texels, and the meters that it covers across and down."""

    name: str
    width: int
    size_m: tuple[float, float]


TEXTURE_SAMPLE_HEIGHT = 512
NUM_HOUSES = 8
LOT_M = 12.0
"""The width of a house."""
GROUND_FLOOR_M, FLOOR_M, ROOF_M = 4.0, 3.25, 3.25
"""The texture of a house has a ground floor, two upper floors and a roof."""
HOUSE_M = GROUND_FLOOR_M + 2 * FLOOR_M + ROOF_M
TEXTURE_SAMPLES = (
    *(TextureSample(f"house-{number}", 448, (LOT_M, HOUSE_M)) for number in range(NUM_HOUSES)),
    TextureSample("sky", 256, (1.0, 0.5)),  # in radians
    TextureSample("foliage", 768, (18.0, 12.0)),
    TextureSample("fence", 256, (6.0, 1.75)),
    TextureSample("wall", 256, (6.0, 1.75)),
    TextureSample("road", 1024, (25.6, 6.4)),  # the ground's textures run along the road
    TextureSample("pavement", 384, (9.6, 9.6)),
    TextureSample("terrain", 384, (9.6, 9.6)),
    TextureSample("hood", 64, (1.0, 1.0)),
    TextureSample("pole", 64, (1.0, 1.0)),
    TextureSample("paint", 64, (25.6, 6.4)),
)
"""The houses, and then the other surfaces in the order of `Surface`."""

LANE_M = 3.3
LINES = (-1, 0, 1, 2)
"""The lane markings that may exist, in lanes to the right of the one on the left of the camera."""


class Family(IntEnum):
    """An object may turn out to be of another kind, but it stays in its family."""

    VEHICLE = 0
    FIGURE = 1
    PLATE = 2


FAMILY_OF_CLASS: dict[int, Family] = {
    **dict.fromkeys((Group.CAR, Group.TRUCK, Group.BUS), Family.VEHICLE),
    **dict.fromkeys((Group.PERSON, Group.CYCLE, RIDER), Family.FIGURE),
    **dict.fromkeys((Group.SIGN, Group.LIGHT), Family.PLATE),
}


class Kind(NamedTuple):
    """Objects that their outlines tell apart from others.

    Attributes:
        width: of the texture of each style, in texels.
        is_round: whether that texture is wrapped around the object, with its rear in the middle. Otherwise it shows one side.
        is_thin: whether it has tubes and tires that are narrower than a cell of its crop.
        has_panels: whether much of it is white in any usual paint. A paint that the user chooses covers that too.
    """

    name: str
    family: Family
    num_styles: int
    width: int
    is_round: bool = False
    is_thin: bool = False
    has_panels: bool = False


CHART_HEIGHT = 160
KINDS = (
    Kind("car", Family.VEHICLE, 5, 768, is_round=True),
    Kind("van", Family.VEHICLE, 1, 640, is_round=True),
    Kind("truck", Family.VEHICLE, 1, 512, is_round=True, has_panels=True),
    Kind("bus", Family.VEHICLE, 1, 896, is_round=True, has_panels=True),
    Kind("pedestrian", Family.FIGURE, 8, 128, is_round=True),
    Kind("cyclist", Family.FIGURE, 2, 192, is_thin=True),
    Kind("motorcyclist", Family.FIGURE, 1, 192),
    Kind("bicycle", Family.FIGURE, 1, 256, is_thin=True),
    Kind("motorcycle", Family.FIGURE, 1, 256),
    Kind("round sign", Family.PLATE, 6, 96),
    Kind("warning sign", Family.PLATE, 1, 96),
    Kind("yield sign", Family.PLATE, 1, 96),
    Kind("diamond sign", Family.PLATE, 1, 96),
    Kind("square sign", Family.PLATE, 3, 96),
    Kind("board", Family.PLATE, 3, 160),
    Kind("beacon", Family.PLATE, 1, 32),
    Kind("traffic light", Family.PLATE, 2, 64),
)
KIND_NAMES = tuple(kind.name for kind in KINDS)
FIRST_STYLES = tuple(itertools.accumulate((kind.num_styles for kind in KINDS[:-1]), initial=0))
STYLE_KINDS = tuple(number for number, kind in enumerate(KINDS) for _ in range(kind.num_styles))
"""Styles are numbered through all kinds. These two give the first style of each kind, and the kind of each style."""
VEHICLE_SHAPES = {
    "car": ("hatchback", "compact", "minivan", "suv", "wagon"),
    "van": ("van",),
    "truck": ("box truck",),
    "bus": ("city bus",),
}
"""The renderer's mesh for each style of each kind."""
END_DENSITY = 1.6
"""The front and the rear of a round object have this many times as many texels to the meter as its sides."""

CROP = (-0.62, -0.56, 0.62, 0.68)
"""The part of the cylinder in which an object is drawn with its shadow: left, top, right and bottom, in sides of its box."""
CROP_SIZE = (40, 64)
"""The rows and columns in which its object coordinates are predicted."""

PAINTS = {
    "silver": (0.57, 0.59, 0.6),
    "black": (0.09, 0.09, 0.1),
    "white": (0.82, 0.82, 0.81),
    "gray": (0.29, 0.3, 0.32),
    "navy": (0.11, 0.15, 0.24),
    "blue": (0.19, 0.28, 0.45),
    "red": (0.45, 0.12, 0.13),
    "green": (0.13, 0.27, 0.18),
    "yellow": (0.8, 0.66, 0.14),
}
"""The square roots of reflectances."""
USUAL_PAINTS = ("silver", "black", "white", "navy", "silver", "gray", "red", "white", "black", "blue", "gray")
"""Vehicles get one of these, which are about as common as on real streets."""

SEQUENCE_FRAMES = 8
"""The geometry network learns from sequences of this length."""
CLIPS, SEQUENCES, MISTAKES, OBJECT_CROPS, TEXTURE_VIEWS = "glimpses", "sequences", "mistakes", "portraits", "swatches"
TRUTH_SOURCES = CLIPS, SEQUENCES, MISTAKES, OBJECT_CROPS, TEXTURE_VIEWS
"""The names by which a stage of training asks for each kind of the renderer's truth."""
