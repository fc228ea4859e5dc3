"""The shortcuts of inference give the results of torch's convolution."""

import copy

import pytest
import torch
from torch import nn

from flow.warp import warp
from vidgen.models.kernels import choice
from vidgen.models.networks import fast_convolution as fast
from vidgen.models.networks import onednn
from vidgen.models.networks.compact import CompactGenerator, LabelWindow
from vidgen.models.networks.compact_layers import Sum
from vidgen.models.networks.encoding import one_hot
from vidgen.models.networks.layers import beside, tiles_of
from vidgen.models.vid2vid.blocks.anchor import Anchor
from vidgen.models.vid2vid.generators.compact import ClipGenerator, PastRules
from vidgen.models.vid2vid.generators.published import CompositeGenerator
from vidgen.models.vid2vid.recurrence import compose

pytestmark = pytest.mark.skipif(not (onednn.is_available() and choice.is_wanted()), reason="needs oneDNN on x86, and kernels")


@pytest.fixture(autouse=True)
def _kernels_take_small_tensors(monkeypatch):
    monkeypatch.setattr(choice, "LEAST_VALUES", 0)


def _pair(inputs, outputs, side, **options):
    torch.manual_seed(0)
    plain = nn.Conv2d(inputs, outputs, side, padding=side // 2, **options)
    quick = copy.deepcopy(plain)
    fast.accelerate(quick)
    return plain, quick


def _assert_same(plain, quick, x):
    with torch.inference_mode():
        assert quick.applies(x)
        torch.testing.assert_close(quick(x), plain(x), atol=5e-5, rtol=0)


@pytest.mark.parametrize("size", [(16, 16), (61, 47), (4, 131)])
@pytest.mark.parametrize(("layer", "options"), [((48, 40, 3), {}), ((8, 5, 1), {}), ((8, 5, 3), {"stride": 2, "bias": False})])
def test_any_size_and_stride_gives_the_same_result(layer, options, size):
    _assert_same(*_pair(*layer, **options), torch.randn(2, layer[0], *size))


@pytest.mark.parametrize(
    ("layer", "options"), [((8, 8, 3), {"padding_mode": "reflect"}), ((8, 8, 3), {"groups": 2}), ((512, 512, 3), {})]
)
def test_unusual_and_large_layers_stay_as_they_are(layer, options):
    assert type(_pair(*layer, **options)[1]) is nn.Conv2d


def test_a_small_layer_that_the_levels_of_a_pyramid_share_is_prepared_once_for_each(monkeypatch):
    (plain, quick), prepared_sides, packed = _pair(8, 8, 1), [], onednn.packed

    def counted(weight, bias, size, **options):
        prepared_sides.append(size[0])
        return packed(weight, bias, size, **options)

    monkeypatch.setattr(onednn, "packed", counted)
    for side in (12, 24, 48, 12, 24, 48, 16, 12):
        _assert_same(plain, quick, torch.randn(1, 8, side, side))
    assert prepared_sides == [12, 24, 48, 16, 12], "a fourth size displaces the others"


def test_a_layer_that_has_run_can_be_copied():
    (plain, quick), x = _pair(48, 48, 3), torch.randn(1, 48, 16, 16)
    _assert_same(plain, quick, x)
    _assert_same(plain, copy.deepcopy(quick), x)


@pytest.mark.parametrize("share", [0.0, 0.2, 0.7, 1.0])
@pytest.mark.parametrize("usual", [0.0, 1.0])
def test_an_anchor_fetches_the_same_pixels_if_only_some_are_sampled_twice(usual, share):
    torch.manual_seed(0)
    previous, flow = torch.rand(1, 3, 24, 32) * 2 - 1, 3 * torch.randn(1, 2, 24, 32)
    known = torch.where(torch.rand(1, 1, 24, 32) < share, usual, torch.rand(1, 1, 24, 32))
    anchor = Anchor.none(previous.flip(1))._replace(flow=flow.flip(2), known=known)
    expected = anchor.fetch(previous, flow)
    with torch.inference_mode():
        torch.testing.assert_close(anchor.fetch(previous, flow), expected)


def test_a_renewed_anchor_fetches_the_previous_frame():
    torch.manual_seed(0)
    previous, flow, known = torch.rand(1, 3, 24, 32) * 2 - 1, 3 * torch.randn(1, 2, 24, 32), torch.rand(1, 1, 24, 32)

    def fetched():
        return Anchor.none(previous.flip(1)).moved(previous, flow, known, 8).fetch(previous, flow)

    expected = fetched()
    with torch.inference_mode():
        torch.testing.assert_close(fetched(), expected)


@pytest.mark.parametrize("side", [1, 2, 4, 8])
@pytest.mark.parametrize("dtype", [torch.float32, torch.int32, torch.bfloat16])
def test_tiles_keep_every_bit_of_any_view(side, dtype):
    x = (1000 * torch.randn(2, 4, 16, 32)).to(dtype)
    views = (x, x[:, 1:], x[:1, :1, :side, :side], x[..., 1:25], x[..., ::2], x.contiguous(memory_format=torch.channels_last))
    for view in views:
        assert torch.equal(tiles_of(view, side), nn.functional.pixel_unshuffle(view, side).permute(0, 2, 3, 1))


def test_new_weights_take_effect_and_training_is_untouched():
    (plain, quick), x = _pair(96, 96, 3), torch.randn(1, 96, 16, 16)
    _assert_same(plain, quick, x)
    plain.reset_parameters()
    quick.load_state_dict(plain.state_dict())
    _assert_same(plain, quick, x)
    for layer in (plain, quick):
        nn.init.ones_(layer.bias)
    _assert_same(plain, quick, x)
    assert torch.equal(quick(x), plain(x))


def test_the_compact_generator_draws_the_same_image():
    torch.manual_seed(0)
    network, window = CompactGenerator(5), LabelWindow(torch.randint(5, (1, 1, 64, 80)))
    with torch.inference_mode():
        before = network(window)
        fast.accelerate(network)
        torch.testing.assert_close(network(window), before, atol=2e-4, rtol=0)


@pytest.mark.parametrize(
    ("num_extras", "widths", "use_foreground"),
    [(0, (16, 24, 40, 48, 64), True), (0, (16, 24, 40, 48, 64), False), (2, (16, 24, 40), True)],
)
@pytest.mark.long
def test_the_lean_generator_continues_a_video_as_in_training(num_extras, widths, use_foreground):
    torch.manual_seed(0)
    blocks, rules = (0, *[1] * (len(widths) - 1)), PastRules(anchor_frames=2, moving_noise=True)
    network = ClipGenerator(
        5, num_extras, widths, blocks, rules, num_condition_frames=2, num_past_frames=1, lean=True, use_foreground=use_foreground
    )
    fast.accelerate(network)
    labels = torch.randint(-1, 5, (1, 1, 8, 10)).repeat_interleave(8, 2).repeat_interleave(8, 3)
    window = LabelWindow(torch.cat([labels, labels.roll(2, 3)], 1), torch.rand(1, 4, 64, 80) if num_extras else None)
    past, anchor, foreground = torch.zeros(1, 3, 64, 80), None, (labels == 1).float()
    for _ in range(3):
        with torch.no_grad():
            expected = network(window, past, anchor=anchor, foreground_mask=foreground)
        with torch.inference_mode():
            found = network(window, past, anchor=anchor, foreground_mask=foreground)
        results = [(compose(each).frame, each.flow, each.mask, each.memory) for each in (found, expected)]
        torch.testing.assert_close(*results, atol=2e-3, rtol=0)
        past, anchor = compose(expected).frame, Anchor.in_memory(expected.memory)


@pytest.mark.parametrize("size", [(12, 16), (150, 190)])
def test_a_sum_is_narrowed_within_its_layers_and_follows_new_weights(size):
    (wide, quick_wide), (small, quick_small), (narrow, quick_narrow) = _pair(48, 48, 3), _pair(8, 48, 1), _pair(48, 16, 1)
    start, x, y = (torch.randn(2, channels, *size) for channels in (48, 48, 8))
    pending = Sum(start).plus(quick_wide, x).plus(quick_small, y)
    for _ in range(2):
        with torch.inference_mode():
            torch.testing.assert_close(pending.narrowed(quick_narrow), narrow(start + wide(x) + small(y)), atol=5e-5, rtol=0)
        narrow.reset_parameters()
        quick_narrow.load_state_dict(narrow.state_dict())
    assert torch.equal(pending.narrowed(quick_narrow), narrow(start + wide(x) + small(y)))


@pytest.mark.parametrize("size", [(1, 1), (13, 18)])
def test_warping_gives_the_same_bits_in_inference(size):
    image, flow = torch.rand(2, 3, *size), 9 * torch.randn(2, 2, *size)
    flow[0, 0, 0, 0], flow[1, 1, 0, 0] = torch.nan, torch.inf
    expected = warp(image, flow)
    with torch.inference_mode():
        torch.testing.assert_close(warp(image, flow), expected, atol=0, rtol=0, equal_nan=True)


@pytest.mark.parametrize("num_classes", [1, 30])
def test_the_published_generator_draws_the_same_first_frame(num_classes):
    torch.manual_seed(0)
    network = CompositeGenerator(30, 6, 24, 2, 2).eval().to(memory_format=torch.channels_last)
    condition = one_hot(torch.randint(num_classes, (1, 2, 64)).repeat_interleave(32, 1), 30)
    with torch.inference_mode():
        before = network(condition, torch.zeros(1, 6, 64, 64)).image
        fast.accelerate(network)
        torch.testing.assert_close(network(condition, torch.zeros(1, 6, 64, 64)).image, before, atol=2e-3, rtol=0)


def test_a_part_of_one_channel_leaves_a_concatenation_in_the_layout_of_convolutions():
    parts = torch.rand(1, 4, 6, 8), torch.rand(1, 1, 6, 8), torch.rand(8).expand(1, 1, 6, 8)
    joined = beside(*parts)
    assert joined.is_contiguous(memory_format=torch.channels_last)
    assert torch.equal(joined, torch.cat(parts, dim=1))
