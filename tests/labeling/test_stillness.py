"""Frames of a fixed camera, compared with a painted one."""

import cv2
import numpy as np

from vidgen.labeling.stillness import PaintedView


def texture(seed, height, width, channels=1):
    cells = np.random.default_rng(seed).integers(70, 200, (height // 6, width // 6, channels), np.uint8).repeat(3 // channels, 2)
    return cv2.resize(cells, (width, height), interpolation=cv2.INTER_CUBIC)


SIZE = (192, 324)
GROUND, POST, WALKER = range(3)


def frame(walker, *, shift=0, light=1.0):
    picture = texture(0, 192, 360)[:, shift : shift + 324].copy()
    picture[20:190, 200 - shift : 204 - shift] = 240
    picture[80:140, walker : walker + 20] = texture(1, 60, 24, 3)[:, :20] // 4
    noise = np.random.default_rng(walker).normal(0, 2, picture.shape)
    return (light * picture + noise).clip(0, 255).astype(np.uint8)


def painting():
    """The walker is painted with some of the ground around him."""
    classes = np.full(SIZE, GROUND)
    classes[18:, 198:206], classes[76:144, 26:54], classes[:10] = POST, WALKER, -1
    return classes


def view():
    return PaintedView(frame(30), painting(), SIZE)


def test_what_looks_the_same_keeps_its_paint_in_another_light():
    known = view().compared(frame(120, light=0.85)).known(np.full(SIZE, WALKER))
    assert (known[20:190, 200:204] == POST).all()
    assert np.mean(known[150:, :190] == GROUND) > 0.98
    assert (known[:10] == -1).all()


def test_neither_a_subject_nor_the_place_that_it_has_left_keeps_it():
    known = view().compared(frame(120)).known(np.full(SIZE, GROUND))
    assert (known[80:140, 120:140] == -1).all()
    assert WALKER not in known


def test_the_ground_does_not_swallow_a_post_in_a_shadow():
    picture = frame(120)
    picture[50:70, 190:214] = cv2.convertScaleAbs(picture[50:70, 190:214], alpha=0.85)
    stillness = view().compared(picture)
    assert (stillness.known(np.full(SIZE, GROUND))[52:68, 200:204] == POST).all()
    assert (stillness.known(np.full(SIZE, WALKER))[54:66, 201:203] == -1).all()


def test_a_walker_behind_a_post_does_not_change_its_middle():
    picture = frame(120)
    picture[90:110, 186:218] = np.where(np.isin(np.arange(186, 218), range(199, 205))[:, None], picture[90:110, 186:218], 10)
    assert (view().compared(picture).known(np.full(SIZE, WALKER))[90:110, 201:203] == POST).all()


def test_a_change_speaks_for_the_classes_that_move():
    shares = np.float32([0.8, 0.05, 0.15])[:, None, None] * np.ones((96, 162), np.float32)
    best = view().compared(frame(120)).weighed(shares, (GROUND, POST, WALKER)).argmax(axis=0)
    assert (best[41:69, 61:69] == WALKER).all()
    assert not best[:, :56].any()


def test_a_camera_that_has_moved_tells_nothing():
    assert view().compared(frame(120, shift=3)) is None


def test_an_image_without_detail_tells_nothing():
    flat = np.full((*SIZE, 3), 90, np.uint8)
    assert PaintedView(flat, np.zeros(SIZE, int), SIZE).compared(flat) is None
