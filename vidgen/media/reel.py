"""A few consecutive pictures as raw H.264 in memory: a keyframe, and what changes after it.

OpenCV converts the colors, since the rounding of FFmpeg's scaler depends on the processor.
"""

from __future__ import annotations

from collections.abc import Sequence

import cv2
import numpy as np

from vidgen.media.decoding import decode_planes
from vidgen.media.encoding import encode_planes

MOST_PIXELS = 1920 * 1080
_X264 = (
    "qp=23:ipratio=1:bframes=0:scenecut=0"  # all frames are equally good, or sharpness would pulse
    ":deblock=-3,-3:deadzone-intra=2:deadzone-inter=2:dct-decimate=0"  # keeps faint texture
    ":psy=0"  # or colors would be stored half as precisely
    ":cpu-independent=1"
)


def encode(pictures: Sequence[np.ndarray]) -> bytes:
    """Pictures of one size, uint8 [H,W,3], with up to about `MOST_PIXELS`. The same pictures give the same bytes."""
    planes = (np.stack(cv2.split(cv2.cvtColor(picture, cv2.COLOR_RGB2YCrCb))) for picture in pictures)
    return encode_planes(planes, {"preset": "veryfast", "x264-params": _X264})


def decode(content: bytes, count: int) -> list[np.ndarray]:
    """The first `count` pictures of a result of `encode`.

    Raises:
        InputError: the content is damaged, or has fewer pictures.
    """
    frames = decode_planes(content, count, 2 * MOST_PIXELS)  # the decoder counts its padding
    return [cv2.cvtColor(cv2.merge(list(planes)), cv2.COLOR_YCrCb2RGB) for planes in frames]
