"""Folders as people lay them out, written from a few lines each."""

from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np

from tests.paired_scenes import gray, panning
from vidgen.media import labels
from vidgen.media.frames import open_sink
from vidgen.media.images import write_png

COLOR, OTHER, THIRD = (panning(8, seed=seed) for seed in range(3))
GRAY = gray(COLOR)
STILLS = np.concatenate([panning(1, seed=10 + seed) for seed in range(6)])
WORDS = ("attic", "barn", "cellar", "dock", "field", "garden")


def noisy(frames):
    """Add the noise of a sensor."""
    random = np.random.default_rng(0)
    return [(frame + random.normal(0, 8, frame.shape)).clip(0, 255).astype(np.uint8) for frame in frames]


def blurred(frames):
    """Add the blur of a motion."""
    return [cv2.blur(frame, (7, 1)) for frame in frames]


def graded(frames):
    """Apply a tone curve to each channel."""
    return [(255 * (frame / 255) ** np.array([0.6, 0.8, 1.2])).astype(np.uint8) for frame in frames]


def of_several_sizes(frames):
    """Crop each frame differently."""
    return [frame[8 * (index % 3) :, 16 * (index % 2) :] for index, frame in enumerate(frames)]


def street_maps(count: int = 8) -> list[np.ndarray]:
    """Return label maps of a street, with the ids of Cityscapes."""
    ids = np.full((64, 96), 7, np.uint8)
    ids[:30], ids[4:40, :30], ids[8:40, 70:], ids[40:50, :20], ids[32:48, 50:66] = 23, 11, 21, 8, 26
    return [ids] * count


def poses(count: int = 8) -> list[np.ndarray]:
    """Return drawings of limbs, which have no edge in common with any frame."""
    return [cv2.line(np.zeros((64, 96, 3), np.uint8), (30 + time, 10), (50, 50), (255, 80, 0), 2) for time in range(count)]


IDS = [(frame[..., 0] // 100) for frame in COLOR]
COLORED_MAPS = [labels.named("palette:cityscapes").colorize(ids) for ids in IDS]


def write_layout(root: Path, files: dict) -> Path:
    """Write each clip as a video, or as images whose names have their number for `{}`, or a word for `{word}`."""
    for pattern, frames in files.items():
        if "{" in pattern:
            for index, frame in enumerate(frames):
                write_png(root / pattern.format(index, word=WORDS[index % len(WORDS)]), np.ascontiguousarray(frame))
            continue
        (root / pattern).parent.mkdir(parents=True, exist_ok=True)
        options = {"kind": "labels"} if frames[0].ndim == 2 else {"quality": "lossless"}
        with open_sink(root / pattern, time_base=Fraction(1, 24), frame_rate=Fraction(24), **options) as sink:
            for index, frame in enumerate(frames):
                sink.write(np.ascontiguousarray(frame), index)
    return root
