"""Small clips whose motion is known."""

import cv2
import numpy as np

from vidgen.media.imaging.masks import blurred

STREAM = np.s_[:, 24:56]


def texture(height, width, seed=0, sigma=2.0):
    grain = blurred(np.random.default_rng(seed).normal(size=(height, width)), sigma)
    return (128 + 35 * grain / grain.std()).clip(20, 255).astype(np.uint8)[..., None].repeat(3, 2)


def waterfall(num_frames=16, size=(48, 80), seed=0):
    """A rock face, down which `STREAM` falls by two pixels per frame."""
    frames = np.stack([texture(*size, seed)] * num_frames)
    water = texture(size[0] + 2 * num_frames, size[1], seed + 1, sigma=3.0)
    for index, frame in enumerate(frames):
        frame[STREAM] = water[2 * (num_frames - index) :][: size[0]][STREAM]
    return frames


def swinging_disk(num_frames=30, period=20):
    """A white disk that swings before a dark wall."""
    wall = texture(48, 80) // 3
    columns = 40 + 12 * np.sin(2 * np.pi * np.arange(num_frames) / period)
    return np.stack([cv2.circle(wall.copy(), (round(column), 24), 10, (255, 255, 255), -1) for column in columns])


def steps_of_loop(frames):
    """The mean difference of each frame from the next; the last is that of the seam."""
    frames = np.asarray(frames, np.float32)
    return np.abs(np.roll(frames, -1, axis=0) - frames).mean(axis=(1, 2, 3))
