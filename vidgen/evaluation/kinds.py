"""The kinds of findings: their words, units and strengths."""

import math
from collections.abc import Callable
from typing import Literal, NamedTuple

Severity = Literal["slight", "moderate", "severe"]


class FaultKind(NamedTuple):
    """A kind of fault.

    Attributes:
        sentence: with {where}, {amount} and {frames}, or with {object} or {start}, and {how}.
        strength: of an amount: how much it spoils the place that has it, from 0 to 1.
        min_frames: that must have it. A state that is brief is chance, and one jump of the look is a lamp.
        remedy: the command that mends it.
        is_event: whether it takes one frame, and disturbs for longer.
        apart: what the verdict says about a fault that the steadiness hardly notices.
    """

    title: str
    sentence: str
    unit: str
    strength: Callable[[float], float]
    min_frames: int = 6
    remedy: str | None = None
    is_event: bool = False
    apart: str | None = None

    @property
    def lowers_steadiness(self) -> bool:
        """Whether that score notices it."""
        return self.apart is None


def _half_at(half: float) -> Callable[[float], float]:
    """The curve of both scores, for the amount that spoils half."""
    return lambda amount: amount**2 / (amount**2 + half**2)


def _growing(half: float) -> Callable[[float], float]:
    """The mean of that curve while a drift grows evenly from 0 to its amount."""
    return lambda amount: 1 - math.atan(amount / half) * half / amount


def _always(strength: float) -> Callable[[float], float]:
    return lambda _: strength


def _not_followed(share: float) -> float:
    return 1 - max(share, 0)


STUTTER_LOSS = 0.5
"""Of a frame, which is lost if it is repeated or left out; one of a freeze is lost whole."""
_LEVELS = "levels of 255"
_WRONG_MOTION = "the motion is wrong"
_DRIFT = "the look drifts"
_CHANGING_OBJECTS = "objects change"
OBJECT_CHANGE = "object_change"
MELTING = "melting"
DRIFT = "drift"
STANDSTILL, REPETITION = "freezing", "repeating"
CLASS_FLICKER, DEPTH_FLICKER, MATTE_FLICKER, FROZEN_MAP = "class_flicker", "depth_flicker", "matte_flicker", "frozen_map"
KINDS = {
    "brightness_flicker": FaultKind(
        "flicker", "Brightness flickers {where} by {amount:.1f} levels of 255", _LEVELS, _half_at(4), remedy="deflicker"
    ),
    "color_flicker": FaultKind(
        "color flicker", "Color flickers {where} by {amount:.1f} levels of 255", _LEVELS, _half_at(4), remedy="deflicker"
    ),
    "rolling_bands": FaultKind(
        "rolling bands",
        "Light and dark bands roll {where}: they change its brightness by {amount:.1%} in each frame",
        "share of the brightness",
        _half_at(0.04),
        apart="bands roll through it",
    ),
    "boiling": FaultKind(
        "boiling texture",
        "Texture boils {where}: {amount:.1f} levels of 255 are new in each frame",
        _LEVELS,
        _half_at(5),
        remedy="deflicker",
    ),
    "sticking": FaultKind(
        "sticking texture", "Texture sticks to the screen {where} while the scene moves behind it", _LEVELS, _half_at(5)
    ),
    "missing_motion": FaultKind(
        "missing motion",
        "Texture {where} stays in place while the scene moves: it follows {amount:.0%} of the motion",
        "share of the expected motion",
        _not_followed,
        apart=_WRONG_MOTION,
    ),
    "wrong_motion": FaultKind(
        "wrong motion",
        "Motion {where} is off by {amount:.0%} of the expected motion",
        "share of the expected motion",
        _half_at(1),
        apart=_WRONG_MOTION,
    ),
    "still_ground": FaultKind(
        "still ground",
        "The road or ground {where} stays in place while the camera travels: it follows about {amount:.0%} of the motion",
        "share of the expected motion",
        _not_followed,
        apart=_WRONG_MOTION,
    ),
    "sliding": FaultKind(
        "sliding texture",
        "Texture {where} does not move with the outlines of the label maps: it follows {amount:.0%} of their motion",
        "share of the expected motion",
        _not_followed,
        apart=_WRONG_MOTION,
    ),
    "warping": FaultKind(
        "warping", "Shapes wobble like jelly {where}, by {amount:.1%} of the height", "share of the height", _half_at(0.01)
    ),
    "frozen": FaultKind("freeze", "The video freezes for {frames}", "frames", _always(1), min_frames=1),
    "repeated_frames": FaultKind(
        "repeated frames", "Motion stutters: it stops for {frames}", "frames", _always(STUTTER_LOSS), min_frames=1
    ),
    STANDSTILL: FaultKind(
        "gradual freeze", "The motion dies away, and the video freezes for {frames}", "frames", _always(1), apart="it freezes"
    ),
    REPETITION: FaultKind("repetition", "The video repeats itself for {frames}", "frames", _always(1), apart="it repeats itself"),
    "dropped_frames": FaultKind(
        "dropped frames",
        "Frames are missing: motion jumps {amount:.1f} times as far as usual",
        "steps",
        _half_at(4),
        is_event=True,
        min_frames=1,
    ),
    "broken_frames": FaultKind(
        "broken frames", "The video shows an unrelated image for {frames}", "frames", _always(1), is_event=True, min_frames=1
    ),
    "blank_frames": FaultKind("blank frames", "The video is blank for {frames}", "frames", _always(1), min_frames=1),
    "unsettled_start": FaultKind(
        "unsettled start",
        "The start differs from the rest in light or color, by {amount:.0f} levels of 255",
        _LEVELS,
        _half_at(20),
        min_frames=1,
    ),
    "unsettled_end": FaultKind(
        "unsettled end",
        "The end differs from the rest in light or color, by {amount:.0f} levels of 255",
        _LEVELS,
        _half_at(20),
        min_frames=1,
    ),
    "look_jump": FaultKind(
        "jump in light or texture",
        "Light or texture changes abruptly in {frames}, by {amount:.0f} levels of 255",
        _LEVELS,
        _half_at(16),
        is_event=True,
        min_frames=2,
    ),
    "popping": FaultKind("popping", "Something pops in or out {where}", _LEVELS, _half_at(40), is_event=True, min_frames=1),
    "blur_drift": FaultKind(
        "growing blur",
        "The image blurs over time: it loses {amount:.0%} of its detail",
        "share",
        _growing(0.5),
        apart=_DRIFT,
    ),
    "color_drift": FaultKind(
        "color drift", "Color drifts over time by {amount:.0f} levels of 255", _LEVELS, _growing(16), apart=_DRIFT
    ),
    DRIFT: FaultKind("drift", "The picture decays from {start} on: {how}", "points of drift", _always(1), apart=_DRIFT),
    "morphing": FaultKind(
        "morphing",
        "Something {where} melts or turns into something else",
        "cosine distance",
        _always(1),
        apart=_CHANGING_OBJECTS,
        min_frames=1,
    ),
    MELTING: FaultKind(
        "melting object",
        "An object {where} melts, pops or turns into something else",
        "cosine distance",
        _always(1),
        apart=_CHANGING_OBJECTS,
    ),
    OBJECT_CHANGE: FaultKind("changing object", "{object} changes {how}", "CIELAB", _half_at(5), apart=_CHANGING_OBJECTS),
    CLASS_FLICKER: FaultKind(
        "flickering class",
        "Labels flicker {where}: {amount:.0%} of that class comes or goes in a frame",
        "share of the class",
        _half_at(0.2),
        min_frames=2,
        remedy="deflicker",
    ),
    DEPTH_FLICKER: FaultKind(
        "flickering depth",
        "Depth flickers {where} by {amount:.0%} of its range",
        "share of the range",
        _half_at(0.03),
        min_frames=1,
        remedy="deflicker",
    ),
    MATTE_FLICKER: FaultKind(
        "flickering matte",
        "The matte flickers {where}: {amount:.0%} of it comes or goes in a frame",
        "share of the matte",
        _half_at(0.1),
        min_frames=2,
        remedy="deflicker",
    ),
    FROZEN_MAP: FaultKind(
        "frozen maps", "The maps stand still for {frames} while the scene moves", "share", _always(1), min_frames=2
    ),
    "identity_change": FaultKind(
        "identity change", "The subject {where} turns into something else", "cosine distance", _always(1), apart=_CHANGING_OBJECTS
    ),
}
