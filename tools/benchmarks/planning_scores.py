"""Compares the plans of a drive with what is known about it, for bench_planning.py. All scores are errors: lower is better."""

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterator, Sequence
from dataclasses import dataclass, field

import cv2
import numpy as np

from vidgen.media.imaging.masks import Component, overlap
from vidgen.media.label_roles import Role, is_kind_of, where_class, where_role
from vidgen.streets.drawing.geometry import MAX_DISTANCE_M, SceneryGeometry
from vidgen.streets.planning.plan import Figure, Plan
from vidgen.streets.planning.world.legend import Legend
from vidgen.streets.planning.world.view import above

STRIDE = 3
"""The scenery is compared in every so many frames."""
MIN_SIDE = 0.015
"""Frame widths. An object counts where it shows as many pixels as a square of this side."""
MAX_HEADING_ERROR = np.radians(45)
MAX_FLOW_ERROR_PX = 8

Samples = Iterator[tuple[str, float, float]]
"""The name of a score, a value, and its weight."""


@dataclass(frozen=True)
class Truth:
    """A label map [H,W], and what else is known of its frame.

    Attributes:
        flow: pixels into the previous frame, [H,W,2].
        headings: from the camera's, by instance. Only instances with a heading last from frame to frame.
    """

    labels: np.ndarray
    instances: np.ndarray | None
    flow: np.ndarray | None
    depth_m: np.ndarray | None = None
    headings: dict[int, float] = field(default_factory=dict)


Frames = Sequence[tuple[Truth, Plan]]


def means_of(samples: Samples) -> dict[str, float]:
    """Average each score."""
    sums: dict[str, np.ndarray] = defaultdict(lambda: np.zeros(2))
    for name, value, weight in samples:
        sums[name] += value * weight, weight
    return {name: total / weight for name, (total, weight) in sums.items() if weight}


def scenery_errors(frames: Frames, class_names: Sequence[str]) -> Samples:
    """Measure the flow in pixels, the logarithm of the depth, and the share of walls that dissolve."""
    legend = Legend(class_names)
    for truth, plan in frames[1::STRIDE]:
        geometry, roles = SceneryGeometry(plan, legend), cv2.LUT(truth.labels, legend.roles)
        flow = geometry.flow()
        for role in (Role.GROUND, Role.WALL, Role.FOLIAGE):
            if not (mask := where_role(roles, role)).any():
                continue
            if truth.flow is not None:
                errors_px = cv2.magnitude(*cv2.split(flow - truth.flow))[mask].clip(max=MAX_FLOW_ERROR_PX)
                yield f"{role.name.lower()} flow", errors_px.mean(), len(errors_px)
            if truth.depth_m is not None:
                errors = np.abs(np.log(geometry.depth_m[mask] / truth.depth_m[mask].clip(max=MAX_DISTANCE_M)))
                yield f"{role.name.lower()} depth", errors.mean(), len(errors)
        for label, panels in plan.world.panels.items():
            for panel in panels:
                yield "dissolving", panel.opacity < 1, np.count_nonzero(truth.labels[:, panel.columns] == label)


def fixture_errors(frames: Frames, class_names: Sequence[str]) -> Samples:
    """Measure the logarithm of the depth of poles and signs, and how signs change their face, their shape and their pace."""
    boxes: dict[Hashable, list[np.ndarray]] = defaultdict(list)
    for number, (truth, plan) in enumerate(frames):
        for fixture in plan.world.fixtures:
            area = fixture.area
            if truth.depth_m is not None and number % STRIDE == 0:
                true_m = min(np.median(truth.depth_m[area.window][area.mask]), MAX_DISTANCE_M)
                yield "sign depth" if fixture.plates else "pole depth", abs(np.log(fixture.depth_m / true_m)), area.num_pixels
            if not fixture.plates:
                continue
            plate, size = fixture.plates[0], fixture.box[2:] - fixture.box[:2]
            across, down = size * (plate.box[2:] - plate.box[:2]) / plate.size_m
            yield "sign stretch", abs(np.log(across / down)), area.num_pixels
            yield "sign changes", number > 0 and plate not in boxes, area.num_pixels
            boxes[plate].append(fixture.box)
            if len(boxes[plate]) > 2:
                yield "sign jitter", np.abs(np.diff(boxes[plate][-3:], 2, axis=0)).mean() / size.mean(), area.num_pixels


def marking_errors(frames: Frames, class_names: Sequence[str]) -> Samples:
    """Measure the share of added paint that lies beside the road, and that fades."""
    is_raised = Legend(class_names).is_raised
    for truth, plan in frames[::STRIDE]:
        height, width = truth.labels.shape
        for marking in plan.world.markings:
            position, depth_m = plan.world.view.project(above(marking.outline_m.mean(axis=0)))
            column, row = (position * width).astype(int)
            if 0 <= column < width and 0 <= row < height:
                yield "stray paint", is_raised[truth.labels[row, column]], 1 / depth_m
                yield "fading paint", marking.opacity < 1, 1 / depth_m


def vehicle_errors(frames: Frames, class_names: Sequence[str]) -> Samples:
    """See `_object_errors`."""
    is_vehicle = is_kind_of(class_names, "car") & ~is_kind_of(class_names, "bicycle", "motorcycle")
    return _object_errors(
        "vehicle", frames, is_vehicle, lambda plan: {one.identity: (one.hull_m, one.pose.heading) for one in plan.vehicles}
    )


def figure_errors(frames: Frames, class_names: Sequence[str]) -> Samples:
    """See `_object_errors`."""
    is_figure = is_kind_of(class_names, "person", "bicycle", "motorcycle")
    return _object_errors(
        "figure", frames, is_figure, lambda plan: {one.identities[0]: (_hull_of(one), one.pose.heading) for one in plan.figures}
    )


def _hull_of(figure: Figure) -> np.ndarray:
    diamond = np.array([(x, y, z) for x, z in ((-0.5, 0), (0.5, 0), (0, -0.5), (0, 0.5)) for y in (-1, 0)])
    return figure.pose.place(figure.height_m * diamond * (figure.kind.width, 1, figure.kind.length))


def _object_errors(
    kind: str, frames: Frames, is_wanted: np.ndarray, bodies_of: Callable[[Plan], dict[int, tuple[np.ndarray, float]]]
) -> Samples:
    """Draw hulls, and measure 1 - IoU of all and of each, wrong headings, views with a second look, and the area that pops up."""
    looks: dict[int, Counter[int]] = defaultdict(Counter)
    areas_before: dict[int, int] | None = None
    for truth, plan in frames:
        bodies, labeled = bodies_of(plan), where_class(truth.labels, is_wanted)
        ids = np.zeros(labeled.shape, np.uint16)
        for identity, (hull_m, _) in bodies.items():
            cv2.fillConvexPoly(ids, plan.pinhole.polygon_px(hull_m, ids.shape[1]), (identity,))
        yield f"{kind} area", 1 - overlap(ids > 0, labeled), np.sqrt(np.count_nonzero(labeled))

        areas = {identity: np.count_nonzero(ids == identity) for identity in bodies}
        if areas_before is not None:
            for identity, area in (areas_before | areas).items():
                yield f"{kind} pops", (identity in areas) != (identity in areas_before), np.sqrt(area)
        areas_before = areas

        for number, instance in _instances_in(truth, labeled):
            shared = np.bincount(ids[instance.window][instance.mask])
            partner = int(shared.argmax())
            iou = shared[partner] / (instance.num_pixels + areas[partner] - shared[partner]) if partner else 0
            yield f"{kind} outline", 1 - iou, np.sqrt(instance.num_pixels)
            if partner and number in truth.headings:
                yield f"{kind} heading", np.cos(bodies[partner][1] - truth.headings[number]) < np.cos(MAX_HEADING_ERROR), 1
                looks[number][partner] += 1
    for views in looks.values():
        yield f"{kind} swaps", 1 - max(views.values()) / views.total(), views.total()


def _instances_in(truth: Truth, mask: np.ndarray) -> Iterator[tuple[int, Component]]:
    if truth.instances is not None:
        for number in np.flatnonzero(np.bincount(truth.instances[mask]) >= (MIN_SIDE * mask.shape[1]) ** 2):
            yield number, Component.of(mask & (truth.instances == number))


PARTS = (scenery_errors, fixture_errors, marking_errors, vehicle_errors, figure_errors)
