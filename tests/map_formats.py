"""Every format of maps, written and read by other libraries than those that vidgen uses for it, where there is one."""

from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import av
import cv2
import numpy as np
import OpenEXR
import tifffile


class Format(NamedTuple):
    """How maps [T,H,W] from 0 to `top` are saved under a name that ends with `suffix`, and all that such a file then holds."""

    suffix: str
    dtype: type
    top: float
    write: Callable[[Path, np.ndarray], None]
    read: Callable[[Path], object]


def write_exr(path, channels, **header):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    channels = {name: np.ascontiguousarray(pixels) for name, pixels in channels.items()}
    OpenEXR.File({"compression": OpenEXR.ZIP_COMPRESSION, **header}, channels).write(str(path))


def read_exr(path):
    parts = OpenEXR.File(str(path), separate_channels=True).parts
    return {name: channel.pixels for part in parts for name, channel in part.channels.items()}


def write_video(path, frames, codec, stored, given=None, rate=25, **options):
    with av.open(str(path), "w", format="apng" if codec == "apng" else None) as file:
        stream = file.add_stream(codec, rate=rate, options=options)
        (stream.cctx.height, stream.cctx.width), stream.cctx.pix_fmt = frames[0].shape[:2], stored
        for pixels in frames:
            file.mux(stream.encode(av.VideoFrame.from_ndarray(np.ascontiguousarray(pixels), format=given or stored)))
        file.mux(stream.encode())


def read_video(path, layout=None):
    with av.open(str(path)) as file:
        return np.stack([frame.to_ndarray(format=layout) for frame in file.decode(video=0)])


def in_rgb(values):
    return np.stack([values] * 3, axis=-1)


def _stills(suffix, dtype, top, write, read):
    def write_all(folder, maps):
        folder.mkdir()
        for number, one in enumerate(maps, 1001):
            write(str(folder / f"shot.{number}{suffix}"), one)

    return Format("", dtype, top, write_all, lambda folder: {file.stem: read(str(file)) for file in sorted(folder.glob("shot.*"))})


def _by_opencv(suffix, dtype, top, spread=np.asarray):
    return _stills(suffix, dtype, top, lambda name, one: cv2.imwrite(name, spread(one)), lambda name: cv2.imread(name, -1))


def _tiff(dtype, top, **options):
    return _stills(".tif", dtype, top, lambda name, one: tifffile.imwrite(name, one, **options), tifffile.imread)


def _video(suffix, dtype, top, codec, stored, given, layout, **options):
    spread = in_rgb if given.startswith(("rgb", "gbr")) else np.asarray
    write = lambda path, maps: write_video(path, spread(maps), codec, stored, given, **options)  # noqa: E731
    return Format(suffix, dtype, top, write, lambda path: read_video(path, layout))


def _dpx(dtype, top, stored, given):
    video = _video(".dpx", dtype, top, "dpx", stored, given, given)
    return _stills(".dpx", dtype, top, lambda name, one: video.write(name, one[None]), video.read)


def _exr(dtype, top, names):
    return _stills(".exr", dtype, top, lambda name, one: write_exr(name, dict.fromkeys(names, one)), read_exr)


FORMATS = {
    "PNG": _by_opencv(".png", np.uint8, 255),
    "PNG of 16 bits": _by_opencv(".png", np.uint16, 65535),
    "PNG in RGB": _by_opencv(".png", np.uint8, 255, in_rgb),
    "BMP": _by_opencv(".bmp", np.uint8, 255),
    "PGM": _by_opencv(".pgm", np.uint16, 65535),
    "PPM": _by_opencv(".ppm", np.uint8, 255, in_rgb),
    "PFM": _by_opencv(".pfm", np.float32, 1),
    "TIFF": _tiff(np.uint8, 255),
    "TIFF of 16 bits in tiles": _tiff(np.uint16, 65535, tile=(16, 16), compression="zlib"),
    "TIFF in floats": _tiff(np.float32, 1),
    "TIFF in doubles": _tiff(np.float64, 1),
    "OpenEXR": _exr(np.float32, 1, "Y"),
    "OpenEXR in half RGB": _exr(np.float16, 1, "RGB"),
    "DPX": _dpx(np.uint8, 255, "rgb24", "rgb24"),
    "DPX in gray of 16 bits": _dpx(np.uint16, 65535, "gray16le", "gray16le"),
    "DPX of 10 bits": _dpx(np.uint16, 1023, "gbrp10le", "gbrp10le"),
    "NPY for each": _stills(".npy", np.float32, 1, np.save, np.load),
    "NPY": Format(".npy", np.float64, 1, np.save, np.load),
    "NPZ": Format(".npz", np.float16, 1, lambda path, maps: np.savez(path, result=maps, fps=24), lambda path: dict(np.load(path))),
    "FFV1": _video(".mkv", np.uint8, 255, "ffv1", "gray", "gray", None),
    "FFV1 of 10 bits": _video(".mkv", np.uint16, 1023, "ffv1", "gray10le", "gray10le", None),
    "FFV1 of 16 bits": _video(".mkv", np.uint16, 65535, "ffv1", "gray16le", "gray16le", None),
    "FFV1 in RGB": _video(".mkv", np.uint8, 255, "ffv1", "bgr0", "rgb24", "rgb24"),
    "PNG in MOV": _video(".mov", np.uint8, 255, "png", "gray", "gray", None),
    "APNG of 16 bits": _video(".apng", np.uint16, 65535, "apng", "gray16be", "gray16le", "gray16le"),
}
"""Those that hold every kind of map."""
WITHOUT_IDS = {
    "PNG in RGB of 16 bits": _by_opencv(".png", np.uint16, 65535, in_rgb),
    "WebP": _stills(".webp", np.uint8, 255, cv2.imwrite, cv2.imread),
    "FFV1 in RGB of 12 bits": _video(".mkv", np.uint16, 4095, "ffv1", "gbrp12le", "gbrp12le", None),
    "lossless H.264": _video(".mp4", np.uint8, 255, "libx264rgb", "rgb24", "rgb24", "rgb24", qp="0"),
    "APNG": _video(".apng", np.uint8, 255, "apng", "gray", "gray", "rgb24"),
}
"""Lossless ones in which label maps are refused."""
LOSSY = {
    "JPEG": _stills(".jpg", np.uint8, 255, cv2.imwrite, lambda name: cv2.imread(name, -1)),
    "H.264": _video(".mp4", np.uint8, 255, "libx264", "yuv420p", "rgb24", "gray", crf="10"),
    "ProRes": _video(".mov", np.uint16, 65535, "prores_ks", "yuv422p10le", "rgb48le", "gray"),
    "VP9": _video(".webm", np.uint8, 255, "libvpx-vp9", "yuv420p", "rgb24", "gray", crf="4"),
}
