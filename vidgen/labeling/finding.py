"""From names to tracked objects: what the detector sees, SAM outlines and follows. Faces and plates keep their boxes."""

import itertools
import logging
from collections.abc import Sequence
from dataclasses import dataclass, field

import numpy as np

from vidgen.labeling.absences import Absences
from vidgen.labeling.box_tracking import box_mask
from vidgen.labeling.detections import FrameDetection
from vidgen.labeling.objects import Outlined, TrackedObjects
from vidgen.labeling.painted import frame_label
from vidgen.labeling.previews import MAX_FRAMES, Masks, preview
from vidgen.labeling.prompts import with_classes
from vidgen.labeling.search import Search
from vidgen.labeling.words import Query, warn_of_unchecked_words
from vidgen.media.frames import FrameSource
from vidgen.media.imaging.conditions import resize_labels
from vidgen.media.labels import LabelTable
from vidgen.models.weights import hub

log = logging.getLogger(__name__)


@dataclass(frozen=True)
class Finds:
    """The objects that were found by name.

    Attributes:
        detections: each where it was first seen.
        picture: of the first ones, uint8 [h,w,3].
        overlooked: by name, the frames in which someone's face or plate was not found, in order.
        boxes: the names whose masks are widened boxes.
    """

    detections: list[FrameDetection]
    picture: np.ndarray
    overlooked: dict[str, list[int]] = field(default_factory=dict)
    boxes: list[str] = field(default_factory=list)


def open_search(source: FrameSource, planned: Sequence[Query] = ()) -> Search:
    """A search with the published detector.

    Raises:
        OfflineError, CheckpointError: it cannot be downloaded.
    """
    try:
        return Search(hub.load(hub.OWL_VIT), source, planned)
    except hub.OfflineError as error:
        hint = f"finding by name needs this download once, unlike 'vidgen label --click'; {error.hint}"
        raise hub.OfflineError(str(error), hint=hint) from error


def track_named(
    tracked: TrackedObjects,
    search: Search,
    queries: Sequence[Query],
    source: FrameSource,
    parts: Sequence[range],
    table: LabelTable,
) -> Finds:
    """Add the objects of some queries, whose names are classes of the table, to the tracked ones.

    Raises:
        NotFoundError: a query means nothing in the clip. Absent faces or plates only get a warning, if something else is found.
    """
    for query in queries:
        warn_of_unchecked_words(query)
    searches = [(query, search.detections(query, parts)) for query in queries if not query.uses_boxes]
    firsts = [next(groups) for _, groups in searches]  # nobody should wait for one object to learn that another is missing
    detections: list[FrameDetection] = []
    shown: Masks = {}
    for (query, groups), first in zip(searches, firsts, strict=True):
        number = table.names.index(query.name)
        for group in itertools.chain([first], groups):
            new = _outline_new(tracked, number, group, search, queries)
            for outlined in new:
                _show(outlined, source, shown)
                detections.append(outlined.detection)
            tracked.follow(number, new, is_plural=query.is_plural)

    with_boxes = [query for query in queries if query.uses_boxes]
    absences = Absences()
    for query in with_boxes:
        with absences.tolerate(query):
            tracks = search.box_tracks(query, parts)
            tracked.add_boxes(table.names.index(query.name), tracks)
            for track in tracks:
                _show_box(track.detections[0], source, shown)
                detections.append(track.detections[0])
    absences.report(has_others=bool(detections))

    overlooked: dict[str, list[int]] = {}
    for query in queries:
        if frames := search.overlooked(query, parts):
            overlooked[query.name] = sorted({*frames, *overlooked.get(query.name, ())})
    return Finds(detections, preview(source, shown), overlooked, sorted({query.name for query in with_boxes}))


def outline_named(source: FrameSource, queries: Sequence[Query]) -> Masks:
    """The first objects that `track_named` would find, without tracking them. It takes the clip for one scene.

    Raises:
        NotFoundError: a query means nothing in the clip.
    """
    search = open_search(source)
    parts = [range(source.count())]
    tracked = TrackedObjects(None, source, parts, (), with_classes(None, ()), background=0)
    shown: Masks = {}
    absences = Absences()
    for query in queries:
        warn_of_unchecked_words(query)
        with absences.tolerate(query):
            group = next(search.detections(query, parts))
            if query.uses_boxes:
                for one in group:
                    _show_box(one, source, shown)
            else:
                for outlined in _outline_new(tracked, 1, group, search, queries):
                    _show(outlined, source, shown)
    absences.report(has_others=bool(shown))
    return shown


def _outline_new(
    tracked: TrackedObjects, number: int, group: Sequence[FrameDetection], search: Search, queries: Sequence[Query]
) -> list[Outlined]:
    others = [query for query in queries if query.name != group[0].name]
    return tracked.outline_new(number, [search.with_partners(one, others) for one in group])


def _show(outlined: Outlined, source: FrameSource, shown: Masks) -> None:
    detection, own, belongings = outlined
    mask = np.any([each.logits > 0 for each in (own, *belongings.values())], axis=0)
    _report(detection, resize_labels(mask, source.size), source, shown)
    for partner in (*detection.partners, *belongings):
        log.info("%s: includes the %s in the box from %.0f,%.0f to %.0f,%.0f", detection.name, partner.name, *partner.box)


def _show_box(detection: FrameDetection, source: FrameSource, shown: Masks) -> None:
    _report(detection, box_mask([np.array(detection.box)], source.size), source, shown)


def _report(detection: FrameDetection, mask: np.ndarray, source: FrameSource, shown: Masks) -> None:
    """Say what was found, and keep its mask if the picture has room for it."""
    where = f"frame {frame_label(source, detection.index)} of {source.name}"
    log.info(
        "%s: found in the box from %.0f,%.0f to %.0f,%.0f in %s (score %.2f)",
        detection.name,
        *detection.box,
        where,
        detection.score,
    )
    if detection.index in shown or len(shown) < MAX_FRAMES:
        masks = shown.setdefault(detection.index, {})
        masks[detection.name] = mask | masks.get(detection.name, False)
