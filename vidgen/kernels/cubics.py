"""Where bicubic interpolation reads, and with which weights; torch and OpenCV have the same."""

from __future__ import annotations

from vidgen.kernels.language import INT, Value, where

TAPS = 4
_KEYS = -0.75


def place_within(place: Value, length: Value, margin: int = 0) -> Value:
    """A coordinate at most `margin` outside of a side. NaN is its middle, as in `flow.warp.bounded`."""
    return where(place.equals(place), place, (length - 1) * 0.5).clamp(-margin, length - 1 + margin)


def cubic_window(place: Value) -> tuple[Value, list[Value]]:
    """Where the window around a coordinate begins, and its weights."""

    def near(distance: Value) -> Value:
        return (distance * (_KEYS + 2) - (_KEYS + 3)) * distance * distance + 1

    def far(distance: Value) -> Value:
        return ((distance * _KEYS - 5 * _KEYS) * distance + 8 * _KEYS) * distance - 4 * _KEYS

    beyond = place - place.floor()
    return place.floor().to(INT) - 1, [far(beyond + 1), near(beyond), near(1 - beyond), far(2 - beyond)]
