"""The canvas of a street: surfaces, markings, shading and light."""

import itertools
import tracemalloc
from typing import get_args

import cv2
import numpy as np
import pytest
from toy_street import Street

from tests.street_scenes import (
    BUILDING,
    CAR,
    CLASSES,
    MARKING,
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
from vidgen.media import labels
from vidgen.media.imaging.motion import warp
from vidgen.media.label_roles import roles_of
from vidgen.models.geometry.cleaning import cleaned
from vidgen.models.geometry.coordinates import grid, sample, scaling
from vidgen.streets.canvas import Canvas
from vidgen.streets.drawing import trees
from vidgen.streets.drawing.scenery import soften_skyline
from vidgen.streets.library import town
from vidgen.streets.library.library_file import Photo
from vidgen.streets.lighting.daylight import DAYLIGHTS
from vidgen.streets.planning.world.legend import trunks_in
from vidgen.streets.textures import Texture, tiled
from vidgen.types import DaylightName


def test_unknown_pixels_get_shifted_copies_and_then_the_mean():
    pixels, known = np.zeros((8, 60, 3), np.uint8), np.zeros((8, 60), bool)
    pixels[:, :20], pixels[:, 5], known[:, :20] = 100, 200, True
    covered = tiled(pixels, known, [scaling(1, np.array([-20, 0]))], feather_px=1)[4, :, 0]
    assert covered[[5, 25, 30]].tolist() == [200, 200, 100]
    assert int(covered[55]) == pytest.approx(102, abs=4)


def test_a_texture_can_be_seen_up_to_the_horizon_of_its_plane():
    across_the_horizon = np.array([[1, 0, 0], [0, 0, 1], [0, 1, -8.5]])
    assert (Texture(np.full((8, 8, 3), 9, np.uint8)).view(across_the_horizon, np.s_[0:64, 0:64]) == 9).all()


@pytest.mark.parametrize(("mirrors", "expected"), [(False, [20, 30, 10, 20, 30, 10]), (True, [20, 10, 10, 20, 30, 30])])
def test_a_texture_goes_on_beyond_its_edges(mirrors, expected):
    texture = Texture(np.uint8([[10, 20, 30]]), mirrors=(mirrors, mirrors))
    assert texture.view(scaling(1, np.array([-602, 50])), np.s_[0:1, 0:6]).tolist() == [expected]


def test_a_reduced_texture_does_not_alias():
    stripes = np.zeros((64, 64, 3), np.uint8)
    stripes[:, ::2] = 200
    assert np.abs(Texture(stripes).view(scaling(4), np.s_[0:16, 0:16]).astype(int) - 100).max() <= 1


@pytest.mark.long
def test_the_same_seed_gives_the_same_bits_of_flow():
    flows = {list(map(Canvas(library()).step, maps()[:3]))[-1].flow.tobytes() for _ in range(6)}
    assert len(flows) == 1


@pytest.mark.long
def test_a_car_that_stands_shows_a_still_image():
    video = maps()[:1] * 4
    assert np.abs(geometries(video)[-1].flow).max() < 0.01
    assert np.abs(np.diff(canvases(video).astype(int), axis=0)).mean() < 0.05


@pytest.fixture
def cobbles(monkeypatch):
    """Asphalt is too fine to show any motion in frames of this size."""
    stones = np.random.default_rng(0).integers(60, 196, (16, 32), np.uint8)
    monkeypatch.setattr(town, "ground", lambda _: Texture(cv2.resize(stones, (512, 512))))


@pytest.mark.long
@pytest.mark.parametrize("label", [ROAD, BUILDING])
def test_texture_moves_with_its_surface(label, cobbles):
    before, now = canvases(maps())[-2:].astype(np.float32)
    frame = drive()[-1]
    inside = cv2.erode(((frame.labels == label) & ~frame.occluded).view(np.uint8), np.ones((5, 5))) > 0
    moved = sample(before, grid(*SIZE) + frame.flow / SIZE[1])
    assert np.abs(moved - now)[inside].mean() < 0.6 * np.abs(before - now)[inside].mean()


@pytest.mark.long
def test_the_flow_of_a_painting_leads_into_the_one_before(cobbles):
    pairs = list(itertools.pairwise(map(Canvas(library()).step, maps())))
    moved = sum(cv2.absdiff(warp(before.image, now.flow), now.image).mean() for before, now in pairs)
    still = sum(cv2.absdiff(before.image, now.image).mean() for before, now in pairs)
    assert moved < 0.5 * still


def alpha_of(crown, leaves):
    crowns, image = trees.Crowns(crown, behind=~crown), np.zeros_like(leaves)
    crowns.lay_over(image, np.full_like(leaves, 255), crowns.rim_alpha(leaves))
    return image[..., 0] / 255


def test_a_tree_has_a_trunk_and_gaps_at_the_rim_of_its_crown():
    crown = np.zeros((200, 400), bool)
    crown[20:100, 100:200] = crown[100:150, 148:153] = True
    assert [trunk.box.tolist() for trunk in trunks_in(crown, horizon=0.3)] == [[148, 100, 153, 150]]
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


def test_the_skyline_is_soft():
    image = np.repeat(np.uint8([240, 40]), 10)[:, None, None] * np.ones((1, 8, 3), np.uint8)
    soften_skyline(image, image[..., 0] > 100)
    assert image[5, 4, 0] == 240 > image[9, 4, 0] > image[10, 4, 0] > 40 == image[15, 4, 0]


def test_an_unlabeled_bin_on_the_ground_is_drawn():
    classes = plain_street()
    classes[55:75, 120:130] = 255
    assert Canvas(library_of([gray_photo()])).step(classes).labels[65, 125] == CLASSES.index("pole")


def test_labeled_markings_are_painted_where_they_are_and_no_lanes_are_added():
    classes = plain_street()
    classes[60:66, 30:120] = MARKING
    painting = Canvas(library_of([gray_photo()])).step(classes)
    assert painting.image[62:64, 35:115].mean() > 1.8 * painting.image[70:].mean()
    assert np.array_equal(painting.labels == MARKING, classes == MARKING)


def test_a_speck_of_a_tree_amid_the_road_is_dropped():
    classes = plain_street((256, 512))
    classes[150:154, 100:104] = classes[150:170, 200:220] = TREE
    assert cleaned(classes, roles_of(CLASSES))[152, [102, 210]].tolist() == [ROAD, TREE]


@pytest.mark.long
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
