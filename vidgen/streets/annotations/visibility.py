"""Estimates which share of a vehicle or a person is in view, from the body that the plan has for it."""

import cv2
import numpy as np

from vidgen.media.imaging.conditions import resize_labels
from vidgen.media.label_roles import Role, where_role
from vidgen.streets.canvas import PaintedCanvas


def visible_share(mask: np.ndarray, painting: PaintedCanvas) -> float:
    """Return the share of an object's convex outline that lies in the frame, and behind nothing nearer; 1 if it has no body."""
    plan, size = painting.drawing.plan, painting.ids.shape
    hulls_m = {vehicle.identity: vehicle.hull_m for vehicle in plan.vehicles}
    hulls_m |= {identity: figure.box_m for figure in plan.figures for identity in figure.identities}
    mask = resize_labels(mask, size)
    identities, counts = np.unique(painting.ids[mask], return_counts=True)
    hull_m = hulls_m.get(int(identities[counts.argmax()])) if counts.size else None
    if hull_m is None:
        return 1.0

    outline_px = plan.pinhole.polygon_px(hull_m, size[1])
    in_frame = cv2.fillConvexPoly(np.zeros(size, np.uint8), outline_px, (1,)).view(bool)
    is_upright = ~where_role(plan.geometry.roles, Role.GROUND) | (painting.ids > 0)
    is_hidden = is_upright & ~mask & (painting.depth_m < np.median(painting.depth_m[mask]))
    whole_area = max(cv2.contourArea(outline_px), float(in_frame.sum()), 1.0)
    return float(np.count_nonzero(in_frame & ~is_hidden) / whole_area)
