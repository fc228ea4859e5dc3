"""Edges, sizes and margins."""

import cv2
import numpy as np
import pytest

from vidgen.media import images
from vidgen.media.imaging import conditions


def test_the_edges_of_a_square_are_its_outline():
    pixels = np.zeros((32, 40, 3), np.uint8)
    pixels[8:24, 10:30] = (250, 200, 30)
    edges = conditions.canny_edges(pixels, 100, 200)
    rows, columns = np.nonzero(edges)
    assert edges.dtype == np.uint8
    assert set(np.unique(edges)) == {0, 255}
    assert (rows.min(), rows.max(), columns.min(), columns.max()) in {(7, 23, 9, 29), (8, 24, 10, 30), (7, 24, 9, 30)}
    assert not edges[12:20, 14:26].any()


def test_a_higher_threshold_leaves_fewer_edges(data_root):
    pixels = images.read_image(data_root / "camvid/images/0016E5/0016E5_07959.png")
    shares = [(conditions.canny_edges(pixels, low, 2 * low) > 0).mean() for low in (30, 100, 300)]
    assert shares == sorted(shares, reverse=True)
    assert 0.02 < shares[1] < 0.3


def test_resized_labels_hold_no_new_values_and_keep_their_places(data_root):
    labels = images.read_labels(data_root / "camvid/labels/0016E5/0016E5_07959.png")
    small = conditions.resize_labels(labels, (90, 120))
    assert set(np.unique(small)) <= set(np.unique(labels))
    assert (conditions.resize_labels(small, (360, 480)) == labels).mean() > 0.95
    for dtype in (np.uint8, np.uint16, np.int64):
        assert conditions.resize_labels(labels.astype(dtype), (45, 60)).dtype == dtype


def test_labels_take_the_pixel_whose_centre_is_nearest():
    assert conditions.resize_labels(np.arange(9)[None].repeat(2, 0), (1, 3)).tolist() == [[1, 4, 7]]
    assert conditions.resize_labels(np.arange(3)[None], (1, 6)).tolist() == [[0, 0, 1, 1, 2, 2]]


@pytest.mark.parametrize("size", [(24, 32), (96, 128), (48, 64)])
def test_a_resized_image_keeps_its_mean_colour(size):
    pixels = np.random.default_rng(0).integers(0, 256, (48, 64, 3), dtype=np.uint8)
    resized = conditions.resize_image(pixels, size)
    assert resized.shape == (*size, 3)
    assert resized.dtype == np.uint8
    assert np.abs(resized.mean((0, 1)) - pixels.mean((0, 1))).max() < 2


def test_nothing_that_was_generated_is_lost_by_enlarging(data_root):
    picture = images.read_image(data_root / "camvid/images/0016E5/0016E5_07959.png")
    small = conditions.resize_image(picture, (192, 256))
    enlarged = conditions.enlarge_generated(small, (360, 480))
    again = conditions.resize_image(enlarged, (192, 256))
    filtered = conditions.resize_image(conditions.resize_image(small, (360, 480)), (192, 256))
    assert enlarged.shape == (360, 480, 3)
    assert np.abs(again.astype(int) - small).mean() < 0.3 < np.abs(filtered.astype(int) - small).mean()
    assert cv2.PSNR(enlarged, picture) > cv2.PSNR(conditions.resize_image(small, (360, 480)), picture)


@pytest.mark.parametrize(
    ("small", "size"),
    [((18, 24), size) for size in [(19, 25), (41, 24), (50, 77), (144, 192)]]
    + [((37, 70), size) for size in [(38, 71), (41, 70), (100, 177), (296, 560)]],
)
def test_enlarging_equals_corrections_at_the_large_size(small, size):
    pixels = np.random.default_rng(0).integers(0, 256, (*small, 3), np.uint8)
    expected = np.zeros((*size, 3), np.float32)
    for _ in range(5):
        missing = pixels - cv2.resize(expected, small[::-1], interpolation=cv2.INTER_AREA)
        expected += cv2.resize(missing, size[::-1], interpolation=cv2.INTER_CUBIC)
    assert np.abs(conditions.enlarge_generated(pixels, size) - expected.clip(0, 255)).max() < 0.51


@pytest.mark.parametrize("value", [0, 255])
def test_enlarging_keeps_what_is_flat(value):
    assert (conditions.enlarge_generated(np.full((8, 12, 3), value, np.uint8), (13, 20)) == value).all()


@pytest.mark.parametrize("shape", [(3, 37, 50), (37, 50), (3, 32, 64)])
def test_padding_repeats_the_edge_to_the_right_and_below(shape):
    array = np.random.default_rng(0).integers(0, 256, shape, dtype=np.uint8)
    padded = conditions.pad_to_multiple(array, 16)
    height, width = shape[-2:]
    assert padded.shape[-2] % 16 == 0
    assert padded.shape[-1] % 16 == 0
    assert (padded[..., height:, :width] == array[..., -1:, :]).all()
    assert np.array_equal(padded[..., :height, :width], array)


def test_a_side_that_shrinks_is_averaged_although_the_other_grows() -> None:
    stripes = np.tile(np.uint8([240, 0, 0, 0])[:, None], (8, 8, 3))
    assert np.array_equal(conditions.resize_image(stripes, (10, 8)), np.full((10, 8, 3), 60))
