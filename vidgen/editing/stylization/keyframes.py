"""Frames of a clip that were painted over, or restyled by another program: which frame each one shows."""

import itertools
import logging
import math
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path

import numpy as np

from vidgen.editing.stylization.detail import at_size_of
from vidgen.errors import InputError
from vidgen.labeling.painted import frame_label, image_files, stated_indices
from vidgen.media import images, paths
from vidgen.media.color import to_uint8
from vidgen.media.frames import FrameSource
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.cuts import find_cuts
from vidgen.media.imaging.edge_directions import SIDE, edge_directions
from vidgen.system import progress

log = logging.getLogger(__name__)

MAX_KEYS = 32
_SAME_SHAPE = 1.1
"""Image generators round sides to multiples of 64, which changes the aspect a little."""
_LEAST_SIDE = 32
_COUNTER = re.compile(r"(\s*\(\d+\)|[ -]+copy( \d+)?|_\d{5}_)+$", re.IGNORECASE)
"""What browsers, file managers and ComfyUI append to a name."""
_CHANCE = 0.03
"""Correlation with the difference between two frames that the strokes of a painting reach by chance."""
_LEAST_FIT = 0.2
"""Correlation of edge directions below which an image shows something else."""

Keys = Mapping[int, np.ndarray]
"""Styled images by the index of their frame; see `read_keys`."""


def read_keys(given: Sequence[str | Path], source: FrameSource, *, at: Sequence[str] = ()) -> dict[int, np.ndarray]:
    """Styled images, uint8 [H,W,3] at the size of the clip, by the index of their frame, in clip order.

    They are placed like painted label maps: by `at`, by the number in their name, or where their edges fit best. A transparent
    layer is composited on its frame, and has a fourth channel that is 255 where it covers anything.

    Raises:
        InputError: the clip is too small, there are too many, or one does not fit the clip or shares its frame.
    """
    if min(source.size) < _LEAST_SIDE:
        raise InputError(f"{source.name}: is {source.size[1]}x{source.size[0]}; expected at least {_LEAST_SIDE}x{_LEAST_SIDE}")
    files = image_files(given)
    if len(files) > MAX_KEYS:
        raise InputError(f"{len(files)} key frames were given; the limit is {MAX_KEYS}")
    styled = [_read(file, source) for file in files]
    fits = [_Edges(image) for image in styled]
    keys: dict[int, np.ndarray] = {}
    indices = stated_indices(files, fits, source, at) if at else [None] * len(files)
    scores = np.array([[fit(pixels) for fit in fits] for pixels in ([] if at else _reduced(source))])
    for number, (file, fit, index) in enumerate(zip(files, fits, indices, strict=True)):
        name = paths.display(file)
        if index is None:
            index = _placed(file, fit, scores[:, number], source)
        elif fit(source.read(index, index + 1)[0].pixels) < _LEAST_FIT:
            log.warning("%s: this key frame's edges do not match frame %s of %s", name, frame_label(source, index), source.name)
        if index in keys:
            raise InputError(f"{name}: shows frame {frame_label(source, index)} of {source.name}, and so does another key frame")
        keys[index] = _on_frame(styled[number], source.read(index, index + 1)[0].pixels)
    return dict(sorted(keys.items()))


def checked_cuts(source: FrameSource, keys: Collection[int]) -> list[int]:
    """The frames at which scenes begin; warns of scenes without a key frame."""
    count = source.count()
    cuts = find_cuts(frame.pixels for frame in progress.follow(source, f"looking for cuts in {source.name}", count))
    bare = [
        f"{first}-{stop - 1}"
        for first, stop in itertools.pairwise([0, *cuts, count])
        if not any(first <= key < stop for key in keys)
    ]
    if bare:
        log.warning(
            "%s: scenes without a key frame are stylized by the network alone, without propagated brush strokes: frames %s",
            source.name,
            paths.few(bare),
        )
    return cuts


def _on_frame(image: np.ndarray, frame: np.ndarray) -> np.ndarray:
    """Bring an image to the size of its frame, and composite it if it is a layer."""
    if image.shape[2] == 3:
        return at_size_of(frame, image)
    image = resize_image(image, (frame.shape[0], frame.shape[1]))
    alpha = image[..., 3:] / np.float32(255)
    return to_uint8(np.dstack([image[..., :3] - (1 - alpha) * (255 - frame), 255 * (alpha > 0)]))


def _reduced(source: FrameSource) -> Iterator[np.ndarray]:
    for frame in progress.follow(source, "placing the key frames", source.num_frames):
        yield resize_image(frame.pixels, (SIDE, SIDE))


def _placed(file: Path, fit: _Edges, scores: np.ndarray, source: FrameSource) -> int:
    """The frame in the file's name, unless another fits clearly better: image generators put their own counters into names."""
    if scores.max() < _LEAST_FIT:
        raise InputError(
            f"{paths.display(file)}: this key frame's edges do not match any frame of {source.name}",
            hint="paint over a frame of this clip; if you did, give its time with `at` 12.4s",
        )
    best, named = int(scores.argmax()), None
    is_frame_name = file.stem in (source.frame_names or ())
    with suppress(InputError):
        (named,) = stated_indices([file if is_frame_name else Path(_COUNTER.sub("", file.stem) + file.suffix)], [fit], source, ())
    if named is not None:
        # From a tripod, all frames fit almost equally well; only what differs between the two tells them apart.
        one, other = (fit.directions(source.read(index, index + 1)[0].pixels) for index in (best, named))
        if scores[best] - scores[named] <= _CHANCE * np.linalg.norm(one - other):
            return named
    log.info(
        "%s: this key frame's edges fit frame %s of %s best; placing it there",
        paths.display(file),
        frame_label(source, best),
        source.name,
    )
    return best


def _read(file: Path, source: FrameSource) -> np.ndarray:
    """An image on white, with its alpha channel if it has one; no larger than the clip."""
    image = images.read_native(file, deep=False)
    if image.alpha is not None and not image.alpha.any():
        raise InputError(f"{paths.display(file)}: is entirely transparent")
    pixels = np.dstack([image.shown(), to_uint8(image.pixels[..., 3:])])
    (height, width), (rows, columns) = pixels.shape[:2], source.size
    stretch = width * rows / (height * columns)
    if min(abs(math.log(stretch)), abs(math.log(stretch / source.pixel_aspect))) > math.log(_SAME_SHAPE):
        raise InputError(
            f"{paths.display(file)}: is {width}x{height}, but {source.name} is {columns}x{rows}"
            "; a key frame may be scaled, but not cropped"
        )
    return resize_image(pixels, (min(height, rows), min(width, columns)))


class _Edges:
    """Correlates the edges of an image with those of frames, where the image is not transparent."""

    def __init__(self, image: np.ndarray) -> None:
        self._weight = resize_image(image, (SIDE, SIDE))[..., 3:] if image.shape[2] == 4 else 1
        self._own = self.directions(image[..., :3])

    def __call__(self, pixels: np.ndarray) -> float:
        return float((self._own * self.directions(pixels)).sum())

    def directions(self, pixels: np.ndarray) -> np.ndarray:
        """The local directions of edges, whichever side is darker, as one vector of length 1."""
        return edge_directions(pixels, weight=self._weight)
