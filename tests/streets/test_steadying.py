"""Fog shows neither the ends of the map's walls, nor their jumps."""

import numpy as np
import pytest

from tests.streets.test_lighting import car, paint, pixel
from vidgen.streets.lighting.steadying import SteadyDepth, smooth_log_depth


def test_a_step_between_guessed_walls_is_spread_out():
    depth_m = np.tile(np.repeat(np.float32([10, 40]), 100), (50, 1))
    assert np.diff(np.exp(smooth_log_depth(depth_m, depth_m > 0))).max() < 3
    assert np.allclose(np.exp(smooth_log_depth(depth_m, depth_m < 0)), depth_m)


def test_scenery_that_jumps_follows_slowly_and_traffic_at_once():
    steady, (empty,), (with_car,) = SteadyDepth(), paint(), paint(vehicles=car(0, 12))
    before = steady.step(empty.drawing)
    with_car.drawing.scenery_depth_m[:] *= 2
    after = steady.step(with_car.drawing)
    assert 1 < (after / before)[pixel(6, 20, 2)] < 1.25
    assert after[pixel(0, 10, 0.6)] == pytest.approx(10, abs=0.5)
