"""What covers the background of each frame, on the coarse grid: the selected objects, their shadows, and subjects that move."""

import functools
from typing import NamedTuple

import numpy as np

from vidgen.media.imaging.conditions import resize_labels
from vidgen.media.imaging.masks import closed, distance_to, grown, share_by_component, union
from vidgen.models.scene.camera import BackgroundMotion
from vidgen.models.scene.changes import find_change
from vidgen.models.scene.compositing import resized
from vidgen.models.scene.edits import Selection
from vidgen.models.scene.layout import objects_in
from vidgen.models.scene.passers_by import ChangedAreas, find_changed_areas, find_passers_by
from vidgen.models.scene.shadows import find_shadow
from vidgen.models.scene.store import CACHED_FRAMES, Scene
from vidgen.models.scene.traces import traces_of
from vidgen.system import progress

_TRACE_SIDES = 0.006
"""Blur, chroma subsampling and errors of labels leave traces of an object this far outside its mask."""
_MIN_COVERAGE = 0.25
"""Share of a cell that objects must cover for it to be theirs."""
_MAX_GAP_CELLS = 4.0
"""A narrower gap in a mask is removed with it: labels often leave out a collar or a strap."""
_SHADOW_RIM_CELLS = 2.0
_SUBJECT_RIM_CELLS = 1.5
_MIN_MOVING_SHARE = 0.5
"""A subject of which less moves is part of the background."""


class _Surroundings(NamedTuple):
    """What one frame tells about the cells around the objects. Shadow and traces may still hold parts of passers-by."""

    shadow: np.ndarray
    traces: np.ndarray
    changed: ChangedAreas


class Foreground:
    """Each of its masks, bool [h,w], is made from those before it: objects, motion, shadow and traces, passers-by, cells.

    Args:
        grow_pixels, has_shadows: `grow` and `shadows` of an `Edit`.

    Attributes:
        margin_pixels: how far the objects reach beyond their masks.
        objects: the cells of a frame that the selection covers.
        motion: of the background around those.
        cells: those that are `removed`, and those of other subjects that move.
    """

    def __init__(self, scene: Scene, selection: Selection, grow_pixels: float, has_shadows: bool, has_traces: bool = True) -> None:
        self._scene = scene
        self._selection = selection
        self._has_shadows = has_shadows
        self._has_traces = has_traces
        self.margin_pixels = grow_pixels + max(1.0, _TRACE_SIDES * min(scene.size))
        self.objects = functools.lru_cache(CACHED_FRAMES)(self._objects)
        self.motion = BackgroundMotion(scene, self.objects)
        self._surroundings = functools.lru_cache(CACHED_FRAMES)(self._find_surroundings)
        self._passers_by = functools.lru_cache(CACHED_FRAMES)(self._find_passers_by)
        self.cells = functools.lru_cache(CACHED_FRAMES)(self._cells)

    def selected(self, index: int) -> np.ndarray:
        """The pixels of the selection, bool [H,W]."""
        return self._selection.mask(self._scene.maps(index))

    def shadow(self, index: int) -> np.ndarray:
        """The cells that the selection darkens."""
        return self._surroundings(index).shadow & ~self._passers_by(index)

    def traces(self, index: int) -> np.ndarray:
        """The cells of what hangs on the objects outside their masks."""
        return self._surroundings(index).traces & ~self._passers_by(index)

    def removed(self, index: int) -> np.ndarray:
        """The cells of the objects, their shadows and their traces."""
        return self.objects(index) | self.shadow(index) | self.traces(index)

    @functools.cached_property
    def barest_frames(self) -> np.ndarray:
        """For each cell, the first frame in which the selection is furthest from it, int [h,w]; -1 if it is always covered."""
        frames = np.full(self._scene.grid, -1)
        furthest = np.zeros(self._scene.grid, np.float32)
        for index in progress.follow(range(self._scene.num_frames), "looking for empty frames", self._scene.num_frames):
            distance = distance_to(resize_labels(self.selected(index), self._scene.grid))
            frames[distance > furthest] = index
            furthest = np.maximum(furthest, distance)
        return frames

    def nearest_to(self, index: int, mask: np.ndarray) -> np.ndarray:
        """The cells that are nearer to a mask, bool [H,W], than to the rest of the selection."""
        own = resized(mask, self._scene.grid) > 0
        rest = resized(self.selected(index) & ~mask, self._scene.grid) > 0
        return distance_to(own) <= distance_to(rest)

    def _objects(self, index: int) -> np.ndarray:
        cells = resized(grown(self.selected(index), self.margin_pixels), self._scene.grid) > _MIN_COVERAGE
        return _without_gaps(cells)

    def _find_surroundings(self, index: int) -> _Surroundings:
        objects = self.objects(index)
        shadow = nothing = np.zeros_like(objects)
        change = None
        if self._has_shadows and objects.any():
            shadow = grown(find_shadow(self._scene, self.motion, self.objects, index), _SHADOW_RIM_CELLS)
        if self._has_traces and objects.any():
            change = find_change(self._scene, self.motion, self.objects, index)
        if change is None:
            return _Surroundings(shadow, traces=nothing, changed=ChangedAreas(nothing))
        known = objects | shadow
        traces = union((traces_of(component, known, change) for component in objects_in(objects)), objects.shape)
        traces |= _without_gaps(known | traces) & ~known
        return _Surroundings(shadow, traces, find_changed_areas(objects, shadow, change))

    def _find_passers_by(self, index: int) -> np.ndarray:
        shadow, traces, _ = self._surroundings(index)
        claimed = (shadow | traces) & ~self.objects(index)
        return find_passers_by(lambda other: self._surroundings(other).changed, index, self._scene.num_frames, claimed)

    def _cells(self, index: int) -> np.ndarray:
        labels = resize_labels(self._scene.maps(index).labels, self._scene.grid)
        others = np.isin(labels, self._scene.layout.subjects) & ~self.objects(index)
        if not others.any():
            return self.removed(index)
        moving = share_by_component(others, self.motion.moving(index)) > _MIN_MOVING_SHARE
        return self.removed(index) | grown(moving, _SUBJECT_RIM_CELLS)


def _without_gaps(cells: np.ndarray) -> np.ndarray:
    return closed(cells, _MAX_GAP_CELLS / 2)
