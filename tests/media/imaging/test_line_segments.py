"""Straight edges in an image."""

import numpy as np
import pytest

from vidgen.media.imaging.line_segments import line_segments


def test_a_plain_image_has_no_segment_and_an_edge_is_one():
    image = np.zeros((40, 60, 3), np.uint8)
    assert line_segments(image).shape == (0, 2, 2)
    image[:, 30:] = 200
    ((columns, rows),) = line_segments(image).transpose(0, 2, 1)
    assert columns == pytest.approx([29.5, 29.5], abs=0.5)
    assert np.ptp(rows) > 35
