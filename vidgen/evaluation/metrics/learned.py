"""Scores by pretrained networks, computed frame by frame like the others; the networks come from files that the user has."""

import math
import zlib
from collections import deque
from collections.abc import Callable, Set
from dataclasses import dataclass, field

import numpy as np
import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.evaluation.inputs import as_tensor
from vidgen.evaluation.metrics.backbones import I3D_SIDE, ClipTransformer, Dists, FidInception, I3d, Lpips, SifidInception
from vidgen.evaluation.metrics.distribution import GaussianStatistics, frechet_distance, kernel_distance
from vidgen.evaluation.metrics.features import MIN_SIDE, TOO_SMALL
from vidgen.evaluation.metrics.score import Score
from vidgen.evaluation.metrics.temporal import Columns, Frames, Meter, key_of, mean_score, uncropped

CLIP_FRAMES = 16
CONSISTENCY_STRIDES = (1, 2, 5, 10, 20)
FRECHET_SAMPLES = 2048
KERNEL_FRAMES, KERNEL_CLIPS = 64, 64
MAX_MEMBERS = 8192
I3D_STATE_DICT = "i3d_pretrained_400.pt"


@dataclass
class MetricNetworks:
    """The pretrained networks that are loaded; None for those that are not needed.

    Attributes:
        i3d: [1,3,16,224,224] in -1..1 -> [1,400].
        dino: [1,3,H,W] in 0..1 -> the class token, [1,C].
        features: EfficientNet-Lite0, see `vidgen.evaluation.metrics.features`.
        unpublished: names of those whose weights are not the published ones.
        substitutes: by name, the network that stands in for one whose file was not given.
    """

    lpips: Lpips | None = None
    dists: Dists | None = None
    sifid: SifidInception | None = None
    inception: FidInception | None = None
    i3d: Callable[[Tensor], Tensor] | None = None
    clip: ClipTransformer | None = None
    dino: Callable[[Tensor], Tensor] | None = None
    features: Callable[[Tensor], list[Tensor]] | None = None
    unpublished: set[str] = field(default_factory=set)
    substitutes: dict[str, str] = field(default_factory=dict)

    def note(self, weights: str) -> str | None:
        """A note for scores that depend on `weights`."""
        if weights in self.substitutes:
            return f"by {self.substitutes[weights]}: compare only with values from the same network"
        if weights in self.unpublished:
            return "not the published weights: compare only with values from the same file"
        return None


@dataclass
class NetworkMeter(Meter):
    """Per-frame scores: similarity to the target, and of frames to each other.

    Attributes:
        chosen: names of the catalog; those of other meters are ignored.
        crop: gives the part of a frame that LPIPS sees.
    """

    networks: MetricNetworks
    chosen: Set[str]
    crop: Callable[[Tensor], Tensor] = uncropped
    _perceived: dict[str, list[Tensor]] = field(default_factory=dict)
    _firsts: dict[str, Tensor] = field(default_factory=dict)
    _pasts: dict[str, deque[Tensor]] = field(default_factory=dict)

    def add(self, frames: Frames) -> dict[str, float]:
        """Measure a frame, at the common size and at its own; returns a row of `Columns`."""
        row: dict[str, float] = {}
        pixels = frames.pixels
        is_small = min(frames.output.shape[-2:]) < MIN_SIDE
        if frames.target is not None:
            if self.networks.lpips is not None:
                names = self.chosen & {"lpips", "tlp"}
                row |= dict.fromkeys(names, math.nan) if is_small else self._perceptual(frames.output, frames.target)
            if self.networks.dists is not None and "dists" in self.chosen:
                row["dists"] = math.nan if is_small else self.networks.dists(frames.output, frames.target).item()
            if self.networks.sifid is not None and "sifid" in self.chosen:
                row["sifid"] = single_image_distance(self.networks.sifid, pixels["output"], pixels["target"])
        for name, embed in (("clip_consistency", self.networks.clip), ("dino_consistency", self.networks.dino)):
            if embed is not None and name in self.chosen:
                row |= self._consistency(name, F.normalize(embed(as_tensor(pixels["output"])), dim=1))
        return row

    def _perceptual(self, output: Tensor, target: Tensor) -> dict[str, float]:
        assert self.networks.lpips is not None
        output, target = self.crop(output), self.crop(target)
        distance, before = self.networks.lpips.distance, self._perceived
        self._perceived = now = {"output": self.networks.lpips.features(output), "target": self.networks.lpips.features(target)}
        row = {"lpips": distance(now["output"], now["target"]).item()} if "lpips" in self.chosen else {}
        if "tlp" in self.chosen:
            row["tlp"] = math.nan
            if before:
                changes = [distance(before[name], now[name]).item() for name in ("output", "target")]
                row["tlp"] = 100 * abs(changes[0] - changes[1])
        return row

    def _consistency(self, name: str, embedding: Tensor) -> dict[str, float]:
        past = self._pasts.setdefault(name, deque(maxlen=max(CONSISTENCY_STRIDES)))
        first = self._firsts.setdefault(name, embedding)
        row = {name: math.nan} | {f"{name}@{stride}": math.nan for stride in CONSISTENCY_STRIDES}

        def likeness(other: Tensor) -> float:
            return (embedding * other).sum().item()

        if past:
            row[name] = (max(0.0, likeness(past[-1])) + max(0.0, likeness(first))) / 2
        row |= {f"{name}@{stride}": likeness(past[-stride]) for stride in CONSISTENCY_STRIDES if stride <= len(past)}
        past.append(embedding)
        return row


def single_image_distance(network: SifidInception, first: np.ndarray, second: np.ndarray) -> float:
    """Fréchet distance between the features at all positions of two images uint8 [H,W,3]; NaN if one is too small."""
    if min(*first.shape[:2], *second.shape[:2]) < MIN_SIDE:
        return math.nan
    return frechet_distance(*(GaussianStatistics.of(network(as_tensor(pixels))) for pixels in (first, second)))


def network_scores(columns: Columns, networks: MetricNetworks) -> dict[str, Score]:
    """The scores that follow from the rows of `NetworkMeter`."""
    scores: dict[str, Score] = {}
    length = max(map(len, columns.values()), default=0)
    for name in ("lpips", "dists", "sifid"):
        if name in columns:
            scores[name] = mean_score(columns, name, TOO_SMALL).noted(networks.note(name))
    if "tlp" in columns:
        short = f"needs at least 2 frames, got {length}" if length < 2 else TOO_SMALL
        scores["tlp"] = mean_score(columns, "tlp", short, span=1).noted(networks.note("lpips"))
    for name, weights in (("clip_consistency", "clip"), ("dino_consistency", "dino")):
        for key, stride in ((name, 1), *((f"{name}@{stride}", stride) for stride in CONSISTENCY_STRIDES)):
            if key in columns:
                short = f"needs at least {stride + 1} frames, got {length}"
                scores[key] = mean_score(columns, key, short, span=stride).noted(networks.note(weights))
    return scores


@dataclass
class FeatureSample:
    """Features of a set: their mean and covariance, and a bounded number of members that does not depend on their order."""

    statistics: GaussianStatistics = field(default_factory=GaussianStatistics)
    _members: list[tuple[int, Tensor]] = field(default_factory=list)

    def add(self, features: Tensor, key: int) -> None:
        """Add [N,D]; `key` identifies what they were computed from."""
        self.statistics.add(features)
        self._members += [(zlib.crc32(f"{key} {index}".encode()), row.clone()) for index, row in enumerate(features.float())]
        if len(self._members) > 2 * MAX_MEMBERS:
            self._members = self._bounded()

    @property
    def members(self) -> Tensor:
        """[N,D], at most 8192."""
        return torch.stack([row for _, row in self._bounded()])

    def _bounded(self) -> list[tuple[int, Tensor]]:
        return sorted(self._members, key=lambda member: member[0])[:MAX_MEMBERS]

    def frechet(self, reference: FeatureSample, lost: str) -> Score:
        """Fréchet distance, marked as unreliable for few samples; None with the reason `lost` for fewer than two."""
        count = min(self.statistics.count, reference.statistics.count)
        if count < 2:
            return Score.missing(lost)
        score = Score.of(frechet_distance(self.statistics, reference.statistics), self.statistics.count)
        if count < FRECHET_SAMPLES:
            return score.noted(
                f"unreliable: {self.statistics.count} and {reference.statistics.count} samples; below {FRECHET_SAMPLES}, "
                "this distance is far too large"
            )
        return score

    def kernel(self, reference: FeatureSample, lost: str, trusted: int) -> Score:
        """Kernel distance, its mean and deviation over subsets, marked below `trusted` samples; None with `lost` below four."""
        count = min(self.statistics.count, reference.statistics.count)
        if count < 4:
            return Score.missing(lost)
        value, deviation = kernel_distance(self.members, reference.members)
        score = Score(value, self.statistics.count, deviation=deviation)
        if count < trusted:
            return score.noted(
                f"unreliable: {self.statistics.count} and {reference.statistics.count} samples, fewer than {trusted}"
            )
        return score


@dataclass
class SetMeter:
    """Features of frames and of stretches of 16 frames, for distances between sets.

    Attributes:
        networks: without `inception` or `i3d`, the respective half stays empty.
        chosen: the metrics for which clips are embedded.
    """

    networks: MetricNetworks
    frames: FeatureSample = field(default_factory=FeatureSample)
    clips: FeatureSample = field(default_factory=FeatureSample)
    clip_features: FeatureSample = field(default_factory=FeatureSample)
    chosen: Set[str] = frozenset({"fvd", "kvd"})
    _stretch: list[Tensor] = field(default_factory=list)
    _index: int = 0
    _every: int = 1
    _is_still: bool = False

    def start_clip(self, frame_rate: float | None, *, is_still: bool = False) -> None:
        """The next frame does not follow the last one. One frame per second counts, or every frame if the rate is unknown."""
        self._stretch, self._index, self._is_still = [], 0, is_still
        self._every = max(round(frame_rate), 1) if frame_rate is not None else 1

    def add(self, pixels: np.ndarray) -> None:
        """Add a frame, uint8 [H,W,3]."""
        frame, key = as_tensor(pixels), key_of(pixels)
        if self.networks.inception is not None and self._index % self._every == 0:
            self.frames.add(self.networks.inception((frame * 255).round()), key)
        self._index += 1
        if self.networks.i3d is None or self._is_still:
            return
        # Without keeping the aspect ratio and without antialiasing, as the original FVD does.
        self._stretch.append(F.interpolate(frame, size=(I3D_SIDE, I3D_SIDE), mode="bilinear", align_corners=False)[0])
        if len(self._stretch) == CLIP_FRAMES:
            clip = torch.stack(self._stretch, dim=1)[None] * 2 - 1
            if self.chosen & {"fvd", "kvd"}:
                self.clips.add(self.networks.i3d(clip), key)
            if "video_fid" in self.chosen and isinstance(self.networks.i3d, I3d):
                self.clip_features.add(self.networks.i3d.features(clip), key)
            self._stretch = []

    def scores(self, reference: SetMeter, chosen: Set[str]) -> dict[str, Score]:
        """Distances from `reference`."""
        mine, theirs = self.frames.statistics.count, reference.frames.statistics.count
        few = f"needs at least {{}} frames in both sets (one per second of a video), got {mine} and {theirs}"
        stretches = " and ".join(
            str(max(each.clips.statistics.count, each.clip_features.statistics.count)) for each in (self, reference)
        )
        short = f"needs at least {{}} stretches of {CLIP_FRAMES} consecutive frames in both sets, got {stretches}"
        no_features = (
            short.format(2) if isinstance(self.networks.i3d, I3d) else f"needs {I3D_STATE_DICT}; TorchScript only gives logits"
        )
        distances: dict[str, tuple[str, Callable[[], Score]]] = {
            "fid": ("inception", lambda: self.frames.frechet(reference.frames, few.format(2))),
            "kid": ("inception", lambda: self.frames.kernel(reference.frames, few.format(4), KERNEL_FRAMES)),
            "fvd": ("i3d", lambda: self.clips.frechet(reference.clips, short.format(2))),
            "video_fid": ("i3d", lambda: self.clip_features.frechet(reference.clip_features, no_features)),
            "kvd": ("i3d", lambda: self.clips.kernel(reference.clips, short.format(4), KERNEL_CLIPS)),
        }
        return {name: make().noted(self.networks.note(weights)) for name, (weights, make) in distances.items() if name in chosen}
