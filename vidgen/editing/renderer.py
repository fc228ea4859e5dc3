"""Renders an edit of a scene. Commands, Python and the studio all come here."""

import functools
from collections.abc import Callable

import cv2
import numpy as np

from vidgen.editing.hiding.bridging import BridgedMasks
from vidgen.editing.hiding.effects import REACH_BLOCKS, block_pixels, obscured, out_of_focus, with_background
from vidgen.errors import InputError
from vidgen.media.imaging.masks import grown
from vidgen.models.scene.compositing import over
from vidgen.models.scene.compositor import Compositor, with_generated
from vidgen.models.scene.edits import Edit, Maps, Obscuring, Selection
from vidgen.models.scene.layers import Arrangement, arrange, arranged_maps, repainted
from vidgen.models.scene.store import Scene

Generator = Callable[[int, Maps, np.ndarray], np.ndarray]
"""Draws a frame from its index, its maps, and the mask of the pixels that are needed."""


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
        """See `Compositor.cutout`."""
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
