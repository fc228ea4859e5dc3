"""Where a whole object may stand in a mask that shows only a part of it, or several."""

from __future__ import annotations

import itertools

import cv2
import numpy as np


def log_aspect(boxes: np.ndarray) -> np.ndarray:
    """The logarithm of width over height, for boxes [N,4]."""
    return np.log((boxes[:, 2] - boxes[:, 0]) / (boxes[:, 3] - boxes[:, 1]))


def proposals(box: np.ndarray, mask: np.ndarray, aspect: float, horizon: float) -> np.ndarray:
    """Boxes [P,4] for the object that stands on the lowest point of a mask."""
    foot, width = float(np.median(np.flatnonzero(mask[-1]))) + 0.5, aspect * len(mask)
    roof = box[1] + mask[:, max(0, int(foot - width / 2)) : int(foot + width / 2) + 1].any(axis=1).argmax()
    steps = width * np.geomspace(0.15, 2, 8)
    lefts, rights = [box[0], *(box[0] + foot - steps)], [box[2], *(box[0] + foot + steps)]
    places = np.array(list(itertools.product(lefts, {roof, min(roof, horizon)}, rights, [box[3], box[3] + len(mask) / 3])))
    return np.vstack([box, places[np.abs(log_aspect(places) - np.log(aspect)) < 0.7]])


def overlaps(silhouettes: np.ndarray, places: np.ndarray, box: np.ndarray, mask: np.ndarray, scenery: np.ndarray) -> np.ndarray:
    """The IoU [P,K] of a mask with K silhouettes in P places. Only `scenery` counts against one, since all else may hide it."""
    side = silhouettes.shape[1]
    margin = side // 4
    steps = (np.stack(np.meshgrid(*[np.arange(-margin, side + margin)] * 2), axis=-1) + 0.5) / side
    points = (places[:, None, :2] + steps.reshape(-1, 2) * (places[:, 2:] - places[:, :2])[:, None] - 0.5).astype(np.float32)
    wanted, background = (
        cv2.remap(one.view(np.uint8), points[..., 0] - left, points[..., 1] - top, cv2.INTER_NEAREST).astype(np.float32)
        for one, (left, top) in ((mask, box[:2].tolist()), (scenery, [0, 0]))
    )
    is_inside = ((steps > 0) & (steps < 1)).all(axis=-1).ravel()
    shapes = silhouettes.reshape(len(silhouettes), -1).T / np.float32(255)
    return wanted[:, is_inside] @ shapes / (wanted.sum(axis=1, keepdims=True) + 2 * background[:, is_inside] @ shapes + side)
