"""Cards: the textured planes that cover a surface, each cut from one photo.

The ground is covered by horizontal bands, and upright classes by vertical strips. A card moves by the homography of its plane. It
is textured for its *close-up*, the view in which it will reach the edge of the frame, so it keeps its windows from far to near,
and arrives sharp. Compare Mallya et al., "World-Consistent Video-to-Video Synthesis", ECCV 2020.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.streets.coordinates import scaling, transformed
from vidgen.streets.textures import Texture

X, Y = 0, 1
"""The axes of a position. Depth changes along Y on the ground, and along X on what stands upright."""
CELL_PX = 4
"""Cards are laid out on cells of this side."""
CLOSE_UP_EXTENT = (-0.5, 1.5)
"""Frame widths. Textures cover no more of a close-up than this."""
_MIN_GAP_CELLS = 24
_UNNOTICED_MIRRORING = 0.1
"""Share of its size by which a texture may be mirrored at its edges before that shows."""
_TRANSLUCENT_DISTANCE = 100.0
"""Frame widths; beyond any gap, so that a card that is still fading in never fills one."""


@dataclass
class Card:
    """A textured plane.

    Attributes:
        photo: the number of the one that it is cut from.
        close_up, first_close_up: the homography from the frame into the close-up, now and when the card was chosen.
        into_texture_px: from there into the texture.
        box: its extent in the frame, as the positions (left, top) and (right, bottom).
        cells: the positions at which the frame shows it, [N,2].
        last_step: the homography into the previous frame; None while it is new.
        material: of a wall that will be lit; it has the size of the texture.
    """

    photo: int
    texture: Texture
    close_up: np.ndarray
    first_close_up: np.ndarray
    into_texture_px: np.ndarray
    box: np.ndarray
    cells: np.ndarray
    opacity: float
    frames_hidden: int = 0
    last_step: np.ndarray | None = None
    material: Texture | None = None

    def inset(self, positions: np.ndarray) -> np.ndarray:
        """How far positions [N,2] lie inside its box; negative outside."""
        x, y = positions.T
        (left, top), (right, bottom) = self.box
        return np.minimum(np.minimum(x - left, right - x), np.minimum(y - top, bottom - y))

    def has_texture(self, positions: np.ndarray) -> np.ndarray:
        """Whether positions lie on its texture, or so near that its mirror image does not show."""
        in_close_up = transformed(self.close_up, positions).clip(*CLOSE_UP_EXTENT)
        shares = transformed(self.into_texture_px, in_close_up) / self.texture.size_px
        return np.maximum(*np.abs(shares - 0.5).T) < 0.5 + _UNNOTICED_MIRRORING

    def move(self, into_previous: np.ndarray, depth_axis: int) -> None:
        """Follow the homography of its plane. An end beyond the frame moves as the visible end does."""
        self.last_step = into_previous
        self.close_up = self.close_up @ into_previous
        visible = self.cells[:, depth_axis]
        ends = np.tile(self.cells[len(self.cells) // 2], (2, 1))
        ends[:, depth_axis] = self.box[:, depth_axis].clip(visible.min(), visible.max())
        # Two fixed-point steps invert the homography; its exact inverse would fling a near end behind the camera.
        moved = 2 * ends - transformed(into_previous, ends)
        self.box[:, depth_axis] += (moved - transformed(into_previous, moved))[:, depth_axis]

    def flow_at(self, positions: np.ndarray) -> np.ndarray:
        """How far positions [N,2] lie from where they were, in frame widths."""
        assert self.last_step is not None
        return transformed(self.last_step, positions) - positions if len(positions) else positions

    def paint(self, canvas: np.ndarray, material: np.ndarray, is_own: np.ndarray, cell_alpha: np.ndarray, mask: np.ndarray) -> None:
        """Blend its texture and its material into the pixels of a mask, uint8 [H,W], in and around its own cells."""
        height, width = mask.shape
        boxes = _boxes_around(is_own)
        boxes_px = np.minimum(CELL_PX * boxes, [width, height] * 2)
        middle_px = (boxes_px[:, :2].min(axis=0) + boxes_px[:, 2:].max(axis=0)) / 2
        into_texture_px = self.into_texture_px @ self.close_up @ scaling(1 / width)
        maps = [(canvas, self.texture.views(into_texture_px, boxes_px, middle_px))]
        if self.material is not None:
            maps.append((material, self.material.views(into_texture_px, boxes_px, middle_px)))
        for left, top, right, bottom in boxes.tolist():
            window = np.s_[CELL_PX * top : CELL_PX * bottom, CELL_PX * left : CELL_PX * right]
            rows, columns = mask[window].shape
            alpha = cv2.resize(cell_alpha[top:bottom, left:right], None, fx=CELL_PX, fy=CELL_PX)[:rows, :columns]
            is_opaque = cv2.minMaxLoc(alpha, mask[window])[0] == 1
            for target, views in maps:
                pixels = next(views) if is_opaque else cv2.blendLinear(next(views), target[window], alpha, 1 - alpha)
                cv2.copyTo(pixels, mask[window], target[window])


def _boxes_around(cells: np.ndarray) -> np.ndarray:
    """Cover a mask and its rim with disjoint boxes [N,4], one for each run of columns."""
    cells = cv2.dilate(cells.view(np.uint8), np.ones((3, 3), np.uint8))
    columns = np.flatnonzero(cells.max(axis=0))
    boxes = []
    for run in np.split(columns, np.flatnonzero(np.diff(columns) > _MIN_GAP_CELLS) + 1):
        _, top, _, height = cv2.boundingRect(cells[:, run[0] : run[-1] + 1])
        boxes.append((run[0], top, run[-1] + 1, top + height))
    return np.array(boxes)


def zoom_of(homography: np.ndarray, positions: np.ndarray, depth_axis: int) -> np.ndarray:
    """By how much a homography enlarges lengths across the axis of depth; negative behind the camera."""
    across = 1 - depth_axis
    return homography[across, across] / (positions @ homography[2, :2] + homography[2, 2] + 1e-9)


def shares_of(cards: Sequence[Card], positions: np.ndarray, seam: float) -> np.ndarray:
    """The share of each card at each position, float32 [cards,N]. Later cards lie on top, and the nearest one goes on into gaps.

    Args:
        seam: the width over which cards blend, in frame widths.
    """
    insets = np.array([card.inset(positions) for card in cards], np.float32)
    opacities = np.array([[card.opacity] for card in cards], np.float32)
    shares = opacities * (insets / seam).clip(0, 1)
    uncovered = np.ones(len(positions), np.float32)
    for share in shares[::-1]:
        share *= uncovered
        uncovered -= share

    nearness = insets - np.float32(_TRANSLUCENT_DISTANCE) * (opacities < 1)
    fills_gap = (1 + (nearness - nearness.max(axis=0)) / seam).clip(min=0)
    return (shares + uncovered * fills_gap / fills_gap.sum(axis=0)).astype(np.float32)
