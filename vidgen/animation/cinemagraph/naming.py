"""Find things by name: what hangs, and all things of a kind that a user names.

OWL-ViT is sure of only a few in a row of lanterns, but has a faint box on most. Those count if DINOv2 sees the same in them.
"""

from collections.abc import Callable, Sequence
from functools import cached_property
from typing import NamedTuple

import numpy as np

from vidgen.animation.cinemagraph.head import Recognition
from vidgen.animation.cinemagraph.regions import RegionKind
from vidgen.models.networks.owl_vit import Candidates
from vidgen.models.weights import hub
from vidgen.models.weights.detector import MIN_SCORE

_HANGING = {
    "hanging clothes": RegionKind.DRAPE,
    "curtain": RegionKind.DRAPE,
    "hanging object": RegionKind.PENDANT,
    "hanging lantern": RegionKind.PENDANT,
    "chinese lantern": RegionKind.PENDANT,
    "hanging fruit": RegionKind.PENDANT,
}
_BEINGS = ("person", "human face", "animal")
_DISHES = ("teapot", "jug")
_HEADS = ("human face", "animal head")
_RIGID = ("street lamp", "lamp", "candle", "furniture", "window", "machine", "picture frame", "sign", "tool", "flower")
"""Names that compete with those of hanging things."""
_MIN_LEAD = 2
"""How many times better than all of them a hanging thing must score, unless the user names it."""
_FAINT_SCORE = 0.02
_CROWD_SCORE = 0.05
"""For each of many things. A user's word that fits them all is evidence, although a crowd lowers their scores."""
_MIN_CROWD = 5
_PEER_SCORE = 0.5
"""Of the best match, from which others are examples too."""
_MIN_LIKENESS = 0.55
"""Cosine between the features of a thing and of an example."""
_INSIDE_SHARE = 0.7
"""Of a box, which makes it a part of another."""
_PEG_SHARE = 0.2
"""A peg has less than this share of a thing's area, and more than this share of it lies on the thing."""
_GROUP_SHARE = 1 / 3
"""Of the box around a group, which its members fill."""
_MIDDLE_SHARES = np.array([1 / 3, 1 / 2, 2 / 3])
"""Across a box and down it: where its features are read."""
_MAX_HANGING_MATCHES = 64
_MAX_OTHER_MATCHES = 12


class Match(NamedTuple):
    """A box (left, top, right, bottom) in shares of the photo, and how the thing would swing."""

    box: np.ndarray
    kind: RegionKind


class Finder:
    """OWL-ViT on one photo. Its methods raise `OfflineError` if a network is missing."""

    def __init__(self, photo: np.ndarray, recognize: Callable[[], Recognition]) -> None:
        self._photo = photo
        self._recognize = recognize

    def fetch(self) -> bool:
        """Download the detector if necessary. If that fails, warn and return False."""
        otherwise = "objects are found less reliably"
        return hub.is_downloaded(hub.OWL_VIT) or hub.find(hub.OWL_VIT, otherwise=otherwise) is not None

    def hanging(self) -> list[Match]:
        """Laundry, curtains, lanterns and the like, but not what somebody wears or carries, nor the handle of a pot."""
        hanging, rigid, being = (self._scores(names).max(1) for names in (list(_HANGING), _RIGID, _BEINGS))
        people = self._boxes[(being > MIN_SCORE) & (_MIN_LEAD * being > hanging)]
        dishes = self._boxes[self._scores(_DISHES).max(1) > np.maximum(MIN_SCORE, hanging / _MIN_LEAD)]
        is_worn = (_shares_inside(self._boxes, np.vstack([people, dishes])) > _INSIDE_SHARE).any(1)
        rival = np.maximum(rigid, being)
        scores = hanging * (hanging > rival) * ~is_worn
        is_clear = scores > _MIN_LEAD * rival
        if not (is_clear & (scores - rival > MIN_SCORE)).any():
            return []
        return self._matches(scores, is_example=is_clear & (scores >= _PEER_SCORE * scores[is_clear].max()))

    def hanging_named(self, name: str) -> list[Match]:
        """All things of an English name, if most of them seem to hang."""
        scores = self._scores([name])[:, 0]
        if scores.max() < MIN_SCORE and np.count_nonzero(scores > _CROWD_SCORE) < _MIN_CROWD:
            return []
        is_example = scores >= _PEER_SCORE * scores.max()
        hangs = self._scores(list(_HANGING)).max(1) > self._scores([*_RIGID, *_BEINGS, "flag"]).max(1)
        return self._matches(scores * (hangs | is_example), is_example) if hangs[is_example].mean() >= 0.5 else []

    def best_named(self, name: str) -> list[tuple[float, float, float, float]]:
        """The boxes, in pixels, of the few things that fit an English name best."""
        found = hub.load(hub.OWL_VIT).select(self._candidates, self._photo.shape[:2], [name])[:_MAX_OTHER_MATCHES]
        return [one.box for one in found if one.score >= _PEER_SCORE * found[0].score]

    def boxes_of(self, names: Sequence[str], min_score: float = _CROWD_SCORE) -> list[np.ndarray]:
        """Return the boxes in pixels of the single things that fit any of some names, the best first."""
        scores = self._scores(names).max(1)
        indices = np.flatnonzero(scores > min_score)
        return list(self._pixel_boxes[indices[single_things(self._boxes[indices], scores[indices])]])

    def best_of(self, names: Sequence[str]) -> list[np.ndarray]:
        """Return those of `boxes_of` that fit about as well as the best one."""
        return self.boxes_of(names, max(_CROWD_SCORE, _PEER_SCORE * self._scores(names).max()))[:_MAX_OTHER_MATCHES]

    def box_at(self, point: Sequence[float], names: Sequence[str]) -> np.ndarray | None:
        """Return the box in pixels around a pixel (x, y) that fits one of some names best, if any does."""
        boxes = self._pixel_boxes
        scores = self._scores(names).max(1) * ((boxes[:, :2] <= point) & (boxes[:, 2:] >= point)).all(1)
        return boxes[scores.argmax()] if scores.max() > _FAINT_SCORE else None

    def heads_in(self, box: np.ndarray) -> np.ndarray:
        """Return the boxes [N,4] of the likeliest head in the box of a person or an animal, and of all clear faces; in pixels."""
        scores = self._scores(_HEADS).max(1)
        own = scores * (_shares_inside(self._pixel_boxes, box[None])[:, 0] > _INSIDE_SHARE)
        return self._pixel_boxes[(scores > MIN_SCORE) | ((own == own.max()) & (own > 0))]

    @property
    def _pixel_boxes(self) -> np.ndarray:
        return self._boxes * np.tile(self._photo.shape[1::-1], 2)

    @cached_property
    def _features(self) -> np.ndarray:
        features = self._recognize().features
        return features - features.mean((0, 1))  # all patches of a photo have its scene in common

    @cached_property
    def _candidates(self) -> Candidates:
        return hub.load(hub.OWL_VIT).propose(self._photo)

    @cached_property
    def _boxes(self) -> np.ndarray:
        return self._candidates.boxes.numpy().clip(0, 1)

    def _scores(self, names: Sequence[str]) -> np.ndarray:
        return hub.load(hub.OWL_VIT).scores(self._candidates, names)

    def _matches(self, scores: np.ndarray, is_example: np.ndarray) -> list[Match]:
        """The examples and what looks like them, the largest first."""
        looks = np.stack([self._look(box) for box in self._boxes])
        is_alike = (looks @ looks[is_example].T).max(1) > _MIN_LIKENESS
        indices = np.flatnonzero(is_alike & (scores > _FAINT_SCORE))
        indices = indices[single_things(self._boxes[indices], scores[indices])]
        indices = indices[np.argsort(-_areas(self._boxes[indices]))][:_MAX_HANGING_MATCHES]
        best_names = self._scores(list(_HANGING)).argmax(1)
        kinds = list(_HANGING.values())
        return [Match(self._boxes[index], kinds[best_names[index]]) for index in indices]

    def _look(self, box: np.ndarray) -> np.ndarray:
        """The mean features in the middle of a box, of length 1."""
        rows, columns = self._features.shape[:2]
        x, y = (box[:2] + np.outer(_MIDDLE_SHARES, box[2:] - box[:2])).T
        patches = self._features[np.ix_((y * rows).astype(int).clip(max=rows - 1), (x * columns).astype(int).clip(max=columns - 1))]
        mean = patches.mean((0, 1))
        return mean / (np.linalg.norm(mean) + 1e-9)


def single_things(boxes: np.ndarray, scores: np.ndarray) -> list[int]:
    """The indices of the boxes [N,4] that are neither a group of things nor a part of one."""
    shares = _shares_inside(boxes, boxes)
    is_inside = shares > _INSIDE_SHARE
    is_nested = is_inside | is_inside.T
    areas = _areas(boxes)

    def is_group(index: int) -> bool:
        members = is_inside[:, index] & (areas < areas[index] / 2) & (scores > _PEER_SCORE * scores[index])
        return not is_nested[np.ix_(members, members)].all() and areas[members].sum() > _GROUP_SHARE * areas[index]

    is_single = np.array([not is_group(index) for index in range(len(boxes))], bool)
    kept: list[int] = []
    for index in np.argsort(-scores).tolist():
        wholes = is_single & (_PEG_SHARE * areas > areas[index]) & (scores > _PEER_SCORE * scores[index])
        is_peg = (shares[index, wholes] > _PEG_SHARE).any()
        if is_single[index] and not is_peg and not is_nested[index, kept].any():
            kept.append(index)
    return kept


def _areas(boxes: np.ndarray) -> np.ndarray:
    return (boxes[:, 2:] - boxes[:, :2]).prod(1)


def _shares_inside(boxes: np.ndarray, others: np.ndarray) -> np.ndarray:
    """The share of each of N boxes that lies in each of M others, [N,M]."""
    sides = np.minimum(boxes[:, None, 2:], others[:, 2:]) - np.maximum(boxes[:, None, :2], others[:, :2])
    return sides.clip(0).prod(2) / (_areas(boxes)[:, None] + 1e-9)
