"""Masks as people make them."""

import cv2
import numpy as np
import pytest
from PIL import Image

from vidgen.errors import InputError
from vidgen.media.masks import read_mask

GRAIN = cv2.GaussianBlur(np.random.default_rng(0).normal(0, 90, (64, 96)), (0, 0), 2)
PHOTO = (GRAIN[..., None] + (90, 140, 190)).astype(np.uint8)
PHOTO[44:52, 30:50] = 255  # foam
MARKED = np.zeros((64, 96), bool)
MARKED[32:, 16:80] = True


def filled(paint, canvas):
    return np.where(MARKED[..., None], paint, canvas).astype(np.uint8)


MASKS = {
    "white on black.png": filled((255,) * 3, 0),
    "white on black.jpg": filled((255,) * 3, 0),
    "dark red on black.png": filled((100, 0, 0), 0),
    "red on white.png": filled((255, 0, 0), 255),
    "one bit.png": MARKED,
    "ids.png": MARKED.astype(np.uint8),
    "ids in 16 bits.png": MARKED.astype(np.uint16),
    "black on a layer.png": filled((0, 0, 0, 255), 0),
    "white on a layer.png": filled(255, (255, 255, 255, 0)),
    "translucent on a layer.png": filled((255, 0, 0, 100), 0),
    "cut-out.png": np.dstack([PHOTO, filled(255, 0)]),
    "white on the photo.png": filled(255, PHOTO),
    "black on the photo.jpg": filled(0, PHOTO),
    "translucent on the photo.png": filled(PHOTO // 2 + (127, 0, 0), PHOTO),
}


@pytest.mark.parametrize("name", MASKS)
def test_a_mask_marks_what_was_painted(name, tmp_path):
    Image.fromarray(MASKS[name]).save(tmp_path / name)
    assert np.array_equal(read_mask(tmp_path / name, PHOTO), MARKED)


@pytest.mark.parametrize(
    ("pixels", "cause"),
    [
        (MARKED[:30], "96x30, but its image is 96x64"),
        (0 * PHOTO, "marks nothing"),
        (PHOTO, "marks nothing"),
        (PHOTO[::-1, :, ::-1], "is another photo"),
    ],
)
def test_what_is_no_mask_of_the_photo_is_refused(pixels, cause, tmp_path):
    Image.fromarray(pixels).save(tmp_path / "mask.png")
    with pytest.raises(InputError, match=cause):
        read_mask(tmp_path / "mask.png", PHOTO)
