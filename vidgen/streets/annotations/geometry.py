"""Describes the camera and the 3D boxes of a plan as JSON values, in meters, with OpenCV's axes: right, down and ahead."""

from collections.abc import Sequence
from typing import Any

import numpy as np

from vidgen.media.imaging.association import associate, mask_overlaps
from vidgen.media.imaging.masks import Component
from vidgen.models.geometry.pinhole import Pinhole, Pose, rotation_by
from vidgen.streets.annotations.objects import FrameObject
from vidgen.streets.planning.plan import Plan

_DECIMALS = 6
_MIN_IOU = 0.5


def describe_camera(plan: Plan, size: tuple[int, int]) -> dict[str, Any]:
    """Return the `intrinsics` [3,3] for frames of (height, width), and the pose `camera_to_world` [4,4]."""
    (height, width), pinhole, view = size, plan.pinhole, plan.world.view
    across_px, down_px = pinhole.focal_length * width, pinhole.focal_length * height / pinhole.frame_height
    intrinsics = np.array([[across_px, 0, width / 2], [0, down_px, height / 2], [0, 0, 1]])
    pose = np.eye(4)
    pose[:3, :3] = rotation_by(view.pose.heading) @ _level_to_camera(pinhole).T
    pose[:3, 3] = view.eye_m
    return {"intrinsics": _listed(intrinsics), "camera_to_world": _listed(pose)}


def describe_boxes(plan: Plan, ids: np.ndarray, objects: Sequence[FrameObject]) -> list[dict[str, Any] | None]:
    """Return the box of the body that each object shows, given a map of the plan's identities; None if it has no body."""
    boxes = {one.identity: _box(one.shape.hull_m * one.scale, one.pose, plan.pinhole) for one in plan.vehicles}
    for figure in plan.figures:
        half_width, half_length = figure.kind.width / 2, figure.kind.length / 2
        corners_m = figure.height_m * np.array([[-half_width, -1, -half_length], [half_width, 0, half_length]])
        boxes |= dict.fromkeys(figure.identities, _box(corners_m, figure.pose, plan.pinhole))

    overlaps = mask_overlaps([Component.of(ids == identity) for identity in boxes], [one.area for one in objects])
    overlaps *= [one.id is not None for one in objects]
    in_order = list(boxes.values())
    return [None if index is None else in_order[index] for index in associate(overlaps, _MIN_IOU).previous]


def _box(points_m: np.ndarray, pose: Pose, pinhole: Pinhole) -> dict[str, Any]:
    """Describe the box around points [N,3] of a body's own coordinates, in those of the camera."""
    low_m, high_m, tilt = points_m.min(axis=0), points_m.max(axis=0), _level_to_camera(pinhole)
    return {
        "center": _listed(tilt @ pose.place((low_m + high_m) / 2)),
        "size": _listed(high_m - low_m),
        "rotation": _listed(tilt @ rotation_by(pose.heading)),
    }


def _level_to_camera(pinhole: Pinhole) -> np.ndarray:
    cos, sin = np.cos(pinhole.pitch), np.sin(pinhole.pitch)
    return np.array([[1, 0, 0], [0, cos, -sin], [0, sin, cos]])


def _listed(values: np.ndarray) -> list[Any]:
    return values.astype(float).round(_DECIMALS).tolist()
