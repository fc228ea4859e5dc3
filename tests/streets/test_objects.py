"""Cars, people and poles on a canvas: where they stand, how they are followed, and which way they face."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest

from tests.street_scenes import (
    CAR,
    CLASSES,
    PEDESTRIAN,
    ROAD,
    SIZE,
    box_cars,
    canvases,
    geometries,
    gray_photo,
    library_of,
    maps,
    plain_street,
)
from vidgen.imaging.masks import components
from vidgen.streets.canvas import Canvas
from vidgen.streets.drawing import headings
from vidgen.streets.drawing.blobs import blobs_of
from vidgen.streets.drawing.casting import Casting
from vidgen.streets.drawing.following import Follower
from vidgen.streets.drawing.placement import overlaps, proposals
from vidgen.streets.drawing.solids import solids
from vidgen.streets.drawing.sprite import Sprite
from vidgen.streets.drawing.tracking import Track, geman_mcclure_weights
from vidgen.streets.library.library_file import Cutout, Photo
from vidgen.streets.library.retrieval import Retrieval


def with_cars(*boxes):
    classes = plain_street()
    for left, top, right, bottom in np.rint(boxes).astype(int):
        classes[top:bottom, left:right] = CAR
    return classes


def last_of(video, cutouts=None):
    canvas = Canvas(library_of([gray_photo()], cutouts or box_cars()))
    return [canvas.step(classes) for classes in video][-1]


def test_an_outline_well_outside_of_a_silhouette_pulls_its_box():
    track = Track(np.ones((200, 200), bool), np.array([20, 20, 60, 60]))
    track.fit(np.array([(66, y) for y in range(20, 60)], np.float32), num_steps=3)
    assert track.box_px[2] == pytest.approx(66, abs=1.5)


def test_the_outline_of_another_object_counts_for_nothing():
    assert geman_mcclure_weights(np.array([0.0, 2, 20]), scale=2) == pytest.approx([1, 1 / 4, 1e-4], abs=1e-5)


def test_the_border_of_two_instances_belongs_to_the_nearer():
    mask, instances = with_cars((40, 40, 70, 60), (60, 40, 100, 80)) == CAR, np.zeros(SIZE, int)
    instances[:, :60], instances[:, 60:], instances[~mask] = 4, 5, 0
    far, near = blobs_of(mask, instances, ~mask)
    assert (far.area.box.tolist(), near.area.box.tolist()) == ([40, 40, 60, 60], [60, 40, 100, 80])
    assert [60.5, 50.5] in near.outline_px.tolist()
    assert [59.5, 50.5] not in far.outline_px.tolist()


def test_a_rim_that_its_instance_misses_joins_it():
    mask, instances = with_cars((40, 40, 90, 70)) == CAR, np.zeros(SIZE, int)
    instances[41:69, 41:89] = 3
    (blob,) = blobs_of(mask, instances, ~mask)
    assert blob.area.num_pixels == mask.sum()


def test_a_half_hidden_car_is_placed_whole():
    (area,) = components(with_cars((60, 40, 72, 64)) == CAR)
    scenery = ~area.in_frame(SIZE)
    scenery[:, 72:] = False
    boxes = proposals(area, usual_aspect=1.25, horizon_px=40)
    scores = overlaps(np.full((1, 16, 16), 255, np.uint8), boxes, area, scenery)[:, 0]
    is_whole = (boxes[:, 2] - boxes[:, 0] > 24) & (boxes[:, 3] == 64)
    assert boxes[is_whole][scores[is_whole].argmax(), 0] == pytest.approx(60, abs=1.5)


def test_the_width_of_a_box_tells_how_much_of_the_side_shows():
    known, aspects = np.array([0, 30, 90, 150, 180]), np.array([1.2, 2.2, 3, 2.2, 1.2])
    assert [headings.obliquity_for(aspect, known, aspects) for aspect in (1, 1.7, 5)] == pytest.approx([0, 15, 90])
    assert headings.heading_of(15, is_oncoming=True, points_right=False) == -165


def test_a_turned_view_keeps_its_corner_on_the_corner_of_the_car():
    assert [headings.corner_of(heading) for heading in (0, 45, -45, 135)] == pytest.approx(np.array([3.4, 1, 2.4, 2.4]) / 3.4)
    shares = np.array([0, headings.corner_of(25), 1])
    assert headings.turned_columns(shares, 20, 25) == pytest.approx([0, headings.corner_of(20), 1])
    assert headings.turned_columns(shares, np.nan, np.nan) is shares


def test_growth_that_the_camera_explains_is_no_oncoming_traffic():
    small, large = np.array([0, 0, 10, 10]), np.array([-5, -5, 15, 15])
    parked, oncoming, ahead = (headings.Travel.none() for _ in range(3))
    parked.add(small, large, large * 1.1)
    oncoming.add(small, small, large)
    ahead.add(small, large, small)
    assert (parked.is_oncoming, oncoming.is_oncoming, ahead.is_oncoming) == (None, True, False)


def test_a_far_box_that_is_fitted_anew_does_not_turn_the_car_around():
    travel, far = headings.Travel.none(), np.array([0.4, 0.2, 0.42, 0.22])
    travel.add(far, far, far - np.array([0, 0, 0.008, 0.008]))
    assert travel.is_oncoming is None


def test_a_short_car_in_the_box_of_a_long_one_still_follows_the_road():
    lengths = (40, 120, 120)
    cutouts = [replace(view, identity=number) for number, length in enumerate(lengths) for view in box_cars(length)]
    frame = geometries([plain_street()])[0]
    casting = Casting(CAR, Retrieval(library_of([gray_photo()], cutouts), frame, seed=0))
    view = casting.view(0)
    sprite = Sprite(Track(view.silhouette, np.array([62, 40, 98, 60])), view, casting.views_of(0), False, 0)
    Follower(casting)._turn(sprite, frame)
    assert abs(sprite.heading) == pytest.approx(11, abs=2)  # its own views are never as wide as the box


@pytest.mark.parametrize(("direction", "channel"), [(1, 1), (-1, 0)], ids=["oncoming: its front", "leaving: its rear"])
@pytest.mark.parametrize("middle", [45, 105], ids=["left", "right"])
@pytest.mark.long
def test_a_car_faces_the_way_it_travels(direction, channel, middle):
    heights = np.geomspace(12, 30, 14)[::direction]
    painting = last_of([with_cars((middle - 0.65 * one, 38, middle + 0.65 * one, 38 + one)) for one in heights])
    colors = painting.image[painting.labels == CAR].mean(axis=0)
    assert colors[channel] > 150 > 30 > colors[1 - channel]


@pytest.mark.parametrize("direction", [1, -1])
@pytest.mark.long
def test_a_crossing_car_points_where_it_goes(direction):
    pixels = np.zeros((40, 120, 4), np.uint8) + np.uint8([0, 0, 255, 255])
    pixels[:, 100:, :3] = (0, 255, 0)
    views = [view for view in box_cars() if view.heading != 90] + [Cutout(pixels, CAR, 0, 90)]
    painting = last_of([with_cars((left, 40, left + 60, 60)) for left in range(20, 80, 4)[::direction]], views)
    nose, body = (np.nonzero(painting.image[50, :, channel] > 200)[0].mean() for channel in (1, 2))
    assert (nose - body) * direction > 20


@pytest.mark.long
def test_a_crossing_car_keeps_its_look_and_tells_its_motion():
    video = np.stack([np.where(maps()[0] == CAR, ROAD, maps()[0])] * 14)
    for time, classes in enumerate(video):
        classes[60:80, 20 + 4 * time : 50 + 4 * time] = CAR
    first, *_, last = (image[66:76, 26 + 4 * time : 44 + 4 * time].astype(int) for time, image in enumerate(canvases(video)))
    assert first.std() > 10
    assert np.abs(first - last).mean() < 2
    assert last_of(video).flow[70, 87] == pytest.approx([-4, 0], abs=0.3)


def badged_car():
    classes, image = with_cars((60, 38, 100, 68)), np.zeros((*SIZE, 3), np.uint8)
    image[50:56, 76:84] = (255, 0, 0)
    return library_of([Photo(image, classes)])


def badges_in(painting):
    return sorted(area.box[::2].mean() for area in components(painting.image[..., 0] > 128))


def test_a_row_of_cars_is_drawn_as_whole_cars_that_hide_one_another():
    row = with_cars((100, 38, 156, 80), (72, 38, 104, 62), (56, 38, 75, 52))
    assert badges_in(Canvas(badged_car()).step(row)) == pytest.approx([65, 88, 128], abs=5)


def test_instances_divide_cars_abreast_and_their_ids_may_change():
    canvas, instances = Canvas(badged_car()), np.zeros(SIZE, int)
    for time in range(4):
        classes = with_cars((45 + time, 38, 105 + time, 62))
        instances[:, : 75 + time], instances[:, 75 + time :], instances[classes != CAR] = 2 * time, 2 * time + 1, 255
        painting = canvas.step(classes, instances)
    assert badges_in(painting) == pytest.approx([63, 93], abs=2)


def test_a_trembling_outline_does_not_reach_a_car():
    still, trembling = with_cars((60, 38, 110, 78)), with_cars((60, 38, 110, 78))
    trembling[50:56, 60:62] = ROAD
    first, second = (last_of(video).image.astype(int) for video in ([still, still], [still, trembling]))
    assert np.abs(first - second)[50:56, 61:63].max() < 30


def test_a_near_person_has_the_legs_of_the_label_map():
    classes = plain_street()
    classes[36:80, 70:86] = PEDESTRIAN
    classes[62:80, 75:81] = ROAD
    painting = last_of([classes], [Cutout(np.full((80, 28, 4), 255, np.uint8), PEDESTRIAN, 0, 0)])
    assert painting.labels[[50, 72, 72], [78, 78, 72]].tolist() == [PEDESTRIAN, ROAD, PEDESTRIAN]


def test_a_pole_is_round_and_has_a_soft_outline():
    mask = np.zeros(SIZE, bool)
    mask[10:60, 50:56] = True
    (layer,) = solids(CLASSES.index("pole"), mask, np.full(3, 100, np.float32))
    assert layer.colors[25, 2, 0] > 110 > 90 > layer.colors[25, 7, 0]
    assert 0 < layer.alpha[25, 1] < 0.5 < layer.alpha[25, 2] < 1
