"""The roads of procedural drives: each shows what its name says, nobody collides, and old seeds keep their maps."""

import itertools
from collections import defaultdict
from pathlib import Path

import cv2
import numpy as np
import pytest

from vidgen.app.commands.drive import GenerateDrive
from vidgen.app.studio.forms import form_of
from vidgen.data.drives import TABLE, Drive, RoadUser, models
from vidgen.data.drives.road_users import DENSITIES, RoadUsers
from vidgen.data.drives.roads import BLOCK_M, LANE_M, LAYOUTS, Route
from vidgen.data.drives.timetable import Timetable
from vidgen.data.drives.trips import PERIOD_S, RING_M, Cruise, Overtaking, Turning

SCHEDULED = [road for road, layout in LAYOUTS.items() if not layout.has_platoons]
RELEASED_MAPS = Path(__file__).parents[1] / "fixtures" / "drive_maps.npz"


def traffic_of(road, traffic="normal", seed=0, speed=None):
    return RoadUsers(Route(LAYOUTS[road], (-1) ** seed, seed), DENSITIES[traffic], speed)


def footprint(user):
    size_m = np.ptp(user.body.solid.corners_m, axis=(0, 1))
    return tuple(user.pose.position_m[::2]), tuple(size_m[::2]), -np.degrees(user.pose.heading)


def assert_no_collision(traffic, times_s):
    own_car = models.vehicle(np.random.default_rng(0))
    for time_s in times_s:
        users = [*traffic.at(time_s), RoadUser(0, own_car, traffic.camera(time_s, 0))]
        assert len({user.identity for user in users}) == len(users)
        places_m = np.array([user.pose.position_m for user in users])
        footprints = list(map(footprint, users))
        for one, other in np.argwhere(np.triu(np.linalg.norm(places_m - places_m[:, None], axis=2) < 13, 1)):
            names = {users[one].body.name, users[other].body.name}
            assert names == {"person"} or not cv2.rotatedRectangleIntersection(footprints[one], footprints[other])[0], (
                time_s,
                names,
            )


@pytest.mark.parametrize(
    ("road", "traffic", "side"),
    [("town", "normal", "right"), ("country", "jam", "left"), ("bends", "light", "left"), ("junctions", "normal", "right")],
)
def test_a_seed_keeps_the_maps_of_earlier_releases(road, traffic, side):
    frame = next(Drive(3, road, traffic, side, (128, 256)).frames(1, start=250))
    with np.load(RELEASED_MAPS) as released:
        is_changed = (released[road] != [frame.labels, frame.instances]).any(axis=0)
    assert is_changed.sum() <= 2  # another CPU may round a pixel on an edge the other way


@pytest.mark.long
@pytest.mark.parametrize(("traffic", "seed", "speed"), [("jam", 0, 20), ("normal", 1, 0)])
@pytest.mark.parametrize("road", SCHEDULED)
def test_two_vehicles_never_occupy_the_same_space(road, traffic, seed, speed):
    assert_no_collision(traffic_of(road, traffic, seed, speed), np.arange(80_000, 80_040, 0.93))


@pytest.mark.parametrize("road", SCHEDULED)
def test_traffic_repeats_after_the_period_that_was_checked_for_collisions(road):
    timetable = Timetable(Route(LAYOUTS[road], 1, 0), spacing_m=60, gap_m=5, pace=1, own_speed=None)
    first, later = (np.array([place for *_, place in timetable.between(time_s, 0, RING_M)]) for time_s in (7, 7 + PERIOD_S))
    assert len(first) > 2
    assert later == pytest.approx(first)


@pytest.mark.parametrize(
    "trip", [Overtaking(Cruise(10, 5)), *(Turning(LAYOUTS["turns"], *sides) for sides in itertools.product((-1, 1), repeat=2))]
)
def test_a_vehicle_moves_smoothly_and_points_where_it_goes(trip):
    step_s = 0.04
    along_m, aside_m, angle = trip.at(np.arange(0.1, 31, step_s))
    velocity = np.diff(along_m + 1j * aside_m) / step_s
    assert np.angle(velocity) == pytest.approx(angle[1:], abs=0.02)
    assert np.abs(np.diff(velocity)).max() / step_s < 4


@pytest.mark.parametrize("road", ["avenue", "highway"])
def test_the_camera_and_other_cars_change_lanes(road):
    timetable = Timetable(Route(LAYOUTS[road], 1, 0), spacing_m=60, gap_m=5, pace=1, own_speed=None)
    assert abs(timetable.camera(10).aside_m - timetable.camera(0).aside_m) == pytest.approx(LANE_M)
    asides_m = [[place.aside_m for *_, place in timetable.between(time_s, 0, RING_M)] for time_s in range(30)]
    assert set(np.ptp(asides_m, axis=0).round(2)) == {0, LANE_M}


def test_cars_turn_left_and_right():
    traffic, headings = traffic_of("turns"), defaultdict(list)
    for user in itertools.chain.from_iterable(map(traffic.at, range(0, 30, 2))):
        if user.body.name == "car":
            headings[user.identity].append(user.pose.heading)
    assert {round((seen[-1] - seen[0]) / (np.pi / 2)) for seen in headings.values()} >= {-1, 1}


@pytest.mark.parametrize("speed", [0, 13])
@pytest.mark.parametrize("road", SCHEDULED)
def test_the_camera_keeps_its_mean_speed(road, speed):
    traffic = traffic_of(road, "none", speed=speed)
    assert (traffic.camera_m(1000) - traffic.camera_m(0)) / 1000 == pytest.approx(speed, abs=0.05)


def test_a_residential_street_is_lined_with_cars_and_has_no_markings():
    kinds = {fixture.kind for fixture in Route(LAYOUTS["residential"], 1, 0).fixtures(0)}
    assert kinds > {"house", "tree", "sidewalk"}
    assert "lane marking" not in kinds
    labels = np.array([frame.labels for frame in Drive(road="residential", size=(48, 96), fps=0.2).frames(4)])
    assert all(half.mean() > 0.1 for half in np.split(labels == TABLE.names.index("car"), 2, axis=2))


def test_houses_are_listed_with_their_places_and_sizes():
    houses = [fixture for fixture in Route(LAYOUTS["town"], 1, 0).fixtures(2) if fixture.kind == "house"]
    assert len(houses) > 10
    for house in houses:
        assert 1.8 * BLOCK_M < house.pose.position_m[2] < 3 * BLOCK_M
        assert house.size_m[1] == pytest.approx(-house.solid.corners_m[..., 1].min())


def test_the_studio_offers_every_road_the_camera_and_the_speed():
    fields = {field["name"]: field for field in form_of(GenerateDrive)["fields"]}
    assert list(fields["road"]["choices"]) == list(LAYOUTS)
    assert {fields[name]["kind"] for name in ("fov", "camera_height", "speed")} == {"number"}


@pytest.mark.parametrize("road", ["town", "residential"])
def test_only_cars_that_stay_in_place_are_parked(road):
    traffic = traffic_of(road)
    places_m = {user.identity: user.pose.position_m for user in traffic.at(0) if user.body.name == "car"}
    cars = [user for user in traffic.at(1) if user.identity in places_m]
    assert {car.is_parked for car in cars} == {True, False}
    assert all(car.is_parked == np.array_equal(car.pose.position_m, places_m[car.identity]) for car in cars)
