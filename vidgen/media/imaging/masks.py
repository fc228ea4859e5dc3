"""Operations on masks, which are bool [H,W]. Lengths are in pixels of the array that is given."""

from collections.abc import Iterable
from dataclasses import dataclass

import cv2
import numpy as np

FAR_PIXELS = 1e6
"""The distance from an empty mask: beyond any frame, and yet finite."""


@dataclass(frozen=True, eq=False)
class Component:
    """A connected area of a mask.

    Attributes:
        box: int [4], (left, top, right, bottom) in pixels of the frame; right and bottom are exclusive.
        mask: bool [bottom - top, right - left], the area within its box.
    """

    box: np.ndarray
    mask: np.ndarray

    @classmethod
    def of(cls, mask: np.ndarray) -> Component:
        """All of a mask as one, connected or not."""
        x, y, width, height = cv2.boundingRect(mask.view(np.uint8))
        return cls(np.array([x, y, x + width, y + height]), mask[y : y + height, x : x + width].copy())

    @property
    def window(self) -> tuple[slice, slice]:
        """The rows and columns of its box."""
        left, top, right, bottom = self.box.tolist()
        return slice(top, bottom), slice(left, right)

    def window_with_margin(self, margin_px: int) -> tuple[slice, slice]:
        """The same with a margin on every side, as far as the frame reaches."""
        left, top, right, bottom = self.box.tolist()
        return slice(max(0, top - margin_px), bottom + margin_px), slice(max(0, left - margin_px), right + margin_px)

    @property
    def num_pixels(self) -> int:
        """Its area."""
        return int(np.count_nonzero(self.mask))

    def in_frame(self, size: tuple[int, ...]) -> np.ndarray:
        """Its mask in a frame of (height, width)."""
        mask = np.zeros(size[:2], bool)
        mask[self.window] = self.mask
        return mask


def components(mask: np.ndarray, min_pixels: int = 1) -> list[Component]:
    """The areas of a mask that are connected by sides or corners, roughly from top to bottom."""
    x, y, columns, rows = cv2.boundingRect(mask.view(np.uint8))
    if not rows:
        return []
    _, numbers, statistics, _ = cv2.connectedComponentsWithStats(mask[y : y + rows, x : x + columns].view(np.uint8))
    found = []
    for number, (left, top, width, height, num_pixels) in enumerate(statistics[1:].tolist(), 1):
        if num_pixels >= min_pixels:
            box = np.array([x + left, y + top, x + left + width, y + top + height])
            found.append(Component(box, numbers[top : top + height, left : left + width] == number))
    return found


def without_small(mask: np.ndarray, min_pixels: float) -> np.ndarray:
    """A mask without its `components` of fewer pixels."""
    _, numbers, statistics, _ = cv2.connectedComponentsWithStats(mask.astype(np.uint8))
    is_kept = statistics[:, cv2.CC_STAT_AREA] >= min_pixels
    is_kept[0] = False
    return is_kept[numbers]  # type: ignore[index]


def without_holes(mask: np.ndarray, min_pixels: float) -> np.ndarray:
    """A mask with its gaps of fewer pixels filled, also those at the edge of the image."""
    return ~without_small(~mask, min_pixels)


def share_by_component(mask: np.ndarray, part: np.ndarray) -> np.ndarray:
    """For each pixel of a mask, the share of its area (connected by sides) that lies in `part`; 0 outside the mask."""
    numbers: np.ndarray = cv2.connectedComponents(mask.view(np.uint8), connectivity=4)[1]
    shares = np.bincount(numbers.ravel(), part.ravel()) / np.bincount(numbers.ravel()).clip(min=1)
    return mask * shares[numbers]


def union(masks: Iterable[np.ndarray], size: tuple[int, ...]) -> np.ndarray:
    """What is in any of some masks of (height, width); empty if there are none."""
    united = np.zeros(size[:2], bool)
    for mask in masks:
        united |= mask
    return united


def overlap(first: np.ndarray, second: np.ndarray) -> float:
    """Intersection over union; 1 if both masks are empty, as for all equal masks."""
    union = np.count_nonzero(first | second)
    return float(np.count_nonzero(first & second) / union) if union else 1.0


def distance_to(mask: np.ndarray, *, rough: bool = False) -> np.ndarray:
    """Pixels to the nearest pixel of a mask: float32 [H,W]; `FAR_PIXELS` if it is empty. Within 2 %, or 5 % if `rough`."""
    neighborhood = cv2.DIST_MASK_3 if rough else cv2.DIST_MASK_5
    return cv2.distanceTransform((~mask).view(np.uint8), cv2.DIST_L2, neighborhood).clip(0, FAR_PIXELS)


def depth_inside(mask: np.ndarray) -> np.ndarray:
    """Pixels to the nearest place that is outside a mask or beyond the frame, float32 [H,W]."""
    return distance_to(~np.pad(mask, 1))[1:-1, 1:-1]


def signed_distance(mask: np.ndarray) -> np.ndarray:
    """Pixels to the outline of a mask, negative inside, with the gradient: float32 [H,W,3] of (d, dd/dx, dd/dy).

    It is 0 on the outermost pixels of the mask, and smoothed over a pixel, so that the gradient does not follow the stairs of the
    outline. The three are one image, so that one `cv2.remap` samples them.
    """
    outside = distance_to(mask, rough=True)
    inside = distance_to(~mask, rough=True)
    height = len(mask)
    distance = (outside - inside + mask).clip(-height, height)  # far if there is no outline
    distance = cv2.GaussianBlur(distance, (5, 5), 1)
    sobel_gain = 8
    along_x = cv2.Sobel(distance, -1, 1, 0, scale=1 / sobel_gain)
    along_y = cv2.Sobel(distance, -1, 0, 1, scale=1 / sobel_gain)
    return cv2.merge([distance, along_x, along_y])


def grown(mask: np.ndarray, pixels: float) -> np.ndarray:
    """A mask dilated by a disk of this radius, or eroded if it is negative."""
    if not pixels:
        return mask
    return distance_to(mask) <= pixels if pixels > 0 else distance_to(~mask) > -pixels


def closed(mask: np.ndarray, pixels: float) -> np.ndarray:
    """A mask without the holes and gaps into which a disk of this radius does not fit."""
    return grown(grown(mask, pixels), -pixels)


def feathered(mask: np.ndarray, pixels: float) -> np.ndarray:
    """Alpha, float32 [H,W], that is 1 in a mask and falls to 0 over some pixels outside it."""
    return (1 - distance_to(mask) / np.float32(pixels + 1)).clip(min=0)


def blurred(values: np.ndarray, sigma_pixels: float) -> np.ndarray:
    """A Gaussian blur of a mask or an image, [H,W] or [H,W,C]; float32."""
    return cv2.GaussianBlur(values.astype(np.float32, copy=False), (0, 0), sigma_pixels)


def nearest_filled(values: np.ndarray, known: np.ndarray, holes: np.ndarray | None = None) -> np.ndarray:
    """A copy of values [H,W,...] in which holes have the value of the nearest known pixel. If none is known, nothing changes.

    Args:
        holes: by default, all that is not known.
    """
    holes = ~known if holes is None else holes
    filled = values.copy()
    if holes.any() and known.any():
        _, numbers = cv2.distanceTransformWithLabels((~known).view(np.uint8), cv2.DIST_L2, 5, labelType=cv2.DIST_LABEL_PIXEL)
        filled[holes] = values[known][numbers[holes] - 1]  # OpenCV numbers the known pixels from 1, row by row
    return filled
