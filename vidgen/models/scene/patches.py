"""Real detail for surfaces nobody filmed, such as other facades or a painted hedge.

The network's frame is covered with round patches of the same class from the footage, in the colors that it drew. Each patch follows
the flow as a whole, so its pixels are sampled only once. When it is stretched too far, it fades and reveals a new one.

Pixels are those of the label maps. Patches are searched in *blocks* of pixels, by the roots of their mean levels.

Source: Yu et al., "Lagrangian Texture Advection: Preserving both Spectrum and Velocity Field", TVCG 2011.
"""

import functools
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from vidgen.media.imaging.areas import box_of, scaled_box
from vidgen.media.imaging.masks import blurred, feathered
from vidgen.models.scene.compositing import FADE_PER_FRAME, color_matched, over, resized
from vidgen.models.scene.footage import Footage

_RADIUS_SIDES = 0.12
"""A patch holds a window or a bough."""
_RIM_RADII = 0.25
"""Over this, its alpha falls to 0."""
_SIDE_BLOCKS = 7
_COLOR_GRID = (4, 4)
"""At this resolution, a patch takes the colors of the generated frame."""

_DETAIL_BLUR_PIXELS = 1.5
_MIN_DETAIL_LEVELS = 2.0
"""The typical fine detail that a class needs for patches. Skin or sky would look like a collage."""
_MIN_CENTER_SHARE = 0.9
"""Of the middle block of a patch, which must be of its class."""
_LACKING_COST = 25.0
"""Of a block of another class in a patch, in the units of color: (difference of the roots of levels) squared."""
_BARE_WINDOW_BLOCKS = (5, 5)
_MIN_BARE_SHARE = 0.15
"""Of such a window. A smaller gap is not worth a patch."""

_MAX_STRETCH = 1.8
"""Factor by which a patch may grow or shrink before it looks blurred or squeezed."""
_MAX_GROWTH_PER_FRAME = 0.5
_SAMPLE_SPACING_PIXELS = 2
_MIN_SAMPLES = 4
"""Of the flow. A patch that has fewer on its class is gone."""


@dataclass(frozen=True)
class Patch:
    """A piece of a keyframe: its pixels, its alpha at the scale of the label maps, and the affine map [3,3] of that into them."""

    label: int
    pixels: np.ndarray
    alpha: np.ndarray
    matrix: np.ndarray
    opacity: float

    def cover(self, size: tuple[int, ...]) -> np.ndarray:
        """Its alpha in a label map of a (height, width)."""
        return cv2.warpAffine(self.alpha, self.matrix[:2], size[::-1])

    @property
    def is_worn(self) -> bool:
        """Whether it is stretched too far."""
        largest, smallest = np.linalg.svd(self.matrix[:2, :2], compute_uv=False)
        return bool(max(largest, 1 / smallest) > _MAX_STRETCH)


@dataclass(frozen=True)
class _Keyframe:
    """A keyframe for the search: its label map, and the colors and the fine detail of its blocks."""

    index: int
    labels: np.ndarray
    colors: np.ndarray
    detail: np.ndarray


@dataclass(frozen=True)
class _Candidates:
    """The N patches of a class.

    Attributes:
        keyframes: [N].
        centers: [N,2], the row and column of their middle blocks.
        colors: [N,D], of all their blocks.
        own_costs: [N,D], the part of `costs` that is the same for every target.
    """

    keyframes: np.ndarray
    centers: np.ndarray
    colors: np.ndarray
    own_costs: np.ndarray

    def costs(self, wanted: np.ndarray, weights: np.ndarray) -> np.ndarray:
        """The weighted mean of (colors - wanted)^2 + lacking, without the constant wanted^2; both arguments are [D]."""
        return (self.own_costs @ weights - 2 * self.colors @ (weights * wanted)) / weights.sum()


class Patches:
    """The texture patches of some footage."""

    def __init__(self, footage: Footage) -> None:
        self._footage = footage
        self._block_pixels = max(1, round(2 * _RADIUS_SIDES * min(footage.size) / _SIDE_BLOCKS))
        self._grid = footage.size[0] // self._block_pixels, footage.size[1] // self._block_pixels
        across = np.linspace(-1, 1, _SIDE_BLOCKS * self._block_pixels)
        radii = np.hypot(*np.meshgrid(across, across))
        self._disk = ((1 - radii) / _RIM_RADII).clip(0, 1).astype(np.float32)
        self._candidates = functools.cache(self._collect)

    def advected(self, patches: Sequence[Patch], labels: np.ndarray, flow: np.ndarray) -> Iterator[Patch]:
        """The patches of the frame before, moved against a flow [h,w,2] into that frame; without those that are gone."""
        sparse = np.s_[::_SAMPLE_SPACING_PIXELS, ::_SAMPLE_SPACING_PIXELS]
        for patch in patches:
            is_sample = (patch.cover(labels.shape)[sparse] > 0.5) & (labels[sparse] == patch.label)
            rows, columns = _SAMPLE_SPACING_PIXELS * np.argwhere(is_sample).T
            opacity = min(1, patch.opacity + (-FADE_PER_FRAME if patch.is_worn else FADE_PER_FRAME))
            if len(rows) >= _MIN_SAMPLES and opacity > 0:
                shifts = -flow[rows, columns]
                step = fitted_step(np.column_stack([columns, rows]) - shifts, shifts, ridge=self._block_pixels)
                yield replace(patch, matrix=step @ patch.matrix, opacity=opacity)

    def added(self, patches: Sequence[Patch], frame: np.ndarray, label: int, area: np.ndarray, opacity: float) -> Iterator[Patch]:
        """New patches for the parts of a class's area, bool [h,w], that lasting ones do not cover; the barest place first."""
        if (candidates := self._candidates(label)) is None:
            return
        bare = self._blocks(area)
        weights = _windows(bare)
        colors = _windows(np.sqrt(self._blocks(resized(frame, area.shape))))
        for patch in patches:
            if patch.label == label and not patch.is_worn:
                bare *= 1 - self._blocks(patch.cover(area.shape))
        while (center := _barest(bare)) is not None:
            costs = candidates.costs(colors[center].ravel(), np.tile(weights[center].ravel(), 3))
            costs += np.abs(candidates.centers - center).sum(axis=1) / len(bare)  # or scale and perspective would be wrong
            best = costs.argmin()
            patch = self._cut(label, int(candidates.keyframes[best]), candidates.centers[best], center, opacity)
            bare *= 1 - self._blocks(patch.cover(area.shape))
            bare[center] = 0
            yield patch

    def draw(self, frame: np.ndarray, generated: np.ndarray, patch: Patch, area: np.ndarray) -> None:
        """Draw a patch into a frame of any size, in the colors of the generated frame, within the alpha [h,w] of its class."""
        alpha = patch.cover(area.shape) * area
        if (window := box_of(alpha > 0)) is None:
            return
        box = scaled_box(window, area.shape, frame.shape)
        into_frame = _scaling(area.shape, frame.shape) @ patch.matrix @ _scaling(patch.pixels.shape, patch.alpha.shape)
        into_box = _shift(-box[1].start, -box[0].start) @ into_frame
        pixels = cv2.warpAffine(patch.pixels, into_box[:2], frame[box].shape[1::-1], None, cv2.INTER_CUBIC, cv2.BORDER_REPLICATE)
        alpha = resized(alpha[window], pixels.shape)
        pixels = color_matched(over(generated[box], pixels, alpha > 0), generated[box], np.ones(_COLOR_GRID))
        frame[box] = over(frame[box], pixels, patch.opacity * alpha)

    def _blocks(self, values: np.ndarray) -> np.ndarray:
        """The mean of each block, float32."""
        height, width = np.multiply(self._grid, self._block_pixels)
        return resized(values[:height, :width].astype(np.float32), self._grid)

    @functools.cached_property
    def _keyframes(self) -> list[_Keyframe]:
        found = []
        for index in self._footage.sampled_keyframes:
            pixels = resized(self._footage.keyframe(index), self._footage.size)
            green = pixels[..., 1]
            detail = self._blocks(np.abs(green - blurred(green, _DETAIL_BLUR_PIXELS)))
            found.append(_Keyframe(index, self._footage.labels(index), np.sqrt(self._blocks(pixels)), detail))
        return found

    def _collect(self, label: int) -> _Candidates | None:
        """None if the class is smooth, or was not filmed."""
        keyframes, centers, windows, lacking, details = [], [], [], [], []
        for keyframe in self._keyframes:
            shares = self._blocks(keyframe.labels == label)
            is_center = shares > _MIN_CENTER_SHARE
            keyframes += [keyframe.index] * int(is_center.sum())
            centers.append(np.argwhere(is_center))
            windows.append(_windows(keyframe.colors)[is_center].reshape(-1, 3 * _SIDE_BLOCKS**2))
            lacking.append(np.tile(1 - _windows(shares)[is_center].reshape(-1, _SIDE_BLOCKS**2), 3))
            details += keyframe.detail[is_center].tolist()
        if not details or np.median(details) < _MIN_DETAIL_LEVELS:
            return None
        colors = np.concatenate(windows)
        return _Candidates(
            np.array(keyframes), np.concatenate(centers), colors, colors**2 + _LACKING_COST * np.concatenate(lacking)
        )

    def _cut(self, label: int, keyframe: int, source: np.ndarray, target: tuple[int, int], opacity: float) -> Patch:
        """The patch around one block of a keyframe, placed on another block; both are (row, column)."""
        frame = self._footage.keyframe(keyframe)
        labels = self._footage.labels(keyframe)
        corner = self._corner(source)
        sides = np.array(self._disk.shape)
        density = np.divide(frame.shape[1::-1], labels.shape[::-1])
        pixels = _crop(frame, corner * density, sides * density, cv2.BORDER_REPLICATE)
        inside = _crop((labels == label).view(np.uint8), corner, sides, cv2.BORDER_CONSTANT) > 0
        alpha = self._disk * (1 - feathered(~inside, self._block_pixels / 2))
        return Patch(label, pixels, alpha, _shift(*self._corner(target)), opacity)

    def _corner(self, center: np.ndarray | tuple[int, int]) -> np.ndarray:
        """The top left pixel (x, y) of the patch around a block (row, column)."""
        return self._block_pixels * (np.flip(center) - _SIDE_BLOCKS // 2)


def fitted_step(points: np.ndarray, shifts: np.ndarray, ridge: float) -> np.ndarray:
    """The scaling and shift [3,3] that takes points [N,2] nearest to points + shifts.

    Along each axis, growth = cov(points, shifts) / (var(points) + ridge): ridge regression, since a sliver says little about scale.
    """
    center = points.mean(axis=0)
    offsets = points - center
    growth = (offsets * shifts).mean(axis=0) / (offsets.var(axis=0) + ridge)
    growth = growth.clip(-_MAX_GROWTH_PER_FRAME, _MAX_GROWTH_PER_FRAME)
    return _shift(*(shifts.mean(axis=0) - growth * center)) @ np.diag([*(1 + growth), 1])


def _barest(bare: np.ndarray) -> tuple[int, int] | None:
    """The bare block with most bare ones around it, from the bare share of each; None if too little is left."""
    priority = cv2.blur(bare, _BARE_WINDOW_BLOCKS, borderType=cv2.BORDER_CONSTANT) * (bare > 0.5)
    return divmod(int(priority.argmax()), bare.shape[1]) if priority.max() > _MIN_BARE_SHARE else None


def _windows(blocks: np.ndarray) -> np.ndarray:
    """[h,w,...] -> [h,w,...,side,side]: a copy of the patch around each block, with 0 beyond the frame."""
    margin = _SIDE_BLOCKS // 2
    padded = cv2.copyMakeBorder(blocks, margin, margin, margin, margin, cv2.BORDER_CONSTANT)
    return np.lib.stride_tricks.sliding_window_view(padded, (_SIDE_BLOCKS, _SIDE_BLOCKS), (0, 1))


def _crop(values: np.ndarray, corner: np.ndarray, sides: np.ndarray, border: int) -> np.ndarray:
    """A box that may reach beyond its image; both arguments are (x, y)."""
    return cv2.warpAffine(
        values, _shift(*-np.rint(corner))[:2], np.ceil(sides).astype(int).tolist(), None, cv2.INTER_NEAREST, border
    )


def _shift(dx: float, dy: float) -> np.ndarray:
    return np.array([[1, 0, dx], [0, 1, dy], [0, 0, 1]], float)


def _scaling(size: tuple[int, ...], other: tuple[int, ...]) -> np.ndarray:
    """The affine map [3,3] from the pixels of one (height, width) to those of another."""
    x, y = other[1] / size[1], other[0] / size[0]
    return np.array([[x, 0, (x - 1) / 2], [0, y, (y - 1) / 2], [0, 0, 1]])
