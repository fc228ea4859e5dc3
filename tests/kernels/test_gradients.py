"""The kernels that training uses give the gradients of torch."""

import copy

import pytest
import torch
from torch import nn

from vidgen.kernels import compiler
from vidgen.networks import fast_convolution
from vidgen.networks.trainable_convolution import TrainableWinograd, accelerate_training

pytestmark = [
    pytest.mark.skipif(not compiler.is_supported(), reason="kernels need AVX2, on Linux or Windows"),
    pytest.mark.usefixtures("checked_kernels"),
]


@pytest.fixture(autouse=True)
def _small_layers_pay(monkeypatch):
    monkeypatch.setattr("vidgen.networks.trainable_convolution._LEAST_PRODUCTS", 0)


def gradients(function, x, parameters=(), *, penalty=False):
    x = x.clone().requires_grad_()
    result = function(x).mul_(0.5)
    loss = result.sin().sum()
    if penalty:
        loss = torch.autograd.grad(loss, x, create_graph=True)[0].square().sum()
    return result, *torch.autograd.grad(loss, [x, *parameters])


def assert_close(found, expected):
    assert not torch.equal(found[0], expected[0]), "the kernel was not used"
    for one, other in zip(found, expected, strict=True):
        assert (one - other).abs().max() < 1e-4 * other.abs().max()


def layers(**options):
    torch.manual_seed(0)
    plain = nn.Conv2d(43, 51, 3, padding=1, **options)
    accelerate_training(quick := copy.deepcopy(plain))
    return quick, plain


@pytest.mark.parametrize("shape", [(1, 43, 16, 16), (2, 43, 9, 23), (2, 43, 61, 70)])
@pytest.mark.parametrize("bias", [True, False])
@pytest.mark.parametrize("penalty", [False, True])
def test_a_convolution_has_the_same_gradients(shape, bias, penalty):
    both, x = layers(bias=bias), torch.randn(shape)
    assert_close(*(gradients(conv, x, conv.parameters(), penalty=penalty) for conv in both))


def test_gradients_repeat_bit_for_bit_on_several_threads():
    (conv, _), x = layers(), torch.randn(2, 43, 61, 70)
    torch.set_num_threads(3)
    torch.testing.assert_close(*(gradients(conv, x, conv.parameters()) for _ in range(2)), atol=0, rtol=0)


def test_a_frozen_convolution_passes_the_gradient_on():
    both, x = layers(), torch.randn(1, 43, 16, 16)
    assert_close(*(gradients(conv.requires_grad_(False), x) for conv in both))


def test_autocast_and_reflection_keep_the_ordinary_convolution():
    (quick, plain), x = layers(), torch.randn(1, 43, 16, 16)
    with torch.autocast("cpu"):
        assert torch.equal(quick(x), plain(x))
    assert type(layers(padding_mode="reflect")[0]) is nn.Conv2d


@pytest.mark.filterwarnings("ignore:.*torch.jit.trace")
def test_a_traced_convolution_works_on_other_inputs():
    (quick, plain), (example, x) = layers(), torch.randn(2, 1, 43, 16, 16)
    traced = torch.jit.trace(quick, example)
    assert "aten::_convolution" in str(traced.graph)
    torch.testing.assert_close(traced(x), plain(x))


def test_a_trained_convolution_can_be_prepared_for_use():
    conv, _ = layers()
    assert type(conv) is TrainableWinograd
    fast_convolution.accelerate(conv)
    assert type(conv) is fast_convolution.Winograd
