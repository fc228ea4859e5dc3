"""What the label maps of a clip tell as a whole: which classes are subjects, which hides which, and what lies behind them."""

import functools
from collections.abc import Iterator, Sequence

import cv2
import numpy as np

from vidgen.media.imaging.areas import connected_to, rows_of, values_of
from vidgen.media.imaging.conditions import resize_labels
from vidgen.media.imaging.masks import Component, components, distance_to, grown
from vidgen.models.scene.edits import Maps

_MAX_OBJECTS = 24
"""Of one class in a frame. It bounds the work for noisy maps."""
_MIN_OBJECT_PIXELS = 16
"""Smaller areas have no outline to recognize."""
_TOUCHING_PIXELS = 2
_MIN_HIDDEN_SHARE = 0.01
"""Of an object, which another must hide to be in front of it. Rough outlines leave less along any border."""
_NEARER_HEIGHTS = 0.1
"""Share of its height by which another object must stand lower to pass in front of an object."""
_MIN_STILL_SHARE = 0.9
"""Of the background, which has its usual class if the camera stands still; labels are never exact."""
_NO_SAMPLES = np.zeros((0, 1, 1), np.int32)


def objects_in(mask: np.ndarray) -> list[Component]:
    """The connected areas of a mask that are worth treating as objects, the largest first."""
    return sorted(components(mask, _MIN_OBJECT_PIXELS), key=lambda area: -area.num_pixels)[:_MAX_OBJECTS]


class Layout:
    """The roles and the depth order of classes.

    Attributes:
        scenery, subjects: what lies behind everything, and what stands before it. A class may be neither.
        has_backdrop: whether one class of scenery fills most of the frame, as it does if only subjects were labeled.
    """

    def __init__(self, scenery: list[int], subjects: list[int], samples: np.ndarray = _NO_SAMPLES) -> None:
        """Only samples, label maps int32 [N,h,w], can tell which class hides which, and what lies behind them."""
        self.scenery = scenery
        self.subjects = subjects
        self.has_backdrop = _is_backdrop(scenery, samples)
        self._samples = samples
        self._hidden_share = functools.cache(self._measure_hidden)
        self._usual = functools.lru_cache(4)(self._vote)

    @classmethod
    def of(cls, label_maps: Sequence[np.ndarray]) -> Layout:
        """From some label maps of a clip, int [h,w].

        Scenery mostly touches both sides of the frame. Before a backdrop, all other classes are subjects; otherwise those that
        mostly keep away from the top and the sides.
        """
        samples = np.stack(label_maps).astype(np.int32)
        classes: list[int] = np.setdiff1d(values_of(samples), -1).tolist()
        scenery = [label for label in classes if _spans(samples == label)]
        subjects = [label for label in classes if label not in scenery]
        if not _is_backdrop(scenery, samples):
            subjects = [label for label in subjects if _is_enclosed(samples == label)]
        return cls(scenery, subjects, samples)

    def background(self, labels: np.ndarray, hole: np.ndarray) -> np.ndarray:
        """The classes that other frames show in place of subjects and a hole; -1 where none does, or if the camera moves."""
        front = tuple(sorted({*self.subjects, *values_of(labels[hole]).tolist()}))
        usual = resize_labels(self._usual(front), labels.shape)
        agrees = (usual == labels)[~np.isin(labels, front)]
        return usual if agrees.size and agrees.mean() > _MIN_STILL_SHARE else np.full_like(usual, -1)

    def in_front(self, labels: np.ndarray, mask: np.ndarray) -> np.ndarray:
        """The subjects that hide a part of an object, bool [H,W] like its mask."""
        own = tuple(values_of(labels[mask]).tolist())
        found = np.zeros_like(mask)
        for label, area in self._touching(labels, mask):
            if self._is_behind(own, (label,)):
                found |= area
        return found

    def behind(self, labels: np.ndarray, hole: np.ndarray) -> Iterator[tuple[np.ndarray, np.ndarray]]:
        """The visible and the hidden part of each subject that goes on into a hole."""
        gone = tuple(values_of(labels[hole]).tolist())
        for label, area in self._touching(labels, hole):
            if self._is_behind((label,), gone):
                yield area, hidden_part(area, hole)

    def nearer(self, maps: Maps, place: np.ndarray) -> np.ndarray:
        """The upright subjects that overlap the new place of an object and stand lower in the frame."""
        top, height = rows_of(place)
        ids = maps.labels if maps.instances is None else maps.instances
        is_subject = np.isin(maps.labels, self.subjects, kind="sort")
        found = np.zeros_like(place)
        for number in values_of(ids[place & is_subject]).tolist():
            for area in components((ids == number) & is_subject):
                _, its_top, _, its_foot = area.box
                if its_top < top + height / 2 and its_foot > top + (1 + _NEARER_HEIGHTS) * height:
                    found[area.window] |= area.mask
        return found

    def _touching(self, labels: np.ndarray, mask: np.ndarray) -> Iterator[tuple[int, np.ndarray]]:
        rim = grown(mask, _TOUCHING_PIXELS) & ~mask
        for label in np.intersect1d(labels[rim], self.subjects).tolist():
            yield label, connected_to(rim, (labels == label) & ~mask)

    def _is_behind(self, own: tuple[int, ...], other: tuple[int, ...]) -> bool:
        return self._hidden_share(own, other) > max(_MIN_HIDDEN_SHARE, self._hidden_share(other, own))

    def _measure_hidden(self, own: tuple[int, ...], other: tuple[int, ...]) -> float:
        """How much of an object the other one seems to hide. It counts as far as it explains why the object is not convex.

        The mean over the samples in which they touch, of hidden / hull * (hidden / concavities)^2.
        """
        shares = []
        for labels in self._samples:
            cover = np.isin(labels, other)
            mask = connected_to(grown(cover, _TOUCHING_PIXELS), np.isin(labels, own) & ~cover)
            if mask.any():
                hull = _hull(mask)
                hidden = hidden_part(mask, cover).sum()
                concavities = max(1, (hull & ~mask).sum())
                shares.append(hidden / hull.sum() * (hidden / concavities) ** 2)
        return float(np.mean(shares)) if shares else 0.0

    def _vote(self, front: tuple[int, ...]) -> np.ndarray:
        """The class that each pixel has most often, apart from some classes in front; -1 if it has no other."""
        usual = np.full(self._samples.shape[1:], -1)
        most = np.zeros_like(usual)
        for label in np.setdiff1d(values_of(self._samples), front).tolist():
            votes = (self._samples == label).sum(axis=0)
            usual[votes > most] = label
            most = np.maximum(most, votes)
        return usual


def hidden_part(mask: np.ndarray, cover: np.ndarray) -> np.ndarray:
    """Amodal completion: where an object goes on behind a cover, if its outline runs straight there. All are bool [H,W]."""
    if not cover.any():
        return cover
    # Only gaps of about the object's own thickness are closed, or the separate objects of a class would be joined.
    thickness = 2 * float(distance_to(~mask).max())
    closed = grown(grown(mask, thickness), 1 - thickness)
    between_ends = _hull(mask & grown(cover, _TOUCHING_PIXELS))
    return between_ends & closed & cover & ~mask


def _hull(mask: np.ndarray) -> np.ndarray:
    hull = np.zeros(mask.shape, np.uint8)
    if mask.any():
        cv2.fillConvexPoly(hull, cv2.convexHull(cv2.findNonZero(mask.view(np.uint8))), (1,))
    return hull.view(bool)


def _is_backdrop(scenery: Sequence[int], samples: np.ndarray) -> bool:
    return len(scenery) == 1 and bool(np.count_nonzero(samples == scenery[0]) > samples.size / 2)


def _spans(masks: np.ndarray) -> bool:
    """Whether masks [N,h,w] touch both sides in most of the frames that have any."""
    touches_both = masks[:, :, 0].any(axis=1) & masks[:, :, -1].any(axis=1)
    return bool(touches_both.sum() > masks.any(axis=(1, 2)).sum() / 2)


def _is_enclosed(masks: np.ndarray) -> bool:
    """Whether most pixels of masks [N,h,w] are in areas that touch neither the top nor a side."""
    edge = np.ones(masks.shape[1:], bool)
    edge[1:, 1:-1] = False
    return bool(sum(connected_to(edge, mask).sum() for mask in masks) < masks.sum() / 2)
