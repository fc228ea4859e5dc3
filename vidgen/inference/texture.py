"""Real texture for generated frames, at the size of the clip, from the footage that a model keeps.

The borders in a label map say which moment of the clip it resembles. Each class takes its pixels from that moment: in place, or
moved along if its shape is found elsewhere. Labels win: a real pixel is only used if it had the label that the map asks for.
Other objects get `stand_ins`. The rest stays as the network drew it, with its colors matched to the real pixels around it.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace

import cv2
import numpy as np

from vidgen.inference.affine_continuation import affine_camera, foreseen_share
from vidgen.inference.continuation import Continuation, agreement, continuation_of
from vidgen.inference.stand_ins import StandIn, cast, drawn_over, own_objects
from vidgen.media.compositing import MARGIN, around, continued
from vidgen.media.conditions import resize_labels, resize_picture
from vidgen.media.course import Course
from vidgen.media.footage import TILE, Footage, layout_of
from vidgen.media.motion import fetch, resized_flow

_RESEMBLANCE = (0.05, 0.1)
"""Share of the borders that must be where a moment has them, for it to count at all, and fully."""
_EXACT = 0.95
"""The share from which a map is that of the moment itself, and not just a similar one."""
_IN_PLACE, _MOVED = (0.55, 0.75), (0.7, 0.8)
"""Overlap of a class with its real shape, for it to count at all, and fully."""
_SAME_SHAPE, _UNCHANGED = 0.88, 0.97
_NEIGHBORS = np.ones((3, 3), np.uint8)
_INERTIA, _AS_WELL = 0.02, 0.8
"""Advantage of the moment that follows the last one, and how well it must fit an edited map, relative to the best."""
_LATEST_ENTRY = 4
"""A video may begin this many frames beyond the clip."""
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
    moment = _moment(footage, layout, last)
    if last is None and footage.revision > 2 and (moment is None or not footage.was_filmed(moment)):
        moment = _entry(footage, labels) or moment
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
        resemblance = float(_resemblance(expected[None], layout)[0])
    objects, trust = _classes(expected, layout)
    singles = [] if camera is not None else list(_singles(expected, layout, objects))
    trust[[label for label, _, _ in singles]] = 1
    moved = [label for parts, _ in objects for label in parts]
    trust *= _ramp(resemblance, _RESEMBLANCE)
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


def _entry(footage: Footage, labels: np.ndarray) -> int | None:
    """The moment just beyond the clip that a first map shows, if its course can be steered to fit better than any filmed frame.

    The layouts of these moments cannot tell: one jolt of the camera moves all borders.
    """
    layout = layout_of(labels)
    found = _resemblance(footage.layouts, layout)
    to_beat, entry = max(_RESEMBLANCE[1], *(share for moment, share in enumerate(found) if footage.was_filmed(moment))), None
    for moment in sorted(range(len(found)), key=footage.distance):
        course, num_frames = footage.course(moment), footage.distance(moment)
        if course and 0 < num_frames <= _LATEST_ENTRY and found[moment] > to_beat / 2:
            flow = resized_flow(continuation_of(course, labels, None, num_frames).flow, footage.size)
            shown = footage.labels_in(*footage.continued(moment, flow)[0])
            if (fit := float(_resemblance(layout_of(shown)[None], layout)[0])) > to_beat:
                to_beat, entry = fit + _INERTIA, moment
    return entry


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
    trust = _ramp(float(_resemblance(layout_of(shown)[None], layout)[0]), _RESEMBLANCE)
    trust *= _ramp(float(share.sum()) / max(1.0, float(known.sum())), _REMAINING)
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


def _resemblance(layouts: np.ndarray, layout: np.ndarray) -> np.ndarray:
    """For each of some layouts [N,h,w], the share of the borders of another one that it has in the same place."""
    places = np.arange(layout.size).reshape(layout.shape)
    across, down = places[:, :-1][layout[:, :-1] != layout[:, 1:]], places[:-1][layout[:-1] != layout[1:]]
    sides = np.stack([np.concatenate([across, down]), np.concatenate([across + 1, down + layout.shape[1]])])
    return (layouts.reshape(-1, layout.size)[:, sides] == layout.ravel()[sides]).all(axis=1).sum(axis=1) / max(1, sides.shape[1])


def _moment(footage: Footage, layout: np.ndarray, last: Recall | None) -> int | None:
    """The moment that a layout shows, edited or not. A merely similar one would flicker, and put eyes where there are none."""
    found, before = _resemblance(footage.layouts, layout), None if last is None else last.moment
    scores = found - [0 if footage.was_filmed(moment) else 2 * _INERTIA for moment in range(len(found))]
    if before is not None:
        scores = scores + _INERTIA * (np.arange(len(found)) == before + 1)
    best = int(scores.argmax())
    if footage.was_filmed(best) and found[best] > _EXACT:
        return best
    if last is not None and before is not None:
        if np.array_equal(layout, last.layout):  # a pause, unless the clip's own layout stands still here too
            return before + (footage.was_filmed(before + 1) and np.array_equal(*footage.layouts[before : before + 2]))
        if not footage.was_filmed(before):  # beyond the clip, borders are too vague to tell the time
            following = before + (1 if 2 * before > len(found) else -1)
            return following if footage.presence(following) else None
        if found[before + 1] > max(_RESEMBLANCE[1], _AS_WELL * found[best]):
            return before + 1
    if last is None and found[best] > _RESEMBLANCE[1] and not footage.was_filmed(best):
        return best if footage.was_filmed(best - 2) or footage.was_filmed(best + 2) else None
    # A subject in front of a single background class takes all borders along when it moves, but keeps its area.
    guesses = (best, footage.by_areas(layout)) if before is None else (before + 1, best)
    edited = next((guess for guess in guesses if footage.was_filmed(guess) and _is_edit_of(footage.layouts[guess], layout)), None)
    if edited is None and before is not None and footage.revision > 2 and not footage.was_filmed(before + 1):
        return before + 1  # the course shows whether the map follows the clip
    is_at_end = footage.was_filmed(best) and not footage.was_filmed(best + 1) and found[best] > _RESEMBLANCE[1]
    return best + 1 if edited is None and last is None and is_at_end and footage.revision > 1 else edited


def _is_edit_of(real: np.ndarray, layout: np.ndarray) -> bool:
    """Whether a layout has exactly the real borders, apart from moved objects and repainted areas."""
    objects = _classes(real, layout)[0]
    moved = [label for parts, _ in objects for label in parts]
    repainted: np.ndarray = cv2.morphologyEx((real != layout).astype(np.uint8), cv2.MORPH_OPEN, _NEIGHBORS)
    edited = cv2.dilate((repainted | np.isin(layout, moved) | np.isin(real, moved)).astype(np.uint8), _NEIGHBORS, iterations=2) > 0
    borders = cv2.morphologyEx(layout, cv2.MORPH_GRADIENT, _NEIGHBORS) > 0
    if (borders & ~edited).sum() > 0.2 * borders.sum():
        return bool((cv2.erode((real == layout).astype(np.uint8), _NEIGHBORS) > 0)[borders & ~edited].mean() > _SAME_SHAPE)
    return (
        len(np.setdiff1d(layout, moved)) == 1
        and bool(objects)
        and all(_overlap(np.isin(_fetched(real, matrix), parts), np.isin(layout, parts)) > _SAME_SHAPE for parts, matrix in objects)
    )


def _classes(real: np.ndarray, layout: np.ndarray) -> tuple[list[tuple[list[int], np.ndarray]], np.ndarray]:
    """The objects that have moved, and how far each class has its real shape, float32 [256].

    An object is the classes that moved together, the largest first, with their map [2,3] into the real layout.
    """
    objects, trust = list[tuple[list[int], np.ndarray]](), np.zeros(256, np.float32)
    for label in sorted(np.intersect1d(layout, real).tolist(), key=lambda label: -(layout == label).sum()):
        now, then = ((side == label).astype(np.float32) for side in (layout, real))
        staying, within = _overlap(now, then), float((now * then).sum() / min(now.sum(), then.sum()))
        trust[label] = _ramp(within, _IN_PLACE)
        if staying >= _UNCHANGED:
            continue
        owner = next((parts for parts, matrix in objects if _moves_with(now, then, matrix)), None)
        if owner is not None:
            owner.append(label)
            continue
        overlap, matrix = _affine(now, then)
        if 1 - overlap < (1 - staying) / 2:
            objects.append(([label], matrix))
            trust[label] = _ramp(overlap, _MOVED)
    return objects, trust


def _singles(
    real: np.ndarray, layout: np.ndarray, objects: Sequence[tuple[list[int], np.ndarray]]
) -> Iterator[tuple[int, np.ndarray, np.ndarray]]:
    """Things that moved while others of their class stayed: the class, where the thing is now, and its map into the real layout."""
    changed = real != layout
    for label in sorted({*real[changed].tolist()} & {*layout[changed].tolist()} - {part for parts, _ in objects for part in parts}):
        shapes = []
        for side in (layout, real):
            _, areas = cv2.connectedComponents((side == label).astype(np.uint8))
            is_new = np.bincount(areas.ravel(), changed.ravel()) > 0.3 * np.bincount(areas.ravel())
            shapes.append((is_new[areas] & (areas > 0)).astype(np.float32))
        if all(shape.any() for shape in shapes):
            overlap, matrix = _affine(*shapes)
            if overlap > _MOVED[0]:
                yield label, cv2.dilate(shapes[0], _NEIGHBORS), matrix


def _moves_with(now: np.ndarray, then: np.ndarray, matrix: np.ndarray) -> bool:
    """Whether a map takes one shape to another, give or take a tile, and better than none."""
    moved = _fetched(then, matrix)
    is_near = all((one * cv2.dilate(other, _NEIGHBORS)).sum() > 0.85 * one.sum() for one, other in ((now, moved), (moved, now)))
    return is_near and _overlap(now, moved) >= _overlap(now, then)


def _fetched(shape: np.ndarray, matrix: np.ndarray) -> np.ndarray:
    return cv2.warpAffine(shape, matrix, shape.shape[::-1], flags=cv2.INTER_NEAREST | cv2.WARP_INVERSE_MAP)


def _affine(now: np.ndarray, then: np.ndarray) -> tuple[float, np.ndarray]:
    """The overlap of two shapes, float32 [h,w], under the best map [2,3] from the first into the second."""
    scale = float(np.sqrt(then.sum() / now.sum()))
    here, there = (np.argwhere(shape).mean(axis=0)[::-1] for shape in (now, then))
    matrices: list[np.ndarray] = [np.column_stack([scale * np.eye(2), there - scale * here]).astype(np.float32)]
    with suppress(cv2.error):  # for shapes that have nothing in common
        until = (cv2.TERM_CRITERIA_COUNT | cv2.TERM_CRITERIA_EPS, 15, 1e-4)
        matrices.append(cv2.findTransformECC(now, then, matrices[0].copy(), cv2.MOTION_AFFINE, until)[1])
    return max(((_overlap(now, _fetched(then, matrix)), matrix) for matrix in matrices), key=lambda found: found[0])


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


def _overlap(one: np.ndarray, other: np.ndarray) -> float:
    return float(np.minimum(one, other).sum() / np.maximum(one, other).sum())


def _ramp(value: float, ends: tuple[float, float]) -> float:
    return float(np.interp(value, ends, (0, 1)))
