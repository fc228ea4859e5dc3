"""Asphalt, paving and grass from above, as factors float32 [H,W] on their color. They repeat, and the road runs along a column."""

from collections.abc import Iterator

import cv2
import numpy as np

from street_library.textures import masonry, noise

TEXELS_PER_M = 80
_ASPHALT = (3072, 1024)
_TILE = (768, 768)
_BLOCKS_PX = ((32, 32), (24, 48), (16, 32), (48, 48))
"""Width and length of slabs and pavers."""
_TAR = 0.76


def grounds() -> Iterator[tuple[str, np.ndarray]]:
    """Yield each texture with its name."""
    rng = np.random.default_rng(0)
    yield "asphalt-0", asphalt(rng)
    yield "grass-0", grass(rng)
    for number, block_px in enumerate(_BLOCKS_PX):
        yield f"paving-{number}", paving(rng, block_px)


def asphalt(rng: np.random.Generator) -> np.ndarray:
    """Make grit, the streaks that wheels leave, spots of oil, and repairs."""
    grit = noise(rng, _ASPHALT, 0.15, stretch=2.5, longest_px=12)
    streaks = noise(rng, _ASPHALT, 1.3, stretch=22, longest_px=130)
    clouds = noise(rng, _ASPHALT, 1.7, stretch=2, longest_px=260)
    spots = (noise(rng, _ASPHALT, 1.5, stretch=2, longest_px=30) - 2.1).clip(min=0)
    factors = np.exp(0.046 * grit + 0.022 * streaks + 0.018 * clouds - 0.12 * spots).astype(np.float32)
    for mark in [_patch] * 7 + [_crack] * 12 + [_manhole] * 4:
        own = mark(rng)
        top, left = rng.integers(np.subtract(_ASPHALT, own.shape))
        factors[top : top + len(own), left : left + own.shape[1]] *= own
    return factors


def paving(rng: np.random.Generator, block_px: tuple[int, int]) -> np.ndarray:
    """Make rows of blocks along the road, whose joints are more or less dirty."""
    width, length = block_px
    blocks = masonry(rng, (_TILE[0] // length, _TILE[1] // width), (length, width), 0.06, joint=0.4).mean(axis=2).T
    dirt = noise(rng, _TILE, 1.2, stretch=2, longest_px=200)
    return blocks ** (0.6 - 0.15 * dirt) * np.exp(0.04 * dirt)


def grass(rng: np.random.Generator) -> np.ndarray:
    """Make tufts and worn spots. Tufts stand upright, so each hides a long strip of the ground."""
    tufts = noise(rng, _TILE, 0.35, stretch=6, longest_px=16)
    return np.exp(0.15 * tufts + 0.1 * noise(rng, _TILE, 1.5, stretch=2, longest_px=160))


def _patch(rng: np.random.Generator) -> np.ndarray:
    """Make newer or older asphalt, with a joint of tar around it."""
    rows, columns = (TEXELS_PER_M * rng.uniform([1.2, 0.6], [9, 2])).astype(int)
    factors = np.full((rows, columns), rng.uniform(0.9, 1.07), np.float32)
    return cv2.rectangle(factors, (0, 0), (columns - 1, rows - 1), (rng.uniform(_TAR, 1),), 3)


def _crack(rng: np.random.Generator) -> np.ndarray:
    """Make a sealed crack that wanders along or across the road."""
    length_px = int(TEXELS_PER_M * rng.uniform(2, 9))
    along = np.arange(0, length_px, 6)
    aside = (TEXELS_PER_M / 2 + rng.normal(0, 1.3, len(along)).cumsum()).clip(0, TEXELS_PER_M - 1)
    points = np.stack([aside, along], axis=1).astype(np.int32)
    factors = cv2.polylines(np.ones((length_px, TEXELS_PER_M), np.float32), [points], False, (rng.uniform(_TAR, 0.9),), 2)
    return factors.T if rng.random() < 0.3 else factors


def _manhole(rng: np.random.Generator) -> np.ndarray:
    """Make a ribbed cover of iron in a ring of concrete."""
    radius_px = int(0.4 * TEXELS_PER_M)
    y, x = np.mgrid[-radius_px : radius_px + 1, -radius_px : radius_px + 1]
    radii = np.hypot(x, y) / radius_px
    cover = rng.uniform(0.68, 0.8) + 0.16 * ((x // 4 + y // 4) % 2)
    return np.select([radii < 0.7, radii < 0.8, radii < 1], [cover, 0.65, 1.15], 1).astype(np.float32)
