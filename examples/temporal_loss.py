"""Add the temporal consistency loss to a network that sees one frame at a time, and compare its flicker.

python examples/temporal_loss.py [VIDEO]

A small denoiser is trained twice from the same weights for the same number of steps, with and without the loss. Both are measured
on the end of the video, which neither has seen.
"""

import argparse
from importlib.resources import files

import torch
from torch import Tensor, nn

import vidgen
from vidgen.nn import ClipDataset, TemporalConsistencyLoss

SIZE = (45, 80)
NOISE = 0.3
NUM_TEST_FRAMES = 12


def make_network() -> nn.Module:
    """Stand in for your own network, which maps images [N,3,H,W] to images."""
    return nn.Sequential(
        nn.Conv2d(3, 16, 5, padding=2),
        nn.ReLU(),
        nn.Conv2d(16, 16, 3, padding=2, dilation=2),
        nn.ReLU(),
        nn.Conv2d(16, 3, 3, padding=1),
    )


def with_noise(frames: Tensor) -> Tensor:
    """Make the network's input."""
    return frames + NOISE * torch.randn_like(frames)


def train(pairs: ClipDataset, steps: int, temporal_weight: float) -> nn.Module:
    """Train on pairs of consecutive frames."""
    torch.manual_seed(0)
    network = make_network()
    optimizer = torch.optim.Adam(network.parameters(), 5e-3)
    schedule = torch.optim.lr_scheduler.CosineAnnealingLR(optimizer, steps)
    temporal_loss = TemporalConsistencyLoss()
    for index in torch.randint(len(pairs) - NUM_TEST_FRAMES, (steps,)).tolist():
        clean = pairs[index]["target"]  # [2,3,H,W] in -1..1
        result = network(with_noise(clean))
        loss = (result - clean).abs().mean()
        if temporal_weight:
            loss += temporal_weight * temporal_loss(result[None], reference=clean[None])  # the new line
        optimizer.zero_grad()
        loss.backward()
        optimizer.step()
        schedule.step()
    return network


def main(video: str, steps: int) -> None:
    """Print the flicker, and the PSNR that a steadier result costs."""
    pairs = ClipDataset(video, num_frames=2, size=SIZE, flow=None)
    clean = ClipDataset(video, NUM_TEST_FRAMES, size=SIZE, flow=None)[-1]["target"]
    for name, temporal_weight in (("before", 0.0), ("after", 0.5)):
        result = train(pairs, steps, temporal_weight)(with_noise(clean))
        temporal = vidgen.evaluate(result, source=clean, metrics="warp_error,flicker_local", value_range=(-1, 1))
        psnr = vidgen.evaluate(result, target=clean, metrics="psnr", value_range=(-1, 1))["psnr"]
        print(f"{name}: warping error {temporal['warp_error@1']:.5f}, flicker {temporal['flicker_local']:.2f}, PSNR {psnr:.1f} dB")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("video", nargs="?", default=str(files("vidgen.data") / "examples" / "walker.mp4"))
    parser.add_argument("--steps", type=int, default=500)
    main(**vars(parser.parse_args()))
