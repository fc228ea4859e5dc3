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
from vidgen.imaging.pixels import to_tensor
from vidgen.single_image.cinemagraph.grids import blurred, coordinates, distance_to, extent, grid_size, sampled
from vidgen.single_image.cinemagraph.regions import SUBSTANCES, Kind, resize_regions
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
_NUM_COLORS, _REACH = 48, 0.04
"""Outlines are refined by the colors within this share of the extent, a little more than a patch."""
_SUN = 0.08
"""Greatest radius of an overexposed sun, as a share of the extent."""
_THIN, _FAINT = 0.014, 10
"""Twigs and masts: their greatest width as a share of the extent, and their least contrast in levels of 255."""
_SILHOUETTE = 0.7
"""Share of the brightness of the sky close by; clouds darken more gradually."""


def find_regions(photo: np.ndarray) -> np.ndarray:
    """The `Kind` of each pixel of a photo, uint8 [H,W,3] -> uint8 [H,W]. With lightning, all is still: bolts do not drift.

    Raises:
        CheckpointError: DINOv2 is not in the cache and cannot be downloaded.
    """
    head = safetensors.numpy.load(Path(__file__).with_name("head.safetensors").read_bytes())
    scores = torch.from_numpy(features(photo) @ head["weight"].T + head["bias"])
    return refined(scores.softmax(2).numpy(), photo)


def has_clouds(photo: np.ndarray, sky: np.ndarray) -> bool:
    """Whether the sky, bool [H,W], has enough contrast from left to right for a drift to show."""
    size = grid_size(sky.shape, _NUM_PATCHES)
    inside = resize_mask(sky.astype(np.float32), size) > 0.999
    steps = np.abs(np.diff(resize_mask(photo, size).astype(int), axis=1)).max(2)
    return bool(((steps > _FAINT / 2) & inside[:, 1:] & inside[:, :-1]).mean() > _MIN_AREA)


def features(photo: np.ndarray, num_patches: int = _NUM_PATCHES) -> np.ndarray:
    """DINOv2's features of a photo, float32 [h,w,384], with about `num_patches` squared for it, or for each tile of a panorama."""
    network = hub.load(hub.DINOV2)
    tiles = np.array_split(photo, min(_MAX_TILES, math.ceil(photo.shape[1] / photo.shape[0] / _MAX_ASPECT)), axis=1)
    height, width = (network.patch * max(2, round(side * num_patches / extent(tiles[0].shape))) for side in tiles[0].shape[:2])
    with torch.inference_mode():
        found = [network(to_tensor(resize_image(tile, (height, width)))[None])[0] for tile in tiles]
    return torch.cat(found, 2).permute(1, 2, 0).numpy()


def refined(probabilities: np.ndarray, photo: np.ndarray) -> np.ndarray:
    """Regions at the size of a photo from the probabilities of `CLASSES` on a coarse grid, [h,w,8]."""
    size = photo.shape[0], photo.shape[1]
    regions = np.zeros(size, np.uint8)
    if (probabilities[..., -1] > 0.5).mean() > _MIN_AREA:
        return regions
    probabilities = _without_wet_rock(probabilities, photo)
    coarse = np.dstack([probabilities[..., kinds].sum(2) for kinds in ([Kind.STILL], *SUBSTANCES.values())])
    small = resize_image(photo, grid_size(size, 960))
    substances = resize_mask(_snapped(coarse, small), size).argmax(2)
    for index, (name, kinds) in enumerate(SUBSTANCES.items(), 1):
        mask = connected_to(resize_mask(coarse[..., index], size) > _CERTAIN, substances == index)
        if name == "sky":
            mask &= ~(_thin_things(photo, mask) | _sun(photo, mask))
        np.copyto(regions, _kinds_of_water(probabilities, mask) if name == "water" else np.uint8(kinds[0]), where=mask)
    return regions * ((regions > 0).mean() > _MIN_AREA)


def _without_wet_rock(probabilities: np.ndarray, photo: np.ndarray) -> np.ndarray:
    """To DINOv2, the rock around a fall is part of it. Falling water is white, so what is much darker than the fall is still."""
    fall, light = probabilities[..., Kind.FALL], resize_image(photo, probabilities.shape[:2]).max(2) + 1.0
    rock = fall * (1 - light / np.average(light, weights=fall**4 + 1e-12)).clip(0)
    result = probabilities.copy()
    result[..., Kind.FALL] -= rock
    result[..., Kind.STILL] += rock
    return result


def _snapped(coarse: np.ndarray, photo: np.ndarray) -> np.ndarray:
    """Probabilities [h,w,4] at the size of a photo, where each pixel agrees with the pixels of its color around it.

    Source: mean-field steps of a dense CRF (Krähenbühl and Koltun, NeurIPS 2011) on a bilateral grid with clustered colors.
    """
    size, (rows, columns) = (photo.shape[0], photo.shape[1]), coarse.shape[:2]
    colors = _color_clusters(photo)
    places = ((coordinates(size) + 0.5) * (columns / size[1], rows / size[0]) - 0.5).clip(0, (columns - 1, rows - 1))
    places[..., 1] += colors * rows
    cells = (places.round().astype(np.intp) @ (1, columns)).ravel()
    prior = np.sqrt(resize_mask(coarse, size) + 1e-4)
    belief = prior**4
    for _ in range(3):
        belief /= cv2.transform(belief, np.ones((4, 4))) + 1e-12
        sums = np.stack([np.bincount(cells, part.ravel(), _NUM_COLORS * rows * columns) for part in cv2.split(belief)], 1)
        votes = np.vstack([blurred(plane, _REACH) for plane in sums.reshape(_NUM_COLORS, rows, columns, 4)]) + 1e-3
        belief = prior * blurred(sampled(votes / votes.sum(2, keepdims=True), places.astype(np.float32)), 0.001) ** 2
    return belief


def _color_clusters(photo: np.ndarray) -> np.ndarray:
    """For each pixel the nearest of the photo's main colors by k-means, [H,W]."""
    lab = cv2.cvtColor(photo, cv2.COLOR_RGB2LAB) * np.array([1, 2, 2], np.float32)  # 8-bit Lab overstates lightness
    samples = np.random.default_rng(0).choice(lab.reshape(-1, 3), 10_000)
    cv2.setRNGSeed(0)
    _, _, centers = cv2.kmeans(samples, _NUM_COLORS, np.empty(0), (cv2.TERM_CRITERIA_MAX_ITER, 10, 0), 1, cv2.KMEANS_PP_CENTERS)
    return np.stack([(row @ centers.T - np.square(centers).sum(1) / 2).argmax(1) for row in lab])


def _thin_things(photo: np.ndarray, sky: np.ndarray) -> np.ndarray:
    """Branches, masts, wires and birds before the sky, bool [H,W]: darker than both sides, and attached or nearly black."""
    side = 2 * round(_THIN * extent(sky.shape) / 2) + 1
    light = np.maximum.reduce(cv2.split(photo))  # in which blue gaps between clouds are not dark
    contrast = cv2.subtract(cv2.medianBlur(light, max(3, side)), light)
    thin = connected_to(contrast > np.where(distance_to(~sky) < side, 2 * _FAINT, light // 2), contrast > _FAINT)
    sums, area = (blurred(resize_mask(part.astype(np.float32), grid_size(sky.shape, 120)), _THIN) for part in (light * sky, sky))
    thin |= sky & (light < resize_mask(_SILHOUETTE * sums / (area + 1e-6) - _FAINT, sky.shape[:2]))  # too wide for the median
    return distance_to(thin) <= 1  # the median misses where they join something wider


def _sun(photo: np.ndarray, sky: np.ndarray) -> np.ndarray:
    """The sun or moon with its glow, bool [H,W]: all that is brightest in the sky, if that is nearly white and one small disk."""
    light = cv2.medianBlur(cv2.cvtColor(photo, cv2.COLOR_RGB2GRAY), 5) * sky
    brightest, disk = cv2.findNonZero((light > max(220, int(light.max()) - _FAINT)).view(np.uint8)), np.zeros_like(light)
    if brightest is not None:
        (x, y), radius = cv2.minEnclosingCircle(brightest)
        if radius < _SUN * extent(sky.shape) and len(brightest) > radius**2:
            cv2.circle(disk, (round(x), round(y)), round(2 * radius), 1, cv2.FILLED)
    return disk.view(bool)


def _kinds_of_water(probabilities: np.ndarray, water: np.ndarray) -> np.ndarray:
    """The kind of each pixel of the water, uint8 [H,W]. A body of water is of one kind, apart from its falls."""
    size = grid_size(water.shape, 240)
    votes = resize_mask(blurred(probabilities[..., SUBSTANCES["water"]], _REACH), size)
    count, bodies = cv2.connectedComponents((resize_mask(water.astype(np.float32), size) > 0).view(np.uint8))
    sums = np.stack([np.bincount(bodies.ravel(), part.ravel(), count) for part in cv2.split(votes)], 1)
    sums[:, 2] += sums[:, 3]
    kinds = np.where(votes[..., 3] > _CERTAIN * votes.sum(2), Kind.FALL, Kind.LAKE + sums[:, :3].argmax(1)[bodies])
    return resize_regions(kinds.astype(np.uint8), water.shape)
