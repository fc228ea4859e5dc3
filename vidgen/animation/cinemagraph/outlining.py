"""Exact outlines by SAM 2.1: of what a user points at, and of what the head has found roughly.

A cut through a person tears them apart as soon as the camera moves, so a doubtful outline is dropped.
"""

from collections.abc import Sequence
from functools import cached_property
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.animation.cinemagraph.detection import snapped
from vidgen.animation.cinemagraph.grids import box_mask, extent, grid_size, smoothed, window_around
from vidgen.animation.cinemagraph.head import PATCH_EXTENTS
from vidgen.animation.cinemagraph.regions import resize_regions
from vidgen.animation.images import resize_mask
from vidgen.media.imaging.areas import connected_to
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.masks import (
    Component,
    blurred,
    depth_inside,
    grown,
    nearest_filled,
    overlap,
    without_holes,
    without_small,
)
from vidgen.models.weights import hub, sam

_CONTEXT_SHARE = 0.25
"""A crop shows this share of a thing's length on each side of it."""
_CLOSE_SIDE = 2 * sam.SIDE
"""SAM sees a crop at this size, at which it finds rails and antennas."""
_NUM_POINTS = 4
_POINT_DEPTH_PATCHES = 1.5
"""How far inside a rough mask they lie, if it is wide enough."""
_SPECK_SHARE = 0.1
"""Of an outline. Smaller islands and holes are removed, if they are also smaller than a patch."""
_LOGIT_BLUR_CELLS = 0.6
"""Removes the checkerboard that SAM leaves where it is unsure."""
_FITTING_CELLS, _PRIOR_CELLS = 480, 64
_ROUGH_CELLS = 320
_EXACT_CELLS = 720
_ROUGH_ERROR_EXTENTS = 0.008
"""About a cell of SAM's masks."""
_SURELY_INSIDE = 0.8
"""Of a softened rough mask, from which colors have no say."""
_MIN_STABILITY = 0.7
"""The IoU of a mask with itself when its threshold moves by one logit either way."""
_MIN_SCORE = 0.85
"""The overlap that SAM must expect with the true outline."""
_MIN_COVERED = 0.85
"""Of what the head is sure of, which must be inside an outline."""
_BACKDROP_OVERLAP = 0.1
"""Given a box that fills the photo, SAM may outline the backdrop, which overlaps the subject by less."""
_MIN_SUSPECTED = 0.75
"""Of an outline, which must be at or near what the head suspects."""


class Outline(NamedTuple):
    """A mask, bool [H,W], and SAM's confidence in it, 0..1."""

    mask: np.ndarray
    score: float


class Outliner:
    """SAM on one photo, uint8 [H,W,3], which it embeds at first use. Its methods raise `OfflineError` if SAM is missing.

    Attributes:
        grid: the (height, width) of rough masks, of which dozens take little memory.
    """

    def __init__(self, photo: np.ndarray, side: int = sam.SIDE) -> None:
        self._photo = photo
        self._side = side
        self._close_outlines: dict[bytes, Component] = {}
        self._patch_pixels = PATCH_EXTENTS * extent(photo.shape)
        self.grid = grid_size(photo.shape, _ROUGH_CELLS)

    @cached_property
    def is_available(self) -> bool:
        """Whether SAM is there or can be downloaded; warns once if not."""
        return hub.find(hub.SAM, otherwise="nothing is cut out, so blooms and subjects move with their background") is not None

    @cached_property
    def _embedding(self) -> sam.Features:
        return hub.load(hub.SAM).embed(self._photo, self._side)

    def at(self, points: Sequence[Sequence[float]] = (), box: Sequence[float] | None = None) -> Outline:
        """The best outline for points (x, y) on a thing, and its box (left, top, right, bottom), in pixels."""
        height, width = self._photo.shape[:2]
        prompts = [(x + 0.5, y + 0.5, sam.INSIDE) for x, y in points]
        if box is not None:
            prompts = [(box[0], box[1], sam.TOP_LEFT), (box[2], box[3], sam.BOTTOM_RIGHT), *prompts]
        proposals = self._proposals([(x / width, y / height, kind) for x, y, kind in prompts])
        best = max(proposals, key=lambda proposal: proposal.score)
        return Outline(_mask_of(best, (height, width)), best.score)

    def readings(self, cell: tuple[float, float], min_score: float) -> list[np.ndarray]:
        """The rough masks of what a cell (x, y) may be on, such as a petal and its bloom, as far as their outlines are clear."""
        proposals = self._proposals([((cell[0] + 0.5) / self.grid[1], (cell[1] + 0.5) / self.grid[0], sam.INSIDE)])
        return [
            _mask_of(proposal, self.grid)
            for proposal in proposals
            if proposal.score >= min_score and overlap(proposal.logits > 1, proposal.logits > -1) >= _MIN_STABILITY
        ]

    def in_box(self, box: np.ndarray) -> Outline:
        """The rough outline of the thing in a box (left, top, right, bottom), in shares of the photo."""
        left, top, right, bottom = box.tolist()
        (proposal,) = self._proposals([(left, top, sam.TOP_LEFT), (right, bottom, sam.BOTTOM_RIGHT)])
        return Outline(_mask_of(proposal, self.grid), proposal.score)

    def whole_in(self, box: np.ndarray) -> np.ndarray:
        """Return the mask of all of the thing in a box of pixels. Points on SAM's first answer make it close the gaps in that."""
        mask = self.at(box=box.tolist()).mask
        if mask.any():
            mask = mask | self.at(self._spread_over(mask), box.tolist()).mask
        return mask & grown(box_mask(box, mask.shape), self._patch_pixels)

    def closely_in(self, boxes: np.ndarray) -> np.ndarray:
        """Return the mask of the things in some boxes [N,4], from an enlarged crop. That takes seconds, so it is remembered."""
        key = boxes.tobytes()
        if key not in self._close_outlines:
            first, last = boxes[:, :2].min(0), boxes[:, 2:].max(0)
            margin_pixels = _CONTEXT_SHARE * max(last - first) + 1
            rows, columns = window_around(np.concatenate([first, last]), margin_pixels, self._photo.shape)
            crop = Outliner(np.ascontiguousarray(self._photo[rows, columns]), _CLOSE_SIDE)
            mask = np.zeros(self._photo.shape[:2], bool)
            for box in boxes - np.tile((columns.start, rows.start), 2):
                mask[rows, columns] |= crop.whole_in(box)
            self._close_outlines[key] = Component.of(mask)
        return self._close_outlines[key].in_frame(self._photo.shape)

    def _proposals(self, prompts: Sequence[tuple[float, float, int]]) -> list[sam.Proposal]:
        return hub.load(hub.SAM).outline(self._embedding, prompts)

    def around(self, likely: np.ndarray, suspected: np.ndarray) -> np.ndarray | None:
        """The mask of a thing from two rough ones, of which the second contains the first; None if SAM and they disagree.

        The narrow one may lack a gown, and the wide one may add a shelf. SAM is asked about both, and its score decides.
        """
        narrow = self.at(self._spread_over(likely))
        wide = self.at(self._spread_over(suspected), Component.of(suspected).box.tolist())
        core = grown(likely, -self._patch_pixels)
        near = grown(suspected, self._patch_pixels)
        for mask, score in sorted((narrow, wide), key=lambda outline: -outline.score):
            covers = (mask & core).sum() >= _MIN_COVERED * core.sum()
            if score >= _MIN_SCORE and covers and (mask & near).sum() > _MIN_SUSPECTED * mask.sum():
                return self._fitted(mask) | grown(core, -self._patch_pixels / 2)
        return None

    def disputed(self, mask: np.ndarray) -> np.ndarray:
        """Return the areas at the outline of a mask about which SAM clearly disagrees when it is given only the mask's box."""
        box = Component.of(mask).box.tolist()
        second = self.at(box=box).mask
        if overlap(second, mask) < _BACKDROP_OVERLAP:
            second = self.at(self._spread_over(mask), box).mask
        reach_pixels = self._patch_pixels / 2
        is_far = (mask & ~grown(second, reach_pixels)) | (second & ~grown(mask, reach_pixels))
        return connected_to(grown(~mask, 1), mask ^ second) & grown(is_far, reach_pixels)

    def _fitted(self, mask: np.ndarray) -> np.ndarray:
        """A mask with the pixels beside it that have its colors, and not those of its surroundings; SAM's grid is coarse."""
        size = grid_size(mask.shape, _FITTING_CELLS)
        inside = resize_mask(mask.astype(np.float32), grid_size(mask.shape, _PRIOR_CELLS))
        inside = smoothed(inside, PATCH_EXTENTS / 3)
        belief = snapped(np.dstack([1 - inside, inside]), resize_image(self._photo, size))
        return mask | (resize_mask(belief[..., 1] - belief[..., 0], (mask.shape[0], mask.shape[1])) > 0)

    def _spread_over(self, mask: np.ndarray) -> list[list[float]]:
        """Points (x, y) well inside a mask and far from each other, so that SAM takes head, body and clothes together."""
        depth = depth_inside(mask)
        places = np.argwhere(depth >= min(depth.max() / 2, _POINT_DEPTH_PATCHES * self._patch_pixels))[:, ::-1]
        chosen = [places[depth[places[:, 1], places[:, 0]].argmax()]]
        while len(chosen) < _NUM_POINTS:
            chosen.append(places[np.min([np.square(places - point).sum(1) for point in chosen], 0).argmax()])
        return [point.tolist() for point in chosen]


def _mask_of(proposal: sam.Proposal, size: tuple[int, int]) -> np.ndarray:
    """At (height, width), without specks and pinholes."""
    mask = cv2.resize(blurred(proposal.logits, _LOGIT_BLUR_CELLS), size[::-1], interpolation=cv2.INTER_CUBIC) > 0
    speck_pixels = min(_SPECK_SHARE * mask.sum(), (PATCH_EXTENTS * extent(size)) ** 2)
    return without_holes(without_small(mask, speck_pixels), speck_pixels)


def numbered(photo: np.ndarray, masks: Sequence[np.ndarray]) -> np.ndarray:
    """Rough masks as one map, uint8 [H,W], that counts them from 1 and is fitted to the photo's colors. Later ones are in front."""
    size = photo.shape[0], photo.shape[1]
    numbers = np.zeros(masks[0].shape, np.uint8)
    for number, mask in enumerate(masks, 1):
        numbers[without_small(mask, _SPECK_SHARE * mask.sum())] = number
    inside = smoothed(numbers > 0, _ROUGH_ERROR_EXTENTS)
    small = resize_image(photo, grid_size(size, _EXACT_CELLS))
    belief = snapped(np.dstack([1 - inside, inside]).clip(0), small, grid_size(size, _PRIOR_CELLS))
    is_inside = resize_mask(belief[..., 1] - belief[..., 0], size) > 0
    is_inside |= resize_mask(blurred(numbers > 0, 1), size) > _SURELY_INSIDE
    speck_pixels = (2 * _ROUGH_ERROR_EXTENTS * extent(size)) ** 2
    is_inside = without_holes(connected_to(resize_regions(numbers, size) > 0, is_inside), speck_pixels)
    return resize_regions(nearest_filled(numbers, numbers > 0), size) * is_inside
