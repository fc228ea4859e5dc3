"""Cars, people, poles and signs as real cutouts, each tracked so that it keeps its look.

A label map shows a row of parked cars as one area. It is explained front to back, by whole silhouettes that hide one another.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.streets.coordinates import grid, scaling, warped
from vidgen.streets.egomotion import Geometry
from vidgen.streets.library import components
from vidgen.streets.retrieval import Retrieval
from vidgen.streets.roles import Role
from vidgen.streets.settings import STREET
from vidgen.streets.textures import Texture, tiled
from vidgen.streets.tracking import SLACK, Track

_CROSS = cv2.getStructuringElement(cv2.MORPH_CROSS, (3, 3))


@dataclass(eq=False)
class _Sprite:
    """An object.

    Attributes:
        textures: that of its exemplar, after the one that is fading out, if any.
        least_misfit: the best that its silhouette has fitted so far.
        num_pixels: how many it has drawn lately.
    """

    track: Track
    exemplar: int | None
    textures: list[Texture]
    least_misfit: float = 2 * STREET.max_misfit
    num_pixels: float = 0
    age: int = 0
    frames_hidden: int = 0

    def reach(self, size: tuple[int, ...]) -> tuple[tuple[slice, slice], np.ndarray]:
        """A window of the frame around it, and each pixel's distance from its silhouette; infinite if it is too far to belong."""
        limit = 2 * SLACK + min(STREET.max_misfit * self.track.size.prod() ** 0.5, 2 * STREET.min_card * size[1])
        left, top = (self.track.box[:2] - limit).astype(int).clip(0, np.subtract(size[::-1], 1))
        right, bottom = (self.track.box[2:] + limit).astype(int).clip([left, top], None) + 1
        window = np.s_[top:bottom, left:right]
        distance = self.track.distance(grid(*size)[window] * size[1])[..., 0]
        return window, np.where(distance < limit, distance, np.inf)

    def paint(self, canvas: np.ndarray, window: tuple[slice, slice], mask: np.ndarray) -> None:
        """Draw it into the masked pixels of a window."""
        left, top, width, height = cv2.boundingRect(mask.view(np.uint8))
        region, mask = (one[top : top + height, left : left + width] for one in (canvas[window], mask))
        corner = [window[1].start + left, window[0].start + top] - self.track.box[:2]
        for texture, opacity in zip(self.textures, (1, self.age / STREET.fade_frames), strict=False):
            density = texture.size_px / self.track.size
            pixels = texture.view(scaling(density, density * corner), mask.shape)
            np.copyto(region, cv2.addWeighted(pixels, opacity, region, 1 - opacity, 0), where=mask[..., None])

    def is_outgrown(self, distance: np.ndarray, own: np.ndarray, background: np.ndarray) -> bool:
        """Whether its exemplar has become blurred or distorted, or fits its `own` pixels much worse than it did."""
        is_wrong = own & (distance > SLACK) | background & (distance < -SLACK)
        misfit = float(np.count_nonzero(is_wrong) / np.count_nonzero(own | (distance < 0)))
        self.least_misfit, growth = min(self.least_misfit, misfit), self.track.growth
        is_blurred = growth.min() > STREET.max_distortion and (self.track.size / self.textures[-1].size_px).min() > STREET.max_zoom
        is_distorted = growth.max() > STREET.max_distortion * growth.min()
        return len(self.textures) == 1 and (is_blurred or is_distorted or misfit > self.least_misfit + STREET.max_misfit)


class Sprites:
    """The objects of one class in one shot."""

    def __init__(self, label: int, retrieval: Retrieval) -> None:
        self._label, self._retrieval = label, retrieval
        self._is_traffic = retrieval.library.roles[label] == Role.TRAFFIC
        self._sprites: list[_Sprite] = []  # front to back
        self._mask = np.zeros(0, bool)

    def draw(self, canvas: np.ndarray, frame: Geometry) -> None:
        """Move on to the next frame, and paint the pixels of the class."""
        library, mask = self._retrieval.library, frame.labels == self._label
        self._sprites = [sprite for sprite in self._sprites if sprite.frames_hidden < 3]
        for sprite in self._sprites:
            sprite.age, sprite.frames_hidden = sprite.age + 1, sprite.frames_hidden + 1
            if sprite.age >= STREET.fade_frames:
                del sprite.textures[:-1]
        if self._sprites and not np.array_equal(mask, self._mask):
            self._merge()
            self._follow(mask, frame)
        self._mask = mask
        if not mask.any():
            return
        canvas[mask] = self._retrieval.color(self._label)
        if self._label not in library.candidates and not library.is_person[self._label]:
            return
        reaches = [sprite.reach(mask.shape) for sprite in self._sprites]
        owners, distances = _nearest(reaches, mask.shape)
        if found := list(self._explain(mask & (distances > SLACK), mask & (owners < 0), frame)):
            self._sprites += found
            reaches += [sprite.reach(mask.shape) for sprite in found]
            owners, _ = _nearest(reaches, mask.shape)
        for number, (sprite, (window, distance)) in enumerate(zip(list(self._sprites), reaches, strict=True)):
            if (own := mask[window] & (owners[window] == number)).any():
                sprite.frames_hidden, sprite.num_pixels = 0, STREET.memory * sprite.num_pixels + np.count_nonzero(own)
                sprite.paint(canvas, window, own)
                if sprite.is_outgrown(distance, own, ~frame.objects[window]):
                    self._replace(sprite, mask & (owners == number), canvas, frame)

    def _follow(self, mask: np.ndarray, frame: Geometry) -> None:
        """Move the sprites with the scenery and by their own velocity, and fit each to the nearest part of the outline."""
        width, stixels = mask.shape[1], frame.stixels.get(self._label, np.zeros(1))
        tracks = [sprite.track for sprite in self._sprites]
        corners = np.reshape([track.box for track in tracks], (-1, 2, 2)) / width
        disparity = stixels.take((corners[..., :1].mean(axis=1) * len(stixels)).astype(int), mode="clip")
        if self._is_traffic:
            disparity = (corners[:, 1, 1:] - frame.camera.vanishing_point[1]).clip(min=0)
        for track, step in zip(tracks, width * (corners - frame.camera.previous(corners, disparity)), strict=True):
            track.box = track.box + step.ravel() + track.velocity
        if len(outline := _outline(mask, frame)):
            distances = np.stack([track.distance(outline[None])[0, :, 0] for track in tracks])
            nearest = distances.argmin(axis=0)
            for number, (sprite, track) in enumerate(zip(self._sprites, tracks, strict=True)):
                is_new = not track.velocity.any() and sprite.age == 1
                num_steps = (6 if is_new else 3) if self._is_traffic else 1
                points = outline[(nearest == number) & (distances[number] < track.size.mean() / 2)]
                change = track.fit(points, num_steps) * self._is_traffic * (1 if is_new else STREET.tracking_gain)
                track.velocity = (track.velocity + change) * min(1, len(points) / track.size.sum() / 2)  # hidden ones coast to rest
        order = np.argsort([2 * SLACK * rank - track.box[3] for rank, track in enumerate(tracks)])  # near equals do not swap
        self._sprites = [self._sprites[number] for number in order]

    def _explain(self, free: np.ndarray, needed: np.ndarray, frame: Geometry, replaced: int | None = None) -> Iterator[_Sprite]:
        """New sprites, nearest first, that are fitted to the `free` pixels until they reach the `needed` ones, but for specks."""
        least = max(1, (STREET.min_object * free.shape[1] / 2) ** 2)
        areas = list(components(free)) if np.count_nonzero(needed) >= least else []
        while areas:
            box, area = areas.pop()
            within = np.s_[box[1] : box[3], box[0] : box[2]]
            if np.count_nonzero(area & needed[within]) < least:
                continue
            exemplar, place = self._retrieval.exemplar(self._label, box, area, frame, replaced)
            pixels, silhouette = self._retrieval.cutout(exemplar)
            is_whole = self._is_traffic and exemplar is not None
            sprite = _Sprite(Track(silhouette if is_whole else area, place), exemplar, [Texture(cv2.convertScaleAbs(pixels))])
            if is_whole:
                outline = _outline(free, frame)
                outline = outline[((outline > box[:2] - 1) & (outline < box[2:] + 1)).all(axis=1)]
                for _ in range(8):
                    sprite.track.fit(outline, num_steps=1)
                _, distances = _nearest([sprite.reach(free.shape)], free.shape)
                needed, rest = needed & np.isinf(distances), area & (distances[within] > SLACK + STREET.shape_noise * len(area))
                if rest.sum() < area.sum():
                    areas += [(part + np.tile(box[:2], 2), piece) for part, piece in components(rest)]
            yield sprite

    def _merge(self) -> None:
        """Of two vehicles in one place, keep the one that has been seen more. A new one may still be coming out from behind it."""
        if self._is_traffic and not self._retrieval.library.is_person[self._label]:
            shown = [sprite for sprite in self._sprites if sprite.frames_hidden <= 1]
            for sprite in shown:
                rivals = (one for one in shown if one.num_pixels > sprite.num_pixels and one.track.collides(sprite.track))
                if sprite.age >= STREET.fade_frames / 2 and any(rivals):
                    self._sprites.remove(sprite)

    def _replace(self, old: _Sprite, own: np.ndarray, canvas: np.ndarray, frame: Geometry) -> None:
        """Explain the pixels of a sprite anew. Its successors resemble it, go on with its velocity, and fade in."""
        index = self._sprites.index(old)
        self._sprites[index : index + 1] = successors = list(self._explain(own, own, frame, old.exemplar))
        for sprite in successors:
            sprite.track.velocity, size = old.track.velocity, tuple(sprite.track.size[::-1])
            shown, known = (
                warped(one, scaling(1, sprite.track.box[:2]), size, cv2.INTER_NEAREST, cv2.BORDER_CONSTANT)
                for one in (canvas, own.view(np.uint8))
            )
            sprite.textures.insert(0, Texture(cv2.convertScaleAbs(tiled(shown.astype(np.float32), known > 0, (), 1))))
            if old.exemplar is None:  # a figure keeps its clothes
                sprite.textures[-1] = old.textures[-1]


def _nearest(reaches: list[tuple[tuple[slice, slice], np.ndarray]], size: tuple[int, ...]) -> tuple[np.ndarray, np.ndarray]:
    """For each pixel the first sprite that covers it, or else the nearest, or -1; and its distance."""
    owners, distances = np.full(size, -1, np.int16), np.full(size, np.inf, np.float32)
    for number, (window, distance) in enumerate(reaches):
        owners[window][distance.clip(min=0) < distances[window]] = number
        distances[window] = np.minimum(distances[window], distance.clip(min=0))
    return owners, distances


def _outline(mask: np.ndarray, frame: Geometry) -> np.ndarray:
    """Points float32 [N,2] on both sides of the border between a mask and the scenery. Other borders may be occlusions."""
    near_mask, near_scenery = (cv2.dilate(one.view(np.uint8), _CROSS).view(bool) for one in (mask, ~frame.objects))
    found = np.flatnonzero(mask & near_scenery | ~frame.objects & near_mask)
    rows, columns = np.divmod(found[:: 1 + len(found) // 30_000], mask.shape[1])  # OpenCV samples no more at once
    return np.stack([columns, rows], axis=1).astype(np.float32) + 0.5
