"""The masks of an object that is to be hidden, without the gaps that trackers and detectors leave.

An area ends where the next frame's mask does not cover it, and starts where the last frame's did not. An end is joined to the
next start of about its size nearby, and the frames between them get both shapes on a straight path. An area that only moves
quickly ends and starts again at once, so nothing is added for it. Since a partner may be another object, every end and every
start is also followed through the frames that still show it. Each object counts by itself, whatever else the selection holds.
"""

import math
from collections import defaultdict
from collections.abc import Iterator, Sequence

import cv2
import numpy as np

from vidgen.editing.hiding.following import MIN_COVERED_SHARE, Area, follow, is_seen_in_place
from vidgen.media.imaging.areas import connected_to, values_of
from vidgen.media.imaging.cuts import are_unrelated
from vidgen.media.imaging.masks import Component, components, grown
from vidgen.models.scene.edits import Maps, Selection
from vidgen.models.scene.store import Scene

MAX_GAP_FRAMES = 30
"""About a second. An object that is missing for longer is not taken to move in a straight line."""
_MAX_HELD_FRAMES = 3
"""A gap at either end of the clip has only one side, whose shape stays in place."""
_MIN_RETURNING_SHARE = 0.5
"""Of the area that ended."""
_SIDES_PER_FRAME, _MAX_SIDES = 1.5, 3
"""How far an area may move, in its own size: in one frame, and in all if it could be mistaken for another."""
_DRIFT_SIDES_PER_FRAME, _MAX_DRIFT_SIDES = 0.05, 0.5
"""A path is not quite straight, so its shapes grow toward the middle of the gap."""
_MIN_PIXELS, _MAX_AREAS = 4, 200
"""These bound the work for noisy maps."""
_SPECK_PIXELS, _SPECK_SIDES = 8, 0.015
"""An area with a shorter side that only one frame has is a speck of a segmenter, which a fixed camera would show forever."""


class BridgedMasks:
    """Reads all maps of a scene once, and then gives the mask of a selection in any frame.

    Args:
        parts: what belongs to the selection where it touches it, as a face does to a person.

    Attributes:
        max_pixels: the size of its largest connected area in any frame.
    """

    def __init__(self, scene: Scene, selection: Selection, parts: Selection) -> None:
        self._scene, self._selection, self._parts = scene, selection, parts
        self._bridges: dict[int, list[tuple[Area, Area]]] = defaultdict(list)
        self._followed: dict[int, list[tuple[Area, np.ndarray]]] = defaultdict(list)
        self._centers: list[np.ndarray] = []
        self.max_pixels = 0
        ends, starts = self._find_gaps()
        if scene.has_frames:
            speck_side = max(_SPECK_PIXELS, _SPECK_SIDES * min(scene.size))
            specks = {area for area in ends.keys() & starts.keys() if area.side < speck_side}
            self._follow({area: is_lone for area, is_lone in ends.items() if area not in specks}, 1)
            self._follow({area: is_lone for area, is_lone in starts.items() if area not in specks}, -1)

    def __call__(self, index: int) -> np.ndarray:
        """The mask of a frame, bool [H,W]."""
        mask = self._labeled(index)
        for end, start in self._bridges.get(index, ()):
            share = (index - end.index) / (start.index - end.index) if start is not end else 0
            center = end.center + share * (start.center - end.center)
            drift = min(_MAX_DRIFT_SIDES, _DRIFT_SIDES_PER_FRAME * min(abs(index - end.index), abs(start.index - index)))
            # A much larger start has joined a neighbor, whose shape does not belong on this path.
            for area in (end, start) if _MIN_RETURNING_SHARE * start.num_pixels <= end.num_pixels else (end,):
                _stamp(mask, area.shape.mask, center, math.ceil(drift * area.side))
        for area, center in self._followed.get(index, ()):
            _stamp(mask, area.shape.mask, center, math.ceil(_DRIFT_SIDES_PER_FRAME * area.side))
        return mask

    def _labeled(self, index: int) -> np.ndarray:
        maps = self._scene.maps(index)
        mask = self._selection.mask(maps)
        if self._parts.classes and (parts := self._parts.mask(maps) & ~mask).any():
            mask |= connected_to(grown(mask, 2) & parts, parts)
        return mask

    def _find_gaps(self) -> tuple[dict[Area, bool], dict[Area, bool]]:
        """Build the bridges, and return the ends and the starts to follow, each with whether it has no partner."""
        all_ends: dict[Area, bool] = {}
        all_starts: dict[Area, bool] = {}
        ends: list[Area] = []
        last_shown: list[Area] = []
        before, mask_before = list[Area](), np.zeros(self._scene.size, bool)
        for index in range(self._scene.num_frames):
            mask = self._labeled(index)
            areas = self._areas(index, mask)
            new_ends, starts = _uncovered(before, mask), _uncovered(areas, mask_before)
            all_ends |= dict.fromkeys(new_ends, True)
            all_starts |= dict.fromkeys(starts, True)
            ends = [end for end in ends if index - end.index <= MAX_GAP_FRAMES + 1] + new_ends
            if areas and last_shown:
                joined, reached = self._join(ends, starts, last_shown[0].index)
                self._keep_unexplained(all_ends, joined, 1)
                self._keep_unexplained(all_starts, reached, -1)
                ends = [end for end in ends if end not in joined]
            elif areas:
                self._hold(areas, range(index))
            self._centers.append(np.reshape([area.center for area in areas], (-1, 2)))
            before, mask_before, last_shown = areas, mask, areas or last_shown
        if last_shown:
            self._hold(last_shown, range(last_shown[0].index + 1, self._scene.num_frames))
        return all_ends | dict.fromkeys(before, True), all_starts

    def _keep_unexplained(self, areas: dict[Area, bool], joined: set[Area], step: int) -> None:
        """Drop the areas that have found a partner, unless the next frame still shows them without a mask."""
        for area in joined:
            indices = range(area.index, area.index + 2 * step, step)
            if self._scene.has_frames and any(follow({area: 0}, indices, self._scene.neighbor, self._labeled)):
                areas[area] = False
            else:
                del areas[area]

    def _areas(self, index: int, mask: np.ndarray) -> list[Area]:
        shapes = components(mask, _MIN_PIXELS)
        self.max_pixels = max([self.max_pixels, *(shape.num_pixels for shape in shapes)])
        areas = [Area(index, part, part.num_pixels) for shape in shapes for part in _objects_of(shape, self._scene.maps(index))]
        return sorted(areas, key=lambda area: -area.num_pixels)[:_MAX_AREAS]

    def _follow(self, areas: dict[Area, bool], step: int) -> None:
        """Follow ends forward, or starts backward. One without a partner may be missing for a while."""
        indices = range(self._scene.num_frames)[::step]
        followed = {
            area: MAX_GAP_FRAMES * is_lone
            for area, is_lone in areas.items()
            if area.index != indices[-1] and not self._is_background(area, step)
        }
        for index, area, center in follow(followed, indices, self._scene.neighbor, self._labeled):
            self._followed[index].append((area, center))

    def _is_background(self, area: Area, step: int) -> bool:
        """Whether a track has slipped off its object: the place of its end looked the same while the track was still elsewhere."""
        center, (height, width) = area.center, area.shape.mask.shape
        for index in range(area.index - step, -1 if step > 0 else self._scene.num_frames, -step)[:MAX_GAP_FRAMES]:
            distances = np.linalg.norm(self._centers[index] - center, axis=1)
            if not len(distances) or distances.min() > _SIDES_PER_FRAME * area.side:
                return False
            center = self._centers[index][distances.argmin()]
            if (np.abs(center - area.center) >= (width, height)).any():
                is_bare = not self._labeled(index)[area.shape.window][area.shape.mask].any()
                return is_bare and is_seen_in_place(area, self._scene.neighbor(area.index), self._scene.neighbor(index))
        return False

    def _join(self, ends: Sequence[Area], starts: Sequence[Area], last_shown: int) -> tuple[set[Area], set[Area]]:
        """Bridge from some ends to the starts of a frame, and return those of both that have found a partner."""
        joined: set[Area] = set()
        continued: set[Area] = set()
        reached: set[Area] = set()
        for _, _, end, start in sorted(_candidates(ends, starts, last_shown), key=lambda pair: pair[:2]):
            if end in joined or start in continued:
                continue
            gap = range(end.index + 1, start.index)
            if not gap:
                continued.add(start)
            elif not (self._is_cut(end.index, gap[0]) and self._is_cut(end.index, start.index)):
                for index in gap:
                    self._bridges[index].append((end, start))
            joined.add(end)
            reached.add(start)
        return joined, reached

    def _hold(self, areas: Sequence[Area], gap: range) -> None:
        if 0 < len(gap) <= _MAX_HELD_FRAMES and not self._is_cut(areas[0].index, gap[0]):
            for index in gap:
                self._bridges[index] += [(area, area) for area in areas]

    def _is_cut(self, first: int, second: int) -> bool:
        """Whether two frames are different photos or shots."""
        return self._scene.has_frames and are_unrelated(self._scene.neighbor(first), self._scene.neighbor(second))


def _objects_of(shape: Component, maps: Maps) -> list[Component]:
    """Split an area in which objects of several classes or ids touch."""
    ids = (maps.labels if maps.instances is None else maps.instances)[shape.window]
    if len(values := values_of(ids[shape.mask])) == 1:
        return [shape]
    parts = (part for value in values for part in components(shape.mask & (ids == value), _MIN_PIXELS))
    return [Component(part.box + np.tile(shape.box[:2], 2), part.mask) for part in parts]


def _uncovered(areas: Sequence[Area], mask: np.ndarray) -> list[Area]:
    return [area for area in areas if mask[area.shape.window][area.shape.mask].mean() < MIN_COVERED_SHARE]


def _candidates(ends: Sequence[Area], starts: Sequence[Area], last_shown: int) -> Iterator[tuple[bool, float, Area, Area]]:
    """Yield each pair that may be one object, after whether frames lie between them, and their distance."""
    centers, sizes = np.reshape([start.center for start in starts], (-1, 2)), np.array([start.num_pixels for start in starts])
    for end in ends if starts else ():
        steps = starts[0].index - end.index
        sides = _SIDES_PER_FRAME * steps if end.index == last_shown else min(_SIDES_PER_FRAME * steps, _MAX_SIDES)
        distances = np.linalg.norm(centers - end.center, axis=1)
        share = MIN_COVERED_SHARE if steps == 1 else _MIN_RETURNING_SHARE
        for place in np.flatnonzero((distances <= sides * end.side) & (sizes >= share * end.num_pixels)).tolist():
            yield steps > 1, distances[place], end, starts[place]


def _stamp(mask: np.ndarray, shape: np.ndarray, center: np.ndarray, margin_pixels: int) -> None:
    """Add a shape with a margin to a mask, around an (x, y)."""
    shape = grown(np.pad(shape, margin_pixels), margin_pixels)
    left, top = np.rint(center - np.divide(shape.shape[::-1], 2))
    shift = np.array([[1, 0, left], [0, 1, top]])
    mask |= cv2.warpAffine(shape.view(np.uint8), shift, mask.shape[::-1], flags=cv2.INTER_NEAREST) > 0
