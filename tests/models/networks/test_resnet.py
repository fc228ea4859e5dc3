"""ResNet-18's features, beside those of timm's own model."""

from pathlib import Path

import pytest
import torch

import vidgen
from tests.labeling.test_painted_frames import scene, write_scene
from vidgen.models.networks.feature_maps import FEATURE_MAPS, RESNET18
from vidgen.models.networks.frozen import normalized
from vidgen.models.weights import hub
from vidgen.models.weights.model_file import read_card
from vidgen.training.train import train


@pytest.mark.long
@pytest.mark.usefixtures("real_weights")
@pytest.mark.parametrize("size", [(64, 96), (37, 51)])
def test_features_and_their_gradient_are_those_of_timm(size: tuple[int, int]) -> None:
    import timm

    theirs = timm.create_model(hub.RESNET18.name, checkpoint_path=hub.fetch(hub.RESNET18) / hub.WEIGHTS).eval()
    expected: list[torch.Tensor] = []
    for name in ("act1", "layer1.1.act2", "layer2.1.act2", "layer3.0.act2", "layer4.0.act2"):
        theirs.get_submodule(name).register_forward_pre_hook(lambda _, inputs: expected.append(inputs[0].clone()))
    images = torch.rand(2, 3, *size, requires_grad=True)
    theirs(normalized(images, theirs.pretrained_cfg["mean"], theirs.pretrained_cfg["std"]))

    found = hub.load(hub.RESNET18)(2 * images - 1)

    torch.testing.assert_close(found, expected, atol=1e-3, rtol=1e-3)
    shapes = FEATURE_MAPS[RESNET18]
    assert tuple(values.shape[1] for values in found) == shapes.channels
    assert [values.shape[2] for values in found] == [-(-size[0] // stride) for stride in shapes.strides]
    gradients = [torch.autograd.grad(side[-1].sum(), images)[0].flatten() for side in (found, expected)]
    assert torch.cosine_similarity(*gradients, dim=0) > 0.999


@pytest.mark.long
@pytest.mark.usefixtures("real_weights")
def test_labeling_and_training_use_it_by_default(tmp_path: Path) -> None:
    clip = write_scene(tmp_path) / "images"
    report = vidgen.label(clip, [tmp_path / "labels" / "f000.png"], method="head").save(tmp_path / "out.mkv")
    assert report["backbone"] == RESNET18
    assert (next(iter(vidgen.label(clip, head=report["head"]))).classes == scene(0)[1]).mean() > 0.95

    train(clip, tmp_path / "run", steps=1, sets=["train.sample_every_steps=0", "model.schedules.0.adversarial_from_epoch=0"])
    assert read_card(tmp_path / "run")[0].pretrained == {RESNET18: hub.RESNET18.checksums[hub.WEIGHTS]}
