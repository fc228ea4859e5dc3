"""Steadied maps lose their flicker, and keep thin things, real changes and forward motion."""

import itertools

import cv2
import numpy as np
import pytest

from tests.maps import BOX, HEIGHT, POLE, SPEED, STRAY, WALL, WIDTH, depth_of, panning
from vidgen.editing.map_steadying import labels
from vidgen.editing.map_steadying.depth import steadied_depth
from vidgen.editing.map_steadying.labels import steadied_labels
from vidgen.editing.map_steadying.mattes import steadied_mattes

FOOTAGE, IDS = panning()
DEPTH = depth_of(IDS)
ALPHA = (IDS != WALL).astype(np.float32)


def run(steadied, maps, footage=FOOTAGE, **options):
    return np.stack(list(steadied(maps, footage, **options)))


@pytest.mark.parametrize(("steadied", "maps"), [(steadied_labels, IDS), (steadied_mattes, ALPHA)], ids=["labels", "matte"])
def test_true_maps_stay_as_they_are(steadied, maps):
    assert np.array_equal(run(steadied, maps), maps)


def test_a_stray_class_goes_and_a_missed_pole_returns():
    spoiled = IDS.copy()
    spoiled[4, 4:16, 90:110] = STRAY
    spoiled[7][IDS[7] == POLE] = WALL
    steady = run(steadied_labels, spoiled)
    assert set(np.unique(steady)) == {WALL, POLE, BOX}
    assert (steady[7][IDS[7] == POLE] == POLE).mean() > 0.9
    assert np.array_equal(run(steadied_labels, spoiled, strength=0), spoiled)


def test_a_place_that_takes_another_wrong_class_in_each_frame_keeps_no_rare_one():
    """No class wins there, and the rare one has a few votes."""
    spoiled = IDS.copy()
    for index, wrong in enumerate([40, 41, STRAY, 42, STRAY, 43, 44, STRAY, 45, 46], 1):
        spoiled[index, 4:12, 100 - SPEED * index : 110 - SPEED * index] = wrong
    assert np.array_equal(run(steadied_labels, spoiled), IDS)


def test_a_small_thing_that_outruns_the_flow_stays():
    maps, footage = IDS.copy(), FOOTAGE.copy()
    for index in range(len(maps)):
        place = np.s_[index, 66:69, 4 + 10 * index : 7 + 10 * index]
        maps[place], footage[place] = STRAY, 255
    assert np.array_equal(run(steadied_labels, maps, footage), maps)


def test_a_pole_that_the_flow_misses_is_neither_eaten_nor_doubled():
    """It has the wall's colors and stands still, so the flow is that of the wall."""
    maps = np.full_like(IDS, WALL)
    maps[:, 8:64, 20:22] = POLE
    assert np.array_equal(run(steadied_labels, maps), maps)
    alpha = np.float32(maps == POLE)
    assert run(steadied_mattes, alpha).sum() == pytest.approx(alpha.sum(), rel=0.05)


@pytest.mark.parametrize("steadied", [steadied_labels, steadied_mattes])
def test_a_change_that_lasts_happens_in_its_own_frame(steadied):
    maps = (IDS == BOX).astype(np.float32 if steadied is steadied_mattes else np.int32)
    maps[:6] = 0
    assert (run(steadied, maps) == maps).mean() > 0.999


def test_nothing_crosses_a_cut():
    other = np.random.default_rng(1).integers(0, 90, FOOTAGE[:1].shape, np.uint8)
    maps = np.concatenate([IDS[:6], np.full_like(IDS[:1], STRAY)])
    assert np.array_equal(run(steadied_labels, maps, np.concatenate([FOOTAGE[:6], other])), maps)


def test_maps_may_be_smaller_than_their_footage():
    truth = IDS[:, ::2, ::2]
    spoiled = truth.copy()
    spoiled[5, 2:8, 45:55] = STRAY
    assert np.array_equal(run(steadied_labels, spoiled), truth)


def test_labels_stream():
    taken = itertools.count(1)
    maps = (IDS[0] for _ in zip(taken, range(1000), strict=False))
    next(steadied_labels(maps, itertools.repeat(FOOTAGE[0])))
    assert next(taken) <= labels.RADIUS + 3


def test_a_hole_in_a_matte_closes():
    spoiled = ALPHA.copy()
    spoiled[5, 30:50, 75:95] = 0.2
    assert np.abs(run(steadied_mattes, spoiled) - ALPHA).max() < 0.01


def test_depth_loses_the_jumps_of_its_scale_and_keeps_its_unit_and_holes():
    scales = np.float32([1, 1.3, 0.8, 1, 1.2, 1.2, 1.2, 0.7, 0.7, 1, 1.1, 1])[:, None, None]
    spoiled = DEPTH * scales
    spoiled[3, :4, :4], spoiled[4, :4, :4], spoiled[5, :4, :4] = 0, np.nan, np.inf
    steady = run(steadied_depth, spoiled)
    assert np.array_equal(steady[3:6, :4, :4], spoiled[3:6, :4, :4], equal_nan=True)
    ratios = np.median((steady / DEPTH)[:, 4:], axis=(1, 2))
    assert np.abs(np.diff(ratios)).max() < 0.005
    assert np.abs(ratios - 1).max() < 0.02


def test_depth_that_would_exceed_its_format_is_scaled_and_not_clipped():
    spoiled = 255 / 9 * DEPTH * np.float32([0.5] * 6 + [1] * 6)[:, None, None]
    spoiled[:6, :8, :8] = 255  # something that only the first frames show
    steady = run(steadied_depth, spoiled, ceiling=255)
    assert steady.max() < 260
    assert np.ptp(np.median(steady, axis=(1, 2))) < 4


@pytest.mark.parametrize("is_disparity", [False, True])
def test_a_wall_keeps_coming_nearer(is_disparity):
    distances = np.linspace(10, 7.5, 16)
    zooms = [cv2.getRotationMatrix2D((WIDTH / 2, HEIGHT / 2), 0, 10 / distance) for distance in distances]
    footage = [cv2.warpAffine(FOOTAGE[0], zoom, (WIDTH, HEIGHT)) for zoom in zooms]
    relief = np.repeat(np.linspace(0.5, -0.5, HEIGHT, dtype=np.float32)[:, None], WIDTH, axis=1)
    truth = np.float32(
        [distance + cv2.warpAffine(relief, zoom, (WIDTH, HEIGHT)) for distance, zoom in zip(distances, zooms, strict=True)]
    )
    truth = 1 / truth if is_disparity else truth
    assert np.abs(run(steadied_depth, truth, footage) / truth - 1).max() < 0.02
