"""Distances to the borders of a mask."""

import cv2
import numpy as np
import pytest

from vidgen.media.shapes import border_distances


@pytest.mark.parametrize("area", [np.s_[8:20, 10:30], np.s_[:9, 25:], np.s_[:, :], np.s_[:0, :0], np.s_[5:30:7, 3:4]])
@pytest.mark.parametrize("window", [3, 5])
def test_the_depth_within_a_box_is_that_within_the_whole_map(area, window):
    mask = np.zeros((32, 40), bool)
    mask[area] = True
    inside, outside = (
        cv2.distanceTransform(side.astype(np.uint8), cv2.DIST_L2, window).clip(max=mask.size) for side in (mask, ~mask)
    )
    np.testing.assert_allclose(border_distances(mask, window), outside - inside + mask, atol=1e-4)
