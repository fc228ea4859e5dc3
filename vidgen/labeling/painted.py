"""Painted frames: which frame of a clip each one shows, and what its values or colors mean."""

import contextlib
import functools
import logging
import math
import re
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.labeling.overpainting import BACKGROUND, Overpainting, background_color, overpaintings, with_background
from vidgen.media import images, paths
from vidgen.media.frames import Frame, FrameSource, open_source
from vidgen.media.label_recognition import can_read, has_voc_palette
from vidgen.media.labels import IGNORED, Color, LabelTable, discover

log = logging.getLogger(__name__)

Fit = Callable[[np.ndarray], float]
"""How well a painting fits a frame, uint8 [H,W,3]; higher is better."""

CONVENTIONAL_IGNORE = 255
"""The id that marks unpainted pixels unless a table says otherwise (Cityscapes, Pascal VOC)."""

_HIGHEST_COUNTED = 128
"""Ids up to this one count classes; with higher ones, values are gray levels, and 255 is the class painted in white."""

_MAX_CLASSES = 256
_MOST_BLENDED = 0.25
_MIN_ALIGNMENT = 1.05
_CLEARLY = 1.15
"""How much better outlines must fit another frame than the one numbered in a name, for the other one to be used."""
_SAME_COLOR, _SAME_HUE, _VIVID = 90.0, 30.0, 0.3
"""A color name fits paint within this distance in RGB, or within these degrees of hue if both have this saturation."""
_DATE = re.compile(r"(19|20)\d\d-?\d\d-?\d\d|\d\dh\d\dm|\d\d[.:]\d\d[.:]\d\d")
_COPY = re.compile(r"(?<=\d)(\D*\(\d+\)|\W+copy \d+)+$", re.IGNORECASE)
"""What file managers and browsers add to the name of a copy: `0020 (1)`, `0020 copy 2`."""
_SOLID = np.ones((3, 3), np.uint8)


@dataclass(frozen=True)
class PaintedFrame:
    """A frame of a clip that the user painted.

    Attributes:
        index: its number in the clip, from 0.
        classes: int64 [H,W], -1 where nothing was painted.
        name: its name in messages.
        is_verified: whether that frame shows in the painting.
    """

    index: int
    classes: np.ndarray
    name: str
    is_verified: bool = False

    @property
    def is_complete(self) -> bool:
        """Whether every pixel has a class."""
        return bool(self.classes.min() >= 0)


def read_painted(
    files: Sequence[str | Path], source: FrameSource, table: LabelTable | None = None, *, at: Sequence[str] = ()
) -> tuple[list[PaintedFrame], LabelTable]:
    """The painted frames of a clip, in clip order, and the meaning of their values.

    Names place them: that of an image of the clip, or the last number in a name. Frames of videos count from 0, or from 1 as in
    ffmpeg, depending on which frame the outlines fit. Names without a number, and those with a date or time, are placed where the
    outlines fit the image best. The frame itself may show where nothing was painted; see `vidgen.labeling.overpainting`.

    Args:
        table: meaning of the values; None for a table of the ids or colors that occur.
        at: the time of each file, such as 12.4s or 310f (counted from 0), instead of names and outlines.

    Raises:
        InputError: a file is not a label map, differs in size from the clip, belongs to no frame or to the frame of another
            file, or has a value that is not in the table.
    """
    found, maps, on_frames = _read_all(image_files(files), source, table)
    background, unsaid = background_color(list(on_frames.values()), table), {}
    for number, one in on_frames.items():
        maps[number], unsaid[number] = one.flattened(background)
    table = table or with_background(find_table(maps), background if on_frames else None)
    decoded = [np.where(unsaid.get(number, False), IGNORED, table.read(item)) for number, item in enumerate(maps)]
    for item, classes in zip(maps, decoded, strict=True):
        if not (classes >= 0).any():
            raise InputError(f"{item.name}: nothing is painted; every pixel is ignored")
    shown = {number: one for number, one in on_frames.items() if one.index is not None}
    fits = [shown[number].fit if number in shown else functools.partial(alignment, each) for number, each in enumerate(decoded)]
    indices = stated_indices(found, fits, source, at)
    placed: dict[int, PaintedFrame] = {}
    for number, (item, classes) in enumerate(zip(maps, decoded, strict=True)):
        if number in on_frames:
            indices[number] = on_frames[number].placed(indices[number], source)
        if (index := indices[number]) is not None:
            _place(placed, PaintedFrame(index, classes, item.name, is_verified=number in shown))
    for index, item, classes in zip(indices, maps, decoded, strict=True):
        if index is None:
            best = index_by_content(classes, source, item.name)
            log.info("%s: fits frame %s of %s best", item.name, frame_label(source, best), source.name)
            _place(placed, PaintedFrame(best, classes, item.name))
    return [placed[index] for index in sorted(placed)], table


def _read_all(
    files: Sequence[Path], source: FrameSource, table: LabelTable | None
) -> tuple[list[Path], list[Frame], dict[int, Overpainting]]:
    """The files that have paint on them, their content, and by their place in that list those that are no label maps yet."""
    maps, layers = {}, {}
    for key, file in enumerate(files):
        with contextlib.suppress(InputError):  # JPEG or transparency; raised below unless it is an overpainting
            maps[key] = read_map(file)
        if key not in maps or _may_be_overpainting(maps[key], table):
            layers[key] = Frame(images.read_layer(file), 0, paths.display(file))
        _check_size(layers.get(key) or maps[key], source)
    found = overpaintings(layers, source, table)
    kept = [key for key in range(len(files)) if key not in found or found[key].areas]
    for key in sorted(found.keys() - kept):
        if not kept:
            raise InputError(
                f"{found[key].name}: has no painted labels; expected a label map, or a frame with classes painted over it",
                hint="paint with a brush of 3 pixels or more, in a color that stands out",
            )
        log.info("%s: skipped, since no painted labels were found on it", found[key].name)
    content = [layers[key] if key in found else maps.get(key) or read_map(files[key]) for key in kept]
    return [files[key] for key in kept], content, {kept.index(key): found[key] for key in kept if key in found}


def _may_be_overpainting(stored: Frame, table: LabelTable | None) -> bool:
    """Whether a file may hold a picture or a layer. The indices of a PNG-8 or GIF are then no ids."""
    if stored.palette is None or stored.palette is images.GRAY_LEVELS:
        return stored.pixels.ndim == 3
    if has_voc_palette(stored):
        return False
    return table is None or table.values is None or not can_read(table, [stored])


def stated_indices(files: Sequence[Path], fits: Sequence[Fit], source: FrameSource, at: Sequence[str]) -> list[int | None]:
    """The frame of each file by its time in `at`, or else by its name; None if neither says it.

    Raises:
        InputError: the clip has no such frame, or only some files have a time.
    """
    if at:
        if len(at) != len(files):
            raise InputError(f"{len(files)} painted frames, but {len(at)} times; each frame needs one")
        return [index_at(time, source) for time in at]
    if source.frame_names is not None:
        return [_index_by_name(path, source) for path in files]
    from_0 = any(frame_number(path.stem) == 0 for path in files)
    return [_numbered_index(path, fit, source, from_0=from_0) for path, fit in zip(files, fits, strict=True)]


def index_at(time: str, source: FrameSource) -> int:
    """The number of the frame shown at a time.

    Raises:
        InputError: the text is not a time, or the clip is shorter.
    """
    parsed, length = paths.parse_position(time, plain="seconds"), source.count()
    if parsed is None:
        raise InputError(f"{time!r}: expected a time of the clip, such as 12.4s or 310f")
    index = int(parsed.value) if parsed.unit == "frames" else source.index_at(parsed.value)
    if index >= length or (parsed.unit == "seconds" and parsed.value > (length + 1) / source.frame_rate):
        seconds = float(length / source.frame_rate)
        if source.num_before:
            raise InputError(
                f"{time}: is past the end of the trimmed clip, which has {length} frames and ends at {seconds:.2f} s",
                hint=f"frame {source.num_before} of {source.name} is 0f here",
            )
        raise InputError(f"{time}: is past the end; {source.name} has {length} frames and ends at {seconds:.2f} s")
    if source.num_before and index >= source.num_before:  # it could be a time of the whole file too
        whole = source.num_before + index
        log.warning("%s: times count from the start of the trimmed clip, so this is frame %d of %s", time, whole, source.name)
    return index


def _numbered_index(path: Path, fit: Fit, source: FrameSource, *, from_0: bool) -> int | None:
    """The frame of a video whose number is in a name, or None. It counts from 0 or 1, in the whole file or in the part in use.

    Numbers such as 0012 were written by a program, which may count from 1; 12 was written by a person.

    Args:
        from_0: whether it is known that numbers count from 0.

    Raises:
        InputError: the video has no such frame.
    """
    number, length = frame_number(path.stem), source.count()
    if number is None:
        return None
    first, stop = source.num_before, source.num_before + length
    # The number that the first frame in use would have.
    counts = (first, 0) if from_0 else (first, first + 1, 0, 1)
    origins = [origin for origin in dict.fromkeys(counts) if origin <= number < origin + length]
    if not origins or (source.num_after and number == stop):
        raise InputError(
            f"{paths.display(path)}: {source.name} has frames {first} to {stop - 1}, but no frame {number}",
            hint="name a painted frame by its number in the clip, such as 12.png, or give its time with `at` 12.4s",
        )
    origin = origins[0]
    if len(origins) > 1:
        frames = {other: source.read(number - other, number - other + 1)[0].pixels for other in origins}
        fits = {other: fit(pixels) for other, pixels in frames.items()}
        best = max(origins, key=lambda other: fits[other])
        is_padded = re.search(r"0[0-9]{2,}$", path.stem) is not None
        origin = best if is_padded or fits[best] > _CLEARLY * fits[origin] else origin
    seconds, counted = float((number - origin) / source.frame_rate), "0" if origin in (first, 0) else "1"
    log.info("%s: taken as the frame at %.2f s, with frame numbers counted from %s", paths.display(path), seconds, counted)
    return number - origin


def frame_number(name: str) -> int | None:
    """The last number in a name, unless it is part of a date or a time of day, as in names of screenshots."""
    return None if _DATE.search(name) else _last_number(name)


def read_map(file: Path) -> Frame:
    """A painted frame as it is stored."""
    pixels, palette = images.read_label_image(file)
    return Frame(pixels, 0, paths.display(file), palette=palette)


def image_files(given: Sequence[str | Path]) -> list[Path]:
    """The given files, and those in the given folders."""
    files: list[Path] = []
    for where in given:
        path = Path(paths.expanded(where))
        if path.is_dir() or (not path.exists() and paths.is_glob(str(path))):
            files += open_source(path, kind="labels").paths
        else:
            paths.check_file(path)
            files.append(path)
    if not files:
        raise InputError("no painted frames were given", hint="paint at least one frame of the clip")
    return files


def _check_size(item: Frame, source: FrameSource) -> None:
    if item.pixels.shape[:2] != source.size:
        height, width = item.pixels.shape[:2]
        raise InputError(
            f"{item.name}: is {width}x{height}, but {source.name} is {source.size[1]}x{source.size[0]}",
            hint="paint on a frame of this clip at its full size",
        )


def _place(placed: dict[int, PaintedFrame], item: PaintedFrame) -> None:
    if item.index in placed:
        raise InputError(f"{item.name}: is the same frame of the clip as {placed[item.index].name}")
    placed[item.index] = item


def frame_label(source: FrameSource, index: int) -> str:
    """The display name of a frame: the name of its image, or its number from 0."""
    return source.frame_names[index] if source.frame_names is not None else str(index)


def _index_by_name(path: Path, source: FrameSource) -> int | None:
    names, number = source.frame_names or (), _last_number(path.stem)
    for index, name in enumerate(names):
        if paths.comparable(name) == paths.comparable(path.stem):
            return index
    if number is None:
        return None
    matching = [index for index, name in enumerate(names) if _last_number(name) == number]
    if len(matching) == 1:
        return matching[0]
    if all(_last_number(name) is not None for name in names):
        raise InputError(
            f"{paths.display(path)}: no frame of {source.name} has the number {number}; there are {names[0]} to {names[-1]}"
            if not matching
            else f"{paths.display(path)}: {len(matching)} frames of {source.name} have the number {number}",
            hint="give a painted frame the name of the frame that it shows",
        )
    return None


def _last_number(name: str) -> int | None:
    numbers = re.findall(r"[0-9]{1,12}", _COPY.sub("", name))
    return int(numbers[-1]) if numbers else None


# --- meaning of values ----------------------------------------------------------------------------------------------------


def find_table(maps: Iterable[Frame]) -> LabelTable:
    """A table of the ids or colors in painted frames.

    Ids keep their values. 255 means unpainted next to ids up to 128, and a class next to gray levels or in a black and white mask.
    Colors that never fill a square of 3x3 pixels are treated as blends from smoothed outlines, and stand for the nearest color that
    does. For the rest, see `vidgen.media.label_images`.

    Raises:
        InputError: there are more than 256 classes, ids and colors are mixed, or a file is a photograph.
    """
    maps = list(maps)
    if all(item.pixels.ndim == 2 for item in maps):
        table = discover([maps])
        others = tuple(value for value in table.values or () if value != CONVENTIONAL_IGNORE)
        counts_ids = bool(others) and 0 < max(others) <= _HIGHEST_COUNTED and not table.nearest  # a black and white mask is not
        if CONVENTIONAL_IGNORE in (table.values or ()) and counts_ids:
            log.info("%s: the id 255 is treated as unpainted", maps[0].name)
            names = tuple(f"id {value}" for value in others)
            table = LabelTable(names, table.colors[: len(others)], others, ignore=(CONVENTIONAL_IGNORE,))
        return table
    maps = [
        item if item.palette is None or item.palette is images.GRAY_LEVELS else replace(item, pixels=item.palette[item.pixels])
        for item in maps
    ]
    solid: set[Color] = set()
    blended, total = 0, 0
    for item in maps:
        if item.pixels.ndim == 2:
            raise InputError(
                f"{item.name}: holds class ids, but other painted frames hold colors", hint="use either ids or colors in all frames"
            )
        colors, num_blended = _solid_colors(item)
        solid.update(colors)
        blended, total = blended + num_blended, total + item.pixels.shape[0] * item.pixels.shape[1]
    if len(solid) > _MAX_CLASSES or not solid or blended > _MOST_BLENDED * total:
        raise InputError(
            f"{maps[0].name}: {100 * blended / total:.0f} % of the pixels are not in areas of a single color; expected a"
            " label map or a painted frame of this clip, not another photograph or an image with compression artifacts",
            hint="paint on a frame of this clip, or each class in one flat color, and save as PNG",
        )
    ordered = sorted(solid)
    names = tuple(f"color {red},{green},{blue}" for red, green, blue in ordered)
    table = LabelTable(names, tuple(ordered), None)
    if blended:
        log.warning(
            "%s: %.2f %% of the pixels have blended colors (smoothed outlines); each counts as the nearest of the %d solid colors",
            maps[0].name,
            100 * blended / total,
            len(solid),
        )
        table = replace(table, nearest=True)
    return table


def _solid_colors(item: Frame) -> tuple[set[Color], int]:
    """Colors that fill at least one square of 3x3 pixels, and the number of all other pixels."""
    wide = item.pixels.astype(np.int32)
    codes = (wide[:, :, 0] << 16) + (wide[:, :, 1] << 8) + wide[:, :, 2]
    low, high = cv2.erode(codes.astype(np.float32), _SOLID), cv2.dilate(codes.astype(np.float32), _SOLID)
    inside = np.unique(codes[low == high])
    if len(inside) > _MAX_CLASSES:
        return set(), codes.size
    return {(code >> 16, code >> 8 & 255, code & 255) for code in inside.tolist()}, int((~np.isin(codes, inside)).sum())


def with_names(table: LabelTable, text: str) -> LabelTable:
    """The table with new names for its classes.

    Args:
        text: `wall,wood,window`, one for each class in order; or `eye=black,beak=#d0a020` by the nearest painted color;
            or `eye=3` by ids.

    Raises:
        InputError: there are more or fewer names than classes, or a value that nobody painted.
    """
    entries = [entry.strip() for entry in text.split(",") if entry.strip()]
    names = list(table.names)
    if not any("=" in entry for entry in entries):
        if len(entries) + 1 == len(names) and BACKGROUND in names:
            entries.insert(names.index(BACKGROUND), BACKGROUND)
        if len(entries) != len(names):
            raise InputError(
                f"got {len(entries)} names for {len(names)} painted classes, {', '.join(names)}; expected one name per class"
            )
        names = entries
    else:
        taken: dict[int, str] = {}
        for entry in entries:
            name, _, value = (part.strip() for part in entry.partition("="))
            number = _painted_as(value, table, entry)
            if taken.setdefault(number, entry) != entry:
                raise InputError(f"{taken[number]} and {entry} both name the class {table.names[number]}")
            names[number] = name
    if len({*names}) < len(names) or not all(names):
        raise InputError(f"names {text}: each class needs its own name")
    return replace(table, names=tuple(names))


def with_earlier_names(table: LabelTable, earlier: LabelTable) -> LabelTable:
    """The table with the names from an earlier one, for classes of the same color, or of the same id where ids were painted."""
    known = dict(zip(earlier.colors if table.values is None else earlier.values or (), earlier.names, strict=False))
    keys: Sequence[Any] = table.colors if table.values is None else table.values
    names = tuple(known.get(key, name) for key, name in zip(keys, table.names, strict=True))
    return replace(table, names=names) if len({*names}) == len(names) else table


def _painted_as(value: str, table: LabelTable, entry: str) -> int:
    """The class that was painted with an id, or with a color close to `value`."""
    if table.values is not None:
        if value.isdecimal() and int(value) in table.values:
            return table.values.index(int(value))
        raise InputError(f"{entry}: nothing is painted with that id; the painted ids are {', '.join(map(str, table.values))}")
    color = images.parse_color(value)
    painted = {number: own for number, own in enumerate(table.colors) if table.names[number] != BACKGROUND}
    listed = ", ".join("#{:02x}{:02x}{:02x}".format(*own) for own in painted.values())
    if color is None:
        raise InputError(f"{entry}: {value!r} is not a color; the painted colors are {listed}")
    if fitting := [number for number, own in painted.items() if _is_called(own, color)]:
        return min(fitting, key=lambda number: math.dist(painted[number], color))
    if color in table.colors:  # the background, which nobody painted
        return table.colors.index(color)
    raise InputError(f"{entry}: nothing is painted in that color; the painted colors are {listed}")


def _is_called(paint: Color, named: Color) -> bool:
    """Whether people would call paint by the name of a color: CSS has one dark green and one gray, they have many."""
    hues, saturations, values = cv2.cvtColor(np.array([[paint, named]], np.float32), cv2.COLOR_RGB2HSV)[0].T
    if math.dist(paint, named) <= _SAME_COLOR:
        return True
    if saturations.max() < _VIVID:
        return bool(np.ptp(values) <= _SAME_COLOR)
    return bool(saturations.min() >= _VIVID and min(np.ptp(hues), 360 - np.ptp(hues)) <= _SAME_HUE)


def output_table(table: LabelTable) -> LabelTable:
    """The table for written label maps: the same classes and ids, or ids 0, 1, ... for painted colors."""
    if table.values is not None:
        return table
    return LabelTable(table.names, table.colors, tuple(range(table.num_classes)))


# --- content --------------------------------------------------------------------------------------------------------------


def alignment(classes: np.ndarray, pixels: np.ndarray) -> float:
    """How well the outlines of a label map match edges of an image: mean gradient on them divided by that around them.

    Args:
        classes: int [H,W].
        pixels: uint8 [H,W,3].
    """
    outline = _outline(classes)
    return _alignment(outline, _near(outline), _gradient(pixels))


def _outline(classes: np.ndarray) -> np.ndarray:
    outline = np.zeros(classes.shape, np.uint8)
    outline[:, 1:] |= classes[:, 1:] != classes[:, :-1]
    outline[1:] |= classes[1:] != classes[:-1]
    return cv2.dilate(outline, np.ones((2, 2), np.uint8))


def _near(outline: np.ndarray) -> np.ndarray:
    size = max(5, round(min(outline.shape) / 24))
    return cv2.dilate(outline, np.ones((size, size), np.uint8)) > 0


def _gradient(pixels: np.ndarray) -> np.ndarray:
    lab = cv2.GaussianBlur(cv2.cvtColor(pixels, cv2.COLOR_RGB2LAB), (0, 0), 1).astype(np.float32)
    dx, dy = cv2.Sobel(lab, cv2.CV_32F, 1, 0), cv2.Sobel(lab, cv2.CV_32F, 0, 1)
    # Saturates, so that a few strong edges do not dominate.
    strength: np.ndarray = np.tanh(np.sqrt((dx * dx + dy * dy).sum(-1)) / 60)
    return strength


def _alignment(outline: np.ndarray, near: np.ndarray, gradient: np.ndarray) -> float:
    if not outline.any():
        return 1.0
    return float(gradient[outline > 0].mean() / max(1e-6, gradient[near].mean()))


def index_by_content(classes: np.ndarray, source: FrameSource, name: str) -> int:
    """The frame whose edges fit the outlines of a label map best.

    Raises:
        InputError: no frame fits clearly better than chance.
    """
    outline = _outline(classes)
    near = _near(outline)
    scores = [_alignment(outline, near, _gradient(frame.pixels)) for frame in source]
    best = int(np.argmax(scores))
    if not outline.any() or scores[best] < _MIN_ALIGNMENT:
        raise InputError(
            f"{name}: its name has no frame number, and its painted outlines do not fit any frame of {source.name}",
            hint="name it after the number of the frame, such as 12.png",
        )
    return best


def warn_of_misfits(painted: Sequence[PaintedFrame], source: FrameSource) -> None:
    """Warn about painted frames that hardly match their image: they may belong to another clip."""
    for item in (each for each in painted if not each.is_verified and np.mean(each.classes >= 0) > 0.5):
        pixels = source.read(item.index, item.index + 1)[0].pixels
        fit = alignment(item.classes, pixels)
        if fit < _MIN_ALIGNMENT and len(np.unique(item.classes)) > 1:
            log.warning(
                "%s: its painted outlines follow frame %s of %s only loosely; check that it was painted for this frame",
                item.name,
                frame_label(source, item.index),
                source.name,
            )


def present_classes(painted: Sequence[PaintedFrame]) -> list[int]:
    """The classes that were painted, in increasing order."""
    return sorted({int(value) for item in painted for value in np.unique(item.classes)} - {IGNORED})
