"""Procedural textures: factors float32 [H,W,3] near 1 by which a surface's color varies. They repeat without a seam."""

import cv2
import numpy as np
from scipy import fft


def noise(
    rng: np.random.Generator, shape: tuple[int, int], slope: float = 1.0, stretch: float = 1.0, longest_px: float = np.inf
) -> np.ndarray:
    """Periodic noise float32 [H,W] with mean 0 and deviation 1, whose amplitude falls as 1 / frequency^slope.

    Its features are `stretch` times as tall as wide, and those that are wider than `longest_px` get no stronger.
    """
    frequency = np.hypot(stretch * fft.fftfreq(shape[0])[:, None], fft.rfftfreq(shape[1])).astype(np.float32)
    frequency[0, 0] = np.inf
    spectrum = fft.rfft2(rng.standard_normal(shape, np.float32)) / np.maximum(frequency, 1 / longest_px) ** slope
    values = fft.irfft2(spectrum, shape)
    return (values - values.mean()) / values.std()


def mottle(rng: np.random.Generator, shape: tuple[int, int], contrast: float, slope: float = 1.0) -> np.ndarray:
    """Gray clouds."""
    return as_color(np.exp(contrast * noise(rng, shape, slope)))


def as_color(values: np.ndarray) -> np.ndarray:
    """Values [H,W] as gray float32 [H,W,3]."""
    return cv2.merge([values.astype(np.float32)] * 3)


def grain_of(photo: np.ndarray, contrast: float) -> np.ndarray:
    """The fine structure of a photo in linear colors, without its color and with a given deviation of its logarithm."""
    brightness = np.log(photo.mean(axis=2) + 0.01)
    return as_color(np.exp(contrast * (brightness - brightness.mean()) / brightness.std()))


def masonry(
    rng: np.random.Generator, counts: tuple[int, int], block_px: tuple[int, int], variation: float, joint: float
) -> np.ndarray:
    """Blocks in running bond, for bricks, ashlar, roof tiles and paving.

    Args:
        counts: blocks in a row, and rows, which must be even.
        block_px: the width and height of one.
        variation: how much blocks differ, as a deviation of the logarithm.
        joint: the brightness of the joints against that of the blocks.
    """
    width, height = block_px
    y, x = np.indices((counts[1] * height, counts[0] * width))
    x = (x + y // height % 2 * (width // 2)) % x.shape[1]
    shades = rng.normal(0, variation, (*counts[::-1], 1)) + rng.normal(0, variation / 5, (*counts[::-1], 1)) * [1, 0, -1]
    blocks = np.exp(shades).astype(np.float32)[y // height, x // width]
    blocks[(x % width == 0) | (y % height == 0)] = joint
    return blocks * mottle(rng, x.shape, 0.1, slope=0.7)


def wall_stains(
    rng: np.random.Generator, size_m: tuple[float, float], sills: list[tuple[float, float, float]], age: float
) -> np.ndarray:
    """The dirt of a wall: clouds, rain streaks, runs below the sills (left, right, height), splashes at the foot and repairs."""
    px_per_m = 12
    width, height = (fft.next_fast_len(round(side * px_per_m) + 8) for side in size_m)
    x = np.linspace(0, size_m[0], width, dtype=np.float32)
    z = np.linspace(size_m[1], 0, height, dtype=np.float32)[:, None]
    clouds = noise(rng, (height, width), 1.3)
    streaks = noise(rng, (height, width), 1.0, stretch=14, longest_px=12)

    exposure = 0.12 + 1.0 * np.exp((z - size_m[1]) / 1.2) + 0 * x
    for left, right, sill in sills:
        columns = slice(*np.searchsorted(x, (left - 0.15, right + 0.15)))
        exposure[:, columns] += rng.uniform(0.2, 1.1) * (z < sill) * np.exp(-np.abs(sill - z) / 0.7)
    dirt = 0.09 * clouds + 0.3 * exposure * (streaks + 0.8).clip(min=0) + np.exp(-z / 0.55) * (0.8 + 0.3 * clouds)
    for _ in range(rng.integers(5)):
        left, top = rng.integers(width), rng.integers(height)
        dirt[top : top + rng.integers(6, 30), left : left + rng.integers(6, 40)] += rng.normal(0, 0.14)
    return np.exp(-age * dirt[..., None] * np.float32([0.95, 1, 1.12]))


def road_stains(rng: np.random.Generator, width_m: float, length_m: float) -> np.ndarray:
    """The wear of a road, which runs lengthwise: wheel tracks, oil, trenches, sealed cracks and dirty gutters."""
    shape = (1536, 512)
    x = np.linspace(0, width_m, shape[1], dtype=np.float32)
    lane_m = width_m / max(2, round(width_m / 3.3))
    from_lane_center = np.abs(x % lane_m - lane_m / 2)
    lengthwise = noise(rng, shape, 1.15, stretch=9)
    clouds = noise(rng, shape, 1.0, stretch=0.8, longest_px=110)

    wear = 0.075 * lengthwise + 0.06 * clouds
    wear -= 0.11 * (noise(rng, shape, 0.9, stretch=1.5, longest_px=14) - 0.9).clip(min=0)  # spots of oil and damp
    wear += rng.uniform(0.06, 0.22) * np.exp(-(((from_lane_center - 0.8) / 0.3) ** 2))
    wear -= rng.uniform(0.03, 0.12) * np.exp(-((from_lane_center / 0.3) ** 2)) * (1 + 0.6 * clouds)
    wear -= np.exp(-np.minimum(x, width_m - x) / 0.4) * (0.25 + 0.15 * clouds)
    for _ in range(rng.integers(1, 4)):
        left = rng.integers(shape[1])
        wear[:, left : left + rng.integers(20, 110)] += rng.normal(0, 0.13)

    cracks = np.zeros(shape, np.uint8)
    for _ in range(rng.integers(6, 18)):
        rows = rng.integers(shape[0]) + np.arange(0, rng.uniform(4, 30) / length_m * shape[0], 2)
        columns = rng.integers(shape[1]) + rng.normal(0, 0.7, len(rows)).cumsum()
        path = np.round(16 * np.stack([columns, rows], axis=1)).astype(np.int32)
        cv2.polylines(cracks, [path], False, int(rng.integers(30, 110)), 1, cv2.LINE_AA, shift=4)
    return as_color(np.exp(1.5 * wear) * (1 - cracks / 255))


def ground_stains(rng: np.random.Generator, contrast: float, hue: tuple[float, float, float]) -> np.ndarray:
    """Patches of light and dark, and others that change the color by factors exp(`hue`): moss on paving, dry spots in a lawn."""
    patches = noise(rng, (256, 256), 1.1, longest_px=60)[..., None] * np.float32(hue)
    return mottle(rng, (256, 256), contrast) * np.exp(patches)
