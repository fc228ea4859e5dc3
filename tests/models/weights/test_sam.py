"""SAM 2.1 gives what its published implementation gives, and its readings of a box are joined."""

import numpy as np
import pytest
from skimage import data

from vidgen.models.weights import hub
from vidgen.models.weights.sam import BOTTOM_RIGHT, INSIDE, TOP_LEFT, Proposal, with_all_limbs

# The score, the mean logit, one logit, and the first number of the pointer, from the layers of Sam2VideoModel in transformers 5.27.
EXPECTED = [
    [0.7022, -2.6123, 3.1235, 0.8434],
    [0.4425, -6.5156, -2.4790, 1.0770],
    [0.7064, -4.4322, -0.2448, 0.8413],
    [0.9793, -5.1713, 2.9277, 1.7286],
    [0.9820, -1.2210, 15.7109, 1.3890],
    [0.9799, -2.1686, 14.3199, 1.0850],
]


@pytest.mark.long
def test_a_click_a_box_and_two_steps_of_tracking_give_the_numbers_of_transformers(real_weights):
    sam = hub.load(hub.SAM)
    whole = sam.embed(data.astronaut())
    shifted = sam.embed(np.ascontiguousarray(data.astronaut()[20:, 30:]))
    clicked = sam.outline(whole, [(0.4, 0.6, INSIDE)])
    (boxed,) = sam.outline(whole, [(0.05, 0.03, TOP_LEFT), (0.7, 1, BOTTOM_RIGHT)])
    prompted = sam.remember(whole, (boxed.logits > 0).astype(np.float32))
    first = sam.find(shifted, prompted, [])
    tracked = sam.remember(shifted, (first.logits > 0).astype(np.float32), first.pointer)
    second = sam.find(whole, prompted, [tracked, prompted, tracked])
    found = [[one.score, one.logits.mean(), one.logits[60, 50], float(one.pointer[0])] for one in (*clicked, boxed, first, second)]
    assert np.array(found) == pytest.approx(np.array(EXPECTED), rel=0.01, abs=0.02)


def test_a_mask_gains_the_limbs_of_other_readings_but_not_a_neighbor():
    body, head, tail, neighbor = np.zeros((4, 20, 40), bool)
    body[5:15, 5:15], head[2:5, 12:16], tail[6:8, 1:5], neighbor[5:15, 20:30] = True, True, True, True
    readings = np.where([body, body | head, body | tail, body | neighbor], 8.0, -8.0)
    whole = with_all_limbs(Proposal(readings[0], 0.9, None), readings)
    assert np.array_equal(whole.logits > 0, body | head | tail)
