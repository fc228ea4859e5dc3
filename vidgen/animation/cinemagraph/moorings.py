"""Find boats that show no water below them, because they lie in a row, at a quay, or partly outside the photo.

A bench or a car on the shore has the same surroundings, so an ImageNet classifier tells whether a thing is a boat.
"""

import numpy as np
import torch

from vidgen.animation.cinemagraph.grids import window_around
from vidgen.animation.cinemagraph.outlining import Outliner
from vidgen.animation.cinemagraph.regions import resize_regions
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.masks import Component, depth_inside, nearest_filled
from vidgen.media.imaging.pixels import to_tensor
from vidgen.models.weights import hub

_BOAT_CLASSES = [472, 484, 510, 554, 576, 625, 628, 724, 780, 814, 871, 914]
"""These are ImageNet's twelve kinds of boats, from the canoe to the yawl."""
_SIDE = 224
_CONTEXT_SHARE = 0.1
"""The classifier sees this share of a thing's length on each side of it."""
_MAX_BOATS = 12
_MIN_SCORE = 0.7
"""The overlap that SAM must expect with the true outline of one boat."""
_BOAT_SHARES = (0.05, 0.6)
"""One boat takes at least and at most this share of a row."""
_MIN_INSIDE_SHARE, _MIN_EXPLAINED_SHARE = 0.75, 0.5
"""So much of a boat lies in what is left of the row, and so much of the row is in its boats."""


def boat_probability(photo: np.ndarray, mask: np.ndarray) -> float:
    """Return the probability that a mask of a photo shows boats; 0 if the classifier is missing."""
    classifier = hub.load_if_available(hub.CLASSIFIER, otherwise="moored boats stand still")
    if classifier is None:
        return 0.0
    box = Component.of(mask).box
    crop = photo[window_around(box, _CONTEXT_SHARE * max(box[2:] - box[:2]), mask.shape)]
    with torch.inference_mode():
        return float(classifier(to_tensor(resize_image(crop, (_SIDE, _SIDE)))[None])[0, _BOAT_CLASSES].sum())


def single_boats(row: np.ndarray, outliner: Outliner) -> list[np.ndarray]:
    """Divide a mask among the boats in it. It stays whole if SAM does not find several that fill most of it."""
    whole = resize_regions(row.view(np.uint8), outliner.grid) > 0
    numbers = np.zeros(whole.shape, np.uint8)
    untried = whole.copy()
    for _ in range(_MAX_BOATS if outliner.is_available else 0):
        if untried.sum() < _BOAT_SHARES[0] * whole.sum():
            break
        depth = depth_inside(untried)
        y, x = np.unravel_index(depth.argmax(), depth.shape)
        free = whole & (numbers == 0)
        boats = [mask for mask in outliner.readings((float(x), float(y)), _MIN_SCORE) if _is_one_boat(mask, whole, free)]
        if boats:
            numbers[max(boats, key=np.count_nonzero) & free] = numbers.max() + 1
        rows, columns = np.indices(whole.shape)
        untried &= (numbers == 0) & (np.hypot(columns - x, rows - y) > depth.max())
    if numbers.max() < 2 or np.count_nonzero(numbers) < _MIN_EXPLAINED_SHARE * whole.sum():
        return [row]
    owners = resize_regions(nearest_filled(numbers, numbers > 0), row.shape)
    return [row & (owners == number) for number in range(1, numbers.max() + 1)]


def _is_one_boat(mask: np.ndarray, whole: np.ndarray, free: np.ndarray) -> bool:
    least, most = np.multiply(_BOAT_SHARES, whole.sum())
    return bool(least < mask.sum() < most and free[mask].mean() > _MIN_INSIDE_SHARE)
