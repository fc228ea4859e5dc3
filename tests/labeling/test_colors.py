"""The colors of a frame correct what the head and the motion say about it."""

import cv2
import numpy as np
import torch

from vidgen.labeling.colors import by_colors
from vidgen.labeling.motion import sameness


def overshot():
    """The shares of two classes whose border is three pixels too far right of column 60."""
    left = cv2.GaussianBlur((np.indices((128, 128))[1] < 63).astype(np.float32), (0, 0), 4)
    return np.stack([left, 1 - left])


def test_a_doubtful_border_moves_to_where_the_color_changes():
    pixels = np.full((256, 256, 3), (40, 140, 40), np.uint8)
    pixels[:, :120] = (200, 60, 40)  # the same gray
    shares = by_colors(overshot(), pixels)
    assert np.allclose(shares.sum(axis=0), 1)
    assert (shares.argmax(axis=0) == 0).sum(axis=1).max() <= 61


def test_it_stays_where_colors_say_nothing():
    shares = by_colors(overshot(), np.full((256, 256, 3), 90, np.uint8))
    assert np.array_equal(shares.argmax(axis=0), overshot().argmax(axis=0))


def test_certain_shares_are_left_alone():
    shares = np.stack([np.ones((9, 9), np.float32), np.zeros((9, 9), np.float32)])
    assert np.array_equal(by_colors(shares, np.random.default_rng(0).integers(0, 256, (18, 18, 3), np.uint8)), shares)


def test_what_a_subject_uncovers_is_not_the_same_as_the_subject():
    now, then = torch.zeros(2, 1, 3, 16, 32)
    then[..., 8:16], now[..., 12:20] = 1, 1
    flow = torch.zeros(1, 2, 16, 32)
    flow[:, 0, :, 12:20] = -4
    same = sameness(now, then, flow, 0.1)
    assert same[..., 14:18].min() > 0.99
    assert same[..., 8:12].max() < 0.01
