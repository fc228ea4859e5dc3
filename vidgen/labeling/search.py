"""Looks for named objects in some frames of a clip, with the detector."""

from __future__ import annotations

import functools
import logging
import math
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from vidgen import progress
from vidgen.labeling.bearers import MIN_BEARER_PIXELS, bearers_of, without_part
from vidgen.labeling.belongings import belongings_of
from vidgen.labeling.crops import Box, crop_around, shared_boxes
from vidgen.labeling.painted import frame_label
from vidgen.labeling.riders import partners_of
from vidgen.labeling.sightings import Sighting
from vidgen.labeling.species import likelier_species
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
_MAX_CLOSER_LOOKS = 4
"""Crops of a frame in which faces or plates are looked for, those of the largest bearers first."""
_CACHED_LOOKS = 64


class Search:
    """Finds objects by name in a clip. Each frame goes through the detector once, however many names are asked for.

    Attributes:
        bearers: for a query and a frame, those who should have such an object: people for faces, and vehicles for plates.
    """

    def __init__(self, detector: Detector, source: FrameSource) -> None:
        self._detector = detector
        self._source = source
        self._spacing = max(1, round(_LOOK_SECONDS * source.frame_rate))
        self._candidates = functools.lru_cache(_CACHED_LOOKS)(self._propose)
        self._lookalikes: dict[Query, Counter[str]] = defaultdict(Counter)
        self.bearers = functools.cache(self._bearers)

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
            raise self._not_found(query)

    def looks(self, part: range) -> dict[int, range]:
        """The frames of a scene in which a plural is looked for, each with the frames up to the looks before and after it."""
        indices = sorted({*part[:: self._spacing], part[-1]})
        limits = [part.start - 1, *indices, part.stop]
        return {index: range(limits[place] + 1, limits[place + 2]) for place, index in enumerate(indices)}

    def _bearers(self, query: Query, index: int) -> list[Sighting]:
        found: list[Sighting] = []
        for name in bearers_of(query.phrase):
            for one in self._seen(name, index):
                if np.ptp(one.corners, axis=0).max() >= MIN_BEARER_PIXELS and not any(map(one.is_same, found)):
                    found.append(one)
        return found

    def with_partners(self, one: Sighting, others: Sequence[Query]) -> Sighting:
        """A sighting with its rider or vehicle and its belongings, unless one of the other queries means those."""

        def surely_seen(name: str) -> list[Sighting]:
            return [each for each in self._seen(name, one.index) if each.score >= _SURE_SCORE]

        taken = [each for query in others for each in self._seen(query.phrase, one.index)]

        def untaken(found: list[Sighting]) -> tuple[Sighting, ...]:
            return tuple(each for each in found if not any(map(each.is_same, taken)))

        return replace(one, partners=untaken(partners_of(one, surely_seen)), belongings=untaken(belongings_of(one, surely_seen)))

    def _not_found(self, query: Query) -> NotFoundError:
        advice = "try another common English word, such as 'person' for 'walker'"
        if lookalikes := self._lookalikes[query]:
            ((species, _),) = lookalikes.most_common(1)
            advice = f"the detector takes the most similar animal for {species!r}, so try that word"
        hint = f"{advice}; or click it, with 'vidgen label --click'"
        return NotFoundError(f"found no {query.phrase!r} in {self._source.name}", hint=hint)

    def _every(self, query: Query, parts: Sequence[range]) -> Iterator[list[Sighting]]:
        indices = [index for part in parts for index in self.looks(part)]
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
        indices = coarse_to_fine(part, self._spacing)[:_MAX_LOOKS]
        for count, index in enumerate(progress.follow(indices, f"looking for {query.name}"), 1):
            best = max(best, self._look(query, index), key=lambda found: found[0].score if found else 0)
            if best and (best[0].score >= _SURE_SCORE or count >= _MIN_LOOKS):
                break
        return best

    def _chosen(self, query: Query, found: Sequence[Sighting]) -> Sighting:
        """The largest of the convincing sightings of a frame, of which the best comes first."""
        rivals = [one for one in found if one.score >= _RIVAL_SHARE * found[0].score]
        chosen = max(rivals, key=lambda one: one.area)
        where = f"frame {frame_label(self._source, chosen.index)}"
        if others := [one for one in found if one.score >= min(_SURE_SCORE, rivals[-1].score) and not chosen.holds(one)]:
            every = f"'every {query.phrase}' takes all"
            log.warning("%s: %s shows %d; the most prominent one is taken, and %s", query.name, where, len(others) + 1, every)
        if found[0].score < _SURE_SCORE:
            log.warning("%s: the detector is not sure of what it found in %s; check the result", query.name, where)
        return chosen

    def _look(self, query: Query, index: int) -> list[Sighting]:
        """The objects of a query in a frame, the best first."""
        found = self._without_lookalikes(query, index)
        unexplained = without_part(self.bearers(query, index), found)
        crops = shared_boxes([crop_around(bearer.corners, self._source.size) for bearer in unexplained])
        for crop, members in crops[:_MAX_CLOSER_LOOKS]:
            for one in self._seen(query.phrase, index, crop):
                if any(unexplained[member].holds(one) for member in members) and not any(other.holds(one) for other in found):
                    found.append(one)
        return [replace(one, name=query.name) for one in sorted(found, key=lambda one: -one.score)]

    def _without_lookalikes(self, query: Query, index: int) -> list[Sighting]:
        """What the detector takes for a query in a whole frame, apart from animals of another species."""
        found = []
        for one in self._seen(query.phrase, index):
            if species := likelier_species(one, query.noun, functools.partial(self._seen, index=index)):
                self._lookalikes[query][species] += 1
            else:
                found.append(one)
        return found

    def _seen(self, phrase: str, index: int, crop: Box | None = None) -> list[Sighting]:
        """What the detector takes for a phrase in a frame, or in a crop of it; the best first."""
        rows, columns = crop or np.s_[0 : self._source.size[0], 0 : self._source.size[1]]
        candidates = self._candidates(index, rows.start, rows.stop, columns.start, columns.stop)
        size = rows.stop - rows.start, columns.stop - columns.start
        origin = np.tile([columns.start, rows.start], 2)
        detections = self._detector.select(candidates, size, [phrase], MIN_SCORE)
        found = [Sighting(phrase, index, one.score, tuple((origin + one.box).tolist())) for one in detections]
        return [one for place, one in enumerate(found) if not _is_surroundings(one, found[:place], math.prod(size))]

    def _propose(self, index: int, top: int, bottom: int, left: int, right: int) -> Candidates:
        return self._detector.propose(self._source.read(index, index + 1)[0].pixels[top:bottom, left:right])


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
    holds_another = any(other.area < one.area and one.holds(other) for other in better)
    return holds_another or one.area > _SCENE_SHARE * frame_pixels
