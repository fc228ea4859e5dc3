"""What stays in the frame while the street goes by: a hood, a mirror, a parked wiper, black borders, a time stamp.

The head knows the usual ones by their look. Others give themselves away by standing still, but so do the horizon, a solid line and
the car ahead. So standing still counts only for corners near the frame's edge, which are writing, and for dark areas that reach
the frame's edge and whose outline stays.
"""

from __future__ import annotations

from collections.abc import Sequence

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.imaging.conditions import resize_image
from vidgen.imaging.masks import blurred, components, grown
from vidgen.labeling.street.classes import EGO_VEHICLE, SKY
from vidgen.labeling.street.labels import StreetLabels
from vidgen.labeling.street.network import work_size

_LEAST_STILLS = 3
_EDGE_LEVELS = 6.0
"""Gray levels per pixel that make an edge."""
_MOST_LASTING = 0.35
"""If a larger share of the edges in the middle of the frame stays, the camera stands, and standing still says nothing."""
_MARGIN = 0.14
"""Share of the height, at the top and at the bottom, in which cameras write."""
_CORNER_LEVELS = 4.0
_LEAST_ROUNDNESS = 0.2
"""The smaller eigenvalue of a corner by its larger one; the stairs of a slanted line have less."""
_LETTER_PIXELS = 7
_WORD_GAP_PIXELS = 31
_DARK_LEVELS = 50
_LEAST_LASTING_OUTLINE = 0.6
_LEAST_AREA = 0.001
"""Share of the frame."""
_MOST_HOLE = 0.02
"""Share of the view."""


def find_fixed(images: Sequence[np.ndarray], labels: Sequence[StreetLabels]) -> np.ndarray:
    """The pixels that belong to the vehicle or the camera, bool [H,W].

    Args:
        images: stills of one camera, uint8 [H,W,3], best eight or more from all over a clip. With fewer than three, or if the
            vehicle stands, only what the head recognizes is found.
        labels: of each still.

    Raises:
        InputError: there is no still, or their sizes differ.
    """
    sizes = {image.shape[:2] for image in images} | {one.classes.shape for one in labels}
    if len(sizes) != 1 or len(images) != len(labels):
        raise InputError(f"{len(images)} stills and {len(labels)} label maps in {len(sizes)} sizes; expected pairs of one size")
    (size,) = sizes
    recognized = _share_of(EGO_VEHICLE, labels) > 0.5
    fixed = _areas_at_edge(recognized)
    if len(images) >= _LEAST_STILLS:
        work = work_size(size)
        grays = np.stack([cv2.cvtColor(resize_image(image, work), cv2.COLOR_RGB2GRAY) for image in images])
        sky = cv2.resize(_share_of(SKY, labels), work[::-1]) > 0.5
        fixed |= cv2.resize(_standing_still(grays, sky).astype(np.float32), size[::-1]) > 0.5
    return fixed | _small_holes(fixed)


def _share_of(label: int, labels: Sequence[StreetLabels]) -> np.ndarray:
    """The share of the stills in which each pixel has a class, float32 [H,W]."""
    counts = np.zeros(labels[0].classes.shape, np.float32)
    for one in labels:
        counts += one.classes == label
    return counts / len(labels)


def _areas_at_edge(mask: np.ndarray) -> np.ndarray:
    """The areas of a mask that are no specks, and reach the sides of the frame or its margins."""
    height, width = mask.shape
    kept = np.zeros_like(mask)
    for area in components(mask, round(_LEAST_AREA * mask.size)):
        left, top, right, bottom = area.box
        if left == 0 or right == width or top < _MARGIN * height or bottom > (1 - _MARGIN) * height:
            kept[area.window] |= area.mask
    return kept


def _small_holes(fixed: np.ndarray) -> np.ndarray:
    """What is cut off from the view, such as a reflection in the hood."""
    holes = np.zeros_like(fixed)
    areas = components(~fixed)
    largest = max((area.num_pixels for area in areas), default=0)
    for area in areas:
        holes[area.window] |= area.mask & (area.num_pixels < _MOST_HOLE * largest)
    return holes


def _standing_still(grays: np.ndarray, sky: np.ndarray) -> np.ndarray:
    """Writing and dark fittings in stills, uint8 [N,H,W]; bool [H,W]."""
    gradients = np.stack([np.stack(cv2.spatialGradient(gray), axis=2) / np.float32(8) for gray in grays])
    # The gradient that all stills have: the least of them, and none if their signs differ.
    lasting = gradients.min(axis=0).clip(min=0) + gradients.max(axis=0).clip(max=0)
    lasting_edges = np.linalg.norm(lasting, axis=2) > _EDGE_LEVELS / 2
    height, width = lasting_edges.shape
    middle = np.s_[height // 5 : -(height // 5) or None, width // 10 : -(width // 10) or None]
    edges = np.linalg.norm(gradients[0], axis=2) > _EDGE_LEVELS
    if (lasting_edges & edges)[middle].sum() >= _MOST_LASTING * edges[middle].sum():
        return np.zeros_like(sky)
    return _writing(lasting) | _dark_fittings((grays.max(axis=0) < _DARK_LEVELS) & ~sky, lasting_edges)


def _writing(gradient: np.ndarray) -> np.ndarray:
    """Boxes around rows of corners in the margins, from the lasting gradient [H,W,2].

    Source: a corner has a large second eigenvalue of the structure tensor; Shi and Tomasi, "Good Features to Track", CVPR 1994.
    """
    dx, dy = gradient[..., 0], gradient[..., 1]
    xx, xy, yy = (blurred(product, _LETTER_PIXELS / 3) for product in (dx * dx, dx * dy, dy * dy))
    mean, spread = (xx + yy) / 2, np.hypot((xx - yy) / 2, xy)
    corners = mean - spread > np.maximum(_CORNER_LEVELS**2, _LEAST_ROUNDNESS * (mean + spread))
    margin = round(_MARGIN * len(corners))
    corners[margin : len(corners) - margin] = False
    lines = cv2.morphologyEx(corners.view(np.uint8), cv2.MORPH_CLOSE, np.ones((1, _WORD_GAP_PIXELS), np.uint8)) > 0
    writing = np.zeros_like(corners)
    for line in components(lines):
        writing[line.window] |= line.mask.shape[1] > 2 * _LETTER_PIXELS
    return grown(writing, _LETTER_PIXELS / 2)


def _dark_fittings(dark: np.ndarray, lasting_edges: np.ndarray) -> np.ndarray:
    """The areas of a mask that are at the frame's edge, and whose outline is mostly an edge in every still."""
    fittings, near_edges = np.zeros_like(dark), grown(lasting_edges, 2)
    for area in components(_areas_at_edge(dark)):
        mask = area.in_frame(dark.shape)
        outline = mask & ~grown(mask, -1)
        if outline.any() and near_edges[outline].mean() > _LEAST_LASTING_OUTLINE:
            fittings |= grown(mask, 1)
    return fittings
