"""Checks that sources which are read side by side, such as frames and their label maps, belong together."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TypeVar, cast

from vidgen.errors import InputError
from vidgen.media import images, paths
from vidgen.media.frames import FrameSource, VideoSource
from vidgen.media.numbering import check_same_numbers

Clip = TypeVar("Clip")

ONE_SIZE = "matching frames must have equal sizes"


def check_partners(sources: Sequence[FrameSource]) -> None:
    """Check that sources match, as far as possible without counting or decoding frames.

    Raises:
        InputError: sizes or numbers of frames differ.
    """
    first = sources[0]
    check_numbers(sources)
    for other in sources[1:]:
        if other.size != first.size:
            turned = rotation_hint([*other.paths[:1], *first.paths[:1]], other.size, first.size)
            raise InputError(
                f"{other.name}: is {describe_size(other.size)}, but {first.name} is {describe_size(first.size)}; {ONE_SIZE}",
                hint=turned,
            )


def with_one_matrix(clips: Mapping[str, Clip]) -> dict[str, Clip]:
    """Read all videos that state no color matrix with that of the largest. Scaling a video does not change its matrix."""
    untagged = {name: clip for name, clip in clips.items() if isinstance(clip, VideoSource) and clip.color.is_matrix_guessed}
    if not untagged:
        return dict(clips)
    matrix = max(untagged.values(), key=lambda clip: clip.size[0] * clip.size[1]).color.matrix
    return {name: cast("Clip", untagged[name].with_matrix(matrix)) if name in untagged else clip for name, clip in clips.items()}


def rotation_hint(files: Sequence[Path], size: Sequence[int], other: Sequence[int]) -> str | None:
    """A hint if sizes differ because only one image has an EXIF rotation."""
    file = next((file for file in files if images.is_image(file) and images.is_turned(file)), None)
    if file is None or (size[0], size[1]) != (other[1], other[0]):
        return None
    return f"{paths.display(file)} has an EXIF rotation; rotate its partners as well, or save it without EXIF data"


def check_numbers(sources: Sequence[FrameSource]) -> None:
    """Check that the numbers of frame files match, including gaps. Those of a renumbered sequence get a warning.

    Raises:
        InputError: a numbered file has no partner.
    """
    for other in sources[1:]:
        check_same_numbers(sources[0].name, sources[0].paths, other.name, other.paths)


def describe_size(shape: Sequence[int]) -> str:
    """Write a (height, width) as people do: 640x480."""
    return f"{shape[1]}x{shape[0]}"
