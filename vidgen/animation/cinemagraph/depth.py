"""A photo as layers in depth: subjects with a clear outline are slightly curved cards, before one continuous background.

Depth is given as disparity, 1 / distance, which is 0 far away and about 1 at the nearest place. The background has no holes, so it
stretches beside whatever is near and was not cut out.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.animation.cinemagraph.grids import grid_size, touched_cells
from vidgen.animation.cinemagraph.straight_lines import Line, values_at
from vidgen.animation.cinemagraph.surfaces import fitted_surface
from vidgen.animation.images import Size, resize_mask
from vidgen.media.imaging.areas import rows_of
from vidgen.media.imaging.interpolation import interpolated
from vidgen.media.imaging.masks import grown, union

CELLS = 40
"""Along the extent of the photo. The lengths below are in these cells."""
_BEND_CELLS, _SOLID_CELLS = 2.0, 5.0
"""A surface follows no finer detail than this: anywhere, and on a solid thing."""
_LEVEL_CELLS = 16.0
"""On people, animals and lettering, a slope that is shorter than this is leveled, so that a face is not sheared."""
_RELIEF_REDUCTION = 3
"""A card is so smooth that it is fitted on a grid this many times as coarse."""
_HIDDEN_TRUST, _THING_TRUST, _CONTACT_TRUST = 0.05, 30, 300
_FEET_SHARE = 0.12
"""Of the height of a subject."""
_FEET_GAP, _SIDE_GAP = 0.5, 0.1
"""A subject touches the background where that is less far behind its feet, or behind the rest of its outline."""
_MIN_LINE_POINTS = 3


class Shapes(NamedTuple):
    """What must keep its shape when the camera moves. Masks are bool [H,W], and None if there is nothing of the kind.

    Attributes:
        protected: is not even sheared.
        solid: may turn, but does not bend.
        lines: stay straight; in pixels.
        doubtful: may or may not belong to the subject beside it, so it must not part from either side.
        things: keep their own relief even if they are not cut out, so that they do not lean with the ground.
    """

    protected: np.ndarray | None = None
    solid: np.ndarray | None = None
    lines: Sequence[Line] = ()
    doubtful: np.ndarray | None = None
    things: np.ndarray | None = None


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
        headroom: the share of the photo's height that a frame may lose at the top, and still show the skyline.
    """

    background: np.ndarray
    cards: Sequence[Card] = ()
    subject: np.ndarray | None = None
    headroom: float = 1.0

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

    @property
    def main_subject(self) -> np.ndarray | None:
        """What must stay in the frame, bool [H,W]."""
        main = self.main_card
        return main.mask if self.subject is None and main is not None else self.subject

    @property
    def grid(self) -> Size:
        """The (height, width) of all disparities."""
        return self.background.shape[0], self.background.shape[1]

    def in_one_map(self) -> np.ndarray:
        """Return the disparity of the front layer in each cell."""
        disparity = self.background
        for card in self.cards:
            disparity = np.where(touched_cells(card.mask, self.grid), card.disparity, disparity)
        return disparity


def under(mask: np.ndarray, disparity: np.ndarray) -> np.ndarray:
    """Return the disparities [N] of the cells that a mask of the photo touches."""
    return disparity[touched_cells(mask, (disparity.shape[0], disparity.shape[1]))]


def layers_of_map(disparity: np.ndarray, subjects: Sequence[np.ndarray] = (), shapes: Shapes | None = None) -> DepthLayers:
    """Fit layers to a disparity, [H,W] in 0..1. The subjects, bool [H,W] each, become cards."""
    shapes = shapes or Shapes()
    grid = grid_size(disparity.shape, CELLS)
    if not disparity.any():
        return DepthLayers.flat(disparity.shape)
    cards = [Card(subject, _relief(disparity, subject, shapes.protected, grid)) for subject in subjects]
    cards.sort(key=lambda card: under(card.mask, card.disparity).mean())
    cut_out = union(subjects, disparity.shape)
    is_hidden = touched_cells(cut_out, grid)

    # Near things are widened, so that it is the distance that stretches at their edges.
    target = cv2.dilate(interpolated(resize_mask(disparity, grid), ~is_hidden), np.ones((3, 3), np.uint8))
    trust = np.where(is_hidden, _HIDDEN_TRUST, 1)
    is_beside_cards = ~grown(is_hidden, 1)
    is_thing = _cells_of(shapes.things, grid) & is_beside_cards
    if shapes.things is not None and is_thing.any():
        target = np.where(is_thing, _relief(disparity, shapes.things & ~cut_out, shapes.protected, grid), target)
        trust[is_thing] = _THING_TRUST
    is_doubtful = _cells_of(shapes.doubtful, grid)
    for card in cards:
        is_held = _contact(card, target) | (is_doubtful & grown(touched_cells(card.mask, grid), 1))
        target = np.where(is_held, card.disparity, target)
        trust[is_held] = _CONTACT_TRUST

    is_protected = grown(_cells_of(shapes.protected, grid) & is_beside_cards, 1)
    is_solid = is_protected | grown(_cells_of(shapes.solid, grid) & is_beside_cards, 1)
    stiffness = np.where(is_solid, _SOLID_CELLS, _BEND_CELLS) ** 4
    lines = _lines_in_background(shapes.lines, cut_out, grid)
    return DepthLayers(fitted_surface(target, trust, is_protected * _LEVEL_CELLS**2, stiffness, lines), cards)


def _cells_of(mask: np.ndarray | None, grid: Size) -> np.ndarray:
    return np.zeros(grid, bool) if mask is None else touched_cells(mask, grid)


def _lines_in_background(lines: Sequence[Line], cut_out: np.ndarray, grid: Size) -> list[Line]:
    """Return the parts of some lines that are not on cards or their outlines, in cells."""
    cells_per_pixel = np.divide(grid, cut_out.shape)[::-1]
    is_clear = ~grown(cut_out, 0.5 / cells_per_pixel[0])
    parts = []
    for line in lines:
        points = line.points[values_at(is_clear, line.points)]
        if len(points) >= _MIN_LINE_POINTS:
            parts.append(line._replace(points=(points + 0.5) * cells_per_pixel - 0.5))
    return parts


def _relief(disparity: np.ndarray, subject: np.ndarray, protected: np.ndarray | None, grid: Size) -> np.ndarray:
    """Return the gentle surface of a card."""
    coarse = grid_size(grid, CELLS // _RELIEF_REDUCTION)
    share = resize_mask(subject.astype(np.float32), coarse)
    own = interpolated(resize_mask(disparity * subject, coarse) / share.clip(1e-3), share)
    tension = grown(_cells_of(protected, coarse) & (share > 0), 1) * (_LEVEL_CELLS / _RELIEF_REDUCTION) ** 2
    stiffness = np.full(coarse, (_SOLID_CELLS / _RELIEF_REDUCTION) ** 4)
    return resize_mask(fitted_surface(own, share.clip(_HIDDEN_TRUST), tension, stiffness), grid)


def _contact(card: Card, background: np.ndarray) -> np.ndarray:
    """Return the cells on a card's outline where it touches the background. There both get one depth, so that neither slides."""
    cells = touched_cells(card.mask, (background.shape[0], background.shape[1]))
    top, height = rows_of(cells)
    rows = np.arange(len(cells))[:, None]
    stands = top + height < len(cells)  # otherwise it goes on below the photo
    is_foot = stands & (rows >= top + (1 - _FEET_SHARE) * height - 1)
    is_outline = cells & grown(~cells, 1)
    return is_outline & (card.disparity - background < np.where(is_foot, _FEET_GAP, _SIDE_GAP))
