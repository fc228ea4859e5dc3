"""The camera and the depth that label maps tell: each step on made-up numbers, then whole drives."""

import itertools

import numpy as np
import pytest

from tests.street_scenes import BUILDING, CAR, CLASSES, ROAD, SKY, TREE, drive, geometries, maps, plain_street
from vidgen.media import labels
from vidgen.media.frames import open_source
from vidgen.media.imaging.motion import fine_flow
from vidgen.media.label_roles import Role, role_of, roles_of
from vidgen.models.geometry import chamfer, cleaning, depth, odometry
from vidgen.models.geometry.camera import CameraStep, Rotation
from vidgen.models.geometry.egomotion import EgoMotion
from vidgen.models.geometry.least_squares import Belief, cauchy_weights

ROLES = roles_of(CLASSES)
CENTER = np.array([0.5, 0.25])


def test_two_beliefs_add_up_to_their_weighted_mean():
    sure, unsure = Belief.around(np.array([1.0]), np.array([3.0])), Belief.around(np.array([5.0]), np.array([1.0]))
    assert (sure + unsure).solve() == pytest.approx([2])
    assert (sure.faded(1 / 3) + unsure).solve() == pytest.approx([3])


def test_one_gauss_newton_step_solves_a_line_from_any_guess():
    jacobian, guess = np.array([[0.0, 1], [1, 1], [2, 1]]), np.array([7.0, -4])
    residuals = jacobian @ guess - [1, 3, 5]
    assert Belief.from_residuals(guess, residuals, jacobian, np.ones(3)).solve() == pytest.approx([2, 1])


def test_a_marginal_keeps_the_mean_and_the_covariance_of_its_unknowns():
    factor = np.random.default_rng(0).normal(size=(5, 4))
    whole = Belief(factor.T @ factor, np.arange(4.0))
    assert whole.marginal(2).solve() == pytest.approx(whole.solve()[:2])
    assert np.linalg.inv(whole.marginal(2).information) == pytest.approx(np.linalg.inv(whole.information)[:2, :2])


def test_an_outlier_has_almost_no_weight():
    weights = cauchy_weights(np.array([0.0, 1, -1, 1, 100]), min_noise=0.1)
    assert weights[0] == pytest.approx(1 / 1.48**2)
    assert weights[-1] < weights[0] / 500


def test_driving_enlarges_the_ground_by_speed_times_disparity():
    camera, point = CameraStep(CENTER, speed=1.0), np.array([[0.75, 0.5]])
    assert camera.previous(point, np.array([0.25]))[0] == pytest.approx([0.7, 0.45])


def test_yaw_and_pitch_shift_the_vanishing_point_by_themselves():
    camera = CameraStep(CENTER, rotation=Rotation(yaw=0.01, pitch=-0.02))
    assert camera.previous(CENTER[None], np.zeros(1))[0] - CENTER == pytest.approx([0.01, -0.02], abs=1e-5)


def test_a_thing_has_the_disparity_of_its_foot():
    classes = plain_street()
    classes[30:72, 100:120] = TREE
    horizon = depth.vanishing_point(ROLES[classes])[1]
    stixels = depth.stixels_of(classes, ROLES, horizon)
    assert horizon == pytest.approx(40 / 160 - depth.MIN_DISPARITY)
    assert stixels[TREE][110] == pytest.approx(72 / 160 - horizon)
    disparity = depth.disparity_of(classes, ROLES[classes], stixels, horizon)
    assert disparity[[5, 35, 71], [110, 110, 10]] == pytest.approx([0, 72 / 160 - horizon, 71.5 / 160 - horizon], abs=1e-6)


@pytest.mark.long
def test_the_derivatives_of_a_match_predict_its_residuals():
    outlines = chamfer.Outlines(maps(5, 1, (180, 320))[0], ROLES)
    match = chamfer.OutlineMatch(outlines, outlines, np.full((180, 320), 0.1, np.float32), CENTER[1])
    speeds, rotation = np.full(chamfer.NUM_CELLS, 0.015), Rotation(0.0005, -0.0005, 0.001)
    none, jacobian = match.linearized(CameraStep(CENTER), 0 * speeds)
    moved, _ = match.linearized(CameraStep(CENTER, rotation=rotation), speeds)
    assert np.abs(none).max() < 1e-6
    assert np.linalg.lstsq(jacobian @ np.r_[speeds, rotation][:, None], moved)[0] == pytest.approx([1], abs=0.1)


def test_an_unseen_cell_takes_the_speed_of_the_others_and_a_turn_goes_on():
    seen = Belief.around(np.array([0.5]), np.array([1e6])).padded(after=chamfer.NUM_UNKNOWNS - 1)
    belief = seen + odometry.cells_agree(odometry.cell_precisions(0.5, 0.1)) + odometry.steady_rotation(0.02, pixel=1 / 320)
    assert belief.solve() == pytest.approx([*[0.5] * chamfer.NUM_CELLS, 0.02, 0, 0], abs=0.005)


def test_stray_pixels_go_and_thin_lines_stay():
    classes = plain_street()
    classes[5, 5] = classes[22:38, 80] = TREE
    cleaned = cleaning.cleaned(classes, ROLES)
    assert (cleaned[5, 5], cleaned[30, 80]) == (SKY, TREE)


def test_specks_on_the_hood_are_drawn_as_road():
    classes = plain_street()
    classes[90:, 60:100] = classes[45:, :30] = CAR
    found = geometries([classes])[0].labels
    assert (found[92, 80], found[92, 10]) == (ROAD, CAR)


@pytest.mark.parametrize("table", ["camvid", "camvid_32", "cityscapes", "cityscapes_train_ids", "mapillary", "ade20k", "street"])
def test_tables_of_streets_have_a_camera(table):
    assert EgoMotion.of(labels.named(table).names) is not None


def test_a_scene_without_a_ground_has_none():
    assert EgoMotion.of(["wall", "bird", "sky"]) is None
    assert [role_of(name) for name in ("terrain", "ego vehicle", "fence")] == [Role.GROUND, Role.HOOD, Role.WALL]


@pytest.mark.parametrize("noise", [0, 0.01])
def test_the_road_follows_its_true_motion(noise):
    frames, random = drive(5, 6, (180, 320)), np.random.default_rng(0)
    video = [np.where(random.random((180, 320)) < noise, random.integers(0, 9, (180, 320)), frame.labels) for frame in frames]
    ours, true = (one.flow[frames[-1].labels == ROAD] for one in (geometries(video)[-1], frames[-1]))
    assert (ours * true).sum() / (true * true).sum() == pytest.approx(1, abs=0.25)


@pytest.mark.long
def test_a_car_that_stops_comes_to_rest():
    found = geometries(maps() + maps()[-1:] * 12)
    assert abs(found[-1].camera.speed) < 0.1 * found[9].camera.speed


def test_reversing_has_the_opposite_speed():
    forward, backward = (geometries(maps()[::step])[-1].camera.speed for step in (1, -1))
    assert backward == pytest.approx(-forward, rel=0.3)


def test_a_turn_moves_everything_sideways():
    wide = maps(5, 1, (96, 240))[0]
    flow = geometries([wide[:, left : left + 160] for left in range(30, 48, 3)])[-1].flow
    assert np.median(flow, axis=(0, 1)) == pytest.approx([3, 0], abs=0.4)


@pytest.mark.long
def test_a_cut_starts_anew():
    other = [np.where(one == BUILDING, TREE, one) for one in maps(6, 2)]
    assert [one.is_cut for one in geometries(maps()[:3] + other)] == [True, False, False, True, False]


@pytest.mark.long
def test_on_a_real_drive_road_and_facades_follow_the_measured_flow(data_root):
    table = labels.named("camvid")
    images, classes = (
        open_source(data_root / "camvid" / kind / "0016E5", kind=reading)
        for kind, reading in [("images", "pictures"), ("labels", "labels")]
    )
    frames = list(map(EgoMotion.of(table.names).step, (table.read(one) for one in classes.read(0, 24))))[4:]
    measured = np.stack([fine_flow(now.pixels, before.pixels) for before, now in itertools.pairwise(images.read(3, 24))])
    predicted, shown = np.stack([frame.flow for frame in frames]), np.stack([frame.labels for frame in frames])
    for name in ("road", "building"):
        ours, true = (flows[shown == table.names.index(name)] for flows in (predicted, measured))
        assert (ours * true).sum() / (true * true).sum() == pytest.approx(1, abs=0.2)
