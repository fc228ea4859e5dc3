"""The stills of film, read and written by OpenImageIO: OpenEXR, DPX, TIFF and PPM.

A file may hold more than its picture: further channels and parts, pixels outside its display window, and attributes. Its result
gets them from the original file, when it is written.
"""

import os
import re
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from fractions import Fraction
from functools import cache, reduce
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from vidgen.errors import InputError, OutputError
from vidgen.media import integrity, paths
from vidgen.media.color import Color, NativeImage, to_light, without_opaque_alpha
from vidgen.media.conversion import Orientation, of_light
from vidgen.media.positions import states_position

EXR, DPX = ".exr", ".dpx"
TIFF = (".tif", ".tiff")
SUFFIXES = (EXR, DPX, *TIFF, ".ppm")
_READERS = ("openexr", "dpx", "tiff", "pnm", "png")
_COLOR_LAYERS = ("combined", "beauty", "rgba", "rgb", "color", "image", "finalimage")
"""What renderers call the finished picture."""
_LONG_NAMES = re.compile(r"\b(RED|GREEN|BLUE|ALPHA)$")
"""Nuke's for the channels of a layer."""
_DEPTH_LAYERS = ("depth", "distance")
_HALF_BITS = 11
"""The precision of a half float."""
_LOSSLESS = ("none", "rle", "zips", "zip", "piz")
_STORAGE = ("oiio:", "openexr:", "tiff:", "pnm:", "dpx:Packing", "dpx:EndOf", "dpx:ImageDescriptor", "compression", "planarconfig")
"""Beginnings of the attributes that tell how one file is stored, and so do not apply to its result."""
_OF_THE_PIXELS = {"Orientation", "PixelAspectRatio", "XResolution", "YResolution", "ICCProfile", "CICP", "preview", "chunkCount"}
_HARMLESS = {
    *("smpte:TimeCode", "smpte:KeyCode", "FramesPerSecond", "chromaticities", "colorInteropID", "DateTime", "Artist", "Copyright"),
    *("dpx:Transfer", "dpx:Colorimetric", "dpx:FrameRate", "dpx:FramePosition"),
}
"""All that an anonymized result keeps. Any other attribute can hold a position in any encoding."""
_STRIP_VALUES = 1 << 16
"""So many are converted at a time, which stay in the CPU's cache."""
_DENSITY = 72.0
_DROP_FRAME = 0x40
TIMECODE = re.compile(r"[0-2]\d:[0-5]\d:[0-5]\d[:;][0-2]\d")
"""Those that the headers can hold, which count up to 30 frames a second."""
_MAX_EXACT_ID = 1 << 23
"""Above this, an id does not survive OpenImageIO's conversion to floats, which it needs for a part of mixed types."""


class Window(NamedTuple):
    """A rectangle in the coordinates of OpenEXR; `right` and `bottom` lie outside."""

    left: int
    top: int
    right: int
    bottom: int

    @property
    def size(self) -> tuple[int, int]:
        """(height, width)."""
        return self.bottom - self.top, self.right - self.left

    def joined(self, other: Window) -> Window:
        """The smallest window that covers both."""
        return Window(*map(min, self[:2], other[:2], strict=True), *map(max, self[2:], other[2:], strict=True))


@dataclass(frozen=True)
class Header:
    """What a file holds.

    Attributes:
        size: (height, width) of the display window, upright.
        shown, stored: the display window and the data window.
        part, channels: where the picture is: gray or RGB, and then alpha if `color` has it.
        further: the names of all other channels.
        specs: OpenImageIO's description of each part.
    """

    size: tuple[int, int]
    shown: Window
    stored: Window
    color: Color
    pixel_aspect: Fraction
    part: int
    channels: list[int]
    further: list[str]
    specs: list[Any]

    def has_attributes(self, *, besides_harmless: bool) -> bool:
        """Whether it says anything about the picture, or anything that an anonymized result would not keep."""
        names = _attributes(self.specs[self.part]).keys() - {"screenWindowCenter", "screenWindowWidth", "name"}
        return bool(names - _HARMLESS if besides_harmless else names)

    @property
    def timecode(self) -> str | None:
        """Such as 01:00:10:07. Source: SMPTE ST 12-1, whose fields are decimal digits of four bits."""
        stated = _attributes(self.specs[self.part]).get("smpte:TimeCode")
        if stated is None or stated.value[0] == 0xFFFFFFFF:
            return None
        hours, minutes, seconds, frames = stated.value[0].to_bytes(4, "big")
        mark = ";" if frames & _DROP_FRAME else ":"
        return f"{hours & 0x3F:02x}:{minutes & 0x7F:02x}:{seconds & 0x7F:02x}{mark}{frames & 0x3F:02x}"


@dataclass(frozen=True)
class Inheritance:
    """What a result takes from the file that it was made from, besides its attributes.

    Attributes:
        is_anonymized: take only those that can state no position.
        has_layers: take the further channels and parts.
        window: that of the frames, if they were read with their overscan.
    """

    is_anonymized: bool = False
    has_layers: bool = False
    window: Window | None = None


@cache
def _library() -> Any:
    """OpenImageIO without threads of its own, for which a forked process would wait forever."""
    import OpenImageIO

    OpenImageIO.attribute("threads", 1)
    OpenImageIO.attribute("exr_threads", -1)
    return OpenImageIO


@contextmanager
def _name_of(path: Path) -> Iterator[str]:
    """A name for OpenImageIO, which takes only UTF-8. Any other is reached through a link."""
    name = os.path.abspath(path)
    if name.encode(errors="ignore").decode() == name:
        yield name
        return
    with tempfile.TemporaryDirectory(prefix="vidgen-") as folder:
        os.symlink(name, link := os.path.join(folder, "image"))
        yield link


@contextmanager
def _opened(path: Path) -> Iterator[Any]:
    paths.check_file(path)
    oiio = _library()
    options = oiio.ImageSpec()
    options["oiio:UnassociatedAlpha"] = 1
    with _name_of(path) as name, ExitStack() as closing, _binding_errors(path):
        if (file := oiio.ImageInput.open(name, options)) is None:
            raise paths.foreign_content(path) or _damaged(path, oiio.geterror())
        closing.callback(file.close)
        if file.format_name() not in _READERS:
            raise InputError(f"{paths.display(path)}: holds an image in the format {file.format_name()}, unlike its name")
        yield file


@contextmanager
def _binding_errors(path: Path) -> Iterator[None]:
    """The names in a damaged header, and the messages that quote them, are not UTF-8."""
    try:
        yield
    except UnicodeError as error:
        raise _damaged(path, "its header is broken") from error


def _damaged(path: Path, reason: str) -> InputError:
    last_line = paths.display(reason.strip().rpartition("\n")[2])
    return InputError(f"{paths.display(path)}: damaged or not a readable image ({last_line})")


def _specs(path: Path, file: Any) -> list[Any]:
    """The checked description of each part. Only in OpenEXR do further images belong to the first."""
    specs = [file.spec()]
    while file.format_name() == "openexr" and file.seek_subimage(len(specs), 0):
        specs.append(file.spec())
    for spec in specs:
        if spec.deep:
            raise InputError(f"{paths.display(path)}: deep images are not supported", hint="flatten it first")
        integrity.check_size(paths.display(path), *_stored(spec).joined(_shown(spec)).size[::-1])
    return specs


def _stored(spec: Any) -> Window:
    return Window(spec.x, spec.y, spec.x + spec.width, spec.y + spec.height)


def _shown(spec: Any) -> Window:
    """Only OpenEXR has a display window. Those of TIFF and DPX tell of the larger image that was cropped."""
    if spec.getattribute("screenWindowWidth") is None:
        return _stored(spec)
    return Window(spec.full_x, spec.full_y, spec.full_x + spec.full_width, spec.full_y + spec.full_height)


def _pixels(path: Path, file: Any, part: int, channels: Sequence[int], dtype: str) -> np.ndarray:
    """Some channels of a part, [H,W,C]."""
    first, stop = min(channels), max(channels) + 1
    values: np.ndarray | None = file.read_image(part, 0, first, stop, dtype)
    if values is None:
        raise _damaged(path, file.geterror())
    return values if list(channels) == list(range(first, stop)) else values[..., np.subtract(channels, first)]


def read_header(path: Path) -> Header:
    """Describe a file without decoding it.

    Raises:
        InputError: it is missing, damaged or too large, or it is not clear which layer is the picture.
    """
    with _opened(path) as file:
        return _header(path, file)


def _header(path: Path, file: Any) -> Header:
    specs = _specs(path, file)
    is_exr = file.format_name() == "openexr"
    part, channels = _color_layer(path, specs) if is_exr else (0, _first_channels(specs[0]))
    spec, has_alpha = specs[part], len(channels) in (2, 4)
    kind = str(spec.channelformat(channels[0]))
    if is_exr or kind in ("half", "float", "double"):
        color = Color(bits=16 if kind == "half" else 32, is_float=True, has_alpha=has_alpha)
    else:
        bits = spec.get_int_attribute("oiio:BitsPerSample", 8 if kind == "uint8" else 16)
        color = Color(bits=bits if bits in (10, 12) else 8 if bits <= 8 else 16, has_alpha=has_alpha)
    further = [
        name if index == part or "." in name else f"{other.get_string_attribute('name')}.{name}"
        for index, other in enumerate(specs)
        for place, name in enumerate(other.channelnames)
        if index != part or place not in channels
    ]
    aspect = plausible_aspect(spec.get_float_attribute("PixelAspectRatio", 1))
    size = _shown(spec).size
    if _orientation(spec).transposed:
        size, aspect = size[::-1], 1 / aspect
    return Header(size, _shown(spec), _stored(spec), color, aspect, part, channels, further, specs)


def plausible_aspect(stated: float) -> Fraction:
    """A pixel aspect as a ratio, or 1 for a field that was never filled in."""
    return Fraction(stated).limit_denominator(2000) if 0.1 < stated < 10 else Fraction(1)


def _first_channels(spec: Any) -> list[int]:
    """Gray or RGB, and alpha. A further channel of a TIFF, such as a saved selection, is no alpha."""
    colors = [0, 1, 2] if spec.nchannels >= 3 else [0]
    return colors + [spec.alpha_channel] * (spec.alpha_channel >= len(colors))


def _orientation(spec: Any) -> Orientation:
    return Orientation.of_exif(spec.get_int_attribute("Orientation", 1) if spec.getattribute("screenWindowWidth") is None else 1)


def _color_layer(path: Path, specs: Sequence[Any]) -> tuple[int, list[int]]:
    """Find the part and the channels of the picture in OpenEXR."""
    layers: dict[tuple[int, str], list[int]] = {}
    for part, spec in enumerate(specs):
        places = {_LONG_NAMES.sub(lambda word: word[0][0], name.upper()): place for place, name in enumerate(spec.channelnames)}
        for layer in dict.fromkeys(name.rpartition(".")[0] for name in spec.channelnames):
            prefix = f"{layer.upper()}." if layer else ""
            colors = next((names for names in ("RGB", "Y")[: 1 + (not layer)] if all(prefix + c in places for c in names)), "")
            if colors:
                layers[part, layer] = [places[prefix + c] for c in f"{colors}A" if prefix + c in places]
    names = {key: key[1] or specs[key[0]].get_string_attribute("name") for key in layers}
    named = [key for key, name in names.items() if name.rpartition(".")[2].lower() in _COLOR_LAYERS]
    plain = [key for key in layers if not key[1]]
    found = [key for key in plain if key in named or not names[key]][:1] or named or plain[:1] or list(layers)
    if len(found) == 1:
        return found[0][0], layers[found[0]]
    if not found and specs[0].nchannels == 1:
        return 0, [0]
    listed = f"the layers {', '.join(names.values())}" if found else f"the channels {paths.few(specs[0].channelnames)}"
    hint = "save the picture in the channels R, G and B"
    raise InputError(f"{paths.display(path)}: has {paths.display(listed)}, and it is not clear which is the picture", hint=hint)


def whole_window(files: Sequence[Path]) -> Window:
    """The smallest window that covers all that some files show or store."""
    return reduce(Window.joined, (window for header in map(read_header, files) for window in (header.shown, header.stored)))


def read(path: Path, window: Window | None = None) -> NativeImage:
    """The picture of a file, upright. Floats are linear light, and get sRGB's curve; other values stay as they are.

    Args:
        window: what to read; by default the display window. It is black and transparent where the file has no pixels.

    Raises:
        InputError: as for `read_header`.
    """
    with _opened(path) as file:
        header = _header(path, file)
        color, spec = header.color, header.specs[header.part]
        dtype = {16: "half", 32: "float"}[color.bits] if color.is_float else "uint16" if color.bits > 8 else "uint8"
        values = _pixels(path, file, header.part, header.channels, dtype)
        is_premultiplied = file.format_name() in ("openexr", "tiff") and not spec.get_int_attribute("oiio:UnassociatedAlpha")
    values = _orientation(spec).apply(_moved(values, header.stored, window or header.shown))
    if values.shape[2] < 3:
        values = values[..., [0, 0, 0, 1][: 2 + values.shape[2]]]
    if color.is_float:
        name = paths.display(path.with_name(f"*{path.suffix}"))
        pixels = of_light(values, name, is_premultiplied=is_premultiplied)
    elif color.bits > 8:
        top = 2**color.bits - 1  # OpenImageIO repeats the high bits in the low ones
        pixels = np.multiply(values >> (16 - color.bits), np.float32(255 / top), dtype=np.float32)
    else:
        pixels = values
    if is_premultiplied and not color.is_float and pixels.shape[2] == 4:
        alpha = pixels[..., 3:]
        pixels = color.stored(np.dstack([(pixels[..., :3] * (255 / np.where(alpha > 0, alpha, 255))).clip(0, 255), alpha]))
    return NativeImage(np.ascontiguousarray(without_opaque_alpha(pixels)), color)


def _moved(values: np.ndarray, window: Window, other: Window) -> np.ndarray:
    """Bring the pixels of one window to another, by cropping and by padding with zeros."""
    if window == other:
        return values
    whole = window.joined(other)
    integrity.check_size("a window", *whole.size[::-1])
    margins = (window.top - whole.top, whole.bottom - window.bottom), (window.left - whole.left, whole.right - window.right), (0, 0)
    top, left = other.top - whole.top, other.left - whole.left
    return np.pad(values, margins)[top : top + other.size[0], left : left + other.size[1]]


def read_numbers(path: Path) -> np.ndarray:
    """The floats of a TIFF or a PFM, [H,W] or [H,W,C].

    Raises:
        InputError: as for `read_header`.
    """
    with _opened(path) as file:
        (spec,) = _specs(path, file)
        if str(spec.format) not in ("half", "float", "double"):
            raise InputError(f"{paths.display(path)}: has values of the type {spec.format}; expected floats, or 8 or 16 bits")
        values = _pixels(path, file, 0, range(min(3, spec.nchannels)), "double" if str(spec.format) == "double" else "float")
    return values[..., 0] if values.shape[2] == 1 else values


def read_depth(path: Path) -> np.ndarray:
    """Return the numbers of the channel that holds depth, [H,W]: Z, that of a layer for depth, or the only one that varies.

    Raises:
        InputError: the file is damaged, or has no such channel.
    """
    with _opened(path) as file:
        specs = _specs(path, file)
        places = {name: (part, place) for part, spec in enumerate(specs) for place, name in enumerate(spec.channelnames)}
        names = sorted(name for name in places if name.rpartition(".")[2] != "A")
        of_depth = [name for name in names if any(word in name.lower() for word in _DEPTH_LAYERS)]
        lone_z = [name for name in names if name.endswith(".Z") and f"{name[:-1]}X" not in names]  # normals have X, Y and Z
        chosen = (places[name] for name in (["Z"] if "Z" in names else of_depth or lone_z or names))
        maps = [_pixels(path, file, part, [place], str(specs[part].channelformat(place)))[..., 0] for part, place in chosen]
    varied = [pixels for pixels in maps if (pixels != pixels.flat[0]).any()] or maps[:1]
    if not varied or not all(np.array_equal(varied[0], other, equal_nan=True) for other in varied[1:]):
        raise InputError(f"{paths.display(path)}: has the channels {paths.few(names)}; expected depth in Z, or in gray")
    return varied[0]


def read_alpha(path: Path) -> np.ndarray | None:
    """Return the channel A of OpenEXR, [H,W]; None if there is none, or it is opaque.

    Raises:
        InputError: as for `read_header`.
    """
    with _opened(path) as file:
        for part, spec in enumerate(_specs(path, file)):
            if "A" in spec.channelnames:
                place = spec.channelnames.index("A")
                alpha = _pixels(path, file, part, [place], str(spec.channelformat(place)))[..., 0]
                return alpha if (alpha != 1).any() or spec.nchannels == 1 else None
    return None


def rewrite_map(path: Path, original: Path, old: np.ndarray, new: np.ndarray) -> None:
    """Copy an OpenEXR file, with a new map [H,W] in each channel that holds the old one.

    Raises:
        OutputError: the file cannot be written.
    """
    parts = []
    with _opened(original) as file:
        for part, own in enumerate(_specs(original, file)):
            channels = {}
            for place, name in enumerate(own.channelnames):
                stored = _pixels(original, file, part, [place], str(own.channelformat(place)))[..., 0]
                channels[name] = new.astype(stored.dtype) if np.array_equal(stored, old, equal_nan=True) else stored
            spec, values = _part(own, _stored(own), own, channels, own.get_string_attribute("name"), Inheritance())
            if own.get_string_attribute("compression") not in _LOSSLESS:
                spec["compression"] = "zip"
            parts.append((spec, values))
    _write_parts(path, EXR, parts)


def _attributes(spec: Any) -> dict[str, Any]:
    """The attributes that describe the picture, and not how it is stored."""
    found = {item.name: item for item in spec.extra_attribs if isinstance(item.name, str)}
    if "dpx:Version" in found and spec.get_string_attribute("Software").startswith("Lavc"):
        return {}  # FFmpeg's header is shorter than the standard's, so the rest would be pixels
    return {name: item for name, item in found.items() if not name.startswith(_STORAGE) and name not in _OF_THE_PIXELS}


def write(
    path: Path,
    suffix: str,
    pixels: np.ndarray,
    color: Color,
    *,
    pixel_aspect: Fraction = Fraction(1),
    original: Path | None = None,
    inheritance: Inheritance | None = None,
    credits_: dict[str, str] | None = None,
    timecode: str | None = None,
) -> None:
    """Write native pixels to a new file of the type that `suffix` names. OpenEXR gets linear light, premultiplied by alpha.

    Args:
        original: the file of the same type that they were made from.
        credits_: the attributes Artist and Copyright, if it has another type.
        timecode: as in `Header`.

    Raises:
        OutputError: the file cannot be written.
    """
    oiio, inheritance = _library(), inheritance or Inheritance()
    strips = np.array_split(pixels, min(len(pixels), 1 + pixels.size // _STRIP_VALUES))
    values = np.concatenate([_stored_values(strip, color, suffix) for strip in strips])
    spec = oiio.ImageSpec(
        values.shape[1], values.shape[0], values.shape[2], {"e": "half", "f": "float"}.get(values.dtype.char, values.dtype.name)
    )
    spec["compression"], spec["PixelAspectRatio"] = "zip", float(pixel_aspect)
    spec["DateTime"] = time.strftime("%Y:%m:%d %H:%M:%S", time.gmtime(original.stat().st_mtime if original else 0))
    spec["oiio:UnassociatedAlpha"] = int(suffix != EXR)
    if suffix == DPX:
        spec["oiio:BitsPerSample"] = color.bits if color.bits in (8, 10, 12) else 16
    if color.profile is not None:
        spec.attribute("ICCProfile", f"uint8[{len(color.profile)}]", np.frombuffer(color.profile, np.uint8))
    for name, text in (credits_ or {}).items():
        spec[name] = text
    if timecode and suffix in (EXR, DPX):
        digits = int(timecode.replace(":", "").replace(";", ""), 16)
        spec.attribute("smpte:TimeCode", oiio.TypeTimeCode, (digits | _DROP_FRAME * (";" in timecode), 0))
    parts, density = [(spec, values)], 0.0
    if original is not None:
        with _opened(original) as file:
            header = _header(original, file)
            _inherit_attributes(spec, header.specs[header.part], inheritance)
            if suffix == EXR:
                parts = _exr_parts(spec, values, original, file, header, inheritance)
            density = header.specs[0].get_float_attribute("XResolution")
    if suffix in TIFF and (density or pixel_aspect != 1):
        spec["XResolution"], spec["YResolution"] = density or _DENSITY, (density or _DENSITY) * pixel_aspect
    _write_parts(path, suffix, parts)


def _stored_values(pixels: np.ndarray, color: Color, suffix: str) -> np.ndarray:
    if suffix != EXR:
        if color.bits == 8:
            return pixels
        bits = color.bits if suffix == DPX and color.bits in (10, 12) else 16
        levels: np.ndarray = np.rint(pixels * np.float32((2**bits - 1) / 255)).clip(0, 2**bits - 1).astype(np.uint16)
        return levels if bits == 16 else levels << (16 - bits) | levels >> (2 * bits - 16)
    values = pixels / np.float32(255)
    light, alpha = to_light(values[..., :3], color.transfer), values[..., 3:]
    if alpha.size:
        light = np.dstack([light * np.where(alpha > 0, alpha, 1), alpha])  # as when reading, so that a glow without alpha stays
    dtype = np.float16 if color.bits <= (16 if color.is_float else _HALF_BITS) else np.float32
    most = float(np.finfo(dtype).max)
    return light.clip(-most, most).astype(dtype)


def _inherit_attributes(spec: Any, own: Any, inheritance: Inheritance) -> None:
    for name, item in _attributes(own).items():
        text = item.value if isinstance(item.value, str) else ""
        if (name in _HARMLESS or not inheritance.is_anonymized) and not states_position(text, name):
            spec.extra_attribs.add_or_replace(item)


def _exr_parts(
    spec: Any, values: np.ndarray, original: Path, file: Any, header: Header, inheritance: Inheritance
) -> list[tuple[Any, np.ndarray]]:
    """Give a picture the windows and the compression of its original, and put it among the other channels and parts."""
    own = header.specs[header.part]
    if (compression := own.get_string_attribute("compression")) in _LOSSLESS:
        spec["compression"] = compression
    if inheritance.window is None and values.shape[:2] != header.size:
        return [(spec, values)]
    window = header.shown if inheritance.window is None else header.stored
    values = _moved(values, inheritance.window or header.shown, window)
    spec.roi = _library().ROI(window.left, window.right, window.top, window.bottom, 0, 1, 0, values.shape[2])
    spec.roi_full = own.roi_full
    if not inheritance.has_layers:
        return [(spec, values)]

    prefix = own.channelnames[header.channels[0]].rpartition(".")[0]
    stated = [own.channelnames[place] for place in header.channels if len(header.channels) >= 3]
    names = [*stated, *(f"{prefix}.{name}".lstrip(".") for name in "RGBA"[len(stated) :])]
    picture = {name: values[..., place] for place, name in enumerate(names[: values.shape[2]])}
    parts = []
    for index, other in enumerate(header.specs):
        is_main = index == header.part
        channels = dict(picture) if is_main else {}
        for kind in dict.fromkeys(str(other.channelformat(place)) for place in range(other.nchannels)):
            places = [place for place in range(other.nchannels) if str(other.channelformat(place)) == kind]
            if places := [place for place in places if not (is_main and place in header.channels)]:
                stored = _moved(_pixels(original, file, index, places, kind), _stored(other), window if is_main else _stored(other))
                channels |= {other.channelnames[place]: stored[..., column] for column, place in enumerate(places)}
        ids = {name: each for name, each in channels.items() if each.dtype == np.uint32 and each.max() >= _MAX_EXACT_ID}
        name = other.get_string_attribute("name")
        for group, group_name in ({key: each for key, each in channels.items() if key not in ids}, name), (ids, f"{name}ids"):
            if group:
                parts.append(_part(spec, window if is_main else _stored(other), other, group, group_name, inheritance))
    return parts


def _part(
    main: Any, window: Window, own: Any, channels: dict[str, np.ndarray], name: str, inheritance: Inheritance
) -> tuple[Any, np.ndarray]:
    oiio = _library()
    spec = oiio.ImageSpec(main)
    _inherit_attributes(spec, own, inheritance)
    spec.roi = oiio.ROI(window.left, window.right, window.top, window.bottom, 0, 1, 0, len(channels))
    kinds = [{"e": "half", "f": "float", "I": "uint"}[each.dtype.char] for each in channels.values()]
    spec.nchannels, spec.channelnames, spec.alpha_channel = len(channels), tuple(channels), -1
    spec.set_format(kinds[0])
    if name:
        spec["name"] = spec["oiio:subimagename"] = name
    if len(set(kinds)) == 1:
        return spec, np.dstack(list(channels.values()))
    spec.channelformats = tuple(map(oiio.TypeDesc, kinds))
    floats = [each / np.iinfo(np.uint32).max if each.dtype == np.uint32 else each for each in channels.values()]
    return spec, np.dstack([each.astype(np.float32) for each in floats])


def _write_parts(path: Path, suffix: str, parts: Sequence[tuple[Any, np.ndarray]]) -> None:
    out = _library().ImageOutput.create(f"image{suffix}")
    with _name_of(path) as name:
        is_written = out.open(name, parts[0][0] if len(parts) == 1 else tuple(spec for spec, _ in parts))
        for index, (spec, values) in enumerate(parts):
            is_written = is_written and (not index or out.open(name, spec, "AppendSubimage"))
            is_written = is_written and out.write_image(np.ascontiguousarray(values))
        is_written = out.close() and is_written
    if not (is_written and _has_last_row(path, len(parts) - 1)):
        reason = paths.display(out.geterror().strip().rpartition("\n")[2]) or "it is incomplete"
        raise OutputError(f"{paths.display(path.name)}: cannot be written ({reason})", hint="check the free space of the disk")


def _has_last_row(path: Path, part: int) -> bool:
    """The libraries report no error that happens while they close a file."""
    try:
        with _opened(path) as file:
            spec = file.spec(part, 0)
            last = spec.y + spec.height
            return file.read_scanlines(part, 0, last - 1, last, 0, 0, 1, "uint8") is not None or not file.geterror()
    except InputError:
        return False
