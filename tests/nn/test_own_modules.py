"""Generators and blocks that a user has written are trained, saved without code, loaded and run."""

from pathlib import Path

import pytest
import torch

import vidgen
from tests.nn.test_modules import LABELS
from vidgen import nn
from vidgen.errors import CheckpointError, ConfigError


class Tiny(torch.nn.Module):
    def __init__(self):
        super().__init__()
        self.embedding = torch.nn.Embedding(5, 4)
        self.head = torch.nn.Conv2d(4 + 3, 6, 3, padding=1)

    def forward(self, inputs):
        classes = self.embedding(inputs.now["labels"] + 1).movedim(-1, 1)
        image, flow, mask = self.head(torch.cat([classes, inputs.previous], 1)).split([3, 2, 1], 1)
        return nn.Drawing(image.tanh(), flow, mask.sigmoid())


def own_generator():
    return nn.SequentialGenerator(4, network=Tiny())


def with_own_block():
    """Its weights have the names and shapes of the included block, so only the settings can tell the two apart."""
    generator = nn.SequentialGenerator(4, size="small", num_levels=3)
    mix = generator.network.tail.mix
    generator.network.tail.mix = torch.nn.Conv2d(mix.in_channels, mix.out_channels, 3, padding=2, dilation=2)
    return generator


@pytest.mark.parametrize("build", [own_generator, with_own_block])
def test_it_learns_and_draws_the_same_after_saving_and_loading(build, tmp_path: Path):
    torch.manual_seed(0)
    generator, file = build(), tmp_path / "own.safetensors"
    before = generator(LABELS)[0].frames.square().mean()
    before.backward()
    torch.optim.SGD(generator.parameters(), 0.01).step()
    expected = generator(LABELS)[0].frames
    assert expected.square().mean() < before

    generator.save(file, size=(32, 48))
    loaded = build().load(file)
    torch.testing.assert_close(loaded(LABELS)[0].frames, expected)
    translated = loaded.to_model().translate(LABELS).to_tensor("BTCHW", (-1, 1))
    torch.testing.assert_close(translated, expected, atol=0.01, rtol=0)

    for open_without_code in (vidgen.load, nn.SequentialGenerator.from_pretrained):
        with pytest.raises(ConfigError, match="modules whose code is not part of vidgen"):
            open_without_code(file)
    with pytest.raises(CheckpointError, match="holds another generator"):
        nn.SequentialGenerator(4, size="small", num_levels=3).load(file)
