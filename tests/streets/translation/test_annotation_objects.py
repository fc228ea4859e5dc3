"""Objects and tracks are right, whatever convention the instance maps follow."""

import numpy as np
import pytest

from vidgen.streets.annotations.objects import Tracks, find_objects

ROAD, SKY, RIDER, CAR, TRUCK, BICYCLE = 7, 23, 25, 26, 27, 33
SIZE = (60, 200)


def frame(*objects, background=0):
    """Return classes and ids with a square of 20 pixels for each (left, class, id)."""
    classes, ids = np.full(SIZE, ROAD, np.uint8), np.full(SIZE, background)
    classes[:20] = SKY
    for left, label, number in objects:
        classes[30:50, left : left + 20], ids[30:50, left : left + 20] = label, number
    return classes, ids


def listed(classes, ids):
    return [(one.area.box[0], one.label, one.id) for one in find_objects(classes, ids)]


def tracked(*frames, cuts=(0,)):
    """Return the published tracks of each frame, from left to right."""
    tracks, steps = Tracks(fps=10), []
    for index, objects in enumerate(frames):
        found = sorted(find_objects(*frame(*objects, background=255)), key=lambda one: one.area.box[0])
        steps.append(tracks.step(found, np.zeros((*SIZE, 2), np.float32), is_cut=index in cuts))
    return [[tracks.numbers()[one.by_id] if tracks.ids_last else one.by_motion for one in step] for step in steps]


@pytest.mark.parametrize("background", [0, 255, 65535, 2**24 - 1])
def test_the_background_is_no_object(background):
    assert listed(*frame((0, CAR, background), (50, CAR, 3), background=background)) == [(0, CAR, None), (50, CAR, 3)]


def test_objects_may_count_from_zero_if_the_background_has_another_value():
    assert listed(*frame((0, CAR, 0), background=255)) == [(0, CAR, 0)]
    assert tracked([(0, CAR, 0), (50, CAR, 1)]) == [[2, 1]]


def test_a_crowd_of_cityscapes_stays_one_in_a_frame_without_single_objects():
    classes, _ = frame((0, CAR, 0), (100, CAR, 0))
    assert listed(classes, classes) == [(0, CAR, None)]


def test_a_frame_without_traffic_or_without_scenery_is_listed():
    assert listed(*frame()) == []
    assert listed(np.full(SIZE, CAR, np.uint8), np.ones(SIZE, int)) == [(0, CAR, 1)]


def test_a_mislabeled_patch_is_no_second_object():
    classes, ids = frame((10, CAR, 1))
    classes[30:40, 10:20], classes[45, 25] = TRUCK, RIDER
    assert listed(classes, ids) == [(25, RIDER, None), (10, TRUCK, None), (10, CAR, 1)]


def test_classes_that_share_an_id_get_a_track_each():
    first, second = tracked(*[[(0, RIDER, 1), (20, BICYCLE, 1), (80, CAR, 1), (150, TRUCK, 1)]] * 2)
    assert first == second == [1, 2, 3, 4]


def test_lasting_ids_are_the_tracks_also_after_a_long_occlusion():
    assert tracked([(0, CAR, 40)], [(15, CAR, 40)], *[[]] * 8, [(150, CAR, 40)]) == [[40], [40], *[[]] * 8, [40]]


def test_ids_that_swap_once_are_not_the_tracks():
    before, after = [(0, CAR, 5), (50, CAR, 6)], [(0, CAR, 6), (50, CAR, 5)]
    assert tracked(*[before] * 40, after, after[:1], after) == [*[[1, 2]] * 41, [1], [1, 2]]


def test_no_track_joins_unrelated_pictures():
    assert tracked([(0, CAR, 7)], [(0, CAR, 7)], cuts=(0, 1)) == [[7], [8]]
    assert tracked([(0, CAR, 7)], [(150, CAR, 7)]) == [[1], [2]]
