"""The options of a translation, and which models take them."""

import math
from collections.abc import Callable
from dataclasses import dataclass, fields
from fractions import Fraction
from pathlib import Path
from typing import Any

from vidgen.errors import ConfigError, printable
from vidgen.inference.session import WorkSize
from vidgen.inference.styles import StyleAssignment
from vidgen.media.labels import LabelTable


@dataclass(frozen=True)
class Options:
    """How a video is translated; see `Model.session`.

    Attributes:
        smoothing: 0..1, blend weight of the warped previous output, for image models; see `TemporalSmoother`.
        class_name: what the video shows, for models of several classes.
        inverted: whether sketches are light on dark.
        use_footage: whether to take texture from the real frames that the model keeps, if it keeps any.
        light: of a street: day, overcast, dusk or night; by default an overcast one.
        look_ahead_seconds: how far a street model reads ahead; by default 0.5 for street-hd, and 2 for street. With 0, the
            frames are those of a session.
        weather: of a street: sun, rain, fog or snow, perhaps with a strength from 0 to 1, as in "fog:0.5".
        depth_encoding: of depth maps: m, cm, mm, km, kitti, carla, carla-gray, carla-log, relative, or meters per unit;
            as "m-ray:90" for distances along the rays of that field of view. By default it is recognized.
        fov: the horizontal field of view of a street's camera, from 10 to 150 degrees. By default it is estimated.
        camera_height: its height above the road, from 0.3 to 25 meters. By default it is estimated.
        paints: for street-hd, the paints of single vehicles, such as "520,300=red" for the one at that pixel of the first frame, or
            "520,300@12=#203060" for frame 12. The vehicle has that paint from its first frame on.
        on_missed_paint: called with each of those that meets no vehicle. Without it, that is a `ConfigError`.
        on_covered_paint: called with each of those whose vehicle gets a later one.
    """

    seed: int = 0
    table: LabelTable | None = None
    work_size: WorkSize = "auto"
    smoothing: float = 0.0
    style: StyleAssignment | None = None
    class_name: str | None = None
    inverted: bool = False
    use_footage: bool = True
    light: str | None = None
    look_ahead_seconds: float | None = None
    weather: str | None = None
    depth_encoding: str | None = None
    fov: float | None = None
    camera_height: float | None = None
    paints: tuple[str, ...] = ()
    on_missed_paint: Callable[[str], None] | None = None
    on_covered_paint: Callable[[str], None] | None = None


_OF_BOTH = ("light", "weather", "look_ahead", "fps", "annotations")
_STREET_KEYWORDS = (*_OF_BOTH, "frames", "depth", "depth_encoding", "fov", "camera_height")
OPTION_KEYWORDS = {
    **{field.name: field.name for field in fields(Options) if field.name != "inverted"},  # that one is a keyword of `Model.open`
    "look_ahead": "look_ahead_seconds",
}
"""The keywords of `Model.translate` that set an option."""


def refuse_options(model: Path, **given: Any) -> None:
    """Explain why a model does not take the keywords that it has left over. Those that are None are ignored.

    Raises:
        ConfigError: one belongs to another kind of model.
        TypeError: no model takes it.
    """
    for name, value in given.items():
        if name not in _STREET_KEYWORDS:
            raise TypeError(f"unexpected keyword argument {name!r}")
        if value is not None:
            raise needs_renderer(name, model)


def needs_renderer(option: str, model: Path) -> ConfigError:
    """Return the error for an option of the renderer that was given to another model."""
    owners, first = ("the models street-hd and street", "street-hd") if option in _OF_BOTH else ("the model street", "street")
    return ConfigError(f"`{option}`: is only for {owners}", hint=f"use {first} in place of {printable(model.stem)}")


def check_frame_rate(fps: float) -> None:
    """Check that of a street's session."""
    if not 0 < fps < math.inf:
        raise ConfigError(f"`fps` {fps}: expected a number above 0")


def too_far_ahead(seconds: float, max_frames: int, frame_rate: Fraction) -> ConfigError:
    """Return the error for a look-ahead that is longer than a model's limit."""
    most = math.floor(100 * max_frames / frame_rate) / 100
    return ConfigError(
        f"`look_ahead` {seconds:g}: this model reads at most {max_frames} frames ahead, at {float(frame_rate):g} frames a second",
        hint=f"set it to {most:g} or less",
    )
