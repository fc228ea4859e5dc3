"""Sprites and poles on a canvas: where they stand, and how they are followed."""

from __future__ import annotations

import numpy as np
import pytest

from tests.street_scenes import (
    CAR,
    CLASSES,
    PEDESTRIAN,
    ROAD,
    SIZE,
    gray_photo,
    library_of,
    plain_street,
)
from vidgen.imaging.masks import components
from vidgen.streets.canvas import Canvas
from vidgen.streets.drawing.blobs import blobs_of
from vidgen.streets.drawing.placement import overlaps, proposals
from vidgen.streets.drawing.solids import solids
from vidgen.streets.drawing.tracking import Track, geman_mcclure_weights
from vidgen.streets.library.library_file import Cutout


def with_cars(*boxes):
    classes = plain_street()
    for left, top, right, bottom in np.rint(boxes).astype(int):
        classes[top:bottom, left:right] = CAR
    return classes


def last_of(video, cutouts):
    canvas = Canvas(library_of([gray_photo()], cutouts))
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


def test_a_traffic_light_is_green_until_the_camera_is_seen_to_wait():
    names, classes = (*CLASSES, "traffic light"), plain_street()
    classes[10:30, 100:108] = len(CLASSES)
    colors = [(200, 0, 0, 255), (0, 200, 0, 255)]
    lights = [Cutout(np.full((40, 16, 4), color, np.uint8), len(CLASSES), number, 180) for number, color in enumerate(colors)]
    first, *_, last = Canvas(library_of([gray_photo()], lights, names)).stream([(classes, None)] * 8, look_ahead=0)
    assert (first.image[20, 104].argmax(), last.image[20, 104].argmax()) == (1, 0)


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
