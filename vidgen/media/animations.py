"""Encodes animated WebP and PNG files, with one image for each frame."""

import io
import itertools
import struct
from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np
from PIL import Image

from vidgen.media.images import png_chunk

_PNG_SIGNATURE = b"\x89PNG\r\n\x1a\n"
_WEBP_QUALITIES: dict[str, dict[str, int]] = {"draft": {"quality": 60}, "good": {"quality": 90}, "lossless": {"lossless": True}}


def encode_animation(
    frames: Sequence[np.ndarray], seconds: Sequence[float], suffix: str, quality: str = "good", *, all_key_frames: bool = False
) -> bytes:
    """File content of an endlessly looping animation: .webp, or .apng, which is exact.

    Args:
        frames: uint8 [H,W,3] or [H,W,4], of one size.
        seconds: how long each is shown.
        quality: of a .webp: draft, good or lossless.
        all_key_frames: store each frame whole. Otherwise, stale blocks remain in a .webp where frames change only slightly.
    """
    first, *rest = (Image.fromarray(np.ascontiguousarray(frame)) for frame in frames)
    milliseconds = [max(1, round(1000 * value)) for value in seconds]
    kind = "WEBP" if suffix == ".webp" else "PNG"
    options: dict[str, Any] = {**_WEBP_QUALITIES[quality], "method": 4} if kind == "WEBP" else {"default_image": False}
    if all_key_frames or any(np.array_equal(one, other) for one, other in itertools.pairwise(frames)):
        # Encoders merge equal images, which would change the number of frames.
        if kind == "WEBP":
            return _webp_of_whole_images([first, *rest], milliseconds, options)
        return _apng_of_whole_images([first, *rest], milliseconds)
    buffer = io.BytesIO()
    first.save(buffer, kind, save_all=True, append_images=rest, duration=milliseconds, loop=0, **options)
    return buffer.getvalue()


def _apng_of_whole_images(images: Sequence[Image.Image], milliseconds: Sequence[int]) -> bytes:
    """An endless animation in which every image is stored whole.

    Source: Portable Network Graphics Specification, third edition (chunks acTL, fcTL and fdAT).
    """
    chunks, numbers = [], itertools.count()
    for index, (image, duration) in enumerate(zip(images, milliseconds, strict=True)):
        still = io.BytesIO()
        image.save(still, "PNG")
        header, *parts = _png_chunks(still.getvalue())
        pixels = b"".join(part[4:] for part in parts if part.startswith(b"IDAT"))
        if index == 0:
            chunks += [header, b"acTL" + struct.pack(">II", len(images), 0)]
        delay = (duration, 1000) if duration <= 0xFFFF else (min(duration // 1000, 0xFFFF), 1)
        # At the upper left corner, neither disposed of nor blended.
        chunks.append(b"fcTL" + struct.pack(">III8xHH2x", next(numbers), *image.size, *delay))
        chunks.append(b"fdAT" + next(numbers).to_bytes(4) + pixels if index else b"IDAT" + pixels)
    return _PNG_SIGNATURE + b"".join(map(png_chunk, [*chunks, b"IEND"]))


def _png_chunks(content: bytes) -> Iterator[bytes]:
    """The name and the data of each chunk."""
    position = len(_PNG_SIGNATURE)
    while position < len(content):
        length = int.from_bytes(content[position : position + 4])
        yield content[position + 4 : position + 8 + length]
        position += 12 + length


def _webp_of_whole_images(images: Sequence[Image.Image], milliseconds: Sequence[int], options: dict[str, Any]) -> bytes:
    """An endless animation in which every image is stored whole.

    Source: RFC 9649, section 2.7 (chunks VP8X, ANIM and ANMF).
    """
    width, height = images[0].size
    size = (width - 1).to_bytes(3, "little") + (height - 1).to_bytes(3, "little")
    parts = []
    for image, duration in zip(images, milliseconds, strict=True):
        still = io.BytesIO()
        image.save(still, "WEBP", **options)
        content = b"".join(
            _webp_chunk(name, data) for name, data in _webp_chunks(still.getvalue()) if name in (b"ALPH", b"VP8 ", b"VP8L")
        )
        # At the upper left corner, not blended with the previous image (bit 1), which is not disposed of (bit 0).
        parts.append(_webp_chunk(b"ANMF", bytes(6) + size + min(duration, 0xFFFFFF).to_bytes(3, "little") + b"\x02" + content))
    flags = 0x02 | (0x10 if any(image.mode == "RGBA" for image in images) else 0)
    header = _webp_chunk(b"VP8X", bytes([flags, 0, 0, 0]) + size) + _webp_chunk(b"ANIM", bytes(6))
    return _webp_chunk(b"RIFF", b"WEBP" + header + b"".join(parts))


def _webp_chunk(name: bytes, data: bytes) -> bytes:
    return name + len(data).to_bytes(4, "little") + data + b"\0" * (len(data) % 2)


def _webp_chunks(content: bytes) -> Iterator[tuple[bytes, bytes]]:
    position = 12
    while position + 8 <= len(content):
        length = int.from_bytes(content[position + 4 : position + 8], "little")
        yield content[position : position + 4], content[position + 8 : position + 8 + length]
        position += 8 + length + length % 2
