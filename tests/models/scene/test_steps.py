"""The steps of scenes, each on made-up numbers."""

import math

import cv2
import numpy as np
import pytest

from tests.scenes import texture
from vidgen.media.imaging.masks import grown
from vidgen.media.imaging.motion import warp
from vidgen.models.scene import camera, shadows, tripod, views
from vidgen.models.scene.exemplars import outline_fit
from vidgen.models.scene.inpainting import squared_differences
from vidgen.models.scene.layers import Transform, bend_of
from vidgen.models.scene.matching import Pose, shared_borders
from vidgen.models.scene.matting import estimated_alpha
from vidgen.models.scene.patches import fitted_step
from vidgen.models.scene.plate import anchors_of
from vidgen.models.scene.store import Stance
from vidgen.models.scene.texturing import strain_of

PLACES = np.dstack(np.meshgrid(np.arange(40), np.arange(30))).astype(np.float32)


def test_a_homography_is_not_misled_by_what_moves():
    flow = 0.02 * PLACES + np.float32((1.5, -1))
    flow[:12, :15] = 6
    found = camera.fitted_homography(flow, np.ones((30, 40), bool), otherwise=np.eye(3))
    assert found == pytest.approx(np.array([[1.02, 0, 1.5], [0, 1.02, -1], [0, 0, 1]]), abs=1e-3)


@pytest.mark.parametrize(("zoom", "num_rows"), [(0.5, 30), (0.02, 1)], ids=["too much zoom", "too few cells"])
def test_an_unlikely_homography_is_not_taken(zoom, num_rows):
    fallback = np.eye(3)
    assert camera.fitted_homography(zoom * PLACES, PLACES[..., 1] < num_rows, fallback) is fallback


@pytest.mark.parametrize(("shift", "stands"), [(0, True), (2, True), (6, False), (40, False)])
def test_a_camera_stands_if_it_only_sways_whatever_its_exposure_and_a_logo(shift, stands):
    world = texture((120, 240), (120, 120, 120), 0)[..., 0]
    here, there = world[:, :160].copy(), (0.8 * world[:, shift : shift + 160]).astype(np.uint8)
    there[:30, :60] = here[:30, :60]
    sway = tripod.fitted_sway(here, there, np.ones(here.shape, bool))
    assert (sway is not None) == stands
    assert not stands or sway @ (80, 60, 1) == pytest.approx([80 - shift, 60, 1], abs=0.1)


def test_a_subtitle_before_a_featureless_pan_is_no_standing_camera():
    frame = np.full((120, 240), 120, np.uint8)
    frame[95:115] = texture((20, 240), (120, 120, 120), 0)[..., 0]
    assert tripod.fitted_sway(frame, frame, np.ones(frame.shape, bool)) is None


def test_inverted_flow_leads_back():
    flow = 0.1 * (PLACES - np.float32((20, 15)))
    assert np.abs(flow + warp(camera.inverted(flow), flow))[5:-5, 5:-5].max() < 0.02


def test_frames_thin_out_with_distance():
    assert [camera.stride_at(distance) for distance in (1, 4, 5, 9, 10, 19, 20, 40, 64)] == [1, 1, 2, 2, 4, 4, 8, 16, 16]


def test_anchors_lie_around_a_frame_and_lead_to_the_first_in_a_few_steps():
    def depth(index):
        return max((1 + depth(anchor) for anchor in anchors_of(index)), default=0)

    assert [anchors_of(index) for index in (0, 128, 96, 80, 72, 75)] == [[], [0], [64, 128], [64, 96], [64, 80], [72, 80]]
    assert max(map(depth, range(200))) == 5


def test_views_are_blended_by_their_weights_within_the_hole():
    def view(level, weight):
        ones = np.ones((8, 8), np.float32)
        pixels = np.full((16, 16, 3), level, np.uint8)
        offset = np.full((8, 8, 3), 5, np.float32)
        return views.View(lambda: pixels, np.zeros((8, 8, 2), np.float32), ones, weight * ones, np.ones(3), offset)

    hole = np.pad(np.ones((4, 4), bool), 2)
    result = views.blended(np.zeros((16, 16, 3), np.uint8), [view(100, 3), view(200, 1)], hole)
    assert (result[5:11, 5:11] == 130).all()
    assert not result[:3].any()


@pytest.mark.parametrize(("grid", "size"), [((9, 14), (9, 14)), ((9, 14), (10, 15)), ((9, 14), (56, 85)), ((80, 120), (160, 240))])
def test_views_that_show_scattered_cells_are_blended_as_if_sampled_everywhere(grid, size):
    random = np.random.default_rng(0)
    frame, *images = random.integers(0, 256, (3, *size, 3), np.uint8)
    weights = np.float32(random.random((2, *grid)) < 0.5)
    flow, offset = np.zeros((*grid, 2), np.float32), np.zeros((*grid, 3), np.float32)
    shown = [
        views.View(image.copy, flow, weight, weight, np.ones(3), offset) for image, weight in zip(images, weights, strict=True)
    ]

    first, second, covered = (cv2.resize(field, size[::-1])[..., None] for field in (*weights, weights.max(axis=0)))
    mean = (first * images[0] + second * images[1]) / np.maximum(first + second, 1e-9)
    assert np.abs(views.blended(frame, shown, np.ones(grid, bool)) - (frame + covered * (mean - frame))).max() < 2


def test_light_is_lost_only_if_red_and_green_both_are():
    lit = np.full((8, 8, 3), 190, np.float32)
    assert shadows.lost_light(lit * 0 + np.float32((90, 90, 190)), lit) == pytest.approx(math.log(2))
    assert shadows.lost_light(lit * 0 + np.float32((190, 90, 90)), lit) == pytest.approx(0)


def test_the_upper_quantile_passes_over_hidden_samples_and_one_outlier():
    samples = np.array([[[*range(11), 99, np.inf], [np.inf] * 13]])
    assert shadows.upper_quantile(samples).tolist() == [[10, 0]]


def test_a_shadow_is_dark_ground_at_the_feet_that_was_lit_at_other_times():
    figure, shadow, stone = np.zeros((3, 60, 80), bool)
    figure[10:40, 30:38], shadow[40:46, 28:55], stone[52:58, 5:20] = True, True, True
    colors = np.where((shadow | stone)[..., None], 70, np.full((60, 80, 3), 160)).astype(np.float32)
    found = shadows.shadow_of(figure, figure, 0.7 * shadow, colors)
    assert found[shadow].all()
    assert not found[~grown(shadow, 2)].any()
    assert not shadows.shadow_of(figure, figure, np.zeros((60, 80)), colors).any()


def test_colors_decide_alpha_unless_object_and_background_look_alike():
    def alpha(foreground, background):
        front, back = (np.full((1, 1, 3), level, np.float32) for level in (foreground, background))
        return estimated_alpha(0.25 * front + 0.75 * back, front, back, prior=np.full((1, 1), 0.9))[0, 0]

    assert alpha(240, 10) == pytest.approx(0.25, abs=0.01)
    assert alpha(100, 101) == pytest.approx(0.9, abs=0.01)


def test_squared_differences_count_only_the_mask():
    image = np.random.default_rng(0).random((6, 7, 3), np.float32)
    patch, mask = image[2:5, 1:4].copy(), np.eye(3, dtype=bool)
    found = squared_differences(image, patch, mask) + np.square(patch[mask]).sum()
    assert found[2, 1] == pytest.approx(0, abs=1e-4)
    assert found[0, 3] == pytest.approx(np.square(image[:3, 3:6] - patch)[mask].sum(), abs=1e-4)


def test_a_patch_grows_with_its_flow_but_a_sliver_only_shifts():
    points = PLACES.reshape(-1, 2)
    assert fitted_step(points, 0.1 * points + (2, 3), ridge=0) == pytest.approx(np.array([[1.1, 0, 2], [0, 1.1, 3], [0, 0, 1]]))
    assert fitted_step(points[:2], 0.1 * points[:2], ridge=10)[0, 0] == pytest.approx(1, abs=0.01)


def test_an_outline_fits_by_its_overlap_and_its_proportions():
    whole, half = np.ones((4, 4)), np.repeat([[1, 1, 0, 0]], 4, axis=0)
    assert outline_fit(whole, np.stack([whole, half, whole]), np.array([[3, 3], [1, 1], [1, 4]])).tolist() == [1, 0.5, 0.5]


def test_the_pose_of_an_ellipse():
    pose = Pose.of(cv2.ellipse(np.zeros((90, 120), np.uint8), (50, 40), (30, 10), 25, 0, 360, 1, -1) > 0)
    assert pose.center == pytest.approx([50, 40], abs=0.3)
    assert pose.size_pixels == pytest.approx(math.sqrt(math.pi * 30 * 10), rel=0.05)
    assert pose.degrees == pytest.approx(25, abs=1)


def test_borders_are_shared_only_in_the_same_place_and_between_the_same_classes():
    labels = np.array([[0, 1, 1, 2]])
    others = np.array([[[0, 1, 1, 2]], [[0, 1, 2, 2]], [[3, 1, 1, 3]]])
    assert shared_borders(labels, others).tolist() == [1, 0.5, 0]
    assert shared_borders(labels, others, ignored=[2]).tolist() == [1, 1, 0]


def test_a_similarity_turns_clockwise_about_its_pivot():
    transform = Transform.similarity(pivot=(10, 20), shift=(1, 2), factor=2, degrees=90)
    assert transform.matrix @ (10, 15, 1) == pytest.approx([21, 22])


def test_a_bend_is_upright_at_the_foot_and_has_its_angle_at_the_top():
    slopes = -np.gradient(bend_of(Stance(x=0, y=50, height=40), degrees=45, num_rows=60))
    assert slopes[[10, 30, 55]] == pytest.approx([1, 0.5, 0])


def test_strain_tells_by_how_much_things_have_grown():
    assert strain_of(PLACES / 2 - PLACES) == pytest.approx(1 - 1 / 2)
