"""Runs the detector on frames of a clip, and on enlarged crops of them."""

import functools
import math
from collections.abc import Iterator, Sequence

import numpy as np
from einops import rearrange

from vidgen.labeling.crops import Box
from vidgen.labeling.detections import FrameDetection
from vidgen.media.frames import FrameSource
from vidgen.media.imaging.conditions import resize_image
from vidgen.models.networks.owl_vit import SIDE, Candidates
from vidgen.models.weights.detector import MIN_SCORE, Detector

SURE_SCORE = 0.2
"""A detection with a lower score is doubtful."""
_SCENE_SHARE = 0.7
"""Of the frame's area."""
_STREET_SHARE, _MAX_STREET_SCORE = 0.25, 0.35
"""Seen over a hood, a large part of a street can score this much for `car`."""
_LARGE_SHARE = 0.01
"""Of the frame's area. The low score of a larger thing cannot be blamed on its size."""
_WEAK_SHARE = 0.4
"""Of the best score in a frame. Scores rise and fall together from one scene to the next."""
_CACHED_FRAMES = 64
_MOSAIC_COLUMNS = 3
_TILE_PIXELS = SIDE // _MOSAIC_COLUMNS
_EMPTY_TILE_LEVEL = 128


class ClipDetector:
    """Detects things in a clip. A frame goes through the network once, however many names are asked for.

    Attributes:
        pixels: gives the frame at an index, uint8 [H,W,3].
    """

    def __init__(self, detector: Detector, source: FrameSource) -> None:
        self._detector = detector
        self.size = source.size
        self.pixels = functools.lru_cache(1)(lambda index: source.read(index, index + 1)[0].pixels)
        self._candidates = functools.lru_cache(_CACHED_FRAMES)(self._propose)

    def detect(self, phrase: str, index: int, min_score: float = MIN_SCORE, *, keep_groups: bool = False) -> list[FrameDetection]:
        """Detect a phrase in a whole frame; the best first. Doubtful boxes around others are dropped, unless `keep_groups`."""
        detections = self._detector.select(self._candidates(index), self.size, [phrase], min_score)
        found = [FrameDetection(phrase, index, one.score, one.box) for one in detections]
        rivals = [] if keep_groups else found
        return [one for place, one in enumerate(found) if not _is_surroundings(one, rivals[:place], math.prod(self.size))]

    def detect_in_crops(
        self, phrases: Sequence[str], index: int, crops: Sequence[Box], min_score: float
    ) -> Iterator[FrameDetection]:
        """Detect some phrases in crops of a frame. They are tiled into mosaics, so nine of them take as long as one frame."""
        for start in range(0, len(crops), _MOSAIC_COLUMNS**2):
            batch = crops[start : start + _MOSAIC_COLUMNS**2]
            mosaic = _mosaic([self.pixels(index)[crop] for crop in batch])
            candidates = self._detector.propose(mosaic, keep_aspect=True)
            for phrase in phrases:
                for one in self._detector.select(candidates, mosaic.shape[:2], [phrase], min_score):
                    if (box := _box_in_frame(one.box, batch)) is not None:
                        yield FrameDetection(phrase, index, one.score, tuple(box.tolist()))

    def without_weak(self, found: Sequence[FrameDetection]) -> list[FrameDetection]:
        """Drop the large, doubtful detections that score far below the best of their frame, such as a chair beside a person."""
        min_score = min(SURE_SCORE, _WEAK_SHARE * max((one.score for one in found), default=0))
        return [one for one in found if one.score >= min_score or not self.is_large(one)]

    def is_large(self, one: FrameDetection) -> bool:
        """Whether the detector sees a thing of this size well."""
        return one.area > _LARGE_SHARE * math.prod(self.size)

    def _propose(self, index: int) -> Candidates:
        return self._detector.propose(self.pixels(index))


def _mosaic(images: Sequence[np.ndarray]) -> np.ndarray:
    tiles = [resize_image(image, (_TILE_PIXELS, _TILE_PIXELS)) for image in images]
    tiles += [np.full_like(tiles[0], _EMPTY_TILE_LEVEL)] * (-len(tiles) % _MOSAIC_COLUMNS)
    return rearrange(np.stack(tiles), "(row column) y x color -> (row y) (column x) color", column=_MOSAIC_COLUMNS)


def _box_in_frame(box: Sequence[float], crops: Sequence[Box]) -> np.ndarray | None:
    """Map a box from a mosaic to the frame, by the tile under its center; None for an empty tile."""
    corners = np.reshape(box, (2, 2)) / _TILE_PIXELS
    column, row = corners.mean(axis=0).astype(int)
    if (place := row * _MOSAIC_COLUMNS + column) >= len(crops):
        return None
    rows, columns = crops[place]
    in_tile = (corners - (column, row)).clip(0, 1)
    return np.ravel(in_tile * (columns.stop - columns.start, rows.stop - rows.start) + (columns.start, rows.start))


def _is_surroundings(one: FrameDetection, better: Sequence[FrameDetection], frame_pixels: int) -> bool:
    """Whether a doubtful box is that of the whole scene, or of a group: a street gets a low score for `car` too.

    SAM would outline the ground in it.
    """
    holds_another = any(other.area < one.area and one.holds(other) for other in better)
    if one.score >= SURE_SCORE:
        return holds_another and one.score < _MAX_STREET_SCORE and one.area > _STREET_SHARE * frame_pixels
    return holds_another or one.area > _SCENE_SHARE * frame_pixels
