"""Objects as layers: where an edit places them, in which order, and the label maps that result."""

import functools
import math
from collections.abc import Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np
from numpy.typing import ArrayLike

from vidgen.errors import InputError
from vidgen.media.imaging.areas import values_of
from vidgen.media.imaging.conditions import resize_labels
from vidgen.media.imaging.masks import blurred, nearest_filled
from vidgen.models.scene.edits import TRANSPARENT, Edit, Maps, ObjectEdit, Selection
from vidgen.models.scene.layout import Layout, hidden_part
from vidgen.models.scene.store import Scene, Stance

_MAX_UNFILTERED_SHRINKING = 1.1
_PIXEL_SIGMA = 0.4
"""The blur that any sharp image has, in its own pixels. A shrunk one needs it too, or it would alias."""
_SKIRT_HEIGHTS = 0.1
"""Share of an object's height that is invented below the frame at most. More would look like a streak."""


@dataclass(frozen=True)
class Transform:
    """An affine map of a frame's pixels.

    Attributes:
        matrix: [2,3].
        bend: by how much each row is shifted to the right before it, float32 [H].
        skirt_pixels: how far the lowest row may go on downward, so that a cut-off object leaves no gap as it turns.
        floor_row: of the result, below which that is not needed.
    """

    matrix: np.ndarray
    bend: np.ndarray | None = None
    skirt_pixels: float = 0
    floor_row: float = math.inf

    @classmethod
    def similarity(cls, pivot: ArrayLike = (0, 0), shift: ArrayLike = (0, 0), factor: float = 1, degrees: float = 0) -> Transform:
        """Scales and turns clockwise about a pivot (x, y), and then shifts."""
        matrix = cv2.getRotationMatrix2D(np.asarray(pivot).tolist(), -degrees, factor)
        matrix[:, 2] += np.asarray(shift)
        return cls(matrix)

    def __call__(self, values: np.ndarray, interpolation: int = cv2.INTER_NEAREST, border: int = cv2.BORDER_CONSTANT) -> np.ndarray:
        """Values [H,W] or [H,W,C] in their new place, float32; by default 0 elsewhere."""
        values = values.astype(np.float32)
        shrinking = 1 / math.sqrt(abs(np.linalg.det(self.matrix[:, :2])))
        if interpolation != cv2.INTER_NEAREST and shrinking > _MAX_UNFILTERED_SHRINKING:
            values = blurred(values, _PIXEL_SIGMA * math.sqrt(shrinking**2 - 1))
        x, y = self._sources(*values.shape[:2])
        return cv2.remap(values, x, y, interpolation, borderMode=border)

    def _sources(self, height: int, width: int) -> tuple[np.ndarray, np.ndarray]:
        """The column and the row from which each pixel comes."""
        rows = np.arange(height, dtype=np.float32)[:, None]
        columns = np.arange(width, dtype=np.float32)
        x, y = (a * columns + (b * rows + c) for a, b, c in cv2.invertAffineTransform(self.matrix).tolist())
        is_skirt = (y < height - 1 + self.skirt_pixels) & (rows <= self.floor_row)
        y = np.where(is_skirt, np.minimum(y, height - 1), y)
        if self.bend is not None:
            x -= self.bend[y.clip(0, height - 1).round().astype(int)]
        return x, y


@dataclass(frozen=True)
class Layer:
    """An object in its new place. Masks are bool [H,W].

    Attributes:
        mask, hidden: where the frame shows it, and where it goes on behind something.
        ground: the transform of its shadow, which neither turns nor bends.
        occluders: what stays in front of it.
    """

    mask: np.ndarray
    transform: Transform
    ground: Transform
    hidden: np.ndarray | np.bool_ = np.False_
    occluders: np.ndarray | np.bool_ = np.False_

    @functools.cached_property
    def place(self) -> np.ndarray:
        """Where it is seen."""
        return (self.transform(self.mask | self.hidden) > 0) & ~self.occluders

    def pasted(self, filmed: Maps, below: Maps) -> Maps:
        """Some maps with the object of the filmed ones on them."""
        labels = self._pasted(filmed.labels, below.labels)
        if filmed.instances is None or below.instances is None:
            return Maps(labels)
        return Maps(labels, self._pasted(filmed.instances, below.instances))

    def _pasted(self, ids: np.ndarray, below: np.ndarray) -> np.ndarray:
        whole = filled(ids, self.hidden & ~self.mask, self.mask)
        return np.where(self.place, self.transform(whole).astype(ids.dtype), below)


@dataclass(frozen=True)
class Arrangement:
    """What an edit does in one frame: the places that objects have left, bool [H,W], and the layers from back to front."""

    hole: np.ndarray
    layers: Sequence[Layer] = ()


def arrange(scene: Scene, edit: Edit, index: int) -> Arrangement:
    """Evaluate the keys of an edit at a frame."""
    maps = scene.maps(index)
    hole = np.zeros(scene.size, bool)
    by_foot: list[tuple[float, Layer]] = []
    for item in edit.objects:
        if item.is_gone(index) or item.is_transformed(index):
            mask = item.mask(maps)
            if not item.copied:
                hole |= mask
            if not item.is_gone(index) and (stance := scene.stance(item, index)):
                _, down = item.at("move", index)
                is_scenery = np.isin(maps.labels[mask], scene.layout.scenery).all()
                by_foot.append((-math.inf if is_scenery else stance.y + down, _layer(item, index, mask, stance)))
    if not by_foot:
        return Arrangement(hole)
    by_foot.sort(key=lambda pair: pair[0])
    cleared = hole.copy()
    for change in edit.new_classes:
        if isinstance(change.area, Selection) and change.label in scene.layout.scenery:
            cleared |= change.area.mask(maps)
    return Arrangement(hole, _in_depth([layer for _, layer in by_foot], scene.layout, maps, cleared))


def _layer(item: ObjectEdit, index: int, mask: np.ndarray, stance: Stance) -> Layer:
    pivot = stance.x, stance.y
    shift = item.at("move", index)
    (factor,) = item.at("scale", index)
    (turn_degrees,) = item.at("rotate", index)
    (lean_degrees,) = item.at("bend", index)
    transform = Transform.similarity(pivot, shift, factor, turn_degrees)
    transform = replace(transform, skirt_pixels=_SKIRT_HEIGHTS * stance.height, floor_row=len(mask) - 1 + shift[1])
    if lean_degrees:
        transform = replace(transform, bend=bend_of(stance, lean_degrees, num_rows=len(mask)))
    return Layer(mask, transform, ground=Transform.similarity(pivot, shift, factor))


def bend_of(stance: Stance, degrees: float, num_rows: int) -> np.ndarray:
    """The shift of each row, tan(angle) rise^2 / (2 height): a parabola, upright at the foot, with the angle at the top."""
    rise = np.maximum(0, stance.y - np.arange(num_rows, dtype=np.float32))
    return math.tan(math.radians(degrees)) * rise**2 / (2 * stance.height)


def _in_depth(far_to_near: Sequence[Layer], layout: Layout, maps: Maps, cleared: np.ndarray) -> list[Layer]:
    """The whole objects from back to front, each behind whatever hid a part of it and whatever is nearer in its new place.

    Args:
        cleared: where subjects have left, or become scenery.
    """
    staying = Maps(np.where(cleared, -1, maps.labels), maps.instances)
    ordered: list[Layer] = []
    for layer in far_to_near:
        front = layout.in_front(maps.labels, layer.mask)
        layer = replace(layer, hidden=hidden_part(layer.mask, front))
        layer = replace(layer, occluders=(front & ~cleared) | layout.nearer(staying, layer.place))
        # A rider hides a part of the horse, although the horse stands lower.
        covering = (place for place, other in enumerate(ordered) if (other.mask & front).any())
        ordered.insert(next(covering, len(ordered)), layer)
    return ordered


def arranged_maps(scene: Scene, arrangement: Arrangement, index: int) -> Maps:
    """The maps of a frame with its objects in their new places.

    Raises:
        InputError: an object that leaves fills the frame.
    """
    filmed = scene.maps(index)
    maps = _uncovered(filmed, arrangement.hole, scene.layout) if arrangement.hole.any() else filmed
    for layer in arrangement.layers:
        maps = layer.pasted(filmed, maps)
    return maps


def _uncovered(maps: Maps, hole: np.ndarray, layout: Layout) -> Maps:
    """Maps whose hole has what other frames show there, or else the nearest scenery, and the subjects that go on into it."""
    labels = np.where(hole, layout.background(maps.labels, hole), maps.labels)
    is_scenery = ~np.isin(labels, layout.subjects)
    labels = filled(labels, hole & (labels < 0), labels >= 0, is_scenery)
    for visible, hidden in layout.behind(maps.labels, hole):
        labels = filled(labels, hidden, visible)
    if maps.instances is None:
        return Maps(labels)
    instances = filled(maps.instances, hole, ~hole, is_scenery)
    for label in values_of(labels[hole]).tolist():
        own = labels == label
        instances = nearest_filled(instances, known=own & ~hole, holes=own & hole)
    return Maps(labels, instances)


def repainted(maps: Maps, edit: Edit, index: int) -> Maps:
    """Maps with the new classes and the painted layer of an edit."""
    result = maps
    for change in edit.new_classes:
        if isinstance(change.area, Selection):
            result = _with_class(result, change.area.mask(maps), change.label, change.instance)
        else:
            result = _with_class(result, change.area, change.label, change.label if change.instance is None else change.instance)
    if edit.repaint is not None and (paint := edit.repaint(index)) is not None:
        paint = resize_labels(paint, maps.labels.shape)
        result = _with_class(result, paint != (TRANSPARENT if paint.dtype == np.uint8 else -1), paint, instance=paint)
    return result


def _with_class(maps: Maps, area: np.ndarray, label: int | np.ndarray, instance: int | np.ndarray | None) -> Maps:
    labels = np.where(area, label, maps.labels)
    if maps.instances is None or instance is None:
        return Maps(labels, maps.instances)
    return Maps(labels, np.where(area, instance, maps.instances))


def filled(ids: np.ndarray, hole: np.ndarray, usable: np.ndarray, preferred: np.ndarray | bool = True) -> np.ndarray:
    """A map whose hole has the nearest usable ids outside it; only preferred ones, if there are any.

    Raises:
        InputError: there are none.
    """
    if not hole.any():
        return ids
    if not (usable := usable & ~hole).any():
        raise InputError("cannot fill the object's area, since there are no usable background pixels around it")
    best = usable & preferred
    return nearest_filled(ids, best if best.any() else usable, hole)
