"""Orders vehicles so that each comes before those that it hides. Distance alone does not: a car may hide a nearer bus's far end."""

from collections.abc import Sequence

import numpy as np

from vidgen.models.geometry.pinhole import Pose, rotation_by

_RAYS = rotation_by(np.linspace(-1, 1, 128))[..., 2]
"""Level directions across the view."""
_CLEAR_RATIO = 2


def near_to_far(hulls_m: Sequence[np.ndarray], poses: Sequence[Pose], shown_px: np.ndarray | None = None) -> list[int]:
    """Sort the indices of vehicles by where the rays that they share enter their footprints.

    Args:
        shown_px: how many pixels the labels show of each within the silhouette of each other one, [N,N]. Where that is clear, it
            overrules the footprints, since the distance of a half hidden vehicle is uncertain.
    """
    if len(poses) < 2:
        return list(range(len(poses)))
    rotations = rotation_by(np.array([pose.heading for pose in poses]))
    positions_m = np.array([[pose.position_m] for pose in poses])
    corners_m = np.array([[hull.max(axis=0)[::2]] for hull in hulls_m])

    # Intersect each ray with each footprint in the vehicle's own axes, by the slab method.
    middles_m, rays = (positions_m @ rotations)[..., ::2], (_RAYS @ rotations)[..., ::2] + 1e-9
    entries_m = np.maximum(*(middles_m / rays - corners_m / np.abs(rays)).T).T
    exits_m = np.minimum(*(middles_m / rays + corners_m / np.abs(rays)).T).T
    entries_m[exits_m < entries_m.clip(min=0)] = np.nan
    num_nearer = (entries_m[:, None] < entries_m).sum(axis=2)
    hides = num_nearer > num_nearer.T
    if shown_px is not None:
        is_in_front = shown_px > _CLEAR_RATIO * shown_px.T
        hides = np.where(is_in_front, shown_px, hides & ~is_in_front.T)

    waiting, order = np.argsort(np.linalg.norm(positions_m[:, 0], axis=1)).tolist(), []
    while waiting:
        order.append(waiting.pop(hides[waiting][:, waiting].sum(axis=0).argmin()))
    return order
