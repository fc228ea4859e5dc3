"""A GPU is tried before it is chosen."""

from types import SimpleNamespace

import pytest
import torch

from vidgen.errors import ConfigError
from vidgen.models.runtime import Runtime, bf16_is_fast, device_fault


@pytest.fixture
def virtual_mac(monkeypatch):
    """PyTorch calls mps available, but cannot put a tensor there."""
    move = torch.Tensor.to

    def to(tensor, device):
        if device.type == "mps":
            raise RuntimeError("MPS backend out of memory\nUse PYTORCH_MPS_HIGH_WATERMARK_RATIO")
        return move(tensor, device)

    monkeypatch.setattr(torch.cuda, "is_available", lambda: False)
    monkeypatch.setattr(torch.backends.mps, "is_available", lambda: True)
    monkeypatch.setattr(torch.Tensor, "to", to)
    monkeypatch.setattr("vidgen.models.runtime.device_fault", device_fault.__wrapped__)


def test_a_gpu_that_does_not_work_is_not_chosen(virtual_mac, caplog):
    assert Runtime.choose().device.type == "cpu"
    assert caplog.messages == ["the device mps does not work (MPS backend out of memory); using the CPU"]


def test_a_gpu_that_does_not_work_is_refused_if_it_is_named(virtual_mac):
    with pytest.raises(ConfigError, match=r"mps: does not work.*out of memory"):
        Runtime.choose("mps")


@pytest.mark.parametrize(("factor", "works"), [(1.001, True), (0.0, False), (float("nan"), False)])
def test_a_device_may_round_but_not_compute_something_else(monkeypatch, factor, works):
    monkeypatch.setattr(torch.Tensor, "to", lambda tensor, _: factor * tensor)
    assert (device_fault.__wrapped__(torch.device("cpu")) is None) == works


@pytest.mark.parametrize(("capabilities", "expected"), [((8, 7), False), ((7, 8), True), ((6, 9), True)])
def test_bf16_is_decided_by_the_gpu_that_is_used(monkeypatch, capabilities, expected):
    monkeypatch.setattr(torch.cuda, "get_device_properties", lambda device: SimpleNamespace(major=capabilities[device.index]))
    assert bf16_is_fast(torch.device("cuda:1")) == expected
