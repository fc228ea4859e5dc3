"""Rigid vehicles: how they are planned from silhouettes with known poses, and how they are drawn."""

import itertools

import cv2
import numpy as np
import pytest

from tests.street_scenes import BUILDING, CAR, CLASSES, MARKING, PAVEMENT, ROAD, TREE, gray_photo, library_of
from vidgen.data.drives import TABLE, Drive
from vidgen.media.imaging.masks import overlap
from vidgen.media.imaging.motion import warp
from vidgen.media.label_roles import roles_of
from vidgen.models.geometry.coordinates import scaling
from vidgen.models.geometry.pinhole import Pinhole, Pose
from vidgen.streets.canvas import Canvas
from vidgen.streets.drawing import bodywork
from vidgen.streets.drawing.impostors import hull_in_view
from vidgen.streets.drawing.lamps import vehicle_glow
from vidgen.streets.drawing.rasterizer import FAR_M, Triangles, corner_table
from vidgen.streets.library import fleet
from vidgen.streets.planning.bodies import candidates_by_label
from vidgen.streets.planning.calibration import Calibration
from vidgen.streets.planning.collisions import clear_of
from vidgen.streets.planning.detection import detect, silhouette_of
from vidgen.streets.planning.hood import Hood, hood_in
from vidgen.streets.planning.occlusion import near_to_far
from vidgen.streets.planning.plan import Vehicle
from vidgen.streets.planning.planner import Planner
from vidgen.streets.planning.track import Viewpoint
from vidgen.streets.planning.tracker import VehicleTracker
from vidgen.streets.planning.traffic import Traffic

HEIGHT, WIDTH = 180, 320
CAMERA = Pinhole(HEIGHT / WIDTH, horizon=0.26)
SHAPES = {shape.name: shape for shape in fleet.shapes()}


def pose(x, z, degrees=0, camera=CAMERA):
    return Pose(np.array([x, camera.height_m, z]), np.radians(degrees))


def street(*cars, camera=CAMERA, edges=(-6, 4)):
    """Paint labels and instances with cars at (x, z, degrees), from far to near."""
    labels, ids = np.full((HEIGHT, WIDTH), PAVEMENT, np.uint8), np.zeros((HEIGHT, WIDTH), np.uint8)
    road = np.array([(x, camera.height_m, z) for x in edges for z in (1, 900)])
    cv2.fillConvexPoly(labels, camera.polygon_px(road, WIDTH), ROAD)
    labels[: round((camera.horizon + 0.015) * WIDTH)] = BUILDING
    for number, car in enumerate(cars, 1):
        cv2.fillConvexPoly(ids, camera.polygon_px(pose(*car, camera=camera).place(SHAPES["hatchback"].hull_m), WIDTH), number)
    labels[ids > 0] = CAR
    return labels, ids


def plans(video, look_ahead=30, has_instances=False, fps=15):
    planner = Planner(CLASSES, fleet.shapes(), look_ahead=look_ahead, fps=fps)
    early = [planner.push(labels, ids if has_instances else None) for labels, ids in video]
    assert [plan is None for plan in early] == [time < look_ahead for time in range(len(video))]
    return [*filter(None, early), *planner.finish()]


def paintings(video, look_ahead=30):
    return list(Canvas(library_of([gray_photo()]), look_ahead=look_ahead).stream(video))


def detections_of(labels):
    return detect(labels, None, np.zeros_like(labels, bool), roles_of(CLASSES), np.arange(256) == CAR)


def error_degrees(vehicle, degrees):
    return np.degrees(np.arccos(np.cos(vehicle.pose.heading - np.radians(degrees))))


@pytest.mark.parametrize(
    "car", [(0, 12, 0), (3, 10, 0), (-3.5, 14, 180), (3.2, 6.5, 0)], ids=["ahead", "parked", "oncoming", "cut"]
)
def test_one_silhouette_gives_place_size_and_heading(car):
    (vehicle,) = plans([street(car)])[0].vehicles
    assert vehicle.pose.position_m[::2] == pytest.approx(car[:2], rel=0.12, abs=0.2)
    assert vehicle.scale == pytest.approx(1, abs=0.1)
    assert error_degrees(vehicle, car[2]) < 8


@pytest.mark.mostly_long
@pytest.mark.parametrize(("x", "z", "degrees"), [(2, 22, 180), (-3, 12, 0), (-4, 16, 90), (4, 16, -90)])
def test_a_car_faces_the_way_it_travels_from_its_first_frame_whatever_its_lane(x, z, degrees):
    step = 0.8 * np.array([np.sin(np.radians(degrees)), np.cos(np.radians(degrees))])
    vehicles = [one for plan in plans([street((*(time * step + (x, z)), degrees)) for time in range(12)]) for one in plan.vehicles]
    assert [one.identity for one in vehicles] == [1] * 12
    assert max(error_degrees(one, degrees) for one in vehicles) < 15


@pytest.mark.parametrize("side", [1, -1])
def test_a_waiting_car_faces_away_on_the_cameras_side_of_the_road(side):
    (plan,) = plans([street((side * 2.7, 14), edges=(side * 4, side * -9))])
    assert plan.keeps_left == (side < 0)
    assert error_degrees(plan.vehicles[0], 0) < 10


@pytest.mark.long
@pytest.mark.parametrize("look_ahead", [0, 30])
def test_a_car_keeps_its_body_behind_a_hedge(look_ahead):
    video = [street((x, 22, 90)) for x in np.arange(-8, 8.5, 0.5)]
    for labels, _ in video:
        labels[60:125, 115:205] = TREE
    planned = plans(video, look_ahead)
    assert not (video[16][0] == CAR).any()
    assert len({(one.identity, one.shape, tuple(one.scale)) for plan in planned for one in plan.vehicles}) == 1
    assert error_degrees(planned[-1].vehicles[0], 90) < 15


def test_a_row_of_cars_is_taken_apart_without_instances():
    (plan,) = plans([street((3, 30), (3, 18), (3, 10))])
    assert [one.pose.position_m[2] for one in plan.vehicles] == pytest.approx([30, 18, 10], rel=0.2)


@pytest.mark.parametrize(("x", "z"), [(3.6, 9), (4.4, 10.5)])
def test_two_near_cars_in_a_row_are_not_one_that_stands_across_the_road(x, z):
    (plan,) = plans([street((x, z + 5), (x, z))])
    assert [error_degrees(one, 0) < 10 for one in plan.vehicles] == [True, True]


@pytest.mark.long
def test_two_parked_cars_that_looked_like_one_from_afar_come_apart():
    found = plans([street((3, z + 5, 0), (3, z, 0)) for z in np.linspace(25, 11, 20)])
    assert [len(plan.vehicles) for plan in found[-6:]] == [2] * 6
    assert found[-1].vehicles[-1].identity == found[0].vehicles[-1].identity


def test_a_speck_of_a_car_on_a_truck_without_an_instance_does_not_take_its_track():
    names, truck = (*CLASSES, "truck"), len(CLASSES)
    candidates = candidates_by_label(names, fleet.shapes())
    tracker, is_vehicle = VehicleTracker(candidates), np.isin(np.arange(256), list(candidates))
    labels, ids = street()
    cv2.fillConvexPoly(labels, CAMERA.polygon_px(pose(-3.5, 18).place(SHAPES["box truck"].hull_m), WIDTH), truck)
    for time in range(4):
        if time == 3:
            labels[88:108, 78:112], ids[88:108, 78:112] = CAR, 1
        found = detect(labels, ids, np.zeros(ids.shape, bool), roles_of(names), is_vehicle)
        tracker.step(found, Viewpoint(time, CAMERA, Pose(np.zeros(3), 0.0), road_heading=0))
    assert [one.label for one in tracker.tracks[0].observations] == [truck] * 4


@pytest.mark.parametrize("other", ["truck", "bus", "train"])
def test_a_car_whose_class_flickers_stays_one_car(other):
    labels, _ = street((0, 12, 0))
    mistaken = np.where(labels == CAR, np.uint8(len(CLASSES)), labels)
    planner = Planner((*CLASSES, other), fleet.shapes())
    found = [planner.push(one).vehicles for one in (labels, labels, labels, mistaken, labels)]
    assert [[vehicle.identity for vehicle in vehicles] for vehicles in found] == [[1]] * 5


def test_instances_divide_cars_abreast_and_their_ids_may_change():
    labels, ids = street((-0.9, 14), (0.9, 14))
    for plan in plans([(labels, (ids + time) % 3) for time in range(4)], look_ahead=0, has_instances=True):
        assert {one.identity: round(one.pose.position_m[0]) for one in plan.vehicles} == {1: -1, 2: 1}


def test_cars_tell_the_height_and_the_pitch_of_a_camera_on_a_mast():
    mast = Pinhole(HEIGHT / WIDTH, horizon=0.08, focal_length=0.63, height_m=7)
    (plan,) = plans([street((2, 30), (-9, 22, 90), (8, 18, 60), (-3, 13, 180), (4, 11), camera=mast)])
    assert (plan.pinhole.height_m, plan.pinhole.pitch) == pytest.approx((7, mast.pitch), rel=0.2)
    assert len(plan.vehicles) == 5


def test_nothing_is_carried_across_a_cut_inside_the_look_ahead():
    first, second = street((0, 12)), street((0, 12))
    second[0][second[0] == BUILDING] = TREE
    planned = plans([first] * 3 + [second] * 3, look_ahead=4)
    assert [plan.geometry.is_cut for plan in planned] == [True, False, False] * 2
    assert [one.identity for plan in planned for one in plan.vehicles] == [1, 1, 1, 2, 2, 2]


def test_a_flicker_of_the_labels_neither_adds_nor_removes_a_car():
    video = [street((0, 12))] * 8
    video[3] = street((-4, 12))
    assert [[one.identity for one in plan.vehicles] for plan in plans(video)] == [[1]] * 8


def test_a_car_hides_the_far_end_of_a_nearer_bus():
    assert near_to_far([SHAPES["coach"].hull_m, SHAPES["suv"].hull_m], [pose(6, 12), pose(3, 14)]) == [1, 0]


def test_the_labels_overrule_a_distance_that_is_guessed_wrong():
    hulls, poses = [SHAPES["suv"].hull_m] * 2, [pose(3, 12), pose(3, 14)]
    assert near_to_far(hulls, poses, shown_px=np.array([[40, 5], [700, 900]])) == [1, 0]


def test_each_car_of_a_queue_stands_behind_the_one_that_hides_it():
    camera = Pinhole(HEIGHT / WIDTH, horizon=0.26, height_m=2)
    (plan,) = plans([street(*((1.2, z) for z in (27, 21, 15, 9)), camera=camera)], has_instances=True)
    assert len(plan.vehicles) >= 3
    assert (np.diff([one.pose.position_m[2] for one in plan.vehicles]) < -2).all()


def test_a_car_moves_evenly_through_key_frames_and_between_them():
    places = [plan.vehicles[0].pose.position_m[0] for plan in plans([street((0.3 * time - 2, 14, 90)) for time in range(9)])]
    assert np.diff(places) == pytest.approx(0.3, abs=0.05)


def test_a_fast_car_stays_on_its_labels_between_the_frames_that_pose_it():
    places_m = 0.9 * np.arange(11) - 4.5
    planned = plans([street((x, 18, 90)) for x in places_m], fps=25)
    assert [one.pose.position_m[0] for plan in planned for one in plan.vehicles] == pytest.approx(places_m, abs=0.4)


def test_only_a_car_that_is_passed_beside_the_lanes_is_parked():
    roles, hood = roles_of(CLASSES), np.zeros((HEIGHT, WIDTH), bool)
    traffic, frames = Traffic(candidates_by_label(CLASSES, fleet.shapes()), 0, itertools.count(1)), []
    for way in range(7):
        found = detect(*street((0, 22 - way), (3.2, 18 - way)), hood, roles, np.arange(256) == CAR)
        frames.append((found, Viewpoint(way, CAMERA, Pose(np.array([0, 0, way]), 0.0), road_heading=0)))
        traffic.observe(*frames[-1], road_suggests_left=False)
    assert {round(one.pose.position_m[0]): one.is_parked for one in traffic.plan(frames[0][1])} == {0: False, 3: True}


def test_a_car_goes_on_beyond_an_unlabeled_border():
    labels, ids = street((3.2, 6))
    labels[:, -3:] = 255
    assert plans([(labels, ids)])[0].vehicles[0].pose.position_m[::2] == pytest.approx((3.2, 6), rel=0.12)


def test_the_own_hood_is_no_car_even_where_the_car_ahead_touches_it():
    labels, ids = street((0, 7))
    assert not hood_in(street((0, 4))[1] > 0).any()
    labels[120:, 60:64] = MARKING
    hood = cv2.ellipse(np.zeros_like(ids), (160, 180), (135, 30), 0, 0, 360, 1, -1) > 0
    labels[hood] = CAR
    (plan,) = plans([(labels, ids)])
    assert len(plan.vehicles) == 1
    assert (plan.geometry.labels[hood & (ids == 0)] == ROAD).mean() > 0.99


def test_a_hood_off_center_is_no_car_unless_it_moves():
    labels, ids = street((-3, 14))
    cv2.ellipse(labels, (250, 180), (85, 70), 0, 0, 360, CAR, cv2.FILLED)
    assert [len(plan.vehicles) for plan in plans([(labels, ids)] * 2)] == [1, 1]
    hood = Hood()
    assert [hood.step(np.roll(labels == CAR, -shift)).any() for shift in (0, 6, 0)] == [True, False, False]


@pytest.mark.parametrize("pole_px", [0, 8])
def test_a_sedan_from_the_side_is_one_car_even_behind_a_pole(pole_px):
    x = (0, 0, 22, 34, 72, 88, 100, 100, 88, 85, 73, 70, 28, 25, 13, 10)
    y = (28, 16, 12, 0, 0, 12, 14, 28, 28, 33, 33, 28, 28, 33, 33, 28)
    labels, ids = street()
    cv2.fillPoly(labels, [np.column_stack([x, y])], CAR, offset=(55, 81))
    labels[40:140, 100 : 100 + pole_px] = CLASSES.index("pole")
    (vehicle,) = plans([(labels, ids)])[0].vehicles
    assert abs(np.sin(vehicle.pose.heading)) > 0.9


@pytest.mark.long
def test_two_cars_that_cross_keep_their_identities_without_instances():
    first, *_, last = plans([street((-x, 22, -90), (x, 18, 90)) for x in np.arange(-6, 6, 0.4)])
    assert len(first.vehicles) == 2
    assert [one.identity for one in last.vehicles] == [one.identity for one in first.vehicles]


def test_the_car_ahead_stays_one_car_while_the_camera_swerves():
    traffic = Traffic(candidates_by_label(CLASSES, fleet.shapes()), 0, itertools.count(1))
    headings = 0.15 * np.sin(np.arange(20) / 3)
    viewpoints = [Viewpoint(time, CAMERA, Pose(np.array([0.0, 0, time]), turn), 0.0) for time, turn in enumerate(headings)]
    for time, viewpoint in enumerate(viewpoints):
        labels, _ = street((0, 14 + time / 10))
        traffic.observe(detect(labels, None, labels < 0, roles_of(CLASSES), np.arange(256) == CAR), viewpoint, False)
    assert [[one.identity for one in traffic.plan(viewpoint)] for viewpoint in viewpoints] == [[1]] * 20


@pytest.mark.long
def test_two_parked_cars_are_not_taken_for_a_wide_lens():
    video = [street((4.5, 23.5 - time / 3), (4.5, 18 - time / 3)) for time in range(19)]
    assert plans(video)[0].pinhole.focal_length == CAMERA.focal_length


def test_a_bus_that_is_labeled_as_a_car_gets_the_class_of_its_body():
    names, (labels, _) = (*CLASSES, "truck", "bus"), street()
    cv2.fillConvexPoly(labels, CAMERA.polygon_px(pose(0, 20, 90).place(SHAPES["city bus"].hull_m), WIDTH), CAR)
    (vehicle,) = Planner(names, fleet.shapes()).push(labels).vehicles
    assert names[vehicle.label] == vehicle.shape.kind != "car"


def test_values_are_interpolated_in_perspective_and_backs_are_not_drawn():
    corners = np.float32([[[0, 0, 1], [0, 8, 1], [24, 0, 3]]])
    front, back = (Triangles(one, np.arange(1)).rasterize(np.eye(3, 4), (8, 8)) for one in (corners, corners[:, ::-1]))
    x, y, z = front.interpolate(corner_table(corners))[1, 4]
    assert (x / z, y / z, z) == pytest.approx((4.5, 1.5, front.depth_m[1, 4]), rel=0.05)
    assert (back.depth_m == FAR_M).all()


def render(name, placed, identity=1):
    vehicle = Vehicle(identity, CAR, SHAPES[name], np.ones(3), placed)
    return bodywork.render(vehicle, 0, scaling(WIDTH) @ CAMERA.matrix, (HEIGHT, WIDTH), for_lighting=True).resize((HEIGHT, WIDTH))


@pytest.mark.mostly_long
@pytest.mark.parametrize("name", SHAPES)
def test_each_mesh_fills_the_hull_that_planning_fits(name):
    hull_m = SHAPES[name].hull_m
    placed = pose(0, 5 * hull_m[:, 2].max(), 140)
    hull = cv2.fillConvexPoly(np.zeros((HEIGHT, WIDTH), np.uint8), CAMERA.polygon_px(placed.place(hull_m), WIDTH), 1)
    assert overlap(render(name, placed).alpha > 0.5, hull > 0) > 0.78


def test_tail_lights_are_at_the_rear_and_cars_of_one_paint_differ_in_their_plates():
    views = ((0, 1), (180, 1), (0, 8))
    rear, front, other = (render("suv", pose(0, 8, degrees), identity).colors.astype(int) for degrees, identity in views)
    assert (rear[..., 0] > rear[..., 1] + 40).sum() > 50 > 5 > (front[..., 0] > front[..., 1] + 40).sum()
    _, _, width, height = cv2.boundingRect((rear != other).any(axis=2).view(np.uint8))
    assert height < 10 < width < 35


@pytest.mark.mostly_long
@pytest.mark.parametrize("name", SHAPES)
def test_lamps_glow_red_behind_and_white_ahead_on_an_end_that_faces_the_camera(name):
    for degrees, is_white in ((0, False), (180, True)):
        rendering = render(name, pose(0, 6 + SHAPES[name].hull_m[:, 2].max(), degrees))
        is_lit = rendering.glow[..., 0] > 200
        assert min(is_lit[:, : WIDTH // 2].sum(), is_lit[:, WIDTH // 2 :].sum()) > 25
        assert ((rendering.glow[is_lit, 1] > 150) == is_white).all()
        assert rendering.normals[is_lit, 2].mean() < -0.4
        assert rendering.depth_m[is_lit].mean() == pytest.approx(6.3, abs=0.5)


def test_a_parked_car_shows_only_its_rear_reflectors():
    parked = Vehicle(1, CAR, SHAPES["suv"], np.ones(3), pose(0, 8), is_parked=True)
    glow = vehicle_glow(parked, fleet.mesh("suv").corners_m)
    assert glow[..., 1].max() < 20 < glow[..., 0].max() < 128


def test_an_impostor_follows_its_car_until_that_turns():
    first, moved, turned = (
        Vehicle(1, CAR, SHAPES["suv"], np.ones(3), one) for one in (pose(2, 20), pose(2.1, 19.5), pose(2, 20, 9))
    )
    camera_px, size = scaling(WIDTH, np.array([-160, -70])) @ CAMERA.matrix, (50, 60)
    impostor, fresh = bodywork.render(first, 0, camera_px, size), bodywork.render(moved, 0, camera_px, size).resize(size)
    followed, refused = (impostor.follow(hull_in_view(one.hull_m, camera_px), size) for one in (moved, turned))
    assert overlap(followed.alpha > 0.5, fresh.alpha > 0.5) > 0.94
    assert followed.depth_m[25, 38] == pytest.approx(fresh.depth_m[25, 38], abs=0.15)
    assert refused is None


@pytest.mark.parametrize(("foot_row", "shown"), [(100, "car"), (150, "pole")])
def test_a_pole_covers_a_car_only_if_it_stands_nearer(foot_row, shown):
    labels, ids = street((0, 10))
    labels[30:foot_row, 150:154] = CLASSES.index("pole")
    assert CLASSES[paintings([(labels, ids)])[0].labels[95, 152]] == shown


@pytest.mark.long
def test_a_car_is_drawn_on_its_label_behind_a_hedge_and_over_its_shadow():
    labels, ids = street((0, 10, 30))
    labels[60:160, 195:230] = TREE
    (painting,) = paintings([(labels, ids)])
    assert overlap(painting.ids == 1, labels == CAR) > 0.78
    assert not painting.ids[labels == TREE].any()
    assert painting.image[125:][((labels == CAR) & (painting.labels == ROAD))[125:]].mean() < 55


@pytest.mark.long
def test_the_flow_of_a_turning_car_leads_into_its_previous_picture():
    *_, before, now = paintings([street((0.3 * time - 1, 10, 60 + 3 * time)) for time in range(6)])
    inside = cv2.erode(now.ids.astype(np.uint8), np.ones((5, 5))) > 0
    moved, still = (np.abs(one.astype(int) - now.image)[inside].mean() for one in (warp(before.image, now.flow), before.image))
    assert moved < 0.3 * still


@pytest.mark.long
def test_no_look_ahead_equals_frame_by_frame():
    video, canvas = [street((2, z, 180)) for z in range(20, 14, -1)], Canvas(library_of([gray_photo()]))
    assert np.array_equal([one.image for one in paintings(video, 0)], [canvas.step(*maps).image for maps in video])


@pytest.mark.long
@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize("seed", range(4))
def test_blotches_that_leap_about_give_a_finite_picture(seed):
    random, video = np.random.default_rng(seed), []
    for _ in range(6):
        labels, ids = (one[::2, ::2].copy() for one in street())
        for number, box in enumerate(random.integers([-20, -20, 1, 1], [160, 90, 90, 60], (4, 4)).tolist(), 1):
            cv2.rectangle(ids, box, number, cv2.FILLED)
        video.append((np.where(ids, CAR, labels), ids if seed % 2 else None))
    assert [np.isfinite(one.flow).all() for one in paintings(video, look_ahead=seed // 2 * 3)] == [True] * 6


@pytest.mark.parametrize("car", [(-4, 5, 0), (-5, 7, 0), (-6, 8, 60)])
def test_a_car_that_leaves_the_frame_is_not_taken_to_lie_on_the_background(car):
    labels, ids = street(car)
    found = detect(labels, ids, np.zeros_like(labels, bool), roles_of(CLASSES), np.arange(256) == CAR)
    hull_m = pose(*car).place(SHAPES["hatchback"].hull_m)
    assert found.exposed_share(silhouette_of(CAMERA.polygon_px(hull_m, WIDTH), labels.shape)) < 0.1


def test_a_near_car_stays_when_one_instance_map_cuts_it_into_bands():
    video = [street((-3.2, 4.4 - time / 20)) for time in range(7)]
    _, ids = video[3]
    ids *= (1 + np.arange(HEIGHT, dtype=np.uint8) // 20)[:, None]
    assert all(1 in [one.identity for one in plan.vehicles] for plan in plans(video, has_instances=True))


@pytest.mark.long
def test_a_car_that_the_labels_show_for_six_frames_is_never_drawn():
    video = [street((2, 20 - time / 4), *[(-4, 15)] * (5 <= time < 11)) for time in range(20)]
    assert [len(plan.vehicles) for plan in plans(video)] == [1] * 20


@pytest.mark.parametrize(("place", "expected"), [((0, 11), (0, 14.15)), ((2, 11), (2, 11)), ((0, 16), (0, 16))])
def test_a_car_that_stands_in_another_moves_back(place, expected):
    first, second = (Vehicle(1, CAR, SHAPES["hatchback"], np.ones(3), pose(*where)) for where in ((0, 10), place))
    assert clear_of(second, [first]).pose.position_m[::2] == pytest.approx(expected, abs=0.05)


@pytest.mark.long
def test_cars_that_the_edge_cuts_off_get_common_models():
    frames = [next(Drive(seed, size=(256, 512)).frames(1)) for seed in (2, 4, 8, 11)]
    nearest = [Planner(TABLE.names, fleet.shapes()).push(frame.labels, frame.instances).vehicles[-1] for frame in frames]
    assert min(one.shape.share for one in nearest) > 0.1
    assert len({one.shape for one in nearest}) > 1


def test_a_camera_that_starts_on_a_bump_sways_around_its_calibrated_horizon():
    calibration, pitches = Calibration({}, 1 / 25), [0.0, -0.01, *[0.0] * 28]
    for pitch in pitches:
        calibration.add(detections_of(street()[0]), 0.5, CAMERA.horizon, pitch)
    horizons = [calibration.next_pinhole(pitch).horizon for pitch in pitches]
    assert horizons[1] - horizons[0] == pytest.approx(0.01)
    assert np.mean(horizons) == pytest.approx(CAMERA.horizon, abs=0.001)


def test_a_scrap_without_an_instance_is_not_expected_to_return():
    tracker, counts = VehicleTracker(candidates_by_label(CLASSES, fleet.shapes())), []
    for number, (labels, _) in enumerate([street((0, 20)), street(), street()]):
        tracker.step(detections_of(labels), Viewpoint(number, CAMERA, Pose(np.zeros(3), 0.0), 0.0))
        counts.append(len(tracker.tracks))
    assert counts == [1, 1, 0]


def test_a_blot_that_comes_and_goes_at_the_edge_is_no_vehicle():
    video = [street(*[(5, 8 + time)] * (2 <= time < 5)) for time in range(8)]
    assert not any(plan.vehicles for plan in plans(video))


def test_a_car_at_the_edge_stays_in_front_of_one_that_seems_to_stand_in_it():
    (plan,) = plans([street((3.2, 10.6), (3.2, 8.4))], has_instances=True)
    first, second = sorted(plan.vehicles, key=lambda one: one.identity)
    assert first.pose.position_m[2] < second.pose.position_m[2] - 3
