"""Tracks boxes between keyframes, the frames on which the detector runs, without a network.

Boxes follow the optical flow forward from one keyframe, and backward from the next. Two paths that meet are one object,
and are blended. A path that meets none is kept too, since the detector may have missed its object. It ends at a jump,
as in a time lapse, after which its box shows something else.
Boxes are (left, top, right, bottom).

Source: Kalal et al., "Forward-Backward Error: Automatic Detection of Tracking Failures", ICPR 2010 (Median Flow).
"""

import itertools
from collections import deque
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, field

import cv2
import numpy as np

from vidgen.labeling.detections import FrameDetection
from vidgen.media.imaging.association import associate, box_overlaps

_PATIENCE_KEYFRAMES = 2
"""A box is followed for this many keyframes before its first detection, and after its last."""
_MIN_IOU = 0.2
_MAX_GROWTH = 2
"""Boxes whose areas differ by more than this factor are not of one size."""
_MARGIN = 0.2
"""A mask reaches this share of a box's width and height beyond each of its sides."""
_PATCH_PIXELS, _BOX_PIXELS = 128, 24
"""Flow is computed in a patch, which is reduced until the box has at most this size in it."""
_REACH_PIXELS = 32
_WINDOW_PIXELS, _PYRAMID_LEVELS = 11, 2
_MAX_ERROR_PIXELS = 2
"""Of a point that is followed into the next patch and back."""
_MIN_LIKENESS = 0.5
"""The correlation of a box's pixels in two frames, below which they show different things."""
_GRID = np.array(list(itertools.product(np.linspace(-0.3, 0.3, 5), repeat=2)))
"""The points that are followed, from the center of a box, in its width and height."""


@dataclass
class BoxTrack:
    """One object: its detections in order, and its box in each frame."""

    detections: list[FrameDetection] = field(default_factory=list)
    boxes: dict[int, np.ndarray] = field(default_factory=dict)

    @property
    def span(self) -> range:
        """The frames from its first detection to its last."""
        return range(self.detections[0].index, self.detections[-1].index + 1)


class BoxTracker:
    """Links the detections of one scene into tracks. It holds only the frames since the last few keyframes.

    Args:
        frames: those of the scene, uint8 [H,W,3].
        start: the index of the first.
        jumps: the frames that do not follow from the one before. The detector has to see them, and that one too.
    """

    def __init__(self, frames: Iterator[np.ndarray], start: int, jumps: Collection[int] = ()) -> None:
        self.tracks: list[BoxTrack] = []
        self._jumps = jumps
        self._frames = enumerate(frames, start)
        self._grays: dict[int, np.ndarray] = {}
        self._keyframes = deque([start], maxlen=_PATIENCE_KEYFRAMES)
        self._active: list[BoxTrack] = []

    def update(self, index: int, detections: Sequence[FrameDetection]) -> None:
        """Extend the tracks to the next keyframe, and start new ones."""
        self._read_until(index)
        between = range(self._keyframes[-1], index + 1)
        forward = [self._follow(track.boxes[between[0]], between) for track in self._active]
        backward = [self._follow(np.array(one.box), between[::-1])[::-1] for one in detections]
        ious = [box_overlaps(_boxes_at(forward, step), _boxes_at(backward, step)) for step in range(len(between))]
        matches = associate(np.max(ious, axis=0), _MIN_IOU)

        for place in matches.lost:
            self._active[place].boxes.update(self._until_lost(forward[place], between))
        for one, path, match in zip(detections, backward, matches.previous, strict=True):
            if match is None:
                self._start_track(self._until_lost(path[::-1], between[::-1])).detections.append(one)
            else:
                self._active[match].boxes.update(zip(between, _blend(forward[match], path), strict=True))
                self._active[match].detections.append(one)

        self._keyframes.append(index)
        self._active = [track for track in self._active if track.span[-1] >= self._keyframes[0] and index in track.boxes]

    def _start_track(self, boxes: dict[int, np.ndarray]) -> BoxTrack:
        """Add the track of an object with these boxes. If they reach back to the previous keyframe, follow it further."""
        earlier = range(self._keyframes[-1], self._keyframes[0] - 1, -1)
        if earlier[0] in boxes:
            boxes = self._until_lost(self._follow(boxes[earlier[0]], earlier), earlier) | boxes
        track = BoxTrack(boxes=boxes)
        self.tracks.append(track)
        self._active.append(track)
        return track

    def _until_lost(self, path: np.ndarray, indices: range) -> dict[int, np.ndarray]:
        """Return the boxes of a path by frame, up to a jump across which it has not kept its object."""
        boxes = {indices[0]: path[0]}
        for (here, there), box in zip(itertools.pairwise(indices), path[1:], strict=True):
            if max(here, there) in self._jumps and not _are_alike(self._grays[here], boxes[here], self._grays[there], box):
                break
            boxes[there] = box
        return boxes

    def _read_until(self, index: int) -> None:
        self._grays = {at: gray for at, gray in self._grays.items() if at >= self._keyframes[0]}
        while index not in self._grays:
            at, pixels = next(self._frames)
            self._grays[at] = cv2.cvtColor(pixels, cv2.COLOR_RGB2GRAY)

    def _follow(self, box: np.ndarray, indices: range) -> np.ndarray:
        """Return the path [T,4] of a box through some frames, from the first of them."""
        path = [box]
        velocity = _match_template(self._grays[indices[0]], self._grays[indices[1]], box) if len(indices) > 1 else np.zeros(2)
        for here, there in itertools.pairwise(indices):
            velocity = median_flow(self._grays[here], self._grays[there], path[-1], velocity)
            path.append(path[-1] + np.tile(velocity, 2))
        return np.array(path)


def median_flow(here: np.ndarray, there: np.ndarray, box: np.ndarray, expected: np.ndarray) -> np.ndarray:
    """Estimate the motion (dx, dy) of a box between two gray frames. Where nothing can be followed, it is the expected one."""
    center, extent = (box[:2] + box[2:]) / 2, box[2:] - box[:2]
    side = _patch_side(extent)
    scale = _PATCH_PIXELS / side
    first, second = _patch(here, center, side), _patch(there, center + expected, side)
    points = (_PATCH_PIXELS / 2 + _GRID * extent * scale).astype(np.float32)
    ahead, is_found = _lucas_kanade(first, second, points)
    back, is_found_again = _lucas_kanade(second, first, ahead)
    is_reliable = is_found & is_found_again & (np.linalg.norm(back - points, axis=1) < _MAX_ERROR_PIXELS)
    return expected + np.median((ahead - points)[is_reliable], axis=0) / scale if is_reliable.any() else expected


def box_mask(boxes: Sequence[np.ndarray], size: tuple[int, int]) -> np.ndarray:
    """Draw boxes with their margins into a mask of (height, width)."""
    mask = np.zeros(size, bool)
    for box in boxes:
        margin = _MARGIN * (box[2:] - box[:2])
        left, top = np.floor(box[:2] - margin).clip(min=0).astype(int)
        right, bottom = np.ceil(box[2:] + margin).clip(min=0).astype(int)
        mask[top:bottom, left:right] = True
    return mask


def covers(box: np.ndarray, one: FrameDetection) -> bool:
    """Whether the mask of a box holds all of a detection."""
    margin = _MARGIN * (box[2:] - box[:2])
    return bool((box[:2] - margin <= one.box[:2]).all() and (box[2:] + margin >= one.box[2:]).all())


def tighten(tracks: Sequence[BoxTrack], index: int, detections: Sequence[FrameDetection]) -> None:
    """Shrink each box of a frame that holds two diverging paths to its detection there, if it has one of its own size."""
    holds = np.reshape([covers(track.boxes[index], one) for track in tracks for one in detections], (len(tracks), len(detections)))
    for track, row in zip(tracks, holds, strict=True):
        if row.sum() != 1 or holds[:, row.argmax()].sum() != 1 or index not in track.span:
            continue
        one, box = detections[int(row.argmax())], track.boxes[index]
        usual = min(track.detections, key=lambda own: abs(own.index - index)).area
        if (box[2:] - box[:2]).prod() > _MAX_GROWTH * one.area and one.area * _MAX_GROWTH > usual:
            track.boxes[index] = np.array(one.box)


def _boxes_at(paths: Sequence[np.ndarray], step: int) -> np.ndarray:
    return np.array([path[step] for path in paths])


def _blend(forward: np.ndarray, backward: np.ndarray) -> np.ndarray:
    """Fade from one path [T,4] to another.

    Either may have stuck to the background, so the box holds both halfway, and also the first with its drift spread evenly.
    If only one of them reaches the box from which the other starts, the other is known to be lost, and is left out.
    """
    time = np.linspace(0, 1, len(forward))[:, None]
    corrected = forward + time * (backward[-1] - forward[-1])
    backward_arrives, forward_arrives = (box_overlaps(forward[[end]], backward[[end]]).any() for end in (0, -1))
    if backward_arrives and not forward_arrives:
        forward = corrected = backward + (1 - time) * (forward[0] - backward[0])
    elif forward_arrives and not backward_arrives:
        backward = corrected
    early, late = (forward + weight.clip(0, 1) * (backward - forward) for weight in (2 * time, 2 * time - 1))
    paths = np.stack([early, late, corrected])
    return np.hstack([paths.min(axis=0)[:, :2], paths.max(axis=0)[:, 2:]])


def _match_template(here: np.ndarray, there: np.ndarray, box: np.ndarray) -> np.ndarray:
    """Search for a box in the next frame, and return its motion. Flow alone loses a head that moves by its own width."""
    center, side = (box[:2] + box[2:]) / 2, _patch_side(box[2:] - box[:2])
    template = cv2.getRectSubPix(_patch(here, center, side), (_BOX_PIXELS,) * 2, (_PATCH_PIXELS / 2,) * 2)
    window = cv2.getRectSubPix(_patch(there, center, side), (_BOX_PIXELS + 2 * _REACH_PIXELS,) * 2, (_PATCH_PIXELS / 2,) * 2)
    errors = cv2.matchTemplate(window, template, cv2.TM_SQDIFF)
    least, _, best, _ = cv2.minMaxLoc(errors)
    has_moved = least + template.size < errors[_REACH_PIXELS, _REACH_PIXELS]  # by more than noise of one level
    return np.subtract(best, _REACH_PIXELS) * side / _PATCH_PIXELS if has_moved else np.zeros(2)


def _are_alike(here: np.ndarray, box: np.ndarray, there: np.ndarray, other_box: np.ndarray) -> bool:
    """Tell whether two boxes in two gray frames show the same thing."""
    first, second = _contents(here, box), _contents(there, other_box)
    return bool(cv2.matchTemplate(first, second, cv2.TM_CCOEFF_NORMED).item() >= _MIN_LIKENESS)


def _contents(gray: np.ndarray, box: np.ndarray) -> np.ndarray:
    size = np.rint(box[2:] - box[:2]).clip(min=1).astype(int).tolist()
    pixels = cv2.getRectSubPix(gray, size, ((box[:2] + box[2:]) / 2).tolist())
    return cv2.resize(pixels, (_BOX_PIXELS,) * 2, interpolation=cv2.INTER_AREA)


def _patch_side(extent: np.ndarray) -> int:
    return max(_PATCH_PIXELS, round(np.sqrt(extent.prod()) * _PATCH_PIXELS / _BOX_PIXELS))


def _patch(gray: np.ndarray, center: np.ndarray, side: int) -> np.ndarray:
    square = cv2.getRectSubPix(gray, (side, side), center.tolist())
    return cv2.resize(square, (_PATCH_PIXELS,) * 2, interpolation=cv2.INTER_AREA)


def _lucas_kanade(first: np.ndarray, second: np.ndarray, points: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return where some points [N,2] are in the second image, and which of them were found."""
    window = (_WINDOW_PIXELS, _WINDOW_PIXELS)
    moved, status, _ = cv2.calcOpticalFlowPyrLK(first, second, points, points.copy(), winSize=window, maxLevel=_PYRAMID_LEVELS)
    return moved, status.ravel() > 0
