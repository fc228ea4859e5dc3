"""The street's generator learns without pairs: a tiny task with a known answer."""

from types import SimpleNamespace

import pytest
import torch
from torch.nn import functional as F

from vidgen.models.runtime import Runtime
from vidgen.models.translators import vid2vid
from vidgen.models.vid2vid.discriminators.classes import ClassDiscriminator, logistic_loss
from vidgen.models.weights import pretrained
from vidgen.training.loop import LoopSettings, Trainer
from vidgen.types import Batch, Condition, Stage, SurfaceKind

SIDE = 32


def texture():
    return 0.4 * F.avg_pool2d(torch.randn(4, 1, SIDE, SIDE), 3, 1, 1)[:, None].expand(-1, -1, 3, -1, -1)


def unrelated_crops():
    """In the footage, class 0 has half the contrast of the canvases, and class 1 half as much again."""
    labels = torch.tensor([0, 1, 0, 1]).view(4, 1, 1, 1).expand(-1, -1, SIDE, SIDE)
    flow, surfaces = torch.zeros(4, 1, 2, SIDE, SIDE), torch.full((4, 1, 3, SIDE, SIDE), float(SurfaceKind.OBJECT))
    condition = Condition(labels=labels, judged_labels=labels, frames=texture(), camera_flow=flow, surfaces=surfaces)
    return Batch(condition, texture() * (0.5 + labels[:, :, None]))


def training(stage, **generator):
    config = vid2vid.Config(
        num_labels=2,
        condition_channels=3,
        num_input_frames=2,
        first_frame="zeros",
        generator={"kind": "enhancer", "width": 0.5, "num_levels": 3, "foreground_labels": (1,), **generator},
        discriminators={"patch": False, "num_temporal_scales": 0},
        features={"gan_weight": 1, "likeness_weight": 1, "max_shift": 0},
        losses={"perceptual_weight": 0, "l1_weight": 1},
    )
    model, networks = vid2vid.build(config), pretrained.load(vid2vid.pretrained(config), {}).networks
    settings = LoopSettings(seed=0, ema_decay=None, max_grad_norm=None, max_nonfinite_steps=0, max_steps=None)
    trainer = Trainer(model, [stage], settings, networks, Runtime.choose("cpu", "fp32", 1))
    return model, trainer


def synthetic_batch():
    """A texture that moves by half a pixel, which warping blurs, below a skyline that trembles."""
    grain = 0.3 * torch.randn(2, 1, SIDE, 2 * SIDE + 4)
    walls = torch.stack([F.avg_pool2d(grain[..., time : time + 2 * SIDE], (1, 2)) for time in range(3)], dim=1) - 0.3
    rows = torch.arange(SIDE)[:, None]
    is_sky = rows < torch.randint(4, 9, (2, 3, 1, 1, SIDE))
    frames, steady = (torch.where(sky, 0.9, walls).expand(-1, -1, 3, -1, -1) for sky in (is_sky, rows < 6))
    flow = torch.tensor([0.5, 0]).view(2, 1, 1).expand(2, 3, 2, SIDE, SIDE)
    return Batch(Condition(labels=-is_sky[:, :, 0].long(), frames=frames, steady_frames=steady, camera_flow=flow), steady)


@pytest.mark.long
def test_synthetic_clips_teach_the_mask_to_keep_the_past_only_where_labels_tremble():
    model, trainer = training(Stage("synthetic", 80, 1e-2, 3e-3, clip_frames=3, window_frames=3), textures=True)
    stem = model.generator[0].stem.weight.clone()
    trainer.run(lambda _: [(range(2), synthetic_batch())], SimpleNamespace(step_done=lambda *_: False))
    mask = model.translate(synthetic_batch().condition)[0].mask[:, -1, 0, :, :-1]
    assert mask[:, 5:7].mean() < 0.7 < 0.9 < mask[:, 16:].mean()
    assert torch.equal(model.generator[0].stem.weight, stem)


@pytest.mark.long
def test_each_class_takes_the_look_of_the_footage_and_keeps_its_content(real_weights):
    """With ResNet-18, as in new runs. With EfficientNet-Lite0, a quarter of the seeds do not learn it in so few steps."""
    model, trainer = training(Stage("stills", 150, 3e-3, 1e-3), textures=True)
    mask_head = model.generator[0].mask_head[0].weight.clone()
    trainer.calibrate([unrelated_crops()])
    trainer.run(lambda _: [(range(4), unrelated_crops())], SimpleNamespace(step_done=lambda *_: False))

    condition = unrelated_crops().condition
    with torch.no_grad():
        frames = model.translate(condition)[0].frames
    contrast = frames.diff().std((1, 2, 3, 4)) / condition.frames.diff().std((1, 2, 3, 4))
    assert contrast[::2].max() < 0.85
    assert contrast[1::2].min() > 1.15
    assert F.cosine_similarity(frames.diff().flatten(1), condition.frames.diff().flatten(1)).min() > 0.7
    assert torch.equal(model.generator[0].mask_head[0].weight, mask_head), "stills teach nothing about motion"


def test_what_has_no_class_is_not_judged():
    features = [
        torch.randn(2, channels, side, side, requires_grad=True) for channels, side in ((16, 16), (24, 8), (40, 4), (112, 2))
    ]
    labels = torch.tensor([-1, 1]).view(2, 1, 1).expand(-1, SIDE, SIDE)
    logistic_loss(ClassDiscriminator(2)(features, labels), real=True).backward()
    assert [values.grad.flatten(1).any(1).tolist() for values in features] == [[False, True]] * 4
