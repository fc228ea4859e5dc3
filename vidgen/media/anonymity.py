"""Marks a clip whose results hide something, so that they take over nothing that would give it away."""

import copy
from dataclasses import replace

from vidgen.media.sources import FrameSource


def retouched(source: FrameSource, *, is_anonymized: bool = False) -> FrameSource:
    """The same frames, whose results get no picture but the one that is written: other tracks and passes show what is gone."""
    other = copy.copy(source)
    other.is_retouched, other.is_anonymized = True, is_anonymized
    other.origin = source.origin and replace(source.origin, is_retouched=True, is_anonymized=is_anonymized)
    other.audio = source.audio and replace(source.audio, is_retouched=True, is_anonymized=is_anonymized)
    return other


def anonymized(source: FrameSource) -> FrameSource:
    """The same frames, `retouched`, whose results also get nothing that cannot be searched for a position; see `tracks.Origin`."""
    return retouched(source, is_anonymized=True)
