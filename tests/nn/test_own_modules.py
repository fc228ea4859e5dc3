"""Generators and blocks that a user has written are trained, saved without code, loaded and run."""

import threading
from pathlib import Path

import pytest
import torch
from torch.distributed.algorithms._checkpoint.checkpoint_wrapper import checkpoint_wrapper
from torch.nn.utils import prune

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


def published():
    return nn.SequentialGenerator(4, base_channels=2, num_downsamplings=1, num_blocks=1)


def with_attribute(name, value):
    def change(generator):
        for layer in generator.modules():
            if hasattr(layer, name):
                setattr(layer, name, value)

    return change


def with_wrapper(wrap):
    def change(generator):
        generator.translator.generator[0] = wrap(generator.network)

    return change


def compiled(module):
    return torch.compile(module, backend="eager")


@pytest.mark.mostly_long
@pytest.mark.parametrize(
    "change",
    [
        torch.nn.SyncBatchNorm.convert_sync_batchnorm,
        with_attribute("inplace", False),
        with_attribute("momentum", 0.01),
        with_wrapper(compiled),
        with_wrapper(torch.nn.DataParallel),
        with_wrapper(checkpoint_wrapper),
    ],
)
def test_a_generator_that_was_prepared_for_training_is_saved_as_the_plain_one(change, tmp_path: Path):
    generator, file = published().eval(), tmp_path / "g.safetensors"
    expected = generator(LABELS)[0].frames
    change(generator)
    layers = list(generator.modules())
    generator.save(file, size=(32, 48))
    assert list(generator.modules()) == layers
    torch.testing.assert_close(nn.SequentialGenerator.from_pretrained(file)(LABELS)[0].frames, expected)
    torch.testing.assert_close(published().load(file).eval()(LABELS)[0].frames, expected)
    assert vidgen.load(file, device="cpu", backend="torch").kind == "vid2vid"
    assert generator.load(file) is generator


def test_an_argument_that_changes_the_frames_makes_it_a_generator_of_ones_own(tmp_path: Path):
    generator = published()
    with_attribute("eps", 0.1)(generator)
    generator.save(tmp_path / "g.safetensors", size=(32, 48))
    with pytest.raises(ConfigError, match="published with another"):
        vidgen.load(tmp_path / "g.safetensors")


@pytest.mark.long
@pytest.mark.parametrize("wrap", [compiled, torch.nn.DataParallel])
def test_a_file_fits_its_network_with_and_without_a_wrapper(wrap, tmp_path: Path):
    wrapped, file = nn.SequentialGenerator(4, network=wrap(Tiny())), tmp_path / "g.safetensors"
    wrapped.save(file, size=(32, 48))
    expected = own_generator().load(file)(LABELS)[0].frames
    torch.testing.assert_close(wrapped(LABELS)[0].frames, expected)
    again = nn.SequentialGenerator(4, network=wrap(Tiny())).load(file)
    torch.testing.assert_close(again.to_model().translate(LABELS).to_tensor("BTCHW", (-1, 1)), expected, atol=0.01, rtol=0)


def keeping_activations(layer):
    layer.register_forward_hook(lambda module, _, result: setattr(module, "kept", {"results": [result]}))


@pytest.mark.filterwarnings("ignore::FutureWarning")
@pytest.mark.parametrize(
    "change",
    [
        torch.nn.utils.spectral_norm,
        torch.nn.utils.weight_norm,
        torch.nn.utils.parametrizations.spectral_norm,
        lambda layer: prune.l1_unstructured(layer, "weight", 0.5),
        keeping_activations,
    ],
)
def test_to_model_follows_a_training_step_and_leaves_the_generator_trainable(change):
    generator = own_generator()
    change(generator.network.head)
    generator(LABELS)[0].frames.mean().backward()
    translated = generator.to_model(size=(32, 48)).translate(LABELS).to_tensor("BTCHW", (-1, 1))
    assert generator.training
    assert all(parameter.requires_grad for parameter in generator.parameters())
    torch.testing.assert_close(translated, generator.eval()(LABELS)[0].frames, atol=0.01, rtol=0)


def test_an_object_that_cannot_be_copied_is_named():
    generator = own_generator()
    generator.network.lock = threading.Lock()
    with pytest.raises(ConfigError, match=r"cannot be copied .*lock"):
        generator.to_model(size=(32, 48))
