"""The photos that a street model keeps, with their label maps and an index of their layouts, colors and objects.

It is the memory bank of Qi et al., "Semi-parametric Image Synthesis", CVPR 2018. Every photo also counts as its mirror image: photo
2n is the stored photo n, and 2n + 1 its mirror image. Objects are numbered in the same way.
"""

from __future__ import annotations

import functools
from collections.abc import Iterable, Iterator, Sequence

import cv2
import numpy as np
from safetensors import SafetensorError
from safetensors.numpy import load, save

from vidgen.errors import CheckpointError
from vidgen.media import images
from vidgen.media.label_names import nearest_classes
from vidgen.streets.coordinates import grid, sample
from vidgen.streets.depth import vanishing_point
from vidgen.streets.roles import OBJECTS, Role, classes_in, is_kind_of, roles_of
from vidgen.streets.settings import STREET

FORMAT = 1
_LAYOUT, _EXTENT = 96, 1.5
"""A layout is a square of this many labels and frame widths, around the vanishing point."""
_SILHOUETTE = (16, 16)
_OUTSIDE = 255


def pack(frames: Iterable[tuple[np.ndarray, np.ndarray]], class_names: Sequence[str]) -> bytes:
    """The content of a `Library`, from photos uint8 [H,W,3] and their label maps uint8 [H,W]."""
    roles, arrays = roles_of(class_names), {"format": np.array([FORMAT])}
    points, layouts, colors, clutter, objects, silhouettes = [], [], [], [], [], []
    for number, (photo, labels) in enumerate(frames):
        arrays[f"photo {number}"] = np.frombuffer(images.encode_jpeg(photo, 92), np.uint8)
        arrays[f"labels {number}"] = np.frombuffer(images.encode_png(labels), np.uint8)
        points.append(vanishing_point(roles[labels]))
        places = points[-1] + _EXTENT * (grid(_LAYOUT, _LAYOUT) - 0.5)
        is_inside = ((places > 0) & (places < [1, len(labels) / labels.shape[1]])).all(axis=-1)
        layouts.append(np.where(is_inside, sample(labels, places, cv2.INTER_NEAREST), _OUTSIDE))
        masks, edges = [(labels == label).view(np.uint8) for label in range(len(class_names))], _crossing_edges(photo, points[-1])
        colors.append([cv2.mean(photo, mask)[:3] if mask.any() else [np.nan] * 3 for mask in masks])
        clutter.append([cv2.mean(edges, cv2.erode(mask, np.ones((7, 7), np.uint8)))[0] ** 0.5 for mask in masks])
        for label, box, mask in objects_in(labels, roles):
            if mask.sum() >= (STREET.min_object * labels.shape[1]) ** 2:
                color = np.log1p(photo[box[1] : box[3], box[0] : box[2]][mask].mean(axis=0))
                objects.append([number, label, *box / labels.shape[1], mask.size**0.5, *cut_sides(box, labels.shape), *color])
                silhouettes.append(silhouette(mask))
    arrays |= {"points": np.array(points), "layouts": np.array(layouts, np.uint8), "colors": np.array(colors, np.float32)}
    arrays["clutter"] = np.array(clutter, np.float32)
    return save(arrays | {"objects": np.array(objects, np.float32), "silhouettes": np.array(silhouettes, np.uint8)})


def _crossing_edges(photo: np.ndarray, point: np.ndarray) -> np.ndarray:
    """The squared change of log brightness toward the vanishing point: high at shadows and crosswalks, but not at lane lines."""
    gray = cv2.GaussianBlur(np.log(cv2.cvtColor(photo, cv2.COLOR_RGB2GRAY) + np.float32(10)), (0, 0), 1.5)
    return np.square(gray - sample(gray, 0.97 * grid(*gray.shape) + 0.03 * point))


def objects_in(labels: np.ndarray, roles: np.ndarray) -> Iterator[tuple[int, np.ndarray, np.ndarray]]:
    """The class, box and mask of each object in a label map."""
    for label in classes_in(labels):
        if roles[label] in OBJECTS:
            yield from ((label, box, mask) for box, mask in components(labels == label))


def components(mask: np.ndarray) -> Iterator[tuple[np.ndarray, np.ndarray]]:
    """The box (left, top, right, bottom) in pixels of each connected area, and its mask within the box."""
    x, y, columns, rows = cv2.boundingRect(mask.view(np.uint8))
    if not rows:
        return
    _, numbers, boxes, _ = cv2.connectedComponentsWithStats(mask[y : y + rows, x : x + columns].view(np.uint8))
    for number, (left, top, width, height, _) in enumerate(boxes[1:].tolist(), 1):
        yield (
            np.add([left, top, left + width, top + height], [x, y, x, y]),
            numbers[top : top + height, left : left + width] == number,
        )


def cut_sides(box: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
    """Which sides of a box lie on the edge of the frame, bool [4]."""
    return np.abs(box - [0, 0, size[1], size[0]]) < 2


def silhouette(mask: np.ndarray) -> np.ndarray:
    """A mask as a small square, uint8 0..255."""
    return cv2.resize(mask.view(np.uint8) * np.uint8(255), _SILHOUETTE, interpolation=cv2.INTER_AREA)


class Library:
    """The result of `pack`, ready for retrieval.

    Attributes:
        points: the vanishing point of each photo, [N,2].
        colors: the logarithm of the mean color of each class in each photo, [N,classes,3]; NaN where it is missing.
        candidates: the objects of each class that has any.
        substitutes: what each class is drawn as, uint8 [256]: a related one, if no photo shows it.
        clutter: the strength of edges across the direction of travel, [N,classes].
        owners, classes, boxes, sides, cuts, silhouettes, paints: each object's photo, class, box in frame widths, mean side in
            pixels, `cut_sides`, `silhouette` and log mean color.

    Raises:
        CheckpointError: the content is damaged, or of a later format.
    """

    def __init__(self, content: bytes, class_names: Sequence[str], where: str) -> None:
        self.content, self.roles, self._where = content, roles_of(class_names), where
        self.is_raised, self.is_person = is_kind_of(class_names, "sidewalk", "terrain"), is_kind_of(class_names, "person")
        try:
            self._arrays = arrays = load(content)
            if (found := int(arrays["format"][0])) > FORMAT:
                raise CheckpointError(f"{where}: its photos have format {found}; this version of vidgen reads up to {FORMAT}")
            self.points = _interleaved(arrays["points"], arrays["points"] * [-1, 1] + [1, 0])
            self.colors = np.log1p(arrays["colors"]).repeat(2, axis=0)
            self.clutter = arrays["clutter"].repeat(2, axis=0)
            self._layouts = np.ascontiguousarray(_interleaved(arrays["layouts"], arrays["layouts"][..., ::-1]).transpose(1, 2, 0))
            numbers, boxes, sides, cuts, paints = np.split(arrays["objects"].reshape(-1, 14), [2, 6, 7, 11], axis=1)
            silhouettes = arrays["silhouettes"].reshape(-1, *_SILHOUETTE)
        except (SafetensorError, KeyError, ValueError, IndexError) as error:
            raise CheckpointError(f"{where}: its photos are damaged ({error})") from error
        self.owners, self.classes = _interleaved(numbers * [2, 1], numbers * [2, 1] + [1, 0]).astype(int).T
        self.boxes = _interleaved(boxes, boxes[:, [2, 1, 0, 3]] * [-1, 1, -1, 1] + [1, 0, 1, 0])
        self.sides, self.cuts = sides.repeat(2), _interleaved(cuts, cuts[:, [2, 1, 0, 3]]) > 0
        self.silhouettes, self.paints = _interleaved(silhouettes, silhouettes[..., ::-1]), paints.repeat(2, axis=0)
        self.candidates = {label: np.flatnonzero(self.classes == label) for label in np.unique(self.classes).tolist()}
        surfaces = np.isfinite(self.colors).any(axis=(0, 2)) & ~np.isin(self.roles[: self.colors.shape[1]], OBJECTS)
        shown, self.substitutes = [*self.candidates, *np.flatnonzero(surfaces)], np.arange(256, dtype=np.uint8)
        for label, relative in nearest_classes(class_names, [class_names[label] for label in shown]).items():
            if self.roles[label] == self.roles[shown[relative]]:
                self.substitutes[label] = shown[relative]
        self.photo = functools.lru_cache(32)(self._photo)

    def __len__(self) -> int:
        return len(self.points)

    def _photo(self, number: int) -> tuple[np.ndarray, np.ndarray]:
        photo, labels = (
            images.decode(self._arrays[f"{kind} {number // 2}"].tobytes(), self._where) for kind in ("photo", "labels")
        )
        return (cv2.flip(photo, 1), cv2.flip(labels, 1)) if number % 2 else (photo, labels)

    def agreement(self, offsets: np.ndarray, labels: np.ndarray) -> np.ndarray:
        """The share of points at which each photo has the given classes, [...,N].

        Args:
            offsets: from the vanishing point, [...,P,2].
            labels: uint8 [P].
        """
        cells = ((offsets / _EXTENT + 0.5) * _LAYOUT).clip(0, _LAYOUT - 1).astype(int)
        return (self._layouts[cells[..., 1], cells[..., 0]] == labels[:, None]).sum(axis=-2, dtype=np.uint16) / max(1, len(labels))

    @functools.cached_property
    def is_labeled(self) -> np.ndarray:
        """Whether at least two thirds of each photo have a class, bool [N]."""
        return 3 * (self.roles[self._layouts] != Role.VOID).sum(axis=(0, 1)) >= 2 * (self._layouts != _OUTSIDE).sum(axis=(0, 1))

    @functools.cached_property
    def lights(self) -> np.ndarray:
        """The light of each photo: how the `colors` of its surfaces differ from their means, [N,surfaces,3]."""
        colors = np.ma.masked_invalid(self.colors[:, np.isin(self.roles[: self.colors.shape[1]], [*range(Role.POLE), Role.SKY])])
        offsets = colors - colors.mean(axis=0)
        return np.where(np.ma.getmaskarray(offsets), offsets.mean(axis=1, keepdims=True).filled(0), offsets.data)


def _interleaved(stored: np.ndarray, mirrored: np.ndarray) -> np.ndarray:
    return np.stack([stored, mirrored], axis=1).reshape(-1, *stored.shape[1:])
