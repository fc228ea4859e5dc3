"""The losses of vid2vid: with pairs, without pairs, and on warp errors."""

from vidgen.translators.losses.vid2vid.paired import VideoLosses, temporal_windows

__all__ = ["VideoLosses", "temporal_windows"]
