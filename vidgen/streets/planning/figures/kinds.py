"""The kinds of figures, with their usual size and pace."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class Kind:
    """A kind of figure.

    Attributes:
        width, length: in units of its height.
        speed_m, speed_spread_m: of its way in a frame, at 10 to 30 frames a second; 0 if it is parked.
        cycle_m: its way in two steps, or in one turn of the pedals.
    """

    name: str
    height_m: float
    width: float
    length: float
    speed_m: float = 0.0
    speed_spread_m: float = 0.0
    cycle_m: float = 1.0


PEDESTRIAN = Kind("pedestrian", 1.72, 0.31, 0.31, speed_m=0.06, speed_spread_m=0.025, cycle_m=1.35)
CYCLIST = Kind("cyclist", 1.8, 0.35, 0.98, speed_m=0.22, speed_spread_m=0.12, cycle_m=4.5)
MOTORCYCLIST = Kind("motorcyclist", 1.7, 0.45, 1.05, speed_m=0.45, speed_spread_m=0.3)
BICYCLE = Kind("bicycle", 1.05, 0.45, 1.7)
MOTORCYCLE = Kind("motorcycle", 1.15, 0.6, 1.6)

BY_CLASS = {"person": PEDESTRIAN, "rider": CYCLIST, "motorcyclist": MOTORCYCLIST, "bicycle": BICYCLE, "motorcycle": MOTORCYCLE}
RIDDEN = {BICYCLE: CYCLIST, MOTORCYCLE: MOTORCYCLIST}
