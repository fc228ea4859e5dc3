"""Rearranges the filmed pixels of a scene, and joins them with generated ones."""

import functools
from collections.abc import Sequence

import cv2
import numpy as np

from vidgen.media.imaging.conditions import resize_labels
from vidgen.media.imaging.interpolation import interpolated
from vidgen.media.imaging.masks import feathered, grown
from vidgen.models.scene.compositing import color_matched, over
from vidgen.models.scene.edits import Edit, Selection
from vidgen.models.scene.inpainting import inpainted
from vidgen.models.scene.layers import Arrangement, Layer
from vidgen.models.scene.matting import cut_out
from vidgen.models.scene.plate import Plate
from vidgen.models.scene.store import Scene

_MIN_FOREGROUND_SHARE = 0.9
"""Of a subject. If this much is foreground, it moves, and the plate does not show it."""
_RIM_SIDES, _MIN_RIM_PIXELS = 0.012, 2
"""A class goes on outside a repainted area if it is found this near to it."""
_COLOR_SPACING_PIXELS = 4
_COLOR_CONFIDENCE = 0.25
"""Of one real color beside generated ones. It is low, so that their correction is smooth."""


class Compositor:
    """Rearranges the filmed pixels of a scene.

    Args:
        halos: objects whose colors reach so many pixels beyond their masks, since they were blurred.
    """

    def __init__(self, scene: Scene, halos: Sequence[tuple[Selection, float]] = ()) -> None:
        self.scene = scene
        self._halos = halos
        self._plates = functools.lru_cache(2)(functools.partial(Plate, scene))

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

    def carry(self, filmed: np.ndarray, index: int, edit: Edit, arrangement: Arrangement) -> np.ndarray:
        """Rearrange other values of a frame, float32 [H,W,C], as `composite` does its colors."""
        frame, plate = filmed, self._plate(edit)
        if arrangement.hole.any():
            alpha = plate.alpha(index, arrangement.hole)
            frame = over(frame, interpolated(filmed, alpha == 0), alpha)
        for layer in arrangement.layers:
            _, alpha = self._cut_out(index, edit, plate, layer.mask | layer.hidden)
            moved = layer.transform(filmed, cv2.INTER_LINEAR, cv2.BORDER_REPLICATE)
            frame = over(frame, moved, layer.transform(alpha, cv2.INTER_LINEAR) * ~layer.occluders)
        return frame

    def cutout(self, index: int, edit: Edit) -> np.ndarray:
        """The objects of an edit where they were filmed, uint8 [H,W,4] with straight alpha."""
        selection = Selection.union(edit.objects)
        # Nothing is removed here, and a plate that reaches further under the edge would make the matte harder.
        plate = self._plates(selection, max(0, edit.grow), edit.shadows, traces=False)
        colors, alpha = self._cut_out(index, edit, plate, selection.mask(self.scene.maps(index)))
        # Transparent pixels are black, or the file would hold the whole clip.
        return np.dstack([colors * grown(alpha > 0, 2)[..., None], np.rint(255 * alpha).astype(np.uint8)])

    def _plate(self, edit: Edit) -> Plate:
        selection = Selection.union(edit.objects)
        halo_pixels = max((pixels for area, pixels in self._halos if Selection.union([selection, area]) == selection), default=0)
        return self._plates(selection, max(0, edit.grow) + halo_pixels, edit.shadows)

    def _cut_out(self, index: int, edit: Edit, plate: Plate, mask: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        return cut_out(self.scene.frame(index), plate.frame(index), grown(mask, edit.grow), edit.feather)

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


def with_generated(frame: np.ndarray, generated: np.ndarray, labels: np.ndarray, unfilmed: np.ndarray) -> np.ndarray:
    """A real frame with generated pixels in a mask. Where a class goes on outside the mask, they take on its real colors."""
    rim = grown(unfilmed, _RIM_SIDES * min(labels.shape) + _MIN_RIM_PIXELS) & ~unfilmed
    for label in np.intersect1d(labels[unfilmed], labels[rim]).tolist():
        own = labels == label
        known = (own & ~unfilmed)[::_COLOR_SPACING_PIXELS, ::_COLOR_SPACING_PIXELS] * _COLOR_CONFIDENCE
        generated = over(generated, color_matched(generated, frame, known), own)
    return over(frame, generated, feathered(unfilmed, 1))
