"""What stays in the frame while the street goes by: a hood, a mirror, a parked wiper, black borders, a time stamp.

The head knows the usual ones by their look. Others give themselves away by standing still, but so do the horizon, a solid line and
the car ahead. So standing still counts only for corners near the frame's edge, which are writing, and for dark areas that reach
the frame's edge and whose outline stays.
"""

from collections.abc import Sequence

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.labeling.street.classes import EGO_VEHICLE, SKY
from vidgen.labeling.street.labels import StreetLabels
from vidgen.labeling.street.network import work_size
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.masks import components, grown
from vidgen.media.imaging.writing import MARGIN, edges_of, find_writing, lasting_gradient

_LEAST_STILLS = 3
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
        if left == 0 or right == width or top < MARGIN * height or bottom > (1 - MARGIN) * height:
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
    if (lasting := lasting_gradient(grays)) is None:
        return np.zeros_like(sky)
    return find_writing(lasting) | _dark_fittings((grays.max(axis=0) < _DARK_LEVELS) & ~sky, edges_of(lasting))


def _dark_fittings(dark: np.ndarray, lasting_edges: np.ndarray) -> np.ndarray:
    """The areas of a mask that are at the frame's edge, and whose outline is mostly an edge in every still."""
    fittings, near_edges = np.zeros_like(dark), grown(lasting_edges, 2)
    for area in components(_areas_at_edge(dark)):
        mask = area.in_frame(dark.shape)
        outline = mask & ~grown(mask, -1)
        if outline.any() and near_edges[outline].mean() > _LEAST_LASTING_OUTLINE:
            fittings |= grown(mask, 1)
    return fittings
