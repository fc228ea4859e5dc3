"""Images and their changes compared in the features of EfficientNet-Lite0, a network for photos.

Features are unit vectors at every position, so that neither contrast nor the scale of a channel matters. Nothing here is fitted to
human judgments: these numbers order results of one domain, and are not comparable with LPIPS, FID or tLP.
"""

import math
import zlib
from collections.abc import Callable, Sequence, Set
from dataclasses import dataclass, field
from functools import partial

import torch
from torch import Tensor

from vidgen.evaluation.metrics.distribution import squared_mmd
from vidgen.evaluation.metrics.score import Score
from vidgen.evaluation.metrics.temporal import Columns, Frames, Meter, mean_score
from vidgen.models.networks.feature_distance import Backbone, feature_distance, unit_features

MIN_SIDE = 32
PLACES_PER_FRAME = 512
"""Enough for short clips: with 64 positions in each of ten frames, two draws from one result differed by .02 in kernel distance."""

MAX_PLACES = 4096
MIN_PLACES = 256
"""Below this number of positions, a kernel distance is marked as unreliable."""
CHANGE_GAIN = 2.0
"""Weight of the change between two frames, relative to their content, in a pair."""
_STRIDES = {8: 3, 16: 4}
_PAIR_STRIDE = 8
KERNEL_METRICS = {"kernel_distance", "pair_kernel_distance"}
TOO_SMALL = f"needs frames of at least {MIN_SIDE} pixels on the shorter side"


@dataclass
class PlaceSample:
    """A bounded random sample of the feature vectors of many frames, chosen by their content: the order of frames does not matter.

    Attributes:
        seed: another seed samples other positions of the same frames.
    """

    seed: int = 0
    _members: list[tuple[Tensor, Tensor]] = field(default_factory=list)
    _count: int = 0

    def add(self, features: Tensor, key: int) -> None:
        """Draw positions from [1,C,H,W]; `key` identifies the frame, see `Frames.key`."""
        vectors = features[0].flatten(1).T
        generator = torch.Generator().manual_seed(zlib.crc32(key.to_bytes(4, "little"), self.seed))
        chosen = torch.randperm(len(vectors), generator=generator)[:PLACES_PER_FRAME]
        self._members.append((vectors[chosen].clone(), torch.rand(len(chosen), generator=generator)))
        self._count += len(chosen)
        if self._count > 2 * MAX_PLACES:
            self._members = [self._bounded()]
            self._count = MAX_PLACES

    def _bounded(self) -> tuple[Tensor, Tensor]:
        vectors, ranks = (torch.cat(parts) for parts in zip(*self._members, strict=True))
        order = ranks.argsort(stable=True)[:MAX_PLACES]
        return vectors[order], ranks[order]

    @property
    def vectors(self) -> Tensor:
        """[N,C], at most 4096."""
        return self._bounded()[0]

    @property
    def count(self) -> int:
        """Number of vectors in the sample."""
        return min(self._count, MAX_PLACES)

    def distance(self, reference: PlaceSample, reason: str) -> Score:
        """Squared maximum mean discrepancy of the two samples under the kernel (cosine + 1)^3; about 0 at best, or just below.

        Source: Bińkowski et al., "Demystifying MMD GANs", ICLR 2018; here, each position is a sample, not each image.
        """
        count = min(self.count, reference.count)
        if count < 2:
            return Score.missing(reason)
        sides = [sample.vectors * math.sqrt(sample.vectors.shape[1]) for sample in (self, reference)]  # to cancel its division
        score = Score.of(squared_mmd(*sides, dtype=torch.float32), self.count)
        if count < MIN_PLACES:
            return score.noted(f"unreliable: {self.count} and {reference.count} positions, fewer than {MIN_PLACES}")
        return score


@dataclass
class FeatureSample:
    """Samples of a video or a set: positions at two strides, and pairs of neighboring frames at the same position.

    Attributes:
        seed: a different one for each of the two sets compared, so that a copy is not sampled at the same positions.
    """

    seed: int = 0
    places: dict[int, PlaceSample] = field(init=False)
    pairs: PlaceSample = field(init=False)
    _before: Tensor | None = None

    def __post_init__(self) -> None:
        self.places = {stride: PlaceSample(self.seed) for stride in _STRIDES}
        self.pairs = PlaceSample(self.seed)

    def start_clip(self) -> None:
        """Say that the next frame does not follow the last one."""
        self._before = None

    def add(self, features: Sequence[Tensor], key: int) -> None:
        """Draw from the features of a frame, [1,C,H,W] each; `key` is that of `PlaceSample.add`."""
        for stride, sample in self.places.items():
            sample.add(features[_STRIDES[stride]], key)
        now = features[_STRIDES[_PAIR_STRIDE]]
        if self._before is not None and self._before.shape == now.shape:
            pair = torch.cat([now, CHANGE_GAIN * (now - self._before)], dim=1)
            self.pairs.add(pair, key)
        self._before = now

    def scores(self, reference: FeatureSample, chosen: Set[str] = KERNEL_METRICS) -> dict[str, Score]:
        """The chosen distances from `reference`."""
        scores = {}
        if "kernel_distance" in chosen:
            for stride, sample in self.places.items():
                scores[f"kernel_distance/{stride}"] = sample.distance(reference.places[stride], TOO_SMALL)
        if "pair_kernel_distance" in chosen:
            scores["pair_kernel_distance"] = self.pairs.distance(reference.pairs, "needs two consecutive frames in both sets")
        return scores


@dataclass
class FeatureMeter(Meter):
    """Frame-by-frame distances to the target's features, and samples of both for kernel distances.

    Attributes:
        backbone: None if no metric needs it.
        chosen: names of the catalog; those of other meters are ignored.
        features_of: `unit_features` of a frame; by default, computed by `backbone`.
    """

    backbone: Backbone | None
    chosen: Set[str]
    features_of: Callable[[Tensor], list[Tensor]] | None = None
    output: FeatureSample = field(default_factory=FeatureSample)
    target: FeatureSample = field(default_factory=lambda: FeatureSample(1))
    _before: tuple[list[Tensor], list[Tensor]] | None = None
    _is_fed: bool = False

    @torch.inference_mode()
    def add(self, frames: Frames) -> dict[str, float]:
        """Measure a frame; returns a row of `Columns`."""
        if self.backbone is None or frames.target is None:
            return {}
        self._is_fed = True
        row = dict.fromkeys(sorted(self.chosen & {"feature_distance", "temporal_feature_distance"}), math.nan)
        if min(frames.output.shape[-2:]) < MIN_SIDE:
            return row
        features_of = self.features_of or partial(unit_features, self.backbone)
        now = features_of(frames.output), features_of(frames.target)
        if self.chosen & KERNEL_METRICS and not frames.is_blank:
            self.output.add(now[0], frames.key("output"))
            self.target.add(now[1], frames.key("target"))
        if "feature_distance" in row:
            row["feature_distance"] = feature_distance(*now)
        if "temporal_feature_distance" in row and self._before is not None:
            changes = [[b - a for a, b in zip(*sides, strict=True)] for sides in zip(self._before, now, strict=True)]
            row["temporal_feature_distance"] = feature_distance(*changes)
        self._before = now
        return row

    def scores(self) -> dict[str, Score]:
        """The kernel distances, if there is a target."""
        return self.output.scores(self.target, self.chosen) if self._is_fed else {}


def feature_scores(columns: Columns) -> dict[str, Score]:
    """The scores that follow from the rows of `FeatureMeter`."""
    scores: dict[str, Score] = {}
    length = max(map(len, columns.values()), default=0)
    if "feature_distance" in columns:
        scores["feature_distance"] = mean_score(columns, "feature_distance", TOO_SMALL)
    if "temporal_feature_distance" in columns:
        short = f"needs at least 2 frames, got {length}" if length < 2 else TOO_SMALL
        scores["temporal_feature_distance"] = mean_score(columns, "temporal_feature_distance", short, span=1)
    return scores
