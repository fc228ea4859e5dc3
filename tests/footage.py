"""One small shot in the formats that editors bring, written without vidgen."""

from fractions import Fraction
from pathlib import Path

import av
import cv2
import numpy as np
import OpenEXR

from tests.paired_scenes import panning

NUM_FRAMES, FIRST_NUMBER, TIMECODE = 3, 1001, "01:00:10:00"
P3, BT2020, HLG = 12, 9, 18
LAMP = np.s_[4:20, 4:28]
"""Where OpenEXR frames are eight times as bright as white."""
OPACITY = np.interp(np.arange(96), (64, 88), (1, 0))[None, :, None].repeat(64, 0)


def shot(count=NUM_FRAMES):
    """Frames [T,64,96,3] in 0..1, with levels between those of 8 bits."""
    return 0.25 + 0.5 * panning(count) / 255


def with_alpha(frames):
    return np.array([np.dstack([frame, OPACITY]) for frame in frames])


def write_video(path, frames, codec="prores_ks", layout="yuv422p10le", **tags):
    """Write frames in 0..1, with sound and a timecode."""
    with av.open(str(path), "w") as out:
        out.metadata["timecode"] = TIMECODE
        stream = out.add_stream(codec, rate=25, width=96, height=64, pix_fmt=layout)
        sound = out.add_stream("aac", rate=48000, layout="mono")
        for name, value in tags.items():
            setattr(stream.cctx, name, value)
        for index, pixels in enumerate(frames):
            levels = np.rint(65535 * pixels).astype(np.uint16)
            deep = av.VideoFrame.from_ndarray(levels, "rgba64le" if pixels.shape[2] == 4 else "rgb48le")
            frame = deep.reformat(format=layout, dst_colorspace="ITU601", dst_color_range="MPEG")
            for name, value in {**tags, "pts": index}.items():
                setattr(frame, name, value)
            out.mux(stream.encode(frame))
        silence = av.AudioFrame.from_ndarray(np.zeros((1, 1920 * len(frames)), np.float32), "fltp", "mono")
        silence.sample_rate, silence.pts, silence.time_base = 48000, 0, Fraction(1, 48000)
        out.mux([*stream.encode(), *sound.encode(silence), *sound.encode()])
    return path


def numbered(folder, suffix, frames):
    Path(folder).mkdir(exist_ok=True)
    return [(Path(folder, f"shot.{number}{suffix}"), frame) for number, frame in enumerate(frames, FIRST_NUMBER)]


def write_pngs(folder, frames, dtype=np.uint16):
    for path, frame in numbered(folder, ".png", frames):
        levels = np.rint(np.iinfo(dtype).max * frame).astype(dtype)
        path.write_bytes(cv2.imencode(".png", levels[..., [2, 1, 0, 3][: frame.shape[2]]])[1].tobytes())
    return folder


def write_dpx(folder, frames):
    for path, frame in numbered(folder, ".dpx", frames):
        encoder = av.CodecContext.create("dpx", "w")
        encoder.height, encoder.width, encoder.pix_fmt = 64, 96, "gbrp10le"
        deep = av.VideoFrame.from_ndarray(np.rint(65535 * frame).astype(np.uint16), "rgb48le").reformat(format="gbrp10le")
        path.write_bytes(bytes([*encoder.encode(deep), *encoder.encode(None)][0]))
    return folder


def lit(frames):
    """Linear light with a lamp, premultiplied if the frames have alpha."""
    light = frames.copy()
    light[..., :3] = ((frames[..., :3] + 0.055) / 1.055) ** 2.4
    light[:, *LAMP, :3] = 8
    light[..., :3] *= frames[..., 3:] if frames.shape[3] == 4 else 1
    return light


def write_exr(folder, lights, dtype=np.float16, channels=None, **attributes):
    for path, light in numbered(folder, ".exr", lights):
        header = {"type": OpenEXR.scanlineimage, "compression": OpenEXR.ZIP_COMPRESSION, **attributes}
        OpenEXR.File(header, {"RGBA"[: light.shape[2]]: light.astype(dtype), **(channels or {})}).write(str(path))
    return folder


def read_exr(folder):
    files = [OpenEXR.File(str(path)) for path in sorted(Path(folder).glob("*.exr"))]
    return np.array([next(iter(file.channels().values())).pixels for file in files], np.float32)
