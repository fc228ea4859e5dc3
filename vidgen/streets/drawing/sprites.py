"""The signs or traffic lights of one class, each tracked so that it keeps its look.

A sprite moves with the camera, and is then fitted to the areas of its class that it meets. An area that meets none gets a new one.
"""

from __future__ import annotations

import numpy as np

from vidgen.imaging.association import box_overlaps
from vidgen.imaging.masks import Component, distance_to
from vidgen.streets.coordinates import grid
from vidgen.streets.drawing.casting import Casting
from vidgen.streets.drawing.lamps import lens_glow
from vidgen.streets.drawing.layers import ObjectLayer, Tier
from vidgen.streets.drawing.sprite import Sprite
from vidgen.streets.library.index import cut_sides
from vidgen.streets.library.retrieval import Retrieval
from vidgen.streets.planning.egomotion import Geometry
from vidgen.streets.planning.instances import sparse_components
from vidgen.streets.planning.plan import Plan

_MIN_OBJECT = 0.006
"""Frame widths. A speck with less area than a square of this side gets no sprite."""
_MAX_AREAS = 100
_PATIENCE_FRAMES = 3
"""For how long a sprite is kept while it is hidden, or fits badly."""
_MIN_IOU, _DUPLICATE_IOU = 0.55, 0.4
_OUTWARD = np.array([-1, -1, 1, 1])


class Sprites:
    """The objects of one class in one shot."""

    def __init__(self, label: int, retrieval: Retrieval, *, for_lighting: bool = False) -> None:
        self._casting = Casting(label, retrieval)
        self._glows = for_lighting and self._casting.is_signal
        self._sprites: list[Sprite] = []
        self._boxes_px = np.zeros((0, 4))

    def step(self, plan: Plan) -> list[ObjectLayer]:
        """Move on to the next frame."""
        frame, previous_boxes_px = plan.geometry, self._boxes_px
        self._casting.is_green = plan.drives_on
        mask = frame.labels == self._casting.label
        areas = sparse_components(mask, round((_MIN_OBJECT * mask.shape[1]) ** 2))
        areas = sorted(areas, key=lambda area: -area.num_pixels)[:_MAX_AREAS]
        self._boxes_px = np.reshape([area.box for area in areas], (-1, 4))
        has_moved = not np.array_equal(self._boxes_px, previous_boxes_px)
        for sprite in self._sprites:
            sprite.age += 1
            sprite.previous_box_px = sprite.box_px
            if has_moved:
                sprite.box_px = self._move_with_camera(sprite.box_px, frame) + sprite.velocity_px

        ious = box_overlaps(np.array([one.box_px + one.tolerance_px * _OUTWARD for one in self._sprites]), self._boxes_px)
        meets = (ious > 0) & ((ious == ious.max(axis=0, initial=0)) | (ious == ious.max(axis=1, keepdims=True, initial=0)))
        is_shared = meets.sum(axis=0) > 1
        for number, (sprite, is_own) in enumerate(zip(self._sprites, meets, strict=True)):
            sprite.frames_hidden = 0 if is_own.any() else sprite.frames_hidden + 1
            if is_own.any():
                if has_moved:
                    _follow(sprite, self._boxes_px[is_own], mask.shape, is_shared=is_shared[is_own].any())
                self._sprites[number] = self._review(sprite, areas[ious[number].argmax()], frame)
        self._drop_lost_and_duplicates()
        self._sprites += [
            Sprite(self._casting.choose(areas[new], frame), areas[new].box) for new in np.flatnonzero(~meets.any(axis=0))
        ]
        return [layer for sprite in self._sprites if (layer := self._layer(sprite, mask))]

    def _move_with_camera(self, box_px: np.ndarray, frame: Geometry) -> np.ndarray:
        width = frame.labels.shape[1]
        corners = box_px.reshape(2, 2) / width
        by_column = frame.stixels.get(self._casting.label, np.zeros(1))
        disparity = by_column.take(int(corners[:, 0].mean() * len(by_column)), mode="clip")
        return box_px + width * (corners - frame.camera.previous(corners, np.full(2, disparity))).ravel()

    def _review(self, sprite: Sprite, area: Component, frame: Geometry) -> Sprite:
        """Keep a sprite, or let a similar one fade in if it no longer fits or shows the wrong signal."""
        is_unfit = sprite.frames_unfit >= _PATIENCE_FRAMES
        if not is_unfit and not sprite.is_distorted and not self._casting.shows_wrong_signal(sprite.view.number):
            return sprite
        view = self._casting.choose(area, frame, sprite.view.number)
        return Sprite(view, area.box if is_unfit else sprite.box_px, fading=sprite.view)

    def _drop_lost_and_duplicates(self) -> None:
        sprites = [sprite for sprite in self._sprites if sprite.frames_hidden <= _PATIENCE_FRAMES]
        boxes_px = np.array([sprite.box_px for sprite in sprites])
        is_duplicate = np.triu(box_overlaps(boxes_px, boxes_px) > _DUPLICATE_IOU, 1).any(axis=0)
        self._sprites = [sprites[number] for number in np.flatnonzero(~is_duplicate)]

    def _layer(self, sprite: Sprite, mask: np.ndarray) -> ObjectLayer | None:
        """Draw a sprite with the crisp and steady outline of its picture, as far as the labels allow."""
        left, top, right, bottom = (sprite.box_px + _OUTWARD).clip(0, mask.shape[::-1] * 2).astype(int).tolist()
        window = np.s_[top:bottom, left:right]
        if not mask[window].any():
            return None
        colors, alpha = sprite.picture(window)
        alpha *= (2 - distance_to(mask[window], rough=True) / sprite.tolerance_px).clip(0, 1)
        flow = sprite.flow_at(grid(*mask.shape)[window] * mask.shape[1])
        glow = lens_glow(colors) if self._glows else None
        return ObjectLayer(self._casting.label, window, colors, alpha, flow, (Tier.SIGNS, bottom), glow=glow)


def _follow(sprite: Sprite, boxes_px: np.ndarray, size: tuple[int, ...], *, is_shared: bool) -> None:
    """Fit a sprite to the boxes [N,4] of its areas. If it shares one with another sprite, it need not fill it."""
    sides_px = np.append(boxes_px[:, :2].min(axis=0), boxes_px[:, 2:].max(axis=0))
    sprite.fit(sides_px, is_seen=~cut_sides(sides_px, size))
    iou = box_overlaps(sprite.box_px.clip(0, size[::-1] * 2) + _OUTWARD, sides_px + _OUTWARD).item()
    sprite.frames_unfit = sprite.frames_unfit + 1 if iou < _MIN_IOU / (4 if is_shared else 1) else 0
