"""A measured value, or the reason why there is none; and the catalog of all metrics."""

import math
from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import Literal

Better = Literal["low", "high", "one", "context"]
"""Which values are better; "one": a ratio that is best at 1; "context": it says how far to trust the others."""

Need = Literal["source", "target", "reference", "real", "reference_set", "segmenter", "labels", "styles", "maps"]
"""What a metric needs besides the video under test; "reference" is the motion of the source or of the target, "real" are real
images: the target, or the reference set where there is no target.
"maps" means that the video under test is label maps, depth or mattes."""


@dataclass(frozen=True)
class Metric:
    """The definition of a key in a report.

    Attributes:
        unit: of the value.
        needs: everything it needs besides the video under test.
        about: a description in one line.
        weights: the published network that it needs, one of `vidgen.evaluation.catalog.WEIGHTS`; empty for none.
    """

    unit: str
    better: Better
    needs: frozenset[Need]
    about: str
    weights: str = ""


_ALONE: frozenset[Need] = frozenset()
_REFERENCE: frozenset[Need] = frozenset({"reference"})
_SOURCE: frozenset[Need] = frozenset({"reference", "source"})
_TARGET_MOTION: frozenset[Need] = frozenset({"reference", "target"})
_TARGET: frozenset[Need] = frozenset({"target"})
_REAL: frozenset[Need] = frozenset({"real"})
_LITE0 = "efficientnet_lite0"
_SET: frozenset[Need] = frozenset({"reference_set"})
_LABELS: frozenset[Need] = frozenset({"segmenter", "labels"})
_MAPS: frozenset[Need] = frozenset({"maps"})


METRICS: dict[str, Metric] = {
    "warp_error": Metric(
        "squared intensity 0..1", "low", _REFERENCE, "mean squared change along the motion, visible pixels, RGB or alpha"
    ),
    "warp_psnr": Metric("dB", "high", _REFERENCE, "warp_error in decibels, at most 100"),
    "warp_error_norm": Metric(
        "ratio", "low", _REFERENCE, "warp_error@1 divided by the local 7x7 variance: blur does not improve it"
    ),
    "warp_error_source": Metric("squared intensity 0..1", "low", _SOURCE, "warp_error of the source itself"),
    "warp_error_target": Metric("squared intensity 0..1", "low", _TARGET_MOTION, "warp_error of the target itself"),
    "warp_ratio_source": Metric(
        "ratio", "one", _SOURCE, "warp_error_norm divided by that of the source: 1 is as steady as the input"
    ),
    "warp_ratio_target": Metric(
        "ratio", "one", _TARGET_MOTION, "warp_error_norm divided by that of the target: 1 is as steady as the ground truth"
    ),
    "motion_fidelity": Metric(
        "ratio", "low", _REFERENCE, "error of the motion divided by the true motion, textured pixels: 0 perfect, 1 frozen"
    ),
    "tof": Metric("pixels", "low", _REFERENCE, "mean difference in motion on textured pixels, each capped at 10"),
    "tof_farneback": Metric("pixels", "low", _REFERENCE, "tof as TecoGAN computes it: Farneback flow, all pixels, no cap"),
    "motion_ratio": Metric("ratio", "one", _REFERENCE, "motion of the output divided by that of the reference"),
    "flicker_global": Metric("gray levels 0..255", "low", _ALONE, "amplitude of brightness that alternates from frame to frame"),
    "flicker_local": Metric(
        "gray levels 0..255", "low", _REFERENCE, "change of 16x16 blocks along the motion: blotches that come and go"
    ),
    "noise_temporal": Metric(
        "gray levels 0..255", "low", _REFERENCE, "the part of warp_error@1 that is independent from pixel to pixel"
    ),
    "frame_diff": Metric("intensity 0..1", "context", _ALONE, "mean absolute difference between neighboring frames"),
    "vbench_temporal_flickering": Metric(
        "1 - intensity", "context", _ALONE, "1 - frame_diff, as in VBench: best for a frozen video"
    ),
    "dup_frames": Metric("fraction", "low", _REFERENCE, "repeated frames, among those where the reference changes"),
    "jumps": Metric("fraction", "low", _REFERENCE, "frames that change far more than others, while the reference does not"),
    "sharpness_ratio": Metric(
        "ratio", "one", _REFERENCE, "detail divided by that of the reference; grid patterns do not count as detail"
    ),
    "smeared": Metric("fraction", "low", _REFERENCE, "detailed 16x16 blocks of the reference that lost most of their detail"),
    "grid": Metric(
        "fraction", "low", _ALONE, "share of the finest detail that repeats every 2, 4 or 8 pixels; 0.06 without a pattern"
    ),
    "grid_reference": Metric("fraction", "context", _REFERENCE, "grid of the reference"),
    "coverage": Metric("fraction", "context", _REFERENCE, "pixels that can be followed, and so count in warp_error"),
    "textured": Metric("fraction", "context", _REFERENCE, "pixels with enough texture to measure motion"),
    "pairs": Metric("count", "context", _REFERENCE, "pairs of neighboring frames measured"),
    "cuts": Metric("count", "context", _REFERENCE, "scene cuts found in the reference; no pair across one is measured"),
    "psnr": Metric("dB", "high", _TARGET, "peak signal-to-noise ratio, RGB, mean over the frames that differ; 100 for a copy"),
    "ssim": Metric("index", "high", _TARGET, "structural similarity, Gaussian window of sigma 1.5, mean of R, G and B"),
    "ssim_luma": Metric("index", "high", _TARGET, "structural similarity of luma"),
    "ms_ssim": Metric("index", "high", _TARGET, "structural similarity over five scales, RGB"),
    "tpsnr": Metric("dB", "high", _TARGET, "psnr of frame differences"),
    "tssim": Metric("index", "high", _TARGET, "structural similarity of frame differences, luma"),
    "feature_distance": Metric(
        "distance",
        "low",
        _TARGET,
        "distance of EfficientNet-Lite0's features at the same position, five depths; not fitted to people",
        _LITE0,
    ),
    "temporal_feature_distance": Metric(
        "distance", "low", _TARGET, "the same for how features change from frame to frame: wrong motion, flicker, freezing", _LITE0
    ),
    "kernel_distance": Metric(
        "distance", "low", _REAL, "MMD of the same features at strides 8 and 16, each position a sample: different textures", _LITE0
    ),
    "pair_kernel_distance": Metric(
        "distance", "low", _REAL, "the same at stride 8, for two consecutive frames at one position: different changes", _LITE0
    ),
    "look_distance": Metric("distance", "low", _REAL, "Fréchet distance of DINOv2's early patch features: color, grain, texture"),
    "graded_look_distance": Metric("distance", "low", _REAL, "look_distance after the colors got the real frames' histograms"),
    "swd": Metric("x 1000", "low", _SET, "sliced Wasserstein distance of 7x7 patches, mean over scales"),
    "swd_t": Metric("x 1000", "low", _SET, "swd of luma patches of 7x7 pixels by 3 frames; the set must have clips"),
    "niqe_ref": Metric("distance", "low", _SET, "natural-scene statistics against a model fitted to the reference set"),
    "color_distance": Metric("gray levels 0..255", "low", _SET, "sliced earth mover's distance of the colors"),
    "pixel_acc": Metric("fraction", "high", _LABELS, "share of pixels in which the segmenter finds the class of the label map"),
    "miou": Metric("fraction", "high", _LABELS, "intersection over union, mean over the classes that occur"),
    "pixel_acc_target": Metric(
        "fraction", "context", _LABELS | _TARGET, "pixel_acc of the target: the best that the segmenter can do"
    ),
    "miou_target": Metric("fraction", "context", _LABELS | _TARGET, "miou of the target: the best that the segmenter can do"),
    "lpips": Metric("distance", "low", _TARGET, "learned perceptual distance, mean over frames", "lpips"),
    "tlp": Metric("distance x 100", "low", _TARGET, "TecoGAN's tLP: how the perceptual change of frames differs", "lpips"),
    "dists": Metric("distance", "low", _TARGET, "deep structure and texture dissimilarity, mean over frames", "dists"),
    "sifid": Metric("distance", "low", _TARGET, "SinGAN's single-image Fréchet distance, mean over frames", "sifid"),
    "fid": Metric("distance", "low", _SET, "Fréchet distance of Inception features, one frame per second", "inception"),
    "kid": Metric("distance", "low", _SET, "kernel distance of the same features; unbiased, so about 0 at best", "inception"),
    "fvd": Metric(
        "distance",
        "low",
        _SET,
        "Fréchet distance of I3D logits: 16 consecutive frames, at 224x224 without antialiasing",
        "i3d",
    ),
    "video_fid": Metric("distance", "low", _SET, "vid2vid's FID: as fvd, but of the features before the logits", "i3d"),
    "kvd": Metric("distance", "low", _SET, "kernel distance of the same logits; unbiased, so about 0 at best", "i3d"),
    "style_retrieval": Metric(
        "fraction",
        "high",
        frozenset({"styles"}),
        "share of results whose colors are closest to their own style image, of all styles",
    ),
    "clip_consistency": Metric(
        "cosine", "context", _ALONE, "similarity to the previous and the first frame, by CLIP; 1 for a frozen video", "clip"
    ),
    "dino_consistency": Metric(
        "cosine", "context", _ALONE, "similarity to the previous and the first frame, by DINO; 1 for a frozen video", "dino"
    ),
    "cdc": Metric("nats", "low", _ALONE, "TCVC's color distribution consistency: divergence of histograms 1, 2 and 4 frames apart"),
    "mabd": Metric("squared levels", "low", _TARGET, "Jiang and Zheng's MABD: squared error of the mean change of luminance"),
    "tc": Metric("fraction", "high", _MAPS | _SOURCE, "labels: VSPW's temporal consistency, the mIoU with the warped next map"),
    "mvc8": Metric("fraction", "high", _MAPS | _TARGET_MOTION, "labels: VSPW's share of pixels that keep their class for 8 frames"),
    "mvc16": Metric("fraction", "high", _MAPS | _TARGET_MOTION, "labels: the same for 16 frames"),
    "opw": Metric("unit of the maps", "low", _MAPS | _SOURCE, "depth: mean change along the flow, as Khan et al."),
    "rtc": Metric("fraction", "high", _MAPS | _SOURCE, "depth: pixels that change by less than 1 % along the flow, as Khan et al."),
    "tcc": Metric("index", "high", _MAPS | _TARGET, "depth: SSIM of its change and that of the truth, as Khan et al."),
    "abs_rel": Metric("ratio", "low", _MAPS | _TARGET, "depth: mean relative error after one scale and shift for the clip"),
    "opw_nvds": Metric("x 10", "low", _MAPS | _SOURCE, "depth: weighted change of the normalized maps along the flow, as NVDS"),
    "tae": Metric("percent", "low", _MAPS | _TARGET_MOTION, "depth: Video Depth Anything's reprojection error; needs cameras"),
    "dtssd": Metric("alpha x 100", "low", _MAPS | _TARGET, "matte: RMS change of the error, as RobustVideoMatting"),
    "mad": Metric("alpha x 1000", "low", _MAPS | _TARGET, "matte: mean absolute difference from the truth, as RobustVideoMatting"),
    "frozen_maps": Metric("fraction", "context", _MAPS | _REFERENCE, "maps that stand still, among those that should change"),
}


@dataclass(frozen=True)
class Score:
    """One value of a report.

    Attributes:
        value: a finite number, or None with a `reason`.
        count: number of frames, pairs or samples behind it.
        skipped: number of others that could not be used.
        reason: why there is no value.
        note: how far to trust the value; None without reservations.
        deviation: standard deviation over random subsets of the samples; None for scores without subsets.
    """

    value: float | None
    count: int = 0
    skipped: int = 0
    reason: str | None = None
    note: str | None = None
    deviation: float | None = None

    @staticmethod
    def of(value: float, count: int, skipped: int = 0, reason: str = "not a number") -> Score:
        """`value` if it is finite, otherwise None with the `reason`."""
        if count > 0 and math.isfinite(value):
            return Score(float(value), count, skipped)
        return Score.missing(reason, skipped)

    @staticmethod
    def missing(reason: str, skipped: int = 0) -> Score:
        return Score(None, 0, skipped, reason)

    def noted(self, note: str | None) -> Score:
        """The same with `note` added, if it has a value."""
        if note is None or self.value is None:
            return self
        return replace(self, note=note if self.note is None else f"{self.note}; {note}")


NO_WARPING_ERROR = "its warping error was not measured, which needs the metric warp_error and a source or a target"
NO_TEXTURE = "the {} has no texture to divide by"
"""Why a video with this role has no relative warping error."""

FRAME_SCORES = ("psnr", "ssim", "ssim_luma", "ms_ssim")
CHANGE_SCORES = ("tpsnr", "tssim")
FIDELITY_SCORES = frozenset(FRAME_SCORES + CHANGE_SCORES)
"""They compare pixels with those of the target, at the full size."""
RENAMED = {"colour_distance": "color_distance"}
"""Names that scores of vidgen 0.1 used, and those of today."""


def known_mean(values: Iterable[float]) -> float:
    """Average the values that are not NaN; NaN if there are none."""
    known = [value for value in values if not math.isnan(value)]
    return sum(known) / len(known) if known else math.nan


def base_of(key: str) -> str:
    """The catalog name in a key of a report: `warp_error` of `warp_error@3`, `swd` of `swd/2`."""
    return key.partition("@")[0].partition("/")[0]


def metric_of(key: str) -> Metric:
    """The catalog entry of a key of a report."""
    return METRICS[base_of(key)]
