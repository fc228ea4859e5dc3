"""Object numbers that stay with their objects along a clip: connected areas of a class, followed by their motion."""

from collections.abc import Collection

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.media.imaging.areas import FIRST_OBJECT, values_of
from vidgen.media.imaging.association import associate, shared_pixels
from vidgen.media.imaging.masks import Component, components, distance_to, nearest_filled
from vidgen.media.imaging.motion import resized_flow, warp
from vidgen.media.labels import LabelTable

_MAX_ID = 65535
_MOST_NUMBERS = FIRST_OBJECT - 1
_MIN_MERGED_SHARE = 0.1
"""Share of what is known of an area that an object must cover to keep a piece of it."""
_MIN_SPLIT_SHARE = 0.5
"""Share of a smaller part that an object must cover for the part to keep its number."""
_MAX_SPLIT_GAP = 0.5
"""Times the root of its area by which such a part may be apart: something narrow stands in front."""


class InstanceTracker:
    """Instance maps of consecutive frames, ids as in Cityscapes: class id * 1000 + number, or the class id if not counted.

    An area gets the number of the object that covered most of it, moved along the flow. An object that is split by something narrow
    keeps its number in both parts; parts further apart become separate objects. An area where several objects have merged is
    divided among them by distance. A new area gets a new number.

    Args:
        table: has ids, not colors.
        counted: classes whose objects are counted; None for all.

    Raises:
        InputError: the id of a counted class is too large for instance ids of 16 bits.
    """

    def __init__(self, table: LabelTable, counted: Collection[int] | None = None) -> None:
        assert table.values is not None
        self._values = np.array(table.values, np.int64)
        self._counted = sorted(range(table.num_classes) if counted is None else counted)
        for number in self._counted:
            if table.values[number] * FIRST_OBJECT + _MOST_NUMBERS > _MAX_ID:
                raise InputError(
                    f"label table: {table.names[number]} has the id {table.values[number]}; instance ids (id * 1000 + number)"
                    f" have 16 bits, which is enough up to id {_MAX_ID // FIRST_OBJECT - 1}",
                    hint="name the classes to count",
                )
        self._next = dict.fromkeys(self._counted, 0)
        self._last: np.ndarray | None = None

    def reset(self) -> None:
        """Follow nothing from earlier frames, as after a cut; numbers are not reused."""
        self._last = None

    def __call__(self, classes: np.ndarray, flow: np.ndarray | None = None) -> np.ndarray:
        """The instance map of the next frame, uint16 [H,W].

        Args:
            classes: int64 [H,W].
            flow: float32 [2,h,w], from the grid of this frame into the previous one, in pixels at its own size; None if there is
                nothing to follow.
        """
        expected = self._moved(classes.shape, flow)
        result = self._values[classes]
        for number in self._counted:
            mask = classes == number
            if mask.any():
                result[mask] = self._numbered(number, mask, expected)
        self._last = result
        return result.astype(np.uint16)

    def _moved(self, shape: tuple[int, ...], flow: np.ndarray | None) -> np.ndarray:
        """The last instance map, moved to this frame; -1 for pixels from outside the frame."""
        if self._last is None or flow is None:
            return np.full(shape, -1, np.int64)
        moved = resized_flow(np.dstack(list(flow)), (shape[0], shape[1]))
        return warp(self._last.astype(np.float32) + 1, moved, cv2.INTER_NEAREST, cv2.BORDER_CONSTANT).astype(np.int64) - 1

    def _numbered(self, number: int, mask: np.ndarray, expected: np.ndarray) -> np.ndarray:
        """Ids of the pixels of one class, in the order of `mask`."""
        first = int(self._values[number]) * FIRST_OBJECT
        numbers = [known for known in values_of(expected).tolist() if first <= known < first + FIRST_OBJECT]
        objects = [Component.of(expected == known) for known in numbers]
        areas = components(mask)
        heirs = _heirs(objects, areas)
        ids = np.full(mask.shape, -1, np.int64)
        for index in sorted(range(len(areas)), key=lambda index: -areas[index].num_pixels):
            area, inherited = areas[index], [numbers[heir] for heir in heirs[index]]
            if inherited:
                ids[area.window][area.mask] = _divided(area, expected, inherited)
            else:
                ids[area.window][area.mask] = first + self._new_number(number)
        return ids[mask]

    def _new_number(self, number: int) -> int:
        given = self._next[number]
        self._next[number] = min(given + 1, _MOST_NUMBERS)
        return given


def _heirs(objects: list[Component], areas: list[Component]) -> list[list[int]]:
    """For each area, the indices of the objects that go on in it.

    An object goes on in the area that it covers most, and in those close to it that it mostly covers.
    """
    shared = shared_pixels(objects, areas)
    # Backward in time, objects that have merged look like an area that splits.
    main_areas = associate(shared.T, may_split=True).previous
    goes_on = np.zeros(shared.shape, bool)
    for known, main in enumerate(main_areas):
        if main is None:
            continue
        for index in np.flatnonzero(shared[known]).tolist():
            is_covered = shared[known, index] >= _MIN_SPLIT_SHARE * areas[index].num_pixels
            goes_on[known, index] = index == main or (is_covered and _is_close(areas[index], areas[main]))
    claimed = shared * goes_on
    goes_on &= claimed >= _MIN_MERGED_SHARE * claimed.sum(axis=0)
    return [np.flatnonzero(column).tolist() for column in goes_on.T]


def _is_close(part: Component, main: Component) -> bool:
    right, bottom = np.maximum(part.box, main.box)[2:]
    gap_pixels = distance_to(main.in_frame((bottom, right)))[part.window][part.mask].min()
    return bool(gap_pixels <= _MAX_SPLIT_GAP * part.num_pixels**0.5)


def _divided(area: Component, expected: np.ndarray, numbers: list[int]) -> np.ndarray:
    """The number of the nearest of some objects for each pixel of an area, in the order of its mask."""
    ids = expected[area.window]
    return nearest_filled(ids, known=area.mask & np.isin(ids, numbers))[area.mask]
