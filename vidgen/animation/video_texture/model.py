"""A trained model of a clip, which draws new video of any length."""

import functools
import math
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np
import torch

from vidgen.animation.video_texture.detail import MAX_KEY_INTERVAL, ClipDetail
from vidgen.animation.video_texture.footage import Footage
from vidgen.animation.video_texture.window import Window
from vidgen.errors import CheckpointError
from vidgen.inference.model import Model
from vidgen.media import paths
from vidgen.media.imaging.masks import distance_to
from vidgen.media.imaging.pixels import to_pixels, to_tensor
from vidgen.models.networks.clip_pyramid import SceneStatistics, VideoNoise, still_frame
from vidgen.models.translators.clip_cascade import SingleClipTranslator

_CHUNK_FRAMES = 80
"""Frames that are drawn at once; each chunk also computes some frames on both sides."""
_NUM_STILL_SAMPLES = 20
_FEATHER_SIDES = 1 / 60
"""Share of the shorter side over which motion fades in."""


@dataclass(frozen=True)
class Backdrop:
    """A still picture in which a model draws.

    Attributes:
        image: uint8 [H,W,3], shown where nothing moves.
        moving: bool [H,W].
        window: around what moves.
        scene: on the window's grid.
        still: float32 [h,w,3], the window without what moves in it, in levels.
    """

    image: np.ndarray
    moving: np.ndarray
    window: Window
    scene: SceneStatistics
    still: np.ndarray


class VideoTexture:
    """The model in a run folder, with the footage that it has learned.

    Attributes:
        backdrop: that of the clip itself.

    Raises:
        CheckpointError: it is not the run of an animated clip.
    """

    def __init__(self, folder: Path, device: str = "auto") -> None:
        model = Model.load(folder, device=device, precision="fp32")
        if not isinstance(model.translator, SingleClipTranslator):
            raise CheckpointError(f"{paths.display(folder)}: expected the model of a clip, found a {model.kind} model")
        self._translator, self._runtime = model.translator, model.runtime
        self.config = self._translator.config
        with torch.no_grad():
            self._gains = self._translator.measure_gains()
        self.footage = footage = Footage.load(folder)
        window = Window.around(footage.moving, self.config)
        scene = SceneStatistics(self._translator.scene_maps.cpu())
        frames = np.stack([window.crop(frame) for frame in footage.frames])
        still = _still_image(frames, window.num_octaves).astype(np.float32)
        self._detail = ClipDetail(frames, still, window.factor, scene)
        self.backdrop = Backdrop(footage.middle_frame, footage.moving, window, scene, still)

    def render(self, backdrop: Backdrop, num_frames: int, *, loop: bool = False, seed: int = 0) -> Iterator[np.ndarray]:
        """Yield new frames, uint8 [H,W,3], in memory that does not grow with their number."""
        noise = VideoNoise(seed, num_frames if loop else None)
        scene = SceneStatistics(self._runtime.place(backdrop.scene.maps))
        needed = range(-MAX_KEY_INTERVAL // 2, num_frames + MAX_KEY_INTERVAL // 2 + 1)

        @functools.lru_cache(maxsize=2)
        def chunk(number: int) -> np.ndarray:
            with torch.no_grad():
                frames = self._translator.generate(needed[number * _CHUNK_FRAMES :][:_CHUNK_FRAMES], noise, scene, self._gains)
            return (frames.permute(0, 2, 3, 1).cpu().numpy() + 1) * 127.5

        def drawn(index: int) -> np.ndarray:
            number, offset = divmod(index - needed.start, _CHUNK_FRAMES)
            return chunk(number)[offset]

        window = backdrop.window
        alpha = feather_inward(backdrop.moving)[window.box]
        for moving in self._detail.render(drawn, backdrop.still, backdrop.scene, num_frames, loop=loop, seed=seed):
            pixels = np.rint(window.trim(moving)).clip(0, 255).astype(np.uint8)
            frame = backdrop.image.copy()
            frame[window.box] = cv2.blendLinear(pixels, frame[window.box], alpha, 1 - alpha)
            yield frame


def _still_image(frames: np.ndarray, num_octaves: int) -> np.ndarray:
    """Return the `still_frame` of a sample of some frames; both are uint8."""
    sample = frames[:: math.ceil(len(frames) / _NUM_STILL_SAMPLES)]
    return to_pixels(still_frame(to_tensor(sample), num_octaves)[0])


def feather_inward(mask: np.ndarray) -> np.ndarray:
    """Return alpha, float32 [H,W], that is 0 outside a mask and rises to 1 inside it."""
    return np.minimum(1, distance_to(~mask) / (_FEATHER_SIDES * min(mask.shape)))
