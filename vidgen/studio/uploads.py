"""Temporary files for what a page uploads."""

from __future__ import annotations

import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path


@contextmanager
def upload_path(name: str = "upload") -> Iterator[Path]:
    """A path in a folder of its own, which is removed afterwards. Windows cannot open a NamedTemporaryFile by its name."""
    with tempfile.TemporaryDirectory(prefix="vidgen-upload-", ignore_cleanup_errors=True) as folder:
        yield Path(folder, name)
