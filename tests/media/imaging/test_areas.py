"""Connected areas as objects."""

import cv2
import numpy as np
import pytest

from vidgen.media.imaging.areas import numbered_areas, values_of


def _plainly(labels):
    instances = np.full(labels.shape, -1)
    for label in np.unique(labels[labels >= 0]):
        _, areas, statistics, _ = cv2.connectedComponentsWithStats((labels == label).astype(np.uint8), connectivity=8)
        for number, area in enumerate(np.argsort(-statistics[1:, cv2.CC_STAT_AREA], kind="stable")):
            instances[areas == area + 1] = 1000 * label + min(number, 999)
    return instances


@pytest.mark.parametrize(("seed", "size"), list(enumerate([(1, 1), (1, 9), (9, 1), (31, 40), (32, 41), (160, 171)])))
@pytest.mark.mostly_long
def test_areas_are_numbered_by_size_and_equal_ones_as_opencv_finds_them(seed, size):
    labels = np.random.default_rng(seed).integers(-1, 6, size)
    for label in range(1, 6):  # each class begins at another row and column
        labels[:label][labels[:label] == label] = 0
        labels[:, : label // 2][labels[:, : label // 2] == label] = -1
    assert values_of(labels).tolist() == np.unique(labels).tolist()
    classes = {label: label for label in values_of(labels).tolist() if label >= 0}
    assert np.array_equal(numbered_areas(labels, classes), _plainly(labels))
    assert np.array_equal(numbered_areas(np.asfortranarray(labels), classes), _plainly(labels))
    assert np.array_equal(numbered_areas(labels), _plainly(labels))
