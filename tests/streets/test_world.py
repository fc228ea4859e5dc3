"""The map of what stands still, on made-up streets whose camera is known."""

import functools
import itertools
from dataclasses import replace

import cv2
import numpy as np
import pytest

from tests.street_scenes import BUILDING, CLASSES, PAVEMENT, ROAD, SKY, TREE, gray_photo, library_of
from vidgen.media.imaging.masks import blurred, grown, overlap
from vidgen.media.imaging.motion import warp
from vidgen.media.imaging.sharpness import fine_contrast
from vidgen.models.geometry.camera import CameraStep, Rotation
from vidgen.models.geometry.coordinates import grid
from vidgen.models.geometry.egomotion import Geometry
from vidgen.models.geometry.pinhole import Pinhole
from vidgen.streets.canvas import Canvas
from vidgen.streets.drawing.geometry import SceneryGeometry
from vidgen.streets.drawing.walls import floors_of
from vidgen.streets.library import fleet, town
from vidgen.streets.library.library_file import Cutout, Photo
from vidgen.streets.library.rectification import pieces_in, rectify
from vidgen.streets.library.retrieval import Retrieval
from vidgen.streets.library.shading import shaded_house, shaded_leaves
from vidgen.streets.planning.plan import Plan
from vidgen.streets.planning.planner import Planner
from vidgen.streets.planning.world.course import course_of
from vidgen.streets.planning.world.curbs import Curb
from vidgen.streets.planning.world.fronts import cheapest_path
from vidgen.streets.planning.world.legend import Legend, trunks_in
from vidgen.streets.planning.world.plates import plates_of
from vidgen.streets.planning.world.skyline import Skyline, with_steady_skyline
from vidgen.streets.planning.world.stretches import pave
from vidgen.streets.planning.world.survey import Survey
from vidgen.streets.planning.world.view import View, above, direction_of
from vidgen.streets.textures import seamless

NAMES = (*CLASSES, "sign")
SIGN = len(CLASSES)
LEGEND = Legend(NAMES)
SIZE = (200, 320)
PINHOLE = Pinhole(frame_height=0.625, horizon=0.3125, height_m=1.5)
CENTER = np.array([0.5, PINHOLE.horizon])
X, Y = np.moveaxis(grid(*SIZE) - CENTER, -1, 0)
WALL_M, CURB_M, EAVES_M = 8.0, 5.0, 10.5


def street(driven_m=0.0, end_m=1e3, side_street_m=1e4, sign_m=0.0, eaves_m=EAVES_M):
    """Houses on both sides and across the end; perhaps a side street 14 m wide, and a sign 20 m from the start."""
    wall_m, ground_m = np.minimum(WALL_M / np.abs(X), end_m - driven_m), 1.5 / Y.clip(1e-6)
    classes = np.where(1.5 - Y * wall_m < eaves_m, BUILDING, SKY)
    classes = np.where(ground_m < wall_m, np.where(np.abs(X) * ground_m < CURB_M, ROAD, PAVEMENT), classes)
    classes[np.abs(ground_m + driven_m - side_street_m) < 7] = ROAD
    ahead_m = 20 - driven_m
    classes[np.maximum(np.abs(X * ahead_m - 3), np.abs(Y * ahead_m + 1.5)) < sign_m / 2] = SIGN
    return classes.astype(np.uint8)


def plans_of(video, step_m=0.0, fps=10, look_ahead=5, yaw=0.0):
    survey, frames, worlds = Survey(LEGEND, 1 / fps), [], []
    for number, classes in enumerate(video):
        step = CameraStep(CENTER, step_m / 1.5, Rotation(yaw))
        frames.append(Geometry(step, classes, LEGEND.roles[classes], {}, is_cut=not number))
        survey.observe(LEGEND.read(frames[-1]), PINHOLE, 0.0)
        if number >= look_ahead:
            worlds.append(survey.plan(keeps_left=False))
    worlds += [survey.plan(keeps_left=False) for _ in frames[len(worlds) :]]
    return [
        Plan(frame, PINHOLE, world, (), (), False, True, interval_s=1 / fps) for frame, world in zip(frames, worlds, strict=True)
    ]


@functools.cache
def drive(num_frames=10, step_m=1.0, fps=10, **layout):
    return plans_of([street(number * step_m, **layout) for number in range(num_frames)], step_m, fps, look_ahead=fps // 2)


def draw(plans):
    red = Cutout(np.full((40, 40, 4), (200, 0, 0, 255), np.uint8), SIGN, 0, 180)
    return list(map(Canvas(library_of([Photo(gray_photo().image, gray_photo().labels)], [red], NAMES)).draw, plans))


def wall_at(plan, column):
    return next(panel.wall for panel in plan.world.panels[BUILDING] if panel.columns.start <= column < panel.columns.stop)


def test_a_view_moves_points_as_the_step_of_its_camera_does():
    step, first = CameraStep(CENTER, 0.4, Rotation(0.01, 0.004)), View.at_origin(PINHOLE)
    positions = np.array([[0.2, 0.4], [0.7, 0.5]])
    before, _ = first.project(above(first.advance(step, replace(PINHOLE, horizon=PINHOLE.horizon - 0.004)).places_at(positions)))
    assert before == pytest.approx(step.previous(positions, positions[:, 1] - PINHOLE.horizon), abs=1e-3)  # of up to 0.02


@pytest.mark.parametrize(("change_cost", "expected"), [(0.4, [0, 1, 0]), (0.6, [0, 0, 0])])
def test_a_change_of_plane_must_pay_for_itself(change_cost, expected):
    assert cheapest_path(np.array([[0, 2.0], [1, 0], [0, 2]]), change_cost).tolist() == expected


def test_houses_line_the_street_and_one_across_its_end_faces_the_camera():
    left, end, right = (wall_at(drive(end_m=50)[0], column) for column in (50, 160, 270))
    assert left.ends_m[:, 0] == pytest.approx([-WALL_M] * 2, rel=0.1)
    assert right.ends_m[:, 0] == pytest.approx([WALL_M] * 2, rel=0.1)
    assert end.ends_m[:, 1] == pytest.approx([50, 50], rel=0.15)
    assert end.height_m == pytest.approx(EAVES_M, rel=0.15)
    assert left.slant < -1 < end.slant < 1 < right.slant


def test_a_wall_that_ends_below_the_horizon_stands_at_its_foot():
    assert wall_at(drive(1, end_m=40, eaves_m=1.0)[0], 160).ends_m[:, 1] == pytest.approx([40, 40], rel=0.15)


def test_a_house_keeps_its_place_and_is_the_same_at_any_frame_rate():
    slow, fast = drive(end_m=50), drive(28, 1 / 3, 30, end_m=50)
    assert wall_at(slow[-1], 160).front is wall_at(slow[0], 160).front
    assert fast[-1].world.view.place_m == pytest.approx([0, 9])
    for column in (50, 160, 270):
        assert wall_at(fast[-1], column).ends_m == pytest.approx(wall_at(slow[-1], column).ends_m, abs=0.5)


def test_a_house_in_the_wrong_place_fades_into_one_in_the_right_place():
    plans = plans_of([street(end_m=18)] + [street(end_m=50)] * 20, look_ahead=0)
    wrong = wall_at(plans[0], 160).identity
    opacities = [sum(panel.opacity for panel in plan.world.panels[BUILDING] if panel.wall.identity == wrong) for plan in plans]
    assert (opacities[0], opacities[-1]) == (1, 0)
    assert np.abs(np.diff(opacities)).max() < 0.25
    assert wall_at(plans[-1], 160).ends_m[:, 1] == pytest.approx([50, 50], rel=0.2)


@pytest.mark.mostly_long
@pytest.mark.parametrize(("step_m", "yaw", "fps"), [(-1, 0, 10), (1, 0.13, 10), (10, 0, 1), (0.2, 0, 60)])
def test_every_pixel_is_drawn_in_reverse_around_a_corner_and_at_any_rate(step_m, yaw, fps):
    for painting in draw(plans_of([street(end_m=60, sign_m=1)] * 13, step_m, fps, yaw=yaw)):
        assert painting.image.any(axis=-1).mean() > 0.999
        assert np.isfinite(painting.flow).all()


@pytest.mark.parametrize(("eaves_m", "kind", "num_floors"), [(10.5, "house", 1), (17, "house", 3), (34, "office", 8)])
def test_the_height_of_a_house_decides_its_floors_and_a_tall_one_is_an_office(eaves_m, kind, num_floors):
    wall = wall_at(drive(1, end_m=50)[0], 160)
    wall = type(wall)(**vars(wall) | {"height_m": eaves_m})
    assert floors_of(wall) == num_floors
    assert library_of([gray_photo()]).catalog.pictures_for(wall)[0].name == f"{kind}-ahead-0"


def test_a_house_keeps_its_ground_floor_and_its_roof_with_any_number_of_floors():
    house = town.pixels("house-ahead-0")
    assert np.array_equal(town.with_floors(house, 3), house)
    taller = town.with_floors(house, 7)
    assert len(taller) - len(house) == 4 * town.FLOOR_M * town.WALL_TEXELS_PER_M
    assert np.array_equal(taller[:60], house[:60])
    assert np.array_equal(taller[-300:], house[-300:])


def filmed_street(blur_px=0.3):
    """Its walls grow brighter to the right, and begin anew every two meters."""
    along_m = -WALL_M / X
    image = cv2.GaussianBlur((40 + 90 * (along_m % 2)).astype(np.uint8), (0, 0), blur_px)
    return Photo(cv2.merge([image] * 3), street(), horizon=PINHOLE.horizon)


def test_a_wall_of_leaves_gets_boughs_and_is_darkest_at_its_foot():
    shaded = shaded_leaves(np.full((576, 576, 3), 120, np.uint8))[..., 1].astype(float)
    assert shaded[-96:].mean() < 0.9 * shaded[:96].mean()
    assert shaded[:96].std() > 0.1 * shaded[:96].mean()


def test_a_house_is_brighter_toward_its_roof():
    column = shaded_house(np.full((600, 4, 3), 100, np.uint8))[:, 0, 0].astype(int)
    assert column[0] > 100 > column[-1]
    assert (np.diff(column) <= 0).all()


def test_leaves_repeat_without_a_seam():
    ramp = np.tile(np.arange(240, dtype=np.uint8)[:, None], (4, 1, 3))
    assert np.abs(np.diff(np.tile(seamless(ramp)[0, :, 0].astype(int), 2))).max() < 10


def test_a_filmed_facade_is_rectified_to_its_true_scale_and_not_mirrored():
    pieces = [piece for piece in pieces_in(filmed_street(), CENTER, LEGEND) if abs(piece.slant) < 3.2]
    assert {np.sign(piece.slant) for piece in pieces} == {-1, 1}
    for piece in pieces:
        row = rectify(filmed_street(), piece, is_house=True)[-100, :, 0].astype(float)
        assert piece.size_m[0] / np.abs(np.fft.rfft(row - row.mean())).argmax() == pytest.approx(2, rel=0.2)
        assert np.median(row[8:] - row[:-8]) > 0


@pytest.mark.parametrize(("blur_px", "is_taken"), [(0.3, True), (4, False)])
def test_a_filmed_facade_is_taken_only_if_it_is_sharp_and_not_in_view(blur_px, is_taken):
    (plan,) = drive(1)
    retrieval = Retrieval(library_of([filmed_street(blur_px)] * 3, fallback=library_of([gray_photo()])), plan.geometry, seed=0)
    first = retrieval.picture(wall_at(plan, 20), [])
    assert (first.photo is not None) == is_taken
    assert retrieval.picture(wall_at(plan, 20), [first]) != first


def test_a_house_that_many_photos_show_is_not_built_twice():
    (plan,) = drive(1)
    retrieval = Retrieval(library_of([filmed_street()] * 12, fallback=library_of([gray_photo()])), plan.geometry, seed=0)
    in_view = []
    for _ in range(5):
        in_view.append(retrieval.picture(wall_at(plan, 20), in_view))
    assert [picture.photo is not None for picture in in_view].count(True) in (1, 2)


@pytest.mark.parametrize(("eaves_m", "is_own"), [(EAVES_M, True), (28, False)])
def test_a_scrap_of_sky_gives_way_to_the_clouds_of_the_fallback(eaves_m, is_own):
    (plan,) = drive(1)
    library = library_of([replace(filmed_street(), labels=street(eaves_m=eaves_m))], fallback=library_of([gray_photo()]))
    assert library.shows_well[SKY]
    assert library.is_fallback_photo[Retrieval(library, plan.geometry, seed=0).photo_of(SKY)] != is_own


def test_training_canvases_take_nothing_from_their_own_photo_or_its_neighbors():
    (plan,) = drive(1)
    retrieval = Retrieval(library_of([filmed_street()] * 5), plan.geometry, seed=0, own=0)
    assert {retrieval.picture(wall_at(plan, 20), []).photo // 2 for _ in range(20)} == {3, 4}


@pytest.mark.long
def test_the_ground_moves_with_its_flow_and_stays_sharp():
    first, *_, before, now = draw(drive(step_m=0.5))
    road = grown(now.labels == ROAD, -3)
    grain_before, grain = (one.image - blurred(one.image, 3) for one in (before, now))  # its sheen stays with the camera
    errors = [np.abs(warp(grain_before, share * now.flow) - grain)[road].mean() for share in (0.5, 1, 1.5)]
    assert errors[1] < 0.8 * min(errors[::2])
    assert fine_contrast(now.image, road) == pytest.approx(fine_contrast(first.image, road), rel=0.2)
    assert now.depth_m[[180, 90], [160, 40]] == pytest.approx([1.5 / Y[180, 0], -WALL_M / X[0, 40]], rel=0.1)


@pytest.mark.long
def test_optical_flow_can_follow_a_road_without_markings():
    before, now = draw([replace(plan, world=replace(plan.world, markings=[])) for plan in drive(2, step_m=0.7)])
    search = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM)
    seen = search.calc(now.image[..., 1].copy(), before.image[..., 1].copy(), None)
    road = now.labels == ROAD
    assert (seen * now.flow)[road].sum() > 0.85 * np.square(now.flow[road]).sum()


@pytest.mark.long
def test_a_wavy_curb_becomes_straight_and_has_a_dark_foot_and_a_bright_top():
    rows, columns = np.indices(SIZE, np.float32)
    wavy = cv2.remap(street(), columns, rows + 1.6 * np.sin(columns / 1.5), cv2.INTER_NEAREST, borderMode=cv2.BORDER_REPLICATE)
    (plan,) = plans_of([wavy])
    near_m = np.vstack([curb.line_m[np.abs(curb.line_m[:, 1] - 15) < 4] for curb in plan.world.curbs])
    assert np.abs(near_m[:, 0]).std() < 0.07  # against 0.2 in the labels
    column = draw(drive(1))[0].image[:, 310, 1].astype(int)
    edge = int((street()[:, 310] == ROAD).argmax())
    assert column[edge - 1 : edge + 2].min() + 8 < column[edge + 8 : edge + 20].mean() < column[edge - 5 : edge - 1].max() - 5


@pytest.mark.parametrize("bend", [0, 0.012, -0.012])
def test_the_course_follows_the_curbs(bend):
    middle_m = direction_of(bend * np.arange(0, 40, 0.5)).cumsum(axis=0) / 2
    course_m = course_of([View.at_origin(PINHOLE)], [Curb(np.add(middle_m, (4, 0)), PAVEMENT)], 0.0)
    assert course_m[30] == pytest.approx(middle_m[59], abs=0.4)


def test_paving_turns_with_the_road_but_only_far_ahead():
    straight, turned = (np.outer(np.arange(64), direction_of(heading)) for heading in (0.0, 0.5))
    assert len(pave(pave((), straight), straight + np.array([0, 20]))) == 1
    first, second = pave(pave((), straight), turned)
    assert (first.direction, second.direction) == (pytest.approx(straight[1]), pytest.approx(turned[1]))
    assert second.along_m(turned[30]) < 0


def test_lane_lines_stay_where_they_were_painted():
    first, last = ({marking.outline_m.tobytes() for marking in plan.world.markings} for plan in drive()[::9])
    assert first < last
    assert [abs(one.outline_m[:, 0].mean()) for one in drive()[0].world.markings[:4]] == pytest.approx([1.65] * 4, abs=0.15)


def test_a_junction_has_no_lines_but_arrows_a_stop_line_and_a_crossing_before_it():
    outlines_m = [marking.outline_m for marking in drive(1, side_street_m=34)[0].world.markings]
    sizes_m = [tuple(np.ptp(outline_m, axis=0).round(1)) for outline_m in outlines_m]
    assert not [outline_m for outline_m in outlines_m if 28 < outline_m[:, 1].mean() < 40]
    assert {(0.6, 4.0), (3.3, 0.5)} <= set(sizes_m)
    assert sizes_m.count((0.5, 3.0)) >= 8


@pytest.mark.long
@pytest.mark.parametrize(("sign_m", "is_sign"), [(0.7, True), (2.0, False)])
def test_a_sign_has_one_place_and_its_true_size_and_a_large_one_is_a_board(sign_m, is_sign):
    plans = drive(sign_m=sign_m)
    (first,), (last,) = plans[0].world.fixtures, plans[-1].world.fixtures
    assert first.identity == last.identity
    assert last.point_m == pytest.approx([3, -3, 20], rel=0.1)
    assert last.plates[0].size_m == pytest.approx([sign_m] * 2, rel=0.3)
    painting = draw(plans)[-1]
    assert overlap(painting.labels == SIGN, plans[-1].geometry.labels == SIGN) > 0.85
    assert (np.median(painting.image[painting.labels == SIGN, 1]) < 5) == is_sign


@pytest.mark.long
def test_a_sign_never_outgrows_its_label_whatever_odometry_says():
    video = [street(sign_m=1)] * 12
    for painting in draw(plans_of(video, step_m=3)):
        assert not ((painting.labels == SIGN) & ~grown(video[0] == SIGN, 4)).any()


def test_a_sign_does_not_lag_behind_its_labels_when_odometry_misses_their_motion():
    *_, plan = plans_of([np.roll(street(sign_m=1), 6 * number, axis=1) for number in range(8)], fps=25)
    (sign,) = plan.world.fixtures
    assert SIZE[1] * sign.box == pytest.approx(sign.area.box, abs=1.5)


def test_signs_on_one_pole_are_told_apart():
    mask = np.zeros((44, 24), np.uint8)
    for row in (11, 31):
        cv2.circle(mask, (12, row), 11, 1, cv2.FILLED)
    assert [plate.size_m.round(1).tolist() for plate in plates_of(mask > 0, 0.03)] == [[0.6, 0.6]] * 2


@pytest.mark.long
def test_the_map_is_forgotten_behind_the_camera():
    worlds = [plan.world for plan in plans_of(itertools.repeat(street(), 120), step_m=3)]
    sizes = [len(world.markings) + len(world.stretches) + len(world.panels[BUILDING]) for world in worlds]
    assert max(sizes[80:]) <= 1.2 * max(sizes[30:70])


def test_a_sign_keeps_its_face_and_its_size_while_its_labels_waver():
    video = [street(sign_m=0 if number in (4, 5) else 1.5) for number in range(14)]
    for labels in video[8:10]:
        labels[:76][labels[:76] == SIGN] = BUILDING  # its upper half
    signs = [sign for plan in plans_of(video, look_ahead=10) for sign in plan.world.fixtures]
    assert [sign.plates for sign in signs] == [signs[0].plates] * 14
    assert np.ptp([sign.box for sign in signs], axis=0).max() < 0.005


def test_a_sign_that_the_labels_show_for_a_moment_is_never_drawn():
    plans = plans_of([street(sign_m=1.5 * (3 <= number < 6)) for number in range(14)], look_ahead=10)
    assert not any(plan.world.fixtures for plan in plans)


def test_foliage_between_two_poles_is_no_trunk():
    foliage, poles = np.zeros((2, *SIZE), bool)
    foliage[40:120, 100:200] = foliage[40:120, 250:255] = poles[:, 140:143] = poles[:, 148:151] = True
    assert [trunk.box[0] for trunk in trunks_in(foliage & ~poles, PINHOLE.horizon, poles)] == [250]


def test_a_grass_bank_neither_lifts_the_horizon_nor_lies_beyond_it():
    names = (*NAMES, "terrain")
    labels = np.where((street() == BUILDING) & (X > 0) & (Y > -X / 4), np.uint8(len(NAMES)), street())
    plan = Planner(names, fleet.shapes()).push(labels)
    assert plan.pinhole.horizon == pytest.approx(PINHOLE.horizon, abs=0.015)
    assert SceneryGeometry(plan, Legend(names)).depth_m[85, 310] < 60


def steady_masks(plans, label=SKY):
    skyline = Skyline(LEGEND.roles, plans[0].interval_s)
    frames = [(plan.geometry, replace(plan.world, skyline=skyline.step(plan.geometry, plan.world))) for plan in plans]
    return np.array([with_steady_skyline(*frame, LEGEND.roles).labels == label for frame in frames])


def test_a_trembling_roofline_comes_to_rest():
    eaves_m = EAVES_M + np.random.default_rng(0).normal(0, 0.2, 16)
    video = np.array([street(end_m=50, eaves_m=height_m) for height_m in eaves_m])
    assert np.diff(steady_masks(plans_of(video, fps=25)), axis=0).sum() < 0.5 * np.diff(video == SKY, axis=0).sum()


def test_a_clean_roofline_is_followed_within_a_pixel():
    plans = drive(end_m=50)
    drawn, given = steady_masks(plans)[-1], plans[-1].geometry.labels == SKY
    assert (grown(given, -1) <= drawn).all()
    assert (drawn <= grown(given, 1)).all()


def test_a_crown_that_trembles_before_a_house_comes_to_rest():
    video = np.array([street(end_m=20)] * 8)
    for number, labels in enumerate(video):
        labels[40:124, 100 : 200 + 2 * (number % 2)] = TREE
    drawn = steady_masks(plans_of(video, fps=25), TREE)
    assert np.diff(drawn, axis=0).sum() < 0.5 * np.diff(video == TREE, axis=0).sum()
