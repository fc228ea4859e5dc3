"""Bytes as text, however an editor or a spreadsheet saved them."""

import json
import re

_NOT_WINDOWS_1252 = re.compile(rb"[\x81\x83\x8d\x8f\x90\x9d]|[\x80-\xff]{4}|[\xc2\xc3][\x80-\xbf]")
"""Bytes that it lacks or hardly uses, whole words in another script, and letters in UTF-8."""


def decode(content: bytes) -> str:
    """Decode UTF-8, UTF-16 or UTF-32, with or without a byte order mark, or Windows-1252.

    Raises:
        ValueError: it is none of them; the message names the line.
    """
    try:
        return content.decode(json.detect_encoding(content))
    except UnicodeDecodeError as error:
        if error.encoding == "utf-8" and not _NOT_WINDOWS_1252.search(content):
            return content.decode("cp1252")
        line = content.count(b"\n", 0, error.start) + 1
        raise ValueError(f"line {line} holds a character that is not {error.encoding.upper()}") from None
