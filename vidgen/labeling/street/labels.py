"""The labels of one image of a street."""

from dataclasses import dataclass

import numpy as np

from vidgen.labeling.street.classes import EGO_VEHICLE, LANE_MARKING, ROAD
from vidgen.media.imaging.areas import FIRST_OBJECT

_LOWEST, _LEAST_ROAD = 0.2, 0.1
"""Of the lowest fifth of an image without the hood, a tenth is road, even behind a truck or if the camera is tilted up."""
_MOST_HIGH_ROAD = 0.25
"""Share of the top quarter; there is more if the camera looks down on a road."""


@dataclass(frozen=True, eq=False)
class StreetLabels:
    """What each pixel of an image shows.

    Attributes:
        classes: uint8 [H,W], classes of `TABLE`, which are also their ids.
        instances: int32 [H,W], a number in 1..999 for each vehicle, cycle and person; 0 elsewhere. An object has one class.
        confidence: float32 [H,W], 0..1.
    """

    classes: np.ndarray
    instances: np.ndarray
    confidence: np.ndarray

    def instance_ids(self) -> np.ndarray:
        """An instance map as in Cityscapes, uint16 [H,W]: class * 1000 + number for objects, and the class elsewhere."""
        classes = self.classes.astype(np.int32)
        return np.where(self.instances > 0, classes * FIRST_OBJECT + self.instances, classes).astype(np.uint16)

    def with_fixed(self, fixed: np.ndarray) -> StreetLabels:
        """The same labels, with `ego vehicle` in a mask, bool [H,W], such as that of `find_fixed`."""
        classes = np.where(fixed, np.uint8(EGO_VEHICLE), self.classes)
        return StreetLabels(classes, self.instances * ~fixed, np.maximum(self.confidence, fixed))


def shows_street(labels: StreetLabels) -> bool:
    """Whether an image shows a street as seen from a vehicle: there is road below, and it ends at a horizon."""
    height = len(labels.classes)
    road = np.isin(labels.classes, (ROAD, LANE_MARKING))
    outdoors = road[labels.classes != EGO_VEHICLE]  # from the top down
    lowest = outdoors[int((1 - _LOWEST) * len(outdoors)) :]
    has_road = lowest.sum() > _LEAST_ROAD * len(lowest)
    return bool(has_road and road[: height // 4 + 1].mean() < _MOST_HIGH_ROAD)
