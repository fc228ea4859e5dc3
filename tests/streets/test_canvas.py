"""The canvas of a street: surfaces, markings, shading and light."""

from __future__ import annotations

import tracemalloc
from typing import get_args

import cv2
import numpy as np
import pytest

from tests.street_scenes import (
    BUILDING,
    CAR,
    CLASSES,
    MARKING,
    PAVEMENT,
    ROAD,
    SIZE,
    SKY,
    TREE,
    canvases,
    drive,
    geometries,
    gray_photo,
    library,
    library_of,
    maps,
    plain_street,
)
from vidgen.data.street import Street
from vidgen.imaging.motion import warp
from vidgen.media import labels
from vidgen.streets.camera import CameraStep
from vidgen.streets.canvas import Canvas
from vidgen.streets.coordinates import grid, sample, scaling, transformed
from vidgen.streets.drawing import close_ups, markings, segments, trees, trim
from vidgen.streets.drawing.cards import Card, X, Y, shares_of, zoom_of
from vidgen.streets.drawing.shutter import expose
from vidgen.streets.library.library_file import Photo
from vidgen.streets.library.retrieval import Retrieval
from vidgen.streets.lighting.daylight import DAYLIGHTS
from vidgen.streets.planning.cleaning import cleaned
from vidgen.streets.roles import Role, roles_of
from vidgen.streets.textures import Texture, tiled
from vidgen.types import DaylightName

CENTER = np.array([0.5, 0.25])


def test_a_close_up_enlarges_the_ground_around_the_vanishing_point():
    point = np.array([[0.6, 0.35]])
    close_up = close_ups.close_up_of(CameraStep(CENTER).ground, CENTER, zoom=2, disparity=0.1)
    assert transformed(close_up, point)[0] == pytest.approx([0.7, 0.45])
    assert zoom_of(close_up, point, Y) == pytest.approx([2])


def test_ground_can_grow_until_it_reaches_the_bottom():
    (frame,) = geometries([plain_street()])
    heights = frame.camera.horizon + (0.6 - frame.camera.horizon) * np.array([0.1, 0.5, 1])
    cells = np.stack([np.full(3, 0.5), heights], axis=1)
    assert close_ups.remaining_zoom(Role.GROUND, frame, cells) == pytest.approx([close_ups.MAX_ZOOM, 2, 1])


def test_a_later_card_lies_on_top_and_the_nearest_fills_a_gap():
    def card(left, right):
        box, texture = np.array([[left, -9.0], [right, 9.0]]), Texture(np.zeros((2, 2, 3), np.uint8))
        return Card(0, texture, np.eye(3), np.eye(3), np.eye(3), box, np.zeros((1, 2)), opacity=1)

    positions = np.array([[0.1, 0], [0.305, 0], [0.4, 0], [0.9, 0]])
    shares = shares_of([card(0, 0.5), card(0.3, 0.7)], positions, seam=0.01)
    assert shares == pytest.approx(np.array([[1, 0.5, 0, 0], [0, 0.5, 1, 1]]), abs=1e-4)


def test_floors_of_a_wall_repeat_in_perspective():
    known = np.ones((20, 100), bool)
    _, upward, *_ = segments.repetitions(known, np.array([0.01, 0, 0.505]), X)
    ends = np.array([[0.0, 0], [99, 0]])
    assert transformed(upward, ends) - ends == pytest.approx(np.array([[0, 14 * 0.505], [0, 14 * 1.495]]))


def test_unknown_pixels_get_shifted_copies_and_then_the_mean():
    pixels, known = np.zeros((8, 60, 3), np.uint8), np.zeros((8, 60), bool)
    pixels[:, :20], pixels[:, 5], known[:, :20] = 100, 200, True
    covered = tiled(pixels, known, [scaling(1, np.array([-20, 0]))], feather_px=1)[4, :, 0]
    assert covered[[5, 25, 30]].tolist() == [200, 200, 100]
    assert int(covered[55]) == pytest.approx(102, abs=4)


def test_a_texture_can_be_seen_up_to_the_horizon_of_its_plane():
    across_the_horizon = np.array([[1, 0, 0], [0, 0, 1], [0, 1, -8.5]])
    assert (Texture(np.full((8, 8, 3), 9, np.uint8)).view(across_the_horizon, (64, 64)) == 9).all()


def test_a_reduced_texture_does_not_alias():
    stripes = np.zeros((64, 64, 3), np.uint8)
    stripes[:, ::2] = 200
    assert np.abs(Texture(stripes).view(scaling(4), (16, 16)).astype(int) - 100).max() <= 1


@pytest.mark.long
def test_the_same_seed_gives_the_same_bits_of_flow():
    flows = {list(map(Canvas(library()).step, maps()[:3]))[-1].flow.tobytes() for _ in range(6)}
    assert len(flows) == 1


@pytest.mark.long
def test_a_car_that_stands_shows_a_still_image():
    video = maps()[:1] * 4
    assert np.abs(geometries(video)[-1].flow).max() < 0.01
    assert np.abs(np.diff(canvases(video).astype(int), axis=0)).mean() < 0.05


@pytest.mark.parametrize("label", [ROAD, BUILDING])
def test_texture_moves_with_its_surface(label):
    before, now = canvases(maps())[-2:].astype(np.float32)
    frame = drive()[-1]
    inside = cv2.erode(((frame.labels == label) & ~frame.occluded).view(np.uint8), np.ones((5, 5))) > 0
    moved = sample(before, grid(*SIZE) + frame.flow / SIZE[1])
    assert np.abs(moved - now)[inside].mean() < 0.6 * np.abs(before - now)[inside].mean()


@pytest.mark.long
def test_the_flow_of_a_painting_leads_into_the_one_before():
    *_, before, now = map(Canvas(library()).step, maps())
    moved, still = (np.abs(image.astype(int) - now.image).mean() for image in (warp(before.image, now.flow), before.image))
    assert moved < 0.5 * still


def alpha_of(crown, leaves):
    crowns, image = trees.Crowns(crown, behind=~crown), np.zeros_like(leaves)
    crowns.lay_over(image, np.full_like(leaves, 255), crowns.rim_alpha(leaves))
    return image[..., 0] / 255


def test_a_tree_has_a_trunk_and_gaps_at_the_rim_of_its_crown():
    crown = np.zeros((200, 400), bool)
    crown[20:100, 100:200] = crown[100:150, 148:153] = True
    assert np.array_equal(np.argwhere(trees.trunks_in(crown, horizon=0.3))[[0, -1]], [[100, 148], [149, 152]])
    leaves = np.random.default_rng(0).integers(0, 200, (100, 200, 3), np.uint8).repeat(2, 0).repeat(2, 1) * crown[..., None]
    alpha = alpha_of(crown, leaves)
    assert (alpha[25:95, 105:195] == 1).all()
    assert not alpha[~crown].any()
    assert alpha[21, 110:190].std() > 0.25


def test_a_crown_whose_leaves_are_labeled_keeps_its_area():
    random, crown = np.random.default_rng(0), np.zeros((200, 640), bool)
    crown[20:150, 100:300] = random.random((130, 200)) > 0.08
    leaves = random.integers(0, 200, (200, 640, 3), np.uint8) * crown[..., None]
    assert alpha_of(crown, leaves)[crown].mean() > 0.97


def test_the_curb_lies_where_the_labels_have_it_and_not_where_the_photo_has():
    photo, classes = gray_photo(), plain_street()
    photo.labels[40:, :50], photo.image[60:, 47:50] = PAVEMENT, (255, 0, 0)
    classes[40:, :90] = PAVEMENT
    image = Canvas(library_of([photo])).step(classes).image.astype(int)
    assert np.ptp(image[50:, :80, 0] - image[50:, :80, 1]) < 25
    face, top, paving = image[90, [88, 85, 70], 1]
    assert face + 15 < paving < top - 15


def test_the_skyline_is_soft():
    image = np.repeat(np.uint8([240, 40]), 10)[:, None, None] * np.ones((1, 8, 3), np.uint8)
    trim.soften_skyline(image, image[..., 0] > 100)
    assert image[5, 4, 0] == 240 > image[9, 4, 0] > image[10, 4, 0] > 40 == image[15, 4, 0]


def test_a_house_ends_in_a_roof():
    image = Canvas(library_of([gray_photo()])).step(plain_street((192, 320))).image
    assert image[42].mean() < 75 < 95 < image[55].mean()


@pytest.mark.parametrize("side", [1, -1])
def test_a_facade_is_not_mirrored_to_fit_the_other_side_of_the_street(side):
    photo = gray_photo()
    photo.labels[:40, 80:] = SKY
    photo.image[:] = (np.arange(160) % 16 * 12 + 20)[:, None]  # it rises slowly to the right
    classes = photo.labels[:, ::side].copy()
    row = Canvas(library_of([photo])).step(classes).image[32, classes[32] == BUILDING, 0]
    assert np.median(np.diff(row.astype(int))) > 2


@pytest.mark.parametrize(("slope", "wanted"), [(0.0, 0), (0.4, 2)])
def test_a_facade_faces_the_way_that_its_foot_line_says(slope, wanted):
    x, y = np.moveaxis(grid(*SIZE) - CENTER, -1, 0)
    feet = (0.12, 0.4 * np.abs(x))
    photos = [Photo(gray_photo().image, np.where(y < foot, BUILDING, ROAD).astype(np.uint8), horizon=0.25) for foot in feet]
    retrieval = Retrieval(library_of(photos), geometries([plain_street()])[0], seed=0)
    photo, _ = retrieval.surface(BUILDING, np.array([[0.3, 0]]), np.uint8([BUILDING]), np.array([slope, 0, 0.12 - 0.3 * slope]), [])
    assert photo == wanted


@pytest.mark.parametrize(("blur_px", "in_view", "is_taken"), [(0.3, [], True), (0.3, [0], False), (4, [], False)])
def test_a_facade_of_the_footage_is_taken_only_if_it_is_sharp_and_not_in_view(blur_px, in_view, is_taken):
    classes = np.where(plain_street() == SKY, BUILDING, plain_street()).astype(np.uint8)
    windows = np.random.default_rng(0).integers(0, 256, (12, 20, 3), np.uint8).repeat(8, 0).repeat(8, 1)
    footage = [Photo(cv2.GaussianBlur(windows, (0, 0), blur_px), classes)] * 6
    both = library_of(footage, fallback=library_of([Photo(windows, classes)]))
    retrieval = Retrieval(both, geometries([classes])[0], seed=0)
    photo, _ = retrieval.surface(BUILDING, np.array([[0.2, -0.1]]), np.uint8([BUILDING]), np.array([0, 0, 0.02]), in_view)
    assert both.is_fallback_photo[photo] != is_taken


def test_an_unlabeled_bin_on_the_ground_is_drawn():
    classes = plain_street()
    classes[55:75, 120:130] = 255
    assert Canvas(library_of([gray_photo()])).step(classes).labels[65, 125] == CLASSES.index("pole")


def test_only_what_rushes_past_is_blurred_and_only_along_its_way():
    image, flow = np.zeros((40, 64, 3), np.uint8), np.zeros((40, 64, 2), np.float32)
    image[:, 32], flow[20:, :, 0] = 200, 40
    expose(image, flow, first_row=0)
    assert image[10, :, 0].max() == 200
    assert np.flatnonzero(image[30, :, 0]).tolist() == [29, 31, 33, 35]


def test_labeled_markings_are_painted_where_they_are_and_no_lanes_are_added():
    classes = plain_street()
    classes[60:66, 30:120] = MARKING
    image = Canvas(library_of([gray_photo()])).step(classes).image[..., 0]
    assert image[62:64, 35:115].min() > 190
    assert image[70:].max() < 105


def lane_lines(bend, speed=0.0, num_frames=1):
    x, y = np.moveaxis(grid(180, 320) - CENTER, -1, 0)
    road = (y > 0.02) & (np.abs(x - bend / y) < 4.5 * y)
    paint = markings.Markings(adds_lanes=True)
    return [paint.step(np.zeros_like(road), road, CameraStep(CENTER, speed)) for _ in range(num_frames)][-1]


@pytest.mark.parametrize("bend", [0, 0.002, -0.002])
def test_lane_lines_follow_the_edges_of_the_road(bend):
    rows, columns = np.nonzero(lane_lines(bend, num_frames=5) > 0.3)
    x, y = (grid(180, 320)[rows, columns] - CENTER).T
    assert {-1, 1} == set(np.sign(x - bend / y))
    assert np.median(np.abs(np.abs(x - bend / y) / y - 1.3)) < 0.05  # half the width of a line


def test_lane_lines_stop_at_a_junction():
    x, y = np.moveaxis(grid(180, 320) - CENTER, -1, 0)
    road, crossing = (y > 0.02) & (np.abs(x) < 3.5 * y), (y > 0.04) & (y < 0.052)
    plain, crossed = (markings.Markings(True).step(np.zeros_like(road), one, CameraStep(CENTER)) for one in (road, road | crossing))
    assert crossed[crossing].sum() == 0 < plain[crossing].sum()
    assert crossed[y > 0.1].sum() == pytest.approx(plain[y > 0.1].sum(), rel=0.1)


def test_a_junction_that_fills_the_view_has_no_lane_lines_but_a_wide_road_has():
    x, y = np.moveaxis(grid(180, 320) - CENTER, -1, 0)
    junction, square, wide = (y > 0.04) | (np.abs(x) < 3.5 * y), y > 0.03, (x < 4 * y) & (x > -12 * y)
    painted = [markings.Markings(True).step(np.zeros_like(one), one, CameraStep(CENTER)) for one in (junction, square, wide)]
    assert [alpha[y > 0.045].any() for alpha in painted] == [False, False, True]


def test_a_speck_of_a_tree_amid_the_road_is_dropped():
    classes = plain_street((256, 512))
    classes[150:154, 100:104] = classes[150:170, 200:220] = TREE
    assert cleaned(classes, roles_of(CLASSES))[152, [102, 210]].tolist() == [ROAD, TREE]


def test_dashes_come_nearer_by_the_way_that_the_car_has_driven():
    disparities = 1 / np.array([7.5, 9.0, 10.0, 13.5])
    assert markings.dash_coverage(disparities, 1e-6, traveled=0).round().tolist() == [1, 1, 0, 0]
    assert markings.dash_coverage(disparities, 1e-6, traveled=1).round().tolist() == [1, 0, 0, 1]
    assert markings.dash_coverage(np.array([0.002]), 1e-3, traveled=0) == pytest.approx([1 / 3], abs=0.02)


def test_photos_whose_roads_may_have_markings_get_no_more():
    names = tuple("paint" if name == "lane marking" else name for name in CLASSES)
    x, y = np.moveaxis(grid(*SIZE) - (0.5, 0.23), -1, 0)
    classes = np.where((plain_street() == ROAD) & (np.abs(x) > 4 * y), BUILDING, plain_street())
    assert Canvas(library_of([gray_photo()])).step(classes).image[50:].max() > 180
    assert Canvas(library_of([gray_photo()], names=names)).step(classes).image[50:].max() < 105


def test_each_time_of_day_has_its_sky_and_headlights_light_the_night():
    day, overcast, dusk, night = (
        Canvas(library_of([gray_photo()]), daylight=DAYLIGHTS[name]).step(plain_street()).image.astype(float)
        for name in get_args(DaylightName)
    )
    assert tuple(DAYLIGHTS) == get_args(DaylightName)
    assert day[:15].mean(axis=(0, 1)).argmax() == 2
    assert np.ptp(overcast[:15].mean(axis=(0, 1))) < 15
    assert day[50:].mean() > overcast[50:].mean() > dusk[50:, :20].mean() > night[50:, :20].mean() > night[:15].mean()
    assert night[80:, 75:85].mean() > 1.5 * night[45:50, :20].mean()


def test_a_class_that_no_photo_shows_is_drawn_as_its_relative():
    names, classes = (*CLASSES, "fence"), plain_street()
    photo = Photo(np.random.default_rng(0).integers(0, 256, (*SIZE, 3), np.uint8), classes.copy())
    classes[20:40, :60] = names.index("fence")
    assert Canvas(library_of([photo], names=names)).step(classes).image[20:40, :60].std() > 10


@pytest.mark.long
def test_the_seed_chooses_the_street():
    first, again, other = (canvases(maps()[:1], seed) for seed in (0, 0, 1))
    assert np.array_equal(first, again)
    assert (first != other).mean() > 0.1


@pytest.mark.long
@pytest.mark.parametrize("size", [(8, 8), (37, 61), (90, 30), (16, 200)])
def test_any_label_map_is_covered(size):
    random = np.random.default_rng(0)
    blobs = [cv2.resize(random.integers(0, 9, (side, side), np.uint8), size[::-1], interpolation=0) for side in (2, 3, 5, 20)]
    video = [*(np.full(size, label) for label in (SKY, ROAD, ROAD, BUILDING, CAR, TREE)), *blobs]
    assert canvases(video).any(axis=-1).mean() > 0.99
    assert not canvases([np.full(size, labels.IGNORED)] * 2).any()


@pytest.mark.slow
def test_memory_does_not_grow_along_a_drive():
    canvas, used = Canvas(library()), []
    tracemalloc.start()
    for frame in Street(5, *SIZE).frames(120):
        canvas.step(frame.labels)
        used.append(tracemalloc.get_traced_memory()[0])
    tracemalloc.stop()
    assert np.mean(used[80:]) < 1.2 * np.mean(used[30:70])
