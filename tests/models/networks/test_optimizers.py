"""Optimizers without PyTorch's compiler."""

import sys

import pytest
import torch

from vidgen.models.networks.optimizers import uncompiled
from vidgen.training.muon import Muon


@pytest.mark.parametrize("kind", [torch.optim.Adam, torch.optim.AdamW, Muon])
def test_they_take_the_same_steps_and_import_no_compiler(kind: type, monkeypatch: pytest.MonkeyPatch) -> None:
    torch.manual_seed(0)
    start = torch.randn(32, 32, 3, 3)

    def learned(chosen: type) -> torch.Tensor:
        weight = torch.nn.Parameter(start.clone())
        optimizer = chosen([weight], lr=0.1, betas=(0.5, 0.99))
        for _ in range(3):
            optimizer.zero_grad()
            weight.pow(4).sum().backward()
            optimizer.step()
            optimizer.load_state_dict(optimizer.state_dict())
        return weight.detach()

    expected = learned(kind)
    monkeypatch.setitem(sys.modules, "torch._dynamo", None)  # an import of it now fails
    assert torch.equal(learned(uncompiled(kind)), expected)
