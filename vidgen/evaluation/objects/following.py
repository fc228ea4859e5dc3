"""Follows objects from frame to frame along the flow, and at their usual velocity while they are hidden.

Ids of an instance map count once they have proved to last: a segmenter gives new ones in each frame.
"""

import itertools
from collections import deque
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from vidgen.evaluation.objects.regions import Region
from vidgen.media.imaging.association import associate, mask_overlaps
from vidgen.media.imaging.masks import Component
from vidgen.media.label_names import lineage
from vidgen.models.geometry.id_stability import IdStability

MIN_IOU = 0.3
SURE_IOU = 0.7
"""Such pairs tell whether ids last, and a hidden object that has no id must come back so exactly."""
MAX_HIDDEN_SECONDS = 3.0
NUM_SIGHTINGS = 12
"""That are kept of an object; enough to reach back to before it began to hide."""


class _Sighting(NamedTuple):
    """A region in a frame; its velocity is in pixels a frame."""

    frame: int
    region: Region
    velocity: np.ndarray


class Follower:
    """Gives the regions of one frame after another the numbers of their objects, in a video of `rate` frames a second."""

    def __init__(self, rate: float) -> None:
        self.ids = IdStability()
        self._max_hidden_frames = MAX_HIDDEN_SECONDS * rate
        self._frames = itertools.count()
        self._numbers = itertools.count(1)
        self._objects: dict[int, deque[_Sighting]] = {}

    def __contains__(self, number: int) -> bool:
        return number in self._objects

    def forget(self) -> None:
        """End all objects, as at a cut."""
        self._objects.clear()

    def step(self, regions: Sequence[Region], flow: np.ndarray) -> dict[int, Region]:
        """Number the regions of the next frame, given its flow [H,W,2] into the one before it."""
        frame = next(self._frames)
        self._objects = {
            number: past for number, past in self._objects.items() if frame - past[-1].frame <= self._max_hidden_frames
        }
        seen = [_Sighting(frame, one, -np.median(flow[one.area.window][one.area.mask], axis=0)) for one in regions]
        known = list(self._objects)
        partners = associate(self._likeness(frame, seen), MIN_IOU).previous
        numbers = [next(self._numbers) if partner is None else known[partner] for partner in partners]
        for number, sighting in zip(numbers, seen, strict=True):
            self._objects.setdefault(number, deque(maxlen=NUM_SIGHTINGS)).append(sighting)
        return dict(zip(numbers, regions, strict=True))

    def _likeness(self, frame: int, seen: Sequence[_Sighting]) -> np.ndarray:
        """How well each known object fits each region, [N,M]."""
        pasts = list(self._objects.values())
        if not pasts or not seen:
            return np.zeros((len(pasts), len(seen)))
        last = [past[-1].region for past in pasts]
        is_hidden = np.array([[past[-1].frame < frame - 1] for past in pasts])
        goes_on = mask_overlaps([one.area for one in last], [_moved(one.region.area, -one.velocity) for one in seen]) * ~is_hidden
        same_id = self.ids.agreement([one.instance for one in last], [one.region.instance for one in seen], goes_on > SURE_IOU)

        # What comes out of hiding is a new object at first. Once it fits one that was hidden before it appeared, that takes over.
        is_younger = [[past[-1].frame < other[0].frame for other in pasts] for past in pasts]
        is_taken = np.logical_not(is_younger) @ (goes_on > MIN_IOU)
        fits = mask_overlaps([_expected(past, frame) for past in pasts], [one.region.area for one in seen]) > SURE_IOU
        returns = is_hidden & fits & ~is_taken

        is_kin = [[lineage(one.label)[-1] == lineage(other.region.label)[-1] for other in seen] for one in last]
        return (goes_on + returns * (1 + MIN_IOU) + 2 * same_id) * is_kin


def _expected(past: Sequence[_Sighting], frame: int) -> Component:
    """Move the fullest recent outline of an object to where it should be by a frame."""
    fullest = max(reversed(past), key=lambda one: one.region.area.num_pixels)
    return _moved(fullest.region.area, (frame - fullest.frame) * np.median([one.velocity for one in past], axis=0))


def _moved(area: Component, pixels: np.ndarray) -> Component:
    return Component(area.box + np.tile(np.rint(pixels).astype(int), 2), area.mask)
