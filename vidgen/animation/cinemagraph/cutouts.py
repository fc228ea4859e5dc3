"""Take things out of a photo, with soft edges, and fill in what they hide."""

import math
from collections.abc import Sequence
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.animation.cinemagraph.grids import coordinates, doubled, extent, gradient, grid_size, odd_side, sampled, smoothed
from vidgen.animation.cinemagraph.regions import seam_pixels
from vidgen.animation.images import resize_mask
from vidgen.media.imaging.areas import connected_to
from vidgen.media.imaging.interpolation import interpolated
from vidgen.media.imaging.masks import Component, closed, distance_to, grown, nearest_filled, without_small
from vidgen.models.scene.compositing import over
from vidgen.models.scene.inpainting import inpainted
from vidgen.models.scene.matting import cut_out

_RIM_EXTENTS = 0.008
"""Outside an outline, where colors may still belong to the thing."""
_FITTED_RIM_EXTENTS = 0.005
_MIN_RIM_PIXELS = 2.3
"""The same for an outline that was fitted to the photo's colors."""
_OPAQUE_LEVELS = 60
"""The difference from the plate at which a pixel of that rim belongs wholly to the thing."""
_STRIP_EXTENTS = 0.015
"""So much of the background beside a thing is mirrored; farther away, it may be something else."""
_SEAM_EXTENTS = (0.008, 0.018)
"""Between these depths in a hole, mirror images give way to patches."""
_TEXTURE_EXTENTS = 0.02
"""Patches give the detail that a blur of this sigma removes."""
_COLOR_CELLS = 128
"""The colors that remain are found on this grid."""
_LEFTOVER_CELLS, _MIN_LEFTOVER_CELLS = 240, 6
_LEFTOVER_EXTENTS = 0.035
"""A part that an outline lacks is looked for within this distance."""
_LEFTOVER_LEVELS, _LEFTOVER_GRAINS = 40, 4
"""It differs from the background by so many levels, plus so many times the median deviation of the background itself."""
_GRAIN_EXTENTS = 0.01
"""Over this distance, a background has one grain."""
_NOISE_LEVELS = 0.3


class CutOut(NamedTuple):
    """A thing with room to move around it, uint8 [h,w,4] with premultiplied alpha, and its rows and columns in the photo."""

    rgba: np.ndarray
    window: tuple[slice, slice]

    def doubled(self) -> np.ndarray:
        """Its `doubled` image. At the outline it is bilinear, since colors that overshoot their alpha would draw a bright line."""
        soft = cv2.resize(self.rgba, None, fx=2, fy=2)
        is_opaque = cv2.erode(cv2.extractChannel(soft, 3), np.ones((5, 5), np.uint8)) == 255
        return cv2.copyTo(doubled(self.rgba), is_opaque.view(np.uint8), soft)


class Layers:
    """A photo taken apart into things, from back to front, and a plate. Laid over each other, they give the photo again.

    Attributes:
        plate: the photo without the things, uint8 [H,W,3].
        is_filled: where it is made up, bool [H,W].
    """

    def __init__(self, photo: np.ndarray, things: Sequence[Component]) -> None:
        numbers = np.zeros(photo.shape[:2], np.uint8)
        for number, thing in enumerate(things, 1):
            numbers[thing.window][thing.mask] = number
        self._things = things
        self._rim_pixels = max(_MIN_RIM_PIXELS, _FITTED_RIM_EXTENTS * extent(photo.shape))
        inside = (numbers > 0) | closed(numbers > 0, seam_pixels(photo.shape))
        self.is_filled = grown(inside, self._rim_pixels)
        self.plate = plate_behind(photo, self.is_filled, rim_extents=0)
        self._rgba = _lifted(photo, self.plate, inside, self._rim_pixels)
        # The mixed pixels between two things go with the front one, or its outline would stay printed on the other.
        self._owners = cv2.dilate(nearest_filled(numbers, numbers > 0), np.ones((3, 3), np.uint8))
        self._depth = distance_to(~inside)

    def cut_out(self, index: int, reach_pixels: float) -> CutOut:
        """One of the things. It goes on for that far behind those in front of it, so that no crack opens between them."""
        left, top, right, bottom = self._things[index].box.tolist()
        margin = math.ceil(2 * reach_pixels + self._rim_pixels) + 1
        window = np.s_[max(0, top - margin) : bottom + margin, max(0, left - margin) : right + margin]
        owners, depth = self._owners[window], self._depth[window]
        is_own = owners == index + 1
        is_solid = is_own & (depth > 0)
        is_hidden = (owners > index + 1) & (distance_to(is_solid) < np.minimum(depth, reach_pixels))
        rgba = nearest_filled(self._rgba[window], grown(is_solid, -self._rim_pixels), is_hidden)
        rgba *= (is_own | is_hidden)[..., None]
        return CutOut(rgba, window)


def _lifted(photo: np.ndarray, plate: np.ndarray, inside: np.ndarray, rim_pixels: float) -> np.ndarray:
    """The layer, uint8 [H,W,4], that gives the photo over the plate. In the rim, it is as opaque as the two differ."""
    rgba = cv2.cvtColor(photo, cv2.COLOR_RGB2RGBA) * inside[..., None]
    rim = grown(inside, rim_pixels) & ~inside
    behind = plate[rim].astype(np.float32)
    difference = photo[rim] - behind
    room = np.where(difference > 0, 255 - behind, behind).clip(1, _OPAQUE_LEVELS)
    alpha = np.ceil(255 * (abs(difference) / room).max(1, keepdims=True)).clip(max=255)
    rgba[rim] = np.hstack([photo[rim] - np.rint(behind * (1 - alpha / 255)), alpha]).clip(0, 255)
    return rgba


def plate_behind(photo: np.ndarray, mask: np.ndarray, rim_extents: float = _RIM_EXTENTS) -> np.ndarray:
    """The photo without the things of a mask, uint8 [H,W,3]. Only a strip inside their outline is ever uncovered.

    The background is mirrored into it along rows or columns. That continues colors and texture without a seam, which copied patches
    do not, and keeps rails and planks straight: of the two ways, it takes that with the least distance * mean square slope.
    Where the reflection is hidden too, the fill is smooth.
    """
    hole = grown(mask, rim_extents * extent(mask.shape))
    if hole.all():
        return photo
    smooth = np.rint(interpolated(photo, ~hole)).astype(np.uint8)
    across = _way_out(hole)
    down = _way_out(hole.T).T
    slopes = gradient(cv2.cvtColor(smooth, cv2.COLOR_RGB2GRAY).astype(np.float32))
    roughness = interpolated(smoothed(slopes**2 * ~grown(hole, 1)[..., None], _GRAIN_EXTENTS), ~hole) + _NOISE_LEVELS**2
    is_sideways = np.abs(across) * roughness[..., 0] <= np.abs(down) * roughness[..., 1]
    way_out = np.dstack([across * is_sideways, down * ~is_sideways])
    strip_pixels = _STRIP_EXTENTS * extent(mask.shape)
    into_strip = strip_pixels - np.abs(np.abs(way_out) % (2 * strip_pixels) - strip_pixels)  # there and back again
    return sampled(smooth, coordinates(mask.shape) + way_out + np.sign(way_out) * into_strip)


def textured_plate(photo: np.ndarray, hole: np.ndarray, borders: tuple[int, int, int, int]) -> np.ndarray:
    """The photo with a hole filled, and continued by (top, bottom, left, right) pixels beyond its edges; uint8 [h,w,3].

    This is for a camera, which uncovers more than a strip, where mirror images would repeat. They hide the seam; farther in, the
    background is filled with patches of itself. A patch may come from a place of another color, which would show as a fringe
    around the subject, so the patches give only the texture, and the coarse colors are interpolated.
    """
    extent_pixels = extent(hole.shape)
    mirrored = cv2.copyMakeBorder(plate_behind(photo, hole, rim_extents=0) if hole.any() else photo, *borders, cv2.BORDER_REFLECT)
    hole = np.pad(hole, (borders[:2], borders[2:]), constant_values=True)
    if hole.all() or not hole.any():
        return mirrored
    of_patches = np.interp(distance_to(~hole) / extent_pixels, _SEAM_EXTENTS, (0, 1)).astype(np.float32)
    is_clean = ~grown(hole, _RIM_EXTENTS * extent_pixels)  # of stray hairs, which would be copied all over
    patches = _with_coarse_colors(inpainted(mirrored, hole, is_clean), interpolated(mirrored, ~hole))
    return over(mirrored, patches, of_patches)


def _with_coarse_colors(texture: np.ndarray, colors: np.ndarray) -> np.ndarray:
    """Return the detail of one image, uint8 [H,W,3], on the coarse colors of another, float32 [H,W,3]."""
    difference = resize_mask(colors - texture, grid_size(texture.shape, _COLOR_CELLS))
    shift = resize_mask(smoothed(difference, _TEXTURE_EXTENTS), (texture.shape[0], texture.shape[1]))
    return cv2.add(texture, shift, dtype=cv2.CV_8U)


def _way_out(hole: np.ndarray) -> np.ndarray:
    """Pixels to the right to the nearest place in the same row that is outside a hole, float32 [H,W]; long if there is none."""
    columns = np.arange(hole.shape[1], dtype=np.float32)
    none = 2 * sum(hole.shape)
    to_left = np.maximum.accumulate(np.where(hole, -none, columns), axis=1) - columns
    to_right = np.minimum.accumulate(np.where(hole, none, columns)[:, ::-1], axis=1)[:, ::-1] - columns
    return np.where(to_right < -to_left, to_right, to_left)


def left_behind(photo: np.ndarray, mask: np.ndarray) -> np.ndarray:
    """The places just outside the outline of a thing whose color is the thing's, and not that of the background farther out.

    They are likely a part that the outline lacks, such as the tip of a beak. Both masks are bool [H,W].
    """
    grid = grid_size(mask.shape, _LEFTOVER_CELLS)
    colors = resize_mask(photo, grid)
    inside = resize_mask(mask.astype(np.float32), grid)
    distance = distance_to(inside > 0.5) / extent(grid)
    from_thing = np.abs(colors - interpolated(colors, inside == 1)).max(2)

    # Medians are not misled by the parts that are looked for.
    side = odd_side(3 * _LEFTOVER_EXTENTS * extent(grid))
    is_background = distance > _LEFTOVER_EXTENTS / 2
    from_background = cv2.absdiff(colors, cv2.medianBlur(nearest_filled(colors, is_background), side)).max(2)
    grain = cv2.medianBlur(nearest_filled(from_background, is_background), side).astype(np.float32)
    stands_out = from_background > _LEFTOVER_LEVELS + _LEFTOVER_GRAINS * grain
    is_alike = stands_out & (from_thing < from_background / 2)
    parts = connected_to(distance <= _RIM_EXTENTS, is_alike & (inside < 0.5) & (distance < _LEFTOVER_EXTENTS))
    parts = without_small(parts & (distance > _RIM_EXTENTS), _MIN_LEFTOVER_CELLS)
    return resize_mask(grown(parts, _RIM_EXTENTS * extent(grid) + 1).astype(np.float32), (mask.shape[0], mask.shape[1])) > 0


def matted(photo: np.ndarray, plate: np.ndarray, mask: np.ndarray) -> np.ndarray:
    """A thing without the colors of its background, uint8 [H,W,4] with straight alpha."""
    colors, alpha = cut_out(photo, plate, mask)
    return np.dstack([colors, np.rint(255 * alpha).astype(np.uint8)])


def lay_over(frame: np.ndarray, rgba: np.ndarray) -> None:
    """Composite uint8 [H,W,4] over a frame of that size, in place."""
    alpha = cv2.extractChannel(rgba, 3).astype(np.float32) / 255
    frame[:] = over(frame, cv2.cvtColor(rgba, cv2.COLOR_RGBA2RGB), alpha)


def add_over(frame: np.ndarray, premultiplied: np.ndarray) -> None:
    """`lay_over` for colors that are already multiplied by their alpha."""
    clear = cv2.cvtColor(255 - cv2.extractChannel(premultiplied, 3), cv2.COLOR_GRAY2RGB)
    frame[:] = cv2.add(cv2.multiply(frame, clear, scale=1 / 255), cv2.cvtColor(premultiplied, cv2.COLOR_RGBA2RGB))
