"""Finds the faces or license plates of a frame. They are often too small for the detector, but their owners are not.

1. Detect them, and their owners, in the whole frame.
2. Look at small people again, enlarged. In the whole frame, their boxes often end at the chest, or join two of them.
3. Zoom in on the owners that have none yet.
4. For people who still have no face, take the head, which the detector also sees from behind. Without one, estimate where an
   upright person has it. Small people always get that estimate: their face may be a neighbor's, and is soon lost by a tracker.
   A needless blur does less harm than a missing one.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np

from vidgen.labeling.box_tracking import covers
from vidgen.labeling.clip_detector import SURE_SCORE, ClipDetector
from vidgen.labeling.crops import Box
from vidgen.labeling.detections import FrameDetection
from vidgen.labeling.identifiers import HEAD, Identifier, estimate_head, search_area, unmatched_owners
from vidgen.media.imaging.association import box_overlaps
from vidgen.models.weights.detector import MIN_SCORE

_MIN_OWNER_PIXELS = 48
"""Of the longer side. Smaller owners are not reported, since nearly every frame of a street would be."""
_MIN_ZOOM_PIXELS = 80
"""The detector finds nothing on a smaller owner, however much it is enlarged."""
_FAINT_PERSON_SCORE, _FAINT_FACE_SCORE = 0.05, 0.03
"""A pedestrian in plain view may score 0.06, and a runner's face 0.04. So faint a face counts only where a head is expected."""
_MAX_FAINT_FACE_SHARE = 0.2
"""Of the box of its person."""
_MAX_FACE_HEADS = 2
"""A box with more than so many times the area of a head takes in the shoulders too."""
_MIN_HEAD_LENGTH = 0.1
"""Of the length of its person. An adult is about eight heads tall, so a smaller box would leave a part of the face out."""
_MAX_ZOOMS = 18
_ZOOM_MARGIN = 0.1
_SMALL_PERSON_HEIGHTS = 1 / 3
"""Of the frame. The detector's boxes are off by up to one of its 24 rows of patches, which is the head of such a person."""
_CANDIDATE_SCORE, _MAX_CANDIDATES = 0.02, 9
"""What may be a person gets a second look, as far as one mosaic has room."""
_CANDIDATE_MARGIN = 0.6
_ENLARGED_SCORE = 0.1


@dataclass(frozen=True)
class IdentifierDetections:
    """The faces or plates of one frame.

    Attributes:
        detected: the best first.
        unmatched: the owners on which none was detected.
        estimated: the heads of people on which no face was detected, and of small ones.
    """

    detected: list[FrameDetection]
    unmatched: list[FrameDetection]
    estimated: list[FrameDetection]


def detect_identifiers(detector: ClipDetector, kind: Identifier, index: int) -> IdentifierDetections:
    """Find the faces or the plates of a frame."""
    owners = _detect_owners(detector, kind, index)
    if kind.is_on_people:
        owners = _with_second_look(owners, detector, index)
    found = [one for one in detector.detect(kind.phrase, index) if _is_plausible(one, kind, owners, detector)]

    large = [owner for owner in unmatched_owners(owners, found) if owner.length >= _MIN_ZOOM_PIXELS]
    zoomed = sorted(large, key=lambda owner: -owner.area)[:_MAX_ZOOMS]
    crops = [_zoom_crop(search_area(owner), detector.size, _ZOOM_MARGIN) for owner in zoomed]
    phrases = sorted({kind.phrase, HEAD.phrase}) if kind.is_on_people else [kind.phrase]
    in_crops = list(detector.detect_in_crops(phrases, index, crops, _FAINT_FACE_SCORE if kind.is_on_people else MIN_SCORE))
    for one in (one for one in in_crops if one.name == kind.phrase):
        if one.score < MIN_SCORE:
            has_owner = any(_may_be_face(one, owner, in_crops) for owner in unmatched_owners(zoomed, found))
        else:
            has_owner = any(owner.holds(one) for owner in zoomed)
        is_new = not any(other.holds(one) for other in found)
        if is_new and has_owner and _is_plausible(one, kind, owners, detector):
            found.append(one)

    unmatched = unmatched_owners(owners, found)
    seen_heads = [one for one in in_crops if one.name == HEAD.phrase and not any(map(one.holds, found))]
    heads = [head for owner in unmatched if kind.is_on_people and (head := _head_of(owner, seen_heads, owners))]
    heads = [head for head in heads if not any(head.holds(one) or one.holds(head) for one in found)]
    small = [head for owner in owners if kind.is_on_people and _is_small(owner, detector) and (head := estimate_head(owner))]
    return IdentifierDetections(
        detected=sorted(found, key=lambda one: -one.score),
        unmatched=[owner for owner in unmatched if owner.length >= _MIN_OWNER_PIXELS],
        estimated=heads + [head for head in small if head not in heads],
    )


def shows_others(detector: ClipDetector, kind: Identifier, index: int, boxes: Sequence[np.ndarray]) -> bool:
    """Tell from the whole frame alone, which is quick, whether it may show a face or plate besides those in some boxes."""
    owners = _detect_owners(detector, kind, index)
    seen = [one for one in detector.detect(kind.phrase, index) if _is_plausible(one, kind, owners, detector)]
    known = [FrameDetection(kind.phrase, index, 1, tuple(box.tolist())) for box in boxes]
    if any(not any(covers(box, one) for box in boxes) for one in seen):
        return True
    return any(owner.length >= _MIN_OWNER_PIXELS for owner in unmatched_owners(owners, known))


def _detect_owners(detector: ClipDetector, kind: Identifier, index: int) -> list[FrameDetection]:
    detections = [one for name in kind.owners for one in detector.detect(name, index)]
    if kind.is_on_people:
        faint = detector.detect("person", index, _FAINT_PERSON_SCORE, keep_groups=True)
        detections += filter(estimate_head, detector.without_weak(faint))
    owners: list[FrameDetection] = []
    for one in detections:
        is_body_part = one.score < MIN_SCORE and any(map(one.lies_within, owners))
        if not is_body_part and not any(map(one.is_same, owners)):
            owners.append(one)
    return owners


def _with_second_look(people: Sequence[FrameDetection], detector: ClipDetector, index: int) -> list[FrameDetection]:
    """Correct and complete the people of a frame by those that enlarged crops show."""
    faint = detector.detect("person", index, _CANDIDATE_SCORE, keep_groups=True)
    chosen: list[FrameDetection] = []
    for one in (*sorted(people, key=lambda one: -one.length), *faint):
        if _is_small(one, detector) and not any(other.holds(one) for other in chosen):
            chosen.append(one)
    crops = [_zoom_crop(one, detector.size, _CANDIDATE_MARGIN) for one in chosen[:_MAX_CANDIDATES]]
    enlarged: list[FrameDetection] = []
    for one in sorted(detector.detect_in_crops(["person"], index, crops, _ENLARGED_SCORE), key=lambda one: -one.area):
        if not any(one.is_same(other) or (one.lies_within(other) and one.score < other.score) for other in enlarged):
            enlarged.append(one)

    def is_corrected(one: FrameDetection) -> bool:
        return any(other.holds(one) and one.holds(other) and other.box[1] <= one.box[1] for other in enlarged)

    kept = [one for one in people if not is_corrected(one)]
    return kept + [one for one in enlarged if not any(map(one.is_same, kept))]


def _is_small(person: FrameDetection, detector: ClipDetector) -> bool:
    return person.length < _SMALL_PERSON_HEIGHTS * detector.size[0]


def _head_of(person: FrameDetection, heads: Sequence[FrameDetection], people: Sequence[FrameDetection]) -> FrameDetection | None:
    """Choose the best of some detected heads that can only be this person's, or else estimate it from the person's box."""
    estimate = estimate_head(person)
    left, top, right, _ = person.box
    place = person if estimate is None else replace(person, box=(left, top, right, estimate.box[3]))
    others = [other for other in people if other is not person]
    own = [
        head
        for head in heads
        if place.holds(head)
        and _MIN_HEAD_LENGTH * person.length <= head.length
        and head.area <= _MAX_FAINT_FACE_SHARE * person.area
        and not any(other.holds(head) for other in others)
    ]
    return max(own, key=lambda head: head.score, default=estimate)


def _may_be_face(one: FrameDetection, person: FrameDetection, seen: Sequence[FrameDetection]) -> bool:
    """Whether a faint face has the place and the size of a person's. A head in it that is seen more surely limits that size."""
    heads = [head for head in seen if head.name == HEAD.phrase and head.score > one.score and one.holds(head)]
    if any(one.area > _MAX_FACE_HEADS * head.area for head in heads):
        return False
    return (estimate_head(person) or person).holds(one) and one.area <= _MAX_FAINT_FACE_SHARE * person.area


def _is_plausible(one: FrameDetection, kind: Identifier, owners: Sequence[FrameDetection], detector: ClipDetector) -> bool:
    """Whether a detection is sure, or small enough: with a low score, the detector takes a whole car for its plate."""
    if one.score >= SURE_SCORE:
        return True
    if holders := [owner for owner in owners if owner.holds(one)]:
        return bool(box_overlaps(np.array([owner.box for owner in holders]), np.array(one.box)).max() <= kind.max_share)
    return kind.is_on_people or not detector.is_large(one)


def _zoom_crop(area: FrameDetection, size: Sequence[int], margin: float) -> Box:
    """Return a square around a box, with a margin in shares of its length, as far as it fits into a frame of (height, width)."""
    center = area.corners.mean(axis=0)
    sides = np.minimum(round((1 + 2 * margin) * area.length), size)
    top, left = np.clip(center - sides / 2, 0, size - sides).astype(int)
    return np.s_[top : top + sides[0], left : left + sides[1]]
