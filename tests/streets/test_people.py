"""People on a canvas: how a group is divided, and how a picture takes a pose."""

from __future__ import annotations

import numpy as np
import pytest

from tests.street_scenes import PEDESTRIAN, gray_photo, library_of, plain_street
from vidgen.imaging.masks import components
from vidgen.streets.canvas import Canvas
from vidgen.streets.drawing.crowds import people_in, posed
from vidgen.streets.library.library_file import Cutout


def group(*lefts, size=(96, 160)):
    """People of 14x40 pixels, with heads of 4x8."""
    mask = np.zeros(size, bool)
    for left in lefts:
        mask[44:76, left : left + 14] = mask[36:44, left + 5 : left + 9] = True
    return mask


def heads_in(mask):
    return [area.box[::2].mean() for area in components(mask)]


def test_people_who_touch_are_divided_between_their_heads():
    mask = group(20, 31, 43, 100)
    people = people_in(mask)
    assert [heads_in(person[:44]) for person in people] == [[27], [38], [50], [107]]
    assert np.array_equal(np.sum(people, axis=0), mask)


def test_a_raised_arm_is_no_person():
    mask = group(20)
    mask[36:44, 32:34] = True
    assert len(people_in(mask)) == 1


def test_a_crowd_without_heads_is_several_people():
    mask = np.zeros((60, 160), bool)
    mask[10:50, 20:120] = True
    assert [person.any(axis=0).sum() for person in people_in(mask)] == [25] * 4


def test_noise_is_not_divided():
    specks = np.zeros((60, 160), bool)
    specks[::3, ::3] = True
    assert len(people_in(specks)) == 1


def test_a_picture_bends_to_the_outline():
    picture, leaning = np.zeros((40, 40, 4), np.uint8), np.zeros((40, 40), bool)
    picture[:, 15:25] = 255
    for row in range(40):
        leaning[row, 5 + row // 2 : 15 + row // 2] = True
    assert ((posed(picture, leaning)[..., 3] > 127) != leaning).mean() < 0.02
    assert posed(picture, np.zeros((40, 40), bool)) is picture


def test_each_person_of_a_group_is_drawn_with_a_head():
    shape = group(0)[36:76, :14]
    pixels = np.dstack([np.zeros((*shape.shape, 3), np.uint8), shape * np.uint8(255)])
    pixels[:8, :, 0] = 255
    classes = np.where(group(60, 71, 83), PEDESTRIAN, plain_street())
    image = Canvas(library_of([gray_photo()], [Cutout(pixels, PEDESTRIAN, 0)])).step(classes).image
    assert sorted(heads_in(image[..., 0] > image[..., 1] + 100.0)) == pytest.approx([67, 78, 90], abs=1.5)
