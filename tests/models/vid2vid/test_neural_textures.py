"""Learned textures, and the enhancer that draws with them."""

import pytest
import torch

from vidgen.models.vid2vid.blocks.neural_textures import NeuralTextures
from vidgen.models.vid2vid.generators.enhancer import Enhancer, grain_of
from vidgen.models.vid2vid.recurrence import FrameInputs, compose
from vidgen.models.vid2vid.windows import ConditionWindow
from vidgen.types import SurfaceKind


def surfaces(pixel_m=0.01, left_m=0.0, kind=SurfaceKind.WALL, side=32):
    down, across = torch.meshgrid(*[pixel_m * torch.arange(side)] * 2, indexing="ij")
    return torch.stack([across + left_m, down, torch.full_like(down, kind)])[None]


def enhanced(enhancer, labels, canvases, flow, **further):
    """The frame of the second of two canvases [1,2,3,H,W], whose past is the first."""
    now = {"frames": canvases[:, 1], "camera_flow": flow, **further}
    inputs = FrameInputs(now, before=[{"frames": canvases[:, 0]}], past=[canvases[:, :1]])
    return compose(enhancer(inputs, ConditionWindow(labels[..., ::2, ::2], 2, True)))


def test_a_texture_stays_on_its_surface_and_each_kind_has_its_own():
    textures = NeuralTextures()
    before, moved, other = map(textures, (surfaces(), surfaces(left_m=0.05), surfaces(kind=SurfaceKind.GRASS)))
    torch.testing.assert_close(moved[..., :-5], before[..., 5:], atol=1e-3, rtol=0)
    assert (other - before).std() > 0.1


def test_a_texture_has_no_seam_where_it_repeats():
    assert NeuralTextures()(surfaces(pixel_m=2e-4, left_m=-0.003)).diff().abs().max() < 0.02


def test_a_scale_fades_out_where_it_would_alias():
    strengths = NeuralTextures()(surfaces(pixel_m=0.08)).std((0, 2, 3))
    assert (strengths[:4] == 0).all()
    assert (strengths[4:] > 0.06).all()


@pytest.mark.parametrize("kind", [SurfaceKind.SKY, SurfaceKind.OBJECT])
def test_sky_and_objects_have_none(kind):
    assert not NeuralTextures()(surfaces(kind=kind)).any()


@pytest.mark.parametrize("side", [16, 32])
def test_the_enhancer_draws_on_a_wall_and_leaves_the_sky_above_it_alone(side):
    enhancer, given = Enhancer(2, width=1, num_levels=3, use_foreground=False, use_textures=True), surfaces(side=side)
    torch.nn.init.constant_(enhancer.gates.bias, 3)
    torch.nn.init.constant_(enhancer.background.bias, 0.3)
    given[:, 2, :8] = SurfaceKind.SKY
    gray = torch.zeros(1, 2, 4, side, side)
    drawn = enhanced(enhancer, gray[:, :, :1], gray[:, :, 1:], gray[:, 0, :2], surfaces=given).raw
    assert not drawn[..., :7, :].any()
    assert drawn[..., 10:, :].std() > 0.003


@pytest.mark.parametrize("step_px", [-4, 2, 3, 5])
def test_a_skyline_that_moves_leaves_no_ghost_even_if_the_mask_keeps_the_past(step_px):
    enhancer = Enhancer(2, width=1, num_levels=3, use_foreground=False, use_textures=True)
    torch.nn.init.constant_(enhancer.mask_head[-1].bias, -20)
    is_house = (torch.arange(32) >= torch.tensor([16 - step_px, 16]).view(1, 2, 1, 1, 1)).expand(1, 2, 1, 32, 32)
    canvases = torch.where(is_house, -0.6, 0.8).expand(1, 2, 3, 32, 32)
    drawn = enhanced(enhancer, is_house.long(), canvases, torch.zeros(1, 2, 32, 32))
    lag = (drawn.frame - drawn.raw).abs().amax((0, 1, 2))
    assert max(*lag[:15], *lag[17:]) < 0.03
    assert lag[15:17].max() > 0.2


def test_grain_is_found_on_a_surface_and_a_skyline_gives_no_halo():
    grain = 0.02 * torch.randn(1, 3, 32, 32)
    assert (grain_of(grain - 0.5) - grain).std() < grain.std() / 5
    skyline = torch.where(torch.arange(32)[:, None] < 14, 0.8, -0.6).expand(1, 3, 32, 32)
    assert grain_of(skyline).abs().max() < 0.03


def test_a_plain_enhancer_draws_as_one_whose_textures_and_learned_flow_are_zero():
    enhancer = Enhancer(2, width=1, num_levels=3, use_foreground=False, use_textures=True, is_plain=True)
    planes = torch.rand(1, 2, 4, 32, 32, generator=torch.Generator().manual_seed(0))
    labels, canvases, flow = planes[:, :, :1], planes[:, :, 1:], planes[:, 0, :2]
    torch.nn.init.ones_(enhancer.read_textures.bias)
    plain = enhanced(enhancer, labels, canvases, flow, surfaces=surfaces())
    enhancer.is_plain = False
    torch.nn.init.zeros_(enhancer.textures.texels)
    torch.testing.assert_close(plain.raw, enhanced(enhancer, labels, canvases, flow, surfaces=surfaces()).raw)
    assert plain.flow.equal(flow)
