"""Faces and license plates: the words for them, and where they are on their owners, the people and vehicles."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np

from vidgen.labeling.detections import FrameDetection
from vidgen.labeling.species import SPECIES
from vidgen.media.imaging.association import associate, box_overlaps

_UPRIGHT_ASPECT = 1.4
"""Height by width, from which a person's box has the head at its top."""
_UPPER_BODY_HEIGHTS = 0.6
_HEAD_HEIGHTS, _HEAD_WIDTHS = 0.2, 0.6
"""The part of that box in which the head lies, whatever the stride."""


@dataclass(frozen=True)
class Identifier:
    """A kind of thing by which someone can be recognized.

    Attributes:
        phrase, owners: what the detector is asked for, to find it and those who have one.
        implied: words that add nothing to its name, in the singular.
        max_share: of its owner's box. A larger, doubtful detection is the owner itself.
    """

    phrase: str
    owners: tuple[str, ...]
    implied: tuple[str, ...]
    max_share: float

    @property
    def is_on_people(self) -> bool:
        """Whether its owners are people."""
        return "person" in self.owners


FACE = Identifier("face", ("person",), ("person", "human"), max_share=0.7)
HEAD = replace(FACE, phrase="head")
PLATE = Identifier(
    "license plate",
    ("car", "truck", "bus", "motorcycle"),
    ("license", "licence", "number", "registration", "reg", "car", "vehicle"),
    max_share=0.15,
)
IDENTIFIERS = {"face": FACE, "head": HEAD, "plate": PLATE}
_OTHER_MEANINGS = {*SPECIES, "animal", "puppy", "kitten", "monkey", "lion", "fish", "clock", "watch", "cliff", "rock", "shower"}
_OTHER_MEANINGS |= {"dinner", "food", "paper", "name"}


def identifier_named(noun: str, qualifiers: Sequence[str]) -> Identifier | None:
    """Return the identifier that a noun means, or None: a `dog's face` and a `dinner plate` identify nobody."""
    return IDENTIFIERS.get(noun) if _OTHER_MEANINGS.isdisjoint(qualifiers) else None


def unmatched_owners(owners: Sequence[FrameDetection], parts: Sequence[FrameDetection]) -> list[FrameDetection]:
    """Return the owners that hold none of some faces or plates. Each counts once, for the owner that fits it most tightly."""
    holds = np.reshape([area.holds(part) for area in map(search_area, owners) for part in parts], (len(owners), len(parts)))
    ious = box_overlaps(np.array([one.box for one in owners]), np.array([one.box for one in parts]))
    return [owners[place] for place in associate(ious * holds).lost]


def search_area(owner: FrameDetection) -> FrameDetection:
    """Return where an owner has its face or plate: the upper body of an upright person, and otherwise anywhere."""
    if owner.name != "person" or estimate_head(owner) is None:
        return owner
    left, top, right, bottom = owner.box
    return replace(owner, box=(left, top, right, top + _UPPER_BODY_HEIGHTS * (bottom - top)))


def estimate_head(person: FrameDetection) -> FrameDetection | None:
    """Estimate the head of a person from their box; None unless they are upright."""
    left, top, right, bottom = person.box
    width, height = right - left, bottom - top
    if height < _UPRIGHT_ASPECT * width:
        return None
    inset = width * (1 - _HEAD_WIDTHS) / 2
    return replace(person, box=(left + inset, top, right - inset, top + _HEAD_HEIGHTS * height))
