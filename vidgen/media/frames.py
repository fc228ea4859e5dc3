"""Find and open the clips that a name stands for: videos, folders, numbered files, single images, standard input.

Also the one place to import the rest from: `sources` reads frames, and `sinks` and `results` write them.
"""

import os
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from fractions import Fraction
from pathlib import Path

from vidgen.errors import InputError, LossyLabelsError
from vidgen.media import decoding, film, folders, images, label_arrays, masks_beside, paths
from vidgen.media.decoding import FrameKind
from vidgen.media.encoding import Quality
from vidgen.media.layers import Layer, MapKind
from vidgen.media.results import write_edited, write_like, write_native
from vidgen.media.sinks import (
    OUTPUT_SUFFIXES,
    FrameSink,
    check_alpha,
    open_sink,
    output_place,
    sidecar_path,
    sidecar_place,
    sink_like,
)
from vidgen.media.sources import (
    FOLDER_FRAME_RATE,
    AnimationSource,
    Frame,
    FrameSource,
    ImageSource,
    MappedSource,
    NegativeSource,
    NumpySource,
    StandardInput,
    VideoSource,
)
from vidgen.system import file_types
from vidgen.system.platforms import quoted

__all__ = [
    "FOLDER_FRAME_RATE",
    "OUTPUT_SUFFIXES",
    "Frame",
    "FrameKind",
    "FrameSink",
    "FrameSource",
    "ImageSource",
    "MappedSource",
    "NegativeSource",
    "Quality",
    "VideoSource",
    "accepting_damage",
    "check_alpha",
    "files_read",
    "float_files",
    "folder_rate",
    "is_float_file",
    "list_sources",
    "open_sink",
    "open_source",
    "output_place",
    "sidecar_path",
    "sidecar_place",
    "sink_like",
    "write_edited",
    "write_like",
    "write_native",
]

_MAX_LIST_BYTES = 64 << 20
_accepts_damage = ContextVar("accepts_damage", default=False)


@contextmanager
def accepting_damage(is_allowed: bool) -> Iterator[None]:
    """Within the context, `open_source` has `allow_truncated` if that is allowed; for a command whose steps each open the clip."""
    with _accepts_damage.set(is_allowed):
        yield


def open_source(
    where: str | Path,
    *,
    kind: FrameKind = "pictures",
    start: str | None = None,
    end: str | None = None,
    allow_truncated: bool = False,
    frame_rate: Fraction = FOLDER_FRAME_RATE,
    maps: MapKind | None = None,
) -> FrameSource:
    """The frames at `where`: a video, an image, a folder of images, a glob, `frames/%05d.png`, or `-` for standard input.

    A suffix such as `[10:90]` takes frames 10 to 89, `[1.5s:4s]` takes seconds. `start` and `end` do the same: `45f` counts
    frames, any other number seconds. `frame_rate` applies to images; videos state theirs. With `allow_truncated`, a video
    that ends early yields the frames it has, and a frame that cannot be decoded repeats the previous one, with a warning.

    With `maps`, frames hold the numbers that are stored, whatever their type; see `vidgen.media.maps`. A suffix such as `[depth]`
    then names their layer in OpenEXR, or their array in an .npz.

    Raises:
        InputError: there is nothing readable.
    """
    location, cut = paths.split_cut(paths.expanded(where))
    if "://" in location and not os.path.lexists(location):
        raise InputError(
            f"{paths.display(location)}: URLs are not supported", hint="download the file first, or pipe it in and give -"
        )
    cut, allow_truncated = cut.with_bounds(start, end), allow_truncated or _accepts_damage.get()
    layer, kind = (None, kind) if maps is None else (Layer(maps, cut.layer), "labels")
    if location == "-":
        return StandardInput(kind, cut, allow_truncated)
    path, name = Path(location), paths.display(location)
    floats = float_files(location) if maps else []
    if maps == "labels" and floats and floats[0].suffix.lower() != film.PFM:  # images beside them would be the label maps
        floats = []
    files = floats or _array_files(path) or _image_files(path)
    if cut.layer is not None and not (files and files[0].suffix.lower() in (".npz", film.EXR if maps else ".npz")):
        raise InputError(f"{name}: has no layer {paths.display(cut.layer)}; only maps in OpenEXR or .npz are chosen by name")
    if files and label_arrays.is_array(files[0]):
        if kind != "labels":
            raise InputError(f"{paths.display(path)}: NumPy arrays are only read as label maps", hint="save pictures as PNG")
        return NumpySource(name, files, cut, frame_rate, layer)
    if files is None and kind == "labels" and images.is_still(path) and not images.is_animation(path):
        files = [path]
    if files is not None:
        files = masks_beside.of_kind(files, "pictures" if maps == "depth" else kind)
        folders.check_one_sequence(files)
        return ImageSource(name, files, kind, cut, frame_rate, layer)
    if not os.path.lexists(path) and paths.is_glob(location):
        path = _single_match(location)
    _check_kind(path)
    if maps in ("depth", "matte"):
        return _open_numbers(path, Layer(maps), cut, allow_truncated)
    source = _open_video(path, kind, cut, allow_truncated)
    source.layer = layer
    return source


def _open_video(path: Path, kind: FrameKind, cut: paths.Cut, allow_truncated: bool) -> FrameSource:
    if images.is_animation(path) and not images.is_deep_animation(path):
        return AnimationSource(path, kind, cut)
    paths.check_file(path)
    source = VideoSource(path, kind, cut, allow_truncated)
    if path.suffix.lower() == ".gif" and images.count_frames(path) > len(decoding.read_times(path)[0]):
        return AnimationSource(path, kind, cut)  # FFmpeg merges frames that state no delay
    return source


def _open_numbers(path: Path, layer: Layer, cut: paths.Cut, allow_truncated: bool) -> FrameSource:
    """Open a video of depth or mattes: exactly if it is lossless gray or plain RGB, and else as native pixels, without a layer."""
    with suppress(LossyLabelsError):
        exact = _open_video(path, "labels", cut, allow_truncated)
        if next(iter(exact)).pixels.ndim == 2 or not exact.color.has_alpha:
            exact.layer = layer
            return exact
    video = _open_video(path, "pictures", cut, allow_truncated)
    if video.color.is_float:
        raise InputError(f"{video.name}: holds floats, which are read from a video only as light", hint="save OpenEXR frames")
    return video.native()


def is_float_file(path: Path) -> bool:
    """Tell whether a path has the suffix of a NumPy, PFM or OpenEXR file."""
    return label_arrays.is_array(path) or path.suffix.lower() in (film.PFM, film.EXR)


def float_files(location: str) -> list[Path]:
    """List the NumPy, PFM or OpenEXR files that a name stands for, unless it stands for more images. Those are their previews."""
    found = paths.entries_at(location)
    floats = list(filter(is_float_file, found))
    return floats if len(floats) >= sum(map(images.is_image, found)) else []


def _array_files(path: Path) -> list[Path]:
    """List the NumPy files that a name stands for. In a folder, they only count if it has no other footage."""
    if path.is_dir():
        arrays = list(filter(label_arrays.is_array, paths.list_folder(path))) if any(path.glob("*.np[yz]")) else []
        return arrays if arrays and not folders.clips_in(path, nested=False) else []
    return paths.entries_at(str(path)) if label_arrays.is_array(path) else []


def _check_kind(path: Path) -> None:
    kind = file_types.other_kind(path, "a video", "an image")
    if kind is not None and path.is_file():
        raise InputError(f"{paths.display(path)}: is {kind}; a video, an image or a folder of images was expected")
    error = paths.foreign_kind(path)
    if error is not None and path.is_file():
        raise error


def list_sources(where: str | Path, *, nested: bool = True) -> list[Path]:
    """The clips at `where`, each for `open_source`.

    A folder of videos or of frame folders holds several clips, as do a glob and `@list.txt`, which names one per line. A folder of
    images, a glob of images, a video and an image are each one clip. A cut such as `[10:90]` applies to every clip.
    `vidgen.media.folders` has the rule for folders, and the meaning of `nested`.

    Raises:
        InputError: there is nothing readable.
    """
    where = paths.expanded(where)
    if where.startswith("@") and not os.path.lexists(where):
        return [clip for line in _listed(Path(os.fspath(where)[1:])) for clip in list_sources(line, nested=nested)]
    location, _ = paths.split_cut(where)
    suffix = where[len(location) :]
    return [Path(f"{clip}{suffix}") for clip in _clips_at(location, nested)]


def _clips_at(location: str, nested: bool) -> list[Path]:
    path = Path(location)
    if location == "-" or _is_image_pattern(location) or (nested and _array_files(path)):
        return [path]
    if path.is_dir():
        return _clips_in(path, nested)
    if not os.path.lexists(path) and paths.is_glob(location):
        return _clips_matching(location, nested)
    paths.check_file(path)
    _check_kind(path)
    return [path]


def _listed(path: Path) -> list[str]:
    read = paths.read_text if path.suffix.lower() == ".csv" else paths.read_names  # a spreadsheet has an encoding of its own
    return [line for _, line in paths.listed(read(path, _MAX_LIST_BYTES))]


def _is_image_pattern(location: str) -> bool:
    return paths.is_pattern(location) and images.is_frame_file(Path(location)) and not os.path.lexists(location)


def _is_frame(path: Path) -> bool:
    return images.is_still(path) or images.is_dpx_or_exr(path)


def _are_frames(matches: list[Path]) -> bool:
    return bool(matches) and all(map(_is_frame, matches)) and not images.is_animation(matches[0])


def _clips_matching(pattern: str, nested: bool) -> list[Path]:
    matches = paths.matching_glob(pattern)
    if _are_frames(matches):
        return [Path(pattern)]
    videos = {*folders.sort_media(matches).videos, *filter(images.is_animation_name, matches)}
    clips = []
    for match in folders.without_side_files([match for match in matches if match in videos or match.is_dir()]):
        if match in videos:
            clips.append(match)
        elif "**" not in Path(pattern).parts:
            clips += _clips_at(os.fspath(match), nested)
        elif folders.frames_in(match) and folders.clips_in(match) == [match]:  # `**` matches the contents of the others
            clips.append(match)
    if not clips:
        raise InputError(f"{paths.display(pattern)}: matches no videos or folders of images")
    return paths.unique(clips)


def _clips_in(folder: Path, nested: bool) -> list[Path]:
    clips = folders.clips_in(folder, nested=nested)
    if not clips:
        _check_no_model(folder)
        others = _foreign_among(folder)
        raise InputError(f"{paths.display(folder)}: holds no images, no videos and no folders of images{others}")
    return clips


def _check_no_model(folder: Path) -> None:
    if file_types.is_model(folder):
        raise InputError(f"{paths.display(folder)}: is {file_types.kind_of(folder)}; a video or a folder of images was expected")


def _foreign_among(folder: Path) -> str:
    """A note about files of known but unsupported formats."""
    if _array_files(folder):
        return "; its NumPy arrays are only read as the label maps of one clip"
    suffixes = Counter(entry.suffix.lower() for entry in paths.list_folder(folder) if paths.foreign_kind(entry) is not None)
    if not suffixes:
        return ""
    suffix, count = suffixes.most_common(1)[0]
    return f"; its {count} {suffix} files are not supported"


def _image_files(path: Path) -> list[Path] | None:
    """The images of the sequence at `path`; None if it is a video."""
    location = os.fspath(path)
    if path.is_dir():
        pictures = folders.frames_in(path)
        if len(pictures) < 2 and (clips := folders.clips_in(path)) != [path]:  # one image may be a cover
            _check_no_model(path)
            if clips:
                hint = f"give one of its clips, such as {paths.display(quoted(clips[0]))}"
                raise InputError(
                    f"{paths.display(path)}: holds no frames, but {len(clips)} clip{'s' * (len(clips) > 1)}", hint=hint
                )
            raise InputError(f"{paths.display(path)}: the folder holds no images{_foreign_among(path)}")
        return pictures
    if _is_image_pattern(location):
        files = paths.matching_pattern(location)
        if not files:
            raise InputError(f"{paths.display(path)}: no file matches this pattern")
        return files
    if paths.is_glob(location) and not os.path.lexists(path):
        matches = paths.matching_glob(location)
        return matches if _are_frames(matches) else None
    return [path] if images.is_frame_file(path) and not images.is_animation(path) else None


def _single_match(pattern: str) -> Path:
    matches = paths.matching_glob(pattern)
    if not matches:
        raise InputError(f"{paths.display(pattern)}: matches nothing")
    if len(matches) > 1:
        raise InputError(f"{paths.display(pattern)}: matches {len(matches)} files that are not all images; one video was expected")
    return matches[0]


def files_read(where: str | Path) -> list[Path]:
    """The files that `open_source` reads, and their folder if it is named; for claims, which protect inputs from being
    overwritten."""
    location, _ = paths.split_cut(paths.expanded(where))
    if location == "-":
        return []
    if arrays := _array_files(Path(location)):
        return [*filter(Path.is_dir, [Path(location)]), *arrays]
    if _is_image_pattern(location) or (paths.is_glob(location) and not os.path.lexists(location)):
        return paths.entries_at(location)
    path = Path(location)
    return (
        [path, *(file for file in paths.list_folder(path) if _is_frame(file) or is_float_file(file))] if path.is_dir() else [path]
    )


def folder_rate(fps: float | None) -> Fraction:
    """The frame rate of a folder of frames: the stated one, or the default."""
    return FOLDER_FRAME_RATE if fps is None else Fraction(fps).limit_denominator(1001)
