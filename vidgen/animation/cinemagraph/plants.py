"""Outline the blooms, leaves and fruit that stand out from a photo's foliage.

SAM gets a box around each bloom that the head sees, the largest first, and then a point on the most prominent places that are left.
The number of prompts is limited, so most of a meadow stays foliage.
"""

from collections.abc import Iterator
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.animation.cinemagraph.grids import extent
from vidgen.animation.cinemagraph.head import CERTAIN, LIKELY, SUSPECTED
from vidgen.animation.cinemagraph.outlining import Outliner
from vidgen.media.imaging.areas import connected_to
from vidgen.media.imaging.masks import Component, depth_inside, grown, union, without_holes

_MAX_BLOOMS = 32
_MIN_RADIUS_EXTENTS = 0.015
_CLOSE_UP_RADIUS_EXTENTS = 0.12
"""In a wider bloom, a hole is its dark heart or a bee, and must not part it. Among smaller ones, it is a gap."""
_NECK_SHARE = 0.65
"""Of a bloom's radius. Where it gets narrower, the next one begins."""
_PETAL_RADII = 1.2
"""How far petals may reach beyond that core."""
_MIN_BLOOM_SCORE = 0.85
_WHOLE_BLOOM_SCORE = 0.9
"""Below this, SAM tends to drop petals, which the head adds if it is certain."""

_MAX_LEAVES = 16
_LEAF_SPACING_EXTENTS = 0.06
_MIN_LEAF_SCORE = 0.7
_LEAF_AREAS = (0.001, 0.15)
"""Shares of the photo."""
_MIN_NEARNESS = 0.7

_MIN_PROMINENCE = 0.25
_MIN_EDGE_RATIO = 1.5
"""Of the contrast along an outline, to that on its calmer side."""
_EDGE_EXTENTS = 0.01
"""How far the contrast of an edge spreads."""
_STEM_ASPECT = 6
"""Length over width."""
_PETAL_SHARE = 0.15
"""Of a thing's area. What touches it and is smaller belongs to it."""
_HOLE_SHARE = 0.02
"""The same for a hole in it, such as a bee."""
_CONTACT_SHARE = 0.2
"""Of a thing's outline. If so much of it touches a larger one, the two would tear."""
_JOINT_EXTENTS = 0.01
"""The gap that SAM may leave between a stem and its bloom."""


@dataclass(frozen=True)
class PlantMaps:
    """What is known about each cell of the outliner's grid, all in 0..1.

    Attributes:
        plant, bloom, near: the probabilities of any plant, of a bloom, and of a plant that is seen from near by.
        salience, focus: how much the photo is about it, and how sharp it is.
        contrast: the range of levels around it.
    """

    plant: np.ndarray
    bloom: np.ndarray
    near: np.ndarray
    salience: np.ndarray
    focus: np.ndarray
    contrast: np.ndarray

    def is_prominent(self, mask: np.ndarray) -> bool:
        """Whether a thing is salient and in focus. A smooth one shows that only at its outline."""
        outline = depth_inside(mask) == 1
        return bool(self.salience[mask].mean() * max(self.focus[mask].mean(), self.focus[outline].mean()) > _MIN_PROMINENCE)

    def has_edge(self, mask: np.ndarray) -> bool:
        """Whether an outline can be seen in the photo. SAM answers a box on a meadow with a slab of it, which would tear loose."""
        edge_cells = _EDGE_EXTENTS * extent(mask.shape)
        outline = mask & grown(~mask, 1)
        inside = grown(mask, -edge_cells)
        outside = grown(mask, 3 * edge_cells) & ~grown(mask, edge_cells)
        sides = [self.contrast[side].mean() for side in (inside, outside) if side.any()]
        return bool(outline.any() and self.contrast[outline].mean() > _MIN_EDGE_RATIO * min(sides, default=0))


def find_plants(outliner: Outliner, maps: PlantMaps) -> list[np.ndarray]:
    """The rough masks of things that sway as a whole."""
    blooms = list(_blooms(outliner, maps))
    masks = [*blooms, *_leaves(outliner, maps, blooms)]
    return joined(joined(masks))  # what has grown may now touch more


def _blooms(outliner: Outliner, maps: PlantMaps) -> Iterator[np.ndarray]:
    """Blooms, the widest first."""
    untried = connected_to(maps.plant > LIKELY, (maps.bloom > LIKELY) & (maps.salience > LIKELY))
    if (widest := depth_inside(untried).max()) > _CLOSE_UP_RADIUS_EXTENTS * extent(untried.shape):
        untried = without_holes(untried, np.pi * widest**2)
    for _ in range(_MAX_BLOOMS):
        depth = depth_inside(untried)
        radius = float(depth.max())
        if radius < _MIN_RADIUS_EXTENTS * extent(depth.shape):
            return
        middle = np.arange(depth.size).reshape(depth.shape) == depth.argmax()
        core = connected_to(middle, depth > _NECK_SHARE * radius)
        rough = connected_to(core, untried & grown(core, _PETAL_RADII * radius))
        mask, score = outliner.in_box(Component.of(rough).box / np.tile(depth.shape[::-1], 2))
        untried &= ~grown(core, radius)
        is_certain = maps.bloom[rough].mean() > CERTAIN
        if is_certain and score < _WHOLE_BLOOM_SCORE:
            mask |= core | (rough & (maps.bloom > CERTAIN))
        if (is_certain or score > _MIN_BLOOM_SCORE) and mask.any() and maps.bloom[mask].mean() > LIKELY:
            untried &= ~grown(mask, _JOINT_EXTENTS * extent(depth.shape))
            if maps.plant[mask].mean() > SUSPECTED and maps.is_prominent(mask) and maps.has_edge(mask):
                yield mask


def _leaves(outliner: Outliner, maps: PlantMaps, blooms: list[np.ndarray]) -> Iterator[np.ndarray]:
    """Leaves, stems and fruit."""
    cells = extent(maps.plant.shape)
    untried = maps.salience * maps.focus * maps.plant * (maps.near > _MIN_NEARNESS)
    at_blooms = grown(union(blooms, untried.shape), _JOINT_EXTENTS * cells)
    untried[at_blooms] = 0
    for _ in range(_MAX_LEAVES):
        _, prominence, _, (x, y) = cv2.minMaxLoc(untried)
        if prominence < _MIN_PROMINENCE:
            return
        cv2.circle(untried, (x, y), round(_LEAF_SPACING_EXTENTS * cells), 0, cv2.FILLED)
        if readings := [mask for mask in outliner.readings((x, y), _MIN_LEAF_SCORE) if _is_leaf(mask, maps)]:
            whole = max(readings, key=np.count_nonzero)
            untried[grown(whole, _JOINT_EXTENTS * cells)] = 0
            is_behind_bloom = at_blooms[whole].any() and maps.bloom[whole].mean() < LIKELY and not _is_stem(whole)
            if not is_behind_bloom:  # it would carry off the tips of petals
                yield whole


def _is_leaf(mask: np.ndarray, maps: PlantMaps) -> bool:
    if not _LEAF_AREAS[0] < mask.mean() < _LEAF_AREAS[1] or not maps.has_edge(mask):
        return False
    if _is_stem(mask):  # narrower than a patch, so the head is less sure
        return bool(maps.plant[mask].mean() > SUSPECTED and maps.is_prominent(mask))
    is_sharp = maps.focus[depth_inside(mask) == 1].mean() > LIKELY
    return bool(
        is_sharp and maps.plant[mask].mean() > LIKELY and maps.near[mask].mean() > _MIN_NEARNESS and maps.is_prominent(mask)
    )


def joined(masks: list[np.ndarray]) -> list[np.ndarray]:
    """The masks, after each stem, petal or second outline of a thing was added to the largest thing that it touches."""
    bodies: list[np.ndarray] = []
    for mask in sorted(masks, key=lambda mask: (_is_stem(mask), -np.count_nonzero(mask))):
        joint_pixels = _JOINT_EXTENTS * extent(mask.shape)
        near = grown(mask, joint_pixels)
        whole = next((body for body in bodies if _is_part(mask, near, body)), None)
        if whole is not None:
            if not (mask & whole).any():
                whole |= near & grown(whole, joint_pixels)  # bridges the gap
            whole |= mask
        elif depth_inside(mask).max() > _MIN_RADIUS_EXTENTS * extent(mask.shape):  # a blade of grass stays foliage
            bodies.append(mask.copy())
    return [without_holes(body, _HOLE_SHARE * body.sum()) for body in bodies]


def _is_part(mask: np.ndarray, near: np.ndarray, body: np.ndarray) -> bool:
    """Whether a mask belongs to a body; `near` is the mask with a ring around it."""
    if not (body & near).any():
        return False
    ring = near & ~mask
    is_embedded = np.count_nonzero(body & ring) >= _CONTACT_SHARE * np.count_nonzero(ring)
    return bool(is_embedded or _is_stem(mask) or mask.sum() < _PETAL_SHARE * body.sum() or body[mask].mean() > _PETAL_SHARE)


def _is_stem(mask: np.ndarray) -> bool:
    part = Component.of(mask)
    width = 2 * depth_inside(part.mask).max()
    return bool(np.hypot(*part.mask.shape) > _STEM_ASPECT * width)
