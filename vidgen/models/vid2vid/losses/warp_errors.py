"""The game between a sequential generator and the discriminator of warp errors, on the last three frames of a window."""

import torch
from torch import Tensor, nn

from vidgen.models.networks.losses import accuracy, adversarial
from vidgen.models.vid2vid.discriminators.warp_errors import NUM_FRAMES, warp_errors
from vidgen.types import Batch, Losses, Output

PHASE = "warp_error_discriminator"
_NOISE = 0.06


def has_enough_frames(batch: Batch) -> bool:
    """Tell whether the clips have three generated frames by the end of this window."""
    return batch.stop - batch.primer_frames >= NUM_FRAMES


def generator_losses(discriminator: nn.Module, batch: Batch, output: Output, weight: float) -> Losses:
    """Compute the generator's non-saturating loss."""
    if not weight or not has_enough_frames(batch):
        return {}
    logits = discriminator(_augment(_generated_errors(batch, output) * _judged(batch, output)))
    return {"warp_error_gan": weight * adversarial(logits, real=True, learner="generator", objective="vanilla")}


def discriminator_losses(discriminator: nn.Module, batch: Batch, output: Output) -> Losses:
    """Compute the discriminator's losses, and note its accuracy in the output."""
    with torch.no_grad():
        errors = torch.cat([side * _judged(batch, output) for side in (_real_errors(batch), _generated_errors(batch, output))])
    real, fake = discriminator(_augment(errors)).chunk(2)
    output.accuracies[PHASE] = accuracy([fake], [real])
    return {
        f"{PHASE}_real": adversarial(real, real=True, learner="discriminator", objective="vanilla"),
        f"{PHASE}_fake": adversarial(fake, real=False, learner="discriminator", objective="vanilla"),
    }


def _augment(errors: Tensor) -> Tensor:
    """Hide what is no fault: errors below one level of 255, and whether a clip grows brighter or darker."""
    signs = 2 * torch.randint(2, (len(errors), 1, 1, 1), device=errors.device) - 1
    return signs * errors + _NOISE * torch.randn_like(errors)


def _judged(batch: Batch, output: Output) -> Tensor | float:
    """Return a factor on the errors. If the frames follow a learned flow, it hides occlusions, where that would betray them."""
    if "followed_flows" not in output.extras or batch.confidence is None:
        return 1.0
    return batch.confidence[:, batch.stop - NUM_FRAMES + 1 : batch.stop].expand(-1, -1, 3, -1, -1).flatten(1, 2)


def _real_errors(batch: Batch) -> Tensor:
    """Weaken the footage's errors at random, so that the discriminator never asks for sensor noise or compression."""
    assert batch.flow is not None
    first = batch.stop - NUM_FRAMES
    scale = torch.rand(len(batch.target), 1, 1, 1, device=batch.target.device)
    return warp_errors(batch.target[:, first : batch.stop], batch.flow[:, first + 1 : batch.stop], scale)


def _generated_errors(batch: Batch, output: Output) -> Tensor:
    """Follow the flow of a drive's generator or of the canvases if there is one, and otherwise that of the footage."""
    assert batch.flow is not None
    flows = output.extras.get("followed_flows", batch.condition.tensors.get("canvas_flow", batch.flow)[:, : batch.stop])
    earlier = () if output.history is None else output.history.unbind(1)
    frames = [*earlier, *output.frames.unbind(1)]
    return warp_errors(frames[-NUM_FRAMES:], flows[:, 1 - NUM_FRAMES :])
