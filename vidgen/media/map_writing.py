"""Writes changed maps as they came: with their ids, bit depth, palette, unit and file names."""

import io
import itertools
import os
import zipfile
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from PIL import Image

from vidgen.errors import InputError
from vidgen.media import depth, film, images, label_arrays, paths, sinks
from vidgen.media.frames import Frame, write_like, write_native
from vidgen.media.maps import NOUNS, DepthMaps, Maps, is_exact_video
from vidgen.media.places import result_beside, table_path
from vidgen.media.planning import FOLDER, Request, plan_result
from vidgen.media.sources import NumpySource
from vidgen.system import durable

_VOID = 255
_KEPT_SUFFIXES = (film.EXR, ".pfm", *film.TIFF, ".npy", ".npz")
"""Frames in any other format become PNG."""


def own_suffix(maps: Maps) -> str:
    """Return the suffix of the format in which some maps came, or `FOLDER`."""
    if _has_file_per_frame(maps):
        return FOLDER
    suffix = maps.source.paths[0].suffix.lower()
    is_kept = suffix in (".npy", ".npz") or (not is_exact_video(maps.source) and suffix in (".mp4", ".mov", ".webm"))
    return suffix if is_kept else ".mkv"


def default_output(where: str, maps: Maps, mark: str) -> str:
    """Return a free name next to some maps, in their own format."""
    if (suffix := own_suffix(maps)) != FOLDER:
        return str(result_beside(where, suffix, mark))
    return f"{result_beside(maps.source.paths[0].parent, '', mark)}/"


def output_places(where: str, out: str | Path) -> list[durable.Output]:
    """List the places that the result of some maps takes: its own, and one for their label table if they have one."""
    return [_place(out), *([durable.Output(table_path(_place(out).path))] if _table_of(where) else [])]


def _table_of(where: str) -> Path | None:
    file = table_path(paths.split_cut(where)[0])
    return file if file.is_file() else None


def _place(out: str | Path) -> durable.Output:
    is_stack = label_arrays.is_array(Path(out)) and not os.fspath(out).endswith(("/", os.sep))
    return durable.Output(Path(paths.expanded(out))) if is_stack else sinks.output_place(out)


def write_maps(
    where: str, maps: Maps, values: Iterable[np.ndarray], out: str | Path, request: Request, claim: durable.Claim
) -> None:
    """Write new `values` for each of some maps into a folder, a video, or a stack in .npy or .npz.

    Refusals come before any value is taken. A label table beside `where`, from which the maps were opened, is copied.

    Raises:
        InputError: the output cannot hold what the maps hold.
        OutputError: it cannot be written.
    """
    with durable.together():
        _write(maps, values, out, request, claim)
        if (table := _table_of(where)) is not None:
            durable.write_bytes(table_path(_place(out).path), table.read_bytes())


def _write(maps: Maps, values: Iterable[np.ndarray], out: str | Path, request: Request, claim: durable.Claim) -> None:
    place, first = _place(out), next(maps.frames())
    changes = zip(maps.frames(), values, strict=True)
    if not place.is_file:
        _write_files(maps, changes, out, place)
        return
    frames = itertools.starmap(maps.with_values, changes)
    if label_arrays.is_array(place.path):
        with durable.replacing_output(place) as temporary:
            name = _name_of_array(maps) if place.path.suffix.lower() == ".npz" else None
            arrays = map(_array_restorer(maps), (frame.pixels for frame in frames))
            with durable.appending(temporary) as file:
                _write_array(_Stream(file), name, arrays, _shape_of_stack(maps, first))
    else:
        _write_video(maps, first, frames, out, request, claim)


def _has_file_per_frame(maps: Maps) -> bool:
    source = maps.source
    return not source.has_clock and len(source.paths) == source.count()


def _write_video(
    maps: Maps, first: Frame, frames: Iterator[Frame], out: str | Path, request: Request, claim: durable.Claim
) -> None:
    source, pixels, suffix = maps.source, first.pixels, sinks.suffix_of(out)
    if source.has_clock and not is_exact_video(maps.source):
        plan_result(source, out, request)
        write_native(source, frames, out, request, claim=claim)
        return
    has_palette = first.palette is not None and first.palette[:, :1].tolist() != first.palette[:, 1:2].tolist()
    is_plain = pixels.dtype == np.uint8 and pixels.shape[2:] in ((), (3,))
    is_code = maps.kind == "labels" or (isinstance(maps, DepthMaps) and maps.coloring in (depth.CARLA, depth.CARLA_BGR))
    if suffix == ".mkv" and not has_palette and (is_plain or (pixels.dtype == np.uint16 and pixels.ndim == 2)):
        with sinks.sink_like(source, out, kind="labels", claim=claim) as sink:
            for frame in frames:
                sink.write(frame.pixels, frame.pts, frame.duration)
    elif is_plain and not is_code:
        in_color = (replace(frame, pixels=np.dstack([frame.pixels] * 3)[..., :3]) for frame in frames)
        write_like(source, in_color, out, quality=request.quality, claim=claim)
    else:
        lost = "palette" if has_palette else "ids" if maps.kind == "labels" else "numbers"
        hint = "write a folder, by a name that ends with /"
        raise InputError(f"{paths.display(out)}: {suffix} cannot keep the {lost} of these {NOUNS[maps.kind]}", hint=hint)


def _array_restorer(maps: Maps) -> Callable[[np.ndarray], np.ndarray]:
    """Return what undoes the reading of arrays of ids, which narrows their type and turns a negative id into 255."""
    if not isinstance(maps.source, NumpySource):
        return lambda pixels: pixels
    ignored = min(ids.min() for file in maps.source.paths for ids in label_arrays.open_maps(file))
    return lambda ids: (np.where(ids == _VOID, ignored, ids) if ignored < 0 else ids).astype(ignored.dtype)


def _name_of_array(maps: Maps) -> str:
    first = maps.source.paths[0]
    if first.suffix.lower() != ".npz":
        return maps.kind
    with np.load(first) as archive:
        return str(archive.files[0])


def _shape_of_stack(maps: Maps, first: Frame) -> tuple[int, ...]:
    """Return the shape of all maps in one array, with the axes of one entry that their own stack has, as in [T,1,H,W]."""
    shape = maps.source.count(), *maps.with_values(first, maps.values(first)).pixels.shape
    file, *others = maps.source.paths
    if others or not label_arrays.is_array(file):
        return shape
    sides = iter(shape)
    return tuple(1 if side == 1 else next(sides) for side in label_arrays.Stored.at(file).shape)


class _Stream(io.RawIOBase):
    """A file that grows, as NumPy and zipfile expect it."""

    def __init__(self, file: durable.Appender) -> None:
        self._file = file

    def write(self, data: Any) -> int:
        self._file.write(data)
        return len(data)


def _write_array(stream: Any, name: str | None, parts: Iterable[np.ndarray], shape: tuple[int, ...]) -> None:
    """Write an .npy part by part, or an .npz whose array has a name."""
    with ExitStack() as opened:
        if name is not None:
            archive = opened.enter_context(zipfile.ZipFile(stream, "w", zipfile.ZIP_DEFLATED, compresslevel=1))
            stream = opened.enter_context(archive.open(f"{name}.npy", "w", force_zip64=True))
        for index, part in enumerate(parts):
            if not index:
                np.lib.format.write_array_header_1_0(stream, {"descr": part.dtype.str, "fortran_order": False, "shape": shape})
            stream.write(part.tobytes())


def _write_files(maps: Maps, changes: Iterable[tuple[Frame, np.ndarray]], out: str | Path, place: durable.Output) -> None:
    originals = maps.source.paths if _has_file_per_frame(maps) else ()
    suffix = ".png" if next(maps.frames()).pixels.dtype in (np.uint8, np.uint16) else ".npy"
    if originals and originals[0].suffix.lower() in _KEPT_SUFFIXES:
        suffix = originals[0].suffix.lower()
    pattern = Path(out).name if place.kind == "numbered" else f"%05d{suffix}"
    if not pattern.lower().endswith(suffix):
        raise InputError(f"{paths.display(out)}: these {NOUNS[maps.kind]} need {suffix}", hint="name a folder, which ends with /")
    stems = [file.stem for file in originals] if place.kind == "folder" else []
    has_names = len({stem.casefold() for stem in stems}) == maps.source.count()
    restored, name = _array_restorer(maps), _name_of_array(maps)
    with durable.replacing_output(place) as folder:
        durable.operations.make_folder(folder)
        for index, (frame, values) in enumerate(changes):
            file = folder / (stems[index] + suffix if has_names else paths.pattern_name(pattern, index))
            changed, original = maps.with_values(frame, values), originals[index] if originals else None
            if suffix in (".npy", ".npz"):
                changed = replace(changed, pixels=restored(changed.pixels))
            if suffix == film.EXR and original is not None:
                film.rewrite_map(file, original, frame.pixels, changed.pixels)
            else:
                durable.operations.write(file, _encode(changed, suffix, original, name))


def _encode(frame: Frame, suffix: str, original: Path | None, name: str) -> bytes:
    pixels, content = frame.pixels, io.BytesIO()
    if suffix in (".npy", ".npz"):
        shape = label_arrays.Stored.at(original).shape if original and label_arrays.is_array(original) else pixels.shape
        _write_array(content, name if suffix == ".npz" else None, [pixels], shape)
        return content.getvalue()
    if suffix == ".png" and (indexed := _indexed(frame, original)) is not None:
        indexed.save(content, "PNG")
        return content.getvalue()
    return cv2.imencode(suffix, pixels if pixels.ndim == 2 else pixels[..., [2, 1, 0, 3][: pixels.shape[2]]])[1].tobytes()


def _indexed(frame: Frame, original: Path | None) -> Image.Image | None:
    """Return a frame with one bit or with its palette, if its original has that."""
    if original is None:
        return None
    with Image.open(original) as stored:
        if stored.mode == "1":
            return Image.fromarray(np.atleast_3d(frame.pixels)[..., 0] > 0)
        if frame.palette is None or (frame.palette is images.GRAY_LEVELS and stored.mode != "P"):
            return None
        image = Image.fromarray(frame.pixels)
        num_colors = max(len(stored.getpalette() or ()) // 3, int(frame.pixels.max()) + 1)
        image.putpalette(frame.palette[:num_colors].tobytes())
        image.info = {key: value for key, value in stored.info.items() if key == "transparency"}
        return image
