"""The generator for paired video."""

import pytest
import torch
from torch.nn import functional as F

from tests.paired_scenes import gray, panning
from vidgen import nn
from vidgen.media.imaging.pixels import to_tensor
from vidgen.models.vid2vid.generators import paired
from vidgen.models.vid2vid.kinds import build
from vidgen.models.vid2vid.settings import Config
from vidgen.types import Batch, Condition

CLIP = to_tensor(panning(3, (32, 48)))[None]


def untrained(reduces_frames=False, upscale=1, **changes):
    generator = {"kind": "paired", "channels": [8, 8], "flow_width": 128, "flow_height": 128}
    generator |= {"reduces_frames": reduces_frames, "upscale": upscale}
    discriminators = {"patch": False, "num_temporal_scales": 0}
    settings = {"generator": generator, "discriminators": discriminators, "num_input_frames": 2, "condition_channels": 3}
    return build(Config.model_validate(settings | changes)).eval().requires_grad_(False)


def translated(model, frames):
    return model.translate(Condition(frames=frames))[0].frames


@pytest.mark.parametrize("num_input_frames", [1, 2])
def test_it_starts_as_the_identity(num_input_frames):
    assert torch.allclose(translated(untrained(num_input_frames=num_input_frames), CLIP), CLIP, atol=1e-5)


@pytest.mark.parametrize("num_input_frames", [1, 2])
def test_reduced_frames_keep_the_detail_of_the_input(num_input_frames):
    model = untrained(reduces_frames=True, num_input_frames=num_input_frames)
    model.network.unet.head.bias[4:8] = 0.4  # a residual of 0.1 in red
    noise = torch.rand(1, 2, 3, 256, 320, generator=torch.Generator().manual_seed(0)) - 0.5
    change = translated(model, noise) - noise
    assert torch.allclose(change, torch.tensor([0.1, 0, 0]).view(3, 1, 1), atol=1e-4)


def test_reduced_frames_scale_the_detail_where_they_dim_the_light():
    model = untrained(reduces_frames=True, num_input_frames=1)
    model.network.unet.head.bias[:4] = -2  # a gain of -0.5
    noise = 2 * torch.rand(1, 1, 3, 256, 320, generator=torch.Generator().manual_seed(0)) - 1
    assert (translated(model, noise) - (noise - 1) / 2).abs().mean() < 0.01


def test_bright_frames_are_enlarged_alike_in_bfloat16():
    guide = 0.8 + 0.1 * torch.rand(1, 3, 64, 64, generator=torch.Generator().manual_seed(0))
    small_guide = F.avg_pool2d(guide, 4)
    arguments = small_guide - 0.2, small_guide, guide
    rounded = paired._enlarged_by_guide(*(each.bfloat16() for each in arguments))
    assert (rounded - (guide - 0.2)).abs().max() < 0.02


@pytest.mark.long
def test_reduced_frames_have_the_parts_of_whole_ones_at_their_full_size():
    whole, reduced = untrained(), untrained(reduces_frames=True)
    condition = Condition(frames=to_tensor(panning(2, (128, 256)))[None])
    expected, parts = (model.explain(condition, model.translate(condition)[0]) for model in (whole, reduced))
    assert list(parts) == list(expected)
    for name in ("flow", "warped past", "occlusion mask"):
        assert (parts[name] - expected[name]).abs().median() < 0.02, name


def test_a_linear_change_of_colors_needs_no_training():
    model, graded = untrained(num_input_frames=1), 0.5 * CLIP.flip(2) - 0.2
    model.calibrate([Batch(Condition(frames=CLIP), graded)], {})
    assert torch.allclose(translated(model, CLIP), graded, atol=0.005)
    model.calibrate([Batch(Condition(frames=CLIP), CLIP)], {})
    assert torch.allclose(translated(model, CLIP), graded, atol=0.005), "initial weights keep their map"


@pytest.mark.parametrize("frames", [to_tensor(gray(panning(3, (32, 48))))[None], torch.zeros_like(CLIP)])
def test_gray_and_blank_inputs_give_a_moderate_color_map(frames):
    model = untrained(num_input_frames=1)
    model.calibrate([Batch(Condition(frames=frames), CLIP)], {})
    assert model.network.color.matrix.abs().max() < 1.5
    assert translated(model, frames).isfinite().all()


def test_an_untrained_gate_keeps_the_past_only_where_it_agrees():
    network, image, flow = untrained().network, CLIP[:, 0], torch.zeros(1, 2, 32, 48)
    changed = image.clone()
    changed[..., 24:] += 0.5
    past = torch.cat([changed, image], dim=1)
    mask = network.carry_over(image, image, past, flow).mask
    assert mask[..., 4:-4, 4:16].max() < 0.1
    assert mask[..., 4:-4, 32:-4].min() > 0.9


def test_an_enlarged_frame_keeps_fine_detail_but_not_that_of_an_object_that_has_left():
    network, empty, flow = untrained(upscale=4).network, torch.zeros(1, 3, 32, 64), torch.zeros(1, 2, 32, 64)
    input_before = empty.clone()
    input_before[..., 32:] = 0.5
    stripes = 0.02 * (-1) ** torch.arange(64)
    past = torch.cat([input_before + stripes, input_before], dim=1)
    mask = network.carry_over(empty, empty, past, flow).mask
    assert mask[..., 4:-4, 4:16].max() < 0.2
    assert mask[..., 4:-4, 48:-4].min() > 0.9


def test_it_learns_in_a_plain_loop_and_leaves_its_flow_network_alone():
    generator = nn.SequentialGenerator(condition_channels=3, kind="paired", channels=[8, 8], flow_width=128, flow_height=128)
    output, _ = generator(frames=CLIP[:, :2])
    output.frames.square().mean().backward()
    assert generator.network.unet.head.weight.grad.any()
    assert all(weight.grad is None for weight in generator.network.flow.parameters())


@pytest.mark.mostly_long
@pytest.mark.parametrize(
    ("kind", "upscale", "channels", "num_input_frames"),
    [("textured", 4, [8, 8], 2), ("paired", 3, [8, 8, 8], 2), ("paired", 2, [8, 8], 2), ("textured", 2, [8, 8], 1)],
)
def test_tiles_give_the_frames_of_the_whole(monkeypatch, kind, upscale, channels, num_input_frames):
    torch.manual_seed(0)
    generator = {"kind": kind, "channels": channels, "flow_width": 128, "flow_height": 128, "upscale": upscale}
    generator |= dict.fromkeys(("likeness_weight", "image_gan_weight"), 0) if kind == "textured" else {}
    model = untrained(generator=generator, num_input_frames=num_input_frames)
    for name, weight in model.network.named_parameters():
        if "head" in name:
            weight.normal_(std=0.05)
    condition = Condition(frames=to_tensor(panning(3, (72, 104)))[None])
    with torch.inference_mode():
        whole, _ = model.translate(condition)
        monkeypatch.setattr(paired, "_TILE", (40 * upscale, 36 * upscale))
        tiled, _ = model.translate(condition)
        pictures = [model.explain(condition, output) for output in (whole, tiled)]
    assert (tiled.frames - whole.frames).abs().max() < 1e-3
    for one, other in zip(*(each.values() for each in pictures), strict=True):
        assert (one - other).abs().mean() < 0.2
