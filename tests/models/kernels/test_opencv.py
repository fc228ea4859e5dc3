"""OpenCV gives the result of the torch code that it replaces."""

from unittest.mock import Mock

import pytest
import torch

from vidgen.models.kernels import choice, opencv
from vidgen.models.networks import planes
from vidgen.models.networks.warps import warp_bicubic, warp_bilinear, warp_nearest
from vidgen.models.vid2vid.blocks.anchor import Anchor

any_size = pytest.mark.parametrize("size", [(1, 1), (8, 16), (21, 43)])
WARPS = [warp_nearest, warp_bilinear, warp_bicubic]


@pytest.fixture
def compare(monkeypatch):
    monkeypatch.delenv("VIDGEN_KERNELS", raising=False)
    monkeypatch.setattr(choice, "LEAST_VALUES", 0)
    monkeypatch.setattr(opencv, "cv2", cv2 := Mock(wraps=opencv.cv2, BORDER_REPLICATE=opencv.cv2.BORDER_REPLICATE))
    torch.manual_seed(0)

    def check(function, *arguments, by_opencv=True):
        cv2.reset_mock()
        with torch.no_grad():
            expected = function(*arguments)
        assert not cv2.mock_calls
        with torch.inference_mode():
            found = function(*arguments)
        assert bool(cv2.mock_calls) == by_opencv
        torch.testing.assert_close(found, expected, atol=5e-5, rtol=0, equal_nan=True)

    return check


@any_size
@pytest.mark.parametrize("warp", WARPS)
def test_images_are_warped_within_the_frame_and_beyond(compare, warp, size):
    image, flow = torch.rand(2, 4, *size) * 2 - 1, (24 * torch.randn(2, 2, *size)).round() / 4 + 0.1
    compare(warp, image[:, 1:], flow)
    compare(warp, image, flow / 8)
    compare(warp, image[:, 1:].to(memory_format=torch.channels_last), flow.to(memory_format=torch.channels_last))


@pytest.mark.parametrize("wrong", [torch.nan, torch.inf, -torch.inf, 1e30, -3e9])
def test_a_flow_that_has_diverged_reads_nothing_outside_the_image(compare, wrong):
    flow = torch.where(torch.rand(1, 2, 9, 11) < 0.3, wrong, 0.25)
    image = torch.rand(1, 3, 9, 11)
    compare(warp_nearest, image, flow)
    compare(warp_bicubic, image, flow)
    compare(warp_bilinear, image, flow, by_opencv=bool(flow.isfinite().all()))


def test_an_image_that_is_too_wide_for_opencv_is_warped_by_torch(compare):
    for width in (opencv.MAX_SIDE, opencv.MAX_SIDE + 1):
        compare(warp_nearest, torch.rand(1, 1, 2, width), torch.ones(1, 2, 2, width), by_opencv=width == opencv.MAX_SIDE)


@any_size
@pytest.mark.parametrize("factor", [2, 4])
def test_planes_are_enlarged(compare, factor, size):
    compare(planes.enlarge, torch.rand(2, 3, *size), factor)


@any_size
def test_the_past_is_clamped_to_its_new_neighbors(compare, size):
    compare(planes.clamp_to_neighbors, torch.randn(2, 3, *size), torch.rand(2, 3, *size))


def test_an_anchor_blends_its_pixels_with_the_previous_frame(compare):
    previous, flow = torch.rand(2, 3, 9, 11), torch.randn(2, 2, 9, 11)
    anchor = Anchor.none(previous.flip(1))._replace(flow=flow.flip(2), known=torch.randn(2, 1, 9, 11).clamp(0, 1))
    compare(anchor.fetch, previous, flow)


def test_kernels_can_be_turned_off(compare, monkeypatch):
    monkeypatch.setenv("VIDGEN_KERNELS", "0")
    compare(warp_bicubic, torch.rand(1, 3, 9, 11), torch.randn(1, 2, 9, 11), by_opencv=False)
