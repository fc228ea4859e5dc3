"""Renders an edit of a scene. Commands, Python and the studio all come here."""

from __future__ import annotations

import functools
from collections.abc import Callable

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.media.imaging.conditions import resize_labels
from vidgen.media.imaging.masks import feathered, grown
from vidgen.models.scene.compositing import color_matched, over
from vidgen.models.scene.edits import Edit, Maps, Selection
from vidgen.models.scene.effects import block_pixels, obscured, with_background
from vidgen.models.scene.inpainting import inpainted
from vidgen.models.scene.layers import Arrangement, Layer, arrange, arranged_maps, repainted
from vidgen.models.scene.matting import cut_out
from vidgen.models.scene.plate import Plate
from vidgen.models.scene.store import Scene

Generator = Callable[[int, Maps, np.ndarray], np.ndarray]
"""Draws a frame from its index, its maps, and the mask of the pixels that are needed."""

_MIN_FOREGROUND_SHARE = 0.9
"""Of a subject. If this much is foreground, it moves, and the plate does not show it."""
_RIM_SIDES, _MIN_RIM_PIXELS = 0.012, 2
"""A class goes on outside a repainted area if it is found this near to it."""
_COLOR_SPACING_PIXELS = 4
_COLOR_CONFIDENCE = 0.25
"""Of one real color beside generated ones. It is low, so that their correction is smooth."""


class Renderer:
    """Gives any frame of any edit, uint8 [H,W,3]. Pixels that the edit does not reach are exactly those of the clip.

    Args:
        generator: for what nobody filmed.
    """

    def __init__(self, scene: Scene, generator: Generator | None = None) -> None:
        self.scene = scene
        self._generator = generator
        self._plates = functools.lru_cache(2)(functools.partial(Plate, scene))
        self._block_pixels = functools.cache(functools.partial(block_pixels, scene))

    def frame(self, index: int, edit: Edit) -> np.ndarray:
        """The edited frame.

        Raises:
            InputError: it needs a generator, and there is none.
        """
        if not self.scene.has_frames:
            return self._generated(index, self.maps(index, edit), np.ones(self.scene.size, bool))
        arrangement = arrange(self.scene, edit, index)
        frame = self.composite(index, edit, arrangement)
        if edit.repaint is not None or edit.new_classes:
            filmed = arranged_maps(self.scene, arrangement, index)
            wanted = repainted(filmed, edit, index)
            if (unfilmed := wanted.labels != filmed.labels).any():
                frame = with_generated(frame, self._generated(index, wanted, unfilmed), wanted.labels, unfilmed)
        return self._with_effects(frame, index, edit, arrangement)

    def composite(self, index: int, edit: Edit, arrangement: Arrangement) -> np.ndarray:
        """All that was filmed, from back to front: the plate, subjects that were hidden, shadows, and objects."""
        frame = self.scene.frame(index).copy()
        plate = self._plate(edit)
        if arrangement.hole.any():
            frame = over(frame, plate.frame(index), plate.alpha(index, arrangement.hole))
            frame = self._with_hidden_parts(frame, index, plate, arrangement.hole)
        for layer in arrangement.layers:
            frame = self._with_shadow(frame, index, plate, layer)
        for layer in arrangement.layers:
            frame = self._with_object(frame, index, edit, layer)
        return frame

    def maps(self, index: int, edit: Edit) -> Maps:
        """The edited maps. They need no plate, so they are quick."""
        return repainted(arranged_maps(self.scene, arrange(self.scene, edit, index), index), edit, index)

    def plate(self, index: int, edit: Edit) -> np.ndarray:
        """The frame without the objects of an edit."""
        return self.composite(index, edit, Arrangement(Selection.union(edit.objects).mask(self.scene.maps(index))))

    def cutout(self, index: int, edit: Edit) -> np.ndarray:
        """The objects of an edit where they were filmed, uint8 [H,W,4] with straight alpha."""
        selection = Selection.union(edit.objects)
        # Nothing is removed here, and a plate that reaches further under the edge would make the matte harder.
        plate = self._plates(selection, max(0, edit.grow), edit.shadows, traces=False)
        colors, alpha = self._cut_out(index, edit, plate, selection.mask(self.scene.maps(index)))
        # Transparent pixels are black, or the file would hold the whole clip.
        return np.dstack([colors * grown(alpha > 0, 2)[..., None], np.rint(255 * alpha).astype(np.uint8)])

    def matte(self, index: int, edit: Edit) -> np.ndarray:
        """The alpha of `cutout` as a gray frame."""
        return cv2.merge([self.cutout(index, edit)[..., 3]] * 3)

    def _plate(self, edit: Edit) -> Plate:
        return self._plates(Selection.union(edit.objects), max(0, edit.grow), edit.shadows)

    def _cut_out(self, index: int, edit: Edit, plate: Plate, mask: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        return cut_out(self.scene.frame(index), plate.frame(index), grown(mask, edit.grow), edit.feather)

    def _with_effects(self, frame: np.ndarray, index: int, edit: Edit, arrangement: Arrangement) -> np.ndarray:
        if not edit.obscured and edit.backdrop is None:
            return frame
        maps = arranged_maps(self.scene, arrangement, index)
        for item in edit.obscured:
            if item.times[0] <= index < item.times[1]:
                block = item.block_pixels or self._block_pixels(item.area)
                frame = obscured(frame, grown(item.area.mask(maps), max(0, edit.grow)), item.style, block)
        if edit.backdrop is not None:
            new = None if edit.backdrop.frames is None else edit.backdrop.frames(index)
            frame = with_background(frame, grown(edit.backdrop.subjects.mask(maps), edit.grow), new, edit.feather)
        return frame

    def _with_hidden_parts(self, frame: np.ndarray, index: int, plate: Plate, hole: np.ndarray) -> np.ndarray:
        """Subjects that move are not in the plate, so what a hole uncovers of them is inpainted."""
        for visible, hidden in self.scene.layout.behind(self.scene.maps(index).labels, hole):
            if resize_labels(plate.foreground.cells(index), hole.shape)[visible].mean() > _MIN_FOREGROUND_SHARE:
                frame = inpainted(frame, hidden, visible, textured=False)
        return frame

    def _with_shadow(self, frame: np.ndarray, index: int, plate: Plate, layer: Layer) -> np.ndarray:
        if (shade := plate.shade(index, layer.mask)) is None:
            return frame
        light = 1 - layer.ground(shade, cv2.INTER_LINEAR) * ~layer.occluders
        return cv2.multiply(frame, cv2.merge([light] * 3), dtype=cv2.CV_8U)

    def _with_object(self, frame: np.ndarray, index: int, edit: Edit, layer: Layer) -> np.ndarray:
        colors, alpha = self._cut_out(index, edit, self._plate(edit), layer.mask | layer.hidden)
        colors = inpainted(colors, layer.hidden & ~layer.mask, layer.mask, textured=False)
        moved = np.rint(layer.transform(colors, cv2.INTER_CUBIC, cv2.BORDER_REPLICATE)).clip(0, 255).astype(np.uint8)
        return over(frame, moved, layer.transform(alpha, cv2.INTER_LINEAR) * ~layer.occluders)

    def _generated(self, index: int, maps: Maps, needed: np.ndarray) -> np.ndarray:
        if self._generator is None:
            raise InputError("repainting needs a model, since the edited area cannot be filled from the clip's own frames")
        return self._generator(index, maps, needed)


def with_generated(frame: np.ndarray, generated: np.ndarray, labels: np.ndarray, unfilmed: np.ndarray) -> np.ndarray:
    """A real frame with generated pixels in a mask. Where a class goes on outside the mask, they take on its real colors."""
    rim = grown(unfilmed, _RIM_SIDES * min(labels.shape) + _MIN_RIM_PIXELS) & ~unfilmed
    for label in np.intersect1d(labels[unfilmed], labels[rim]).tolist():
        own = labels == label
        known = (own & ~unfilmed)[::_COLOR_SPACING_PIXELS, ::_COLOR_SPACING_PIXELS] * _COLOR_CONFIDENCE
        generated = over(generated, color_matched(generated, frame, known), own)
    return over(frame, generated, feathered(unfilmed, 1))
