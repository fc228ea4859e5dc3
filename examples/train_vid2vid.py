"""Train a small vid2vid of your own with a plain PyTorch loop, and score it on clips that it has not seen.

    python examples/train_vid2vid.py                            # on a generated street
    python examples/train_vid2vid.py --seeds 0 1 2              # with the mean and the spread of its scores
    python examples/train_vid2vid.py --without flow             # or temporal-loss, or discriminators
    python examples/train_vid2vid.py DATA model.safetensors     # on images/ and labels/, or on train_A/ and train_B/
    vidgen translate model.safetensors LABELS -o result.mp4

To try an idea, change `Generator` or the losses in `train`, and compare the scores. A picture of some validation frames is written
beside the weights. The scores need vidgen's extra "metrics".

`vidgen translate` cannot run code of your own. So if you name a model file, it gets vidgen's small generator, which is trained
in the same way and serves as the baseline for your data. The weights of `Generator` then go into model.own.safetensors.
"""

import argparse
from collections.abc import Sequence
from importlib.util import find_spec
from itertools import pairwise
from pathlib import Path

import torch
from torch import Tensor
from torch.nn import functional as F
from torch.utils.data import DataLoader, RandomSampler, Subset
from torchvision.utils import save_image
from toy_street import Street, write_clip

from vidgen import nn
from vidgen.errors import InputError

SIZE = (64, 128)
NUM_STEPS = 1500
TRAINING_FRAMES, VALIDATION_FRAMES = 3, 12
STREET = Path.home() / ".cache/vidgen/example-street"
STREET_SEEDS = {"train": range(32), "val": range(100, 104)}
WARM_UP_SHARE = 0.3
"""The discriminators join after this share of the steps, when the frames have their layout."""
MAX_FLOW_PX = 8
PARTS = ("flow", "temporal-loss", "discriminators")
BASELINE = {"PSNR": (19.66, 0.24), "SSIM": (0.633, 0.003), "motion error": (0.662, 0.008), "warping error": (0.00030, 0.00002)}
"""The mean and the standard deviation of this file's scores with `--seeds 0 1 2`."""


class UNet(torch.nn.Module):
    """A U-Net that doubles sizes by interpolation, which leaves no checkerboard."""

    def __init__(self, in_channels: int, out_channels: int, widths: Sequence[int]) -> None:
        super().__init__()
        steps = list(pairwise(widths))
        self.stem = torch.nn.Conv2d(in_channels, widths[0], 3, padding=1)
        self.downs = torch.nn.ModuleList(torch.nn.Conv2d(fine, coarse, 3, 2, 1) for fine, coarse in steps)
        self.ups = torch.nn.ModuleList(torch.nn.Conv2d(coarse, fine, 3, padding=1) for fine, coarse in reversed(steps))
        self.mix = torch.nn.Conv2d(widths[0], widths[0], 3, padding=1)
        self.head = torch.nn.Conv2d(widths[0], out_channels, 1)

    def forward(self, x: Tensor) -> Tensor:
        """Map [N,in_channels,H,W] to [N,out_channels,H,W]."""
        levels = [F.silu(self.stem(x))]
        for down in self.downs:
            levels.append(F.silu(down(levels[-1])))
        x = levels.pop()
        for up in self.ups:
            x = F.silu(levels.pop() + F.interpolate(up(x), scale_factor=2, mode="bilinear"))
        return self.head(F.silu(self.mix(x)))


class Generator(torch.nn.Module):
    """Draws one frame. vidgen then computes frame = mask * image + (1 - mask) * warp(previous frame, flow)."""

    def __init__(self, num_labels: int, image_channels: int, *, use_flow: bool, channels: int = 12) -> None:
        super().__init__()
        self.classes = torch.nn.Embedding(num_labels + 1, channels) if num_labels else None
        self.images = torch.nn.Conv2d(image_channels, channels, 1) if image_channels else None
        self.motion = UNet(2 * channels + 2, 3, (16, 32, 48)) if use_flow else None
        self.painter = UNet(channels + 2 + 3, 3, (24, 48, 64, 96))

    def forward(self, inputs: nn.FrameInputs) -> nn.Drawing:
        """Predict the flow from the last two inputs, and draw with the warped previous frame as a hint."""
        before, now = self.embed(inputs.before[-1]), self.embed(inputs.now)
        rows, columns = (torch.linspace(-1, 1, side, device=now.device) for side in now.shape[-2:])
        positions = torch.stack(torch.meshgrid(rows, columns, indexing="ij")).expand(len(now), -1, -1, -1)

        flow, mask, past = None, None, inputs.previous
        if self.motion is not None:
            motion = self.motion(F.avg_pool2d(torch.cat([before, now, positions], dim=1), 2))
            flow, logit = F.interpolate(motion, scale_factor=2, mode="bilinear").split([2, 1], dim=1)
            flow, mask = MAX_FLOW_PX * flow.tanh(), logit.sigmoid()
            past = nn.warp(past, flow.detach())
        image = self.painter(torch.cat([now, positions, past], dim=1)).tanh()
        return nn.Drawing(image, flow, mask, warped=past)

    def embed(self, frame: dict[str, Tensor]) -> Tensor:
        """Turn a frame's label map, its input image, or both into features."""
        of_labels = [] if self.classes is None else [self.classes(frame["labels"] + 1).movedim(-1, 1)]  # -1 means no class
        of_images = [] if self.images is None else [self.images(frame["frames"])]
        return torch.stack(of_labels + of_images).sum(0)


def image_channels_of(clips: nn.ClipDataset) -> int:
    """Return the number of channels of the input images, or 0 if there are only label maps."""
    return clips[0]["frames"].shape[1] if "frames" in clips[0] else 0


def new_generator(clips: nn.ClipDataset, without: Sequence[str]) -> nn.SequentialGenerator:
    """Build an untrained generator for some data."""
    image_channels = image_channels_of(clips)
    network = Generator(clips.num_labels, image_channels, use_flow="flow" not in without)
    return nn.SequentialGenerator(clips.num_labels, condition_channels=image_channels, network=network, size_multiple=8)


def train(generator: nn.SequentialGenerator, loader: DataLoader, without: Sequence[str]) -> None:
    """Take one step for each batch."""
    settings = generator.translator.config
    condition = "labels" if settings.num_labels else "frames"
    of_images = nn.ImageDiscriminator(settings.num_labels or settings.condition_channels, base_channels=16, num_scales=1)
    of_motion = nn.VideoDiscriminator(base_channels=16, num_scales=1)
    temporal_loss = nn.TemporalConsistencyLoss()
    generator_optimizer = torch.optim.Adam(generator.parameters(), 2e-3, betas=(0.5, 0.99))
    discriminator_optimizer = torch.optim.Adam([*of_images.parameters(), *of_motion.parameters()], 2e-4, betas=(0.5, 0.99))
    decay = torch.optim.lr_scheduler.CosineAnnealingLR(generator_optimizer, len(loader))

    for step, batch in enumerate(loader, 1):
        real, flow, confidence = batch["target"], batch["flow"], batch["confidence"]
        output, _ = generator(**{name: batch[name] for name in generator.input_names})
        fake = output.frames
        games = [(of_images, batch[condition]), (of_motion, flow)]
        if "discriminators" in without or step <= WARM_UP_SHARE * len(loader):
            games = []
        of_real = [discriminator(real, given) for discriminator, given in games]

        l1 = (fake - real).abs().mean()  # stands in for the paper's VGG loss, which needs a download
        loss = 10 * l1
        if output.flow is not None:
            loss = loss + nn.flow_loss(output.flow, flow, confidence, real)
        if "temporal-loss" not in without:
            loss = loss + 5 * temporal_loss(fake, flow=flow, confidence=confidence)
        for (discriminator, given), truth in zip(games, of_real, strict=True):
            loss = loss + 0.1 * nn.generator_loss(discriminator(fake, given), truth)
        generator_optimizer.zero_grad()
        loss.backward()
        generator_optimizer.step()
        decay.step()

        discriminator_optimizer.zero_grad()
        for (discriminator, given), truth in zip(games, of_real, strict=True):
            nn.discriminator_loss(discriminator(fake.detach(), given), truth).backward()
        discriminator_optimizer.step()

        if step in (1, len(loader)) or step % 100 == 0:
            print(f"step {step} of {len(loader)}: L1 {l1.item():.3f}")


@torch.no_grad()
def validate(generator: nn.SequentialGenerator, clips: Subset, picture: Path | None = None) -> dict[str, float]:
    """Return the scores of quality and of motion, and save the last frames of some clips below the real ones."""
    if find_spec("torchmetrics") is None:
        print('no scores, since they need vidgen\'s extra "metrics"')
        return {}
    from torchmetrics import MetricCollection

    from vidgen.nn.metrics import MotionError, VideoMetric, WarpingError

    quality = {"PSNR": VideoMetric("psnr"), "SSIM": VideoMetric("ssim")}
    metrics = MetricCollection({**quality, "warping error": WarpingError(), "motion error": MotionError()})
    pairs = []
    for batch in DataLoader(clips):
        output, _ = generator(**{name: batch[name] for name in generator.input_names})
        metrics.update(output.frames, batch["target"])
        pairs.append(torch.cat([batch["target"][0, -1], output.frames[0, -1]], dim=1))
    if picture is not None:
        save_image(pairs[:4], picture, normalize=True, value_range=(-1, 1))
    return {name: score.item() for name, score in metrics.compute().items()}


def generated_street() -> Path:
    """Render the same drives through a procedural town on every machine, once."""
    if not (STREET / "complete").exists():
        print(f"generating the data in {STREET}")
        for split, seeds in STREET_SEEDS.items():
            for seed in seeds:
                write_clip(STREET / split, Street(seed, *SIZE), VALIDATION_FRAMES)
        (STREET / "complete").touch()
    return STREET


def split_clips(data: str | Path) -> tuple[nn.ClipDataset, Subset, Subset]:
    """Return the data set, and its clips for training and for validation. Without a split val, the last fifth takes its place."""
    clips = nn.ClipDataset(data, TRAINING_FRAMES, size=SIZE)
    try:
        longer = nn.ClipDataset(data, VALIDATION_FRAMES, size=SIZE, stride=VALIDATION_FRAMES, split="val", flow=None)
    except InputError as error:
        print(f"validating on the last clips of the training data ({error})")
    else:
        return clips, Subset(clips, range(len(clips))), Subset(longer, range(len(longer)))
    first_held_out = len(clips) - max(1, len(clips) // 5)
    num_training = max(1, first_held_out - TRAINING_FRAMES + 1)  # the clips in between have frames of both parts
    return clips, Subset(clips, range(num_training)), Subset(clips, range(first_held_out, len(clips), TRAINING_FRAMES))


def print_scores(runs: Sequence[dict[str, float]], *, is_comparable: bool, of_included: dict[str, float] | None = None) -> None:
    """Print each score's mean over the runs, beside the baseline if they had its data and its number of steps."""
    for name in runs[0]:
        scores = torch.tensor([run[name] for run in runs])
        line = f"{name}: {scores.mean():.4g}"
        if len(runs) > 1:
            line += f" +- {scores.std():.2g} over {len(runs)} seeds"
        if is_comparable and name in BASELINE:
            mean, deviation = BASELINE[name]
            line += f" (baseline {mean:g} +- {deviation:g})"
        if of_included:
            line += f" (vidgen's small generator {of_included[name]:.4g})"
        print(line)


def main(
    data: str | Path | None,
    out: str | Path | None,
    steps: int,
    workers: int,
    seeds: Sequence[int] = (0,),
    without: Sequence[str] = (),
) -> None:
    """Train, save, load and score one generator for each seed. The files are those of the last one."""
    clips, training, validation = split_clips(data or generated_street())
    if data is None:  # the street fits into memory, so its flow is estimated only once
        training = Subset(list(training), range(len(training)))
    loader = DataLoader(training, sampler=RandomSampler(training, num_samples=steps), num_workers=workers)
    weights = Path("vid2vid.safetensors") if out is None else Path(out).with_suffix(".own.safetensors")
    picture = Path(out or weights).with_suffix(".png")

    runs = []
    for seed in seeds:
        torch.manual_seed(seed)
        generator = new_generator(clips, without)
        train(generator, loader, without)
        generator.save(weights, size=SIZE, table=clips.table, overwrite=True)

        # The file holds no code, so a generator is built before it is loaded. Its method to_model() would translate files.
        runs.append(validate(new_generator(clips, without).load(weights).eval(), validation, picture))

    baseline = {}
    if out is not None:
        print(f"training vidgen's small generator for {out}")
        torch.manual_seed(seeds[-1])
        included = nn.SequentialGenerator(clips.num_labels, condition_channels=image_channels_of(clips), size="small")
        train(included, loader, without=())
        included.save(out, size=SIZE, table=clips.table, overwrite=True)
        baseline = validate(included.eval(), validation)
    print_scores(runs, is_comparable=data is None and steps == NUM_STEPS, of_included=baseline)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", nargs="?", help="by default, a generated street")
    parser.add_argument("out", nargs="?", help="a model file for vidgen translate; it is replaced if it exists")
    parser.add_argument("--steps", type=int, default=NUM_STEPS)
    parser.add_argument("--workers", type=int, default=0, help="processes that read the data")
    parser.add_argument("--seeds", type=int, nargs="+", default=[0])
    parser.add_argument("--without", choices=PARTS, nargs="+", default=[], help="parts of vid2vid to leave out")
    main(**vars(parser.parse_args()))
