"""The connected areas of a label map, which stand in for its objects if there is no instance map."""

from collections.abc import Mapping, Sequence

import cv2
import numpy as np

from vidgen.media.imaging.run_lengths import RunLengths

FIRST_OBJECT = 1000
"""Lowest id of countable objects, class * 1000 + number in Cityscapes; lower ids are the classes of uncounted areas."""


def values_of(labels: np.ndarray) -> np.ndarray:
    """`np.unique` of a map [H,W], which is quick if neighbors are mostly equal."""
    flat = labels.ravel()
    return np.unique(np.concatenate([flat[:1], flat[1:][flat[1:] != flat[:-1]]]))


def flat_share(pixels: np.ndarray) -> float:
    """The share of pixels [H,W] or [H,W,C] that equal their left neighbor: near 1 in a label map."""
    pixels = np.atleast_3d(pixels)
    return float((pixels[:, 1:] == pixels[:, :-1]).all(axis=2).mean())


def box_of(mask: np.ndarray) -> tuple[slice, slice] | None:
    """The rows and columns around a mask, bool [H,W]; None if it is empty."""
    x, y, width, height = cv2.boundingRect(mask.view(np.uint8))
    return (slice(y, y + height), slice(x, x + width)) if width else None


def rows_of(mask: np.ndarray) -> tuple[int, int]:
    """The top row and the height of a mask, bool [H,W]; both are 0 if it is empty."""
    _, top, _, height = cv2.boundingRect(mask.view(np.uint8))
    return top, height


def scaled_box(box: tuple[slice, slice], size: Sequence[int], other: Sequence[int]) -> tuple[slice, slice]:
    """The rows and columns that cover a box when its image goes from one (height, width) to another."""
    rows, columns = (
        slice(box[axis].start * other[axis] // size[axis], -(-box[axis].stop * other[axis] // size[axis])) for axis in (0, 1)
    )
    return rows, columns


def _even_box(mask: np.ndarray) -> tuple[slice, slice]:
    """A box around a mask in which its areas keep their order: OpenCV goes by blocks of 2x2 pixels."""
    x, y, width, height = cv2.boundingRect(mask.view(np.uint8))
    return np.s_[y - y % 2 : y + height, x - x % 2 : x + width]


def connected_to(seeds: np.ndarray, mask: np.ndarray) -> np.ndarray:
    """The areas of a mask that contain a seed; all are bool [H,W]."""
    count, areas = cv2.connectedComponents(mask.view(np.uint8))
    return (np.bincount(areas[seeds & mask], minlength=count) > 0)[areas]  # type: ignore[index]


def enclosed_by(mask: np.ndarray) -> np.ndarray:
    """The areas outside a mask that do not reach the edge of the image; both are bool [H,W]."""
    is_edge = np.ones_like(mask)
    is_edge[1:-1, 1:-1] = False
    return ~mask & ~connected_to(is_edge, ~mask)


def numbered_areas(labels: np.ndarray, classes: Mapping[int, int] | None = None) -> np.ndarray:
    """The areas of a map [H,W] as class * 1000 + number, the largest first; int64 [H,W].

    From the thousandth area of a class on, all share one number.

    Args:
        classes: by their values in the map; other pixels get -1. By default, all values from 0 on are classes themselves.
    """
    if classes is None:
        classes = {label: label for label in values_of(labels).tolist() if label >= 0}
        labels = labels.astype(np.int8 if max(classes, default=0) <= np.iinfo(np.int8).max else np.int32)  # quicker to compare
    areas, starts = np.zeros(labels.shape, np.int32), [1]
    for value in classes:
        mask = (labels == value).view(np.uint8)
        box = _even_box(mask)
        count, found = cv2.connectedComponents(mask[box], connectivity=8)
        np.add(found, starts[-1] - 1, out=areas[box], where=mask[box].view(bool))
        starts.append(starts[-1] + count - 1)
    runs = RunLengths(areas)
    sizes, numbers = np.bincount(runs.values, runs.lengths), np.full(starts[-1], -1, np.int64)
    for label, start, stop in zip(classes.values(), starts, starts[1:], strict=False):
        by_size = start + np.argsort(-sizes[start:stop], kind="stable")
        numbers[by_size] = label * FIRST_OBJECT + np.arange(stop - start).clip(max=FIRST_OBJECT - 1)
    return runs.decode(numbers[runs.values])
