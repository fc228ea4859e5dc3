"""Painterly versions of photos, for `fluid_head.py`. Things keep their places, so the labels of a photo also fit its painting.

The numbers in this file only set how varied the paintings are; lengths are in pixels of a photo about 560 pixels wide.
"""

import cv2
import numpy as np

from vidgen.animation.cinemagraph.grids import gradient, line_tensor
from vidgen.media.imaging.masks import blurred


def oil_painting(photo: np.ndarray, sky: np.ndarray, random: np.random.Generator) -> np.ndarray:
    """Curved strokes in broken colors, which follow the photo's edges and swirl in its sky.

    Source: Hertzmann, "Painterly Rendering with Curved Brush Strokes of Multiple Sizes", SIGGRAPH 1998.
    """
    last = np.array(sky.shape[::-1]) - 1
    cosine, sine, _ = cv2.split(blurred(line_tensor(gradient(photo.mean(2, dtype=np.float32))), 6))
    swirls = gradient(blurred(random.standard_normal(sky.shape, np.float32), random.uniform(20, 45)))
    swirls = swirls[..., ::-1] * (1, -1) / swirls.std() + (random.uniform(0, 4), 0)
    angles = np.where(sky, np.arctan2(swirls[..., 1], swirls[..., 0]), np.arctan2(sine, cosine) / 2)
    steps = np.dstack([np.cos(angles), np.sin(angles)])
    colors = _recolored(photo, random)
    canvas = colors.copy()
    width, length, roughness = random.uniform((2, 2, 10), (6, 9, 32))
    for scale, share_on_ground in ((2, 0.1), (1, 0.5)):
        places = [random.uniform(0, last, (round(sky.size / (5 * scale**2 * width * length)), 2))]
        columns, rows = places[0].astype(int).T
        way = steps[rows, columns]
        for _ in range(6):
            step = steps[tuple(places[-1].astype(int).T[::-1])]
            way = step * np.sign((step * way).sum(1, keepdims=True))
            places.append((places[-1] + way * scale * np.where(sky[rows, columns, None], length, 2)).clip(0, last))
        paints = colors[rows, columns] + roughness * (random.normal(0, 1, (len(rows), 1)) + random.normal(0, 0.4, (len(rows), 3)))
        is_drawn = sky[rows, columns] | (random.random(len(rows)) < share_on_ground)
        for stroke, paint in zip(np.stack(places, 1).astype(np.int32)[is_drawn], paints[is_drawn].clip(0, 255), strict=True):
            cv2.polylines(canvas, [stroke], False, paint.tolist(), round(scale * width), cv2.LINE_AA)
    return (canvas + random.normal(0, 4, (*sky.shape, 1))).clip(0, 255).astype(np.uint8)


def illustration(photo: np.ndarray, random: np.random.Generator) -> np.ndarray:
    """Flat areas of color in a few tones, with dark outlines.

    Source: Winnemöller et al., "Real-Time Video Abstraction", SIGGRAPH 2006.
    """
    flat = _recolored(photo, random)
    for _ in range(3):
        flat = cv2.bilateralFilter(flat, 7, 45, 5)
    light = flat.mean(2, dtype=np.float32)
    tones = light / (tone_levels := random.uniform(20, 50))
    shading = tone_levels * (np.rint(tones) + np.tanh(8 * (tones - np.rint(tones))) / 2) - light
    ink = np.tanh((blurred(light, 1.8) - blurred(light, 1) - 1).clip(0) / 3) * random.uniform(0.2, 0.9)
    return ((flat + shading[..., None]) * (1 - ink[..., None])).clip(0, 255).astype(np.uint8)


def _recolored(photo: np.ndarray, random: np.random.Generator) -> np.ndarray:
    gray = photo.mean(2, keepdims=True)
    return (gray + random.uniform(1, 2) * (photo - gray) + random.normal(0, 12, 3)).clip(0, 255).astype(np.uint8)
