"""Several label maps of one clip as one. Objects may overlap, as a face does a person, so each overlap is a class of its own."""

from collections.abc import Sequence

import numpy as np

from vidgen.errors import ConfigError
from vidgen.labeling.prompts import with_classes
from vidgen.labeling.words import names_identifier
from vidgen.media.imaging.areas import values_of
from vidgen.media.labels import LabelTable

AND = " ∩ "
"""Joins the names of the objects that share a class."""
_MAX_OBJECTS = 7
_SAME_OBJECT_SHARE = 0.8
"""A class of which this much lies within an added object is that object under another name, or a part of it."""


def classes_of(label: int, names: Sequence[str]) -> tuple[int, ...]:
    """A class, and those in which it overlaps others."""
    return tuple(other for other, name in enumerate(names) if other == label or names[label] in name.split(AND))


class Overlaps:
    """Adds the masks of some objects to label maps.

    Args:
        table: of the label maps.
        added: the names of the objects.
        kept: the classes of the maps that stay selectable where an object covers them.

    Attributes:
        table: with the new classes.
    """

    def __init__(self, table: LabelTable, added: Sequence[str], kept: Sequence[int]) -> None:
        names = [*added, *(table.names[label] for label in kept)]
        if len(names) > _MAX_OBJECTS:
            raise ConfigError(
                f"this edit names {len(names)} objects; at most {_MAX_OBJECTS} can be combined from several label maps",
                hint="label all of them in one call of 'vidgen label --find'",
            )
        # Bit i of a code says whether a pixel belongs to names[i].
        combined = [AND.join(name for bit, name in enumerate(names) if code >> bit & 1) for code in range(1, 1 << len(names))]
        self.table = with_classes(table, combined)
        self._classes = np.array([-1, *map(self.table.names.index, combined)])
        self._kept = kept
        self._boxes = {label for label, name in enumerate(table.names) if names_identifier(name)}

    def merged(self, labels: np.ndarray, masks: Sequence[np.ndarray]) -> np.ndarray:
        """A label map, int [H,W], with the masks of the objects, bool [H,W]."""
        members = [*(_with_remains(mask, labels, self._boxes) for mask in masks), *(labels == label for label in self._kept)]
        codes = sum(member.astype(np.uint8) << bit for bit, member in enumerate(members))
        return np.where(codes, self._classes[codes], labels)


def _with_remains(mask: np.ndarray, labels: np.ndarray, boxes: set[int]) -> np.ndarray:
    """Two outlines of one object never agree, and what is left of the other would be protected as a subject."""
    for label in values_of(labels[mask]).tolist() if mask.any() else ():
        if label in boxes:  # those of faces and plates reach beyond their owners
            continue
        if mask[labels == label].mean() > _SAME_OBJECT_SHARE and not _borders(labels == label):
            mask = mask | (labels == label)
    return mask


def _borders(area: np.ndarray) -> bool:
    """Whether an area reaches both sides of the frame, as the background around a large object does."""
    return bool(area[:, 0].any() and area[:, -1].any())
