"""The kinds of figures, with their usual size and pace."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Kind:
    """A kind of figure.

    Attributes:
        width, length: in units of its height.
        speed, speed_spread: in meters a second; 0 if it is parked.
        cycle_m: its way in two steps, or in one turn of the pedals.
    """

    name: str
    height_m: float
    width: float
    length: float
    speed: float = 0.0
    speed_spread: float = 0.0
    cycle_m: float = 1.0


PEDESTRIAN = Kind("pedestrian", 1.72, 0.31, 0.31, speed=1.3, speed_spread=0.5, cycle_m=1.35)
CYCLIST = Kind("cyclist", 1.8, 0.35, 0.98, speed=4.5, speed_spread=2.2, cycle_m=4.5)
MOTORCYCLIST = Kind("motorcyclist", 1.7, 0.45, 1.05, speed=9.0, speed_spread=5.0)
BICYCLE = Kind("bicycle", 1.05, 0.45, 1.7)
MOTORCYCLE = Kind("motorcycle", 1.15, 0.6, 1.6)

BY_CLASS = {"person": PEDESTRIAN, "rider": CYCLIST, "motorcyclist": MOTORCYCLIST, "bicycle": BICYCLE, "motorcycle": MOTORCYCLE}
RIDDEN = {BICYCLE: CYCLIST, MOTORCYCLE: MOTORCYCLIST}
