"""The look distance: how far the color, grain and texture of generated frames are from those of real ones.

It is the Fréchet distance between the patch features of both sets after DINOv2-small's third block, with each channel divided by
its deviation in the real set. Frames need not be paired. The distance falls with their number, so compare sets of equal size.
The graded distance first gives the generated frames the color histograms of the real ones. Frames are uint8 [H,W,3].
"""

from collections.abc import Iterable, Sequence, Set

import cv2
import numpy as np
import torch
from torch import Tensor

from vidgen.evaluation.metrics.distribution import GaussianStatistics, frechet_distance_of_moments
from vidgen.evaluation.metrics.score import Score
from vidgen.evaluation.metrics.temporal import Frames, Meter
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.pixels import to_tensor
from vidgen.models.weights import hub

LOOK_METRICS = {"look_distance", "graded_look_distance"}
ROWS = 364
NUM_BLOCKS = 3
"""DINOv2's early blocks see color, grain and grids, and its later ones see content."""
MAX_SAMPLED_FRAMES = 50
MAX_SAMPLED_ROWS = 3 * ROWS
"""Higher frames are reduced before they are kept, which bounds the memory of a sample."""
_HISTOGRAM_STRIDE = 4
_MIN_DEVIATION = 1e-6


@torch.inference_mode()
def look_tokens(frames: Iterable[np.ndarray]) -> Tensor:
    """Return DINOv2's early features of all patches of some frames, [N,C]. The network is downloaded once."""
    network, tokens = hub.load(hub.DINOV2), []
    for frame in frames:
        columns = max(round(ROWS * frame.shape[1] / len(frame) / network.patch), 1) * network.patch
        features = network(to_tensor(resize_image(frame, (ROWS, columns)))[None], NUM_BLOCKS)
        tokens.append(features[0].flatten(1).T)
    return torch.cat(tokens)


def look_distance(tokens: Tensor, real_tokens: Tensor) -> float:
    """Return the look distance between two sets of `look_tokens`."""
    ours, real = GaussianStatistics.of(tokens), GaussianStatistics.of(real_tokens)
    return look_distance_of_moments(ours.mean, ours.covariance, real.mean, real.covariance)


def look_distance_of_moments(mean: np.ndarray, covariance: np.ndarray, real_mean: np.ndarray, real_covariance: np.ndarray) -> float:
    """Return the same, given the means [C] and the covariances [C,C] of the tokens."""
    deviations = np.sqrt(np.diag(real_covariance).clip(_MIN_DEVIATION**2))
    products = np.outer(deviations, deviations)
    return frechet_distance_of_moments(mean / deviations, covariance / products, real_mean / deviations, real_covariance / products)


def grading_curves(frames: Iterable[np.ndarray], photos: Iterable[np.ndarray]) -> np.ndarray:
    """Return the lookup table, uint8 [1,256,3], that gives some frames the color histograms of some photos."""
    curves = []
    for own, wanted in zip(_colors_of(frames).T, _colors_of(photos).T, strict=True):
        counts = np.bincount(own, minlength=256)
        curves.append(np.quantile(wanted, (counts.cumsum() - counts / 2) / len(own)))
    return np.rint(np.stack(curves, axis=1)[None]).astype(np.uint8)


def _colors_of(frames: Iterable[np.ndarray]) -> np.ndarray:
    return np.concatenate([frame[::_HISTOGRAM_STRIDE, ::_HISTOGRAM_STRIDE].reshape(-1, 3) for frame in frames])


def graded_look_tokens(frames: Sequence[np.ndarray], real: Iterable[np.ndarray]) -> Tensor:
    """Return the `look_tokens` of some frames after they got the color histograms of the real ones."""
    curves = grading_curves(frames, real)
    return look_tokens(cv2.LUT(frame, curves) for frame in frames)


class LookSample:
    """Keeps at most `MAX_SAMPLED_FRAMES` evenly spaced frames of a video or a set of unknown length."""

    def __init__(self) -> None:
        self.frames: list[np.ndarray] = []
        self._stride = 1
        self._num_seen = 0

    def add(self, pixels: np.ndarray) -> None:
        """Offer the next frame."""
        if self._num_seen % self._stride == 0:
            height, width = pixels.shape[:2]
            reduced = MAX_SAMPLED_ROWS, max(MAX_SAMPLED_ROWS * width // height, 1)
            self.frames.append(resize_image(pixels, reduced) if height > MAX_SAMPLED_ROWS else pixels.copy())
        self._num_seen += 1
        if len(self.frames) > MAX_SAMPLED_FRAMES:
            self.frames = self.frames[::2]
            self._stride *= 2

    def scores(self, real: LookSample, chosen: Set[str]) -> dict[str, Score]:
        """Return the chosen distances from the `real` sample."""
        tokens = {}
        if "look_distance" in chosen:
            tokens["look_distance"] = look_tokens(self.frames)
        if "graded_look_distance" in chosen:
            tokens["graded_look_distance"] = graded_look_tokens(self.frames, real.frames)
        real_tokens = look_tokens(real.frames)
        note = f"of {len(self.frames)} frames and {len(real.frames)} real ones; it falls with their number"
        return {name: Score.of(look_distance(ours, real_tokens), len(self.frames)).noted(note) for name, ours in tokens.items()}


class LookMeter(Meter):
    """Measures the chosen look distances between a video and its target, each at its own size."""

    def __init__(self, chosen: Set[str]) -> None:
        self._chosen = chosen & LOOK_METRICS
        self._output, self._target = LookSample(), LookSample()

    def add(self, frames: Frames) -> dict[str, float]:
        """Take a frame; returns no columns."""
        if self._chosen and frames.target is not None:
            self._output.add(frames.pixels["output"])
            self._target.add(frames.pixels["target"])
        return {}

    def scores(self) -> dict[str, Score]:
        """Return the distances, if there is a target."""
        return self._output.scores(self._target, self._chosen) if self._target.frames else {}
