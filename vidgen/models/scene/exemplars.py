"""Kept objects that take the place of objects nobody filmed, such as a painted car.

An area gets the exemplar of its class with the most similar outline, and keeps it for as long as it fits.
"""

import functools
from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np

from vidgen.media.imaging.areas import scaled_box, values_of
from vidgen.media.imaging.association import associate, mask_overlaps
from vidgen.media.imaging.conditions import resize_image, resize_labels
from vidgen.media.imaging.masks import Component, blurred
from vidgen.models.scene.compositing import FADE_PER_FRAME, over, resized
from vidgen.models.scene.footage import MAX_CLASSES, Footage
from vidgen.models.scene.inpainting import inpainted
from vidgen.models.scene.layout import objects_in

_OUTLINE = (16, 16)
"""The size at which outlines are compared."""
_MAX_FRAME_SHARE = 0.08
"""A larger exemplar would look like a rigid cutout."""
_MIN_WHOLE_SHARE = 1 / 3
"""Of the pixels of a class. If fewer are in objects that the frame does not cut off, it is a surface."""
_MIN_FIT = 0.55
"""The `outline_fit` that a new exemplar needs. Below it, wheels and heads are in the wrong place."""
_MIN_KEPT_FIT = 0.495
"""Below this, an exemplar fades. It is lower, so that none comes and goes."""
_EDGE_BLUR_PIXELS = 0.6
_CACHED_EXEMPLARS = 96


@dataclass(frozen=True)
class Track:
    """An area of a label map, with the number of its exemplar."""

    label: int
    area: Component
    number: int
    opacity: float


@dataclass(frozen=True)
class _Exemplar:
    keyframe: int
    area: Component
    outline: np.ndarray


class Exemplars:
    """The separate objects in the keyframes of some footage.

    Attributes:
        of_class: those of a class; none for surfaces such as the sky, even if a piece of them is sometimes cut off.
    """

    def __init__(self, footage: Footage) -> None:
        self._footage = footage
        self.of_class = functools.cache(self._collect)
        self._pixels = functools.lru_cache(_CACHED_EXEMPLARS)(self._cut)

    def tracked(self, labels: np.ndarray, needed: np.ndarray, before: Sequence[Track] | None) -> list[Track]:
        """The tracks of the needed areas of a map, continuing those of the frame before, if there is one."""
        tracks = []
        for label in filter(self.of_class, values_of(labels[needed]).tolist()):
            areas = objects_in((labels == label) & needed)
            earlier = [track for track in before or () if track.label == label]
            association = associate(mask_overlaps([track.area for track in earlier], areas), may_split=True)
            for area, previous in zip(areas, association.previous, strict=True):
                if previous is None:
                    tracks.append(self._started(label, area, opacity=1 if before is None else FADE_PER_FRAME))
                else:
                    tracks.append(self._continued(earlier[previous], area))
        return [track for track in tracks if track is not None]

    def draw(self, frame: np.ndarray, track: Track) -> None:
        """Draw an exemplar into a frame of any size, stretched over its area."""
        mask = track.area.in_frame(self._footage.size)
        below = frame[scaled_box(track.area.window, mask.shape, frame.shape)]
        soft = mask * blurred(mask, _EDGE_BLUR_PIXELS)
        alpha = track.opacity * resized(soft[track.area.window], below.shape)
        below[:] = over(below, resize_image(self._pixels(track.label, track.number), below.shape[:2]), alpha)

    def _started(self, label: int, area: Component, opacity: float) -> Track | None:
        """With the sharpest of the exemplars that fit well, if there is any."""
        fits = self._fits(label, area)
        if fits.max() <= _MIN_FIT:
            return None
        sharpness = np.sqrt(self._scales(label, area).min(axis=1).clip(max=1))
        return Track(label, area, int((fits * sharpness * (fits > _MIN_FIT)).argmax()), opacity)

    def _continued(self, track: Track, area: Component) -> Track | None:
        """More opaque while its exemplar fits, and less if not; None once it has faded."""
        is_good = self._fits(track.label, area)[track.number] > _MIN_KEPT_FIT
        opacity = min(1, track.opacity + (FADE_PER_FRAME if is_good else -FADE_PER_FRAME))
        return replace(track, area=area, opacity=opacity) if opacity > 0 else None

    def _fits(self, label: int, area: Component) -> np.ndarray:
        outlines = np.stack([exemplar.outline for exemplar in self.of_class(label)])
        return outline_fit(resized(area.mask, _OUTLINE), outlines, self._scales(label, area))

    def _scales(self, label: int, area: Component) -> np.ndarray:
        """The height and width of each exemplar over those of an area, [N,2]."""
        return np.array([exemplar.area.mask.shape for exemplar in self.of_class(label)]) / area.mask.shape

    def _collect(self, label: int) -> list[_Exemplar]:
        height, width = self._footage.size
        found = []
        num_pixels = num_whole_pixels = 0
        for keyframe in self._footage.sampled_keyframes:
            mask = self._footage.labels(keyframe) == label
            num_pixels += int(mask.sum())
            for area in objects_in(mask):
                left, top, right, _ = area.box
                if top > 0 and area.num_pixels < _MAX_FRAME_SHARE * height * width:
                    found.append(_Exemplar(keyframe, area, resized(area.mask, _OUTLINE)))
                    num_whole_pixels += area.num_pixels if left > 0 and right < width else 0
        return found if label < MAX_CLASSES and num_whole_pixels > _MIN_WHOLE_SHARE * num_pixels else []

    def _cut(self, label: int, number: int) -> np.ndarray:
        """The box of an exemplar, with its colors going on beyond its outline."""
        exemplar = self.of_class(label)[number]
        frame = self._footage.keyframe(exemplar.keyframe)
        pixels = frame[scaled_box(exemplar.area.window, self._footage.size, frame.shape)]
        mask = resize_labels(exemplar.area.mask, pixels.shape[:2])
        return inpainted(pixels, ~mask, mask, textured=False)


def outline_fit(outline: np.ndarray, others: np.ndarray, scales: np.ndarray) -> np.ndarray:
    """Soft intersection over union of an outline [h,w] with others [N,h,w], over the root of their distortion; [N] in 0..1.

    Args:
        scales: [N,2], the height and width of each of the others over those of the first.
    """
    shared = np.minimum(outline, others).sum(axis=(1, 2)) / np.maximum(outline, others).sum(axis=(1, 2))
    return shared * np.sqrt(scales.min(axis=1) / scales.max(axis=1))
