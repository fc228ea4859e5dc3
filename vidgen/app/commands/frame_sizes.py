"""Frame sizes as options, written as WIDTHxHEIGHT."""

import re
from typing import Annotated

from pydantic import AfterValidator

_SIDES_PX = range(32, 4097)


def _checked_size(text: str) -> str:
    found = re.fullmatch(r"(\d+)x(\d+)", text.lower())
    if not found or any(int(side) not in _SIDES_PX for side in found.groups()):
        raise ValueError(f"expected WIDTHxHEIGHT from {_SIDES_PX[0]} to {_SIDES_PX[-1]} pixels, such as 1024x512")
    return found[0]


FrameSize = Annotated[str, AfterValidator(_checked_size)]


def rows_and_columns(size: str) -> tuple[int, int]:
    """Return the (height, width) of a `FrameSize`."""
    width, height = map(int, size.split("x"))
    return height, width
