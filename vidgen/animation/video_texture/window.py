"""The part of a picture in which a model draws."""

from dataclasses import dataclass

import cv2
import numpy as np
from torch import Tensor

from vidgen.animation.images import Size
from vidgen.media.imaging.areas import box_of
from vidgen.media.imaging.pixels import to_tensor
from vidgen.models.translators.settings.clip_cascade import SingleClipConfig


@dataclass(frozen=True)
class Window:
    """A box of a picture, and the grid of the model's finest scale on it. The grid may reach beyond its bottom and right.

    Attributes:
        box: rows and columns.
        factor: pixels along the side of a cell.
        grid: (height, width) in cells.
    """

    box: tuple[slice, slice]
    factor: int
    grid: Size

    @classmethod
    def around(cls, mask: np.ndarray, config: SingleClipConfig, factor: int | None = None) -> Window:
        """Return the window around a mask that is not empty; by default with as many cells as the model can afford."""
        box = box_of(mask)
        assert box is not None
        size = mask[box].shape
        factor = factor or config.reduction(size)
        return cls(box, factor, config.reduced_size(size, factor))

    @property
    def num_octaves(self) -> int:
        """The number of octaves of detail up to about half the size of a patch."""
        return self.factor.bit_length() + 1

    def crop(self, image: np.ndarray) -> np.ndarray:
        """Cut the box out of an image, and mirror it to fill the grid."""
        part = image[self.box]
        below, right = (cells * self.factor - side for cells, side in zip(self.grid, part.shape[:2], strict=True))
        return cv2.copyMakeBorder(part, 0, below, 0, right, cv2.BORDER_REFLECT)

    def reduce(self, image: np.ndarray) -> np.ndarray:
        """Average an image over each cell; float32."""
        return cv2.resize(self.crop(image).astype(np.float32), self.grid[::-1], interpolation=cv2.INTER_AREA)

    def reduce_clip(self, frames: np.ndarray) -> Tensor:
        """Average frames [T,H,W,3], 0..255, over each cell: [T,3,h,w], -1..1."""
        return to_tensor(np.stack([self.reduce(frame) for frame in frames]))

    def trim(self, drawn: np.ndarray) -> np.ndarray:
        """Remove what `crop` added to the box."""
        rows, columns = self.box
        return drawn[: rows.stop - rows.start, : columns.stop - columns.start]
