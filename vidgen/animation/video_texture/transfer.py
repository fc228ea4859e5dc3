"""Gives the motion of a clip to a region of a photo.

The region is brought to the scale and the colors of what moves in the clip. Each of its cells moves as much and as fast as the
clip's cells that look like it. The model draws in this scene, and its frames get the photo's colors back. What the model
does not replace of the photo's detail drifts with the clip's current.
"""

import itertools
import math
from collections.abc import Iterator

import cv2
import numpy as np
import torch

from vidgen.animation.cinemagraph.flames import Flames
from vidgen.animation.cinemagraph.fluids import fluid_layers
from vidgen.animation.cinemagraph.grids import extent, touched_cells
from vidgen.animation.cinemagraph.motion import PhotoMotion
from vidgen.animation.cinemagraph.regions import RegionKind
from vidgen.animation.images import Size, resize_mask
from vidgen.animation.video_texture.footage import Footage, sample_flows
from vidgen.animation.video_texture.model import Backdrop, VideoTexture, feather_inward
from vidgen.animation.video_texture.window import Window
from vidgen.media.imaging.areas import box_of
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.masks import Component, blurred, closed, depth_inside, feathered
from vidgen.models.networks.clip_pyramid import SceneStatistics

_NUM_SAMPLE_FRAMES = 6
_MAX_AREA = 3
"""Of the drawn cells, relative to the most that a model learns; time grows with it."""
_MIN_ZOOM, _MAX_ZOOM = 0.7, 1.5
_LUMA = np.array([0.299, 0.587, 0.114])
_NUM_SHADES = 32
_NUM_EXAMPLES, _NUM_NEIGHBORS = 2000, 24
_SURROUNDINGS_CELLS = 3.0
_RIM_PIXELS = 6
_FLAME_LEVELS = 100.0
"""A flame that is so much brighter than the photo hides it."""
_NUM_PROBE_FRAMES = 24
_OVERSUBTRACTION = 1.5
"""Local contrast scatters around its mean, so removing only the mean would leave frozen flames and ripples."""
_MIN_FIRE_EXTENTS = 0.08
"""Thickness of a fire that has room for new flames."""
_MIN_STEADY_SHARE = 0.7
"""Of the mean speed, which the mean velocity reaches in a current."""


def has_only_small_flames(regions: np.ndarray) -> bool:
    """Tell whether the fire among some regions is like that of candles, which patches of a clip would smudge."""
    thickness = 2 * depth_inside(regions == RegionKind.FIRE).max()
    return bool(0 < thickness < _MIN_FIRE_EXTENTS * extent(regions.shape))


def bend_flames(photo: np.ndarray, regions: np.ndarray, num_frames: int, *, seed: int = 0) -> Iterator[np.ndarray]:
    """Yield a loop of a photo, uint8 [H,W,3], whose own flames bend within the regions."""
    flames = Flames(photo, regions == RegionKind.FIRE, 1.0, num_frames, np.random.default_rng(seed % 2**64))
    for index in range(num_frames):
        frame = photo.copy()
        flames.draw(frame, index / num_frames)
        yield np.where(regions[..., None] > 0, frame, photo)


def animate_region(
    texture: VideoTexture, photo: np.ndarray, regions: np.ndarray, num_frames: int, *, seed: int = 0
) -> Iterator[np.ndarray]:
    """Yield a loop of a photo, uint8 [H,W,3], in which some regions move like the clip.

    Args:
        regions: the `RegionKind` of each pixel; not all are still. If some are fire, the others are room for its flames.
    """
    region, is_fire = regions > 0, regions == RegionKind.FIRE
    box = box_of(region)
    assert box is not None
    part, alpha = photo[box], feather_inward(region)[box][..., None]
    frames = texture.footage.frames
    samples = frames[:: math.ceil(len(frames) / _NUM_SAMPLE_FRAMES)]
    is_active = texture.footage.high_motion_mask

    size = _working_size(texture, region[box])
    small, inside = resize_image(part, size), touched_cells(region[box], size)
    # Around a fire, the model draws in the dark, and only its flames are laid over the photo.
    core = feathered(is_fire[box], _RIM_PIXELS)[..., None] if is_fire.any() else np.ones_like(alpha)
    source = resize_image((core * part).astype(np.uint8), size)
    to_clip = _gradient_map(source[inside], samples[:, is_active].reshape(-1, 3))
    drawn = texture.render(_backdrop(texture, _apply_map(source, to_clip), samples), num_frames, loop=True, seed=seed)

    # The first frames tell which shades the model draws, and how much they vary.
    probe = np.stack(list(itertools.islice(drawn, _NUM_PROBE_FRAMES)))
    to_photo = _gradient_map(probe[:, inside].reshape(-1, 3), small[inside])
    recolored = np.stack([_apply_map(frame, to_photo) for frame in probe])

    # What they lack of the photo is added to every frame.
    mean_drawn = resize_mask(recolored.mean(axis=0, dtype=np.float32), part.shape[:2])
    kept_share = _kept_share(part - mean_drawn, recolored, texture.backdrop.window.factor)
    velocity, tint = np.zeros(2), np.zeros_like(mean_drawn)
    if not is_fire.any():  # the color of a flame follows its brightness, that of water also its place
        velocity = _current(texture.footage) * len(part) / size[0]
        tint = blurred(alpha * (part - mean_drawn), texture.backdrop.window.factor)

    for moving, drifted in zip(itertools.chain(probe, drawn), _advect(photo, region, velocity, num_frames, seed), strict=True):
        kept = kept_share * (drifted[box] - mean_drawn) + (1 - kept_share) * tint
        moved = resize_image(_apply_map(moving, to_photo), part.shape[:2]) + kept
        flame = ((moved - part).max(axis=2, keepdims=True) / _FLAME_LEVELS).clip(0, 1) ** 2
        frame = photo.copy()
        frame[box] = np.rint(part + alpha * np.maximum(core, flame) * (moved - part)).clip(0, 255)
        yield frame


def _current(footage: Footage) -> np.ndarray:
    """Return the mean velocity (dx, dy) of what moves most in a clip, in pixels per frame; zero if it has no steady direction."""
    area = Component.of(footage.high_motion_mask)
    flows = np.stack(list(sample_flows(footage.frames[:, *area.window]).values()))
    inside = touched_cells(area.mask, flows.shape[1:3])
    velocities = flows[:, inside].reshape(-1, 2) * len(area.mask) / len(inside)
    mean = velocities.mean(axis=0)
    return mean * (np.linalg.norm(mean) >= _MIN_STEADY_SHARE * np.linalg.norm(velocities, axis=1).mean())


def _advect(photo: np.ndarray, region: np.ndarray, velocity: np.ndarray, num_frames: int, seed: int) -> Iterator[np.ndarray]:
    """Yield a loop of a photo whose detail flows through a region at one velocity."""
    motion = PhotoMotion(region * np.uint8(RegionKind.RIVER), np.full((*region.shape, 2), velocity, np.float32))
    layers = fluid_layers(photo, motion, num_frames, np.random.default_rng(seed % 2**64)) if velocity.any() else []
    for index in range(num_frames):
        frame = photo.copy()
        for layer in layers:
            layer.draw(frame, index / num_frames)
        yield frame


def _working_size(texture: VideoTexture, region: np.ndarray) -> Size:
    """Return the size at which a region is about as thick as what moves in the clip, as far as sharpness and time allow."""
    factor = texture.backdrop.window.factor
    zoom = depth_inside(closed(texture.footage.high_motion_mask, factor)).max() / depth_inside(region).max()
    affordable = factor * math.sqrt(_MAX_AREA * texture.config.max_pixels / region.size)
    scale = min(float(np.clip(zoom, _MIN_ZOOM, _MAX_ZOOM)), affordable)
    height, width = (max(factor, round(side * scale)) for side in region.shape)
    return height, width


def _gradient_map(source: np.ndarray, target: np.ndarray) -> np.ndarray:
    """Return a table, uint8 [256,3], from the brightness of some colors [N,3] to the target's color of the same rank."""
    levels = _shades(source) @ _LUMA + np.linspace(0, 0.5, _NUM_SHADES)  # of equal shades, the darkest counts
    table = np.column_stack([np.interp(np.arange(256), levels, channel) for channel in _shades(target).T])
    return np.rint(table).astype(np.uint8)


def _shades(colors: np.ndarray) -> np.ndarray:
    """Sort a sample of colors [N,3] by brightness, and average them in groups of equal size."""
    sample = np.random.default_rng(0).choice(colors, _NUM_SHADES * _NUM_EXAMPLES)
    return sample[np.argsort(sample @ _LUMA)].reshape(_NUM_SHADES, -1, 3).mean(axis=1)


def _apply_map(image: np.ndarray, table: np.ndarray) -> np.ndarray:
    gray: np.ndarray = cv2.cvtColor(image, cv2.COLOR_RGB2GRAY)
    return table[gray]


def _kept_share(missing: np.ndarray, frames: np.ndarray, cell_pixels: int) -> np.ndarray:
    """Return the share [H,W,1] to keep of the detail that drawn frames of any size lack: what their motion does not make up for.

    So the ground of a lake stays, and a flame gives way to the new ones.
    """
    size, drawn_size = missing.shape[:2], frames.shape[1:3]
    sigma = _SURROUNDINGS_CELLS * cell_pixels
    missing_power = blurred(resize_mask(np.square(missing).mean(axis=2), drawn_size), sigma)
    moving_power = blurred(frames.var(axis=0, dtype=np.float32).mean(axis=2), sigma)
    share = np.maximum(0, 1 - _OVERSUBTRACTION * moving_power / (missing_power + 1e-6))
    return resize_mask(share, size)[..., None]


def _backdrop(texture: VideoTexture, image: np.ndarray, samples: np.ndarray) -> Backdrop:
    """Return the scene of an image that has the clip's scale and colors; `samples` are some of the clip's frames."""
    own = texture.backdrop
    everywhere = np.ones(image.shape[:2], bool)
    window = Window.around(everywhere, texture.config, own.window.factor)
    is_active = own.window.reduce(texture.footage.high_motion_mask.astype(np.float32)) > 0

    examples = np.concatenate([_appearance(own.window.reduce(frame))[is_active] for frame in samples])
    motions = np.tile(own.scene.motion_maps[is_active], (len(samples), 1))
    motion = blurred(_nearest_mean(_appearance(window.reduce(image)), examples, motions), 1)

    still = blurred(image, window.factor)
    return Backdrop(image, everywhere, window, SceneStatistics.of(window.reduce_clip(still[None]), motion), window.crop(still))


def _appearance(cells: np.ndarray) -> np.ndarray:
    """Describe each cell by its color and that of its surroundings: [h,w,6]."""
    return np.dstack([blurred(cells, 1), blurred(cells, _SURROUNDINGS_CELLS)])


def _nearest_mean(queries: np.ndarray, examples: np.ndarray, values: np.ndarray) -> np.ndarray:
    """Average the values [N,V] of the examples [N,K] that are nearest to each query [h,w,K]."""
    chosen = np.random.default_rng(0).integers(len(examples), size=_NUM_EXAMPLES)
    distances = torch.cdist(torch.from_numpy(queries), torch.from_numpy(examples[chosen]))
    return values[chosen][distances.topk(_NUM_NEIGHBORS, largest=False).indices.numpy()].mean(axis=2)
