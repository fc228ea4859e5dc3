"""The masks of an object that is to be hidden, without the gaps that trackers and detectors leave.

An area ends where the next frame's mask does not cover it, and starts where the last frame's did not. An end is joined to the
next start of about its size nearby, and the frames between them get both shapes on a straight path. An area that only moves
quickly ends and starts again at once, so nothing is added for it. An end or a start without a partner is followed
through the frames that still show it.
"""

import math
from collections import defaultdict
from collections.abc import Iterator, Sequence

import cv2
import numpy as np

from vidgen.media.imaging.areas import connected_to
from vidgen.media.imaging.cuts import are_unrelated
from vidgen.media.imaging.masks import components, grown
from vidgen.models.scene.edits import Selection
from vidgen.models.scene.following import MIN_COVERED_SHARE, Area, follow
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
_MIN_FOLLOWED_SHARE = 0.1
"""Of the largest area. A smaller one is likely a speck of a segmenter, which a fixed camera would show forever."""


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
        self.max_pixels = 0
        ends, starts = self._find_gaps()
        # The boxes of faces and plates are tracked beyond their detections already, and may end on the background.
        if scene.has_frames and set(selection.classes).isdisjoint(parts.classes):
            self._follow(ends, range(scene.num_frames))
            self._follow(starts, range(scene.num_frames)[::-1])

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

    def _find_gaps(self) -> tuple[list[Area], list[Area]]:
        """Build the bridges, and return the ends and the starts that have none."""
        ends: list[Area] = []
        lone_ends: list[Area] = []
        lone_starts: list[Area] = []
        last_shown: list[Area] = []
        before, mask_before = list[Area](), np.zeros(self._scene.size, bool)
        for index in range(self._scene.num_frames):
            mask = self._labeled(index)
            shapes = sorted(components(mask, _MIN_PIXELS), key=lambda shape: -shape.num_pixels)[:_MAX_AREAS]
            areas = [Area(index, shape, shape.num_pixels) for shape in shapes]
            lone_ends += self._large([end for end in ends if index - end.index > MAX_GAP_FRAMES + 1])
            ends = [end for end in ends if index - end.index <= MAX_GAP_FRAMES + 1] + _uncovered(before, mask)
            if areas:
                self.max_pixels = max(self.max_pixels, areas[0].num_pixels)
                starts = _uncovered(areas, mask_before)
                if last_shown:
                    ends, starts = self._join(ends, starts, last_shown[0].index)
                else:
                    self._hold(areas, range(index))
                lone_starts += self._large(starts) if index else []
                last_shown = areas
            before, mask_before = areas, mask
        if last_shown:
            self._hold(last_shown, range(last_shown[0].index + 1, self._scene.num_frames))
        return self._large(lone_ends + ends), self._large(lone_starts)

    def _large(self, areas: Sequence[Area]) -> list[Area]:
        return [area for area in areas if area.num_pixels >= _MIN_FOLLOWED_SHARE * self.max_pixels]

    def _follow(self, areas: Sequence[Area], indices: range) -> None:
        for index, area, center in follow(areas, indices, self._scene.neighbor, self):
            self._followed[index].append((area, center))

    def _join(self, ends: Sequence[Area], starts: Sequence[Area], last_shown: int) -> tuple[list[Area], list[Area]]:
        """Bridge from some ends to the starts of a frame, and return those of both that stay open."""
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
        return [end for end in ends if end not in joined], [start for start in starts if start not in reached]

    def _hold(self, areas: Sequence[Area], gap: range) -> None:
        if 0 < len(gap) <= _MAX_HELD_FRAMES and not self._is_cut(areas[0].index, gap[0]):
            for index in gap:
                self._bridges[index] += [(area, area) for area in areas]

    def _is_cut(self, first: int, second: int) -> bool:
        """Whether two frames are different photos or shots."""
        return self._scene.has_frames and are_unrelated(self._scene.neighbor(first), self._scene.neighbor(second))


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
