"""Generators of one clip: endless, in pieces, in loops; and they learn which way things move."""

import pytest
import torch

from tests.animation.moving_scenes import waterfall
from vidgen.errors import ConfigError, InputError
from vidgen.media.imaging.pixels import to_tensor
from vidgen.models.networks.clip_pyramid import VideoNoise
from vidgen.models.runtime import Runtime
from vidgen.models.translators import clip_diffusion, clip_singan
from vidgen.models.translators.cascade import critic_loss
from vidgen.training.loop import LoopSettings, Trainer
from vidgen.types import Batch, Condition, Output

CLIP = to_tensor(waterfall(24))
BOTH = pytest.mark.parametrize("module", [clip_diffusion, clip_singan], ids=["diffusion", "singan"])


def batch_of(clip):
    return Batch(Condition(frames=clip[None, :, :0]), clip[None])


def calibrated(module, clip=CLIP, **settings):
    torch.manual_seed(0)
    translator = module.build(module.Config(**{"size": (8, 16), "channels": 4, **settings}))
    translator.calibrate([batch_of(clip)], {})
    return translator


@BOTH
@torch.no_grad()
def test_any_part_of_a_video_can_be_drawn_alone_and_a_loop_repeats(module):
    translator = calibrated(module)
    for parameter in translator.parameters():
        parameter.normal_(std=0.1)
    whole = translator.generate(range(-3, 9), VideoNoise(1))
    torch.testing.assert_close(translator.generate(range(2, 4), VideoNoise(1)), whole[5:7], atol=1e-4, rtol=0)
    loop = translator.generate(range(10), VideoNoise(1, period=5))
    torch.testing.assert_close(loop[:5], loop[5:], atol=1e-4, rtol=0)
    assert whole.std(dim=0)[..., 6:10].mean() > 10 * whole.std(dim=0)[..., 0].mean()


def test_noise_has_the_correlation_that_is_asked_for():
    noise = VideoNoise(-1).draw_correlated(0, range(100), torch.full((1, 1, 8, 8), 0.8))
    assert float(noise.var()) == pytest.approx(1, abs=0.1)
    assert float((noise[1:] * noise[:-1]).mean() / noise.var()) == pytest.approx(0.8, abs=0.03)


def test_an_image_and_an_export_are_refused():
    with pytest.raises(InputError, match="learns from a clip"):
        calibrated(clip_diffusion, CLIP[:1])
    with pytest.raises(ConfigError, match="cannot be exported"):
        calibrated(clip_diffusion).step(batch_of(CLIP[:1]).condition, {})


def test_a_critic_is_right_where_it_prefers_the_real_patch_whatever_its_offset():
    real = torch.tensor([1.0, 11, 21, 31])
    output = Output(torch.tensor([0.0, 10, 20, 32]))
    assert critic_loss(lambda patches: patches, output.frames, real, output) == -0.5
    assert output.accuracies == {"discriminator": 0.75}


class _Silent:
    def step_done(self, record, trainer):
        return False


@pytest.mark.long
@pytest.mark.parametrize(("module", "optimizer"), [(clip_diffusion, "muon"), (clip_singan, "adam")], ids=["diffusion", "singan"])
def test_it_learns_that_water_falls(module, optimizer):
    translator = calibrated(module, size=(12, 20), num_scales=1, channels=24, crop_size=12, steps_per_scale=500)
    trainer = Trainer(
        translator,
        module.stages(translator.config, 1),
        LoopSettings(0, None, 1.0, 0, None, optimizer),
        {},
        Runtime.choose("cpu", "fp32"),
    )
    trainer.run(lambda step: [(range(1), batch_of(CLIP[:1]))], _Silent())
    with torch.no_grad():
        water = translator.generate(range(60), VideoNoise(0))[..., 7:13]
    down = (water[2:, :, 1:] - water[:-2, :, :-1]).abs().mean()
    up = (water[2:, :, :-1] - water[:-2, :, 1:]).abs().mean()
    assert down < 0.88 * up  # equal before training; 0.5 to 0.7 after it, and the course of a GAN depends on rounding
