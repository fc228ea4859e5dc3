"""Tells a picture that falls apart from an edit to another sound scene.

Both change the whole scene at once. But what a failing generator leaves shows no things: DINOv2 finds its patches in a few random
patterns, such as blobs, noise and stripes. tools/benchmarks/bench_drift.py counts the misses and the false alarms.
"""

from collections import deque
from collections.abc import Iterator
from functools import cached_property
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.evaluation.metrics.patches import OTHER_SCENE_DISTANCE, Key, Patches, PatchFeatures, scene_distance

RUIN_SIMILARITY = 0.5
"""The mean cosine similarity to the patterns, from which a frame is a ruin. Most footage has 0.2, and smoke and rain have 0.45."""
BLURRED_LIGHTNESS = 0.6
"""Of `Patches.detail`. A frame that has less everywhere is a ruin too; a street in dense fog has over 1.5."""
MAX_FALLING_SECONDS = 3.0
"""Between a sound frame and a ruin. A slower change is an ordinary drift."""
MIN_SECONDS, MIN_FINAL_SECONDS = 2.0, 0.5
"""For which a ruin lasts, within a video and at its end. A whip pan or a hand before the lens is shorter."""
MIN_BLANK_SHARE = 0.25
"""Of a video of one scene, for which a blank ruin lasts at its end. Editors also cut or fade to black."""
BLANK_LIGHTNESS = 5.0
"""The most that a blank frame differs from black or white, in CIELAB's L."""
_GRID, _SIZE = (10, 10), (140, 140)


class Collapse(NamedTuple):
    """The last sound frame, and the first frame of the ruin."""

    sound: int
    first: int


class CollapseFinder:
    """Takes a few frames of each second, and finds the first collapse."""

    def __init__(self, features: PatchFeatures) -> None:
        self._features = features
        self._recent: deque[Key] = deque()
        self._ruin: tuple[Key, Key] | None = None
        self._is_blank = False
        self._is_edited = False
        self._found: Collapse | None = None

    def add(self, key: Key) -> None:
        """Take the next of those frames."""
        if self._found is not None:
            return
        while len(self._recent) > 1 and key.seconds - self._recent[0].seconds > MAX_FALLING_SECONDS:
            self._recent.popleft()
        if self._ruin is not None and not self._is_ruin(key.patches):
            self._end_ruin(key.seconds, np.inf if self._is_blank else MIN_SECONDS)
        elif self._ruin is not None:
            self._is_blank &= _is_blank(key.patches)
        elif self._recent and scene_distance(self._recent[0].patches, key.patches) > OTHER_SCENE_DISTANCE:
            self._begin_scene(key)
        self._recent.append(key)

    def finish(self, seconds: float) -> Collapse | None:
        """Give the first collapse of a video that ends at this time."""
        min_blank_seconds = np.inf if self._is_edited else max(MIN_SECONDS, MIN_BLANK_SHARE * seconds)
        self._end_ruin(seconds, min_blank_seconds if self._is_blank else MIN_FINAL_SECONDS)
        return self._found

    def _begin_scene(self, key: Key) -> None:
        if not self._is_ruin(key.patches):
            self._is_edited = True
        elif not self._is_ruin(self._recent[0].patches):
            self._ruin, self._is_blank = (self._recent[-1], key), _is_blank(key.patches)

    def _end_ruin(self, seconds: float, min_seconds: float) -> None:
        if self._ruin is not None and seconds - self._ruin[1].seconds >= min_seconds:
            self._found = Collapse(*(key.frame for key in self._ruin))
        self._ruin = None

    def _is_ruin(self, patches: Patches) -> bool:
        if patches.detail.max() < BLURRED_LIGHTNESS:
            return True
        return bool(np.average((patches.last @ self._patterns.T).max(axis=1), weights=patches.weights) >= RUIN_SIMILARITY)

    @cached_property
    def _patterns(self) -> np.ndarray:
        return np.concatenate([self._features(pattern, _GRID) for pattern in random_patterns()])


def random_patterns() -> Iterator[np.ndarray]:
    """Draw images that show nothing, uint8 [H,W,3]. NumPy keeps the numbers of a `RandomState` the same in all versions."""
    random = np.random.RandomState(0)

    def noise(rows: int, columns: int, saturation: float = 1.0, interpolation: int = cv2.INTER_CUBIC) -> np.ndarray:
        colors = saturation * random.rand(rows, columns, 3) + (1 - saturation) * random.rand(rows, columns, 1)
        return cv2.resize((255 * colors).astype(np.uint8), _SIZE, interpolation=interpolation)

    yield from (noise(side, side) for side in (1, 4, 12, 40, 140))  # from one color over blobs to snow
    yield from (cv2.GaussianBlur(noise(side, side, 0.4), (0, 0), 8) for side in (3, 7))  # fog
    yield from (noise(1, 24), noise(24, 1))  # streaks
    yield noise(24, 24, interpolation=cv2.INTER_NEAREST)  # blocks
    for side in (20, 40):  # burnt colors
        yield 255 * (noise(side, side, 0.3) > 127).astype(np.uint8)
    for places in np.indices(_SIZE):  # wavy stripes
        shares = (1 + np.sin(places / 1.5 + noise(5, 5)[..., 0] / 80))[..., None] / 2
        yield (shares * random.uniform(128, 255, 3) + (1 - shares) * random.uniform(0, 128, 3)).astype(np.uint8)


def _is_blank(patches: Patches) -> bool:
    lightness = patches.colors[:, 0]
    return bool(lightness.max() < BLANK_LIGHTNESS or lightness.min() > 100 - BLANK_LIGHTNESS)
