"""What covers the background of each frame, on the coarse grid: the selected objects, their shadows, and subjects that move."""

from __future__ import annotations

import functools

import numpy as np

from vidgen import progress
from vidgen.imaging.conditions import resize_labels
from vidgen.imaging.masks import distance_to, grown, share_by_component
from vidgen.scene.camera import BackgroundMotion
from vidgen.scene.compositing import resized
from vidgen.scene.edits import Selection
from vidgen.scene.shadows import find_shadow
from vidgen.scene.store import CACHED_FRAMES, Scene
from vidgen.scene.traces import find_traces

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


class Foreground:
    """Each of its masks, bool [h,w], is made from those before it: objects, then motion, then shadow, then traces, then cells.

    Args:
        grow_pixels, has_shadows: `grow` and `shadows` of an `Edit`.

    Attributes:
        margin_pixels: how far the objects reach beyond their masks.
        objects: the cells of a frame that the selection covers.
        motion: of the background around those.
        shadow: the cells that the selection darkens.
        traces: the cells of what hangs on the objects outside their masks.
        cells: all three, and those of other subjects that move.
    """

    def __init__(self, scene: Scene, selection: Selection, grow_pixels: float, has_shadows: bool, has_traces: bool = True) -> None:
        self._scene = scene
        self._selection = selection
        self._has_shadows = has_shadows
        self._has_traces = has_traces
        self.margin_pixels = grow_pixels + max(1.0, _TRACE_SIDES * min(scene.size))
        self.objects = functools.lru_cache(CACHED_FRAMES)(self._objects)
        self.motion = BackgroundMotion(scene, self.objects)
        self.shadow = functools.lru_cache(CACHED_FRAMES)(self._shadow)
        self.traces = functools.lru_cache(CACHED_FRAMES)(self._traces)
        self.cells = functools.lru_cache(CACHED_FRAMES)(self._cells)

    def selected(self, index: int) -> np.ndarray:
        """The pixels of the selection, bool [H,W]."""
        return self._selection.mask(self._scene.maps(index))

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

    def _shadow(self, index: int) -> np.ndarray:
        objects = self.objects(index)
        if not self._has_shadows or not objects.any():
            return np.zeros_like(objects)
        return grown(find_shadow(self._scene, self.motion, self.objects, index), _SHADOW_RIM_CELLS)

    def _traces(self, index: int) -> np.ndarray:
        objects = self.objects(index)
        if not self._has_traces or not objects.any():
            return np.zeros_like(objects)
        known = objects | self.shadow(index)
        traces = find_traces(self._scene, self.motion, self.objects, self.shadow(index), index)
        return traces | (_without_gaps(known | traces) & ~known)

    def _cells(self, index: int) -> np.ndarray:
        labels = resize_labels(self._scene.maps(index).labels, self._scene.grid)
        others = np.isin(labels, self._scene.layout.subjects) & ~self.objects(index)
        if not others.any():
            return self.removed(index)
        moving = share_by_component(others, self.motion.moving(index)) > _MIN_MOVING_SHARE
        return self.removed(index) | grown(moving, _SUBJECT_RIM_CELLS)


def _without_gaps(cells: np.ndarray) -> np.ndarray:
    return grown(grown(cells, _MAX_GAP_CELLS / 2), -_MAX_GAP_CELLS / 2)
