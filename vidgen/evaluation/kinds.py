"""The kinds of findings: their words, units and severities."""

from __future__ import annotations

from typing import Literal, NamedTuple

Severity = Literal["slight", "moderate", "severe"]


class FaultKind(NamedTuple):
    """A kind of fault.

    Attributes:
        sentence: with {where}, {amount} and {frames}.
        moderate, severe: the amounts at which these severities begin.
        min_frames: that must have it. A state that is brief is chance, and one jump of the look is a lamp.
        remedy: the command that mends it.
    """

    title: str
    sentence: str
    unit: str
    moderate: float
    severe: float
    min_frames: int = 6
    remedy: str | None = None

    def severity(self, amount: float) -> Severity:
        """How bad an amount is."""
        position = (amount - self.moderate) / (self.severe - self.moderate)
        return "slight" if position < 0 else "moderate" if position < 1 else "severe"


_LEVELS = "levels of 255"
KINDS = {
    "brightness_flicker": FaultKind(
        "flicker", "Brightness flickers {where} by {amount:.1f} levels of 255", _LEVELS, 2.5, 6, remedy="deflicker"
    ),
    "color_flicker": FaultKind(
        "color flicker", "Color flickers {where} by {amount:.1f} levels of 255", _LEVELS, 2.5, 6, remedy="deflicker"
    ),
    "boiling": FaultKind(
        "boiling texture",
        "Texture boils {where}: {amount:.1f} levels of 255 are new in each frame",
        _LEVELS,
        3,
        6,
        remedy="deflicker",
    ),
    "sticking": FaultKind(
        "sticking texture", "Texture sticks to the screen {where} while the scene moves behind it", _LEVELS, 3, 6
    ),
    "missing_motion": FaultKind(
        "missing motion",
        "Texture {where} stays in place while the scene moves: it follows {amount:.0%} of the motion",
        "share of the expected motion",
        0.45,
        0.3,
    ),
    "wrong_motion": FaultKind(
        "wrong motion", "Motion {where} is off by {amount:.0%} of the expected motion", "share of the expected motion", 1, 3
    ),
    "still_ground": FaultKind(
        "still ground",
        "The road or ground {where} stays in place while the camera travels: it follows about {amount:.0%} of the motion",
        "share of the expected motion",
        0.45,
        0.3,
    ),
    "sliding": FaultKind(
        "sliding texture",
        "Texture {where} does not move with the outlines of the label maps: it follows {amount:.0%} of their motion",
        "share of the expected motion",
        0.2,
        0.1,
    ),
    "warping": FaultKind(
        "warping", "Shapes wobble like jelly {where}, by {amount:.1%} of the height", "share of the height", 0.005, 0.015
    ),
    "frozen": FaultKind("freeze", "The video freezes for {frames}", "frames", 6, 12, min_frames=1),
    "repeated_frames": FaultKind("repeated frames", "Motion stutters: it stops for {frames}", "frames", 3, 12, min_frames=1),
    "dropped_frames": FaultKind(
        "dropped frames", "Frames are missing: motion jumps {amount:.1f} times as far as usual", "steps", 2.5, 5, min_frames=1
    ),
    "broken_frames": FaultKind("broken frames", "The image breaks: no neighbor matches {frames}", "frames", 1, 3, min_frames=1),
    "blank_frames": FaultKind("blank frames", "The image is gone: it has one color for {frames}", "frames", 3, 12, min_frames=1),
    "unsettled_start": FaultKind(
        "unsettled start",
        "The start differs from the rest in light or color, by {amount:.0f} levels of 255",
        _LEVELS,
        12,
        30,
        min_frames=1,
    ),
    "unsettled_end": FaultKind(
        "unsettled end",
        "The end differs from the rest in light or color, by {amount:.0f} levels of 255",
        _LEVELS,
        12,
        30,
        min_frames=1,
    ),
    "look_jump": FaultKind(
        "jumping look", "The look jumps at {frames}, by {amount:.0f} levels of 255", _LEVELS, 10, 25, min_frames=2
    ),
    "popping": FaultKind("popping", "Something pops in or out {where}", _LEVELS, 25, 60, min_frames=1),
    "blur_drift": FaultKind("growing blur", "The image blurs over time: it loses {amount:.0%} of its detail", "share", 0.35, 0.6),
    "color_drift": FaultKind("color drift", "Color drifts over time by {amount:.0f} levels of 255", _LEVELS, 7, 14),
    "morphing": FaultKind(
        "morphing", "Something {where} melts or turns into something else", "cosine distance", 0.6, 0.7, min_frames=1
    ),
    "identity_change": FaultKind("identity change", "The subject {where} turns into something else", "cosine distance", 0.55, 0.7),
}
