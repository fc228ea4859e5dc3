"""Chooses how changed maps are stored: as they came, with their ids, bit depth, palette, unit and further channels."""

import itertools
from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path

import numpy as np

from vidgen.errors import InputError
from vidgen.media import film, images, label_arrays, paths, sinks
from vidgen.media.color import SRGB, Color
from vidgen.media.frames import Frame, FrameSource, ImageSource, VideoSource
from vidgen.media.layers import NOUNS
from vidgen.media.maps import Maps
from vidgen.media.places import result_beside, table_path
from vidgen.media.planning import FOLDER, Request
from vidgen.media.results import Result
from vidgen.system import durable

_EXACT_VIDEOS = (".mkv", ".mov")


def own_suffix(source: FrameSource) -> str:
    """Return the suffix of the format in which some maps came, or `FOLDER`."""
    suffix = source.paths[0].suffix.lower()
    if source.frame_names is not None:
        return FOLDER
    return suffix if suffix in label_arrays.SUFFIXES or (source.layer is None and suffix in sinks.VIDEO_SUFFIXES) else ".mkv"


def default_output(where: str, maps: Maps, mark: str) -> str:
    """Return a free name next to some maps, in their own format."""
    if (suffix := own_suffix(maps.source)) != FOLDER:
        return str(result_beside(where, suffix, mark))
    return f"{result_beside(maps.source.paths[0].parent, '', mark)}/"


def output_places(where: str, out: str | Path) -> list[durable.Output]:
    """List the places that the result of some maps takes: its own, and one for their label table if they have one."""
    place = sinks.output_place(out, kind="numbers")
    return [place, *([durable.Output(table_path(place.path))] if _table_of(where) else [])]


def _table_of(where: str) -> Path | None:
    file = table_path(paths.split_cut(where)[0])
    return file if file.is_file() else None


def write_maps(
    where: str,
    maps: Maps,
    values: Iterable[np.ndarray],
    out: str | Path,
    request: Request,
    claim: durable.Claim,
    footage: FrameSource | None = None,
) -> None:
    """Write new `values` for each of some maps into a folder, a video, or a stack in .npy or .npz.

    Refusals come before any value is taken. A label table beside `where`, from which the maps were opened, is copied.

    Args:
        footage: gives a cutout the colors of places that were transparent.

    Raises:
        InputError: the output cannot hold what the maps hold.
        OutputError: it cannot be written.
    """
    first = next(maps.frames())
    request = _request(maps, maps.with_values(first, maps.values(first)), out, request)
    result = Result(maps.source, out, request)

    def stored(frame: Frame, numbers: np.ndarray, picture: Frame | None) -> Frame:
        pixels = maps.with_values(frame, numbers, picture).pixels
        if maps.kind == "matte" and maps.ceiling in (1023, 4095) and request.numbers_as != ".mkv":  # so that opaque stays white
            pixels = np.rint(pixels * (65535 / maps.ceiling)).astype(np.uint16)
        if request.numbers_as is None:
            return replace(frame, pixels=result.of_native(pixels if maps.source.layer is None else _native(pixels)))
        return replace(frame, pixels=numbers if maps.source.layer is None else pixels)

    pictures = footage if footage is not None and maps.is_cutout else itertools.repeat(None, maps.source.count())
    with durable.together():
        result.write(map(stored, maps.frames(), values, pictures, strict=True), claim=claim)
        if (table := _table_of(where)) is not None:
            durable.write_bytes(output_places(where, out)[1].path, table.read_bytes())


def _request(maps: Maps, first: Frame, out: str | Path, request: Request) -> Request:
    """Ask for the stored numbers if the format holds them, and else for a picture of them. Lossless maps stay lossless."""
    source, pixels, own = maps.source, first.pixels, maps.source.paths[0].suffix.lower()
    has_levels = pixels.dtype in (np.uint8, np.uint16)
    suffix = sinks.suffix_of(out)
    if sinks.is_folder(out) and source.layer is not None:
        suffix = own if source.frame_names and own in sinks.NUMBER_SUFFIXES else ".png" if has_levels else ".npy"
    if suffix in label_arrays.SUFFIXES or (source.layer is not None and _holds_numbers(suffix, own, first)):
        has_colors = isinstance(source, ImageSource) and has_levels and pixels.ndim == 3
        color = source.color if has_colors or (isinstance(source, VideoSource) and suffix == ".mkv") else SRGB
        return replace(request, numbers_as=suffix, layer=source.layer or maps.layer, color=color, quality="lossless")
    is_lossless = source.is_lossless if isinstance(source, VideoSource) else own not in (".jpg", ".jpeg", ".webp")
    if is_lossless and suffix != ".gif" and suffix in (own, *_EXACT_VIDEOS):
        request = replace(request, quality="lossless")
    if source.layer is None and suffix not in (film.EXR, film.PFM):  # which would hold light
        return request
    if maps.is_code or suffix in (film.EXR, film.PFM) or not (pixels.dtype == np.uint8 or (has_levels and suffix in _EXACT_VIDEOS)):
        lost = "numbers" if maps.kind != "labels" else "palette" if _has_palette(first) else "ids"
        hint = "write a folder, by a name that ends with /"
        raise InputError(f"{paths.display(out)}: {suffix} cannot keep the {lost} of these {NOUNS[maps.kind]}", hint=hint)
    return replace(request, color=Color(bits=8 * pixels.itemsize), adds_alpha=maps.is_cutout)


def _holds_numbers(suffix: str, own: str, frame: Frame) -> bool:
    pixels = frame.pixels
    if suffix == own and suffix in sinks.NUMBER_SUFFIXES:
        return True
    if suffix == ".mkv":
        return not _has_palette(frame) and (pixels.dtype.name, pixels.shape[2:]) in (("uint8", ()), ("uint8", (3,)), ("uint16", ()))
    if pixels.dtype in (np.uint8, np.uint16):
        return suffix in (".png", *film.TIFF)
    return pixels.dtype in (np.float16, np.float32) and pixels.ndim == 2 and suffix in (film.EXR, film.PFM, *film.TIFF)


def _has_palette(frame: Frame) -> bool:
    return frame.palette is not None and frame.palette is not images.GRAY_LEVELS and bool(np.ptp(frame.palette, axis=1).any())


def _native(pixels: np.ndarray) -> np.ndarray:
    colors = np.dstack([pixels] * 3) if pixels.ndim == 2 else pixels
    return colors / np.float32(257) if colors.dtype == np.uint16 else colors
