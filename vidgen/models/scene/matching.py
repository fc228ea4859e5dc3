"""For bare label maps, as from another program: which frame of a model's footage they show, and what was done to its objects."""

import math
from collections.abc import Sequence
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.media.imaging.areas import values_of
from vidgen.media.imaging.masks import overlap
from vidgen.models.scene.footage import Footage, thumbnail_of
from vidgen.models.scene.layers import Arrangement, Layer, Transform
from vidgen.models.scene.layout import Layout, objects_in

_MIN_SHARED_BORDERS = 0.6
"""Share of its borders that an edited map has exactly where its frame has them. The next frame has fewer."""
_EXPECTED_FRAME_BONUS = 0.05
"""Added to that share for the frame that follows the last one, so that time goes on through frames that look alike."""
_MIN_SIMILAR_SHARE = 0.8
"""Share of equal pixels from which a kept frame can be carried into a map."""
_MIN_CHANGED_SHARE = 0.05
"""An area of which less is new has stayed where it was."""
_MIN_OVERLAP = 0.8
"""Between a transformed object and an area, for them to be the same."""
_NUM_TRIED_SOURCES = 3


class Pose(NamedTuple):
    """Of a mask: its centroid (x, y), the root of its area, and the direction of its main axis."""

    center: np.ndarray
    size_pixels: float
    degrees: float

    @classmethod
    def of(cls, mask: np.ndarray) -> Pose:
        """From its moments; tan(2 angle) = 2 mu11 / (mu20 - mu02)."""
        moments = cv2.moments(mask.view(np.uint8))
        center = np.array([moments["m10"], moments["m01"]]) / moments["m00"]
        angle = math.atan2(2 * moments["mu11"], moments["mu20"] - moments["mu02"]) / 2
        return cls(center, math.sqrt(moments["m00"]), math.degrees(angle))


def identical_frame(footage: Footage, labels: np.ndarray, previous: int | None) -> int | None:
    """The frame that has this very map, uint8 [h,w]; of several, the next one after the previous frame."""
    expected = _following(footage, previous)
    thumbnail = thumbnail_of(labels)
    for index in (*range(expected, len(footage.thumbnails)), *reversed(range(expected))):
        if np.array_equal(footage.thumbnails[index], thumbnail) and np.array_equal(footage.labels(index), labels):
            return index
    return None


def edited_frame(footage: Footage, layout: Layout, labels: np.ndarray, previous: int | None) -> int | None:
    """The frame that a map is an edit of. A merely similar one does not count: it would put eyes where there are none."""
    expected = _following(footage, previous)
    thumbnail = thumbnail_of(labels)
    best = int(shared_borders(thumbnail, footage.thumbnails).argmax())

    def score(index: int) -> float:
        filmed = footage.labels(index)
        pairs = (labels, filmed[None]), (filmed, labels[None])  # an edit may add borders, or remove some
        return max(float(shared_borders(*pair, ignored)[0]) for pair in pairs for ignored in ((), layout.subjects))

    if (best_score := score(best)) > _MIN_SHARED_BORDERS:
        return expected if score(expected) + _EXPECTED_FRAME_BONUS >= best_score else best
    # A single background has no borders to tell the time by, and fits any frame.
    return expected if layout.has_backdrop and np.mean(thumbnail == layout.scenery[0]) > 0.5 else None


def similar_frame(footage: Footage, labels: np.ndarray) -> int | None:
    """The frame whose map is nearest to one, if it is near enough to be carried into it."""
    shares = (footage.thumbnails == thumbnail_of(labels)).mean(axis=(1, 2))
    return int(shares.argmax()) if shares.max() > _MIN_SIMILAR_SHARE else None


def _following(footage: Footage, previous: int | None) -> int:
    return 0 if previous is None else min(previous + 1, len(footage.thumbnails) - 1)


def shared_borders(labels: np.ndarray, others: np.ndarray, ignored: Sequence[int] = ()) -> np.ndarray:
    """For each of some maps [N,h,w], the share of the borders of one that it has in the same place, between the same classes."""
    places = np.arange(labels.size).reshape(labels.shape)
    left = places[:, :-1][labels[:, :-1] != labels[:, 1:]]
    upper = places[:-1][labels[:-1] != labels[1:]]
    # The flat indices [2,B] of the pixels on either side of each border.
    borders = np.hstack([[left, left + 1], [upper, upper + labels.shape[1]]])
    borders = borders[:, ~np.isin(labels.ravel()[borders], ignored).any(axis=0)]
    is_shared = (others.reshape(-1, labels.size)[:, borders] == labels.ravel()[borders]).all(axis=1)
    return is_shared.sum(axis=1) / max(1, borders.shape[1])


def inferred_arrangement(filmed: np.ndarray, wanted: np.ndarray, layout: Layout) -> Arrangement:
    """The objects that were removed, moved, scaled, rotated or copied to turn one map into another, as far as outlines tell."""
    changed = filmed != wanted
    changed_classes = np.union1d(values_of(filmed[changed]), values_of(wanted[changed]))
    hole = np.zeros_like(changed)
    layers = []
    for label in np.setdiff1d(changed_classes, layout.scenery).tolist():
        sources = _masks_of(filmed == label)
        replaced = changed.copy()
        for target in _masks_of(wanted == label):
            if changed[target].mean() > _MIN_CHANGED_SHARE and (layer := _matching_layer(sources, target)):
                layers.append(layer)
                replaced |= target
        for source in sources:
            if replaced[source].mean() > 0.5:
                hole |= source
    return Arrangement(hole, layers)


def _masks_of(mask: np.ndarray) -> list[np.ndarray]:
    return [component.in_frame(mask.shape) for component in objects_in(mask)]


def _matching_layer(sources: Sequence[np.ndarray], target: np.ndarray) -> Layer | None:
    """The simplest similarity transform that lays one of some areas on a target; those nearest in size are tried."""
    goal = Pose.of(target)
    posed = [(source, Pose.of(source)) for source in sources]
    posed.sort(key=lambda pair: abs(math.log(pair[1].size_pixels / goal.size_pixels)))
    for source, pose in posed[:_NUM_TRIED_SOURCES]:
        shift = goal.center - pose.center
        factor = goal.size_pixels / pose.size_pixels
        clockwise = 90 - (pose.degrees - goal.degrees + 90) % 180  # the shorter way, since an axis has no direction
        shifted = Transform.similarity(shift=shift.round())
        scaled = Transform.similarity(pose.center, shift, factor)
        turned = Transform.similarity(pose.center, shift, factor, clockwise)
        for transform in (shifted, scaled, turned):
            layer = Layer(source, transform, ground=scaled)
            if overlap(layer.place, target) > max(_MIN_OVERLAP, overlap(source, target)):
                return layer
    return None
