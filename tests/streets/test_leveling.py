"""Houses that lean in the footage stand upright in its look."""

import cv2
import numpy as np
import pytest

from tests.street_scenes import BUILDING, CLASSES, ROAD
from vidgen.media.label_roles import roles_of
from vidgen.streets.library.leveling import fit_tilt, leveled
from vidgen.streets.library.library_file import Photo


def test_the_tilt_is_fitted_in_spite_of_roofs():
    feet = np.tile(np.linspace(-0.4, 0.4, 20), 10)
    slopes = 0.03 + 0.5 * feet
    slopes[::7] = 0.45
    edges = np.stack([np.stack([feet + slopes * y, np.full_like(feet, y)], axis=1) for y in (-0.2, -0.1)], axis=1)
    assert fit_tilt(edges) == pytest.approx([0.03, 0.5], abs=0.01)


def street(convergence):
    image, classes = np.full((180, 320, 3), 60, np.uint8), np.full((180, 320), ROAD, np.uint8)
    classes[:126] = BUILDING
    for foot in range(20, 320, 20):
        top = foot - (foot - 160) * convergence * 120 / 320
        cv2.line(image, (foot, 120), (round(top), 0), (220, 220, 220), 5, cv2.LINE_AA)
    return Photo(image, classes)


def test_houses_that_lean_together_are_stood_upright():
    def lean(image):
        return np.abs(image[20, 40:280].astype(int) - image[100, 40:280]).mean()

    photos = [street(convergence=0.5)] * 4
    assert lean(leveled(photos, roles_of(CLASSES))[0].image) < 0.3 * lean(photos[0].image)


def test_footage_without_upright_edges_stays_as_it_is():
    photo = Photo(np.random.default_rng(0).integers(90, 92, (180, 320, 3), np.uint8), street(0).labels)
    (result,) = leveled([photo], roles_of(CLASSES))
    assert np.array_equal(result.image, photo.image)
    assert np.array_equal(result.labels, photo.labels)
