"""Where a whole object may stand in a mask that shows only a part of it, or several. Boxes are (left, top, right, bottom)."""

from __future__ import annotations

import itertools

import cv2
import numpy as np

from vidgen.imaging.masks import Component

_SIDE_STEPS = np.geomspace(0.15, 2, 8)
"""Distances of a hidden side from the foot, in usual widths."""
_HIDDEN_FOOT = 1 / 3
"""Share of the visible height that may be hidden below it."""
_MAX_LOG_STRETCH = 0.7
_SURROUNDINGS = 1 / 4
"""Share of a box's side around it in which the mask counts as missed."""
_NUM_PROBES = 200
_SPILL_WEIGHT = 2
"""Of a silhouette on scenery, against 1 for missing the mask."""


def log_aspect(boxes: np.ndarray) -> np.ndarray:
    """The logarithm of width over height, for boxes [N,4]."""
    return np.log((boxes[:, 2] - boxes[:, 0]) / (boxes[:, 3] - boxes[:, 1]))


def proposals(area: Component, usual_aspect: float, horizon_px: float) -> np.ndarray:
    """Boxes [P,4] in pixels for the object that stands on the lowest point of an area; the first is the area's own."""
    left, top, right, bottom = area.box
    height = bottom - top
    width = usual_aspect * height
    foot = float(np.median(np.flatnonzero(area.mask[-1]))) + 0.5
    above_foot = area.mask[:, max(0, int(foot - width / 2)) : int(foot + width / 2) + 1]
    roof = top + above_foot.any(axis=1).argmax()

    lefts = [left, *(left + foot - width * _SIDE_STEPS)]
    rights = [right, *(left + foot + width * _SIDE_STEPS)]
    tops = sorted({roof, min(roof, horizon_px)})
    bottoms = [bottom, bottom + _HIDDEN_FOOT * height]
    boxes = np.array(list(itertools.product(lefts, tops, rights, bottoms)))
    return np.vstack([area.box, boxes[np.abs(log_aspect(boxes) - np.log(usual_aspect)) < _MAX_LOG_STRETCH]])


def overlaps(silhouettes: np.ndarray, boxes_px: np.ndarray, area: Component, scenery: np.ndarray) -> np.ndarray:
    """Like IoU, of an area with K silhouettes in P boxes: [P,K]. Only `scenery` counts against one, since all else may hide it."""
    side = silhouettes.shape[1]
    margin = int(_SURROUNDINGS * side)
    cells = np.arange(-margin, side + margin)
    shares = (np.stack(np.meshgrid(cells, cells), axis=-1).reshape(-1, 2) + 0.5) / side
    is_in_box = ((shares > 0) & (shares < 1)).all(axis=-1)
    points_px = boxes_px[:, None, :2] + shares * (boxes_px[:, 2:] - boxes_px[:, :2])[:, None]

    wanted = _sampled(area.mask, points_px - area.box[:2])
    forbidden = _sampled(scenery, points_px[:, is_in_box])
    shapes = silhouettes.reshape(len(silhouettes), -1).T / np.float32(255)
    covered = wanted[:, is_in_box] @ shapes
    return covered / (wanted.sum(axis=1, keepdims=True) + _SPILL_WEIGHT * forbidden @ shapes + side)


def match_of(silhouette: np.ndarray, boxes_px: np.ndarray, mask: np.ndarray) -> np.ndarray:
    """The share of a silhouette that lies on a mask in each of P boxes, [P]."""
    rows, columns = np.nonzero(silhouette)
    shares = (np.stack([columns, rows], axis=1) + 0.5) / silhouette.shape[::-1]
    shares = shares[:: 1 + len(shares) // _NUM_PROBES]
    points_px = boxes_px[:, None, :2] + shares * (boxes_px[:, 2:] - boxes_px[:, :2])[:, None]
    return _sampled(mask, points_px).mean(axis=1) if len(shares) else np.zeros(len(boxes_px))


def _sampled(mask: np.ndarray, points_px: np.ndarray) -> np.ndarray:
    """A mask at points [P,S,2]; 0 beyond it."""
    indices = (points_px - 0.5).astype(np.float32)
    return cv2.remap(mask.view(np.uint8), indices[..., 0], indices[..., 1], cv2.INTER_NEAREST).astype(np.float32)
