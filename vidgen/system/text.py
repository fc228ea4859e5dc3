"""Bytes as text, however an editor or a spreadsheet saved them."""

import json


def decode(content: bytes) -> str:
    """Decode UTF-8, UTF-16 or UTF-32, with or without a byte order mark, or Windows-1252.

    Raises:
        ValueError: it is none of them; the message names the line.
    """
    try:
        return content.decode(json.detect_encoding(content))
    except UnicodeDecodeError as error:
        import charset_normalizer  # only now, since it takes some short UTF-8 texts for other encodings

        found = charset_normalizer.from_bytes(content, cp_isolation=["cp1252"]).best()
        if found is None:
            line = content.count(b"\n", 0, error.start) + 1
            raise ValueError(f"line {line} holds a character that is not {error.encoding.upper()}") from None
        return str(found)
