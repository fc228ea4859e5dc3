"""The kinds of findings: their words, units and severities."""

from __future__ import annotations

from typing import Literal, NamedTuple

Severity = Literal["slight", "moderate", "severe"]


class FaultKind(NamedTuple):
    """A kind of fault.

    Attributes:
        sentence: with {where}, {amount} and {frames}.
        moderate, severe: the amounts at which these severities begin.
        lasts: whether it is a state rather than an event.
    """

    title: str
    sentence: str
    unit: str
    moderate: float
    severe: float
    lasts: bool = True

    def severity(self, amount: float) -> Severity:
        """How bad an amount is."""
        position = (amount - self.moderate) / (self.severe - self.moderate)
        return "slight" if position < 0 else "moderate" if position < 1 else "severe"


_LEVELS = "levels of 255"
KINDS = {
    "brightness_flicker": FaultKind("flicker", "Brightness flickers {where} by {amount:.1f} levels of 255", _LEVELS, 2.5, 6),
    "color_flicker": FaultKind("color flicker", "Color flickers {where} by {amount:.1f} levels of 255", _LEVELS, 2.5, 6),
    "boiling": FaultKind(
        "boiling texture", "Texture boils {where}: {amount:.1f} levels of 255 are new in each frame", _LEVELS, 3, 6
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
    "warping": FaultKind(
        "warping", "Shapes wobble like jelly {where}, by {amount:.1%} of the height", "share of the height", 0.005, 0.015
    ),
    "frozen": FaultKind("freeze", "The video freezes for {frames}", "frames", 6, 12, lasts=False),
    "repeated_frames": FaultKind("repeated frames", "Motion stutters: it stops for {frames}", "frames", 3, 12, lasts=False),
    "dropped_frames": FaultKind(
        "dropped frames", "Frames are missing: motion jumps {amount:.1f} times as far as usual", "steps", 2.5, 5, lasts=False
    ),
    "broken_frames": FaultKind("broken frames", "The image breaks: no neighbor matches {frames}", "frames", 1, 3, lasts=False),
    "popping": FaultKind("popping", "Something pops in or out {where}", _LEVELS, 25, 60, lasts=False),
    "blur_drift": FaultKind("growing blur", "The image blurs over time: it loses {amount:.0%} of its detail", "share", 0.35, 0.6),
    "color_drift": FaultKind("color drift", "Color drifts over time by {amount:.0f} levels of 255", _LEVELS, 7, 14),
    "identity_change": FaultKind("identity change", "The subject {where} turns into something else", "cosine distance", 0.55, 0.7),
}
