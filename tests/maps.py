"""A scene whose maps are known exactly: a textured wall that pans, with a pole and a box on it."""

from pathlib import Path

import cv2
import numpy as np
import torch

from flow.files import write_flow
from vidgen.media import images

WALL, POLE, BOX, STRAY = 7, 17, 26, 33
HEIGHT, WIDTH, SPEED = 72, 128, 2


def panning(num_frames: int = 12) -> tuple[np.ndarray, np.ndarray]:
    """Return footage [T,H,W,3] that moves left by `SPEED` pixels a frame, and its label maps [T,H,W]."""
    width = WIDTH + SPEED * num_frames
    noise = cv2.GaussianBlur(np.random.default_rng(0).normal(size=(HEIGHT, width, 3)), (0, 0), 2)
    ids = np.full((HEIGHT, width), WALL, np.uint8)
    ids[8:64, 50:52], ids[24:56, 76:116] = POLE, BOX
    colors = (110 + 150 * noise + 2.0 * ids[..., None]).clip(0, 255).astype(np.uint8)
    windows = [slice(SPEED * index, SPEED * index + WIDTH) for index in range(num_frames)]
    return np.stack([colors[:, window] for window in windows]), np.stack([ids[:, window] for window in windows])


def depth_of(ids: np.ndarray) -> np.ndarray:
    """Return depth in meters: a wall that leans back, and the things in front of it."""
    wall = np.linspace(9, 5, HEIGHT, dtype=np.float32)[:, None]
    return np.where(ids == WALL, wall, np.where(ids == BOX, 3, 2)).astype(np.float32)


def write_frames(folder: Path, frames: np.ndarray) -> str:
    """Write PNG files, and return their folder."""
    for index, frame in enumerate(frames):
        images.write_png(folder / f"{index:03d}.png", frame)
    return str(folder)


def write_flows(folder: Path, flows: np.ndarray) -> str:
    """Write flow [T,H,W,2] as .flo files, and return their folder."""
    folder.mkdir(parents=True)
    for index, flow in enumerate(flows):
        write_flow(folder / f"{index:03d}.flo", torch.from_numpy(flow.astype(np.float32)).permute(2, 0, 1))
    return str(folder)


def true_flow(num_frames: int = 12) -> np.ndarray:
    """Return the flow of `panning`."""
    return np.broadcast_to(np.float32([-SPEED, 0]), (num_frames - 1, HEIGHT, WIDTH, 2))
