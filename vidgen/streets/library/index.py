"""What retrieval knows about the photos and objects of a library without decoding them."""

from collections.abc import Sequence
from dataclasses import dataclass, fields, replace
from typing import Self

import cv2
import numpy as np

from vidgen.media.label_roles import NO_CLASS, Role
from vidgen.models.geometry.coordinates import grid, sample
from vidgen.models.geometry.depth import vanishing_point

LAYOUT_CELLS, LAYOUT_EXTENT = 96, 1.5
"""A layout is a square of this many labels and frame widths, around the vanishing point. Beyond its photo it has no class."""
SILHOUETTE_CELLS = 16
NO_PHOTO = -1
_DARKEST_PERCENT = 0.5
_CLUTTER_STEP = 0.03
"""Share of the way to the vanishing point over which brightness is compared."""
_CLUTTER_RIM = np.ones((7, 7), np.uint8)
_EDGE_PX = 2
"""An object this close to the edge of its photo is cut by it."""


@dataclass(frozen=True)
class _Columns:
    """Arrays with one row for each item."""

    def __len__(self) -> int:
        return len(getattr(self, fields(self)[0].name))

    @classmethod
    def joined(cls, parts: Sequence[Self]) -> Self:
        """The rows of several tables."""
        return cls(*(np.concatenate([getattr(part, field.name) for part in parts]) for field in fields(cls)))

    def rows(self, chosen: np.ndarray) -> Self:
        """Some of its rows."""
        return type(self)(*(getattr(self, field.name)[chosen] for field in fields(self)))

    def interleaved(self, other: Self) -> Self:
        """Row n of this table as row 2n, and that of the other as 2n + 1."""
        return self.joined([self, other]).rows(np.arange(2 * len(self)).reshape(2, -1).T.ravel())


@dataclass(frozen=True)
class PhotoIndex(_Columns):
    """N photos, whose label maps have K classes.

    Attributes:
        vanishing_points: positions, [N,2].
        layouts: uint8 [N,LAYOUT_CELLS,LAYOUT_CELLS].
        colors: the mean of each class in 0..255, [N,K,3]; NaN where it is missing.
        clutter: the strength of edges across the direction of travel in each class, [N,K].
        blacks: the darkest color, [N,3]; haze and windshields raise it.
    """

    vanishing_points: np.ndarray
    layouts: np.ndarray
    colors: np.ndarray
    clutter: np.ndarray
    blacks: np.ndarray

    @classmethod
    def of(
        cls, image: np.ndarray, labels: np.ndarray, roles_by_label: np.ndarray, num_classes: int, horizon: float | None = None
    ) -> PhotoIndex:
        """The row of one photo."""
        roles = roles_by_label[labels]
        point = vanishing_point(roles)
        if horizon is not None:
            point[1] = horizon
        masks = [(labels == label).view(np.uint8) for label in range(num_classes)]
        colors = [cv2.mean(image, mask)[:3] if mask.any() else [np.nan] * 3 for mask in masks]
        edges = _crossing_edges(image, point)
        clutter = [cv2.mean(edges, cv2.erode(mask, _CLUTTER_RIM))[0] ** 0.5 for mask in masks]
        outdoors = image[::2, ::2][roles[::2, ::2] < Role.HOOD]
        black = np.percentile(outdoors, _DARKEST_PERCENT, axis=0) if len(outdoors) else np.zeros(3)
        return cls(point[None], _layout(labels, point)[None], *(np.array([row], np.float32) for row in (colors, clutter, black)))

    def mirrored(self) -> PhotoIndex:
        """That of the mirror images."""
        return replace(self, vanishing_points=self.vanishing_points * [-1, 1] + [1, 0], layouts=self.layouts[..., ::-1])


@dataclass(frozen=True)
class ObjectIndex(_Columns):
    """M objects, each a part of a photo or a cutout of its own.

    Attributes:
        labels: int [M].
        photos: the photo that shows each, or `NO_PHOTO`.
        boxes: (left, top, right, bottom) as positions in that photo, [M,4]; of a cutout, only their proportions count.
        instances: its id in the photo's instance map; 0 without one.
        identities: equal for the views of one object.
        headings: degrees from the line of sight to where it faces, if known: 0 shows its rear, and at 90 it points right.
        sides_px: the geometric mean of its width and height.
        cut_sides: which sides of its box lie on the edge of the photo, bool [M,4].
        silhouettes: uint8 [M,SILHOUETTE_CELLS,SILHOUETTE_CELLS], 0..255.
        log_colors: log(1 + its mean color), [M,3].
    """

    labels: np.ndarray
    photos: np.ndarray
    boxes: np.ndarray
    instances: np.ndarray
    identities: np.ndarray
    headings: np.ndarray
    sides_px: np.ndarray
    cut_sides: np.ndarray
    silhouettes: np.ndarray
    log_colors: np.ndarray

    @classmethod
    def empty(cls) -> ObjectIndex:
        """No objects."""
        return cls.of(0, np.ones((1, 1, 3)), np.ones((1, 1), bool), identity=0).rows(np.zeros(0, int))

    @classmethod
    def of(cls, label: int, pixels: np.ndarray, mask: np.ndarray, *, identity: int, heading: float = np.nan) -> ObjectIndex:
        """The row of a cutout: its pixels [h,w,3] and their mask."""
        height, width = mask.shape
        return cls(
            labels=np.array([label], np.int32),
            photos=np.array([NO_PHOTO], np.int32),
            boxes=np.array([[0, 0, width / (width + height), height / (width + height)]], np.float32),
            instances=np.zeros(1, np.int32),
            identities=np.array([identity], np.int32),
            headings=np.array([heading], np.float32),
            sides_px=np.array([mask.size**0.5], np.float32),
            cut_sides=np.zeros((1, 4), bool),
            silhouettes=cv2.resize(mask * np.uint8(255), (SILHOUETTE_CELLS, SILHOUETTE_CELLS), interpolation=cv2.INTER_AREA)[None],
            log_colors=np.log1p(pixels[mask].mean(axis=0), dtype=np.float32)[None],
        )

    def in_photo(self, photo: int, instance: int, box_px: np.ndarray, size: tuple[int, ...]) -> ObjectIndex:
        """The same row, for an object that is a part of a photo of `size`."""
        return replace(
            self,
            photos=np.array([photo], np.int32),
            instances=np.array([instance], np.int32),
            boxes=(box_px / size[1]).astype(np.float32)[None],
            cut_sides=cut_sides(box_px, size)[None],
        )

    def mirrored(self) -> ObjectIndex:
        """That of the mirror images."""
        left_and_right_swapped = [2, 1, 0, 3]
        return replace(
            self,
            boxes=self.boxes[:, left_and_right_swapped] * [-1, 1, -1, 1] + [1, 0, 1, 0],
            headings=-self.headings,
            cut_sides=self.cut_sides[:, left_and_right_swapped],
            silhouettes=self.silhouettes[..., ::-1],
        )


def cut_sides(box_px: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
    """Which sides of a box lie on the edge of a frame of `size`, bool [4]."""
    return np.abs(box_px - [0, 0, size[1], size[0]]) < _EDGE_PX


def _layout(labels: np.ndarray, point: np.ndarray) -> np.ndarray:
    height, width = labels.shape
    positions = point + LAYOUT_EXTENT * (grid(LAYOUT_CELLS, LAYOUT_CELLS) - 0.5)
    is_inside = ((positions > 0) & (positions < [1, height / width])).all(axis=-1)
    return np.where(is_inside, sample(labels, positions, cv2.INTER_NEAREST), NO_CLASS).astype(np.uint8)


def _crossing_edges(image: np.ndarray, point: np.ndarray) -> np.ndarray:
    """The squared change of log brightness toward the vanishing point: high at shadows and crosswalks, but not at lane lines."""
    noise_floor = np.float32(10)
    brightness = cv2.GaussianBlur(np.log(cv2.cvtColor(image, cv2.COLOR_RGB2GRAY) + noise_floor), (0, 0), 1.5)
    positions = grid(*brightness.shape)
    return np.square(brightness - sample(brightness, positions + _CLUTTER_STEP * (point - positions)))
