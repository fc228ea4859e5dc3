"""Looks for named objects in some frames of a clip, with the detector."""

from __future__ import annotations

import functools
import logging
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from vidgen import progress
from vidgen.labeling.painted import frame_label
from vidgen.labeling.words import NotFoundError, Query
from vidgen.media.frames import FrameSource
from vidgen.networks.owl_vit import Candidates
from vidgen.weights.detector import MIN_SCORE, Detector

log = logging.getLogger(__name__)

_LOOK_SECONDS = 0.5
"""Between the frames in which the detector looks. What is in view for a shorter time may be missed."""
_MIN_LOOKS, _MAX_LOOKS = 3, 15
"""Frames of a scene in which one object is looked for: as long as the detector is in doubt, and as long as it sees nothing."""
_SURE_SCORE = 0.2
_RIVAL_SHARE = 0.6
"""A detection with this share of the best score may be meant just as well."""
_SCENE_SHARE = 0.7
"""Of the frame's area."""
_CACHED_FRAMES = 64


@dataclass(frozen=True)
class Sighting:
    """An object that the detector saw: the name of its class, the index of the frame, and score and box as in a `Detection`."""

    name: str
    index: int
    score: float
    box: tuple[float, float, float, float]

    @property
    def area(self) -> float:
        """Of its box, in pixels."""
        left, top, right, bottom = self.box
        return (right - left) * (bottom - top)


class Search:
    """Finds objects by name in a clip. Each frame goes through the detector once, however many names are asked for."""

    def __init__(self, detector: Detector, source: FrameSource) -> None:
        self._detector = detector
        self._source = source
        self._spacing = max(1, round(_LOOK_SECONDS * source.frame_rate))
        self._candidates = functools.lru_cache(_CACHED_FRAMES)(self._propose)

    def sightings(self, query: Query, parts: Sequence[range]) -> Iterator[list[Sighting]]:
        """What a query means in the scenes of a clip, frame by frame. An object of a plural is seen again and again.

        Raises:
            NotFoundError: there is nothing.
        """
        groups = self._every(query, parts) if query.is_plural else ([one] for one in self._one_in_each(query, parts))
        is_found = False
        for group in groups:
            is_found = True
            yield group
        if not is_found:
            raise NotFoundError(
                f"found no {query.phrase!r} in {self._source.name}",
                hint="try another common English word, such as 'person' for 'walker'; or click it, with 'vidgen label --click'",
            )

    def _every(self, query: Query, parts: Sequence[range]) -> Iterator[list[Sighting]]:
        indices = sorted({index for part in parts for index in (*part[:: self._spacing], part[-1])})
        for index in progress.follow(indices, f"looking for {query.name}", len(indices)):
            if found := self._look(query, index):
                yield found

    def _one_in_each(self, query: Query, parts: Sequence[range]) -> list[Sighting]:
        """One object for each scene, unless it is far less convincing than that of another scene."""
        seen = [found for part in parts if (found := self._best_frame(query, part))]
        least = _RIVAL_SHARE * min(2 * _SURE_SCORE, max((found[0].score for found in seen), default=0))
        return [self._chosen(query, found) for found in seen if found[0].score >= least]

    def _best_frame(self, query: Query, part: range) -> list[Sighting]:
        best: list[Sighting] = []
        for count, index in enumerate(
            progress.follow(coarse_to_fine(part, self._spacing)[:_MAX_LOOKS], f"looking for {query.name}"), 1
        ):
            best = max(best, self._look(query, index), key=lambda found: found[0].score if found else 0)
            if best and (best[0].score >= _SURE_SCORE or count >= _MIN_LOOKS):
                break
        return best

    def _chosen(self, query: Query, found: Sequence[Sighting]) -> Sighting:
        """The largest of the convincing sightings of a frame, of which the best comes first."""
        rivals = [one for one in found if one.score >= _RIVAL_SHARE * found[0].score]
        chosen = max(rivals, key=lambda one: one.area)
        where = f"frame {frame_label(self._source, chosen.index)}"
        if others := [one for one in found if one.score >= min(_SURE_SCORE, rivals[-1].score) and _are_apart(one, chosen)]:
            every = f"'every {query.phrase}' takes all"
            log.warning("%s: %s shows %d; the most prominent one is taken, and %s", query.name, where, len(others) + 1, every)
        if found[0].score < _SURE_SCORE:
            log.warning("%s: the detector is not sure of what it found in %s; check the result", query.name, where)
        return chosen

    def _look(self, query: Query, index: int) -> list[Sighting]:
        height, width = self._source.size
        detections = self._detector.select(self._candidates(index), (height, width), [query.phrase], MIN_SCORE)
        found = [Sighting(query.name, index, one.score, one.box) for one in detections]
        return [one for place, one in enumerate(found) if not _is_surroundings(one, found[:place], height * width)]

    def _propose(self, index: int) -> Candidates:
        return self._detector.propose(self._source.read(index, index + 1)[0].pixels)


def coarse_to_fine(part: range, spacing: int) -> list[int]:
    """The middle frame of a scene, then those of its halves, and so on until they are about `spacing` apart; then both ends.

    Example:
        >>> coarse_to_fine(range(100, 140), spacing=10)
        [120, 110, 130, 100, 139]
    """
    indices = []
    num_pieces = 2
    while num_pieces == 2 or len(part) / num_pieces > spacing / 2:
        indices += [part[len(part) * odd // num_pieces] for odd in range(1, num_pieces, 2)]
        num_pieces *= 2
    return list(dict.fromkeys([*indices, part[0], part[-1]]))


def _is_surroundings(one: Sighting, better: Sequence[Sighting], frame_pixels: int) -> bool:
    """Whether a doubtful box is that of the whole scene, or of a group: a street gets a low score for `car` too.

    SAM would outline the ground in it.
    """
    if one.score >= _SURE_SCORE:
        return False
    holds_another = any(other.area < one.area and not _are_apart(other, one) for other in better)
    return holds_another or one.area > _SCENE_SHARE * frame_pixels


def _are_apart(one: Sighting, other: Sighting) -> bool:
    """Whether the middle of one box lies outside the other, so that it is no part of that object."""
    left, top, right, bottom = other.box
    x = (one.box[0] + one.box[2]) / 2
    y = (one.box[1] + one.box[3]) / 2
    return not (left <= x <= right and top <= y <= bottom)
