"""Names of files that every system and every backup can hold. They differ from the user's only where they must."""

import ntpath
import re
from pathlib import Path

from vidgen.media.paths import is_pattern

PLAIN = r"[^\x00-\x1f/\\:.][^\x00-\x1f/\\:]*"
"""One part of a path, which is neither hidden nor leads out of its folder."""
_FORBIDDEN = re.compile(r'[\x00-\x1f<>:"/\\|?*\ud800-\udfff]')
_MAX_BYTES = 180
"""Leaves room for a suffix, and for the endings of temporary files."""


def portable(text: str) -> str:
    """Return a text as the name of a folder, or of a file without its suffix. A long one keeps its end, which may be a number."""
    name = _FORBIDDEN.sub("_", text).encode()[-_MAX_BYTES:].decode(errors="ignore").lstrip(" .-").rstrip(" .") or "file"
    name = name.replace("%", "_") if is_pattern(name) else name
    return f"_{name}" if ntpath.isreserved(name) else name


def portable_file(name: str) -> str:
    """Do the same for a name with its suffix."""
    return portable(Path(name).stem) + Path(name).suffix.lower()
