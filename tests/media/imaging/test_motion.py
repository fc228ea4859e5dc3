"""Flow between arrays, its confidence, and the rule for cuts."""

import numpy as np
import pytest
import torch

from flow import warp as tensors
from flow.consistency import Tolerance
from tests.scenes import texture
from vidgen.media.imaging import motion
from vidgen.media.imaging.cuts import CutRule, find_cuts

IMAGE = texture((80, 120), (120, 120, 120), 0)


def _uniform(dx, dy):
    return np.full((20, 30, 2), (dx, dy), np.float32)


def test_inconsistency_is_the_squared_miss_over_what_is_tolerated():
    assert Tolerance(0.5, relative=0.01).inconsistency((3, 4), (-3, 0)) == pytest.approx(16 / (0.01 * (25 + 9) + 0.5))


def test_arrays_and_tensors_are_checked_alike():
    forward, backward = np.random.default_rng(0).normal(size=(2, 20, 30, 2)).astype(np.float32)
    forward = forward.round()  # OpenCV rounds other places to a 32nd of a pixel
    expected = tensors.inconsistency(*(torch.from_numpy(flow).permute(2, 0, 1)[None] for flow in (forward, backward)), Tolerance())
    assert motion.inconsistency(forward, backward, Tolerance()) == pytest.approx(expected[0, 0].numpy(), abs=1e-3)


def test_confidence_needs_the_way_back_and_a_place_in_the_image():
    agreeing = motion.confidence(_uniform(6, 0), _uniform(-6, 0))
    assert (agreeing[:, :22] == 1).all()
    assert not agreeing[:, 26:].any()
    assert motion.confidence(_uniform(6, 0), _uniform(0, 0)).max() < 0.01


def test_a_shift_is_found_both_ways():
    forward, backward = motion.flow_both_ways(IMAGE[:, 4:], IMAGE[:, :-4])
    assert np.median(forward.flow, axis=(0, 1)) == pytest.approx([4, 0], abs=0.3)
    assert np.median(backward.flow, axis=(0, 1)) == pytest.approx([-4, 0], abs=0.3)
    assert np.median(forward.confidence) > 0.9


@pytest.mark.parametrize("size", [(1, 1), (9, 40), (40, 70), (80, 119)])
def test_flow_does_not_depend_on_what_was_estimated_before(size):
    pair = IMAGE[: size[0], : size[1]], IMAGE[: size[0], 1 : size[1] + 1]
    first, again = motion.rough_flow(*pair), motion.rough_flow(*pair)
    assert first.shape == (*size, 2)
    assert np.array_equal(first, again)


def test_a_cut_is_both_large_and_sudden():
    rule = CutRule(min_change=20, suddenness=3)
    assert rule.holds(np.array([19, 21, np.nan]), usual=2).tolist() == [False, True, False]
    assert rule.holds(np.array([21, 31]), usual=10).tolist() == [False, True]


def test_another_scene_is_a_cut_and_a_flash_is_none():
    other, white = texture((80, 120), (40, 90, 40), 1), np.full_like(IMAGE, 255)
    assert find_cuts([IMAGE] * 4 + [white] + [IMAGE] * 4 + [other] * 4) == [9]
