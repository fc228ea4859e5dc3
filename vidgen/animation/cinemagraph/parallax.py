"""Draw the layers of a photo as a moving camera sees them."""

from collections.abc import Callable
from functools import partial

import cv2
import numpy as np

from vidgen.animation.cinemagraph.camera_paths import CameraMove, Pose
from vidgen.animation.cinemagraph.cutouts import lay_over, matted, textured_plate
from vidgen.animation.cinemagraph.depth import Card
from vidgen.animation.cinemagraph.grids import coordinates, doubled, extent, grid_size, sampled
from vidgen.animation.cinemagraph.shots import Shot
from vidgen.animation.images import Size, resize_mask
from vidgen.media.imaging.areas import box_of
from vidgen.media.imaging.masks import grown, union

_CELLS = 80
"""The places that pixels show are found on this grid, and interpolated."""
_NUM_STEPS = 8
"""Of the search for the place in the background that a pixel shows."""
_SURFACE_MARGIN_CELLS = 2
_RIM_EXTENTS = 0.012
"""Outside an outline, where hair and blur may still have the colors of the subject."""
_TOUCHING_DISPARITY = 0.05
_CLEAR_PIXELS = 3
"""Around a card, so that its edge can be interpolated."""


class Parallax:
    """Shows frames of a photo from a moving camera.

    Args:
        frozen: what the caller lays over each frame afterward, bool [H,W]; it is taken out of the background.
    """

    def __init__(self, photo: np.ndarray, move: CameraMove, strength: float, frozen: np.ndarray | None = None) -> None:
        size = photo.shape[0], photo.shape[1]
        layers = move.layers
        self._shot = Shot(move, size, strength)
        self._projector = _Projector(size, self._shot.center)
        self._background = layers.background

        hidden = union((_hole_of(card, layers.background) for card in layers.cards), size)
        if frozen is not None:
            hidden |= grown(frozen, _RIM_EXTENTS * extent(size))
        (left, top), (right, bottom) = self._shot.overhang().tolist()
        plate = textured_plate(photo, hidden, (top, bottom, left, right))
        extended = partial(cv2.copyMakeBorder, top=top, bottom=bottom, left=left, right=right, borderType=cv2.BORDER_REFLECT)
        uncovering = cv2.subtract(plate, extended(photo), dtype=cv2.CV_16S)
        self._plate = _Texture(lambda frame: cv2.add(extended(frame), uncovering, dtype=cv2.CV_8U))
        self._plate_origin = -left, -top
        behind = plate[top : top + size[0], left : left + size[1]]
        self._cards = [_CutOutCard(photo, matted(photo, behind, card.mask), card.disparity) for card in layers.cards]

    def view(self, frame: np.ndarray, time: float) -> np.ndarray:
        """A frame, uint8 [H,W,3], as the camera sees it at a share of the loop."""
        pose = self._shot.pose(time)
        places = self._projector.sources(pose, self._background, self._plate_origin)
        result = cv2.cvtColor(self._plate.at(frame, places), cv2.COLOR_RGBA2RGB)
        for card in self._cards:
            card.draw(result, frame, self._projector.sources(pose, card.disparity, card.origin))
        return result


def _hole_of(card: Card, background: np.ndarray) -> np.ndarray:
    """Return what is taken out of the background for a card: with a rim, except where the two touch and so never part."""
    size = card.mask.shape[0], card.mask.shape[1]
    is_apart = resize_mask(np.abs(card.disparity - background), size) > _TOUCHING_DISPARITY
    return card.mask | (grown(card.mask, _RIM_EXTENTS * extent(size)) & is_apart)


class _Projector:
    """Finds the places on surfaces that the pixels of frames of (height, width) show. Poses measure places from `center`."""

    def __init__(self, size: Size, center: np.ndarray) -> None:
        self._size = size
        self._center = center
        self._doubled_pixels = 2 * coordinates(size) + 0.5
        grid = grid_size(size, _CELLS)
        self._cells = ((coordinates(grid) + 0.5) * np.divide(size, grid)[::-1] - 0.5).astype(np.float32)

    def sources(self, pose: Pose, surface: np.ndarray, origin: tuple[int, int]) -> np.ndarray:
        """Return the places (x, y), float32 [H,W,2], in a `doubled` image that begins at a pixel of the photo.

        A place depends on its own disparity, so this iterates.
        """
        cells_per_pixel = np.divide(surface.shape, self._size)[::-1]
        to_surface = np.column_stack([np.diag(cells_per_pixel), cells_per_pixel / 2 - 0.5 + _SURFACE_MARGIN_CELLS])
        continued = np.pad(surface, _SURFACE_MARGIN_CELLS, "reflect", reflect_type="odd")  # or lines would kink at the edges
        continued = cv2.merge([continued, continued])
        far = self._at_disparity(pose, 0)
        toward_near = self._at_disparity(pose, 1) - far
        places = self._cells
        for _ in range(_NUM_STEPS):
            places = far + toward_near * sampled(continued, cv2.transform(places, to_surface), cv2.BORDER_REPLICATE)
        offsets = places - self._cells - np.array(origin, np.float32)
        return cv2.add(self._doubled_pixels, resize_mask(2 * offsets, self._size))

    def _at_disparity(self, pose: Pose, disparity: float) -> np.ndarray:
        """Return the pixels of the photo that the cells show if all has one disparity; that is a shift and a zoom."""
        zero, one = pose.source(np.array([[0], [1]]) - self._center, disparity) + self._center
        return cv2.transform(self._cells, np.column_stack([np.diag(one - zero), zero]))


class _Texture:
    """An image that is sampled sharply. Enlarging it takes most of the time, so that is repeated only if it changes.

    Args:
        prepare: makes the image, uint8 [h,w,3 or 4], from a part of a frame.
    """

    def __init__(self, prepare: Callable[[np.ndarray], np.ndarray]) -> None:
        self._prepare = prepare
        self._last: tuple[np.ndarray, np.ndarray] | None = None

    def at(self, part: np.ndarray, places: np.ndarray) -> np.ndarray:
        """Return the colors, uint8 [h,w,4], at some places (x, y) in the `doubled` image of a part."""
        last = self._last
        if last is None or not np.array_equal(last[0], part):
            self._last = last = part.copy(), doubled(self._prepare(part))
        return sampled(last[1], places, cv2.BORDER_REPLICATE)


class _CutOutCard:
    """A card with a soft edge. Its colors come from each frame, so that whatever moves or flickers on it goes on doing so.

    Attributes:
        origin: the pixel (x, y) at which its box begins.
    """

    def __init__(self, photo: np.ndarray, rgba: np.ndarray, disparity: np.ndarray) -> None:
        self.disparity = disparity
        self._box = box_of(grown(rgba[..., 3] > 0, _CLEAR_PIXELS)) or np.s_[0:1, 0:1]
        self.origin = self._box[1].start, self._box[0].start
        alpha = rgba[self._box][..., 3].copy()
        self._doubled_sides = 2 * alpha.shape[1], 2 * alpha.shape[0]
        unmixing = cv2.subtract(rgba[self._box][..., :3], photo[self._box], dtype=cv2.CV_16S)
        self._texture = _Texture(lambda part: cv2.merge([cv2.add(part, unmixing, dtype=cv2.CV_8U), alpha]))

    def draw(self, result: np.ndarray, frame: np.ndarray, places: np.ndarray) -> None:
        """Lay it over a result whose pixels show some places (x, y) of its `doubled` box."""
        window = box_of(cv2.inRange(places, (-1, -1), self._doubled_sides) > 0)
        if window is not None:
            lay_over(result[window], self._texture.at(frame[self._box], places[window]))
