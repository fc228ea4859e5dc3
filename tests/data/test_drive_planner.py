"""Streets that are drawn from the truth of a generated drive."""

import cv2
import numpy as np
import pytest

import vidgen
from vidgen.data.drives import TABLE, Drive
from vidgen.data.drives.planner import DrivePlanner, paint
from vidgen.media.label_roles import is_kind_of
from vidgen.models.geometry.coordinates import grid
from vidgen.models.geometry.pinhole import rotation_by
from vidgen.streets.canvas import Canvas

SIZE = (96, 192)
DRIVES = [
    Drive(1, "bends", size=SIZE, fps=10, height_m=2.0, pitch=0.1, focal_length=0.55),
    Drive(2, "highway", side="left", size=(95, 171)),
    Drive(3, "residential", size=SIZE, speed=-3),
]


@pytest.mark.long
@pytest.mark.parametrize("drive", DRIVES)
def test_a_plan_has_the_labels_depth_and_objects_of_its_frame(drive):
    frame, plan = next(drive.frames(1, start=30)), DrivePlanner(drive, TABLE.names).plan(30)
    assert plan.pinhole == frame.pinhole
    assert np.mean(plan.geometry.labels == frame.labels) > 0.995
    assert np.isclose(plan.depth_m, frame.depth_m, rtol=0.01).mean() > 0.99
    planned = {one.identity for one in plan.vehicles} | {identity for one in plan.figures for identity in one.identities}
    assert planned >= set(np.flatnonzero(np.bincount(frame.instances.ravel()) > 2)) - {0}


@pytest.mark.long
@pytest.mark.parametrize("drive", DRIVES)
def test_the_drawing_has_the_true_flow_and_depth(drive):
    before, now = drive.frames(2, start=30)
    first, painting = paint(drive, Canvas(vidgen.load("street").library), 2, start=30)
    assert first.is_cut
    assert not painting.is_cut

    is_flat = is_kind_of(TABLE.names, "road", "building")[now.labels] & (painting.ids == 0)
    positions = grid(*drive.size)[is_flat]
    rays = cv2.convertPointsToHomogeneous(positions).reshape(-1, 3) @ np.linalg.inv(now.pinhole.matrix).T
    points_m = now.camera.place(rays * now.depth_m[is_flat, None])
    earlier = before.pinhole.project((points_m - before.camera.position_m) @ rotation_by(before.camera.heading))
    errors_px = np.linalg.norm(painting.flow[is_flat] - drive.size[1] * (earlier - positions), axis=1)
    assert np.quantile(errors_px, 0.9) < 0.3

    is_same_object = (painting.ids == now.instances) & (painting.ids > 0)
    assert is_same_object.sum() > 0.7 * np.count_nonzero(now.instances)
    assert np.median(np.abs(painting.depth_m[is_same_object] / now.depth_m[is_same_object] - 1)) < 0.04
