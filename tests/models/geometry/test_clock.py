"""A drive is the same street at any frame rate."""

import numpy as np
import pytest

from tests.street_scenes import CAR
from tests.streets.test_people import scene
from tests.streets.test_vehicles import error_degrees, plans, street
from vidgen.data.drives import TABLE, Drive
from vidgen.streets.library import fleet
from vidgen.streets.planning.figures.kinds import PEDESTRIAN
from vidgen.streets.planning.planner import Planner

pytestmark = pytest.mark.long


def planned_drive(fps, seconds=1):
    planner = Planner(TABLE.names, fleet.shapes(), look_ahead=2 * fps, fps=fps)
    frames = Drive(traffic="light", size=(160, 320), fps=fps).frames(1 + seconds * fps)
    return list(filter(None, [*(planner.push(one.labels, one.instances) for one in frames), *planner.finish()]))


def test_the_camera_and_the_near_vehicles_end_up_alike_at_10_and_30_frames_a_second():
    def outcome(planned):
        way_m = sum(plan.pinhole.length_m(plan.geometry.camera) for plan in planned)
        nearest = sorted(planned[-1].vehicles, key=lambda one: one.pose.position_m[2])[:2]
        return way_m, *(one.pose.position_m[2] for one in nearest), *(np.cos(one.pose.heading) for one in nearest)

    assert outcome(planned_drive(10)) == pytest.approx(outcome(planned_drive(30)), rel=0.15)


def test_each_frame_of_a_drive_at_one_a_second_has_its_vehicles():
    assert [bool(plan.vehicles) for plan in planned_drive(1, seconds=4)] == [True] * 5


@pytest.mark.parametrize("fps", [1, 10, 60])
def test_a_car_and_a_walker_move_by_the_second(fps):
    video = []
    for time_s in np.arange(2 * fps + 1) / fps:
        _, ids = street((2, 24 - 5 * time_s, 180))
        video.append((np.where(ids, np.uint8(CAR), scene((1.3 * time_s - 3.5, 9, 90))), ids))
    first, *_, last = plans(video, look_ahead=2 * fps, fps=fps)
    (car,), (walker,) = last.vehicles, last.figures
    assert car.identity == first.vehicles[0].identity
    assert max(error_degrees(car, 180), error_degrees(walker, 90)) < 20
    assert (walker.phase - first.figures[0].phase) * PEDESTRIAN.cycle_m == pytest.approx(2.6, rel=0.2)
