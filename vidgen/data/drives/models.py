"""What stands and moves in a drive, in random proportions. Each model stands on the origin and faces along z.

The vehicles are none of the meshes that planning fits, so that they can measure it.
"""

from collections.abc import Iterator
from typing import NamedTuple

import numpy as np
from numpy.random import Generator

from vidgen.data.drives.solids import Solid, box, circle, column, join, loft, rectangle

_SIZES_M = {"car": (1.8, 1.5, 4.4), "van": (2.0, 2.3, 5.3), "truck": (2.45, 3.3, 6.8), "bus": (2.5, 3.05, 11.5)}
_SIZE_FACTORS = (0.92, 1.08)
_CYCLIST_FOOTPRINT_M = (0.65, 1.8)
_VAN_SHARE = 0.1
_TWO_STEPS_M = 1.4


class Body(NamedTuple):
    """A road user of some class, and how far each corner of it moves in full stride, if it has legs."""

    name: str
    solid: Solid
    stride_m: np.ndarray | None = None

    @property
    def length_m(self) -> float:
        """From its rear to its front."""
        return float(np.ptp(self.solid.corners_m[..., 2]))

    def after(self, way_m: float) -> Solid:
        """Return it with its limbs as they are after some way."""
        if self.stride_m is None:
            return self.solid
        return Solid(self.solid.corners_m + np.sin(2 * np.pi * way_m / _TWO_STEPS_M) * self.stride_m, self.solid.labels)


def vehicle(random: Generator, name: str = "car") -> Body:
    """Make a car, a truck or a bus. Each slice of a part is (height, half width, rear, front) in shares of its size."""
    is_van = name == "car" and random.random() < _VAN_SHARE
    size_m = _SIZES_M["van" if is_van else name] * random.uniform(*_SIZE_FACTORS, 3)
    if name == "car":
        rear, front, slant = (-0.5, 0.38, 0.02) if is_van else (float(random.choice([-0.48, -0.35])), 0.25, 0.13)
        lower = [(0.14, 0.48, -0.42, 0.42), (0.3, 0.38, -0.5, 0.5), (0.45, 0.5, -0.43, 0.42), (0.62, 0.46, -0.47, 0.3)]
        upper = [(0.6, 0.47, rear, front), (0.95, 0.47 - slant, rear + slant, front - 0.17), (1, 0.25, rear + 0.2, front - 0.24)]
    else:
        front = 0.22 if name == "truck" else 0.49
        lower = [(0.12, 0.48, -0.48, 0.5), (0.72, 0.48, -0.48, 0.48)]
        upper = [(0.28, 0.5, -0.5, front), (1, 0.5, -0.5, front)]
    parts = [
        loft(name, [size_m * rectangle((-half, half), up, (start, end)) for up, half, start, end in slices])
        for slices in (lower, upper)
    ]
    width_m, _, length_m = size_m
    radius_m = 0.31 if name == "car" else 0.48
    wheels = [_wheel(name, x * width_m, z * length_m, radius_m, 0.22) for x in (-0.43, 0.43) for z in (-0.3, 0.3)]
    return Body(name, join(parts + wheels))


def max_footprint_m(name: str) -> tuple[float, float]:
    """Return the width and the length that no car, truck, bus or rider exceeds."""
    if name == "rider":
        return _CYCLIST_FOOTPRINT_M
    width_m, _, length_m = _SIZES_M["van" if name == "car" else name]
    return width_m * max(_SIZE_FACTORS), length_m * max(_SIZE_FACTORS)


def _wheel(name: str, x_m: float, z_m: float, radius_m: float, width_m: float) -> Solid:
    rim_m = circle(radius_m)[:, [1, 0, 2]]
    return loft(name, [np.add(rim_m, (x_m + side * width_m / 2, -radius_m, z_m)) for side in (-1, 1)])


def pedestrian(random: Generator) -> Body:
    """Make a person whose arms and legs swing."""

    def parts(stride_m: float) -> Iterator[Solid]:
        yield _trunk_and_head("person", hip_m=0.85, lean_m=0)
        for side in (-1, 1):
            yield column("person", (0.09 * side, 0, stride_m * side, 0.06), (0.09 * side, 0.9, 0, 0.1))
            yield column("person", (0.24 * side, 0.8, -stride_m * side / 2, 0.04), (0.19 * side, 1.43, 0, 0.06))

    standing, striding = join(parts(0)), join(parts(_TWO_STEPS_M / 4))
    stature = random.uniform(0.9, 1.08)
    return Body("person", Solid(stature * standing.corners_m, standing.labels), striding.corners_m - standing.corners_m)


def cyclist() -> Body:
    """Make a rider on a bicycle."""
    parts = [_trunk_and_head("rider", hip_m=0.93, lean_m=0.2), box("bicycle", (-0.03, 0.03), (0.55, 0.9), (-0.3, 0.45))]
    for side in (-1, 1):
        x_m = 0.14 * side
        parts.append(_wheel("bicycle", 0, 0.53 * side, 0.35, 0.08))
        parts.append(column("rider", (x_m, 0.3 + x_m, -0.05, 0.05), (x_m, 0.72 + x_m, 0.15, 0.07), (x_m, 1, -0.2, 0.09)))
        parts.append(column("rider", (2 * x_m, 1, 0.42, 0.04), (1.3 * x_m, 1.5, 0.05, 0.06)))
    return Body("rider", join(parts))


def _trunk_and_head(name: str, hip_m: float, lean_m: float) -> Solid:
    radii_m = {0: 0.18, 0.57: 0.2, 0.65: 0.06, 0.78: 0.11, 0.88: 0.06}
    return column(name, *((0, hip_m + up, lean_m * (2 * up - 1), radius) for up, radius in radii_m.items()))


def house(random: Generator, width_m: float, depth_m: float, max_height_m: float) -> Solid:
    """Make a house whose front runs along z, with a flat or a pitched roof."""
    across, along = (-depth_m / 2, depth_m / 2), (-width_m / 2, width_m / 2)
    eaves_m = max_height_m * random.uniform(0.5, 1)
    ridge = [rectangle((0, 0), eaves_m + depth_m / 3, along)] if random.random() < 0.5 else []
    return loft("building", [rectangle(across, 0, along), rectangle(across, eaves_m, along), *ridge])


def tree(random: Generator, height_m: float) -> Solid:
    """Make a trunk with an uneven crown."""
    radii = {0.36: 0.08, 0.45: 0.23, 0.6: 0.29, 0.77: 0.25, 0.92: 0.15, 1: 0.04}
    crown = np.array([circle(radius) - (0, up, 0) for up, radius in radii.items()])
    crown += random.normal(0, 0.022, crown.shape)
    return join(
        [column("vegetation", (0, 0, 0, 0.025 * height_m), (0, height_m / 2, 0, 0.1)), loft("vegetation", height_m * crown)]
    )


def lamp(reach_m: float) -> Solid:
    """Make a street lamp whose arm reaches along x."""
    return join([_pole(7.0, 0.08), box("pole", (0, reach_m), (6.9, 7.02), (-0.06, 0.06))])


def sign(random: Generator) -> Solid:
    """Make a triangular, square or round sign on its post."""
    face_m = circle(0.36, int(random.choice([3, 4, 12, 12])))[:, [0, 2, 1]] + (0, -2.6, 0.06)
    return join([_pole(2.6, 0.04), loft("traffic sign", [face_m])])


def direction_sign(random: Generator) -> Solid:
    """Make the large board of a highway on its two posts."""
    half_m, bottom_m, top_m = random.uniform(1.2, 2), 2.0, random.uniform(4, 5.5)
    posts = [box("pole", (x_m - 0.07, x_m + 0.07), (0, bottom_m), (-0.07, 0.07)) for x_m in (-0.7 * half_m, 0.7 * half_m)]
    return join([*posts, box("traffic sign", (-half_m, half_m), (bottom_m, top_m), (0, 0.07))])


def traffic_light() -> Solid:
    """Make a traffic light on its post."""
    return join([_pole(2.4, 0.06), box("traffic light", (-0.17, 0.17), (2.4, 3.35), (-0.12, 0.12))])


def _pole(height_m: float, radius_m: float) -> Solid:
    return box("pole", (-radius_m, radius_m), (0, height_m), (-radius_m, radius_m))
