"""Prepares a clip for learning: one shot, from a steady camera, with a mask of what moves."""

import functools
import hashlib
import itertools
import logging
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np

from vidgen.animation.images import Size, resize_mask
from vidgen.errors import InputError
from vidgen.media import images
from vidgen.media.frames import Frame, FrameSource, open_sink, open_source
from vidgen.media.imaging.areas import box_of
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.cuts import find_cuts
from vidgen.media.imaging.masks import blurred, closed, grown, without_small
from vidgen.media.imaging.motion import fine_flow, reduced, rough_flow
from vidgen.models.networks.patches import MIN_SIDE
from vidgen.models.scene.tripod import fitted_sway
from vidgen.system import progress

log = logging.getLogger(__name__)

CLIP_FILE, MASK_FILE = "clip.mkv", "moving.png"
"""The footage in a run folder."""
MIN_FRAMES, MAX_FRAMES = 8, 120
_MAX_VOXELS = 100_000_000
"""Pixels of all frames together; rendering needs about 25 bytes for each."""
_ANALYSIS_ROWS = 360
"""Larger clips are analyzed at this height, to which the pixels below refer."""
_NUM_FLOW_SAMPLES = 24
_BLACK_LEVELS = 12
_MIN_SHAKE_PIXELS = 0.5
"""Less is not worth the blur of resampling."""
_PAN_SIDES = 0.1
"""Share of the shorter side by which the whole picture travels in a pan."""
_NOISE_LEVELS = 1.2
"""Standard deviation over time that sensor and compression cause in slightly blurred frames."""
_JITTER_PIXELS = 0.5
"""An edge that moves by less stands still."""
_HIGH_MOTION_SHARE = 0.3
"""Of the change of the pixels that change most."""
_MIN_MOVING_PIXELS, _GAP_PIXELS, _RIM_PIXELS = 60, 12, 6


@dataclass(frozen=True)
class Footage:
    """A clip that a model can learn.

    Attributes:
        frames: uint8 [T,H,W,3].
        moving: bool [H,W]; not empty.
        name: for messages.
    """

    frames: np.ndarray
    moving: np.ndarray
    frame_rate: Fraction
    name: str

    @property
    def size(self) -> Size:
        return self.frames.shape[1], self.frames.shape[2]

    @property
    def middle_frame(self) -> np.ndarray:
        """The frame to which the others are aligned."""
        return self.frames[len(self.frames) // 2]

    @functools.cached_property
    def high_motion_mask(self) -> np.ndarray:
        """The part of `moving` that changes most, such as the flames without the glow around them; bool [H,W], not empty."""
        change = np.zeros(self.size, np.float32)
        for pair in itertools.pairwise(self.frames):
            change += cv2.cvtColor(cv2.absdiff(*pair), cv2.COLOR_RGB2GRAY)
        return self.moving & (change >= _HIGH_MOTION_SHARE * np.quantile(change[self.moving], 0.95))

    @property
    def sha256(self) -> str:
        """SHA-256 of the content, independent of the file."""
        digest = hashlib.sha256(repr((self.frames.shape, self.frame_rate)).encode())
        digest.update(self.frames.data)
        return digest.hexdigest()

    def save(self, folder: Path) -> None:
        """Write it into a run folder, without loss."""
        rate = self.frame_rate
        with open_sink(folder / CLIP_FILE, time_base=1 / rate, frame_rate=rate, quality="lossless", overwrite=True) as sink:
            for index, frame in enumerate(self.frames):
                sink.write(frame, index)
        images.write_png(folder / MASK_FILE, np.dstack([self.moving * np.uint8(255)] * 3))

    @classmethod
    def load(cls, folder: Path) -> Footage:
        """Read it from a run folder."""
        clip = open_source(folder / CLIP_FILE)
        mask, _ = images.read_with_opacity(folder / MASK_FILE)
        return cls(np.stack([frame.pixels for frame in clip]), mask[..., 0] > 0, clip.frame_rate, clip.name)


def read_footage(clip: FrameSource, size: Size) -> Footage:
    """Read the longest shot among the first frames of a clip, at `size`, and steady it.

    Raises:
        InputError: it is too short, or nothing moves in it.
    """
    limit = max(MIN_FRAMES, min(MAX_FRAMES, _MAX_VOXELS // (size[0] * size[1])))
    frames = _longest_shot(np.stack([resize_image(frame.pixels, size) for frame in first_frames(clip, limit)]), clip.name)
    if len(frames) < MIN_FRAMES:
        raise InputError(f"{clip.name}: has {len(frames)} frames in one shot; training needs at least {MIN_FRAMES}")

    rows, columns = inside_black_bars(frames)
    picture = frames[:, rows, columns]
    if not stabilize(picture) and is_pan(picture):
        log.warning(
            "%s: the whole picture moves, as in a pan, so solid objects will be distorted; a fixed camera works best", clip.name
        )
    moving = np.zeros(size, bool)
    moving[rows, columns] = moving_mask(picture)
    if not moving.any():
        raise InputError(f"{clip.name}: nothing moves in it, so there is no motion to learn")
    return Footage(frames, moving, clip.frame_rate, clip.name)


def first_frames(clip: FrameSource, limit: int) -> Iterator[Frame]:
    """Yield the frames of a clip up to a limit, and warn if it has more."""
    for index, frame in enumerate(progress.follow(clip, "reading", min(limit, clip.num_frames or limit))):
        if index == limit:
            log.warning(
                "%s: using its first %d frames; to choose others, add a range such as [10s:14s] to its name", clip.name, limit
            )
            return
        yield frame


def _longest_shot(frames: np.ndarray, name: str) -> np.ndarray:
    cuts = find_cuts(frames)
    start, stop = max(itertools.pairwise([0, *cuts, len(frames)]), key=lambda shot: shot[1] - shot[0])
    if cuts:
        log.warning("%s: has a cut at frame %d; learning from its longest shot, frames %d to %d", name, cuts[0], start, stop - 1)
    return frames[start:stop]


def inside_black_bars(frames: Iterable[np.ndarray]) -> tuple[slice, slice]:
    """Return the rows and columns of frames, uint8 [H,W,3], without a border that is black in all of them."""
    is_lit = functools.reduce(np.maximum, frames).max(axis=2) > _BLACK_LEVELS
    box = box_of(is_lit)
    return box if box is not None and min(is_lit[box].shape) >= MIN_SIDE else np.s_[:, :]


def stabilize(frames: np.ndarray) -> bool:
    """Align frames, uint8 [T,H,W,3], with the middle one, in place; return False if they show too little that stands still."""
    grays = list(map(analysis_gray, frames))
    middle = len(frames) // 2
    sways = fit_sways(grays, middle, np.ones(grays[middle].shape, bool), frames.shape[1:3])
    if sways:
        log.info("the camera moves; steadying the clip on its middle frame")
        reference = frames[middle].copy()
        for index, sway in enumerate(sways):
            frames[index] = warp_over(reference, frames[index], sway)
    return sways is not None


def analysis_gray(frame: np.ndarray) -> np.ndarray:
    """Reduce a frame, uint8 [H,W,3], to what `fit_sways` expects."""
    return cv2.cvtColor(reduced(frame, _ANALYSIS_ROWS), cv2.COLOR_RGB2GRAY)


def fit_sways(grays: Sequence[np.ndarray], reference: int, usable: np.ndarray, size: Size) -> list[np.ndarray] | None:
    """Fit the camera's motion [3,3] from one frame to each, in a part of the picture, and scale it to frames of `size`.

    Returns:
        an empty list if the camera stands, and None if too little stands still to tell.
    """
    height, width = usable.shape
    fitted = {}
    for indices in (range(reference, len(grays)), range(reference - 1, -1, -1)):
        # Each fit starts from that of its neighbor, so the camera may wander further than one fit reaches.
        sway = np.eye(3)
        for index in indices:
            rest = fitted_sway(grays[reference], warp_over(grays[reference], grays[index], sway), usable)
            if rest is not None:
                sway = fitted[index] = sway @ rest
    if 2 * len(fitted) < len(grays):
        return None
    corners = np.array([[0, width, 0, width], [0, 0, height, height], [1, 1, 1, 1]])
    if np.median([np.abs(sway @ corners - corners).max() for sway in fitted.values()]) < _MIN_SHAKE_PIXELS:
        return []
    to_full_size = np.diag([size[1] / width, size[0] / height, 1])
    known = np.array(list(fitted))
    nearest = (fitted[known[np.abs(known - index).argmin()]] for index in range(len(grays)))
    return [to_full_size @ sway @ np.linalg.inv(to_full_size) for sway in nearest]


def warp_over(reference: np.ndarray, frame: np.ndarray, sway: np.ndarray) -> np.ndarray:
    """Undo the sway [3,3] of a frame; what is then out of its view comes from the reference."""
    size = frame.shape[1::-1]
    warped = cv2.warpAffine(frame, sway[:2], size, flags=cv2.INTER_CUBIC | cv2.WARP_INVERSE_MAP, borderMode=cv2.BORDER_REPLICATE)
    in_view = cv2.warpAffine(np.ones_like(frame), sway[:2], size, flags=cv2.INTER_NEAREST | cv2.WARP_INVERSE_MAP)
    return np.where(in_view, warped, reference)


def is_pan(frames: Iterable[np.ndarray]) -> bool:
    """Tell whether three quarters of the picture travel far in one direction."""
    small = [reduced(frame, _ANALYSIS_ROWS // 2) for frame in frames]
    quartiles = np.array([np.quantile(rough_flow(*pair), (0.25, 0.75), axis=(0, 1)) for pair in itertools.pairwise(small)])
    common = np.clip(0, quartiles[:, 0], quartiles[:, 1])
    return bool(np.ptp(common.cumsum(axis=0), axis=0).max() > _PAN_SIDES * min(small[0].shape[:2]))


def sample_flows(frames: np.ndarray) -> dict[int, np.ndarray]:
    """Return the velocity with which things arrive in some inner frames, by index: float32 [h,w,2], at a reduced size."""
    flows = {}
    for index in np.unique(np.linspace(1, len(frames) - 2, _NUM_FLOW_SAMPLES).astype(int)).tolist():
        previous, here = (reduced(frame, _ANALYSIS_ROWS // 2) for frame in frames[index - 1 : index + 1])
        flows[index] = -fine_flow(here, previous)
    return flows


def moving_mask(frames: np.ndarray) -> np.ndarray:
    """Find the pixels of frames, uint8 [T,H,W,3], that change more than noise and jitter explain; bool [H,W]."""
    mean = blurred(reduced(frames.mean(axis=0, dtype=np.float32), _ANALYSIS_ROWS), 1)
    variance = np.zeros_like(mean)
    for frame in frames:
        variance += np.square(blurred(reduced(frame, _ANALYSIS_ROWS), 1) - mean) / len(frames)
    slope = cv2.morphologyEx(mean, cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8)).mean(axis=2) / 2
    changes = np.sqrt(variance.mean(axis=2)) > np.hypot(_NOISE_LEVELS, _JITTER_PIXELS * slope)
    moving = grown(closed(without_small(changes, _MIN_MOVING_PIXELS), _GAP_PIXELS), _RIM_PIXELS)
    return resize_mask(moving.astype(np.float32), (frames.shape[1], frames.shape[2])) > 0.5
