"""The paints that a user chooses for single vehicles, by pointing at them."""

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

import numpy as np

from vidgen.errors import ConfigError, printable
from vidgen.media.images import parse_color
from vidgen.models.vid2vid.generators.street_hd.catalog import PAINTS
from vidgen.types import Size

_FORM = re.compile(r"\s*(\d{1,6})\s*,\s*(\d{1,6})\s*(?:@\s*(\d{1,9})\s*)?=\s*(.+?)\s*")
_BRIGHTEST = max(PAINTS["white"])
"""No real paint reflects all light, so a color of 255 becomes this."""


class Stroke(NamedTuple):
    """A paint for the vehicle at a point, in shares of the frame's sides, from some frame on.

    Attributes:
        identity: of the vehicle's track, once that is known; the point then no longer matters.
    """

    x: float
    y: float
    frame: int
    paint: tuple[float, ...]
    text: str = ""
    on_miss: Callable[[str], None] | None = None
    identity: int = -1

    @classmethod
    def parse(cls, text: str, size: Size, on_miss: Callable[[str], None] | None = None) -> Stroke:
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
        return cls((column + 0.5) / width, (row + 0.5) / height, frame, _paint_of(found[4], where), text, on_miss)

    def miss(self, why: str, hint: str) -> None:
        """Tell `on_miss` that it paints nothing.

        Raises:
            ConfigError: there is no `on_miss`.
        """
        if self.on_miss is None:
            raise ConfigError(f"`paint` {printable(self.text)}: paints nothing, since {why}", hint=hint)
        self.on_miss(self.text)


def brush_for(strokes: Sequence[Stroke], frame: int, size: Size, multiple: int) -> np.ndarray | None:
    """Return the strokes of one frame as the generator reads them, float32 [P,7]; None if it has none.

    Args:
        size, multiple: of the frames, before and after they are padded.
    """
    down, across = (side / (side + -side % multiple) for side in size)
    rows = [(across * stroke.x, down * stroke.y, *stroke.paint, 1, stroke.identity) for stroke in strokes if stroke.frame == frame]
    return np.array(rows, np.float32) if rows else None


def check_hits(strokes: Sequence[Stroke], frame: int, report: Mapping[str, Any]) -> None:
    """Check that the strokes of a frame have met a vehicle, given what the generator reports of that frame."""
    own = [stroke for stroke in strokes if stroke.frame == frame]
    if not own or "is_hit" not in report:
        return
    for stroke, is_hit in zip(own, report["is_hit"][0].tolist(), strict=True):
        if not is_hit:
            stroke.miss(f"frame {frame} shows no vehicle at that pixel", "choose the middle of a vehicle that this frame draws")


def check_frames(strokes: Sequence[Stroke], num_frames: int) -> None:
    """Check that a video has the frames of all strokes."""
    for stroke in strokes:
        if stroke.frame >= num_frames:
            stroke.miss(f"the last frame has the number {num_frames - 1}", "count the frames from 0, and from `start` on")


def _paint_of(name: str, where: str) -> tuple[float, ...]:
    if name.lower() in PAINTS:
        return PAINTS[name.lower()]
    if (color := parse_color(name)) is None:
        raise ConfigError(f"{where}: the color is unknown; expected #rrggbb, or a name such as {', '.join(PAINTS)}")
    return tuple(_BRIGHTEST * level / 255 for level in color)
