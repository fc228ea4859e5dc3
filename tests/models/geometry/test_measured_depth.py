"""Planning takes the ground and the distances of houses from a simulator's depth."""

import numpy as np
import pytest

from tests.street_scenes import BUILDING, CAR, CLASSES, ROAD, plain_street
from vidgen.models.geometry.measured_depth import fit_ground
from vidgen.streets.library import fleet
from vidgen.streets.planning.planner import Planner

Y = (np.arange(96)[:, None] + 0.5) / 160


@pytest.mark.parametrize(("horizon", "scale"), [(0.21, 0.9), (0.1, 5.0)])
def test_the_planned_camera_sees_the_ground_and_the_houses_at_their_depth(horizon, scale):
    labels = plain_street()
    plan = Planner(CLASSES, fleet.shapes()).push(labels, None, np.where(labels == ROAD, scale / (Y - horizon), 80))
    assert plan.pinhole.height_m / plan.pinhole.ray(0.5, 0.5)[1] == pytest.approx(scale / (0.5 - horizon))
    assert plan.geometry.camera.horizon == pytest.approx(horizon)
    assert np.allclose(plan.geometry.stixels[BUILDING], scale / 80)


def test_a_hood_does_not_tilt_the_ground_and_a_wall_is_none():
    road = plain_street() == ROAD
    assert fit_ground(np.where(road & (Y < 0.55), 1.2 / (Y - 0.2), 1), road) == pytest.approx((0.2, 1.2))
    assert fit_ground(np.ones(road.shape), road) is None


def test_the_road_in_place_of_a_hood_does_not_get_its_depth():
    labels = plain_street().copy()
    labels[-12:, 30:130] = CAR
    plan = Planner(CLASSES, fleet.shapes()).push(labels, None, np.where(labels == ROAD, 0.9 / (Y - 0.21), 1))
    assert np.array_equal(np.isinf(plan.depth_m), labels == CAR)
