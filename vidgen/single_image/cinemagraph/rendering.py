"""Draw a seamless loop from a photo and its motion, in this order: fluids, wind, flames, light, and the camera."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Protocol

import cv2
import numpy as np

from vidgen.imaging.masks import components
from vidgen.single_image.cinemagraph.flames import Flames, Flicker
from vidgen.single_image.cinemagraph.fluids import fluid_layers
from vidgen.single_image.cinemagraph.grids import extent
from vidgen.single_image.cinemagraph.motion import PhotoMotion
from vidgen.single_image.cinemagraph.parallax import Parallax
from vidgen.single_image.cinemagraph.regions import RegionKind, to_colors
from vidgen.single_image.cinemagraph.swaying import Swaying
from vidgen.single_image.cinemagraph.wind import Foliage, Wind

FRAME_RATE, NUM_FRAMES = 24, 72

_MIN_CUT_OUT_EXTENTS = 0.01
"""Smaller pieces of cloth or plants are specks of an outline."""
_OUTLINE_EXTENTS = 0.003


class _Layer(Protocol):
    def draw(self, frame: np.ndarray, time: float) -> None:
        """Change a frame, uint8 [H,W,3], to a share of the loop."""


def render_loop(
    photo: np.ndarray, motion: PhotoMotion, num_frames: int = NUM_FRAMES, *, step: int = 1, seed: int = 0
) -> Iterator[np.ndarray]:
    """Every `step`-th frame of the loop, uint8 [H,W,3] like the photo. Each is drawn when it is asked for."""
    layers = list(_layers(photo, motion, num_frames, np.random.default_rng(seed)))
    camera = None if motion.camera is None else Parallax(photo, motion.camera, motion.strength, motion.frozen)
    for index in range(0, num_frames, step):
        time = index / num_frames
        frame = photo.copy()
        for layer in layers:
            layer.draw(frame, time)
        if camera is not None:
            frame = camera.view(frame, time)
        if motion.frozen is not None:
            cv2.copyTo(photo, motion.frozen.view(np.uint8), frame)
        yield frame


def motion_map(photo: np.ndarray, motion: PhotoMotion) -> np.ndarray:
    """What will move, as an image: the photo with each region in its color, and an outline around each of the camera's subjects."""
    image = np.where(motion.regions[..., None] > 0, photo // 2 + to_colors(motion.regions) // 2, photo)
    for card in () if motion.camera is None else motion.camera.layers.cards:
        outlines, _ = cv2.findContours(card.mask.astype(np.uint8), cv2.RETR_LIST, cv2.CHAIN_APPROX_NONE)
        cv2.drawContours(image, outlines, -1, (255, 255, 0), max(1, round(_OUTLINE_EXTENTS * extent(photo.shape))))
    return image


def _layers(photo: np.ndarray, motion: PhotoMotion, num_frames: int, random: np.random.Generator) -> Iterator[_Layer]:
    regions = motion.regions
    yield from fluid_layers(photo, motion, num_frames, random)
    wind = Wind(motion.wind, motion.strength, num_frames, random)
    if (regions == RegionKind.FOLIAGE).any():
        yield Foliage(regions, wind, random)
    for kind in (RegionKind.PLANT, RegionKind.CLOTH):
        for piece in components(regions == kind, round((_MIN_CUT_OUT_EXTENTS * extent(regions.shape)) ** 2)):
            yield Swaying(photo, piece.in_frame(regions.shape), wind, random, is_plant=kind == RegionKind.PLANT)
    if (fire := regions == RegionKind.FIRE).any():
        yield Flames(photo, fire, motion.strength, num_frames, random)
        yield Flicker(photo, fire, motion.strength, num_frames, random, flashes=False)
    if (light := regions == RegionKind.LIGHT).any():
        yield Flicker(photo, light, motion.strength, num_frames, random, flashes=True)
