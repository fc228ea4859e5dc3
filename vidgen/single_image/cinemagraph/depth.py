"""A photo as layers in depth: subjects with a clear outline are slightly curved cards, before one continuous background.

Depth is given as disparity, 1 / distance, which is 0 far away and about 1 at the nearest place. The background has no holes, so it
stretches beside whatever is near and was not cut out.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.imaging.areas import rows_of
from vidgen.imaging.interpolation import interpolated
from vidgen.imaging.masks import grown, union
from vidgen.single_image.cinemagraph.grids import grid_size, touched_cells
from vidgen.single_image.cinemagraph.surfaces import fitted_surface
from vidgen.single_image.images import resize_mask

CELLS = 64
"""Along the extent of the photo. The lengths below are in these cells."""
_BEND_CELLS, _STRAIGHT_CELLS = 1.5, 6.0
"""A surface follows no finer detail than this: anywhere, and along a straight edge or on a rigid thing."""
_LEVEL_CELLS = 12.0
"""On a rigid thing, a slope that is shorter than this is leveled, so that a face is not sheared."""
_HIDDEN_TRUST, _CONTACT_TRUST = 0.05, 300
_FEET_SHARE = 0.12
"""Of the height of a subject."""
_FEET_GAP, _SIDE_GAP = 0.5, 0.1
"""A subject touches the background where that is less far behind its feet, or behind the rest of its outline."""


class Card(NamedTuple):
    """A subject, bool [H,W], and its disparity, float32 [h,w] on the grid of the background, which goes on beyond its outline."""

    mask: np.ndarray
    disparity: np.ndarray


@dataclass(frozen=True)
class DepthLayers:
    """The depth of a photo.

    Attributes:
        background: the disparity behind the cards, float32 [h,w] on a coarse grid.
        cards: from far to near.
        subject: what must stay in the frame, bool [H,W]; by default the main card.
    """

    background: np.ndarray
    cards: Sequence[Card] = ()
    subject: np.ndarray | None = None

    @classmethod
    def flat(cls, size: tuple[int, ...]) -> DepthLayers:
        """All at one distance."""
        return cls(np.zeros(grid_size(size, CELLS), np.float32))

    @property
    def has_parallax(self) -> bool:
        """Whether anything is nearer than anything else."""
        return bool(self.cards or np.ptp(self.background))

    @property
    def main_card(self) -> Card | None:
        """The largest."""
        return max(self.cards, key=lambda card: np.count_nonzero(card.mask), default=None)


def under(mask: np.ndarray, disparity: np.ndarray) -> np.ndarray:
    """Return the disparities [N] of the cells that a mask of the photo touches."""
    return disparity[touched_cells(mask, (disparity.shape[0], disparity.shape[1]))]


def layers_of_map(
    disparity: np.ndarray, subjects: Sequence[np.ndarray], protected: np.ndarray, lines: np.ndarray | None = None
) -> DepthLayers:
    """Fit layers to a disparity, [H,W] in 0..1.

    Args:
        subjects: become cards; bool [H,W] each, like the other masks.
        protected: keeps its shape, although it stays in the background.
        lines: stay straight.
    """
    grid = grid_size(disparity.shape, CELLS)
    cards = [Card(subject, _relief(disparity, subject, grid)) for subject in subjects]
    cards.sort(key=lambda card: under(card.mask, card.disparity).mean())
    cut_out = union(subjects, disparity.shape)
    is_hidden = touched_cells(cut_out, grid)

    # Near things are widened, so that it is the distance that stretches at their edges.
    target = cv2.dilate(interpolated(resize_mask(disparity, grid), ~is_hidden), np.ones((3, 3), np.uint8))
    trust = np.where(is_hidden, _HIDDEN_TRUST, 1)
    for card in cards:
        is_contact = _contact(card, target)
        target = np.where(is_contact, card.disparity, target)
        trust[is_contact] = _CONTACT_TRUST

    is_rigid = grown(touched_cells(protected, grid) & ~grown(is_hidden, 1), 1)
    is_straight = is_rigid if lines is None else is_rigid | grown(touched_cells(lines & ~cut_out, grid), 1)
    stiffness = np.where(is_straight, _STRAIGHT_CELLS, _BEND_CELLS) ** 4
    return DepthLayers(fitted_surface(target, trust, is_rigid * _LEVEL_CELLS**2, stiffness), cards)


def _relief(disparity: np.ndarray, subject: np.ndarray, grid: tuple[int, int]) -> np.ndarray:
    """Return the gentle surface of a card."""
    share = resize_mask(subject.astype(np.float32), grid)
    own = interpolated(resize_mask(disparity * subject, grid) / share.clip(1e-3), share)
    everywhere = np.ones(grid)
    return fitted_surface(own, share.clip(_HIDDEN_TRUST), everywhere * _LEVEL_CELLS**2, everywhere * _STRAIGHT_CELLS**4)


def _contact(card: Card, background: np.ndarray) -> np.ndarray:
    """Return the cells on a card's outline where it touches the background. There both get one depth, so that neither slides."""
    cells = touched_cells(card.mask, (background.shape[0], background.shape[1]))
    top, height = rows_of(cells)
    rows = np.arange(len(cells))[:, None]
    stands = top + height < len(cells)  # otherwise it goes on below the photo
    is_foot = stands & (rows >= top + (1 - _FEET_SHARE) * height - 1)
    is_outline = cells & grown(~cells, 1)
    return is_outline & (card.disparity - background < np.where(is_foot, _FEET_GAP, _SIDE_GAP))
