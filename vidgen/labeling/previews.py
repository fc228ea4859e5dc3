"""Pictures that show what was selected: frames with the outlines of their objects, and rulers from which to read coordinates."""

import itertools
import math
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

import cv2
import numpy as np

from vidgen.labeling.painted import frame_label
from vidgen.media import images
from vidgen.media.frames import FrameSource
from vidgen.media.imaging.conditions import resize_image, resize_labels
from vidgen.media.labels import distinct_colors
from vidgen.media.places import result_beside
from vidgen.system import durable

MAX_FRAMES = 6
"""In one picture."""
_WIDTH_PIXELS = 960
"""Of the longer side of each frame, whatever its own size. The rulers count its own pixels."""
_RULER_PIXELS = 44
_TICK_PIXELS = 6
_MIN_TICK_SPACING_PIXELS = 48
_GRID_OPACITY = 0.25
_TINT_OPACITY = 0.3
_PAPER, _INK = (32, 32, 32), (240, 240, 240)
_FONT, _FONT_SCALE = cv2.FONT_HERSHEY_SIMPLEX, 0.45


Masks = dict[int, dict[str, np.ndarray]]
"""By the index of a frame and the name of an object; bool [H,W]."""


def preview(source: FrameSource, shown: Masks, retouch: Callable[[np.ndarray, int], np.ndarray] | None = None) -> np.ndarray:
    """One picture, uint8 [h,w,3], of the first frames that have masks; without any, of the first frame.

    Args:
        retouch: changes the pixels of the frame with an index, before anything is drawn on them.
    """
    indices = sorted(shown)[:MAX_FRAMES] or [0]
    names = list(dict.fromkeys(name for masks in shown.values() for name in masks))
    colors = dict(zip(names, distinct_colors(3 * len(names))[::3], strict=True))  # every third one is bright
    tiles = []
    for index in indices:
        pixels = source.read(index, index + 1)[0].pixels
        image = _drawn(retouch(pixels, index) if retouch else pixels, shown.get(index, {}), colors)
        tiles.append(_with_rulers(image, source.size, f"frame {frame_label(source, index)}"))
    num_columns = min(2, len(tiles))
    tiles += [np.full_like(tiles[0], _PAPER)] * (-len(tiles) % num_columns)
    return np.vstack([np.hstack(tiles[start : start + num_columns]) for start in range(0, len(tiles), num_columns)])


def write_preview(picture: np.ndarray, clip: str | Path, *, overwrite: bool = False) -> Path:
    """Write a picture next to its clip, as `clip-preview.png` or under the next free name.

    Raises:
        OutputError: it cannot be written.
    """
    out = result_beside(clip, ".png", "-preview")
    with durable.claim([out], overwrite=overwrite):
        images.write_png(out, picture)
    return out


def _drawn(pixels: np.ndarray, masks: Mapping[str, np.ndarray], colors: Mapping[str, tuple[int, int, int]]) -> np.ndarray:
    scale = _WIDTH_PIXELS / max(pixels.shape[:2])
    height, width = (max(1, round(scale * side)) for side in pixels.shape[:2])
    image = resize_image(pixels, (height, width))
    for name, full in masks.items():
        mask = resize_labels(full, (height, width))
        image[mask] = (1 - _TINT_OPACITY) * image[mask] + _TINT_OPACITY * np.array(colors[name])
        contours, _ = cv2.findContours(mask.view(np.uint8), cv2.RETR_LIST, cv2.CHAIN_APPROX_NONE)
        cv2.drawContours(image, contours, -1, _INK, 3, cv2.LINE_AA)
        cv2.drawContours(image, contours, -1, colors[name], 2, cv2.LINE_AA)
        if contours:
            left, top, _, _ = cv2.boundingRect(max(contours, key=len))
            _write(image, name, left, max(top - 3 * _TICK_PIXELS, 2 * _TICK_PIXELS), alignment=0)
    return image


def _with_rulers(image: np.ndarray, size: tuple[int, int], title: str) -> np.ndarray:
    height, width = image.shape[:2]
    scale = width / size[1]
    step = next(step for step in _round_numbers() if step * scale >= _MIN_TICK_SPACING_PIXELS)
    columns = {x: math.floor(x * scale) for x in range(0, size[1], step)}
    rows = {y: min(height - 1, math.floor(y * scale)) for y in range(0, size[0], step)}
    lined = image.copy()
    lined[:, list(columns.values())] = lined[list(rows.values())] = _INK
    edge = _RULER_PIXELS
    image = cv2.addWeighted(lined, _GRID_OPACITY, image, 1 - _GRID_OPACITY, 0)
    sheet = cv2.copyMakeBorder(image, edge, edge // 2, edge, edge // 2, cv2.BORDER_CONSTANT, value=_PAPER)
    for x, place in columns.items():
        sheet[edge - _TICK_PIXELS : edge, edge + place] = _INK
        _write(sheet, str(x), edge + place, edge - 5 * _TICK_PIXELS // 2, alignment=0.5)
    for y, place in rows.items():
        sheet[edge + place, edge - _TICK_PIXELS : edge] = _INK
        _write(sheet, str(y), edge - 3 * _TICK_PIXELS // 2, edge + place, alignment=1)
    _write(sheet, title, edge, edge // 4, alignment=0)
    return sheet


def _round_numbers() -> Iterator[int]:
    """1, 2, 5, 10, 20, 50 and so on."""
    return (digit * 10**power for power in itertools.count() for digit in (1, 2, 5))


def _write(image: np.ndarray, text: str, x: int, y: int, *, alignment: float) -> None:
    """Text on a dark ground, centered on a row; with an alignment of 0 it begins at x, and with 1 it ends there."""
    (width, height), descent = cv2.getTextSize(text, _FONT, _FONT_SCALE, 1)
    left = round(x - alignment * width)
    baseline = y + height // 2
    cv2.rectangle(image, (left - 1, baseline - height), (left + width + 1, baseline + descent), _PAPER, cv2.FILLED)
    cv2.putText(image, text, (left, baseline), _FONT, _FONT_SCALE, _INK, 1, cv2.LINE_AA)
