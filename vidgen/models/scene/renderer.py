"""Renders an edit of a scene. Commands, Python and the studio all come here."""

import functools
from collections.abc import Callable, Sequence

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.media.imaging.conditions import resize_labels
from vidgen.media.imaging.interpolation import interpolated
from vidgen.media.imaging.masks import feathered, grown
from vidgen.models.scene.bridging import BridgedMasks
from vidgen.models.scene.compositing import color_matched, over
from vidgen.models.scene.edits import Edit, Maps, Obscuring, Selection
from vidgen.models.scene.effects import REACH_BLOCKS, block_pixels, obscured, out_of_focus, with_background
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

    What an edit obscures is hidden in the filmed frames, before a `Compositor` reads them. So no plate, cutout or uncovered area
    can bring it back.

    Args:
        generator: for what nobody filmed.
        parts: the classes that are hidden with an object that they touch, as a face is with its person.
    """

    def __init__(self, scene: Scene, generator: Generator | None = None, parts: Selection | None = None) -> None:
        self.scene = scene
        self._generator = generator
        self._hidden_masks = functools.cache(lambda area: BridgedMasks(scene, area, parts or Selection()))
        self._compositors = functools.lru_cache(2)(self._new_compositor)

    def frame(self, index: int, edit: Edit) -> np.ndarray:
        """The edited frame.

        Raises:
            InputError: it needs a generator, and there is none.
        """
        if not self.scene.has_frames:
            return self._generated(index, edit, self.maps(index, edit), np.ones(self.scene.size, bool))
        arrangement = arrange(self.scene, edit, index)
        frame = self._compositor(index, edit).composite(index, edit, arrangement)
        if edit.repaint is not None or edit.new_classes:
            filmed = arranged_maps(self.scene, arrangement, index)
            wanted = repainted(filmed, edit, index)
            if (unfilmed := wanted.labels != filmed.labels).any():
                frame = with_generated(frame, self._generated(index, edit, wanted, unfilmed), wanted.labels, unfilmed)
        if edit.backdrop is None:
            return frame
        subjects = edit.backdrop.subjects.mask(arranged_maps(self.scene, arrangement, index))
        new = None if edit.backdrop.frames is None else edit.backdrop.frames(index)
        return with_background(frame, grown(subjects, edit.grow), new, edit.feather)

    def maps(self, index: int, edit: Edit) -> Maps:
        """The edited maps. They need no plate, so they are quick."""
        return repainted(arranged_maps(self.scene, arrange(self.scene, edit, index), index), edit, index)

    def plate(self, index: int, edit: Edit) -> np.ndarray:
        """The frame without the objects of an edit. A background that the edit blurs is blurred here too."""
        hole = Selection.union(edit.objects).mask(self.scene.maps(index))
        return _as_plate(self._compositor(index, edit).composite(index, edit, Arrangement(hole)), edit)

    def cutout(self, index: int, edit: Edit) -> np.ndarray:
        """The objects of an edit where they were filmed, uint8 [H,W,4] with straight alpha."""
        return self._compositor(index, edit).cutout(index, edit)

    def matte(self, index: int, edit: Edit) -> np.ndarray:
        """The alpha of `cutout` as a gray frame."""
        return cv2.merge([self.cutout(index, edit)[..., 3]] * 3)

    def hidden_mask(self, index: int, area: Selection) -> np.ndarray:
        """Where an obscured object is hidden in a filmed frame, bool [H,W]."""
        return self._hidden_masks(area)(index)

    def obscure(self, pixels: np.ndarray, index: int, edit: Edit) -> np.ndarray:
        """Hide what an edit obscures in the pixels of a filmed frame, uint8 or float32 [H,W,C]."""
        return self._obscured(pixels, index, _obscured_at(index, edit), edit.grow)

    def carry(self, pixels: np.ndarray, index: int, edit: Edit, *, is_plate: bool = False) -> np.ndarray:
        """Take the pixels of a filmed frame, uint8 or float32 [H,W,C], where `frame` or `plate` takes them.

        This serves what a rendering in 8-bit sRGB lacks: highlights, fine levels and alpha. Holes are only filled smoothly.
        """
        filmed = self.obscure(pixels, index, edit).astype(np.float32)
        if is_plate:
            arrangement = Arrangement(Selection.union(edit.objects).mask(self.scene.maps(index)))
        else:
            arrangement = arrange(self.scene, edit, index)
        frame = self._compositor(index, edit).carry(filmed, index, edit, arrangement)
        if is_plate:
            frame = _as_plate(frame, edit)
        elif edit.backdrop is not None:
            subjects = grown(edit.backdrop.subjects.mask(arranged_maps(self.scene, arrangement, index)), edit.grow)
            # A new background is opaque, and has nothing beyond sRGB.
            behind = out_of_focus(frame, subjects) if edit.backdrop.frames is None else _opaque_black(frame)
            frame = over(behind, frame, subjects)
        return np.rint(frame).clip(0, 255).astype(np.uint8) if pixels.dtype == np.uint8 else frame

    def _obscured(self, pixels: np.ndarray, index: int, items: tuple[Obscuring, ...], grow: float) -> np.ndarray:
        for item in items:
            pixels = obscured(pixels, grown(self.hidden_mask(index, item.area), max(0, grow)), item.style, self._block(item))
        return pixels

    def _block(self, item: Obscuring) -> int:
        """It hides an object where that is largest, and holds for the whole clip, so that the blocks stand still."""
        return item.block_pixels or block_pixels(self._hidden_masks(item.area).max_pixels)

    def _compositor(self, index: int, edit: Edit) -> Compositor:
        items = _obscured_at(index, edit)
        return self._compositors(items, edit.grow if items else 0)

    def _new_compositor(self, items: tuple[Obscuring, ...], grow: float) -> Compositor:
        """One that sees these objects in no frame, not even outside their times, since holes are filled from other frames."""
        if not items:
            return Compositor(self.scene)
        scene = self.scene.retouched(functools.partial(self._obscured, items=items, grow=grow))
        return Compositor(scene, [(item.area, REACH_BLOCKS * self._block(item)) for item in items])

    def _generated(self, index: int, edit: Edit, maps: Maps, needed: np.ndarray) -> np.ndarray:
        """A model remembers the sharp clip, so what it draws is obscured too."""
        if self._generator is None:
            raise InputError("repainting needs a model, since the edited area cannot be filled from the clip's own frames")
        frame = self._generator(index, maps, needed)
        for item in _obscured_at(index, edit):
            mask = item.area.mask(maps) | self.hidden_mask(index, item.area)
            frame = obscured(frame, grown(mask, max(0, edit.grow)), item.style, self._block(item))
        return frame


def _as_plate(frame: np.ndarray, edit: Edit) -> np.ndarray:
    is_blurred = edit.backdrop is not None and edit.backdrop.frames is None
    return out_of_focus(frame, np.zeros(frame.shape[:2], bool)) if is_blurred else frame


def _opaque_black(frame: np.ndarray) -> np.ndarray:
    black = np.zeros_like(frame)
    black[..., 3:] = 255
    return black


def _obscured_at(index: int, edit: Edit) -> tuple[Obscuring, ...]:
    return tuple(item for item in edit.obscured if item.times[0] <= index < item.times[1])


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
        """See `Renderer.cutout`."""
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
