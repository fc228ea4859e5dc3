"""Draw a seamless loop from a photo and its motion, in this order: fluids, foliage, bodies, flames, light, and the camera."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Protocol

import cv2
import numpy as np

from vidgen.imaging.masks import nearest_filled
from vidgen.single_image.cinemagraph.bodies import find_bodies
from vidgen.single_image.cinemagraph.cutouts import Layers
from vidgen.single_image.cinemagraph.flames import Flames, Flicker
from vidgen.single_image.cinemagraph.fluids import fluid_layers
from vidgen.single_image.cinemagraph.foliage import Foliage
from vidgen.single_image.cinemagraph.grids import extent
from vidgen.single_image.cinemagraph.motion import PhotoMotion
from vidgen.single_image.cinemagraph.parallax import Parallax
from vidgen.single_image.cinemagraph.regions import RegionKind, to_colors
from vidgen.single_image.cinemagraph.rigid import focus
from vidgen.single_image.cinemagraph.swaying import Swinging, Waving, is_cloth, reach_pixels
from vidgen.single_image.cinemagraph.wind import Wind

FRAME_RATE, NUM_FRAMES = 24, 72

_OUTLINE_EXTENTS = 0.003


class _Layer(Protocol):
    def draw(self, frame: np.ndarray, time: float) -> None:
        """Change a frame, uint8 [H,W,3], to a share of the loop."""


def render_loop(
    photo: np.ndarray, motion: PhotoMotion, num_frames: int = NUM_FRAMES, *, step: int = 1, seed: int = 0
) -> Iterator[np.ndarray]:
    """Every `step`-th frame of the loop, uint8 [H,W,3] like the photo. Each is drawn when it is asked for."""
    renderer = LoopRenderer(photo, motion, num_frames, seed)
    for index in range(0, num_frames, step):
        yield renderer.frame(index / num_frames)


class LoopRenderer:
    """The layers of a loop.

    Attributes:
        bodies: those that swing, from back to front.
    """

    def __init__(self, photo: np.ndarray, motion: PhotoMotion, num_frames: int, seed: int = 0) -> None:
        random = np.random.default_rng(seed)
        wind = Wind(motion.wind, num_frames, random.spawn(1)[0])
        self._photo = photo
        self._frozen = motion.frozen
        self._plate, behind, self.bodies = _taken_apart(photo, motion, wind)
        self._layers: list[_Layer] = [
            *fluid_layers(self._plate, behind, num_frames, random),
            *_foliage(photo, self._plate, behind, self.bodies, wind),
            *self.bodies,
            *_lights(photo, motion, num_frames, random),
        ]
        self._camera = None if motion.camera is None else Parallax(photo, motion.camera, motion.strength, motion.frozen)

    def frame(self, time: float) -> np.ndarray:
        """The frame at a share of the loop."""
        frame = self._plate.copy()
        for layer in self._layers:
            layer.draw(frame, time)
        if self._camera is not None:
            frame = self._camera.view(frame, time)
        if self._frozen is not None:
            cv2.copyTo(self._photo, self._frozen.view(np.uint8), frame)
        return frame


def motion_map(photo: np.ndarray, motion: PhotoMotion) -> np.ndarray:
    """What will move, as an image: the photo with each region in its color, and an outline around each of the camera's subjects."""
    image = np.where(motion.regions[..., None] > 0, photo // 2 + to_colors(motion.regions) // 2, photo)
    for card in () if motion.camera is None else motion.camera.layers.cards:
        outlines, _ = cv2.findContours(card.mask.astype(np.uint8), cv2.RETR_LIST, cv2.CHAIN_APPROX_NONE)
        cv2.drawContours(image, outlines, -1, (255, 255, 0), max(1, round(_OUTLINE_EXTENTS * extent(photo.shape))))
    return image


def _taken_apart(photo: np.ndarray, motion: PhotoMotion, wind: Wind) -> tuple[np.ndarray, PhotoMotion, list[Swinging | Waving]]:
    """The photo and its motion as they go on behind the bodies, and those."""
    bodies = find_bodies(motion.regions)
    if not bodies:
        return photo, motion, []
    layers = Layers(photo, [body.area for body in bodies])
    moving: list[Swinging | Waving] = []
    for index, body in enumerate(bodies):
        strength = motion.strength_of(body.kind)
        cut_out = layers.cut_out(index, strength * reach_pixels(body, photo.shape))
        moving.append((Waving if is_cloth(body) else Swinging)(photo, body, cut_out, wind, strength))
    regions, velocity = (nearest_filled(values, ~layers.is_filled) for values in (motion.regions, motion.velocity))
    return layers.plate, replace(motion, regions=regions, velocity=velocity), moving


def _foliage(
    photo: np.ndarray, plate: np.ndarray, behind: PhotoMotion, bodies: list[Swinging | Waving], wind: Wind
) -> Iterator[_Layer]:
    if (behind.regions == RegionKind.FOLIAGE).any():
        plants = [one for one in bodies if isinstance(one, Swinging) and one.body.kind == RegionKind.PLANT]
        yield Foliage(plate, behind.regions, focus(photo, plate=plate), plants, wind, behind.strength_of(RegionKind.FOLIAGE))


def _lights(photo: np.ndarray, motion: PhotoMotion, num_frames: int, random: np.random.Generator) -> Iterator[_Layer]:
    if (fire := motion.regions == RegionKind.FIRE).any():
        strength = motion.strength_of(RegionKind.FIRE)
        yield Flames(photo, fire, strength, num_frames, random)
        yield Flicker(photo, fire, strength, num_frames, random, flashes=False)
    if (light := motion.regions == RegionKind.LIGHT).any():
        yield Flicker(photo, light, motion.strength_of(RegionKind.LIGHT), num_frames, random, flashes=True)
