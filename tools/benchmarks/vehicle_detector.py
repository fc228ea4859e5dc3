"""A small detector of vehicles that trains in a minute on a CPU: a dense head on frozen features of ResNet-18.

Each cell near the middle of a vehicle predicts a score, and its distances to the four sides of the box.
"""

import contextlib
import copy
import io
import random
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property

import numpy as np
import torch
from pycocotools.coco import COCO
from pycocotools.cocoeval import COCOeval
from torch import Tensor, nn
from torch.nn import functional as F
from torch.optim import swa_utils
from torchvision import ops

from vidgen.media.imaging.pixels import to_tensor
from vidgen.models.weights import hub

SIZE = (352, 640)
CELL_PX = 8
MIN_SIDE_PX = 12
"""Smaller vehicles are ignored in scores."""
WIDTH = 32
SPREAD = 0.15
"""The deviation of an object's bump in the map of scores, as a share of its side."""
NUM_FINE, NUM_COARSE = 64, 160
"""The principal components that are kept of each map of features."""
CELLS, CROP_CELLS = (SIZE[0] // CELL_PX, SIZE[1] // CELL_PX), (16, 20)
OBJECT_SHARE = 0.75
"""This share of the crops lies around a vehicle."""
BATCH_SIZE, LEARNING_RATE, BOX_WEIGHT, AVERAGE_DECAY, DROPOUT = 8, 6e-3, 4.0, 0.99, 0.1
STEPS_PER_CHECK, PATIENCE, MIN_GAIN = 200, 2, 0.5
"""Training ends when so many checks have not raised the validation AP by this much."""
MIN_CHECKS = 12
"""The validation AP is noisy, and an early dip would end some trainings long before others."""
CENTERS = CELL_PX * (torch.cartesian_prod(*(torch.arange(side // CELL_PX) for side in SIZE)).flip(1) + 0.5)


@torch.no_grad()
def features_of(image: np.ndarray) -> tuple[Tensor, Tensor]:
    """Return the features of an image of `SIZE` at an eighth and a sixteenth of it, float16 [h,w,C]."""
    *_, fine, coarse = hub.load(hub.RESNET18)(to_tensor(image)[None], num_taps=4)
    return fine[0].permute(1, 2, 0).half().contiguous(), coarse[0].permute(1, 2, 0).half().contiguous()


@dataclass
class Example:
    """The features of a photo, and its boxes [N,4] as left, top, right and bottom."""

    fine: Tensor
    coarse: Tensor
    boxes: Tensor

    @cached_property
    def targets(self) -> tuple[Tensor, Tensor, Tensor]:
        """The score, the box and the box's weight of each cell. Every object has the same total weight."""
        if not len(self.boxes):
            return torch.zeros(len(CENTERS)), torch.zeros(len(CENTERS), 4), torch.zeros(len(CENTERS))
        middles, sides = ops.box_convert(self.boxes, "xyxy", "cxcywh")[:, None].chunk(2, dim=2)
        distances = ((CENTERS - middles) / (SPREAD * sides.clamp(min=CELL_PX))).square().sum(2)
        bumps = torch.exp((distances.amin(1, keepdim=True) - distances) / 2)
        scores, owners = F.threshold(bumps, 0.05, 0).max(0)
        return scores, self.boxes[owners] - CENTERS.repeat(1, 2), scores / bumps.sum(1)[owners]

    def crop(self, lots: random.Random) -> tuple[Tensor, ...]:
        """Return the features and the targets of a random window."""
        middle = [lots.uniform(0, side) for side in CELLS]
        if len(self.boxes) and lots.random() < OBJECT_SHARE:
            left, top, right, bottom = (lots.choice(self.boxes) / CELL_PX).tolist()
            middle = [(top + bottom) / 2 + lots.gauss(0, 2), (left + right) / 2 + lots.gauss(0, 3)]
        starts = (np.subtract(middle, np.divide(CROP_CELLS, 2)).clip(0, np.subtract(CELLS, CROP_CELLS)) / 2).round().astype(int)
        coarse = tuple(slice(start, start + side // 2) for start, side in zip(starts, CROP_CELLS, strict=True))
        fine = tuple(slice(2 * part.start, 2 * part.stop) for part in coarse)
        return self.fine[fine], self.coarse[coarse], *(target.unflatten(0, CELLS)[fine] for target in self.targets)


class Whitening:
    """Gives the principal components of some maps of features unit variance, so that the head learns faster."""

    def __init__(self, maps: Sequence[Tensor], num_components: int) -> None:
        samples = torch.cat([one[::3, ::3].flatten(0, 1) for one in maps]).float()
        variances, axes = torch.linalg.eigh(samples.T.cov())
        self._mean, self._matrix = samples.mean(0), (axes / variances.sqrt())[:, -num_components:]

    def __call__(self, features: Tensor) -> Tensor:
        """Convert a map [h,w,C]."""
        return (features - self._mean) @ self._matrix


def block(in_channels: int, channels: int, kernel_size: int = 3) -> nn.Module:
    """Return a convolution with its norm and activation."""
    return nn.Sequential(nn.Conv2d(in_channels, channels, kernel_size, padding="same"), nn.BatchNorm2d(channels), nn.ReLU())


class Detector(nn.Module):
    """The head, which reads whitened features."""

    def __init__(self) -> None:
        super().__init__()
        self.coarse = nn.Sequential(nn.Dropout2d(DROPOUT), block(NUM_COARSE, 2 * WIDTH, 1), block(2 * WIDTH, WIDTH))
        self.context = nn.Sequential(block(WIDTH, WIDTH), block(WIDTH, WIDTH))
        self.fine = nn.Sequential(nn.Dropout2d(DROPOUT), block(NUM_FINE, WIDTH, 1))
        self.last = nn.Sequential(block(WIDTH, WIDTH), nn.Conv2d(WIDTH, 5, 1))
        self.last[-1].bias.data = torch.tensor([-2.0, 0.5, 0.5, 0.5, 0.5])
        self.to(memory_format=torch.channels_last)

    def forward(self, fine: Tensor, coarse: Tensor) -> tuple[Tensor, Tensor]:
        """Return the logit [N,h,w] of each cell, and its box [N,h,w,4] relative to the cell."""
        coarse = self.coarse(coarse.movedim(3, 1))
        merged = self.fine(fine.movedim(3, 1)) + F.interpolate(coarse + self.context(coarse), scale_factor=2)
        cells = self.last(merged).movedim(1, 3)
        return cells[..., 0], cells[..., 1:].clamp(max=4).exp() * (CELL_PX * torch.tensor([-1, -1, 1, 1]))

    def loss(self, crops: Sequence[tuple[Tensor, ...]]) -> Tensor:
        """Return the focal loss of the scores, and the generalized IoU loss of the boxes."""
        fine, coarse, scores, true_boxes, weights = map(torch.stack, zip(*crops, strict=True))
        logits, boxes = self(fine, coarse)
        focal = F.binary_cross_entropy_with_logits(logits, scores, reduction="none") * (logits.sigmoid() - scores).square()
        has_box = weights > 0
        misfit = ops.generalized_box_iou_loss(boxes[has_box], true_boxes[has_box]) @ weights[has_box]
        return (focal.sum() + BOX_WEIGHT * misfit) / len(crops)

    @torch.no_grad()
    def detect(self, example: Example) -> tuple[Tensor, Tensor]:
        """Return the boxes of up to 50 peaks, and their scores."""
        logits, offsets = self(example.fine[None], example.coarse[None])
        scores, cells = (logits.sigmoid() * (logits == F.max_pool2d(logits, 3, 1, 1))).flatten().topk(50)
        boxes = offsets.reshape(-1, 4)[cells] + CENTERS[cells].repeat(1, 2)
        kept = ops.nms(boxes, scores, 0.4)
        return boxes[kept], scores[kept]


def average_precision(detector: Detector, examples: Sequence[Example]) -> float:
    """Return AP50 in percent, as pycocotools computes it."""

    def entries(image: int, boxes: Tensor) -> list[dict]:
        common = {"image_id": image, "category_id": 1, "iscrowd": 0}
        return [{**common, "bbox": box, "area": box[2] * box[3]} for box in ops.box_convert(boxes, "xyxy", "xywh").tolist()]

    true, found = [], []
    for image, example in enumerate(examples):
        boxes, scores = detector.detect(example)
        found += [{**one, "score": score} for one, score in zip(entries(image, boxes), scores.tolist(), strict=True)]
        true += entries(image, example.boxes)
    truth = COCO()
    truth.dataset = {
        "info": {},
        "images": [{"id": image} for image in range(len(examples))],
        "categories": [{"id": 1}],
        "annotations": [{**one, "id": number} for number, one in enumerate(true, 1)],
    }
    with contextlib.redirect_stdout(io.StringIO()):
        truth.createIndex()
        scoring = COCOeval(truth, truth.loadRes(found), "bbox")
        vars(scoring.params).update(iouThrs=np.array([0.5]), areaRng=[[MIN_SIDE_PX**2, np.inf]], maxDets=[100])
        scoring.evaluate()
        scoring.accumulate()
    return 100 * float(scoring.eval["precision"].mean())


def train(examples: Sequence[Example], validation: Sequence[Example], seed: int) -> tuple[Detector, list[float]]:
    """Train until the validation score stops rising. Returns the best detector, and the score of each check."""
    torch.manual_seed(seed)
    lots, detector = random.Random(seed), Detector()
    average = swa_utils.AveragedModel(detector, multi_avg_fn=swa_utils.get_ema_multi_avg_fn(AVERAGE_DECAY), use_buffers=True).eval()
    optimizer = torch.optim.AdamW(detector.parameters(), LEARNING_RATE, weight_decay=0.1, fused=True)
    history: list[float] = []
    while len(history) < MIN_CHECKS or max(history[-PATIENCE:]) > max(history[:-PATIENCE]) + MIN_GAIN:
        for _ in range(STEPS_PER_CHECK):
            optimizer.zero_grad()
            detector.loss([one.crop(lots) for one in lots.sample(examples, BATCH_SIZE)]).backward()
            optimizer.step()
            average.update_parameters(detector)
        history.append(average_precision(average.module, validation))
        if history[-1] == max(history):
            best = copy.deepcopy(average.module)
    return best, history
