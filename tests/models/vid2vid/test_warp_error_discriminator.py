"""The temporal discriminator, alone against videos with known faults."""

import pytest
import torch
from torch.nn import functional as F

from vidgen.models.vid2vid.discriminators.warp_errors import WarpErrorDiscriminator, warp_errors
from vidgen.models.vid2vid.losses.warp_errors import PHASE, discriminator_losses, generator_losses
from vidgen.types import Batch, Condition, Output

SIDE, SPEED_PX = 32, 3


def noise(num_clips, num_frames, cell_px, width=SIDE):
    cells = torch.randn(num_clips, num_frames, SIDE // cell_px, width // cell_px)
    return F.interpolate(cells, (SIDE, width), mode="bicubic")[:, :, None]


def filmed_pans(num_clips):
    """Moving texture with sensor noise, and a flow that is a little off."""
    scene = 0.25 * noise(num_clips, 3, 4, 2 * SIDE)[:, :, 0]
    frames = torch.stack([scene[..., SPEED_PX * time : SPEED_PX * time + SIDE] for time in range(3)], dim=1)
    frames = frames + 0.005 * torch.randn_like(frames)
    flow = torch.tensor([SPEED_PX, 0.0]).view(2, 1, 1) + 0.05 * torch.randn(num_clips, 3, 2, 1, 1)
    return Batch(Condition(frames=frames), frames, flow.expand(-1, -1, -1, SIDE, SIDE))


FAULTS = {
    "flicker": lambda frames: (frames + 1) * (1 + 0.05 * noise(len(frames), 3, 16)) - 1,
    "boiling": lambda frames: frames + 0.03 * noise(len(frames), 3, 2),
    "sticking texture": lambda frames: frames + 0.03 * noise(len(frames), 1, 2),
}


@pytest.mark.long
@pytest.mark.parametrize("fault", FAULTS)
def test_it_learns_to_catch_a_fault_and_tells_the_generator_to_undo_it(fault):
    network = WarpErrorDiscriminator()
    optimizer = torch.optim.Adam(network.parameters(), 2e-3, (0.0, 0.99))
    for _ in range(150):
        batch = filmed_pans(4)
        optimizer.zero_grad()
        sum(discriminator_losses(network, batch, Output(FAULTS[fault](batch.target))).values()).backward()
        optimizer.step()

    batch, strength = filmed_pans(32), torch.ones((), requires_grad=True)
    faulty, clean = Output(torch.lerp(batch.target, FAULTS[fault](batch.target), strength)), Output(batch.target)
    for output in (faulty, clean):
        discriminator_losses(network, batch, output)
    assert faulty.accuracies[PHASE] > 0.9
    assert clean.accuracies[PHASE] < 0.65
    generator_losses(network, batch, faulty, weight=1)["warp_error_gan"].backward()
    assert strength.grad > 0


def test_motion_that_the_flow_explains_leaves_no_error():
    batch = filmed_pans(2)
    followed, unfollowed = (warp_errors(batch.target, share * batch.flow[:, 1:]) for share in (1, 0))
    assert followed.shape == (2, 6, SIDE, SIDE)
    assert followed.abs().mean() < 0.1 < 0.6 < unfollowed.abs().mean()
    assert not followed[..., -SPEED_PX:].any()


def test_separate_frames_give_the_same_errors_and_gradients_as_a_clip():
    generator = torch.Generator().manual_seed(0)
    clip = (0.1 * torch.randn(1, 3, 3, 16, 32, generator=generator)).requires_grad_()
    flows = torch.randn(1, 2, 2, 16, 32, generator=generator)
    together, separate = (warp_errors(frames, flows) for frames in (clip, [clip[:, 0].detach(), clip[:, 1], clip[:, 2]]))
    torch.testing.assert_close(separate, together)
    expected, found = (torch.autograd.grad(errors.sum(), clip)[0][:, 1:] for errors in (together, separate))
    torch.testing.assert_close(found, expected)
