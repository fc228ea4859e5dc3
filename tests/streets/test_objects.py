"""Signs and poles on a canvas: where they stand, and how they are followed."""

import numpy as np
import pytest

from tests.street_scenes import (
    CLASSES,
    SIZE,
    gray_photo,
    library_of,
    plain_street,
)
from vidgen.media.imaging.masks import Component
from vidgen.media.label_roles import Role
from vidgen.models.geometry.instances import instances_in
from vidgen.streets.canvas import Canvas
from vidgen.streets.drawing.solids import ROUND, solid
from vidgen.streets.library.library_file import Cutout

SIGN = len(CLASSES)


def with_signs(*boxes):
    classes = plain_street()
    for left, top, right, bottom in boxes:
        classes[top:bottom, left:right] = SIGN
    return classes


def paint_signs(video):
    """Paint with a red sign and a blue one, whose right halves are black."""
    pictures = [np.full((40, 40, 4), color, np.uint8) for color in ((200, 0, 0, 255), (0, 0, 200, 255))]
    for picture in pictures:
        picture[:, 20:, :3] = 0
    signs = [Cutout(picture, SIGN, number, 180) for number, picture in enumerate(pictures)]
    return list(map(Canvas(library_of([gray_photo()], signs, (*CLASSES, "sign"))).step, video))


@pytest.mark.long
def test_a_sign_keeps_its_look_and_leaves_the_frame_without_being_squeezed():
    first, *_, last = paint_signs([with_signs((left, 10, left + 20, 30)) for left in range(132, 152, 2)])
    assert last.image[20, 152:158] == pytest.approx(first.image[20, 134:140], abs=10)


@pytest.mark.long
def test_two_signs_that_come_to_touch_stay_two(monkeypatch):
    monkeypatch.setattr("vidgen.streets.drawing.casting.kinds_for", lambda *_: ("sign",))  # no distance explains their motion
    first, *_, last = paint_signs([with_signs((60, 10, 80, 30), (left, 10, left + 20, 30)) for left in range(84, 76, -1)])
    assert first.image[20, [65, 89]].argmax(axis=1).tolist() == last.image[20, [65, 83]].argmax(axis=1).tolist() in ([0, 2], [2, 0])


@pytest.mark.long
def test_a_sign_whose_labels_come_apart_stays_one():
    first, *_, last = paint_signs([with_signs((60, 10, 80, 30))] * 4 + [with_signs((60, 10, 69, 30), (70, 10, 80, 30))] * 4)
    assert last.image[20, [63, 67, 72, 77]] == pytest.approx(first.image[20, [63, 67, 72, 77]], abs=10)


@pytest.mark.long
def test_a_sign_that_comes_out_from_behind_something_fills_its_label():
    *_, last = paint_signs([with_signs((60, 10, right, 30)) for right in (*range(64, 80, 2), *[80] * 6)])
    assert Component.of(last.labels == SIGN).box == pytest.approx([60, 10, 80, 30], abs=3)


def test_a_rim_that_its_instance_misses_joins_it():
    mask, instances = with_signs((40, 40, 90, 70)) == SIGN, np.zeros(SIZE, int)
    instances[41:69, 41:89] = 3
    assert [one.num_pixels for one in instances_in(mask, instances, np.where(mask, Role.SIGN, Role.GROUND))] == [mask.sum()]


@pytest.mark.long
def test_a_traffic_light_is_green_until_the_camera_is_seen_to_wait():
    names, classes = (*CLASSES, "traffic light"), plain_street()
    classes[10:30, 100:108] = len(CLASSES)
    colors = [(200, 0, 0, 255), (0, 200, 0, 255)]
    lights = [Cutout(np.full((40, 16, 4), color, np.uint8), len(CLASSES), number, 180) for number, color in enumerate(colors)]
    first, *_, last = Canvas(library_of([gray_photo()], lights, names)).stream([(classes, None)] * 8)
    assert (first.image[20, 104].argmax(), last.image[20, 104].argmax()) == (1, 0)


def test_a_pole_is_round_and_has_a_soft_outline():
    mask = np.zeros(SIZE, bool)
    mask[10:60, 50:56] = True
    _, colors, alpha = solid(Component.of(mask), SIZE, np.full(3, 100, np.float32), ROUND)
    assert colors[25, 2, 0] > 110 > 90 > colors[25, 7, 0]
    assert 0 < alpha[25, 1] < 0.5 < alpha[25, 2] < 1
