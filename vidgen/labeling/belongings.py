"""What a person carries counts as part of them, or it would be left floating.

SAM soon drops a racket from the mask of its player, but holds on to it as an object of its own. So each thing gets its own track.
"""

from collections.abc import Callable, Sequence

import numpy as np

from vidgen.labeling.detections import FrameDetection
from vidgen.media.imaging.association import box_overlaps

_KINDS = ("tennis racket", "baseball bat", "golf club", "hockey stick", "guitar", "backpack", "handbag", "suitcase")


def belongings_of(one: FrameDetection, seen: Callable[[str], list[FrameDetection]]) -> list[FrameDetection]:
    """The things that a detection carries, if it is a person.

    Args:
        seen: gives the things of a name in its frame.
    """
    people = seen("person")
    if not any(map(one.is_same, people)):
        return []
    others = [person for person in people if not one.is_same(person)]
    return [thing for kind in _KINDS for thing in seen(kind) if carries(one, thing, others)]


def carries(person: FrameDetection, thing: FrameDetection, others: Sequence[FrameDetection]) -> bool:
    """Whether a smaller thing overlaps a person, and none of the other people as much."""
    own, *theirs = box_overlaps(np.array([each.box for each in (person, *others)]), np.array(thing.box)).ravel().tolist()
    return thing.area < person.area and bool(own > max(theirs, default=0))
