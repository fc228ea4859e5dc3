"""Find sky, water and smoke: a linear head on the features of DINOv2, with outlines refined at the size of the photo."""

from __future__ import annotations

import math
from pathlib import Path

import cv2
import numpy as np
import safetensors.numpy
import torch

from vidgen.imaging.areas import connected_to
from vidgen.imaging.conditions import resize_image
from vidgen.imaging.masks import components, distance_to, grown
from vidgen.imaging.pixels import to_tensor
from vidgen.single_image.cinemagraph.grids import coordinates, extent, grid_size, sampled, smoothed
from vidgen.single_image.cinemagraph.regions import SUBSTANCES, RegionKind, resize_regions
from vidgen.single_image.images import resize_mask
from vidgen.weights import hub

CLASSES = ("still", "sky", "lake", "sea", "river", "fall", "smoke", "lightning")
"""Outputs of the head; all but the last are kinds."""
_NUM_PATCHES = 32
"""Along the extent of the photo."""
_MAX_ASPECT, _MAX_TILES = 3.5, 8
"""DINOv2 recognizes little in wider images; each tile takes about a second."""
_MIN_AREA = 0.01
"""Share of the photo below which a finding is more likely an error than the subject."""
_CERTAIN = 0.8
"""Probability that a region must reach somewhere."""

_CLOUD_CELLS = 32
_CLOUD_LEVELS = 5
"""Between neighboring cells, from which the sky has a cloud there."""
_MIN_CLOUD_AREA = 0.01

_OUTLINE_CELLS = 960
_NUM_COLORS = 48
_COLOR_REACH_EXTENTS = 0.04
"""Outlines are refined by the colors within this distance, a little more than a patch."""
_SPECK_EXTENTS = 0.001
_NUM_MEAN_FIELD_STEPS = 3
_NUM_COLOR_SAMPLES = 10_000
_LAB_WEIGHTS = np.array([1, 2, 2], np.float32)
"""8-bit Lab overstates lightness."""

_THIN_EXTENTS, _THIN_LEVELS = 0.014, 10
"""Twigs and masts: their greatest width, and their least contrast."""
_SKY_LIGHT_CELLS = 120
_SILHOUETTE = 0.7
"""Share of the brightness of the sky close by; clouds darken more gradually."""

_SUN_EXTENTS = 0.08
"""Greatest radius of an overexposed sun."""
_SUN_LEVELS, _SUN_RANGE_LEVELS = 220, 10
"""Its least brightness, and how far it may be below the brightest place."""
_GLOW_RADII = 2

_WATER_CELLS = 240
_WATER_REACH_EXTENTS = 0.04
_FALL_SHARE = 0.8
"""Of the probability of water, from which a place is a fall."""


def find_regions(photo: np.ndarray) -> np.ndarray:
    """The `RegionKind` of each pixel of a photo, uint8 [H,W,3] -> uint8 [H,W]. With lightning, all is still: bolts do not drift.

    Raises:
        CheckpointError: DINOv2 is not in the cache and cannot be downloaded.
    """
    head = safetensors.numpy.load(Path(__file__).with_name("head.safetensors").read_bytes())
    scores = torch.from_numpy(features(photo) @ head["weight"].T + head["bias"])
    return refined(scores.softmax(2).numpy(), photo)


def has_clouds(photo: np.ndarray, sky: np.ndarray) -> bool:
    """Whether the sky, bool [H,W], has enough contrast from left to right for a drift to show."""
    size = grid_size(sky.shape, _CLOUD_CELLS)
    inside = resize_mask(sky.astype(np.float32), size) > 0.999
    steps = np.abs(np.diff(resize_mask(photo, size).astype(int), axis=1)).max(2)
    return bool(((steps > _CLOUD_LEVELS) & inside[:, 1:] & inside[:, :-1]).mean() > _MIN_CLOUD_AREA)


def features(photo: np.ndarray, num_patches: int = _NUM_PATCHES) -> np.ndarray:
    """DINOv2's features of a photo, float32 [h,w,384], with about `num_patches` squared for it, or for each tile of a panorama."""
    network = hub.load(hub.DINOV2)
    num_tiles = min(_MAX_TILES, math.ceil(photo.shape[1] / photo.shape[0] / _MAX_ASPECT))
    tiles = np.array_split(photo, num_tiles, axis=1)
    height, width = (network.patch * max(2, round(side * num_patches / extent(tiles[0].shape))) for side in tiles[0].shape[:2])
    with torch.inference_mode():
        found = [network(to_tensor(resize_image(tile, (height, width)))[None])[0] for tile in tiles]
    return torch.cat(found, 2).permute(1, 2, 0).numpy()


def refined(probabilities: np.ndarray, photo: np.ndarray) -> np.ndarray:
    """Regions at the size of a photo from the probabilities of `CLASSES` on a coarse grid, [h,w,8]."""
    size = photo.shape[0], photo.shape[1]
    regions = np.zeros(size, np.uint8)
    if (probabilities[..., CLASSES.index("lightning")] > 0.5).mean() > _MIN_AREA:
        return regions
    probabilities = _without_wet_rock(probabilities, photo)
    coarse = np.dstack([probabilities[..., kinds].sum(2) for kinds in ([RegionKind.STILL], *SUBSTANCES.values())])
    small = resize_image(photo, grid_size(size, _OUTLINE_CELLS))
    substances = resize_mask(snapped(coarse, small), size).argmax(2)
    for index, (name, kinds) in enumerate(SUBSTANCES.items(), 1):
        mask = connected_to(resize_mask(coarse[..., index], size) > _CERTAIN, substances == index)
        if name == "sky":
            mask &= ~(_thin_things(photo, mask) | _sun(photo, mask))
        np.copyto(regions, _kinds_of_water(probabilities, mask) if name == "water" else np.uint8(kinds[0]), where=mask)
    return regions * ((regions > 0).mean() > _MIN_AREA)


def _without_wet_rock(probabilities: np.ndarray, photo: np.ndarray) -> np.ndarray:
    """To DINOv2, the rock around a fall is part of it. Falling water is white, so what is much darker than the fall is still."""
    fall = probabilities[..., RegionKind.FALL]
    light = resize_image(photo, probabilities.shape[:2]).max(2) + 1.0
    light_of_fall = np.average(light, weights=fall**4 + 1e-12)  # where it is surest
    rock = fall * (1 - light / light_of_fall).clip(0)
    result = probabilities.copy()
    result[..., RegionKind.FALL] -= rock
    result[..., RegionKind.STILL] += rock
    return result


def snapped(coarse: np.ndarray, photo: np.ndarray) -> np.ndarray:
    """Probabilities [h,w,K] at the size of a photo, where each pixel agrees with the pixels of its color around it.

    Each step is belief = sqrt(coarse) * votes^2, and the result is not normalized.

    Source: mean-field steps of a dense CRF (Krähenbühl and Koltun, NeurIPS 2011).
    """
    grid = _BilateralGrid(photo, coarse.shape)
    prior = np.sqrt(resize_mask(coarse, (photo.shape[0], photo.shape[1])) + 1e-4)
    belief = prior**4
    summing = np.ones((coarse.shape[2], coarse.shape[2]))
    for _ in range(_NUM_MEAN_FIELD_STEPS):
        belief /= cv2.transform(belief, summing) + 1e-12
        belief = prior * smoothed(grid.votes(belief), _SPECK_EXTENTS) ** 2
    return belief


class _BilateralGrid:
    """A coarse plane for each of a photo's main colors. The planes lie one below the other, so that one image holds them all."""

    def __init__(self, photo: np.ndarray, size: tuple[int, ...]) -> None:
        self._rows, self._columns = rows, columns = size[:2]
        cells_per_pixel = columns / photo.shape[1], rows / photo.shape[0]
        places = ((coordinates(photo.shape) + 0.5) * cells_per_pixel - 0.5).clip(0, (columns - 1, rows - 1))
        places[..., 1] += _color_clusters(photo) * rows
        self._places = places.astype(np.float32)
        x, y = places.round().astype(np.intp).reshape(-1, 2).T
        self._cells = y * columns + x

    def votes(self, belief: np.ndarray) -> np.ndarray:
        """The mean belief [H,W,K] of the nearby pixels of each pixel's color: splat, blur and slice."""
        num_cells = _NUM_COLORS * self._rows * self._columns
        sums = np.column_stack([np.bincount(self._cells, part.ravel(), num_cells) for part in cv2.split(belief)])
        planes = sums.reshape(_NUM_COLORS, self._rows, self._columns, -1)
        votes = np.vstack([smoothed(plane, _COLOR_REACH_EXTENTS) for plane in planes]) + 1e-3
        return sampled(votes / votes.sum(2, keepdims=True), self._places)


def _color_clusters(photo: np.ndarray) -> np.ndarray:
    """For each pixel the nearest of the photo's main colors by k-means, [H,W]."""
    lab = cv2.cvtColor(photo, cv2.COLOR_RGB2LAB) * _LAB_WEIGHTS
    samples = np.random.default_rng(0).choice(lab.reshape(-1, 3), _NUM_COLOR_SAMPLES)
    cv2.setRNGSeed(0)
    ten_steps = cv2.TERM_CRITERIA_MAX_ITER, 10, 0
    _, _, centers = cv2.kmeans(samples, _NUM_COLORS, np.empty(0), ten_steps, 1, cv2.KMEANS_PP_CENTERS)
    # |color - center|^2 is least where color.center - |center|^2 / 2 is greatest. Row by row, to save memory.
    return np.stack([(row @ centers.T - np.square(centers).sum(1) / 2).argmax(1) for row in lab])


def _thin_things(photo: np.ndarray, sky: np.ndarray) -> np.ndarray:
    """Branches, masts, wires and birds before the sky, bool [H,W]: darker than both sides, and attached or nearly black."""
    side_pixels = 2 * round(_THIN_EXTENTS * extent(sky.shape) / 2) + 1
    light = np.maximum.reduce(cv2.split(photo))  # in which blue gaps between clouds are not dark
    contrast = cv2.subtract(cv2.medianBlur(light, max(3, side_pixels)), light)
    is_attached = distance_to(~sky) < side_pixels
    is_clear = contrast > np.where(is_attached, 2 * _THIN_LEVELS, light // 2)
    thin = connected_to(is_clear, contrast > _THIN_LEVELS)
    return grown(thin | _silhouettes(light, sky), 1)  # the median misses where they join something wider


def _silhouettes(light: np.ndarray, sky: np.ndarray) -> np.ndarray:
    """What is much darker than the sky around it, though it may be too wide for a median."""
    size = grid_size(sky.shape, _SKY_LIGHT_CELLS)
    sums, area = (smoothed(resize_mask(part.astype(np.float32), size), _THIN_EXTENTS) for part in (light * sky, sky))
    return sky & (light < resize_mask(_SILHOUETTE * sums / (area + 1e-6) - _THIN_LEVELS, sky.shape[:2]))


def _sun(photo: np.ndarray, sky: np.ndarray) -> np.ndarray:
    """The sun or moon with its glow, bool [H,W]: all that is brightest in the sky, if that is nearly white and one small disk."""
    light = cv2.medianBlur(cv2.cvtColor(photo, cv2.COLOR_RGB2GRAY), 5) * sky
    is_brightest = light > max(_SUN_LEVELS, int(light.max()) - _SUN_RANGE_LEVELS)
    disk = np.zeros_like(light)
    if (points := cv2.findNonZero(is_brightest.view(np.uint8))) is not None:
        (x, y), radius = cv2.minEnclosingCircle(points)
        is_solid = len(points) > radius**2  # a third of the circle
        if radius < _SUN_EXTENTS * extent(sky.shape) and is_solid:
            cv2.circle(disk, (round(x), round(y)), round(_GLOW_RADII * radius), 1, cv2.FILLED)
    return disk.view(bool)


def _kinds_of_water(probabilities: np.ndarray, water: np.ndarray) -> np.ndarray:
    """The kind of each pixel of the water, uint8 [H,W]. A body of water is of one kind, apart from its falls."""
    size = grid_size(water.shape, _WATER_CELLS)
    votes = resize_mask(smoothed(probabilities[..., SUBSTANCES["water"]], _WATER_REACH_EXTENTS), size)
    kinds = np.full(size, RegionKind.LAKE, np.uint8)
    for body in components(resize_mask(water.astype(np.float32), size) > 0):
        lake, sea, river, fall = votes[body.window][body.mask].sum(axis=0, dtype=float)
        totals = {RegionKind.LAKE: lake, RegionKind.SEA: sea, RegionKind.RIVER: river + fall}
        kinds[body.window][body.mask] = max(totals, key=totals.__getitem__)
    falls = votes[..., SUBSTANCES["water"].index(RegionKind.FALL)]
    kinds[falls > _FALL_SHARE * votes.sum(2)] = RegionKind.FALL
    return resize_regions(kinds, water.shape)
