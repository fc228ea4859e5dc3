"""Trains the flow and the occlusion mask from which a model of a labeled clip starts.

    python tools/building/clip_motion.py WORK -o vidgen/models/vid2vid/blocks/motion.safetensors

They learn one after the other, from generated label maps with exact motion, whose outlines are made to jitter. No photo is used.
WORK keeps the state of the training, so the same command resumes it.
"""

import argparse
import functools
from collections.abc import Callable
from pathlib import Path

import cv2
import moving_labels
import numpy as np
import safetensors.torch
import torch
from moving_labels import HEIGHT, NUM_FRAMES, NUM_LABELS, WIDTH, Clip
from rich.progress import track
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.data.drives import TABLE
from vidgen.media.label_roles import OBJECTS, Role, roles_of
from vidgen.models.networks.warps import warp_bicubic
from vidgen.models.vid2vid.blocks.occlusion import OcclusionMask, mask_loss
from vidgen.models.vid2vid.blocks.outline_flow import ROLES, OutlineFlow, flow_error
from vidgen.models.vid2vid.settings.layered import LayeredSettings
from vidgen.models.weights.checkpoints import fill_optimizers, optimizer_tensors
from vidgen.system import durable
from vidgen.training.muon import Muon

NUM_CLIPS = 160
PAIRS_PER_STEP = 2
UNKNOWN_SHARE = 0.3
"""Of the samples whose classes have no roles, as at the start of a user's training."""
CUT_SHARE = 0.2
"""Of the clips that begin with an unrelated frame."""
FOREGROUND_WEIGHT = 0.5
FLOW_RATE, MASK_RATE = 4e-3, 1.5e-2
FLOW_JITTER_PX, MASK_JITTER_PX = 1.2, 2.0
"""The flow reduces any frame to its grid, while the mask works on the pixels of frames that are larger than these."""
STEPS_PER_CHECKPOINT = 50


@functools.cache
def clip(number: int) -> Clip:
    """Return a drive or a collage, by turns."""
    return (moving_labels.collage if number % 2 else moving_labels.drive)(np.random.default_rng(number))


def known_roles() -> Tensor:
    """Return the logits of each class's roles, followed by as many zeros for the same classes without any."""
    roles, of_drives = torch.zeros(1 + 2 * NUM_LABELS, len(ROLES)), roles_of(TABLE.names)
    known = roles[1 : 1 + NUM_LABELS]
    is_ground = [label for label, name in enumerate(TABLE.names) if name in ("road", "sidewalk", "terrain", "parking", "ground")]
    is_subject = [*np.flatnonzero(np.isin(of_drives, OBJECTS)).tolist(), *moving_labels.SUBJECTS]
    for role, labels in (("ground", is_ground), ("foreground", is_subject)):
        known[:, ROLES.index(role)] = -2
        known[labels, ROLES.index(role)] = 2
    known[np.flatnonzero(of_drives == Role.SKY).tolist(), ROLES.index("nearness")] = -2
    return roles


def as_given(labels: np.ndarray, jitter_px: float, random: np.random.Generator) -> Tensor:
    """Return exact label maps [T,H,W] as a user's would be."""
    return torch.from_numpy(moving_labels.disturbed(labels, jitter_px, random)).long() + NUM_LABELS * int(
        random.random() < UNKNOWN_SHARE
    )


def flow_loss(network: OutlineFlow, random: np.random.Generator) -> Tensor:
    """Compare flow and foreground of some pairs of frames with the truth. Half of them are mirrored."""
    samples = []
    for _ in range(PAIRS_PER_STEP):
        chosen, time = clip(int(random.integers(NUM_CLIPS))), random.integers(NUM_FRAMES - 1)
        labels = as_given(chosen.labels[time : time + 2], FLOW_JITTER_PX, random)
        flow, is_moving = torch.tensor(chosen.flows[time]).float().permute(2, 0, 1), torch.tensor(chosen.is_moving[time, None])
        if random.random() < 0.5:
            labels, flow, is_moving = labels.flip(-1), flow.flip(-1) * torch.tensor([-1, 1]).view(2, 1, 1), is_moving.flip(-1)
        samples.append((labels, flow, is_moving.float()))
    labels, flow, is_moving = map(torch.stack, zip(*samples, strict=True))
    motion = network(labels)
    return flow_error(motion.flow, flow).mean() + FOREGROUND_WEIGHT * F.binary_cross_entropy_with_logits(
        motion.foreground, is_moving
    )


def occlusion_loss(network: OcclusionMask, flow: OutlineFlow, random: np.random.Generator) -> Tensor:
    """Generate a clip with a stand-in for the drawing layers: flat colors on the jittering labels, and texture that boils."""
    exact, other = (clip(number).labels for number in random.integers(NUM_CLIPS, size=2).tolist())
    if random.random() < CUT_SHARE:
        exact = np.concatenate([other[:1], exact[1:]])
    labels = as_given(exact, MASK_JITTER_PX, random)
    colors = random.normal(0, random.uniform(0.1, 0.4), (NUM_LABELS, 1)) + random.normal(0, 0.08, (NUM_LABELS, 3))
    contrasts, grain_px = np.exp(random.uniform(-4.5, -1.8, (NUM_LABELS, 1))), random.uniform(0.7, 3)

    def picture(ids: np.ndarray, *, is_drawn: bool) -> Tensor:
        pixels = cv2.GaussianBlur(colors.astype(np.float32)[ids], (0, 0), 0.7)
        if is_drawn:
            noise = cv2.GaussianBlur(random.standard_normal((HEIGHT, WIDTH), np.float32), (0, 0), grain_px)
            pixels += contrasts[ids] * (noise / noise.std())[..., None]
        return torch.from_numpy(pixels).permute(2, 0, 1)[None].contiguous().clamp(-1, 1)

    real = [picture(ids, is_drawn=False) for ids in exact]
    previous, *drawings = (picture(ids.numpy() % NUM_LABELS, is_drawn=True) for ids in labels)
    losses = []
    for time, drawn in enumerate(drawings):
        pair = labels[None, time : time + 2]
        with torch.no_grad():
            motion = flow(pair)
            warped = warp_bicubic(previous, motion.flow)
        frame = torch.lerp(warped, drawn, network(drawn, warped, pair, motion))
        losses.append(mask_loss((previous, frame), (real[time], real[time + 1]), motion.flow))
        previous = frame.detach()
    return torch.stack(losses).log().mean()


def fit(network: nn.Module, loss_of: Callable[[np.random.Generator], Tensor], rate: float, num_steps: int, state: Path) -> None:
    """Train a network from the step that a file has kept, with a learning rate that falls to zero."""
    optimizers = {"optimizer": Muon(network.parameters(), rate, (0.9, 0.99), 0.9, smallest_side=16)}
    (optimizer,), first = optimizers.values(), 0
    if state.exists():
        stored = safetensors.torch.load_file(state)
        network.load_state_dict({name: stored.pop(name) for name in network.state_dict()})
        first = int(stored.pop("step"))
        fill_optimizers(optimizers, stored)
    losses = []
    for step in track(range(first, num_steps), state.stem):
        optimizer.param_groups[0]["lr"] = rate * min((1 + step) / 10, 1, 2 * (1 - step / num_steps))
        loss = loss_of(np.random.default_rng([num_steps, step]))
        loss.backward()
        nn.utils.clip_grad_norm_(network.parameters(), 1.0, error_if_nonfinite=True)
        optimizer.step()
        optimizer.zero_grad()
        losses.append(loss.item())
        if (1 + step) % STEPS_PER_CHECKPOINT == 0 or 1 + step == num_steps:
            print(f"step {1 + step}: loss {np.mean(losses[-STEPS_PER_CHECKPOINT:]):.3f}", flush=True)
            kept = network.state_dict() | optimizer_tensors(optimizers) | {"step": torch.tensor(1 + step)}
            durable.write_bytes(state, _packed(kept))


def _packed(tensors: dict[str, Tensor]) -> bytes:
    return safetensors.torch.save({name: value.contiguous() for name, value in tensors.items()})


def main() -> None:
    """Train both networks, and write the weights that do not depend on classes."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("work", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True)
    parser.add_argument("--flow-steps", type=int, default=1000)
    parser.add_argument("--mask-steps", type=int, default=200)
    options = parser.parse_args()
    torch.manual_seed(0)
    flow, mask = OutlineFlow(2 * NUM_LABELS), OcclusionMask(LayeredSettings().min_generated)
    flow.roles.requires_grad_(False).weight.copy_(known_roles())
    fit(flow, functools.partial(flow_loss, flow), FLOW_RATE, options.flow_steps, options.work / "flow.safetensors")
    fit(mask, functools.partial(occlusion_loss, mask, flow), MASK_RATE, options.mask_steps, options.work / "mask.safetensors")
    weights = flow.scene.state_dict(prefix="flow.scene.") | mask.state_dict(prefix="mask.")
    durable.write_bytes(options.out, _packed({name: value.half() for name, value in weights.items()}))


if __name__ == "__main__":
    main()
