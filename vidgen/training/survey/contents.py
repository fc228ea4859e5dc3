"""What the files at a place are, judged by a few of them: label maps or photos, the frames of a clip or stills."""

import itertools
from collections.abc import Iterator, Sequence
from pathlib import Path

import cv2
import numpy as np

from flow.consistency import Tolerance
from vidgen.errors import InputError
from vidgen.media import images, paths
from vidgen.media.frames import list_sources, open_source
from vidgen.media.imaging.cuts import are_unrelated
from vidgen.media.imaging.label_maps import is_label_map
from vidgen.media.imaging.motion import fine_flow, inconsistency, stays_inside
from vidgen.media.label_recognition import sample_frames
from vidgen.media.sampling import spread_over
from vidgen.training.data.sequences import Sequence as Clip

NUM_COMPARED = 12
FEW_VALUES = 64
_MAIN_COLORS, _MOST_MAIN_SHARE = 32, 0.7
"""The commonest colors of a photo cover less than this share. Those of a label map cover more, even if it was saved as a JPEG."""
_NUM_SAMPLED_CLIPS, _SAMPLED_ROWS = 3, 128
_NUM_OPENED = 32
_FLOW_SIZE = (160, 120)
_ONE_PIXEL = Tolerance(squared_pixels=1, relative=0)
_LEAST_TRACKED = 0.6
"""Share of the pixels whose flow leads back to within a pixel, below which frames are too far apart to learn motion from."""


def images_in(folder: Path) -> list[Path]:
    """List the images directly in a folder; none for anything else."""
    return list(filter(images.is_still, paths.list_folder(folder))) if folder.is_dir() else []


def holds_frames(folder: Path) -> bool:
    """Whether a folder holds any clip, even one that cannot be read."""
    try:
        return bool(list_sources(folder, nested=False))
    except InputError as error:
        return ": holds no " not in str(error)


def holds_label_maps(place: Path) -> bool:
    """Whether the first frames at a place are lossless, and consist of regions in a few values; drawings and masks have two."""
    try:
        clip = list_sources(place, nested=False)[0]
        frames = sample_frames(open_source(next(iter(images_in(clip)), clip), kind="labels"))
    except InputError:
        return False
    return any(is_label_map(frame.pixels) for frame in frames)


def holds_ids(place: Path) -> bool:
    """Whether the first image at a place is a label map of ids."""
    first = next((entry for clip in list_sources(place, nested=False) for entry in images_in(clip)), None)
    try:
        ids = None if first is None else images.read_labels(first)
    except InputError:
        return False
    return ids is not None and ids.ndim == 2 and 1 < len(np.unique(ids)) <= FEW_VALUES


def holds_photos(place: Path) -> bool:
    """Whether the middle frames of a few clips at a place have the many colors of a photo."""
    try:
        return all(_is_photo(_middle_frame(clip)) for clip in spread_over(list_sources(place, nested=False), _NUM_SAMPLED_CLIPS))
    except InputError:
        return False


def _middle_frame(clip: Path) -> np.ndarray:
    source = open_source(next(iter(spread_over(images_in(clip), 1)), clip))  # stills may differ in size
    middle = source.count() // 2
    return source.read(middle, middle + 1)[0].pixels


def _is_photo(pixels: np.ndarray) -> bool:
    step = max(1, len(pixels) // _SAMPLED_ROWS)
    counts = np.unique(pixels[::step, ::step] @ [1 << 16, 1 << 8, 1], return_counts=True)[1]
    return bool(np.sort(counts)[-_MAIN_COLORS:].sum() < _MOST_MAIN_SHARE * counts.sum())


def sizes_among(files: Sequence[Path]) -> set[tuple[int, int]]:
    """Return the upright sizes of some images. Every header is read, but of many equal ones only a sample is opened further.

    Raises:
        InputError: one is damaged.
    """
    by_stored_size: dict[tuple[int, int], list[Path]] = {}
    for file in files:
        by_stored_size.setdefault(images.read_stored_size(file), []).append(file)
    return {images.read_size(file) for some in by_stored_size.values() for file in spread_over(some, _NUM_OPENED)}


def have_several_sizes(files: Sequence[Path]) -> bool:
    """Whether some images cannot be the frames of one clip. Damaged ones are left for training to report."""
    try:
        return len(sizes_among(files[:_NUM_OPENED])) > 1 or (len(files) > _NUM_OPENED and len(sizes_among(files)) > 1)
    except InputError:
        return False


def differ_in_size(place: Path) -> bool:
    """Whether the images in a folder, or in one of its subfolders, have several sizes."""
    return place.is_dir() and any(have_several_sizes(images_in(clip)) for clip in list_sources(place, nested=False))


def are_consecutive(clips: Sequence[Clip]) -> bool:
    """Tell whether the targets are frames that follow one another, and not stills or a few frames from all over a clip."""
    if max(clip.num_frames for clip in clips) == 1:
        return False
    numbers = [paths.frame_numbers(clip.target.paths) or () for clip in clips]
    gaps = [later - earlier for some in numbers for earlier, later in itertools.pairwise(some)]
    if gaps and np.median(gaps) > 1:
        return False
    unrelated = [are_unrelated(*frames) for frames in _sampled_neighbors(clips)]
    return 2 * sum(unrelated) <= len(unrelated)


def can_be_tracked(clips: Sequence[Clip]) -> bool:
    """Whether flow can be measured between neighboring image files; the frames of a video are taken to be close enough."""
    shares = [_tracked_share(*frames) for frames in _sampled_neighbors(clips)]
    return not shares or bool(np.median(shares) >= _LEAST_TRACKED)


def _sampled_neighbors(clips: Sequence[Clip]) -> Iterator[list[np.ndarray]]:
    """Read a few pairs of neighboring image files of the targets."""
    pairs = [(clip.target, start) for clip in clips for start in range(len(clip.target.paths) - 1)]
    for source, start in spread_over(pairs, NUM_COMPARED):
        yield [frame.pixels for frame in source.read(start, start + 2)]


def _tracked_share(*frames: np.ndarray) -> float:
    """The share of the first of two frames that flow follows into the second, and back."""
    first, second = (cv2.resize(frame, _FLOW_SIZE, interpolation=cv2.INTER_AREA) for frame in frames)
    forward, backward = fine_flow(first, second), fine_flow(second, first)
    return float(np.mean((inconsistency(forward, backward, _ONE_PIXEL) < 1) & stays_inside(forward, 0)))
