"""Train small versions of `street-gan` from scratch, each without one part of vid2vid, and measure what is lost.

    python tools/benchmarks/bench_street_gan_parts.py data/drives -o runs/parts

The data set is one of `vidgen data drive --pairs`. All runs make the same updates at 128x64, and are measured on its validation
split. Two complete runs show how much of a difference is chance. The same command resumes the runs.
"""

import argparse
import json
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from unittest.mock import patch

import torch
from bench_street_gan import RenderedDrives, draw
from bench_streets import show
from torch import Tensor

import vidgen
from vidgen.models.vid2vid.blocks.ego_flow import EgoFlowBranch

RECIPE = Path(__file__).parents[2] / "configs/vid2vid/street_gan.yaml"
SCHEDULE = {
    "frame_only_epochs": 18,
    "epochs": 19,
    "decay_epochs": 2,
    "warmup_epochs": 1,
    "adversarial_from_epoch": 2,
    "adversarial_ramp_epochs": 2,
    "learning_rate": 3e-3,
    "final_rate_share": 0.1,
    "clip_frames": 8,
    "max_clip_frames": 8,
    "grow_every_epochs": 10000,
}
SHORT_RUN = (
    "model.generator.size=small",
    "model.generator.num_scales=1",
    f"model.schedules={json.dumps([SCHEDULE])}",
    "data.width=128",
    "data.height=64",
    "train.ema_decay=0.98",
    "train.sample_every_steps=0",
)
CERTAIN_LOGIT = 20.0


@dataclass(frozen=True)
class Variant:
    """Changes to the recipe, and to the flow and the visibility logits that the generator predicts."""

    sets: tuple[str, ...] = ()
    change_motion: Callable[[Tensor, Tensor], tuple[Tensor, Tensor]] = lambda flow, logits: (flow, logits)


VARIANTS = {
    "complete": Variant(),
    "another-seed": Variant(("train.seed=1",)),
    "no-flow": Variant(("model.past.teacher_forcing=false",), lambda flow, logits: (torch.zeros_like(flow), logits)),
    "no-mask": Variant(change_motion=lambda flow, logits: (flow, torch.full_like(logits, CERTAIN_LOGIT))),
    "no-foreground": Variant(("model.generator.foreground_labels=[]",)),
    "no-image-discriminator": Variant(("model.features.gan_weight=0",)),
    "no-temporal-discriminator": Variant(("model.losses.warp_error_gan_weight=0",)),
}


def train_and_measure(variant: Variant, data: Path, run: Path, validation: RenderedDrives) -> dict[str, float]:
    """Return a row of the table."""
    predict = EgoFlowBranch.forward
    with patch.object(EgoFlowBranch, "forward", lambda *arguments: variant.change_motion(*predict(*arguments))):
        vidgen.train(RECIPE, out=run, sets=[f"data.root={data}", *SHORT_RUN, *variant.sets], threads=1)
        model = vidgen.Model.load(run, threads=1, backend="torch")
        return validation.scores([draw(model, truth.drive.classes) for truth in validation.truths])


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True)
    parser.add_argument("--variants", nargs="+", choices=VARIANTS, default=list(VARIANTS))
    parser.add_argument("--drives", type=int, default=6, help="the number of validation drives")
    options = parser.parse_args()
    validation = RenderedDrives(options.data, options.drives)
    for name in options.variants:
        show(name, "rendered", train_and_measure(VARIANTS[name], options.data, options.out / name, validation))


if __name__ == "__main__":
    main()
