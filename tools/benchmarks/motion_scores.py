"""Scores how the canvases of a drive hold together in motion, for bench_street_motion.py."""

import itertools
from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.media.imaging.masks import Component
from vidgen.media.imaging.motion import warp
from vidgen.streets.canvas import PaintedCanvas
from vidgen.streets.drawing.geometry import MAX_DISTANCE_M
from vidgen.streets.library import Library

PLAIN_VIEW = 0.015
"""A thing is in plain view if it shows as many pixels as a square of this side, in frame widths."""
EDGE = 0.02
"""Things may come and go within this many frame widths of the frame's edge."""
ABOVE_THE_HOOD = 0.8
MIN_SHARED_M2 = 1.0
"""Two vehicles collide if their footprints share this area."""

Paintings = Sequence[PaintedCanvas]


@dataclass(frozen=True)
class KnownDrive:
    """Label maps [T,H,W] in the classes of a library, and what is known about them.

    Attributes:
        flows: from each frame but the first into the one before, in pixels. For footage, this is an estimate.
        warping_error: that of the footage.
        true_labels, instances, depth_m: the ground truth of a generated drive.
    """

    name: str
    fps: float
    labels: np.ndarray
    flows: np.ndarray
    warping_error: float | None = None
    true_labels: np.ndarray | None = None
    instances: np.ndarray | None = None
    depth_m: np.ndarray | None = None


def flows_of(frames: Sequence[np.ndarray]) -> np.ndarray:
    """Estimate the flow from each frame into the one before, with DIS."""
    search = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM)
    grays = [cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY) for frame in frames]
    return np.stack([search.calc(now, before, None) for before, now in itertools.pairwise(grays)])


def warping_error_of(frames: Sequence[np.ndarray], flows: np.ndarray) -> float:
    """Return the mean squared difference of frames along their flows."""
    steps = zip(frames, frames[1:], flows, strict=False)
    return float(np.mean([np.square(warp(before.astype(np.float32), flow) - now).mean() for before, now, flow in steps]))


def scores_of(paintings: Paintings, drive: KnownDrive, library: Library) -> dict[str, float]:
    """Return the scores that the help of bench_street_motion.py explains."""
    images = [one.image for one in paintings]
    seen = flows_of(images)
    road = library.legend.is_road[drive.labels[1:]]
    road[:, int(ABOVE_THE_HOOD * road.shape[1]) :] = False
    seconds = len(paintings) / drive.fps
    scores = {
        "road drawn": _share_followed(np.stack([one.flow for one in paintings[1:]])[road], drive.flows[road]),
        "road seen": _share_followed(seen[road], drive.flows[road]),
        "vehicle pops": _count_pops(paintings, _vehicles) / seconds,
        "figure pops": _count_pops(paintings, _figures) / seconds,
        "sign pops": _count_pops(paintings, _signs) / seconds,
        "collisions": float(np.mean(list(map(_count_collisions, paintings)))),
    }
    shown = np.stack([one.labels for one in paintings])
    true = drive.labels if drive.true_labels is None else drive.true_labels
    for name, kinds in (("vehicle IoU", ("car",)), ("sign IoU", ("sign",)), ("sky IoU", ("sky",))):
        drawn, given = (library.is_kind_of(*kinds)[labels] for labels in (shown, true))
        scores[name] = np.count_nonzero(drawn & given) / max(1, np.count_nonzero(drawn | given))
    if drive.warping_error is not None:
        scores["warping"] = warping_error_of(images, seen) / drive.warping_error
    if drive.depth_m is not None:
        scores["changed vehicles"] = _share_changed(paintings, drive.instances)
        depth_m = np.stack([one.depth_m for one in paintings])
        for name in ("car", "building"):
            both = (shown == library.class_names.index(name)) & (shown == true) & (drive.depth_m < MAX_DISTANCE_M)
            if both.any():
                scores[f"{name} depth"] = float(np.median(np.abs(depth_m[both] / drive.depth_m[both] - 1)))
    return scores


def _share_followed(flow: np.ndarray, true: np.ndarray) -> float:
    return float((flow * true).sum() / (true * true).sum())


def _vehicles(painting: PaintedCanvas) -> dict[Hashable, Component]:
    return {one.identity: Component.of(painting.ids == one.identity) for one in painting.drawing.plan.vehicles}


def _figures(painting: PaintedCanvas) -> dict[Hashable, Component]:
    return {one.identities: Component.of(np.isin(painting.ids, one.identities)) for one in painting.drawing.plan.figures}


def _signs(painting: PaintedCanvas) -> dict[Hashable, Component]:
    """Name each sign by its face, so that a new face counts as one sign that goes and one that comes."""
    return {(one.identity, one.plates[0]): one.area for one in painting.drawing.plan.world.fixtures if one.plates}


def _count_pops(paintings: Paintings, things_of: Callable[[PaintedCanvas], dict[Hashable, Component]]) -> int:
    """Count the things that are in plain view in one frame, and absent from the one before or after."""
    height, width = paintings[0].labels.shape
    count = 0
    for before, now in itertools.pairwise(map(things_of, paintings)):
        for key in before.keys() ^ now.keys():
            area = (before | now)[key]
            count += _is_plain(area, width) and np.abs(area.box - (0, 0, width, height)).min() > EDGE * width
    return count


def _is_plain(area: Component, width_px: int) -> bool:
    return area.num_pixels >= (PLAIN_VIEW * width_px) ** 2


def _count_collisions(painting: PaintedCanvas) -> int:
    areas, width = _vehicles(painting), painting.labels.shape[1]
    vehicles = [one for one in painting.drawing.plan.vehicles if _is_plain(areas[one.identity], width)]
    footprints_m = [cv2.convexHull(one.hull_m[:, ::2].astype(np.float32)) for one in vehicles]
    return sum(cv2.intersectConvexConvex(*pair)[0] > MIN_SHARED_M2 for pair in itertools.combinations(footprints_m, 2))


def _share_changed(paintings: Paintings, instances: np.ndarray) -> float:
    """Return the share of the true vehicles in plain view that are drawn as more than one vehicle in turn."""
    looks: dict[int, set[int]] = defaultdict(set)
    for painting, true in zip(paintings, instances, strict=True):
        vehicles = {one.identity for one in painting.drawing.plan.vehicles}
        for number in 1 + np.flatnonzero(np.bincount(true.ravel())[1:] >= (PLAIN_VIEW * true.shape[1]) ** 2):
            ((drawn, _),) = Counter(painting.ids[true == number].tolist()).most_common(1)
            if drawn in vehicles:
                looks[number].add(drawn)
    return sum(len(seen) > 1 for seen in looks.values()) / max(1, len(looks))
