"""The compiled dense inverse search finds the flow that OpenCV finds."""

import cv2
import numpy as np
import pytest
import torch

from flow.engines import create_engine
from vidgen.kernels import compiler, engines, variational

pytestmark = [
    pytest.mark.skipif(not compiler.is_supported(), reason="kernels need AVX2, on Linux or Windows"),
    pytest.mark.usefixtures("checked_kernels"),
]


def zooming(size, num_frames=2):
    """A texture that leaves the image on all sides, uint8 [H,W] for each frame."""
    texture = cv2.resize(
        np.random.RandomState(0).rand(*(side // 3 + 2 for side in size)), size[::-1], interpolation=cv2.INTER_CUBIC
    )
    moves = (cv2.getRotationMatrix2D((size[1] / 3, size[0] / 3), 0.5 * index, 1 + 0.03 * index) for index in range(num_frames))
    return [
        (40 + 170 * cv2.warpAffine(texture, move, size[::-1], borderMode=cv2.BORDER_REFLECT)).astype(np.uint8) for move in moves
    ]


def images(*pictures):
    return [torch.from_numpy(picture).expand(1, 3, -1, -1) / 127.5 - 1 for picture in pictures]


@pytest.fixture
def compiled():
    assert engines.cache_key("dis").endswith("compiled")
    return engines.create_engine("dis")


@pytest.mark.parametrize("size", [(5, 9), (16, 16), (21, 43), (17, 130), (130, 18), (99, 161)])
@pytest.mark.long
def test_the_flow_is_that_of_opencv_on_any_number_of_threads(compiled, size):
    pair = images(*zooming(size))
    expected, found = create_engine("dis")(*pair), compiled(*pair)
    assert expected.abs().mean() > 0.02
    assert (found - expected).abs().mean() < 2e-4
    torch.set_num_threads(3)
    assert torch.equal(compiled(*pair), found)


@pytest.mark.parametrize("size", [(8, 8), (9, 17), (30, 47)])
def test_every_pixel_is_refined_as_in_opencv(size):
    first, second = zooming(size)
    start = np.random.RandomState(1).randint(-8, 8, (*size, 2)).astype(np.float32) / 8
    refinement = cv2.VariationalRefinement.create()
    refinement.setEpsilon(0.01)
    found = variational.refined(*(torch.from_numpy(each).float() for each in (first, second, start.transpose(2, 0, 1))), 5)
    np.testing.assert_allclose(found.permute(1, 2, 0), refinement.calc(first, second, start.copy()), atol=1e-4)


def test_what_stands_still_has_no_flow_at_all(compiled):
    for picture in (zooming((40, 50))[0], np.zeros((40, 50), np.uint8), np.full((40, 50), 255, np.uint8)):
        assert not compiled(*images(picture, picture)).any()


def test_images_without_a_match_give_finite_flow(compiled):
    y, x = np.mgrid[:48, :70]
    noise = np.random.RandomState(0).rand(48, 70) < 0.5
    pictures = [(255 * each).astype(np.uint8) for each in (x > y, x % 8 < 4, y > 20, (x + y) % 2, x < 0, noise)]
    for first, second in zip(pictures, np.roll(pictures, 1, axis=0), strict=True):
        assert compiled(*images(first, second)).abs().max() < 70
