"""Looks for named objects in some frames of a clip, with the detector."""

import functools
import itertools
import logging
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

import numpy as np

from vidgen.labeling.belongings import belongings_of
from vidgen.labeling.box_tracking import BoxTrack, BoxTracker, covers, tighten
from vidgen.labeling.clip_detector import SURE_SCORE, ClipDetector
from vidgen.labeling.detections import FrameDetection
from vidgen.labeling.identifier_search import detect_identifiers, shows_others
from vidgen.labeling.jumps import find_jumps
from vidgen.labeling.painted import frame_label
from vidgen.labeling.qualifiers import has_color, prominence
from vidgen.labeling.riders import partners_of
from vidgen.labeling.species import likelier_species
from vidgen.labeling.words import NotFoundError, Query
from vidgen.media.frames import FrameSource
from vidgen.media.imaging.cuts import are_unrelated
from vidgen.models.weights.detector import Detector
from vidgen.system import progress

log = logging.getLogger(__name__)

_KEYFRAME_SECONDS = 0.5
"""Between the frames in which the detector runs, besides those around a jump."""
_MIN_KEYFRAMES, _MAX_KEYFRAMES = 3, 15
"""Frames of a scene in which one object is looked for: as long as the detector is in doubt, and as long as it sees nothing."""
_RIVAL_SHARE = 0.6
"""A detection with this share of the best score may be meant just as well."""


class Search:
    """Finds objects by name in a clip.

    Args:
        planned: queries that will be asked for. Their faces and plates are detected together, in one pass through the clip.
    """

    def __init__(self, detector: Detector, source: FrameSource, planned: Sequence[Query] = ()) -> None:
        self._detector = ClipDetector(detector, source)
        self._source = source
        self._spacing = max(1, round(_KEYFRAME_SECONDS * source.frame_rate))
        self._lookalikes: dict[Query, Counter[str]] = defaultdict(Counter)
        self._in_other_colors: set[Query] = set()
        self._warned_of_weak: set[Query] = set()
        self._identifiers = functools.cache(functools.partial(detect_identifiers, self._detector))
        self._planned_kinds = {query.identifier for query in planned if query.uses_boxes}

    def detections(self, query: Query, parts: Sequence[range]) -> Iterator[list[FrameDetection]]:
        """What a query means in the scenes of a clip, frame by frame. An object of a plural is seen again and again.

        Raises:
            NotFoundError: there is nothing.
        """
        groups = self._every(query, parts) if query.is_plural else self._best_in_each(query, parts)
        is_found = False
        for group in groups:
            is_found = True
            yield group
        if not is_found:
            raise self._not_found(query)

    def box_tracks(self, query: Query, parts: Sequence[range]) -> list[BoxTrack]:
        """Track the boxes of faces or plates through the scenes of a clip.

        Raises:
            NotFoundError: there is nothing.
        """
        shots = self._split_between_photos(parts)
        regular = self._track(f"looking for {query.name}", shots, self._regular_keyframes, functools.partial(self._detect, query))
        further = self._track_between(query, regular)
        tracks: list[BoxTrack] = []
        for shot in shots:
            found = [*regular[shot], *further.get(shot, ())]
            tracks += found if query.is_plural else self._choose_tracks(query, found)
        if not tracks:
            raise self._not_found(query)
        return tracks

    def _track(
        self,
        what: str,
        shots: Sequence[range],
        keyframes_of: Callable[[range], Iterable[int]],
        detect: Callable[[int], list[FrameDetection]],
    ) -> dict[range, list[BoxTrack]]:
        tracks = {}
        num_done = itertools.count(1)
        with progress.task(what, sum(1 for shot in shots for _ in keyframes_of(shot))) as report:
            for shot in shots:
                frames = (frame.pixels for frame in self._source.between(shot.start, shot.stop))
                tracker = BoxTracker(frames, shot.start, self._jumps)
                for index in keyframes_of(shot):
                    tracker.update(index, detect(index))
                    report(next(num_done))
                tracks[shot] = tracker.tracks
        return tracks

    def _track_between(self, query: Query, regular: Mapping[range, Sequence[BoxTrack]]) -> dict[range, list[BoxTrack]]:
        """Track what the regular tracks leave uncovered beside jumps, and halfway between keyframes, where someone may pass by.

        They only get tighter: more keyframes would end a lost track sooner.
        """
        kind = query.identifier
        assert kind is not None
        keyframes = {shot: self.keyframes(shot) for shot in regular}
        halfway = {(first + second) // 2 for indices in keyframes.values() for first, second in itertools.pairwise(indices)}
        halfway.difference_update(*keyframes.values())
        tracks = defaultdict(list)
        for track in itertools.chain(*regular.values()):
            for index in track.boxes:
                tracks[index].append(track)

        def frames_of(shot: range) -> list[int]:
            return [index for index in shot if index in halfway or index in keyframes[shot]]

        def uncovered(index: int) -> list[FrameDetection]:
            if index in halfway and not shows_others(self._detector, kind, index, [track.boxes[index] for track in tracks[index]]):
                return []
            found = self._detect(query, index)
            if index not in halfway:
                tighten(tracks[index], index, found)
            return [one for one in found if not any(covers(track.boxes[index], one) for track in tracks[index])]

        shots = [shot for shot in regular if len(frames_of(shot)) > len(self._regular_keyframes(shot))]
        return self._track(f"looking for {query.name} between keyframes", shots, frames_of, uncovered) if shots else {}

    @functools.cached_property
    def _jumps(self) -> set[int]:
        return set(find_jumps(self._source))

    def _split_between_photos(self, parts: Sequence[range]) -> Sequence[range]:
        """Split a folder between unrelated photos, so that the boxes of one do not drift over the next."""
        if self._source.has_clock:
            return parts
        pixels = self._detector.pixels
        starts = {index for index in sorted(self._jumps) if are_unrelated(pixels(index - 1), pixels(index))}
        limits = sorted({*starts, *(part.start for part in parts), parts[-1].stop})
        return list(itertools.starmap(range, itertools.pairwise(limits)))

    def _regular_keyframes(self, part: range) -> list[int]:
        return sorted({*part[:: self._spacing], part[-1]})

    def keyframes(self, part: range) -> dict[int, range]:
        """Map the frames of a scene on which the detector runs to the frames between their two neighbors."""
        beside_jumps = (index for index in part if index in self._jumps or index + 1 in self._jumps)
        indices = sorted({*self._regular_keyframes(part), *beside_jumps})
        limits = [part.start - 1, *indices, part.stop]
        return {index: range(limits[place] + 1, limits[place + 2]) for place, index in enumerate(indices)}

    def overlooked(self, query: Query, parts: Sequence[range]) -> list[int]:
        """List the frames around each keyframe at which someone's face or plate was not detected, if all of them are wanted."""
        if query.identifier is None or not query.is_plural:
            return []
        keyframes = (keyframe for part in parts for keyframe in self.keyframes(part).items())
        doubtful = [around for index, around in keyframes if self._identifiers(query.identifier, index).unmatched]
        return sorted({index for around in doubtful for index in around})

    def with_partners(self, one: FrameDetection, others: Sequence[Query]) -> FrameDetection:
        """A detection with its rider or vehicle and its belongings, unless one of the other queries means those."""

        def surely_seen(name: str) -> list[FrameDetection]:
            return [each for each in self._detector.detect(name, one.index) if each.score >= SURE_SCORE]

        taken = [each for query in others for each in self._detector.detect(query.phrase, one.index)]

        def untaken(found: list[FrameDetection]) -> tuple[FrameDetection, ...]:
            return tuple(each for each in found if not any(map(each.is_same, taken)))

        return replace(one, partners=untaken(partners_of(one, surely_seen)), belongings=untaken(belongings_of(one, surely_seen)))

    def _not_found(self, query: Query) -> NotFoundError:
        advice = "try another common English word, such as 'person' for 'walker'"
        if lookalikes := self._lookalikes[query]:
            ((species, _),) = lookalikes.most_common(1)
            advice = f"the detector classifies the closest match as {species!r}, so try that word"
        elif query in self._in_other_colors:
            advice = f"each {query.noun} seems to have another color, so leave that out"
        elif query.identifier:
            advice = "it may be too small, or turned away"
        hint = f"{advice}; or click it, with 'vidgen label --click'"
        where = f" ({' '.join(query.places)})" if query.places else ""
        return NotFoundError(f"found no {query.phrase!r}{where} in {self._source.name}", hint=hint)

    def _every(self, query: Query, parts: Sequence[range]) -> Iterator[list[FrameDetection]]:
        indices = [index for part in parts for index in self.keyframes(part)]
        for index in progress.follow(indices, f"looking for {query.name}", len(indices)):
            if found := self._detect(query, index):
                yield found

    def _best_in_each(self, query: Query, parts: Sequence[range]) -> list[list[FrameDetection]]:
        """Choose the objects of each scene, unless they are far less convincing than those of another scene."""
        seen = [found for part in parts if (found := self._best_frame(query, part))]
        least = _RIVAL_SHARE * min(2 * SURE_SCORE, max((found[0].score for found in seen), default=0))
        return [self._choose(query, found) for found in seen if found[0].score >= least]

    def _best_frame(self, query: Query, part: range) -> list[FrameDetection]:
        """Return the detections of a frame that shows as many objects as are wanted, where they are wanted."""

        def rating(found: list[FrameDetection]) -> tuple[int, float]:
            wanted = [one for one in found if self._prominence(query, one) > 0][: query.count]
            return len(wanted), min((one.score for one in wanted or found), default=0)

        best: list[FrameDetection] = []
        indices = coarse_to_fine(part, self._spacing)[:_MAX_KEYFRAMES]
        for num_tried, index in enumerate(progress.follow(indices, f"looking for {query.name}"), 1):
            best = max(best, self._detect(query, index), key=rating)
            if best and (rating(best) >= (query.count, SURE_SCORE) or num_tried >= _MIN_KEYFRAMES):
                break
        return best

    def _choose(self, query: Query, found: Sequence[FrameDetection]) -> list[FrameDetection]:
        """Choose the most prominent of the convincing detections of a frame, of which the best comes first."""
        rival_score = _RIVAL_SHARE * found[: query.count][-1].score
        credible = [one for one in found if one.score >= min(SURE_SCORE, rival_score)]
        if query.places or query.count > 1:
            rivals = [one for rank, one in enumerate(credible) if not any(map(one.is_nested, credible[:rank]))]
        else:
            rivals = [one for one in credible if one.score >= rival_score]
        chosen = sorted(rivals, key=lambda one: -self._prominence(query, one))[: query.count]
        others = [one for one in credible if not any(each.holds(one) for each in chosen)]
        where = f"frame {frame_label(self._source, found[0].index)}"
        self._warn_of_choice(query, where, chosen, len(others))
        if found[0].score < SURE_SCORE:
            log.warning("%s: the detector is not sure of what it found in %s; check the result", query.name, where)
        return chosen

    def _choose_tracks(self, query: Query, tracks: Sequence[BoxTrack]) -> list[BoxTrack]:
        """Choose the most prominent tracks, up to the wanted number at a time: a face that returns has a new track."""

        def rating(track: BoxTrack) -> float:
            fits = [self._prominence(query, one) for one in track.detections]
            return float(np.mean(fits) if query.places else np.dot(fits, [one.score for one in track.detections]))

        def is_sure(track: BoxTrack) -> bool:
            return any(one.score >= SURE_SCORE for one in track.detections)

        chosen = []
        num_taken: Counter[int] = Counter()
        for track in sorted(tracks, key=lambda track: (rating(track) > 0, is_sure(track), rating(track)), reverse=True):
            if all(num_taken[index] < query.count for index in track.span):
                num_taken.update(track.span)
                chosen.append(track)
        if chosen:
            self._warn_of_choice(query, self._source.name, [track.detections[0] for track in chosen], len(tracks) - len(chosen))
        return chosen

    def _warn_of_choice(self, query: Query, where: str, chosen: Sequence[FrameDetection], num_others: int) -> None:
        if len(chosen) < query.count:
            log.warning("%s: %s shows only %d of these objects, fewer than requested", query.name, where, len(chosen))
        if any(self._prominence(query, one) < 0 for one in chosen):
            log.warning(
                "%s: %s has too few matching objects at the %s; using the next best match",
                query.name,
                where,
                " ".join(query.places),
            )
        if num_others and not query.places:
            taken = "the most prominent one is" if query.count == 1 else f"the {query.count} most prominent ones are"
            every = f"'every {query.phrase}' takes all"
            log.warning(
                "%s: %s shows %d of these objects; %s taken, and %s", query.name, where, len(chosen) + num_others, taken, every
            )

    def _prominence(self, query: Query, one: FrameDetection) -> float:
        return prominence(one, query.places, self._source.size)

    def _detect(self, query: Query, index: int) -> list[FrameDetection]:
        """Detect the objects of a query in a frame, the best first."""
        if query.identifier is None:
            found = self._in_colors(query, self._without_weak(query, self._without_lookalikes(query, index)))
        else:
            seen = self._identifiers(query.identifier, index)
            for kind in self._planned_kinds if query.uses_boxes else ():  # while the frame's candidates are at hand
                self._identifiers(kind, index)
            found = [*seen.detected, *(seen.estimated if query.uses_boxes else ())]
        return [replace(one, name=query.name) for one in found if not query.is_plural or self._prominence(query, one) > 0]

    def _without_weak(self, query: Query, found: list[FrameDetection]) -> list[FrameDetection]:
        """Drop weak detections, and say so once if every object is wanted."""
        kept = self._detector.without_weak(found)
        weak = [one for one in found if not any(map(one.is_nested, kept))]
        if weak and query.is_plural and query not in self._warned_of_weak:
            self._warned_of_weak.add(query)
            y, x = weak[0].corners.mean(axis=0)
            where = f"{x:.0f},{y:.0f} in frame {frame_label(self._source, weak[0].index)}"
            log.warning("%s: weak detections are left out, the first at %s (score %.2f)", query.name, where, weak[0].score)
        return kept

    def _in_colors(self, query: Query, found: list[FrameDetection]) -> list[FrameDetection]:
        """Keep the detections that have a color of a query, if it names any."""

        def matches(one: FrameDetection) -> bool:
            def score_as(color: str) -> float:
                readings = self._detector.detect(f"{color} {query.noun}", one.index)
                return max((each.score for each in readings if one.is_same(each)), default=0)

            return any(has_color(one, color, self._detector.pixels(one.index), score_as) for color in query.colors)

        kept = list(filter(matches, found)) if query.colors else found
        if len(kept) < len(found):
            self._in_other_colors.add(query)
        return kept

    def _without_lookalikes(self, query: Query, index: int) -> list[FrameDetection]:
        """What the detector takes for a query in a whole frame, apart from animals of another species."""
        found = []
        for one in self._detector.detect(query.phrase, index):
            if species := likelier_species(one, query.noun, functools.partial(self._detector.detect, index=index)):
                self._lookalikes[query][species] += 1
            else:
                found.append(one)
        return found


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
