"""How steady a video is, and whether it moves as it should. Takes one frame at a time, and keeps only a few numbers per frame.

Flow and mask come from a reference (the source, or paired real frames), never from the video under test: an estimator minimizes the
very error that is measured. Frames are float [1,3,H,W] in 0..1, RGB; flow is [1,2,H,W] in pixels, from the grid of the earlier
frame into the later one.
"""

import math
import zlib
from array import array
from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence, Set
from dataclasses import dataclass, field

import numpy as np
import torch
from torch import Tensor
from torch.nn import functional as F

from flow.consistency import REFERENCE_HEIGHT
from flow.pixels import is_finite
from flow.warp import forward_backward_occlusion, warp
from vidgen.errors import InputError
from vidgen.evaluation.metrics.quality import MAX_DECIBELS, decibels, detail, frame_mean, grid_share, local_variance, luma
from vidgen.evaluation.metrics.score import METRICS, NO_TEXTURE, NO_WARPING_ERROR, Score
from vidgen.media.imaging.cuts import CutRule

Columns = dict[str, np.ndarray]
"""Name -> one float64 per frame. The value of a pair is that of the later frame; NaN for no value."""

FlowEstimator = Callable[[Tensor, Tensor], Tensor]
"""(first, second), both [N,3,H,W] in -1..1 -> [N,2,H,W], pixels, from the grid of the first into the second."""

TEXTURED_VARIANCE = (4 / 255) ** 2
TEXTURELESS_VARIANCE = (0.5 / 255) ** 2
STATIC_PIXELS = 0.05
TOF_CAP_PIXELS = 10.0
FLICKER_BLOCK = 16
CHANGED_GRAY_LEVELS = 0.999  # one level of 255, minus float32 rounding
ROUNDING_ERROR = 2 / 12 / 255**2
DETAIL_BLOCK = 16
MIN_BLOCK_DETAIL = 1 / 255
SMEARED_SHARE = 0.4
JUMP_RATIO = 4.0
"""Times the usual warping error, from which a pair of frames jumps."""
JUMP_RATIO_OF_REFERENCE = 2.5
"""That factor must also be this many times the reference's."""
MIN_JUMP_PAIRS = 8
CUT = CutRule(min_change=1e-3, suddenness=10.0)
"""For the warping error of the reference. It is part of the definition of all temporal scores."""
CUT_COVERAGE = 0.2
MIN_MOVING_SHARE = 0.25
"""If at least this share of frame pairs moves, only those define what is usual, and still passages do not."""

# The scores within which a video may be ranked; see `verdict`.
MIN_MOTION_RATIO = 0.7
MAX_MOTION_RATIO = 1.4
MIN_SHARPNESS_RATIO = 0.65
MAX_SMEARED = 0.25
MAX_JUMPS = 0.03
MAX_GRID = 0.25
MAX_KERNEL_DISTANCE = 0.5
MIN_TEXTURED = 0.05
MIN_COVERAGE = 0.5

BLANK_DEVIATION = 2 / 255
_SINGLE_FRAME_COLUMNS = (
    "sharpness",
    "sharpness_reference",
    "grid",
    "grid_reference",
    "detail_blocks",
    "smeared_blocks",
    "feature_distance",
    "psnr",
    "ssim",
    "ssim_luma",
    "ms_ssim",
    "lpips",
    "dists",
    "sifid",
)
_LABEL_COLUMNS = ("pixel_acc", "pixel_acc_target", "label_pixels")
_SPAN_OF_COLUMN = {**dict.fromkeys((*_SINGLE_FRAME_COLUMNS, *_LABEL_COLUMNS), 0), "luma_bend": 2}


@dataclass(frozen=True)
class ReferenceMotion:
    """Motion of the reference between two frames: flow [1,2,H,W], and the pixels that can be followed, bool [1,1,H,W]."""

    flow: Tensor
    mask: Tensor


def reference_motion(first: Tensor, second: Tensor, estimate: FlowEstimator, *, as_published: bool = False) -> ReferenceMotion:
    """Flow from `first` into `second`, and where it can be trusted: in the frame, forward-backward consistent, off motion edges.

    Source: Lai et al., "Learning Blind Video Temporal Consistency", ECCV 2018, with an explicit test for pixels that leave the
    frame, and with the forward-backward constant, which was chosen for 436 lines, scaled to the height. `as_published` leaves out
    both changes.
    """
    forward, backward = flow_between(first, second, estimate), flow_between(second, first, estimate)
    occluded = forward_backward_occlusion(
        forward,
        backward,
        reference_height=None if as_published else REFERENCE_HEIGHT,
        with_motion_boundaries=True,
        with_out_of_frame=not as_published,
    )
    return ReferenceMotion(forward, ~occluded)


def flow_between(first: Tensor, second: Tensor, estimate: FlowEstimator) -> Tensor:
    """Flow between frames in 0..1."""
    return estimate(first * 2 - 1, second * 2 - 1)


def uncropped(images: Tensor) -> Tensor:
    """Stand for a crop that keeps everything."""
    return images


def _length(flow: Tensor) -> Tensor:
    return torch.hypot(flow[:, :1], flow[:, 1:])


def masked_mean(values: Tensor, mask: Tensor) -> Tensor:
    """Mean of [N,C,H,W] over channels and the pixels of `mask` [N,1,H,W], float64 [N]; NaN for an empty mask."""
    total = (values * mask).flatten(1).sum(dim=1, dtype=torch.float64)
    return total / (mask.flatten(1).sum(dim=1, dtype=torch.float64) * values.shape[1])


def warping_error(first: Tensor, second: Tensor, motion: ReferenceMotion) -> Tensor:
    """Mean over followed pixels and channels of (second warped along the flow - first)^2, [N]; NaN for an empty mask."""
    return masked_mean((warp(second, motion.flow) - first).square(), motion.mask)


def block_flicker(first: Tensor, second: Tensor, motion: ReferenceMotion) -> Tensor:
    """Mean squared luma change of 16x16 blocks along the flow, [N]; NaN if no block is at least half followed."""
    if min(first.shape[-2:]) < FLICKER_BLOCK:
        return first.new_full((len(first),), math.nan, dtype=torch.float64)
    change = (luma(warp(second, motion.flow)) - luma(first)) * motion.mask
    followed = F.avg_pool2d(motion.mask.double(), FLICKER_BLOCK)
    block_means = F.avg_pool2d(change.double(), FLICKER_BLOCK) / followed
    counted = followed >= 0.5
    return masked_mean(torch.where(counted, block_means.square(), 0), counted)


def textured(frames: Tensor) -> Tensor:
    """Pixels with enough contrast around them (4 of 255) for flow to be more than noise; bool [N,1,H,W]."""
    return local_variance(luma(frames)) >= TEXTURED_VARIANCE


@dataclass(frozen=True)
class Frames:
    """One frame at one size: the frame under test, and those it can be compared with.

    Attributes:
        pixels: the same by name, as they were read: uint8 [H,W,3], and label maps as classes.
        deep: the output and the target with all of their levels, if either has more than 8 bits; see `WorkingSource`.
    """

    output: Tensor
    source: Tensor | None = None
    target: Tensor | None = None
    pixels: Mapping[str, np.ndarray] = field(default_factory=dict)
    deep: tuple[np.ndarray, ...] = ()

    def key(self, name: str) -> int:
        """A number that identifies what a frame shows, for drawing samples.

        It comes from the pixels as they were read: the last bits of computed values depend on the CPU and the number of
        threads, and so would the samples.
        """
        return key_of(self.pixels[name] if name in self.pixels else getattr(self, name))

    @property
    def is_blank(self) -> bool:
        """Whether the output and everything it is compared with are blank, as in a black intro."""
        other = self.target if self.target is not None else self.source
        if other is None or not (_is_flat(other) and _is_flat(self.output)):
            return False
        return self.target is None or (self.output - self.target).square().mean().item() < BLANK_DEVIATION**2

    def check(self, index: int) -> None:
        for name, frame in self.named():
            if frame.shape != self.output.shape:
                raise InputError(f"frame {index}: the {name} has shape {tuple(frame.shape)}, the output {tuple(self.output.shape)}")
            if not is_finite(frame):
                raise InputError(f"frame {index}: the {name} has values that are not finite")

    def named(self) -> list[tuple[str, Tensor]]:
        pairs = (("output", self.output), ("source", self.source), ("target", self.target))
        return [(name, frame) for name, frame in pairs if frame is not None]


class Meter:
    """Measures a video in one pass, frame by frame."""

    def add(self, frames: Frames) -> dict[str, float]:
        """Measure the next frame; returns a row of `Columns`."""
        raise NotImplementedError

    def scores(self) -> dict[str, Score]:
        """The scores that do not follow from the columns."""
        return {}

    def remarks(self) -> list[str]:
        """Caveats about the scores."""
        return []


def key_of(frame: np.ndarray | Tensor) -> int:
    """A number for the content of a frame: uint8 of any shape, or float in 0..1, which is rounded to 8 bits first."""
    pixels = (frame * 255).round().byte().numpy() if isinstance(frame, Tensor) else frame
    return zlib.crc32(np.ascontiguousarray(pixels).data)


def _is_flat(frame: Tensor) -> bool:
    def deviation(values: Tensor) -> float:
        return values.flatten(2).std(dim=2, correction=0).max().item()

    # A sample of at least a 64th of the pixels has at most 8 times the deviation of all, which settles nearly every frame.
    return deviation(frame[..., ::8, ::8]) < 8 * BLANK_DEVIATION and deviation(frame) < BLANK_DEVIATION


@dataclass
class TemporalMeter(Meter):
    """Measures steadiness and motion in one pass, frame by frame.

    Attributes:
        strides: distances between the frames compared, including 1. Even ones do not notice flicker of period two.
        estimate: flow of the output itself, for the metrics of motion.
        motion_of: motion of the reference between two frames in 0..1; by default from `estimate`. Allows caching.
        flow_of: flow of the output between two frames in 0..1; by default from `estimate`.
        flow_from: which of the frames is the reference; None if there is none.
        farneback: Farneback's flow, to measure tOF with it as well.
        chosen: metrics of the catalog; rows have only what these and `verdict` need.
        crop: gives the part of Farneback's flow that counts.
    """

    strides: Sequence[int]
    estimate: FlowEstimator
    motion_of: Callable[[Tensor, Tensor], ReferenceMotion] | None = None
    flow_from: str | None = "source"
    farneback: FlowEstimator | None = None
    chosen: Set[str] = frozenset(METRICS)
    flow_of: FlowEstimator | None = None
    crop: Callable[[Tensor], Tensor] = uncropped
    _past: deque[Frames] = field(default_factory=deque)
    _lumas: deque[float] = field(default_factory=lambda: deque(maxlen=3))
    _index: int = 0

    def __post_init__(self) -> None:
        if 1 not in self.strides or min(self.strides) < 1:
            raise ValueError(f"strides: must be positive and include 1, got {tuple(self.strides)}")
        self._past = deque(maxlen=max(self.strides))

    @torch.inference_mode()
    def add(self, now: Frames) -> dict[str, float]:
        """Compare the frame `now` with those before it; returns a row of `Columns`.

        Raises:
            InputError: sizes differ, or values are not finite.
        """
        now.check(self._index)
        fine = detail(now.output).abs()
        row = {"sharpness": frame_mean(fine).item(), "grid": grid_share(now.output).item()}
        if "flicker_global" in self.chosen:
            self._lumas.append(frame_mean(luma(now.output)).item())
        if len(self._lumas) == 3:
            row["luma_bend"] = (self._lumas[2] - 2 * self._lumas[1] + self._lumas[0]) / 4
        if self._past and self.chosen & {"frame_diff", "vbench_temporal_flickering"}:
            row["frame_diff"] = frame_mean((now.output - self._past[-1].output).abs()).item()
        if self.flow_from is not None:
            row |= _compare_detail(fine, getattr(now, self.flow_from))
            if self.farneback is not None:
                row["tof_farneback"] = math.nan  # until there is a pair
            for stride in self.strides:
                row |= {_error_key(name, stride): math.nan for name, _ in now.named()}
                if stride <= len(self._past):
                    row |= self._measure_pair(self._past[-stride], now, stride)
        self._past.append(now)
        self._index += 1
        return row

    def _measure_pair(self, before: Frames, now: Frames, stride: int) -> dict[str, float]:
        first, second = getattr(before, self.flow_from or ""), getattr(now, self.flow_from or "")
        motion = self.motion_of(first, second) if self.motion_of else reference_motion(first, second, self.estimate)
        row = {f"coverage@{stride}": frame_mean(motion.mask.double()).item()}
        for (name, frame), (_, later) in zip(before.named(), now.named(), strict=True):
            row[_error_key(name, stride)] = warping_error(frame, later, motion).item()
            if stride == 1 and (name == "output" or f"warp_ratio_{name}" in self.chosen):
                row[f"variance_{name}"] = masked_mean(local_variance(frame), motion.mask).item()
        if stride == 1:
            row["reference_error"] = row[_error_key(self.flow_from or "", 1)]
            if self.chosen & {"flicker_local", "noise_temporal"}:
                row["block_flicker"] = block_flicker(before.output, now.output, motion).item()
            if "dup_frames" in self.chosen:
                row["changed"] = _largest_change(before.output, now.output)
                row["reference_changed"] = _largest_change(first, second)
            row |= self._compare_motion(before.output, now.output, first, motion)
            if self.farneback is not None:
                wrong = flow_between(before.output, now.output, self.farneback) - flow_between(first, second, self.farneback)
                row["tof_farneback"] = frame_mean(_length(self.crop(wrong))).item()
        return row

    def _compare_motion(self, first: Tensor, second: Tensor, reference: Tensor, motion: ReferenceMotion) -> dict[str, float]:
        """Sums over textured followed pixels, so that scores of a clip are not means of means."""
        where = textured(reference) & motion.mask
        places = where.flatten().nonzero()[:, 0]
        moved = self.flow_of(first, second) if self.flow_of else flow_between(first, second, self.estimate)
        wrong = _length(moved - motion.flow)

        def total(values: Tensor) -> float:
            return values.flatten().index_select(0, places).sum(dtype=torch.float64).item()

        return {
            "textured": frame_mean(where.double()).item(),
            "motion_pixels": float(len(places)),
            "motion_reference": total(_length(motion.flow)),
            "motion_output": total(_length(moved)),
            "motion_wrong": total(wrong),
            "motion_capped": total(wrong.clamp(max=TOF_CAP_PIXELS)),
        }


def _compare_detail(fine: Tensor, reference: Tensor) -> dict[str, float]:
    """Detail of the reference, and the share of its detailed 16x16 blocks in which the output, `fine`, lost most of it."""
    fine_reference = detail(reference).abs()
    row = {"sharpness_reference": frame_mean(fine_reference).item(), "grid_reference": grid_share(reference).item()}
    if min(fine.shape[-2:]) < DETAIL_BLOCK:
        return row
    blocks, blocks_reference = (F.avg_pool2d(values, DETAIL_BLOCK) for values in (fine, fine_reference))
    counted = blocks_reference >= MIN_BLOCK_DETAIL
    smeared = counted & (blocks < SMEARED_SHARE * blocks_reference)
    return row | {"detail_blocks": float(counted.sum()), "smeared_blocks": float(smeared.sum())}


def _error_key(name: str, stride: int) -> str:
    return f"warp_error@{stride}" if name == "output" else f"warp_error_{name}@{stride}"


def _largest_change(first: Tensor, second: Tensor) -> float:
    """Largest change of any pixel, in gray levels of 255."""
    return (second - first).abs().max().item() * 255


def columns_of(rows: Iterable[dict[str, float]]) -> Columns:
    """Rows of a `TemporalMeter` as columns; NaN for values that a row does not have."""
    columns: dict[str, array[float]] = {}
    for index, row in enumerate(rows):
        columns |= {name: array("d", [math.nan]) * index for name in row if name not in columns}
        for name, values in columns.items():
            values.append(row.get(name, math.nan))
    return {name: np.array(values) for name, values in columns.items()}


def find_cuts(columns: Columns) -> list[int]:
    """Frames at which the reference shows a new scene: its own warping error jumps tenfold, or hardly any pixel can be followed."""
    error, coverage = columns.get("reference_error"), columns.get("coverage@1")
    if error is None or coverage is None or not np.isfinite(error).any():
        return []
    moves = error > ROUNDING_ERROR
    usual = error[moves] if moves.mean() >= MIN_MOVING_SHARE else error
    jumps = CUT.holds(error, float(np.nanmedian(usual)))
    lost = coverage < min(CUT_COVERAGE, np.nanmedian(coverage) / 2)
    return [int(index) for index in np.flatnonzero(jumps | lost)]


def without_cuts(columns: Columns, cuts: Sequence[int]) -> Columns:
    """The same columns, with NaN for values that span two scenes."""
    result = {name: values.copy() for name, values in columns.items()}
    for name, values in result.items():
        span = int(name.partition("@")[2] or _SPAN_OF_COLUMN.get(name, 1))
        for cut in cuts:
            values[cut : cut + span] = np.nan
    return result


_OF_BLANK_FRAMES = {"sharpness", "sharpness_reference", "luma_bend", "frame_diff", "changed", "reference_changed", *_LABEL_COLUMNS}
"""Columns that are meaningful for frames without content, or whose scores are ratios of sums, to which those add nothing."""


def without_blank(columns: Columns, is_blank: Sequence[bool]) -> Columns:
    """The same columns with NaN for blank frames, so that a black intro does not count as a perfect match.

    An entirely blank video keeps its values.
    """
    blank = np.array(is_blank, dtype=bool)
    if not blank.any() or blank.all():
        return columns
    return {name: values if name in _OF_BLANK_FRAMES else np.where(blank, math.nan, values) for name, values in columns.items()}


def mean_score(columns: Columns, name: str, reason: str, *, span: int = 0) -> Score:
    """Mean of the finite values of a column; the first `span` frames cannot have a value."""
    values = columns.get(name, np.empty(0))
    used = values[np.isfinite(values)]
    possible = max(len(values) - span, 0)
    return Score.of(used.mean() if len(used) else math.nan, len(used), possible - len(used), reason)


def mean_decibels(columns: Columns, name: str, reason: str, *, span: int = 0) -> Score:
    """Mean of a column in dB over the frames that differ; equal ones have no finite value, and would outweigh the others."""
    values = columns[name]
    is_equal = values >= MAX_DECIBELS
    differs = np.isfinite(values) & ~is_equal
    if not is_equal.any() or not differs.any():
        return mean_score(columns, name, reason, span=span)
    score = mean_score({name: np.where(is_equal, math.nan, values)}, name, reason, span=span)
    count = int(is_equal.sum())
    return score.noted(f"without {count} {'frame' if count == 1 else 'frames'} equal to the target's")


def summarize(columns: Columns, strides: Sequence[int]) -> dict[str, Score]:
    """All temporal scores of a clip from its columns (see `without_cuts`); keys are those of the catalog."""
    length = len(columns["sharpness"])
    scores = {"frame_diff": mean_score(columns, "frame_diff", _too_short(2, length), span=1)}
    still = scores["frame_diff"]
    scores["vbench_temporal_flickering"] = still if still.value is None else Score(1 - still.value, still.count, still.skipped)
    bend = mean_score({"square": columns.get("luma_bend", np.empty(0)) ** 2}, "square", _too_short(3, length), span=2)
    scores["flicker_global"] = _transformed(bend, lambda square: 255 * math.sqrt(square))
    scores["grid"] = mean_score(columns, "grid", "needs frames of at least 34x34 pixels that are not flat")
    if "grid_reference" in columns:
        scores["grid_reference"] = mean_score(columns, "grid_reference", "needs frames of at least 34x34 pixels that are not flat")
    if "sharpness_reference" in columns:
        scores |= _against_reference(columns, strides, length)
    return scores


def _against_reference(columns: Columns, strides: Sequence[int], length: int) -> dict[str, Score]:
    scores: dict[str, Score] = {}
    for stride in strides:
        lost = _too_short(stride + 1, length) if length <= stride else "no pixel can be followed from frame to frame (empty mask)"
        for key in (_error_key(name, stride) for name in ("output", "source", "target")):
            if key in columns:
                scores[key] = mean_score(columns, key, lost, span=stride)
        scores[f"warp_psnr@{stride}"] = _transformed(scores[f"warp_error@{stride}"], _decibels)
        scores[f"coverage@{stride}"] = mean_score(columns, f"coverage@{stride}", _too_short(stride + 1, length), span=stride)
    scores |= _normalized(columns, scores)
    scores |= _flicker_and_noise(columns, scores["warp_error@1"])
    scores |= _motion(columns, length)
    scores["dup_frames"] = _duplicates(columns, length)
    scores["jumps"] = _jumps(columns, length)
    scores["smeared"] = _smeared(columns)
    small = "sharpness needs frames of at least 5x5 pixels"
    sharp, sharp_reference = (mean_score(columns, name, small) for name in ("sharpness", "sharpness_reference"))
    scores["sharpness_ratio"] = _ratio(sharp, sharp_reference, 1e-4, "the reference is blank, and has no sharpness to compare with")
    scores["pairs"] = Score(float(scores["warp_error@1"].count), length)
    return scores


def _normalized(columns: Columns, scores: dict[str, Score]) -> dict[str, Score]:
    """warp_error divided by local variance, of the output and of what it is compared with."""
    normal: dict[str, Score] = {}
    for name in ("output", "source", "target"):
        error = scores.get(_error_key(name, 1))
        if error is not None:
            variance = mean_score(columns, f"variance_{name}", error.reason or "empty mask", span=1)
            normal[name] = _ratio(error, variance, TEXTURELESS_VARIANCE, NO_TEXTURE.format(name))
            if name != "output" and error.value is not None and error.value < ROUNDING_ERROR:
                normal[name] = Score.missing(f"the {name} is steadier than 8-bit rounding: a ratio to it would be arbitrary")
    result = {"warp_error_norm": normal.pop("output")}
    return result | {f"warp_ratio_{name}": _ratio(result["warp_error_norm"], score, 0, "") for name, score in normal.items()}


def _flicker_and_noise(columns: Columns, error: Score) -> dict[str, Score]:
    lost = error.reason or f"no {FLICKER_BLOCK}x{FLICKER_BLOCK} block can be followed"
    blocks = mean_score(columns, "block_flicker", lost, span=1)
    noise = Score.missing(blocks.reason or lost)
    if error.value is not None and blocks.value is not None:
        noise = Score(255 * math.sqrt(max(0.0, error.value - blocks.value) / 2), blocks.count, blocks.skipped)
    return {"flicker_local": _transformed(blocks, lambda square: 255 * math.sqrt(square) / 2), "noise_temporal": noise}


def _motion(columns: Columns, length: int) -> dict[str, Score]:
    """Motion of the output compared with that of the reference, from sums over textured followed pixels."""
    sums = {
        name: float(np.nansum(columns.get(f"motion_{name}", 0))) for name in ("pixels", "reference", "output", "wrong", "capped")
    }
    count = int(np.isfinite(columns.get("motion_pixels", np.empty(0))).sum())
    lost = _too_short(2, length) if length < 2 else "no textured pixel can be followed"
    scores = {"textured": mean_score(columns, "textured", _too_short(2, length), span=1)}
    if "tof_farneback" in columns:  # of all pixels, textured or not
        scores["tof_farneback"] = mean_score(columns, "tof_farneback", _too_short(2, length), span=1)
    if not sums["pixels"]:
        return scores | {name: Score.missing(lost) for name in ("motion_fidelity", "tof", "motion_ratio")}
    scores["tof"] = Score(sums["capped"] / sums["pixels"], count)
    if sums["reference"] / sums["pixels"] < STATIC_PIXELS:
        static = Score.missing(f"source static: the reference moves less than {STATIC_PIXELS} pixels per frame")
        return scores | {"motion_fidelity": static, "motion_ratio": static}
    scores["motion_fidelity"] = Score(sums["wrong"] / sums["reference"], count)
    scores["motion_ratio"] = Score(sums["output"] / sums["reference"], count)
    return scores


def _duplicates(columns: Columns, length: int) -> Score:
    changes = columns.get("reference_changed", np.empty(0)) >= CHANGED_GRAY_LEVELS
    if not changes.any():
        return Score.missing(_too_short(2, length) if length < 2 else "source static: the frames of the reference repeat too")
    return Score(float((columns["changed"][changes] < CHANGED_GRAY_LEVELS).mean()), int(changes.sum()))


def _jumps(columns: Columns, length: int) -> Score:
    """Share of frame pairs at which the output changes along the motion far more than usual, and the reference does not."""
    error, reference = (columns.get(name, np.empty(0)) for name in ("warp_error@1", "reference_error"))
    known = np.isfinite(error) & np.isfinite(reference)
    if known.sum() < MIN_JUMP_PAIRS:
        return Score.missing(f"needs at least {MIN_JUMP_PAIRS} pairs of frames that can be followed, got {int(known.sum())}")
    error, reference = error[known], reference[known]
    moves = reference > ROUNDING_ERROR
    usual, usual_reference = (_usual(values, moves) for values in (error, reference))
    jumps = (error > JUMP_RATIO * usual) & (error / usual > JUMP_RATIO_OF_REFERENCE * reference / usual_reference)
    return Score.of(float(jumps.mean()), int(known.sum()), length - 1 - int(known.sum()))


def _usual(errors: np.ndarray, moves: np.ndarray) -> np.ndarray:
    """The median for the kind of each pair: of those at which the reference moves, or of those at which it stands still."""
    return np.maximum(np.where(moves, *(np.median(errors[kind]) if kind.any() else 0 for kind in (moves, ~moves))), ROUNDING_ERROR)


def _smeared(columns: Columns) -> Score:
    counted, smeared = (float(np.nansum(columns.get(name, 0))) for name in ("detail_blocks", "smeared_blocks"))
    if not counted:
        return Score.missing(f"the reference has no {DETAIL_BLOCK}x{DETAIL_BLOCK} block with detail")
    return Score(smeared / counted, int(np.isfinite(columns["detail_blocks"]).sum()))


def _ratio(top: Score, bottom: Score, smallest: float, reason: str) -> Score:
    if top.value is None or bottom.value is None:
        return Score.missing(top.reason or bottom.reason or reason)
    if bottom.value <= smallest:
        return Score.missing(reason)
    return Score(top.value / bottom.value, top.count, top.skipped)


def _transformed(score: Score, change: Callable[[float], float]) -> Score:
    return score if score.value is None else Score(change(score.value), score.count, score.skipped)


def _decibels(error: float) -> float:
    return decibels(torch.tensor(error, dtype=torch.float64)).item()


def _too_short(needed: int, length: int) -> str:
    if length >= needed:
        return f"no {needed} consecutive frames without a cut"
    return f"needs at least {needed} frames, got {length}"


def verdict(scores: dict[str, Score]) -> list[str]:
    """Reasons why this video should not be ranked by its warping error; empty if there are none."""
    if "warp_error@1" not in scores:
        return [NO_WARPING_ERROR]
    reasons = []

    def value(key: str) -> float:
        score = scores[key].value if key in scores else None
        return math.nan if score is None else score

    ratio = value("motion_ratio")
    if not math.isnan(ratio) and not MIN_MOTION_RATIO <= ratio <= MAX_MOTION_RATIO:
        reasons.append(f"output moves {ratio:.2f}x as much as the reference: warping error is not meaningful")
    if value("sharpness_ratio") < MIN_SHARPNESS_RATIO:
        reasons.append(f"output is only {value('sharpness_ratio'):.2f}x as sharp as the reference: blur lowers the warping error")
    if value("smeared") > MAX_SMEARED:
        reasons.append(f"{value('smeared'):.0%} of the detailed blocks are smeared: dragged and blurred parts are steady but wrong")
    if value("jumps") > MAX_JUMPS:
        reasons.append(f"{value('jumps'):.0%} of the frames differ abruptly from the one before, which the mean hides")
    usual = value("grid_reference")
    if value("grid") > (MAX_GRID if math.isnan(usual) else max(MAX_GRID, 2 * usual)):
        reasons.append(f"{value('grid'):.0%} of the finest detail is a pattern that repeats every 2, 4 or 8 pixels")
    if value("kernel_distance/8") > MAX_KERNEL_DISTANCE:
        reasons.append(f"textures differ from real ones: kernel_distance/8 is {value('kernel_distance/8'):.2f}")
    if value("textured") < MIN_TEXTURED:
        reasons.append(f"only {value('textured'):.1%} of the pixels have texture and can be followed: motion cannot be measured")
    if value("coverage@1") < MIN_COVERAGE:
        reasons.append(f"only {value('coverage@1'):.0%} of the pixels can be followed from frame to frame")
    if scores["warp_error_norm"].value is None:
        reasons.append(f"no warping error relative to texture: {scores['warp_error_norm'].reason}")
    return reasons
