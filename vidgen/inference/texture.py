"""Real texture for generated frames, at the size of the clip, from the footage that a model keeps.

The borders in a label map say which moment of the clip it resembles. Each class takes its pixels from that moment: in place, or
moved along if its shape is found elsewhere. Labels win: a real pixel is only used if it had the label that the map asks for,
or lies right at a border of that label. Where the camera stays in one place, the empty scene lies below, see
`backdrops`. Other objects get `stand_ins`, and other textured `surfaces` get patches. The rest stays as the network drew it, with
its colors matched to the real pixels around it.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from vidgen.inference.affine_continuation import affine_camera, foreseen_share
from vidgen.inference.backdrops import Backdrop, backdrop
from vidgen.inference.continuation import Continuation, agreement, continuation_of
from vidgen.inference.copies import copies_in
from vidgen.inference.moments import RESEMBLANCE, moment_of, resemblances
from vidgen.inference.moved_objects import moved_classes, moved_singles, ramp, vacated
from vidgen.inference.stand_ins import StandIn, cast, drawn_over, own_objects
from vidgen.inference.surfaces import Patch, patched
from vidgen.media.compositing import blended, continued, softened
from vidgen.media.conditions import resize_labels, resize_picture
from vidgen.media.course import Course
from vidgen.media.footage import TILE, Footage, layout_of
from vidgen.media.motion import resized_flow

_NEIGHBORS = np.ones((3, 3), np.uint8)
_REMAINING = (0.45, 0.65)
"""Share of a continued frame that still fits, for it to count at all, and fully; the last shreds are distorted."""
_FADING = 0.1
"""Once a continued frame has begun to fade, it loses at least this much per frame."""
_OPAQUE = 1 - 0.25 / 255
"""From this share on, what lies below a real pixel cannot change it."""
_RECOVERY = 0.25
"""Wherever it was not used, real texture fades in by this much per frame."""

_Thing = tuple[list[int], np.ndarray | None, np.ndarray]
"""What was moved or copied: its classes, a mask of its place if others of its class stayed, and its map into the real layout."""


@dataclass(frozen=True)
class Recall:
    """State carried from one frame to the next.

    Attributes:
        moment: None if the map was not recognized.
        trust: how far each class was real, float32 [256].
        continuation: for a moment beyond the clip.
        camera, foreseen: the same for footage without courses; see `affine_continuation`.
        unpatched: the frame below the patches and the stand-ins.
    """

    moment: int | None
    layout: np.ndarray
    trust: np.ndarray
    camera: np.ndarray | None = None
    foreseen: np.ndarray | None = None
    stand_ins: Sequence[StandIn] = ()
    continuation: Continuation | None = None
    patches: Sequence[Patch] = ()
    unpatched: np.ndarray | None = None


def textured(footage: Footage, drawn: np.ndarray, labels: np.ndarray, last: Recall | None) -> tuple[np.ndarray, Recall]:
    """A generated frame, uint8 [H,W,3] at the size of the result, with real texture; `labels` is its map, int, at any size."""
    labels = resize_labels(labels, footage.size).astype(np.uint8)
    moment = moment_of(footage, labels, last.moment if last else None, last.layout if last else None)
    ground = backdrop(footage, moment, drawn, labels)
    picture, real, recall = _from_moment(footage, moment, ground, labels, last)
    real = np.maximum(real, ground.share)
    recall = replace(recall, unpatched=picture)
    if footage.revision < 2 or real.all():
        return picture, recall
    if footage.revision > 4:
        picture, patches = patched(footage, picture, labels, real, last.patches if last else (), last.unpatched if last else None)
        recall = replace(recall, patches=patches)
    before = last.stand_ins if last else ()
    if recall.continuation is not None and recall.moment is not None and (last is None or last.continuation is None):
        before = own_objects(footage, footage.outermost(recall.moment), resized_flow(recall.continuation.flow, footage.size))
    stand_ins = cast(footage, labels, real, before, last.layout if last else None)
    return drawn_over(picture, stand_ins, footage, labels, real), replace(recall, stand_ins=stand_ins)


def _from_moment(
    footage: Footage, moment: int | None, ground: Backdrop, labels: np.ndarray, last: Recall | None
) -> tuple[np.ndarray, np.ndarray, Recall]:
    """The frame with the texture of the moment that it shows, and where that was filmed, float32 [h,w]."""
    if moment is None:
        return ground.picture, np.zeros(footage.size, np.float32), Recall(None, layout_of(labels), np.zeros(256, np.float32))
    if footage.was_filmed(moment):
        return _as_filmed(footage, moment, ground, labels, last)
    if course := footage.course(moment):
        return _on_course(footage, course, moment, ground, labels, last)
    return _by_camera(footage, moment, ground.picture, labels, last)


def _as_filmed(
    footage: Footage, moment: int, ground: Backdrop, labels: np.ndarray, last: Recall | None
) -> tuple[np.ndarray, np.ndarray, Recall]:
    """`_from_moment` within the clip."""
    layout, expected, (views, known) = layout_of(labels), footage.layouts[moment], footage.views(moment)

    def is_surface(label: int) -> bool:
        return footage.revision > 4 and footage.specimens(label) is None

    real, maps = footage.picture_of(views, ground.size), [footage.labels_in(view) for view in views]
    copies = list(copies_in(labels, maps[0])) if footage.revision > 5 else []
    uncopied = layout.copy()
    for copy in copies:
        np.copyto(uncopied, expected, where=layout_of(copy.place))
    objects, trust = moved_classes(expected, uncopied, is_surface, by_outline=footage.revision > 5)
    singles = list(moved_singles(expected, uncopied, objects, is_surface, by_outline=footage.revision > 5))
    trust[[label for label, _, _ in singles]] = 1
    trust = _recovering(trust, last)
    moved = [label for parts, _ in objects for label in parts]
    things: list[_Thing] = [(parts, None, matrix) for parts, matrix in objects]
    things += [([label], place, matrix) for label, place, matrix in singles]
    things += [(copy.classes, copy.place, np.column_stack([np.eye(2), copy.shift / TILE])) for copy in copies]
    agrees = np.any([shown == labels for shown in maps], axis=0)
    agrees |= resize_labels(cv2.erode((expected == layout).astype(np.uint8), _NEIGHBORS), footage.size) > 0
    share = known * trust[labels] * ~np.isin(labels, moved)
    share *= 1 - vacated(expected, uncopied, moved, footage.size)
    share *= softened(agrees)
    if ground.plate:
        share *= 1 - ground.share * ground.plate.traces(real, maps[0], labels)
    result, filmed = _with_moved(_mixed(ground.picture, real, layout, share), real, known, maps, labels, things, trust)
    filmed[resize_labels((expected == layout) & ~np.isin(layout, moved), footage.size)] = 1
    return result, filmed, Recall(moment, layout, trust)


def _by_camera(
    footage: Footage, moment: int, drawn: np.ndarray, labels: np.ndarray, last: Recall | None
) -> tuple[np.ndarray, np.ndarray, Recall]:
    """`_from_moment` beyond the clip, for footage without courses."""
    layout, ((view,), known) = layout_of(labels), footage.views(moment)
    before = None if last is None else last.camera
    camera = footage.camera_gain * affine_camera(footage.labels_in(view), labels, before)
    if before is not None:
        camera += (1 - footage.camera_gain) * before
    view = view.shifted(TILE * cv2.resize(camera, footage.size[::-1]))
    real, shown = footage.picture_of([view], (drawn.shape[0], drawn.shape[1])), footage.labels_in(view)
    expected, foreseen = layout_of(shown), None
    objects, trust = moved_classes(expected, layout)
    trust = _recovering(trust * ramp(float(resemblances(expected[None], layout)[0]), RESEMBLANCE), last)
    share = known * trust[labels] * ~np.isin(labels, [label for parts, _ in objects for label in parts])
    if footage.revision > 1:
        foreseen = np.minimum(foreseen_share(expected, layout), 1 if last is None or last.foreseen is None else last.foreseen)
        share *= cv2.resize(foreseen, footage.size[::-1])
    share *= softened(shown == labels)
    result = _mixed(drawn, real, layout, share)
    result, filmed = _with_moved(result, real, known, [shown], labels, [(parts, None, matrix) for parts, matrix in objects], trust)
    return result, filmed, Recall(moment, layout, trust, camera, foreseen)


def _on_course(
    footage: Footage, course: Course, moment: int, ground: Backdrop, labels: np.ndarray, last: Recall | None
) -> tuple[np.ndarray, np.ndarray, Recall]:
    """`_from_moment` beyond the clip. The plate stands still, so that passers-by cannot drag it along."""
    before, num_frames = None, footage.distance(moment)
    if last is not None and last.moment is not None and last.continuation is not None:
        before, num_frames = last.continuation, abs(moment - last.moment)
    continuation = continuation_of(course, labels, before, num_frames)
    views, known = footage.continued(moment, resized_flow(continuation.flow, footage.size))
    layout, shown = layout_of(labels), footage.labels_in(views[0])
    share = known * softened(agreement(shown, labels)) * cv2.resize(continuation.fitting(), footage.size[::-1])
    trust = ramp(float(resemblances(layout_of(shown)[None], layout)[0]), RESEMBLANCE)
    trust *= ramp(float(share.sum()) / max(1.0, float(known.sum())), _REMAINING)
    if before is not None and last is not None:
        trust = max(0.0, min(trust, float(last.trust[0]) - _FADING * num_frames * bool(last.trust[0] < 1)))
    share *= trust * cv2.resize(continuation.crisp(), footage.size[::-1])
    real = continuation.with_grain(footage.picture_of(views, ground.size), ground.picture, ground.size[0] / len(labels))
    recall = Recall(moment if trust else None, layout, np.full(256, trust, np.float32), continuation=continuation)
    return _mixed(ground.picture, real, layout, share, ground.share), share, recall


def _recovering(trust: np.ndarray, last: Recall | None) -> np.ndarray:
    return trust if last is None else np.minimum(trust, _RECOVERY + last.trust)


def _with_moved(
    picture: np.ndarray,
    real: np.ndarray,
    known: np.ndarray,
    maps: Sequence[np.ndarray],
    labels: np.ndarray,
    things: Sequence[_Thing],
    trust: np.ndarray,
) -> tuple[np.ndarray, np.ndarray]:
    """The picture with the real pixels of what has moved, and their share, float32 [h,w].

    Args:
        known, maps: where `real` has pixels, and the labels that they had.
    """
    size = (labels.shape[0], labels.shape[1])
    filmed = np.zeros(size, np.float32)
    for parts, place, matrix in things:
        was_there = _warped(known * np.isin(maps, parts).any(axis=0), matrix, size)
        if place is not None:
            was_there = was_there * resize_labels(place, size)
        share = trust[parts[0]] * softened(was_there * np.isin(labels, parts))
        picture, filmed = blended(picture, _warped(real, matrix, size), share), np.maximum(filmed, share)
    return picture, filmed


def _mixed(drawn: np.ndarray, real: np.ndarray, layout: np.ndarray, share: np.ndarray, kept: np.ndarray | int = 0) -> np.ndarray:
    """The real frame over the generated one, by its share, float32 [h,w]. Where that is `kept`, only its colors change."""
    shown = share * (1 - kept)
    return real if shown.min() > _OPAQUE else blended(_matched(drawn, real, layout, share), real, shown)


def _matched(drawn: np.ndarray, real: np.ndarray, layout: np.ndarray, share: np.ndarray) -> np.ndarray:
    """The generated frame with the colors of each class shifted to those of its real pixels nearby."""
    apart = resize_picture(real, layout.shape).astype(np.float32) - resize_picture(drawn, layout.shape)
    change = np.zeros_like(apart)
    for label in np.unique(layout):
        inside = layout == label
        cv2.copyTo(continued(apart, inside * layout_of(share), 1), inside.view(np.uint8), change)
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
