"""One label map with its numbered objects, which is edited as a clip of one frame.

Source: the editing abilities of pix2pixHD (Wang et al., CVPR 2018, section 4.2).
"""

import functools
from dataclasses import dataclass, replace
from typing import NoReturn

import numpy as np

from vidgen.errors import InputError
from vidgen.media.imaging.areas import FIRST_OBJECT, numbered_areas, values_of
from vidgen.media.imaging.masks import Component
from vidgen.media.labels import LabelTable
from vidgen.models.scene.edits import Edit, Maps
from vidgen.models.scene.layers import arrange, arranged_maps, repainted
from vidgen.models.scene.layout import Layout
from vidgen.models.scene.store import Scene

_MAX_LISTED = 12


@dataclass(frozen=True)
class StillObject:
    """One object of a still: its id, the class of most of its pixels, and its area."""

    number: int
    label: int
    area: Component


@dataclass(frozen=True)
class Still:
    """The contents of an image; an `Editable`.

    Attributes:
        labels: int [H,W], the index in the table of each pixel's class, -1 where it is ignored.
        instances: int [H,W], the object id of each pixel.
        has_instance_map: whether those ids were given. Then only ids from `FIRST_OBJECT` on are objects; otherwise all are.
    """

    labels: np.ndarray
    instances: np.ndarray
    table: LabelTable
    has_instance_map: bool = True
    timing = None

    def __post_init__(self) -> None:
        if self.labels.ndim != 2 or self.labels.shape != self.instances.shape:
            raise InputError(
                f"label map of shape {self.labels.shape} and instance map of shape {self.instances.shape}; need equal [H,W]"
            )

    @classmethod
    def from_labels(cls, labels: np.ndarray, table: LabelTable) -> Still:
        """A still without an instance map: every connected area is an object; see `numbered_areas`."""
        return cls(labels, numbered_areas(ids_of(table)[labels]), table, has_instance_map=False)

    @functools.cached_property
    def scene(self) -> Scene:
        """One image does not tell what hides what, so only the objects that an instance map counts are subjects."""
        counted = self.labels[(self.instances >= FIRST_OBJECT) & (self.labels >= 0) & self.has_instance_map]
        subjects = values_of(counted).tolist()
        scenery = [label for label in range(self.table.num_classes) if label not in subjects]
        maps = Maps(self.labels, self.instances)
        return Scene(1, (len(self.labels), self.labels.shape[1]), lambda _: maps, layout=Layout(scenery, subjects))

    @property
    def objects(self) -> dict[int, StillObject]:
        """All objects by id, the largest first."""
        first = FIRST_OBJECT if self.has_instance_map else 0
        found = [self.object(number) for number in values_of(self.instances).tolist() if number >= first]
        return {item.number: item for item in sorted(found, key=lambda item: -item.area.num_pixels)}

    def object(self, number: int) -> StillObject:
        """The object with an id.

        Raises:
            InputError: there is none.
        """
        mask = self.instances == number
        if not mask.any():
            self.report_absent(str(number))
        return StillObject(number, int(np.bincount(self.labels[mask] + 1).argmax()) - 1, Component.of(mask))

    def report_absent(self, name: str) -> NoReturn:
        """Raise an `InputError` that names the objects that exist."""
        known = [str(number) for number in self.objects]
        listed = ", ".join(known[:_MAX_LISTED]) + (f" and {len(known) - _MAX_LISTED} more" if len(known) > _MAX_LISTED else "")
        raise InputError(f"object {name}: not in the image; its objects are {listed or 'none'}")

    def new_instance(self, label: int, num_earlier: int) -> int:
        """The next free id if objects of the class are counted, and else the id that all of the class shares."""
        class_id = int(ids_of(self.table)[label])
        own = self.instances[(self.labels == label) & (self.instances >= 0)]
        if not self.has_instance_map:  # as `numbered_areas` numbers them
            count = int(own.max()) % FIRST_OBJECT + 1 if own.size else 0
            return class_id * FIRST_OBJECT + min(count + num_earlier, FIRST_OBJECT - 1)
        if not own.size:
            return class_id
        return int(own.max()) + 1 + num_earlier if own.max() >= FIRST_OBJECT else int(np.bincount(own).argmax())

    def edited(self, edit: Edit) -> Still:
        """The still after an edit.

        Raises:
            InputError: an object would leave the image, or nothing can fill its place.
        """
        arrangement = arrange(self.scene, edit, 0)
        for layer in arrangement.layers:
            if not layer.transform(layer.mask).any():
                height, width = self.labels.shape
                raise InputError(f"object {self.instances[layer.mask][0]}: the edit takes it out of the image of {width}x{height}")
        maps = repainted(arranged_maps(self.scene, arrangement, 0), edit, 0)
        assert maps.instances is not None
        return replace(self, labels=maps.labels, instances=maps.instances)


def ids_of(table: LabelTable) -> np.ndarray:
    """The id of each class, or its index if the table has only colors; the last entry, -1, is for ignored pixels."""
    return np.array([*(table.values or range(table.num_classes)), -1], np.int64)
