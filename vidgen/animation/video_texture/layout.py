"""Rearranges the scene in which a model draws.

The still picture is synthesized anew from its own patches, and each patch brings along how it moves.
"""

import numpy as np
import torch

from vidgen.animation.clips import LAYOUT_NOISE, LAYOUT_SIDE, at_side, copy_matches
from vidgen.animation.images import resize_mask
from vidgen.animation.video_texture.footage import inside_black_bars
from vidgen.animation.video_texture.model import Backdrop, VideoTexture
from vidgen.animation.video_texture.window import Window
from vidgen.errors import InputError
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.pixels import to_tensor
from vidgen.models.networks import patches
from vidgen.models.networks.clip_pyramid import SceneStatistics

_WORK_SIDE = 256


def rearrange(texture: VideoTexture, seed: int) -> Backdrop:
    """Return another arrangement of a clip's scene, of the same size."""
    own, window = texture.backdrop, texture.backdrop.window
    still = own.image.astype(np.float32)
    still[window.box] = window.trim(own.still)
    motion = np.zeros((*own.moving.shape, 2 * own.scene.num_levels), np.float32)
    motion[window.box] = window.trim(resize_mask(own.scene.motion_maps, own.still.shape[:2]))
    layers = np.dstack([own.image, still, own.moving, motion])

    picture = inside_black_bars(texture.footage.frames)
    size = own.moving[picture].shape
    work = at_side(size, _WORK_SIDE)
    places = _new_places(resize_image(own.image[picture], work), seed)
    layers[picture] = copy_matches(layers[picture][None], places, size, size[0] / work[0])

    image, still, moving_share, motion = np.split(layers, [3, 6, 7], axis=2)
    moving = moving_share[..., 0] > 0.5
    if not moving.any():
        raise InputError(f"the scene layout generated with seed {seed} contains no moving region", hint="try another `seed`")
    window = Window.around(moving, texture.config, window.factor)
    scene = SceneStatistics.of(window.reduce_clip(still[None]), window.reduce(motion))
    return Backdrop(np.rint(image).astype(np.uint8), moving, window, scene, window.crop(still))


def _new_places(image: np.ndarray, seed: int) -> np.ndarray:
    """Synthesize another layout of an image, and return the source (0, row, column) of each pixel: [3,H,W]."""
    example = to_tensor(image)[:, None]
    sizes = patches.level_sizes((1, image.shape[0], image.shape[1]), coarsest_side=LAYOUT_SIDE)
    noise = LAYOUT_NOISE * torch.randn(3, *sizes[0], generator=torch.Generator().manual_seed(seed))
    synthesis = patches.synthesize(example, sizes, sizes, lambda size: patches.resize(example, size) + noise, seed=seed)
    return synthesis.places[:, 0].numpy()
