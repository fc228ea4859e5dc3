"""Rendered pairs for flow estimators."""

import numpy as np
import pytest

from flow.synthetic import Scenes
from vidgen.data.rendered.flow_pairs import held_out_pairs, training_pairs
from vidgen.media.imaging.motion import warp

pytestmark = pytest.mark.long


def test_all_looks_share_a_flow_that_takes_the_earlier_frame_to_the_later():
    pairs = dict(held_out_pairs(1))
    assert list(pairs) == ["frames", "labels", "lines"]
    assert all(pair.flow is pairs["frames"].flow for pair in pairs.values())
    assert set(np.unique(pairs["lines"].first)) == {0, 255}
    now, before, flow, is_visible = pairs["frames"]
    moved, still = (np.abs(now.astype(int) - other)[is_visible].mean() for other in (warp(before, np.float32(flow)), before))
    assert moved < 0.6 * still


def test_training_pairs_are_large_enough_for_their_crops():
    pairs = training_pairs(1, 272, 64)
    assert len(pairs) == 9
    assert Scenes(272, 64, known_pairs=pairs, known_share=1).batch(0, 2).first.shape == (2, 3, 272, 64)
