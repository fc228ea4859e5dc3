"""The outline of an object in one frame, from a prompt: by SAM, or without it by GrabCut.

Source: Rother et al., "GrabCut: Interactive Foreground Extraction using Iterated Graph Cuts", SIGGRAPH 2004.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from vidgen.labeling.overpainting import is_stroke
from vidgen.labeling.painted import alignment
from vidgen.labeling.prompts import Point, Prompt
from vidgen.media.imaging.areas import connected_to
from vidgen.media.imaging.masks import depth_inside, grown, overlap
from vidgen.media.imaging.motion import reduced
from vidgen.media.label_images import SAME_COLOR_DISTANCE
from vidgen.models.weights import hub
from vidgen.models.weights.sam import BOTTOM_RIGHT, INSIDE, OUTSIDE, TOP_LEFT, Features, Sam

_SIDE = 896
"""Pixels of the square in which SAM sees a prompted frame; at the size for tracking, clicks find only parts of objects."""
_EVERYTHING = 0.9
"""A mask with this share of the frame is no object."""
_MIN_SCORE, _MIN_STABILITY = 0.1, 0.4
"""Nor is one below this expected IoU, or a reading of a click below this IoU between its logits cut at 1 and at -1."""
_EXACT = 1.15
"""Paint with this `alignment` follows the edges of the image already, and is kept as it is."""
_DOT = 0.002
"""Paint on less than this share of the frame is a click."""
_SAME_SHAPE = 0.6
"""IoU of paint and a mask from which the paint is more than a mark on it."""
_PIECE_GAP = 0.05
"""Share of the frame's shorter side across which the pieces of a clicked object hang together, as behind a pole."""
_STROKE_POINTS = 5
_GRABCUT_HEIGHT, _GRABCUT_ROUNDS = 240, 4
_CLICK_RADIUS, _CLICK_REACH = 0.02, 0.4
"""Shares of the frame's height around a click in which GrabCut is sure of the object, and in which it looks for it."""


@dataclass
class Embedding:
    """A frame, uint8 [H,W,3], with SAM's features once they are computed."""

    pixels: np.ndarray
    features: Features | None = None


@dataclass(frozen=True)
class Outliner:
    """Outlines objects; with GrabCut if `sam` is None.

    Attributes:
        clicks_need_sam: whether a click without a box is refused then. GrabCut finds only a speck of its color.
    """

    sam: Sam | None
    clicks_need_sam: bool = False

    @classmethod
    def load(cls) -> Outliner:
        """With SAM, unless that would need a download while offline.

        Raises:
            CheckpointError: the download failed.
        """
        instead = "following objects by their appearance and motion instead, which is less accurate"
        return cls(hub.load_if_available(hub.SAM, otherwise=instead))

    def embed(self, pixels: np.ndarray) -> Embedding:
        """Do the slow part for a frame ahead, so that `outline` answers at once."""
        return Embedding(pixels, None if self.sam is None else self.sam.embed(pixels, _SIDE))

    def outline(self, frame: Embedding, prompt: Prompt) -> np.ndarray:
        """The object, bool [H,W]; empty if there is none.

        Raises:
            OfflineError: see `clicks_need_sam`.
        """
        if prompt.paint is not None:
            return self._under_paint(frame, prompt.paint, prompt.points)
        if prompt.box is None and not any(is_inside for _, _, is_inside in prompt.points):
            return np.zeros(frame.pixels.shape[:2], bool)
        if prompt.box is None:
            self._check_click()
        mask = self._masks(frame, prompt)[0]
        if self.sam is not None and len(prompt.points) + (prompt.box is not None) > 1 and prompt.points[-1][2]:
            # A further click on the object only adds. SAM itself may take two clicks for the small thing that joins them.
            mask = mask | self.outline(frame, replace(prompt, points=prompt.points[:-1]))
        return mask

    def _check_click(self) -> None:
        if self.sam is None and self.clicks_need_sam:
            raise hub.OfflineError(
                f"a click or a painted dot needs SAM to find its object, but {hub.SAM.repository} is not on this machine",
                hint="run 'vidgen models download' online; or draw a `box` around the object, or paint all of it",
            )

    def _masks(self, frame: Embedding, prompt: Prompt) -> list[np.ndarray]:
        """What a prompt may mean, the largest first: a click on a shirt means the person."""
        masks = [_grab_cut(frame.pixels, prompt)] if self.sam is None else _proposals(self.sam, frame, prompt)
        if prompt.box is None:
            masks = [_clicked_pieces(mask, prompt.points) for mask in masks]
        masks = sorted((mask for mask in masks if mask.mean() < _EVERYTHING), key=np.count_nonzero, reverse=True)
        return masks or [np.zeros(frame.pixels.shape[:2], bool)]

    def _under_paint(self, frame: Embedding, paint: np.ndarray, points: Sequence[Point]) -> np.ndarray:
        fit, is_dot = alignment(paint, frame.pixels), paint.mean() < _DOT
        is_mark = is_dot or is_stroke(paint)
        if is_mark and (self.sam is not None or fit < _EXACT):
            if is_dot:
                self._check_click()
            masks = self._masks(frame, Prompt([*points_on(paint, 1 if is_dot else _STROKE_POINTS), *points]))
            is_object = any(overlap(mask, paint) > _SAME_SHAPE for mask in masks)  # a small or thin one, filled in
            return paint if is_object or masks[0].sum() < paint.sum() else masks[0]
        if self.sam is None or fit >= _EXACT:
            return paint
        x, y, width, height = cv2.boundingRect(paint.view(np.uint8))
        mask = self._masks(frame, Prompt(points, (x, y, x + width, y + height)))[0]
        if not mask.any() or np.count_nonzero(mask & ~paint) > paint.sum() / 4:  # the paint lies well within the object
            mask = self._masks(frame, Prompt([*points_on(paint), *points]))[0]
        return mask if mask.any() and alignment(mask, frame.pixels) > fit else paint


def points_on(paint: np.ndarray, count: int = _STROKE_POINTS, *, inside: bool = True) -> list[Point]:
    """Points along the middle of a stroke, away from its ends, which may overshoot."""
    inward = depth_inside(paint)
    places = np.argwhere(inward > inward.max() / 2)
    places = places[places[:, np.ptp(places, axis=0).argmax()].argsort()]
    return [(x, y, inside) for y, x in places[(2 * np.arange(count) + 1) * len(places) // (2 * count)].tolist()]


def _clicked_pieces(mask: np.ndarray, points: Sequence[Point]) -> np.ndarray:
    """A mask without the pieces that lie apart from the clicked ones, such as patches of a similar object."""
    clicked = np.zeros_like(mask)
    for x, y, is_inside in points:
        clicked[min(int(y), len(mask) - 1), min(int(x), mask.shape[1] - 1)] |= is_inside
    pieces = mask & connected_to(clicked, grown(mask, _PIECE_GAP * min(mask.shape) / 2))
    return pieces if pieces.any() else mask


def _proposals(sam: Sam, frame: Embedding, prompt: Prompt) -> list[np.ndarray]:
    height, width = frame.pixels.shape[:2]
    frame.features = frame.features or sam.embed(frame.pixels, _SIDE)
    box = prompt.box
    points = [] if box is None else [(box[0], box[1], TOP_LEFT), (box[2], box[3], BOTTOM_RIGHT)]
    points += [(x, y, INSIDE if is_inside else OUTSIDE) for x, y, is_inside in prompt.points]
    found = sam.outline(frame.features, [(x / width, y / height, kind) for x, y, kind in points], whole=not prompt.points)
    if len(found) > 1:
        found = [each for each in found if overlap(each.logits > 1, each.logits > -1) > _MIN_STABILITY]
    return [cv2.resize(each.logits, (width, height)) > 0 for each in found if each.score > _MIN_SCORE]


def _grab_cut(pixels: np.ndarray, prompt: Prompt) -> np.ndarray:
    small = reduced(pixels, _GRABCUT_HEIGHT)
    scale, marks = len(small) / len(pixels), np.full(small.shape[:2], cv2.GC_BGD, np.uint8)

    def mark(inside: bool, radius: float, kind: int) -> None:
        for x, y, _ in (point for point in prompt.points if point[2] == inside):
            cv2.circle(marks, (int(x * scale), int(y * scale)), max(1, round(radius * len(small))), (kind,), cv2.FILLED)

    if prompt.box is None:
        mark(True, _CLICK_REACH, cv2.GC_PR_BGD)
        mark(True, 4 * _CLICK_RADIUS, cv2.GC_PR_FGD)
        near = marks == cv2.GC_PR_FGD
        alike = np.linalg.norm(small - np.median(small[near], axis=0), axis=2) < SAME_COLOR_DISTANCE / 2
        marks[connected_to(near & alike, alike)] = cv2.GC_PR_FGD
    else:
        left, top, right, bottom = (max(0, int(value * scale)) for value in prompt.box)
        marks[top : bottom + 1, left : right + 1] = cv2.GC_PR_FGD
    mark(True, _CLICK_RADIUS, cv2.GC_FGD)
    mark(False, _CLICK_RADIUS, cv2.GC_BGD)
    seeds = marks % 2 == 1  # the marks of the foreground are odd
    if seeds.any() and not seeds.all():
        cv2.setRNGSeed(0)
        cv2.grabCut(small, marks, (0, 0, 0, 0), np.zeros((1, 65)), np.zeros((1, 65)), _GRABCUT_ROUNDS, cv2.GC_INIT_WITH_MASK)
    found = marks % 2 == 1
    return cv2.resize(connected_to(seeds & found, found).astype(np.float32), pixels.shape[1::-1]) > 0.5
