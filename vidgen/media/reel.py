"""A few consecutive pictures as raw H.264 in memory: a keyframe, and what changes after it."""

from __future__ import annotations

import itertools
from collections.abc import Sequence

import av
import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.media.decoding import reason_of

MOST_PIXELS = 1920 * 1080
_FORMAT = "yuv444p"
"""Allows odd sides. OpenCV converts the colors, since the rounding of FFmpeg's scaler depends on the processor."""
_X264 = (
    "qp=23:ipratio=1:bframes=0:scenecut=0"  # all frames are equally good, or sharpness would pulse
    ":deblock=-3,-3:deadzone-intra=2:deadzone-inter=2:dct-decimate=0"  # keeps faint texture
    ":psy=0"  # or colors would be stored half as precisely
    ":cpu-independent=1"
)


def encode(pictures: Sequence[np.ndarray]) -> bytes:
    """Pictures of one size, uint8 [H,W,3], with up to about `MOST_PIXELS`. The same pictures give the same bytes."""
    encoder = av.VideoCodecContext.create("libx264", "w")
    encoder.height, encoder.width = pictures[0].shape[:2]
    encoder.pix_fmt, encoder.thread_count, encoder.options = _FORMAT, 1, {"preset": "veryfast", "x264-params": _X264}
    packets = []
    for time, picture in enumerate(pictures):
        planes: np.ndarray = np.stack(cv2.split(cv2.cvtColor(picture, cv2.COLOR_RGB2YCrCb)))
        frame = av.VideoFrame.from_ndarray(planes, _FORMAT)
        frame.pts = time
        packets += encoder.encode(frame)
    return b"".join(map(bytes, packets + encoder.encode(None)))


def decode(content: bytes, count: int) -> list[np.ndarray]:
    """The first `count` pictures of a result of `encode`.

    Raises:
        InputError: the content is damaged, or has fewer pictures.
    """
    decoder = av.VideoCodecContext.create("h264", "r")
    decoder.thread_count, decoder.options = 1, {"err_detect": "explode", "max_pixels": str(2 * MOST_PIXELS)}
    try:
        packets = [*decoder.parse(content), *decoder.parse(None), None]
        frames = list(itertools.islice((frame for packet in packets for frame in decoder.decode(packet)), count))
    except av.FFmpegError as error:
        raise InputError(reason_of(error)) from error
    if len(frames) < count or any(frame.is_corrupt or frame.format.name != _FORMAT for frame in frames):
        raise InputError("a picture is missing or incomplete")
    return [cv2.cvtColor(cv2.merge(list(frame.to_ndarray())), cv2.COLOR_YCrCb2RGB) for frame in frames]
