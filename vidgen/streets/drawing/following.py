"""Moves the sprites of one class on to the next frame: each is predicted, and fitted to its part of the outline."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from vidgen.imaging.association import associate
from vidgen.streets.drawing.blobs import Blob
from vidgen.streets.drawing.casting import Casting
from vidgen.streets.drawing.ownership import Ownership
from vidgen.streets.drawing.placement import match_of
from vidgen.streets.drawing.sprite import Sprite
from vidgen.streets.drawing.tracking import SLACK_PX
from vidgen.streets.planning.egomotion import Geometry

_SECOND_STEPS, _LATER_STEPS = 6, 3
"""Of fitting a sprite: while its velocity is unknown, and later."""
_VELOCITY_GAIN = 0.4
"""Share of a box's unforeseen motion that goes into its velocity; outlines jitter."""
_HEAD_START_PX = 2 * SLACK_PX
"""Of the nearer of two sprites, so that two that are almost abreast do not swap in each frame."""


class Follower:
    """Follows one class through one shot."""

    def __init__(self, casting: Casting) -> None:
        self._casting = casting

    def follow(self, sprites: list[Sprite], mask: np.ndarray, blobs: list[Blob], frame: Geometry) -> list[Sprite]:
        """Move sprites onto the mask of their class. Returns them from near to far."""
        for sprite in sprites:
            self._predict(sprite, self._moved_by_camera(sprite.track.box_px, frame), mask)
        for sprite, outline_px in outlines_of(sprites, blobs, mask.shape):
            self._fit(sprite, outline_px)
        order = np.argsort([_HEAD_START_PX * rank - sprite.track.box_px[3] for rank, sprite in enumerate(sprites)])
        return [sprites[number] for number in order]

    def _moved_by_camera(self, box_px: np.ndarray, frame: Geometry) -> np.ndarray:
        width = frame.labels.shape[1]
        corners = box_px.reshape(2, 2) / width
        if self._casting.is_traffic:
            disparity = max(0, corners[1, 1] - frame.camera.horizon)
        else:
            by_column = frame.stixels.get(self._casting.label, np.zeros(1))
            disparity = by_column.take(int(corners[:, 0].mean() * len(by_column)), mode="clip")
        return box_px + width * (corners - frame.camera.previous(corners, np.full(2, disparity))).ravel()

    def _predict(self, sprite: Sprite, if_standing_px: np.ndarray, mask: np.ndarray) -> None:
        """Of new traffic it is not known whether it stands or drives along, so the mask decides."""
        track = sprite.track
        if self._casting.is_traffic and sprite.is_new:
            guesses_px = np.array([if_standing_px, track.box_px])
            track.velocity_px = guesses_px[match_of(sprite.view.silhouette, guesses_px, mask).argmax()] - if_standing_px
        track.box_px = if_standing_px + track.velocity_px

    def _fit(self, sprite: Sprite, outline_px: np.ndarray) -> None:
        track = sprite.track
        shown_share = min(1.0, float(len(outline_px) / (2 * track.size_px.sum())))
        surprise_px = track.fit(outline_px, _SECOND_STEPS if sprite.is_new else _LATER_STEPS)
        gain = 1 if sprite.is_new else _VELOCITY_GAIN
        track.velocity_px = shown_share * (track.velocity_px + gain * surprise_px)  # hidden ones coast to rest


def outlines_of(sprites: list[Sprite], blobs: list[Blob], size: tuple[int, ...]) -> Iterator[tuple[Sprite, np.ndarray]]:
    """Each sprite with its part of the outline: of the blob that it overlaps most, the points that are nearest to it."""
    chosen = associate(_shared_pixels(sprites, blobs, size), may_split=True).previous if len(blobs) > 1 else [0] * len(sprites)
    for number, blob in enumerate(blobs):
        members = [sprite for sprite, its_blob in zip(sprites, chosen, strict=True) if its_blob == number]
        if not members or not len(blob.outline_px):
            continue
        distances_px = np.stack([sprite.track.distance(blob.outline_px[None])[0, :, 0] for sprite in members])
        nearest = distances_px.argmin(axis=0)
        for member, sprite in enumerate(members):
            is_near = distances_px[member] < sprite.track.size_px.mean() / 2
            yield sprite, blob.outline_px[(nearest == member) & is_near]


def _shared_pixels(sprites: list[Sprite], blobs: list[Blob], size: tuple[int, ...]) -> np.ndarray:
    """How many pixels of each blob each sprite owns, [blobs,sprites]."""
    owners = Ownership(size, sprites).owners
    counts = [np.bincount(owners[blob.area.window][blob.area.mask] + 1, minlength=len(sprites) + 1) for blob in blobs]
    return np.stack(counts)[:, 1:]
