"""Video files: the public names of `decoding` and `encoding`."""

from __future__ import annotations

from vidgen.media.decoding import SUFFIXES, FrameKind, VideoInfo, check_frames, decode, is_video, probe, read_times
from vidgen.media.encoding import Encoding, Quality, VideoWriter, encoding_for

__all__ = [
    "SUFFIXES",
    "Encoding",
    "FrameKind",
    "Quality",
    "VideoInfo",
    "VideoWriter",
    "check_frames",
    "decode",
    "encoding_for",
    "is_video",
    "probe",
    "read_times",
]
