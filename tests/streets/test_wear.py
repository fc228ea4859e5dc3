"""Patches, cracks and manholes on the road."""

from __future__ import annotations

import numpy as np
import pytest

from vidgen.imaging.motion import warp
from vidgen.streets.camera import CameraStep
from vidgen.streets.coordinates import grid, transformed
from vidgen.streets.drawing.wear import Wear, onto_the_ground

SIZE = (160, 320)
CAMERA = CameraStep(np.array([0.5, 0.2]), speed=0.3)
ROAD = grid(*SIZE)[..., 1] > 0.22


def worn(wear, road=ROAD, camera=CAMERA):
    image = np.full((*road.shape, 3), 100, np.uint8)
    wear.step(image, road, camera)
    return image.astype(np.float32)


def test_ground_at_half_the_disparity_is_twice_as_far():
    assert transformed(onto_the_ground(CAMERA), np.array([[0.7, 0.4], [0.7, 0.3]])) == pytest.approx(np.array([[1, 5], [2, 10]]))


def test_marks_move_with_the_ground():
    wear = Wear(seed=1)
    before, now = worn(wear), worn(wear)
    positions = grid(*SIZE)
    flow = (transformed(CAMERA.homography(CAMERA.ground), positions) - positions) * SIZE[1]
    too_slow, right, too_fast = (np.square(warp(before, share * flow) - now)[ROAD].mean() for share in (0.5, 1, 1.5))
    assert right < 0.6 * min(too_slow, too_fast)


def test_only_the_road_is_marked():
    road = ROAD & (grid(*SIZE)[..., 0] < 0.5)
    image = worn(Wear(seed=1), road)
    assert (image[~road] == 100).all()
    assert image[road].min() < 92


@pytest.mark.parametrize("speed", [2.0, -2.0], ids=["ahead", "reversing"])
@pytest.mark.long
def test_marks_that_are_out_of_sight_are_dropped(speed):
    wear = Wear(seed=0)
    for _ in range(60):
        worn(wear, ROAD[::8, ::8], CameraStep(CAMERA.vanishing_point, speed))
    assert len(wear._marks) < 30
