"""The objects of one class: people, two-wheelers, traffic lights or signs, each tracked so that it keeps its look.

In each frame, the sprites first follow their outlines. What they leave unexplained gets new sprites, nearest first, as whole
silhouettes that hide one another: so a row of parked bicycles is drawn as several, also without instances. Then each
becomes a layer.
"""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.masks import Component, blurred, components, feathered, grown
from vidgen.streets.coordinates import grid
from vidgen.streets.drawing.blobs import Blob, blobs_of
from vidgen.streets.drawing.casting import Casting
from vidgen.streets.drawing.crowds import posed
from vidgen.streets.drawing.following import Follower
from vidgen.streets.drawing.lamps import lens_glow
from vidgen.streets.drawing.layers import ObjectLayer, Tier
from vidgen.streets.drawing.ownership import Ownership
from vidgen.streets.drawing.sprite import Reach, Sprite
from vidgen.streets.drawing.tracking import SLACK_PX, Track
from vidgen.streets.library.retrieval import Retrieval
from vidgen.streets.planning.egomotion import Geometry
from vidgen.streets.planning.instances import shift
from vidgen.streets.planning.plan import Plan

_MIN_OBJECT = 0.006
"""Frame widths. A speck with less area than a square of this side gets no sprite."""
_KEEP_FRAMES = 3
"""A hidden sprite is kept for this many frames."""
_SETTLING_FRAMES = 4
"""A younger vehicle may still be coming out from behind another."""
_FIRST_STEPS = 8
"""Of fitting traffic when it appears."""
_OWN_LANE = 1.3
"""Camera heights to each side."""
_PERSON_M, _TWO_WHEELER_M = 1.72, 1.05
_PIXEL_MEMORY = 0.85
_WALKING_HEIGHTS = (0.06, 0.07)
"""Frame widths. Between these, a person goes from the picture's own outline to that of the label map, whose legs move."""
_OUTLINE_BLUR_PX = 0.7


class Sprites:
    """The objects of one class in one shot."""

    def __init__(self, label: int, retrieval: Retrieval, *, for_lighting: bool = False) -> None:
        self._for_lighting = for_lighting
        self._identities = retrieval.identities
        self._casting = Casting(label, retrieval)
        self._follower = Follower(self._casting)
        self._sprites: list[Sprite] = []  # from near to far
        self._keeps_left = False
        self._mask: np.ndarray = np.zeros((0, 0), bool)

    def step(self, plan: Plan) -> list[ObjectLayer]:
        """Move on to the next frame."""
        frame, previous_mask = plan.geometry, self._mask
        self._keeps_left = plan.keeps_left
        self._focal_px = plan.pinhole.focal_length * frame.labels.shape[1]
        self._casting.is_green = plan.drives_on
        self._mask = frame.labels == self._casting.label
        self._sprites = [sprite for sprite in self._sprites if sprite.frames_hidden < _KEEP_FRAMES]
        for sprite in self._sprites:
            sprite.grow_older()
        instances = plan.instances if self._casting.is_traffic else None
        blobs = blobs_of(self._mask, instances, ~frame.objects, are_people=self._casting.walks)
        if self._sprites and not np.array_equal(self._mask, previous_mask):
            self._drop_collisions()
            self._sprites = self._follower.follow(self._sprites, self._mask, blobs, frame)
        if not blobs:
            return []
        ownership = Ownership(self._mask.shape, self._sprites)
        for blob in reversed(blobs):
            self._sprites += self._newcomers(blob, ownership, frame, is_instance=len(blobs) > 1)
        return self._layers(ownership, frame)

    def _drop_collisions(self) -> None:
        """Of two vehicles in one place, keep the one that has been seen more."""
        if not self._casting.has_wheels:
            return
        shown = [sprite for sprite in self._sprites if sprite.frames_hidden <= 1]
        for sprite in shown:
            rivals = (other for other in shown if other.num_pixels > sprite.num_pixels and other.track.collides(sprite.track))
            if sprite.age >= _SETTLING_FRAMES and any(rivals):
                self._sprites.remove(sprite)

    # -- new sprites --------------------------------------------------------------------------------------------------

    def _newcomers(self, blob: Blob, ownership: Ownership, frame: Geometry, *, is_instance: bool) -> list[Sprite]:
        """Sprites for what none reaches, and for an instance that is mostly uncovered."""
        distances_px = ownership.distances_px[blob.area.window][blob.area.mask]
        is_new_object = is_instance and np.mean(distances_px > SLACK_PX) > 0.5
        if not is_new_object and np.count_nonzero(np.isinf(distances_px)) < self._min_pixels:
            return []
        areas = blob.parts_in(ownership.distances_px > SLACK_PX, self._min_pixels)
        sprites = []
        if is_new_object and areas:
            largest = max(areas, key=lambda area: area.num_pixels)
            areas.remove(largest)
            sprites.append(self._new_sprite(largest, blob, ownership, frame))
        return sprites + self._explain(areas, blob, ownership, frame)

    def _explain(
        self, areas: list[Component], blob: Blob, ownership: Ownership, frame: Geometry, replaced: int | None = None
    ) -> list[Sprite]:
        """New sprites, nearest first, until they reach all of some areas of a blob but for specks."""
        sprites = []
        while areas:
            area = areas.pop()
            if np.count_nonzero(area.mask & np.isinf(ownership.distances_px[area.window])) < self._min_pixels:
                continue
            sprites.append(self._new_sprite(area, blob, ownership, frame, replaced))
            rest = area.mask & (ownership.distances_px[area.window] > sprites[-1].track.tolerance_px)
            if self._casting.is_traffic and np.count_nonzero(rest) < area.num_pixels:
                areas += shift(components(rest, self._min_pixels), area.box)
        return sprites

    def _new_sprite(
        self, area: Component, blob: Blob, ownership: Ownership, frame: Geometry, replaced: int | None = None
    ) -> Sprite:
        """A sprite for the nearest object in an area; it is added to `ownership`."""
        is_oncoming = self._is_on_the_oncoming_side(area.box, frame)
        view, box_px = self._casting.choose(area, frame, is_oncoming, replaced)
        if self._casting.is_traffic:
            width_px, height_px = view.texture.size_px
            track = Track(view.silhouette, box_px, known_aspect=width_px / height_px if self._casting.walks else None)
            is_around_area = ((blob.outline_px > area.box[:2] - 1) & (blob.outline_px < area.box[2:] + 1)).all(axis=1)
            for _ in range(_FIRST_STEPS):
                track.fit(blob.outline_px[is_around_area], num_steps=1)
        else:
            track = Track(area.mask, box_px)
        sprite = Sprite(track, view, identity=next(self._identities) if self._casting.is_traffic else None)
        ownership.add(sprite)
        return sprite

    def _is_on_the_oncoming_side(self, box_px: np.ndarray, frame: Geometry) -> bool:
        disparity = max(0, box_px[3] / frame.labels.shape[1] - frame.camera.horizon)
        return bool((1 if self._keeps_left else -1) * frame.offset_of(box_px) > _OWN_LANE * disparity)

    def _replace(self, old: Sprite, reach: Reach, own: np.ndarray, frame: Geometry) -> None:
        """Explain the pixels of a sprite anew. Its successors resemble it and go on with its motion, and the first fades in."""
        mask = np.zeros_like(self._mask)
        mask[reach.window] = own
        (blob,) = blobs_of(mask, None, ~frame.objects)
        successors = self._explain(blob.parts_in(mask, self._min_pixels), blob, Ownership(mask.shape), frame, old.view.number)
        for sprite in successors:
            sprite.track.velocity_px = old.track.velocity_px
            sprite.age = old.age
        if successors:
            successors[0].fade_from(old.view)
            successors[0].identity = old.identity
        place = self._sprites.index(old)
        self._sprites[place : place + 1] = successors

    @property
    def _min_pixels(self) -> int:
        return max(1, round((_MIN_OBJECT * self._mask.shape[1]) ** 2))

    # -- drawing ------------------------------------------------------------------------------------------------------

    def _layers(self, ownership: Ownership, frame: Geometry) -> list[ObjectLayer]:
        """The sprites that own any pixels. Those that no longer fit are replaced from the next frame on."""
        layers = []
        for number, (sprite, reach) in enumerate(zip(list(self._sprites), ownership.reaches, strict=True)):
            own = self._mask[reach.window] & (ownership.owners[reach.window] == number)
            if not own.any():
                continue
            sprite.frames_hidden = 0
            sprite.num_pixels = _PIXEL_MEMORY * sprite.num_pixels + np.count_nonzero(own)
            layers.append(self._layer(sprite, reach, own))
            if sprite.is_outgrown(reach, own, ~frame.objects[reach.window]) or self._casting.shows_wrong_signal(sprite.view.number):
                self._replace(sprite, reach, own, frame)
        return layers

    def _layer(self, sprite: Sprite, reach: Reach, own: np.ndarray) -> ObjectLayer:
        """It has the crisp and steady outline of its picture, as far as the labels allow. A near person has that of the labels."""
        track, picture = sprite.track, sprite.picture(reach.window)
        if self._casting.walks:
            picture = posed(picture, own)
        allowed = feathered(grown(self._mask[reach.window], track.tolerance_px), track.tolerance_px)
        alpha = allowed * picture[..., 3] / np.float32(255)
        if self._casting.walks:
            nearness = float(np.interp(track.size_px[1] / self._mask.shape[1], _WALKING_HEIGHTS, (0, 1)))
            alpha += nearness * (blurred(own, _OUTLINE_BLUR_PX) - alpha)
        colors = cv2.cvtColor(picture, cv2.COLOR_RGBA2RGB)
        flow = sprite.flow_at(grid(*self._mask.shape)[reach.window] * self._mask.shape[1])
        tier = Tier.TWO_WHEELERS if self._casting.has_wheels else Tier.PEOPLE_AND_SIGNS
        height_m = _PERSON_M if self._casting.walks else _TWO_WHEELER_M
        depth_m = float(self._focal_px * height_m / track.size_px[1]) if self._casting.is_traffic else None
        glow = lens_glow(colors) if self._for_lighting and self._casting.is_signal else None
        return ObjectLayer(
            self._casting.label, reach.window, colors, alpha, flow, (tier, track.box_px[3]), sprite.identity, depth_m, glow=glow
        )
