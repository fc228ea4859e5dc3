"""From names to tracked objects: what the detector sees, SAM outlines and follows."""

from __future__ import annotations

import itertools
import logging
from collections.abc import Sequence
from dataclasses import dataclass, field

import numpy as np

from vidgen.imaging.conditions import resize_labels
from vidgen.labeling.bearers import without_part
from vidgen.labeling.objects import Outlined, TrackedObjects
from vidgen.labeling.painted import frame_label
from vidgen.labeling.previews import MAX_FRAMES, Masks, preview
from vidgen.labeling.prompts import with_classes
from vidgen.labeling.search import Search
from vidgen.labeling.sightings import Sighting
from vidgen.labeling.words import Query
from vidgen.media.frames import FrameSource
from vidgen.media.labels import LabelTable
from vidgen.weights import hub

log = logging.getLogger(__name__)


@dataclass(frozen=True)
class Finds:
    """The objects that were found by name.

    Attributes:
        sightings: each where it was first seen.
        picture: of the first ones, uint8 [h,w,3].
        overlooked: by name, the frames in which someone's face or plate was not found, in order.
    """

    sightings: list[Sighting]
    picture: np.ndarray
    overlooked: dict[str, list[int]] = field(default_factory=dict)


def open_search(source: FrameSource) -> Search:
    """A search with the published detector.

    Raises:
        OfflineError, CheckpointError: it cannot be downloaded.
    """
    try:
        return Search(hub.load(hub.OWL_VIT), source)
    except hub.OfflineError as error:
        hint = error.hint or "finding by name needs this download once; 'vidgen label --click' works without it"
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
        NotFoundError: a query means nothing in the clip.
    """
    searches = [(query, search.sightings(query, parts)) for query in queries]
    firsts = [next(groups) for _, groups in searches]  # nobody should wait for one object to learn that another is missing
    sightings: list[Sighting] = []
    shown: Masks = {}
    overlooked = {}
    for (query, groups), first in zip(searches, firsts, strict=True):
        number = table.names.index(query.name)
        for group in itertools.chain([first], groups):
            new = _outline_new(tracked, number, group, search, queries)
            for outlined in new:
                _show(outlined, source, shown)
                sightings.append(outlined.sighting)
            tracked.follow(number, new, is_plural=query.is_plural)
        if query.is_plural and (frames := _overlooked(tracked, number, search, query, parts)):
            overlooked[query.name] = frames
    return Finds(sightings, preview(source, shown), overlooked)


def outline_named(source: FrameSource, queries: Sequence[Query]) -> Masks:
    """The first objects that `track_named` would find, without tracking them. It takes the clip for one scene.

    Raises:
        NotFoundError: a query means nothing in the clip.
    """
    search = open_search(source)
    parts = [range(source.count())]
    tracked = TrackedObjects(hub.load(hub.SAM), source, parts, (), with_classes(None, ()), background=0)
    shown: Masks = {}
    for query in queries:
        for outlined in _outline_new(tracked, 1, next(search.sightings(query, parts)), search, queries):
            _show(outlined, source, shown)
    return shown


def _outline_new(
    tracked: TrackedObjects, number: int, group: Sequence[Sighting], search: Search, queries: Sequence[Query]
) -> list[Outlined]:
    others = [query for query in queries if query.name != group[0].name]
    return tracked.outline_new(number, [search.with_partners(one, others) for one in group])


def _overlooked(tracked: TrackedObjects, number: int, search: Search, query: Query, parts: Sequence[range]) -> list[int]:
    """The frames around each look at which some bearer has no tracked object of a class."""
    frames: set[int] = set()
    for part in parts:
        for index, around in search.looks(part).items():
            if bearers := search.bearers(query, index):
                covered = [Sighting(query.name, index, 1, box) for box in tracked.boxes(number, index)]
                frames.update(around if without_part(bearers, covered) else ())
    return sorted(frames)


def _show(outlined: Outlined, source: FrameSource, shown: Masks) -> None:
    """Say what was found, and keep its mask if the picture has room for it."""
    sighting, own, belongings = outlined
    where = f"frame {frame_label(source, sighting.index)} of {source.name}"
    log.info("%s: found from %.0f,%.0f to %.0f,%.0f in %s (score %.2f)", sighting.name, *sighting.box, where, sighting.score)
    for partner in (*sighting.partners, *belongings):
        log.info("%s: includes the %s from %.0f,%.0f to %.0f,%.0f", sighting.name, partner.name, *partner.box)
    if sighting.index in shown or len(shown) < MAX_FRAMES:
        masks = shown.setdefault(sighting.index, {})
        for mask in (own, *belongings.values()):
            masks[sighting.name] = resize_labels(mask.logits > 0, source.size) | masks.get(sighting.name, False)
