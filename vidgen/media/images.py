"""Single images and label maps, read and written exactly."""

import io
import logging
import math
import re
import struct
import warnings
import zlib
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from fractions import Fraction
from functools import lru_cache
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import pillow_heif
from PIL import ExifTags, Image, ImageCms, ImageColor, ImageOps, ImageSequence, UnidentifiedImageError

from vidgen.errors import InputError, LossyLabelsError
from vidgen.media import film, integrity, paths
from vidgen.media.color import (
    HLG,
    LINEAR,
    PQ,
    PROFILE_ERRORS,
    SRGB,
    VIDEO_BLACK,
    VIDEO_RANGES,
    Color,
    NativeImage,
    is_srgb_profile,
    make_profile,
    primaries_of,
    profile_transform,
    to_uint8,
    without_opaque_alpha,
)
from vidgen.media.conversion import log_once
from vidgen.media.layers import Layer
from vidgen.media.panoptic import from_bdd_bitmask
from vidgen.media.positions import states_position
from vidgen.system import durable, file_types

log = logging.getLogger(__name__)

# Our errors report Pillow's findings in one line.
warnings.filterwarnings("ignore", module=r"PIL\.")
warnings.filterwarnings("ignore", category=Image.DecompressionBombWarning)
pillow_heif.register_heif_opener(thumbnails=False, depth_images=False, aux_images=False)

ANIMATION_SUFFIX = ".apng"
SUFFIXES = frozenset(file_types.IMAGES) - {ANIMATION_SUFFIX}
_FORMATS = tuple(sorted({"GIF", *(kind.reader for kind in file_types.IMAGES.values())}))
DPX_EXR_SUFFIXES = (".dpx", ".exr")
"""Frames from scanners and renderers, which Pillow does not decode."""
_LABEL_FORMATS = ("PNG", "BMP", "TIFF", "PPM", "GIF")
_HEIF_FORMATS = ("HEIF", "AVIF")
_WITH_MAIN_IMAGE = ("JPEG", "MPO", "HEIF")
"""Cameras add previews and further shots to these. They open at the image that viewers show."""
_PHOTO_QUALITY = 95
_INVERSE_ORIENTATIONS = {6: 8, 8: 6}
"""The other orientations of EXIF undo themselves."""
_ORIENTATION_TAG = 0x0112
_CREDITS = (ExifTags.Base.Artist, ExifTags.Base.Copyright)
_CAMERA_TAGS = (ExifTags.Base.Make, ExifTags.Base.Model, ExifTags.Base.DateTime, ExifTags.Base.ImageDescription)
_UNKEPT_DETAILS = {ExifTags.Base.MakerNote, ExifTags.IFD.Interop, ExifTags.Base.ExifImageWidth, ExifTags.Base.ExifImageHeight}
"""A maker note may hold a position and a preview."""
_MAX_ANIMATION_FRAMES = 100_000
_UNTIMED_MILLISECONDS = 100
"""Milliseconds for which browsers show an animation frame without a stated duration."""
_TIFF_BITS, _TIFF_PHOTOMETRIC = 258, 262
_FEW_LEVELS = 32
_TIFF_MIN_IS_WHITE = 0
_PNG_HEADER_BYTES = 33
_HEIF_HEADER_BYTES = 1 << 16
_SRGB_GAMMA, _SAME_GAMMA = 2.2, 0.05
_VIDEO_GAMMAS = (1.961, 2.8)
"""FFmpeg writes these for the curves of BT.601, BT.709 and BT.2020, and of PAL, whose values vidgen shows as they are."""
_LEAST_GAMMA, _MOST_GAMMA = 0.9, 3.0
"""Others are mistakes, such as the reciprocal that some programs write."""
_SIXTEEN_BIT_MODES = ("I;16", "I;16L", "I;16B", "I;16N", "I")

PillowImage = Image.Image

GRAY_LEVELS = np.repeat(np.arange(256, dtype=np.uint8)[:, None], 3, axis=1)
"""The palette of gray images with 8 bits: each level is its own gray."""


def is_image(path: Path) -> bool:
    """Whether `path` has the suffix of an image."""
    return path.suffix.lower() in SUFFIXES


def is_dpx_or_exr(path: Path) -> bool:
    """Whether `path` has the suffix of DPX or OpenEXR."""
    return path.suffix.lower() in DPX_EXR_SUFFIXES


def is_frame_file(path: Path) -> bool:
    """Whether `path` has the suffix of an image, of DPX or of OpenEXR."""
    return is_image(path) or is_dpx_or_exr(path)


def _is_of_film(path: Path) -> bool:
    """Whether only OpenImageIO reads a file. Pillow lacks TIFF with floats in color, with 10 or 12 bits, or with more channels."""
    if path.suffix.lower() in film.TIFF and path.is_file():
        try:
            Image.open(path, formats=_FORMATS).close()
        except Exception as error:  # reading will report any other
            return isinstance(error, UnidentifiedImageError)
    return is_dpx_or_exr(path) or path.suffix.lower() == film.PFM


def is_read_as_film(path: Path, layer: Layer | None) -> bool:
    """Whether OpenImageIO reads a picture or a map. Pillow would change the numbers of many TIFFs, but knows their palettes."""
    return _is_of_film(path) or (layer is not None and layer.kind != "labels" and path.suffix.lower() in film.TIFF)


def is_still(path: Path) -> bool:
    """Whether `path` is the file of one image: it has the suffix of an image, or is a GIF without animation."""
    return _is_animated(path) is False if path.suffix.lower() == ".gif" else is_image(path) and path.is_file()


def is_animation_name(path: Path) -> bool:
    """Whether `path` has the suffix of an animation."""
    return path.suffix.lower() == ANIMATION_SUFFIX


def is_animation(path: Path) -> bool:
    """Whether `path` is a .apng, or a .png or .webp that holds several images."""
    return path.is_file() and (is_animation_name(path) or (path.suffix.lower() in (".png", ".webp") and bool(_is_animated(path))))


def _is_animated(path: Path) -> bool | None:
    """None for a file that cannot be opened. Reading it will tell why."""
    with suppress(Exception), Image.open(path, formats=("GIF", "PNG", "WEBP")) as image:
        return bool(image.is_animated)  # type: ignore[attr-defined]
    return None


def is_whole_animation(path: Path) -> bool:
    """Whether all images of an animation can be decoded."""
    try:
        read_durations(path)
    except InputError:
        return False
    return True


def is_deep_animation(path: Path) -> bool:
    """Whether an animated PNG has 16 bits, of which Pillow reads 8."""
    with _opened(path, several=True) as image:
        return _stored_top(image) > 255


def count_frames(path: Path) -> int:
    """The number of images in an animation; 0 if it cannot be read."""
    try:
        with _opened(path, several=True) as image:
            return getattr(image, "n_frames", 1)
    except InputError:
        return 0


def read_durations(path: Path) -> list[int]:
    """How long each image of an animation is displayed, in milliseconds, at least 1.

    Raises:
        InputError: as for `read_image`.
    """
    return [duration for _, duration in _animated(path)]


def read_animation(path: Path) -> Iterator[NativeImage]:
    """The images of an animation.

    Raises:
        InputError: as for `read_image`.
    """
    for image, _ in _animated(path):
        yield _in_rgb(path, image, image.info.get("icc_profile"))


def _animated(path: Path) -> Iterator[tuple[Image.Image, int]]:
    with _opened(path, several=True) as image:
        # The first image of an APNG may be a fallback for programs without animation support.
        first = int(getattr(image, "default_image", False))
        for index in range(first, min(getattr(image, "n_frames", 1), _MAX_ANIMATION_FRAMES)):
            image.seek(index)
            image.load()
            yield image, max(1, round(float(image.info.get("duration") or _UNTIMED_MILLISECONDS)))


def read_size(path: Path) -> tuple[int, int]:
    """(height, width) of an image as it is read, from its header alone if possible.

    Raises:
        InputError: as for `read_image`.
    """
    if _is_of_film(path):
        return film.read_header(path).size
    with _opened(path, several=True) as image:
        width, height = image.size
        is_turned = image.format != "TIFF" and image.getexif().get(_ORIENTATION_TAG, 1) >= 5  # Pillow turns a TIFF's size
        return (width, height) if is_turned else (height, width)


def read_pixel_aspect(path: Path) -> Fraction:
    """The width of a pixel by its height, upright. FFmpeg states it in PNG and JPEG as a density without a unit."""
    if _is_of_film(path):
        return film.read_header(path).pixel_aspect
    aspect = Fraction(1)
    with _opened(path, several=True) as image, suppress(TypeError, ValueError):  # a tag may hold anything
        if image.format == "TIFF":
            height, width = (image.getexif().get(tag, 1) for tag in (ExifTags.Base.XResolution, ExifTags.Base.YResolution))
        else:
            width, height = image.info.get("jfif_density" if image.info.get("jfif_unit") == 0 else "aspect", (1, 1))
        aspect = film.plausible_aspect(float(width) / (float(height) or math.inf))
    return 1 / aspect if aspect != 1 and is_turned(path) else aspect


def read_stored_size(path: Path) -> tuple[int, int]:
    """(height, width) of an image before any EXIF rotation. To find that rotation, `read_size` has to decode a PNG.

    Raises:
        InputError: as for `read_image`.
    """
    with _opened(path, several=True) as image:
        return image.height, image.width


def read_comment(path: Path) -> str | None:
    """The comment of a PNG, in which a map may state its unit; None if it has none, or one that states a position."""
    with suppress(InputError), _opened(path, several=True) as image:
        if (comment := image.info.get("Comment")) and not states_position(comment):
            return str(comment)
    return None


def is_turned(path: Path) -> bool:
    """Whether an image has an EXIF rotation that exchanges its height and width, as photos of phones held upright do."""
    try:
        with _opened(path, several=True) as image:
            return bool(image.getexif().get(_ORIENTATION_TAG, 1) >= 5)
    except InputError:
        return False


def has_alpha(path: Path) -> bool:
    """Whether an image or an animation may have transparent parts."""
    if _is_of_film(path):
        return film.read_header(path).color.has_alpha
    with _opened(path, several=True) as image:
        return image.has_transparency_data


def further_channels(path: Path) -> list[str]:
    """The names of the channels of a TIFF besides its colors and alpha."""
    if path.suffix.lower() not in film.TIFF:
        return []
    if not _is_of_film(path):
        with _opened(path, several=True) as image:
            if image.getexif().get(ExifTags.Base.SamplesPerPixel, 1) <= len(image.getbands()):
                return []
    return film.read_header(path).further


def _read_exif(path: Path) -> Image.Exif:
    if not is_image(path) or _is_of_film(path):
        return Image.Exif()
    with _opened(path, several=True) as image:
        if image.format == "PNG" and "exif" not in image.info:  # Pillow would decode it, to look behind its pixels
            return Image.Exif()
        exif = image.getexif()
        for tag in (*_CREDITS, *_CAMERA_TAGS):  # those of a TIFF are read on first use, from the open file
            exif.get(tag)
        exif.get_ifd(ExifTags.IFD.Exif)
        return exif


def kept_exif(path: Path, *, is_anonymized: bool) -> Image.Exif:
    """The EXIF data for the result of an image: no position, no thumbnail, and only the credits if it hides someone."""
    own, kept = _read_exif(path), Image.Exif()
    for tag in _CREDITS if is_anonymized else (*_CREDITS, *_CAMERA_TAGS):
        if isinstance(text := own.get(tag), str) and text.strip("\0 ") and not states_position(text):
            kept[tag] = text.encode("latin-1")  # as it was stored; Pillow would write ? for all but ASCII
    details = {tag: value for tag, value in own.get_ifd(ExifTags.IFD.Exif).items() if _is_kept_detail(tag, value)}
    if details and not is_anonymized:
        kept[ExifTags.IFD.Exif] = details
    return kept


def _is_kept_detail(tag: int, value: Any) -> bool:
    """Cameras write values that do not fit their tags, which Pillow then cannot write."""
    if tag in _UNKEPT_DETAILS or (isinstance(value, str | bytes) and states_position(value)):
        return False
    trial = Image.Exif()
    trial[ExifTags.IFD.Exif] = {tag: value}
    try:
        trial.tobytes()
    except Exception:  # see `_opened`
        return False
    return True


def read_credits(path: Path, *, is_anonymized: bool) -> dict[str, str]:
    """The Artist and the Copyright of an image, which other formats can hold too."""
    exif = kept_exif(path, is_anonymized=is_anonymized)
    return {tag.name: _text(exif[tag]) for tag in _CREDITS if tag in exif}


def _text(content: bytes) -> str:
    try:
        return content.decode().strip("\0")
    except UnicodeDecodeError:
        return content.decode("latin-1").strip("\0")


def lost_exif(path: Path, *, is_kept: bool) -> list[str]:
    """What the result of an image lacks of its EXIF data, if that is kept or if only the credits are."""
    exif = _read_exif(path)
    has_more = any(tag in exif for tag in (*_CAMERA_TAGS, ExifTags.IFD.Exif))
    return ["location"] * (ExifTags.IFD.GPSInfo in exif) + ["EXIF data"] * (has_more and not is_kept)


def read_image(path: Path) -> np.ndarray:
    """An image as uint8 [H,W,3], RGB, upright.

    Gray is replicated, 16 bits are scaled to 8 over their full range, other color spaces become sRGB by the embedded profile,
    transparency is composited on white.

    Raises:
        InputError: missing, damaged, too large or not an image.
    """
    return read_with_opacity(path)[0]


def read_with_opacity(path: Path) -> tuple[np.ndarray, np.ndarray | None]:
    """An image as `read_image` gives it, and its opacity uint8 [H,W], or None where it is opaque.

    Raises:
        InputError: as for `read_image`.
    """
    image = read_native(path, deep=False)
    visible = image.shown()
    if image.color.profile is not None:
        _mention_profile(path, image.color.profile)
    if image.color.bits == 16 and np.ptp(image.pixels) < _FEW_LEVELS < len(np.unique(image.pixels)):
        low, high = (round(257 * float(level)) for level in (image.pixels.min(), image.pixels.max()))
        used = f"{low} to {high} of 65535, which leaves {int(np.ptp(visible)) + 1} levels in 8 bits"
        advice = "stretch this part to the full range first, and alike in all frames of a clip"
        _note(logging.WARNING, path, "this 16-bit image uses a small part of its range", f" ({used}); {advice}")
    if image.alpha is None:
        return visible, None
    if np.ptp(visible) == 0:
        log.warning("%s: nothing is visible after compositing its transparent parts on white", paths.display(path))
    else:
        _note(logging.INFO, path, "transparent parts are shown on white")
    return visible, to_uint8(image.alpha)


def pixels_in_memory(image: Image.Image, name: str, *, are_labels: bool, as_stored: bool = False) -> np.ndarray:
    """Return a PIL image as its file would be read: upright and in sRGB, as [H,W], [H,W,3] or [H,W,4].

    Label maps keep their ids and colors. Floats keep their values, and so do 16 bits with `as_stored`.

    Raises:
        InputError: it is damaged or closed.
    """
    try:
        upright = ImageOps.exif_transpose(image)
    except Exception as error:  # see `_opened`
        raise InputError(f"{name}: the image is damaged, or its file is closed ({error})") from error
    if upright.mode == "F" or (upright.mode in _SIXTEEN_BIT_MODES and (are_labels or as_stored)):
        return np.array(upright)
    if are_labels:
        return _labels_in_memory(upright)
    native = _of_upright(Path(name), upright)
    if native.color.profile is not None:
        _mention_profile(Path(name), native.color.profile)
    return _as_layer(native) if native.alpha is not None else native.shown()


def _labels_in_memory(image: Image.Image) -> np.ndarray:
    if image.mode in ("1", "L", "P", "LA"):
        return np.array(image.getchannel(0) if image.mode == "LA" else image)
    pixels = np.array(image.convert("RGBA" if image.has_transparency_data else "RGB"))
    panoptic = from_bdd_bitmask(pixels) if image.mode == "RGBA" and np.ptp(pixels[..., -1]) > 0 else None
    return pixels if panoptic is None else panoptic


def frames_in_memory(image: Image.Image) -> list[Image.Image]:
    """Return the frames of an opened animation, such as a GIF. Any other image, or a frame that was chosen by `seek`, is alone."""
    if image.format not in ("GIF", "PNG", "WEBP") or not getattr(image, "is_animated", False) or image.tell() > 0:
        return [image]
    frames = ImageSequence.all_frames(image)
    return frames[int(getattr(image, "default_image", False)) :]


def read_native(path: Path, *, deep: bool = True) -> NativeImage:
    """An image in its own color and depth, upright; without `deep`, one in sRGB may come with 8 bits, which is faster.

    Raises:
        InputError: as for `read_image`.
    """
    if _is_of_film(path):
        return film.read(path)
    with _opened(path) as image:
        has_deep_colors = _stored_top(image) > 255 and image.mode in ("RGB", "RGBA")
        if (
            image.mode in _SIXTEEN_BIT_MODES
            and image.format == "TIFF"
            and image.getexif().get(_TIFF_PHOTOMETRIC) == _TIFF_MIN_IS_WHITE
        ):
            return film.read(path)  # Pillow would give its negative
        is_coded_heif = image.format in _HEIF_FORMATS and not image.info.get("icc_profile")
        codes = _png_color_codes(path) if image.format == "PNG" else _heif_color_codes(path) if is_coded_heif else b""
        _load(path, image)
        if image.mode == "F":
            raise InputError(f"{paths.display(path)}: has floating-point values; expected 8 or 16 bits per channel")
        ImageOps.exif_transpose(image, in_place=True)
        native = _of_upright(path, image)
        color = Color(codes[0], codes[1]) if len(codes) == 4 and image.mode not in _SIXTEEN_BIT_MODES else native.color
        native = NativeImage(native.pixels, replace(color, has_alpha=image.has_transparency_data))
    if has_deep_colors and (deep or not color.is_srgb):  # Pillow reads only 8 bits of them
        native = NativeImage(film.read(path).pixels, replace(native.color, bits=16))
    return _in_full_range(native) if codes[3:] == b"\0" else native


def _in_full_range(image: NativeImage) -> NativeImage:
    """Stretch the levels of video, 16 to 235, or 256 times those with 16 bits. Source: ITU-T H.273, section 8.3."""
    levels = image.pixels[..., :3] * np.float32(257 / 256 if image.color.bits > 8 else 1)
    colors = (levels - VIDEO_BLACK) * np.float32(255 / VIDEO_RANGES[0])
    return NativeImage(image.color.stored(np.dstack([colors, image.pixels[..., 3:]])), image.color)


def _of_upright(path: Path, image: Image.Image) -> NativeImage:
    """The pixels of a loaded image, with the color that Pillow has read of it."""
    profile = image.info.get("icc_profile")
    if image.mode in _SIXTEEN_BIT_MODES:
        gray = _sixteen_bits(path, image) / np.float32(257)
        if profile:
            curve = _in_rgb(path, Image.fromarray(GRAY_LEVELS[:, :1]), profile).pixels[:, 0, 1]
            gray = np.interp(gray, np.arange(256), curve).astype(np.float32)
        return NativeImage(np.dstack([gray] * 3), Color(bits=16))
    native = _in_rgb(path, image, profile)
    return replace(native, color=_color_of_gamma(image) or native.color)


def _in_rgb(path: Path, image: Image.Image, profile: bytes | None) -> NativeImage:
    """An image with 8 bits. RGB keeps its profile; gray and CMYK are converted by theirs."""
    mode = "RGBA" if image.has_transparency_data else "RGB"
    pixels, color = np.array(image if image.mode == mode else image.convert(mode)), SRGB
    try:
        if profile and image.mode in ("L", "LA", "CMYK"):
            own = image.mode.removesuffix("A")
            pixels[..., :3] = profile_transform(profile, None, own).apply(image.convert(own))
            _mention_profile(path, profile)
        elif profile and not is_srgb_profile(profile):
            color = Color(profile=profile)
    except PROFILE_ERRORS as error:
        problem = "its color profile cannot be used, so its colors are read as sRGB"
        _note(logging.WARNING, path, problem, f" ({paths.display(str(error))})")
    return NativeImage(np.ascontiguousarray(without_opaque_alpha(pixels)), color)


def _stored_top(image: Any) -> int:
    """The highest level that a file can store, before Pillow scales it. It must not be loaded yet."""
    if image.format == "TIFF":
        return int(2 ** max(image.tag_v2.get(_TIFF_BITS, (1,))) - 1)
    if image.format not in ("PNG", "PPM") or not image.tile:
        return 255
    codec, _, _, layout = image.tile[0]
    if codec in ("ppm", "ppm_plain") and image.mode != "1":
        return int(layout[1])
    bits = re.search(r";(\d+)", str(layout))  # such as L;4 and RGB;16B
    return int(2 ** int(bits[1]) - 1) if bits else 255


def _png_color_codes(path: Path) -> bytes:
    """The chunk cICP, which Pillow skips: primaries, transfer, matrix and range as videos state them. It outranks a profile."""
    with open(path, "rb") as file:
        file.seek(_PNG_HEADER_BYTES)
        while (header := file.read(8))[4:] not in (b"IDAT", b""):
            if header[4:] == b"cICP":
                return file.read(4)
            file.seek(int.from_bytes(header[:4], "big") + 4, io.SEEK_CUR)
    return b""


def _heif_color_codes(path: Path) -> bytes:
    """The same of the box colr, for the RGB in full range that decoding gives. Source: ISO/IEC 14496-12, section 12.1.5."""
    with open(path, "rb") as file:
        found = re.search(rb"colrnclx\0(.)\0(.)", file.read(_HEIF_HEADER_BYTES), re.DOTALL)
    return found[1] + found[2] + b"\0\1" if found else b""


def _color_of_gamma(image: Image.Image) -> Color | None:
    """The color that the chunks gAMA and cHRM state, unless it is about sRGB or another chunk outranks them.

    Gray images are left alone: masks and depth maps are often marked as linear, but their levels are meant as they are.
    """
    stated = image.info.get("gamma")
    if not stated or image.mode in ("1", "L", "LA") or "srgb" in image.info or image.info.get("icc_profile"):
        return None
    gamma = 1 / stated
    primaries = primaries_of(image.info.get("chromaticity", ()))
    is_usual = math.isclose(gamma, _SRGB_GAMMA, rel_tol=_SAME_GAMMA) or round(gamma, 3) in _VIDEO_GAMMAS
    if is_usual or not _LEAST_GAMMA <= gamma <= _MOST_GAMMA:
        return Color(primaries)
    if math.isclose(gamma, 1, rel_tol=_SAME_GAMMA):
        return Color(primaries, LINEAR)
    return Color(profile=make_profile(primaries, gamma, name=f"gamma {gamma:.2f}"))


def read_values(path: Path, layer: Layer) -> tuple[np.ndarray, np.ndarray | None]:
    """Read a map with its numbers as they are stored, [H,W], [H,W,3] or [H,W,4], upright; and the palette of a label map.

    Raises:
        InputError: as for `read_image`, or for `read_labels`.
    """
    if is_read_as_film(path, layer):
        return film.read_values(path, layer), None
    if layer.kind == "labels":
        return read_label_image(path)
    with _opened(path) as image:
        if image.mode in ("L", *_SIXTEEN_BIT_MODES):
            _load(path, image)
            ImageOps.exif_transpose(image, in_place=True)
            return np.array(image).astype(np.uint8 if image.mode == "L" else np.uint16, copy=False), None
    native = read_native(path)
    return np.rint(257 * native.pixels).astype(np.uint16) if native.color.bits > 8 else native.pixels, None


def read_layer(path: Path) -> np.ndarray:
    """An image with its opacity, uint8 [H,W,4]: sRGB, upright, and not composited.

    Raises:
        InputError: as for `read_image`.
    """
    return _as_layer(read_native(path, deep=False))


def _as_layer(image: NativeImage) -> np.ndarray:
    colors = to_uint8(image.color.to_srgb(image.pixels[..., :3]))
    return np.dstack([colors, np.full(colors.shape[:2], 255, np.uint8) if image.alpha is None else to_uint8(image.alpha)])


def parse_color(text: str) -> tuple[int, int, int] | None:
    """RGB of a color as people write it: red, #d0a020 or rgb(208,160,32); None for other text."""
    try:
        red, green, blue = ImageColor.getrgb(text)[:3]
    except ValueError:
        return None
    return red, green, blue


def read_labels(path: Path) -> np.ndarray:
    """A label map exactly as stored: ids uint8 or uint16 [H,W], or colors uint8 [H,W,3].

    Palette images yield their indices, gray images their levels.

    Raises:
        InputError: as for `read_image`; also when the format is lossy or the image does not hold exact ids or colors.
    """
    return read_label_image(path)[0]


def read_label_image(path: Path) -> tuple[np.ndarray, np.ndarray | None]:
    """A label map as `read_labels` gives it, and the color of each id according to the file, uint8 [256,3].

    That is `GRAY_LEVELS` itself for gray levels of 8 bits, and None for more bits and for colors.

    Raises:
        InputError: as for `read_labels`.
    """
    with _opened(path) as image:
        name = paths.display(path)
        if image.format not in _LABEL_FORMATS or image.info.get("compression") == "jpeg":
            raise LossyLabelsError(
                f"{name}: {image.format} changes label ids; a label map needs a lossless file", hint="save labels as PNG"
            )
        top = _highest_level(path, image)  # first, since looking for EXIF data loads a PNG
        if image.getexif().get(_ORIENTATION_TAG, 1) != 1:
            raise InputError(f"{name}: a label map must not have an EXIF rotation", hint="save it upright, without EXIF data")
        _load(path, image)
        pixels = np.array(image)
        if image.mode == "P":
            return pixels, palette_of(image)
        if image.mode == "L":
            return _unscaled(pixels, top, 255), GRAY_LEVELS if top in (None, 255) else _ramp(top)
        if image.mode in _SIXTEEN_BIT_MODES:
            return _unscaled(_sixteen_bits(path, image), top, 65535), None
        if image.mode == "1":
            return pixels.astype(np.uint8), _ramp(1)
        if image.mode == "F":  # scientific programs save masks as floating-point numbers
            levels = np.nan_to_num(pixels).clip(0, 65535).astype(np.uint16)
            if np.array_equal(levels, pixels):
                return levels, None
        if image.mode in ("LA", "RGBA"):
            if np.ptp(pixels[:, :, -1]) > 0:
                if image.mode == "RGBA" and (panoptic := from_bdd_bitmask(pixels)) is not None:
                    return panoptic, None
                raise InputError(f"{name}: a label map must not have transparent parts", hint="save it without an alpha channel")
            pixels = pixels[:, :, 0] if image.mode == "LA" else pixels
        if image.mode in ("RGB", "RGBA"):
            return np.ascontiguousarray(pixels[:, :, :3]), None
        if image.mode == "LA":
            return np.ascontiguousarray(pixels), GRAY_LEVELS
        raise InputError(f"{name}: a label map of mode {image.mode}; expected gray or palette ids (8 or 16 bit) or RGB colors")


def palette_of(image: Image.Image) -> np.ndarray:
    """The palette of an indexed image, as `read_label_image` gives it."""
    stated = np.array(image.getpalette("RGB") or [], np.uint8).reshape(-1, 3)
    if np.array_equal(stated, GRAY_LEVELS[: len(stated)]):
        return GRAY_LEVELS
    return np.concatenate([stated, np.zeros((256 - len(stated), 3), np.uint8)])


def _ramp(top: int) -> np.ndarray:
    """The grays of the levels 0..top, of which the highest is white."""
    levels = np.rint(np.arange(256).clip(max=top) * (255 / top)).astype(np.uint8)
    return np.repeat(levels[:, None], 3, axis=1)


def encode_png(
    pixels: np.ndarray,
    *,
    fast: bool = False,
    color: Color = SRGB,
    exif: Image.Exif | None = None,
    aspect: Fraction = Fraction(1),
    comment: str | None = None,
) -> bytes:
    """PNG file content for uint8 or uint16 [H,W,3], [H,W,4] (RGBA) or [H,W], or native pixels of a color; exact."""
    if pixels.ndim == 3 and color.bits > 8 and pixels.dtype != np.uint16:
        pixels = np.rint(pixels * 257).clip(0, 65535).astype(np.uint16)
    if fast or (pixels.ndim == 3 and pixels.dtype == np.uint16):  # Pillow writes 16 bits only in gray
        levels = (
            pixels if pixels.ndim == 2 else cv2.cvtColor(pixels, cv2.COLOR_RGB2BGR if pixels.shape[2] == 3 else cv2.COLOR_RGBA2BGRA)
        )
        content = cv2.imencode(".png", levels, [] if fast else [cv2.IMWRITE_PNG_COMPRESSION, 6])[1].tobytes()
    else:
        Image.fromarray(np.ascontiguousarray(pixels)).save(buffer := io.BytesIO(), "PNG")
        content = buffer.getvalue()
    chunks = b"" if color.is_srgb else b"".join(map(png_chunk, _color_chunks(color)))
    if aspect != 1:  # see `read_pixel_aspect`
        chunks += png_chunk(b"pHYs" + struct.pack(">IIx", aspect.numerator, aspect.denominator))
    if comment:
        chunks += png_chunk(b"tEXtComment\0" + comment.encode("latin-1", "replace"))
    if exif:
        chunks += png_chunk(b"eXIf" + exif.tobytes().removeprefix(b"Exif\0\0"))
    return content[:_PNG_HEADER_BYTES] + chunks + content[_PNG_HEADER_BYTES:]


def encode_in_mode_of(original: Path, pixels: np.ndarray, suffix: str) -> bytes | None:
    """Encode a map with the palette, the one bit, or the gray and alpha of its original; None if that has none of them."""
    if not is_still(original) or _is_of_film(original) or suffix not in (".png", *film.TIFF):
        return None
    with _opened(original) as stored:
        if stored.mode == "1" and np.isin(pixels, (0, 1, 255)).all():
            image = Image.fromarray(np.atleast_3d(pixels)[..., 0] > 0)
        elif stored.mode == "LA" and suffix == ".png" and pixels.shape[2:] == (4,):
            image = Image.fromarray(pixels[..., [0, 3]])
        elif stored.mode == "P" and pixels.ndim == 2:
            image, palette = Image.fromarray(pixels), stored.getpalette() or []
            image.putpalette(palette + [0] * (3 * int(pixels.max()) + 3 - len(palette)))
            image.info = {key: value for key, value in stored.info.items() if key == "transparency"}
        else:
            return None
    image.save(content := io.BytesIO(), "PNG" if suffix == ".png" else "TIFF")
    return content.getvalue()


def _color_chunks(color: Color) -> Iterator[bytes]:
    """The chunks of a PNG that state a color. Few programs read cICP, so a profile says the same where it can."""
    profile = color.profile
    if profile is None:
        yield b"cICP" + bytes([color.primaries, color.transfer, 0, 1])
        if color.transfer in (PQ, HLG):
            log_once(logging.INFO, "images in high dynamic range look flat in programs that do not read the PNG chunk cICP")
            return
        profile = make_profile(color.primaries, 1.0 if color.transfer == LINEAR else None)
    yield b"iCCPprofile\0\0" + zlib.compress(profile)


def png_chunk(chunk: bytes) -> bytes:
    """The name and the data of a chunk, between its length and its checksum."""
    return (len(chunk) - 4).to_bytes(4, "big") + chunk + zlib.crc32(chunk).to_bytes(4, "big")


def encode_jpeg(pixels: np.ndarray, quality: int = 85) -> bytes:
    """JPEG file content for uint8 [H,W,3]."""
    buffer = io.BytesIO()
    Image.fromarray(np.ascontiguousarray(pixels)).save(buffer, "JPEG", quality=quality)
    return buffer.getvalue()


def holds_numbers(path: Path) -> bool:
    """Tell whether an image is stored as ids or depth are: it has one channel of other than 8 bits."""
    with _opened(path) as image:
        return image.mode.startswith(("1", "I", "F"))


def encode_like(path: Path, pixels: np.ndarray) -> bytes:
    """Encode upright pixels, uint8 [H,W,3], in the format and the orientation of an image. Gray and opacity stay too.

    Some loaders obey the orientation of EXIF, and others ignore it. Both get what they got from the original.
    """
    with _opened(path) as original:
        kind = "JPEG" if original.format == "MPO" else original.format
        orientation = original.getexif().get(_ORIENTATION_TAG, 1)
        image = Image.fromarray(pixels).convert("L" if original.mode in ("L", "LA", *_SIXTEEN_BIT_MODES) else "RGB")
        if original.mode in _SIXTEEN_BIT_MODES:
            image = Image.fromarray(np.array(image) * np.uint16(257))
        elif original.has_transparency_data:
            image.putalpha(ImageOps.exif_transpose(original).convert("RGBA").getchannel("A"))
    exif = Image.Exif()
    if orientation != 1:
        image.getexif()[_ORIENTATION_TAG] = _INVERSE_ORIENTATIONS.get(orientation, orientation)
        ImageOps.exif_transpose(image, in_place=True)
        exif[_ORIENTATION_TAG] = orientation
    buffer = io.BytesIO()
    image.save(buffer, kind, exif=exif, **({"quality": _PHOTO_QUALITY} if kind in ("JPEG", "WEBP", *_HEIF_FORMATS) else {}))
    return buffer.getvalue()


def decode(content: bytes, name: str) -> np.ndarray:
    """Pixels of a PNG or JPEG that this module encoded, uint8 [H,W,3] or [H,W].

    Raises:
        InputError: it is damaged, or too large.
    """
    try:
        with Image.open(io.BytesIO(content), formats=("PNG", "JPEG")) as image:
            integrity.check_size(name, *image.size)
            return np.array(image)
    except InputError:
        raise
    except Exception as error:
        raise InputError(f"{name}: damaged image ({error})") from error


def write_png(path: Path, pixels: np.ndarray) -> None:
    """Replace `path` by a PNG of `pixels` (uint8 [H,W,3] or [H,W], or uint16 [H,W]), all or nothing.

    Raises:
        OutputError: the disk is full or read-only.
    """
    durable.write_bytes(path, encode_png(pixels))


@contextmanager
def _opened(path: Path, *, several: bool = False) -> Iterator[Image.Image]:
    paths.check_file(path)
    name = paths.display(path)
    try:
        # The list excludes decoders that start other programs (EPS) or that nobody fuzzes.
        with Image.open(path, formats=_FORMATS) as image:
            integrity.check_size(name, *image.size)
            if not several and image.format not in _WITH_MAIN_IMAGE and getattr(image, "n_frames", 1) > 1:
                raise InputError(f"{name}: holds several images", hint="give a video, a .gif or a folder of images")
            yield image
    except InputError:
        raise
    except Image.DecompressionBombError as error:
        raise InputError(f"{name}: more than {integrity.MAX_PIXELS / 1e6:.0f} million pixels") from error
    except UnidentifiedImageError as error:
        known = "png, jpg, heic, avif, webp, bmp, tiff, ppm"
        raise paths.foreign_content(path) or InputError(f"{name}: not a readable image ({known})") from error
    # Decoders raise many kinds of errors for damaged files: OSError, SyntaxError, ValueError, struct.error, zlib.error ...
    except Exception as error:
        raise InputError(f"{name}: damaged image ({error})") from error


@dataclass(frozen=True)
class _Note:
    """A message about an image. It equals that about another image of the same folder, which is likely the next frame."""

    folder: Path
    finding: str
    message: str = field(compare=False)


def _note(level: int, path: Path, finding: str, details: str = "") -> None:
    """Log a finding for the first image of a folder that has it."""
    _log_note(level, _Note(path.parent, finding, f"{paths.display(path)}: {finding}{details}"))


@lru_cache(maxsize=64)
def _log_note(level: int, note: _Note) -> None:
    log.log(level, "%s", note.message)


def _mention_profile(path: Path, profile: bytes) -> None:
    description = paths.display((ImageCms.ImageCmsProfile(io.BytesIO(profile)).profile.profile_description or "").strip())
    _note(logging.INFO, path, f"its colors are converted from {description or 'its embedded profile'} to sRGB")


def _load(path: Path, image: Image.Image) -> None:
    """Decode the pixels; for PNG, also verify all checksums, which the decoder may not reach after the last pixel."""
    if image.format == "PNG":
        with Image.open(path, formats=("PNG",)) as again:
            again.verify()
    image.load()


def _sixteen_bits(path: Path, image: Image.Image) -> np.ndarray:
    values = np.array(image)
    if values.min(initial=0) < 0 or values.max(initial=0) > 65535:
        raise InputError(f"{paths.display(path)}: values {values.min()}..{values.max()}; 16 bits hold 0..65535")
    return values.astype(np.uint16)


def _unscaled(pixels: np.ndarray, top: int | None, decoded_top: int) -> np.ndarray:
    """Levels as stored in the file, 0..top, from those that Pillow scaled to 0..decoded_top."""
    if top is None:
        return pixels
    levels: np.ndarray = np.rint(pixels * (top / decoded_top)).astype(np.uint8 if top <= 255 else np.uint16)
    return levels


def _highest_level(path: Path, image: Any) -> int | None:
    """The highest gray level of the file if decoding scales levels; None if they stay unchanged.

    Raises:
        InputError: decoded values would differ from stored ones.
    """
    name, hint, top = paths.display(path), "save labels as PNG", _stored_top(image)
    if image.format == "TIFF" and image.tag_v2.get(_TIFF_PHOTOMETRIC) == _TIFF_MIN_IS_WHITE:
        raise InputError(f"{name}: stores its levels inverted (min-is-white), so its ids would change", hint=hint)
    if image.format == "PPM" and image.mode == "1":
        raise InputError(f"{name}: a PBM bitmap stores 1 as black, so its ids would change", hint=hint)
    if image.format == "BMP":
        with open(path, "rb") as file:  # Pillow takes a palette of grays for levels, whatever the bits of its indices
            bits = int.from_bytes(file.read(30)[28:], "little")
        if bits == 16 or (bits > 1 and image.mode == "1") or (bits < 8 and image.mode == "L"):
            raise InputError(f"{name}: label ids cannot be read exactly from this BMP of {bits} bits per pixel", hint=hint)
    if image.mode in ("RGB", "RGBA", "LA") and top != 255:
        found = f"{top.bit_length()} bits per channel" if top > 255 else f"the range 0..{top}"
        raise InputError(f"{name}: colors have {found}; a label map has 8 bits, or 16 in gray", hint=hint)
    is_scaled = top < 255 if image.mode == "L" else image.format == "PPM" and image.mode == "I" and top < 65535
    return top if is_scaled else None
