"""Marks a clip whose results hide someone, so that they take over nothing that would give the person or the place away."""

import copy
from dataclasses import replace

from vidgen.media.sources import FrameSource


def anonymized(source: FrameSource) -> FrameSource:
    """The same frames, whose results get no position, and no picture but the one that is written; see `tracks.Origin`."""
    other = copy.copy(source)
    other.is_anonymized = True
    other.origin = source.origin and replace(source.origin, is_anonymized=True)
    other.audio = source.audio and replace(source.audio, is_anonymized=True)
    return other
