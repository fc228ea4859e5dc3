"""The cache of models of one image or clip. Each holds a copy of what it has learned."""

import hashlib
import json
import logging
import os
import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from vidgen.errors import VidgenError
from vidgen.system import durable
from vidgen.training.run import Folder

log = logging.getLogger(__name__)

MAX_BYTES = 2 * 10**9
_NAME_DIGITS = 20
_NAME = re.compile(f"[0-9a-f]{{{_NAME_DIGITS}}}")


@contextmanager
def run_folder(chosen: Path | None, settings: Sequence[object]) -> Iterator[Path]:
    """Provide the folder that the user chose, or else the one that some JSON values identify, and then trim the cache."""
    if chosen is not None:
        yield chosen
        return
    root = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "vidgen" / "single"
    folder = root / hashlib.sha256(json.dumps(settings).encode()).hexdigest()[:_NAME_DIGITS]
    with suppress(OSError):
        os.utime(folder)
    yield folder
    with suppress(OSError):  # another process may be trimming too
        _trim(root, keep=folder)


def _trim(root: Path, keep: Path) -> None:
    """Drop the models that were not used for longest, unless they are being trained."""
    entries = [entry for entry in root.iterdir() if _NAME.fullmatch(entry.name) and not entry.is_symlink()]
    total = 0
    for entry in sorted(entries, key=lambda entry: (entry == keep, entry.stat().st_mtime), reverse=True):
        total += sum(file.stat().st_size for file in entry.rglob("*") if file.is_file())
        if total > MAX_BYTES and entry != keep:
            with suppress(VidgenError):
                with Folder(entry).locked():
                    durable.operations.remove(Folder(entry).checkpoints)
                durable.operations.remove(entry)  # Windows cannot remove a lock that is held
                log.debug("dropped %s from the cache", entry)
