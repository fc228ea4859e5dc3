"""Draw a seamless loop from a photo and its motion, layer by layer, and show it through the camera."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Protocol

import cv2
import numpy as np

from vidgen.animation.cinemagraph.bodies import Body, find_bodies
from vidgen.animation.cinemagraph.breathing import Breathing
from vidgen.animation.cinemagraph.camera_paths import CameraMove
from vidgen.animation.cinemagraph.corridor import Drive, DriveMove
from vidgen.animation.cinemagraph.cutouts import Layers
from vidgen.animation.cinemagraph.flakes import Flakes, flakes_in
from vidgen.animation.cinemagraph.flames import Flames, Flicker
from vidgen.animation.cinemagraph.fluids import fluid_layers
from vidgen.animation.cinemagraph.foliage import Foliage
from vidgen.animation.cinemagraph.grids import extent
from vidgen.animation.cinemagraph.hair import Hair, People
from vidgen.animation.cinemagraph.journeys import Traveler, plate_without
from vidgen.animation.cinemagraph.motion import PhotoMotion
from vidgen.animation.cinemagraph.parallax import Parallax
from vidgen.animation.cinemagraph.plumes import Plume
from vidgen.animation.cinemagraph.regions import SOURCES, RegionKind, to_colors
from vidgen.animation.cinemagraph.rigid import focus
from vidgen.animation.cinemagraph.rocking import Rocking
from vidgen.animation.cinemagraph.swaying import Swinging, Waving, is_cloth, reach_pixels
from vidgen.animation.cinemagraph.twinkles import Bursts, Shimmer, Twinkle
from vidgen.animation.cinemagraph.wind import Wind
from vidgen.media.imaging.masks import Component, components, nearest_filled

FRAME_RATE, NUM_FRAMES = 24, 72

_OUTLINE_EXTENTS = 0.003
_MAX_AREAS = 24
"""Of a mask with more chests or sources of steam, the smallest are left out."""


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
        bodies: those that swing or rock, from back to front.
    """

    def __init__(self, photo: np.ndarray, motion: PhotoMotion, num_frames: int, seed: int = 0) -> None:
        random = np.random.default_rng(seed)
        wind = Wind(motion.wind, num_frames, random.spawn(1)[0])
        self._photo = photo
        self._frozen = motion.frozen
        scene, motion, flakes = _without_flakes(plate_without(photo, motion.journeys), motion, wind)
        sources = [(area, kind) for kind in SOURCES for area in _largest(motion.regions == kind)]
        is_source = np.isin(motion.regions, SOURCES)
        motion = _continued(motion, is_source) if sources else motion
        bodies = find_bodies(motion.regions)
        self._plate, behind, swinging = _taken_apart(
            scene, motion, [one for one in bodies if one.kind != RegionKind.FLOATING], wind
        )
        rocking = [
            Rocking(one, motion.regions, wind, motion.strength_of(one.kind)) for one in bodies if one.kind == RegionKind.FLOATING
        ]
        chests = _largest(motion.regions == RegionKind.CHEST)
        self.bodies: list[Swinging | Waving | Rocking] = [*swinging, *rocking]
        self._layers: list[_Layer] = [
            *fluid_layers(self._plate, behind, num_frames, random),
            *_foliage(scene, self._plate, behind, swinging, wind),
            *self.bodies,
            *_hair(scene, motion, wind),
            *(Breathing(chest, photo.shape, num_frames, motion.strength_of(RegionKind.CHEST)) for chest in chests),
            *(Traveler(photo, scene, journey, num_frames) for journey in motion.journeys),
            *_lights(scene, motion, num_frames, random),
            *(Plume(scene, area, kind, wind, motion.strength_of(kind)) for area, kind in sources),
            *flakes,
        ]
        self._camera = _camera(photo, motion)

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
    """What will move, as an image: the photo with each region in its color, and an outline around each thing that is cut out."""
    image = np.where(motion.regions[..., None] > 0, photo // 2 + to_colors(motion.regions) // 2, photo)
    cards = motion.camera.layers.cards if isinstance(motion.camera, CameraMove) else ()
    for mask in [card.mask for card in cards] + [journey.mask for journey in motion.journeys]:
        outlines, _ = cv2.findContours(mask.astype(np.uint8), cv2.RETR_LIST, cv2.CHAIN_APPROX_NONE)
        cv2.drawContours(image, outlines, -1, (255, 255, 0), max(1, round(_OUTLINE_EXTENTS * extent(photo.shape))))
    return image


def _camera(photo: np.ndarray, motion: PhotoMotion) -> Parallax | Drive | None:
    if (move := motion.camera) is None:
        return None
    if isinstance(move, DriveMove):
        return Drive(photo, move.corridor, motion.strength, motion.frozen, is_one_way=move.is_one_way)
    return Parallax(photo, move, motion.strength, motion.frozen)


def _largest(mask: np.ndarray) -> list[Component]:
    return sorted(components(mask), key=lambda area: -area.num_pixels)[:_MAX_AREAS]


def _continued(motion: PhotoMotion, hidden: np.ndarray) -> PhotoMotion:
    """Return the motion as it goes on behind a mask."""
    return replace(motion, regions=nearest_filled(motion.regions, ~hidden), velocity=nearest_filled(motion.velocity, ~hidden))


def _without_flakes(photo: np.ndarray, motion: PhotoMotion, wind: Wind) -> tuple[np.ndarray, PhotoMotion, list[Flakes]]:
    """The photo and its motion as they go on behind the flakes, and those."""
    mask = motion.regions == RegionKind.FLAKES
    strength = motion.strength_of(RegionKind.FLAKES)
    if not (strength and mask.any() and (cores := flakes_in(photo, mask)).any()):
        return photo, motion, []
    layers = Layers(photo, [Component.of(cores)])
    has_fire = bool(np.isin(motion.regions, (RegionKind.FIRE, RegionKind.LAVA)).any())
    return layers.plate, _continued(motion, cores), [Flakes(layers.cut_out(0, 0), photo.shape, wind, strength, has_fire=has_fire)]


def _hair(photo: np.ndarray, motion: PhotoMotion, wind: Wind) -> Iterator[_Layer]:
    if (mask := motion.regions == RegionKind.HAIR).any():
        people = motion.people or People(np.zeros_like(mask), np.zeros_like(mask))
        yield Hair(photo, mask, people, wind, motion.strength_of(RegionKind.HAIR))


def _taken_apart(
    photo: np.ndarray, motion: PhotoMotion, bodies: list[Body], wind: Wind
) -> tuple[np.ndarray, PhotoMotion, list[Swinging | Waving]]:
    """The photo and its motion as they go on behind the bodies, and those."""
    if not bodies:
        return photo, motion, []
    layers = Layers(photo, [body.area for body in bodies])
    moving: list[Swinging | Waving] = []
    for index, body in enumerate(bodies):
        strength = motion.strength_of(body.kind)
        cut_out = layers.cut_out(index, strength * reach_pixels(body, photo.shape))
        moving.append((Waving if is_cloth(body) else Swinging)(photo, body, cut_out, wind, strength))
    return layers.plate, _continued(motion, layers.is_filled), moving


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
    for kind in (RegionKind.AURORA, RegionKind.LAVA):
        if (mask := motion.regions == kind).any():
            yield Shimmer(photo, mask, motion.velocity[mask].mean(0), motion.strength_of(kind), num_frames, random)
    for kind, layer in ((RegionKind.LAMPS, Twinkle), (RegionKind.FIREWORKS, Bursts)):
        if (mask := motion.regions == kind).any():
            yield layer(photo, mask, motion.strength_of(kind), num_frames, random)
