"""Moves the sprites of one class on to the next frame: each is predicted, fitted to its part of the outline, and turned."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from vidgen.imaging.association import associate
from vidgen.streets.drawing import headings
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
_IN_PLAIN_VIEW = 1.0
"""A vehicle that is mostly hidden tells nothing of where it goes: its hidden sides are guesses."""
_ASPECT_GAIN = 0.3
"""Share of the change of a box's proportions that a vehicle takes on in one frame."""
_VIEW_HYSTERESIS = 3.0
"""Degrees by which another view must be better."""
_CROSSING = 35.0
"""Degrees. A more oblique car does not follow the road, and keeps pointing its way until it is seen to go the other."""
_OWN_LANE = 1.3
"""Camera heights to each side."""
_HEAD_START_PX = 2 * SLACK_PX
"""Of the nearer of two sprites, so that two that are almost abreast do not swap in each frame."""


class Follower:
    """Follows one class through one shot, and learns on which side of the road traffic comes toward the camera."""

    def __init__(self, casting: Casting) -> None:
        self._casting = casting
        self._votes_for_the_left = 1

    def follow(self, sprites: list[Sprite], mask: np.ndarray, blobs: list[Blob], frame: Geometry) -> list[Sprite]:
        """Move sprites onto the mask of their class. Returns them from near to far."""
        if_standing_px = [self._moved_by_camera(sprite.track.box_px, frame) for sprite in sprites]
        for sprite, box_px in zip(sprites, if_standing_px, strict=True):
            self._predict(sprite, box_px, mask)
        shown_shares = {sprite: self._fit(sprite, outline_px) for sprite, outline_px in outlines_of(sprites, blobs, mask.shape)}
        for sprite, box_px in zip(sprites, if_standing_px, strict=True):
            if self._casting.is_vehicle and len(sprite.views) and sprite.previous_box_px is not None:
                if shown_shares.get(sprite, 0) >= _IN_PLAIN_VIEW:
                    sprite.travel.add(*np.array([sprite.previous_box_px, box_px, sprite.track.box_px]) / mask.shape[1])
                self._turn(sprite, frame)
        order = np.argsort([_HEAD_START_PX * rank - sprite.track.box_px[3] for rank, sprite in enumerate(sprites)])
        return [sprites[number] for number in order]

    def is_in_the_oncoming_lane(self, box_px: np.ndarray, frame: Geometry) -> bool:
        """A guess for a vehicle that has not moved yet."""
        disparity = max(0, box_px[3] / frame.labels.shape[1] - frame.camera.horizon)
        toward_oncoming = -frame.offset_of(box_px) if self._votes_for_the_left >= 0 else frame.offset_of(box_px)
        return bool(toward_oncoming > _OWN_LANE * disparity)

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

    def _fit(self, sprite: Sprite, outline_px: np.ndarray) -> float:
        """Returns how much of its outline is in view: 1 from about half of it on."""
        track = sprite.track
        shown_share = min(1.0, float(len(outline_px) / (2 * track.size_px.sum())))
        surprise_px = track.fit(outline_px, _SECOND_STEPS if sprite.is_new else _LATER_STEPS)
        gain = 1 if sprite.is_new else _VELOCITY_GAIN
        track.velocity_px = shown_share * (track.velocity_px + gain * surprise_px)  # hidden ones coast to rest
        return shown_share

    def _turn(self, sprite: Sprite, frame: Geometry) -> None:
        """Let a vehicle face the way it travels, and show as much of its side as its box has room for.

        A short car would have to turn across the road to fill the box of a long one. It is stretched instead.
        """
        track = sprite.track
        offset = frame.offset_of(track.box_px)
        self._update_direction(sprite, offset)
        track.aspect += _ASPECT_GAIN * (track.size_px[0] / track.size_px[1] - track.aspect)
        view_headings, view_aspects = self._casting.shapes_of(sprite.views)
        own_obliquity = headings.obliquity_for(track.aspect, view_headings, view_aspects)
        usual_obliquity = headings.obliquity_for(track.aspect, *self._casting.usual_shapes)
        obliquity = min(own_obliquity, max(usual_obliquity, headings.bearing_of(offset)))
        sprite.heading = headings.heading_of(obliquity, sprite.is_oncoming, _points_right(sprite, obliquity, offset))
        self._show_nearest_view(sprite, view_headings)

    def _update_direction(self, sprite: Sprite, offset: float) -> None:
        """Believe what its travel shows. A vehicle that turns out to be oncoming votes for its side of the road."""
        if sprite.travel.is_oncoming is not None and sprite.travel.is_oncoming != sprite.is_oncoming:
            sprite.is_oncoming = sprite.travel.is_oncoming
            if sprite.is_oncoming:
                self._votes_for_the_left += 1 if offset < 0 else -1

    def _show_nearest_view(self, sprite: Sprite, view_headings: np.ndarray) -> None:
        """Fade to the view that suits its heading, if that is clearly better than the present one."""
        errors = headings.angle_between(view_headings, sprite.heading)
        present_error = headings.angle_between(np.array(sprite.view.heading), sprite.heading)
        if sprite.fading is None and errors.min() < present_error - _VIEW_HYSTERESIS:
            sprite.fade_from(sprite.view)
            sprite.view = self._casting.view(int(sprite.views[errors.argmin()]))
            sprite.track.take_shape(sprite.view.silhouette)


def _points_right(sprite: Sprite, obliquity: float, offset: float) -> bool:
    """Whether the front of a vehicle lies to the right of its rear; see `_CROSSING`."""
    if obliquity < _CROSSING:
        return headings.points_right_along_the_road(offset, sprite.is_oncoming)
    return sprite.heading > 0 if sprite.travel.goes_right is None else sprite.travel.goes_right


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
