"""The paints that a user chooses for single vehicles, by pointing at them."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from vidgen.data.settings import Size
from vidgen.errors import ConfigError, printable
from vidgen.media.images import parse_color
from vidgen.vid2vid.generators.street_hd.catalog import PAINTS

_FORM = re.compile(r"\s*(\d{1,6})\s*,\s*(\d{1,6})\s*(?:@\s*(\d{1,9})\s*)?=\s*(.+?)\s*")
_BRIGHTEST = max(PAINTS["white"])
"""No real paint reflects all light, so a color of 255 becomes this."""


class Stroke(NamedTuple):
    """A paint for the vehicle at a point, in shares of the frame's sides, from some frame on."""

    x: float
    y: float
    frame: int
    paint: tuple[float, ...]

    @classmethod
    def parse(cls, text: str, size: Size) -> Stroke:
        """Read X,Y=COLOR or X,Y@FRAME=COLOR, for frames of (height, width).

        Raises:
            ConfigError: it has another form, an unknown color, or a pixel outside the frame.
        """
        where = f"`paint` {printable(text)}"
        if not (found := _FORM.fullmatch(text)):
            raise ConfigError(f"{where}: expected X,Y=COLOR or X,Y@FRAME=COLOR, such as 520,300=red")
        column, row, frame = (int(number or 0) for number in found.groups()[:3])
        height, width = size
        if column >= width or row >= height:
            raise ConfigError(f"{where}: lies outside the frame, which has {width}x{height} pixels")
        return cls((column + 0.5) / width, (row + 0.5) / height, frame, _paint_of(found[4], where))


def brush_for(strokes: Sequence[Stroke], frame: int, size: Size, multiple: int) -> np.ndarray | None:
    """Return the strokes of one frame as the generator reads them, float32 [P,6]; None if it has none.

    Args:
        size, multiple: of the frames, before and after they are padded.
    """
    down, across = (side / (side + -side % multiple) for side in size)
    rows = [(across * stroke.x, down * stroke.y, *stroke.paint, 1) for stroke in strokes if stroke.frame == frame]
    return np.array(rows, np.float32) if rows else None


def _paint_of(name: str, where: str) -> tuple[float, ...]:
    if name.lower() in PAINTS:
        return PAINTS[name.lower()]
    if (color := parse_color(name)) is None:
        raise ConfigError(f"{where}: the color is unknown; expected #rrggbb, or a name such as {', '.join(PAINTS)}")
    return tuple(_BRIGHTEST * level / 255 for level in color)
