"""Finds the figures of one label map, and estimates the whole extent of those that are partly hidden."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from vidgen.media.imaging.masks import Component, components
from vidgen.media.label_names import lineage
from vidgen.media.label_roles import Role, classes_in, where_class, where_role
from vidgen.models.geometry.instances import instances_in, shift, sparse_components
from vidgen.streets.planning.figures.heads import split_at_heads, split_evenly
from vidgen.streets.planning.figures.kinds import BY_CLASS, PEDESTRIAN, RIDDEN, Kind

MAX_FIGURES = 60
"""In a frame, the tallest first. It bounds the time that noise can take."""
_MIN_SIDE = 0.005
_MIN_HEIGHT_PX = 5
"""A speck has less area than a square of this many frame widths, or fewer rows."""
_MAX_POLE = 0.015
"""Frame widths. The parts on both sides of a thinner pole are one area."""
_MAX_PERSON_AREA = 0.38
_MAX_WHEELED_AREA = 2.2
"""Of one figure, in squares of its height."""
_MIN_SHOWN = 0.3
"""Share of its height that a figure is taken to show at least."""
_GUESSED = 0.03
"""The weight of a guess, against 1 for a measurement."""
_MOUNT_REACH = np.array([-1.1, 0.3, 1.1, 2.3])
"""The box that holds a two-wheeler, from the top of its rider's head, in the rider's heights."""


@dataclass(frozen=True)
class FigureDetection:
    """A figure in one frame.

    Attributes:
        labels: its class, and then that of a rider's two-wheeler if it has one of its own.
        x, top, height: in frame widths, with its hidden parts.
        aspect, stance: its width, and that of its feet, in units of its height.
        x_weight, height_weight: 1 where these are measured, and less where they are guessed.
        instance: its id in the instance map.
    """

    kind: Kind
    labels: tuple[int, ...]
    x: float
    top: float
    height: float
    aspect: float
    stance: float
    x_weight: float
    height_weight: float
    instance: int | None


@dataclass(frozen=True)
class _Segment:
    """The pixels of a `FigureDetection`."""

    kind: Kind
    labels: tuple[int, ...]
    area: Component
    instance: int | None = None


class FigureDetector:
    """Knows the classes of a label table that are figures."""

    def __init__(self, class_names: Sequence[str]) -> None:
        kinds = ([BY_CLASS[general] for general in lineage(name) if general in BY_CLASS] for name in class_names)
        self._kinds = {label: found[0] for label, found in enumerate(kinds) if found}
        self._is_figure = np.isin(np.arange(256), list(self._kinds))

    def detect(self, labels: np.ndarray, roles: np.ndarray, instances: np.ndarray | None) -> list[FigureDetection]:
        """Find the figures in maps [H,W]."""
        figures = Component.of(where_class(labels, self._is_figure))
        shown = classes_in(labels[figures.window][figures.mask]) if figures.mask.size else []
        unused = {label: labels == label for label in shown if self._kinds[label] in RIDDEN}
        segments = []
        for label in sorted(shown, key=unused.__contains__):  # riders take their two-wheelers, and the rest are parked
            found = self._segments(label, unused.get(label, labels == label), roles, instances)
            segments += [self._mount(one, unused) if one.kind in RIDDEN.values() else one for one in found]
        segments.sort(key=lambda one: -len(one.area.mask))
        return [self._measure(one, labels, roles) for one in segments[:MAX_FIGURES]]

    def _segments(self, label: int, mask: np.ndarray, roles: np.ndarray, ids: np.ndarray | None) -> list[_Segment]:
        """Divide a class by its instances, and what is left by heads and by size."""
        kind, min_pixels = self._kinds[label], round((_MIN_SIDE * mask.shape[1]) ** 2)
        instances = [] if ids is None else instances_in(mask, ids, roles)
        segments = [_Segment(kind, (label,), one, one.number) for one in instances]
        for one in instances:
            mask[one.window] &= ~one.mask
        groups = [group for group in _groups_in(mask, roles, min_pixels) if len(group.mask) >= _MIN_HEIGHT_PX]
        for group in sorted(groups, key=lambda group: -group.num_pixels)[:MAX_FIGURES]:
            height_px, _ = _whole_height(group, kind, roles)
            max_pixels = height_px * len(group.mask) * (_MAX_PERSON_AREA if kind == PEDESTRIAN else _MAX_WHEELED_AREA)
            parts = [group] if kind in RIDDEN else split_at_heads(group, height_px)
            segments += [_Segment(kind, (label,), area) for part in parts for area in split_evenly(part, max_pixels)]
        return [one for one in segments if one.area.num_pixels >= min_pixels and len(one.area.mask) >= _MIN_HEIGHT_PX]

    def _mount(self, rider: _Segment, unused: dict[int, np.ndarray]) -> _Segment:
        """Join a rider with the two-wheeler below, which is erased from its mask."""
        head_px = rider.area.box[::2].mean(), rider.area.box[1]
        left, top, right, bottom = (np.tile(head_px, 2) + _MOUNT_REACH * len(rider.area.mask)).clip(min=0).astype(int)
        window = np.s_[top:bottom, left:right]
        counts = {label: np.count_nonzero(mask[window]) for label, mask in unused.items()}
        if not any(counts.values()):
            return rider
        label = max(counts, key=counts.__getitem__)
        whole = rider.area.in_frame(unused[label].shape)
        touched = np.s_[top : rider.area.box[3] + 1, rider.area.window[1]]
        for part in shift(components(unused[label][window]), np.array([left, top])):
            pixels = part.in_frame(whole.shape)
            if pixels[touched].any():
                whole |= pixels
        unused[label] &= ~whole
        return replace(rider, kind=RIDDEN[self._kinds[label]], labels=(*rider.labels, label), area=Component.of(whole))

    def _measure(self, segment: _Segment, labels: np.ndarray, roles: np.ndarray) -> FigureDetection:
        area, frame_width = segment.area, labels.shape[1]
        left, top, right, bottom = area.box.tolist()
        height_px, is_whole = _whole_height(area, segment.kind, roles)
        x_px = left + 0.5 + np.nonzero(area.mask)[1].mean()

        # A sliver beside a vehicle, or at the edge of the frame, is the side of a whole figure.
        beside = (top + bottom) // 2, [max(0, left - 1), min(right, frame_width - 1)]
        is_covered = (roles[beside] == Role.TRAFFIC) & ~self._is_figure[labels[beside]]
        is_cut = is_covered | (left == 0, right == frame_width)
        missing_px = max(0, segment.kind.width * height_px - (right - left)) * (int(is_cut[1]) - int(is_cut[0]))
        is_sliver = abs(missing_px) > (right - left) / 2

        feet = np.flatnonzero(area.mask[3 * len(area.mask) // 4 :].any(axis=0))
        return FigureDetection(
            segment.kind,
            segment.labels,
            x=(x_px + missing_px / 2) / frame_width,
            top=top / frame_width,
            height=height_px / frame_width,
            aspect=(right - left) / height_px,
            stance=(feet[-1] + 1 - feet[0]) / height_px,
            x_weight=_GUESSED if is_sliver else 1,
            height_weight=1 if is_whole and not is_sliver else _GUESSED,
            instance=segment.instance,
        )


def _groups_in(mask: np.ndarray, roles: np.ndarray, min_pixels: int) -> list[Component]:
    """Find the connected areas of a mask, which go on behind poles."""
    whole = Component.of(mask)
    if not whole.mask.size:
        return []
    across_pole = np.ones((1, 3 + 2 * int(_MAX_POLE * mask.shape[1] / 2)), np.uint8)
    is_between = cv2.morphologyEx(whole.mask.view(np.uint8), cv2.MORPH_CLOSE, across_pole).view(bool)
    return shift(sparse_components(whole.mask | (is_between & where_role(roles[whole.window], Role.POLE)), min_pixels), whole.box)


def _whole_height(area: Component, kind: Kind, roles: np.ndarray) -> tuple[float, bool]:
    """Return the height of a figure in pixels, and whether its feet are in view. If not, its width tells the height."""
    shown_px = len(area.mask)
    columns = area.box[0] + np.flatnonzero(area.mask[-1])
    is_ground = where_role(roles[area.box[3] :, columns], Role.GROUND).any(axis=1)
    room_px = float(is_ground.argmax()) if is_ground.any() else np.inf
    by_width_px = area.mask.sum(axis=1).max() / kind.length
    return max(shown_px, min(by_width_px, shown_px + room_px, shown_px / _MIN_SHOWN)), room_px <= 1 + shown_px / 10
