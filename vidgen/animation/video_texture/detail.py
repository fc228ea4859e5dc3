"""Rebuilds the small frames of a model at full size, from space-time patches of its clip.

Each frame of the clip is split into the still scene and a *layer* over it: frame = color + transparency * still. A ripple is a
transparent layer, and a flame an opaque one. Only layers are copied, so the scene stays in its place.

At each key frame, overlapping patches of the drawn video are matched with the clip's and replaced by them, at the model's size and
then at twice that. Around the key frame, each match plays at full size, and fades into its neighbors in space and time.

Source: Kwatra et al., "Texture Optimization for Example-Based Synthesis", SIGGRAPH 2005; Heitz and Neyret, "High-Performance
By-Example Noise using a Histogram-Preserving Blending Operator", 2018, for blending without loss of contrast.
"""

import itertools
import math
from collections.abc import Callable, Iterator, Sequence

import cv2
import numpy as np
import torch
from numpy.lib.stride_tricks import sliding_window_view
from torch import Tensor
from torch.nn import functional as F

from vidgen.media.imaging.masks import blurred
from vidgen.models.networks import patches
from vidgen.models.networks.clip_pyramid import SceneStatistics

MAX_KEY_INTERVAL = 8
_STRIDE = 4
"""Distance of patches on each level, in its pixels; they are twice as wide."""
_NUM_COMPONENTS, _NUM_STILL_COMPONENTS = 28, 12
_STILL_WEIGHT = 0.5
"""How much the still scene counts in a match, relative to the change; it keeps patches in places like their own."""
_CONTRAST_WEIGHT = 1.5
_REPEAT_PENALTY = 2.0
_NUM_SEARCHES = 6
_FADING_SHARE = 0.3
"""How much fading between key frames may add to the clip's own change from frame to frame, in variance."""
_MAX_GAIN = 2.0
_FAINT_DEVIATION = 0.1
"""In units of -1..1."""
_OPAQUE_LEVELS = 30.0
"""A difference from the still scene at which a layer hides most of it."""


class _Blocks:
    """The squares of a video [T,H,W,C] that reach `reach` pixels from every `step`-th corner of its pixels."""

    def __init__(self, video: np.ndarray, reach: int, step: int = 1) -> None:
        padded = np.pad(video, [(0, 0), (reach, reach), (reach, reach), (0, 0)], mode="symmetric")
        self._squares = sliding_window_view(padded, (1, 2 * reach, 2 * reach, video.shape[3]))[:, ::step, ::step, 0, 0]

    def take(self, places: np.ndarray, delay: int) -> np.ndarray:
        """Return the squares, float32 [rows,columns,S,S,C], some frames after `places` [3,rows,columns] of (frame, row, column)."""
        frames, rows, columns = places
        return self._squares[frames + delay, rows, columns].astype(np.float32)

    def rebuild(self, places: np.ndarray, delays: Sequence[int], still: np.ndarray) -> np.ndarray:
        """Blend the squares of a video of layers into frames [len(delays),h,w,3]."""
        return _over(np.stack([_overlap_add(self.take(places, delay)) for delay in delays]), still)


class _PatchIndex:
    """The patches of a clip at one size, prepared for search.

    Args:
        layers: float32 [T,h,w,4]. still: float32 [h,w,3].
        centers: the frames that can be matched.
        offsets: of the frames of a patch from its center.
    """

    def __init__(self, layers: np.ndarray, still: np.ndarray, centers: range, offsets: Sequence[int]) -> None:
        self._centers, self._offsets = centers, offsets
        self._blocks = _Blocks(layers, _STRIDE)
        frames = _over(layers, still)
        self._basis = _patch_basis(frames[:: max(1, offsets[-1])] - still, len(offsets), _NUM_COMPONENTS)
        self._still_basis = _STILL_WEIGHT * _patch_basis(still[None], 1, _NUM_STILL_COMPONENTS)
        self._keys = torch.stack([self._describe(frames[np.add(center, offsets)], still, stride=1) for center in centers])

    def _describe(self, frames: np.ndarray, still: np.ndarray, stride: int) -> Tensor:
        """Describe patches by their picture, the scene behind them, and their contrast, without which dull ones match best."""
        picture = _project(frames - (1 - _STILL_WEIGHT) * still, self._basis, stride)
        scene = _project(still[None], self._still_basis, stride)
        contrast = _project(frames - still, self._basis[1:], stride).norm(dim=2, keepdim=True)
        return torch.cat([picture, scene, _CONTRAST_WEIGHT * contrast], dim=2)

    def match(
        self, frames: np.ndarray, still: np.ndarray, guess: np.ndarray | None, used: np.ndarray | None, generator: torch.Generator
    ) -> np.ndarray:
        """Find places, int64 [3,rows,columns], whose patches resemble those of some frames, and agree where they overlap.

        Args:
            guess: where the search starts; by default each patch in its own place.
            used: the places of the previous key frame. They are avoided, since playing them again would stutter.
        """
        penalties = torch.ones(self._keys.shape[:3])
        if used is not None:
            reaches = self._offsets[-1], _STRIDE // 2, _STRIDE // 2
            near = np.array(list(itertools.product(*(range(-reach, reach + 1) for reach in reaches))))
            penalties[tuple(self._key_places(used.reshape(3, -1, 1) + near.T[:, None]))] = _REPEAT_PENALTY
        places = self._search(self._describe(frames, still, _STRIDE), guess, penalties, generator)
        agreeing = self._blocks.rebuild(places, self._offsets, still)
        return self._search(self._describe(agreeing, still, _STRIDE), places, penalties, generator)

    def _key_places(self, places: np.ndarray) -> Tensor:
        """Return the nearest indices [3,N] into the keys for places [3,...] in the clip."""
        shifted = places.reshape(3, -1) - [[self._centers.start], [0], [0]]
        return torch.from_numpy(shifted.clip(0, np.reshape(self._keys.shape[:3], (3, 1)) - 1))

    def _search(self, queries: Tensor, guess: np.ndarray | None, penalties: Tensor, generator: torch.Generator) -> np.ndarray:
        rows, columns, _ = queries.shape
        num_centers, height, width, _ = self._keys.shape
        queries = queries.flatten(0, 1)
        places = self._key_places(_STRIDE * np.indices((1, rows, columns)) if guess is None else guess)
        # The best match is often in the same place at another time, which a random search seldom tries.
        in_place = slice(None), places[1], places[2]
        places[0] = (penalties[in_place] * (self._keys[in_place] - queries).square().sum(dim=2)).argmin(dim=0)
        matches = patches.Matches(places, (1, rows, columns), (num_centers, height, width))
        patches.search(matches, queries, self._keys.flatten(0, 2), penalties.flatten(), _NUM_SEARCHES, generator, stride=_STRIDE)
        matches.places[0] += self._centers.start
        return matches.places.view(3, rows, columns).numpy()


class ClipDetail:
    """The patches of a clip.

    Args:
        frames: uint8 [T,H,W,3].
        still: float32 [H,W,3], in levels.
        factor: pixels along the side of one of the model's; even.
        scene: the model's statistics of the clip.
    """

    def __init__(self, frames: np.ndarray, still: np.ndarray, factor: int, scene: SceneStatistics) -> None:
        self._factor = factor
        self._interval = min(_key_interval(scene), len(frames) // 4)
        spacing = self._interval // 2
        self._offsets = sorted({-spacing, 0, spacing})
        centers = range(self._interval - 1, len(frames) - self._interval + 1)
        half = factor // 2
        layers = _split_layers(frames, still, factor, self._interval)
        coarse, fine = (np.stack([_reduce(layer, cell) for layer in layers]) for cell in (factor, half))
        self._coarse = _PatchIndex(coarse, _reduce(still, factor), centers, self._offsets)
        self._fine = _PatchIndex(fine, _reduce(still, half), centers, self._offsets)
        self._coarse_at_fine_size = _Blocks(fine, 2 * _STRIDE, step=2)
        self._fine_at_full_size = _Blocks(layers, half * _STRIDE, step=half)

    def render(
        self,
        drawn: Callable[[int], np.ndarray],
        still: np.ndarray,
        scene: SceneStatistics,
        num_frames: int,
        *,
        loop: bool,
        seed: int,
    ) -> Iterator[np.ndarray]:
        """Yield the frames at full size, float32 [H,W,3] in levels.

        Args:
            drawn: gives a frame [h,w,3] of the model in levels by its number, also a few before the first and after the last.
            still, scene: what the model draws in.
        """
        generator = torch.Generator().manual_seed(seed)
        coarse_still, fine_still = _reduce(still, self._factor), _reduce(still, self._factor // 2)
        model_share = _model_share(scene)

        def match(index: int, used: np.ndarray | None) -> np.ndarray:
            frames = np.stack([drawn(index + offset) for offset in self._offsets])
            coarse_used = None if used is None else used[:, ::2, ::2] // np.reshape([1, 2, 2], (3, 1, 1))
            places = self._coarse.match(frames, coarse_still, None, coarse_used, generator)
            frames = self._coarse_at_fine_size.rebuild(places, self._offsets, fine_still)
            return self._fine.match(frames, fine_still, _double_places(places), used, generator)

        num_intervals = math.ceil(num_frames / self._interval)
        key_frames = (number * num_frames // num_intervals for number in range(num_intervals + 1))
        before = first = match(0, None)
        for start, stop in itertools.pairwise(key_frames):
            after = first if loop and stop == num_frames else match(stop, before)
            for index in range(start, stop):
                share = (index - start) / (stop - start)
                frame = self._blend(still, [(before, index - start, 1 - share), (after, index - stop, share)])
                yield frame + _enlarge(model_share * (drawn(index) - _reduce(frame, self._factor)), self._factor)
            before = after

    def _blend(self, still: np.ndarray, sources: list[tuple[np.ndarray, int, float]]) -> np.ndarray:
        """Blend the patches of some (places, frames since their key frame, weight), and restore the contrast that this loses."""
        blocks = [(self._fine_at_full_size.take(places, delay), weight) for places, delay, weight in sources if weight]
        layer = _overlap_add(np.sum([weight * squares for squares, weight in blocks], axis=0))
        wanted = _overlap_add(np.sum([weight * _gradient_power(squares) for squares, weight in blocks], axis=0))
        sigma = self._factor / 2
        gain = np.sqrt(blurred(wanted, sigma) / blurred(_gradient_power(layer), sigma)).clip(1, _MAX_GAIN)[..., None]
        return _over(layer + (gain - 1) * (layer - blurred(layer, sigma)), still)


def _split_layers(frames: np.ndarray, still: np.ndarray, factor: int, key_interval: int) -> np.ndarray:
    """Return the layers of frames, int16 [T,H,W,4]: color in levels, and transparency from 0 to 255."""
    differences = np.stack([_reduce(cv2.absdiff(frame.astype(np.float32), still), factor).max(axis=2) for frame in frames])
    usual = np.median(differences, axis=0)  # inside a fire, the still scene is itself a flame
    steps = [_reduce(cv2.absdiff(*pair), factor).max(axis=2) for pair in itertools.pairwise(frames)]
    # What drifts much more slowly than patches are replaced would jitter, like a pot that sways above a fire. It is held still.
    pace = key_interval * blurred(np.median(steps, axis=0), 1) / (blurred(usual, 1) + 1e-3)
    held = _enlarge(1 - np.minimum(1, pace) ** 2, factor)[..., None]
    layers = np.empty((*frames.shape[:3], 4), np.int16)
    for frame, difference, layer in zip(frames, differences, layers, strict=True):
        cover = blurred(np.maximum(difference, usual), 1) / _OPAQUE_LEVELS
        layer[..., 3] = np.rint(255 * _enlarge(1 / (1 + cover**4), factor))
        behind = still + held * (frame - still)
        layer[..., :3] = np.rint(frame - layer[..., 3:] * behind / 255)
    return layers


def _over(layers: np.ndarray, still: np.ndarray) -> np.ndarray:
    return layers[..., :3] + layers[..., 3:] * (still / 255)


def _gradient_power(images: np.ndarray) -> np.ndarray:
    """Return the squared gradient [...,H,W,1] of the green of images [...,H,W,3]; it is never zero."""
    down, across = np.gradient(images[..., 1], axis=(-2, -1))
    return (down**2 + across**2 + 1e-3)[..., None]


def _overlap_add(blocks: np.ndarray) -> np.ndarray:
    """Blend blocks [rows,columns,2S,2S,C] that are S pixels apart with a Hann window, from the first center to the last."""
    rows, columns, side, _, channels = blocks.shape
    half = side // 2
    hann = np.sin(np.pi * (np.arange(side, dtype=np.float32) + 0.5) / side) ** 2
    weighted = blocks * np.dstack([np.outer(hann, hann)] * channels)
    strips = weighted[:-1, :, half:] + weighted[1:, :, :half]
    tiles = strips[:, :-1, :, half:] + strips[:, 1:, :, :half]
    return tiles.swapaxes(1, 2).reshape((rows - 1) * half, (columns - 1) * half, channels)


def _double_places(places: np.ndarray) -> np.ndarray:
    """Return the same matches at twice the size; each new patch continues the one before it."""
    doubled = places.repeat(2, axis=1).repeat(2, axis=2)[:, :-1, :-1]
    doubled[1:] = 2 * doubled[1:] + _STRIDE * (np.indices(doubled.shape[1:]) % 2)
    return doubled


def _patch_basis(video: np.ndarray, num_frames: int, num_components: int) -> Tensor:
    """Return the principal components of the patches of a video [T,h,w,3], as filters for `_project`."""
    volume = torch.from_numpy(video).permute(3, 0, 1, 2)
    return patches.principal_patches(volume, (num_frames, 2 * _STRIDE, 2 * _STRIDE), num_components).flatten(1, 2)


def _project(frames: np.ndarray, basis: Tensor, stride: int) -> Tensor:
    """Describe the patches of a few frames [T,h,w,3] around every `stride`-th corner of their pixels: [rows,columns,K]."""
    padded = np.pad(frames, [(0, 0), (_STRIDE, _STRIDE), (_STRIDE, _STRIDE), (0, 0)], mode="symmetric")
    return F.conv2d(torch.from_numpy(padded).permute(3, 0, 1, 2).flatten(0, 1), basis, stride=stride).permute(1, 2, 0)


def _reduce(image: np.ndarray, factor: int) -> np.ndarray:
    return cv2.resize(image.astype(np.float32), None, fx=1 / factor, fy=1 / factor, interpolation=cv2.INTER_AREA)


def _enlarge(image: np.ndarray, factor: int) -> np.ndarray:
    return cv2.resize(image, None, fx=factor, fy=factor, interpolation=cv2.INTER_CUBIC)


def _model_share(scene: SceneStatistics) -> np.ndarray:
    """Return how much of the broad colors comes from the model, [h,w,1].

    Patches give truer shapes to what is opaque and quick. The model is smoother in time, and keeps the strength of faint changes.
    """
    slow = scene.correlation(scene.num_levels - 1) ** 2
    return torch.maximum(slow, _faintness(scene))[0, 0, :, :, None].numpy()


def _faintness(scene: SceneStatistics) -> Tensor:
    """Return 1 where the change is faint, like ripples and rain, and 0 where it is strong; [1,1,h,w]."""
    return 1 / (1 + (scene.total_deviation(scene.num_levels - 1) / _FAINT_DEVIATION) ** 4)


def _key_interval(scene: SceneStatistics) -> int:
    """Return the distance of key frames: one for flames, which are new in each frame, and more for what is slow.

    Faint patches add up without ghosts, so they play as long as possible, and a ripple or a drop goes on its way.
    """
    finest = scene.num_levels - 1
    variance = scene.deviation(finest).square()
    if (variance * _faintness(scene)).sum() > variance.sum() / 2:
        return MAX_KEY_INTERVAL
    correlation = float((variance * scene.correlation(finest)).sum() / variance.sum())
    for interval in range(1, MAX_KEY_INTERVAL):
        lost_by_fading = correlation * (1 - math.cos(math.pi / 2 / interval))
        if lost_by_fading <= _FADING_SHARE * (1 - correlation):
            return interval
    return MAX_KEY_INTERVAL
