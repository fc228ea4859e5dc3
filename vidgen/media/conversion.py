"""From FFmpeg's frames to arrays, as players show them, and back; the same for files, pipes and cameras."""

import io
import logging
import struct
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import lru_cache
from typing import Any

import av
import cv2
import numpy as np
from av.filter import Graph
from av.sidedata.sidedata import SideDataContainer
from av.sidedata.sidedata import Type as SideDataType
from av.video.reformatter import ColorRange, Colorspace, Interpolation, VideoReformatter

from vidgen.errors import InputError, LossyLabelsError
from vidgen.media import integrity, matroska
from vidgen.media.color import (
    BT601,
    BT709,
    LINEAR,
    PROFILE_ERRORS,
    RGB,
    UNSPECIFIED,
    VIDEO_BLACK,
    VIDEO_GRAY,
    VIDEO_RANGES,
    Color,
    NativeImage,
    from_light,
    is_srgb_profile,
    to_uint8,
    without_opaque_alpha,
    ycbcr_matrix,
)

log = logging.getLogger(__name__)

CROP_KEY = "VIDGEN_SIZE"
"""Metadata key under which our writer stores the size of frames that it had to pad."""

# Bicubic chroma at full resolution keeps 5 dB more of a photo than the default; bit-exact gives every CPU the same result.
_SCALING = Interpolation.BICUBIC | Interpolation.ACCURATE_RND | Interpolation.FULL_CHR_H_INT | Interpolation.BITEXACT

_MATRICES = {
    BT709: Colorspace.ITU709,
    4: Colorspace.FCC,
    5: Colorspace.ITU601,
    BT601: Colorspace.ITU601,
    7: Colorspace.SMPTE240M,
    9: Colorspace.BT2020,
}
"""The scaler's names, by their code in H.273."""
_HD_WIDTH, _SD_HEIGHT = 1280, 576
"""To mpv, an untagged video is high definition from this width on, or above this height."""
_OTHER_MATRICES = {8: "YCgCo", 10: "BT.2020 constant luminance", 12: "chroma-derived", 13: "chroma-derived", 14: "ICtCp"}
_ALPHA_DECODERS = {"vp8": "libvpx", "vp9": "libvpx-vp9"}
_NO_TIMECODE = "00:00:00:00"
"""MPEG-2 always has one, so encoders count from here."""
_FLOATS = ("f16le", "f32le")
_GRAY = {"gray": "gray"} | {f"gray{bits}{order}": f"gray{bits}le" for bits in (10, 12, 16) for order in ("le", "be")}
_LINEAR_WARNING = (
    "read as linear light, as its tag says. If it looks washed out, the tag is wrong, as in videos that FFmpeg made from DPX; "
    "correct it with: ffmpeg -i IN -c:v ffv1 -vf setparams=color_trc=bt709 OUT.mkv"
)


@lru_cache(maxsize=1024)
def log_once(level: int, message: str) -> None:
    """Log a message once, since clips are opened many times."""
    log.log(level, "%s", message)


def decoder_of(stream: Any) -> Any:
    """What decodes the packets of a stream. FFmpeg's own decoders ignore the alpha channel of WebM; libvpx reads it."""
    name = _ALPHA_DECODERS.get(stream.cctx.name)
    return stream if name is None or tags_of(stream).get("alpha_mode") != "1" else _decoder(name)


def _decoder(name: str) -> Any:
    decoder = av.CodecContext.create(name, "r")
    decoder.thread_count, decoder.options = 1, {"max_pixels": str(integrity.MAX_PIXELS)}
    return decoder


def tags_of(owner: Any) -> dict[str, str]:
    """The metadata of a container or a stream, with keys in lower case; Matroska has them in upper case."""
    return {key.lower(): value for key, value in owner.metadata.items()}


def decode_image(content: bytes, codec: str, name: str) -> NativeImage | None:
    """The pixels of an image file in one of FFmpeg's codecs; None if it cannot be decoded. `name` is for messages."""
    try:
        packet, decoder = av.Packet(len(content)), _decoder(codec)  # FFmpeg's own buffer, with the padding that decoders read into
        packet.update(content)
        frame = [*decoder.decode(packet), *decoder.decode(None)][0]
        return _to_native(frame, _tagged_color(frame, codec, None), VideoReformatter(), name)
    except av.FFmpegError, IndexError, ValueError:
        return None


class Conversion:
    """Converts the decoded frames of a stream to arrays, cropped and upright.

    Args:
        untagged_matrix: for frames that state none, in place of the one that their size suggests.
    """

    def __init__(self, name: str, stream: Any, untagged_matrix: int | None = None) -> None:
        self._untagged_matrix = untagged_matrix
        self._name, self._reformatter = name, VideoReformatter()
        self._aspect = Fraction(stream.sample_aspect_ratio or 1)
        self._margins = _container_crop(stream)
        self._unpadded = tags_of(stream.container).get(CROP_KEY.lower(), "")
        self._codec = stream.cctx.name
        self._profile_remover: Graph | None = None

    def side_data(self, frame: Any, name: str) -> bytes | None:
        """What a frame carries besides its pixels, by FFmpeg's name for it."""
        if self._codec in ("png", "apng"):  # PyAV would free the name of a PNG's profile twice, and crash
            self._profile_remover = self._profile_remover or filter_for(frame, "sidedata", "mode=delete:type=ICC_PROFILE")
            self._profile_remover.push(frame)
            frame = self._profile_remover.pull()
        # `frame.side_data` makes a reference cycle, so hundreds of frames would wait for the garbage collector.
        found = SideDataContainer(frame).get(SideDataType[name])  # type: ignore[call-arg,unused-ignore]
        return None if found is None else bytes(found)

    def color(self, frame: Any) -> Color:
        """The color of a frame: by its tags, or else by an ICC profile for RGB."""
        color = _tagged_color(frame, self._codec, self._untagged_matrix)
        if frame.color_primaries == UNSPECIFIED and (profile := self.side_data(frame, "ICC_PROFILE")):
            with suppress(*PROFILE_ERRORS):
                return color if is_srgb_profile(profile) else replace(color, profile=profile)
        return color

    def geometry(self, frame: Any) -> tuple[tuple[int, int], Fraction]:
        """(height, width) of the arrays, and the width of their pixels by their height."""
        height, width = (part.stop - part.start for part in self._window(frame))
        return ((width, height), 1 / self._aspect) if self._orientation(frame).transposed else ((height, width), self._aspect)

    def timecode(self, frame: Any) -> str | None:
        """The timecode in the stream itself: in a group of pictures of MPEG-2, or beside a frame of H.264 or HEVC."""
        stated = frame.metadata.get("timecode")
        return None if stated == _NO_TIMECODE else stated

    def is_upright(self, frame: Any) -> bool:
        """Whether a frame is shown as it is stored."""
        return self._orientation(frame) == Orientation()

    def native(self, frame: Any, *, deep: bool = True) -> NativeImage:
        """A frame in its own color, and if `deep`, with all its bits.

        Raises:
            InputError: its color matrix is not supported.
        """
        if matrix := _OTHER_MATRICES.get(frame.colorspace):
            raise InputError(f"{self._name}: its color matrix, {matrix}, is not supported", hint="export it with BT.709 or BT.2020")
        image = _to_native(frame, self.color(frame), self._reformatter, self._name, deep=deep)
        if image.color.transfer == LINEAR:
            log_once(logging.WARNING, f"{self._name}: {_LINEAR_WARNING}")
        return NativeImage(self._displayed(frame, image.pixels), image.color)

    def shown(self, frame: Any) -> np.ndarray:
        """A frame in sRGB, uint8 [H,W,3]."""
        image = self.native(frame, deep=not self.color(frame).is_srgb)
        if image.alpha is not None:
            log_once(logging.INFO, f"{self._name}: transparent parts are shown on white")
        return image.shown()

    def labels(self, frame: Any, *, exact: bool = True) -> np.ndarray:
        """Ids uint8 or uint16 [H,W], or colors uint8 [H,W,3], without color management.

        Raises:
            LossyLabelsError: they must be exact, and the frame is neither gray nor RGB.
        """
        layout = frame.format
        is_plain_rgb = layout.is_rgb and len(layout.components) in (3, 4) and layout.components[0].bits <= 8
        if exact and layout.name not in _GRAY and not is_plain_rgb:
            raise LossyLabelsError(f"{self._name}: a label video holds {layout.name}; expected gray, or lossless RGB of 8 bits")
        converted = self._reformatter.reformat(frame, format=_GRAY.get(layout.name, "rgb24"), interpolation=_SCALING, threads=1)
        return self._displayed(frame, converted.to_ndarray())

    def _displayed(self, frame: Any, pixels: np.ndarray) -> np.ndarray:
        if frame.interlaced_frame:
            log_once(logging.INFO, f"{self._name}: interlaced; both fields are read as one frame")
        return np.ascontiguousarray(self._orientation(frame).apply(pixels[self._window(frame)]))

    def _orientation(self, frame: Any) -> Orientation:
        return Orientation.of(self.side_data(frame, "DISPLAYMATRIX"))

    def _window(self, frame: Any) -> tuple[slice, slice]:
        """Rows and columns without the margins that the container hides, or that our writer adds to odd sizes."""
        top, bottom, left, right = self._margins
        if any(self._margins) and top + bottom < frame.height and left + right < frame.width:
            return slice(top, frame.height - bottom), slice(left, frame.width - right)
        width, _, height = self._unpadded.partition("x")
        if width.isdecimal() and height.isdecimal() and {frame.width - int(width), frame.height - int(height)} <= {0, 1}:
            return slice(0, int(height)), slice(0, int(width))
        return slice(0, frame.height), slice(0, frame.width)


def filter_for(frame: Any, name: str, arguments: str) -> Graph:
    """One of FFmpeg's filters, for frames like this one."""
    graph = Graph()
    graph.threads = 1
    layout = f"video_size={frame.width}x{frame.height}:pix_fmt={frame.format.name}:time_base=1"
    source = graph.add("buffer", f"{layout}:colorspace={int(frame.colorspace)}:range={int(frame.color_range)}")
    graph.link_nodes(source, graph.add(name, arguments), graph.add("buffersink")).configure()
    return graph


def _container_crop(stream: Any) -> tuple[int, ...]:
    """The margins that players hide: top, bottom, left, right.

    PyAV does not expose them, but passes them on to a copy of the stream, so they are read from the header of such a copy.
    """
    header = io.BytesIO()
    try:
        with av.open(header, "w", format="matroska") as copy:
            copy.add_stream_from_template(stream, opaque=True)
            copy.start_encoding()
    except av.FFmpegError, ValueError:
        return 0, 0, 0, 0
    return matroska.crop(header.getvalue())


@dataclass(frozen=True)
class Orientation:
    """The rotation and mirroring that turn stored images upright: exchange rows and columns, then reverse axes."""

    transposed: bool = False
    rows_reversed: bool = False
    columns_reversed: bool = False

    @staticmethod
    def of(matrix: bytes | None) -> Orientation:
        """From the display matrix: (x, y) is shown at (a x + c y, b x + d y); other angles are rounded to a multiple of 90
        degrees."""
        if matrix is None:
            return Orientation()
        a, b, _, c, d, *_ = struct.unpack("<9i", matrix)
        if abs(a) + abs(d) >= abs(b) + abs(c):
            return Orientation(False, d < 0, a < 0)
        return Orientation(True, b < 0, c < 0)

    @staticmethod
    def of_exif(code: int) -> Orientation:
        """From the tag of EXIF and TIFF, 1 to 8."""
        return Orientation(code in (5, 6, 7, 8), code in (3, 4, 7, 8), code in (2, 3, 6, 7))

    def apply(self, pixels: np.ndarray) -> np.ndarray:
        upright = pixels.swapaxes(0, 1) if self.transposed else pixels
        return upright[:: -1 if self.rows_reversed else 1, :: -1 if self.columns_reversed else 1]


def _tagged_color(frame: Any, codec: str, untagged_matrix: int | None) -> Color:
    """The color of a frame. Without tags, it follows the convention of players: BT.709 for high definition, BT.601 below."""
    layout = frame.format
    primaries, transfer = (BT709 if code in (0, UNSPECIFIED, 3) else int(code) for code in (frame.color_primaries, frame.color_trc))
    if codec == "dpx" and transfer == LINEAR:
        transfer = BT709  # FFmpeg 5.1 writes "linear" into every DPX header, whatever the frame holds
    bits = max(8, layout.components[0].bits)
    has_alpha = any(component.is_alpha for component in layout.components)
    if layout.name[-5:] in _FLOATS:
        return Color(bits=bits, is_float=True, has_alpha=has_alpha)
    if layout.is_rgb or len(layout.components) < 3:
        return Color(primaries, transfer, bits=bits, has_alpha=has_alpha)
    usual = BT709 if frame.width >= _HD_WIDTH or frame.height > _SD_HEIGHT else BT601
    is_guessed = frame.colorspace not in _MATRICES
    matrix = (untagged_matrix or usual) if is_guessed else int(frame.colorspace)
    chroma = "420" if layout.chroma_height(4) < 4 else "422" if layout.chroma_width(4) < 4 else "444"
    is_full_range = frame.color_range == ColorRange.JPEG
    return Color(primaries, transfer, matrix, is_full_range, bits, chroma, has_alpha=has_alpha, is_matrix_guessed=is_guessed)


def _to_native(frame: Any, color: Color, reformatter: VideoReformatter, name: str, *, deep: bool = True) -> NativeImage:
    has_alpha = color.has_alpha
    if color.is_float:
        pixels = _from_floats(frame, color.bits, name)
    elif deep and color.bits > 8:
        full = reformatter.reformat(frame, format=planar_format(color, has_alpha), interpolation=_SCALING, threads=1)
        pixels = cv2.transform(cv2.merge(_planes(full, "<u2")).astype(np.float32), _levels_to_rgb(color, has_alpha)[:-1])
    else:
        color = replace(color, bits=8)
        is_planar = color.matrix != RGB and not has_alpha  # the scaler takes three times as long to interleave the same values
        converted = reformatter.reformat(
            frame,
            format="gbrp" if is_planar else "rgba" if has_alpha else "rgb24",
            src_colorspace=None if color.matrix == RGB else _MATRICES[color.matrix],
            dst_color_range=ColorRange.JPEG,
            interpolation=_SCALING,
            threads=1,
        )
        pixels = cv2.merge([_planes(converted, "u1")[index] for index in (2, 0, 1)]) if is_planar else converted.to_ndarray()
    return NativeImage(without_opaque_alpha(pixels), color)


def _from_floats(frame: Any, bits: int, name: str) -> np.ndarray:
    if len(frame.planes) < len(frame.format.components):
        raise ValueError(f"{frame.format.name} is not supported")
    planes = _planes(frame, f"<f{bits // 8}")
    order = (2, 0, 1) if frame.format.is_rgb else (0, 0, 0)
    return of_light(np.dstack([*(planes[index] for index in order), *planes[3:]]), name)


def of_light(light: np.ndarray, name: str, *, is_premultiplied: bool = True) -> np.ndarray:
    """Native pixels with sRGB's curve for linear light, [H,W,3] or [H,W,4]. `name` is for messages.

    NaN becomes 0, and infinity the brightest value, so that it leaves no dark spot in a highlight.
    """
    if light.dtype == np.float16 and light.shape[2] == 3 and cv2.checkRange(pixels := _half_table().take(light.view(np.uint16)))[0]:
        return pixels
    light = np.ascontiguousarray(light, np.float32)
    if not cv2.checkRange(light)[0]:
        log_once(logging.WARNING, f"{name}: has pixels that are NaN or infinite; they are read as 0, or as the brightest value")
        planes: Sequence[np.ndarray] = cv2.split(light)
        light = cv2.merge([np.nan_to_num(each, posinf=each.max(initial=1, where=np.isfinite(each)), neginf=0) for each in planes])
    colors, alpha = light[..., :3], light[..., 3:]
    if not alpha.size:
        return 255 * from_light(colors)
    if is_premultiplied:
        colors = colors / np.where(alpha > 0, alpha, 1)  # a glow without alpha stays
    return 255 * np.dstack([from_light(colors), alpha])


@lru_cache
def _half_table() -> np.ndarray:
    """The native level of every half float."""
    with np.errstate(invalid="ignore"):
        return 255 * from_light(np.arange(1 << 16, dtype=np.uint16).view(np.float16).astype(np.float32))


def to_frame(pixels: np.ndarray, pixel_format: str, color: Color, reformatter: VideoReformatter) -> Any:
    """Native pixels or label ids as a frame for an encoder; `color` has the matrix and the depth of `pixel_format`."""
    options: dict[str, Any] = {}
    has_alpha = pixels.shape[2:] == (4,)
    if pixels.ndim == 2:
        return av.VideoFrame.from_ndarray(np.ascontiguousarray(pixels), pixel_format)
    if color.bits > 8:
        frame = av.VideoFrame(pixels.shape[1], pixels.shape[0], planar_format(color, has_alpha))
        levels = cv2.transform(pixels.astype(np.float32, copy=False), np.linalg.inv(_levels_to_rgb(color, has_alpha))[:-1])
        for plane, values in zip(_planes(frame, "<u2"), cv2.split(levels), strict=True):
            plane[:] = np.rint(values).clip(0, 2**color.bits - 1)
    else:
        frame = av.VideoFrame.from_ndarray(np.ascontiguousarray(to_uint8(pixels)), "rgba" if has_alpha else "rgb24")
        if color.matrix != RGB:
            options = {
                "dst_colorspace": _MATRICES[color.matrix],
                "src_color_range": ColorRange.JPEG,
                "dst_color_range": _range(color),
            }
    frame = reformatter.reformat(frame, format=pixel_format, interpolation=_SCALING, threads=1, **options)
    tag(frame, color)
    return frame


def tag(target: Any, color: Color) -> None:
    """State the color of a frame or an encoder."""
    if color != Color():
        target.color_primaries, target.color_trc = color.primaries, color.transfer
        target.colorspace, target.color_range = color.matrix, _range(color)


def _range(color: Color) -> ColorRange:
    return ColorRange.JPEG if color.is_full_range or color.matrix == RGB else ColorRange.MPEG


def planar_format(color: Color, has_alpha: bool) -> str:
    """The pixel format without subsampling for a color of more than 8 bits."""
    alpha = "a" if has_alpha else ""
    return f"gbr{alpha}p{color.bits}le" if color.matrix == RGB else f"yuv{alpha}444p{color.bits}le"


def _planes(frame: Any, dtype: str) -> list[np.ndarray]:
    """Views [H,W] of the planes of a frame without subsampling."""
    return [np.frombuffer(plane, dtype).reshape(frame.height, -1)[:, : frame.width] for plane in frame.planes]


def _levels_to_rgb(color: Color, has_alpha: bool) -> np.ndarray:
    """The homogeneous matrix from the levels of `planar_format` to native pixels.

    The scaler would clip what lies above white, where cameras keep highlights. Source: ITU-T H.273, section 8.3.
    """
    top, step = 2**color.bits - 1, 2 ** (color.bits - 8)
    result = np.diag([255 / top] * (3 + has_alpha) + [1.0])
    if color.matrix == RGB:
        result[:3] = result[[2, 0, 1]]
        return result
    to_ycbcr = ycbcr_matrix(color.matrix)
    result[:3, :3] = 255 * np.linalg.inv(to_ycbcr) / (top if color.is_full_range else step * VIDEO_RANGES)
    result[:3, -1] = -step * result[:3, :3] @ np.array([0 if color.is_full_range else VIDEO_BLACK, VIDEO_GRAY, VIDEO_GRAY])
    return result
