"""The mistakes that a segmenter makes along a clip.

Real mistakes are not noise that averages out. They cling to an object or to a place, last for several frames, and have ragged edges
that change in every frame. A network that is to see through them must have met them in training:

    objects      a part of one, or all of it, takes another class or is missed
    blobs        a place takes another class, from a speck to a billboard
    fences       show fragments of what stands behind them, or cover more of it than they should
    crowns       show patches of houses or of the sky, which come and go
    poles        break up, and swell
    the hood     has no class of its own, and is covered with scraps
    outlines     are rounded, and tremble
    the table    lacks a class, or leaves gaps unlabeled, as that of CamVid does
"""

from typing import NamedTuple

import cv2
import numpy as np
from numpy.random import Generator

from vidgen.data.drives.solids import TABLE
from vidgen.data.rendered.truth.clips import TruthClip
from vidgen.models.vid2vid.generators.street_hd.catalog import CELL_PX, KINDS, Family
from vidgen.training.data.label_errors import trembling


def _ids(*names: str) -> list[int]:
    return [TABLE.names.index(name) for name in names]


_UNLABELED, _POLE, _FENCE, _VEGETATION, _RIDER, _BICYCLE = _ids("unlabeled", "pole", "fence", "vegetation", "rider", "bicycle")
_MISSED = -1
"""In place of a class: the object takes that of the scenery behind it."""
_MISTAKEN_FOR = {
    Family.VEHICLE: [*_ids("car", "truck", "truck", "bus", "train", "building", "fence", "wall", "motorcycle"), _MISSED],
    Family.FIGURE: [*_ids("person", "rider", "bicycle", "motorcycle", "pole", "car"), _MISSED, _MISSED, _MISSED],
    Family.PLATE: [*_ids("traffic sign", "traffic light", "building", "truck", "bus", "pole"), _MISSED, _MISSED, _MISSED],
}
_BLOB_CLASSES = _ids(
    *("building", "vegetation", "wall", "fence", "terrain", "sidewalk", "unlabeled", "unlabeled", "unlabeled", "pole"),
    *("traffic sign", "traffic sign", "traffic light", "person", "bicycle", "car", "truck", "bus"),
)
_BEHIND_CROWNS = _ids("building", "building", "sky")
_HOOD_CLASSES = _ids("car", "car", "fence", "wall", "building", "terrain", "sidewalk", "traffic sign", "person", "unlabeled")
_MERGED = [_ids("traffic light", "traffic sign"), _ids("truck", "car"), _ids("bus", "car"), _ids("terrain", "vegetation")]
"""A table may have only the second class of each pair."""

_OBJECT_SHARE = 0.5
"""Of the objects that get a mistake, in the clips of the worst segmenter."""
_NUM_BLOBS = 9
_NUM_GAPS = 30
"""In a frame that shows nothing but trees."""
_BLOB_RADII_PX = (1.5, 35.0)
_USUAL_FRAMES = 3
"""How long a mistake lasts on average."""
_COARSE_PX, _FINE_PX, _FINE_SHARE = 14, 4, 0.45
_COARSE_MEMORY = 0.8
"""The edges of mistakes follow a sum of two random fields. The coarse one changes slowly, and the fine one is new in each frame."""
_MAX_TREMBLE_PX, _TREMBLE_CELL_PX = 1.2, 12
_HOOD_SHARE, _HOOD_HEIGHTS = 0.4, (0.03, 0.15)
_ROUNDED_SHARE, _COARSE_TABLE_SHARE = 0.6, 0.2


class _Spell(NamedTuple):
    """A wrong class in some frames."""

    label: int
    frames: range


class Mistakes:
    """Those of one segmenter in one clip."""

    def __init__(self, clip: TruthClip, random: Generator) -> None:
        self._clip, self._random = clip, random
        self._size = clip.labels.shape[1:]
        self._severity = random.uniform(0.1, 1)
        self._tremble_px = random.uniform(0, _MAX_TREMBLE_PX)
        self._is_rounded = random.random() < _ROUNDED_SHARE
        self._has_coarse_table = random.random() < _COARSE_TABLE_SHARE

    def labels(self) -> np.ndarray:
        """Return the label maps of the clip as this segmenter would give them."""
        labels, noise = self._clip.labels.copy(), self._noise()
        self._see_through_fences(labels, noise)
        self._mistake_objects(labels, noise)
        self._fray_poles(labels, noise)
        if self._is_rounded:
            labels = np.stack(list(map(_rounded, labels)))
        for _ in range(self._random.poisson(_NUM_BLOBS * self._severity)):
            self._add_blob(labels, noise, self._blob_spell(), self._near_the_horizon())
        self._open_crowns(labels, noise)
        if self._random.random() < _HOOD_SHARE:
            self._add_hood(labels, noise)
        if self._has_coarse_table:
            labels = self._with_coarse_table(labels, noise)
        return np.stack([trembling([one], self._tremble_px, _TREMBLE_CELL_PX, self._random)[0] for one in labels])

    def _noise(self) -> np.ndarray:
        """Return a random field with a deviation near 1 for each label map, float32 [1+T,H,W]."""

        def drawn(cell_px: int) -> np.ndarray:
            return self._random.standard_normal([2 + side // cell_px for side in self._size], np.float32)

        fields, coarse = [], drawn(_COARSE_PX)
        for _ in self._clip.labels:
            coarse = np.float32(_COARSE_MEMORY) * coarse + np.float32(1 - _COARSE_MEMORY**2) ** 0.5 * drawn(_COARSE_PX)
            fine = drawn(_FINE_PX)
            both = cv2.resize(coarse, fine.shape[::-1], interpolation=cv2.INTER_CUBIC) + np.float32(_FINE_SHARE) * fine
            fields.append(cv2.resize(both, self._size[::-1]))
        return np.stack(fields)

    def _spell(self, choices: list[int]) -> _Spell:
        count, length = len(self._clip.labels), int(self._random.geometric(1 / _USUAL_FRAMES))
        start = int(self._random.integers(1 - length, count))
        return _Spell(int(self._random.choice(choices)), range(max(0, start), min(count, start + length)))

    def _mistake_objects(self, labels: np.ndarray, noise: np.ndarray) -> None:
        """Give a random share of some objects a wrong class. The first label map has no truth, and stays as it is."""
        clip, random = self._clip, self._random
        wrong = np.zeros((len(labels), 256), np.int16)
        levels = np.full((len(labels), 256), np.inf, np.float32)
        for identity in 1 + np.flatnonzero(random.random(len(clip.kinds)) < _OBJECT_SHARE * self._severity):
            spell = self._spell(_MISTAKEN_FOR[KINDS[clip.kinds[identity - 1]].family])
            wrong[spell.frames, identity] = spell.label
            levels[spell.frames, identity] = random.normal(0, 0.9) + random.normal(0, 0.4, len(spell.frames))

        for time, (instances, scenery) in enumerate(zip(clip.instances, clip.scenery, strict=True), start=1):
            is_wrong = noise[time] > cv2.LUT(instances, levels[time])
            classes = wrong[time][instances[is_wrong]]
            labels[time][is_wrong] = np.where(classes == _MISSED, scenery[is_wrong], classes)

    def _see_through_fences(self, labels: np.ndarray, noise: np.ndarray) -> None:
        """Let fragments of hidden objects show through fences, and let fences spread over the objects above them."""
        clip, level = self._clip, self._random.uniform(-0.5, 1.2)
        classes = np.zeros(256, np.uint8)
        classes[clip.instances] = clip.labels[1:]
        upward = np.ones((self._random.integers(2, 12), 1), np.uint8)
        for time, (instances, hidden) in enumerate(zip(clip.instances, clip.hidden, strict=True), start=1):
            is_in_front = (labels[time] == _FENCE) & (hidden > 0)
            if is_in_front.any():
                shows = is_in_front & (noise[time] > level) & (classes[hidden] > 0)
                is_above = cv2.dilate(is_in_front.view(np.uint8), upward, anchor=(0, 0)).view(bool) & (instances > 0)
                labels[time][shows] = classes[hidden[shows]]
                labels[time][is_above & (noise[time] < -level)] = _FENCE

    def _fray_poles(self, labels: np.ndarray, noise: np.ndarray) -> None:
        level = 2 - 1.7 * self._severity
        for one, scenery, field in zip(labels[1:], self._clip.scenery, noise[1:], strict=True):
            is_pole = one == _POLE
            beside = cv2.dilate(scenery * (scenery != _POLE), np.ones((1, 7), np.uint8))
            is_missed = is_pole & (field > level) & (beside > 0)
            one[is_missed] = beside[is_missed]
            one[cv2.dilate(is_pole.view(np.uint8), np.ones((1, 3), np.uint8)).view(bool) & (field < 1 - level)] = _POLE

    def _open_crowns(self, labels: np.ndarray, noise: np.ndarray) -> None:
        """Put gaps into trees. Their number grows with the share of the frame that trees cover."""
        for _ in range(self._random.poisson(_NUM_GAPS * self._severity)):
            spell, center_px = self._spell(_BEHIND_CROWNS), self._random.uniform(0, self._size[::-1])
            if self._clip.labels[spell.frames.start][self._pixel(center_px)] == _VEGETATION:
                self._add_blob(labels, noise, spell, center_px)

    def _blob_spell(self) -> _Spell:
        spell = self._spell(_BLOB_CLASSES)
        stays = spell.label == _UNLABELED and self._random.random() < 0.7  # as bins, boxes and benches do
        return spell._replace(frames=range(len(self._clip.labels))) if stays else spell

    def _near_the_horizon(self) -> np.ndarray:
        height, width = self._size
        horizon_px = height / 2 + width * self._clip.camera[0, 1]
        return np.array([self._random.uniform(0, width), self._random.normal(horizon_px - 10, height / 6)])

    def _add_blob(self, labels: np.ndarray, noise: np.ndarray, spell: _Spell, center_px: np.ndarray) -> None:
        """Give a wrong class to one class around a place, which travels with the street."""
        radii_px = np.exp(self._random.uniform(*np.log(_BLOB_RADII_PX)) + self._random.normal(0, 0.4, 2))
        host = self._clip.labels[spell.frames.start][self._pixel(center_px)]
        for time in spell.frames:
            window, is_inside = self._ragged_ellipse(center_px, radii_px, noise[time])
            labels[time][window][is_inside & ((labels[time][window] == host) | (spell.label == _UNLABELED))] = spell.label
            center_px, radii_px = self._moved(center_px, radii_px, time)

    def _moved(self, center_px: np.ndarray, radii_px: np.ndarray, time: int) -> tuple[np.ndarray, np.ndarray]:
        """Carry an ellipse from one label map to the next, at the depth of what it lies on."""
        time = min(time, len(self._clip.camera) - 1)
        aside, horizon, speed, yaw, pitch, _ = self._clip.camera[time]
        (height, width), (row, column) = self._size, self._pixel(center_px)
        growth = 1 + speed * float(self._clip.disparities[time, 0, row // CELL_PX, column // CELL_PX])
        vanishing_px = np.array([width / 2 + width * aside, height / 2 + width * horizon])
        return vanishing_px + growth * (center_px - vanishing_px) - width * np.array([yaw, pitch]), growth * radii_px

    def _add_hood(self, labels: np.ndarray, noise: np.ndarray) -> None:
        """Put scraps near the lower edge. They keep their places, and change their classes."""
        random, (height, width) = self._random, self._size
        hood_px = height * random.uniform(*_HOOD_HEIGHTS)
        for _ in range(random.integers(1, 6)):
            size, label = random.uniform(0.1, 1), random.choice(_HOOD_CLASSES)
            center_px = np.array([width * random.uniform(0.25, 0.75), height - hood_px * (1 - size)])
            radii_px = 3 + np.array([size**2 * width / 4, size * hood_px / 2])
            for one, field in zip(labels, noise, strict=True):
                label = random.choice(_HOOD_CLASSES) if random.random() < 1 / _USUAL_FRAMES else label
                window, is_inside = self._ragged_ellipse(center_px, radii_px, field * random.choice([-1, 1]))
                one[window][is_inside] = label

    def _with_coarse_table(self, labels: np.ndarray, noise: np.ndarray) -> np.ndarray:
        """Merge some classes, count a bicycle as part of its rider, and leave parts of the outlines unlabeled."""
        renamed = np.arange(256, dtype=np.uint8)
        for label, other in _MERGED:
            renamed[label] = other if self._random.random() < 0.7 else label
        labels = renamed[labels]
        for one, field in zip(labels, noise, strict=True):
            has_rider = cv2.dilate((one == _RIDER).view(np.uint8), np.ones((31, 21), np.uint8)).view(bool)
            one[has_rider & (one == _BICYCLE)] = _RIDER
            is_outline = cv2.morphologyEx(one, cv2.MORPH_GRADIENT, np.ones((2, 2), np.uint8)) > 0
            one[is_outline & (field > 2 - 2 * self._severity)] = _UNLABELED
        return labels

    def _pixel(self, place_px: np.ndarray) -> tuple[int, int]:
        row, column = np.clip(place_px[::-1], 0, np.subtract(self._size, 1)).astype(int)
        return row, column

    def _ragged_ellipse(
        self, center_px: np.ndarray, radii_px: np.ndarray, field: np.ndarray
    ) -> tuple[tuple[slice, slice], np.ndarray]:
        """Return a window of the frame, and the mask of the ellipse in it."""
        (top, left), (bottom, right) = (self._pixel(center_px + side * 1.5 * radii_px) for side in (-1, 1))
        rows, columns = np.ogrid[top : bottom + 1, left : right + 1]
        window = slice(top, bottom + 1), slice(left, right + 1)
        distance = np.hypot((columns - center_px[0]) / radii_px[0], (rows - center_px[1]) / radii_px[1])
        return window, distance < 0.9 + 0.3 * field[window]


_IS_OBJECT = np.isin(np.arange(256), [*_ids("traffic light", "traffic sign"), *range(TABLE.names.index("person"), _BICYCLE + 1)])


def _rounded(labels: np.ndarray) -> np.ndarray:
    """Fill the gaps between spokes and legs, and round the corners of objects."""
    is_object = cv2.LUT(labels, _IS_OBJECT.view(np.uint8))
    blobs = cv2.GaussianBlur(255 * is_object, (7, 7), 0) > 100
    filled = np.where(blobs & (is_object == 0), cv2.dilate(labels * is_object, np.ones((5, 5), np.uint8)), labels)
    return np.where(filled == _POLE, filled, cv2.medianBlur(filled, 3))
