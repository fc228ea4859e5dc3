"""How close a video is to paired real frames, pixel by pixel, and conditions that distort this comparison."""

import math
from collections import deque
from collections.abc import Set
from dataclasses import dataclass, field

import numpy as np
import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.evaluation.metrics import quality
from vidgen.evaluation.metrics.score import CHANGE_SCORES, FIDELITY_SCORES, FRAME_SCORES, Score
from vidgen.evaluation.metrics.temporal import Columns, Frames, Meter, mean_decibels, mean_score
from vidgen.media.imaging.bars import within_bars

_MIN_SHIFTED_FRAMES = 5
_SHIFTED_SHARE = 0.9
_MIN_BARS = 0.02


@dataclass
class FidelityMeter(Meter):
    """Fidelity to the frames of the target, and to their changes. Frames keep their size and depth, or errors would be hidden.

    Attributes:
        chosen: names of the catalog; those of other meters are ignored.
        size: (height, width) at which the frames were compared: that of the output, or of a smaller target.
    """

    chosen: Set[str]
    size: tuple[int, int] | None = None
    _before: tuple[Tensor, Tensor] | None = None

    @torch.inference_mode()
    def add(self, frames: Frames) -> dict[str, float]:
        """Measure a frame; returns a row of `Columns`."""
        if frames.target is None or not self.chosen & FIDELITY_SCORES:
            return {}
        output, target = self._unreduced(frames)
        before, self._before = self._before, (output, target)
        row = _frame_scores(output, target, self.chosen)
        names = [name for name in CHANGE_SCORES if name in self.chosen]
        row |= dict.fromkeys(names, math.nan)
        if names and before is not None:
            changes = output - before[0], target - before[1]
            if any(change.any() for change in changes):  # two still videos say nothing about motion
                scores = {"tpsnr": quality.psnr, "tssim": luma_ssim}
                row |= {name: scores[name](*changes).item() for name in names}
        return row

    def _unreduced(self, frames: Frames) -> tuple[Tensor, Tensor]:
        assert frames.target is not None
        pair = frames.deep or ([frames.pixels[role] for role in ("output", "target")] if frames.pixels else [])
        height, width = min((pixels.shape[:2] for pixels in pair), default=frames.output.shape[-2:])
        self.size = height, width
        if frames.output.shape[-2:] == self.size and not frames.deep:
            return frames.output, frames.target
        output, target = (quality.shrink(torch.tensor(pixels).permute(2, 0, 1)[None] / 255, height, width) for pixels in pair)
        return output.contiguous(), target.contiguous()


def _frame_scores(output: Tensor, target: Tensor, chosen: Set[str]) -> dict[str, float]:
    row: dict[str, float] = {}
    if "psnr" in chosen:
        row["psnr"] = quality.psnr(output, target).item()
    if chosen & {"ssim", "ms_ssim"}:
        terms = quality.ssim_terms(output, target)  # ssim is the finest scale of ms_ssim
        row |= {"ssim": quality.ssim(output, target, terms).item()} if "ssim" in chosen else {}
        row |= {"ms_ssim": quality.ms_ssim(output, target, terms).item()} if "ms_ssim" in chosen else {}
    if "ssim_luma" in chosen:
        row["ssim_luma"] = luma_ssim(output, target).item()
    return {name: row[name] for name in FRAME_SCORES if name in row}


def luma_ssim(first: Tensor, second: Tensor) -> Tensor:
    """Structural similarity of luma, [N]."""
    return quality.ssim(quality.luma(first), quality.luma(second))


def fidelity_scores(columns: Columns) -> dict[str, Score]:
    """The scores that follow from the rows of `FidelityMeter`."""
    scores: dict[str, Score] = {}
    for name in (*FRAME_SCORES, *CHANGE_SCORES):
        if name not in columns:
            continue
        span = int(name in CHANGE_SCORES)
        side = quality.MS_SSIM_MIN_SIDE if name == "ms_ssim" else quality.SSIM_WINDOW
        reason = f"needs frames of at least {side} pixels on the shorter side"
        if span:
            reason = "needs at least 2 frames, got 1" if len(columns[name]) < 2 else "neither the output nor the target changes"
        mean = mean_decibels if name in ("psnr", "tpsnr") else mean_score
        scores[name] = mean(columns, name, reason, span=span)
    return scores


@dataclass
class AlignmentMeter(Meter):
    """Notices an output that is one frame late or early, and black bars, which match without effort."""

    _past: deque[tuple[Tensor, Tensor]] = field(default_factory=lambda: deque(maxlen=2))
    _errors: list[tuple[float, ...]] = field(default_factory=list)
    _brightest: Tensor | None = None

    @torch.inference_mode()
    def add(self, frames: Frames) -> dict[str, float]:
        """Look at a frame; it adds no column."""
        if frames.target is None:
            return {}
        output, target = (_small_luma(frame) for frame in (frames.output, frames.target))
        if len(self._past) == 2:
            (output_2, target_2), (output_1, target_1) = self._past
            if not torch.equal(target, target_1):
                pairs = ((output, target), (output, target_1), (output, target_2), (output_1, target), (output_2, target))
                self._errors.append(tuple((one - other).square().mean().item() for one, other in pairs))
        self._past.append((output, target))
        both = torch.maximum(frames.output, frames.target)[0].amax(dim=0)
        self._brightest = both if self._brightest is None else torch.maximum(self._brightest, both)
        return {}

    def remarks(self) -> list[str]:
        """Caveats about the fidelity scores."""
        return [remark for remark in (self._shift(), self._bars()) if remark is not None]

    def _shift(self) -> str | None:
        if len(self._errors) < _MIN_SHIFTED_FRAMES:
            return None
        same, late, later, early, earlier = np.array(self._errors).T
        for word, neighbor, errors, beyond, whose in (
            ("late", "previous", late, later, "output"),
            ("early", "next", early, earlier, "target"),
        ):
            # For a video that stands still or lags further behind, frames further away are closer still.
            if np.mean((errors < same) & (errors < beyond)) >= _SHIFTED_SHARE:
                gain = 10 * math.log10(max(same.mean(), 1e-10) / max(errors.mean(), 1e-10))
                return (
                    f"the output seems to be one frame {word}: it is {gain:.1f} dB closer to the {neighbor} frame of the target; "
                    f"to compare them aligned, take the {whose} from its second frame on, as in 'video.mp4[1:]'"
                )
        return None

    def _bars(self) -> str | None:
        if self._brightest is None:
            return None
        levels = (self._brightest * 255).round().byte().numpy()
        share = 1 - levels[within_bars(levels)].size / levels.size
        if share < _MIN_BARS:
            return None
        return f"black bars fill {share:.0%} of the image and always match: fidelity and warping errors look better than they are"


def _small_luma(frame: Tensor) -> Tensor:
    gray = quality.luma(frame)
    return F.avg_pool2d(gray, 2) if min(gray.shape[-2:]) >= 64 else gray
