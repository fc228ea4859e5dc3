"""Small clips for tests of paired video."""

from pathlib import Path

import cv2
import numpy as np

from vidgen.media.images import write_png

SPEED = 2
"""Pixels by which a scene moves to the left in each frame."""


def panning(num_frames: int, size: tuple[int, int] = (64, 96), seed: int = 0) -> np.ndarray:
    """Return a pan over overlapping colored discs, uint8 [T,H,W,3]."""
    random, (height, width) = np.random.default_rng(seed), size
    scene = np.full((height, width + SPEED * num_frames, 3), 128, np.uint8)
    for _ in range(scene.size // 200):
        center = int(random.integers(scene.shape[1])), int(random.integers(height))
        cv2.circle(scene, center, int(random.integers(3, 12)), random.integers(30, 226, 3).tolist(), -1, cv2.LINE_AA)
    return np.stack([scene[:, SPEED * index : SPEED * index + width] for index in range(num_frames)])


def gray(frames: np.ndarray) -> np.ndarray:
    """Remove the colors of uint8 [T,H,W,3]."""
    return np.repeat(frames.mean(axis=3, keepdims=True), 3, axis=3).astype(np.uint8)


def write_frames(folder: Path, frames: np.ndarray) -> Path:
    """Write a clip as numbered images."""
    for index, frame in enumerate(frames):
        write_png(folder / f"{index:03}.png", np.ascontiguousarray(frame))
    return folder


def write_pairs(root: Path, inputs: np.ndarray, targets: np.ndarray, names: tuple[str, ...] = ("train_A", "train_B")) -> Path:
    """Write a data set of paired video."""
    for name, frames in zip(names, (inputs, targets), strict=True):
        write_frames(root / name, frames)
    return root
