"""From the labels of cells to those of pixels, with outlines on the edges of the image.

Source: Kopf et al., "Joint Bilateral Upsampling", SIGGRAPH 2007.
"""

import cv2
import numpy as np
import torch
from torch.nn import functional as F

from vidgen.labeling.street.classes import FAMILIES, KNOWN, LANE_MARKING, ROAD, STUFF, channels_of
from vidgen.labeling.street.labels import StreetLabels
from vidgen.labeling.street.markings import painted
from vidgen.labeling.street.objects import Objects
from vidgen.media.imaging.conditions import resize_image, resize_labels
from vidgen.media.imaging.masks import distance_to, nearest_filled

_MAX_PIXELS = 1920 * 1080
"""Larger images are outlined at this size."""
_WINDOW = np.arange(-1, 3)
"""The 4x4 cells around a pixel, from the one to its upper left."""
_SIGMA_CELLS = 1.0
_SIGMA_LEVELS = 12.0
_OBJECT_MARGIN_CELLS = 4
_PIXELS_AT_ONCE = 8192


def outlined(image: np.ndarray, shares: np.ndarray, objects: Objects) -> StreetLabels:
    """The labels of an image, uint8 [H,W,3], from the shares of the classes in its cells, [h,w,C], and its objects."""
    size = image.shape[0], image.shape[1]
    scale = min(1.0, (_MAX_PIXELS / (size[0] * size[1])) ** 0.5)
    image = resize_image(image, (max(1, round(scale * size[0])), max(1, round(scale * size[1]))))
    segment_shares = _segment_shares(shares, objects)
    segments, confidence = upsampled(segment_shares, image)
    classes = np.array([*STUFF, *objects.classes.values()], np.uint8)[segments]
    instances = np.array([0] * len(STUFF) + [*objects.classes], np.int32)[segments]
    classes[(classes == ROAD) & painted(image, shares[..., KNOWN.index(LANE_MARKING)])] = LANE_MARKING
    return StreetLabels(*(resize_labels(values, size) for values in (classes, instances, confidence)))


def _segment_shares(shares: np.ndarray, objects: Objects) -> np.ndarray:
    """The shares of each uncounted class and then of each object, [h,w,S]. Markings count as road."""
    segments = np.zeros((*shares.shape[:2], len(STUFF) + len(objects.classes)), np.float32)
    segments[..., : len(STUFF)] = shares[..., : len(STUFF)]
    segments[..., STUFF.index(ROAD)] += segments[..., STUFF.index(LANE_MARKING)]
    segments[..., STUFF.index(LANE_MARKING)] = 0
    channel_of_number = np.zeros(max(objects.classes, default=0) + 1, np.intp)
    channel_of_number[list(objects.classes)] = len(STUFF) + np.arange(len(objects.classes))
    for family in FAMILIES:
        inside = np.isin(objects.numbers, [number for number, label in objects.classes.items() if label in family])
        near = distance_to(inside) <= _OBJECT_MARGIN_CELLS
        owners = nearest_filled(objects.numbers, inside, near & ~inside)[near]
        segments[(*np.nonzero(near), channel_of_number[owners])] = shares[near][:, channels_of(family)].sum(axis=1)
    return segments


def upsampled(shares: np.ndarray, image: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """The likeliest channel of shares [h,w,S] at each pixel of an image, uint8 [H,W,3], and its share; [H,W] each.

    Near outlines, a pixel p has the mean of the shares of the cells q around it, with the weights
    exp(-|p - q|² / 2 sigma_cells²) / (1 + |color(p) - color(q)|² / sigma_levels²).
    The second factor falls slowly, because no cell has the pure color of a pole that is thinner than a cell.
    """
    size, grid = (image.shape[0], image.shape[1]), (shares.shape[0], shares.shape[1])
    likeliest = shares.argmax(axis=2).astype(np.uint16)
    is_outline = cv2.morphologyEx(likeliest, cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8)) > 0
    channels = resize_labels(likeliest, size)
    confidence = cv2.resize(np.take_along_axis(shares, likeliest[..., None], axis=2), size[::-1])

    cell_shares = torch.from_numpy(shares).flatten(0, 1)
    cell_colors = torch.from_numpy(resize_image(image, grid).astype(np.float32)).flatten(0, 1)
    near_rows, row_weights = _neighbors(size[0], grid[0])
    near_columns, column_weights = _neighbors(size[1], grid[1])
    pixels = np.argwhere(resize_labels(is_outline, size))
    for start in range(0, len(pixels), _PIXELS_AT_ONCE):
        y, x = pixels[start : start + _PIXELS_AT_ONCE].T
        cells = torch.from_numpy(near_rows[y][:, :, None] * grid[1] + near_columns[x][:, None]).flatten(1)
        nearness = torch.from_numpy(row_weights[y][:, :, None] * column_weights[x][:, None]).flatten(1)
        differences = F.embedding(cells, cell_colors) - torch.from_numpy(image[y, x])[:, None]
        squared_distances = differences.square() @ torch.ones(3)
        weights = nearness / (1 + squared_distances / _SIGMA_LEVELS**2)
        mean = F.embedding_bag(cells, cell_shares, per_sample_weights=weights / weights.sum(1, keepdim=True), mode="sum")
        best = mean.max(dim=1)
        channels[y, x] = best.indices.numpy()
        confidence[y, x] = best.values.numpy()
    return cv2.medianBlur(channels, 3), confidence.clip(0, 1)


def _neighbors(num_pixels: int, num_cells: int) -> tuple[np.ndarray, np.ndarray]:
    """Along one axis, the cells around each pixel and their weights by distance; [num_pixels,4] each."""
    places = (np.arange(num_pixels)[:, None] + 0.5) * num_cells / num_pixels - 0.5
    cells = np.floor(places).astype(np.int64) + _WINDOW
    weights = np.exp(-np.square(cells - places) / (2 * _SIGMA_CELLS**2))
    return cells.clip(0, num_cells - 1), weights.astype(np.float32)
