"""Masks as people make them: white on black, ids, paint on a layer, a cut-out, or paint on the photo itself."""

import logging
from pathlib import Path

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.media import images, paths
from vidgen.media.imaging.areas import connected_to

log = logging.getLogger(__name__)

_SAME, _DIFFERENT = 8, 24
"""Levels of 255: how much saving as JPEG changes a color, and how much paint changes it at least."""
_MIN_PHOTO = 0.03
"""Share of an image that must equal the photo for it to count as a copy."""
_SQUARE = np.ones((3, 3), np.uint8)


def read_mask(source: Path | str | np.ndarray, photo: np.ndarray, *, allow_empty: bool = False) -> np.ndarray:
    """The marked part of a photo, bool [H,W].

    Args:
        source: an image file, an array [H,W] that is not 0 where it marks, or uint8 [H,W,3 or 4].
        photo: uint8 [H,W,3].

    Raises:
        InputError: the mask cannot be read, has another size, is another photo, or marks nothing.
    """
    name = "the mask" if isinstance(source, np.ndarray) else paths.display(source)
    pixels = source if isinstance(source, np.ndarray) else images.read_layer(Path(source))
    if not isinstance(source, np.ndarray) and not pixels[..., :3].any() and pixels[..., 3].min() == 255:
        pixels = images.read_native(Path(source)).pixels[..., 0]  # ids in 16 bits round to black
    if pixels.shape[:2] != photo.shape[:2]:
        raise InputError(
            f"{name}: {pixels.shape[1]}x{pixels.shape[0]}, but its image is {photo.shape[1]}x{photo.shape[0]}",
            hint="save the mask at the size of the image",
        )
    mask = pixels != 0 if pixels.ndim == 2 else _marked(pixels.astype(np.uint8, copy=False), photo, name)
    if not (allow_empty or mask.any()):
        raise InputError(f"{name}: the mask marks nothing", hint="paint in white on black, or in any color on a transparent layer")
    return mask


def difference(changed: np.ndarray, original: np.ndarray) -> np.ndarray:
    """Where two images, uint8 [H,W,3], visibly differ in more than single pixels, bool [H,W]."""
    return _opened(_brightest(cv2.absdiff(changed, original)) > _DIFFERENT)


def painted_over(painting: np.ndarray, photo: np.ndarray) -> np.ndarray | None:
    """Where paint covers a photo, bool [H,W]; None if the photo does not show in the painting. Both are uint8 [H,W,3]."""
    same = _brightest(cv2.absdiff(painting, photo)) <= _SAME
    if _opened(same & ~_is_black_or_white(painting) & ~_is_flat(painting), 2).mean() < _MIN_PHOTO:
        return None
    paint = difference(painting, photo)
    if not paint.any():
        return paint
    color = np.median(painting[paint], axis=0)  # white paint on white foam changes nothing, and is paint all the same
    return connected_to(paint, paint | _opened(cv2.inRange(painting, color - 1, color + 1) > 0))


def _marked(pixels: np.ndarray, photo: np.ndarray, name: str) -> np.ndarray:
    colors = np.ascontiguousarray(pixels[..., :3])
    levels = _brightest(colors)
    if pixels.shape[2] == 4 and not (opaque := pixels[..., 3] > pixels[..., 3].max() // 2).all():
        white = opaque & (levels > 127)
        return white if white.any() and _is_black_or_white(colors)[opaque].mean() > 0.9 else opaque
    if (paint := painted_over(colors, photo)) is not None:
        log.info("%s: is the photo with %.0f %% painted over; the paint is the mask", name, 100 * paint.mean())
        return paint
    is_colored = levels - (255 - _brightest(~colors)) > _SAME
    if _opened(is_colored & ~_is_flat(colors), 2).mean() > 0.5:
        raise InputError(f"{name}: is another photo, not a mask", hint="paint on the photo itself, or in white on black")
    marked = levels > (0 if levels.max() < _DIFFERENT else levels.max() // 2)  # ids look black
    return is_colored if marked.all() and is_colored.any() else marked  # color on a white canvas


def _brightest(colors: np.ndarray) -> np.ndarray:
    return np.maximum.reduce(cv2.split(colors))


def _is_black_or_white(colors: np.ndarray) -> np.ndarray:
    return np.minimum(_brightest(colors), _brightest(~colors)) <= _DIFFERENT


def _is_flat(colors: np.ndarray) -> np.ndarray:
    return _brightest(cv2.morphologyEx(colors, cv2.MORPH_GRADIENT, _SQUARE, iterations=2)) == 0


def _opened(mask: np.ndarray, radius: int = 1) -> np.ndarray:
    return cv2.morphologyEx(mask.view(np.uint8), cv2.MORPH_OPEN, _SQUARE, iterations=radius).view(bool)
