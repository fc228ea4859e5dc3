"""Recognizes geographic positions in the tags and subtitles that cameras, drones and phones write.

A single number is no position, since ordinary text is full of them. It takes a pair, a keyword or a hemisphere, or else the same
digits as a position that the file states elsewhere.
"""

import re
from collections.abc import Collection, Iterable

_KEY = re.compile(
    r"location|gps|xyz|latitude|longitude|altitude|coordinates|(?<![a-z])(geo|lat|lon|lng|loci)(?![a-z])", re.IGNORECASE
)
_NUMBER = r"(?<![\d.:]) \d{1,3}"
_COORDINATES = re.compile(
    rf"""
    {_NUMBER} [.,]\d{{4,}} [^\d\n]{{1,12}} \d{{1,3}} [.,]\d{{4,}}              # 48.8584, 2.2945 and 48,8584 2,2945
    | {_NUMBER} \.\d{{3,}} \s*[,;/]\s* [-+]? \d{{1,3}} \.\d\d 0*[1-9]\d*       # 48.858, 2.294, but not the thousands 1.500, 2.000
    | {_NUMBER} \.\d\d 0*[1-9]\d* \s*[,;/]\s* [-+]? \d{{1,3}} \.\d{{3,}}
    | ^ [-+(]* \d{{1,2}} \.\d\d+ ,\s* [-+]? \d{{1,3}} \.\d\d+ \)? $            # 48.85, 2.29 and nothing else
    | (?<!\w) [-+] \d{{2,6}} \.\d+ [-+] \d{{2,7}} \.\d+                        # ISO 6709
    | \d \s* (°|º|deg) \s* (\d[\d.]* \s* ['\u2032\u2019] | [NSEW]\b)           # 48°51'30" and 48° N
    | \b[NS] [\s:]* \d+ [.,°\s]\s* \d .{{0,20}}? \b[EWO] [\s:]* \d [\d.,]*     # N48 51 30 E2 17 40, but not the episode S01 E02
    | \d [.,\s'] \d+ [\s,'"]* [NS]\b .{{0,20}}? \d [\s,'"]* [EW]\b             # 48 51 30 N 2 17 40 E, and NMEA
    | {_NUMBER} \.\d{{4,}} \s* [NSEW]\b
    | (?i: ((?<![a-z]) (gps|geo|lat|lon|lng) | latitude | longitude) \W{{0,4}} \d+ ([.,]\d\d+ | \.\d (?=.*\d\.\d)) )
    | (?i: \b (utm|mgrs|geohash) \b\W{{0,4}} \w*\d )
    | \b[2-9CFGHJMPQRVWX]{{4,8}} \+ [2-9CFGHJMPQRVWX]{{2}}                     # an Open Location Code
    """,
    re.VERBOSE | re.MULTILINE,
)
_DECIMAL = re.compile(r"(?<![\d:])(\d{1,3})[.,](\d{2,})")
_MIN_EQUAL_DECIMALS = 4
"""In one number or in two. Fewer agree by chance."""


def states_position(text: str | bytes, key: str = "", known: Collection[float] = ()) -> bool:
    """Whether a text, or the tag with this key, holds coordinates. The names of places are not recognized.

    Args:
        known: degrees that are stated elsewhere, from `degrees_in`.

    Example:
        >>> states_position("GPS (2.2945, 48.8584, 19)"), states_position("Take 3, F/2.8, 3.000 visitors")
        (True, False)
    """
    text = _readable(text)
    if _KEY.search(key) or _COORDINATES.search(text):
        return True
    numbers = {(float(f"{whole}.{decimals}"), len(decimals)) for whole, decimals in _DECIMAL.findall(text)}
    equal = (digits for number, digits in numbers if any(abs(number - degrees) < 10 ** -min(digits, 3) for degrees in known))
    return sum(equal) >= _MIN_EQUAL_DECIMALS


def degrees_in(texts: Iterable[tuple[str, str | bytes]]) -> frozenset[float]:
    """The decimal degrees, without signs, of the positions in some (key, text). Thinned out to about 100 meters."""
    stated = (_readable(text) for key, text in texts if states_position(text, key))
    numbers = (float(f"{whole}.{decimals}") for text in stated for whole, decimals in _DECIMAL.findall(text) if len(decimals) > 2)
    return frozenset(round(number, 3) for number in numbers if number % 1)


def _readable(text: str | bytes) -> str:
    """Digits and signs read the same in UTF-8, UTF-16 and the older encodings, once the zeros are gone."""
    if isinstance(text, bytes):
        text = text.decode("latin-1").replace("Â°", "°").replace("â\x80", "'")
    return re.sub(r"^(ASCII|UNICODE)\0|\0", "", text)  # a comment in EXIF first names its encoding
