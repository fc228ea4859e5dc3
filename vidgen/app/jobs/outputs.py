"""The outputs of a clip in a batch, and whether they are still what the batch wrote."""

from collections.abc import Iterable, Sequence
from itertools import chain, repeat
from pathlib import Path

from vidgen.system import durable


def _file_of(place: durable.Output) -> Path:
    """An output itself, or the manifest of a folder, which has a hash of each file in it."""
    return place.path if place.is_file else place.manifest


def version_of(place: durable.Output) -> tuple[int, int] | None:
    """What tells whether an output was written in the meantime."""
    status = _file_of(place).stat() if _file_of(place).is_file() else None
    return status and (status.st_ino, status.st_mtime_ns)


def sha256_of(place: durable.Output) -> str | None:
    """The hash of an output; None if there is none."""
    return durable.fingerprint(_file_of(place)).sha256 if _file_of(place).is_file() else None


def first_modified(places: Iterable[durable.Output], written: Sequence[str | None]) -> durable.Output | None:
    """Find an output that exists, but is not the one that was written.

    Args:
        written: the hash of each; earlier releases recorded only the first.
    """
    for place, expected in zip(places, chain(written, repeat(None)), strict=False):
        is_checked_by_claim = expected is None and place.kind != "file"  # a sidecar or a manifest says itself who wrote it
        if place.exists() and not is_checked_by_claim and sha256_of(place) != expected:
            return place
    return None
