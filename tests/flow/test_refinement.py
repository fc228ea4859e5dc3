"""Lucas-Kanade refinement of a flow."""

import torch

from flow.refinement import refine


def waves(shift_x: float = 0.0, shift_y: float = 0.0) -> torch.Tensor:
    y, x = torch.meshgrid(torch.arange(32.0) - shift_y, torch.arange(48.0) - shift_x, indexing="ij")
    return (0.5 * torch.sin(x / 2) + 0.5 * torch.sin(y / 2.5))[None, None]


def test_a_flow_that_is_off_by_half_a_pixel_becomes_exact():
    true = torch.tensor([2.4, -0.6]).view(1, 2, 1, 1)
    rough = torch.tensor([2.0, 0.0]).view(1, 2, 1, 1).expand(1, 2, 32, 48)
    refined = refine(waves(), waves(2.4, -0.6), rough)
    assert (refined - true)[..., 12:-12, 12:-16].abs().max() < 0.05


def test_flat_areas_keep_their_flow():
    flow = torch.rand(1, 2, 16, 16)
    assert torch.equal(refine(torch.zeros(1, 1, 16, 16), torch.ones(1, 1, 16, 16), flow), flow)
