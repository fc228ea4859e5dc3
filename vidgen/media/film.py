"""The stills of film, read and written by OpenImageIO: OpenEXR, DPX, TIFF, PPM and PFM.

A file has one `Header`, for its picture or for one of its maps. It may hold more: further channels and parts, pixels outside its
display window, and attributes. Its result gets them from the original file, when it is written.
"""

import os
import re
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import cache, reduce
from pathlib import Path
from typing import Any, NamedTuple

import cv2
import numpy as np

from vidgen.errors import InputError, OutputError
from vidgen.media import integrity, paths
from vidgen.media.color import Color, NativeImage, matrix_to_srgb, to_light, without_opaque_alpha
from vidgen.media.conversion import Orientation, decode_image, of_light
from vidgen.media.layers import Layer, suggests
from vidgen.media.positions import states_position

EXR, DPX, PFM = ".exr", ".dpx", ".pfm"
TIFF = (".tif", ".tiff")
SUFFIXES = (EXR, DPX, *TIFF, ".ppm")
_READERS = ("openexr", "dpx", "tiff", "pnm", "png")
_COLOR_LAYERS = ("combined", "beauty", "rgba", "rgb", "color", "image", "finalimage")
"""What renderers call the finished picture."""
_DATA_CHANNELS = ("X", "Z")
"""Of the passes that Blender renders in one channel, such as mist and roughness."""
_LONG_NAMES = re.compile(r"\b(RED|GREEN|BLUE|ALPHA)$")
"""Nuke's for the channels of a layer."""
_ACES = {"lin_ap0_scene": (0.7347, 0.2653, 0, 1, 0.0001, -0.077), "lin_ap1_scene": (0.713, 0.293, 0.165, 0.83, 0.128, 0.044)}
"""By their names in OpenImageIO, x and y of red, green and blue. Their white is not that of sRGB."""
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
_EXR_TYPES = {"half": np.float16, "float": np.float32, "uint": np.uint32}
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
        part, channels: where the picture or the map is: gray or RGB, and then alpha if `color` has it.
        further: the names of all other channels.
        specs: OpenImageIO's description of each part.
        is_premultiplied: whether it states that its colors are multiplied by alpha.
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
    is_premultiplied: bool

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
        layer: the maps that the frames replace, with their stored numbers; None for pictures.
        first_in_stack: the index of the first of them in their NumPy array.
    """

    is_anonymized: bool = False
    has_layers: bool = False
    window: Window | None = None
    layer: Layer | None = None
    first_in_stack: int = 0


def is_same_type(file: Path, suffix: str) -> bool:
    """Whether a result with this suffix has the format of a file."""
    return file.suffix.lower() in (TIFF if suffix in TIFF else (suffix,))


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
    if file.format_name() == "tiff" and file.seek_subimage(1, 0) and _stored(file.spec()) == _stored(specs[0]):
        raise InputError(f"{paths.display(path)}: holds several images", hint="give a video, a .gif or a folder of images")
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


def _pixels(path: Path, file: Any, part: int, channels: Sequence[int]) -> np.ndarray:
    """Some channels of a part, [H,W,C], in their own type. Whole numbers of 10 or 12 bits are stretched to 16."""
    spec, first, stop = file.spec(part, 0), min(channels), max(channels) + 1
    kinds = {str(spec.channelformat(place)) for place in channels}
    values: np.ndarray | None
    if spec.get_string_attribute("dpx:ImageDescriptor") in ("RGB", "Luma") and _may_pad_rows(spec):
        image = decode_image(path.read_bytes(), "dpx", paths.display(path))  # OpenImageIO takes the padding for pixels
        values = None if image is None else image.pixels[..., first:stop]
        values = values if values is None or kinds == {"uint8"} else np.rint(257 * values).astype(np.uint16)
    else:
        values = file.read_image(part, 0, first, stop, kinds.pop() if len(kinds) == 1 else "float")
    if values is None:
        raise _damaged(path, file.geterror() or "its rows cannot be decoded")
    if spec.getattribute("tiff:PhotometricInterpretation") == 0 and values.dtype == np.uint16 and not first:
        values[..., 0] ^= 0xFFFF  # white is zero, which OpenImageIO undoes only up to 8 bits
    return values if list(channels) == list(range(first, stop)) else values[..., np.subtract(channels, first)]


def _may_pad_rows(spec: Any) -> bool:
    """SMPTE ST 268 fills each row of a DPX to 32 bits. Those of 10 bits a channel consist of such words."""
    return bool(spec.get_int_attribute("oiio:BitsPerSample") != 10 and spec.scanline_bytes() % 4)


def read_header(path: Path, layer: Layer | None = None) -> Header:
    """Describe the picture of a file, or one of its maps, without decoding it.

    Raises:
        InputError: it is missing, damaged or too large, or it is not clear which layer is meant.
    """
    with _opened(path) as file:
        return _header(path, file, layer)


def _header(path: Path, file: Any, layer: Layer | None = None) -> Header:
    specs = _specs(path, file)
    is_exr = file.format_name() == "openexr"
    if not is_exr:
        part, channels = 0, _first_channels(specs[0])
    else:
        part, channels = _color_layer(path, specs) if layer is None else _map_layer(path, specs, layer)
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
    is_premultiplied = is_exr or (file.format_name() == "tiff" and not spec.get_int_attribute("oiio:UnassociatedAlpha"))
    return Header(size, _shown(spec), _stored(spec), color, aspect, part, channels, further, specs, is_premultiplied)


def plausible_aspect(stated: float) -> Fraction:
    """A pixel aspect as a ratio, or 1 for a field that was never filled in."""
    return Fraction(stated).limit_denominator(2000) if 0.1 < stated < 10 else Fraction(1)


def _first_channels(spec: Any) -> list[int]:
    """Gray or RGB, and alpha. A further channel of a TIFF, such as a saved selection, is no alpha."""
    colors = [0, 1, 2] if spec.nchannels >= 3 else [0]
    return colors + [spec.alpha_channel] * (spec.alpha_channel >= len(colors))


def _orientation(spec: Any) -> Orientation:
    return Orientation.of_exif(spec.get_int_attribute("Orientation", 1) if spec.getattribute("screenWindowWidth") is None else 1)


def _layers(specs: Sequence[Any]) -> dict[str, tuple[int, dict[str, int]]]:
    """The layers of OpenEXR by name: the part of each, and the places of its channels by their names in upper case.

    Outside of any layer, R, G, B, Y and A are the layer RGBA, and each other channel is a layer of its own.
    """
    layers: dict[str, tuple[int, dict[str, int]]] = {}
    for part, spec in enumerate(specs):
        of_part = spec.get_string_attribute("name") if len(specs) > 1 else ""
        for place, channel in enumerate(spec.channelnames):
            name, _, letter = channel.rpartition(".")
            letter = _LONG_NAMES.sub(lambda word: word[0][0], letter.upper())
            name = name or ((of_part or "RGBA") if letter in ("R", "G", "B", "Y", "A") else f"{of_part}.{channel}".lstrip("."))
            name = f"{of_part}.{name}" if layers.get(name, (part,))[0] != part else name
            layers.setdefault(name, (part, {}))[1][letter] = place
    return layers


def _is_picture(name: str) -> bool:
    return name.rpartition(".")[2].lower() in _COLOR_LAYERS


def _color_layer(path: Path, specs: Sequence[Any]) -> tuple[int, list[int]]:
    """Find the part and the channels of the picture in OpenEXR."""
    layers, plain = {}, []
    for name, (part, places) in _layers(specs).items():
        is_plain = "." not in specs[part].channelnames[min(places.values())]
        if colors := next((letters for letters in ("RGB", "Y")[: 1 + is_plain] if places.keys() >= {*letters}), ""):
            layers[name] = part, [places[letter] for letter in f"{colors}A" if letter in places]
            plain += [name] * is_plain
    found = list(filter(_is_picture, plain))[:1] or list(filter(_is_picture, layers)) or plain[:1] or list(layers)
    if len(found) == 1:
        return layers[found[0]]
    if not found and specs[0].nchannels == 1:
        return 0, [0]
    listed = f"the layers {', '.join(layers)}" if found else f"the channels {paths.few(specs[0].channelnames)}"
    hint = "save the picture in the channels R, G and B"
    raise InputError(f"{paths.display(path)}: has {paths.display(listed)}, and it is not clear which is the picture", hint=hint)


def _map_layer(path: Path, specs: Sequence[Any], layer: Layer) -> tuple[int, list[int]]:
    """Find the part and the channels of a map in OpenEXR. Only a matte has alpha."""
    layers = _layers(specs)
    lone = {name: next(iter(places)) for name, (_, places) in layers.items() if len(places) == 1}
    names = [name for name in layers if layer.kind == "labels" or not suggests(name, "labels") or suggests(name, "matte")]
    if layer.kind == "matte":
        fitting = [
            name for name in names if _is_picture(name) or suggests(name, "matte") or lone.get(name, "Z") not in _DATA_CHANNELS
        ]
        fitting = [name for name in fitting or names if not suggests(name, "depth")]
    else:
        lone_z = [name for name in names if lone.get(name) == "Z" and layer.kind == "depth"]
        fitting = layer.likeliest(names) or lone_z or [name for name in names if lone.get(name) != "A"]
    part, places = layers[layer.choose(path, list(layers), list(layers) if len(layers) == 1 else fitting)]
    colors = [place for letter, place in places.items() if letter != "A"]
    alpha = [places["A"]] if "A" in places and (layer.kind == "matte" or not colors) else []
    return part, colors[: 3 if len(colors) >= 3 else 1] + alpha


def whole_window(files: Sequence[Path]) -> Window:
    """The smallest window that covers all that some files show or store."""
    return reduce(Window.joined, (window for header in map(read_header, files) for window in (header.shown, header.stored)))


def read(path: Path, window: Window | None = None) -> NativeImage:
    """The picture of a file, upright. Floats are linear light, and get sRGB's primaries and curve; other values stay as they are.

    Args:
        window: what to read; by default the display window. It is black and transparent where the file has no pixels.

    Raises:
        InputError: as for `read_header`.
    """
    header, values = _read(path, None, window)
    color = header.color
    if values.shape[2] < 3:
        values = values[..., [0, 0, 0, 1][: 2 + values.shape[2]]]
    if values.dtype.kind != "f" and values.dtype not in (np.uint8, np.uint16):
        values = values / np.float32(np.iinfo(values.dtype).max)
        values = values if color.is_float else np.rint(65535 * values.clip(0)).astype(np.uint16)
    if color.is_float:
        light = _transformed(values, _to_srgb(header.specs[header.part]))
        pixels = of_light(light, paths.display(path.with_name(f"*{path.suffix}")), is_premultiplied=header.is_premultiplied)
    elif color.bits > 8:
        top = 2**color.bits - 1  # OpenImageIO repeats the high bits in the low ones
        pixels = np.multiply(values >> (16 - color.bits), np.float32(255 / top), dtype=np.float32)
    else:
        pixels = values
    if header.is_premultiplied and not color.is_float and pixels.shape[2] == 4:
        alpha = pixels[..., 3:]
        pixels = color.stored(np.dstack([(pixels[..., :3] * (255 / np.where(alpha > 0, alpha, 255))).clip(0, 255), alpha]))
    return NativeImage(np.ascontiguousarray(without_opaque_alpha(pixels)), color)


def read_values(path: Path, layer: Layer) -> np.ndarray:
    """The numbers of a map as they are stored, upright: [H,W], [H,W,3], or [H,W,4] with alpha. They are 0 outside the data window.

    Raises:
        InputError: as for `read_header`.
    """
    header, values = _read(path, layer, None)
    if layer.kind == "labels" and header.color.bits in (10, 12):  # ids are not stretched
        values = values >> (16 - header.color.bits)
    if layer.kind != "matte" and path.suffix.lower() == EXR:
        values = values[..., _filled(values)]
        if not all(np.array_equal(values[..., 0], other, equal_nan=True) for other in np.moveaxis(values, 2, 0)[1:]):
            names = paths.few(sorted(header.specs[header.part].channelnames[place] for place in header.channels))
            raise InputError(f"{paths.display(path)}: has the channels {names}, which differ; expected a map in Z, or in gray")
        return values[..., 0]
    return values[..., 0] if values.shape[2] == 1 else values[..., [0, 0, 0, 1]] if values.shape[2] == 2 else values


def _filled(values: np.ndarray) -> list[int]:
    """The channels of a map that are in use. Some programs fill only red."""
    return [place for place in range(values.shape[2]) if values.shape[2] == 1 or values[..., place].any()] or [0]


def _read(path: Path, layer: Layer | None, window: Window | None) -> tuple[Header, np.ndarray]:
    with _opened(path) as file:
        header = _header(path, file, layer)
        values = _pixels(path, file, header.part, header.channels)
    return header, _orientation(header.specs[header.part]).apply(_moved(values, header.stored, window or header.shown))


def _to_srgb(spec: Any) -> np.ndarray | None:
    """The matrix from the primaries that a file states to those of sRGB; None if they are the same."""
    name, stated = spec.get_string_attribute("oiio:ColorSpace"), spec.getattribute("chromaticities")
    if isinstance(stated, tuple) and len(stated) == 8 and not name.startswith("lin_"):
        name = next((name for name, points in _ACES.items() if np.allclose(stated[:6], points, atol=0.002)), "")
        points = np.reshape(stated[:6], (3, 2))
        is_gamut = np.isfinite(points).all() and abs(np.linalg.det(points[1:] - points[0])) > 0.01
        matrix = _matrix_of(name) if name or not is_gamut else matrix_to_srgb(points)
    else:
        matrix = _matrix_of(name if name.startswith("lin_") else "")
    return None if np.allclose(matrix, np.eye(3), atol=0.002) else matrix


@cache
def _matrix_of(space: str) -> np.ndarray:
    """From a linear color space of OpenColorIO's own configuration, whichever the user has set; no change for an unknown name."""
    oiio, units = _library(), np.eye(3, dtype=np.float32)
    if space in ("", "lin_rec709_scene"):
        return units
    converted = oiio.ImageBufAlgo.colorconvert(oiio.ImageBuf(units[None]), space, "lin_rec709_scene", colorconfig="ocio://default")
    return units if converted.geterror() else np.array(converted.get_pixels()[0].T)


def _transformed(light: np.ndarray, matrix: np.ndarray | None) -> np.ndarray:
    if matrix is None:
        return light
    return np.dstack([cv2.transform(light[..., :3].astype(np.float32), matrix), light[..., 3:]])


def _moved(values: np.ndarray, window: Window, other: Window) -> np.ndarray:
    """Bring the pixels of one window to another, by cropping and by padding with zeros."""
    if window == other:
        return values
    whole = window.joined(other)
    integrity.check_size("a window", *whole.size[::-1])
    margins = (window.top - whole.top, whole.bottom - window.bottom), (window.left - whole.left, whole.right - window.right), (0, 0)
    top, left = other.top - whole.top, other.left - whole.left
    return np.pad(values, margins)[top : top + other.size[0], left : left + other.size[1]]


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
    """Write a new file of the type that `suffix` names. OpenEXR gets linear light, premultiplied, with its original's primaries.

    Args:
        pixels: native ones; or, if the inheritance has a layer, numbers as `read_values` gives them.
        original: the file of the same type that they were made from.
        credits_: the attributes Artist and Copyright, if it has another type.
        timecode: as in `Header`.

    Raises:
        OutputError: the file cannot be written.
    """
    oiio, inheritance = _library(), inheritance or Inheritance()
    header = None if original is None else read_header(original, inheritance.layer)
    own = None if header is None else header.specs[header.part]
    if inheritance.layer is None:
        to_srgb = _to_srgb(own) if own is not None and suffix == EXR else None
        strips = np.array_split(pixels, min(len(pixels), 1 + pixels.size // _STRIP_VALUES))
        values = np.concatenate([_stored_values(strip, color, suffix, to_srgb) for strip in strips])
    elif original is None or header is None:
        values = np.atleast_3d(pixels)
    else:
        are_narrow_ids = suffix == DPX and inheritance.layer.kind == "labels" and header.color.bits in (10, 12)
        values, window = _with_map(original, header, pixels << (16 - header.color.bits) if are_narrow_ids else pixels)
        color, inheritance = replace(header.color, profile=color.profile), replace(inheritance, has_layers=True, window=window)
    kind = {"e": "half", "f": "float", "d": "double"}.get(values.dtype.char, values.dtype.name)
    spec = oiio.ImageSpec(values.shape[1], values.shape[0], values.shape[2], kind)
    spec["compression"], spec["PixelAspectRatio"] = "zip", float(pixel_aspect)
    spec["DateTime"] = time.strftime("%Y:%m:%d %H:%M:%S", time.gmtime(original.stat().st_mtime if original else 0))
    spec["oiio:UnassociatedAlpha"] = int(suffix != EXR and not (inheritance.layer and header and header.is_premultiplied))
    if inheritance.layer is not None and own is not None:
        spec.alpha_channel = own.alpha_channel
    elif inheritance.layer is not None and suffix == EXR:
        spec.channelnames = ("Z" if inheritance.layer.kind == "depth" else "Y",)
    if suffix in TIFF and values.dtype.kind == "f":
        spec["tiff:Predictor"] = 1  # tifffile reads the one for floats only with a further package
    if suffix == DPX:
        spec["oiio:BitsPerSample"] = color.bits if color.bits in (10, 12) else 8 * values.itemsize
    if color.profile is not None:
        spec.attribute("ICCProfile", f"uint8[{len(color.profile)}]", np.frombuffer(color.profile, np.uint8))
    for name, text in (credits_ or {}).items():
        spec[name] = text
    if timecode and suffix in (EXR, DPX):
        digits = int(timecode.replace(":", "").replace(";", ""), 16)
        spec.attribute("smpte:TimeCode", oiio.TypeTimeCode, (digits | _DROP_FRAME * (";" in timecode), 0))
    parts, density = [(spec, values)], 0.0
    if original is not None and header is not None:
        _inherit_attributes(spec, own, inheritance)
        if suffix == EXR:
            parts = _exr_parts(spec, values, original, header, inheritance)
        density = header.specs[0].get_float_attribute("XResolution")
    if suffix in TIFF and (density or pixel_aspect != 1):
        spec["XResolution"], spec["YResolution"] = density or _DENSITY, (density or _DENSITY) * pixel_aspect
    _write_parts(path, suffix, parts)


def _with_map(original: Path, header: Header, numbers: np.ndarray) -> tuple[np.ndarray, Window]:
    """Put a map in place of that of a file. Give the channels of its layer in OpenEXR, or else all, and their window.

    What lies outside the display window stays, and the data window grows only if the map has left it.
    """
    own, is_exr = header.specs[header.part], original.suffix.lower() == EXR
    window = header.stored.joined(header.shown)
    with _opened(original) as file:
        stored = _pixels(original, file, header.part, header.channels if is_exr else range(own.nchannels))
    values = _orientation(own).apply(_moved(stored, header.stored, window))
    top, left = header.shown.top - window.top, header.shown.left - window.left
    shown = values[top : top + header.size[0], left : left + header.size[1]]
    if numbers.ndim == 2:
        shown[..., _filled(shown) if is_exr else header.channels] = numbers[..., None]
    else:
        shown[..., slice(None) if is_exr else header.channels] = numbers[..., [0, 3]] if len(header.channels) == 2 else numbers
    if is_exr and np.count_nonzero(within := _moved(values, window, header.stored)) == np.count_nonzero(values):
        return within, header.stored
    return values, window


def _stored_values(pixels: np.ndarray, color: Color, suffix: str, to_srgb: np.ndarray | None) -> np.ndarray:
    if suffix != EXR:
        if color.bits == 8:
            return pixels
        bits = color.bits if suffix == DPX and color.bits in (10, 12) else 16
        levels: np.ndarray = np.rint(pixels * np.float32((2**bits - 1) / 255)).clip(0, 2**bits - 1).astype(np.uint16)
        return levels if bits == 16 else levels << (16 - bits) | levels >> (2 * bits - 16)
    values = pixels / np.float32(255)
    light, alpha = to_light(values[..., :3], color.transfer), values[..., 3:]
    light = _transformed(light, None if to_srgb is None else np.linalg.inv(to_srgb))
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
    spec: Any, values: np.ndarray, original: Path, header: Header, inheritance: Inheritance
) -> list[tuple[Any, np.ndarray]]:
    """Give a picture or a map the windows and the compression of its original, and put it among the other channels and parts."""
    own = header.specs[header.part]
    if (compression := own.get_string_attribute("compression")) in _LOSSLESS:
        spec["compression"] = compression
    if inheritance.window is None and values.shape[:2] != header.size:
        return [(spec, values)]
    window = header.shown if inheritance.window is None else inheritance.window if inheritance.layer else header.stored
    values = _moved(values, inheritance.window or header.shown, window)
    spec.roi = _library().ROI(window.left, window.right, window.top, window.bottom, 0, 1, 0, values.shape[2])
    spec.roi_full = own.roi_full
    if not inheritance.has_layers:
        return [(spec, values)]

    prefix = own.channelnames[header.channels[0]].rpartition(".")[0]
    stated = [own.channelnames[place] for place in header.channels if len(header.channels) >= 3 or inheritance.layer]
    names = [*stated, *(f"{prefix}.{name}".lstrip(".") for name in "RGBA"[len(stated) :])]
    picture = {name: values[..., place] for place, name in enumerate(names[: values.shape[2]])}
    if inheritance.layer is not None:  # they were read in one type
        kinds = (str(own.channelformat(place)) for place in header.channels)
        picture = {name: each.astype(_EXR_TYPES[kind]) for (name, each), kind in zip(picture.items(), kinds, strict=True)}
    parts = []
    for index, other in enumerate(header.specs):
        is_main = index == header.part
        channels = dict(picture) if is_main else {}
        for kind in dict.fromkeys(str(other.channelformat(place)) for place in range(other.nchannels)):
            places = [place for place in range(other.nchannels) if str(other.channelformat(place)) == kind]
            if places := [place for place in places if not (is_main and place in header.channels)]:
                with _opened(original) as file:
                    stored = _moved(_pixels(original, file, index, places), _stored(other), window if is_main else _stored(other))
                channels |= {other.channelnames[place]: stored[..., column] for column, place in enumerate(places)}
        ids = {name: each for name, each in channels.items() if each.dtype == np.uint32 and each.max() >= _MAX_EXACT_ID}
        ids = ids if len({each.dtype for each in channels.values()}) > 1 else {}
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
