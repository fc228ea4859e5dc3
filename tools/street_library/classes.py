"""The classes of the library's label maps and cutouts."""

from enum import IntEnum


class Label(IntEnum):
    """The id of a class in a label map."""

    SKY = 0
    BUILDING = 1
    POLE = 2
    ROAD = 3
    PAVEMENT = 4
    TREE = 5
    SIGN = 6
    FENCE = 7
    CAR = 8
    PEDESTRIAN = 9
    CYCLIST = 10
    UNLABELLED = 11
    TERRAIN = 12
    TRAFFIC_LIGHT = 13
    TRUCK = 14
    BUS = 15
    TRAIN = 16
    MOTORCYCLE = 17
    BICYCLE = 18
    WALL = 19

    @property
    def class_name(self) -> str:
        """The name in the index of cutouts: "traffic light"."""
        return self.name.lower().replace("_", " ")
