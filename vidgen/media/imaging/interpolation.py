"""Fills the unknown pixels of an image from the known ones."""

import cv2
import numpy as np


def interpolated(values: np.ndarray, known: np.ndarray) -> np.ndarray:
    """Values [H,W] or [H,W,C], continued smoothly from where they are known, [H,W] in 0..1; float32, and 0 if none is known.

    Source: push-pull, of Gortler et al., "The Lumigraph", SIGGRAPH 1996.
    """
    weight: np.ndarray = known.astype(np.float32)
    weight = weight if values.ndim == 2 else cv2.merge([weight] * values.shape[2])
    return _push_pull(values.astype(np.float32, copy=False) * weight, weight)


def _push_pull(sums: np.ndarray, weight: np.ndarray) -> np.ndarray:
    if max(sums.shape[:2]) == 1 or weight.min() == 1:
        return sums / np.maximum(weight, 1e-20)
    coarse = cv2.pyrDown(weight)
    limit = np.maximum(coarse, 0.5)
    return sums + (1 - weight) * cv2.pyrUp(_push_pull(cv2.pyrDown(sums) / limit, coarse / limit), dstsize=sums.shape[1::-1])
