"""Recognizes the second file that ComfyUI saves of a clip with sound."""

import logging
from collections.abc import Callable, Sequence
from pathlib import Path

import numpy as np

from vidgen.errors import InputError
from vidgen.media import paths
from vidgen.media.frames import open_source

log = logging.getLogger(__name__)

SOUND_SUFFIX = "-audio"
"""The node Video Combine writes NAME.mp4, and then the same frames with the sound as NAME-audio.mp4."""


def _show_the_same(copy: Path, original: Path) -> bool:
    """Compare the frames that both have, since a copy may end with its sound."""
    try:
        pairs = zip(open_source(copy), open_source(original), strict=False)
        return all(np.array_equal(ours.pixels, theirs.pixels) for ours, theirs in pairs)
    except InputError:  # it is named when it is measured
        return False


def without_copies(clips: Sequence[Path], show_the_same: Callable[[Path, Path], bool] = _show_the_same) -> list[Path]:
    """Leave out each NAME-audio that shows the same frames as a NAME among the clips, so that it does not count twice."""
    listed = set(clips)
    copies = {clip for clip in clips if (original := _original_of(clip)) in listed and show_the_same(clip, original)}
    if copies:
        log.info("left out, as copies with sound: %s", paths.few(sorted(map(str, copies))))
    return [clip for clip in clips if clip not in copies]


def _original_of(clip: Path) -> Path | None:
    location, _ = paths.split_cut(str(clip))
    file, cut = Path(location), str(clip)[len(location) :]
    name = file.stem.removesuffix(SOUND_SUFFIX)
    return file.with_name(f"{name}{file.suffix}{cut}") if name and name != file.stem else None
