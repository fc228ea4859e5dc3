"""The clips in a folder of footage. One rule for every command:

1. A folder of images is one clip, whose frames they are.
2. Otherwise its clips are its videos, its animated images, and its subfolders of frames.
3. A folder without any of these has the clips of its subfolders. For a quality gate, every folder has.

Side files are left out: thumbnails, covers, a camera's proxies, and what vidgen keeps beside a clip.
"""

import glob
import logging
import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

from vidgen.errors import InputError
from vidgen.media import decoding, images, paths
from vidgen.media.conversion import log_once
from vidgen.system import file_types
from vidgen.system.platforms import quoted

_THUMBNAIL_FOLDER = re.compile(r"_?(thumbs?|thumbnails?|thmbnl)", re.IGNORECASE)
_KEPT_BESIDE_CLIP = re.compile(r"(?P<stem>.+)\.((?P<kind>labels|instances|confidence)\.mkv|paint)", re.DOTALL)
_UP_TO_LAST_DIGIT = re.compile(r".*\d")
_PROXY_SUFFIX = ".lrv"
_WORDS_AT_END = re.compile(r"([ ._-]([^\W\d_]+|mp4))+$")
"""What the name of a thumbnail adds to that of its video, as in `take1-poster.jpg` and `take1.mp4.jpg`."""
_includes_subfolders = ContextVar("includes_subfolders", default=False)


@contextmanager
def with_subfolders(are_included: bool) -> Iterator[None]:
    """Within the context, a folder may have the clips of its subfolders besides its own."""
    with _includes_subfolders.set(are_included):
        yield


class Media(NamedTuple):
    """The footage among some files. If there are both videos and frames, it is unclear which are meant."""

    videos: list[Path]
    frames: list[Path]


def sort_media(files: Sequence[Path]) -> Media:
    """Tell the videos among the files of one folder from frames, and drop the side files."""
    stills = [file for file in files if images.is_still(file)]
    videos = [file for file in files if (decoding.is_video(file) or images.is_animation_name(file)) and file.is_file()]
    videos += _animations_among(stills)
    if all(file.suffix.lower() == ".gif" and images.is_still(file) for file in videos):
        # Next to other images, EXR files are render passes such as depth.
        return Media([], stills or list(filter(images.is_dpx_or_exr, files)))
    stems = {file.stem for file in videos}
    stills = [file for file in stills if file.stem not in stems]
    videos = without_side_files(sorted(videos, key=paths.natural_key))
    if not are_frames(stills, videos):
        return Media(videos, [])
    are_previews = not any(map(decoding.is_video, videos))  # animated images, made of the frames
    return Media([] if are_previews else videos, stills)


def are_frames(stills: Sequence[Path], videos: Sequence[Path]) -> bool:
    """Tell by their names whether the images beside some videos are a sequence, rather than thumbnails and covers."""
    stems = {file.stem for file in videos}
    unrelated = [file for file in stills if stems.isdisjoint({file.stem, _WORDS_AT_END.sub("", file.stem)})]
    return sum(map(_is_numbered, unrelated)) > len(videos)


def _animations_among(stills: Sequence[Path]) -> list[Path]:
    """Find the animated images. The first and last file of a format speak for all, so that frames need not be opened."""
    animations: list[Path] = []
    for suffix in (".webp", ".png"):
        files = [file for file in stills if file.suffix.lower() == suffix]
        if any(map(images.is_animation, {*files[:1], *files[-1:]})):
            animations += [file for file in files if images.is_animation(file) or not _is_readable(file)]
    return animations


def _is_readable(image: Path) -> bool:
    try:
        images.read_size(image)
    except InputError:
        return False
    return True


def _is_numbered(file: Path) -> bool:
    return any(map(str.isdecimal, file.stem))


def without_side_files(clips: Sequence[Path]) -> list[Path]:
    """Drop thumbnail folders, proxies, and the label maps and paint folders of the other clips, unless there is nothing else."""
    stems = {clip.name if clip.is_dir() else clip.stem for clip in clips}

    def is_side_file(clip: Path) -> bool:
        if kept := _KEPT_BESIDE_CLIP.fullmatch(clip.name):
            stem = kept["stem"]
            without_object = stem.rpartition(".")[0]  # of clip.red-car.labels.mkv
            owners = {stem, without_object if kept["kind"] == "labels" else f"{stem}.labels"}
            return not owners.isdisjoint(stems)
        return clip.suffix.lower() == _PROXY_SUFFIX or _THUMBNAIL_FOLDER.fullmatch(clip.name) is not None

    return [clip for clip in clips if not is_side_file(clip)] or list(clips)


def videos_in(folder: Path) -> list[Path]:
    """List the videos and animated images directly in a folder, in natural order."""
    return sort_media(paths.list_folder(folder)).videos


def frames_in(folder: Path) -> list[Path]:
    """List the frames of a folder in natural order; none if it holds videos.

    Raises:
        InputError: it holds both.
    """
    return _media_in(folder, paths.list_folder(folder)).frames


def _media_in(folder: Path, entries: Sequence[Path]) -> Media:
    videos, frames = media = sort_media(entries)
    if videos and frames:
        choices = " or ".join(paths.display(quoted(paths.glob_in(folder, f"*{files[0].suffix}"))) for files in (frames, videos))
        raise InputError(
            f"{paths.display(folder)}: holds {len(frames)} images and {len(videos)} videos, which cannot be mixed",
            hint=f"choose one, as in {choices}",
        )
    return media


def check_one_sequence(frames: Sequence[Path]) -> None:
    """Check that some frames are not two sequences that would alternate, such as a render and its proxy, or two eyes.

    Raises:
        InputError: many of them have a twin whose name differs only after its number, and always in the same way.
    """
    numbered = [(file, match.end()) for file in frames if (match := _UP_TO_LAST_DIGIT.match(file.stem))]
    twins: dict[tuple[str, str], list[str]] = {}
    for (first, length), (second, other_length) in pairwise(numbered):
        if first.name != second.name and first.name[:length] == second.name[:other_length]:
            twins.setdefault((first.name[length:], second.name[length:]), []).append(f"{first.name} and {second.name}")
    for endings, found in twins.items():
        if len(found) > max(1, len(frames) / 4):
            start = "*[0-9]" if endings[0].endswith(endings[1]) or endings[1].endswith(endings[0]) else "*"
            choices = (quoted(paths.glob_in(frames[0].parent, start + glob.escape(ending))) for ending in endings)
            raise InputError(
                f"{paths.display(frames[0].parent)}: holds its frames twice, as in {paths.display(found[0])}",
                hint=f"choose one sequence, as in {paths.display(' or '.join(choices))}",
            )


def clips_in(folder: Path, *, nested: bool = True) -> list[Path]:
    """List the clips of a folder in natural order; see the module. Without `nested`, its third rule does not apply.

    Raises:
        InputError: a folder cannot be read, or holds both frames and videos.
    """
    return paths.unique(_find_clips(folder, nested, set()))


def _find_clips(folder: Path, nested: bool, visited: set[Path]) -> list[Path]:
    visited.add(folder.resolve())  # links may form loops
    entries = paths.list_folder(folder)
    videos, frames = _media_in(folder, entries)
    may_be_cover = len(frames) == 1 and not _is_numbered(frames[0])
    if frames and not may_be_cover:
        return [folder]

    candidates = without_side_files(sorted([*videos, *filter(Path.is_dir, entries)], key=paths.natural_key))
    subfolders = {entry: None for entry in candidates if entry.is_dir() and not frames_in(entry)}
    clips = [entry for entry in candidates if entry not in subfolders]
    if nested and clips and not _includes_subfolders.get():
        _warn_of_deeper_videos(subfolders)
    elif nested and (clips or not file_types.is_model(folder)):
        for subfolder in subfolders:
            if subfolder.resolve() not in visited and not file_types.is_model(subfolder):
                clips += _find_clips(subfolder, nested, visited)
    return [folder] if frames and len(clips) < 2 else clips


def _warn_of_deeper_videos(subfolders: Iterable[Path]) -> None:
    if left_out := next(filter(videos_in, subfolders), None):
        everything = paths.display(quoted(paths.glob_in(left_out.parent, "**")))
        log_once(logging.WARNING, f"subfolders such as {paths.display(left_out)} are left out; {everything} includes them")
