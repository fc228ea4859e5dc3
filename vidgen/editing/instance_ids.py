"""The objects of panoptic and color-coded maps, as edits read and write them."""

import numpy as np

from vidgen.errors import InputError
from vidgen.media.frames import Frame
from vidgen.media.label_images import MAX_CLASSES
from vidgen.media.labels import LabelTable
from vidgen.media.panoptic import split_panoptic

_NUM_IDS = 1 << 16
_FIRST_NEW_ID = 40_000
"""Above the ids of Cityscapes."""


def holds_instances(labels: Frame, table: LabelTable) -> bool:
    """Tell whether a label map is panoptic. It is not if the table gives each of its values or colors a class."""
    return table.values is not None and max(table.values) < MAX_CLASSES and split_panoptic(labels.pixels) is not None


class ShortIds:
    """Fits the 24-bit ids of color images into the 16 bits of an instance map. An object keeps its new id from frame to frame."""

    def __init__(self) -> None:
        self._short_ids: dict[int, int] = {}
        self._taken: set[int] = set()
        self._free = (number for number in range(_FIRST_NEW_ID, _NUM_IDS) if number not in self._taken)

    def convert(self, instances: np.ndarray) -> np.ndarray:
        """Convert a map, int [H,W], to uint16. Ids that fit stay, and a class without objects gets the id of the class.

        Raises:
            InputError: there are too many objects.
        """
        ids, indices = np.unique(instances, return_inverse=True)
        return np.array([self._shorten(number) for number in ids.tolist()]).astype(np.uint16)[indices]

    def _shorten(self, number: int) -> int:
        if number not in self._short_ids:
            label, instance = divmod(number, _NUM_IDS)
            wanted = number if instance else label
            short = wanted if wanted < _NUM_IDS and wanted not in self._taken else next(self._free, None)
            if short is None:
                raise InputError(f"object {number}: the instance maps have too many objects for 16-bit ids")
            self._short_ids[number] = short
            self._taken.add(short)
        return self._short_ids[number]
