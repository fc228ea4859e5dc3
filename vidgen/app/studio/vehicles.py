"""From a click on a vehicle to the values of `--paint`."""

from pydantic import Field, NonNegativeInt

from vidgen.app.studio.edits import Document
from vidgen.app.studio.projects import Clip
from vidgen.app.studio.recognition import STREET_TABLE
from vidgen.errors import InputError
from vidgen.media.label_names import family

_VEHICLE_COLORS = [color for name, color in zip(STREET_TABLE.names, STREET_TABLE.colors, strict=True) if family(name) == "car"]


class Place(Document):
    """A pixel of one frame."""

    x: NonNegativeInt
    y: NonNegativeInt
    frame: NonNegativeInt


class VehiclePaint(Document):
    """A paint for the vehicle at the last of some places. Stored streets may have another place before it."""

    color: str = Field(pattern=r"^([a-z]{1,20}|#[0-9a-f]{6})$")
    places: list[Place] = Field(min_length=1, max_length=2)

    @property
    def option(self) -> str:
        """The value of `--paint`."""
        place = self.places[-1]
        return f"{place.x},{place.y}{f'@{place.frame}' if place.frame else ''}={self.color}"


def check_vehicle(click: Place, maps: Clip) -> None:
    """Check that label maps in the colors of `STREET_TABLE` have a vehicle at a click."""
    colors = maps.frame(click.frame)
    is_inside = click.x < colors.shape[1] and click.y < len(colors)
    if not is_inside or not any((colors[click.y, click.x] == color).all() for color in _VEHICLE_COLORS):
        raise InputError("there is no vehicle here; click on a car, a truck or a bus")
