"""Recognizes geographic positions in the tags and subtitles that cameras, drones and phones write."""

import re

_KEY = re.compile(
    r"location|gps|xyz|latitude|longitude|altitude|coordinates|(?<![a-z])(geo|lat|lon|lng|loci)(?![a-z])", re.IGNORECASE
)
_COORDINATES = re.compile(
    r"""
    (?<![\d:.]) \d{1,5} (\.\d{3,} | ,\d{4,})            # 48.858, 48,8584 and NMEA's 4851.504, but not the time 07:08:09.000
    | (?<![\d.]) \d{1,2}\.\d\d [\s,;/]* [-+\s,;/] \d{1,3}\.\d\d  # 48.85, 2.29
    | \d \s* (°|º|deg) \s* ([\dNSEW])                   # 48°51'30" and 48° N
    | \b[NS] [\s:]* \d .{0,20}? \b[EW] [\s:]* \d        # N48 51 30 E2 17 40
    | \d \s* [NS]\b .{0,20}? \d \s* [EW]\b              # 48 51 30 N 2 17 40 E
    | (?i: \b(gps|geo|lat|lon|lng|utm|mgrs)(itude|gitude|hash)? \b\W{0,4} \w*\d )
    | \b[2-9CFGHJMPQRVWX]{4,8} \+ [2-9CFGHJMPQRVWX]{2}  # an Open Location Code
    """,
    re.VERBOSE,
)


def states_position(text: str, key: str = "") -> bool:
    """Whether a text, or the tag with this key, may hold coordinates. The names of places are not recognized.

    Example:
        >>> states_position("GPS (2.2945, 48.8584, 19)"), states_position("Take 3, F/2.8")
        (True, False)
    """
    return bool(_KEY.search(key) or _COORDINATES.search(text))
