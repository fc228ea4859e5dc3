"""Gives the exact label maps of a training clip the errors of a segmentation network.

The real frames stay as they are, so a model learns to draw a steady street from wavering maps. Sizes are fractions of the frame's
width, so the errors are the same at every working size.
"""

from collections.abc import Sequence

import cv2
import numpy as np

from vidgen.media.label_names import UNLABELED, family, lineage, nearest_classes

_MAX_TREMBLE = 0.003
"""The deviation of the outlines, in the clips where it is largest."""
_TREMBLE_CELL = 0.025
_MAX_PATCHES = 4
_PATCH_RADII = (0.005, 0.05)
_HOOD_HEIGHTS = (0.03, 0.15)
"""Of the frame's height. A segmenter that has no class for the hood sees scraps of other classes on it."""
_HOOD_SHARE, _UNMARKED_SHARE, _ROUNDED_SHARE, _RENAMED_SHARE = 0.4, 0.3, 0.5, 0.3
"""The shares of the clips that get each of these errors."""
_OBJECT_FAMILIES = ("car", "person", "pole")


class LabelErrors:
    """The errors of one clip. Some last as long as the clip, and others change in every frame."""

    def __init__(self, class_names: Sequence[str], random: np.random.Generator) -> None:
        self._names = class_names
        self._random = random
        self._tremble = random.uniform(0, _MAX_TREMBLE)
        self._is_rounded = random.random() < _ROUNDED_SHARE
        self._hood_seed = int(random.integers(2**32)) if random.random() < _HOOD_SHARE else None
        self._renamed = self._draw_renaming()
        self._knows_objects, self._outlines_classes = random.random(2) < 0.5

    def apply(self, layers: dict[str, np.ndarray]) -> dict[str, np.ndarray]:
        """Return the layers of the next frame with other "labels" and "instances"."""
        labels = self._renamed[layers["labels"]]
        if self._hood_seed is not None:
            self._add_hood(labels, np.random.default_rng(self._hood_seed))
        for _ in range(self._random.integers(_MAX_PATCHES + 1)):
            self._add_patch(labels)
        changed = {"labels": self._with_loose_outlines(labels)}
        if "instances" in layers:
            changed["instances"] = self._instances(layers["instances"], changed["labels"])
        return layers | changed

    def _draw_renaming(self) -> np.ndarray:
        """Choose a new id for each class, as if the maps had another table. The last entry keeps pixels without a class."""
        renamed = np.array([*range(len(self._names)), -1], np.int32)
        road = nearest_classes(["road"], self._names).get(0)
        if road is not None and self._random.random() < _UNMARKED_SHARE:
            renamed[[label for label, name in enumerate(self._names) if "lane marking" in lineage(name)]] = road
        objects = [label for label, name in enumerate(self._names) if family(name) in _OBJECT_FAMILIES]
        if objects and self._random.random() < _RENAMED_SHARE:
            label = int(self._random.choice(objects))
            renamed[label] = self._relative_of(label)
        return renamed

    def _relative_of(self, label: int) -> int:
        """Choose a class that could be mistaken for another."""
        families = (family(self._names[label]), UNLABELED)
        return int(self._random.choice([other for other, name in enumerate(self._names) if family(name) in families]))

    def _add_patch(self, labels: np.ndarray) -> None:
        """Give a part of one class the label of a relative or of a neighbor."""
        height, width = labels.shape
        center = self._random.integers((width, height))
        smallest, largest = np.log(_PATCH_RADII)
        radii = width * np.exp(self._random.uniform(smallest, largest, 2))
        inside = _ellipse(labels.shape, center, radii)
        label = labels[center[1], center[0]]
        neighbors = np.setdiff1d(labels[inside], label)
        if label >= 0:
            labels[inside & (labels == label)] = self._random.choice([*neighbors, self._relative_of(label)])

    def _add_hood(self, labels: np.ndarray, of_clip: np.random.Generator) -> None:
        """Put scraps of any classes near the lower edge. They keep their places, and waver in size."""
        height, width = labels.shape
        hood_px = height * of_clip.uniform(*_HOOD_HEIGHTS)
        for _ in range(1 + of_clip.integers(_MAX_PATCHES)):
            size = of_clip.uniform(0.05, 1)
            center = np.array([width * of_clip.uniform(0.2, 0.8), height - hood_px * (1 - size)])
            radii = np.array([size**2 * width / 3, size * hood_px / 2]) * self._random.uniform(0.8, 1.2, 2)
            labels[_ellipse(labels.shape, center, 1 + radii)] = of_clip.integers(len(self._names))

    def _with_loose_outlines(self, ids: np.ndarray) -> np.ndarray:
        """Displace the outlines of a map at random, and perhaps round off their corners."""
        width = ids.shape[1]
        (moved,) = trembling([ids.astype(np.float32)], self._tremble * width, max(1, round(_TREMBLE_CELL * width)), self._random)
        return (cv2.medianBlur(moved, 3) if self._is_rounded else moved).astype(np.int64)

    def _instances(self, instances: np.ndarray, labels: np.ndarray) -> np.ndarray:
        """Imitate the instance maps that users have: none, those of a second network, or panoptic ones."""
        if not self._knows_objects:
            return labels
        objects = self._with_loose_outlines(instances)
        return objects * (len(self._names) + 1) + labels if self._outlines_classes else objects


def trembling(maps: Sequence[np.ndarray], deviation_px: float, cell_px: int, random: np.random.Generator) -> list[np.ndarray]:
    """Displace some maps [H,W] by the same random field, which is smooth over `cell_px`."""
    height, width = maps[0].shape
    shifts_px = random.normal(0, deviation_px, (1 + height // cell_px, 1 + width // cell_px, 2))
    across_px, down_px = cv2.split(cv2.resize(shifts_px.astype(np.float32), (width, height)))
    rows, columns = np.indices((height, width), np.float32)
    return [cv2.remap(one, columns + across_px, rows + down_px, cv2.INTER_NEAREST, borderMode=cv2.BORDER_REPLICATE) for one in maps]


def _ellipse(size: tuple[int, ...], center: np.ndarray, radii: np.ndarray) -> np.ndarray:
    """Return the mask of an ellipse whose center and radii are (x, y) in pixels."""
    canvas = np.zeros(size, np.uint8)
    return cv2.ellipse(canvas, center.astype(int).tolist(), radii.astype(int).tolist(), 0, 0, 360, (1,), cv2.FILLED).view(bool)
