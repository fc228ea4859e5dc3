"""What tells a player how to show the frames of a video: the order of its fields, its HDR10 metadata, and its layout in 3D."""

import struct
from dataclasses import dataclass
from fractions import Fraction
from typing import Any, Literal

import av

from vidgen.media.conversion import Conversion, filter_for

FieldOrder = Literal["tff", "bff"]

_STEREO_LAYOUTS = {
    1: ("left_right", "right_left"),
    2: ("top_bottom", "bottom_top"),
    3: ("block_lr", "block_rl"),
    4: ("checkerboard_lr", "checkerboard_rl"),
    6: ("row_interleaved_lr", "row_interleaved_rl"),
    7: ("col_interleaved_lr", "col_interleaved_rl"),
}
"""Matroska's names by FFmpeg's AVStereo3DType, with the left view first and with the right one."""
SEPARATE_VIEWS = "views"
"""Any other layout, such as that of a spatial video, whose second view is not decoded."""
FRAME_PACKINGS = {"checkerboard_lr": 0, "col_interleaved_lr": 1, "row_interleaved_lr": 2, "left_right": 3, "top_bottom": 4}
"""Source: ITU-T H.264, table D-8."""
_CHROMATICITY_UNITS, _LUMINANCE_UNITS = 50_000, 10_000


@dataclass(frozen=True)
class Presentation:
    """None stands for what a video does not state.

    Attributes:
        field_order: whether the top or the bottom field comes first.
        mastering_display, light_levels: HDR10's static metadata, as x264 and x265 take them.
        stereo: the layout of the two views.
    """

    field_order: FieldOrder | None = None
    mastering_display: str | None = None
    light_levels: str | None = None
    stereo: str | None = None

    @staticmethod
    def of(frame: Any, conversion: Conversion) -> Presentation:
        """Read it from a decoded frame. In a picture that is turned upright, the fields are no longer rows."""
        levels = conversion.side_data(frame, "CONTENT_LIGHT_LEVEL")
        has_fields = frame.interlaced_frame and conversion.is_upright(frame)
        return Presentation(
            field_order=("tff" if _is_top_field_first(frame) else "bff") if has_fields else None,
            mastering_display=_mastering_display(conversion.side_data(frame, "MASTERING_DISPLAY_METADATA")),
            light_levels=(levels and ",".join(map(str, struct.unpack_from("=2I", levels)))) or None,
            stereo=_stereo_layout(conversion.side_data(frame, "STEREO3D")),
        )

    @property
    def is_hdr10(self) -> bool:
        """Whether there is static metadata."""
        return bool(self.mastering_display or self.light_levels)

    @property
    def names(self) -> list[str]:
        """What it states, in words."""
        stated = {"field order": self.field_order, "HDR10 metadata": self.is_hdr10, "3D metadata": self.stereo}
        return [name for name, is_there in stated.items() if is_there]


PLAIN = Presentation()


def _mastering_display(content: bytes | None) -> str | None:
    """From FFmpeg's AVMasteringDisplayMetadata: ten fractions, and whether the primaries and the luminances are stated."""
    if content is None:
        return None
    *terms, has_primaries, has_luminance = struct.unpack_from("=22i", content)
    if not (has_primaries and has_luminance and all(terms[1::2])):
        return None
    *points, darkest, brightest = map(Fraction, terms[::2], terms[1::2], strict=True)
    numbers = [round(value * _CHROMATICITY_UNITS) for value in points]
    red, green, blue, white = (f"({x},{y})" for x, y in zip(numbers[::2], numbers[1::2], strict=True))
    return f"G{green}B{blue}R{red}WP{white}L({round(brightest * _LUMINANCE_UNITS)},{round(darkest * _LUMINANCE_UNITS)})"


def _stereo_layout(content: bytes | None) -> str | None:
    kind, flags = struct.unpack_from("=2i", content) if content else (0, 0)
    return _STEREO_LAYOUTS.get(kind, (SEPARATE_VIEWS,) * 2)[flags & 1] if kind else None


def _is_top_field_first(frame: Any) -> bool:
    """PyAV has no such attribute, and containers state the order in contrary ways. A filter can ask the frame."""
    graph = filter_for(frame, "select", "eq(interlace_type,TOPFIRST)")
    graph.push(frame)
    try:
        graph.pull()
    except av.BlockingIOError:
        return False
    return True


def with_fields(frame: Any, order: FieldOrder) -> Any:
    """Mark a frame as interlaced, which encoders then state."""
    graph = filter_for(frame, "setfield", order)
    graph.push(frame)
    marked = graph.pull()
    if frame.time_base:
        marked.time_base = frame.time_base
    return marked
