"""Operations on masks, and their association from frame to frame."""

import numpy as np
import pytest

from vidgen.media.imaging import masks
from vidgen.media.imaging.areas import flat_share
from vidgen.media.imaging.association import Association, associate, box_overlaps, mask_overlaps, shared_pixels


def _mask(*boxes, size=(20, 30)):
    mask = np.zeros(size, bool)
    for left, top, right, bottom in boxes:
        mask[top:bottom, left:right] = True
    return mask


def test_components_have_their_box_and_only_their_own_pixels():
    corner, dot = _mask((3, 5, 13, 6), (3, 5, 4, 15)), _mask((8, 9, 10, 11))
    first, second = masks.components(corner | dot)
    assert (first.box.tolist(), first.num_pixels) == ([3, 5, 13, 15], 19)
    assert np.array_equal(first.in_frame(corner.shape), corner)
    assert np.array_equal(second.in_frame(dot.shape), dot)
    assert len(masks.components(corner | dot, min_pixels=5)) == 1
    assert masks.components(_mask()) == []
    assert np.array_equal(masks.without_small(corner | dot, 5), corner)
    assert masks.Component.of(dot | _mask((1, 2, 2, 3))).box.tolist() == [1, 2, 10, 11]


def test_each_component_has_its_own_share():
    shares = masks.share_by_component(_mask((0, 0, 4, 4), (10, 0, 12, 2)), part=_mask((0, 0, 30, 1)))
    assert (shares[3, 3], shares[1, 11], shares[0, 6]) == (0.25, 0.5, 0)


def test_overlap_is_intersection_over_union():
    assert masks.overlap(_mask((0, 0, 4, 4)), _mask((2, 0, 6, 4))) == 1 / 3
    assert masks.overlap(_mask((0, 0, 4, 4)), _mask()) == 0
    assert masks.overlap(_mask(), _mask()) == 1


def test_distances_are_in_pixels():
    dot = _mask((10, 10, 11, 11))
    assert masks.distance_to(dot)[13, 14] == pytest.approx(5, rel=0.02)
    assert masks.distance_to(dot, rough=True)[[13, 10], 14] == pytest.approx([5, 4], rel=0.05)
    assert (masks.distance_to(_mask()) == masks.FAR_PIXELS).all()
    assert masks.grown(dot, 1).sum() == 5
    assert np.array_equal(masks.grown(_mask((2, 2, 9, 9)), -2), _mask((4, 4, 7, 7)))
    assert masks.feathered(dot, 3)[10, 10:15].tolist() == [1, 0.75, 0.5, 0.25, 0]
    assert masks.blurred(dot, 2)[10] @ np.ones(30) == pytest.approx(1 / np.sqrt(2 * np.pi * 2**2), rel=0.01)


def test_the_signed_distance_grows_outward_from_the_outline():
    distance, along_x, along_y = masks.signed_distance(_mask((0, 0, 15, 20)))[10, 10:19:4].T
    assert distance == pytest.approx([-4, 0, 4], abs=0.3)
    assert along_x == pytest.approx(1, abs=0.06)
    assert along_y == pytest.approx(0, abs=1e-4)
    assert np.isfinite(masks.signed_distance(_mask())).all()


def test_holes_take_the_nearest_known_value():
    values = np.arange(7)[None]
    known = np.isin(values, (0, 5))
    assert masks.nearest_filled(values, known).tolist() == [[0, 0, 0, 5, 5, 5, 5]]
    assert masks.nearest_filled(values, known, holes=values == 3).tolist() == [[0, 1, 2, 5, 4, 5, 6]]
    assert masks.nearest_filled(values, values < 0).tolist() == values.tolist() == [list(range(7))]


def test_boxes_and_the_masks_that_fill_them_overlap_alike():
    previous, current = [(0, 0, 4, 4), (20, 10, 24, 12)], [(2, 0, 6, 4), (10, 5, 12, 8), (20, 10, 24, 12)]
    expected = [[1 / 3, 0, 0], [0, 0, 1]]
    assert box_overlaps(np.array(previous), np.array(current)).tolist() == expected
    assert mask_overlaps(masks.components(_mask(*previous)), masks.components(_mask(*current))).tolist() == expected


def test_masks_within_the_same_box_need_not_share_pixels():
    corner, dot = _mask((3, 5, 13, 6), (3, 5, 4, 15)), _mask((8, 9, 10, 11))
    assert shared_pixels(masks.components(corner), masks.components(corner | dot)).tolist() == [[19, 0]]


def test_the_best_pairs_are_associated_first():
    overlaps = np.array([[0.5, 0.6, 0.0], [0.4, 0.0, 0.0], [0.0, 0.0, 0.1]])
    assert associate(overlaps, 0.2) == Association(previous=[1, 0, None], lost=[2])
    assert associate(overlaps, 0.2, may_split=True) == Association(previous=[0, 0, None], lost=[1, 2])


def test_a_frame_may_have_no_objects():
    one = masks.components(_mask((0, 0, 4, 4)))
    assert associate(mask_overlaps([], one)) == Association(previous=[None], lost=[])
    assert associate(mask_overlaps(one, [])) == Association(previous=[], lost=[0])
    assert box_overlaps(np.array([]), np.ones((2, 4))).shape == (0, 2)


def test_a_union_may_be_of_no_mask_and_the_frame_bounds_the_depth_of_one():
    left = np.arange(6) < np.full((5, 1), 2)
    assert not masks.union([], (5, 6)).any()
    assert masks.union([left, ~left], (5, 6)).all()
    assert masks.depth_inside(np.ones((5, 6), bool))[:, 2].tolist() == [1, 2, 3, 2, 1]


def test_rows_of_one_color_are_flat_sideways_only():
    rows = np.repeat(np.arange(5)[:, None], 6, axis=1)
    assert flat_share(rows) == 1
    assert flat_share(np.dstack([rows, rows, rows + (np.arange(6) >= 3)])) == 4 / 5


def test_closing_fills_a_narrow_gap_and_leaves_a_wide_one():
    mask = np.ones((9, 30), bool)
    mask[:, 5:8] = mask[:, 15:22] = False
    assert np.flatnonzero(~masks.closed(mask, 2).all(axis=0)).tolist() == list(range(15, 22))
