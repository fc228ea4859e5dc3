"""Gives labeled objects the distances and identities of the plan's bodies. Their outlines stay those of the labels."""

from collections.abc import Mapping

import cv2
import numpy as np

from vidgen.media.imaging.masks import components, nearest_filled
from vidgen.models.geometry.pinhole import NEAR_M, Pinhole
from vidgen.streets.planning.plan import Plan


def stand_on_ground(depth_m: np.ndarray, mask: np.ndarray) -> None:
    """Move each area of a mask to the nearest of the scenery that it hides, which is mostly the ground at its foot."""
    for area in components(mask):
        behind_m = depth_m[area.window]
        behind_m[area.mask] = behind_m[area.mask].min()


def place_traffic(depth_m: np.ndarray, plan: Plan, vehicles: np.ndarray, figures: np.ndarray) -> np.ndarray:
    """Enter the depth of two masks; returns the identity of the body at each pixel, int32 [H,W], and 0 where there is none."""
    ids = np.zeros(depth_m.shape, np.int32)
    _share_out(depth_m, ids, vehicles, {one.identity: one.hull_m for one in plan.vehicles}, plan.pinhole)
    _share_out(depth_m, ids, figures, {one.identities[0]: one.box_m for one in plan.figures}, plan.pinhole)
    for figure in plan.figures:
        for identity, label in zip(figure.identities[1:], figure.labels[1:], strict=True):
            ids[(ids == figure.identities[0]) & (plan.geometry.labels == label)] = identity
    return ids


def _share_out(depth_m: np.ndarray, ids: np.ndarray, mask: np.ndarray, hulls_m: Mapping[int, np.ndarray], pinhole: Pinhole) -> None:
    """Divide each area of a mask among the hulls that touch it, which come from far to near."""
    width = mask.shape[1]
    covering = np.zeros(mask.shape, np.uint16)
    for number, hull_m in enumerate(hulls_m.values(), 1):
        cv2.fillConvexPoly(covering, pinhole.polygon_px(hull_m, width), (number,))
    identities = np.array(list(hulls_m))
    fronts_m = np.array([_front_of(hull_m, pinhole, width) for hull_m in hulls_m.values()])
    for area in components(mask):
        is_covered = area.mask & (covering[area.window] > 0)
        if is_covered.any():
            owners = nearest_filled(covering[area.window], is_covered)[area.mask] - 1
            ids[area.window][area.mask] = identities[owners]
            depth_m[area.window][area.mask] = fronts_m[owners, area.box[0] + np.nonzero(area.mask)[1]]


def _front_of(hull_m: np.ndarray, pinhole: Pinhole, width: int) -> np.ndarray:
    """Return the depth of a body in each column: it goes from its left end over its nearest point to its right end."""
    columns = width * pinhole.project(hull_m)[:, 0]
    nearness = 1 / np.maximum(hull_m @ pinhole.matrix[2], NEAR_M)
    corners = [columns.argmin(), nearness.argmax(), columns.argmax()]
    return 1 / np.interp(np.arange(width), columns[corners], nearness[corners])
