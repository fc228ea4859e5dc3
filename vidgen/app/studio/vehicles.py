"""From a click on a vehicle to the values of `--paint`."""

from __future__ import annotations

import numpy as np
from pydantic import Field, NonNegativeInt

from vidgen.app.studio.edits import Document
from vidgen.app.studio.projects import Clip
from vidgen.app.studio.recognition import STREET_TABLE
from vidgen.errors import InputError
from vidgen.media.imaging.areas import rows_of
from vidgen.media.imaging.masks import depth_inside, overlap
from vidgen.media.label_names import family

_VEHICLE_COLORS = [color for name, color in zip(STREET_TABLE.names, STREET_TABLE.colors, strict=True) if family(name) == "car"]
_LEAST_OVERLAP = 0.3
"""The IoU of one object in two consecutive frames. With less, its id has gone to another object."""
_LEAST_HEIGHT = 0.02
"""Of the frame. A smaller vehicle may not be drawn."""


class Place(Document):
    """A pixel of one frame."""

    x: NonNegativeInt
    y: NonNegativeInt
    frame: NonNegativeInt


class VehiclePaint(Document):
    """A paint, and the places at which one vehicle gets it. The last one is that of the click."""

    color: str = Field(pattern=r"^([a-z]{1,20}|#[0-9a-f]{6})$")
    places: list[Place] = Field(min_length=1, max_length=2)

    @property
    def options(self) -> list[str]:
        """The values of `--paint`."""
        return [f"{place.x},{place.y}{f'@{place.frame}' if place.frame else ''}={self.color}" for place in self.places]


def places_of_vehicle(click: Place, maps: Clip, instances: Clip | None) -> list[Place]:
    """Return where to paint the clicked vehicle: at its first appearance, if instance maps tell that, and at the click.

    Args:
        maps: in the colors of `STREET_TABLE`.

    Raises:
        InputError: the label maps have no vehicle there.
    """
    colors = maps.frame(click.frame)
    is_vehicle = np.any([(colors == color).all(2) for color in _VEHICLE_COLORS], axis=0)
    height, width = is_vehicle.shape
    if click.x >= width or click.y >= height or not is_vehicle[click.y, click.x]:
        raise InputError("there is no vehicle here; click on a car, a truck or a bus")
    if instances is None or instances.size != maps.size:
        return [click]
    first = _first_appearance(click, instances, is_vehicle)
    return [click] if first.frame == click.frame else [first, click]


def _first_appearance(click: Place, instances: Clip, is_vehicle: np.ndarray) -> Place:
    """Follow the clicked instance backward, and return its innermost pixel in the earliest frame that shows it clearly."""
    own_id = instances.frame(click.frame)[click.y, click.x]

    def mask_in(frame: int) -> np.ndarray:
        return np.asarray(np.atleast_3d(instances.frame(frame) == own_id).all(2))

    frame, mask = click.frame, mask_in(click.frame)
    if is_vehicle[mask].mean() < 0.5:  # the id of all that is no object
        return click
    while frame > 0 and overlap(earlier := mask_in(frame - 1), mask) >= _LEAST_OVERLAP:
        _, num_rows = rows_of(earlier)
        if num_rows < _LEAST_HEIGHT * len(mask):
            break
        frame, mask = frame - 1, earlier
    y, x = np.unravel_index(depth_inside(mask).argmax(), mask.shape)
    return Place(x=int(x), y=int(y), frame=frame)
