"""Real texture for generated frames, at the size of the clip, from the footage that a model keeps.

The borders in a label map say which moment of the clip it resembles. Each class takes its pixels from that moment: in place, or
moved along if its shape is found elsewhere. Labels win: a real pixel is only used if it had the label that the map asks for,
or lies right at a border of that label. Other objects get `stand_ins`. The rest stays as the network drew it, with its colors
matched to the real pixels around it.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from vidgen.inference.affine_continuation import affine_camera, foreseen_share
from vidgen.inference.continuation import Continuation, agreement, continuation_of
from vidgen.inference.moments import RESEMBLANCE, moment_of, resemblances
from vidgen.inference.moved_objects import moved_classes, moved_singles, ramp
from vidgen.inference.stand_ins import StandIn, cast, drawn_over, own_objects
from vidgen.media.compositing import MARGIN, around, continued
from vidgen.media.conditions import resize_labels, resize_picture
from vidgen.media.course import Course
from vidgen.media.footage import TILE, Footage, layout_of
from vidgen.media.motion import fetch, resized_flow

_NEIGHBORS = np.ones((3, 3), np.uint8)
_REMAINING = (0.45, 0.65)
"""Share of a continued frame that still fits, for it to count at all, and fully; the last shreds are distorted."""
_FADING = 0.1
"""Once a continued frame has begun to fade, it loses at least this much per frame."""
_RECOVERY = 0.25
"""Wherever it was not used, real texture fades in by this much per frame."""


@dataclass(frozen=True)
class Recall:
    """State carried from one frame to the next.

    Attributes:
        moment: None if the map was not recognized.
        trust: how far each class was real, float32 [256].
        continuation: for a moment beyond the clip.
        camera, foreseen: the same for footage without courses; see `affine_continuation`.
    """

    moment: int | None
    layout: np.ndarray
    trust: np.ndarray
    camera: np.ndarray | None = None
    foreseen: np.ndarray | None = None
    stand_ins: Sequence[StandIn] = ()
    continuation: Continuation | None = None


def textured(footage: Footage, drawn: np.ndarray, labels: np.ndarray, last: Recall | None) -> tuple[np.ndarray, Recall]:
    """A generated frame, uint8 [H,W,3] at the size of the result, with real texture; `labels` is its map, int, at any size."""
    labels = resize_labels(labels, footage.size).astype(np.uint8)
    picture, real, recall = _from_moment(footage, drawn, labels, last)
    if footage.revision < 2 or real.all():
        return picture, recall
    before = last.stand_ins if last else ()
    if recall.continuation is not None and recall.moment is not None and (last is None or last.continuation is None):
        before = own_objects(footage, footage.outermost(recall.moment), resized_flow(recall.continuation.flow, footage.size))
    stand_ins = cast(footage, labels, real, before, last.layout if last else None)
    return drawn_over(picture, stand_ins, footage, labels, real), replace(recall, stand_ins=stand_ins)


def _from_moment(
    footage: Footage, drawn: np.ndarray, labels: np.ndarray, last: Recall | None
) -> tuple[np.ndarray, np.ndarray, Recall]:
    """The frame with the texture of the moment that it shows, and where that was filmed, float32 [h,w]."""
    layout, filmed = layout_of(labels), np.zeros(footage.size, np.float32)
    moment = moment_of(footage, labels, last.moment if last else None, last.layout if last else None)
    if moment is None:
        return drawn, filmed, Recall(None, layout, np.zeros(256, np.float32))
    if not footage.was_filmed(moment) and (course := footage.course(moment)):
        return _on_course(footage, course, moment, drawn, labels, last)
    views, known = footage.views(moment)
    if footage.was_filmed(moment):
        expected, camera, resemblance = footage.layouts[moment], None, 1.0
    else:
        (view,) = views
        before = None if last is None else last.camera
        camera = footage.camera_gain * affine_camera(footage.labels_in(view), labels, before)
        if before is not None:
            camera += (1 - footage.camera_gain) * before
        shift = TILE * cv2.resize(camera, footage.size[::-1])
        views = [replace(view, flow=shift + fetch(view.flow, shift))]
        expected = layout_of(footage.labels_in(views[0]))
        resemblance = float(resemblances(expected[None], layout)[0])
    objects, trust = moved_classes(expected, layout)
    singles = [] if camera is not None else list(moved_singles(expected, layout, objects))
    trust[[label for label, _, _ in singles]] = 1
    moved = [label for parts, _ in objects for label in parts]
    trust *= ramp(resemblance, RESEMBLANCE)
    if last is not None:
        trust = np.minimum(trust, _RECOVERY + last.trust)
    real, maps = footage.picture_of(views, (drawn.shape[0], drawn.shape[1])), [footage.labels_in(view) for view in views]
    agrees = np.any([shown == labels for shown in maps], axis=0)
    share = known * trust[labels] * ~np.isin(labels, moved)
    foreseen = None
    if camera is None:
        agrees |= resize_labels(cv2.erode((expected == layout).astype(np.uint8), _NEIGHBORS), footage.size) > 0
        filmed[resize_labels((expected == layout) & ~np.isin(layout, moved), footage.size)] = 1
        share *= 1 - _vacated(expected, layout, moved, footage.size)
    elif footage.revision > 1:
        foreseen = np.minimum(foreseen_share(expected, layout), 1 if last is None or last.foreseen is None else last.foreseen)
        share *= cv2.resize(foreseen, footage.size[::-1])
    share *= _soft(agrees)
    result = _blend(_matched(drawn, real, layout, share), real, share)
    for parts, matrix in objects:
        was_there = _warped(known * np.isin(maps, parts).any(axis=0), matrix, footage.size)
        share = trust[parts[0]] * _soft(was_there * np.isin(labels, parts))
        result, filmed = _blend(result, _warped(real, matrix, footage.size), share), np.maximum(filmed, share)
    for label, place, matrix in singles:
        was_there = _warped(known * np.isin(maps, label).any(axis=0), matrix, footage.size) * resize_labels(place, footage.size)
        share = trust[label] * _soft(was_there * (labels == label))
        result, filmed = _blend(result, _warped(real, matrix, footage.size), share), np.maximum(filmed, share)
    return result, filmed, Recall(moment, layout, trust, camera, foreseen)


def _on_course(
    footage: Footage, course: Course, moment: int, drawn: np.ndarray, labels: np.ndarray, last: Recall | None
) -> tuple[np.ndarray, np.ndarray, Recall]:
    """`_from_moment` beyond the clip."""
    before, num_frames = None, footage.distance(moment)
    if last is not None and last.moment is not None and last.continuation is not None:
        before, num_frames = last.continuation, abs(moment - last.moment)
    continuation = continuation_of(course, labels, before, num_frames)
    views, known = footage.continued(moment, resized_flow(continuation.flow, footage.size))
    layout, shown = layout_of(labels), footage.labels_in(views[0])
    share = known * _soft(agreement(shown, labels)) * cv2.resize(continuation.fitting(), footage.size[::-1])
    trust = ramp(float(resemblances(layout_of(shown)[None], layout)[0]), RESEMBLANCE)
    trust *= ramp(float(share.sum()) / max(1.0, float(known.sum())), _REMAINING)
    if before is not None and last is not None:
        trust = max(0.0, min(trust, float(last.trust[0]) - _FADING * num_frames * bool(last.trust[0] < 1)))
    share *= trust * cv2.resize(continuation.crisp(), footage.size[::-1])
    real = continuation.with_grain(footage.picture_of(views, (drawn.shape[0], drawn.shape[1])), drawn, len(drawn) / len(labels))
    recall = Recall(moment if trust else None, layout, np.full(256, trust, np.float32), continuation=continuation)
    return _blend(_matched(drawn, real, layout, share), real, share), share, recall


def _vacated(real: np.ndarray, layout: np.ndarray, moved: Sequence[int], size: tuple[int, int]) -> np.ndarray:
    """The surroundings of what an edit took away, float32 at `size`: labels are rough, and its rim would stay behind."""
    changed = (real != layout) & ~np.isin(layout, moved)
    gone = (cv2.morphologyEx(changed.astype(np.uint8), cv2.MORPH_OPEN, _NEIGHBORS) > 0) | (changed & np.isin(real, moved))
    return around(resize_labels(gone, size), MARGIN * min(size))


def _matched(drawn: np.ndarray, real: np.ndarray, layout: np.ndarray, share: np.ndarray) -> np.ndarray:
    """The generated frame with the colors of each class shifted to those of its real pixels nearby."""
    apart = resize_picture(real, layout.shape).astype(np.float32) - resize_picture(drawn, layout.shape)
    change = np.zeros_like(apart)
    for label in np.unique(layout):
        inside = layout == label
        change[inside] = continued(apart, inside * layout_of(share), 1)[inside]
    return cv2.add(drawn, cv2.resize(change, drawn.shape[1::-1]), dtype=cv2.CV_8U)


def _warped(values: np.ndarray, matrix: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """Values of any size, fetched through a map between the layouts of label maps of `size`."""
    down, across = (side / small for side, small in zip(values.shape, size, strict=False))
    first = TILE // 2 + 0.5
    to_pixels = np.array([[TILE * across, 0, first * across - 0.5], [0, TILE * down, first * down - 0.5], [0, 0, 1]])
    scaled = to_pixels @ np.vstack([matrix, (0, 0, 1)]) @ np.linalg.inv(to_pixels)
    return cv2.warpAffine(
        values, scaled[:2], values.shape[1::-1], flags=cv2.INTER_CUBIC | cv2.WARP_INVERSE_MAP, borderMode=cv2.BORDER_REPLICATE
    )


def _soft(mask: np.ndarray) -> np.ndarray:
    """A mask [h,w] that fades out inside its border."""
    return (2 * cv2.GaussianBlur(mask.astype(np.float32), (0, 0), 1) - 1).clip(0, 1)


def _blend(under: np.ndarray, over: np.ndarray, share: np.ndarray) -> np.ndarray:
    share = cv2.resize(share, under.shape[1::-1])
    return cv2.blendLinear(under, over, 1 - share, share)
