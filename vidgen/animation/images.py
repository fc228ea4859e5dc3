"""Input images: reading, minimum size, masks, and pasting parts back."""

import hashlib
import logging
import math
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.media import images, masks, paths
from vidgen.media.frames import open_source
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.masks import distance_to
from vidgen.models.networks import patches

log = logging.getLogger(__name__)

Size = tuple[int, int]
"""(height, width)"""

MAX_SIDE = 8192
"""Longest side of a result in pixels."""
_SEAM_BLUR = 5.0


@dataclass(frozen=True)
class InputImage:
    """An input image.

    Attributes:
        pixels: uint8 [H,W,3], with transparent parts on white.
        opacity: uint8 [H,W], or None.
        name: for messages.
    """

    pixels: np.ndarray
    opacity: np.ndarray | None = None
    name: str = "the image"

    @property
    def size(self) -> Size:
        return self.pixels.shape[0], self.pixels.shape[1]

    @property
    def sha256(self) -> str:
        """SHA-256 of the content, independent of the file."""
        content = self.pixels.tobytes() + (b"" if self.opacity is None else self.opacity.tobytes())
        return hashlib.sha256(repr(self.size).encode() + content).hexdigest()

    def resized(self, size: Size) -> InputImage:
        """The image at another size."""
        if size == self.size:
            return self
        opacity = None if self.opacity is None else resize_mask(self.opacity, size)
        return InputImage(resize_image(self.pixels, size), opacity, self.name)

    def downscaled(self, max_side: int, *, quiet: bool = False) -> InputImage:
        """The image with at most `max_side` pixels per side.

        Raises:
            InputError: the result is too small for training.
        """
        scale = max_side / max(self.size)
        if scale >= 1:
            check_size(self.size, self.name)
            return self
        height, width = (max(1, round(side * scale)) for side in self.size)
        check_size((height, width), self.name, before=self.size)
        if not quiet:
            log.info("%s: downscaled to %s from %s", self.name, size_text((height, width)), size_text(self.size))
        return self.resized((height, width))


def check_size(size: Size, name: str, *, before: Size | None = None) -> None:
    """Check the minimum size of an input image.

    Args:
        before: its size before downscaling.

    Raises:
        InputError: it is too small.
    """
    least = patches.MIN_SIDE
    if min(size) >= least:
        return
    text = size_text(size) if before is None else f"{size_text(before)} downscaled to {size_text(size)}"
    hint = None
    if before is not None and min(before) >= least:
        hint = f"crop to a less elongated region, or use a longer side of at least {least_side(before)} pixels"
    raise InputError(f"{name}: {text}; at least {least}x{least} pixels are required", hint=hint)


def least_side(size: Size) -> int:
    """Minimum longer side for an image with the aspect of `size`, which may be a panorama."""
    return math.ceil(patches.MIN_SIDE * max(size) / min(size))


def size_text(size: Sequence[int]) -> str:
    """Format (height, width) as WIDTHxHEIGHT."""
    return f"{size[1]}x{size[0]}"


def read_image(source: Path | str | np.ndarray | InputImage) -> InputImage:
    """Read an image from a file or an array; for a clip or an animation, use the first frame and log this.

    Args:
        source: a path, or uint8 [H,W,3] or [H,W,4].

    Raises:
        InputError: it cannot be read or is too small.
    """
    if isinstance(source, InputImage):
        image = source
    elif isinstance(source, np.ndarray):
        image = _from_pixels(source)
    elif images.is_image(path := Path(source)):
        image = InputImage(*images.read_with_opacity(path), paths.display(path))
    else:
        image = InputImage(open_source(path).read(0, 1)[0].pixels, None, paths.display(path))
        if not images.is_still(path):
            log.info("%s: using the first frame of the clip", image.name)
    check_size(image.size, image.name)
    return image


def _from_pixels(pixels: np.ndarray) -> InputImage:
    if pixels.dtype != np.uint8 or pixels.ndim != 3 or pixels.shape[2] not in (3, 4):
        raise InputError(f"the image: {pixels.dtype} {list(pixels.shape)}; expected uint8 [height, width, 3 or 4]")
    if pixels.shape[2] == 3:
        return InputImage(pixels)
    return InputImage(on_white(pixels), None if pixels[:, :, 3].min() == 255 else pixels[:, :, 3])


# -- masks -----------------------------------------------------------------------------------------------------------------


def difference_mask(changed: np.ndarray, original: np.ndarray) -> np.ndarray:
    """Mask of the visible differences between two images of equal size, bool [H,W].

    Raises:
        InputError: there are none.
    """
    mask = masks.difference(changed, original)
    if not mask.any():
        raise InputError("the changed image is identical to the original")
    return mask


def soft_mask(mask: np.ndarray, radius: float, blur: float = _SEAM_BLUR) -> np.ndarray:
    """bool [H,W] grown by a disk and blurred: float32 [H,W] in 0..1, 1 for all marked pixels."""
    side = 2 * max(1, round(radius)) + 1
    grown = cv2.dilate(mask.astype(np.uint8), cv2.getStructuringElement(cv2.MORPH_ELLIPSE, (side, side)))
    return cv2.GaussianBlur(grown.astype(np.float32), (0, 0), blur)


def resize_mask(mask: np.ndarray, size: Size) -> np.ndarray:
    """uint8 or float [H,W] at `size`, smooth."""
    height, width = size
    shrinks = height * width < mask.shape[0] * mask.shape[1]
    resized: np.ndarray = cv2.resize(mask, (width, height), interpolation=cv2.INTER_AREA if shrinks else cv2.INTER_LINEAR)
    return resized


def paste(generated: np.ndarray, original: InputImage, share: np.ndarray, opacity: np.ndarray | None = None) -> np.ndarray:
    """Paste `generated` into the otherwise untouched original, at the original's full size.

    Args:
        generated: [H,W,3], 0..255, on white like the original's pixels.
        share: float [H,W], 0..1, of the generated image.
        opacity: uint8 [H,W], of the generated image; opaque by default.

    Returns:
        uint8 [H,W,3], or [H,W,4] if either has transparent parts.
    """
    weight = share[:, :, None]
    pixels = np.rint(weight * generated + (1 - weight) * original.pixels).clip(0, 255).astype(np.uint8)
    if original.opacity is None and opacity is None:
        return pixels
    opacities = [np.full(original.size, 255, np.uint8) if item is None else item for item in (opacity, original.opacity)]
    mixed = np.rint(share * opacities[0] + (1 - share) * opacities[1]).clip(0, 255).astype(np.uint8)
    return with_opacity(pixels, mixed)


def frozen(frames: Iterable[np.ndarray], image: InputImage, mask: np.ndarray) -> Iterator[np.ndarray]:
    """Frames of an animation of an image in which a mask, bool [H,W], shows the image itself; motion fades in around it."""
    share = None
    for frame in frames:
        if share is None:
            image = image.resized(frame.shape[:2])
            is_frozen = resize_mask(mask.astype(np.float32), image.size) > 0
            share = (distance_to(is_frozen) / _SEAM_BLUR).clip(0, 1)
        yield paste(on_white(frame), InputImage(image.pixels), share)


def with_opacity(pixels: np.ndarray, opacity: np.ndarray) -> np.ndarray:
    """Combine colors on white, uint8 [H,W,3], and opacity to RGBA [H,W,4] with the original colors."""
    share = np.maximum(opacity, 1)[:, :, None] / 255
    colors = ((pixels.astype(np.float32) / 255 - 1 + share) / share).clip(0, 1)
    return np.dstack([np.rint(colors * 255).astype(np.uint8), opacity])


def on_white(pixels: np.ndarray) -> np.ndarray:
    """Composite uint8 [H,W,3 or 4] on white: uint8 [H,W,3]."""
    if pixels.shape[2] == 3:
        return pixels
    opacity = pixels[:, :, 3:].astype(np.float32) / 255
    return np.rint(opacity * pixels[:, :, :3] + (1 - opacity) * 255).astype(np.uint8)


def contact_sheet(pictures: Sequence[np.ndarray], *, num_columns: int | None = None, gap: int = 4) -> np.ndarray:
    """Images of any sizes in rows and columns on gray, transparency on white; uint8 [H,W,3]."""
    cells = [on_white(pixels) for pixels in pictures]
    columns = num_columns or math.ceil(math.sqrt(len(cells)))
    rows = [cells[start : start + columns] for start in range(0, len(cells), columns)]
    width = max(sum(pixels.shape[1] + gap for pixels in row) for row in rows) + gap
    height = sum(max(pixels.shape[0] for pixels in row) + gap for row in rows) + gap
    sheet = np.full((height, width, 3), 128, np.uint8)
    top = gap
    for row in rows:
        left = gap
        for pixels in row:
            sheet[top : top + pixels.shape[0], left : left + pixels.shape[1]] = pixels
            left += pixels.shape[1] + gap
        top += max(pixels.shape[0] for pixels in row) + gap
    return sheet
