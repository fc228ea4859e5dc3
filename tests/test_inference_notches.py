"""A hand lets go of a cup before a plain wall, where nothing tells how the camera moves."""

import functools

import cv2
import numpy as np
from safetensors.numpy import load, save

from tests.test_inference_passing_plates import STORED, film, packed
from tests.test_media_occlusions import CUP, HAND, NUM_FRAMES, WALL, filmed
from vidgen.inference.notches import without_notches
from vidgen.inference.originals import Originals
from vidgen.media.footage import Footage
from vidgen.media.images import read_picture


@functools.cache
def content():
    return packed([filmed(time) for time in range(NUM_FRAMES)])


def removal(content, count=3):
    return film(content, *([filmed(time, hand=hand)[0] for time in range(count)] for hand in (False, True)))


def test_the_cup_goes_on_where_the_thumb_was_and_the_wall_where_the_arm_was():
    for time, frame in enumerate(removal(content())):
        apart, x = cv2.absdiff(frame, filmed(time, hand=False)[1]), 56 + 5 * time
        assert apart[42:54, x + 14 : x + 37].mean() < 12
        assert apart[34:66, x + 44 :].mean() < 4


def test_subjects_before_a_plain_wall_are_no_surfaces_since_revision_10():
    older = Footage(save({**load(content()), "revision": np.array([9])}), "the model")
    assert (Footage(content(), "the model").surfaces, older.surfaces) == ([WALL], [WALL, CUP, HAND])


def test_only_the_wall_is_behind_a_subject():
    labels = filmed()[0]
    behind = Originals(Footage(content(), "the model")).behind(labels, labels == HAND)
    assert (behind[labels == HAND] == WALL).all()


def test_what_is_painted_onto_an_object_is_no_notch():
    (real, picture), labels = filmed(), filmed(hand=False)[0]
    labels[34:66, 96:130] = CUP
    _, notches = without_notches(picture, labels, real == labels, [CUP])
    assert notches[44:52, 72:94].all()
    assert not notches[:, 100:].any()


def test_stored_footage_shows_a_removal_as_it_did():
    frame = removal((STORED / "cup-10.safetensors").read_bytes())[-1]
    assert cv2.absdiff(frame, read_picture(STORED / "expected" / "cup-10.png")).mean() < 0.1
