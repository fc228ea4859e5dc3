"""Distances between two sets of frames, videos or features; nothing here needs pairs.

Samplers take one frame at a time and keep a bounded sample, chosen by the content of the frames: neither the order of the frames
nor the machine changes it.
"""

import math
import zlib
from collections import deque
from dataclasses import dataclass, field

import cv2
import numpy as np
import torch
from torch import Tensor

from vidgen.evaluation.metrics.quality import NATURAL_SCENE_BLOCK, luma, natural_scene_features, shrink
from vidgen.evaluation.metrics.score import Score, known_mean

PATCH = 7
PATCHES_PER_FRAME = 128
MAX_PATCHES = 8192
NUM_DIRECTIONS = 512
MIN_LEVEL_SIDE = 16
MAX_LEVELS = 4
COLOR_BINS = 256
NUM_COLOR_DIRECTIONS = 64
MAX_COLORS_PER_FRAME = 1 << 14
MIN_NATURAL_SCENE_BLOCKS = 72
_KERNEL_ROWS = 256
"""Number of rows of a kernel matrix that are held in memory at a time."""


def random_directions(count: int, dimensions: int, seed: int = 0) -> Tensor:
    """Unit vectors, uniform on the sphere, float32 [count, dimensions]; the same on every call."""
    directions = torch.randn(count, dimensions, generator=torch.Generator().manual_seed(seed))
    return directions / directions.norm(dim=1, keepdim=True)


def sliced_wasserstein(first: Tensor, second: Tensor, directions: Tensor) -> float:
    """Mean over directions of the Wasserstein-1 distance between the projections of two sets [N,D] of equal size.

    Source: Rabin et al., "Wasserstein Barycenter and Its Application to Texture Mixing", 2011.

    Raises:
        ValueError: the sets differ in shape.
    """
    if first.shape != second.shape:
        raise ValueError(f"sliced_wasserstein: expected sets of equal shape, got {tuple(first.shape)} and {tuple(second.shape)}")
    total = 0.0
    for block in directions.split(64):
        sorted_first, sorted_second = ((values @ block.T).sort(dim=0).values for values in (first, second))
        total += (sorted_first - sorted_second).abs().sum(dtype=torch.float64).item()
    return total / (len(first) * len(directions))


def laplacian_pyramid(channels: np.ndarray) -> list[np.ndarray]:
    """Band-pass levels of [H,W,C], finest first, then the low-pass rest; as many as keep the shorter side at 16 or more.

    Source: Burt and Adelson, "The Laplacian Pyramid as a Compact Image Code", 1983.
    """
    levels: list[np.ndarray] = []
    while len(levels) < MAX_LEVELS - 1 and min(channels.shape[:2]) >= 2 * MIN_LEVEL_SIDE:
        smaller = cv2.pyrDown(channels)
        levels.append(channels - cv2.pyrUp(smaller, dstsize=(channels.shape[1], channels.shape[0])))
        channels = smaller
    return [*levels, channels]


@dataclass
class PatchSample:
    """A bounded random sample of 7x7 patches, for each level of the Laplacian pyramid.

    Source: Karras et al., "Progressive Growing of GANs", ICLR 2018, appendix: 128 patches per image. With the luma of three
    frames instead of three colors, patches extend over time.
    """

    _levels: list[tuple[Tensor, Tensor]] = field(default_factory=list)

    def add(self, channels: Tensor) -> None:
        """Draw patches from [3,H,W], float32; frames smaller than 7 pixels have none."""
        image = np.ascontiguousarray(channels.permute(1, 2, 0).numpy())
        generator = torch.Generator().manual_seed(zlib.crc32(image.tobytes()))
        for level, band in enumerate(laplacian_pyramid(image)):
            if min(band.shape[:2]) < PATCH:
                break
            patches = _draw_patches(torch.from_numpy(band).permute(2, 0, 1), generator)
            ranks = torch.rand(len(patches), generator=generator)
            if level < len(self._levels):
                earlier, earlier_ranks = self._levels[level]
                patches, ranks = torch.cat([earlier, patches]), torch.cat([earlier_ranks, ranks])
                if len(ranks) > 2 * MAX_PATCHES:
                    patches, ranks = _first(patches, ranks, MAX_PATCHES)
                self._levels[level] = (patches, ranks)
            else:
                self._levels.append((patches, ranks))

    @property
    def count(self) -> int:
        """Number of patches on the finest level."""
        return min(len(self._levels[0][1]), MAX_PATCHES) if self._levels else 0

    def distances(self, other: PatchSample) -> list[float]:
        """Sliced Wasserstein distance x 1000 for each level that both have, finest first; channels are standardized."""
        result = []
        for mine, theirs in zip(self._levels, other._levels, strict=False):
            size = min(len(mine[1]), len(theirs[1]), MAX_PATCHES)
            first, second = (_standardized(_first(*sample, size)[0]) for sample in (mine, theirs))
            result.append(1000 * sliced_wasserstein(first, second, random_directions(NUM_DIRECTIONS, first.shape[1])))
        return result


def _draw_patches(channels: Tensor, generator: torch.Generator) -> Tensor:
    """[PATCHES_PER_FRAME, 3, 7*7] at random positions."""
    windows = channels.unfold(1, PATCH, 1).unfold(2, PATCH, 1)
    rows, columns = (torch.randint(size, (PATCHES_PER_FRAME,), generator=generator) for size in windows.shape[1:3])
    return windows[:, rows, columns].permute(1, 0, 2, 3).flatten(2)


def _first(patches: Tensor, ranks: Tensor, size: int) -> tuple[Tensor, Tensor]:
    order = ranks.argsort(stable=True)[:size]
    return patches[order], ranks[order]


def _standardized(patches: Tensor) -> Tensor:
    """Patches [N, 3*7*7] with mean 0 and standard deviation 1 per channel over the set; a flat channel stays 0."""
    double = patches.double()
    mean = double.mean(dim=(0, 2), keepdim=True)
    deviation = (double - mean).square().mean(dim=(0, 2), keepdim=True).sqrt()
    return ((double - mean) / deviation.clamp(min=1e-8)).float().flatten(1)


@dataclass
class ColorSample:
    """Histograms of the colors along fixed random directions of RGB."""

    _counts: np.ndarray = field(default_factory=lambda: np.zeros((NUM_COLOR_DIRECTIONS, COLOR_BINS)))
    num_frames: int = 0

    def add(self, frame: Tensor) -> None:
        """Count the colors of [3,H,W] in 0..1, from a regular grid of pixels in large frames; every frame has the same weight."""
        stride = math.ceil(math.sqrt(frame.shape[1] * frame.shape[2] / MAX_COLORS_PER_FRAME))
        colors = frame[:, ::stride, ::stride].flatten(1)
        projections = random_directions(NUM_COLOR_DIRECTIONS, 3) @ (colors - 0.5)
        # The cube's corner is sqrt(3)/2 from its center, so this range holds every projection.
        bins = ((projections / 3**0.5 + 0.5) * COLOR_BINS).long().clamp(0, COLOR_BINS - 1)
        bins += torch.arange(NUM_COLOR_DIRECTIONS)[:, None] * COLOR_BINS
        counts = torch.bincount(bins.flatten(), minlength=self._counts.size).view(self._counts.shape)
        self._counts += counts.numpy() / projections.shape[1]
        self.num_frames += 1

    def distance(self, other: ColorSample) -> float:
        """Mean over directions of the earth mover's distance, in gray levels of 255."""
        shares = [sample._counts.cumsum(axis=1) / sample.num_frames for sample in (self, other)]
        return float(np.abs(shares[0] - shares[1]).sum(axis=1).mean() * 3**0.5 / COLOR_BINS * 255)


@dataclass
class GaussianStatistics:
    """Mean and covariance of feature vectors, added in batches; float64, and independent of how the batches are cut.

    Source: Chan, Golub, LeVeque, "Updating Formulae and a Pairwise Algorithm for Computing Sample Variances", 1979.
    """

    count: int = 0
    mean: np.ndarray = field(default_factory=lambda: np.zeros(0))
    _scatter: np.ndarray = field(default_factory=lambda: np.zeros((0, 0)))

    @classmethod
    def of(cls, features: Tensor) -> GaussianStatistics:
        """Those of a single batch [N,D]."""
        statistics = cls()
        statistics.add(features)
        return statistics

    def add(self, features: Tensor) -> None:
        """Add [N,D]; rows that are not finite are left out."""
        rows = features.detach().double().cpu().numpy()
        rows = rows[np.isfinite(rows).all(axis=1)]
        if not len(rows):
            return
        mean = rows.mean(axis=0)
        centered = rows - mean
        if not self.count:
            self.count, self.mean, self._scatter = len(rows), mean, centered.T @ centered
            return
        total, shift = self.count + len(rows), mean - self.mean
        self._scatter += centered.T @ centered + np.outer(shift, shift) * (self.count * len(rows) / total)
        self.mean = self.mean + shift * (len(rows) / total)
        self.count = total

    @property
    def covariance(self) -> np.ndarray:
        """Unbiased, [D,D]."""
        return self._scatter / max(self.count - 1, 1)


def frechet_distance(first: GaussianStatistics, second: GaussianStatistics) -> float:
    """|m1 - m2|^2 + tr(S1 + S2 - 2 (S1 S2)^(1/2)); far too large for fewer than 2048 samples.

    Source: Dowson and Landau, "The Fréchet Distance between Multivariate Normal Distributions", 1982. The trace of the root comes
    from the eigenvalues of the symmetric S1^(1/2) S2 S1^(1/2), so it stays real and finite for singular covariances.
    """
    return frechet_distance_of_moments(first.mean, first.covariance, second.mean, second.covariance)


def frechet_distance_of_moments(
    mean: np.ndarray, covariance: np.ndarray, other_mean: np.ndarray, other_covariance: np.ndarray
) -> float:
    """The `frechet_distance` of two sets, given their means [D] and their covariances [D,D]."""
    values, vectors = np.linalg.eigh(covariance)
    root = vectors * np.sqrt(values.clip(min=0)) @ vectors.T
    cross = np.linalg.eigvalsh(root @ other_covariance @ root).clip(min=0)
    traces = np.trace(covariance) + np.trace(other_covariance) - 2 * np.sqrt(cross).sum()
    return float(np.square(mean - other_mean).sum() + traces)


def gaussian_separation(first: GaussianStatistics, second: GaussianStatistics) -> float:
    """sqrt((m1 - m2)^T ((S1 + S2) / 2)^+ (m1 - m2)): the distance between two models of features.

    Source: Mittal, Soundararajan, Bovik, "Making a Completely Blind Image Quality Analyzer", 2013, equation 10.
    """
    shift = first.mean - second.mean
    return float(np.sqrt(max(shift @ np.linalg.pinv((first.covariance + second.covariance) / 2, hermitian=True) @ shift, 0)))


def squared_mmd(first: Tensor, second: Tensor, *, dtype: torch.dtype = torch.float64) -> float:
    """Unbiased squared maximum mean discrepancy between two sets [N,D] under the cubic kernel (x.y / D + 1)^3.

    Source: Bińkowski et al., "Demystifying MMD GANs", 2018. It can be negative, and is for identical sets.

    Args:
        dtype: of the kernel's values; rows are added up in float64. For bounded vectors, float32 is exact enough and faster.

    Raises:
        ValueError: a set has fewer than two members.
    """
    if min(len(first), len(second)) < 2:
        raise ValueError(f"squared_mmd: needs at least 2 members in each set, got {len(first)} and {len(second)}")
    first, second = first.to(dtype), second.to(dtype)

    def cube(products: Tensor) -> Tensor:
        values = products.div_(first.shape[1]).add_(1)
        return (values * values).mul_(values).sum(-1).sum(dtype=torch.float64)

    def total(left: Tensor, right: Tensor) -> Tensor:
        if left is not right:
            return torch.stack([cube(rows @ right.T) for rows in left.split(_KERNEL_ROWS)]).sum()
        blocks = left.split(_KERNEL_ROWS)  # the kernel is symmetric: values above the diagonal count twice
        sums = [
            cube(rows @ other.T) * (1 if i == j else 2) for i, rows in enumerate(blocks) for j, other in enumerate(blocks[: i + 1])
        ]
        return torch.stack(sums).sum()

    def among(members: Tensor) -> Tensor:
        with_itself = cube(members.square().sum(1))
        return (total(members, members) - with_itself) / (len(members) * (len(members) - 1))

    between = total(first, second) / (len(first) * len(second))
    return (among(first) + among(second) - 2 * between).item()


def kernel_distance(
    first: Tensor, second: Tensor, *, num_subsets: int = 100, subset_size: int = 1000, seed: int = 0
) -> tuple[float, float]:
    """`squared_mmd` as KID and KVD report it: mean and standard deviation over random subsets.

    Subsets have at most half the size of the smaller set, so that they differ from each other.

    Raises:
        ValueError: a set has fewer than four members.
    """
    size = min(subset_size, min(len(first), len(second)) // 2)
    if size < 2:
        raise ValueError(f"kernel_distance: needs at least 4 members in each set, got {len(first)} and {len(second)}")
    generator = torch.Generator().manual_seed(seed)

    def subset(members: Tensor) -> Tensor:
        return members[torch.randperm(len(members), generator=generator)[:size].to(members.device)]

    values = np.array([squared_mmd(subset(first), subset(second)) for _ in range(num_subsets)])
    return float(values.mean()), float(values.std())


@dataclass
class DistributionSample:
    """A sample of a video or a reference set, for comparing appearances.

    Attributes:
        height: that frames are reduced to, so that textures are compared at one scale.
        is_stills: the images do not follow each other in time.
    """

    height: int
    is_stills: bool = False
    patches: PatchSample = field(default_factory=PatchSample)
    patches_in_time: PatchSample = field(default_factory=PatchSample)
    colors: ColorSample = field(default_factory=ColorSample)
    scenes: GaussianStatistics = field(default_factory=GaussianStatistics)
    _lumas: deque[Tensor] = field(default_factory=lambda: deque(maxlen=3))

    def start_clip(self) -> None:
        """Say that the next frame does not follow the last one."""
        self._lumas.clear()

    def add(self, frame: Tensor) -> None:
        """Add a frame [1,3,H,W], float32 in 0..1."""
        frame = shrink(frame, self.height)
        self.patches.add(frame[0])
        self.colors.add(frame[0])
        self.scenes.add(natural_scene_features(frame))
        self._lumas.append(luma(frame)[0, 0])
        if len(self._lumas) == 3 and not self.is_stills:
            self.patches_in_time.add(torch.stack(list(self._lumas)))

    def scores(self, reference: DistributionSample) -> dict[str, Score]:
        """Distances from `reference`."""
        levels = self.patches.distances(reference.patches)
        scores = {"swd": Score.of(known_mean(levels), self.patches.count, reason="frames are smaller than a patch of 7 pixels")}
        scores |= {f"swd/{2**level}": Score(value, self.patches.count) for level, value in enumerate(levels)}
        still = "the reference set has no three consecutive frames; give videos, or a folder of folders of frames"
        in_time = self.patches_in_time.distances(reference.patches_in_time)
        scores["swd_t"] = Score.of(known_mean(in_time), self.patches_in_time.count, reason=still)
        blocks = min(self.scenes.count, reference.scenes.count)
        if blocks < MIN_NATURAL_SCENE_BLOCKS:
            side = NATURAL_SCENE_BLOCK
            reason = f"needs {MIN_NATURAL_SCENE_BLOCKS} textured blocks of {side}x{side} pixels in both sets, got {blocks}"
            scores["niqe_ref"] = Score.missing(reason)
        else:
            scores["niqe_ref"] = Score.of(gaussian_separation(self.scenes, reference.scenes), self.scenes.count)
        scores["color_distance"] = Score.of(self.colors.distance(reference.colors), self.colors.num_frames)
        return scores
