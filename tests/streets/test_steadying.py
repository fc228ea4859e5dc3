"""Fog shows neither the ends of the map's walls, nor their jumps."""

import numpy as np
import pytest

from tests.streets.test_lighting import car, paint, pixel
from vidgen.streets.lighting.steadying import SteadyDepth, smooth_walls


def test_a_step_between_guessed_walls_is_spread_out():
    depth_m = np.tile(np.repeat(np.float32([10, 40]), 100), (50, 1))
    smooth_m = smooth_walls(depth_m, depth_m > 0)
    assert np.diff(smooth_m).max() < 3
    assert smooth_m[0, [0, -1]] == pytest.approx([10, 40], rel=0.01)


def test_scenery_that_jumps_follows_slowly_and_traffic_at_once():
    steady, (empty,), (with_car,) = SteadyDepth(), paint(), paint(vehicles=car(0, 12))
    before = steady.of_drawing(empty.drawing)
    with_car.drawing.geometry.depth_m[:] *= 2
    after = steady.of_drawing(with_car.drawing)
    assert 1 < (after / before)[pixel(6, 20, 2)] < 1.25
    assert after[pixel(0, 10, 0.6)] == pytest.approx(10, abs=0.5)


@pytest.mark.long
def test_a_car_leaves_no_trail_in_the_fog():
    steady, undisturbed = SteadyDepth(), SteadyDepth()
    *with_car, _ = paint(count=4, vehicles=car(0, 12))
    *empty, last = paint(count=4)
    for one, other in zip(with_car, empty, strict=True):
        steady.of_drawing(one.drawing)
        undisturbed.of_drawing(other.drawing)
    assert np.array_equal(steady.of_drawing(last.drawing), undisturbed.of_drawing(last.drawing))
