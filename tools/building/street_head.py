"""Train the head of `vidgen label --street`.

    python tools/building/street_renders.py -o data/renders
    python tools/building/street_head.py DATA --renders data/renders --no-streets PHOTOS... --cache data/street-head \\
        -o head.safetensors

It learns from the renders, and from roads/ and flowers/ in DATA, which all allow commercial use; camvid_stills/ only measures it.
PHOTOS show water and rooms, which it would otherwise take for roads; the head's card, head.md, lists them.
What the pretrained networks compute is kept in the cache, so a second run only trains.
"""

import argparse
import time
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import torch
from safetensors.torch import save_file
from street_lessons import ANYTHING, Lesson, cached, camvid_lessons, open_lessons
from torch import Tensor
from torch.nn import functional as F

from vidgen.labeling.street.classes import KNOWN, LANE_MARKING, TABLE
from vidgen.labeling.street.network import CELL_PIXELS, Backbones, Features, StreetHead
from vidgen.media.imaging.areas import box_of
from vidgen.system import heap

CROP_PATCHES = (16, 22)
BATCH = ("renders", "renders", "renders", "renders", "roads", "roads", "roads")
"""The source of each crop of a step."""
OTHER_EVERY = 2
"""Steps between crops of images without a street."""
LEARNING_RATE, WEIGHT_DECAY = 5e-3, 0.05
RARITY_POWER, MAX_RARITY = 0.3, 4.0
"""A pixel weighs (share of the commonest class / share of its class) ** power, up to a limit, so that thin things are learned."""
BOX_WEIGHT = 0.5
HELD_OUT_STEP = 5


@dataclass(frozen=True)
class Example:
    """A lesson as the head sees it.

    Attributes:
        allowed: int32 [H,W], as in the lesson.
        reach: [4,H/4,W/4], as the head should give it; 0 outside of objects.
    """

    features: Features
    allowed: Tensor
    reach: Tensor

    @classmethod
    def of(cls, lesson: Lesson, backbones: Backbones, cache: Path) -> Example:
        """Compute the features and the targets."""
        patches = cached(cache / "dinov2", lesson.image, lambda: backbones.patches(lesson.image).half().numpy())
        features = backbones.with_edges(torch.from_numpy(patches).float(), lesson.image)
        return cls(features, torch.from_numpy(lesson.allowed), reach_of(lesson.objects))

    def crop(self, random: np.random.Generator) -> Example:
        """A random part, with `allowed` for one random pixel of each cell: on average, a cell learns the shares of its classes."""
        size = self.features.patches.shape[-2:]
        # Crops are drawn beyond the edges and moved back, or the hood and the sky would be seen least.
        starts = [
            np.clip(random.integers(-3, side - crop + 4), 0, side - crop) for side, crop in zip(size, CROP_PATCHES, strict=True)
        ]

        def part(values: Tensor) -> Tensor:
            scale = values.shape[-1] // size[1]
            rows, columns = (slice(scale * start, scale * (start + crop)) for start, crop in zip(starts, CROP_PATCHES, strict=True))
            return values[..., rows, columns]

        row, column = random.integers(CELL_PIXELS, size=2)
        features = Features(part(self.features.patches), part(self.features.eighths), part(self.features.quarters))
        return Example(features, part(self.allowed[row::CELL_PIXELS, column::CELL_PIXELS]), part(self.reach))


def reach_of(objects: np.ndarray) -> Tensor:
    """The distance in cells from each cell's center to the four sides of its object."""
    cells = objects[CELL_PIXELS // 2 :: CELL_PIXELS, CELL_PIXELS // 2 :: CELL_PIXELS]
    reach = np.zeros((4, *cells.shape), np.float32)
    for number in np.unique(cells[cells > 0]):
        rows, columns = box_of(objects == number)
        y, x = (CELL_PIXELS * (index + 0.5) + 0.5 for index in np.nonzero(cells == number))
        reach[:, cells == number] = np.array([x - columns.start, y - rows.start, columns.stop - x, rows.stop - y]) / CELL_PIXELS
    return torch.from_numpy(reach)


def as_channels(allowed: Tensor) -> Tensor:
    """Bits [...] as bool [...,C]."""
    return allowed[..., None] & (1 << torch.arange(len(KNOWN), dtype=torch.int32)) > 0


def class_weights(examples: Iterable[Example]) -> Tensor:
    """The weight of each class, [C]; a pixel that may have several classes counts for a share of each."""
    counts = torch.zeros(len(KNOWN))
    for example in examples:
        bits, num_pixels = example.allowed[::CELL_PIXELS, ::CELL_PIXELS].unique(return_counts=True)
        counts += num_pixels.float() @ F.normalize(as_channels(bits).float(), p=1)
    return ((counts.max() / counts) ** RARITY_POWER).clamp(max=MAX_RARITY)


def class_loss(logits: Tensor, allowed: Tensor, weights: Tensor) -> Tensor:
    """The mean of -weight * log(sum of the probabilities of the allowed classes); the weight is the least of theirs.

    Source: Cour et al., "Learning from Partial Labels", JMLR 2011.
    """
    bits, kinds = allowed.unique(return_inverse=True)
    is_allowed = as_channels(bits)
    weight = torch.where(is_allowed, weights, torch.inf).amin(1)[kinds]
    probability = (logits.softmax(1).permute(0, 2, 3, 1) * is_allowed.float()[kinds]).sum(-1)
    return -(weight * (probability + 1e-6).log()).mean()


def box_loss(reach: Tensor, target: Tensor) -> Tensor:
    """The mean of -log(IoU) over the cells of objects; a cell of a large object weighs less.

    Source: Yu et al., "UnitBox", ACM Multimedia 2016.
    """

    def area(sides: Tensor) -> Tensor:
        return (sides[:, 0] + sides[:, 2]) * (sides[:, 1] + sides[:, 3])

    inside = target.sum(1) > 0
    found, wanted = (values.permute(0, 2, 3, 1)[inside] for values in (reach, target))
    shared = area(torch.minimum(found, wanted))
    weight = area(wanted).clamp(min=16) ** -0.5
    return -(weight * (shared / (area(found) + area(wanted) - shared)).log()).sum() / weight.sum().clamp(min=1)


def train(examples: dict[str, list[Example]], num_steps: int, seed: int) -> StreetHead:
    """A head from the examples of each source."""
    torch.manual_seed(seed)
    random, head = np.random.default_rng(seed), StreetHead()
    weights = class_weights(examples["renders"])
    weights[KNOWN.index(LANE_MARKING)] = MAX_RARITY  # roads in rain and snow may be paint anywhere, which makes it seem common
    optimizer = torch.optim.AdamW(head.parameters(), weight_decay=WEIGHT_DECAY, fused=True)
    schedule = torch.optim.lr_scheduler.OneCycleLR(optimizer, LEARNING_RATE, num_steps, pct_start=0.1)

    def joined(maps: Iterable[Tensor]) -> Tensor:
        return torch.cat(list(maps)).contiguous(memory_format=torch.channels_last)

    for step in range(num_steps):
        sources = (*BATCH, "roads" if step % OTHER_EVERY else "other")
        crops = [examples[source][random.integers(len(examples[source]))].crop(random) for source in sources]
        features = Features(
            *(joined(getattr(crop.features, name) for crop in crops) for name in ("patches", "eighths", "quarters"))
        )
        logits, reach = head(features)
        classes = class_loss(logits, torch.stack([crop.allowed for crop in crops]), weights)
        boxes = box_loss(reach, torch.stack([crop.reach for crop in crops]))
        optimizer.zero_grad()
        (classes + BOX_WEIGHT * boxes).backward()
        torch.nn.utils.clip_grad_norm_(head.parameters(), 1.0)
        optimizer.step()
        schedule.step()
        if step % 100 == 0:
            print(
                f"step {step}: classes {classes.item():.3f}, boxes {boxes.item():.3f}, {time.process_time():.0f} CPU s", flush=True
            )
    return head.eval()


@torch.no_grad()
def report(head: StreetHead, examples: list[Example]) -> None:
    """Print the IoU of each class on held-out images; a cell counts as right if its class is allowed there."""
    right, wrong = torch.zeros(len(KNOWN)), torch.zeros(len(KNOWN))
    for example in examples:
        logits, _ = head(example.features)
        bits = example.allowed[CELL_PIXELS // 2 :: CELL_PIXELS, CELL_PIXELS // 2 :: CELL_PIXELS]
        found = logits[0].permute(1, 2, 0)[bits != ANYTHING]
        guess, truth = found.argmax(1), found.masked_fill(~as_channels(bits[bits != ANYTHING]), -torch.inf).argmax(1)
        right += guess[guess == truth].bincount(minlength=len(KNOWN))
        wrong += torch.cat([guess[guess != truth], truth[guess != truth]]).bincount(minlength=len(KNOWN))
    print(", ".join(f"{TABLE.names[label]} {iou:.2f}" for label, iou in zip(KNOWN, right / (right + wrong), strict=True)))


def main() -> None:
    """Train and save the head."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("--cache", type=Path, required=True)
    parser.add_argument("-o", "--out", type=Path, required=True)
    parser.add_argument("--renders", type=Path, required=True)
    parser.add_argument("--no-streets", type=Path, nargs="+", default=[], metavar="PHOTO")
    parser.add_argument("--steps", type=int, default=1000)
    parser.add_argument("--seed", type=int, default=0)
    options = parser.parse_args()
    heap.keep_freed_memory()
    backbones, examples = Backbones(), {}
    lessons = open_lessons(options.data, options.renders, options.no_streets, options.cache)
    for number, lesson in enumerate(lessons, 1):
        examples.setdefault(lesson.source, []).append(Example.of(lesson, backbones, options.cache))
        print(f"\rlesson {number}, {time.process_time():.0f} CPU s", end="", flush=True)
    print()
    head = train(examples, options.steps, options.seed)
    save_file({name: value.contiguous() for name, value in head.state_dict().items()}, options.out)
    held_out = camvid_lessons(options.data / "camvid_stills", HELD_OUT_STEP)
    report(head, [Example.of(lesson, backbones, options.cache) for lesson in held_out])


if __name__ == "__main__":
    main()
