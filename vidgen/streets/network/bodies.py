"""Places the objects that the network has drawn in space, and finds the depth, the normals and the lamps of their pixels."""

import functools
import math
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.models.geometry.pinhole import NEAR_M, Pose, rotation_by
from vidgen.models.vid2vid.generators.street_hd.catalog import (
    CAMERA_HEIGHT_M,
    END_DENSITY,
    FIRST_STYLES,
    KINDS,
    STYLE_KINDS,
    VEHICLE_SHAPES,
)
from vidgen.streets.drawing.lamps import vehicle_glow
from vidgen.streets.library import fleet
from vidgen.streets.planning.plan import Shape, Vehicle

_SCALES = (0.6, 1.5)
"""An object stands on the ground, unless that would make it smaller or larger than this, relative to its usual height."""
_CHART_SIZE = (64, 256)


class Placement(NamedTuple):
    """Where a body stands in level coordinates, and the factor on its usual size."""

    pose: Pose
    scale: float


def shape_of(style: int) -> Shape:
    """Return the renderer's body from which a vehicle's style was learned."""
    kind = STYLE_KINDS[style]
    name = VEHICLE_SHAPES[KINDS[kind].name][style - FIRST_STYLES[kind]]
    return next(shape for shape in fleet.shapes() if shape.name == name)


def placed(box: np.ndarray, view: float, size_m: np.ndarray) -> Placement:
    """Place a body of a usual width, height and length so that it fills a box on the cylinder; see `object_coordinates.Objects`."""
    angle, drop, _, height = box.tolist()
    foot, (width_m, height_m, length_m) = drop + height / 2, size_m.tolist()
    scale = float(np.clip(CAMERA_HEIGHT_M * height / (max(foot, 1e-6) * height_m), *_SCALES))
    nearest_m = scale * height_m / height
    distance_m = nearest_m + scale * (abs(math.cos(view)) * length_m + abs(math.sin(view)) * width_m) / 2
    position_m = np.array([distance_m * math.sin(angle), nearest_m * foot, distance_m * math.cos(angle)])
    return Placement(Pose(position_m, angle + view), scale)


def depth_of(vehicle: Vehicle, places: np.ndarray, axis: np.ndarray) -> np.ndarray:
    """Return the depth along the camera's axis [3] of some object coordinates, float32 [h,w,2]."""
    pose = vehicle.pose
    chart_m = _chart(vehicle.shape).points_m @ (vehicle.scale * (axis @ rotation_by(pose.heading))) + axis @ pose.position_m
    return _read(np.maximum(chart_m, NEAR_M).astype(np.float32), places)


def normals_of(vehicle: Vehicle, places: np.ndarray) -> np.ndarray:
    """Return their normals in level coordinates, float32 [h,w,3]."""
    return _read(cv2.transform(_chart(vehicle.shape).normals, rotation_by(vehicle.pose.heading)), places)


def glow_of(vehicle: Vehicle, places: np.ndarray) -> np.ndarray:
    """Return the light of the lamps at them, uint8 [h,w,3]."""
    return _read(_lamps(vehicle.shape, vehicle.is_parked), places)


class _Chart(NamedTuple):
    """The point of a hull that each place in a vehicle's texture shows, and its normal; float32 [h,w,3] each."""

    points_m: np.ndarray
    normals: np.ndarray


@functools.cache
def _chart(shape: Shape) -> _Chart:
    """Undo the projection by which a texture is wrapped around its body: from the rear along its box to the front."""
    down, across = ((np.arange(count) + 0.5) / count for count in _CHART_SIZE)
    first_m, (width_m, height_m, length_m) = shape.hull_m.min(axis=0), shape.size_m
    corners = np.cumsum([0, END_DENSITY * width_m / 2, length_m, END_DENSITY * width_m / 2])
    way = np.abs(2 * across - 1) * corners[-1]
    x_m = np.sign(across - 0.5) * np.interp(way, corners, (0, 1, 1, 0)) * width_m / 2
    z_m = np.interp(way, corners, (-1, -1, 1, 1)) * length_m / 2

    # Each ray from the axis ends where it leaves the hull.
    y_m = first_m[1] + height_m * down
    aside_m, ahead_m, behind_m = (
        _reach(shape.hull_m[:, 1], sign * shape.hull_m[:, axis], y_m) for sign, axis in ((1, 0), (1, 2), (-1, 2))
    )
    along_m = np.where(z_m > 0, ahead_m[:, None], behind_m[:, None]).clip(min=0.1)
    shares = 1 / np.maximum(np.abs(x_m) / aside_m[:, None].clip(min=0.1), np.abs(z_m) / along_m)
    points_m = np.dstack([shares * x_m, np.broadcast_to(y_m[:, None], shares.shape), shares * z_m]).astype(np.float32)

    normals = cv2.blur(np.cross(*np.gradient(points_m, axis=(0, 1))), (9, 5))
    normals = normals / np.linalg.norm(normals, axis=2, keepdims=True)
    normals[: _CHART_SIZE[0] // 20] = 0, -1, 0  # the roof
    return _Chart(points_m, normals)


def _reach(heights: np.ndarray, values: np.ndarray, levels: np.ndarray) -> np.ndarray:
    """Return the largest value within the convex hull of some points, at each of some heights."""
    shares = (levels[:, None, None] - heights[:, None]) / (heights - heights[:, None] + 1e-9)
    between = values[:, None] + shares * (values - values[:, None])
    return np.where((shares >= 0) & (shares <= 1), between, -np.inf).max(axis=(1, 2))


@functools.cache
def _lamps(shape: Shape, is_parked: bool) -> np.ndarray:
    at_rest = Vehicle(0, 0, shape, np.ones(3), Pose(np.zeros(3), 0.0), is_parked)
    return vehicle_glow(at_rest, _chart(shape).points_m)


def _read(chart: np.ndarray, places: np.ndarray) -> np.ndarray:
    height, width = _CHART_SIZE
    across, down = cv2.split(places)
    return cv2.remap(chart, across % 1 * width - 0.5, down * height - 0.5, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
