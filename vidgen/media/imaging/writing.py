"""Finds what a moving camera writes into its frames, such as a time stamp. Sizes in pixels suit frames of about 768x432."""

import cv2
import numpy as np

from vidgen.media.imaging.masks import blurred, components, grown

NUM_STILLS = 8
SHORTEST_SCENE = 3 * NUM_STILLS
"""In a scene of fewer frames, the stills are too alike to tell what stays."""
_EDGE_LEVELS = 6.0
"""Gray levels per pixel that make an edge."""
_MOST_LASTING = 0.35
"""If a larger share of the edges in the middle of the frame stays, the camera stands, and standing still says nothing."""
MARGIN = 0.14
"""Share of the height, at the top and at the bottom, in which cameras write."""
_CORNER_LEVELS = 4.0
_LEAST_ROUNDNESS = 0.2
"""The smaller eigenvalue of a corner by its larger one; the stairs of a slanted line have less."""
_LETTER_PIXELS = 7
_WORD_GAP_PIXELS = 31


def lasting_gradient(grays: np.ndarray) -> np.ndarray | None:
    """Return the gradient [H,W,2] that all stills, uint8 [N,H,W], have in common; None if the camera stands."""
    gradients = np.stack([np.stack(cv2.spatialGradient(gray), axis=2) / np.float32(8) for gray in grays])
    # It is the least of them, and none if their signs differ.
    lasting = gradients.min(axis=0).clip(min=0) + gradients.max(axis=0).clip(max=0)
    height, width = grays.shape[1:]
    middle = np.s_[height // 5 : -(height // 5) or None, width // 10 : -(width // 10) or None]
    edges = np.linalg.norm(gradients[0], axis=2) > _EDGE_LEVELS
    return None if (edges_of(lasting) & edges)[middle].sum() >= _MOST_LASTING * edges[middle].sum() else lasting


def edges_of(lasting: np.ndarray) -> np.ndarray:
    """Return a mask of the edges in a `lasting_gradient`."""
    return np.linalg.norm(lasting, axis=2) > _EDGE_LEVELS / 2


def find_writing(gradient: np.ndarray) -> np.ndarray:
    """Return a mask of the boxes around rows of corners in the margins, given the `lasting_gradient`.

    Source: a corner has a large second eigenvalue of the structure tensor; Shi and Tomasi, "Good Features to Track", CVPR 1994.
    """
    dx, dy = gradient[..., 0], gradient[..., 1]
    xx, xy, yy = (blurred(product, _LETTER_PIXELS / 3) for product in (dx * dx, dx * dy, dy * dy))
    mean, spread = (xx + yy) / 2, np.hypot((xx - yy) / 2, xy)
    corners = mean - spread > np.maximum(_CORNER_LEVELS**2, _LEAST_ROUNDNESS * (mean + spread))
    margin = round(MARGIN * len(corners))
    corners[margin : len(corners) - margin] = False
    lines = cv2.morphologyEx(corners.view(np.uint8), cv2.MORPH_CLOSE, np.ones((1, _WORD_GAP_PIXELS), np.uint8)) > 0
    writing = np.zeros_like(corners)
    for line in components(lines):
        writing[line.window] |= line.mask.shape[1] > 2 * _LETTER_PIXELS
    return grown(writing, _LETTER_PIXELS / 2)
