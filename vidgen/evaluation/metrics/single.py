"""Quality of images generated from a single one: similar to it, different from each other, and not mere copies; and quality of
animations of one.

No single number says it: a copy of the image has a distance of 0, and noise has the greatest diversity. Read them together.
"""

import math
from collections.abc import Sequence

import numpy as np
import torch
from torch import Tensor
from torch.nn import functional as F

from flow.engines import estimate
from vidgen.evaluation.inputs import as_tensor
from vidgen.evaluation.metrics.distribution import PatchSample
from vidgen.evaluation.metrics.features import TOO_SMALL
from vidgen.evaluation.metrics.learned import MetricNetworks, single_image_distance
from vidgen.evaluation.metrics.quality import luma, sharpness
from vidgen.evaluation.metrics.score import Score, known_mean

COPY_WINDOW = 11
COPY_SIDE = 128
"""Copies are searched for in images whose shorter side is reduced to at most this many pixels."""
COPY_TOLERANCE = 6 / 255
"""Root mean square difference below which a patch counts as copied."""
_TEXTURED = 8 / 255
_NUM_QUERIES = 1024
_MIN_FLOW_SIDE = 32
_RIM_PARTS = 80
"""The longer side of an image divided by the width of its rim."""


def single_scores(samples: Sequence[Tensor], original: Tensor) -> dict[str, Score]:
    """The three numbers that belong together.

    Args:
        samples: images [3,H,W], float32 in 0..1, of any size.
        original: the image they were generated from, [3,H,W].

    Returns:
        `swd`: sliced Wasserstein distance of patches over scales, mean over the samples; low is similar. `diversity`: of samples of
        one size. `copy`: share of textured patches that occur unchanged in the original.
    """
    distances = [patch_distance(sample, original) for sample in samples]
    copies = [copy_share(sample, original) for sample in samples]
    return {
        "swd": Score.of(known_mean(distances), len(samples), reason="images are smaller than a patch of 7 pixels"),
        "diversity": diversity(samples, original),
        "copy": Score.of(known_mean(copies), len(samples), reason=f"images have no {COPY_WINDOW}x{COPY_WINDOW} patch with texture"),
    }


def patch_distance(sample: Tensor, original: Tensor) -> float:
    """Sliced Wasserstein distance x 1000 of 7x7 patches, mean over the levels of a Laplacian pyramid; [3,H,W] in 0..1 each.

    Source: Karras et al., "Progressive Growing of GANs", ICLR 2018; the images are cut into many patches each, for one has few.
    """
    sets = []
    for image in (sample, original):
        patches = PatchSample()
        for shift in range(16):  # patches are drawn anew for each content, and a shift by one pixel changes the content
            patches.add(image[:, shift // 4 :, shift % 4 :].contiguous())
        sets.append(patches)
    return known_mean(sets[0].distances(sets[1]))


def diversity(samples: Sequence[Tensor], original: Tensor) -> Score:
    """Mean standard deviation of a pixel's intensity over the samples, divided by the standard deviation within the original.

    Source: Shaham et al., "SinGAN", ICCV 2019, section 3.
    """
    sizes = {tuple(sample.shape) for sample in samples}
    if len(samples) < 2 or len(sizes) > 1:
        return Score.missing(f"needs two samples of one size, got {len(samples)} of {len(sizes)} sizes")
    spread = original.mean(dim=0).std(correction=0).item()
    if spread == 0:
        return Score.missing("the original has the same brightness everywhere")
    intensities = torch.stack([sample.mean(dim=0) for sample in samples])
    return Score.of(intensities.std(dim=0, correction=0).mean().item() / spread, len(samples), reason="")


def copy_share(sample: Tensor, original: Tensor) -> float:
    """Share of the sample's textured patches (11x11, both images reduced alike) that occur anywhere in the original.

    Returns:
        0..1; NaN if there is no such patch.
    """
    scale = min(1.0, COPY_SIDE / min(original.shape[1:]))
    reduced = [
        F.interpolate(image[None], scale_factor=scale, mode="bicubic", antialias=True) if scale < 1 else image[None]
        for image in (sample, original)
    ]
    if any(min(image.shape[2:]) < COPY_WINDOW for image in reduced):
        return math.nan
    queries, keys = (F.unfold(image, COPY_WINDOW)[0].T for image in reduced)
    queries = queries[queries.view(len(queries), 3, -1).std(dim=2).mean(dim=1) > _TEXTURED]
    if not len(queries):
        return math.nan
    chosen = torch.linspace(0, len(queries) - 1, min(_NUM_QUERIES, len(queries))).long()
    queries = queries[chosen]
    middle = keys.mean(dim=0)
    queries, keys = queries - middle, keys - middle
    lengths = keys.square().sum(dim=1)
    nearest = torch.cat(
        [(part.square().sum(dim=1)[:, None] + lengths - 2 * part @ keys.T).min(dim=1).values for part in queries.split(256)]
    )
    return (nearest / keys.shape[1] < COPY_TOLERANCE**2).float().mean().item()


def sifid(networks: MetricNetworks, samples: Sequence[np.ndarray], original: np.ndarray) -> Score:
    """Single-image Fréchet distance between samples and the original, mean over samples; low is similar. All are uint8 [H,W,3].

    Source: Shaham et al., "SinGAN", ICCV 2019, section 3.
    """
    assert networks.sifid is not None
    distances = [single_image_distance(networks.sifid, sample, original) for sample in samples]
    return Score.of(known_mean(distances), len(samples), reason=TOO_SMALL).noted(networks.note("sifid"))


def mean_motion(first: Tensor, second: Tensor) -> float:
    """Mean length of the optical flow between two images [1,3,H,W] in -1..1, pixels; NaN if they are too small."""
    if min(first.shape[2:]) < _MIN_FLOW_SIDE:
        return math.nan
    return float(estimate(first.clamp(-1, 1), second.clamp(-1, 1)).norm(dim=1).mean())


class AnimationMeter:
    """Compares the frames of an animation, given one by one, with the image or clip that it was made from.

    Args:
        original: the image, or the frames of the clip, uint8 [H,W,3] at the frames' size.
    """

    def __init__(self, original: Sequence[np.ndarray]) -> None:
        images = [as_tensor(pixels) for pixels in original]
        self._sharpness = known_mean([float(sharpness(image)) for image in images])
        self._rim = torch.stack([_rim(image) for image in images]).mean(dim=0)
        self._before: Tensor | None = None
        self._rows: dict[str, list[float]] = {"motion": [], "sharpness": []}
        self._rims: list[Tensor] = []

    def add(self, pixels: np.ndarray) -> None:
        """Add the next frame, uint8 [H,W,3]."""
        frame = as_tensor(pixels)
        self._rows["sharpness"].append(float(sharpness(frame)))
        self._rims.append(_rim(frame))
        if self._before is not None:
            self._rows["motion"].append(mean_motion(2 * self._before - 1, 2 * frame - 1))
        self._before = frame

    def scores(self) -> dict[str, Score]:
        """
        Returns:
            `motion`: mean optical flow from frame to frame, pixels. `sharpness`: of the frames, relative to the original; 1 is
            equal. `rim`: brightness of the outermost pixels over that of the original, at the side that differs most; 1 is equal.
        """
        count = len(self._rims)
        result = {"motion": Score.of(known_mean(self._rows["motion"]), count - 1, reason="frames are too small, or only one")}
        flat = "the original is flat" if self._sharpness == 0 else "frames are too small"
        ratio = known_mean(self._rows["sharpness"]) / self._sharpness if self._sharpness else math.nan
        result["sharpness"] = Score.of(ratio, count, reason=flat)
        sides = (torch.stack(self._rims).mean(dim=0) + _TEXTURED) / (self._rim + _TEXTURED)
        result["rim"] = Score.of(float(sides[(sides - 1).abs().argmax()]), count, reason="")
        return result


def _rim(frame: Tensor) -> Tensor:
    """Mean luma of the outermost pixels on each of the four sides [4], 0..1."""
    width = max(1, round(max(frame.shape[2:]) / _RIM_PARTS))
    brightness = luma(frame)[0, 0]
    sides = (brightness[:width], brightness[-width:], brightness[:, :width], brightness[:, -width:])
    return torch.stack([side.mean() for side in sides])
