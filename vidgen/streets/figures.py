"""A plain clothed figure, for libraries whose photos show no people."""

from __future__ import annotations

import cv2
import numpy as np

_TOPS = np.array([[45, 45, 50], [50, 65, 100], [120, 45, 50], [70, 80, 60], [135, 138, 145], [75, 100, 130]])


def figure(random: np.random.Generator) -> np.ndarray:
    """The texture of a person's box, float32 [64,24,3] in 0..255: hair, face, top, trousers and shoes, with folds."""
    hair, skin = np.array([[60, 45, 35], [175, 135, 115]]) * random.uniform(0.4, 1, (2, 1))
    top = random.choice(_TOPS) * random.uniform(0.7, 1.2)
    trousers = random.uniform(0.5, 1.2) * np.array([45, 52, 68])
    bands = np.repeat([hair, skin, top, trousers, hair], [5, 4, 23, 29, 3], axis=0)
    folds = cv2.resize(random.normal(0, 0.16, (16, 10)), (24, len(bands)), interpolation=cv2.INTER_CUBIC)
    light = np.outer(np.linspace(1.2, 0.75, len(bands)), 0.6 + 0.4 * np.hanning(24))
    return (bands[:, None] * (light * np.exp(folds))[..., None]).astype(np.float32)
