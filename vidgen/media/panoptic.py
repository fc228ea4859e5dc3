"""Label maps that hold the class and the object of each pixel in one value.

| data set | layout |
|---|---|
| Cityscapes | 1000 * class + object, or the class alone; in 16 bits of gray, or as red + 256 * green |
| KITTI-360, DeepLab | 1000 * class + object, also for classes without objects |
| KITTI, Mapillary Vistas | 256 * class + object, in 16 bits of gray |
| KITTI-STEP, CARLA | the class in red, the object in green and blue |
| BDD100K | the class in red, flags in green, the object in blue and alpha |
"""

from typing import NamedTuple

import numpy as np

from vidgen.media.imaging.areas import flat_share

_MAX_RED_CLASS, _VOID = 40, 255
_MIN_CLASSES = 3
"""Fewer values can fit a layout by chance."""
_MIN_FLAT_SHARE = 0.75
_MAX_BDD_FLAGS = 0b1111
_NUM_BDD_OBJECT_CLASSES = 10
_OPAQUE = 255
_CITYSCAPES_FACTOR, _MAX_CITYSCAPES_CLASS = 1000, 34
_KITTI_FACTOR, _MIN_STUFF_SHARE = 256, 0.25


class Panoptic(NamedTuple):
    """The class ids of a map, uint8 [H,W], and ids that differ for all its objects, int64 [H,W]."""

    classes: np.ndarray
    instances: np.ndarray


def split_panoptic(pixels: np.ndarray) -> Panoptic | None:
    """Split a map, [H,W] or uint8 [H,W,3], into classes and objects; None if it has no objects in a known layout."""
    if pixels.ndim == 2:
        return None if pixels.max() <= _VOID else _split_cityscapes(pixels) or _split_thousands(pixels) or _split_kitti(pixels)
    red, green, blue = np.moveaxis(pixels, 2, 0)
    if not blue.any() and (found := _split_cityscapes(red + 256 * green.astype(np.uint16))):
        return found
    if ((red > _MAX_RED_CLASS) & (red != _VOID)).any():
        return None
    objects = 256 * green.astype(np.int64) + blue
    is_gray = np.array_equal(red, green) and np.array_equal(red, blue)
    if is_gray or not objects.any() or objects[red == _VOID].any() or not _has_class_regions(pixels):
        return None
    return Panoptic(red, (red.astype(np.int64) << 16) + objects)


def from_bdd_bitmask(pixels: np.ndarray) -> np.ndarray | None:
    """Convert a bitmask of BDD100K, uint8 [H,W,4], to the layout of KITTI-STEP; None for any other image."""
    if pixels[..., 0].max() > _MAX_RED_CLASS or pixels[..., 1].max() > _MAX_BDD_FLAGS:
        return None
    converted = np.ascontiguousarray(pixels[..., [0, 2, 3]])
    if _is_bdd_instance_mask(pixels):
        return converted
    is_mostly_transparent = np.mean(pixels[..., 3] == 0) > 0.5  # a layer with dark paint
    return converted if _has_class_regions(converted) and not is_mostly_transparent else None


def _is_bdd_instance_mask(pixels: np.ndarray) -> bool:
    """Whether a bitmask holds only objects, as those of `ins_seg` and `seg_track` do. Paint would be mostly opaque."""
    is_object = pixels[..., 0] > 0
    if not is_object.any() or pixels[~is_object].any() or pixels[..., 0].max() > _NUM_BDD_OBJECT_CLASSES:
        return False
    return bool(np.median(pixels[..., 3][is_object]) < _OPAQUE and flat_share(pixels[..., 3]) > _MIN_FLAT_SHARE)


def _has_class_regions(pixels: np.ndarray) -> bool:
    counts = np.bincount(pixels[..., 0].ravel())
    return bool(np.count_nonzero(counts[:_VOID]) >= _MIN_CLASSES and flat_share(pixels) > _MIN_FLAT_SHARE)


def _split_cityscapes(ids: np.ndarray) -> Panoptic | None:
    is_object = ids >= _CITYSCAPES_FACTOR
    classes = np.where(is_object, ids // _CITYSCAPES_FACTOR, ids)
    is_void = classes == _VOID
    has_stuff = classes[~is_object & ~is_void].any()
    if not (is_object.any() and has_stuff) or classes[~is_void].max() > _MAX_CITYSCAPES_CLASS:
        return None
    return Panoptic(classes.astype(np.uint8), ids.astype(np.int64))


def _split_thousands(ids: np.ndarray) -> Panoptic | None:
    classes, objects = np.divmod(ids, _CITYSCAPES_FACTOR)
    stuff = classes[(classes > 0) & (objects == 0)]
    if stuff.size <= _MIN_STUFF_SHARE * ids.size or classes.max() > _VOID or np.count_nonzero(np.bincount(stuff)) < _MIN_CLASSES:
        return None
    return Panoptic(classes.astype(np.uint8), ids.astype(np.int64))


def _split_kitti(ids: np.ndarray) -> Panoptic | None:
    classes, objects = np.divmod(ids, _KITTI_FACTOR)
    is_stuff = (classes > 0) & (objects == 0)
    return Panoptic(classes.astype(np.uint8), ids.astype(np.int64)) if is_stuff.mean() > _MIN_STUFF_SHARE else None
